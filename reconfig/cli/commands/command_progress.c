/* areg-reconfig progress, pause, throttle and resume: the commands for pending changes. */
#include "client/health/findings.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/checks.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/founding.h"
#include "reconfig/cli/kept.h"
#include "reconfig/cli/map_access.h"
#include "reconfig/cli/map_progress.h"
#include "reconfig/cli/overflow.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/verdict.h"
#include "reconfig/cli/watch.h"
#include "reconfig/cli/workers.h"
#include "reconfig/run/rescue_advice.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static unsigned count_bits(uint32_t bits)
{
    return voters_count((struct voters){bits});
}

typedef enum exit_code pending_fn(struct admin *admin, struct shards *shards, const struct pace *pace);

/* Read all configurations, and run the rest of a command. Only admins may talk to workers. */
static enum exit_code with_shards(struct admin *admin, pending_fn *run, const struct pace *pace)
{
    struct cluster_view view = {0};
    enum exit_code code = admin_look(admin, &view.shards);
    if (!code)
        code = shards_check_admin(admin, &view.shards);
    if (!code && view.shards.unknown_count > 0) /* Without a quorum, only single members show a pending change. */
        code = admin_fail(admin, view_ask(admin->inquiry, VIEW_MEMBERS, &view));
    if (!code)
        code = run(admin, &view.shards, pace);
    view_drop(&view);
    return code;
}

/* Report the first shard whose configuration could not be read: it may have a pending change. */
static enum exit_code check_unknown(const struct admin *admin, const struct shards *shards)
{
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        if (!shard->is_selected || !shard->error)
            continue;
        call_warn(admin->call, "%s: %s%s%s; for the next step, run: areg-reconfig status", shard_name(shard).text,
                  areg_strerror(shard->error), shard->detail[0] ? ": " : "", shard->detail);
        return exit_code_of(shard->error);
    }
    return EXIT_CODE_OK;
}

static bool is_pending(const struct shard *shard)
{
    return shard->is_selected && shard->has_current && shard->has_pending;
}

static unsigned count_pending(const struct shards *shards)
{
    unsigned count = 0;
    for (unsigned i = 0; i < shards->count; i++)
        count += is_pending(&shards->at[i]);
    return count;
}

/* ---------------------------------------------------------------- progress */

static void print_pace(const struct transfer_progress *progress)
{
    char rate[UNITS_TEXT_BYTES];
    if (progress->is_paused)
        fputs(", paused", stdout);
    if (progress->bytes_per_s > 0)
        printf(", at most %s/s", units_print_bytes(progress->bytes_per_s, rate));
}

static void print_progress(const struct shard *shard, const struct workers *workers)
{
    char bytes[UNITS_TEXT_BYTES];
    printf("%s: ", shard_name(shard).text);
    print_config(stdout, &shard->current);
    fputs(" -> ", stdout);
    print_config(stdout, &shard->pending);
    printf("\n  %u of %d slices, %" PRIu64 " registers, %s over the network\n", count_bits(workers->sum.parts_moved),
           TRANSFER_PART_COUNT, workers->sum.register_count, units_print_bytes(workers->sum.bytes, bytes));
    for (unsigned i = 0; i < workers->count; i++) {
        const struct host_asked *host = &workers->hosts[i];
        const struct transfer_progress *progress = &host->transfer;
        printf("  %s: ", host->id.text);
        if (host->denial) {
            printf("denied: %s\n", denial_sentence(host->denial));
            continue;
        }
        if (!worker_has_told(host)) {
            puts(host->is_up ? "up, but reports no progress" : "down");
            continue;
        }
        printf("%u of its %u slices, %" PRIu64 " registers, %s", count_bits(progress->parts_moved),
               count_bits(progress->parts_given), progress->register_count, units_print_bytes(progress->bytes, bytes));
        print_pace(progress);
        if (progress->stuck_count > 0)
            printf(", %" PRIu32 " register%s cannot be moved: see its log", progress->stuck_count,
                   progress->stuck_count == 1 ? "" : "s");
        putchar('\n');
    }
}

static void print_worker_json(struct json_writer *json, const struct host_asked *host)
{
    json_begin_object(json, NULL);
    json_string(json, "id", host->id.text);
    json_bool(json, "up", host->is_up);
    if (worker_has_told(host)) {
        json_uint(json, "slices_given", count_bits(host->transfer.parts_given));
        json_uint(json, "slices_moved", count_bits(host->transfer.parts_moved));
        json_uint(json, "registers", host->transfer.register_count);
        json_uint(json, "bytes", host->transfer.bytes);
        json_bool(json, "paused", host->transfer.is_paused);
        json_uint(json, "bytes_per_s", host->transfer.bytes_per_s);
        json_uint(json, "stuck", host->transfer.stuck_count);
    }
    json_end_object(json);
}

static void print_progress_json(struct json_writer *json, const struct shard *shard, const struct workers *workers)
{
    json_begin_object(json, NULL);
    json_uint(json, "shard", shard->shard);
    json_string(json, "pool", shard->pool->name);
    print_config_json(json, "config", &shard->current);
    print_config_json(json, "pending", &shard->pending);
    json_uint(json, "slices", TRANSFER_PART_COUNT);
    json_uint(json, "slices_moved", count_bits(workers->sum.parts_moved));
    json_uint(json, "registers", workers->sum.register_count);
    json_uint(json, "bytes", workers->sum.bytes);
    json_bool(json, "paused", workers->sum.is_paused);
    json_begin_array(json, "workers");
    for (unsigned i = 0; i < workers->count; i++)
        print_worker_json(json, &workers->hosts[i]);
    json_end_array(json);
    json_end_object(json);
}

/* Returns whether the map's progress could be found, if there is a map. */
static bool show_progress_json(struct admin *admin, struct shards *shards)
{
    const bool has_map = admin_has_map(admin);
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "pending");
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct workers workers;
        if (is_pending(shard) && workers_ask(admin, shard, &workers) == AREG_OK)
            print_progress_json(&json, shard, &workers);
    }
    json_end_array(&json);
    const bool is_whole = !has_map || map_progress_print(admin, shards, &json) == EXIT_CODE_OK;
    json_end_document(&json);
    return is_whole;
}

static enum exit_code show_progress(struct admin *admin, struct shards *shards, const struct pace *pace)
{
    (void)pace;
    const bool has_map = admin_has_map(admin);
    const enum exit_code code = check_unknown(admin, shards);
    if (admin->call->flags.json)
        return show_progress_json(admin, shards) ? code : EXIT_CODE_ERROR;
    unsigned printed_count = 0;
    const bool shows_shards = !has_map || admin->call->flags.verbose;
    for (const struct shard *shard = shards->at; shows_shards && shard < shards->at + shards->count; shard++) {
        struct workers workers;
        if (!is_pending(shard) || workers_ask(admin, shard, &workers) != AREG_OK)
            continue;
        print_progress(shard, &workers);
        printed_count++;
    }
    if (has_map)
        return map_progress_print(admin, shards, NULL) ? EXIT_CODE_ERROR : code;
    if (printed_count == 0 && code == EXIT_CODE_OK)
        puts("nothing is pending");
    return code;
}

static enum exit_code run_progress(struct call *call)
{
    enum exit_code code;
    return call_parse(call, NULL, &code) ? with_shards(call->own, show_progress, NULL) : code;
}

const struct command command_progress = {
    .name = "progress",
    .synopsis = "progress [FLAG...]",
    .summary = "show the progress of pending changes",
    .text =
        "Show what each host has moved for a pending change: slices of the registers (32 in all), registers, and\n"
        "bytes over the network. With a map, show one line for each pool, and what holds it up; --verbose adds the\n"
        "shards that move now.",
    .examples = "  areg-reconfig progress\n"
                "  areg-reconfig progress --pool default --json\n",
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_progress,
};

/* ---------------------------------------------------------------- pause, throttle */

/* Hosts that do not answer are reported, because they keep their old transfer settings when they return. */
static enum exit_code set_pace(const struct admin *admin, const struct shards *shards, const struct pace *pace)
{
    enum exit_code code = EXIT_CODE_OK;
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        struct workers workers;
        char silent[512];
        if (!is_pending(shard))
            continue;
        const enum areg_error error = workers_set_pace(admin, shard, pace, &workers);
        if (!error)
            continue;
        workers_list_silent(&workers, silent, sizeof silent);
        call_warn(admin->call, "%s: %s: %s", shard_name(shard).text,
                  error == AREG_EUNAVAIL ? "no answer, transfer settings unchanged" : areg_strerror(error), silent);
        code = exit_code_of(error);
    }
    return code;
}

/* The rebalancer leaves the workers of a rescue alone. A rescue passes their pace on to the shards that follow. */
static enum exit_code set_pace_of_rescue(const struct admin *admin, const struct shards *shards,
                                         const struct pace *pace)
{
    enum exit_code code = EXIT_CODE_OK;
    for (struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard_has_unfinished_rescue(shard, NULL)) {
            const enum exit_code shard_code = set_pace(admin, &(struct shards){.count = 1, .at = shard}, pace);
            code = code ? code : shard_code;
        }
    return code;
}

static bool has_pending_rescue(const struct shards *shards)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->is_selected && shard_has_unfinished_rescue(shard, NULL))
            return true;
    return false;
}

static void print_pace_json(unsigned pending_count, enum exit_code code)
{
    struct json_writer json = json_begin_document(stdout);
    json_uint(&json, "shards", pending_count);
    json_bool(&json, "ok", code == EXIT_CODE_OK);
    json_end_document(&json);
}

static enum exit_code change_pace(struct admin *admin, struct shards *shards, const struct pace *pace)
{
    const bool has_map = admin_has_map(admin);
    if (has_map && admin->pool_name)
        return call_fail_usage(admin->call, "with a map, this command is for all pools: leave out --pool");
    /* Shards that wait for a running rescue have no quorum, and the map's own may be among them. */
    const struct shard *own = shards_find(shards, MAP_SHARD);
    const bool is_rescue = has_pending_rescue(shards);
    const bool edits_map = has_map && !(is_rescue && own && own->error);
    enum exit_code code = edits_map   ? map_set_pace(admin, *pace)
                          : is_rescue ? EXIT_CODE_OK
                                      : check_unknown(admin, shards);
    if (has_map && code)
        return code;
    const unsigned pending_count = count_pending(shards);
    const enum exit_code pace_code = (has_map ? set_pace_of_rescue : set_pace)(admin, shards, pace);
    code = code ? code : pace_code;
    if (admin->call->flags.json)
        print_pace_json(pending_count, code);
    else if (code == EXIT_CODE_OK && pending_count == 0 && !has_map)
        puts("nothing is pending");
    else if (code == EXIT_CODE_OK)
        printf("%s: %u shard%s%s\n", pace->is_paused ? "paused" : "throttled", pending_count,
               pending_count == 1 ? "" : "s", edits_map ? ", and later changes" : "");
    if (code == EXIT_CODE_OK && pending_count == 0 && !has_map)
        call_say(admin->call, "without a map, this command has no effect on later changes");
    char rate[UNITS_TEXT_BYTES];
    if (code == EXIT_CODE_OK && has_map && pace->bytes_per_s > 0)
        call_say(admin->call, "each host now transfers at most %s/s", units_print_bytes(pace->bytes_per_s, rate));
    return code;
}

static enum exit_code run_pause(struct call *call)
{
    const struct pace pace = {.sets_paused = true, .is_paused = true};
    enum exit_code code;
    return call_parse(call, NULL, &code) ? with_shards(call->own, change_pace, &pace) : code;
}

const struct command command_pause = {
    .name = "pause",
    .synopsis = "pause [FLAG...]",
    .summary = "pause the transfers of pending changes",
    .text =
        "Pause the transfers of pending changes until areg-reconfig resume. Hosts that restart stay paused. Clients\n"
        "go on reading and writing, and use both configurations meanwhile. With a map, the pause is for all pools,\n"
        "and also holds back later changes, so that several of them move the data only once.\n\n"
        "Exit code: 0, or 4 if some hosts did not answer: they are named, and not paused.",
    .examples = "  areg-reconfig pause\n",
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_pause,
};

static enum exit_code run_throttle(struct call *call)
{
    enum exit_code code;
    struct pace pace = {.sets_rate = true};
    if (!call_parse(call, NULL, &code))
        return code;
    code = admin_parse_rate(call->own, "throttle", call->words[0], &pace.bytes_per_s);
    return code ? code : with_shards(call->own, change_pace, &pace);
}

const struct command command_throttle = {
    .name = "throttle",
    .synopsis = "throttle [FLAG...] RATE",
    .summary = "limit the transfer rate of pending changes",
    .text =
        "Limit the transfer rate of each host in pending changes, for example \"20 MiB/s\"; none removes the limit.\n"
        "With a map, the limit is for all pools, and stays for later changes.",
    .examples = "  areg-reconfig throttle \"20 MiB/s\"\n"
                "  areg-reconfig throttle none\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_throttle,
};

/* ---------------------------------------------------------------- resume */

/* Hand the history to the new members. Returns an estimate of the registers in all shards with a pending change. */
static double prepare(struct admin *admin, const struct shards *shards)
{
    struct host_asked *hosts;
    unsigned host_count;
    const struct config *next[MAP_SHARD_COUNT_MAX + 1];
    unsigned next_count = 0;
    double sum = 0;
    if (shards_ask_hosts(admin->inquiry, shards, inquiry_answer_ns(admin->inquiry), &hosts, &host_count) != AREG_OK)
        return 0;
    for (unsigned i = 0; i < shards->count; i++) {
        if (!is_pending(&shards->at[i]))
            continue;
        sum += shard_share(&shards->at[i], hosts, host_count).register_count;
        next[next_count++] = &shards->at[i].pending;
    }
    past_hand_over(admin, shards, next, next_count, hosts, host_count);
    hosts_free(hosts, host_count);
    return sum;
}

enum exit_code resume_pending(struct admin *admin, struct shards *shards)
{
    struct runs runs;
    enum exit_code code = runs_init(&runs, admin, shards->count);
    if (code)
        return code;
    for (unsigned i = 0; i < shards->count; i++)
        if (is_pending(&shards->at[i]))
            runs_add(&runs, &shards->at[i], NULL);
    runs.completes_all = true;
    code = watch_runs(shards, &runs, NULL, prepare(admin, shards));
    runs_fini(&runs);
    return code;
}

/* A shard without a pending change may still have a proposal from an admin that crashed, known only to the acceptors.
 * Complete that proposal, or make sure that it can never be decided. */
static enum exit_code settle(struct admin *admin, struct shards *shards, unsigned *changed_count)
{
    struct runs runs;
    enum exit_code code = runs_init(&runs, admin, shards->count);
    if (code)
        return code;
    for (unsigned i = 0; i < shards->count; i++)
        if (shards->at[i].is_selected && !shards->at[i].error && !shards->at[i].has_pending)
            runs_add(&runs, &shards->at[i], NULL);
    runs_run(&runs);
    const bool has_met_map = runs_have_met_map(&runs);
    if (has_met_map)
        code = founding_complete(admin);
    for (unsigned i = 0; i < runs.count && !has_met_map; i++) {
        const struct shard *shard = runs.at[i].shard;
        if (runs.at[i].error && !shard->has_pending) {
            watch_say_failure(admin, &runs.at[i]);
            code = code ? code : verdict_of(&runs.at[i]).code;
        }
        if (shard->current.index == runs.at[i].before.index)
            continue;
        ++*changed_count;
        if (!admin->call->flags.json)
            watch_tell_event(shard, "finalized", &shard->current);
    }
    kept_configs_add(admin, shards);
    runs_fini(&runs);
    return code;
}

static enum exit_code resume(struct admin *admin, struct shards *shards, const struct pace *pace)
{
    const struct shard *own = shards_find(shards, MAP_SHARD);
    if (admin_has_map(admin) && set_pace_of_rescue(admin, shards, pace) == EXIT_CODE_DENIED)
        return EXIT_CODE_DENIED; /* Hosts that are down were reported, and the others do their work. */
    if (own && own->error && has_pending_rescue(shards))
        return call_fail(admin->call, EXIT_CODE_UNKNOWN_OUTCOME, UNFINISHED_RESCUE_ADVICE);
    if (admin_has_map(admin))
        return map_resume(admin, shards, *pace);
    enum exit_code code = check_unknown(admin, shards);
    unsigned settled_count = 0;
    kept_configs_add(admin, shards);
    const enum exit_code settle_code = settle(admin, shards, &settled_count);
    if (!settle_code && admin_has_map(admin))
        return map_resume(admin, shards, *pace);
    code = code ? code : settle_code;
    if (count_pending(shards) > 0) {
        (void)set_pace(admin, shards, pace); /* hosts that are down are reported, and others do their work */
        const enum exit_code finish_code = resume_pending(admin, shards);
        return finish_code ? finish_code : code;
    }
    if (admin->call->flags.json)
        watch_print_no_results_json();
    else if (code == EXIT_CODE_OK && settled_count == 0)
        puts("nothing is pending");
    fflush(stdout);
    return code ? code : overflow_check(shards, &(struct runs){.admin = admin, .completes_all = true});
}

static enum exit_code run_resume(struct call *call)
{
    const char *rate = NULL;
    const struct flag flags[] = {{"rate", 0, FLAG_TEXT, &rate, "RATE",
                                  "limit each host's transfer rate, as in \"20 MiB/s\" (default: unchanged)", 0, 0},
                                 {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    struct pace pace = {.sets_paused = true, .sets_rate = rate != NULL};
    code = admin_parse_rate(call->own, "--rate", rate, &pace.bytes_per_s);
    return code ? code : with_shards(call->own, resume, &pace);
}

const struct command command_resume = {
    .name = "resume",
    .synopsis = "resume [FLAG...]",
    .summary = "complete pending changes",
    .text = "Complete all pending changes, including those of other admins. Paused transfers continue. An "
            "interrupted proposal is completed or canceled.\n"
            "With a map, hosts do this by themselves: the command ends a pause, and waits for them.\n\n"
            "Exit code: 0 finalized, or nothing was pending; 6 interrupted (the change is still pending), or the "
            "outcome is unknown;\n10 to 12 finalized, but a host has found no room (as for status).",
    .examples = "  areg-reconfig resume\n"
                "  areg-reconfig resume --pool default --rate none\n",
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_resume,
};
