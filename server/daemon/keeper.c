#include "server/daemon/keeper.h"

#include "core/check.h"
#include "core/os/clock.h"
#include "server/daemon/amendment.h"
#include "server/daemon/puller.h"
#include "server/dap/config.h"

#include <stdlib.h>
#include <string.h>

/* A list is fresh for this long after a majority was asked. */
#define FRESH_NS UINT64_C(5000000000)

/** Changes from an admin, which wait until a majority has been heard. */
struct push {
    struct allow_list *changes; /* NULL: none */
    struct public_key from;
    uint64_t arrived_ns;
};

/** What the list says about the host's own key. */
enum standing { STANDING_LISTED, STANDING_MISSING, STANDING_REMOVED, STANDING_MISLABELLED };

struct keeper {
    struct host *host;
    struct gate *gate;
    struct puller *puller;
    pthread_t thread;
    atomic_bool is_stopping;
    atomic_bool is_confirmed;

    /* Other threads use these, with the lock. Only the keeper changes the first four, so it reads them without. */
    pthread_mutex_t lock;
    struct allow_list *list;   /* in effect */
    struct allow_list *stored; /* on the disk */
    struct public_key key;
    uint64_t compared_ns;
    struct push push;
    struct credentials reloaded; /* without a file: none */

    struct allow_list *published; /* what the gate has; NULL: `list` is still to be published */
    uint64_t tick_ns;             /* when to read the configurations again */
    uint64_t store_ns;            /* when to try again to store the list */
    uint64_t started_ns;
    enum standing standing; /* as last logged */
    bool is_waiting;        /* the wait for a majority is logged, but not its end */
    bool is_unstored;       /* the same for a list that cannot be stored */
    struct log_limit trouble;
    struct roll roll;
};

static bool is_fresh(uint64_t compared_ns, uint64_t now_ns)
{
    return compared_ns != 0 && (compared_ns >= now_ns || now_ns - compared_ns < FRESH_NS);
}

/** Replace a list that other threads read; takes `list`. */
static void replace(struct keeper *keeper, struct allow_list **place, struct allow_list *list)
{
    struct allow_list *before = *place;
    pthread_mutex_lock(&keeper->lock);
    *place = list;
    pthread_mutex_unlock(&keeper->lock);
    allow_unref(before);
}

/* ---------------------------------------------------------------- the log */

static void tell_closing(const struct keeper *keeper)
{
    if (keeper->list->closing.is_closed)
        log_write(keeper->host->log, LOG_INFO, "the cluster is closed: only listed keys get in");
    else
        log_write(keeper->host->log, LOG_WARN,
                  "this host is open to everybody: it also serves connections without a key. When all clients have "
                  "keys, run: areg-reconfig secure --close");
}

static enum standing standing_of(const struct keeper *keeper)
{
    const struct allow_record *own = allow_find(keeper->list, &keeper->key);
    if (!own) /* a host that joins gets its first list from the others */
        return keeper->list->record_count > 0 || keeper_is_confirmed(keeper) ? STANDING_MISSING : STANDING_LISTED;
    if (own->is_removed)
        return STANDING_REMOVED;
    const bool is_host = own->grant.role == ROLE_HOST && strcmp(own->name, keeper->host->id.text) == 0;
    return is_host ? STANDING_LISTED : STANDING_MISLABELLED;
}

static void tell_standing(struct keeper *keeper)
{
    static const char *const PROBLEMS[] = {
        [STANDING_MISSING] = "is not in the allow-list",
        [STANDING_REMOVED] = "was removed from the allow-list",
        [STANDING_MISLABELLED] = "has another name or role in the allow-list",
    };
    char key[PUBLIC_KEY_TEXT_BYTES];
    const enum standing standing = standing_of(keeper);
    if (standing != keeper->standing && standing != STANDING_LISTED)
        log_write(keeper->host->log, LOG_ERROR,
                  "the key of this host %s, so clients and other hosts may refuse it. To list the key, run: "
                  "areg-reconfig allow add %s %s --role host",
                  PROBLEMS[standing], keeper->host->id.text, public_key_print(&keeper->key, key));
    keeper->standing = standing;
}

/** Name the hosts that were not heard lately, as many as fit. */
static void print_silent(const struct keeper *keeper, uint64_t now_ns, char *to, size_t room_bytes)
{
    size_t used_bytes = 0;
    snprintf(to, room_bytes, "any other host");
    for (unsigned i = 0; i < keeper->roll.contact_count && used_bytes < room_bytes; i++) {
        const struct contact *contact = &keeper->roll.contacts[i];
        if (!contact->is_wanted || is_fresh(contact_heard_ns(contact, keeper->list->closing.is_closed), now_ns))
            continue;
        used_bytes += (size_t)snprintf(to + used_bytes, room_bytes - used_bytes, "%s%s (%s)", used_bytes ? ", " : "",
                                       contact->id.text[0] ? contact->id.text : contact->address,
                                       puller_obstacle(keeper->puller, i));
    }
}

/** Log once that no majority is heard, and once that it is heard again. */
static void tell_waiting(struct keeper *keeper, uint64_t now_ns)
{
    const struct log *log = keeper->host->log;
    const bool was_waiting = keeper->is_waiting;
    keeper->is_waiting = !is_fresh(keeper->compared_ns, now_ns) && !is_fresh(keeper->started_ns, now_ns);
    if (was_waiting && !keeper->is_waiting)
        log_write(log, LOG_INFO, "other hosts have confirmed the allow-list");
    if (was_waiting || !keeper->is_waiting)
        return;
    char silent[LOG_LINE_BYTES_MAX / 2];
    print_silent(keeper, now_ns, silent, sizeof silent);
    if (keeper_is_confirmed(keeper))
        log_write(log, LOG_WARN,
                  "too few hosts confirm the allow-list: this host serves with its last copy, and accepts no changes "
                  "from admins. It waits for %s",
                  silent);
    else
        log_write(log, LOG_WARN,
                  "this host serves no clients until other hosts have confirmed its allow-list. It waits for %s. If "
                  "they have left the cluster or changed their keys, start this host with --join tcp://HOST:PORT/KEY",
                  silent);
}

/* ---------------------------------------------------------------- the list */

static void unpublish(struct keeper *keeper)
{
    allow_unref(keeper->published);
    keeper->published = NULL;
}

static void complain(struct keeper *keeper, const char *source, enum areg_error error)
{
    log_limited(keeper->host->log, &keeper->trouble, LOG_ERROR, "keys from %s were not added to the allow-list: %s",
                source, error == AREG_ETOOBIG ? "the list is full" : "out of memory");
}

/** False: nothing was merged. */
static bool merge(struct keeper *keeper, const struct allow_list *other, const char *source)
{
    struct allow_list *merged;
    bool is_partial;
    char text[AMENDMENT_TEXT_BYTES];
    if (allow_covers(keeper->list, other))
        return true;
    const enum areg_error error = amendment_merge(&merged, keeper->list, other, &is_partial);
    if (error != AREG_OK || is_partial)
        complain(keeper, source, error != AREG_OK ? error : AREG_ETOOBIG);
    if (error != AREG_OK)
        return false;
    if (amendment_print(keeper->list, merged, text))
        log_write(keeper->host->log, LOG_INFO, "allow-list, from %s: %s", source, text);
    const bool was_closed = keeper->list->closing.is_closed;
    replace(keeper, &keeper->list, merged);
    if (merged->closing.is_closed != was_closed)
        tell_closing(keeper);
    unpublish(keeper);
    return true;
}

static bool merge_pulled(const struct allow_list *list, const struct host_id *from, void *arg)
{
    return merge(arg, list, from->text);
}

/** The list with the host's own key, which its agent needs to connect to the host itself. NULL if out of memory. */
static struct allow_list *with_own_key(const struct keeper *keeper)
{
    if (allow_find(keeper->list, &keeper->key))
        return allow_ref(keeper->list);
    struct allow_record record = {.key = keeper->key, .grant.role = ROLE_HOST};
    struct allow_list *own = NULL;
    struct allow_list *both = NULL;
    memcpy(record.name, keeper->host->id.text, sizeof record.name);
    enum areg_error error = allow_create(&own, &record, 1, (struct allow_closing){0});
    if (error == AREG_OK)
        error = allow_merge(&both, keeper->list, own);
    allow_unref(own);
    return error == AREG_ETOOBIG ? allow_ref(keeper->list) : both;
}

/** Without memory, the next turn tries again. */
static void publish(struct keeper *keeper)
{
    struct allow_list *list = keeper->published ? NULL : with_own_key(keeper);
    if (!list)
        return;
    gate_set_list(keeper->gate, list, keeper_is_confirmed(keeper));
    host_allow_open(keeper->host, keeper->list);
    if (keyring_learn(keeper->host->keyring, list) == AREG_ENOMEM)
        allow_unref(list);
    else
        keeper->published = list;
}

static void store(struct keeper *keeper, uint64_t now_ns)
{
    if (slice_equal(keeper->stored->encoded, keeper->list->encoded) || now_ns < keeper->store_ns ||
        !host_may_serve(keeper->host))
        return;
    const enum areg_error error = host_store_list(keeper->host, keeper->list);
    if (error == AREG_OK)
        replace(keeper, &keeper->stored, allow_ref(keeper->list));
    else if (error == AREG_EFULL || error == AREG_ENOMEM)
        keeper->store_ns = now_ns + PULL_NS;
    else
        host_fail(keeper->host, "writing the allow-list", error);
    if (error != AREG_OK && !keeper->is_unstored)
        log_write(keeper->host->log, LOG_ERROR,
                  "cannot store the allow-list: %s. The change is in effect, and the host keeps trying",
                  error == AREG_EFULL ? "there is no room on the disk" : "out of memory");
    if (error == AREG_OK && keeper->is_unstored)
        log_write(keeper->host->log, LOG_INFO, "the allow-list is stored now");
    keeper->is_unstored = error != AREG_OK;
}

/* ---------------------------------------------------------------- the other hosts */

static enum areg_error add_configs(struct keeper *keeper, struct store_txn *txn)
{
    for (uint32_t shard = 0; shard < keeper->host->cluster->shard_count; shard++) {
        struct link final;
        struct config config;
        const enum areg_error error = config_final_get(txn, shard, &final);
        if (error != AREG_OK && error != AREG_ECORRUPT)
            return error;
        if (error == AREG_OK && final.status == LINK_FINALIZED && config_decode(final.descriptor, &config) == AREG_OK)
            roll_add_config(&keeper->roll, &config);
    }
    return AREG_OK;
}

/** Add the members of all configurations that the host has joined, the seeds, and the hosts of genesis. */
static void add_all_hosts(struct keeper *keeper, struct store_txn *txn)
{
    const struct host *host = keeper->host;
    struct slice descriptor;
    struct config config;
    struct seed seed;
    for (uint32_t slot = 1; txn && store_config_next(txn, &slot, &descriptor) == AREG_OK; slot++) {
        const unsigned member_count = config_decode(descriptor, &config) == AREG_OK ? config.member_count : 0;
        for (unsigned i = 0; i < member_count; i++)
            roll_add_host(&keeper->roll, &config.members[i].id, config.members[i].address);
    }
    for (const char *rest = host->seeds; settings_next_seed(&rest, &seed);)
        roll_add_host(&keeper->roll, &(struct host_id){{0}}, seed.address);
    for (unsigned i = 0; i < host->cluster->host_count; i++)
        roll_add_host(&keeper->roll, &host->cluster->hosts[i].id, host->cluster->hosts[i].address);
}

/** Follow the configurations. If the store has no memory for a transaction, the roll stays as it is. */
static void call_roll(struct keeper *keeper, uint64_t now_ns)
{
    const bool is_searching = !is_fresh(keeper->compared_ns, now_ns) && now_ns - keeper->started_ns >= PULL_NS;
    struct store_txn *txn = NULL;
    enum areg_error error = keeper->host->store ? store_begin(keeper->host->store, STORE_READ, &txn) : AREG_OK;
    if (error == AREG_ENOMEM)
        return;
    roll_begin(&keeper->roll);
    if (error == AREG_OK && txn)
        error = add_configs(keeper, txn);
    if (error != AREG_OK)
        host_fail(keeper->host, "reading from the store", error);
    if (is_searching || !roll_is_member(&keeper->roll))
        add_all_hosts(keeper, txn);
    store_abort(txn);
    roll_end(&keeper->roll);
    puller_follow(keeper->puller);
    puller_set_searching(keeper->puller, is_searching);
}

static void compare(struct keeper *keeper, uint64_t now_ns)
{
    const uint64_t compared_ns = roll_compared_ns(&keeper->roll, keeper->list->closing.is_closed);
    pthread_mutex_lock(&keeper->lock);
    keeper->compared_ns = compared_ns;
    pthread_mutex_unlock(&keeper->lock);
    if (keeper_is_confirmed(keeper) || !is_fresh(compared_ns, now_ns))
        return;
    publish(keeper);
    if (!keeper->published)
        return;
    atomic_store(&keeper->is_confirmed, true);
    gate_set_list(keeper->gate, keeper->published, true);
}

/* ---------------------------------------------------------------- admins */

/** Merge or drop the waiting changes, if it is time. Returns when those that still wait have arrived; 0: none do. */
static uint64_t take_push(struct keeper *keeper, uint64_t now_ns)
{
    pthread_mutex_lock(&keeper->lock);
    const struct push push = keeper->push;
    const bool is_checked = keeper->compared_ns >= push.arrived_ns;
    const bool waits = !is_checked && is_fresh(push.arrived_ns, now_ns);
    if (!waits)
        keeper->push = (struct push){0};
    pthread_mutex_unlock(&keeper->lock);
    if (waits || !push.changes)
        return push.arrived_ns;
    const struct allow_record *author = allow_find(keeper->list, &push.from);
    if (is_checked && author && !author->is_removed && author->grant.role >= ROLE_ADMIN) {
        char name[sizeof author->name]; /* the merge frees the record */
        merge(keeper, push.changes, memcpy(name, author->name, sizeof name));
    }
    allow_unref(push.changes);
    return 0;
}

static void take_reloaded(struct keeper *keeper)
{
    pthread_mutex_lock(&keeper->lock);
    struct credentials reloaded = keeper->reloaded;
    const bool is_new_key = reloaded.file && !public_key_equal(&reloaded.own.public, &keeper->key);
    if (is_new_key)
        keeper->key = reloaded.own.public;
    keeper->reloaded.file = NULL;
    key_pair_wipe(&keeper->reloaded.own);
    pthread_mutex_unlock(&keeper->lock);
    if (reloaded.file && merge(keeper, reloaded.file, "the file"))
        host_tell_ignored(keeper->host, keeper->list, reloaded.file);
    if (is_new_key) {
        char key[PUBLIC_KEY_TEXT_BYTES];
        keeper->standing = STANDING_LISTED;
        unpublish(keeper);
        publish(keeper);
        gate_set_key(keeper->gate, &reloaded.own);
        keyring_set_own(keeper->host->keyring, &reloaded.own);
        log_write(keeper->host->log, LOG_INFO, "new connections use the key %s", public_key_print(&keeper->key, key));
    }
    credentials_fini(&reloaded);
}

void keeper_reload(struct keeper *keeper, const struct credentials *credentials)
{
    pthread_mutex_lock(&keeper->lock);
    credentials_fini(&keeper->reloaded);
    keeper->reloaded.own = credentials->own;
    keeper->reloaded.file = allow_ref(credentials->file);
    pthread_mutex_unlock(&keeper->lock);
    puller_wake(keeper->puller);
}

void keeper_answer(struct keeper *keeper, const struct public_key *from, const struct request *request,
                   struct reply *reply)
{
    struct allow_list *changes = NULL;
    const enum areg_error error = request->payload.bytes ? allow_decode(&changes, request->payload) : AREG_OK;
    reply->status = error == AREG_OK ? REPLY_OK : error == AREG_ENOMEM ? REPLY_BUSY : REPLY_INVALID;
    reply->payload = (struct slice){0};
    if (error != AREG_OK)
        return;
    const uint64_t now_ns = clock_now_ns();
    pthread_mutex_lock(&keeper->lock);
    reply->allow.is_fresh = is_fresh(keeper->compared_ns, now_ns);
    if (memcmp(request->allow.known, keeper->stored->digest, DIGEST_BYTES) != 0)
        reply->payload = slice_ref(keeper->stored->encoded);
    const bool is_taken =
        changes && reply->allow.is_fresh && !keeper->push.changes && !allow_covers(keeper->list, changes);
    if (is_taken)
        keeper->push = (struct push){.changes = allow_ref(changes), .from = *from, .arrived_ns = now_ns};
    pthread_mutex_unlock(&keeper->lock);
    allow_unref(changes);
    if (is_taken)
        puller_wake(keeper->puller);
}

/* ---------------------------------------------------------------- the thread */

bool keeper_is_confirmed(const struct keeper *keeper)
{
    return atomic_load(&keeper->is_confirmed);
}

void keeper_figures(struct keeper *keeper, struct keeper_figures *figures)
{
    pthread_mutex_lock(&keeper->lock);
    *figures = (struct keeper_figures){
        .key = keeper->key, .is_closed = keeper->list->closing.is_closed, .is_confirmed = keeper_is_confirmed(keeper)};
    memcpy(figures->digest, keeper->list->digest, DIGEST_BYTES);
    pthread_mutex_unlock(&keeper->lock);
}

static void take_turn(struct keeper *keeper)
{
    puller_receive(keeper->puller);
    const uint64_t now_ns = clock_now_ns();
    puller_release(keeper->puller, !is_fresh(keeper->compared_ns, now_ns));
    const bool is_tick = now_ns >= keeper->tick_ns;
    if (is_tick) {
        keeper->tick_ns = now_ns + PULL_NS;
        call_roll(keeper, now_ns);
    }
    take_reloaded(keeper);
    compare(keeper, now_ns);
    const uint64_t pushed_ns = take_push(keeper, now_ns);
    publish(keeper);
    puller_ask(keeper->puller, keeper->list, pushed_ns);
    store(keeper, now_ns);
    tell_standing(keeper);
    if (is_tick)
        tell_waiting(keeper, now_ns);
}

static void *run(void *arg)
{
    struct keeper *keeper = arg;
    while (!atomic_load(&keeper->is_stopping)) {
        puller_wait(keeper->puller, keeper->tick_ns);
        take_turn(keeper);
    }
    return NULL;
}

static void keeper_free(struct keeper *keeper)
{
    puller_destroy(keeper->puller);
    allow_unref(keeper->list);
    allow_unref(keeper->stored);
    allow_unref(keeper->published);
    allow_unref(keeper->push.changes);
    credentials_fini(&keeper->reloaded);
    pthread_mutex_destroy(&keeper->lock);
    free(keeper);
}

enum areg_error keeper_start(struct keeper **keeper, struct host *host, struct gate *gate, struct work_queue *jobs)
{
    struct keeper *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->host = host;
    made->gate = gate;
    made->list = allow_ref(host->first_list);
    made->stored = allow_ref(host->first_stored);
    made->key = host->first_key;
    made->started_ns = clock_now_ns();
    made->roll.self = host->id;
    pthread_mutex_init(&made->lock, NULL);
    const struct puller_options options = {
        .host = host, .roll = &made->roll, .jobs = jobs, .merge = merge_pulled, .arg = made};
    enum areg_error error = puller_create(&made->puller, &options);
    if (error == AREG_OK) {
        if (host->store) /* without its store, it learns that from the others */
            tell_closing(made);
        take_turn(made); /* the gate admits the agent from now on, and a sole host is confirmed before it is ready */
        error = pthread_create(&made->thread, NULL, run, made) == 0 ? AREG_OK : AREG_ENOMEM;
    }
    if (error != AREG_OK) {
        keeper_free(made);
        return error;
    }
    pthread_setname_np(made->thread, "aregd keeper"); /* for top -H and profilers */
    *keeper = made;
    return AREG_OK;
}

void keeper_stop(struct keeper *keeper)
{
    if (!keeper)
        return;
    atomic_store(&keeper->is_stopping, true);
    puller_wake(keeper->puller);
    CHECK(pthread_join(keeper->thread, NULL) == 0);
    keeper_free(keeper);
}
