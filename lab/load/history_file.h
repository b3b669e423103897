/*
 * Reads the operations of a history file, one by one. Empty lines, CRLF and byte-order marks are allowed.
 */
#ifndef LAB_LOAD_HISTORY_FILE_H
#define LAB_LOAD_HISTORY_FILE_H

#include "sim/history/atomicity.h"

struct history_file {
    FILE *stream;
    uint32_t line_number; /* of the last line read */
    struct history_op op;
    struct history_readings readings; /* of its line */
    char key[HISTORY_LINE_BYTES_MAX];
    size_t key_bytes;
    bool is_cut_off;             /* the error is an incomplete last line */
    char why[HISTORY_WHY_BYTES]; /* the first error, or "" */
};

/** "-" is stdin. If the file cannot be opened, `stream` is NULL, and `why` has the reason. */
void history_file_open(struct history_file *file, const char *path);
/** Read `op`, `key` and `readings`. False at the end of the file, and after an error. */
bool history_file_next(struct history_file *file);
/** Give the line that was read last to the checkers. Returns the errors of atomicity_add(), and sets `why`. */
enum areg_error history_file_add(struct history_file *file, struct atomicity *atomicity) MUST_USE;
/** Set `why` for an error of adding the last line to checkers or clocks. Returns `error`, which may be AREG_OK. */
enum areg_error history_file_refuse(struct history_file *file, enum areg_error error);
void history_file_close(struct history_file *file);

#endif
