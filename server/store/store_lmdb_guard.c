#include "server/store/store_lmdb_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char MARKER_NAME[] = "damaged";

/* A host has one store. The maps of any beyond this number are guarded only inside LMDB. */
enum { WATCHED_COUNT_MAX = 16 };

/* Global, because a signal handler takes no context. */
static _Atomic(store_stop_fn *) stop_process;
static _Atomic(const struct guard *) watched[WATCHED_COUNT_MAX];
static thread_local const struct guard *volatile entered;
static struct sigaction segv_before;
static struct sigaction bus_before;

void guard_init(struct guard *guard, int directory, const char *path)
{
    *guard = (struct guard){.directory = directory};
    snprintf(guard->path, sizeof guard->path, "%s", path);
}

static void watched_replace(const struct guard *from, const struct guard *to)
{
    for (unsigned i = 0; i < WATCHED_COUNT_MAX; i++) {
        const struct guard *expected = from;
        if (atomic_compare_exchange_strong(&watched[i], &expected, to))
            return;
    }
}

void guard_watch(const struct guard *guard)
{
    watched_replace(NULL, guard);
}

void guard_unwatch(const struct guard *guard)
{
    watched_replace(guard, NULL);
}

void guard_enter(const struct guard *guard)
{
    entered = guard;
}

void guard_leave(void)
{
    entered = NULL;
}

/* ---------------------------------------------------------------- the marker */

static void append(char why[STORE_WHY_BYTES], const char *text)
{
    const size_t used_bytes = strlen(why);
    const size_t text_bytes = strnlen(text, STORE_WHY_BYTES - 1 - used_bytes);
    memcpy(why + used_bytes, text, text_bytes);
    why[used_bytes + text_bytes] = 0;
}

void guard_explain(const struct guard *guard, const char *problem, char why[STORE_WHY_BYTES])
{
    why[0] = 0;
    append(why, guard->path);
    append(why, ": the database data.mdb is damaged: ");
    append(why, problem);
}

/** Failures are ignored: an empty marker counts, too, and the next start finds lasting damage without one. */
static void marker_write(const struct guard *guard, const char *problem)
{
    const int file = openat(guard->directory, MARKER_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0)
        return;
    if (write(file, problem, strlen(problem)) > 0 && write(file, "\n", 1) > 0)
        fsync(file);
    close(file);
    fsync(guard->directory);
}

void guard_report(const struct guard *guard, const char *problem)
{
    char why[STORE_WHY_BYTES];
    guard_leave();
    marker_write(guard, problem);
    guard_explain(guard, problem, why);
    store_stop_fn *const stop = atomic_load(&stop_process);
    if (stop)
        stop(why);
}

bool guard_remove_marker(int directory)
{
    if (faccessat(directory, MARKER_NAME, F_OK, 0) != 0)
        return errno == ENOENT;
    return unlinkat(directory, MARKER_NAME, 0) == 0 && fsync(directory) == 0;
}

enum areg_error guard_check_marker(const struct guard *guard, char why[STORE_WHY_BYTES])
{
    char problem[STORE_WHY_BYTES] = {0};
    if (faccessat(guard->directory, MARKER_NAME, F_OK, 0) != 0)
        return AREG_OK;
    const int file = openat(guard->directory, MARKER_NAME, O_RDONLY | O_CLOEXEC);
    if (file < 0 || read(file, problem, sizeof problem - 1) < 0)
        problem[0] = 0;
    if (file >= 0)
        close(file);
    size_t printable_bytes = 0;
    while (problem[printable_bytes] >= ' ' && problem[printable_bytes] <= '~')
        printable_bytes++;
    problem[printable_bytes] = 0;
    guard_explain(guard, printable_bytes ? problem : "the cause was not recorded", why);
    append(why, " (found earlier, and noted in the file \"damaged\")");
    return AREG_ECORRUPT;
}

/* ---------------------------------------------------------------- signals */

static const struct guard *guard_of_fault(uintptr_t address)
{
    for (unsigned i = 0; i < WATCHED_COUNT_MAX; i++) {
        const struct guard *const guard = atomic_load(&watched[i]);
        if (guard && address - guard->map_at < guard->map_bytes)
            return guard;
    }
    return entered;
}

static void on_fault(int number, siginfo_t *cause, void *context)
{
    (void)context;
    const bool was_sent = cause->si_code <= 0;
    const struct guard *const guard = was_sent ? NULL : guard_of_fault((uintptr_t)cause->si_addr);
    if (guard) {
        /* A program that `stop` executes would inherit the blocked signals. */
        sigset_t faults;
        sigemptyset(&faults);
        sigaddset(&faults, SIGSEGV);
        sigaddset(&faults, SIGBUS);
        pthread_sigmask(SIG_UNBLOCK, &faults, NULL);
        guard_report(guard, number == SIGBUS ? "a page is missing or cannot be read (SIGBUS)"
                                             : "a page led to an invalid address (SIGSEGV)");
    }
    /* After the return, the instruction faults again, and the earlier handler sees the original context. */
    sigaction(number, number == SIGBUS ? &bus_before : &segv_before, NULL);
    if (was_sent)
        raise(number);
}

void store_on_damage(store_stop_fn *stop)
{
    if (atomic_exchange(&stop_process, stop))
        return;
    const struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigaction(SIGSEGV, &action, &segv_before);
    sigaction(SIGBUS, &action, &bus_before);
}
