#include "core/cluster/allow.h"

#include "core/base/bytes.h"
#include "core/base/counted.h"
#include "core/cluster/config.h"

#include <stdlib.h>
#include <string.h>

enum { ALLOW_FORMAT = 1, RECORD_ENCODED_BYTES_MIN = 46 };

/* ---------------------------------------------------------------- records */

static bool is_valid(const struct allow_record *record)
{
    const struct grant *grant = &record->grant;
    if (!name_is_valid(record->name, HOST_ID_BYTES_MAX) || grant->role < ROLE_READ || grant->role > ROLE_HOST)
        return false;
    if (grant->prefix_count > (grant->role <= ROLE_WRITE ? GRANT_PREFIX_COUNT_MAX : 0))
        return false;
    for (unsigned i = 0; i < grant->prefix_count; i++)
        if (!grant->prefixes[i][0])
            return false;
    return record->version < UINT64_MAX;
}

/* Which of two records for one key counts; > 0: `a`. At equal versions a removal wins, then the weaker role. */
static int compare_rank(const struct allow_record *a, const struct allow_record *b)
{
    if (a->version != b->version)
        return a->version > b->version ? 1 : -1;
    int order = a->is_removed - b->is_removed;
    if (order == 0)
        order = (int)b->grant.role - (int)a->grant.role;
    if (order == 0)
        order = (int)a->grant.prefix_count - (int)b->grant.prefix_count;
    for (unsigned i = 0; order == 0 && i < a->grant.prefix_count; i++)
        order = strcmp(a->grant.prefixes[i], b->grant.prefixes[i]);
    return order ? order : strcmp(a->name, b->name);
}

static int compare_keys(const void *key, const void *record)
{
    return memcmp(key, &((const struct allow_record *)record)->key, sizeof(struct public_key));
}

/* By key; the record that counts comes first. */
static int compare_records(const void *a, const void *b)
{
    const int order = compare_keys(&((const struct allow_record *)a)->key, b);
    return order ? order : compare_rank(b, a);
}

static bool outranks(struct allow_closing a, struct allow_closing b)
{
    return a.version != b.version ? a.version > b.version : a.is_closed && !b.is_closed;
}

static void put_record(struct bytes_writer *writer, const struct allow_record *record)
{
    bytes_put_raw(writer, record->key.bytes, sizeof record->key.bytes);
    bytes_put_u64(writer, record->version);
    bytes_put_text(writer, record->name, strlen(record->name));
    bytes_put_u8(writer, record->is_removed);
    bytes_put_u8(writer, (uint8_t)record->grant.role);
    bytes_put_u8(writer, (uint8_t)record->grant.prefix_count);
    for (unsigned i = 0; i < record->grant.prefix_count; i++)
        bytes_put_text(writer, record->grant.prefixes[i], strlen(record->grant.prefixes[i]));
}

static void get_record(struct bytes_reader *reader, struct allow_record *record)
{
    bytes_get_raw(reader, record->key.bytes, sizeof record->key.bytes);
    record->version = bytes_get_u64(reader);
    bytes_get_string(reader, record->name, HOST_ID_BYTES_MAX);
    record->is_removed = bytes_get_u8(reader);
    record->grant.role = (enum role)bytes_get_u8(reader);
    record->grant.prefix_count = bytes_get_u8(reader);
    for (unsigned i = 0; i < record->grant.prefix_count && i < GRANT_PREFIX_COUNT_MAX; i++)
        bytes_get_string(reader, record->grant.prefixes[i], GRANT_PREFIX_BYTES_MAX);
}

/* ---------------------------------------------------------------- making lists */

static struct allow_list *begin_list(size_t record_room, struct allow_closing closing)
{
    struct allow_list *list = calloc(1, sizeof *list + record_room * sizeof list->records[0]);
    if (!list)
        return NULL;
    atomic_init(&list->reference_count, 1);
    list->closing = closing;
    return list;
}

static enum areg_error encode(struct allow_list *list)
{
    uint8_t *room = malloc(ALLOW_ENCODED_BYTES_MAX);
    if (!room)
        return AREG_ENOMEM;
    struct bytes_writer writer = bytes_writer_on(room, ALLOW_ENCODED_BYTES_MAX);
    bytes_put_u8(&writer, ALLOW_FORMAT);
    bytes_put_u8(&writer, list->closing.is_closed);
    bytes_put_u64(&writer, list->closing.version);
    bytes_put_u32(&writer, list->record_count);
    for (unsigned i = 0; i < list->record_count; i++)
        put_record(&writer, &list->records[i]);
    list->encoded = slice_copy(slice_borrow(room, writer.used_bytes));
    free(room);
    if (writer.failed || list->record_count > ALLOW_RECORD_COUNT_MAX)
        return AREG_ETOOBIG;
    if (!list->encoded.owner)
        return AREG_ENOMEM;
    digest_of(list->encoded, list->digest);
    return AREG_OK;
}

static void keep_winners(struct allow_list *list)
{
    unsigned kept_count = 0;
    qsort(list->records, list->record_count, sizeof list->records[0], compare_records);
    for (unsigned i = 0; i < list->record_count; i++)
        if (kept_count == 0 || !public_key_equal(&list->records[kept_count - 1].key, &list->records[i].key))
            list->records[kept_count++] = list->records[i];
    list->record_count = kept_count;
}

/* Takes `made`, whose records are filled in. */
static enum areg_error finish_list(struct allow_list **list, struct allow_list *made)
{
    enum areg_error error = made->closing.version < UINT64_MAX ? AREG_OK : AREG_EINVAL;
    for (unsigned i = 0; i < made->record_count; i++)
        if (!is_valid(&made->records[i]))
            error = AREG_EINVAL;
    if (!error) {
        keep_winners(made);
        error = encode(made);
    }
    if (error)
        allow_unref(made);
    else
        *list = made;
    return error;
}

static void append(struct allow_list *list, const struct allow_record *records, unsigned record_count)
{
    for (unsigned i = 0; i < record_count; i++)
        list->records[list->record_count++] = records[i];
}

enum areg_error allow_create(struct allow_list **list, const struct allow_record *records, unsigned record_count,
                             struct allow_closing closing)
{
    struct allow_list *made = begin_list(record_count, closing);
    if (!made)
        return AREG_ENOMEM;
    append(made, records, record_count);
    return finish_list(list, made);
}

enum areg_error allow_decode(struct allow_list **list, struct slice encoded)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    struct allow_closing closing;
    const uint8_t format = bytes_get_u8(&reader);
    closing.is_closed = bytes_get_u8(&reader);
    closing.version = bytes_get_u64(&reader);
    const uint32_t record_count = bytes_get_u32(&reader);
    if (format != ALLOW_FORMAT || encoded.bytes > ALLOW_ENCODED_BYTES_MAX || record_count > ALLOW_RECORD_COUNT_MAX ||
        record_count > reader.left_bytes / RECORD_ENCODED_BYTES_MIN)
        return AREG_EINVAL;
    struct allow_list *made = begin_list(record_count, closing);
    if (!made)
        return AREG_ENOMEM;
    while (made->record_count < record_count)
        get_record(&reader, &made->records[made->record_count++]);
    const enum areg_error error = finish_list(&made, made);
    if (error)
        return error == AREG_ENOMEM ? error : AREG_EINVAL;
    if (!slice_equal(made->encoded, encoded)) {
        allow_unref(made);
        return AREG_EINVAL;
    }
    *list = made;
    return AREG_OK;
}

enum areg_error allow_merge(struct allow_list **list, const struct allow_list *a, const struct allow_list *b)
{
    struct allow_list *made =
        begin_list(a->record_count + b->record_count, outranks(a->closing, b->closing) ? a->closing : b->closing);
    if (!made)
        return AREG_ENOMEM;
    append(made, a->records, a->record_count);
    append(made, b->records, b->record_count);
    return finish_list(list, made);
}

enum areg_error allow_select_hosts(struct allow_list **list, const struct allow_list *all)
{
    unsigned host_count = 0;
    for (unsigned i = 0; i < all->record_count; i++)
        host_count += all->records[i].grant.role == ROLE_HOST;
    struct allow_list *made = begin_list(host_count, all->closing);
    if (!made)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < all->record_count; i++)
        append(made, &all->records[i], all->records[i].grant.role == ROLE_HOST);
    return finish_list(list, made);
}

struct allow_list *allow_ref(struct allow_list *list)
{
    if (list)
        atomic_fetch_add(&list->reference_count, 1);
    return list;
}

void allow_unref(struct allow_list *list)
{
    if (!list)
        return;
    counted_release(list);
    if (atomic_fetch_sub(&list->reference_count, 1) > 1)
        return;
    counted_acquire(list);
    slice_unref(&list->encoded);
    free(list);
}

/* ---------------------------------------------------------------- reading lists */

const struct allow_record *allow_find(const struct allow_list *list, const struct public_key *key)
{
    return bsearch(key, list->records, list->record_count, sizeof list->records[0], compare_keys);
}

bool allow_covers(const struct allow_list *list, const struct allow_list *part)
{
    for (unsigned i = 0; i < part->record_count; i++) {
        const struct allow_record *record = allow_find(list, &part->records[i].key);
        if (!record || compare_rank(record, &part->records[i]) < 0)
            return false;
    }
    return !outranks(part->closing, list->closing);
}

uint64_t allow_next_version(const struct allow_list *list)
{
    uint64_t version = list->closing.version;
    for (unsigned i = 0; i < list->record_count; i++)
        version = list->records[i].version > version ? list->records[i].version : version;
    return version + 1;
}
