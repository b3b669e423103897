/*
 * An export or an import (client/backup/) on the application's handle: its port, its calls, its progress callback and
 * its interrupts.
 */
#ifndef CLIENT_LIB_BACKUP_HANDLE_BACKUP_H
#define CLIENT_LIB_BACKUP_HANDLE_BACKUP_H

#include "client/backup/backup.h"
#include "client/lib/handle.h"

/** Zeroed, except for `client`. It needs handle_backup_fini() as its cleanup. */
struct handle_backup {
    struct backup backup;       /* first */
    struct areg_client *client; /* NULL: a file is only checked */
    struct backup_driver driver;
    areg_progress_fn *progress;
    uint64_t progress_ns; /* when `progress` is due; 0: the call has not begun */
};

/** The arguments are from the application's options. */
bool handle_backup_begin(struct handle_backup *own, uint32_t timeout_ms, areg_progress_fn *progress,
                         areg_problem_fn *problem, void *arg);
/** Give the outcome to the application; `report` may be NULL. */
enum areg_error handle_backup_end(struct handle_backup *own, struct areg_backup_report *report) MUST_USE;
void handle_backup_fini(struct handle_backup *own);
/** Wait until poll() shows these events. The handle's operations go on meanwhile. */
bool handle_backup_await_fd(struct handle_backup *own, int fd, short events);
/** Operations that nobody drives would time out. Returns whether there are any. */
bool handle_backup_drive(struct handle_backup *own, uint64_t for_ns);

#endif
