#include "sim/logs.h"

#include "client/log/log.h"
#include "sim/inside.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    APPEND_MAX = 2000, /* in a run, since the checks take quadratic time */
    BATCH_MAX = 3,
    TAG_MAX = 2,
    DATA_WORD_MAX = 12,
    INLINE_BYTES = 80, /* One record in six is larger, and gets its own register. */
};

/** The records of append i have the ids from i * BATCH_MAX. An id determines the tag and the data of its record. */
struct sim_append {
    unsigned count;
    bool is_conditional;
    bool has_failed;
    uint64_t after;
    uint64_t tag;
    uint64_t floor;    /* the last position that was known when it began */
    uint64_t position; /* of its first record; 0: not known */
};

struct record_content {
    uint64_t tag;
    uint64_t words[DATA_WORD_MAX];
};

/** A client runs one operation on the log at a time. */
struct log_call {
    struct log_op *op; /* NULL: none */
    struct log_request request;
    uint64_t deadline_ns;
    uint64_t floor;   /* `last` of the log when it began */
    uint64_t trimmed; /* `trim_done` of the log when it began */
    struct sim_append *append;
    struct areg_record records[BATCH_MAX];
    struct record_content contents[BATCH_MAX];
    uint64_t cursor; /* of a read: the nearest position that it may deliver next */
    uint64_t wanted_count;
};

struct sim_logs {
    uint32_t part_bytes;
    bool has_trims;
    uint64_t last;       /* the largest position that any client has seen */
    uint64_t trim_begun; /* records below this may be gone */
    uint64_t trim_done;  /* records below this must be gone */
    uint32_t append_count;
    struct sim_append appends[APPEND_MAX];
    struct log_call calls[SIM_CLIENT_MAX];
};

struct sim_logs *logs_create(struct sim *sim)
{
    struct sim_logs *logs = calloc(1, sizeof *logs);
    CHECK(logs != NULL);
    logs->part_bytes = (uint32_t)draw_scale(sim, 64, 2048);
    /* A host must be able to receive the largest head: twice this size, and one more batch. */
    sim->room_bytes += 2 * logs->part_bytes + 1024;
    logs->has_trims = random_below(&sim->random, 2);
    return logs;
}

void logs_destroy(struct sim_logs *logs)
{
    for (unsigned i = 0; logs && i < SIM_CLIENT_MAX; i++)
        log_op_destroy(logs->calls[i].op);
    free(logs);
}

/* ---------------------------------------------------------------- records */

/* 0: the record has none. */
static uint64_t tag_of(uint64_t id)
{
    return id / 2 % (TAG_MAX + 1);
}

static struct areg_record make_record(uint64_t id, struct record_content *content)
{
    struct random_source random = {.state = id};
    content->tag = tag_of(id);
    content->words[0] = id;
    for (unsigned i = 1; i < DATA_WORD_MAX; i++)
        content->words[i] = random_next(&random);
    return (struct areg_record){.tags = &content->tag,
                                .tag_count = content->tag > 0,
                                .data = content->words,
                                .data_bytes = (1 + random_below(&random, DATA_WORD_MAX)) * sizeof id};
}

/* The position of a known record from `low` to `high` with this tag (0: any), or 0. */
static uint64_t find_record(const struct sim_logs *logs, uint64_t low, uint64_t high, uint64_t tag)
{
    for (uint64_t i = 0; i < logs->append_count && low <= high; i++) {
        const struct sim_append *append = &logs->appends[i];
        for (unsigned j = 0; j < append->count && append->position; j++)
            if (append->position + j >= low && append->position + j <= high &&
                (tag == 0 || tag == tag_of(i * BATCH_MAX + j)))
                return append->position + j;
    }
    return 0;
}

/* ---------------------------------------------------------------- checks */

static void check_condition(struct sim *sim, const struct sim_append *append)
{
    if (append->is_conditional && find_record(sim->logs, append->after + 1, append->position - 1, append->tag))
        broken(sim, "base", "the append at %" PRIu64 " succeeded, although a record came after %" PRIu64,
               append->position, append->after);
}

/* A result has shown where an append's first record is. */
static void learn(struct sim *sim, struct sim_append *append, uint64_t position)
{
    struct sim_logs *logs = sim->logs;
    const uint64_t last = position + append->count - 1;
    if (append->position) {
        if (append->position != position)
            broken(sim, "L1", "one record is at both %" PRIu64 " and %" PRIu64, append->position, position);
        return;
    }
    if (append->has_failed)
        broken(sim, "L1", "the record at %" PRIu64 " belongs to an append that has failed", position);
    if (find_record(logs, position, last, 0))
        broken(sim, "L3", "two records have one position, from %" PRIu64 " to %" PRIu64, position, last);
    if (position <= append->floor)
        broken(sim, "L2", "a record is at %" PRIu64 ", but %" PRIu64 " was known before its append began", position,
               append->floor);
    append->position = position;
    logs->last = u64_max(logs->last, last);
    for (uint32_t i = 0; i < logs->append_count; i++)
        if (logs->appends[i].position >= position && logs->appends[i].after < last)
            check_condition(sim, &logs->appends[i]);
}

static void check_gap(struct sim *sim, const struct log_call *call, uint64_t low, uint64_t high)
{
    /* A read from 0, and a backward read at its end, skip trimmed records. */
    const uint64_t missed = find_record(sim->logs, low ? low : sim->logs->trim_begun, high, call->request.tag);
    if (missed)
        broken(sim, "L1", "a read of the log has missed the record at %" PRIu64, missed);
}

static bool is_intact(const struct sim_logs *logs, const struct areg_record *record, uint64_t *id)
{
    struct record_content content;
    if (record->data_bytes < sizeof *id)
        return false;
    memcpy(id, record->data, sizeof *id);
    const struct areg_record wanted = make_record(*id, &content);
    return *id / BATCH_MAX < logs->append_count && record->data_bytes == wanted.data_bytes &&
           memcmp(record->data, wanted.data, wanted.data_bytes) == 0 && record->tag_count == wanted.tag_count &&
           (record->tag_count == 0 || record->tags[0] == content.tag);
}

/* A backward read may have fetched the log's end before newer records came. */
static uint64_t upper_end(const struct log_call *call)
{
    return u64_min(call->cursor, call->floor);
}

static void check_record(struct sim *sim, struct log_call *call, const struct areg_record *record)
{
    const bool is_forward = call->request.kind == LOG_NEXT;
    const uint64_t position = record->position;
    uint64_t id;
    sim->report->decided.records_read++;
    if (!is_intact(sim->logs, record, &id)) {
        broken(sim, "L3", "the record at %" PRIu64 " differs from all appended records", position);
        return;
    }
    learn(sim, &sim->logs->appends[id / BATCH_MAX], position - id % BATCH_MAX);
    if ((is_forward ? position < call->cursor : position > call->cursor) || position < call->trimmed ||
        (call->request.tag && call->request.tag != tag_of(id)))
        broken(sim, "L1", "a read has delivered the record at %" PRIu64 ", which is repeated, trimmed or not selected",
               position);
    check_gap(sim, call, is_forward ? call->cursor : position + 1, is_forward ? position - 1 : upper_end(call));
    call->cursor = is_forward ? position + 1 : position - 1;
    call->floor = u64_max(call->floor, position);
}

static bool may_be_stale(const struct sim_logs *logs, const struct log_call *call)
{
    const struct log_request *request = &call->request;
    if (!request->is_conditional)
        return request->kind == LOG_NEXT && call->cursor < logs->trim_begun;
    for (uint32_t i = 0; i < logs->append_count; i++)
        if (!logs->appends[i].position && !logs->appends[i].has_failed)
            return true;
    return request->position + 1 < logs->trim_begun ||
           find_record(logs, request->position + 1, UINT64_MAX, request->tag);
}

static void check_failure(struct sim *sim, uint32_t client_index, enum areg_error error)
{
    const struct log_call *call = &sim->logs->calls[client_index];
    const bool is_late = process_now(sim, client_index) >= call->deadline_ns;
    const bool is_write = call->append || call->request.kind == LOG_TRIM;
    const bool is_full = is_write && sim->report->fault_counts[FAULT_FULL] > 0;
    if (call->append && error != AREG_EMAYBE) {
        call->append->has_failed = true;
        if (call->append->position)
            broken(sim, "L1", "an append has failed, but its record is at %" PRIu64, call->append->position);
    }
    /* An append that looks for its own records cannot find them after a trim. */
    const bool is_trimmed = call->append && sim->logs->trim_begun > call->floor + 1;
    if (!(error == AREG_EUNAVAIL && is_late) && !(error == AREG_EFULL && is_full) &&
        !(error == AREG_EMAYBE && is_write && (is_late || is_full || is_trimmed)) &&
        !(error == AREG_ESTALE && may_be_stale(sim->logs, call)))
        broken(sim, "outcome", "an operation on the log ended with the unexpected error %s", error_name(error));
}

static void check_success(struct sim *sim, const struct log_call *call, const struct log_step *step)
{
    struct sim_logs *logs = sim->logs;
    switch (call->request.kind) {
    case LOG_APPEND:
        learn(sim, call->append, step->position + 1 - call->append->count);
        sim->report->decided.records_appended += call->append->count;
        break;
    case LOG_NEXT:
        if (call->wanted_count > 0)
            check_gap(sim, call, call->cursor, call->floor);
        if (step->position > 0)
            check_gap(sim, call, call->cursor, step->position - 1);
        if (step->position < call->cursor)
            broken(sim, "L1", "a read would resume at %" PRIu64 ", which it has passed", step->position);
        break;
    case LOG_PREV:
        if (call->wanted_count > 0)
            check_gap(sim, call, 0, upper_end(call));
        break;
    case LOG_TAIL:
        if (step->position < call->floor)
            broken(sim, "L2", "the log ends at %" PRIu64 ", but %" PRIu64 " was known before", step->position,
                   call->floor);
        logs->last = u64_max(logs->last, step->position);
        break;
    case LOG_TRIM:
        logs->trim_done = u64_max(logs->trim_done, call->request.position);
        sim->report->decided.trims++;
        break;
    }
}

/* ---------------------------------------------------------------- the driver */

static void close_call(struct sim *sim, uint32_t client_index, enum areg_error error)
{
    struct log_call *call = &sim->logs->calls[client_index];
    if (call->append)
        workload_count(&sim->report->decided.appends, error);
    log_op_destroy(call->op);
    call->op = NULL;
    sim->clients[client_index].outstanding_count--;
    sim->open_op_count--;
}

static void carry_out(struct sim *sim, uint32_t client_index, const struct log_step *step)
{
    static const enum client_op_kind kinds[] = {
        [LOG_STEP_GET] = CLIENT_GET, [LOG_STEP_PUT] = CLIENT_PUT, [LOG_STEP_DEL] = CLIENT_DEL};
    const struct sim_client *client = &sim->clients[client_index];
    if (step->kind == LOG_STEP_PAUSE) {
        const uint64_t pause_ns = draw_between(sim, 1, MS << (step->conflict_count < 6 ? step->conflict_count : 6));
        sim_push(sim, sim->now_ns + pause_ns,
                 (struct event){.kind = EVENT_LOG_WAKE, .a = client_index, .b = client->life});
        return;
    }
    const struct client_op op = {.kind = kinds[step->kind],
                                 .key = step->key,
                                 .value = step->value,
                                 .is_conditional = step->kind == LOG_STEP_PUT,
                                 .expected_tag = step->base,
                                 .needs_decided = true,
                                 .deadline_ns = sim->logs->calls[client_index].deadline_ns,
                                 .context = sim->logs};
    uint64_t id;
    CHECK(client_submit(client->engine, process_now(sim, client_index), &op, &id) == AREG_OK);
}

/* Take steps until the operation waits or ends. */
static void proceed(struct sim *sim, uint32_t client_index)
{
    struct log_call *call = &sim->logs->calls[client_index];
    const struct log_step *step = log_op_step(call->op);
    for (; step->kind != LOG_STEP_DONE; step = log_op_step(call->op)) {
        struct log_outcome outcome = {0};
        if (step->kind == LOG_STEP_RECORD) {
            check_record(sim, call, &step->record);
            outcome.is_enough = --call->wanted_count == 0 || sim->is_broken;
        } else if (process_now(sim, client_index) >= call->deadline_ns) {
            outcome.error = AREG_EUNAVAIL;
        } else {
            carry_out(sim, client_index, step);
            return;
        }
        log_op_resume(call->op, &outcome);
    }
    trace(sim, TRACE_LOG_DONE, client_index, call->request.kind, step->position, step->error);
    if (step->error == AREG_OK)
        check_success(sim, call, step);
    else
        check_failure(sim, client_index, step->error);
    close_call(sim, client_index, step->error);
    workload_think(sim, client_index);
}

void logs_done(struct sim *sim, uint32_t client_index, const struct client_done *done)
{
    uint8_t *value = malloc(done->value_bytes + 1);
    CHECK(value != NULL);
    size_t value_bytes = 0;
    for (unsigned i = 0; i < done->piece_count && value_bytes < done->value_bytes; i++) {
        memcpy(value + value_bytes, done->pieces[i].at, done->pieces[i].bytes);
        value_bytes += done->pieces[i].bytes;
    }
    const struct log_outcome outcome = {
        .error = done->error, .tag = done->tag, .value = slice_borrow(value, value_bytes)};
    log_op_resume(sim->logs->calls[client_index].op, &outcome);
    free(value);
    proceed(sim, client_index);
}

void logs_wake(struct sim *sim, uint32_t client_index)
{
    log_op_resume(sim->logs->calls[client_index].op, &(struct log_outcome){0});
    proceed(sim, client_index);
    process_drain(sim, client_index);
}

void logs_client_died(struct sim *sim, uint32_t client_index)
{
    if (sim->logs && sim->logs->calls[client_index].op)
        close_call(sim, client_index, AREG_EMAYBE);
}

/* ---------------------------------------------------------------- the workload */

static void begin(struct sim *sim, uint32_t client_index)
{
    struct log_call *call = &sim->logs->calls[client_index];
    call->request.name = slice_borrow("log", 3);
    call->floor = sim->logs->last;
    call->trimmed = sim->logs->trim_done;
    call->cursor = call->request.position;
    call->op = log_op_create(&call->request);
    CHECK(call->op != NULL);
    sim->clients[client_index].outstanding_count++;
    sim->open_op_count++;
    sim->report->op_count++;
    trace(sim, TRACE_LOG_BEGIN, client_index, call->request.kind, call->request.position, 0);
    proceed(sim, client_index);
    process_drain(sim, client_index);
}

/* The last position, or that of an append, preferably a recent one. May be 0. */
static uint64_t draw_position(struct sim *sim)
{
    const struct sim_logs *logs = sim->logs;
    if (logs->append_count == 0 || random_below(&sim->random, 3) == 0)
        return logs->last;
    return logs->appends[logs->append_count - draw_scale(sim, 1, logs->append_count)].position;
}

static void draw_append(struct sim *sim, struct log_call *call)
{
    struct sim_logs *logs = sim->logs;
    struct log_request *request = &call->request;
    request->is_conditional = random_below(&sim->random, 3) == 0;
    if (!request->is_conditional)
        request->position = request->tag = 0;
    request->records = call->records;
    request->record_count = draw_between(sim, 1, BATCH_MAX);
    request->random_seed = random_next(&sim->random);
    request->part_bytes = logs->part_bytes << random_below(&sim->random, 2);
    request->inline_bytes_max = INLINE_BYTES;
    for (unsigned i = 0; i < request->record_count; i++)
        call->records[i] = make_record(logs->append_count * BATCH_MAX + i, &call->contents[i]);
    call->append = &logs->appends[logs->append_count++];
    *call->append = (struct sim_append){.count = (unsigned)request->record_count,
                                        .is_conditional = request->is_conditional,
                                        .after = request->position,
                                        .tag = request->tag,
                                        .floor = logs->last};
}

bool logs_try_next(struct sim *sim, uint32_t client_index)
{
    static const enum log_op_kind kinds[] = {LOG_APPEND, LOG_APPEND, LOG_APPEND, LOG_APPEND, LOG_APPEND, LOG_APPEND,
                                             LOG_NEXT,   LOG_NEXT,   LOG_PREV,   LOG_TAIL,   LOG_TRIM};
    struct sim_logs *logs = sim->logs;
    const struct grant *grant = &sim->clients[client_index].access.grant;
    if (!logs || grant->prefix_count > 0 || logs->calls[client_index].op || logs->append_count == APPEND_MAX ||
        !decisions_apply(sim, sim->sequence.numbers[sim->sequence.base]) || random_below(&sim->random, 2))
        return false;
    struct log_call *call = &logs->calls[client_index];
    struct log_request *request = &call->request;
    *call = (struct log_call){.deadline_ns = UINT64_MAX, .wanted_count = draw_scale(sim, 1, 32)};
    request->kind = kinds[random_below(&sim->random, sizeof kinds / sizeof kinds[0] - !logs->has_trims)];
    if (grant->role == ROLE_READ && (request->kind == LOG_APPEND || request->kind == LOG_TRIM))
        request->kind = LOG_NEXT;
    request->position = draw_position(sim);
    request->tag = random_below(&sim->random, TAG_MAX + 1);
    if (random_below(&sim->random, 3) == 0)
        call->deadline_ns = process_now(sim, client_index) + 2 * workload_draw_timeout(sim);
    if (request->kind == LOG_APPEND)
        draw_append(sim, call);
    if (request->kind == LOG_PREV && request->position == 0)
        request->position = AREG_LOG_END;
    if (request->kind == LOG_TRIM) {
        request->position += random_below(&sim->random, 2);
        logs->trim_begun = u64_max(logs->trim_begun, request->position);
    }
    begin(sim, client_index);
    return true;
}

void logs_read_all(struct sim *sim)
{
    if (!sim->logs || sim->logs->append_count == 0)
        return;
    sim->logs->calls[0] =
        (struct log_call){.request.kind = LOG_NEXT, .deadline_ns = UINT64_MAX, .wanted_count = UINT64_MAX};
    begin(sim, 0);
}
