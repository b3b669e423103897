/*
 * Parsing of command lines, for all programs. Each command has one table of flags, which is used for parsing, for
 * --help and to suggest the right flag after a typing mistake. These functions print only the help, and never end the
 * process.
 *
 * Flags and words may be mixed. "--name VALUE" and "--name=VALUE" are the same; "-" alone is a word; arguments after
 * "--" are never flags.
 */
#ifndef CORE_CLI_COMMAND_LINE_H
#define CORE_CLI_COMMAND_LINE_H

#include "core/text/why.h"

#include <stdio.h>

enum flag_kind {
    FLAG_SWITCH = 0,       /* `to` is a bool, which becomes true; takes no value */
    FLAG_TEXT = 1,         /* `to` is a const char *, lent by argv */
    FLAG_COUNT = 2,        /* `to` is a uint64_t */
    FLAG_BYTES = 3,        /* `to` is a uint64_t, in bytes: "64KiB" */
    FLAG_DURATION = 4,     /* `to` is a uint64_t, in nanoseconds: "30s" */
    FLAG_TEXTS = 5,        /* `to` is a struct flag_texts; the flag may be repeated */
    FLAG_MILLISECONDS = 6, /* `to` is a uint64_t, in milliseconds: "5s" (rounded up), or "5000" */
    FLAG_TIME = 7,         /* the same, but the unit is required */
};

/* How often a flag may be repeated, and how far its `max` can raise that. */
enum { FLAG_TEXT_COUNT_MAX = 8, FLAG_TEXT_ROOM = 32 };

struct flag_texts {
    unsigned count;
    const char *at[FLAG_TEXT_ROOM]; /* lent by argv */
};

/** One flag of one command. `to` points at its value, which holds the default and keeps it if the flag is not given. */
struct flag {
    const char *name; /* "timeout", given as --timeout */
    char letter;      /* 'q', given as -q; 0: none */
    enum flag_kind kind;
    void *to;
    const char *value_name; /* "TIME", for --help; NULL for a switch */
    const char *help;       /* what it does, and its default */
    uint64_t min;           /* of a number: the allowed range */
    uint64_t max;           /* 0: no upper limit */
};

enum { COMMAND_LINE_WHY_BYTES = WHY_TEXT_BYTES };

struct command_line {
    const char *const *words; /* the arguments that are not flags, in order; lent by argv, which is rearranged */
    unsigned word_count;
    char *const *rest; /* what follows "--", ends with a NULL; NULL if there was no "--" */
};

/**
 * Parse argv[0..argc), which begins after the name of the program or command.
 *
 * @flags  Ends with a flag without a name.
 * Returns AREG_EINVAL and a sentence in `why`, which suggests the nearest flag for an unknown one. The flags before the
 *         mistake have been stored.
 */
enum areg_error command_line_parse(const struct flag *flags, int argc, char **argv, struct command_line *line,
                                   char why[COMMAND_LINE_WHY_BYTES]) MUST_USE;

/**
 * Store the values that the environment has for these flags: with the prefix "AREG_S3_", AREG_S3_TLS_CERT stands for
 * --tls-cert. A switch takes "true" or "false". Empty variables are ignored. Returns AREG_EINVAL and a sentence in
 * `why`.
 */
enum areg_error command_line_read_environment(const struct flag *flags, const char *prefix,
                                              char why[COMMAND_LINE_WHY_BYTES]) MUST_USE;

/** The flags as aligned lines of --help. */
void command_line_print_flags(const struct flag *flags, FILE *to);

#endif
