#include "server/replica/direct.h"

#include "core/base/time_units.h"
#include "core/plant.h"

/* Many clients may rely on the same free space. */
enum { ROOM_BYTES_MIN = 64 * DIRECT_VALUE_BYTES_MAX };
/* To find the free space takes system calls. */
#define ROOM_LOOK_NS (10 * MS)

static bool takes_direct_puts(const struct config *config)
{
    return config->kind >= POOL_DECIDED && (code_takes_direct_puts(config->code) || PLANTED(PLANT_DIRECT_IN_ANY_CODE));
}

void replica_look_for_room(struct replica *replica, struct store_txn *txn, uint64_t now_ns)
{
    if (replica->room_look_ns != 0 && now_ns - replica->room_look_ns < ROOM_LOOK_NS)
        return;
    replica->room_look_ns = now_ns;
    atomic_store(&replica->has_direct_room, store_has_room(txn, ROOM_BYTES_MIN));
}

bool direct_is_offered(const struct replica *replica, const struct config *config)
{
    return takes_direct_puts(config) && atomic_load(&replica->has_direct_room);
}

bool direct_is_offered_after_put(struct replica *replica, const struct seat *seat)
{
    if (!takes_direct_puts(seat->config))
        return false;
    const bool has_room = store_has_room(seat->txn, ROOM_BYTES_MIN);
    if (!has_room)
        atomic_store(&replica->has_direct_room, false);
    return has_room;
}

/* One member can make a tombstone or an empty value count, so it would not have passed the tests of a majority. */
bool direct_fits(const struct config *config, const struct entry *entry)
{
    return takes_direct_puts(config) && (entry->value_bytes > 0 || PLANTED(PLANT_DIRECT_DELETE));
}
