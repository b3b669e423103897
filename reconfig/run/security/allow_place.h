/*
 * `allow`: reads and changes the allow-list of the cluster, or that of a file.
 *
 * In the cluster, a change is done when a majority of every current configuration has stored it. Any two majorities
 * share a host, so the next admin reads the change, and takes a larger version.
 *
 * A file gets the same checks, but the caller reads it into `view.list` before, and writes `merged` afterwards.
 */
#ifndef RECONFIG_RUN_SECURITY_ALLOW_PLACE_H
#define RECONFIG_RUN_SECURITY_ALLOW_PLACE_H

#include "reconfig/run/admin.h"
#include "reconfig/run/security/allow_edit.h"

/** The list that a command works on. The caller sets the first two fields, and calls allow_place_fini() in any case. */
struct allow_place {
    struct admin *admin;
    bool is_file;
    struct cluster_view view; /* before the change; of a file: only `list` */

    struct allow_list *changes;
    struct allow_list *merged; /* the list with the changes; for a file, it is always set after a change */
    bool *has_stored;          /* in the cluster, for each host of the view */
};

/** Read the whole list into `view.list`. */
enum exit_code allow_place_read(struct allow_place *place) MUST_USE;
/** Read the list, check the edit, and store it. With `is_forced`, it may lock out an admin or a member. */
enum exit_code allow_place_edit(struct allow_place *place, const struct allow_edit *edit, bool is_forced) MUST_USE;
/**
 * After allow_place_check(): store these records, listed or removed, in one change. They get their version. It is
 * refused if it locks anybody out.
 */
enum exit_code allow_place_put(struct allow_place *place, struct allow_record *records, unsigned record_count) MUST_USE;
/** After a change in the cluster: whether the host at this position of the view is a member that has not stored it. */
bool allow_place_lacks(const struct allow_place *place, unsigned index);
void allow_place_fini(struct allow_place *place);

/* The single steps, for secure.h. */

/** In the cluster, this needs an admin's key, and the list is complete only if allow_place_check() agrees. */
enum exit_code allow_place_open(struct allow_place *place, enum view_kind kind) MUST_USE;
enum exit_code allow_place_check(const struct allow_place *place) MUST_USE;
/** Refuse the keys of this list if a host that is up would misread their limits. */
enum exit_code allow_place_check_hosts(const struct allow_place *place, const struct allow_list *keys) MUST_USE;
/** Store `changes`, and name the members that lack them. */
enum exit_code allow_place_store(struct allow_place *place) MUST_USE;

#endif
