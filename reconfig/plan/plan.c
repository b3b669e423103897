#include "reconfig/plan/plan.h"

#include "core/base/check.h"
#include "core/base/digest.h"
#include "core/cluster/footprint.h"
#include "core/cluster/map_pools.h"

#include <stdio.h>
#include <string.h>

void plan_settle(struct plan *plan)
{
    plan->coming = plan->keeping = plan->leaving = (struct voters){0};
    for (unsigned i = 0; i < plan->wanted.member_count; i++) {
        const int before = config_member_index(&plan->base, &plan->wanted.members[i].id);
        if (before < 0 || voters_has(plan->renewed, i))
            voters_add(&plan->coming, i);
        else if (code_same_fragment(plan->base.code, (unsigned)before, plan->wanted.code, i))
            voters_add(&plan->keeping, i);
    }
    plan->receiving = voters_minus(code_holders(plan->wanted.code), plan->keeping);
    for (unsigned i = 0; i < plan->base.member_count; i++)
        if (config_member_index(&plan->wanted, &plan->base.members[i].id) < 0)
            voters_add(&plan->leaving, i);
}

bool plan_of_map(struct plan *plan, const struct map *before, const struct map *after)
{
    if (!map_wanted_config(after, plan->base.shard, &plan->wanted))
        return false;
    plan->wanted.index = plan->base.index + 1;
    plan->wanted.parent = plan->base.id;
    plan->renewed = (struct voters){0};
    for (unsigned i = 0; i < plan->wanted.member_count; i++) {
        const struct member *member = &plan->wanted.members[i];
        const int old = config_member_index(&plan->base, &member->id);
        const int known = old >= 0 ? map_host_index(before, &member->id) : -1;
        if (known < 0 || member->incarnation == 0)
            continue;
        /* A c0 names no incarnations, but the map does. */
        const uint64_t named = plan->base.members[old].incarnation;
        if (member->incarnation != (named ? named : before->hosts[known].incarnation))
            voters_add(&plan->renewed, i);
    }
    plan_settle(plan);
    return plan->renewed.bits || !map_is_content_with(after, &plan->base);
}

bool plan_is_upkeep(const struct plan *plan)
{
    return plan->is_leaver_down || plan->renewed.bits ||
           (!plan->coming.bits && code_equal(plan->base.code, plan->wanted.code) &&
            plan->base.delta == plan->wanted.delta && plan->base.kind == plan->wanted.kind);
}

bool plan_is_switch(const struct plan *plan)
{
    return plan->wanted.kind > plan->base.kind;
}

bool plan_moves(const struct plan *plan, unsigned position)
{
    const struct member *member = &plan->wanted.members[position];
    const int before = config_member_index(&plan->base, &member->id);
    return before >= 0 && strcmp(plan->base.members[before].address, member->address) != 0;
}

static bool has_fragment(const struct plan *plan, unsigned member_index)
{
    const int before = config_member_index(&plan->base, &plan->wanted.members[member_index].id);
    return !voters_has(plan->coming, member_index) && voters_has(code_holders(plan->base.code), (unsigned)before);
}

/* The receiving hosts divide the registers among themselves. For each value, a worker fetches k old fragments and sends
 * out the missing new ones; or only the fragments of replaced members, if these are fewer. Its own fragments, old and
 * new, do not cross the network. */
double plan_network_factor(const struct plan *plan)
{
    const double k_before = plan->base.code.k;
    const double k_after = plan->wanted.code.k;
    const unsigned receiving_count = voters_count(plan->receiving);
    if (code_equal(plan->base.code, plan->wanted.code) && !plan->renewed.bits && !plan->is_leaver_down &&
        receiving_count < k_before)
        return receiving_count > 0 ? (2 * receiving_count - 1) / k_before : 0;
    double sum = 0;
    for (unsigned i = 0; i < plan->wanted.member_count; i++)
        if (voters_has(plan->receiving, i))
            sum += (k_before - has_fragment(plan, i)) / k_before + (receiving_count - 1) / k_after;
    return receiving_count > 0 ? sum / receiving_count : 0;
}

double plan_stored_factor(struct code code)
{
    return (double)voters_count(code_holders(code)) / code.k;
}

double plan_outage_factor(struct code code)
{
    return code_hands_off(code) ? (double)code_tolerance(code) / code.k : 0;
}

static struct footprint footprint_in(const struct plan *plan, const struct config *config)
{
    return (struct footprint){FOOTPRINT_KEY_BYTES_USUAL, plan->value_bytes, config->kind >= POOL_DECIDED};
}

double plan_disk_factor(const struct plan *plan, const struct config *config)
{
    const struct footprint footprint = footprint_in(plan, config);
    return footprint_bytes(&footprint, config->code) / (double)plan->value_bytes;
}

/* The model has only the mean value and a usual key, so it just scales what the hosts have measured. With mixed sizes
 * it may be too low, but the fragments need their bytes in any case. */
double plan_wanted_holder_bytes(const struct plan *plan)
{
    const struct footprint before = footprint_in(plan, &plan->base);
    const struct footprint after = footprint_in(plan, &plan->wanted);
    const double scaled_bytes = plan->holder_bytes * footprint_holder_bytes(&after, plan->wanted.code.k) /
                                footprint_holder_bytes(&before, plan->base.code.k);
    const double fragment_bytes = plan->data_bytes / plan->wanted.code.k;
    return scaled_bytes > fragment_bytes ? scaled_bytes : fragment_bytes;
}

/* ---------------------------------------------------------------- plan ids */

static void print_id(struct config_id digest, char text[PLAN_ID_TEXT_BYTES])
{
    char hex[CONFIG_ID_TEXT_BYTES];
    snprintf(text, PLAN_ID_TEXT_BYTES, "p-%.10s", config_id_print(digest, hex));
}

const char *plan_id_print(const struct plan *plans, unsigned plan_count, char text[PLAN_ID_TEXT_BYTES])
{
    /* A configuration's id covers its shard, parent and content. The plan id is a hash chain over these ids. */
    struct config_id chain[2] = {0};
    for (unsigned i = 0; i < plan_count; i++) {
        struct config config = plans[i].wanted;
        uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
        config.time_ns = 0;
        config.author[0] = config.reason[0] = 0;
        for (unsigned j = 0; j < config.member_count; j++)
            config.members[j].incarnation = voters_has(plans[i].renewed, j); /* so that `renewed` changes the id */
        config_encode(&config, encoded, sizeof encoded);
        chain[1] = config.id;
        struct config_id next;
        digest_of(slice_borrow(chain, sizeof chain), next.bytes);
        chain[0] = next;
    }
    print_id(chain[0], text);
    return text;
}

static bool has_slots(const struct map *map, unsigned position)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL) && map_pool_slot_count(pool, position) > 0)
            return true;
    return false;
}

/* Plans imply that a host leaves when they take its last slot, and that the hosts outside them stay as they are. */
static bool is_implied(const struct plan *plans, unsigned plan_count, const struct map *before, const struct map *after,
                       unsigned position)
{
    const struct map_host *host = &after->hosts[position];
    for (const struct plan *plan = plans; plan < plans + plan_count; plan++)
        if (config_member_index(&plan->base, &host->id) >= 0 || config_member_index(&plan->wanted, &host->id) >= 0)
            return host->is_leaving || has_slots(after, position);
    const int known = map_host_index(before, &host->id);
    if (known < 0)
        return false;
    const struct map_host *old = &before->hosts[known];
    return host->is_leaving == old->is_leaving && (host->weight > 0) == (old->weight > 0) &&
           host->incarnation == old->incarnation && strcmp(host->address, old->address) == 0;
}

void plan_id_add_hosts(const struct plan *plans, unsigned plan_count, const struct map *before, const struct map *after,
                       char text[PLAN_ID_TEXT_BYTES])
{
    for (unsigned i = 0; i < after->host_count; i++) {
        const struct map_host *host = &after->hosts[i];
        if (plan_count > 0 && is_implied(plans, plan_count, before, after, i))
            continue;
        char line[PLAN_ID_TEXT_BYTES + sizeof *host];
        snprintf(line, sizeof line, "%.*s %s %s %d %d", PLAN_ID_TEXT_BYTES - 1, text, host->id.text, host->address,
                 host->is_leaving, host->weight > 0);
        struct config_id digest;
        digest_of(slice_borrow(line, strlen(line)), digest.bytes);
        print_id(digest, text);
    }
}

bool plan_id_is_valid(const char *text)
{
    return strlen(text) == PLAN_ID_TEXT_BYTES - 1 && strncmp(text, "p-", 2) == 0 &&
           strspn(text + 2, "0123456789abcdef") == PLAN_ID_TEXT_BYTES - 3;
}
