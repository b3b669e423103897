/*
 * The settings of one host. Each comes from a flag, the environment, the file or the default, in this order of
 * precedence. The table in settings.c drives parsing, the flags, --help, --check, reloading, the host's status and the
 * reference page. Every error names the origin of the wrong value.
 *
 * A new setting needs an id and a field here, and a row in that table. Threads read it with host_settings().
 */
#ifndef SERVER_DAEMON_SETTINGS_H
#define SERVER_DAEMON_SETTINGS_H

#include "core/cli/conf.h"
#include "core/cluster/access.h"
#include "core/cluster/moved.h"
#include "net/daemon/log.h"
#include "server/tasks/task_status.h"

#include <stdint.h>
#include <stdio.h>

enum setting_id {
    SETTING_ID = 0,
    SETTING_LISTEN,
    SETTING_DATA,
    SETTING_GENESIS,
    SETTING_JOIN,
    SETTING_MOVED,
    SETTING_FIRST_MAP_FOUNDER,
    SETTING_FIRST_MAP_AUTO_REBUILD,
    SETTING_STORAGE_MOUNT,
    SETTING_STORAGE_SYNC,
    SETTING_STORAGE_QUOTA,
    SETTING_STORAGE_RESERVE,
    SETTING_STORAGE_READERS,
    SETTING_LIMITS_INFLIGHT,
    SETTING_LIMITS_MEMORY,
    SETTING_LOG_LEVEL,
    SETTING_LOG_FORMAT,
    SETTING_SECURITY_SECRET,
    SETTING_SECURITY_ALLOW,
    SETTING_SECURITY_CURVE,
    SETTING_SCRUB_EVERY,
    SETTING_SCRUB_RATE,
    SETTING_METRICS_LISTEN,
    /* Known names that this version refuses. */
    SETTING_LIMITS_BACKGROUND,
    SETTING_COUNT,
};

/** How a setting is written, and the type of its field in struct settings. */
enum setting_unit {
    SETTING_AS_TEXT,    /* const char * */
    SETTING_AS_PATH,    /* the same; in a file, it is relative to the file */
    SETTING_AS_ADDRESS, /* the same; tcp://HOST:PORT */
    SETTING_AS_HTTP,    /* the same; [HOST:]PORT, or "false" for none */
    SETTING_AS_SEEDS,   /* the same; addresses, with commas between them */
    SETTING_AS_SWITCH,  /* the same; "true" or "false" */
    SETTING_AS_REFUSED, /* no field: this version knows the name, and rejects it */
    SETTING_AS_MOVED,   /* struct moved *, owned by the settings */
    SETTING_AS_CHOICE,  /* an enum: the index in `choices` */
    SETTING_AS_COUNT,   /* uint64_t, like the following ones */
    SETTING_AS_BYTES,
    SETTING_AS_BYTES_PER_S,
    SETTING_AS_INTERVAL_S, /* 0 for "never" */
};

/** One row of the table. */
struct setting {
    const char *name;       /* "storage.quota" */
    const char *flag;       /* "quota"; NULL: none */
    const char *value_name; /* "SIZE", for --help */
    enum setting_unit unit;
    size_t offset;        /* of its field */
    const char *fallback; /* the default, as a user would write it; NULL: none */
    const char *min;      /* of a number, written the same way; NULL: no limit */
    const char *max;
    const char *choices[5];
    bool reloads; /* on SIGHUP */
    const char *help;
};
extern const struct setting SETTINGS[SETTING_COUNT];

static inline bool setting_is_number(enum setting_id id)
{
    return SETTINGS[id].unit >= SETTING_AS_COUNT;
}

/** A setting as it was written, and where. Both are owned by the settings. */
struct setting_text {
    char *text;   /* NULL: not given, and there is no default */
    char *origin; /* "aregd.conf:7", "AREG_STORAGE_QUOTA", "--quota" or "default" */
};

enum storage_sync { STORAGE_SYNC_BATCH = 0, STORAGE_SYNC_NONE };
enum founder { FOUNDER_COMMAND = 0, FOUNDER_HOSTS };

struct settings {
    struct setting_text texts[SETTING_COUNT];
    /* The parsed values. Strings point into `texts`. */
    const char *id;
    const char *listen; /* NULL: the host's address in genesis */
    const char *data;
    const char *mount;   /* NULL: the data may be on any disk */
    const char *genesis; /* NULL: the host joins a running cluster */
    const char *join;    /* comma-separated seeds; NULL: the host starts from genesis */
    const char *secret;  /* path of the key file; NULL: the host has no key */
    const char *allow;   /* path of the allow-list as a file; NULL: none */
    const char *curve;   /* only checked against `secret` */
    const char *metrics; /* settings_http_address(); NULL: none */
    struct moved *moved; /* NULL: not set */
    enum founder founder;
    uint64_t rebuild_after_s; /* of the first map; 0: never */
    enum storage_sync sync;
    uint64_t quota_bytes;   /* 0: none */
    uint64_t reserve_bytes; /* 0: none */
    uint64_t reader_count;
    uint64_t inflight_max; /* requests that wait for the disk */
    uint64_t memory_bytes; /* for incoming values and queued replies */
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

/** Make an address for listener_open() of a SETTING_AS_HTTP. Returns what is wrong with it, or NULL. */
const char *settings_http_address(const char *text, char address[ADDRESS_BYTES_MAX + 1]);

/** Every setting with its value and its origin, one on each line. */
void settings_print(const struct settings *settings, FILE *to);

/** One line for each row of the table: "setting", then its columns, with tabs between them. */
void settings_describe(FILE *to);

/** The value of a setting that is a number, in its unit. */
uint64_t settings_number(const struct settings *settings, enum setting_id id);
/** Copy the numbers and choices that reload. All texts and strings of `running` stay as they were at the start. */
void settings_reload(struct settings *running, const struct settings *loaded);
/** The first setting that differs and takes effect only at a start; SETTING_COUNT if there is none. */
enum setting_id settings_changed(const struct settings *before, const struct settings *after);

#endif
