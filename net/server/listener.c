#include "net/server/listener.h"

#include "core/address.h"
#include "net/socket/stream.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool print_bound(int fd, char bound[ADDRESS_BYTES_MAX + 1])
{
    struct sockaddr_storage own = {0};
    socklen_t own_bytes = sizeof own;
    char host[64];
    char port[8];
    if (getsockname(fd, (struct sockaddr *)&own, &own_bytes) != 0 ||
        getnameinfo((struct sockaddr *)&own, own_bytes, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return false;
    snprintf(bound, ADDRESS_BYTES_MAX + 1, own.ss_family == AF_INET6 ? "tcp://[%s]:%s" : "tcp://%s:%s", host, port);
    return true;
}

static int listen_at(const struct addrinfo *at, char bound[ADDRESS_BYTES_MAX + 1])
{
    const int on = 1;
    const int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 && stream_set_options(fd) &&
        bind(fd, at->ai_addr, at->ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0 && print_bound(fd, bound))
        return fd;
    const int cause = errno;
    close(fd);
    errno = cause;
    return -1;
}

int listener_open(const char *address, char bound[ADDRESS_BYTES_MAX + 1])
{
    char host[ADDRESS_BYTES_MAX + 1];
    const char *port = address_split(address, host);
    const struct addrinfo hints = {.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    if (getaddrinfo(host, *port == '*' ? "0" : port, &hints, &found) != 0) {
        errno = EADDRNOTAVAIL;
        return -1;
    }
    /* IPv4 first, as clients try them. */
    static const int families[] = {AF_INET, AF_INET6};
    int fd = -1;
    errno = EADDRNOTAVAIL;
    for (unsigned i = 0; i < sizeof families / sizeof families[0]; i++)
        for (const struct addrinfo *at = found; at && fd < 0 && errno == EADDRNOTAVAIL; at = at->ai_next)
            if (at->ai_family == families[i])
                fd = listen_at(at, bound);
    const int cause = errno;
    freeaddrinfo(found);
    errno = cause;
    return fd;
}

enum areg_error listener_error(const char *address, int cause, char why[NET_WHY_BYTES])
{
    if (cause == EADDRINUSE) {
        snprintf(why, NET_WHY_BYTES, "the address %s is in use by another process", address);
        return AREG_EBUSY;
    }
    if (cause == ENODEV || cause == EADDRNOTAVAIL || cause == EINVAL) {
        snprintf(why, NET_WHY_BYTES, "the address %s does not belong to this machine", address);
        return AREG_EINVAL;
    }
    snprintf(why, NET_WHY_BYTES, "cannot listen on %s: %s", address, strerror(cause));
    return AREG_EIO;
}
