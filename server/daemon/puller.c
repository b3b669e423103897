#include "server/daemon/puller.h"

#include "core/os/clock.h"
#include "net/socket/dealers.h"

#include <stdlib.h>
#include <string.h>

/* A connection on which a request has had no reply for this long is made anew. */
#define SILENCE_NS UINT64_C(5000000000)

/* How long a wary host waits for the other replies, after the first. */
#define HOLD_NS UINT64_C(500000000)

/* The shards that one round of a search asks about. Finding one of them is usually enough. */
enum { HINT_COUNT_MAX = 16 };

/** A reply that is not believed yet. */
struct held {
    bool is_on;
    bool is_disowned;      /* another held list has removed `key` */
    struct public_key key; /* of the sender; zeroes for an open connection */
    struct hearing hearing;
    struct allow_list *list; /* NULL: nothing new */
};

/** A connection. Its index is its number in the dealers. */
struct pull {
    bool is_used;
    bool is_awaited; /* the last request has no reply yet */
    unsigned contact_index;
    uint64_t asked_ns; /* also the `op` of that request; 0: nothing was asked on this connection */
    bool has_known;
    uint8_t known[DIGEST_BYTES]; /* of the last list that was merged from this host */
    const char *obstacle;        /* NULL: none is known */
    struct held held;
};

struct puller {
    struct puller_options with;
    struct dealers *dealers;
    struct packet_writer *writer;
    uint64_t due_ns; /* of the next round of requests */
    bool is_searching;
    uint64_t release_ns;  /* of the held replies, at the latest; 0: no reply is held */
    unsigned first_group; /* of the roll: the first one that this round searches for */
    struct log_limit refusals;
    struct pull *pull_of[DEALER_COUNT_MAX]; /* by contact; NULL: none */
    struct pull pulls[DEALER_COUNT_MAX];
};

enum areg_error puller_create(struct puller **puller, const struct puller_options *options)
{
    struct puller *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->with = *options;
    made->writer = packet_writer_create();
    const enum areg_error error = made->writer ? dealers_create(&made->dealers) : AREG_ENOMEM;
    if (error == AREG_OK)
        *puller = made;
    else
        puller_destroy(made);
    return error;
}

static void drop_held(struct pull *pull)
{
    allow_unref(pull->held.list);
    pull->held = (struct held){0};
}

void puller_destroy(struct puller *puller)
{
    if (!puller)
        return;
    for (unsigned i = 0; i < DEALER_COUNT_MAX; i++)
        drop_held(&puller->pulls[i]);
    dealers_destroy(puller->dealers, 0);
    packet_writer_destroy(puller->writer);
    free(puller);
}

/* ---------------------------------------------------------------- connections */

/** After a failure, the next puller_follow() tries again. */
static void connect_to(struct puller *puller, unsigned contact_index)
{
    const char *address = puller->with.roll->contacts[contact_index].address;
    if (dealers_add_sealed(puller->dealers, address, puller->with.host->keyring) != AREG_OK)
        return;
    struct pull *pull = puller->pulls;
    while (pull->is_used)
        pull++;
    *pull = (struct pull){.is_used = true, .contact_index = contact_index};
    puller->pull_of[contact_index] = pull;
}

void puller_follow(struct puller *puller)
{
    for (unsigned i = 0; i < puller->with.roll->contact_count; i++) {
        struct pull *pull = puller->pull_of[i];
        const bool is_wanted = puller->with.roll->contacts[i].is_wanted;
        if (is_wanted && !pull) {
            connect_to(puller, i);
        } else if (!is_wanted && pull) {
            dealers_remove(puller->dealers, (unsigned)(pull - puller->pulls));
            drop_held(pull);
            pull->is_used = false;
            puller->pull_of[i] = NULL;
        }
    }
}

static const char *obstacle_of(enum denial denial)
{
    switch (denial) {
    case DENIAL_UNLISTED:
        return "its allow-list lacks the key of this host";
    case DENIAL_REMOVED:
        return "the key of this host was removed from its allow-list";
    case DENIAL_HOST_UNTRUSTED:
        return "its key is not in the allow-list of this host, or was removed";
    case DENIAL_HOST_OPEN:
        return "it has no key";
    default:
        return "its allow-list does not give the key of this host the role host";
    }
}

/** Log an obstacle when it first appears. */
static void note_obstacle(struct puller *puller, struct pull *pull, const char *obstacle)
{
    const struct contact *contact = &puller->with.roll->contacts[pull->contact_index];
    if (pull->obstacle != obstacle)
        log_limited(puller->with.host->log, &puller->refusals, LOG_WARN,
                    "cannot compare the allow-list with %s at %s: %s",
                    contact->id.text[0] ? contact->id.text : "the seed", contact->address, obstacle);
    pull->obstacle = obstacle;
}

const char *puller_obstacle(const struct puller *puller, unsigned contact_index)
{
    const struct pull *pull = puller->pull_of[contact_index];
    return pull && pull->obstacle ? pull->obstacle : "no reply";
}

/* ---------------------------------------------------------------- replies */

static const char UNMERGEABLE[] = "its list cannot be merged";

static void believe(struct puller *puller, struct pull *pull)
{
    const struct held *held = &pull->held;
    if (held->is_disowned) {
        note_obstacle(puller, pull, "another host lists its key as removed");
        return;
    }
    if (held->list && !puller->with.merge(held->list, &held->hearing.host, puller->with.arg)) {
        note_obstacle(puller, pull, UNMERGEABLE);
        return;
    }
    if (held->list) {
        memcpy(pull->known, held->list->digest, DIGEST_BYTES);
        pull->has_known = true;
    }
    if (roll_hear(puller->with.roll, pull->contact_index, &held->hearing))
        pull->obstacle = NULL;
    else if (puller->with.roll->contacts[pull->contact_index].id.text[0])
        note_obstacle(puller, pull, "another host replies at this address");
}

static bool is_disowned(const struct puller *puller, const struct pull *pull)
{
    for (const struct pull *other = puller->pulls; other < puller->pulls + dealers_count(puller->dealers); other++) {
        const struct allow_record *record = other->held.list ? allow_find(other->held.list, &pull->held.key) : NULL;
        if (record && record->is_removed)
            return true;
    }
    return false;
}

void puller_release(struct puller *puller, bool is_wary)
{
    struct pull *const end = puller->pulls + dealers_count(puller->dealers);
    const bool may_wait = is_wary && clock_now_ns() < puller->release_ns;
    for (const struct pull *pull = puller->pulls; may_wait && pull < end; pull++)
        if (pull->is_used && !pull->held.is_on)
            return;
    for (struct pull *pull = puller->pulls; pull < end; pull++)
        pull->held.is_disowned = pull->held.is_on && is_disowned(puller, pull);
    for (struct pull *pull = puller->pulls; pull < end; pull++) {
        if (pull->held.is_on)
            believe(puller, pull);
        drop_held(pull);
    }
    puller->release_ns = 0;
}

static void take_reply(struct puller *puller, unsigned peer_index, const struct reply *reply)
{
    struct pull *pull = &puller->pulls[peer_index];
    if (!pull->is_awaited || reply->op != pull->asked_ns)
        return;
    pull->is_awaited = false;
    const struct proof proof = dealers_proof(puller->dealers, peer_index);
    const bool is_open = proof.role == ROLE_OPEN;
    if (reply->status == REPLY_DENIED)
        note_obstacle(puller, pull, obstacle_of(DENIAL_ROLE));
    if (reply->status != REPLY_OK || reply->kind != (is_open ? MESSAGE_HELLO : MESSAGE_ALLOW))
        return;
    struct allow_list *list = NULL; /* without a payload, it has the list that the request named as known */
    if (!is_open && reply->payload.bytes > 0 && allow_decode(&list, reply->payload) != AREG_OK) {
        note_obstacle(puller, pull, UNMERGEABLE);
        return;
    }
    drop_held(pull);
    pull->held = (struct held){
        .is_on = true,
        .key = proof.key,
        .hearing = {.host = is_open ? reply->hello.host : proof.host, .is_open = is_open, .asked_ns = pull->asked_ns},
        .list = list,
    };
    if (puller->release_ns == 0)
        puller->release_ns = clock_now_ns() + HOLD_NS;
}

/** Let the writer record a later configuration. If its queue is full, the next round finds the configuration again. */
static void take_hint(struct puller *puller, const struct reply *reply)
{
    struct config final;
    if (reply->status != REPLY_OK || reply->next.status != LINK_FINALIZED ||
        config_decode(reply->next.descriptor, &final) != AREG_OK ||
        !config_id_equal(final.cluster, puller->with.host->cluster->digest) ||
        !roll_is_behind(puller->with.roll, &final))
        return;
    struct job *job = job_of_note(&(struct request){
        .kind = MESSAGE_FINALIZE, .shard = final.shard, .config = final.id, .descriptor = reply->next.descriptor});
    if (job && !work_queue_offer(puller->with.jobs, job))
        job_destroy(job);
}

static void take_packet(struct puller *puller, unsigned peer_index, struct packet *packet)
{
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    const bool is_sealed = dealers_proof(puller->dealers, peer_index).role != ROLE_OPEN;
    const bool is_readable =
        dealers_is_up(puller->dealers, peer_index) && packet_open(&reader, packet, &version) == AREG_OK;
    while (is_readable && packet_next_reply(&reader, &reply) == AREG_OK) {
        if (reply.kind == MESSAGE_HINT && is_sealed)
            take_hint(puller, &reply);
        else
            take_reply(puller, peer_index, &reply);
    }
    packet_fini(packet);
}

void puller_receive(struct puller *puller)
{
    struct packet packet;
    unsigned peer_index;
    enum denial denial;
    bool is_up;
    /* Bounded, so that a host that floods this one cannot keep the keeper from its other work. */
    for (unsigned i = 0; i < DEALER_COUNT_MAX && dealers_receive(puller->dealers, &peer_index, &packet); i++)
        take_packet(puller, peer_index, &packet);
    while (dealers_next_change(puller->dealers, &peer_index, &is_up)) {
        puller->pulls[peer_index].is_awaited = false;
        puller->pulls[peer_index].asked_ns = 0;
    }
    while (dealers_next_refusal(puller->dealers, &peer_index, &denial))
        note_obstacle(puller, &puller->pulls[peer_index], obstacle_of(denial));
}

/* ---------------------------------------------------------------- requests */

void puller_set_searching(struct puller *puller, bool is_searching)
{
    puller->is_searching = is_searching;
}

static void add_hints(struct puller *puller)
{
    const struct roll *roll = puller->with.roll;
    for (unsigned i = 0; i < roll->group_count && i < HINT_COUNT_MAX; i++) {
        const struct request hint = {.kind = MESSAGE_HINT,
                                     .shard = roll->groups[(puller->first_group + i) % roll->group_count].shard};
        if (packet_add_request(puller->writer, &hint) != AREG_OK)
            return;
    }
}

static void ask(struct puller *puller, unsigned peer_index, const struct allow_list *own, uint64_t now_ns)
{
    struct pull *pull = &puller->pulls[peer_index];
    struct request request = {.kind = MESSAGE_HELLO, .op = now_ns};
    struct packet packet;
    if (dealers_proof(puller->dealers, peer_index).role != ROLE_OPEN) {
        request.kind = MESSAGE_ALLOW;
        memcpy(request.allow.known, pull->has_known ? pull->known : own->digest, DIGEST_BYTES);
    }
    pull->asked_ns = now_ns;
    if (packet_add_request(puller->writer, &request) != AREG_OK)
        return;
    if (request.kind == MESSAGE_ALLOW && puller->is_searching)
        add_hints(puller);
    packet_take(puller->writer, &packet);
    pull->is_awaited = dealers_send(puller->dealers, peer_index, &packet);
}

void puller_ask(struct puller *puller, const struct allow_list *own, uint64_t since_ns)
{
    const uint64_t now_ns = clock_now_ns();
    if (now_ns >= puller->due_ns) {
        puller->due_ns = now_ns + PULL_NS;
        puller->first_group += HINT_COUNT_MAX;
        since_ns = now_ns;
    }
    for (unsigned i = 0; i < dealers_count(puller->dealers); i++) {
        struct pull *pull = &puller->pulls[i];
        if (!pull->is_used || !dealers_is_up(puller->dealers, i))
            continue;
        if (!pull->is_awaited && (pull->asked_ns == 0 || pull->asked_ns < since_ns)) {
            ask(puller, i, own, now_ns);
        } else if (pull->is_awaited && now_ns - pull->asked_ns > SILENCE_NS) {
            pull->is_awaited = false;
            dealers_renew(puller->dealers, i);
        }
    }
}

void puller_wait(struct puller *puller, uint64_t until_ns)
{
    if (puller->release_ns != 0 && puller->release_ns < until_ns)
        until_ns = puller->release_ns;
    dealers_set_timer(puller->dealers, puller->due_ns < until_ns ? puller->due_ns : until_ns);
    dealers_wait(puller->dealers, -1);
}

void puller_wake(const struct puller *puller)
{
    dealers_interrupt(puller->dealers);
}
