#include "reconfig/cli/queries.h"

#include "client/lib/handle.h"
#include "core/os/clock.h"

#include <stdlib.h>

/* Unanswered requests of one host. Their payloads, or those of their replies, fit a packet. */
enum { BATCH_COUNT_MAX = 32 };
/* A host is given up after this time without a reply. */
#define SILENCE_NS UINT64_C(4000000000)
/* Unanswered requests are repeated after this time without a reply. */
#define AGAIN_NS UINT64_C(1000000000)

/* The state of the connection to one host. Its current batch consists of its queries from `first` to before `end`. */
struct query_line {
    unsigned first;
    unsigned end;
    unsigned awaited_count; /* of the batch; 0: the host has no queries left */
    uint64_t send_ns;       /* when to send the batch, or what is unanswered of it */
    uint64_t heard_ns;
    bool is_given_up;
};

enum areg_error queries_open(struct queries *queries, struct keyring *keyring)
{
    *queries = (struct queries){
        .keyring = keyring,
        .writer = packet_writer_create(),
        .lines = calloc(DEALER_COUNT_MAX, sizeof *queries->lines),
    };
    return queries->writer && queries->lines ? dealers_create(&queries->dealers) : AREG_ENOMEM;
}

void queries_close(struct queries *queries)
{
    queries_clear(queries);
    dealers_destroy(queries->dealers, 0);
    packet_writer_destroy(queries->writer);
    free(queries->lines);
    free(queries->at);
    *queries = (struct queries){0};
}

enum areg_error queries_add_host(struct queries *queries, const char *address)
{
    const enum areg_error error = dealers_add_sealed(queries->dealers, address, queries->keyring);
    queries->host_count += !error;
    return error;
}

bool queries_add(struct queries *queries, unsigned host, const struct request *request)
{
    if (queries->count == queries->room) {
        const unsigned room = queries->room ? 2 * queries->room : 64;
        struct query *more = realloc(queries->at, room * sizeof *more);
        if (!more)
            return false;
        queries->at = more;
        queries->room = room;
    }
    struct query *query = &queries->at[queries->count];
    *query = (struct query){.host = host, .request = *request};
    query->request.op = queries->count++;
    query->request.phase = queries->round;
    query->request.payload = slice_ref(request->payload);
    return true;
}

void queries_clear(struct queries *queries)
{
    for (unsigned i = 0; i < queries->count; i++) {
        slice_unref(&queries->at[i].request.payload);
        slice_unref(&queries->at[i].payload);
    }
    queries->count = 0;
    queries->round++;
}

/* ---------------------------------------------------------------- running */

static void begin_batch(struct queries *queries, unsigned host, unsigned first)
{
    struct query_line *line = &queries->lines[host];
    line->first = first;
    line->awaited_count = 0;
    for (line->end = first; line->end < queries->count && line->awaited_count < BATCH_COUNT_MAX; line->end++)
        line->awaited_count += queries->at[line->end].host == host;
    line->send_ns = line->heard_ns = clock_now_ns();
}

/* Without memory, the rest of the batch waits for the next attempt. */
static void send_batch(struct queries *queries, unsigned host)
{
    struct query_line *line = &queries->lines[host];
    struct packet packet;
    line->send_ns = clock_now_ns() + AGAIN_NS;
    for (unsigned i = line->first; i < line->end; i++) {
        const struct query *query = &queries->at[i];
        if (query->host == host && !query->is_answered &&
            packet_add_request(queries->writer, &query->request) != AREG_OK)
            break;
    }
    if (packet_message_count(queries->writer) == 0)
        return;
    packet_take(queries->writer, &packet);
    dealers_send(queries->dealers, host, &packet);
}

static void hear_reply(struct queries *queries, unsigned host, const struct reply *reply)
{
    struct query_line *line = &queries->lines[host];
    if (reply->phase != queries->round || reply->op < line->first || reply->op >= line->end)
        return;
    struct query *query = &queries->at[reply->op];
    if (query->host != host || query->is_answered || query->request.kind != reply->kind || reply->status == REPLY_BUSY)
        return;
    query->is_answered = true;
    query->is_ok = reply->status == REPLY_OK;
    query->payload = slice_ref(reply->payload);
    line->heard_ns = clock_now_ns();
    line->send_ns = line->heard_ns + AGAIN_NS;
    if (--line->awaited_count == 0)
        begin_batch(queries, host, line->end);
}

static void hear(struct queries *queries)
{
    unsigned host;
    bool is_up;
    enum denial denial;
    struct packet packet;
    while (dealers_receive(queries->dealers, &host, &packet)) {
        struct packet_reader reader;
        struct reply reply;
        uint32_t version;
        if (packet_open(&reader, &packet, &version) == AREG_OK)
            while (packet_next_reply(&reader, &reply) == AREG_OK)
                hear_reply(queries, host, &reply);
        packet_fini(&packet);
    }
    while (dealers_next_refusal(queries->dealers, &host, &denial))
        queries->lines[host].is_given_up = true;
    while (dealers_next_change(queries->dealers, &host, &is_up))
        queries->lines[host].send_ns = 0; /* What was sent on an earlier connection is lost. */
}

/* Send, or give the host up, if that is due. Returns when to call this again; UINT64_MAX: the host is done. */
static uint64_t press(struct queries *queries, unsigned host)
{
    struct query_line *line = &queries->lines[host];
    const uint64_t now_ns = clock_now_ns();
    const uint64_t end_ns = line->heard_ns + SILENCE_NS;
    line->is_given_up |= line->awaited_count > 0 && now_ns >= end_ns;
    if (line->awaited_count == 0 || line->is_given_up)
        return UINT64_MAX;
    if (!dealers_is_up(queries->dealers, host))
        return end_ns;
    if (now_ns >= line->send_ns)
        send_batch(queries, host);
    return line->send_ns < end_ns ? line->send_ns : end_ns;
}

void queries_run(struct queries *queries)
{
    for (unsigned i = 0; i < queries->host_count; i++)
        begin_batch(queries, i, 0);
    for (;;) {
        uint64_t wake_ns = UINT64_MAX;
        hear(queries);
        for (unsigned i = 0; i < queries->host_count; i++) {
            const uint64_t due_ns = press(queries, i);
            wake_ns = due_ns < wake_ns ? due_ns : wake_ns;
        }
        if (wake_ns == UINT64_MAX)
            return;
        dealers_set_timer(queries->dealers, wake_ns);
        dealers_wait(queries->dealers, -1);
    }
}
