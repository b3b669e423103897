/*
 * areg_seeds(): prints the hosts of the handle's map as seeds.
 */
#include "client/lib/handle.h"
#include "net/socket/keyring.h"

#include <stdio.h>
#include <string.h>

struct seeds {
    char *text;
    size_t room_bytes;
    size_t bytes;
    unsigned count;
};

/* `key` may be NULL. */
static void add_seed(struct seeds *seeds, const char *address, const struct public_key *key)
{
    char key_text[PUBLIC_KEY_TEXT_BYTES];
    char seed[ADDRESS_BYTES_MAX + sizeof ",/" + PUBLIC_KEY_TEXT_BYTES];
    const size_t bytes = (size_t)snprintf(seed, sizeof seed, "%s%s%s%s", seeds->count > 0 ? "," : "", address,
                                          key ? "/" : "", key ? public_key_print(key, key_text) : "");
    if (seeds->count == HOST_COUNT_MAX || seeds->bytes + bytes >= seeds->room_bytes)
        return;
    memcpy(seeds->text + seeds->bytes, seed, bytes + 1);
    seeds->bytes += bytes;
    seeds->count++;
}

/* A host has two keys while they are rotated. */
static void add_keyed_seeds(struct seeds *seeds, const struct map_host *host, const struct allow_list *list)
{
    for (const struct allow_record *record = list->records; record < list->records + list->record_count; record++)
        if (!record->is_removed && strcmp(record->name, host->id.text) == 0)
            add_seed(seeds, host->address, &record->key);
}

size_t areg_seeds(struct areg_client *client, char *text, size_t room_bytes)
{
    struct seeds seeds = {.text = text, .room_bytes = room_bytes};
    if (room_bytes > 0)
        text[0] = 0;
    if (!client || hub_is_inherited(client))
        return 0;
    struct map *map = port_map(&client->port);
    struct allow_list *list = client->keyring ? keyring_list(client->keyring) : NULL;
    for (unsigned i = 0; map && i < map->host_count; i++)
        if (list)
            add_keyed_seeds(&seeds, &map->hosts[i], list);
        else if (!client->keyring)
            add_seed(&seeds, map->hosts[i].address, NULL);
    allow_unref(list);
    map_unref(map);
    return seeds.bytes;
}
