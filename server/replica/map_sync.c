#include "server/replica/map_sync.h"

/* The time that one host gives another to send or to fetch a copy. */
#define PATIENCE_NS UINT64_C(1000000000)
/* The pause before the same contact is sent another copy. */
#define RESEND_NS (8 * PATIENCE_NS)

/* The hosts that follow at the distances 1, 2, 4 and so on: at most 8, and any host is at most 8 steps away. */
void map_sync_add_contacts(const struct map *map, struct contacts *contacts)
{
    const int own = map_host_index(map, &contacts->self);
    const unsigned count = map->host_count;
    for (unsigned distance = 1; map->serial > 0 && distance < count + (own < 0); distance *= 2) {
        const struct map_host *host = &map->hosts[((unsigned)own + distance) % count];
        contacts_add_host(contacts, &host->id, host->address);
    }
}

struct request map_sync_write_of(struct slice encoded)
{
    struct request request = {.kind = MESSAGE_WRITE_MAP, .payload = encoded};
    digest_of(encoded, request.write_map.digest);
    return request;
}

bool map_sync_ask(const struct map *map, struct contact *contact, const struct request *hello, struct request *request)
{
    const enum message_kind kind = contact->map.due_kind;
    contact->map.due_kind = 0;
    if (kind == 0)
        return false;
    *request = kind == MESSAGE_WRITE_MAP ? map_sync_write_of(map->encoded)
                                         : (struct request){.kind = kind, .map_serial = map->serial};
    request->op = hello->op;
    return true;
}

static void compare(struct map_sync *sync, const struct map *map, uint64_t now_ns, struct contact *contact,
                    uint64_t copy_serial)
{
    struct map_contact *state = &contact->map;
    if (copy_serial > map->serial && (map->serial != sync->asked_serial || now_ns >= sync->again_ns)) {
        sync->asked_serial = map->serial;
        sync->again_ns = now_ns + PATIENCE_NS;
        state->due_kind = MESSAGE_READ_MAP;
    } else if (copy_serial >= state->awaited_serial) {
        state->awaited_serial = copy_serial < map->serial ? map->serial : 0;
        state->send_ns = now_ns + PATIENCE_NS;
    } else if (now_ns >= state->send_ns) {
        state->send_ns = now_ns + RESEND_NS;
        state->due_kind = MESSAGE_WRITE_MAP;
    }
    contact->is_due |= state->due_kind != 0;
}

bool map_sync_hear(struct map_sync *sync, const struct map *map, uint64_t now_ns, struct contact *contact,
                   const struct reply *reply, struct request *note)
{
    if (reply->status != REPLY_OK)
        return false;
    if (reply->kind == MESSAGE_HELLO && reply->fence <= FENCE_WAITING)
        compare(sync, map, now_ns, contact, reply->hello.copy_serial);
    if (reply->kind != MESSAGE_READ_MAP || reply->payload.bytes == 0)
        return false;
    *note = map_sync_write_of(reply->payload);
    return true;
}

bool map_sync_hear_settings(struct map_sync *sync, uint64_t serial, struct contact *contact, uint64_t now_ns,
                            const struct reply *reply, struct request *note)
{
    if (reply->status != REPLY_OK)
        return false;
    if (reply->kind == MESSAGE_HELLO && reply->fence == FENCE_NONE && reply->hello.settings_serial > serial &&
        contact->map.due_kind == 0 && now_ns >= sync->settings_ns) {
        sync->settings_ns = now_ns + PATIENCE_NS;
        contact->map.due_kind = MESSAGE_READ_SETTINGS;
        contact->is_due = true;
    }
    if (reply->kind != MESSAGE_READ_SETTINGS || reply->payload.bytes == 0)
        return false;
    *note = map_sync_write_of(reply->payload);
    note->kind = MESSAGE_WRITE_SETTINGS;
    return true;
}
