#include "reconfig/cli/progress_display.h"

#include "core/cli/table.h"
#include "core/os/clock.h"
#include "core/text/append.h"
#include "core/text/units.h"

#include <inttypes.h>

#define LINE_NS UINT64_C(1000000000)
/* At first, empty shards end at once, and workers report their earlier work. Neither shows the speed. */
#define WARM_UP_NS UINT64_C(1000000000)
enum { BAR_COLUMNS = 24 };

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
static void move_base(struct progress_display *display, const struct runs *runs, struct work_done done)
{
    if (runs->bytes_per_s != display->bytes_per_s)
        display->begun_ns = done.time_ns;
    display->bytes_per_s = runs->bytes_per_s;
    if (display->base.time_ns < display->begun_ns + WARM_UP_NS || done.bytes < display->base.bytes)
        display->base = done;
}

/* "1234 of about 5000 registers, 1.2 GiB, 30 MiB/s, 2 m left". */
static void describe(const struct progress_display *display, const struct runs *runs, const struct sum *sum, char *to,
                     size_t room_bytes)
{
    const struct work_done done = work_done_of(sum, display->told_ns);
    const double seconds = (double)(done.time_ns - display->base.time_ns) / 1e9;
    const bool has_speed = seconds >= 1;
    const uint64_t left_s = time_left_s(display->base, done, (struct work_total){runs->count, display->register_count});
    char text[UNITS_TEXT_BYTES];
    snprintf(to, room_bytes, "%" PRIu64, sum->register_count);
    if (display->register_count >= 1 && display->register_count + 1 > (double)sum->register_count)
        text_append(to, room_bytes, " of about %.0f", display->register_count);
    text_append(to, room_bytes, " registers, %s", units_print_bytes(sum->bytes, text));
    if (has_speed)
        text_append(to, room_bytes, ", %s/s",
                    units_print_bytes((uint64_t)((double)(done.bytes - display->base.bytes) / seconds), text));
    if (sum->stuck_count > 0)
        text_append(to, room_bytes, "; %" PRIu64 " cannot be moved: see areg-reconfig progress", sum->stuck_count);
    else if (has_speed && left_s > 0)
        text_append(to, room_bytes, ", about %s left", units_print_duration(left_s * UINT64_C(1000000000), text));
}

void progress_display_init(struct progress_display *display, const struct call *call, double register_count)
{
    *display = (struct progress_display){
        .call = call,
        .register_count = register_count,
        .has_bar = stream_is_lively(stderr),
        .begun_ns = clock_now_ns(),
        .told_ns = clock_now_ns(),
    };
}

void progress_display_hide(struct progress_display *display)
{
    if (display->is_bar_shown)
        fputs("\r\033[K", stderr);
    display->is_bar_shown = false;
}

void progress_display_show(struct progress_display *display, const struct runs *runs)
{
    const uint64_t now_ns = clock_now_ns();
    const struct sum sum = sum_up(runs);
    move_base(display, runs, work_done_of(&sum, now_ns));
    if (display->call->flags.quiet || !sum.slowest || (!display->has_bar && now_ns < display->told_ns + LINE_NS))
        return;
    display->told_ns = now_ns;
    /* Small shards finish before they report any progress, so finished shards count, too. */
    const double moved = display->register_count >= 1 ? (double)sum.register_count / display->register_count : 0;
    const double ended = (double)sum.ended_count / runs->count;
    const double most = moved > ended ? moved : ended;
    const double share = most < 0.99 ? most : 0.99;
    char text[256];
    describe(display, runs, &sum, text, sizeof text);
    char shards[64] = "";
    if (runs->count > 1)
        snprintf(shards, sizeof shards, "%u of %u shards, ", sum.ended_count, runs->count);
    if (!display->has_bar) {
        call_say(display->call, "%s: %s%s", step_text(sum.slowest->progress.step), shards, text);
        return;
    }
    progress_display_hide(display);
    char bar[BAR_COLUMNS + 1];
    for (unsigned i = 0; i < BAR_COLUMNS; i++)
        bar[i] = i < (unsigned)(share * BAR_COLUMNS + 0.5) ? '#' : '.';
    bar[BAR_COLUMNS] = 0;
    fprintf(stderr, "[%s] %s: %s%s", bar, step_text(sum.slowest->progress.step), shards, text);
    fflush(stderr);
    display->is_bar_shown = true;
}

void progress_display_show_scrubbing(struct progress_display *display, const struct scrubbing *scrubbing)
{
    if (!display->has_bar || display->call->flags.quiet)
        return;
    struct scrub_run sum = {0};
    uint64_t total_count = 0;
    unsigned host_count = 0;
    char bytes[UNITS_TEXT_BYTES];
    for (const struct scrub_run *run = scrubbing->runs; run < scrubbing->runs + scrubbing->run_count; run++) {
        if (run->state > SCRUB_FINISHED)
            continue;
        host_count++;
        total_count += run->host->status.register_count.value;
        sum.register_count += run->register_count;
        sum.bytes += run->bytes;
        sum.damaged_count += run->damaged_count;
        sum.rebuilt_count += run->rebuilt_count;
    }
    const double share = (double)sum.register_count / ((double)total_count + 1);
    fprintf(stderr, "\r\033[K%u of %u hosts done, ", host_count - scrubbing_count_awaited(scrubbing), host_count);
    if (scrubbing->request.reads_fragments)
        fprintf(stderr, "%.0f %% read (%s), %" PRIu64 " damaged, ", share < 1 ? 100 * share : 100,
                units_print_bytes(sum.bytes, bytes), sum.damaged_count);
    fprintf(stderr, "%" PRIu64 " rebuilt", sum.rebuilt_count);
    display->is_bar_shown = true;
}
