/*
 * The settler serves SETTLE: it takes the helping steps that the roles of readers and writers forbid
 * (docs/internals/protocol.md, "Limited roles"). It stores only what it has read from hosts, never anything from a
 * request.
 *
 * It is part of the worker (worker.h), which describes the interface.
 */
#ifndef SERVER_TASKS_SETTLER_H
#define SERVER_TASKS_SETTLER_H

#include "client/engine/client.h"

/* A request is answered after this time at the latest. */
#define SETTLE_NS UINT64_C(10000000000)

/*
 *   FREE --> WAITING --> RUNNING --> ANSWERED --> FREE
 *              | ^----------'           ^          back to WAITING: a stat has shown that the sender needs the value
 *              `------------------------'          at the deadline
 */
enum settle_state { SETTLE_FREE, SETTLE_WAITING, SETTLE_RUNNING, SETTLE_ANSWERED };

struct settle_item {
    enum settle_state state;
    uint64_t token;
    uint64_t op;
    uint32_t phase;
    uint32_t shard;
    struct slice key; /* counted */
    struct settle asked;
    uint64_t deadline_ns;
    bool needs_value;
    uint64_t id;            /* RUNNING: of the engine's operation, which several items may share */
    uint32_t charged_bytes; /* RUNNING: its part of `running_bytes` */
    struct settle_reply answer;
    struct slice value; /* ANSWERED: counted */
};

struct settler {
    unsigned used_count;
    uint64_t running_bytes;
    struct settle_item items[SETTLE_COUNT_MAX];
};

void settler_fini(struct settler *settler);
enum areg_error settler_add(struct settler *settler, uint64_t now_ns, uint64_t token,
                            const struct request *request) MUST_USE;
/** Submit the operations that can begin, with `context`. Returns when to call it again. */
uint64_t settler_step(struct settler *settler, struct client *client, uint64_t now_ns, void *context);
/** Take the outcome of an operation. False: it was not one of the settler's. */
bool settler_done(struct settler *settler, const struct client_done *done);
bool settler_next_reply(struct settler *settler, uint64_t *token, struct reply *reply);

#endif
