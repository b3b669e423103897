/*
 * The settings of one host. Each comes from a flag, the environment, the file or the default, in this order of
 * precedence. One table drives parsing, the flags, --check and error messages.
 *
 * This file only reads and validates settings. Every error names the origin of the wrong value.
 */
#ifndef SERVER_DAEMON_SETTINGS_H
#define SERVER_DAEMON_SETTINGS_H

#include "core/access.h"
#include "core/cli/conf.h"
#include "server/daemon/log.h"
#include "server/tasks/scrubber.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum setting_id {
    SETTING_ID = 0,
    SETTING_LISTEN,
    SETTING_DATA,
    SETTING_GENESIS,
    SETTING_JOIN,
    SETTING_STORAGE_SYNC,
    SETTING_STORAGE_QUOTA,
    SETTING_STORAGE_RESERVE,
    SETTING_LIMITS_INFLIGHT,
    SETTING_LIMITS_MEMORY,
    SETTING_LOG_LEVEL,
    SETTING_LOG_FORMAT,
    SETTING_SECURITY_SECRET,
    SETTING_SECURITY_ALLOW,
    SETTING_SECURITY_CURVE,
    SETTING_SCRUB_EVERY,
    SETTING_SCRUB_RATE,
    /* Known names that this version refuses. */
    SETTING_LIMITS_BACKGROUND,
    SETTING_METRICS_LISTEN,
    SETTING_COUNT,
};

/** Its full name, "storage.quota". */
const char *setting_name(enum setting_id id);
/** The flag that gives it, "quota"; NULL if there is none. */
const char *setting_flag(enum setting_id id);
/** One line for --help; NULL if there is no flag. */
const char *setting_help(enum setting_id id);
/** The placeholder for its value in --help, "SIZE". */
const char *setting_value_name(enum setting_id id);

/** A setting as it was written, and where. Both are owned by the settings. */
struct setting_text {
    char *text;   /* NULL: not given, and there is no default */
    char *origin; /* "aregd.conf:7", "AREG_STORAGE_QUOTA", "--quota" or "default" */
};

/** Limits on the load from all clients together. */
struct limits {
    unsigned inflight_max; /* requests that wait for the disk */
    uint64_t memory_bytes; /* for incoming values and queued replies */
};

struct settings {
    struct setting_text texts[SETTING_COUNT];
    /* The parsed values. Strings point into `texts`. */
    const char *id;
    const char *listen; /* NULL: the host's address in genesis */
    const char *data;
    const char *genesis; /* NULL: the host joins a running cluster */
    const char *join;    /* comma-separated seeds; NULL: the host starts from genesis */
    const char *secret;  /* path of the key file; NULL: the host has no key */
    const char *allow;   /* path of the allow-list as a file; NULL: none */
    bool sync;
    uint64_t quota_bytes;   /* 0: none */
    uint64_t reserve_bytes; /* 0: none */
    struct limits limits;
    struct scrub_pace scrub;
    enum log_level log_level;
    enum log_format log_format;
};

/** Where settings come from, all lent until settings_load() returns. */
struct settings_sources {
    const char *flags[SETTING_COUNT]; /* NULL: not given */
    const char *file;                 /* NULL: none */
};

/**
 * Gather and validate all settings. Paths in the file are relative to the file. On AREG_OK the caller ends with
 * settings_fini(). AREG_EINVAL: `why` is "PLACE: sentence". AREG_ENOMEM.
 */
enum areg_error settings_load(struct settings *settings, const struct settings_sources *sources,
                              char why[CONF_WHY_BYTES]) MUST_USE;
void settings_fini(struct settings *settings);

/** Take the first seed of `*rest`, which begins as `join`. False: there is no more, or it is malformed. */
bool settings_next_seed(const char **rest, struct seed *seed);

/** Every setting with its value and its origin, one on each line. */
void settings_print(const struct settings *settings, FILE *to);

/** The first setting that differs and takes effect only at a start; SETTING_COUNT if there is none. */
enum setting_id settings_changed(const struct settings *before, const struct settings *after);

#endif
