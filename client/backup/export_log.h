/*
 * The export of one log, which export_log.c and export_check.c share.
 */
#ifndef CLIENT_BACKUP_EXPORT_LOG_H
#define CLIENT_BACKUP_EXPORT_LOG_H

#include "client/backup/export.h"

struct log_export {
    struct exporter *exporter;
    struct backup *backup;
    struct slice name;
    struct earlier earlier; /* of the head */
    struct inner_table table;
    struct needs needs;
    struct access head;
    enum part_form form;
    struct log_part decoded; /* of the head */
    struct inner next_part;  /* the one after the last part that was written; id 0: there is none */
    bool has_missed;         /* a register that the head may need was deleted before it could be read */
    bool is_whole;           /* the file has all that the head needs */
};

/** Note in `in_earlier` what a previous export has about an inner register. NULL after a failure. */
struct inner_row *export_recall(struct log_export *log, const struct export_record *record, struct inner inner);
/** After the inner registers, and before the head: report the log's holes, and write their records. */
bool export_check_log(struct log_export *log);

#endif
