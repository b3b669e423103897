#include "reconfig/health/machines.h"

#include "core/cluster/domains.h"
#include "core/plant.h"

#include <string.h>

/* The members of one machine are in the set of the first of them. */
static void group_members(const struct map *map, const struct config *config, struct voters machines[MEMBER_COUNT_MAX],
                          struct machine_health *health)
{
    char names[MEMBER_COUNT_MAX][ADDRESS_BYTES_MAX + 1];
    for (unsigned i = 0; i < config->member_count; i++) {
        const char *name = map_machine_of(map, &config->members[i].id, config->members[i].address, names[i]);
        unsigned first = name[0] ? 0 : i;
        while (strcmp(names[first], name) != 0)
            first++;
        voters_add(&machines[first], i);
        health->is_shared |= first < i;
        if (first < i && voters_count(machines[first]) > code_tolerance(config->code) && !health->fatal[0])
            memcpy(health->fatal, name, sizeof health->fatal);
    }
}

/* In the worst case, the machines fail that have the most members up. */
static void count_config(struct machine_health *health, const struct map *map, const struct config *config,
                         struct voters up, int host_spare_count)
{
    struct voters machines[MEMBER_COUNT_MAX] = {0};
    group_members(map, config, machines, health);
    int spare_count = -1;
    for (; host_spare_count >= 0 && up.bits; spare_count++) {
        struct voters largest = {0};
        for (unsigned i = 0; i < config->member_count; i++)
            if (voters_count(voters_common(machines[i], up)) > voters_count(largest))
                largest = voters_common(machines[i], up);
        up = voters_minus(up, largest);
        host_spare_count -= PLANTED(PLANT_STATUS_MACHINE_AS_HOST) ? 1 : (int)voters_count(largest);
    }
    if (spare_count < health->spare_count)
        health->spare_count = spare_count;
}

void machine_health_add(struct machine_health *all, const struct map *map, const struct shard *shard,
                        const struct shard_health *health)
{
    const int host_spare_count =
        health->read_spare_count < health->write_spare_count ? health->read_spare_count : health->write_spare_count;
    if (!shard->has_current) {
        all->spare_count = -1;
        return;
    }
    count_config(all, map, &shard->current, health->current.up, host_spare_count);
    if (shard->has_pending)
        count_config(all, map, &shard->pending, health->pending.up, host_spare_count);
}

struct machine_health machine_health_of_shard(const struct map *map, const struct shard *shard,
                                              const struct shard_health *health)
{
    struct machine_health machines = {.spare_count = MEMBER_COUNT_MAX};
    machine_health_add(&machines, map, shard, health);
    return machines;
}
