#include "reconfig/cli/console.h"

#include "client/lib/handle.h"
#include "core/base/time_units.h"
#include "net/socket/keyring.h"
#include "reconfig/cli/plan_cache.h"
#include "reconfig/cli/print/estimate_print.h"
#include "reconfig/cli/print/pending_print.h"
#include "reconfig/cli/print/preview_print.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/print/proposal_print.h"
#include "reconfig/cli/print/report_print.h"
#include "reconfig/cli/progress_display.h"
#include "reconfig/cli/signals.h"

/* A process has one terminal, and one set of signals. */
static struct progress_display display;
static int held_signal_fd;

/* ---------------------------------------------------------------- the connection */

static void note_own_key(struct admin *admin)
{
    struct key_pair own;
    keyring_own(admin->client->keyring, &own);
    admin->own_key = own.public;
    key_pair_wipe(&own);
}

static enum exit_code open_handle(struct admin *admin)
{
    const struct call *call = admin->call;
    enum exit_code code = EXIT_CODE_OK;
    if (!admin->client && !call_open(call, &admin->client, &code))
        return code;
    admin->takes_one_report = call->flags.json;
    admin->inquiry->port = &admin->client->port;
    if (admin->client->port.is_secure)
        note_own_key(admin);
    admin->inquiry->timeout_ns = call->flags.timeout_ms * MS;
    if (call->command->timeout_ms > TIMEOUT_MS_QUICK)
        admin->inquiry->answer_ns_max = TIMEOUT_MS_QUICK * MS;
    return EXIT_CODE_OK;
}

static enum exit_code fail_unreached(const struct admin *admin)
{
    const enum areg_error error = handle_no_cluster(admin->client);
    return call_fail_error(admin->call, error, "%s: %s",
                           error == AREG_EACCES ? "access denied" : "the cluster cannot be reached",
                           areg_detail(admin->client));
}

/* ---------------------------------------------------------------- messages and results */

/* The message goes only to stderr, because the command that runs still prints its own result. */
static void warn_for_other_command(const struct admin *admin, const char *text)
{
    struct call call = *admin->call;
    call.command = &(struct command){.name = admin->checks_for};
    call_warn(&call, "%s", text);
}

static void tell(const struct admin *admin, enum tone tone, enum exit_code code, const char *text)
{
    switch (tone) {
    case TONE_RESULT:
        if (!admin->call->flags.json)
            puts(text);
        fflush(stdout);
        break;
    case TONE_NOTE:
        call_say(admin->call, "%s", text);
        break;
    case TONE_WARNING:
        call_warn(admin->call, "%s", text);
        break;
    case TONE_FAILURE:
        if (admin->checks_for)
            warn_for_other_command(admin, text);
        else
            call_fail(admin->call, code, "%s", text);
        break;
    case TONE_USAGE:
        call_fail_usage(admin->call, "%s", text);
        break;
    }
}

static void tell_outdated(const struct admin *admin, const char *plan_id, uint32_t planned_index,
                          const struct config *present)
{
    char code[CODE_TEXT_BYTES];
    char time[TIME_TEXT_BYTES];
    call_fail(admin->call, EXIT_CODE_CONFLICT,
              "%s is outdated: it was made for c%u of shard %u, which has c%u now (%s, %u members, by %s at %s); "
              "make a new plan",
              plan_id, planned_index, present->shard, present->index, code_print(present->code, code),
              present->member_count, present->author[0] ? present->author : "unknown",
              print_time(present->time_ns, time));
}

static void suggest_pool(const struct admin *admin, const char *name)
{
    admin->call->hint->values[HINT_POOL] = name;
}

static bool is_talkative(const struct admin *admin)
{
    return !admin->call->flags.quiet && !admin->call->flags.json;
}

static void show_preview(const struct admin *admin, const struct preview *preview)
{
    if (admin->call->flags.json)
        preview_print_json(admin, preview);
    else
        preview_print(admin, preview);
}

static void show_proposal(const struct admin *admin, const struct shards *shards, const struct proposal *proposal)
{
    if (is_talkative(admin))
        proposal_print(shards, proposal, stderr);
}

static void show_estimate(const struct admin *admin, const struct change_estimate *estimate)
{
    if (is_talkative(admin))
        change_estimate_print(estimate, admin->call, stderr);
}

static void show_event(const struct admin *admin, const struct shard *shard, const char *event,
                       const struct config *config)
{
    progress_display_hide(&display);
    if (!admin->call->flags.json)
        event_print(shard, event, config);
    fflush(stdout);
}

static void show_transfer(const struct admin *admin, const struct shard *shard, const struct workers *workers)
{
    if (!admin->call->flags.json)
        pending_print_transfer(shard, workers);
    fflush(stdout);
}

static void show_deleting(const struct admin *admin, const struct lost_keys *lost, const struct map *map)
{
    if (!admin->call->flags.json)
        lost_keys_print(stdout, lost, "deleting", map);
    fflush(stdout);
}

static void show_pool(const struct admin *admin, const struct pool_result *result)
{
    if (!admin->call->flags.json)
        pool_result_print(result);
    fflush(stdout);
}

static void show_report(const struct admin *admin, const struct report *report)
{
    if (admin->call->flags.json)
        report_print_json(report, admin->call);
    else
        report_print(report, admin->inquiry->map);
    fflush(stdout);
}

/* ---------------------------------------------------------------- progress and signals */

static void hold_signals(void)
{
    held_signal_fd = signals_open();
}

static void release_signals(void)
{
    signals_close(held_signal_fd);
}

static void open_progress(const struct admin *admin, double register_count)
{
    hold_signals();
    progress_display_init(&display, admin->call, register_count);
}

static bool show_progress(const struct admin *admin, const struct runs *runs)
{
    (void)admin;
    progress_display_show(&display, runs);
    return !signals_take(held_signal_fd);
}

static bool show_scrubbing(const struct admin *admin, const struct scrubbing *scrubbing)
{
    (void)admin;
    progress_display_show_scrubbing(&display, scrubbing);
    return !signals_take(held_signal_fd);
}

static void close_progress(const struct admin *admin)
{
    (void)admin;
    progress_display_hide(&display);
    release_signals();
}

const struct console terminal_console = {
    .connect = open_handle,
    .fail_unreached = fail_unreached,
    .name_author = admin_name_author,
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
    .explain_signals = signals_exit_with,
    .hold_signals = hold_signals,
    .release_signals = release_signals,
    .cache_plan = cached_plan_write,
    .cache_configs = plan_cache_add_configs,
    .each_cached_config = plan_cache_each_config,
};
