/*
 * What the cluster keeps of a removed host, for its return (docs/internals/map.md, "Removed hosts"). The record is a
 * field of the settings. It is written before the map that removes the host, and counts only while the map lacks the
 * host or has it as leaving.
 */
#ifndef CORE_CLUSTER_REMOVED_HOSTS_H
#define CORE_CLUSTER_REMOVED_HOSTS_H

#include "core/cluster/cluster_settings.h"

enum { REMOVED_COUNT_MAX = 128 };

struct removed_host {
    struct map_host host; /* as it was, without `machine`: that is a setting of its own */
    uint64_t map_serial;  /* of the last map that had it so */
    uint64_t time_ns;     /* of the removal, since 1970 */
    bool is_automatic;    /* the automatic rebuild has removed it, and no admin has done so, too */
    unsigned pool_count;
    uint32_t pools[POOL_COUNT_MAX]; /* the first shards of the pools that named it with --on */
};

/** Walk over the records that count for this map. Begin with an `*offset` of 0. False: there is no further one. */
bool removed_host_next(const struct cluster_settings *settings, const struct map *map, size_t *offset,
                       struct removed_host *removed);
/** False: no record of this host counts for the map. */
bool removed_host_find(const struct cluster_settings *settings, const struct map *map, const struct host_id *id,
                       struct removed_host *removed);

/** An edit of the map that removes hosts. */
struct host_removal {
    const struct map *before;
    struct host_set hosts; /* by their positions in `before` */
    uint64_t time_ns;
    bool is_automatic;
};
/**
 * Store the records of a removal. Beyond REMOVED_COUNT_MAX, the oldest ones go, first those of admins. A host that is
 * leaving already is only given up. Idempotent. AREG_ETOOBIG, AREG_ENOMEM.
 */
enum areg_error removed_hosts_put(struct cluster_settings *settings, const struct host_removal *removal) MUST_USE;
/** Let the removal of this host count as an admin's, if it has a record. AREG_ETOOBIG, AREG_ENOMEM. */
enum areg_error removed_host_give_up(struct cluster_settings *settings, const struct host_id *id) MUST_USE;
/** Whether this error of writing a record would come again. The host is then removed without its record. */
bool removed_hosts_cannot_be_stored(enum areg_error error);

bool settings_field_is_removed_host(const struct settings_field *field);
/** Whether an edit drops this field: the record of a host that is back, or an orphan unless its host has a record. */
bool settings_field_is_obsolete(const struct cluster_settings *settings, const struct settings_field *field,
                                const struct map *map);

#endif
