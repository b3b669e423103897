#include "reconfig/cli/watch.h"

#include "client/health/lost.h"
#include "core/cli/table.h"
#include "core/key.h"
#include "core/os/clock.h"
#include "core/text/append.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/kept.h"
#include "reconfig/cli/overflow.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/signals.h"
#include "reconfig/cli/verdict.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LINE_NS UINT64_C(1000000000)
/* At first, empty shards end at once, and workers report their earlier work. Neither shows the speed. */
#define WARM_UP_NS UINT64_C(1000000000)
enum { BAR_COLUMNS = 24 };

/* ---------------------------------------------------------------- progress */

struct sum {
    unsigned ended_count;
    uint64_t register_count;
    uint64_t bytes;
    uint64_t stuck_count;
    const struct run *slowest; /* the active run that is at the earliest step */
};

static struct sum sum_up(const struct runs *runs)
{
    struct sum sum = {0};
    for (unsigned i = 0; i < runs->count; i++) {
        const struct run *run = &runs->at[i];
        sum.register_count += run->progress.register_count;
        sum.bytes += run->progress.bytes;
        sum.stuck_count += run->state == RUN_UNDER_WAY ? run->progress.stuck_count : 0;
        sum.ended_count += run->state == RUN_ENDED;
        if (run->state == RUN_UNDER_WAY && (!sum.slowest || run->progress.step < sum.slowest->progress.step))
            sum.slowest = run;
    }
    return sum;
}

static const char *step_text(enum reconfigure_step step)
{
    static const char *const texts[] = {
        [RECONFIGURE_LOOKING] = "finding the current configuration",
        [RECONFIGURE_GREETING] = "connecting to the hosts",
        [RECONFIGURE_JOINING] = "waiting for the hosts to join",
        [RECONFIGURE_PROPOSING] = "proposing",
        [RECONFIGURE_INSTALLING] = "installing the decision",
        [RECONFIGURE_TRANSFERRING] = "moving registers",
        [RECONFIGURE_FINALIZING] = "finalizing",
    };
    return texts[step];
}

static struct work_done work_done_of(const struct sum *sum, uint64_t now_ns)
{
    return (struct work_done){now_ns, sum->ended_count, sum->register_count, sum->bytes};
}

/* The base follows the work until the warm-up is over. Another rate limit begins a new one. */
static void move_base(struct watch *watch, const struct runs *runs, struct work_done done)
{
    if (runs->bytes_per_s != watch->bytes_per_s)
        watch->begun_ns = done.time_ns;
    watch->bytes_per_s = runs->bytes_per_s;
    if (watch->base.time_ns < watch->begun_ns + WARM_UP_NS || done.bytes < watch->base.bytes)
        watch->base = done;
}

/* "1234 of about 5000 registers, 1.2 GiB, 30 MiB/s, 2 m left". */
static void describe(const struct watch *watch, const struct runs *runs, const struct sum *sum, char *to,
                     size_t room_bytes)
{
    const struct work_done done = work_done_of(sum, watch->told_ns);
    const double seconds = (double)(done.time_ns - watch->base.time_ns) / 1e9;
    const bool has_speed = seconds >= 1;
    const uint64_t left_s = time_left_s(watch->base, done, (struct work_total){runs->count, watch->register_count});
    char text[UNITS_TEXT_BYTES];
    snprintf(to, room_bytes, "%" PRIu64, sum->register_count);
    if (watch->register_count >= 1 && watch->register_count + 1 > (double)sum->register_count)
        text_append(to, room_bytes, " of about %.0f", watch->register_count);
    text_append(to, room_bytes, " registers, %s", units_print_bytes(sum->bytes, text));
    if (has_speed)
        text_append(to, room_bytes, ", %s/s",
                    units_print_bytes((uint64_t)((double)(done.bytes - watch->base.bytes) / seconds), text));
    if (sum->stuck_count > 0)
        text_append(to, room_bytes, "; %" PRIu64 " cannot be moved: see areg-reconfig progress", sum->stuck_count);
    else if (has_speed && left_s > 0)
        text_append(to, room_bytes, ", about %s left", units_print_duration(left_s * UINT64_C(1000000000), text));
}

static void hide_bar(struct watch *watch)
{
    if (watch->is_bar_shown)
        fputs("\r\033[K", stderr);
    watch->is_bar_shown = false;
}

static void tell_progress(struct watch *watch, const struct runs *runs)
{
    const uint64_t now_ns = clock_now_ns();
    const struct sum sum = sum_up(runs);
    move_base(watch, runs, work_done_of(&sum, now_ns));
    if (watch->admin->call->flags.quiet || !sum.slowest || (!watch->has_bar && now_ns < watch->told_ns + LINE_NS))
        return;
    watch->told_ns = now_ns;
    /* Small shards finish before they report any progress, so finished shards count, too. */
    const double moved = watch->register_count >= 1 ? (double)sum.register_count / watch->register_count : 0;
    const double ended = (double)sum.ended_count / runs->count;
    const double most = moved > ended ? moved : ended;
    const double share = most < 0.99 ? most : 0.99;
    char text[256];
    describe(watch, runs, &sum, text, sizeof text);
    char shards[64] = "";
    if (runs->count > 1)
        snprintf(shards, sizeof shards, "%u of %u shards, ", sum.ended_count, runs->count);
    if (!watch->has_bar) {
        call_say(watch->admin->call, "%s: %s%s", step_text(sum.slowest->progress.step), shards, text);
        return;
    }
    hide_bar(watch);
    char bar[BAR_COLUMNS + 1];
    for (unsigned i = 0; i < BAR_COLUMNS; i++)
        bar[i] = i < (unsigned)(share * BAR_COLUMNS + 0.5) ? '#' : '.';
    bar[BAR_COLUMNS] = 0;
    fprintf(stderr, "[%s] %s: %s%s", bar, step_text(sum.slowest->progress.step), shards, text);
    fflush(stderr);
    watch->is_bar_shown = true;
}

void watch_open(struct watch *watch, struct admin *admin, double register_count)
{
    *watch = (struct watch){
        .admin = admin,
        .register_count = register_count,
        .signal_fd = signals_open(),
        .has_bar = stream_is_lively(stderr),
        .begun_ns = clock_now_ns(),
        .told_ns = clock_now_ns(),
    };
}

bool watch_show(struct watch *watch, const struct runs *runs)
{
    tell_progress(watch, runs);
    return !signals_take(watch->signal_fd);
}

void watch_close(struct watch *watch)
{
    hide_bar(watch);
    signals_close(watch->signal_fd);
}

/* ---------------------------------------------------------------- events */

void watch_tell_event(const struct shard *shard, const char *event, const struct config *config)
{
    printf("%s: pool %s, shard %" PRIu32 ": ", event, shard->pool->name, shard->shard);
    print_config(stdout, config);
    putchar('\n');
    fflush(stdout);
}

static void tell_event(struct watch *watch, const struct run *run, const char *event, const struct config *config)
{
    hide_bar(watch);
    if (!watch->admin->call->flags.json)
        watch_tell_event(run->shard, event, config);
}

static void tell_events(struct watch *watch, struct run *run)
{
    const bool is_decided = run->progress.step >= RECONFIGURE_INSTALLING;
    if (run->is_decided || run->state == RUN_WAITING)
        return;
    if (run->state == RUN_UNDER_WAY && !run->plan && run->shard->has_pending)
        tell_event(watch, run, "pending", &run->shard->pending);
    else if (run->state == RUN_UNDER_WAY && is_decided && run->progress.is_own)
        tell_event(watch, run, "decided", &run->progress.target);
    else if (run->state == RUN_ENDED && run->plan && run->error == AREG_OK)
        tell_event(watch, run, "decided", &run->shard->current);
    else
        return;
    run->is_decided = true;
}

static bool watch_turn(struct runs *runs, void *arg)
{
    struct watch *watch = arg;
    /* With a map, commands print a line for each pool instead. */
    for (unsigned i = 0; i < runs->count && runs->map_serial == 0; i++) {
        struct run *run = &runs->at[i];
        tell_events(watch, run);
        if (run->state == RUN_ENDED && !run->is_told) {
            run->is_told = true;
            if (run->error == AREG_OK && run->shard->has_current && run->shard->current.index != run->before.index)
                tell_event(watch, run, "finalized", &run->shard->current);
        }
    }
    return watch_show(watch, runs);
}

/* ---------------------------------------------------------------- results */

void watch_say_failure(const struct admin *admin, const struct run *run)
{
    const struct run_verdict verdict = verdict_of(run);
    const bool has_both = verdict.reason[0] && run->detail[0];
    call_warn(admin->call, "%s: %s%s%s; %s", shard_name(run->shard).text, verdict.reason, has_both ? ": " : "",
              run->detail, verdict.consequence);
}

/* An unknown outcome takes precedence; otherwise the first error does. */
static enum exit_code worst_code(enum exit_code a, enum exit_code b)
{
    if (a == EXIT_CODE_UNKNOWN_OUTCOME || b == EXIT_CODE_UNKNOWN_OUTCOME)
        return EXIT_CODE_UNKNOWN_OUTCOME;
    return a ? a : b;
}

/* Print the former members that no longer belong to any shard. Returns their number. */
static unsigned print_discarded(const struct shards *shards, const struct runs *runs, struct json_writer *json)
{
    unsigned count = 0;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->error && runs->map_serial == 0 && !shard->is_selected)
            return 0; /* It may have members that we do not know of. */
    for (unsigned i = 0; i < runs->count; i++) {
        const struct config *config = &runs->at[i].before;
        for (unsigned j = 0; j < config->member_count && runs->at[i].error == AREG_OK; j++) {
            const struct host_id *id = &config->members[j].id;
            bool is_repeated = shards_have_host(shards, id);
            for (unsigned earlier = 0; earlier < i && !is_repeated; earlier++)
                is_repeated = config_member_index(&runs->at[earlier].before, id) >= 0;
            if (is_repeated)
                continue;
            if (json)
                json_string(json, NULL, id->text);
            else
                printf("%s %s", count > 0 ? "" : "can be decommissioned:", id->text);
            count++;
        }
    }
    if (!json && count > 0)
        putchar('\n');
    return count;
}

static void print_run_json(struct json_writer *json, const struct run *run)
{
    json_begin_object(json, NULL);
    json_uint(json, "shard", run->shard->shard);
    json_string(json, "pool", run->shard->pool->name);
    json_string(json, "outcome", verdict_of(run).outcome);
    json_string(json, "error", run->error ? areg_error_name(run->error) : NULL);
    json_text(json, "detail", run->detail);
    if (run->rescue)
        json_bool(json, "forced", run->is_forced);
    json_uint(json, "registers", run->progress.register_count);
    json_uint(json, "bytes", run->progress.bytes);
    print_config_json(json, "config", run->shard->has_current ? &run->shard->current : NULL);
    json_end_object(json);
}

static void print_results_json(struct json_writer *json, const struct runs *runs, const struct lost_keys *lost)
{
    json_begin_array(json, "results");
    for (unsigned i = 0; i < runs->count; i++)
        print_run_json(json, &runs->at[i]);
    json_end_array(json);
    if (runs->recreated_count > 0) {
        json_begin_array(json, "recreated");
        for (unsigned i = 0; i < runs->recreated_count; i++)
            json_uint(json, NULL, runs->recreated[i]);
        json_end_array(json);
    }
    if (runs->deleted) {
        lost_keys_print_json(json, "deleted", runs->deleted);
        json_bool(json, "more_deleted", runs->deleted->has_more);
    }
    lost_keys_print_json(json, "lost", lost);
    json_bool(json, "more_lost", lost->has_more);
}

void watch_print_no_results_json(void)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "results");
    json_end_array(&json);
    json_begin_array(&json, "discard");
    json_end_array(&json);
    json_end_document(&json);
}

void watch_advise_keys(const struct admin *admin)
{
    if (admin->inquiry->port->is_secure)
        call_say(admin->call,
                 "a removed host keeps full access until you remove its key: areg-reconfig allow del HOST");
}

/* A forced rescue may be filling the successor of the pending configuration. */
void watch_ask_for_lost(const struct runs *runs, struct lost_keys *lost)
{
    struct shards stuck = {.at = calloc(runs->count, sizeof *stuck.at)};
    for (const struct run *run = runs->at; stuck.at && run < runs->at + runs->count; run++) {
        if (!run_is_stuck(run))
            continue;
        struct shard *shard = &stuck.at[stuck.count++];
        *shard = *run->shard;
        shard->has_current = false;
        if (run->progress.target.index > shard->pending.index)
            shard->pending = run->progress.target;
    }
    struct host_asked *hosts = NULL;
    unsigned host_count = 0;
    enum areg_error error =
        stuck.at && shards_list_hosts(&stuck, &hosts, &host_count)
            ? hosts_ask(runs->admin->inquiry, hosts, host_count, inquiry_answer_ns(runs->admin->inquiry))
            : AREG_ENOMEM;
    for (unsigned i = 0; i < stuck.count && !error; i++)
        error = lost_keys_add(lost, runs->admin->inquiry, &stuck.at[i], hosts, host_count);
    lost->has_more |= error != AREG_OK;
    hosts_free(hosts, host_count);
    shards_fini(&stuck);
}

static const char *remedy_for_lost(const struct run *run)
{
    if (!run->rescue)
        return "write each anew or delete it, and run \"areg-reconfig resume\"; or give up all of them: areg-reconfig "
               "rescue --on-lost older (or delete)";
    if (run->rescue->on_lost == ON_LOST_OLDER)
        return "no older value is readable either; to delete them, repeat the command with --on-lost delete";
    return "if no other host can be brought back (see areg-reconfig status), repeat the command with --on-lost older "
           "(their newest readable values), or with --on-lost delete";
}

static void say_lost(const struct admin *admin, const struct run *stuck, const struct lost_keys *lost)
{
    char first[KEY_TEXT_BYTES];
    if (lost->count == 0) {
        call_warn(admin->call, "for the next step, run: areg-reconfig status");
        return;
    }
    const struct slice name = lost_object(lost->at[0].pool, lost->at[0].key);
    call_warn(admin->call, "%s%zu register%s lost, the first is %s\"%s\" in pool %s: %s",
              lost->has_more ? "more than " : "", lost->count, lost->count == 1 ? " is" : "s are",
              name.bytes > 0 ? "of object " : "", key_print(name.bytes > 0 ? name : lost->at[0].key, first),
              lost->at[0].pool->name, remedy_for_lost(stuck));
}

void watch_print_results(const struct runs *runs, struct json_writer *json)
{
    const struct run *stuck = NULL;
    struct lost_keys lost = {0};
    for (const struct run *run = runs->at; run < runs->at + runs->count; run++)
        stuck = run_is_stuck(run) ? run : stuck;
    if (stuck)
        watch_ask_for_lost(runs, &lost);
    if (json) {
        print_results_json(json, runs, &lost);
    } else {
        lost_keys_print(stdout, &lost, "lost", runs->admin->inquiry->map);
        fflush(stdout);
    }
    if (stuck)
        say_lost(runs->admin, stuck, &lost);
    lost_keys_fini(&lost);
}

enum exit_code watch_report(const struct shards *shards, const struct runs *runs, const struct proposal *proposal)
{
    const struct admin *admin = runs->admin;
    enum exit_code code = EXIT_CODE_OK;
    for (const struct run *run = runs->at; run < runs->at + runs->count; run++) {
        const enum exit_code run_code = verdict_of(run).code;
        code = worst_code(code, run_code);
        const bool is_explained = admin->explains_signal && runs->was_interrupted;
        if (run_code && !is_explained && !(run->rescue && run->error == AREG_ECANCELED)) /* A rescue says that once. */
            watch_say_failure(admin, run);
    }
    const enum exit_code overflow = code ? EXIT_CODE_OK : overflow_check(shards, runs);
    unsigned discarded_count;
    if (admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        if (proposal)
            proposal_print_json(&json, proposal);
        watch_print_results(runs, &json);
        json_begin_array(&json, "discard");
        discarded_count = overflow ? 0 : print_discarded(shards, runs, &json);
        json_end_array(&json);
        json_end_document(&json);
    } else {
        watch_print_results(runs, NULL);
        discarded_count = overflow ? 0 : print_discarded(shards, runs, NULL);
    }
    fflush(stdout);
    if (discarded_count > 0)
        watch_advise_keys(admin);
    for (const struct run *run = runs->at; overflow && run < runs->at + runs->count; run++)
        if (!run->rescue && (run == runs->at || run->shard->pool != run[-1].shard->pool))
            call_warn(admin->call,
                      "decommission no host yet; to take the change back, run: areg-reconfig undo --pool %s",
                      run->shard->pool->name);
    kept_configs_add(admin, shards);
    return code ? code : overflow;
}

void watch_carry_out(struct runs *runs, double register_count)
{
    struct watch watch;
    watch_open(&watch, runs->admin, register_count);
    runs->watch = watch_turn;
    runs->arg = &watch;
    runs_run(runs);
    watch_close(&watch);
    runs->watch = NULL;
    runs->arg = NULL;
}

enum exit_code watch_runs(struct shards *shards, struct runs *runs, const struct proposal *proposal,
                          double register_count)
{
    watch_carry_out(runs, register_count);
    return watch_report(shards, runs, proposal);
}
