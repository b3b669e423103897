/*
 * Reads a transactional pool as of one instant (docs/internals/backup.md, "One instant").
 */
#ifndef CLIENT_BACKUP_INSTANT_H
#define CLIENT_BACKUP_INSTANT_H

#include "client/backup/reads.h"
#include "client/backup/snapshot.h"

struct instant_request {
    struct slice prefix;
    struct reader *earlier; /* at the pool's first record, if it has any. Its unchanged values are not read */
    struct reads *reads;    /* empty */
};

/** Fill the empty snapshot, and make it the backup's. If the backup's pool is not transactional, do nothing. */
bool instant_take(struct snapshot *snapshot, const struct instant_request *request);

#endif
