/* The stage's registers, and the words that change them. */
#include "stage.h"

#include "client/backup/logs.h"
#include "core/base/array.h"
#include "core/register/envelope.h"
#include "core/register/journal_key.h"
#include "core/register/key.h"
#include "core/text/append.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { LONG_NAME_BYTES = 470, TRIGGER_COUNT_MAX = 8, LOG_ID = 1, NEXT_LOG_ID = 2 };

static struct {
    struct stage_key **keys; /* by their pools' numbers, and then in the order of a listing */
    size_t count;
    size_t room;
    uint64_t write_count;
    struct trigger {
        const struct stage_key *key;
        unsigned read_number;
        const char *changes;
    } triggers[TRIGGER_COUNT_MAX];
    unsigned trigger_count;
} table;

/* ---------------------------------------------------------------- the table */

static size_t position_after(uint32_t pool_number, struct slice key)
{
    size_t low = 0;
    for (size_t high = table.count; low < high;) {
        const size_t middle = (low + high) / 2;
        const struct stage_key *other = table.keys[middle];
        const int order = u64_compare(shard_pool_number(other->shard), pool_number);
        if (order < 0 || (order == 0 && key_compare(key_copy_slice(&other->key), key) <= 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct stage_key *stage_next_key(uint32_t pool_number, struct slice after)
{
    const size_t at = position_after(pool_number, after);
    return at < table.count && shard_pool_number(table.keys[at]->shard) == pool_number ? table.keys[at] : NULL;
}

struct stage_key *stage_take_key(uint32_t shard, struct slice key)
{
    assert_true(key_is_valid(key));
    const size_t at = position_after(shard_pool_number(shard), key);
    if (at > 0 && table.keys[at - 1]->shard == shard && slice_equal(key_copy_slice(&table.keys[at - 1]->key), key))
        return table.keys[at - 1];
    const bool was_own = stage_own_memory(true);
    struct stage_key *added = calloc(1, sizeof *added);
    assert_true(added && array_grow((void **)&table.keys, table.count, &table.room, sizeof(void *)));
    stage_own_memory(was_own);
    memmove((void *)&table.keys[at + 1], (void *)&table.keys[at], (table.count++ - at) * sizeof(void *));
    table.keys[at] = added;
    added->shard = shard;
    key_copy_set(&added->key, key);
    return added;
}

void stage_drop_keys(void)
{
    for (size_t i = 0; i < table.count; i++) {
        slice_unref(&table.keys[i]->value);
        free(table.keys[i]);
    }
    free((void *)table.keys);
    memset(&table, 0, sizeof table);
}

void stage_reset_counts(void)
{
    for (size_t i = 0; i < table.count; i++)
        table.keys[i]->get_count = table.keys[i]->stat_count = 0;
}

void stage_after(const char *word, unsigned read_number, const char *changes)
{
    assert_true(table.trigger_count < TRIGGER_COUNT_MAX);
    table.triggers[table.trigger_count++] = (struct trigger){stage_key(word), read_number, changes};
}

void stage_drop_triggers(void)
{
    table.trigger_count = 0;
}

void stage_note_read(struct stage_key *key, enum client_op_kind kind)
{
    key->get_count += kind == CLIENT_GET;
    key->stat_count += kind == CLIENT_STAT;
    for (const struct trigger *trigger = table.triggers; trigger < table.triggers + table.trigger_count; trigger++)
        if (trigger->key == key && trigger->read_number == key->get_count + key->stat_count)
            stage_do("%s", trigger->changes);
    if (stage.on_read)
        stage.on_read(key);
}

/* ---------------------------------------------------------------- the words for keys */

static struct areg_id id_of(unsigned long number)
{
    struct areg_id id;
    memset(id.bytes, (int)number, sizeof id.bytes);
    return id;
}

static struct slice key_of_object(struct slice name, const char *rest, struct object_key *room)
{
    struct object_place place = {.level = rest[0] ? OBJECT_PIECE : OBJECT_NAME, .name = name};
    if (rest[0]) {
        char *dot;
        place.id = id_of(strtoul(rest + 2, &dot, 10));
        place.index = (uint32_t)strtoul(dot + 1, NULL, 10);
    }
    return object_key(place, room);
}

static struct slice key_of_register(struct slice name, const char *rest, struct key_copy *room)
{
    if (!rest[0])
        return name;
    const uint64_t number = strtoull(rest + 2, NULL, 10);
    if (rest[1] == 'r')
        return inner_key(name, (struct inner){number, INNER_RECORD}, room);
    if (rest[1] == 'p' || rest[1] == 'q')
        return inner_key(name, (struct inner){rest[1] == 'p' ? LOG_ID : NEXT_LOG_ID, number}, room);
    key_copy_set(room, name);
    char *end = (char *)room->at + room->bytes;
    const int bytes = rest[1] == 'j' ? sprintf(end, "%c%s%016x.%016x.%c", 0, &JOURNAL_MARK[1], 9, 0, rest[2])
                                     : sprintf(end, "%c%s", 0, rest + 1);
    return slice_borrow(room->at, room->bytes + (size_t)bytes);
}

struct stage_key *stage_key(const char *word)
{
    char text[AREG_KEY_BYTES_MAX] = "";
    const char *colon = strchr(word, ':');
    snprintf(text, sizeof text, "%.*s", colon ? (int)(colon - word) : 0, word);
    const struct map_pool *pool = colon ? map_pool_named(stage.map, text) : NULL;
    assert_true(pool || !colon);
    word = colon ? colon + 1 : word;
    const size_t long_bytes = word[0] == '~' ? LONG_NAME_BYTES : 0;
    const size_t word_bytes = strcspn(word, "/");
    memset(text, '~', long_bytes);
    memcpy(text + long_bytes, word, word_bytes);
    const struct slice name = slice_borrow(text, long_bytes + word_bytes);
    struct object_key object_room;
    struct key_copy room;
    const struct slice key = pool && pool->pool.kind == POOL_OBJECTS
                                 ? key_of_object(name, word + word_bytes, &object_room)
                                 : key_of_register(name, word + word_bytes, &room);
    return stage_take_key((uint32_t)client_shard_of_key(&stage.cluster, pool ? &pool->pool : NULL, key), key);
}

const char *stage_word_of(const char *pool, struct slice key, bool is_of_object, char word[STAGE_NAME_BYTES])
{
    struct slice name;
    struct inner inner;
    const bool is_inner = inner_parse(shown_key(key, is_of_object), &name, &inner);
    const size_t long_bytes = name.bytes > LONG_NAME_BYTES ? LONG_NAME_BYTES : 0;
    snprintf(word, STAGE_NAME_BYTES, "%s%s%.*s", pool, pool[0] ? ":" : "", (int)(name.bytes - long_bytes),
             name.at + long_bytes);
    if (is_inner && inner.number == INNER_RECORD)
        text_append(word, STAGE_NAME_BYTES, "/r%" PRIu64, inner.id);
    else if (is_inner)
        text_append(word, STAGE_NAME_BYTES, "/%c%" PRIu64, inner.id == LOG_ID ? 'p' : 'q', inner.number);
    else if (journal_owns(key))
        text_append(word, STAGE_NAME_BYTES, "/j%c", key.at[key.bytes - 1]);
    else if (!is_of_object && name.bytes < key.bytes)
        text_append(word, STAGE_NAME_BYTES, "/%.*s", (int)(key.bytes - name.bytes - 1), key.at + name.bytes + 1);
    return word;
}

/* ---------------------------------------------------------------- values */

static uint64_t binding_of(const char *pool, struct slice key)
{
    return key_hash(key) + 3 * key_hash(slice_borrow(pool, strlen(pool)));
}

struct slice stage_seal(const char *pool, struct slice key, struct slice plain)
{
    struct envelope_header header = {0};
    const uint64_t binding = binding_of(pool, key);
    memcpy(header.marker, ENVELOPE_MARKER, sizeof header.marker);
    memcpy(header.tag, &binding, sizeof binding);
    if (!log_part_has_magic(plain))
        envelope_mark_no_log(header.salt);
    const struct slice pieces[] = {slice_borrow(&header, sizeof header), plain.bytes ? plain : slice_borrow("", 0)};
    struct slice sealed = {0};
    return client_join(pieces, 2, sizeof header + plain.bytes, &sealed) ? (struct slice){0} : sealed;
}

bool stage_reveal(const char *pool, struct slice key, struct slice sealed, struct slice *plain)
{
    struct envelope envelope;
    const uint64_t binding = binding_of(pool, key);
    if (!envelope_parse(&sealed, 1, &envelope) || memcmp(envelope.header.tag, &binding, sizeof binding) != 0)
        return false;
    *plain = slice_borrow(sealed.at + ENVELOPE_HEADER_BYTES, sealed.bytes - ENVELOPE_HEADER_BYTES);
    return true;
}

/* Takes the value. */
static struct slice seal_for(const struct stage_key *key, struct slice value)
{
    if (!stage.seals)
        return value;
    const char *pool = key->shard < 2 ? "" : map_pool_of_shard(stage.map, key->shard)->pool.name;
    const struct slice sealed = stage_seal(pool, key_copy_slice(&key->key), value);
    slice_unref(&value);
    return sealed;
}

static struct slice encode_part(const char *text)
{
    uint8_t encoded[512];
    char *rest;
    struct bytes_writer writer = bytes_writer_on(encoded, sizeof encoded);
    struct log_header header = {.log_id = text[0] == '@' ? LOG_ID : NEXT_LOG_ID,
                                .number = strtoull(text + 1, &rest, 10)};
    const char *entries = rest[0] ? rest + 1 : ".";
    header.count = (uint16_t)strcspn(entries, ":");
    header.trimmed = entries[header.count] ? log_position(strtoull(entries + header.count + 1, NULL, 10), 1) : 0;
    log_header_put(&writer, &header);
    for (unsigned i = 0; i < header.count; i++)
        log_entry_put(&writer, &(struct log_entry){.id = (uint64_t)(entries[i] - '0'),
                                                   .data_bytes = 1,
                                                   .is_large = entries[i] != '.',
                                                   .data = "."});
    return slice_copy(slice_borrow(encoded, writer.used_bytes));
}

static void put_piece(const char *name, unsigned long id, unsigned long index)
{
    char word[2 * STAGE_NAME_BYTES];
    const char data[] = {(char)('a' + id - 1), (char)('0' + index % 10)};
    snprintf(word, sizeof word, "%.40s/d%lu.%lu", name, id, index);
    struct stage_key *piece = stage_key(word);
    slice_unref(&piece->value);
    piece->value = seal_for(piece, slice_copy(slice_borrow(data, sizeof data)));
    piece->is_deleted = false;
    piece->error = AREG_OK;
    piece->tag = (struct tag){++table.write_count, 1};
}

static struct slice encode_object(struct stage_key *key, const char *word, const char *text)
{
    char *rest;
    const unsigned long id = strtoul(text + 1, &rest, 10);
    const unsigned long piece_count = *rest == '.' ? strtoul(rest + 1, &rest, 10) : 0;
    for (unsigned long i = 0; i < piece_count; i++)
        put_piece(word, id, i);
    struct slice rows =
        piece_count ? table_encode(2, &(struct areg_part){.bytes = 2 * piece_count}, 1) : (struct slice){0};
    const struct object_body plain = {.seal_id = id_of(id), .bytes = 2 * piece_count, .table = rows};
    struct slice body = seal_for(key, object_body_encode(&plain));
    struct slice label = piece_count ? seal_for(key, slice_copy(TEXT("label"))) : (struct slice){0};
    struct object_name name = {.has_manifest = id > 0,
                               .has_pieces = piece_count > 0,
                               .manifest = {id_of(id), plain.bytes, .label = label, .table = rows, .body = body},
                               .item_count = *rest == '+',
                               .items = &(struct name_item){.id = id_of(99), .state = ITEM_REPLACED, .left_ms = 5}};
    const struct slice encoded = name_encode(&name);
    const struct summary summary = name_summary(&name);
    key->summary_bytes = summary_encode(&summary, key->summary);
    key->ttl_ms = name.timer_ms;
    slice_unref(&rows);
    slice_unref(&body);
    slice_unref(&label);
    return encoded;
}

/* ---------------------------------------------------------------- changes */

static void forget(struct stage_key *key)
{
    key->tag = TAG_ZERO;
    for (struct stage_host *host = stage.hosts; host < stage.hosts + STAGE_HOST_COUNT; host++)
        for (size_t i = 0; i < host->hint_count; i++)
            if (host->hints[i].key.at == key->key.at)
                host->hints[i].kind = 0;
}

/* Tags rise, and differ only above their low 32 bits. */
static void write_key(struct stage_key *key)
{
    key->tag = (struct tag){++table.write_count << 36, 1};
    stage_tell(stage.writing, (struct watch_hint){.kind = WATCH_HINT_KEY,
                                                  .shard = key->shard,
                                                  .config_index = key->shard < 2 ? stage.configs[key->shard].index : 0,
                                                  .key = key_copy_slice(&key->key),
                                                  .tag = key->tag,
                                                  .is_tombstone = key->is_deleted});
}

/* Without a text, a part gets its own number, and a record any bytes. */
static struct slice value_of(struct stage_key *key, const char *word, const char *text)
{
    char own[STAGE_NAME_BYTES] = "\1";
    const char *slash = strchr(word, '/');
    if (!text && slash && slash[1] != 'r')
        snprintf(own, sizeof own, "%c%s", slash[1] == 'p' ? '@' : '%', slash + 2);
    text = text ? text : own;
    if (text[0] == '&')
        return encode_object(key, word, text);
    const bool is_part = text[0] == '@' || text[0] == '%';
    return seal_for(key, is_part ? encode_part(text) : slice_copy(slice_borrow(text, strlen(text))));
}

static void change(char *word)
{
    if (word[0] == '#' || word[0] == '^') {
        stage_fail_shard((uint32_t)strtoul(word + 1, NULL, 10), word[0] == '#' ? AREG_EUNAVAIL : AREG_OK);
        return;
    }
    const int sign = strchr("-?!", word[0]) ? *word++ : '=';
    char *text = word;
    strsep(&text, "=");
    struct stage_key *key = stage_key(word);
    slice_unref(&key->value);
    key->ttl_ms = key->error_count = 0;
    key->error = sign == '?' ? AREG_ECORRUPT : AREG_OK;
    key->is_deleted = sign == '-';
    if (sign == '=')
        key->value = value_of(key, word, text);
    if (sign == '!')
        forget(key);
    else
        write_key(key);
}

void stage_do(const char *format, ...)
{
    char words[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    const bool was_own = stage_own_memory(true);
    for (char *rest = words; rest && *rest;)
        change(strsep(&rest, " "));
    stage_own_memory(was_own);
}
