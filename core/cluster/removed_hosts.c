#include "core/cluster/removed_hosts.h"

#include "core/cluster/map_pools.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- the field */

/* A value has words of the form NAME=TEXT, with numbers in hexadecimal. Readers skip unknown words. */
static_assert(ADDRESS_BYTES_MAX + HOST_ID_BYTES_MAX + 9 * POOL_COUNT_MAX + 160 <= SETTINGS_VALUE_BYTES_MAX,
              "the longest record must fit");

static struct settings_field field_of(const struct host_id *id)
{
    struct settings_field field = settings_field_of(FIELD_REMOVED_HOST);
    field.owner = settings_owner_of_host(id);
    return field;
}

static enum areg_error put(struct cluster_settings *settings, const struct removed_host *removed)
{
    const struct map_host *host = &removed->host;
    struct settings_field field = field_of(&host->id);
    snprintf(field.value, sizeof field.value,
             "address=%s rack=%s weight=%" PRIx32 " incarnation=%" PRIx64 " map=%" PRIx64 " time=%" PRIx64
             " automatic=%d pools=",
             host->address, host->rack, host->weight, host->incarnation, removed->map_serial, removed->time_ns,
             removed->is_automatic);
    for (size_t i = 0, bytes = strlen(field.value); i < removed->pool_count; i++)
        bytes += (size_t)snprintf(field.value + bytes, sizeof field.value - bytes, "%" PRIx32 ",", removed->pools[i]);
    return cluster_settings_put(settings, &field);
}

/* The text after "NAME=", up to the end of the value; "" if there is no such word. */
static const char *find_word(const struct settings_field *field, const char *name)
{
    for (const char *word = field->value; word; word = strchr(word, ' ')) {
        word += *word == ' ';
        if (strncmp(word, name, strlen(name)) == 0 && word[strlen(name)] == '=')
            return word + strlen(name) + 1;
    }
    return "";
}

static uint64_t get_number(const struct settings_field *field, const char *name)
{
    return strtoull(find_word(field, name), NULL, 16);
}

static bool get_text(const struct settings_field *field, const char *name, char *to, size_t room_bytes)
{
    const char *text = find_word(field, name);
    return (size_t)snprintf(to, room_bytes, "%.*s", (int)strcspn(text, " "), text) < room_bytes;
}

bool settings_field_is_removed_host(const struct settings_field *field)
{
    return settings_field_is(field, FIELD_REMOVED_HOST);
}

/* False: it is another field, or malformed. */
static bool parse(const struct settings_field *field, struct removed_host *removed)
{
    if (!settings_field_is_removed_host(field))
        return false;
    const uint64_t weight = get_number(field, "weight");
    *removed =
        (struct removed_host){.host = {.weight = (uint32_t)weight, .incarnation = get_number(field, "incarnation")},
                              .map_serial = get_number(field, "map"),
                              .time_ns = get_number(field, "time"),
                              .is_automatic = get_number(field, "automatic") == 1};
    for (const char *at = find_word(field, "pools"); removed->pool_count < POOL_COUNT_MAX;) {
        char *end;
        const uint32_t shard_first = (uint32_t)strtoul(at, &end, 16);
        if (*end != ',')
            break;
        removed->pools[removed->pool_count++] = shard_first;
        at = end + 1;
    }
    struct map_host *host = &removed->host;
    return host_id_parse(field->owner.name, &host->id) && weight <= HOST_WEIGHT_MAX &&
           get_text(field, "address", host->address, sizeof host->address) && address_is_valid(host->address) &&
           get_text(field, "rack", host->rack, sizeof host->rack) &&
           (!host->rack[0] || name_is_valid(host->rack, HOST_ID_BYTES_MAX));
}

/* ---------------------------------------------------------------- reading */

static bool get(const struct cluster_settings *settings, const struct host_id *id, struct removed_host *removed)
{
    const struct settings_owner owner = settings_owner_of_host(id);
    const struct settings_field field = cluster_settings_get(settings, FIELD_REMOVED_HOST, &owner);
    return parse(&field, removed);
}

static bool stays(const struct map *map, const struct host_id *id)
{
    const int position = map_host_index(map, id);
    return position >= 0 && !map->hosts[position].is_leaving;
}

bool removed_host_next(const struct cluster_settings *settings, const struct map *map, size_t *offset,
                       struct removed_host *removed)
{
    for (struct settings_field field; cluster_settings_next(settings, offset, &field);)
        if (parse(&field, removed) && !stays(map, &removed->host.id))
            return true;
    return false;
}

bool removed_host_find(const struct cluster_settings *settings, const struct map *map, const struct host_id *id,
                       struct removed_host *removed)
{
    return !stays(map, id) && get(settings, id, removed);
}

bool settings_field_is_obsolete(const struct cluster_settings *settings, const struct settings_field *field,
                                const struct map *map)
{
    struct removed_host removed;
    struct host_id id;
    if (settings_field_is_removed_host(field))
        return !parse(field, &removed) || (stays(map, &removed.host.id) && map->serial > removed.map_serial);
    return settings_field_is_orphan(field, map) &&
           !(field->scope == SCOPE_HOST && host_id_parse(field->owner.name, &id) && get(settings, &id, &removed));
}

/* ---------------------------------------------------------------- editing */

static bool goes_before(const struct removed_host *a, const struct removed_host *b)
{
    return a->is_automatic != b->is_automatic ? b->is_automatic : a->map_serial < b->map_serial;
}

static enum areg_error make_room(struct cluster_settings *settings)
{
    struct removed_host first = {0};
    struct removed_host other;
    struct settings_field field;
    unsigned count = 0;
    for (size_t offset = 0; cluster_settings_next(settings, &offset, &field);)
        if (parse(&field, &other) && (count++ == 0 || goes_before(&other, &first)))
            first = other;
    field = field_of(&first.host.id);
    return count < REMOVED_COUNT_MAX ? AREG_OK : cluster_settings_put(settings, &field);
}

/* Of several editors of one map, only one succeeds, and no record tells which. In doubt, it was the admin. */
static enum areg_error put_new(struct cluster_settings *settings, const struct host_removal *removal, unsigned position)
{
    const struct map *map = removal->before;
    struct removed_host removed = {.host = map->hosts[position],
                                   .map_serial = map->serial,
                                   .time_ns = removal->time_ns,
                                   .is_automatic = removal->is_automatic};
    /* In a map without an author, all hosts have the weight 1, until this edit of an admin weighs them. */
    if (!map->author[0] && !removal->is_automatic)
        removed.host.weight = 0;
    struct removed_host known;
    const bool is_known = get(settings, &removed.host.id, &known);
    if (is_known && known.map_serial >= map->serial)
        return removal->is_automatic ? AREG_OK : removed_host_give_up(settings, &removed.host.id);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL) && host_set_has(&pool->on, position))
            removed.pools[removed.pool_count++] = pool->pool.shard_first;
    const enum areg_error error = is_known ? AREG_OK : make_room(settings);
    return error ? error : put(settings, &removed);
}

enum areg_error removed_hosts_put(struct cluster_settings *settings, const struct host_removal *removal)
{
    const struct map *map = removal->before;
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < map->host_count && !error; i++)
        if (host_set_has(&removal->hosts, i))
            error = map->hosts[i].is_leaving ? removed_host_give_up(settings, &map->hosts[i].id)
                                             : put_new(settings, removal, i);
    return error;
}

enum areg_error removed_host_give_up(struct cluster_settings *settings, const struct host_id *id)
{
    struct removed_host removed;
    if (!get(settings, id, &removed))
        return AREG_OK;
    removed.is_automatic = false;
    return put(settings, &removed);
}

bool removed_hosts_cannot_be_stored(enum areg_error error)
{
    return error == AREG_ETOOBIG || error == AREG_EVERSION || error == AREG_EFULL;
}
