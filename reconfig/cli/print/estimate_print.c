#include "reconfig/cli/print/estimate_print.h"

#include "core/text/units.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/proposal_print.h"

void change_estimate_print(const struct change_estimate *estimate, const struct call *call, FILE *to)
{
    const struct map *after = estimate->after;
    char bytes[UNITS_TEXT_BYTES];
    char more[UNITS_TEXT_BYTES];
    char time[UNITS_TEXT_BYTES];
    if (map_print_changes(to, estimate->before, after, "\n") > 0)
        fputc('\n', to);
    for (unsigned i = 0; i < after->pool_count; i++) {
        const struct pool *pool = &after->pools[i].pool;
        const struct move_cost *cost = &estimate->pools[i];
        if (!change_estimate_has_pool(estimate, &after->pools[i]) || after->pools[i].state != POOL_READY)
            continue;
        map_print_pool(to, after, &after->pools[i]);
        fprintf(to, "; %u of %u slots move, in %u of %u shards: about %s\n", cost->slot_count,
                pool->shard_count * pool->code.n, cost->shard_count, pool->shard_count,
                units_print_bytes((uint64_t)cost->moved_bytes, bytes));
    }
    if (estimate->all.slot_count > 0) {
        const struct host_estimate *fullest = &estimate->hosts[estimate->fullest];
        fprintf(to, "  %-10s about %s between hosts, in about %s at %s/s for each host (%s)\n", "transfer",
                units_print_bytes((uint64_t)estimate->all.sent_bytes, bytes),
                units_print_age(change_estimate_seconds(estimate), time),
                units_print_bytes(change_estimate_rate(estimate), more),
                change_estimate_rate(estimate) == after->bytes_per_s ? "the limit" : "assumed");
        fprintf(to, "  %-10s %s afterwards: %u slot%s, about %s, %.0f %% of its capacity\n", "fullest",
                after->hosts[estimate->fullest].id.text, fullest->slot_count, fullest->slot_count == 1 ? "" : "s",
                units_print_bytes((uint64_t)fullest->bytes, bytes), host_estimate_percent(fullest));
    }
    for (unsigned i = 0; i < estimate->notes.count; i++)
        call_print(call, to, "note: %s\n", estimate->notes.texts[i]);
}

static void print_cost_json(struct json_writer *json, const struct move_cost *cost)
{
    json_uint(json, "changed_shards", cost->shard_count);
    json_uint(json, "moved_slots", cost->slot_count);
    json_fixed(json, "moved_bytes", cost->moved_bytes, 0);
    json_fixed(json, "sent_bytes", cost->sent_bytes, 0);
}

void change_estimate_print_json(struct json_writer *json, const struct change_estimate *estimate,
                                const struct call *call)
{
    const struct map *after = estimate->after;
    const struct host_estimate *fullest = &estimate->hosts[estimate->fullest];
    print_cost_json(json, &estimate->all);
    json_uint(json, "seconds", change_estimate_seconds(estimate));
    json_begin_object(json, "fullest");
    json_string(json, "id", after->hosts[estimate->fullest].id.text);
    json_uint(json, "slots", fullest->slot_count);
    json_fixed(json, "bytes", fullest->bytes, 0);
    json_fixed(json, "capacity_bytes", fullest->capacity_bytes, 0);
    json_end_object(json);
    json_begin_array(json, "pools");
    for (unsigned i = 0; i < after->pool_count; i++) {
        if (!change_estimate_has_pool(estimate, &after->pools[i]))
            continue;
        json_begin_object(json, NULL);
        map_print_pool_json(json, after, &after->pools[i]);
        print_cost_json(json, &estimate->pools[i]);
        json_end_object(json);
    }
    json_end_array(json);
    problems_print_json(json, "notes", call, &estimate->notes);
}
