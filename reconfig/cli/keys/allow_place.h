/*
 * The allow-list that a command works on: the cluster's, or that of a file.
 *
 * In the cluster, a change is done when a majority of every current configuration has stored it. Any two majorities
 * share a host, so the next admin reads the change, and takes a larger version.
 */
#ifndef RECONFIG_CLI_KEYS_ALLOW_PLACE_H
#define RECONFIG_CLI_KEYS_ALLOW_PLACE_H

#include "client/health/view.h"
#include "core/text/json_writer.h"
#include "reconfig/cli/program.h"

struct allow_place {
    struct admin *admin;
    const char *path;         /* of the file; NULL: the cluster */
    bool may_create;          /* a missing file is an empty list */
    int directory_fd;         /* of the file, locked against other admins */
    struct cluster_view view; /* of a file: only `list` */
    bool *has_stored;         /* for each host of the view, after allow_place_store() */
};

/**
 * Read the list; the caller has filled in the first three fields. In the cluster, this needs an admin's key, and the
 * list is complete only if allow_place_check() agrees. Call allow_place_close() in any case.
 */
enum exit_code allow_place_open(struct allow_place *place, enum view_kind kind) MUST_USE;
enum exit_code allow_place_check(const struct allow_place *place) MUST_USE;
void allow_place_close(struct allow_place *place);

/** The list with `changes`, for allow_unref(). */
enum exit_code allow_place_merge(const struct allow_place *place, const struct allow_list *changes,
                                 struct allow_list **merged) MUST_USE;
/** Store the changes, and name the members that lack them. Prints the error unless the change is done. */
enum exit_code allow_place_store(struct allow_place *place, const struct allow_list *changes);
/** After a change: the members "stored" and "lacking", or "file". */
void allow_place_print_json(struct json_writer *json, const struct allow_place *place);

#endif
