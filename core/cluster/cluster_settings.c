#include "core/cluster/cluster_settings.h"

#include "core/base/bytes.h"
#include "core/base/check.h"

#include <stdio.h>

enum {
    SETTINGS_FORMAT = 1,
    HEAD_BYTES_MAX = sizeof(struct cluster_settings),
    FIELD_BYTES_MAX = sizeof(struct settings_field) + 8,
};

/* ---------------------------------------------------------------- one field */

static void put_string(struct bytes_writer *writer, const char *text)
{
    bytes_put_text(writer, text, strlen(text));
}

static void put_field(struct bytes_writer *writer, const struct settings_field *field)
{
    bytes_put_u8(writer, field->scope);
    put_string(writer, field->owner.name);
    bytes_put_u32(writer, field->owner.pool_number);
    put_string(writer, field->name);
    put_string(writer, field->value);
}

bool cluster_settings_next(const struct cluster_settings *settings, size_t *offset, struct settings_field *field)
{
    if (*offset == settings->fields.bytes)
        return false;
    struct bytes_reader reader = bytes_reader_on(settings->fields.at + *offset, settings->fields.bytes - *offset);
    field->scope = bytes_get_u8(&reader);
    bytes_get_string(&reader, field->owner.name, SETTINGS_NAME_BYTES_MAX);
    field->owner.pool_number = bytes_get_u32(&reader);
    bytes_get_string(&reader, field->name, SETTINGS_NAME_BYTES_MAX);
    bytes_get_string(&reader, field->value, SETTINGS_VALUE_BYTES_MAX);
    if (!reader.failed)
        *offset = settings->fields.bytes - reader.left_bytes;
    return !reader.failed;
}

static int compare_fields(const struct settings_field *a, const struct settings_field *b)
{
    if (a->scope != b->scope)
        return a->scope - b->scope;
    if (a->owner.pool_number != b->owner.pool_number)
        return a->owner.pool_number < b->owner.pool_number ? -1 : 1;
    const int order = strcmp(a->owner.name, b->owner.name);
    return order ? order : strcmp(a->name, b->name);
}

bool settings_field_is_orphan(const struct settings_field *field, const struct map *map)
{
    struct host_id id;
    if (field->scope == SCOPE_HOST)
        return !host_id_parse(field->owner.name, &id) || map_host_index(map, &id) < 0;
    if (field->scope != SCOPE_POOL)
        return false;
    const struct map_pool *pool = map_pool_named(map, field->owner.name);
    return !pool || shard_pool_number(pool->pool.shard_first) != field->owner.pool_number;
}

const char *settings_change_print(const struct settings_field *field, char to[SETTINGS_CHANGE_TEXT_BYTES])
{
    const char *of = field->scope == SCOPE_POOL ? " of pool " : field->owner.name[0] ? " of " : "";
    snprintf(to, SETTINGS_CHANGE_TEXT_BYTES, "%s %s%s%s%s%s", field->value[0] ? "sets" : "clears", field->name, of,
             field->owner.name, field->value[0] ? " to " : "", field->value);
    return to;
}

/* ---------------------------------------------------------------- the encoding */

static bool has_valid_fields(const struct cluster_settings *settings)
{
    struct settings_field last = {0};
    struct settings_field field;
    size_t offset = 0;
    for (; cluster_settings_next(settings, &offset, &field); last = field)
        if (!field.name[0] || !field.value[0] || compare_fields(&last, &field) >= 0)
            return false;
    return offset == settings->fields.bytes;
}

enum areg_error cluster_settings_decode(struct slice encoded, struct cluster_settings *settings)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    struct cluster_settings found = *settings = (struct cluster_settings){0};
    const uint8_t format = bytes_get_u8(&reader);
    if (format != SETTINGS_FORMAT)
        return format > SETTINGS_FORMAT ? AREG_EVERSION : AREG_EINVAL;
    bytes_get_raw(&reader, found.cluster.bytes, sizeof found.cluster.bytes);
    found.serial = bytes_get_u64(&reader);
    found.base_serial = bytes_get_u64(&reader);
    found.map_serial = bytes_get_u64(&reader);
    found.time_ns = bytes_get_u64(&reader);
    bytes_get_string(&reader, found.author, HOST_ID_BYTES_MAX);
    bytes_get_string(&reader, found.reason, REASON_BYTES_MAX);
    found.fields = bytes_get_slice(&reader, bytes_get_u32(&reader));
    if (!bytes_reader_is_done(&reader) || encoded.bytes > SETTINGS_ENCODED_BYTES_MAX ||
        found.serial <= found.base_serial || !has_valid_fields(&found))
        return AREG_EINVAL;
    const bool has_fields = found.fields.bytes > 0;
    found.fields = has_fields ? slice_copy(found.fields) : (struct slice){0};
    if (has_fields && !found.fields.owner)
        return AREG_ENOMEM;
    *settings = found;
    return AREG_OK;
}

struct slice cluster_settings_encode(const struct cluster_settings *settings)
{
    const size_t room_bytes = HEAD_BYTES_MAX + settings->fields.bytes;
    struct buffer *buffer = buffer_create(room_bytes);
    if (!buffer)
        return (struct slice){0};
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), room_bytes);
    bytes_put_u8(&writer, SETTINGS_FORMAT);
    bytes_put_raw(&writer, settings->cluster.bytes, sizeof settings->cluster.bytes);
    bytes_put_u64(&writer, settings->serial);
    bytes_put_u64(&writer, settings->base_serial);
    bytes_put_u64(&writer, settings->map_serial);
    bytes_put_u64(&writer, settings->time_ns);
    put_string(&writer, settings->author);
    put_string(&writer, settings->reason);
    bytes_put_u32(&writer, (uint32_t)settings->fields.bytes);
    bytes_put_raw(&writer, settings->fields.at, settings->fields.bytes);
    CHECK(!writer.failed);
    return slice_of(buffer, 0, writer.used_bytes);
}

struct cluster_settings cluster_settings_ref(const struct cluster_settings *settings)
{
    struct cluster_settings copy = *settings;
    copy.fields = slice_ref(settings->fields);
    return copy;
}

void cluster_settings_fini(struct cluster_settings *settings)
{
    slice_unref(&settings->fields);
}

/* ---------------------------------------------------------------- reading and editing */

#define SETTINGS_FIELD_ROW(id, scope, name) [id] = {scope, name},
static const struct {
    uint8_t scope;
    char name[SETTINGS_NAME_BYTES_MAX + 1];
} ROWS[] = {SETTINGS_FIELDS(SETTINGS_FIELD_ROW)};

struct settings_field settings_field_of(enum settings_field_id id)
{
    struct settings_field field = {.scope = ROWS[id].scope};
    memcpy(field.name, ROWS[id].name, sizeof field.name);
    return field;
}

bool settings_field_is(const struct settings_field *field, enum settings_field_id id)
{
    return field->scope == ROWS[id].scope && strcmp(field->name, ROWS[id].name) == 0;
}

struct settings_owner settings_owner_of_host(const struct host_id *id)
{
    struct settings_owner owner = {0};
    snprintf(owner.name, sizeof owner.name, "%s", id->text);
    return owner;
}

struct settings_owner settings_owner_of_pool(const struct pool *pool)
{
    struct settings_owner owner = {.pool_number = shard_pool_number(pool->shard_first)};
    snprintf(owner.name, sizeof owner.name, "%s", pool->name);
    return owner;
}

struct settings_field cluster_settings_get(const struct cluster_settings *settings, enum settings_field_id id,
                                           const struct settings_owner *owner)
{
    struct settings_field wanted = settings_field_of(id);
    CHECK((owner != NULL) == (wanted.scope >= SCOPE_POOL || id == FIELD_REMOVED_HOST));
    if (owner)
        wanted.owner = *owner;
    struct settings_field field;
    for (size_t offset = 0; cluster_settings_next(settings, &offset, &field);)
        if (compare_fields(&field, &wanted) == 0)
            return field;
    return wanted;
}

enum areg_error cluster_settings_put(struct cluster_settings *settings, const struct settings_field *field)
{
    const size_t room_bytes = settings->fields.bytes + FIELD_BYTES_MAX;
    struct buffer *buffer = buffer_create(room_bytes);
    if (!buffer)
        return AREG_ENOMEM;
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), room_bytes);
    struct settings_field other;
    size_t offset = 0;
    bool has_other;
    while ((has_other = cluster_settings_next(settings, &offset, &other)) && compare_fields(&other, field) < 0)
        put_field(&writer, &other);
    if (field->value[0])
        put_field(&writer, field);
    for (; has_other; has_other = cluster_settings_next(settings, &offset, &other))
        if (compare_fields(&other, field) != 0)
            put_field(&writer, &other);
    CHECK(!writer.failed);
    struct slice fields = slice_of(buffer, 0, writer.used_bytes);
    if (fields.bytes > SETTINGS_ENCODED_BYTES_MAX - HEAD_BYTES_MAX) {
        slice_unref(&fields);
        return AREG_ETOOBIG;
    }
    slice_unref(&settings->fields);
    settings->fields = fields;
    return AREG_OK;
}

bool settings_changes_next(struct settings_changes *changes, struct settings_field *field)
{
    for (;;) {
        struct settings_changes after = *changes;
        struct settings_field old;
        const bool has_old = cluster_settings_next(changes->from, &after.from_offset, &old);
        const bool has_new = cluster_settings_next(changes->to, &after.to_offset, field);
        if (!has_old && !has_new)
            return false;
        const int order = !has_new ? -1 : !has_old ? 1 : compare_fields(&old, field);
        changes->from_offset = order <= 0 ? after.from_offset : changes->from_offset;
        changes->to_offset = order >= 0 ? after.to_offset : changes->to_offset;
        if (order < 0) {
            *field = old;
            field->value[0] = 0;
        }
        if (order != 0 || strcmp(old.value, field->value) != 0)
            return true;
    }
}
