/* areg-reconfig history: lists the past and present configurations of each shard. */
#include "reconfig/cli/kept.h"
#include "reconfig/cli/print.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Limits the list of configurations to about 70 MB of memory. */
enum { HISTORY_COUNT_MAX = 10000 };

struct history {
    const struct shards *shards;
    bool is_cut;
    unsigned count;
    unsigned room;
    struct config *at;
};

static bool add_config(const struct config *config, void *arg)
{
    struct history *history = arg;
    if (config->shard >= history->shards->count || !history->shards->at[config->shard].is_selected)
        return true;
    if (history->count == history->room) {
        const unsigned room = history->room ? 2 * history->room : 64;
        struct config *more = history->room < HISTORY_COUNT_MAX ? realloc(history->at, room * sizeof *more) : NULL;
        if (!more) {
            history->is_cut = true;
            return false;
        }
        history->at = more;
        history->room = room;
    }
    history->at[history->count++] = *config;
    return true;
}

static int compare_configs(const void *a, const void *b)
{
    const struct config *first = a;
    const struct config *second = b;
    if (first->shard != second->shard)
        return first->shard < second->shard ? -1 : 1;
    if (first->index != second->index)
        return first->index < second->index ? -1 : 1;
    return memcmp(first->id.bytes, second->id.bytes, sizeof first->id.bytes);
}

/* Collect the genesis, cached, current and pending configurations, sorted and without duplicates. */
static void collect(const struct admin *admin, struct history *history)
{
    for (unsigned i = 0; i < history->shards->count; i++) {
        const struct shard *shard = &history->shards->at[i];
        struct config genesis;
        if (!shard->is_selected)
            continue;
        cluster_genesis_config(admin->cluster, i, &genesis);
        add_config(&genesis, history);
        if (shard->has_current)
            add_config(&shard->current, history);
        if (shard->has_pending)
            add_config(&shard->pending, history);
    }
    kept_configs_each(admin, add_config, history);
    if (history->count > 0)
        qsort(history->at, history->count, sizeof *history->at, compare_configs);
    unsigned kept_count = 0;
    for (unsigned i = 0; i < history->count; i++)
        if (i == 0 || compare_configs(&history->at[i], &history->at[kept_count - 1]) != 0)
            history->at[kept_count++] = history->at[i];
    history->count = kept_count;
}

static const char *config_state(const struct history *history, const struct config *config)
{
    const struct shard *shard = &history->shards->at[config->shard];
    if (shard->has_pending && config_id_equal(shard->pending.id, config->id))
        return "pending";
    if (shard->has_current && config_id_equal(shard->current.id, config->id))
        return "current";
    return "over";
}

static unsigned end_of_shard(const struct history *history, unsigned first)
{
    unsigned end = first + 1;
    while (end < history->count && history->at[end].shard == history->at[first].shard)
        end++;
    return end;
}

static bool reads_the_same(const struct history *history, const struct config *a, const struct config *b)
{
    return configs_are_alike(a, b) && a->time_ns == b->time_ns && strcmp(a->author, b->author) == 0 &&
           strcmp(a->reason, b->reason) == 0 && config_state(history, a) == config_state(history, b);
}

/* Whether the shards whose entries begin at the indices `a` and `b` have the same history. */
static bool shards_read_the_same(const struct history *history, unsigned a, unsigned b)
{
    const unsigned count = end_of_shard(history, a) - a;
    const bool same_pool =
        history->shards->at[history->at[a].shard].pool == history->shards->at[history->at[b].shard].pool;
    if (!same_pool || end_of_shard(history, b) - b != count)
        return false;
    for (unsigned i = 0; i < count; i++)
        if (!reads_the_same(history, &history->at[a + i], &history->at[b + i]))
            return false;
    return true;
}

static void print_shard(const struct history *history, unsigned first)
{
    char time_text[TIME_TEXT_BYTES];
    const unsigned end = end_of_shard(history, first);
    for (unsigned i = first; i < end; i++) {
        const struct config *config = &history->at[i];
        if (i > first && config->index > history->at[i - 1].index + 1)
            puts("  ... not recorded on this machine");
        printf("  %-7s  %-20s  ", config_state(history, config), print_time(config->time_ns, time_text));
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

static void print_history(const struct history *history)
{
    unsigned next;
    for (unsigned i = 0; i < history->count; i = next) {
        unsigned last = i;
        for (next = end_of_shard(history, i); next < history->count; next = end_of_shard(history, next)) {
            if (history->at[next].shard != history->at[last].shard + 1 || !shards_read_the_same(history, i, next))
                break;
            last = next;
        }
        const struct config *first = &history->at[i];
        printf("pool %s, shard%s %" PRIu32, history->shards->at[first->shard].pool->name, last > i ? "s" : "",
               first->shard);
        if (last > i)
            printf("..%" PRIu32, history->at[last].shard);
        putchar('\n');
        print_shard(history, i);
    }
}

static void print_history_json(const struct history *history)
{
    fputs("{\"v\":1,\"configs\":[", stdout);
    for (unsigned i = 0; i < history->count; i++) {
        const struct config *config = &history->at[i];
        printf("%s{\"shard\":%" PRIu32 ",\"pool\":\"%s\",\"state\":\"%s\",\"config\":", i > 0 ? "," : "", config->shard,
               history->shards->at[config->shard].pool->name, config_state(history, config));
        print_config_json(stdout, config);
        putchar('}');
    }
    puts("]}");
}

static enum exit_code run_history(struct call *call)
{
    struct admin *admin = call->own;
    enum exit_code code;
    struct shards shards;
    if (!call_parse(call, NULL, &code))
        return code;
    if (admin->call->word_count > 0)
        admin->pool_name = admin->call->words[0];
    if (!admin_open(admin, &code))
        return code;
    if (shards_look(admin, &shards, &code) && shards_are_permitted(admin, &shards, &code)) {
        kept_configs_add(admin, &shards);
        struct history history = {.shards = &shards};
        collect(admin, &history);
        if (admin->call->flags.json)
            print_history_json(&history);
        else
            print_history(&history);
        code = shards.unknown_count > 0 ? EXIT_CODE_UNAVAILABLE : EXIT_CODE_OK;
        if (shards.unknown_count > 0)
            call_say(admin->call, "%u shard%s without a quorum: the current configuration is unknown there",
                     shards.unknown_count, shards.unknown_count == 1 ? "" : "s");
        if (history.is_cut)
            call_say(admin->call, "more than %d configurations, so some are not shown; name a pool", HISTORY_COUNT_MAX);
        free(history.at);
    }
    shards_fini(&shards);
    admin_close(admin);
    return code;
}

const struct command command_history = {
    .name = "history",
    .synopsis = "history [FLAG...] [POOL]",
    .summary = "list past configurations: who changed them, when and why",
    .text =
        "List the configurations of each shard. Hosts store the first one, the current one and its successor; others\n"
        "are listed if areg-reconfig has seen them on this machine.",
    .examples = "  areg-reconfig history\n"
                "  areg-reconfig history meta --json\n",
    .word_count_min = 0,
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_history,
};
