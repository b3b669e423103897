/*
 * Rewrites a settings file, as editors save it and people type it, into text that every release of libconfig reads in
 * the same way. Lines keep their numbers.
 *
 *     typed                                    written
 *     none   10 GiB   rs:5,3   'a'   “a”       a text in double quotes
 *     010   0xA                                10
 *     storage.quota                            storage*quota, one name for libconfig
 *     comments, byte-order marks, no-break spaces, a comma before ] or )      nothing
 *
 * Text that could have two meanings is refused. An error never repeats the text, which may be a secret.
 */
#ifndef CORE_CLI_SYNTAX_H
#define CORE_CLI_SYNTAX_H

#include "core/base/error.h"

#include <stdio.h>

enum { SYNTAX_DOT = '*', SYNTAX_DEPTH_MAX = 16 };

/** The caller sets the first three fields, and zeroes the others. */
struct syntax {
    FILE *to;
    /** Handle `@include "path"`: pass that file to syntax_rewrite(), and return false if that fails. May be NULL. */
    bool (*include)(struct syntax *syntax, const char *path);
    void *arg;

    const char *at;
    unsigned line;
    const char *problem; /* static; NULL if `include` failed */
    unsigned file_depth; /* an included file is written on the line that includes it */
    enum { SYNTAX_NAME, SYNTAX_VALUE, SYNTAX_SEPARATOR } expected;
    bool is_comma_due; /* it is written when the next element follows */
    bool is_prefix;    /* the last name was "prefix" */
    unsigned depth;
    char closers[SYNTAX_DEPTH_MAX + 1]; /* the bracket that ends each open level; 0 for the file itself */
};

/** Rewrite `text`, which has a NUL after `text_bytes`, and may be changed. False: see `line` and `problem`. */
bool syntax_rewrite(struct syntax *syntax, char *text, size_t text_bytes) MUST_USE;

#endif
