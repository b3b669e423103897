/* Atomic registers in memory, as a transactional pool provides them. The first byte of a key is its number. */
#ifndef TESTS_UNIT_CLIENT_TXN_REGISTERS_H
#define TESTS_UNIT_CLIENT_TXN_REGISTERS_H

#include "client/txn/txn.h"
#include "core/base/check.h"

#include <string.h>

struct cell {
    bool exists;
    struct slice value;
    struct tag version;
    struct tag tag;
    uint64_t ttl_ms;
    struct intent_mark intent;
};

struct registers {
    struct cell cells[256];
};

static inline struct slice text(const char *string)
{
    return slice_borrow(string, strlen(string));
}

static inline void registers_clear(struct registers *registers, unsigned first, unsigned last)
{
    for (unsigned i = first; i <= last; i++) {
        slice_unref(&registers->cells[i].value);
        registers->cells[i] = (struct cell){0};
    }
}

static inline bool is_write(const struct client_op *op)
{
    return op->kind == CLIENT_PUT || op->kind == CLIENT_DEL;
}

/** Rule 8. */
static inline bool registers_must_wait(const struct registers *registers, const struct client_op *op)
{
    return registers->cells[op->key.at[0]].intent.timer_ms && !op->access.sees_intents && !op->access.is_on_version;
}

/** The value is lent until the next write. */
static inline struct client_done registers_perform(struct registers *registers, const struct client_op *op)
{
    CHECK(!registers_must_wait(registers, op));
    struct cell *cell = &registers->cells[op->key.at[0]];
    enum areg_error error = cell->exists ? AREG_OK : AREG_ENOTFOUND;
    if (is_write(op)) {
        const bool matches = tag_equal(op->access.expected_tag, op->access.is_on_version ? cell->version : cell->tag);
        error = op->access.is_conditional && !matches ? AREG_ESTALE : AREG_OK;
    }
    if (is_write(op) && !error) {
        const struct tag version = {cell->version.z + 1, 1};
        const struct slice value = slice_copy(op->access.value);
        slice_unref(&cell->value);
        *cell = (struct cell){.exists = op->kind == CLIENT_PUT,
                              .value = value,
                              .version = version,
                              .tag = op->access.has_visible_tag ? op->access.visible_tag : version,
                              .ttl_ms = op->access.ttl_ms,
                              .intent = op->access.intent};
    }
    return (struct client_done){.error = error,
                                .tag = cell->tag,
                                .version = cell->version,
                                .ttl_left_ms = cell->ttl_ms,
                                .intent = cell->intent,
                                .value_bytes = (uint32_t)cell->value.bytes,
                                .piece_count = op->kind == CLIENT_GET && !error,
                                .pieces = {cell->value}};
}

static inline void registers_put(struct registers *registers, const char *key, struct slice value)
{
    registers_perform(registers, &(struct client_op){.kind = CLIENT_PUT, .key = text(key), .access.value = value});
}

static inline bool hand_out(struct txn_op *op, struct client_op *next, unsigned *slot)
{
    struct submission submission = {0};
    const bool has_next = runner_hand_out(txn_op_runner(op), (struct machine_time){0}, &submission);
    *next = submission.op;
    *slot = submission.slot;
    return has_next;
}

static inline void pass_outcome(struct txn_op *op, unsigned slot, struct client_done *done)
{
    runner_take_slot(txn_op_runner(op), (struct machine_time){0}, slot, done);
}

/** Carry out up to so many steps, one after the other. Returns how many. */
static inline unsigned registers_step(struct registers *registers, struct txn_op *op, unsigned step_count_max)
{
    struct client_op next;
    unsigned slot = 0;
    unsigned count = 0;
    for (; count < step_count_max && hand_out(op, &next, &slot); count++) {
        struct client_done done = registers_perform(registers, &next);
        pass_outcome(op, slot, &done);
    }
    return count;
}

/** Run an operation to its end, and destroy it. */
static inline struct txn_result registers_run(struct registers *registers, struct txn_op *op)
{
    registers_step(registers, op, UINT32_MAX);
    CHECK(txn_op_result(op) != NULL);
    const struct txn_result result = *txn_op_result(op);
    txn_op_destroy(op);
    return result;
}

#endif
