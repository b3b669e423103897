/*
 * areg lease run: run a command while this process holds a key that expires. The key is words[0].
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/content.h"
#include "client/cli/commands/guard.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum {
    TTL_MS_MIN = 100,
    /* The command gets SIGTERM when 1/5 of the TTL is left, and SIGKILL at 1/20, since a host's clock may be fast. */
    STOP_SHARE = 5,
    KILL_SHARE = 20,
    /* The longest time until a suspend of the machine is noticed. */
    LOOK_MS = 200,
    /* A wait that takes longer is reported. */
    SILENT_MS = 1000,
    CODE_SIGNALS = 128,
};

struct holder {
    const struct call *call;
    struct areg_client *client;
    struct areg_call_request request; /* with the fields that all calls on the lease share */
    struct areg_tag tag;
    struct guard guard;
    int signals_fd;
    sigset_t received;
    int ending_signal; /* that has ended the wait for the key; or 0 */
    bool has_guard_ended;
};

/* Block all signals, since the command shall get them instead. One that is blocked arrives even if it is ignored. */
static int take_signals(sigset_t *former)
{
    sigset_t signals;
    sigfillset(&signals);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    sigprocmask(SIG_BLOCK, &signals, former);
    return signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
}

/* Let a signal have its usual effect on this process. */
static void obey(int number)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, number);
    raise(number);
    /* NOLINTBEGIN(concurrency-mt-unsafe): there is one thread */
    sigprocmask(SIG_UNBLOCK, &signals, NULL);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    /* NOLINTEND(concurrency-mt-unsafe) */
}

/* An ignored signal, as under nohup, stays ignored. */
static bool ends_process(int number)
{
    struct sigaction action;
    return number != SIGCHLD && number != SIGCONT && number != SIGURG && number != SIGWINCH &&
           !signal_stops_job(number) && sigaction(number, NULL, &action) == 0 && action.sa_handler != SIG_IGN;
}

/* The number is 0 if no signal waits. Those that this process and its guard cause are not meant for the command. */
static struct signalfd_siginfo read_signal(struct holder *holder)
{
    struct signalfd_siginfo info;
    while (read(holder->signals_fd, &info, sizeof info) > 0) {
        const pid_t sender = (pid_t)info.ssi_pid;
        if (sender == getpid() || sender == holder->guard.pid || (info.ssi_signo == SIGCHLD && info.ssi_code > 0))
            continue;
        sigaddset(&holder->received, (int)info.ssi_signo);
        return info;
    }
    return (struct signalfd_siginfo){0};
}

/* Run the handle until something happens. While the guard takes no orders, signals have to wait. */
static void await_event(struct holder *holder, bool is_guard_busy)
{
    struct pollfd events[] = {{.fd = holder->guard.fd, .events = is_guard_busy ? POLLIN | POLLOUT : POLLIN},
                              {.fd = is_guard_busy ? -1 : holder->signals_fd, .events = POLLIN},
                              {.fd = areg_fd(holder->client), .events = POLLIN}};
    poll(events, sizeof events / sizeof events[0], LOOK_MS);
    holder->has_guard_ended = events[0].revents != 0 && !guard_listen(&holder->guard);
    areg_run(holder->client, AREG_NO_WAIT);
}

static void obey_while_waiting(struct holder *holder)
{
    for (int number; !holder->ending_signal && (number = (int)read_signal(holder).ssi_signo);) {
        if (signal_stops_job(number))
            obey(number);
        else if (ends_process(number))
            holder->ending_signal = number;
    }
}

/* On EXIT_CODE_OK, `*left_ms` is what is left of the lease. */
static int acquire(struct holder *holder, struct areg_value *value, uint32_t wait_ms, uint32_t *left_ms)
{
    const struct call *call = holder->call;
    struct areg_call_request request = holder->request;
    request.kind = AREG_CALL_LEASE_ACQUIRE;
    request.flags = AREG_CALL_BORROW;
    request.wait_ms = wait_ms;
    request.data = areg_value_data(value);
    request.data_bytes = areg_value_bytes(value);
    struct areg_call *acquiring;
    const enum areg_error error = areg_call_begin(holder->client, &request, &acquiring);
    if (error)
        return (int)cli_fail_why(call, error, areg_detail(holder->client));
    uint64_t report_ns = clock_now_ns() + (uint64_t)SILENT_MS * MS;
    while (acquiring->state == AREG_CALL_RUNNING && !holder->ending_signal && !holder->has_guard_ended) {
        if (clock_now_ns() >= report_ns) {
            report_ns = UINT64_MAX;
            call_say(call, "waiting for %s: it has another holder, or the hosts do not answer or are full",
                     call->words[0]);
        }
        await_event(holder, false);
        obey_while_waiting(holder);
    }
    int code = EXIT_CODE_OK;
    if (holder->ending_signal || holder->has_guard_ended) {
        areg_call_cancel(holder->client, acquiring); /* Closing the handle completes that. */
        code = holder->ending_signal ? CODE_SIGNALS + holder->ending_signal
                                     : (int)call_fail(call, EXIT_CODE_ERROR,
                                                      "the process lease-guard has ended; the command has not run");
    } else if (acquiring->error == AREG_EBUSY) {
        code = (int)call_fail(call, EXIT_CODE_CONFLICT, "%s: %s", call->words[0], acquiring->detail);
    } else if (acquiring->error) {
        code = (int)cli_fail_why(call, acquiring->error, acquiring->detail);
    }
    holder->tag = acquiring->tag;
    *left_ms = areg_call_lease_left_ms(acquiring);
    areg_call_free(acquiring);
    return code;
}

/* Pass the end of the lease and all signals to the guard, until the command has ended. */
static void hold(struct holder *holder, const struct areg_call *keeping)
{
    const uint32_t ttl_ms = holder->request.lease_ms;
    struct guard_order order = {.tag = holder->tag};
    for (bool is_first = true; !holder->has_guard_ended; is_first = false) {
        const uint64_t now_ns = clock_now_ns();
        const uint64_t left_ms = areg_call_lease_left_ms(keeping);
        order.stop_ns = now_ns + (left_ms - u64_min(left_ms, ttl_ms / STOP_SHARE)) * MS;
        order.kill_ns = now_ns + (left_ms - u64_min(left_ms, ttl_ms / KILL_SHARE)) * MS;
        if (!is_first && order.signal.ssi_signo == 0) {
            order.signal = read_signal(holder);
            order.handed_ns = order.signal.ssi_signo ? order.handed_ns : now_ns;
        }
        const bool is_sent = guard_send(&holder->guard, &order);
        if (is_sent)
            order.signal.ssi_signo = 0;
        await_event(holder, !is_sent);
    }
}

/* Let the next candidate have the key at once. There is no use in trying for longer than the lease lasts. */
static enum areg_error release(struct holder *holder, uint32_t left_ms)
{
    const struct areg_op_options options = {.base = &holder->tag, .timeout_ms = (uint32_t)u64_min(left_ms, 2000)};
    if (left_ms == 0)
        return AREG_OK;
    const enum areg_error error =
        areg_del(holder->client, holder->request.key, holder->request.key_bytes, &options, NULL);
    return error == AREG_ESTALE ? AREG_OK : error;
}

static int fail_lost(const struct call *call, enum areg_error error, const char *detail)
{
    char why[CLI_WHY_BYTES];
    return (int)call_fail(call, EXIT_CODE_CONFLICT, "the lease is lost, so the command was stopped: %s%s",
                          error ? cli_why(error, detail, why) : "no renewal succeeded in time",
                          error == AREG_EACCES ? "" : ". Run this again to wait for the key");
}

/* Run the command, renew the lease meanwhile, and release it. Closes the guard, and returns the exit code. */
static int lead(struct holder *holder, uint32_t left_ms)
{
    struct areg_call_request request = holder->request;
    request.kind = AREG_CALL_LEASE_KEEP;
    request.base = &holder->tag;
    request.left_ms = left_ms;
    struct areg_call *keeping;
    char why[CLI_WHY_BYTES];
    const enum areg_error error = areg_call_begin(holder->client, &request, &keeping);
    if (!error)
        hold(holder, keeping);
    int code = guard_close(&holder->guard);
    const bool was_stopped = holder->guard.was_stopped;
    if (error)
        code = (int)cli_fail_why(holder->call, error, areg_detail(holder->client));
    left_ms = error ? left_ms : areg_call_lease_left_ms(keeping);
    const enum areg_error keep_error = error ? AREG_OK : keeping->error;
    areg_call_cancel(holder->client, keeping);
    /* Renewals are still being retried when the command is stopped. The release then shows why they fail. */
    const enum areg_error release_error = release(holder, left_ms);
    if (was_stopped && keep_error)
        code = fail_lost(holder->call, keep_error, keeping->detail);
    else if (was_stopped)
        code = fail_lost(holder->call, release_error, areg_detail(holder->client));
    else if (release_error)
        call_say(holder->call, "the key may stay until it expires: %s",
                 cli_why(release_error, areg_detail(holder->client), why));
    areg_call_free(keeping);
    return code;
}

/* A shell leaves its loop after Ctrl-C only if the signal itself ends this process. For systemd, 143 is a failure. */
static void end_by_signal(int number)
{
    fflush(stdout);
    /* A core dump would replace that of the command. */
    if (ends_process(number) && number != SIGQUIT && prctl(PR_SET_DUMPABLE, 0) == 0)
        obey(number);
}

static int run_holder(const struct call *call, struct areg_value *value, uint32_t ttl_ms, uint32_t wait_ms)
{
    sigset_t mask;
    struct holder holder = {.call = call,
                            .request = {.key = call->words[0], .key_bytes = strlen(call->words[0]), .lease_ms = ttl_ms},
                            .signals_fd = take_signals(&mask)};
    if (holder.signals_fd < 0 || !guard_open(&holder.guard, call, &mask))
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
        return (int)call_fail(call, EXIT_CODE_ERROR, "cannot start a process: %s", strerror(errno));
    enum exit_code open_code;
    uint32_t left_ms = 0;
    int code =
        call_open(call, &holder.client, &open_code) ? acquire(&holder, value, wait_ms, &left_ms) : (int)open_code;
    if (code == EXIT_CODE_OK)
        code = lead(&holder, left_ms);
    else
        guard_close(&holder.guard);
    if (holder.client)
        cli_close(call, holder.client);
    while (read_signal(&holder).ssi_signo) /* The command may have ended before this process saw its signal. */
        continue;
    close(holder.signals_fd);
    if (code > CODE_SIGNALS && sigismember(&holder.received, code - CODE_SIGNALS) == 1)
        end_by_signal(code - CODE_SIGNALS);
    return code;
}

static enum exit_code run_run(struct call *call)
{
    uint64_t ttl_ms = 10000;
    uint64_t wait_ms = AREG_FOREVER;
    const struct flag flags[] = {{"ttl", 0, FLAG_TIME, &ttl_ms, "TIME",
                                  "the key outlives a dead holder by up to TIME (default: 10s)", TTL_MS_MIN,
                                  AREG_FOREVER - 1},
                                 {"wait", 0, FLAG_TIME, &wait_ms, "TIME",
                                  "give up waiting for the key after TIME (default: no limit)", 0, AREG_FOREVER - 1},
                                 {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (!call->rest || !call->rest[0])
        return call_fail_usage(call, "the command is missing; usage: areg lease %s", call->command->synopsis);
    char why[CONTENT_WHY_BYTES];
    struct areg_value *value = NULL;
    const enum areg_error error = content_read(call->words[1], &value, why);
    if (error)
        return call_fail_error(call, error, "%s", why);
    code = (enum exit_code)run_holder(call, value, (uint32_t)ttl_ms, (uint32_t)wait_ms);
    areg_value_free(value);
    return code;
}

static const struct command command_lease_run = {
    .name = "run",
    .synopsis = "run [FLAG...] KEY VALUE|@FILE -- COMMAND [WORD...]",
    .summary = "wait for a key, and hold it while a command runs",
    .text = "Wait until KEY has no value, also through an outage, and create it with VALUE and a TTL. Then run\n"
            "COMMAND, renew the key after each third of the TTL, and delete it when COMMAND ends. COMMAND gets the\n"
            "key's tag in AREG_LEASE_TAG, and a fencing token in AREG_LEASE_TOKEN. It gets each signal once, whether\n"
            "that is typed, or sent to the process group or to this process; the last kind takes 0.1 s.\n\n"
            "If renewals fail, COMMAND gets SIGTERM when a fifth of the TTL is left, and SIGKILL before the key can\n"
            "expire. It gets SIGKILL at once if a renewal finds the key gone or changed, or if this process is\n"
            "killed. All processes that COMMAND has started are killed when it ends. Processes of other users, as\n"
            "under sudo, cannot be killed. While Ctrl-Z has stopped COMMAND, nothing renews the lease.\n\n"
            "The exit code is that of COMMAND, or 128 plus its signal; 126 if it cannot be run, and 127 if it is not\n"
            "found. It is 5 if the lease was lost, or if the key still has another holder after --wait.",
    .examples = "  areg lease run svc/web1 10.0.0.7:80 -- ./server\n"
                "  areg lease run leader \"$(hostname)\" --ttl 5s -- ./scheduler\n"
                "  areg lease run cron/report \"$(hostname)\" --wait 0 -- ./report\n",
    .word_count_min = 2,
    .word_count_max = 2,
    .takes_rest = true,
    .run = run_run,
};

static enum exit_code run_lease(struct call *call)
{
    static const struct command *const commands[] = {&command_lease_run, NULL};
    static const struct program group = {
        .name = "areg lease",
        .help_begin = "usage: areg lease COMMAND [FLAG...] KEY [WORD...]\n\n"
                      "A lease is a key that lives while its holder renews it, and whose value names the holder.\n"
                      "It needs a transactional pool. \"areg get KEY\" shows the holder.\n\ncommands:\n",
        .help_end = "\nFor the flags of a command: areg lease COMMAND --help. For exit codes: areg --help.\n\n"
                    "examples:\n"
                    "  areg lease run leader web1 --ttl 10s -- ./scheduler\n",
        .commands = commands,
    };
    return call_run_group(call, &group);
}

const struct command command_lease = {
    .name = "lease",
    .summary = "run a command while holding a key: elections, service discovery",
    .run = run_lease,
};
