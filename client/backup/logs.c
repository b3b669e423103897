#include "client/backup/logs.h"

#include "client/call/coordination/stored.h"
#include "client/log/keys.h"
#include "client/log/log.h"
#include "codec/checksum.h"
#include "core/base/array.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/register/envelope.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SUFFIX_BYTES_MAX = AREG_KEY_BYTES_MAX - AREG_LOG_NAME_BYTES_MAX,
    /* Above a full part and the largest append, with the headers of its records. */
    PART_BYTES_MAX = LOG_PART_BYTES + 2 * AREG_LOG_BATCH_MAX * LOG_INLINE_BYTES_MAX,
};

/* ---------------------------------------------------------------- keys */

bool is_log_name(struct slice key)
{
    return key.bytes >= 1 && key.bytes <= AREG_LOG_NAME_BYTES_MAX && !memchr(key.at, 0, key.bytes);
}

bool is_short_log_name(struct slice name)
{
    return name.bytes < KEY_SORT_PREFIX_BYTES;
}

bool is_below_name(struct slice key, struct slice name)
{
    return key.bytes > name.bytes && key.at[name.bytes] == 0 && key_has_prefix(key, name);
}

struct slice inner_key(struct slice name, struct inner inner, struct key_copy *key)
{
    char suffix[SUFFIX_BYTES_MAX];
    if (inner.number == INNER_RECORD)
        snprintf(suffix, sizeof suffix, LOG_KEY_RECORD "%016" PRIx64, inner.id);
    else
        snprintf(suffix, sizeof suffix, LOG_KEY_PART "%016" PRIx64 ".%" PRIu64, inner.id, inner.number);
    key_copy_set(key, name);
    key->at[key->bytes++] = 0;
    memcpy(key->at + key->bytes, suffix, strlen(suffix));
    key->bytes += strlen(suffix);
    return key_copy_slice(key);
}

bool inner_parse(struct slice key, struct slice *name, struct inner *inner)
{
    const uint8_t *zero = memchr(key.at, 0, key.bytes);
    *name = slice_borrow(key.at, zero ? (size_t)(zero - key.at) : key.bytes);
    if (!zero || !is_log_name(*name) || key.bytes - name->bytes > SUFFIX_BYTES_MAX)
        return false;
    char suffix[SUFFIX_BYTES_MAX] = "";
    memcpy(suffix, zero + 1, key.bytes - name->bytes - 1);
    char *rest = strchr(suffix, '.');
    if (!rest)
        return false;
    inner->id = strtoull(rest + 1, &rest, 16);
    inner->number = *rest ? strtoull(rest + 1, NULL, 10) : INNER_RECORD;
    struct key_copy canonical;
    return (!*rest || inner->number <= LOG_PART_NUMBER_MAX) && slice_equal(key, inner_key(*name, *inner, &canonical));
}

int inner_compare(struct inner a, struct inner b)
{
    if ((a.number == INNER_RECORD) != (b.number == INNER_RECORD))
        return a.number == INNER_RECORD ? 1 : -1;
    if (a.id != b.id)
        return a.id > b.id ? 1 : -1;
    return u64_compare(a.number, b.number);
}

struct slice unit_key(const struct export_record *record)
{
    struct slice name;
    struct inner inner;
    return (record->flags & EXPORT_IN_LOG) && inner_parse(record->key, &name, &inner) ? name : record->key;
}

/* ---------------------------------------------------------------- heads and parts */

bool is_size_of_part(size_t value_bytes)
{
    return value_bytes >= LOG_HEADER_BYTES && value_bytes <= PART_BYTES_MAX;
}

static enum part_form decode_plain(struct backup *backup, const struct slice *pieces, unsigned piece_count,
                                   size_t value_bytes, struct log_part *part, bool *is_queue)
{
    static const char magic[] = "areg"; /* of logs and of long queues */
    const struct slice begin = slice_borrow(magic, sizeof magic - 1);
    if (!key_has_prefix(pieces[0], begin) && !key_has_prefix(begin, pieces[0]))
        return PART_OTHER; /* which saves the copy */
    struct slice whole = {0};
    enum areg_error error = client_join(pieces, piece_count, value_bytes, &whole);
    struct stored_queue queue;
    *is_queue = !error && stored_queue_decode(whole, &queue);
    if (!error)
        error = log_part_init(part, *is_queue ? queue.backlog.head : whole);
    slice_unref(&whole);
    if (error == AREG_ENOMEM)
        backup_fail_memory(backup);
    return error ? PART_OTHER : PART_DECODED;
}

static void drop_pieces(struct client_done *done)
{
    while (done->piece_count > 0)
        slice_unref(&done->pieces[--done->piece_count]);
}

static enum part_form decode(struct backup *backup, struct slice key, const struct slice *pieces, unsigned piece_count,
                             struct log_part *part, bool *is_queue)
{
    size_t value_bytes = 0;
    for (unsigned i = 0; i < piece_count; i++)
        value_bytes += pieces[i].bytes;
    struct envelope envelope;
    if (!is_size_of_part(value_bytes))
        return PART_OTHER;
    if (!envelope_parse(pieces, piece_count, &envelope))
        return decode_plain(backup, pieces, piece_count, value_bytes, part, is_queue);
    if (value_bytes < ENVELOPE_HEADER_BYTES + LOG_HEADER_BYTES || !envelope_may_be_log(&envelope))
        return PART_OTHER;
    if (!backup->driver->reveal)
        return PART_ENCRYPTED;
    __attribute__((cleanup(drop_pieces))) struct client_done done = {.kind = CLIENT_GET,
                                                                     .value_bytes = (uint32_t)value_bytes};
    for (; done.piece_count < piece_count; done.piece_count++)
        done.pieces[done.piece_count] = slice_ref(pieces[done.piece_count]);
    backup->driver->reveal(backup, backup_new_pool(backup), key, &done);
    return done.error ? PART_ENCRYPTED
                      : decode_plain(backup, done.pieces, done.piece_count, done.value_bytes, part, is_queue);
}

enum part_form part_decode(struct backup *backup, struct slice key, const struct slice *pieces, unsigned piece_count,
                           struct log_part *part)
{
    bool is_queue;
    return decode(backup, key, pieces, piece_count, part, &is_queue);
}

bool head_is_queue(struct backup *backup, struct slice key, const struct access *head)
{
    __attribute__((cleanup(log_part_fini))) struct log_part part = {0};
    bool is_queue = false;
    decode(backup, key, head->pieces, head->piece_count, &part, &is_queue);
    return is_queue;
}

bool head_is_base(struct slice value, struct export_base base)
{
    return base.is_known && base.checksum == checksum_crc32(0, value);
}

/* ---------------------------------------------------------------- the inner registers of one log */

static int compare_rows(const void *a, const void *b)
{
    return inner_compare(((const struct inner_row *)a)->inner, ((const struct inner_row *)b)->inner);
}

struct inner_row *inner_table_get(struct backup *backup, struct inner_table *table, struct inner inner)
{
    const struct inner_row wanted = {.inner = inner};
    struct inner_row *row =
        table->sorted_count ? bsearch(&wanted, table->rows, table->sorted_count, sizeof wanted, compare_rows) : NULL;
    if (row)
        return row;
    if (!array_grow((void **)&table->rows, table->count, &table->room, sizeof wanted)) {
        backup_fail_memory(backup);
        return NULL;
    }
    table->rows[table->count] = wanted;
    return &table->rows[table->count++];
}

struct listed_key inner_row_listed(struct slice name, const struct inner_row *row, struct key_copy *key)
{
    return (struct listed_key){.key = inner_key(name, row->inner, key),
                               .tag = row->tag,
                               .has_size = row->value_bytes != UINT32_MAX,
                               .value_bytes = row->value_bytes};
}

/* The later state counts. */
static void merge_rows(struct inner_row *into, const struct inner_row *row)
{
    const uint8_t in_earlier = row->in_earlier > into->in_earlier ? row->in_earlier : into->in_earlier;
    if (row->in_file > into->in_file)
        *into = *row;
    into->in_earlier = in_earlier;
}

void inner_table_sort(struct inner_table *table)
{
    if (table->sorted_count == table->count)
        return;
    qsort(table->rows, table->count, sizeof *table->rows, compare_rows);
    size_t last = 0;
    for (size_t i = 1; i < table->count; i++) {
        const struct inner_row *row = &table->rows[i];
        if (compare_rows(&table->rows[last], row) != 0)
            table->rows[++last] = *row;
        else
            merge_rows(&table->rows[last], row);
    }
    table->sorted_count = table->count = last + 1;
}

static bool list_below(struct backup *backup, struct slice name, struct key_copy *prefix, struct listing *listing)
{
    key_copy_set(prefix, name);
    prefix->at[prefix->bytes++] = 0;
    return backup_list(backup, (struct listing_options){.prefix = key_copy_slice(prefix)}, listing);
}

bool inner_table_list(struct backup *backup, struct inner_table *table, struct slice name)
{
    struct key_copy prefix;
    __attribute__((cleanup(listing_close))) struct listing listing = {0};
    struct listed_key listed;
    struct inner inner;
    inner_table_sort(table);
    if (!list_below(backup, name, &prefix, &listing))
        return false;
    while (backup_next_key(backup, &listing, &listed)) {
        /* The key is absent, but perhaps only because its first write is still under way. */
        if (listed.is_tombstone && tag_is_floor(listed.tag))
            continue;
        struct slice same_name;
        struct inner_row *row =
            inner_parse(listed.key, &same_name, &inner) ? inner_table_get(backup, table, inner) : NULL;
        if (!row)
            continue;
        /* Even an abandoned delete shows that the log no longer needs the register. */
        row->in_cluster = listed.is_tombstone ? INNER_DELETED : INNER_VALUE;
        row->is_same &= tag_equal(row->tag, listed.tag);
        row->tag = listed.tag;
        row->value_bytes = listed.has_size ? listed.value_bytes : UINT32_MAX;
    }
    inner_table_sort(table);
    return !backup->error;
}

void inner_table_fini(struct inner_table *table)
{
    free(table->rows);
    *table = (struct inner_table){0};
}

/* ---------------------------------------------------------------- finding logs */

static bool is_inner(struct slice key)
{
    struct slice name;
    struct inner inner;
    return inner_parse(key, &name, &inner);
}

static bool finds_directly(struct backup *backup, struct slice name)
{
    struct key_copy prefix;
    __attribute__((cleanup(listing_close))) struct listing listing = {0};
    struct listed_key listed;
    if (!list_below(backup, name, &prefix, &listing))
        return false;
    enum areg_error error;
    while ((error = listing_next(&listing, &listed)) == AREG_OK)
        if (is_inner(listed.key))
            return true;
    /* A client that may not list these keys may not write the head either. */
    return error != AREG_ENOTFOUND && error != AREG_EACCES && listing_fail(&listing, error);
}

static void restart(struct backup *backup, struct log_finder *finder, struct slice name)
{
    const struct listing_options options = {
        .prefix = finder->prefix, .after = name, .key_count_max = 2 * BACKUP_WINDOW_COUNT};
    finder->begin_ns = port_now_ns(backup->port);
    if (!backup_list(backup, options, &finder->listing))
        return;
    const enum areg_error error = listing_next(&finder->listing, &finder->key);
    finder->has_key = !error;
    /* The client's key may be limited to a part of the prefix, or another pool may be down. */
    finder->is_direct = error && error != AREG_ENOTFOUND;
    listing_is_dispensable(&finder->listing, error, name);
}

static uint32_t head_bytes_of(const struct listed_key *listed)
{
    if (listed->is_tombstone)
        return 0;
    if (!listed->has_size)
        return AREG_VALUE_BYTES_MAX;
    return is_size_of_part(listed->value_bytes) ? listed->value_bytes : 0;
}

bool log_finder_finds(struct backup *backup, struct log_finder *finder, struct slice name, uint64_t since_ns)
{
    const bool is_restarted =
        is_short_log_name(name) && !finder->is_direct && (!finder->listing.backup || finder->begin_ns < since_ns);
    if (is_restarted)
        restart(backup, finder, name);
    const bool is_direct = !is_short_log_name(name) || finder->is_direct || backup->error;
    finder->head_bytes = is_restarted || is_direct ? AREG_VALUE_BYTES_MAX : 0;
    if (is_direct)
        return finds_directly(backup, name);
    for (; finder->has_key; finder->has_key = backup_next_key(backup, &finder->listing, &finder->key)) {
        if (slice_equal(finder->key.key, name))
            finder->head_bytes = head_bytes_of(&finder->key);
        const bool is_below = is_below_name(finder->key.key, name);
        if (is_below && is_inner(finder->key.key))
            return true;
        if (!is_below && key_compare(finder->key.key, name) > 0)
            break;
    }
    return false;
}

void log_finder_fini(struct log_finder *finder)
{
    listing_close(&finder->listing);
    *finder = (struct log_finder){.prefix = finder->prefix};
}
