#include "sim/subjects/transaction_log.h"

#include "sim/history/atomicity.h"
#include "sim/history/timeline.h"
#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

enum { VALUE_BYTES_MAX = 8192 };

struct txn_try *txn_log_try(const struct txn_log *log, uint32_t try)
{
    CHECK(try != TXN_NONE && try <= log->try_count);
    return &log->tries[try - 1];
}

struct txn_record *txn_log_record(const struct txn_log *log, uint32_t record)
{
    CHECK(record != TXN_NONE && record <= log->record_count);
    return &log->records[record - 1];
}

void txn_log_fini(struct txn_log *log)
{
    free(log->records);
    free(log->tries);
}

static const char *name_of(const struct sim *sim, const struct txn_log *log, unsigned key)
{
    return sim->keys[log->key_first + key].text;
}

/* ---------------------------------------------------------------- tries and their writes */

uint64_t txn_log_keep_ms(uint32_t request)
{
    return request % 4 ? TXN_TTL_MS : UINT64_C(20) << request / 4 % 8;
}

static bool may_be_forgotten(const struct sim *sim, const struct txn_try *try)
{
    return try->request != TXN_NONE &&
           expiry_counted_ms(sim, try->begin_ns, try->jumped_ns) >= txn_log_keep_ms(try->request);
}

uint32_t txn_log_begin(struct sim *sim, struct txn_log *log, uint32_t client_index, bool is_single)
{
    CHECK(array_grow((void **)&log->tries, log->try_count, &log->try_room, sizeof *log->tries));
    log->tries[log->try_count++] =
        (struct txn_try){.client = client_index + (uint64_t)sim->clients[client_index].life * SIM_CLIENT_MAX,
                         .is_single = is_single,
                         .begin_ns = sim->now_ns,
                         .jumped_ns = sim->nemesis.jumped_ns,
                         .end_ns = UINT64_MAX,
                         .known_ns = UINT64_MAX};
    sim->report->decided.txn_tries += !is_single;
    trace_note(sim, "c%u begins try %u", client_index + 1, log->try_count);
    return log->try_count;
}

static struct txn_record *add_record(struct txn_log *log, uint32_t try, unsigned key, struct history_op op)
{
    CHECK(array_grow((void **)&log->records, log->record_count, &log->record_room, sizeof *log->records));
    op.client = txn_log_try(log, try)->client;
    op.txn = txn_log_try(log, try)->is_single ? 0 : try;
    log->records[log->record_count++] = (struct txn_record){.op = op, .try = try, .key = key};
    return txn_log_record(log, log->record_count);
}

static struct slice value_of(const struct txn_log *log, uint32_t write)
{
    uint8_t value[VALUE_BYTES_MAX];
    const uint32_t value_bytes = txn_log_record(log, write)->value_bytes;
    for (uint32_t i = 0; i < value_bytes; i++)
        value[i] = (uint8_t)(write + i);
    memcpy(value, &write, sizeof write);
    return slice_copy(slice_borrow(value, value_bytes));
}

struct slice txn_log_write(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key, enum history_kind kind)
{
    struct txn_record *write = add_record(
        log, try, key,
        (struct history_op){.kind = kind, .status = HISTORY_INFO, .start_ns = sim->now_ns, .end_ns = UINT64_MAX});
    txn_log_try(log, try)->writes[key] = log->record_count;
    trace_note(sim, "try %u wants to %s %s", try, history_kind_name(kind), name_of(sim, log, key));
    if (kind == HISTORY_DELETE)
        return (struct slice){0};
    const uint64_t bytes_max = u64_max(u64_min(sim->options.value_bytes_max / 2, VALUE_BYTES_MAX), sizeof(uint32_t));
    write->op.has_value = true;
    write->op.value_hash = log->record_count;
    write->value_bytes = (uint32_t)draw_scale(sim, sizeof(uint32_t), bytes_max);
    write->ttl_ms = random_below(&sim->random, 4) ? 0 : TXN_TTL_MS;
    return value_of(log, log->record_count);
}

static void note_commit(struct sim *sim, struct txn_log *log, uint32_t number)
{
    struct txn_try *try = txn_log_try(log, number);
    if (try->has_failed)
        broken_for(sim, log->key_first, "X1", "try %u has failed, but has taken effect", number);
    if (try->known_ns != UINT64_MAX)
        return;
    for (uint32_t i = 0; i < log->try_count && try->request != TXN_NONE; i++)
        if (log->tries[i].request == try->request && log->tries[i].known_ns != UINT64_MAX &&
            !may_be_forgotten(sim, &log->tries[u64_min(i, number - 1)]))
            broken_for(sim, log->key_first, "X3", "request %u has committed in try %u and in try %u", try->request,
                       i + 1, number);
    try->known_ns = sim->now_ns;
}

void txn_log_end(struct sim *sim, struct txn_log *log, uint32_t number, enum history_status status)
{
    if (number == TXN_NONE)
        return;
    struct txn_try *try = txn_log_try(log, number);
    trace_note(sim, "try %u ends: %s", number, history_status_name(status));
    /* A host's clock may have run ahead of the client's, and have ended the reply before the call looked for it. */
    if (status == HISTORY_FAIL && may_be_forgotten(sim, try))
        status = HISTORY_INFO;
    try->has_failed = status == HISTORY_FAIL;
    try->end_ns = status == HISTORY_INFO ? UINT64_MAX : sim->now_ns;
    if (status == HISTORY_OK || try->known_ns != UINT64_MAX)
        note_commit(sim, log, number);
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT; key++) {
        if (try->writes[key] == TXN_NONE)
            continue;
        txn_log_record(log, try->writes[key])->op.status = status;
        txn_log_record(log, try->writes[key])->op.end_ns = try->end_ns;
    }
}

void txn_log_tag(struct sim *sim, struct txn_log *log, uint32_t write, struct areg_tag tag)
{
    struct txn_record *record = txn_log_record(log, write);
    const struct tag shown = {tag.z, tag.writer};
    if (record->op.has_version && !tag_equal(record->op.version, shown))
        broken_for(sim, log->key_first, "X2", "%s: the write of try %u has the tags " TAG_FORMAT " and " TAG_FORMAT,
                   name_of(sim, log, record->key), record->try, TAG_ARGUMENTS(record->op.version),
                   TAG_ARGUMENTS(shown));
    record->op.has_version = true;
    record->op.version = shown;
    log->last_tags[record->key] = tag;
    log->last_writes[record->key] = write;
    if (record->ttl_ms > 0)
        log->last_timed[record->key] = write;
}

/* ---------------------------------------------------------------- what applications see */

/* The number at the beginning of a value or a reply; TXN_NONE unless it is at most `count`. */
static uint32_t number_in(struct slice value, uint32_t count)
{
    uint32_t number = TXN_NONE;
    if (value.bytes >= sizeof number)
        memcpy(&number, value.at, sizeof number);
    return number <= count ? number : TXN_NONE;
}

const struct txn_record *txn_log_see(struct sim *sim, struct txn_log *log, unsigned key, struct slice value,
                                     struct areg_tag tag)
{
    const uint32_t number = number_in(value, log->record_count);
    const struct txn_record *write = number == TXN_NONE ? NULL : txn_log_record(log, number);
    struct slice written = {0};
    if (write && write->key == key && write->op.kind == HISTORY_WRITE)
        written = value_of(log, number);
    const bool is_written = written.bytes > 0 && slice_equal(written, value);
    slice_unref(&written);
    if (!write || !is_written) {
        broken(sim, "X5", "%s: an application has got %zu bytes that none has written", name_of(sim, log, key),
               value.bytes);
        return NULL;
    }
    note_commit(sim, log, write->try);
    txn_log_tag(sim, log, number, tag);
    return write;
}

/* A rescue may give a value another tag, so only txn_log_check() compares that, too. */
static void check_size(struct sim *sim, const struct txn_log *log, unsigned key, size_t value_bytes)
{
    for (const struct txn_record *write = log->records; write < log->records + log->record_count; write++)
        if (write->op.kind == HISTORY_WRITE && write->key == key && write->value_bytes == value_bytes)
            return;
    broken(sim, "X5", "%s: a stat has found %zu bytes that none has written", name_of(sim, log, key), value_bytes);
}

void txn_log_read(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key, const struct sim_call *call,
                  const struct areg_entry *entry)
{
    const enum areg_call_kind kind = call->machine.request.kind;
    struct history_op op = {.kind = HISTORY_READ,
                            .has_value = !entry->error,
                            .has_version = true,
                            .version = {entry->tag.z, entry->tag.writer},
                            .start_ns = call->begin_ns,
                            .end_ns = sim->now_ns};
    const struct txn_record *write = NULL;
    if (!entry->error && kind != AREG_CALL_STAT)
        write = txn_log_see(sim, log, key, slice_borrow(entry->data, entry->data_bytes), entry->tag);
    else if (!entry->error)
        check_size(sim, log, key, entry->data_bytes);
    if (write && kind == AREG_CALL_GET && (write->ttl_ms > 0) != (call->machine.result.ttl_ms > 0))
        broken_for(sim, log->key_first, "X2", "%s: the value of try %u has lost its TTL, or gained one",
                   name_of(sim, log, key), write->try);
    if (write && kind == AREG_CALL_GET && write->renewed_ns > 0 && write->renewed_ns < call->begin_ns &&
        call->machine.result.ttl_ms <= TXN_TTL_MS)
        broken_for(sim, log->key_first, "E2", "%s: the value of try %u has lost its renewal", name_of(sim, log, key),
                   write->try);
    op.value_hash = write ? write->op.value_hash : 0;
    trace_note(sim, "try %u finds %s %s under " TAG_FORMAT, try, name_of(sim, log, key),
               entry->error ? "absent" : "present", TAG_ARGUMENTS(op.version));
    struct txn_record *read = add_record(log, try, key, op);
    read->is_stat = kind == AREG_CALL_STAT;
    read->value_bytes = (uint32_t)entry->data_bytes;
    log->last_tags[key] = entry->tag;
}

const struct txn_record *txn_log_export(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key,
                                        struct slice value, struct tag tag)
{
    const struct txn_record *write =
        value.bytes > 0 ? txn_log_see(sim, log, key, value, (struct areg_tag){tag.z, tag.w}) : NULL;
    const uint32_t number = write ? (uint32_t)write->op.value_hash : TXN_NONE;
    trace_note(sim, "try %u exports %s %s under " TAG_FORMAT, try, name_of(sim, log, key), write ? "present" : "absent",
               TAG_ARGUMENTS(tag));
    add_record(log, try, key,
               (struct history_op){.kind = HISTORY_READ,
                                   .has_value = write != NULL,
                                   .value_hash = number,
                                   .has_version = true,
                                   .version = tag,
                                   .start_ns = txn_log_try(log, try)->begin_ns,
                                   .end_ns = sim->now_ns});
    return write ? txn_log_record(log, number) : NULL;
}

void txn_log_expect(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key, const struct sim_call *call,
                    uint32_t put)
{
    const struct areg_tag found = call->machine.result.tag;
    add_record(log, try, key,
               (struct history_op){.kind = HISTORY_READ,
                                   .has_value = put != TXN_NONE,
                                   .value_hash = put,
                                   .has_version = true,
                                   .version = {found.z, found.writer},
                                   .start_ns = txn_log_try(log, try)->begin_ns, /* It may use an earlier read. */
                                   .end_ns = sim->now_ns});
}

void txn_log_reply(struct sim *sim, struct txn_log *log, uint32_t request, struct slice reply)
{
    const uint32_t try = number_in(reply, log->try_count);
    if (try == TXN_NONE || reply.bytes != sizeof try || txn_log_try(log, try)->request != request)
        broken(sim, "X5", "request %u has got a reply that none of its tries has given", request);
    else
        note_commit(sim, log, try);
}

/* ---------------------------------------------------------------- listings */

void txn_log_list_key(struct sim *sim, const struct txn_log *log, unsigned key, bool is_listed, uint64_t begin_ns)
{
    /* A corrupt record is listed, since nothing shows any more that it had no value. */
    if (is_listed && sim->losses.remnants[log->key_first + key].has_bad_record && losses_was_struck(sim, begin_ns))
        return;
    uint64_t denied_ns = 0;    /* the last beginning of a write to the contrary that was known before the listing */
    uint64_t explained_ns = 0; /* the last time at which a write of the listed state may have taken effect */
    for (const struct txn_try *try = log->tries + log->try_first; try < log->tries + log->try_count; try++) {
        if (try->writes[key] == TXN_NONE || try->has_failed)
            continue;
        if ((txn_log_record(log, try->writes[key])->op.kind == HISTORY_WRITE) == is_listed)
            explained_ns = u64_max(explained_ns, u64_min(try->end_ns, try->known_ns));
        else if (try->known_ns < begin_ns)
            denied_ns = u64_max(denied_ns, try->begin_ns);
    }
    if (denied_ns > explained_ns || (is_listed && explained_ns == 0))
        broken_for(sim, log->key_first, "listing", "%s is %s a listing, although it had %s value all the time",
                   name_of(sim, log, key), is_listed ? "in" : "missing from", is_listed ? "no" : "a");
}

void txn_log_miss_request(struct sim *sim, const struct txn_log *log, uint32_t request, uint64_t begin_ns)
{
    for (const struct txn_try *try = log->tries + log->try_first; try < log->tries + log->try_count; try++)
        if (try->request == request && try->known_ns < begin_ns && !may_be_forgotten(sim, try))
            broken_for(sim, log->key_first, "listing",
                       "request %u is missing from a listing that began after its commit", request);
}

/* ---------------------------------------------------------------- X1 */

/* For a write of unknown outcome, use the version that was seen on the network. */
static void add_versions(const struct sim *sim, struct txn_log *log)
{
    for (struct txn_record *write = log->records; write < log->records + log->record_count; write++) {
        if (write->op.status != HISTORY_INFO || write->op.has_version || write->step == 0)
            continue;
        write->op.version = sim->ops[write->step - 1].sent.effective;
        write->op.has_version = !tag_is_zero(write->op.version);
    }
}

static void resolve_stat(struct sim *sim, const struct txn_log *log, struct txn_record *stat)
{
    for (const struct txn_record *write = log->records; write < stat; write++) {
        if (write->op.kind == HISTORY_WRITE && write->key == stat->key && write->op.has_version &&
            tag_equal(write->op.version, stat->op.version) && write->value_bytes == stat->value_bytes) {
            stat->op.value_hash = write->op.value_hash;
            return;
        }
    }
    broken(sim, "X5", "%s: a stat has found %u bytes under tag " TAG_FORMAT ", which no application has written",
           name_of(sim, log, stat->key), stat->value_bytes, TAG_ARGUMENTS(stat->op.version));
}

static void judge(struct sim *sim, const struct atomicity *atomicity, enum fate fate)
{
    const unsigned checkers = (fate == FATE_KEPT ? ATOMICITY_BY_VERSIONS : 0) | ATOMICITY_BY_VALUES;
    struct verdict verdict;
    CHECK(atomicity_check(atomicity, checkers, &verdict) == AREG_OK);
    for (enum checker checker = 0; checker < CHECKER_COUNT; checker++) {
        const struct opinion *opinion = &verdict.opinions[checker];
        if (opinion->violation.kind == VIOLATION_NONE)
            continue;
        broken(sim, "X1", "%.*s: %s", (int)opinion->violated_key.bytes, (const char *)opinion->violated_key.at,
               violation_sentence(opinion->violation.kind));
        if (sim->options.timeline)
            timeline_print(sim->options.timeline, atomicity, &verdict, checker, NULL);
    }
    if (verdict.serial.found.violation.kind == VIOLATION_NONE)
        return;
    broken(sim, "X1", "%s", violation_sentence(verdict.serial.found.violation.kind));
    if (sim->options.timeline)
        timeline_print_serial(sim->options.timeline, atomicity, &verdict.serial, NULL);
}

/* After a rescue has given values new versions, only the history of each key's values is left to check. */
void txn_log_check(struct sim *sim, struct txn_log *log)
{
    const enum fate fate = fate_of(sim, log->key_first);
    if (fate == FATE_GIVEN_UP)
        return;
    struct atomicity *atomicity = atomicity_create();
    CHECK(atomicity != NULL);
    add_versions(sim, log);
    for (struct txn_record *record = log->records + log->record_first; record < log->records + log->record_count;
         record++) {
        const struct sim_key *key = &sim->keys[log->key_first + record->key];
        const bool needs_tag = record->is_stat && record->op.has_value;
        if (needs_tag && fate == FATE_RENUMBERED)
            continue;
        if (needs_tag)
            resolve_stat(sim, log, record);
        struct history_op op = record->op;
        if (fate == FATE_RENUMBERED) {
            op.has_version = false;
            op.txn = 0;
        }
        CHECK(atomicity_add(atomicity, &op, slice_borrow(key->text, key->text_bytes)) == AREG_OK);
    }
    judge(sim, atomicity, fate);
    atomicity_destroy(atomicity);
}

void txn_log_print(const struct sim *sim, const struct txn_log *log)
{
    for (const struct txn_record *record = log->records + log->record_first; record < log->records + log->record_count;
         record++) {
        const struct sim_key *key = &sim->keys[log->key_first + record->key];
        history_print(sim->options.history, &record->op, key->text, key->text_bytes);
    }
}

void txn_log_forget(struct txn_log *log)
{
    log->record_first = log->record_count;
    log->try_first = log->try_count;
    memset(log->last_timed, 0, sizeof log->last_timed);
}
