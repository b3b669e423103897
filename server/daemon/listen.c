#include "server/daemon/listen.h"

#include "core/cluster/address.h"
#include "core/os/clock.h"
#include "net/server/gate.h"
#include "net/socket/lookup.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

enum { RETRY_MS = 500, SLOW_LOOKUP_MS = 2000 };

static_assert((int)LOOKUP_NUMBER_MAX <= (int)GATE_LISTENER_COUNT_MAX, "each address of a name gets a socket");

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

/* A host that joins with keys serves nobody before it has the cluster's list. */
static bool admits_only_keys(const struct host *host)
{
    return host->keyring &&
           (host->first_list->closing.is_closed || (host->has_keyed_seed && host->first_list->record_count == 0));
}

/* Whether a host of the cluster file has the same port on another loopback address, as in a trial on one machine. */
static bool shares_port(const struct attempt *attempt, const char *own)
{
    const struct cluster *cluster = attempt->host->cluster;
    const uint64_t until_ms = clock_now_ms() + SLOW_LOOKUP_MS;
    for (const struct cluster_host *other = cluster->hosts; other < cluster->hosts + cluster->host_count; other++) {
        if (host_id_equal(&other->id, &attempt->host->id) ||
            strcmp(strrchr(other->address, ':'), strrchr(own, ':')) != 0)
            continue;
        const uint64_t now_ms = clock_now_ms();
        struct lookup *lookup = now_ms < until_ms ? lookup_start(other->address) : NULL;
        struct numbers numbers;
        const bool is_found = lookup && await(attempt, lookup_fd(lookup), (int)(until_ms - now_ms)) == AREG_OK &&
                              lookup_take(lookup, &numbers) && numbers.count > 0;
        lookup_drop(lookup);
        if (is_found && address_scope(numbers.at[0]) == ADDRESS_LOOPBACK && strcmp(numbers.at[0], own) != 0)
            return true;
    }
    return false;
}

static void add_address(const struct attempt *attempt, const char *address)
{
    char why[NET_WHY_BYTES];
    const enum areg_error error = service_add_address(*attempt->service, address, why);
    if (error == AREG_OK)
        log_write(attempt->host->log, LOG_INFO, "also listening on %s", address);
    else if (error != AREG_EINVAL) /* which means a kernel without IPv6 */
        log_write(attempt->host->log, LOG_WARN, "%s; clients that use it cannot reach this host", why);
}

/* Other machines resolve the name to an address that is not known here, and that DHCP may give out only later. */
static enum areg_error start_hidden(const struct attempt *attempt, const char *number, const char cause[NET_WHY_BYTES])
{
    struct host *host = attempt->host;
    const char *port = strrchr(number, ':');
    char any[ADDRESS_BYTES_MAX + 1];
    snprintf(any, sizeof any, "tcp://0.0.0.0%s", port);
    enum areg_error error = admits_only_keys(host) && !shares_port(attempt, number)
                                ? service_start(attempt->service, host, any, attempt->why)
                                : AREG_EBUSY;
    if (error == AREG_OK) {
        log_write(host->log, LOG_INFO, "%s, so this host listens on all addresses; to choose one, set listen", cause);
        snprintf(any, sizeof any, "tcp://[::]%s", port);
        add_address(attempt, any);
    }
    if (error != AREG_EBUSY)
        return error;
    error = service_start(attempt->service, host, number, attempt->why);
    if (error == AREG_OK)
        log_write(host->log, LOG_WARN,
                  "%s, so other machines cannot reach this host. Correct that entry, or set listen to tcp://IP%s%s",
                  cause, port,
                  admits_only_keys(host) ? "" : "; everybody who reaches that address gets in without a key");
    return error;
}

/* Some clients may have only one kind of address, or only one of the networks. */
static void add_others(const struct attempt *attempt, const char *address, const struct numbers *numbers,
                       unsigned bound_index)
{
    const char *bound = numbers->at[bound_index];
    for (unsigned i = 0; i < numbers->count; i++) {
        const char *number = numbers->at[i];
        bool is_new = strcmp(number, bound) != 0 && address_scope(number) == ADDRESS_ANYWHERE;
        for (unsigned j = 0; j < i; j++)
            is_new &= strcmp(number, numbers->at[j]) != 0;
        if (is_new && admits_only_keys(attempt->host))
            add_address(attempt, number);
        else if (is_new)
            log_write(attempt->host->log, LOG_WARN,
                      "%s also resolves to %s, but a host that admits clients without a key listens only on %s. For "
                      "all addresses, of IPv4 and IPv6, set listen to tcp://[::]%s",
                      address, number, bound, strrchr(bound, ':'));
    }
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
        char cause[NET_WHY_BYTES];
        const bool is_hidden = listener_is_hidden(address, numbers.at[i], cause);
        error = is_hidden ? start_hidden(attempt, numbers.at[i], cause)
                          : service_start(attempt->service, attempt->host, numbers.at[i], attempt->why);
        if (error == AREG_OK && !is_hidden)
            add_others(attempt, address, &numbers, i);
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
