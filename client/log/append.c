/*
 * Appends: read the head, check the condition, store the large records, seal the head if it is full, and put the new
 * head on the tag that was read. After a conflict, read the head again and repeat what is still needed.
 *
 * A put of unknown outcome can place the records at one position only, since it names its base. The append uses no
 * other base until it has seen that its puts can never take effect (L1).
 */
#include "client/log/machine.h"

#include "core/base/check.h"
#include "core/base/random.h"
#include "core/cluster/floor.h"
#include "core/plant.h"

static struct log_entry entry_of(const struct log_op *op, size_t index)
{
    const struct areg_record *record = &op->request.records[index];
    struct log_entry entry = {
        .id = op->append.first_id + index,
        .data_bytes = (uint32_t)record->data_bytes,
        .is_large = record->data_bytes > op->request.inline_bytes_max,
        .tag_count = (uint8_t)record->tag_count,
        .data = record->data,
    };
    for (size_t i = 0; i < record->tag_count; i++)
        entry.tags[i] = record->tags[i];
    return entry;
}

static void succeed(struct log_op *op, uint64_t first_position)
{
    op->cursor = first_position + op->request.record_count - 1;
    log_end(op, AREG_OK, NULL);
}

/* ---------------------------------------------------------------- large records */

static void after_delete(struct log_op *op, const struct log_outcome *outcome)
{
    (void)outcome; /* A failure only wastes space. */
    log_append_undo(op, op->append.error, op->append.detail);
}

void log_append_undo(struct log_op *op, enum areg_error error, const char *detail)
{
    op->append.error = error;
    op->append.detail = detail;
    op->append.stored_count += op->append.may_be_stored;
    op->append.may_be_stored = false;
    while (op->append.stored_count > 0) {
        const struct log_entry entry = entry_of(op, --op->append.stored_count);
        if (entry.is_large) {
            log_ask(op, (struct log_step){.kind = LOG_STEP_DEL, .key = log_record_key(op, entry.id)}, after_delete);
            return;
        }
    }
    log_end(op, error, detail);
}

static void after_large(struct log_op *op, const struct log_outcome *outcome)
{
    if (outcome->error == AREG_OK || (outcome->error == AREG_ESTALE && op->append.may_be_stored)) {
        op->append.stored_count++;
        op->append.may_be_stored = false;
        log_append_advance(op);
    } else if (outcome->error == AREG_EMAYBE) {
        op->append.may_be_stored = true;
        log_retry(op);
    } else if (outcome->error == AREG_ESTALE) {
        log_fail(op, AREG_EUNAVAIL, "the random id of a record is in use; nothing was appended, try again");
    } else {
        log_fail(op, outcome->error, NULL);
    }
}

/* This function and the three like it below return true if the append can go on, and else set the next step. */
static bool store_large(struct log_op *op)
{
    for (; op->append.stored_count < op->request.record_count; op->append.stored_count++) {
        const struct log_entry entry = entry_of(op, op->append.stored_count);
        if (entry.is_large) {
            const struct slice value = slice_copy(slice_borrow(entry.data, entry.data_bytes));
            log_put(op, log_record_key(op, entry.id), value, TAG_ZERO, after_large);
            return false;
        }
    }
    return true;
}

/* ---------------------------------------------------------------- before the put */

static bool has_records_at(const struct log_op *op, const struct log_part *part, uint64_t position)
{
    return position > 0 && position <= log_part_last(part) && log_part_entry(part, position).id == op->append.first_id;
}

static bool settle_last_put(struct log_op *op)
{
    const uint64_t position = op->append.put_position;
    /* On the same base, the put is repeated: at most one of the two takes effect (D2). */
    if (!op->may_have_effect || tag_equal(op->head_tag, op->append.put_base))
        return true;
    /* A floor tag changes with each configuration, and does not rule out the put. */
    if (tag_is_floor(op->head_tag) && !PLANTED(PLANT_LOG_TRUSTS_FLOOR))
        return true;
    if (position <= op->missing) {
        log_fail(op, AREG_EMAYBE, "the log was trimmed before this append could learn its outcome");
        return false;
    }
    if (position <= log_part_last(&op->head)) {
        const struct log_part *part = log_need_part(op, position);
        if (!part)
            return false;
        /* A combined put on the same base has the records later in the same part. */
        const uint64_t found = has_records_at(op, part, position) ? position : op->append.joint_position;
        if (has_records_at(op, part, found)) {
            succeed(op, found);
            return false;
        }
    }
    op->may_have_effect = false;
    op->append.joint_position = 0;
    return true;
}

static bool check_condition(struct log_op *op)
{
    const uint64_t after = op->request.position;
    const uint64_t last = log_part_last(&op->head);
    if (!op->request.is_conditional || after == last)
        return true;
    if (after > last) {
        log_fail(op, AREG_ESTALE, "the log ends before the given position; nothing was appended");
        return false;
    }
    if (op->cursor <= op->head.header.trimmed) {
        log_fail(op, AREG_ESTALE, "records after the given position were trimmed; nothing was appended");
        return false;
    }
    struct log_entry entry;
    const enum log_seek seek = op->request.tag ? log_seek_forward(op, &entry) : LOG_SEEK_FOUND;
    if (seek == LOG_SEEK_FOUND)
        log_fail(op, AREG_ESTALE, "the log has a record after the given position; nothing was appended");
    return seek == LOG_SEEK_END;
}

/* Usually another writer has sealed the same head. If a trim has deleted the part since, the head has changed, too. */
static void after_rival_seal(struct log_op *op, const struct log_outcome *outcome)
{
    const struct slice value = outcome->value;
    if (outcome->error && !log_is_missing(outcome)) {
        log_fail(op, outcome->error, NULL);
    } else if (!outcome->error && value.bytes > LOG_HEADER_BYTES &&
               slice_equal(slice_borrow(value.at + LOG_HEADER_BYTES, value.bytes - LOG_HEADER_BYTES),
                           op->head.entries)) {
        op->append.sealed_count = op->head.header.number + 1;
        log_append_advance(op);
    } else if (outcome->error == AREG_ENOTFOUND && tag_is_floor(outcome->tag)) {
        log_retry(op);
    } else {
        op->append.taken_count = op->head.header.number + 1;
        log_read_head(op);
    }
}

static void after_seal(struct log_op *op, const struct log_outcome *outcome)
{
    if (outcome->error == AREG_OK) {
        op->append.sealed_count = op->head.header.number + 1;
        log_append_advance(op);
    } else if (outcome->error == AREG_ESTALE || outcome->error == AREG_ECORRUPT) {
        const struct slice key = log_part_key(op, op->head.header.number);
        log_ask(op, (struct log_step){.kind = LOG_STEP_GET, .key = key}, after_rival_seal);
    } else if (outcome->error == AREG_EMAYBE) {
        log_retry(op);
    } else {
        log_fail(op, outcome->error, NULL);
    }
}

static bool seal_head(struct log_op *op)
{
    struct log_header header = op->head.header;
    if (!header.is_full || op->append.sealed_count > header.number)
        return true;
    if (op->append.taken_count > header.number) {
        log_fail(op, AREG_ECORRUPT,
                 "the log's head is older than its other registers; nothing was appended. To keep its records, see "
                 "\"Lost records\" in docs/use/log.md; to remove the log, run: areg log del LOG");
        return false;
    }
    if (header.number == LOG_PART_NUMBER_MAX) {
        log_fail(op, AREG_EFULL, "the log has used up its positions; nothing was appended, use another log");
        return false;
    }
    header.trimmed = header.swept = 0;
    struct bytes_writer writer;
    const struct slice value = log_encode(&header, op->head.entries, 0, &writer);
    log_put(op, log_part_key(op, header.number), value, TAG_ZERO, after_seal);
    return false;
}

/* ---------------------------------------------------------------- the put */

static void after_put(struct log_op *op, const struct log_outcome *outcome)
{
    op->may_have_effect |= outcome->error == AREG_EMAYBE;
    if (outcome->error == AREG_OK)
        succeed(op, op->append.put_position);
    else if (outcome->error == AREG_ESTALE || outcome->error == AREG_EMAYBE)
        log_retry(op);
    else
        log_fail(op, outcome->error, NULL);
}

static size_t entries_bytes(const struct log_op *op)
{
    size_t bytes = 0;
    for (size_t i = 0; i < op->request.record_count; i++) {
        const struct log_entry entry = entry_of(op, i);
        bytes += log_entry_bytes(&entry);
    }
    return bytes;
}

/* A head with the append's records behind `kept`. No owner: no memory. */
static struct slice encode_head(const struct log_op *op, struct log_header header, struct slice kept)
{
    const size_t more_bytes = entries_bytes(op);
    header.count = (uint16_t)(header.count + op->request.record_count);
    header.is_full = kept.bytes + more_bytes > op->request.part_bytes;
    struct bytes_writer writer;
    const struct slice value = log_encode(&header, kept, more_bytes, &writer);
    for (size_t i = 0; value.owner && i < op->request.record_count; i++) {
        const struct log_entry entry = entry_of(op, i);
        log_entry_put(&writer, &entry);
    }
    return value;
}

static void put_head(struct log_op *op)
{
    struct log_header header = op->head.header;
    const struct slice kept = header.is_full ? (struct slice){0} : op->head.entries;
    if (header.log_id == 0)
        header.log_id = op->append.first_id | 1;
    if (header.is_full) {
        header.number++;
        header.count = 0;
    }
    op->append.put_position = log_position(header.number, header.count + 1u);
    op->append.put_base = op->head_tag;
    log_put(op, op->request.name, encode_head(op, header, kept), op->head_tag, after_put);
}

void log_append_advance(struct log_op *op)
{
    if (settle_last_put(op) && check_condition(op) && store_large(op) && seal_head(op))
        put_head(op);
}

/* ---------------------------------------------------------------- in the put of another append */

static bool has_large_record(const struct log_op *op)
{
    for (size_t i = 0; i < op->request.record_count; i++)
        if (op->request.records[i].data_bytes > op->request.inline_bytes_max)
            return true;
    return false;
}

/* Whether this head alone shows that the append's conditions hold. */
static bool meets_conditions(const struct log_request *request, const struct log_part *head)
{
    const uint64_t after = request->position;
    if (request->log_id != 0 && request->log_id != head->header.log_id)
        return false;
    if (!request->is_conditional || PLANTED(PLANT_FOLLOWER_IGNORES_CONDITION))
        return true;
    if (after > log_part_last(head) || log_part_of(after) < head->header.number || after < head->header.trimmed)
        return false;
    for (uint64_t position = after + 1; position <= log_part_last(head); position++) {
        const struct log_entry entry = log_part_entry(head, position);
        if (log_entry_matches(&entry, request->tag))
            return false;
    }
    return true;
}

static bool has_room(const struct log_op *op, const struct log_joint *joint, const struct log_part *head)
{
    if (!head->header.is_full)
        return true;
    return joint->may_overfill &&
           head->entries.bytes + entries_bytes(op) <= (size_t)LOG_OVERFILL_FACTOR * op->request.part_bytes;
}

struct slice log_op_join(const struct log_op *op, struct log_joint *joint)
{
    struct log_part head;
    struct slice next = {0};
    if (op->may_have_effect || has_large_record(op) || log_part_init(&head, joint->head) != AREG_OK)
        return next;
    if (has_room(op, joint, &head) && meets_conditions(&op->request, &head))
        next = encode_head(op, head.header, head.entries);
    joint->log_id = head.header.log_id;
    joint->position = log_part_last(&head) + op->request.record_count;
    log_part_fini(&head);
    return next;
}

void log_op_doubt(struct log_op *op, const struct log_joint *joint)
{
    op->may_have_effect = true;
    op->append.put_position = op->append.joint_position = joint->position + 1 - op->request.record_count;
    op->append.put_base = joint->base;
}

/* ---------------------------------------------------------------- beginning */

static const char *problem_of(const struct areg_record *record)
{
    if (record->data_bytes > AREG_VALUE_BYTES_MAX)
        return "a record can have at most 16 MiB";
    if ((!record->data && record->data_bytes > 0) || (!record->tags && record->tag_count > 0))
        return "the data or the tags of a record are missing";
    if (record->tag_count > AREG_LOG_TAGS_MAX)
        return "a record can have at most 8 tags";
    for (size_t i = 0; i < record->tag_count; i++)
        if (record->tags[i] == 0)
            return "the tags of a record must be above 0";
    return NULL;
}

void log_append_begin(struct log_op *op)
{
    struct log_request *request = &op->request;
    CHECK(request->part_bytes <= LOG_PART_BYTES);
    CHECK(request->inline_bytes_max <= LOG_INLINE_BYTES_MAX);
    if (!request->records || request->record_count < 1 || request->record_count > AREG_LOG_BATCH_MAX) {
        log_end(op, AREG_EINVAL, "an append must have 1..256 records");
        return;
    }
    for (size_t i = 0; i < request->record_count; i++) {
        const char *problem = problem_of(&request->records[i]);
        if (problem) {
            log_end(op, request->records[i].data_bytes > AREG_VALUE_BYTES_MAX ? AREG_ETOOBIG : AREG_EINVAL, problem);
            return;
        }
    }
    if (request->part_bytes == 0)
        request->part_bytes = LOG_PART_BYTES;
    if (request->inline_bytes_max == 0)
        request->inline_bytes_max = LOG_INLINE_BYTES_MAX;
    op->append.first_id = random_next(&(struct random_source){request->random_seed});
    op->cursor = request->position + 1;
    log_read_head(op);
}
