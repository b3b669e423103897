#include "client/backup/setup.h"

#include "client/backup/restore_state.h"
#include "client/engine/locate.h"
#include "client/port/direct.h"
#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/cluster/map_pools.h"
#include "net/wire/field.h"

#include <string.h>

enum {
    POOL_FIELD_COUNT = 7,
    POOL_BYTES_MAX = POOL_NAME_BYTES_MAX + POOL_PREFIX_BYTES_MAX + CODE_TEXT_BYTES + 48,
    HEAD_BYTES_MAX = 32,
};

/* ---------------------------------------------------------------- taking it */

static void drop_list(struct allow_list **list)
{
    allow_unref(*list);
}

static bool merge_reply(struct backup *backup, const struct reply *reply, struct allow_list **list)
{
    __attribute__((cleanup(drop_list))) struct allow_list *told = NULL;
    struct allow_list *merged = NULL;
    enum areg_error error = allow_decode(&told, reply->payload);
    if (!error)
        error = allow_merge(&merged, *list ? *list : told, told);
    if (error)
        return backup_fail(backup, error, "cannot read the allow-list: %s", error_sentence(error));
    allow_unref(*list);
    *list = merged;
    return true;
}

/* Without a map, the hosts of the cluster file may all have been replaced. The export has listed each shard. */
static void add_hosts(struct backup *backup, struct direct *direct)
{
    const struct map *map = backup->map;
    struct config config;
    for (uint32_t shard = 0; !map_is_founded(map) && shard < backup->cluster->shard_count; shard++)
        if (backup_known_config(backup, shard, &config))
            for (unsigned i = 0; i < config.member_count; i++)
                direct_host_at(direct, config.members[i].address, DIRECT_USUAL);
    if (direct->host_count == 0)
        for (unsigned i = 0; i < map->host_count; i++)
            direct_add_host(direct, map->hosts[i].address, DIRECT_USUAL);
}

/* A change of the list is on a majority of the hosts. `*is_admin`: the client may read the list. */
static bool read_list(struct backup *backup, struct allow_list **list, bool *is_admin)
{
    __attribute__((cleanup(direct_fini))) struct direct direct = {.port = backup->port};
    add_hosts(backup, &direct);
    for (unsigned i = 0; i < direct.host_count; i++)
        direct_add(&direct, i, &(struct request){.kind = MESSAGE_ALLOW}, NULL);
    if (direct_run(&direct, port_now_ns(backup->port) + (uint64_t)backup->timeout_ms * MS) != AREG_OK)
        return backup_fail_memory(backup);
    unsigned answer_count = 0;
    bool is_fresh = false;
    bool is_silent = true;
    *is_admin = true;
    for (const struct direct_request *asked = direct.requests; asked < direct.requests + direct.request_count;
         asked++) {
        *is_admin &= !role_is_limited(direct.hosts[asked->host].proof.role);
        is_silent &= asked->error == AREG_EUNAVAIL;
        if (asked->error || asked->reply.status != REPLY_OK || !merge_reply(backup, &asked->reply, list))
            continue;
        answer_count++;
        is_fresh |= asked->reply.allow.is_fresh;
    }
    /* A set-up without a list would stand for a cluster without keys. */
    if (*is_admin && is_silent && backup_tick(backup))
        return backup_fail(backup, AREG_EUNAVAIL, "no host has shown its allow-list");
    if (*is_admin && !is_fresh && 2 * answer_count <= direct.host_count && backup_tick(backup))
        backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_DOUBT},
                       "only %u of %u hosts have shown their allow-list, so the export may lack its latest changes",
                       answer_count, direct.host_count);
    return backup_tick(backup);
}

/* Without a map, only the configurations show a new code or kind. */
static struct pool present_pool(struct backup *backup, const struct map_pool *entry)
{
    struct pool pool = entry->pool;
    const struct config *config = sequence_known_config(port_lock(backup->port), pool.shard_first);
    if (config && !entry->shards) {
        pool.code = config->code;
        pool.delta = config->delta;
        pool.kind = config->kind;
    }
    port_unlock(backup->port);
    return pool;
}

static void put_pool(struct bytes_writer *writer, const struct pool *pool)
{
    char code[CODE_TEXT_BYTES];
    field_put_array(writer, POOL_FIELD_COUNT);
    field_put_text(writer, pool->name);
    field_put_text(writer, code_print(pool->code, code));
    field_put_number(writer, pool->shard_count);
    field_put_text(writer, pool_kind_name(pool->kind));
    field_put_number(writer, pool->delta);
    field_put_number(writer, shard_pool_number(pool->shard_first));
    field_put_bin(writer, slice_borrow(pool->prefix, strlen(pool->prefix)));
}

static bool read_settings(struct backup *backup, struct slice *encoded)
{
    __attribute__((cleanup(cluster_settings_fini))) struct cluster_settings settings = {0};
    if (!backup_read_settings(backup, &settings) || settings.serial == 0)
        return !backup->error;
    *encoded = cluster_settings_encode(&settings);
    return encoded->owner || backup_fail_memory(backup);
}

bool setup_take(struct backup *backup, struct slice *encoded)
{
    const struct map *map = backup->map;
    __attribute__((cleanup(drop_list))) struct allow_list *list = NULL;
    bool is_admin = true;
    if ((backup->port->is_secure && !read_list(backup, &list, &is_admin)) || !is_admin)
        return !backup->error;
    __attribute__((cleanup(slice_unref))) struct slice settings = {0};
    if (!read_settings(backup, &settings))
        return false;
    const struct slice allowed = list ? list->encoded : (struct slice){0};
    const size_t room_bytes =
        HEAD_BYTES_MAX + (size_t)map->pool_count * POOL_BYTES_MAX + allowed.bytes + settings.bytes;
    struct buffer *buffer = buffer_create(room_bytes);
    if (!buffer)
        return backup_fail_memory(backup);
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), room_bytes);
    uint32_t pool_count = 0;
    for (unsigned i = 0; i < map->pool_count; i++)
        pool_count += map_pool_is_chosen(&map->pools[i], NULL);
    field_put_array(&writer, 4);
    field_put_array(&writer, pool_count);
    for (unsigned i = 0; i < map->pool_count; i++) {
        const struct pool pool = present_pool(backup, &map->pools[i]);
        if (map_pool_is_chosen(&map->pools[i], NULL))
            put_pool(&writer, &pool);
    }
    field_put_bin_or_nil(&writer, allowed);
    field_put_number(&writer, map_rebuild_after_s(map));
    field_put_bin_or_nil(&writer, settings);
    CHECK(!writer.failed);
    *encoded = slice_of(buffer, 0, writer.used_bytes);
    return true;
}

/* ---------------------------------------------------------------- decoding it */

static const char malformed[] = "malformed";

/* `text` must be zeroed. */
static void copy_text(struct slice found, char *text)
{
    if (found.bytes > 0)
        memcpy(text, found.at, found.bytes);
}

static void get_pool(struct field_reader *reader, struct pool *pool)
{
    char code[CODE_TEXT_BYTES] = "";
    char kind[16] = "";
    field_open_array(reader, malformed);
    copy_text(field_get_text(reader, POOL_NAME_BYTES_MAX, malformed), pool->name);
    copy_text(field_get_text(reader, sizeof code - 1, malformed), code);
    pool->shard_count = (uint16_t)field_get_number(reader, POOL_SHARD_SPAN, malformed);
    copy_text(field_get_text(reader, sizeof kind - 1, malformed), kind);
    pool->delta = (uint16_t)field_get_number(reader, DELTA_MAX, malformed);
    pool->shard_first = (uint32_t)field_get_number(reader, POOL_NUMBER_MAX, malformed) * POOL_SHARD_SPAN;
    copy_text(field_get_bin(reader, 0, POOL_PREFIX_BYTES_MAX, malformed), pool->prefix);
    field_close_array(reader);
    while (pool->kind < POOL_OBJECTS && strcmp(kind, pool_kind_name(pool->kind)) != 0)
        pool->kind++;
    if (strcmp(kind, pool_kind_name(pool->kind)) != 0 || !name_is_valid(pool->name, POOL_NAME_BYTES_MAX) ||
        code_parse(code, &pool->code) != AREG_OK || pool->shard_count == 0)
        field_fail(reader, malformed);
}

enum areg_error setup_decode(struct slice encoded, struct cluster_setup *setup)
{
    struct field_reader reader = field_reader_on(encoded);
    memset(setup, 0, sizeof *setup);
    field_open_array(&reader, malformed);
    const uint32_t pool_count = field_open_array(&reader, malformed);
    if (pool_count > POOL_COUNT_MAX)
        return AREG_EINVAL;
    while (setup->pool_count < pool_count && !reader.why)
        get_pool(&reader, &setup->pools[setup->pool_count++]);
    field_close_array(&reader);
    const struct slice allowed = field_get_bin_or_nil(&reader, ALLOW_ENCODED_BYTES_MAX, malformed);
    setup->rebuild_after_s = (uint32_t)field_get_number(&reader, UINT32_MAX, malformed);
    const struct slice settings = field_has_more(&reader)
                                      ? field_get_bin_or_nil(&reader, SETTINGS_ENCODED_BYTES_MAX, malformed)
                                      : (struct slice){0};
    field_close_array(&reader);
    if (reader.why)
        return AREG_EINVAL;
    const enum areg_error error = settings.bytes > 0 ? cluster_settings_decode(settings, &setup->settings) : AREG_OK;
    return !error && allowed.bytes > 0 ? allow_decode(&setup->list, allowed) : error;
}

void setup_fini(struct cluster_setup *setup)
{
    allow_unref(setup->list);
    setup->list = NULL;
    cluster_settings_fini(&setup->settings);
}
