/*
 * The folder of `areg backup`. Its files have names like 000012-20261231T023000Z-full.areg. A *chain* is a full export
 * and the incremental ones with the following numbers.
 */
#ifndef CLIENT_CLI_BACKUP_FOLDER_H
#define CLIENT_CLI_BACKUP_FOLDER_H

#include "core/text/why.h"

#include <limits.h>
#include <stdio.h>

enum { BACKUP_CHAIN_COUNT_MAX = 1000 }; /* files in a chain */

struct backup_files {
    char **paths; /* the oldest first */
    size_t count;
    size_t room;
    FILE *folder; /* from backup_files_of_words(), if it was one. No backup begins there while it is open */
};

/** All exports in the folder. backup_files_fini() must follow in any case. AREG_EIO, AREG_ENOMEM. */
enum areg_error backup_files_of_folder(struct backup_files *files, const char *folder,
                                       char why[WHY_TEXT_BYTES]) MUST_USE;
/** The same for a command's words: these files, or the newest chain of one folder. AREG_ENOTFOUND: that has none. */
enum areg_error backup_files_of_words(struct backup_files *files, const char *const *words, unsigned word_count,
                                      char why[WHY_TEXT_BYTES]) MUST_USE;
void backup_files_fini(struct backup_files *files);

/** Of a folder: the position at which the last `chain_count` chains begin; 0 if it has fewer. */
size_t backup_files_chain_begin(const struct backup_files *files, uint64_t chain_count);
/** The path of the export that follows `files` in their folder. */
void backup_files_next_path(const struct backup_files *files, const char *folder,
                            const struct areg_backup_report *report, char path[PATH_MAX]);

#endif
