/*
 * The setting `moved`: the addresses at which some hosts are now. They take the place of the addresses in descriptors
 * and in the cluster file. Only an admin sets them: a host that announced its own address could be a copy.
 */
#ifndef CORE_CLUSTER_MOVED_H
#define CORE_CLUSTER_MOVED_H

#include "core/cluster/config.h"

#define MOVED_FORM "ID@tcp://HOST:PORT"

struct moved_host {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
};

/** No id and no address is in it twice. */
struct moved {
    unsigned count;
    struct moved_host hosts[HOST_COUNT_MAX];
};

/** Add one entry of the form MOVED_FORM. Returns its problem, as a static sentence; NULL if it has none. */
const char *moved_add(struct moved *moved, const char *text, size_t text_bytes) MUST_USE;
/** The same for entries with commas between them, or none. After a problem, `*culprit` borrows that entry. */
const char *moved_add_list(struct moved *moved, const char *list, struct slice *culprit) MUST_USE;
/** The list for moved_add_list(); the caller frees it. NULL: out of memory. */
char *moved_print(const struct moved *moved);

/** The address of a host: the one in `moved`, which may be NULL, or else `address`. */
const char *moved_address(const struct moved *moved, const struct host_id *id, const char *address);

#endif
