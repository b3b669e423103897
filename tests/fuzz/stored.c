/*
 * What the library stores in registers: counters, locks, fenced values, queues and parts of logs. Whatever is accepted
 * encodes to the same bytes again, and no operation on a log crashes, whatever its registers hold.
 */
#include "client/call/coordination/stored.h"

#include "client/log/log.h"
#include "client/log/part.h"
#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

enum { STEP_COUNT_MAX = 50 };

/* Every decoder that accepts the value writes it once more. */
static void recode(struct slice value, struct bytes_writer *writer)
{
    int64_t sum;
    char text[COUNTER_TEXT_BYTES];
    struct lease lease;
    struct fenced fenced;
    struct stored_queue queue;
    struct log_part part;
    if (stored_counter_decode(value, &sum))
        bytes_put_raw(writer, text, stored_counter_print(sum, text));
    if (stored_lock_decode(value, &lease))
        stored_lock_put(writer, &lease);
    if (stored_fenced_decode(value, &fenced))
        stored_fenced_put(writer, &fenced);
    if (stored_queue_decode(value, &queue)) {
        struct bytes_reader reader = bytes_reader_on(queue.jobs.at, queue.jobs.bytes);
        queue.jobs.bytes = 0;
        stored_queue_put(writer, &queue);
        for (struct stored_job job; stored_job_get(&reader, &job);)
            stored_job_put(writer, &job);
    }
    struct stored_root root;
    if (stored_root_decode(value, &root)) {
        struct slice again = stored_root_encode(root);
        bytes_put_raw(writer, again.at, again.bytes);
        slice_unref(&again);
    }
    if (log_part_init(&part, value) == AREG_OK) {
        log_header_put(writer, &part.header);
        for (unsigned place = 1; place <= part.header.count; place++) {
            const struct log_entry entry = log_part_entry(&part, log_position(part.header.number, place));
            log_entry_put(writer, &entry);
        }
        log_part_fini(&part);
    }
}

static void run_log(enum log_op_kind kind, struct slice head, struct slice others)
{
    const struct areg_record record = {0};
    const struct log_request request = {
        .kind = kind,
        .name = slice_borrow("log", 3),
        .position = kind == LOG_NEXT ? 0 : AREG_LOG_END,
        .records = &record,
        .record_count = 1,
    };
    struct log_op *op = log_op_create(&request);
    CHECK(op != NULL);
    for (unsigned i = 0; i < STEP_COUNT_MAX && !log_op_result(op); i++) {
        const struct machine_time time = {0};
        struct submission next;
        if (log_op_found(op)) {
            log_op_continue(op);
        } else if (runner_hand_out(log_op_runner(op), time, &next)) {
            const struct slice value = slice_equal(next.op.key, request.name) ? head : others;
            struct client_done done = {.piece_count = 1, .pieces = {value}};
            if (next.op.kind == CLIENT_GET && value.bytes == 0)
                done.error = AREG_ENOTFOUND;
            runner_take_slot(log_op_runner(op), time, next.slot, &done);
        } else {
            CHECK(runner_wake(log_op_runner(op), NULL, time));
        }
    }
    log_op_destroy(op);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    const struct slice value = slice_borrow(at, bytes);
    uint8_t *again = malloc(bytes + 1);
    CHECK(again != NULL);
    struct bytes_writer writer = bytes_writer_on(again, bytes);
    recode(value, &writer);
    CHECK(!writer.failed);
    CHECK(writer.used_bytes == 0 || slice_equal(slice_borrow(again, writer.used_bytes), value));
    free(again);
    for (enum log_op_kind kind = LOG_APPEND; kind <= LOG_TRIM && bytes > 0; kind++) {
        run_log(kind, value, (struct slice){0});
        run_log(kind, slice_borrow(at, bytes / 2), slice_borrow(at + bytes / 2, bytes - bytes / 2));
    }
    return 0;
}
