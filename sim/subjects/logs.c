/*
 * Calls on one log, and the checks of L1 to L3 (docs/internals/protocol.md, "Invariants"). The checks see only the
 * results of appends and reads, and know nothing of the log's registers.
 */
#include "sim/inside.h"

#include <inttypes.h>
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

/** A call on the log. */
struct log_call {
    struct areg_call_request request;
    uint64_t floor;   /* `last` of the log when it began */
    uint64_t trimmed; /* `trim_done` of the log when it began */
    struct sim_append *append;
    struct areg_record records[BATCH_MAX];
    struct record_content contents[BATCH_MAX];
    uint64_t cursor; /* of a read: the nearest position that it may deliver next */
};

struct sim_logs {
    uint32_t part_bytes;
    bool has_trims;
    uint64_t last;       /* the largest position that any client has seen */
    uint64_t trim_begun; /* records below this may be gone */
    uint64_t trim_done;  /* records below this must be gone */
    uint32_t append_count;
    struct sim_append appends[APPEND_MAX];
    struct log_call calls[SIM_CLIENT_CALL_MAX * SIM_CLIENT_MAX];
    struct areg_log_cursor followers[SIM_CLIENT_MAX]; /* where the last forward read has ended */
};

static void *create(struct sim *sim)
{
    struct sim_logs *logs = calls_allocate(sizeof *logs);
    logs->part_bytes = (uint32_t)draw_scale(sim, 64, 2048);
    /* A host must be able to receive the largest head: twice this size, and a batch of each call. */
    calls_expect_value(sim, 2 * logs->part_bytes + 2048);
    logs->has_trims = random_below(&sim->random, 2);
    return sim->logs = logs;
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
    const bool is_forward = call->request.kind == AREG_CALL_LOG_NEXT;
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
    const struct areg_call_request *request = &call->request;
    if (!request->after)
        return request->kind == AREG_CALL_LOG_NEXT && call->cursor < logs->trim_begun;
    for (uint32_t i = 0; i < logs->append_count; i++)
        if (!logs->appends[i].position && !logs->appends[i].has_failed)
            return true;
    return request->position + 1 < logs->trim_begun ||
           find_record(logs, request->position + 1, UINT64_MAX, request->tag);
}

static void check_failure(struct sim *sim, const struct sim_call *running)
{
    const struct log_call *call = &sim->logs->calls[running->index];
    const enum areg_error error = running->machine.result.error;
    const bool is_late = calls_is_late(sim, running) || running->is_canceled;
    const bool is_write = call->append || call->request.kind == AREG_CALL_LOG_TRIM;
    const bool is_full = is_write && losses_was_full(sim, running->begin_ns);
    if (call->append && error != AREG_EMAYBE) {
        call->append->has_failed = true;
        if (call->append->position)
            broken(sim, "L1", "an append has failed, but its record is at %" PRIu64, call->append->position);
    }
    /* An append that looks for its own records cannot find them after a trim. */
    const bool is_trimmed = call->append && sim->logs->trim_begun > call->floor + 1;
    if (error != AREG_ECANCELED && !(error == AREG_EUNAVAIL && is_late) && !(error == AREG_EFULL && is_full) &&
        !(error == AREG_EMAYBE && is_write && (is_late || is_full || is_trimmed)) &&
        !(error == AREG_ESTALE && may_be_stale(sim->logs, call)))
        broken(sim, "outcome", "an operation on the log ended with the unexpected error %s", error_name(error));
}

static void check_success(struct sim *sim, const struct log_call *call, const struct areg_call *result)
{
    struct sim_logs *logs = sim->logs;
    switch (call->request.kind) {
    case AREG_CALL_LOG_APPEND:
        learn(sim, call->append, result->position + 1 - call->append->count);
        sim->report->decided.records_appended += call->append->count;
        break;
    case AREG_CALL_LOG_NEXT:
        check_gap(sim, call, call->cursor, call->floor);
        break;
    case AREG_CALL_LOG_PREV:
        check_gap(sim, call, 0, upper_end(call));
        break;
    case AREG_CALL_LOG_TAIL:
        if (result->position < call->floor)
            broken(sim, "L2", "the log ends at %" PRIu64 ", but %" PRIu64 " was known before", result->position,
                   call->floor);
        logs->last = u64_max(logs->last, result->position);
        break;
    default:
        logs->trim_done = u64_max(logs->trim_done, call->request.position);
        sim->report->decided.trims++;
        break;
    }
}

/* Also after an error, a follower continues exactly behind the records that it has got. */
static void check_resumption(struct sim *sim, const struct sim_call *running)
{
    const struct log_call *call = &sim->logs->calls[running->index];
    const struct areg_call *result = &running->machine.result;
    if (result->position > 0)
        check_gap(sim, call, call->cursor, result->position - 1);
    if (result->position < call->cursor)
        broken(sim, "L1", "a read would resume at %" PRIu64 ", which it has passed", result->position);
    sim->logs->followers[running->client_index] =
        (struct areg_log_cursor){result->id, result->error == AREG_ESTALE ? 0 : result->position};
}

static void check(struct sim *sim, struct sim_call *running)
{
    struct log_call *call = &sim->logs->calls[running->index];
    const struct areg_call *result = &running->machine.result;
    for (size_t i = 0; i < result->count && !running->is_lost; i++)
        check_record(sim, call, &result->records[i]);
    if (result->state == AREG_CALL_PAUSED)
        return;
    if (call->append)
        workload_count(&sim->report->decided.appends, result->error);
    if (running->is_lost)
        return;
    if (result->error)
        check_failure(sim, running);
    else
        check_success(sim, call, result);
    if (call->request.kind == AREG_CALL_LOG_NEXT)
        check_resumption(sim, running);
}

/* ---------------------------------------------------------------- the workload */

/* The last position, or that of an append, preferably a recent one. May be 0. */
static uint64_t draw_position(struct sim *sim)
{
    const struct sim_logs *logs = sim->logs;
    if (logs->append_count == 0 || random_below(&sim->random, 3) == 0)
        return logs->last;
    return logs->appends[logs->append_count - draw_scale(sim, 1, logs->append_count)].position;
}

static void draw_append(struct sim *sim, struct log_call *call, struct areg_call_request *request)
{
    struct sim_logs *logs = sim->logs;
    const bool is_conditional = random_below(&sim->random, 3) == 0;
    if (!is_conditional)
        request->position = request->tag = 0;
    request->records = call->records;
    request->record_count = draw_between(sim, 1, BATCH_MAX);
    for (unsigned i = 0; i < request->record_count; i++)
        call->records[i] = make_record(logs->append_count * BATCH_MAX + i, &call->contents[i]);
    call->append = &logs->appends[logs->append_count++];
    *call->append = (struct sim_append){.count = (unsigned)request->record_count,
                                        .is_conditional = is_conditional,
                                        .after = request->position,
                                        .tag = request->tag,
                                        .floor = logs->last};
    request->after = is_conditional ? &call->append->after : NULL;
}

static enum areg_call_kind draw_kind(struct sim *sim, bool reads_only)
{
    static const enum areg_call_kind others[] = {AREG_CALL_LOG_NEXT, AREG_CALL_LOG_NEXT, AREG_CALL_LOG_PREV,
                                                 AREG_CALL_LOG_TAIL, AREG_CALL_LOG_TRIM};
    const bool may_trim = sim->logs->has_trims && !reads_only;
    if (!reads_only && sim->logs->append_count < APPEND_MAX && random_below(&sim->random, 11) < 6)
        return AREG_CALL_LOG_APPEND;
    return others[random_below(&sim->random, sizeof others / sizeof others[0] - !may_trim)];
}

static bool draw(struct sim *sim, const struct sim_call *running, bool reads_only, struct areg_call_request *request,
                 struct machine_options *options)
{
    struct sim_logs *logs = sim->logs;
    struct log_call *call = &logs->calls[running->index];
    if (running->is_extra && logs->append_count == APPEND_MAX)
        return false;
    *call = (struct log_call){.floor = logs->last, .trimmed = logs->trim_done};
    options->log = (struct log_sizes){logs->part_bytes << random_below(&sim->random, 2), INLINE_BYTES};
    request->key = "log";
    request->kind = running->is_final   ? AREG_CALL_LOG_NEXT
                    : running->is_extra ? AREG_CALL_LOG_APPEND
                                        : draw_kind(sim, reads_only);
    request->position = running->is_final ? 0 : draw_position(sim);
    request->tag = running->is_final ? 0 : random_below(&sim->random, TAG_MAX + 1);
    if (request->kind == AREG_CALL_LOG_APPEND)
        draw_append(sim, call, request);
    if (request->kind == AREG_CALL_LOG_NEXT && !running->is_final && random_below(&sim->random, 2)) {
        request->id = logs->followers[running->client_index].log_id;
        request->position = logs->followers[running->client_index].position;
    }
    if (request->kind == AREG_CALL_LOG_PREV && request->position == 0)
        request->position = AREG_LOG_END;
    if (request->kind == AREG_CALL_LOG_TRIM) {
        request->position += random_below(&sim->random, 2);
        logs->trim_begun = u64_max(logs->trim_begun, request->position);
    }
    call->request = *request;
    call->cursor = request->position;
    return true;
}

const struct call_subject subject_log = {create, draw, check, NULL};
