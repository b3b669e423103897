#include "reconfig/cli/knock.h"

#include "core/address.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

/* No caller waits longer than this for the result. */
enum { CONNECT_SECONDS_MAX = 60 };

struct knock {
    atomic_int holder_count; /* references: the thread and the caller */
    atomic_bool is_refused;
    char host[ADDRESS_BYTES_MAX + 1];
    char port[ADDRESS_BYTES_MAX + 1];
};

static void let_go(struct knock *knock)
{
    if (atomic_fetch_sub(&knock->holder_count, 1) == 1)
        free(knock);
}

/* True only if it is certain that nothing listens at this address. */
static bool is_refused_at(const struct addrinfo *address)
{
    const struct timeval patience = {.tv_sec = CONNECT_SECONDS_MAX};
    const int fd = socket(address->ai_family, address->ai_socktype | SOCK_CLOEXEC, address->ai_protocol);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) != 0) {
        if (fd >= 0)
            close(fd);
        return false;
    }
    const int cause = connect(fd, address->ai_addr, address->ai_addrlen) == 0 ? 0 : errno;
    close(fd);
    return cause == ECONNREFUSED || cause == EHOSTUNREACH || cause == ENETUNREACH;
}

static void *run(void *arg)
{
    struct knock *knock = arg;
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *addresses = NULL;
    const int error = getaddrinfo(knock->host, knock->port, &wanted, &addresses);
    bool is_refused = error == EAI_NONAME;
    if (error == 0) {
        is_refused = true;
        for (const struct addrinfo *address = addresses; address && is_refused; address = address->ai_next)
            is_refused = is_refused_at(address);
        freeaddrinfo(addresses);
    }
    atomic_store(&knock->is_refused, is_refused);
    let_go(knock);
    return NULL;
}

struct knock *knock_begin(const char *address)
{
    struct knock *knock = calloc(1, sizeof *knock);
    pthread_t thread;
    if (!knock)
        return NULL;
    snprintf(knock->port, sizeof knock->port, "%s", address_split(address, knock->host));
    atomic_init(&knock->holder_count, 2);
    if (pthread_create(&thread, NULL, run, knock) != 0) {
        free(knock);
        return NULL;
    }
    pthread_detach(thread);
    return knock;
}

bool knock_is_refused(const struct knock *knock)
{
    return knock && atomic_load(&knock->is_refused);
}

void knock_end(struct knock *knock)
{
    if (knock)
        let_go(knock);
}
