#include "server/daemon/listen.h"

#include "core/os/clock.h"
#include "net/socket/lookup.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

enum { RETRY_MS = 500, SLOW_LOOKUP_MS = 2000 };

/* A host that does not listen yet. */
struct attempt {
    struct service **service;
    struct host *host;
    int signal_fd; /* readable while SIGTERM or SIGINT is pending */
    char *why;     /* NET_WHY_BYTES */
};

/* Overwrite `own` with the host's entry in the finalized configuration that was made last. */
static void find_latest(struct host *host, struct member *own)
{
    struct config_snapshot *configs = host_configs(host);
    struct config config;
    uint64_t latest_ns = 0;
    for (uint32_t i = 0; configs && i < configs->joined_count; i++) {
        if (!configs->joined[i].is_final)
            continue;
        config_entry_decode(&configs->joined[i], &config);
        if (config.time_ns <= latest_ns)
            continue;
        latest_ns = config.time_ns;
        *own = config.members[configs->joined[i].member_index];
    }
    config_snapshot_unref(configs);
}

static void tell_waiting(const struct attempt *attempt)
{
    struct host *host = attempt->host;
    log_about(host->log, &host->troubles.shortages, clock_now_ns(), slice_borrow(attempt->why, strlen(attempt->why)),
              LOG_WARN,
              "%s; this host keeps trying, and serves nothing until then. To start without the name, set "
              "listen to tcp://0.0.0.0:PORT",
              attempt->why);
}

/* Wait until `fd` is readable; -1: only for the time. AREG_EUNAVAIL: the time is over. AREG_ECANCELED. */
static enum areg_error await(const struct attempt *attempt, int fd, int wait_ms)
{
    struct pollfd polled[] = {{.fd = attempt->signal_fd, .events = POLLIN}, {.fd = fd, .events = POLLIN}};
    poll(polled, 2, wait_ms);
    return polled[0].revents ? AREG_ECANCELED : polled[1].revents ? AREG_OK : AREG_EUNAVAIL;
}

/* On another thread, because a signal cannot interrupt the resolver. */
static enum areg_error resolve(const struct attempt *attempt, const char *address, struct numbers *numbers)
{
    struct lookup *lookup = lookup_start(address);
    if (!lookup) {
        snprintf(attempt->why, NET_WHY_BYTES, "cannot look up %s: out of memory, threads or descriptors", address);
        return AREG_ENOMEM;
    }
    enum areg_error error = AREG_OK;
    snprintf(attempt->why, NET_WHY_BYTES, "the name in %s does not resolve yet: the name server is slow", address);
    while (error != AREG_ECANCELED && !lookup_take(lookup, numbers))
        if ((error = await(attempt, lookup_fd(lookup), SLOW_LOOKUP_MS)) == AREG_EUNAVAIL)
            tell_waiting(attempt);
    lookup_drop(lookup);
    return error == AREG_ECANCELED ? error : AREG_OK;
}

/* AREG_ENOTFOUND: the name does not resolve. AREG_EUNAVAIL: it resolves to another machine, maybe to our last one. */
static enum areg_error try_address(const struct attempt *attempt, const char *address)
{
    if (!listener_needs_lookup(address))
        return service_start(attempt->service, attempt->host, address, attempt->why);
    struct numbers numbers = {0};
    enum areg_error error = resolve(attempt, address, &numbers);
    if (error != AREG_OK)
        return error;
    if (numbers.count == 0) {
        snprintf(attempt->why, NET_WHY_BYTES, "the name in %s does not resolve yet", address);
        return AREG_ENOTFOUND;
    }
    for (unsigned i = 0; i < numbers.count; i++) {
        error = service_start(attempt->service, attempt->host, numbers.at[i], attempt->why);
        if (error != AREG_EINVAL)
            return error;
    }
    snprintf(attempt->why, NET_WHY_BYTES, "%.128s resolves to %.64s, which does not belong to this machine", address,
             numbers.at[0]);
    return AREG_EUNAVAIL;
}

static enum areg_error try_addresses(const struct attempt *attempt)
{
    struct host *host = attempt->host;
    const struct settings settings = host_settings(host);
    const char *given = settings.listen ? settings.listen : moved_address(settings.moved, &host->id, NULL);
    if (given)
        return try_address(attempt, given);
    const char *first = host->cluster->hosts[cluster_host_index(host->cluster, &host->id)].address;
    struct member own = {0};
    find_latest(host, &own);
    if (!own.address[0] || strcmp(own.address, first) == 0)
        return try_address(attempt, first);
    const enum areg_error own_error = try_address(attempt, own.address);
    if (own_error == AREG_OK || own_error == AREG_ENOTFOUND || own_error == AREG_ECANCELED)
        return own_error;
    /* The address may be that of a proxy. */
    log_about(host->log, &host->troubles.shortages, clock_now_ns(), slice_borrow(own.address, strlen(own.address)),
              LOG_WARN, "%s; trying the address in the cluster file. To choose one, set listen", attempt->why);
    char own_why[NET_WHY_BYTES];
    memcpy(own_why, attempt->why, sizeof own_why);
    const enum areg_error error = try_address(attempt, first);
    if (error != AREG_EINVAL || own_error != AREG_EUNAVAIL)
        return error;
    memcpy(attempt->why, own_why, sizeof own_why);
    return own_error;
}

enum areg_error listen_and_serve(struct service **service, struct host *host, char why[NET_WHY_BYTES])
{
    sigset_t ending;
    sigemptyset(&ending);
    sigaddset(&ending, SIGTERM);
    sigaddset(&ending, SIGINT);
    const struct attempt attempt = {service, host, signalfd(-1, &ending, SFD_CLOEXEC), why};
    if (attempt.signal_fd < 0) {
        snprintf(why, NET_WHY_BYTES, "out of memory or file descriptors");
        return AREG_ENOMEM;
    }
    enum areg_error error = try_addresses(&attempt);
    while (error == AREG_ENOTFOUND || error == AREG_EUNAVAIL) {
        tell_waiting(&attempt);
        error = await(&attempt, -1, RETRY_MS) == AREG_ECANCELED ? AREG_ECANCELED : try_addresses(&attempt);
    }
    close(attempt.signal_fd);
    return error;
}
