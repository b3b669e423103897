/*
 * The variant of areg_export() that `areg-reconfig scrub` uses.
 */
#ifndef CLIENT_LIB_BACKUP_EXPORT_H
#define CLIENT_LIB_BACKUP_EXPORT_H

#include "core/error.h"

#include <areg.h>

/**
 * The checks of an export, without a file: report each broken log, queue and object as AREG_PROBLEM_UNREADABLE, which
 * does not fail the call.
 */
enum areg_error export_check(struct areg_client *client, const struct areg_export_options *options,
                             struct areg_backup_report *report) MUST_USE;

#endif
