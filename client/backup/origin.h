/*
 * Finds out which cluster an export is of. Its name is not enough, nor is its cluster file: the saved folders of
 * "areg-reconfig init" start any number of clusters. But each data directory has its own incarnation.
 */
#ifndef CLIENT_BACKUP_ORIGIN_H
#define CLIENT_BACKUP_ORIGIN_H

#include "client/backup/backup.h"

/** Fill a zeroed `origin`, except for `restored_id`. The call's pool must have been listed or probed. */
bool origin_take(struct backup *backup, struct export_origin *origin);

#endif
