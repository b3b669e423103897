/*
 * The awaited hosts: those that the automatic rebuild has removed, and no admin has given up or added again. They are
 * in no configuration, so they are asked at the addresses in their records (core/cluster/removed_hosts.h).
 */
#ifndef RECONFIG_HEALTH_AWAITED_H
#define RECONFIG_HEALTH_AWAITED_H

#include "core/cluster/removed_hosts.h"
#include "reconfig/health/view.h"

enum awaited_state {
    AWAITED_UNASKED, /* the automatic rebuild is off */
    AWAITED_AWAY,    /* it does not answer */
    AWAITED_OLD,     /* it runs with a directory that is not new */
    AWAITED_HELD,    /* it runs, but cannot be added: see `why` */
    AWAITED_NEW,     /* it runs on a new disk */
};

struct awaited_host {
    struct removed_host record;
    enum awaited_state state;
    const char *why; /* static; with AWAITED_HELD */
    /* With AWAITED_NEW. */
    uint64_t incarnation;
    uint64_t used_bytes;
    uint64_t capacity_bytes;
};

struct awaited_hosts {
    unsigned count;
    struct awaited_host at[REMOVED_COUNT_MAX];
};

/** Walk over their records. Begin with an `*offset` of 0. False: there is no further one. */
bool awaited_hosts_next(const struct cluster_view *view, size_t *offset, struct removed_host *record);
/** Whether the automatic rebuild is on, and awaits this host. */
bool awaited_hosts_have(const struct cluster_view *view, const struct host_id *id);
/** List them, and ask them if the automatic rebuild is on. AREG_ENOMEM, AREG_ECANCELED. */
enum areg_error awaited_hosts_ask(struct inquiry *inquiry, const struct cluster_view *view,
                                  struct awaited_hosts *awaited) MUST_USE;

#endif
