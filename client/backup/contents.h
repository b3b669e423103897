/*
 * Describes the file that an import or a check reads, in the report of the reader's backup.
 */
#ifndef CLIENT_BACKUP_CONTENTS_H
#define CLIENT_BACKUP_CONTENTS_H

#include "client/backup/reader.h"

/** After reader_open(). */
void contents_note_header(const struct reader *reader);
/** Count the reader's record, and report it if it is lost. */
void contents_note_record(const struct reader *reader);
/** After the last record: report what the export lacks. `has_all_shards`: of the pools that were wanted. */
void contents_note_end(const struct reader *reader, bool has_all_shards);
/** Note all remaining records, and sum up each pool. `each` may be NULL. */
void contents_check(struct reader *reader, areg_export_entry_fn *each);
/** The size of the register or object with this stored value; 0 for a queue. `flags` are those of its record. */
uint64_t contents_data_bytes(struct slice value, uint32_t flags);

#endif
