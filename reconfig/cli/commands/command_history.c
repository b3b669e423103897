/* areg-reconfig history: lists the past and present configurations of each shard. */
#include "core/minmax.h"
#include "core/text/json_writer.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/map_history.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/past.h"

#include <stdlib.h>
#include <string.h>

/* The configurations of one shard, oldest first. They are large, so only two shards are decoded at a time. */
struct listing {
    const struct shard *shard;
    unsigned count;
    struct config *at;
};

static int compare_configs(const void *a, const void *b)
{
    const struct config *first = a;
    const struct config *second = b;
    if (first->index != second->index)
        return first->index < second->index ? -1 : 1;
    return memcmp(first->id.bytes, second->id.bytes, sizeof first->id.bytes);
}

/* Records of this machine stand in where the chain does not reach: before its end, and after a configuration that may
 * be outdated. Elsewhere they repeat it, or stem from an earlier cluster with the same file. */
static bool fills_gap(const struct shard *shard, const struct shard_past *past, const struct config *cached)
{
    const bool is_later = !shard->has_current || cached->index > shard->current.index;
    return is_later ? shard->error != AREG_OK
                    : cached->index < past->trail.index || config_id_equal(cached->id, past->trail.id);
}

static void list_shard(const struct admin *admin, const struct past *all, unsigned index, struct listing *listing)
{
    const struct shard *shard = listing->shard = &all->shards->at[index];
    const struct shard_past *past = &all->at[index];
    struct config *at = listing->at;
    unsigned count = 0;
    if (shard_is_genesis(shard->shard))
        cluster_genesis_config(admin->inquiry->cluster, shard->shard, &at[count++]);
    else if (shard->has_current && shard->current.index == 0) /* no chain includes c0 */
        at[count++] = shard->current;
    if (shard->has_pending)
        at[count++] = shard->pending;
    for (unsigned i = 0; i < past->count; i++)
        count += config_decode(past->chain[i], &at[count]) == AREG_OK;
    for (unsigned i = 0; i < past->cached_count; i++)
        count += config_decode(past->cached[i].descriptor, &at[count]) == AREG_OK && fills_gap(shard, past, &at[count]);
    qsort(at, count, sizeof *at, compare_configs);
    listing->count = count > 0;
    for (unsigned i = 1; i < count; i++)
        if (compare_configs(&at[i], &at[listing->count - 1]) != 0)
            at[listing->count++] = at[i];
}

static const char *state_at(const struct listing *listing, unsigned position)
{
    const struct shard *shard = listing->shard;
    if (shard->has_pending && config_id_equal(shard->pending.id, listing->at[position].id))
        return "pending";
    if (shard->has_current && config_id_equal(shard->current.id, listing->at[position].id))
        return "current";
    return "over";
}

static uint32_t count_missing_before(const struct listing *listing, unsigned position)
{
    const uint32_t step = position > 0 ? listing->at[position].index - listing->at[position - 1].index : 0;
    return step > 1 ? step - 1 : 0;
}

static bool read_the_same(const struct listing *first, const struct listing *second)
{
    bool is_same = first->shard->pool == second->shard->pool && first->count == second->count;
    for (unsigned i = 0; i < first->count && is_same; i++) {
        const struct config *a = &first->at[i];
        const struct config *b = &second->at[i];
        is_same = configs_are_alike(a, b) && a->time_ns == b->time_ns && strcmp(a->author, b->author) == 0 &&
                  strcmp(a->reason, b->reason) == 0 && strcmp(state_at(first, i), state_at(second, i)) == 0;
    }
    return is_same;
}

/* Print the history that the shards from the listing's to `last` have in common. */
static void print_listing(const struct listing *listing, unsigned last)
{
    const struct shard *shard = listing->shard;
    char time_text[TIME_TEXT_BYTES];
    print_shard_range(stdout, shard->pool->name, shard->shard, last);
    putchar('\n');
    for (unsigned i = 0; i < listing->count; i++) {
        const struct config *config = &listing->at[i];
        if (count_missing_before(listing, i) > 0)
            puts("  ... not recorded on this machine, nor on the hosts that answered");
        printf("  %-7s  %-20s  ", state_at(listing, i), print_time(config->time_ns, time_text));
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

static void print_history(const struct admin *admin, const struct past *past, struct listing *first,
                          struct listing *other)
{
    unsigned next;
    for (unsigned i = 0; i < past->shards->count; i = next) {
        next = i + 1;
        if (!past->shards->at[i].is_selected)
            continue;
        list_shard(admin, past, i, first);
        for (; next < past->shards->count; next++) {
            list_shard(admin, past, next, other);
            if (!read_the_same(first, other))
                break;
        }
        print_listing(first, past->shards->at[next - 1].shard);
    }
}

static enum exit_code print_history_json(const struct admin *admin, const struct past *past, struct listing *listing)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "configs");
    for (unsigned i = 0; i < past->shards->count; i++) {
        if (!past->shards->at[i].is_selected || past->shards->at[i].shard == MAP_SHARD)
            continue;
        list_shard(admin, past, i, listing);
        for (unsigned j = 0; j < listing->count; j++) {
            json_begin_object(&json, NULL);
            json_uint(&json, "shard", listing->shard->shard);
            json_string(&json, "pool", listing->shard->pool->name);
            json_string(&json, "state", state_at(listing, j));
            print_config_json(&json, "config", &listing->at[j]);
            json_uint(&json, "missing_before", count_missing_before(listing, j));
            json_end_object(&json);
        }
    }
    json_end_array(&json);
    const enum exit_code code = admin_has_map(admin) ? map_history_print(admin, &json) : EXIT_CODE_OK;
    json_end_document(&json);
    return code;
}

static enum exit_code show(const struct admin *admin, const struct past *past)
{
    size_t room = 0;
    for (unsigned i = 0; i < past->shards->count; i++)
        room = u64_max(room, 2 + (size_t)past->at[i].count + past->at[i].cached_count); /* with c0, and one pending */
    struct config *configs = calloc(2 * room, sizeof *configs);
    if (!configs)
        return admin_fail(admin, AREG_ENOMEM);
    struct listing first = {.at = configs};
    struct listing other = {.at = configs + room};
    enum exit_code code;
    if (admin->call->flags.json) {
        code = print_history_json(admin, past, &first);
    } else {
        print_history(admin, past, &first, &other);
        code = admin_has_map(admin) ? map_history_print(admin, NULL) : EXIT_CODE_OK;
    }
    free(configs);
    const unsigned unknown_count = past->shards->unknown_count;
    if (unknown_count == 0)
        return code;
    call_say(admin->call, "%u shard%s without a quorum: the current configuration is unknown there", unknown_count,
             unknown_count == 1 ? "" : "s");
    return EXIT_CODE_UNAVAILABLE;
}

static enum exit_code run_history(struct call *call)
{
    struct admin *admin = call->own;
    enum exit_code code;
    struct shards shards;
    struct past past = {0};
    if (!call_parse(call, NULL, &code))
        return code;
    if (call->word_count > 0)
        admin->pool_name = call->words[0];
    code = admin_look(admin, &shards);
    if (!code)
        code = shards_check_access(admin, &shards);
    const bool is_brief = !code && admin_has_map(admin) && !call->flags.json && !call->flags.verbose;
    if (!code && !is_brief)
        code = past_gather(&past, admin, &shards);
    if (!code)
        code = is_brief ? map_history_print(admin, NULL) : show(admin, &past);
    past_fini(&past);
    shards_fini(&shards);
    return code;
}

const struct command command_history = {
    .name = "history",
    .synopsis = "history [FLAG...] [POOL]",
    .summary = "list past configurations: who changed them, when and why",
    .text = "List the configurations of each shard. Hosts keep the first one and the latest 128. Older ones, and those "
            "that\n"
            "hosts of release 0.0.1 have not kept, are listed if the change was made from this machine.\n\n"
            "With a map, list its latest 128 edits; --verbose adds the configurations that the hosts still have.",
    .examples = "  areg-reconfig history\n"
                "  areg-reconfig history meta --json\n",
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_history,
};
