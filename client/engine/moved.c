#include "client/engine/moved.h"

#include "client/engine/engine.h"

/* A mistyped or forgotten entry may lead to another cluster, so the seeds are asked first. */
#define SEEDS_FIRST_NS UINT64_C(500000000)

bool client_add_moved(struct client *client, const struct moved *moved, uint64_t now_ns)
{
    for (unsigned i = 0; i < client->peer_count; i++)
        if (moved_address(moved, &client->peers[i].moved, NULL))
            client->peers[i].moved = (struct host_id){{0}};
    for (const struct moved_host *host = moved->hosts; host < moved->hosts + moved->count; host++) {
        const int index = peer_add(client, host->address);
        if (index < 0)
            return false;
        client->peers[index].moved = host->id;
        if (!client->cluster && (unsigned)index == client->seed_count) {
            client->peers[index].hello_ns_min = now_ns + SEEDS_FIRST_NS;
            client->seed_count++;
        }
    }
    return true;
}

const char *client_address_of(const struct client *client, const struct host_id *id, const char *address)
{
    for (unsigned i = 0; i < client->peer_count && id->text[0]; i++)
        if (host_id_equal(&client->peers[i].moved, id))
            return client->peers[i].address;
    return address;
}
