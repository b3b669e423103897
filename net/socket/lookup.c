#include "net/socket/lookup.h"

#include "core/cluster/address.h"
#include "core/os/descriptor.h"
#include "core/os/fork_guard.h"
#include "core/os/thread.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <resolv.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* Enough for getaddrinfo() with any module of the name service. */
enum { STACK_BYTES = 256 << 10 };

static size_t stack_bytes; /* of a thread; 0: the default */

/*
 * glibc takes the program's thread-local variables out of each thread's stack, and only this function of it knows their
 * size. It is asked at load time, because dlsym() takes a lock that a caller of the library may be waiting behind.
 */
__attribute__((constructor)) static void measure_stack(void)
{
    size_t (*get_min_bytes)(const pthread_attr_t *attributes);
    void *found = dlsym(RTLD_DEFAULT, "__pthread_get_minstack");
    if (!found)
        return;
    memcpy(&get_min_bytes, &found, sizeof found);
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    stack_bytes = get_min_bytes(&attributes) + STACK_BYTES;
    pthread_attr_destroy(&attributes);
}

struct lookup {
    atomic_uint reference_count; /* held by the caller and by the thread */
    atomic_bool is_answered;
    int fd;
    char address[ADDRESS_BYTES_MAX + 1];
    struct numbers numbers; /* the thread's until `is_answered` */
};

bool numbers_of_number(const char *address, struct numbers *numbers)
{
    char host[ADDRESS_BYTES_MAX + 1];
    struct in_addr ipv4;
    address_split(address, host);
    if (!strchr(address, '[') && inet_pton(AF_INET, host, &ipv4) != 1)
        return false;
    numbers->count = 1;
    snprintf(numbers->at[0], sizeof numbers->at[0], "%s", address);
    return true;
}

static void add(struct numbers *numbers, const struct addrinfo *found, const char *port)
{
    char host[NI_MAXHOST];
    if (numbers->count == LOOKUP_NUMBER_MAX ||
        getnameinfo(found->ai_addr, found->ai_addrlen, host, sizeof host, NULL, 0, NI_NUMERICHOST) != 0)
        return;
    char *at = numbers->at[numbers->count];
    const int bytes =
        snprintf(at, sizeof numbers->at[0], found->ai_family == AF_INET6 ? "tcp://[%s]:%s" : "tcp://%s:%s", host, port);
    numbers->count += bytes > 0 && bytes <= ADDRESS_BYTES_MAX;
}

/** Blocks without a timeout. IPv4 addresses come before IPv6. */
static void numbers_find(const char *address, struct numbers *numbers)
{
    if (numbers_of_number(address, numbers))
        return;
    char host[ADDRESS_BYTES_MAX + 1];
    const char *port = address_split(address, host);
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    errno = 0;
    if (getaddrinfo(host, NULL, &hints, &found) != 0) {
        numbers->is_starved = errno == EMFILE || errno == ENFILE || errno == ENOMEM;
        return;
    }
    static const int families[] = {AF_INET, AF_INET6};
    for (unsigned i = 0; i < sizeof families / sizeof families[0]; i++)
        for (const struct addrinfo *each = found; each; each = each->ai_next)
            if (each->ai_family == families[i])
                add(numbers, each, port);
    freeaddrinfo(found);
}

/* Free this thread's resolver state. Otherwise glibc does it as the thread ends, under the resolver's lock. */
static void close_resolver(void)
{
    if (_res.nscount == 0)
        return;
    res_nclose(&_res);
    _res.nscount = 0;
    _res.options = 0; /* or the next thread that gets this stack would take it for a state without name servers */
}

static void *run(void *arg)
{
    struct lookup *lookup = arg;
    const uint64_t one = 1;
    const struct fork_guard guard = fork_guard_enter();
    numbers_find(lookup->address, &lookup->numbers);
    close_resolver();
    fork_guard_leave(guard);
    atomic_store(&lookup->is_answered, true);
    const ssize_t written = write(lookup->fd, &one, sizeof one);
    (void)written; /* the first write to an eventfd never fails */
    lookup_drop(lookup);
    return NULL;
}

static int start_thread(struct lookup *lookup)
{
    pthread_t thread;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    if (stack_bytes > 0)
        pthread_attr_setstacksize(&attributes, stack_bytes);
    const int rc = thread_start(&thread, &attributes, run, lookup);
    pthread_attr_destroy(&attributes);
    return rc;
}

struct lookup *lookup_start(const char *address)
{
    struct lookup *lookup = calloc(1, sizeof *lookup);
    if (!lookup)
        return NULL;
    snprintf(lookup->address, sizeof lookup->address, "%s", address);
    atomic_init(&lookup->reference_count, 2);
    lookup->fd = descriptor_above_stderr(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    if (lookup->fd >= 0 && start_thread(lookup) == 0)
        return lookup;
    if (lookup->fd >= 0)
        close(lookup->fd);
    free(lookup);
    return NULL;
}

int lookup_fd(const struct lookup *lookup)
{
    return lookup->fd;
}

bool lookup_take(struct lookup *lookup, struct numbers *numbers)
{
    if (!atomic_load(&lookup->is_answered))
        return false;
    *numbers = lookup->numbers;
    return true;
}

void lookup_drop(struct lookup *lookup)
{
    if (!lookup || atomic_fetch_sub(&lookup->reference_count, 1) > 1)
        return;
    if (lookup->fd >= 0)
        close(lookup->fd);
    free(lookup);
}

void lookup_forget(struct lookup *lookup)
{
    if (!lookup)
        return;
    close(lookup->fd);
    lookup->fd = -1;
    atomic_store(&lookup->reference_count, 1);
}
