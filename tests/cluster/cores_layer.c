/*
 * A library to preload into a gateway, to show on few cores how it would scale on many.
 *
 * With $SEND_MS, each large send sleeps that long, in place of work that only another hub can do meanwhile.
 * With $LOCKS_FILE, the threads' CPU time under each mutex is added up in that file, as pairs of address and ns.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

enum { LARGE_BYTES = 64 << 10, LOCK_COUNT_MAX = 1 << 16, NS_PER_S = 1000000000, US_PER_MS = 1000 };

struct lock {
    atomic_uintptr_t address;
    atomic_uint_fast64_t held_ns;
};

static struct lock *locks;
static useconds_t send_us;
static struct {
    int (*lock)(pthread_mutex_t *);
    int (*trylock)(pthread_mutex_t *);
    int (*unlock)(pthread_mutex_t *);
} next;

/* The constructors of other libraries take locks before this one's has run. */
static void find_next(void)
{
    if (next.unlock)
        return;
    *(void **)&next.lock = dlsym(RTLD_NEXT, "pthread_mutex_lock");
    *(void **)&next.trylock = dlsym(RTLD_NEXT, "pthread_mutex_trylock");
    *(void **)&next.unlock = dlsym(RTLD_NEXT, "pthread_mutex_unlock");
}

__attribute__((constructor)) static void start(void)
{
    find_next();
    if (strcmp(program_invocation_short_name, "areg-s3") != 0)
        return;
    const char *send_ms = getenv("SEND_MS"); /* NOLINT(concurrency-mt-unsafe): there is one thread so far */
    const char *path = getenv("LOCKS_FILE"); /* NOLINT(concurrency-mt-unsafe) */
    send_us = send_ms ? (useconds_t)strtol(send_ms, NULL, 10) * US_PER_MS : 0;
    const int file = path ? open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) : -1;
    if (file < 0)
        return;
    if (ftruncate(file, LOCK_COUNT_MAX * sizeof *locks) != 0)
        abort();
    locks = mmap(NULL, LOCK_COUNT_MAX * sizeof *locks, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (locks == MAP_FAILED)
        abort();
    close(file);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
EXPORTED ssize_t sendmsg(int descriptor, const struct msghdr *message, int flags)
{
    const ssize_t bytes = syscall(SYS_sendmsg, descriptor, message, flags);
    if (send_us && bytes >= LARGE_BYTES)
        usleep(send_us);
    return bytes;
}

static struct lock *lock_at(uintptr_t address)
{
    for (uintptr_t at = address / sizeof(void *);; at++) {
        struct lock *lock = &locks[at % LOCK_COUNT_MAX];
        uintptr_t found = 0;
        if (atomic_compare_exchange_strong(&lock->address, &found, address) || found == address)
            return lock;
    }
}

static uint64_t thread_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * NS_PER_S + (uint64_t)now.tv_nsec;
}

/* The locks that this thread holds. A wait for a condition takes no CPU time, so it needs no care. */
enum { HELD_COUNT_MAX = 16 };
static thread_local struct {
    const pthread_mutex_t *mutex;
    uint64_t since_ns;
} held[HELD_COUNT_MAX];

static int note_taken(const pthread_mutex_t *mutex, int result)
{
    for (unsigned i = 0; locks && result == 0 && i < HELD_COUNT_MAX; i++) {
        if (!held[i].mutex) {
            held[i].mutex = mutex;
            held[i].since_ns = thread_ns();
            break;
        }
    }
    return result;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
EXPORTED int pthread_mutex_lock(pthread_mutex_t *mutex)
{
    find_next();
    return note_taken(mutex, next.lock(mutex));
}

EXPORTED int pthread_mutex_trylock(pthread_mutex_t *mutex)
{
    find_next();
    return note_taken(mutex, next.trylock(mutex));
}

EXPORTED int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    find_next();
    for (unsigned i = 0; locks && i < HELD_COUNT_MAX; i++) {
        if (held[i].mutex == mutex) {
            held[i].mutex = NULL;
            lock_at((uintptr_t)mutex)->held_ns += thread_ns() - held[i].since_ns;
            break;
        }
    }
    return next.unlock(mutex);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
