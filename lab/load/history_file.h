/*
 * Reads the operations of a history file, one by one. Empty lines, CRLF and byte-order marks are allowed.
 */
#ifndef LAB_LOAD_HISTORY_FILE_H
#define LAB_LOAD_HISTORY_FILE_H

#include "sim/history/history.h"

struct history_file {
    FILE *stream;
    uint32_t line_number; /* of the last line read */
    struct history_op op;
    char key[HISTORY_LINE_BYTES_MAX];
    size_t key_bytes;
    bool is_cut_off;             /* the error is an incomplete last line */
    char why[HISTORY_WHY_BYTES]; /* the first error, or "" */
};

/** "-" is stdin. If the file cannot be opened, `stream` is NULL, and `why` has the reason. */
void history_file_open(struct history_file *file, const char *path);
/** Read `op` and `key`. False at the end of the file, and after an error. */
bool history_file_next(struct history_file *file);
void history_file_close(struct history_file *file);

#endif
