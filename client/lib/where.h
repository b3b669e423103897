/*
 * Parses the `where` argument of areg_open(): a list of seeds, or a client settings file.
 */
#ifndef CLIENT_LIB_WHERE_H
#define CLIENT_LIB_WHERE_H

#include "core/cli/conf.h"
#include "core/cluster/access.h"
#include "core/cluster/moved.h"

struct where {
    unsigned seed_count; /* at least 1 after where_parse() */
    char seeds[HOST_COUNT_MAX][ADDRESS_BYTES_MAX + 1];
    uint32_t timeout_ms; /* 0: not set */
    bool has_pool;
    char pool[POOL_NAME_BYTES_MAX + 1]; /* "": the pools of the cluster file */
    unsigned host_key_count;
    struct public_key host_keys[HOST_COUNT_MAX]; /* of the seeds */
    unsigned host_key_seeds[HOST_COUNT_MAX];     /* for each key, an index into `seeds` */
    char secret_path[PATH_MAX];                  /* "": not set */
    char values_path[PATH_MAX];
    struct moved moved; /* of that setting, and of seeds with an id */
    bool is_of_host;    /* never set by where_parse(); see struct areg_client */
};

/** What a pool's name must be like, for messages. */
#define POOL_NAME_RULE "1 to 32 letters, digits, '-', '_' and '.', and begin with a letter or digit"

enum { WHERE_WHY_BYTES = CONF_WHY_BYTES };

/**
 * Parse `text`: comma-separated seeds, or the path of a client settings file. Returns AREG_EINVAL for bad input or an
 * unreadable file, AREG_EIO if out of descriptors, or AREG_ENOMEM. `why` is the message, with file and line.
 */
enum areg_error where_parse(const char *text, struct where *where, char why[WHERE_WHY_BYTES]) MUST_USE;
/** The same, but a file may lack seeds. */
enum areg_error where_parse_partial(const char *text, struct where *where, char why[WHERE_WHY_BYTES]) MUST_USE;
/** The seeds with their keys, as a list for where_parse(); the caller frees it. NULL: out of memory. */
char *where_print_seeds(const struct where *where);

#endif
