/*
 * The client's end of a link: detects dead hosts and lost requests.
 *
 * While a reply is late, the host is pinged. It answers a ping once it has handled all earlier requests and sent their
 * replies. So a request that is still unanswered then is lost. In version 1 a ping is a HELLO, which only shows that
 * the host is alive; there, a timeout decides that a request is lost.
 */
#include "net/link/inside.h"

#include "core/base/backoff.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"

/* A reply is late after this time, which is also the interval between pings. */
#define PING_NS UINT64_C(500000000)
/*
 * A host counts as silent after a ping is unanswered for this long. That is above the scheduling delays of a heavily
 * loaded machine, and well below an operation's default deadline of 5 s.
 */
#define SILENCE_NS UINT64_C(2500000000)
/* In version 1 requests are sent again after this, doubling up to the maximum. */
static const struct backoff repeat_backoff = {.first_ns = SECOND, .max_ns = 4 * SECOND};

void pulse_init(struct client_end *client)
{
    *client = (struct client_end){.wake_ns = UINT64_MAX};
}

void pulse_note_posted(struct peer_link *link, uint64_t now_ns)
{
    if (link->client.wake_ns == UINT64_MAX)
        link->client.wake_ns = now_ns + PING_NS;
}

void pulse_note_lost(struct peer_link *link, uint64_t before_ns)
{
    if (before_ns <= link->client.lost_ns)
        return;
    link->client.lost_ns = before_ns;
    link->client.wake_ns = 1;
}

void link_note_left(struct peer_link *link, uint64_t now_ns)
{
    link->client.left_ns = now_ns;
}

uint64_t link_wake_ns(const struct peer_link *link)
{
    return u64_min(link->client.wake_ns, link->throttled.slot_ns ? link->throttled.slot_ns : UINT64_MAX);
}

/* ---------------------------------------------------------------- greetings */

/* Whether the host speaks version 1 only: this is how it answers a greeting of version 2. */
static bool is_fall_back(const struct peer_link *link, const struct reply *reply)
{
    return reply->status == REPLY_VERSION && link->client.has_sent_lines &&
           reply->hello.version_min <= PROTOCOL_VERSION && reply->hello.version_max < PROTOCOL_VERSION_LINES;
}

/* Whether the reply is for the link alone. */
static bool hear(struct peer_link *link, const struct reply *reply, uint64_t now_ns)
{
    if (reply->kind != MESSAGE_HELLO)
        return false;
    if (is_fall_back(link, reply)) {
        if (link->version != PROTOCOL_VERSION) {
            link_restart(link);
            pulse_note_lost(link, now_ns);
        }
        link->version = PROTOCOL_VERSION;
        return true;
    }
    if (reply->status == REPLY_OK && link->version == 0) {
        const bool has_lines = reply->hello.version_max >= PROTOCOL_VERSION_LINES;
        link->version = has_lines ? PROTOCOL_VERSION_LINES : PROTOCOL_VERSION;
        link->must_tell = has_lines; /* so that the host may answer in pieces from now on */
    }
    const bool is_ours = reply->op == 0 && reply->phase == GREETING_PHASE;
    if (is_ours && link->client.greeting_count > 0)
        link->client.greeting_count--;
    return is_ours;
}

bool pulse_hear_greeting(struct peer_link *link, const struct packet *packet, uint64_t now_ns)
{
    /* Most packets can hold no reply to a greeting, and are not read here. */
    if (link->version != 0 && link->client.greeting_count == 0 && !link->client.has_sent_lines)
        return false;
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    bool is_ours = true;
    unsigned count = 0;
    if (packet_open(&reader, packet, &version) != AREG_OK)
        return false;
    for (; packet_next_reply(&reader, &reply) == AREG_OK; count++)
        is_ours = hear(link, &reply, now_ns) && is_ours;
    return is_ours && count > 0;
}

/* ---------------------------------------------------------------- time */

/*
 * Version 1: declare requests lost after a timeout, unless they may still be sending. Requests posted before the
 * returned time are lost; 0: none.
 */
static uint64_t guess_lost(struct client_end *client, uint64_t now_ns, uint64_t awaited_since_ns)
{
    /* All retransmitted requests have been answered, so reset the backoff. */
    if (awaited_since_ns > client->repeated_ns + PING_NS)
        client->repeat_count = 0;
    const uint64_t repeat_ns = backoff_ns(repeat_backoff, client->repeat_count);
    if (now_ns < u64_max(awaited_since_ns, client->left_ns) + repeat_ns)
        return 0;
    const uint64_t lost_ns = now_ns - repeat_ns + 1;
    client->repeated_ns = now_ns;
    client->repeat_count++;
    return lost_ns;
}

static void ping(struct peer_link *link, uint64_t now_ns)
{
    struct client_end *client = &link->client;
    client->wants_ping = link->version == PROTOCOL_VERSION_LINES;
    client->wants_greeting = !client->wants_ping;
    client->pinged_ns = now_ns;
    if (client->silent_ns == 0)
        client->silent_ns = now_ns;
}

bool link_is_pinged(const struct peer_link *link)
{
    return link->client.silent_ns > 0;
}

void link_ping(struct peer_link *link, uint64_t now_ns)
{
    struct client_end *client = &link->client;
    if (client->silent_ns > 0 || now_ns < client->pinged_ns + PING_NS)
        return;
    ping(link, now_ns);
    client->wake_ns = u64_min(client->wake_ns, now_ns + PING_NS);
}

enum link_verdict link_tick(struct peer_link *link, uint64_t now_ns, uint64_t awaited_since_ns,
                            uint64_t *lost_before_ns)
{
    struct client_end *client = &link->client;
    CHECK(is_client(link));
    const uint64_t lost_ns = client->lost_ns;
    client->lost_ns = 0;
    client->wake_ns = UINT64_MAX;
    if (awaited_since_ns == 0 && client->silent_ns == 0)
        return LINK_FINE;
    if (client->silent_ns > 0 && now_ns >= u64_max(client->silent_ns, client->left_ns) + SILENCE_NS)
        return LINK_SILENT;
    if (now_ns >= u64_max(awaited_since_ns, client->pinged_ns) + PING_NS)
        ping(link, now_ns);
    client->wake_ns = u64_max(awaited_since_ns, client->pinged_ns) + PING_NS;
    if (client->silent_ns > 0)
        client->wake_ns = u64_min(client->wake_ns, u64_max(client->silent_ns, client->left_ns) + SILENCE_NS);
    if (awaited_since_ns == 0)
        return LINK_FINE;
    *lost_before_ns = lost_ns;
    if (link->version == PROTOCOL_VERSION)
        *lost_before_ns = u64_max(lost_ns, guess_lost(client, now_ns, awaited_since_ns));
    return awaited_since_ns < *lost_before_ns ? LINK_LOST : LINK_FINE;
}
