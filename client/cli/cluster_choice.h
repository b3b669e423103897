/*
 * Which cluster a command uses, and with which settings. Seeds come from --seeds, else from the file of --config, else
 * from AREG_SEEDS. The file's other settings apply in each case: without its keys, values would travel in the open.
 */
#ifndef CLIENT_CLI_CLUSTER_CHOICE_H
#define CLIENT_CLI_CLUSTER_CHOICE_H

#include "client/lib/where.h"

struct cluster_choice {
    const char *where;     /* for areg_open(); NULL: nothing names a cluster */
    bool is_from_flags;    /* not from the environment */
    struct areg_keys keys; /* of --secret and the file */
    const char *pool;      /* of --pool or the file; NULL: AREG_POOL decides */
    uint32_t timeout_ms;   /* of the file; 0: not set */
    struct where *file;    /* this field and the next one own the texts above */
    char *file_seeds;
};

/** The values of --seeds, --config, --secret and --pool; each may be NULL. */
struct cluster_flags {
    const char *seeds;
    const char *config;
    const char *secret;
    const char *pool;
};

/** The texts of `flags` must outlive the choice. Errors as for where_parse(); after them there is nothing to free. */
enum areg_error cluster_choice_init(struct cluster_choice *choice, struct cluster_flags flags,
                                    char why[WHERE_WHY_BYTES]) MUST_USE;
void cluster_choice_fini(struct cluster_choice *choice);

/** AREG_SEEDS; NULL if it is unset or empty. */
const char *cluster_choice_environment(void);

#endif
