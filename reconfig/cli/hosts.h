/*
 * Queries hosts for their identity, status and transfer progress, over separate connections. The replies bypass the
 * client engine and never count towards a quorum.
 */
#ifndef RECONFIG_CLI_HOSTS_H
#define RECONFIG_CLI_HOSTS_H

#include "core/error.h"
#include "core/message.h"
#include "server/figures.h"

/** A query whether a host serves one configuration. */
struct host_probe {
    uint32_t shard;
    struct config_id config;
    bool has_answered;
    enum reply_status status;
};

/**
 * A query to one host, and its replies. The host gets a HELLO and `request`, a STATUS or TRANSFER that the caller fills
 * in except for `op`.
 */
struct host_asked {
    struct host_id id;         /* used by the caller only */
    unsigned membership_count; /* used by the caller only: current and pending configurations with this host */
    char address[ADDRESS_BYTES_MAX + 1];
    struct request request;
    bool is_awaited; /* wait for the answer even if it is late */
    unsigned probe_count;
    struct host_probe *probes; /* allocated by host_probe_add(); NULL: no probes */

    bool is_up; /* the host answered HELLO */
    struct hello_reply hello;
    uint32_t round_trip_us;
    bool has_answered; /* the host answered `request` */
    enum reply_status status;
    struct transfer_progress transfer; /* TRANSFER, REPLY_OK */
    char *text;                        /* STATUS: a JSON object, to be freed with hosts_fini(); or NULL */
};

/**
 * Query all hosts in parallel, with retries, until all have answered or CLOCK_MONOTONIC reaches `until_ns`.
 *
 * After the first answer, the other hosts get one more second, or four if they are connected. A host with `is_awaited`
 * gets until `until_ns`, unless its address refuses connections.
 *
 * Returns AREG_EBUSY (too many hosts), AREG_ENOMEM, AREG_EIO.
 */
enum areg_error hosts_ask(struct host_asked *hosts, unsigned host_count, uint64_t until_ns) MUST_USE;
void hosts_fini(struct host_asked *hosts, unsigned host_count);
/** Also ask the host whether it serves `config`. False: out of memory. */
bool host_probe_add(struct host_asked *host, const struct config *config) MUST_USE;

/** The host with this id, or NULL. */
const struct host_asked *hosts_find(const struct host_asked *hosts, unsigned host_count, const struct host_id *id);
/** Look up a number in the host's status by its path (server/figures.h); false if it is missing. */
bool host_number(const struct host_asked *host, const char *path, uint64_t *number);
/** Whether the figure at `path` equals `text`. Booleans compare as "true" and "false". */
bool host_says(const struct host_asked *host, const char *path, const char *text);

enum member_state {
    MEMBER_UP,
    MEMBER_DOWN,
    MEMBER_STRANGER, /* another id answers at its address */
    MEMBER_SILENT,   /* running, but not serving: it has lost its disk, or has only just started */
};
/** The state of a member, according to the replies in `host`; NULL means that it was not queried. */
enum member_state member_state(const struct config *config, unsigned member_index, const struct host_asked *host);

#endif
