/*
 * `secure`: who connects without a key, and closing the cluster to them, or opening it again.
 *
 * A change has two steps, so that the admin can see in between which clients it locks out.
 */
#ifndef RECONFIG_RUN_SECURITY_SECURE_H
#define RECONFIG_RUN_SECURITY_SECURE_H

#include "reconfig/run/security/allow_place.h"
#include "reconfig/run/security/keyless.h"

/** The members of the cluster. Call view_drop() in any case. */
enum exit_code admin_find_members(struct admin *admin, struct cluster_view *view) MUST_USE;

struct secure_change {
    /* Set by the command, which zeroes the rest. */
    struct allow_place *place;
    bool closes;    /* false: it opens */
    bool is_forced; /* also without an admin's key on the list, and with members down */

    unsigned caller_count;
    struct keyless_caller *callers; /* those that the change locks out; for free() */
    bool has_recent_caller;         /* one of them is probably still in use */
};

/** Read the list, check the change, and find the callers. Nothing is changed. */
enum exit_code secure_prepare(struct secure_change *change) MUST_USE;
/** Store the change, and wait until the members act on it. */
enum exit_code secure_store(const struct secure_change *change) MUST_USE;

#endif
