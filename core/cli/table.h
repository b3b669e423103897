/*
 * Prints tables. One list of columns describes the titles and the rows; a row is a struct of texts.
 */
#ifndef CORE_CLI_TABLE_H
#define CORE_CLI_TABLE_H

#include <stddef.h>
#include <stdio.h>

struct column {
    const char *title; /* NULL: the end of the list */
    int width;         /* minimum; negative: aligned to the left, as in "%*s" */
    size_t field;      /* offsetof() the column's string in a row */
};

/** The width on the screen: one column for each UTF-8 character, none for colour sequences. */
int table_text_width(const char *text, size_t bytes);

/** Widen the columns so that a row fits; NULL: the titles. */
void table_fit(struct column *columns, const void *row);
/** Print a row; NULL: the titles. */
void table_print(const struct column *columns, const void *row, FILE *to);

/** Whether `to` should get colours and progress bars: it is a terminal, and NO_COLOR is not set. */
bool stream_is_lively(FILE *to);

#endif
