/*
 * A new cluster, as areg-reconfig init describes it: the cluster file, and what differs between the hosts' settings.
 * This file reads the admin's words and chooses the defaults; setup_files.h writes the result.
 */
#ifndef RECONFIG_CLI_KEYS_SETUP_H
#define RECONFIG_CLI_KEYS_SETUP_H

#include "core/cluster.h"
#include "core/text/why.h"

/** The admin's name in the allow-list, and that of its folder. */
#define SETUP_ADMIN_NAME "admin"

/** What the admin asks for. NULL selects the default, except for `name`. */
struct setup_wish {
    const char *const *words; /* hosts, also several with commas between them, and perhaps a code */
    unsigned word_count;
    const char *name;
    const char *code;
    unsigned shard_count; /* of the plain pool; 0: the default */
    const char *meta_prefix;
    const char *data;
    const char *metrics;
};

struct setup_host {
    bool is_local;                       /* its address is a loopback address */
    bool is_service;                     /* it has another machine to itself, so the package's unit can run it */
    unsigned neighbour_count;            /* other hosts on its machine */
    char metrics[ADDRESS_BYTES_MAX + 1]; /* HOST:PORT; "": none */
};

struct setup {
    struct cluster cluster;                  /* settled */
    struct setup_host hosts[HOST_COUNT_MAX]; /* in the order of the cluster's hosts */
    const char *data;                        /* of the wish */
};

/** Fill in a zeroed setup. AREG_EINVAL, AREG_ENOMEM, with a message in `why`. After AREG_OK it is a warning, or "". */
enum areg_error setup_make(struct setup *setup, const struct setup_wish *wish, char why[WHY_TEXT_BYTES]) MUST_USE;

#endif
