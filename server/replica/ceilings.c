/*
 * The ceiling of each transactional configuration: the stored limit of the promises that need no flush
 * (docs/internals/protocol.md, "Ceilings"). At a start it becomes the bound, which the other members adopt.
 *
 * A host's encoded bounds are its id as a text, and then for each bound the shard, the configuration's id, and z.
 */
#include "codec/checksum.h"
#include "core/base/bytes.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "server/replica/engine.h"

#include <string.h>

/* The busiest key needs a flush for about every 400th promise, and a crash lifts tags by this much. */
#define STEP_Z UINT64_C(10000)
/*
 * The ceiling follows any ballot up to the first distance above the floor. A forced rescue and an import leap further,
 * so their tokens rise even if they know no ceiling. Beyond that it follows only steps that writers take, so that a
 * wrong base on one key cannot raise the tokens of all.
 */
#define LEAP_Z_MAX (UINT64_C(1) << 35)
#define RISE_Z_MAX (UINT64_C(1) << 20)
/* Tokens must stay exact in JSON. */
#define CEILING_Z_MAX (UINT64_C(1) << 52)

enum { BOUND_BYTES = 4 + sizeof(struct config_id) + 8 };

uint64_t ceilings_shown_z(const struct membership *membership)
{
    return u64_max(atomic_load(&membership->ceiling.z), atomic_load(&membership->ceiling.bound_z));
}

/* ---------------------------------------------------------------- starting and stopping */

static enum areg_error load_one(struct membership *membership, struct store_txn *txn)
{
    uint64_t ceiling_z;
    const enum areg_error error = store_ceiling_get(txn, membership->slot, &ceiling_z);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    membership->ceiling.is_allowed = true;
    atomic_store(&membership->ceiling.z, ceiling_z);
    atomic_store(&membership->ceiling.bound_z, PLANTED(PLANT_START_FORGETS_CEILING) ? 0 : ceiling_z);
    return AREG_OK;
}

static bool is_worth_telling(const struct membership *membership)
{
    return atomic_load(&membership->ceiling.bound_z) > 0 && membership->stage == MEMBERSHIP_ACTIVE;
}

/* If a host has more bounds than a HELLO may have, the newest configurations go first. */
static enum areg_error encode_bounds(struct replica *replica)
{
    const struct memberships *memberships = &replica->memberships;
    const size_t id_bytes = strlen(replica->host.text);
    size_t bytes = 2 + id_bytes;
    for (uint32_t i = 0; i < memberships->count && bytes + BOUND_BYTES <= CLUSTER_ENCODED_BYTES_MAX; i++)
        bytes += is_worth_telling(memberships->all[i]) ? BOUND_BYTES : 0;
    struct buffer *room = buffer_create(bytes);
    if (!room)
        return AREG_ENOMEM;
    struct bytes_writer writer = bytes_writer_on(buffer_at(room), bytes);
    bytes_put_text(&writer, replica->host.text, id_bytes);
    for (uint32_t i = memberships->count; i-- > 0 && writer.used_bytes < bytes;) {
        const struct membership *membership = memberships->all[i];
        if (!is_worth_telling(membership))
            continue;
        bytes_put_u32(&writer, membership->shard);
        bytes_put_raw(&writer, &membership->config.id, sizeof membership->config.id);
        bytes_put_u64(&writer, atomic_load(&membership->ceiling.bound_z));
    }
    replica->bounds.own = slice_of(room, 0, bytes);
    return AREG_OK;
}

enum areg_error ceilings_load(struct replica *replica, struct store_txn *txn)
{
    enum areg_error error = AREG_OK;
    for (uint32_t i = 0; i < replica->memberships.count && error == AREG_OK; i++)
        if (replica->memberships.all[i]->config.kind >= POOL_TRANSACTIONAL)
            error = load_one(replica->memberships.all[i], txn);
    return error ? error : encode_bounds(replica);
}

enum areg_error ceilings_lower(struct replica *replica, struct store_txn *txn)
{
    enum areg_error error = AREG_OK;
    for (uint32_t i = 0; i < replica->memberships.count && error == AREG_OK; i++) {
        const struct membership *membership = replica->memberships.all[i];
        const uint64_t bound_z = PLANTED(PLANT_STOP_FORGETS_BOUND) ? 0 : atomic_load(&membership->ceiling.bound_z);
        if (atomic_load(&membership->ceiling.z) > bound_z && membership->stage == MEMBERSHIP_ACTIVE)
            error = store_ceiling_put(txn, membership->slot, bound_z);
    }
    return error;
}

/* ---------------------------------------------------------------- other hosts */

struct slice replica_bounds(const struct replica *replica)
{
    return replica->bounds.own;
}

static bool has_heard(const struct bounds *bounds, struct slice id)
{
    const uint64_t hash = checksum_value(id);
    for (unsigned i = atomic_load(&bounds->host_count); i-- > 0;)
        if (bounds->hosts[i] == hash)
            return true;
    return false;
}

/* A host may always promise more. Nobody relies on an adopted bound, so it need not be stored. */
static void adopt(struct membership *membership, uint64_t bound_z)
{
    if (membership && membership->config.kind >= POOL_TRANSACTIONAL && bound_z <= CEILING_Z_MAX &&
        bound_z > atomic_load(&membership->ceiling.bound_z))
        atomic_store(&membership->ceiling.bound_z, bound_z);
}

void replica_adopt_bounds(struct replica *replica, enum role sender, struct slice bounds)
{
    struct bytes_reader reader = bytes_reader_on(bounds.at, bounds.bytes);
    const struct slice id = bytes_get_text(&reader);
    if (!(SENDERS_HOSTS & 1u << sender) || reader.failed || reader.left_bytes % BOUND_BYTES != 0)
        return;
    const unsigned host_count = atomic_load(&replica->bounds.host_count);
    if (host_count < HEARD_COUNT_MAX && !has_heard(&replica->bounds, id)) {
        replica->bounds.hosts[host_count] = checksum_value(id);
        atomic_store(&replica->bounds.host_count, host_count + 1);
    }
    memberships_enter(&replica->memberships);
    while (reader.left_bytes > 0) {
        struct config_id config;
        const uint32_t shard = bytes_get_u32(&reader);
        bytes_get_raw(&reader, &config, sizeof config);
        adopt(memberships_find(&replica->memberships, shard, config), bytes_get_u64(&reader));
    }
    memberships_leave(&replica->memberships);
}

/* A member of an earlier release adopts no bound. After a crash, the members would then disagree on every new key. */
static bool all_know_the_rules(const struct replica *replica, const struct membership *membership)
{
    for (unsigned i = 0; i < membership->config.member_count; i++) {
        const char *id = membership->config.members[i].id.text;
        if (i != membership->member_index && !has_heard(&replica->bounds, slice_borrow(id, strlen(id))))
            return false;
    }
    return true;
}

/* ---------------------------------------------------------------- raising */

enum areg_error ceilings_follow(struct replica *replica, struct store_txn *txn, const struct promise *promise)
{
    struct membership *membership = memberships_from(&replica->memberships, promise->slot);
    struct ceiling *ceiling = &membership->ceiling;
    ceiling->is_allowed = ceiling->is_allowed || all_know_the_rules(replica, membership);
    const uint64_t z = promise->ballot.z;
    const uint64_t reach_z =
        u64_max(membership->config.floor_z + LEAP_Z_MAX, ceilings_shown_z(membership) + RISE_Z_MAX);
    if (!ceiling->is_allowed || z < ceiling->raised_z || z > reach_z || z + STEP_Z > CEILING_Z_MAX)
        return AREG_OK;
    /* Its last digit would ask clients to wait, as for a slow rival. */
    const uint64_t raised_z = z - z % BALLOT_STEP_Z + STEP_Z;
    memberships_raise(&replica->memberships, membership, raised_z);
    if (PLANTED(PLANT_CEILING_AFTER_REPLY))
        atomic_store(&ceiling->z, raised_z);
    return store_ceiling_put(txn, membership->slot, raised_z);
}
