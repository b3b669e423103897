/*
 * Sends many requests to hosts that are known to be up, a few at a time, and collects the replies. As in hosts.h, these
 * bypass the client engine. A host that stops answering is given up for good, so that it delays the caller only once.
 */
#ifndef RECONFIG_CLI_QUERIES_H
#define RECONFIG_CLI_QUERIES_H

#include "reconfig/cli/hosts.h"

struct query {
    unsigned host;          /* as numbered by queries_add_host() */
    struct request request; /* with its own `op` and `phase` */
    bool is_answered;
    bool is_ok;
    struct slice payload; /* of the reply */
};

struct queries {
    unsigned count;
    struct query *at;

    /* Private. */
    unsigned room;
    uint32_t round;
    struct keyring *keyring;
    struct dealers *dealers;
    struct packet_writer *writer;
    unsigned host_count;
    struct query_line *lines;
};

/** The connections are sealed, unless `keyring` is NULL. AREG_ENOMEM, AREG_EIO; call queries_close() in any case. */
enum areg_error queries_open(struct queries *queries, struct keyring *keyring) MUST_USE;
void queries_close(struct queries *queries);
/** Begin to connect. Hosts are numbered from 0. AREG_EBUSY (too many hosts), AREG_EINVAL (no such address). */
enum areg_error queries_add_host(struct queries *queries, const char *address) MUST_USE;

/** Queue a request, and take a further reference to its payload. False: out of memory. */
bool queries_add(struct queries *queries, unsigned host, const struct request *request);
/** Send the queued requests, and wait until each is answered, or its host is given up. */
void queries_run(struct queries *queries);
/** Drop the requests and their replies, to make room for the next round. */
void queries_clear(struct queries *queries);

#endif
