/*
 * What `areg-reconfig` needs of export and import, beyond areg.h.
 */
#ifndef CLIENT_LIB_BACKUP_EXPORT_H
#define CLIENT_LIB_BACKUP_EXPORT_H

#include "core/base/buffer.h"
#include "core/base/error.h"

#include <areg.h>

/**
 * The checks of an export, without a file: report each broken log, queue and object as AREG_PROBLEM_UNREADABLE, which
 * does not fail the call.
 */
enum areg_error export_check(struct areg_client *client, const struct areg_export_options *options,
                             struct areg_backup_report *report) MUST_USE;
/** Read only the header of an export. `*setup` is counted (client/backup/setup.h), and empty if the file has none. */
enum areg_error export_read_setup(const char *path, struct slice *setup, struct areg_backup_report *report) MUST_USE;

struct pool;
struct restore_state;

/** restore_state_add_import() for a pool by name, or, if `pool` is zeroed, for those of the cluster file. */
enum areg_error import_find_open(struct areg_client *client, const struct pool *pool, uint32_t timeout_ms,
                                 struct restore_state *state) MUST_USE;
/** restore_state_abandon_imports(). */
enum areg_error import_abandon(struct areg_client *client, struct areg_backup_report *report) MUST_USE;

#endif
