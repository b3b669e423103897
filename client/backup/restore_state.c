#include "client/backup/restore_state.h"

#include "client/backup/journal.h"
#include "client/port/settings_register.h"
#include "core/base/time_units.h"
#include "core/cluster/map_pools.h"

#include <stdio.h>
#include <stdlib.h>

static void drop_map(struct map **map)
{
    map_unref(*map);
}

bool backup_read_settings(struct backup *backup, struct cluster_settings *settings)
{
    const uint64_t timeout_ns = (uint64_t)backup->timeout_ms * MS;
    *settings = (struct cluster_settings){0};
    if (!backup_cluster(backup))
        return false;
    __attribute__((cleanup(drop_map))) struct map *map =
        backup->map ? port_map(backup->port) : port_await_map(backup->port, port_now_ns(backup->port) + timeout_ns);
    const struct settings_register from = {backup->port, map, .timeout_ns = timeout_ns};
    const bool has_register = backup->map && !shard_table_find(&backup->missing, MAP_SHARD);
    enum areg_error error = has_register ? settings_register_read(&from, settings) : AREG_EUNAVAIL;
    if (error == AREG_EUNAVAIL)
        error = settings_register_read_copies(&from, settings);
    return backup_tick(backup) &&
           (!error || backup_fail(backup, error, "cannot read the cluster's settings: %s", error_sentence(error)));
}

static uint64_t id_of(const struct cluster_settings *settings, enum settings_field_id id)
{
    const struct settings_field field = cluster_settings_get(settings, id, NULL);
    return strtoull(field.value, NULL, 16);
}

struct restore_state restore_state_of(const struct cluster_settings *settings)
{
    const uint64_t open_id = id_of(settings, FIELD_RESTORE_OPEN);
    return (struct restore_state){
        .is_open = open_id != 0, .open_id = open_id, .restored_id = id_of(settings, FIELD_RESTORE_DONE)};
}

static bool read_journal(struct backup *backup, struct journal *journal)
{
    struct key_copy room;
    *journal = (struct journal){0};
    return journal_read(backup, journal, 0, backup_key_prefix(&backup->pool, (struct slice){0}, &room));
}

/* The entries of a journal are spread over the shards. Without one of these, a complete import may seem open. */
static bool has_all_shards(const struct backup *backup)
{
    if (backup->missing.count == 0)
        return true;
    const struct shard_range shards = backup_shards(backup);
    for (uint32_t i = 0; i < shards.count; i++)
        if (shard_table_find(&backup->missing, shards.first + i))
            return false;
    return true;
}

bool restore_state_add_import(struct backup *backup, struct restore_state *state)
{
    struct journal journal;
    if (state->is_open || !read_journal(backup, &journal))
        return !backup->error;
    const struct journal_entry *last = &journal.last_restore;
    if (last->mode == JOURNAL_RESTORES && has_all_shards(backup)) {
        *state = (struct restore_state){.is_open = true, .is_import = true, .open_id = last->id};
        snprintf(state->pool, sizeof state->pool, "%s", backup_new_pool(backup));
    } else if (state->restored_id == 0 && last->mode == JOURNAL_RESTORED) {
        state->restored_id = last->id;
    }
    return true;
}

bool restore_state_read(struct backup *backup, struct restore_state *state)
{
    __attribute__((cleanup(cluster_settings_fini))) struct cluster_settings settings = {0};
    const bool is_read = backup_read_settings(backup, &settings);
    *state = restore_state_of(&settings);
    return is_read && restore_state_add_import(backup, state);
}

static bool abandon_import(struct backup *backup, const struct pool *pool)
{
    struct journal journal;
    backup->pool = *pool;
    if (!read_journal(backup, &journal) || journal.last_restore.mode != JOURNAL_RESTORES)
        return !backup->error;
    backup->report.id = journal.last_restore.id;
    return journal_add(backup, &journal,
                       (struct journal_entry){journal.last.id, journal.last.offset, JOURNAL_ABANDONED});
}

/* The journal of the cluster file's pools makes backups refuse all pools, so that one is closed last. */
bool restore_state_abandon_imports(struct backup *backup)
{
    const struct map *map = backup_map(backup);
    for (unsigned i = 0; map && i < map->pool_count && !backup->error; i++)
        if (map_pool_is_chosen(&map->pools[i], NULL) && !shard_is_genesis(map->pools[i].pool.shard_first))
            abandon_import(backup, &map->pools[i].pool);
    return !backup->error && abandon_import(backup, &(struct pool){0});
}
