#include "net/server/listener.h"

#include "core/cluster/address.h"
#include "core/cluster/config.h"
#include "net/socket/stream.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

union ip_address {
    struct sockaddr any;
    struct sockaddr_in v4; /* both have the port at the same place */
    struct sockaddr_in6 v6;
};

/** The parts of an address. */
struct endpoint {
    char host[ADDRESS_BYTES_MAX + 1];
    bool has_brackets;
    uint32_t zone; /* the interface after '%'; 0: none */
    uint16_t port; /* 0: a free one */
    bool is_further;
};

/** As address_is_valid(), but host and port may be "*". */
static bool parse(const char *address, struct endpoint *endpoint)
{
    static const char any_host[] = "tcp://*:";
    char valid[ADDRESS_BYTES_MAX + 1];
    if (snprintf(valid, sizeof valid, "%s", address) > ADDRESS_BYTES_MAX)
        return false;
    if (strncmp(valid, any_host, strlen(any_host)) == 0)
        *strchr(valid, '*') = '0'; /* short for 0.0.0.0 */
    char *colon = strrchr(valid, ':');
    const bool has_any_port = colon && strcmp(colon, ":*") == 0;
    if (has_any_port)
        colon[1] = '1';
    if (!address_is_valid(valid))
        return false;
    const char *port = address_split(valid, endpoint->host);
    endpoint->port = has_any_port ? 0 : (uint16_t)strtoul(port, NULL, 10);
    endpoint->has_brackets = strchr(valid, '[') != NULL;
    char *zone = strrchr(endpoint->host, '%');
    if (!zone)
        return true;
    *zone++ = 0;
    endpoint->zone = if_nametoindex(zone);
    if (endpoint->zone == 0)
        endpoint->zone = (uint32_t)strtoul(zone, NULL, 10);
    return endpoint->zone != 0;
}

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

/** Returns the descriptor, or -1 with errno. */
static int listen_at(const struct sockaddr *ip, const struct endpoint *endpoint, char bound[ADDRESS_BYTES_MAX + 1])
{
    const int on = 1;
    const int is_further = endpoint->is_further;
    const bool is_v6 = ip->sa_family == AF_INET6;
    union ip_address at;
    const socklen_t at_bytes = is_v6 ? sizeof at.v6 : sizeof at.v4;
    memcpy(&at, ip, at_bytes);
    at.v4.sin_port = htons(endpoint->port);
    if (is_v6 && endpoint->zone)
        at.v6.sin6_scope_id = endpoint->zone;
    const int fd = socket(ip->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        (!is_v6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &is_further, sizeof is_further) == 0) &&
        (!is_further || setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on) == 0) && stream_set_options(fd) &&
        bind(fd, &at.any, at_bytes) == 0 && listen(fd, SOMAXCONN) == 0 && print_bound(fd, bound))
        return fd;
    const int cause = errno;
    close(fd);
    errno = cause;
    return -1;
}

/** Try the interface of this name, and then the addresses of the name. Returns 0 or an errno. */
static int listen_at_first(int *fd, const struct endpoint *endpoint, char bound[ADDRESS_BYTES_MAX + 1])
{
    int cause = EADDRNOTAVAIL;
    struct ifaddrs *interfaces;
    if (getifaddrs(&interfaces) == 0) {
        const int family = endpoint->has_brackets ? AF_INET6 : AF_INET;
        for (const struct ifaddrs *at = interfaces; at && cause == EADDRNOTAVAIL; at = at->ifa_next)
            if (at->ifa_addr && at->ifa_addr->sa_family == family && strcmp(at->ifa_name, endpoint->host) == 0)
                cause = (*fd = listen_at(at->ifa_addr, endpoint, bound)) < 0 ? errno : 0;
        freeifaddrs(interfaces);
    }
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    if (cause != EADDRNOTAVAIL || getaddrinfo(endpoint->host, NULL, &hints, &found) != 0)
        return cause;
    /* IPv4 first, as clients try them. */
    static const int families[] = {AF_INET, AF_INET6};
    for (unsigned i = 0; i < sizeof families / sizeof families[0]; i++)
        for (const struct addrinfo *at = found; at && cause == EADDRNOTAVAIL; at = at->ai_next)
            if (at->ai_family == families[i])
                cause = (*fd = listen_at(at->ai_addr, endpoint, bound)) < 0 ? errno : 0;
    freeaddrinfo(found);
    return cause;
}

static enum areg_error open_endpoint(int *fd, const char *address, struct endpoint endpoint,
                                     char bound[ADDRESS_BYTES_MAX + 1], char why[NET_WHY_BYTES])
{
    if (!parse(address, &endpoint)) {
        snprintf(why, NET_WHY_BYTES,
                 "an address must have the form tcp://HOST:PORT, not \"%.128s\"; for example tcp://10.0.0.1:7600 or "
                 "tcp://[::]:7600",
                 address);
        return AREG_EINVAL;
    }
    const int cause = listen_at_first(fd, &endpoint, bound);
    if (cause == 0)
        return AREG_OK;
    if (cause == EADDRINUSE) {
        snprintf(why, NET_WHY_BYTES, "the address %s is in use by another process", address);
        return AREG_EBUSY;
    }
    if (cause == ENODEV || cause == EADDRNOTAVAIL || cause == EAFNOSUPPORT || cause == EINVAL) {
        snprintf(why, NET_WHY_BYTES,
                 "the address %s does not belong to this machine; to listen on all its addresses, use tcp://0.0.0.0%s",
                 address, strrchr(address, ':'));
        return AREG_EINVAL;
    }
    char text[64];
    snprintf(why, NET_WHY_BYTES, "cannot listen on %s: %s", address, strerror_r(cause, text, sizeof text));
    return AREG_EIO;
}

enum areg_error listener_open(int *fd, const char *address, char bound[ADDRESS_BYTES_MAX + 1], char why[NET_WHY_BYTES])
{
    return open_endpoint(fd, address, (struct endpoint){0}, bound, why);
}

enum areg_error listener_open_further(int *fd, const char *address, char why[NET_WHY_BYTES])
{
    char bound[ADDRESS_BYTES_MAX + 1];
    return open_endpoint(fd, address, (struct endpoint){.is_further = true}, bound, why);
}

bool listener_is_hidden(const char *address, const char *bound, char why[NET_WHY_BYTES])
{
    char name[ADDRESS_BYTES_MAX + 1];
    char number[ADDRESS_BYTES_MAX + 1];
    if (!listener_needs_lookup(address) || address_scope(address) == ADDRESS_LOOPBACK ||
        address_scope(bound) != ADDRESS_LOOPBACK)
        return false;
    address_split(address, name);
    address_split(bound, number);
    snprintf(why, NET_WHY_BYTES, "the name %.120s leads to the loopback address %.40s here (see /etc/hosts)", name,
             number);
    return true;
}

bool listener_needs_lookup(const char *address)
{
    struct endpoint endpoint = {0};
    struct in_addr number;
    return parse(address, &endpoint) && !endpoint.has_brackets && !inet_aton(endpoint.host, &number) &&
           if_nametoindex(endpoint.host) == 0;
}

/* ---------------------------------------------------------------- running out of descriptors */

/* One for the process, like its descriptors. */
static atomic_int shortage;

void listener_note_shortage(int cause)
{
    atomic_store(&shortage, cause);
}

int listener_take_shortage(void)
{
    return atomic_exchange(&shortage, 0);
}

/** 0: `fd` is no IP socket. -1: it is not open. */
static int port_of(int fd)
{
    union ip_address own = {0};
    socklen_t own_bytes = sizeof own;
    if (getsockname(fd, &own.any, &own_bytes) != 0)
        return errno == EBADF ? -1 : 0;
    return own.any.sa_family == AF_INET || own.any.sa_family == AF_INET6 ? ntohs(own.v4.sin_port) : 0;
}

bool listener_make_room(int fd)
{
    const int spare_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (spare_fd >= 0) {
        close(spare_fd);
        return true;
    }
    listener_note_shortage(EMFILE);
    const int own_port = port_of(fd);
    for (int other = getdtablesize() - 1; other >= 0; other--) {
        const int port = port_of(other);
        if (port < 0)
            return true; /* it was closed meanwhile, so there is room */
        if (port == own_port && other != fd) {
            /* If another thread has just reused the number, it loses a new connection, and connects again. */
            shutdown(other, SHUT_RDWR);
            return true;
        }
    }
    return false;
}
