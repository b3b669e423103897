#include "server/daemon/errands.h"

#include "core/check.h"

#include <stdatomic.h>
#include <stdlib.h>

/*
 *   FREE --> ASKED --> TAKEN --> ANSWERED --> FREE
 *
 * The network thread ends FREE and ANSWERED, and the task runner ends the other two. Only the thread that ends a state
 * uses the request and the reply in it.
 */
enum errand_state { ERRAND_FREE, ERRAND_ASKED, ERRAND_TAKEN, ERRAND_ANSWERED };

struct errand {
    struct peer *from; /* held; the network thread's */
    unsigned turn;     /* of its link */
    struct request request;
    struct reply reply;
};

struct errands {
    struct tcp_server *server;
    unsigned used_count; /* the network thread's */
    _Atomic(enum errand_state) states[SETTLE_COUNT_MAX];
    struct errand at[SETTLE_COUNT_MAX];
};

struct errands *errands_create(struct tcp_server *server)
{
    struct errands *errands = calloc(1, sizeof *errands);
    if (errands)
        errands->server = server;
    return errands;
}

void errands_destroy(struct errands *errands)
{
    for (unsigned i = 0; errands && i < SETTLE_COUNT_MAX; i++) {
        if (errands->states[i] == ERRAND_FREE)
            continue;
        CHECK(!errands->at[i].from);
        slice_unref(&errands->at[i].request.key);
        slice_unref(&errands->at[i].reply.payload);
    }
    free(errands);
}

/* ---------------------------------------------------------------- the network thread */

bool errands_add(struct errands *errands, struct peer *from, const struct request *request)
{
    if (errands->used_count == SETTLE_COUNT_MAX)
        return false;
    const struct slice key = slice_copy(request->key);
    if (request->key.bytes > 0 && !key.owner)
        return false;
    unsigned index = 0;
    while (errands->states[index] != ERRAND_FREE)
        index++;
    struct errand *errand = &errands->at[index];
    *errand = (struct errand){.from = from, .turn = link_work_begin(peer_link_of(from), 1), .request = *request};
    errand->request.key = key;
    peer_hold(from);
    errands->used_count++;
    errands->states[index] = ERRAND_ASKED;
    return true;
}

static void refuse(struct errand *errand)
{
    const struct request *request = &errand->request;
    slice_unref(&errand->reply.payload);
    errand->reply =
        (struct reply){.kind = request->kind, .op = request->op, .phase = request->phase, .status = REPLY_BUSY};
}

static void release_peer(struct errand *errand)
{
    if (peer_link_of(errand->from))
        link_work_end(peer_link_of(errand->from), errand->turn, 1);
    peer_release(errand->from);
    errand->from = NULL;
}

static void post(struct errand *errand, struct peers *peers, uint64_t now_ns)
{
    if (errand->reply.payload.bytes > 0 && !peers_have_room(peers, errand->from))
        refuse(errand);
    peers_count_reply(peers, &errand->reply.payload);
    /* After an error the reply counts as lost, and the client retries. */
    (void)!link_post_reply(peer_link_of(errand->from), now_ns, &errand->reply);
    peers_note_due(peers, errand->from);
}

void errands_post(struct errands *errands, struct peers *peers, uint64_t now_ns)
{
    for (unsigned i = 0; errands->used_count > 0 && i < SETTLE_COUNT_MAX; i++) {
        struct errand *errand = &errands->at[i];
        if (errands->states[i] != ERRAND_ANSWERED)
            continue;
        if (peer_link_of(errand->from))
            post(errand, peers, now_ns);
        release_peer(errand);
        slice_unref(&errand->request.key);
        slice_unref(&errand->reply.payload);
        errands->used_count--;
        errands->states[i] = ERRAND_FREE;
    }
}

void errands_abandon(struct errands *errands)
{
    for (unsigned i = 0; i < SETTLE_COUNT_MAX; i++)
        if (errands->states[i] != ERRAND_FREE)
            release_peer(&errands->at[i]);
}

/* ---------------------------------------------------------------- the task runner */

static void hand_back(struct errands *errands, uint64_t index)
{
    errands->states[index] = ERRAND_ANSWERED;
    tcp_server_wake(errands->server);
}

void errands_begin(struct errands *errands, struct tasks *tasks, uint64_t now_ns)
{
    for (unsigned i = 0; i < SETTLE_COUNT_MAX; i++) {
        if (errands->states[i] != ERRAND_ASKED)
            continue;
        errands->states[i] = ERRAND_TAKEN;
        if (tasks_request(tasks, now_ns, i, &errands->at[i].request) != AREG_OK) {
            refuse(&errands->at[i]);
            hand_back(errands, i);
        }
    }
}

void errands_end(struct errands *errands, uint64_t index, const struct reply *reply)
{
    CHECK(index < SETTLE_COUNT_MAX && errands->states[index] == ERRAND_TAKEN);
    errands->at[index].reply = *reply;
    slice_ref(reply->payload);
    hand_back(errands, index);
}
