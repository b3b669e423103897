#include "client/backup/origin.h"

#include "client/port/direct.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"

#include <string.h>

enum { GREETING_MS_MAX = 2000 };

static void add_incarnation(struct export_origin *origin, uint64_t incarnation)
{
    for (unsigned i = 0; i < EXPORT_INCARNATION_COUNT_MAX; i++) {
        if (origin->incarnations[i] == 0) {
            origin->incarnations[i] = incarnation;
            return;
        }
    }
}

/* A first configuration names no incarnations, so its members are asked. */
static bool add_members(struct backup *backup, const struct config *config, struct export_origin *origin)
{
    __attribute__((cleanup(direct_fini))) struct direct direct = {.port = backup->port};
    for (const struct member *member = config->members; member < config->members + config->member_count; member++) {
        if (member->incarnation)
            add_incarnation(origin, member->incarnation);
        else
            direct_add(&direct, direct_host_at(&direct, member->address, DIRECT_QUICK),
                       &(struct request){.kind = MESSAGE_HELLO}, NULL);
    }
    if (direct_run(&direct, port_now_ns(backup->port) + u64_min(backup->timeout_ms, GREETING_MS_MAX) * MS) != AREG_OK)
        return backup_fail_memory(backup);
    for (unsigned i = 0; i < direct.request_count; i++)
        if (!direct.requests[i].error && direct.requests[i].reply.status == REPLY_OK)
            add_incarnation(origin, direct.requests[i].reply.hello.incarnation);
    return backup_tick(backup);
}

bool origin_take(struct backup *backup, struct export_origin *origin)
{
    const struct cluster *cluster = backup->cluster;
    struct bytes_reader digest = bytes_reader_on(cluster->digest.bytes, sizeof cluster->digest.bytes);
    struct config config;
    memcpy(origin->name, cluster->name, sizeof origin->name);
    origin->id = __builtin_bswap64(bytes_get_u64(&digest)); /* It prints like the beginning of the digest. */
    return !backup_known_config(backup, backup->pool.shard_first, &config) || add_members(backup, &config, origin);
}
