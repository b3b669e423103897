/*
 * The steps that give hosts new keys, for `init-host`, `replace` and `rotate`:
 *
 *     list the new keys --> the admin installs them --> wait until the hosts use them --> remove the old keys
 *
 * Each step may be repeated, and both keys of a host are listed until it uses the new one. The steps keep no state: a
 * host's old keys are all its keys except the new one.
 */
#ifndef RECONFIG_RUN_SECURITY_NEW_KEYS_H
#define RECONFIG_RUN_SECURITY_NEW_KEYS_H

#include "reconfig/run/admin.h"

struct keyed_hosts {
    unsigned count;
    struct keyed_host {
        struct member member;  /* its id and address */
        struct public_key key; /* the new one; not used in an open cluster */
    } at[CHANGE_HOST_COUNT_MAX];
};

/** NULL: no host has this id. */
const struct keyed_host *new_keys_find(const struct keyed_hosts *hosts, const char *name);

/** Add the keys to the allow-list, in one change. */
enum exit_code new_keys_list(struct admin *admin, const struct keyed_hosts *hosts) MUST_USE;
/** Refuse if the admin's seeds, which have these keys, would reach no host once the hosts use their new keys. */
enum exit_code new_keys_check_seeds(const struct admin *admin, const struct cluster_view *view,
                                    const struct keyed_hosts *hosts, const struct public_key *seed_keys,
                                    unsigned seed_count) MUST_USE;
/** Whether all hosts answer now, in a closed cluster with their new keys. */
bool new_keys_are_used(const struct admin *admin, const struct keyed_hosts *hosts);
/** Wait for that, until nothing has changed for `patience_ns`. */
enum exit_code new_keys_await(const struct admin *admin, const struct keyed_hosts *hosts,
                              uint64_t patience_ns) MUST_USE;
/** Remove all other keys of these names, in one change. For a client or an admin, only id and key count. */
enum exit_code new_keys_remove_old(struct admin *admin, const struct keyed_hosts *hosts) MUST_USE;

#endif
