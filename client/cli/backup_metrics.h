/*
 * The metrics of `areg backup`, as a file for the node exporter of Prometheus. It lies outside the folder, so it also
 * shows that an empty folder should not be empty.
 */
#ifndef CLIENT_CLI_BACKUP_METRICS_H
#define CLIENT_CLI_BACKUP_METRICS_H

#include "core/limits.h"
#include "core/text/why.h"

#include <areg.h>

enum backup_gap { BACKUP_GAP_SHARDS, BACKUP_GAP_REGISTERS, BACKUP_GAP_INSTANT, BACKUP_GAP_COUNT };

/** What an export lacks of one pool. */
struct pool_gaps {
    char name[POOL_NAME_BYTES_MAX + 1];
    uint64_t counts[BACKUP_GAP_COUNT];
};

struct backup_metrics {
    uint64_t success_s;   /* when the last complete export began, since 1970; 0: there is none */
    uint64_t folder_hash; /* of the path of the folder with the last export; 0: unknown */
    uint64_t mount_depth; /* the number of names in the path of its mount point */
    size_t pool_count;
    struct pool_gaps pools[POOL_COUNT_MAX + 2]; /* with the map, and "" */
};

/** Set the first three fields of the zeroed `metrics`, as far as the file has them. */
void backup_metrics_read(struct backup_metrics *metrics, const char *path);
/** AREG_EIO. */
enum areg_error backup_metrics_write(const struct backup_metrics *metrics, const char *path,
                                     char why[WHY_TEXT_BYTES]) MUST_USE;
void backup_metrics_note_problem(struct backup_metrics *metrics, const struct areg_problem *problem);
/** An export has entered this folder. */
void backup_metrics_note_folder(struct backup_metrics *metrics, const char *folder);
/** Whether the last export went to this path. */
bool backup_metrics_are_of(const struct backup_metrics *metrics, const char *folder);
/** Whether the folder was on a mount then that is missing now. */
bool backup_metrics_miss_mount(const struct backup_metrics *metrics, const char *folder);

#endif
