/*
 * The folder of `areg backup`. Its files have names like 000012-20261231T023000Z-full.areg. The hidden *index*
 * beside them has their names, and the peaks of the pools. A restore does not need it.
 */
#ifndef CLIENT_CLI_BACKUP_FOLDER_H
#define CLIENT_CLI_BACKUP_FOLDER_H

#include "client/cli/backup_chains.h"
#include "client/cli/backup_guard.h"

#include <limits.h>
#include <stdio.h>

struct backup_files {
    char **paths; /* the oldest first */
    size_t count;
    size_t room;
    FILE *folder; /* from backup_files_of_words(), if it was one. No backup begins there while it is open */
    char warning[WHY_TEXT_BYTES]; /* from the same: which newer files it has left out; or "" */
    char left_out[PATH_MAX];      /* the newest of these; or "" */
};

/** All exports in the folder. backup_files_fini() must follow in any case. AREG_EIO, AREG_ENOMEM. */
enum areg_error backup_files_of_folder(struct backup_files *files, const char *folder,
                                       char why[WHY_TEXT_BYTES]) MUST_USE;
/**
 * The same for a command's words: these files, or the newest chain of one folder. A chain of only partial
 * exports counts only if there is no other. AREG_ENOTFOUND: the folder has no export.
 */
enum areg_error backup_files_of_words(struct backup_files *files, const char *const *words, unsigned word_count,
                                      char why[WHY_TEXT_BYTES]) MUST_USE;
void backup_files_fini(struct backup_files *files);

/** Whether this file of a folder begins a chain. */
bool backup_files_is_full(const struct backup_files *files, size_t position);
/** Add the path for the export that follows `files` in their folder. AREG_ENOMEM. */
enum areg_error backup_files_add_next(struct backup_files *files, const char *folder,
                                      const struct areg_backup_report *report, char why[WHY_TEXT_BYTES]) MUST_USE;
bool backup_is_partial(const struct areg_backup_report *report);

/** Whether /etc/fstab has a mount point at or above the folder, on which nothing is mounted. `point` gets it. */
bool backup_folder_lacks_mount(const char *folder, char point[PATH_MAX]);

/** Fill the zeroed `peaks`. False: the folder has no readable index. */
bool backup_index_read(const char *folder, struct pool_peaks *peaks);
/** AREG_EIO. */
enum areg_error backup_index_write(const char *folder, const struct backup_files *files, const struct pool_peaks *peaks,
                                   char why[WHY_TEXT_BYTES]) MUST_USE;

#endif
