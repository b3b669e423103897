/*
 * The client's end of a link: detects dead hosts and lost requests.
 *
 * While a reply is late, the host is pinged. It answers a ping once it has handled all earlier requests and sent their
 * replies. So a request that is still unanswered then is lost. Until the host has answered the greeting, a
 * ping is another greeting, which only shows that the host is alive.
 */
#include "net/link/inside.h"

#include "core/base/minmax.h"

/* A reply is late after this time, which is also the interval between pings. */
#define PING_NS UINT64_C(500000000)
/*
 * A host counts as silent after a ping is unanswered for this long. That is above the scheduling delays of a heavily
 * loaded machine, and well below an operation's default deadline of 5 s.
 */
#define SILENCE_NS UINT64_C(2500000000)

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

bool pulse_is_holding(const struct peer_link *link)
{
    return link_is_pinged(link) && link->client.left_ns >= link->client.silent_ns + PING_NS;
}

uint64_t link_wake_ns(const struct peer_link *link)
{
    return u64_min(link->client.wake_ns, link->throttled.slot_ns ? link->throttled.slot_ns : UINT64_MAX);
}

/* ---------------------------------------------------------------- greetings */

/* Whether the reply is for the link alone. */
static bool hear(struct peer_link *link, const struct reply *reply)
{
    if (reply->kind != MESSAGE_HELLO && !host_release_is_answer(reply))
        return false;
    if (reply->status == REPLY_OK && link->version == 0) {
        link->version = PROTOCOL_VERSION_LINES;
        link->must_tell = true; /* so that the host may answer in pieces from now on */
    }
    return reply->op == 0 && reply->phase == GREETING_PHASE && reply->status != REPLY_VERSION;
}

static bool is_for_link_alone(struct peer_link *link, const struct packet *packet)
{
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    bool is_ours = true;
    unsigned count = 0;
    if (packet_open(&reader, packet, &version) != AREG_OK)
        return false;
    for (; packet_next_reply(&reader, &reply) == AREG_OK; count++)
        is_ours = hear(link, &reply) && is_ours;
    return is_ours && count > 0;
}

static void note_greeter(struct client_end *client, const struct packet *packet)
{
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    if (client->greeter.incarnation != 0 || packet_open(&reader, packet, &version) != AREG_OK)
        return;
    while (client->greeter.incarnation == 0 && packet_next_reply(&reader, &reply) == AREG_OK)
        if (reply.kind == MESSAGE_HELLO && reply.status == REPLY_OK)
            client->greeter = (struct registration){reply.hello.host, reply.hello.incarnation};
}

const struct registration *link_greeter(const struct peer_link *link)
{
    return &link->client.greeter;
}

enum areg_error pulse_hear_greeting(struct peer_link *link, const struct packet *packet, uint64_t now_ns)
{
    struct client_end *client = &link->client;
    note_greeter(client, packet);
    const enum areg_error error = host_release_screen(&client->release, packet);
    if (error == AREG_EVERSION)
        outgoing_drop(link);
    if (error == AREG_ENOTFOUND) {
        client->has_dropped = true;
        link_ping(link, now_ns); /* The greeting may be lost, and only waiting operations would repeat it. */
    }
    if (error)
        return error;
    if (client->has_dropped && client->release == HOST_RELEASE_SUPPORTED) {
        client->has_dropped = false;
        pulse_note_lost(link, now_ns);
    }
    return is_for_link_alone(link, packet) ? AREG_ENOTFOUND : AREG_OK;
}

/* ---------------------------------------------------------------- time */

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
    return awaited_since_ns < *lost_before_ns ? LINK_LOST : LINK_FINE;
}
