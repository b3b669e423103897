/* areg-reconfig history: lists the past and present configurations of each shard. */
#include "core/text/json_writer.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/map_history_print.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/run/status/history.h"

#include <string.h>

static bool read_the_same(const struct shard_history *first, const struct shard_history *second)
{
    bool is_same = first->shard->pool == second->shard->pool && first->count == second->count;
    for (unsigned i = 0; i < first->count && is_same; i++) {
        const struct config *a = &first->at[i];
        const struct config *b = &second->at[i];
        is_same = configs_are_alike(a, b) && a->time_ns == b->time_ns && strcmp(a->author, b->author) == 0 &&
                  strcmp(a->reason, b->reason) == 0 &&
                  strcmp(shard_history_state(first, i), shard_history_state(second, i)) == 0;
    }
    return is_same;
}

/* Print the history that the shards from the listing's to `last` have in common. */
static void print_listing(const struct shard_history *listing, unsigned last)
{
    const struct shard *shard = listing->shard;
    char time_text[TIME_TEXT_BYTES];
    print_shard_range(stdout, shard->pool->name, shard->shard, last);
    putchar('\n');
    for (unsigned i = 0; i < listing->count; i++) {
        const struct config *config = &listing->at[i];
        if (shard_history_gap(listing, i) > 0)
            puts("  ... not recorded on this machine, nor on the hosts that answered");
        printf("  %-7s  %-20s  ", shard_history_state(listing, i), print_time(config->time_ns, time_text));
        print_config(stdout, config);
        printf(", delta %u", config->delta);
        if (config->author[0])
            fputs("; by ", stdout);
        print_text(stdout, config->author);
        if (config->reason[0])
            fputs(": ", stdout);
        print_text(stdout, config->reason);
        putchar('\n');
    }
}

static void print_history(const struct admin *admin, const struct earlier_configs *earlier, struct shard_history *first,
                          struct shard_history *other)
{
    unsigned next;
    for (unsigned i = 0; i < earlier->shards->count; i = next) {
        next = i + 1;
        if (!earlier->shards->at[i].is_selected)
            continue;
        shard_history_list(admin, earlier, i, first);
        for (; next < earlier->shards->count; next++) {
            shard_history_list(admin, earlier, next, other);
            if (!read_the_same(first, other))
                break;
        }
        print_listing(first, earlier->shards->at[next - 1].shard);
    }
}

static void print_history_json(const struct admin *admin, struct cluster_history *history)
{
    const struct earlier_configs *earlier = &history->earlier;
    struct shard_history *listing = &history->lists[0];
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "configs");
    for (unsigned i = 0; i < earlier->shards->count; i++) {
        if (!earlier->shards->at[i].is_selected || earlier->shards->at[i].shard == MAP_SHARD)
            continue;
        shard_history_list(admin, earlier, i, listing);
        for (unsigned j = 0; j < listing->count; j++) {
            json_begin_object(&json, NULL);
            json_uint(&json, "shard", listing->shard->shard);
            json_string(&json, "pool", listing->shard->pool->name);
            json_string(&json, "state", shard_history_state(listing, j));
            print_config_json(&json, "config", &listing->at[j]);
            json_uint(&json, "missing_before", shard_history_gap(listing, j));
            json_end_object(&json);
        }
    }
    json_end_array(&json);
    if (history->has_map)
        map_history_print(&history->maps, &json);
    if (history->has_map)
        settings_history_print(&history->settings, &json);
    json_end_document(&json);
}

static enum exit_code show(const struct admin *admin, struct cluster_history *history)
{
    const struct call *call = admin->call;
    if (!call->flags.json && history->has_configs)
        print_history(admin, &history->earlier, &history->lists[0], &history->lists[1]);
    fflush(stdout);
    const enum exit_code code = cluster_history_read_maps(admin, history);
    if (call->flags.json)
        print_history_json(admin, history);
    else if (history->has_map)
        map_history_print(&history->maps, NULL);
    if (!call->flags.json)
        settings_history_print(&history->settings, NULL);
    if (history->maps.last.error)
        call_warn(call, "cannot read the maps: %s; for the next step, run: areg-reconfig status",
                  history->maps.last.detail);
    const unsigned unknown_count = history->has_configs ? history->shards.unknown_count : 0;
    if (unknown_count > 0)
        call_say(call, "%u shard%s without a quorum: the current configuration is unknown there", unknown_count,
                 unknown_count == 1 ? "" : "s");
    return code;
}

static enum exit_code run_history(struct call *call)
{
    struct admin *admin = call->own;
    enum exit_code code;
    struct cluster_history history;
    if (!call_parse(call, NULL, &code))
        return code;
    if (call->word_count > 0)
        admin->pool_name = call->words[0];
    code = cluster_history_read(admin, !call->flags.json && !call->flags.verbose, &history);
    if (!code)
        code = show(admin, &history);
    cluster_history_fini(&history);
    return code;
}

const struct command command_history = {
    .name = "history",
    .synopsis = "history [FLAG...] [POOL]",
    .summary = "list past configurations: who changed them, when and why",
    .text = "List the configurations of each shard. Hosts keep the first one and the latest 128. Older ones, and those "
            "that\n"
            "hosts of release 0.0.1 have not kept, are listed if the change was made from this machine.\n\n"
            "With a map, list its latest 128 edits, and those of the cluster's settings. --verbose adds the\n"
            "configurations that the hosts still have.",
    .examples = "  areg-reconfig history\n"
                "  areg-reconfig history meta --json\n",
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_history,
};
