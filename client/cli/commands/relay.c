#include "client/cli/commands/relay.h"

#include "core/os/clock.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define HOLD_NS UINT64_C(100000000)

/* ---------------------------------------------------------------- the witness */

/* A report without a signal answers a question. */
void relay_witness(int fd)
{
    sigset_t signals;
    sigfillset(&signals);
    const int signals_fd = signalfd(-1, &signals, SFD_NONBLOCK);
    struct pollfd events[] = {{.fd = fd, .events = POLLIN}, {.fd = signals_fd, .events = POLLIN}};
    while (signals_fd >= 0 && (poll(events, 2, -1) >= 0 || errno == EINTR)) {
        char question;
        const ssize_t got = recv(fd, &question, 1, MSG_DONTWAIT);
        if (got == 0 || (got < 0 && errno != EAGAIN))
            return;
        struct signalfd_siginfo info;
        while (read(signals_fd, &info, sizeof info) > 0)
            send(fd, &info, sizeof info, MSG_NOSIGNAL);
        if (got > 0)
            send(fd, &(struct signalfd_siginfo){0}, sizeof info, MSG_NOSIGNAL);
    }
}

/* ---------------------------------------------------------------- lists */

static void remove_at(struct relay_list *list, unsigned at)
{
    memmove(list->items + at, list->items + at + 1, (--list->count - at) * sizeof list->items[0]);
}

/* Remove the first signal with the same number and sender. False: there is none. */
static bool remove_like(struct relay_list *list, const struct signalfd_siginfo *info)
{
    for (unsigned i = 0; i < list->count; i++) {
        if (list->items[i].info.ssi_signo == info->ssi_signo && list->items[i].info.ssi_pid == info->ssi_pid) {
            remove_at(list, i);
            return true;
        }
    }
    return false;
}

static void add(struct relay *relay, struct relay_list *list, const struct signalfd_siginfo *info)
{
    const int number = (int)info->ssi_signo;
    if (list->count == RELAY_COUNT_MAX)
        remove_at(list, 0);
    list->items[list->count++] = (struct relayed){*info, clock_now_ns()};
    relay->is_job_stopping = signal_stops_job(number) || (relay->is_job_stopping && number != SIGCONT);
}

void relay_hold(struct relay *relay, const struct signalfd_siginfo *info)
{
    add(relay, &relay->held, info);
}

/* The kernel merges signals that wait, so the witness may have got more than the owner. */
void relay_forget(struct relay *relay, uint64_t handed_ns)
{
    while (relay->held.count == 0 && relay->sighted.count > 0 && relay->sighted.items[0].heard_ns + HOLD_NS < handed_ns)
        remove_at(&relay->sighted, 0);
}

/* ---------------------------------------------------------------- passing on */

/* A signal to continue discards one to stop that waits, and the reverse. So the witness may have missed these. */
static void drop_opposites(struct relay_list *held, int number)
{
    for (unsigned i = held->count; i-- > 0;) {
        const int other = (int)held->items[i].info.ssi_signo;
        if ((number == SIGCONT && signal_stops_job(other)) || (other == SIGCONT && signal_stops_job(number)))
            remove_at(held, i);
    }
}

static void read_reports(struct relay *relay)
{
    struct signalfd_siginfo info;
    ssize_t got = 0;
    while (relay->fd >= 0 && (got = recv(relay->fd, &info, sizeof info, MSG_DONTWAIT)) == (ssize_t)sizeof info) {
        if (info.ssi_signo == 0) {
            relay->answered_ns = relay->asked_ns;
            relay->asked_ns = 0;
        } else if ((pid_t)info.ssi_pid != getpid()) {
            if (getpgid(relay->command) == relay->group)
                drop_opposites(&relay->held, (int)info.ssi_signo);
            add(relay, &relay->sighted, &info);
        }
    }
    if (relay->fd >= 0 && (got >= 0 || errno != EAGAIN)) {
        close(relay->fd);
        relay->fd = -1;
    }
}

/* This process is in no job, so a signal that it has got was sent to all processes of the service. */
static bool has_got_too(int number)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, number);
    return sigtimedwait(&signals, NULL, &(struct timespec){0}) == number;
}

static void settle_first(struct relay *relay)
{
    const struct signalfd_siginfo info = relay->held.items[0].info;
    const int number = (int)info.ssi_signo;
    remove_at(&relay->held, 0);
    const bool is_for_all = number != SIGCHLD && has_got_too(number);
    if (remove_like(&relay->sighted, &info)) {
        /* Some senders signal the owner, and then its group. */
        while (number < SIGRTMIN && remove_like(&relay->held, &info))
            remove_like(&relay->sighted, &info);
        if (is_for_all || getpgid(relay->command) == relay->group)
            return;
    }
    union sigval value;
    memcpy(&value, &info.ssi_ptr, sizeof value);
    if (info.ssi_code != SI_QUEUE || sigqueue(relay->command, number, value) != 0)
        kill(relay->command, number);
}

uint64_t relay_run(struct relay *relay)
{
    read_reports(relay);
    while (relay->held.count > 0 && (relay->fd < 0 || relay->held.items[0].heard_ns + HOLD_NS <= relay->answered_ns))
        settle_first(relay);
    if (relay->held.count == 0 || relay->asked_ns > 0)
        return UINT64_MAX;
    const uint64_t now_ns = clock_now_ns();
    if (now_ns < relay->held.items[0].heard_ns + HOLD_NS)
        return relay->held.items[0].heard_ns + HOLD_NS;
    relay->asked_ns = now_ns;
    send(relay->fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT);
    return UINT64_MAX;
}
