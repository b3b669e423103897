/*
 * dying_client WHERE POOL WRITE_COUNT TIMER_MS KEY[=VALUE]...
 *
 * Commits a transaction one operation at a time, and is killed after so many of its writes. It exits normally if the
 * commit ends before that. A KEY alone is deleted.
 */
#include "client/lib/handle.h"
#include "client/txn/txn.h"
#include "core/base/check.h"
#include "core/os/clock.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct running {
    struct txn_op *op;
    struct submission next;
    bool is_done;
};

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    struct running *running = arg;
    runner_take_slot(txn_op_runner(running->op), (struct machine_time){0}, running->next.slot, done);
    running->is_done = true;
}

static void add_write(struct txn *txn, const char *word)
{
    const char *equals = strchr(word, '=');
    const char *detail;
    struct txn_value value = {.exists = equals != NULL};
    if (equals)
        value.bytes = slice_borrow(equals + 1, strlen(equals + 1));
    CHECK(txn_write(txn, slice_borrow(word, strcspn(word, "=")), value, &detail) == AREG_OK);
}

static void commit(struct areg_client *client, struct txn_op *op, unsigned long write_count)
{
    struct running running = {.op = op};
    const struct ticket how = {.outcome = take_outcome, .arg = &running, .is_as_stored = true};
    while (runner_hand_out(txn_op_runner(op), (struct machine_time){0}, &running.next)) {
        struct client_op next = running.next.op;
        uint64_t id;
        next.deadline_ns = handle_deadline_ns(client, 0);
        CHECK(ticket_begin_register(client, next, how, &id) == AREG_OK);
        for (running.is_done = false; !running.is_done;)
            CHECK(handle_step(client) == AREG_OK);
        if ((next.kind == CLIENT_PUT || next.kind == CLIENT_DEL) && --write_count == 0)
            raise(SIGKILL);
    }
}

int main(int argc, char **argv)
{
    enum { FIRST_KEY = 5 };
    struct areg_client *client;
    struct txn *txn = txn_create();
    CHECK(txn && argc > FIRST_KEY && areg_open(&client, argv[1], NULL) == AREG_OK);
    CHECK(areg_use_pool(client, argv[2]) == AREG_OK);
    txn->timer_ms = (uint32_t)strtoul(argv[4], NULL, 10);
    for (int i = FIRST_KEY; i < argc; i++)
        add_write(txn, argv[i]);
    struct txn_op *op = txn_op_commit(txn, clock_wall_ns());
    CHECK(op);
    commit(client, op, strtoul(argv[3], NULL, 10));
    const enum areg_error error = txn_op_result(op)->error;
    if (error)
        fprintf(stderr, "%s: %s\n", areg_strerror(error), txn_op_result(op)->detail);
    txn_op_destroy(op);
    txn_destroy(txn);
    areg_close(client);
    return error ? EXIT_FAILURE : EXIT_SUCCESS;
}
