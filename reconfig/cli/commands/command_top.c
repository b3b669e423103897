/*
 * areg-reconfig top: shows the cluster again and again. Asking the hosts may take seconds, so in a terminal a second
 * thread attends to keys and signals.
 */
#include "core/cli/table.h"
#include "core/os/clock.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/top_print.h"
#include "reconfig/cli/print/top_status_print.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define INTERVAL_NS_DEFAULT UINT64_C(1000000000)
#define INTERVAL_NS_MIN UINT64_C(100000000)
#define INTERVAL_NS_MAX (86400 * UINT64_C(1000000000))
/* A host that hangs delays each frame by this much. */
enum { TIMEOUT_MS_TOP = 2000 };
/* The search for an open restore costs the hosts more than a frame, so only one in so many frames has it. */
enum { RESTORE_FRAME_COUNT = 10 };

struct top {
    struct admin *admin;
    uint64_t interval_ns;
    uint64_t frame_count; /* 0: no end */
    struct top_frame frames[2];
    bool is_live;
    bool has_status;
    struct cluster_status status;
    struct restore_state restore;

    int stop_fd;
    pthread_mutex_t lock; /* for the fields below */
    struct terminal terminal;
    struct top_window window;
    const struct top_frame *shown; /* NULL: none yet */
};

/* ---------------------------------------------------------------- the screen */

/* Without memory, the screen stays as it is. */
static void paint(struct top *top)
{
    char *lines = NULL;
    size_t bytes;
    FILE *to = top->shown ? open_memstream(&lines, &bytes) : NULL;
    if (!to)
        return;
    top->window.size = terminal_size();
    top_print(to, top->shown, &top->window);
    if (fclose(to) == 0)
        terminal_paint(&top->terminal, lines);
    free(lines);
}

static void *attend(void *arg)
{
    struct top *top = arg;
    struct terminal_input input = {0};
    while (!input.quits && terminal_wait(&top->terminal, top->stop_fd)) {
        pthread_mutex_lock(&top->lock);
        input = terminal_read(&top->terminal);
        const int first = (int)top->window.first_host + input.lines + input.pages * (int)top->window.host_count;
        top->window.first_host = first > 0 ? (unsigned)first : 0;
        if (!input.quits)
            paint(top);
        pthread_mutex_unlock(&top->lock);
    }
    areg_interrupt(top->admin->client);
    return NULL;
}

/* ---------------------------------------------------------------- frames */

static void show(struct top *top, const struct top_frame *frame, uint64_t number)
{
    if (top->is_live) {
        pthread_mutex_lock(&top->lock);
        top->shown = frame;
        paint(top);
        pthread_mutex_unlock(&top->lock);
    } else if (number > 0 && top->admin->call->flags.json) { /* The first frame has no rates. */
        top_print_json(stdout, frame);
    } else if (number > 0) {
        fputs(number > 1 ? "\n" : "", stdout);
        top_print(stdout, frame, &top->window);
    }
}

static enum exit_code show_status(struct top *top, const struct top_frame *frame, uint64_t number)
{
    if (number % RESTORE_FRAME_COUNT == 0 || top->restore.is_open)
        open_restore_find(top->admin, &top->status.view, &top->restore);
    top->status.health = open_restore_health(&top->restore, top->status.health);
    const struct top_status shown = {top->admin, frame, &top->status, &top->restore};
    return admin_fail(top->admin, top_status_print(stdout, &shown) ? AREG_OK : AREG_ENOMEM);
}

static enum exit_code take_and_show(struct top *top, uint64_t number)
{
    struct top_frame *frame = &top->frames[number % 2];
    const struct top_frame *before = number ? &top->frames[(number - 1) % 2] : NULL;
    if (top->has_status) {
        enum exit_code code = top_frame_take_status(top->admin, before, frame, &top->status);
        code = code ? code : show_status(top, frame, number);
        view_drop(&top->status.view);
        return code;
    }
    const enum exit_code code = top_frame_take(top->admin, before, frame);
    if (!code && !inquiry_is_interrupted(top->admin->inquiry))
        show(top, frame, number);
    return code;
}

static enum exit_code watch(struct top *top)
{
    struct inquiry *inquiry = top->admin->inquiry;
    struct common_flags *flags = &top->admin->call->flags;
    const uint64_t frame_timeout_ms = flags->timeout_ms;
    /* The first contact may need a name server, and its failure ends the command. */
    if (!flags->is_timeout_given)
        flags->timeout_ms = TIMEOUT_MS_QUICK;
    const enum exit_code code = admin_open(top->admin);
    if (code)
        return inquiry_is_interrupted(inquiry) ? EXIT_CODE_OK : code;
    inquiry->timeout_ns = frame_timeout_ms * UINT64_C(1000000);
    for (uint64_t number = 0;; number++) {
        const uint64_t next_ns = clock_now_ns() + top->interval_ns;
        const enum exit_code outcome = take_and_show(top, number);
        const uint64_t printed_count = number + top->has_status;
        const bool is_read = top->is_live || fflush(stdout) == 0;
        if (outcome || inquiry_is_interrupted(inquiry) || !is_read ||
            (top->frame_count > 0 && printed_count == top->frame_count))
            return outcome;
        const uint64_t now_ns = clock_now_ns();
        inquiry_pause(inquiry, next_ns > now_ns ? next_ns - now_ns : 0);
    }
}

static enum exit_code fail_to(const struct top *top, const char *what, int cause)
{
    char text[128];
    return call_fail(top->admin->call, EXIT_CODE_ERROR, "cannot %s: %s; plain frames need less: add --count N", what,
                     strerror_r(cause, text, sizeof text));
}

static enum exit_code watch_attended(struct top *top)
{
    pthread_t thread;
    top->stop_fd = eventfd(0, EFD_CLOEXEC);
    if (top->stop_fd < 0)
        return fail_to(top, "open a descriptor", errno);
    const int cause = pthread_create(&thread, NULL, attend, top);
    const enum exit_code code = cause ? fail_to(top, "start a thread", cause) : watch(top);
    if (!cause) {
        eventfd_write(top->stop_fd, 1);
        pthread_join(thread, NULL);
    }
    close(top->stop_fd);
    return code;
}

static enum exit_code watch_live(struct top *top)
{
    enum exit_code code = top->admin->console->connect(top->admin);
    if (code)
        return code;
    if (!terminal_open(&top->terminal))
        return fail_to(top, "watch for signals", errno);
    char *status_command = call_complete(top->admin->call, "areg-reconfig status");
    top->window.status_command = status_command;
    code = watch_attended(top);
    free(status_command);
    terminal_close(&top->terminal);
    /* The first message has gone with the screen. */
    if (code && top->shown)
        call_warn(top->admin->call, "out of memory, or too many hosts; start it again, or try: areg-reconfig status");
    return code;
}

static enum exit_code run_top(struct call *call)
{
    uint64_t interval_ns = INTERVAL_NS_DEFAULT;
    uint64_t frame_count = 0;
    bool has_status = false;
    const struct flag flags[] = {{"interval", 'i', FLAG_DURATION, &interval_ns, "TIME",
                                  "the time between frames (default: 1s)", INTERVAL_NS_MIN, INTERVAL_NS_MAX},
                                 {"count", 'n', FLAG_COUNT, &frame_count, "N",
                                  "print N plain frames, and exit (default: no end; --json alone: 1)", 1, 0},
                                 {"status", 0, FLAG_SWITCH, &has_status, NULL,
                                  "print lines of JSON that also have the words and the next step of status", 0, 0},
                                 {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    struct admin *admin = call->own;
    if (call->word_count > 0)
        admin->pool_name = call->words[0];
    struct top *top = calloc(1, sizeof *top);
    if (!top)
        return admin_fail(admin, AREG_ENOMEM);
    top->admin = admin;
    top->interval_ns = interval_ns;
    top->has_status = has_status;
    top->frame_count = frame_count == 0 && call->flags.json && !has_status ? 1 : frame_count;
    call->flags.json |= has_status;
    top->is_live = top->frame_count == 0 && !has_status && terminal_is_usable();
    top->window.has_colours = top->is_live && stream_is_lively(stdout);
    pthread_mutex_init(&top->lock, NULL);
    code = top->is_live ? watch_live(top) : watch(top);
    pthread_mutex_destroy(&top->lock);
    free(top);
    return code;
}

const struct command command_top = {
    .name = "top",
    .synopsis = "top [FLAG...] [POOL]",
    .summary = "watch health, hosts, rates, latencies and changes",
    .text = "Show the health of the cluster, the progress of changes, and for each host its state, space, load and\n"
            "latencies since the last frame. Press q to quit, and the arrow keys to scroll. Without a terminal, or\n"
            "with --count, print one frame after the other; with --json, one line for each.\n\n"
            "Gets and puts are the requests that a host has served, in all pools: each operation of a client goes to\n"
            "several hosts. Latencies are measured inside the host, without the network; wide terminals show more of\n"
            "them. K, M and G of bytes are powers of 1024. A dash stands for a figure that is unknown: the host is\n"
            "down, has just restarted, or had no such request.\n\n"
            "Exit code: 0, whatever the health; 4 if no seed answers at the start. Later outages are shown.",
    .examples = "  areg-reconfig top\n"
                "  areg-reconfig top --interval 10s --count 6 >load.txt\n"
                "  areg-reconfig top --json | jq '.hosts[] | {id, put_p99_us}'\n",
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_TOP,
    .run = run_top,
};
