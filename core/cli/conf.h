/*
 * Reads libconfig files strictly. Every error names its file and line. An unknown name is an error, too, and the
 * nearest known name is suggested.
 *
 * syntax.h describes what a file may contain beyond libconfig's syntax. "group.name = value" becomes a member of that
 * group. Sizes and durations are strings with units, and all other numbers fit 32 bits.
 */
#ifndef CORE_CLI_CONF_H
#define CORE_CLI_CONF_H

#include "core/text/why.h"

#include <libconfig.h>
#include <limits.h>
#include <stdio.h>

enum { CONF_WHY_BYTES = WHY_TEXT_BYTES };

/**
 * Parse a file. After AREG_OK the caller must call config_destroy(), and `path` must stay valid until then.
 * AREG_EINVAL: `why` is "FILE:LINE: sentence".
 */
enum areg_error conf_open(config_t *conf, const char *path, char why[CONF_WHY_BYTES]) MUST_USE;
/**
 * The same for a file that may `@include` others. Their settings have the line of the `@include`. If a file cannot be
 * read: AREG_EIO if out of descriptors, AREG_ENOMEM, or else AREG_ENOTFOUND.
 */
enum areg_error conf_open_with_includes(config_t *conf, const char *path, char why[CONF_WHY_BYTES]) MUST_USE;

/** Fill in `why` as "FILE:LINE: sentence" about a setting of an open file; returns AREG_EINVAL. */
enum areg_error conf_blame(const config_setting_t *setting, char why[CONF_WHY_BYTES], const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** AREG_EINVAL unless `group` is a group and every name in it is one of `names`, which end with a NULL. */
enum areg_error conf_check_names(const config_setting_t *group, const char *const *names,
                                 char why[CONF_WHY_BYTES]) MUST_USE;

/**
 * Copy the string `name` of `group` into `text`, which has room for `text_bytes_max` bytes and a NUL. A missing setting
 * yields `fallback`, or AREG_EINVAL if `fallback` is NULL.
 */
struct conf_text {
    const char *name;
    const char *fallback;
    size_t text_bytes_max;
};
enum areg_error conf_get_text(const config_setting_t *group, struct conf_text wanted, char *text,
                              char why[CONF_WHY_BYTES]) MUST_USE;

/** The whole number of `name` in `group`, in min..max; `fallback` if it is not there. */
struct conf_number {
    const char *name;
    unsigned fallback;
    unsigned min;
    unsigned max;
};
enum areg_error conf_get_number(const config_setting_t *group, struct conf_number wanted, unsigned *number,
                                char why[CONF_WHY_BYTES]) MUST_USE;

/** The switch `name` in `group`; `is_on` keeps its value if it is not there. */
enum areg_error conf_get_switch(const config_setting_t *group, const char *name, bool *is_on,
                                char why[CONF_WHY_BYTES]) MUST_USE;

/** A setting that is a path. "~/" is the home directory, a relative path begins in the file's folder, "" stays "". */
enum areg_error conf_get_path(const config_setting_t *setting, char path[PATH_MAX], char why[CONF_WHY_BYTES]) MUST_USE;

/** Print a text in double quotes, so that reading it back gives the same bytes. */
void conf_print_text(FILE *to, const char *text);

#endif
