/* areg-reconfig progress, pause, throttle and resume: the commands for pending changes. */
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/map_progress.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/pending.h"
#include "reconfig/run/resume.h"

#include <inttypes.h>

static unsigned count_bits(uint32_t bits)
{
    return voters_count((struct voters){bits});
}

typedef enum exit_code pending_fn(struct admin *admin, struct shards *shards, const struct pace *pace);

static enum exit_code with_shards(struct admin *admin, pending_fn *run, const struct pace *pace)
{
    struct cluster_view view;
    enum exit_code code = pending_look(admin, &view);
    if (!code)
        code = run(admin, &view.shards, pace);
    view_drop(&view);
    return code;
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
        if (pending_is_in(shard) && workers_ask(admin, shard, &workers) == AREG_OK)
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
    const enum exit_code code = pending_check_unknown(admin, shards);
    if (admin->call->flags.json)
        return show_progress_json(admin, shards) ? code : EXIT_CODE_ERROR;
    unsigned printed_count = 0;
    const bool shows_shards = !has_map || admin->call->flags.verbose;
    for (const struct shard *shard = shards->at; shows_shards && shard < shards->at + shards->count; shard++) {
        struct workers workers;
        if (!pending_is_in(shard) || workers_ask(admin, shard, &workers) != AREG_OK)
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

static void print_pace_json(unsigned pending_count, enum exit_code code)
{
    struct json_writer json = json_begin_document(stdout);
    json_uint(&json, "shards", pending_count);
    json_bool(&json, "ok", code == EXIT_CODE_OK);
    json_end_document(&json);
}

static enum exit_code change_pace(struct admin *admin, struct shards *shards, const struct pace *pace)
{
    struct pace_result result;
    const enum exit_code code = pending_change_pace(admin, shards, pace, &result);
    if (!result.is_tried)
        return code;
    const bool has_map = result.has_map;
    if (admin->call->flags.json)
        print_pace_json(result.shard_count, code);
    else if (code == EXIT_CODE_OK && result.shard_count == 0 && !has_map)
        puts("nothing is pending");
    else if (code == EXIT_CODE_OK)
        printf("%s: %u shard%s%s\n", pace->is_paused ? "paused" : "throttled", result.shard_count,
               result.shard_count == 1 ? "" : "s", result.is_in_map ? ", and later changes" : "");
    if (code == EXIT_CODE_OK && result.shard_count == 0 && !has_map)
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
    return code ? code : resume_run(call->own, pace);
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
