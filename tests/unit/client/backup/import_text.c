#include "import_text.h"

#include "client/backup/logs.h"
#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/cluster/floor.h"
#include "core/register/journal_key.h"
#include "core/register/key.h"
#include "core/text/append.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { WORD_BYTES = 128, VALUE_BYTES = 1024, PIECE_BYTES = 4, KNOWN_COUNT_MAX = 512 };

struct test_file file;

/** A word of the notation. */
struct word {
    char pool[WORD_BYTES];
    struct key_copy key;
    bool is_in_log;
    bool is_object;
    char value[WORD_BYTES];
    char earlier[WORD_BYTES];
    bool has_earlier;
};

static struct {
    struct buffer *room;
    struct key_copy last_log;
    const char *earlier_head;
    char object_pools[WORD_BYTES]; /* of the file; each name has one letter */
    char context[4 * VALUE_BYTES]; /* for the message of a failure */
    /* The values that were spelled out so far, so that stored ones can be shown. */
    size_t known_count;
    struct {
        char text[WORD_BYTES];
        struct slice value;
    } known[KNOWN_COUNT_MAX];
} own;

/* ---------------------------------------------------------------- values */

/* Ids differ only in their upper half. */
static uint64_t id_of(char letter)
{
    return (uint64_t)letter << 40 | 1;
}

static void put_part(struct bytes_writer *writer, const char *text)
{
    char *rest;
    struct log_header header = {.log_id = id_of(text[0]), .number = strtoull(text + 1, &rest, 10)};
    const char *entries = rest + 1;
    rest = strchr(rest, ')');
    header.count = (uint16_t)(rest - entries);
    header.is_full = strchr(rest, '!');
    if (rest[1] == '<') {
        const uint64_t number = strtoull(rest + 2, &rest, 10);
        header.trimmed = log_position(number, (unsigned)strtoul(rest + 1, NULL, 10));
    }
    log_header_put(writer, &header);
    for (const char *letter = entries; *letter != ')'; letter++)
        log_entry_put(writer, &(struct log_entry){
                                  .id = id_of(*letter), .data_bytes = 1, .is_large = isupper(*letter), .data = letter});
}

static struct slice encode_plain(const char *text)
{
    uint8_t bytes[VALUE_BYTES];
    uint8_t head[VALUE_BYTES];
    struct bytes_writer writer = bytes_writer_on(bytes, sizeof bytes);
    if (strncmp(text, "q:", 2) == 0) {
        struct bytes_writer head_writer = bytes_writer_on(head, sizeof head);
        put_part(&head_writer, text + 2);
        const struct stored_backlog backlog = {.count = 1, .head = slice_borrow(head, head_writer.used_bytes)};
        stored_queue_put(&writer, &(struct stored_queue){.last_token = 1, .is_long = true, .backlog = backlog});
    } else if (strchr(text, '(')) {
        put_part(&writer, text);
    } else if ((text[0] == 'B' || text[0] == 'O') && isdigit(text[1])) {
        bytes_put_u16(&writer, text[0] == 'B' ? BUCKET_MARK : BUCKET_OBJECT_MARK);
        bytes_put_u64(&writer, id_of(text[1]));
    } else {
        bytes_put_raw(&writer, text, strlen(text));
    }
    return slice_copy(slice_borrow(bytes, writer.used_bytes));
}

struct slice value_of_text(const char *text)
{
    for (size_t i = 0; i < own.known_count; i++)
        if (strcmp(own.known[i].text, text) == 0)
            return slice_ref(own.known[i].value);
    const bool is_sealed = text[0] && text[1] == ':' && text[0] != 'q';
    const struct slice value = is_sealed ? sealed_with(text[0], encode_plain(text + 2)) : encode_plain(text);
    CHECK(own.known_count < KNOWN_COUNT_MAX);
    snprintf(own.known[own.known_count].text, WORD_BYTES, "%s", text);
    own.known[own.known_count++].value = slice_ref(value);
    return value;
}

static const char *text_of_value(struct slice value)
{
    for (size_t i = 0; i < own.known_count; i++)
        if (slice_equal(own.known[i].value, value))
            return own.known[i].text;
    return value.bytes > 0 ? "(unknown)" : "";
}

static enum stored_state state_of(const char *text)
{
    if (strcmp(text, "-") == 0)
        return STORED_TOMBSTONE;
    return text[0] != '?' ? STORED_VALUE : text[1] ? STORED_WITHOUT_FRAGMENTS : STORED_LOST;
}

/* ---------------------------------------------------------------- keys and words */

static void append_key(struct key_copy *key, const void *at, size_t bytes)
{
    memcpy(key->at + key->bytes, at, bytes);
    key->bytes += bytes;
}

static void parse_key(const char *text, size_t bytes, struct word *word)
{
    if (bytes > 2 && text[1] == ':') {
        const struct map_pool *pool = map_pool_named(target.map, (char[]){text[0], 0});
        word->pool[0] = text[0];
        word->is_object = strchr(own.object_pools, text[0]) || (pool && pool->pool.kind == POOL_OBJECTS);
        text += 2;
        bytes -= 2;
    }
    const size_t name_bytes = u64_min(strcspn(text, "#@"), bytes);
    const char *rest = text + name_bytes + 1;
    append_key(&word->key, (char[]){OBJECT_KEY_NAME}, word->is_object);
    append_key(&word->key, text, name_bytes);
    if (name_bytes < bytes && rest[-1] == '@') {
        append_key(&word->key, JOURNAL_MARK, JOURNAL_MARK_BYTES);
        append_key(&word->key, rest, bytes - name_bytes - 1);
        return;
    }
    word->is_in_log = name_bytes < bytes;
    if (name_bytes + 1 < bytes)
        inner_key(slice_borrow(text, name_bytes),
                  (struct inner){id_of(rest[0]), isupper(rest[0]) ? INNER_RECORD : strtoull(rest + 1, NULL, 10)},
                  &word->key);
}

static bool next_word(const char **text, struct word *word)
{
    const char *at = *text ? *text + strspn(*text, " ") : "";
    const size_t key_bytes = strcspn(at, "=");
    if (!at[0])
        return false;
    *word = (struct word){0};
    parse_key(at, key_bytes, word);
    at += key_bytes + 1;
    const size_t value_bytes = strcspn(at, " ~");
    memcpy(word->value, at, value_bytes);
    at += value_bytes;
    word->has_earlier = at[0] == '~';
    if (word->has_earlier)
        memcpy(word->earlier, at + 1, strcspn(at + 1, " "));
    *text = at + strcspn(at, " ");
    return true;
}

bool key_matches(struct slice key, const char *pattern)
{
    struct word word = {0};
    const size_t bytes = strcspn(pattern, "*");
    parse_key(pattern, bytes, &word);
    if (pattern[bytes] && bytes > 0 && pattern[bytes - 1] == '#')
        append_key(&word.key, "", 1);
    return pattern[bytes] ? key_has_prefix(key, key_copy_slice(&word.key))
                          : slice_equal(key, key_copy_slice(&word.key));
}

struct stored *stored_at(const char *key)
{
    struct word word = {0};
    parse_key(key, strlen(key), &word);
    return target_find(target_shard(word.pool, key_copy_slice(&word.key)), key_copy_slice(&word.key));
}

/* ---------------------------------------------------------------- objects */

struct object {
    struct object_name name;
    struct slice encoded;
    struct slice data;
};

static void object_fini(struct object *object)
{
    name_fini(&object->name);
    slice_unref(&object->encoded);
}

/* The result borrows from `text`. */
static struct object object_of(const char *text)
{
    const struct slice data = slice_borrow(text + 1, strcspn(text, "}") - 1);
    const bool has_pieces = data.bytes > PIECE_BYTES;
    struct slice table =
        has_pieces ? table_encode(PIECE_BYTES, &(struct areg_part){.bytes = data.bytes}, 1) : (struct slice){0};
    struct slice body = object_body_encode(
        &(struct object_body){.bytes = data.bytes, .table = table, .data = has_pieces ? (struct slice){0} : data});
    struct slice label = value_of_text(text + data.bytes + 2);
    struct object_name name = {.has_manifest = true,
                               .manifest = {{{1, (uint8_t)text[1]}}, data.bytes, (uint8_t)text[1], label, table, body}};
    struct object object = {.encoded = name_encode(&name), .data = data};
    CHECK(name_decode(object.encoded, &object.name) == AREG_OK);
    slice_unref(&table);
    slice_unref(&body);
    slice_unref(&label);
    return object;
}

static struct slice piece_key(struct slice key, const struct manifest *manifest, const struct piece_walk *walk,
                              struct object_key *room)
{
    return object_key((struct object_place){OBJECT_PIECE, shown_key(key, true), manifest->id, 0, 0, walk->index}, room);
}

static struct slice piece_of(const struct object *object, const struct piece_walk *walk)
{
    return slice_borrow(object->data.at + (size_t)walk->index * PIECE_BYTES, walk->bytes);
}

static void store_object(const struct word *word)
{
    __attribute__((cleanup(object_fini))) struct object object = object_of(word->value);
    const struct slice key = key_copy_slice(&word->key);
    const struct summary summary = name_summary(&object.name);
    struct stored *stored = target_write(target_shard(word->pool, key), key, STORED_VALUE, slice_ref(object.encoded));
    stored->summary_bytes = (uint8_t)summary_encode(&summary, stored->summary);
    for (struct piece_walk walk = {0}; table_walk(object.name.manifest.table, &walk);) {
        struct object_key room;
        const struct slice place = piece_key(key, &object.name.manifest, &walk, &room);
        const struct slice piece = piece_of(&object, &walk);
        if (piece.at[0] != '_')
            target_write(target_shard(word->pool, place), place,
                         piece.at[0] == '?' ? STORED_WITHOUT_FRAGMENTS : STORED_VALUE, slice_copy(piece));
    }
}

static void show_object(const struct stored *stored, const char *pool, char text[TARGET_TEXT_BYTES])
{
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    struct object_body body;
    if (name_decode(stored->value, &name) != AREG_OK || !name.has_manifest) {
        text_append(text, TARGET_TEXT_BYTES, "-");
        return;
    }
    CHECK(object_body_decode(name.manifest.body, &body));
    text_append(text, TARGET_TEXT_BYTES, "{%.*s", (int)body.data.bytes, body.data.at ? (const char *)body.data.at : "");
    for (struct piece_walk walk = {0}; table_walk(name.manifest.table, &walk);) {
        struct object_key room;
        const struct slice key = piece_key(key_copy_slice(&stored->key), &name.manifest, &walk, &room);
        const struct stored *piece = target_find(target_shard(pool, key), key);
        text_append(text, TARGET_TEXT_BYTES, "%.*s", (int)walk.bytes, piece ? (const char *)piece->value.at : "____");
    }
    text_append(text, TARGET_TEXT_BYTES, "}%s", text_of_value(name.manifest.label));
}

/* ---------------------------------------------------------------- the cluster */

void store_text(const char *registers)
{
    for (struct word word; next_word(&registers, &word);) {
        const struct slice key = key_copy_slice(&word.key);
        const enum stored_state state = state_of(word.value);
        if (word.value[0] == '{')
            store_object(&word);
        else
            target_write(target_shard(word.pool, key), key, state,
                         state == STORED_VALUE ? value_of_text(word.value) : (struct slice){0});
    }
}

static void show_register(const struct stored *stored, char text[TARGET_TEXT_BYTES])
{
    static const char *const states[] = {"", "-", "?", "??"};
    const struct pool *pool = &map_pool_of_shard(target.map, stored->shard)->pool;
    const struct slice key = key_copy_slice(&stored->key);
    const bool is_object = pool->kind == POOL_OBJECTS;
    struct slice name;
    struct inner inner;
    if (journal_owns(key) || (is_object && key.at[0] != OBJECT_KEY_NAME))
        return;
    const bool is_inner = inner_parse(key, &name, &inner);
    name = is_inner ? name : shown_key(key, is_object);
    text_append(text, TARGET_TEXT_BYTES, "%s%s%s%.*s", text[0] ? " " : "",
                shard_is_genesis(stored->shard) ? "" : pool->name, shard_is_genesis(stored->shard) ? "" : ":",
                (int)name.bytes, name.at);
    if (is_inner)
        text_append(text, TARGET_TEXT_BYTES, "#%c", (char)(inner.id >> 40));
    if (is_inner && inner.number != INNER_RECORD)
        text_append(text, TARGET_TEXT_BYTES, "%" PRIu64, inner.number);
    text_append(text, TARGET_TEXT_BYTES, "=%s", states[stored->state]);
    if (stored->state == STORED_VALUE && is_object)
        show_object(stored, pool->name, text);
    else if (stored->state == STORED_VALUE)
        text_append(text, TARGET_TEXT_BYTES, "%s", text_of_value(stored->value));
}

static void check(bool is_true, const char *found, const char *expected)
{
    if (!is_true)
        fail_msg("%s\nfound:    %s\nexpected: %s\nsaid:     %s%s", own.context, found, expected, target.problems,
                 target.backup.report.detail);
}

void assert_stored(const char *registers)
{
    char text[TARGET_TEXT_BYTES] = "";
    const char *rest = registers;
    for (struct word word; next_word(&rest, &word);) {
        struct slice known = value_of_text(word.value[0] == '{' ? "" : word.value);
        slice_unref(&known);
    }
    for (size_t i = 0; i < target.count; i++)
        show_register(target.registers[i], text);
    check(strcmp(text, registers) == 0, text, registers);
}

void assert_counts(const char *counts)
{
    const struct areg_backup_report *report = &target.backup.report;
    const struct {
        const char *name;
        uint64_t count;
    } rows[] = {
        {"values", report->value_count},   {"deleted", report->deleted_count}, {"unchanged", report->unchanged_count},
        {"kept", report->kept_count},      {"resumed", report->resumed_count}, {"unreadable", report->unreadable_count},
        {"damaged", report->damage_count}, {"skipped", report->skipped_count}, {"plain", report->plain_count}};
    char text[VALUE_BYTES] = "";
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (rows[i].count > 0)
            text_append(text, sizeof text, "%s%s=%" PRIu64, text[0] ? " " : "", rows[i].name, rows[i].count);
    check(strcmp(text, counts) == 0, text, counts);
}

void assert_said(const char *texts)
{
    char copy[VALUE_BYTES];
    snprintf(copy, sizeof copy, "%s", texts);
    char *rest = copy;
    for (const char *text; (text = strsep(&rest, "|"));)
        check(strstr(target.problems, text) || strstr(target.backup.report.detail, text), "other words", text);
}

struct journal journal_of(const char *pool, uint64_t id, const char *prefix)
{
    struct journal journal = {0};
    struct key_copy room;
    struct backup *backup = target_begin();
    backup->pool = pool[0] ? map_pool_named(target.map, pool)->pool : (struct pool){0};
    assert_true(journal_read(backup, &journal, id, backup_key_prefix(&backup->pool, text_slice(prefix), &room)));
    return journal;
}

void assert_entry(struct journal_entry entry, uint64_t id, uint64_t offset, char mode)
{
    assert_int_equal(entry.id, id);
    assert_int_equal(entry.offset, offset);
    assert_int_equal(entry.mode, mode);
}

void assert_complete(const char *pool, uint64_t id, char mode)
{
    assert_entry(journal_of(pool, id, "").last, id, JOURNAL_COMPLETE, mode);
}

/* ---------------------------------------------------------------- the file */

void file_add_bytes(struct slice bytes)
{
    const size_t total_bytes = file.bytes.bytes + bytes.bytes;
    if (!own.room || total_bytes > buffer_bytes(own.room)) {
        struct buffer *larger = buffer_create(2 * total_bytes + VALUE_BYTES);
        if (file.bytes.bytes > 0)
            memcpy(buffer_at(larger), file.bytes.at, file.bytes.bytes);
        buffer_unref(own.room);
        own.room = larger;
    }
    if (bytes.bytes > 0)
        memcpy(buffer_at(own.room) + file.bytes.bytes, bytes.at, bytes.bytes);
    file.bytes = slice_borrow(buffer_at(own.room), total_bytes);
}

static void add_frame(const struct slice *pieces, unsigned count)
{
    struct export_head head = {.id = file.id, .offset = file.offset};
    uint8_t encoded[EXPORT_HEAD_BYTES];
    for (unsigned i = 0; i < count; i++) {
        head.record_bytes += (uint32_t)pieces[i].bytes;
        head.record_checksum = checksum_crc32(head.record_checksum, pieces[i]);
    }
    export_head_put(encoded, &head);
    file_add_bytes(slice_borrow(encoded, sizeof encoded));
    for (unsigned i = 0; i < count; i++)
        file_add_bytes(pieces[i]);
    file.offset += EXPORT_HEAD_BYTES + head.record_bytes;
}

void file_add_frame(struct slice record)
{
    add_frame(&record, 1);
}

void file_add(struct export_record record)
{
    uint8_t fields[EXPORT_FIELDS_BYTES_MAX];
    uint8_t tail[EXPORT_TAIL_BYTES_MAX];
    struct bytes_writer first = bytes_writer_on(fields, sizeof fields);
    struct bytes_writer last = bytes_writer_on(tail, sizeof tail);
    export_record_put(&first, &record);
    export_record_put_tail(&last, &record);
    add_frame(
        (struct slice[]){slice_borrow(fields, first.used_bytes), record.value, slice_borrow(tail, last.used_bytes)}, 3);
}

void file_begin(uint64_t id, struct export_header header, const char *prefix)
{
    file = (struct test_file){.id = id};
    own.object_pools[0] = 0;
    own.last_log.bytes = 0;
    header.version = EXPORT_VERSION;
    if (prefix)
        file_add((struct export_record){.kind = EXPORT_HEADER, .key = text_slice(prefix), .header = header});
}

void file_add_pool(const char *name, enum pool_kind kind, uint32_t flags)
{
    struct export_pool pool = {.code = target.cluster.pools[0].code,
                               .shard_count = 2,
                               .kind = kind,
                               .is_incremental = flags & EXPORT_INCREMENTAL,
                               .is_deleted = flags & EXPORT_POOL_DELETED};
    snprintf(pool.name, sizeof pool.name, "%s", name);
    if (kind == POOL_OBJECTS)
        text_append(own.object_pools, sizeof own.object_pools, "%s", name);
    file_add((struct export_record){.kind = EXPORT_POOL, .pool = pool});
}

static struct export_base base_of(const char *earlier)
{
    __attribute__((cleanup(slice_unref))) struct slice value = value_of_text(earlier);
    return (struct export_base){earlier[0], checksum_crc32(0, value)};
}

static void add_object(struct export_record record, const char *text)
{
    __attribute__((cleanup(object_fini))) struct object object = object_of(text);
    record.value = object.encoded;
    file_add(record);
    record.kind = EXPORT_PIECE;
    for (struct piece_walk walk = {0}; table_walk(object.name.manifest.table, &walk);) {
        record.value = piece_of(&object, &walk);
        record.base = (struct export_base){true, walk.count};
        if (record.value.at[0] != '_')
            file_add(record);
    }
}

void file_add_text(const char *registers)
{
    static const enum export_kind kinds[] = {EXPORT_PUT, EXPORT_DEL, EXPORT_LOST};
    for (struct word word; next_word(&registers, &word);) {
        const struct slice key = key_copy_slice(&word.key);
        const bool is_in_log = word.is_in_log || slice_equal(key, key_copy_slice(&own.last_log));
        struct export_record record = {
            .kind = word.has_earlier && !word.value[0] ? EXPORT_SAME : kinds[state_of(word.value)],
            .key = key,
            .tag = {7, 7},
            .flags = file.flags | (is_in_log ? EXPORT_IN_LOG : 0) | (word.is_object ? EXPORT_OBJECTS : 0),
            .base = base_of(is_in_log && own.earlier_head ? own.earlier_head : word.earlier)};
        record.pool.name[0] = word.pool[0];
        if (is_in_log)
            key_copy_set(&own.last_log, unit_key(&record));
        if (word.value[0] == '{') {
            add_object(record, word.value);
            continue;
        }
        record.value = record.kind == EXPORT_PUT ? value_of_text(word.value) : (struct slice){0};
        file_add(record);
        slice_unref(&record.value);
    }
}

void file_end(void)
{
    file_add((struct export_record){.kind = EXPORT_END});
}

void file_of(uint64_t id, uint64_t since_id, const char *registers)
{
    file_begin(id, (struct export_header){.since_id = since_id}, "");
    file_add_text(registers);
    file_end();
}

void file_damage(size_t offset)
{
    buffer_at(own.room)[offset + EXPORT_HEAD_BYTES] ^= 1;
}

enum areg_error import_file(uint64_t flags)
{
    return target_import(file.bytes, (struct import_request){.flags = flags});
}

int free_all(void **)
{
    target_close();
    buffer_unref(own.room);
    while (own.known_count > 0)
        slice_unref(&own.known[--own.known_count].value);
    memset(&own, 0, sizeof own);
    file = (struct test_file){0};
    return 0;
}

/* ---------------------------------------------------------------- tables */

static enum areg_error import_as_in(const struct import_case *row)
{
    const struct selection_request selection = {.prefix = text_slice(row->prefix ? row->prefix : ""),
                                                .bucket = row->bucket,
                                                .is_renamed = row->to,
                                                .to = text_slice(row->to ? row->to : "")};
    return target_import(file.bytes, (struct import_request){.flags = row->flags, .selection = selection});
}

static void write_file(const struct import_case *row, uint64_t id, const char *registers)
{
    file_begin(id, (struct export_header){.since_id = id == NEXT_ID ? FULL_ID : 0, .begin_ms = TARGET_WALL_MS}, "");
    if (strstr(row->file, "o:"))
        file_add_pool("o", POOL_OBJECTS, id == NEXT_ID ? EXPORT_INCREMENTAL : 0);
    file.flags = row->is_plain ? 0 : EXPORT_DECIDED;
    own.earlier_head = row->earlier_head;
    file_add_text(registers);
    own.earlier_head = NULL;
    file_end();
}

static void prepare(const struct import_case *row)
{
    snprintf(own.context, sizeof own.context, "\"%s\" into \"%s\", flags %" PRIu64, row->file, row->before, row->flags);
    target_open(POOL_TRANSACTIONAL);
    target_add_pool("o", POOL_OBJECTS);
    target.floor_z = FLOOR_Z_MIN;
    target.has_value_keys = row->has_value_keys;
    if (row->chain == FOLLOWS) {
        write_file(row, FULL_ID, "");
        import_as_in(row);
    }
    store_text(row->before);
    write_file(row, row->chain == FULL ? FULL_ID : NEXT_ID, row->file);
    memcpy(target.faults, row->faults, sizeof target.faults);
}

/* Each import of decided registers advises a compaction. */
static bool has_other_problem(void)
{
    for (const char *line = target.problems; line[0]; line = strchr(line, '\n') + 1)
        if (strncmp(line, "pool: locks", strlen("pool: locks")) != 0)
            return true;
    return false;
}

static void assert_result(const struct import_case *row)
{
    check(target.backup.error == row->error, error_sentence(target.backup.error), error_sentence(row->error));
    assert_stored(row->after ? row->after : row->before);
    if (row->said)
        assert_said(row->said);
    else
        check(!has_other_problem(), "a problem", "none");
}

void run_cases(const struct import_case *cases, size_t count)
{
    for (size_t i = 0; i < 2 * count; i++) {
        const struct import_case *row = &cases[i / 2];
        prepare(row);
        target.answers_newest_first = i % 2;
        import_as_in(row);
        assert_result(row);
        if (row->counts)
            assert_counts(row->counts);
    }
    own.context[0] = 0;
}

/* Returns whether the import has met the hardship. */
static bool import_in_hardship(struct import_case row, enum hardship hardship, unsigned number,
                               enum areg_error second_error)
{
    static const enum areg_error errors[] = {AREG_EUNAVAIL, AREG_EUNAVAIL, AREG_ECANCELED, AREG_ENOMEM};
    prepare(&row);
    text_append(own.context, sizeof own.context, ", hardship %u at %u", hardship, number);
    if (hardship <= HARDSHIP_OUTAGE)
        target.faults[0] = (struct fault){ON_ALL, "*", AREG_EUNAVAIL, .count = hardship == HARDSHIP_TIMEOUT,
                                          .passed_count = number - 1};
    target.interrupting_tick = hardship == HARDSHIP_INTERRUPT ? number : 0;
    target.failing_allocation = hardship == HARDSHIP_MEMORY ? number : 0;
    const enum areg_error error = import_as_in(&row);
    const uint64_t counts[] = {target.op_count, target.op_count, target.tick_count, target.allocation_count};
    if (error == errors[hardship]) {
        check(!has_other_problem() || row.said, "a problem", "none");
        target.faults[0] = (struct fault){0};
        target.interrupting_tick = target.failing_allocation = 0;
        if (import_as_in(&row) == second_error && second_error != row.error) {
            row.error = second_error;
            row.said = "skipped";
        }
    } else {
        check(hardship != HARDSHIP_INTERRUPT || number > target.tick_count, "no failure", "an interrupt");
    }
    assert_result(&row);
    return number <= counts[hardship];
}

void run_with_hardship(const struct import_case *cases, size_t count, enum hardship hardship)
{
    for (const struct import_case *row = cases; row < cases + count; row++) {
        prepare(row);
        import_as_in(row);
        const enum areg_error second_error = import_as_in(row); /* A log with a later trim is ahead by then. */
        for (unsigned number = 1; import_in_hardship(*row, hardship, number, second_error); number++)
            continue;
    }
    own.context[0] = 0;
}
