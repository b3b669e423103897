#include "reconfig/run/console.h"

#include "reconfig/run/admin.h"

#include <stdio.h>

static enum exit_code connect_nothing(struct admin *admin)
{
    (void)admin;
    return EXIT_CODE_OK;
}

static enum exit_code fail_unreached(const struct admin *admin)
{
    return admin_fail_with(admin, EXIT_CODE_UNAVAILABLE, "the cluster cannot be reached");
}

static void name_author(char author[HOST_ID_BYTES_MAX + 1])
{
    snprintf(author, HOST_ID_BYTES_MAX + 1, "admin");
}

static void tell(const struct admin *admin, enum tone tone, enum exit_code code, const char *text)
{
    (void)admin;
    (void)tone;
    (void)code;
    (void)text;
}

static void tell_outdated(const struct admin *admin, const char *plan_id, uint32_t planned_index,
                          const struct config *present)
{
    (void)admin;
    (void)plan_id;
    (void)planned_index;
    (void)present;
}

static void suggest_pool(const struct admin *admin, const char *name)
{
    (void)admin;
    (void)name;
}

static void show_preview(const struct admin *admin, const struct preview *preview)
{
    (void)admin;
    (void)preview;
}

static void show_proposal(const struct admin *admin, const struct shards *shards, const struct proposal *proposal)
{
    (void)admin;
    (void)shards;
    (void)proposal;
}

static void show_estimate(const struct admin *admin, const struct change_estimate *estimate)
{
    (void)admin;
    (void)estimate;
}

static void show_event(const struct admin *admin, const struct shard *shard, const char *event,
                       const struct config *config)
{
    (void)admin;
    (void)shard;
    (void)event;
    (void)config;
}

static void show_transfer(const struct admin *admin, const struct shard *shard, const struct workers *workers)
{
    (void)admin;
    (void)shard;
    (void)workers;
}

static void show_deleting(const struct admin *admin, const struct lost_keys *lost, const struct map *map)
{
    (void)admin;
    (void)lost;
    (void)map;
}

static void show_pool(const struct admin *admin, const struct pool_result *result)
{
    (void)admin;
    (void)result;
}

static void show_report(const struct admin *admin, const struct report *report)
{
    (void)admin;
    (void)report;
}

static void open_progress(const struct admin *admin, double register_count)
{
    (void)admin;
    (void)register_count;
}

static bool show_progress(const struct admin *admin, const struct runs *runs)
{
    (void)admin;
    (void)runs;
    return true;
}

static bool show_scrubbing(const struct admin *admin, const struct scrubbing *scrubbing)
{
    (void)admin;
    (void)scrubbing;
    return true;
}

static void close_progress(const struct admin *admin)
{
    (void)admin;
}

static void explain_signals(const char *text)
{
    (void)text;
}

static void leave_signals(void)
{
}

static enum areg_error cache_plan(const struct admin *admin, const struct cached_plan *plan,
                                  char why[CONSOLE_WHY_BYTES])
{
    (void)admin;
    (void)plan;
    snprintf(why, CONSOLE_WHY_BYTES, "there is no cache");
    return AREG_EIO;
}

static void cache_configs(const struct admin *admin, const struct shards *shards)
{
    (void)admin;
    (void)shards;
}

static void each_cached_config(const struct admin *admin, cached_config_fn *each, void *arg)
{
    (void)admin;
    (void)each;
    (void)arg;
}

const struct console silent_console = {
    .connect = connect_nothing,
    .fail_unreached = fail_unreached,
    .name_author = name_author,
    .tell = tell,
    .tell_outdated = tell_outdated,
    .suggest_pool = suggest_pool,
    .show_preview = show_preview,
    .show_proposal = show_proposal,
    .show_estimate = show_estimate,
    .show_event = show_event,
    .show_transfer = show_transfer,
    .show_deleting = show_deleting,
    .show_pool = show_pool,
    .show_report = show_report,
    .open_progress = open_progress,
    .show_progress = show_progress,
    .show_scrubbing = show_scrubbing,
    .close_progress = close_progress,
    .explain_signals = explain_signals,
    .hold_signals = leave_signals,
    .release_signals = leave_signals,
    .cache_plan = cache_plan,
    .cache_configs = cache_configs,
    .each_cached_config = each_cached_config,
};
