/*
 * A new cluster, as areg-reconfig init describes it: the cluster file, and what differs between the hosts' settings.
 * This file reads the admin's words and chooses the defaults; setup_files.h writes the result.
 */
#ifndef RECONFIG_CLI_KEYS_SETUP_H
#define RECONFIG_CLI_KEYS_SETUP_H

#include "core/cluster/access.h"
#include "core/cluster/map.h"
#include "core/text/why.h"

#include <limits.h>

/** The admin's name in the allow-list, and that of its folder. */
#define SETUP_ADMIN_NAME "admin"
/** The same for the gateway. */
#define SETUP_GATEWAY_NAME "gateway"
/** The gateway's pool, which its systemd unit names, too. */
#define SETUP_GATEWAY_POOL "s3"

/** The data directory on a disk. It is the same on all, so that a disk in the wrong place does not look empty. */
#define SETUP_DISK_FOLDER "areg"

/** What the admin asks for. NULL selects the default, except for `name`. */
struct setup_wish {
    const char *const *words; /* hosts, also several with commas between them, and perhaps a code */
    unsigned word_count;
    const char *name;
    const char *code;
    unsigned shard_count; /* of each pool except "meta"; 0: the default */
    const char *meta_prefix;
    const char *data;
    const char *disks; /* mount points, with commas between them. Each word then stands for one host on each */
    const char *metrics;
    const char *auto_rebuild; /* the time, for the first map */
    bool is_transactional;    /* one transactional pool, instead of a plain one and "meta" */
    bool has_s3;
    bool has_api;
};

struct setup_host {
    bool is_local;                       /* its address is a loopback address */
    bool is_service;                     /* a unit of the package runs it: it has a disk or a machine to itself */
    struct slice disk;                   /* its mount point, in the wish; empty: none */
    unsigned neighbour_count;            /* other hosts on its machine */
    char metrics[ADDRESS_BYTES_MAX + 1]; /* HOST:PORT; "": none */
};

/**
 * S3 or the HTTP API of the first gateway. That runs on the admin's machine, and serves only that: for other machines
 * it needs a certificate.
 */
struct setup_service {
    bool is_wanted;
    char listen[sizeof "127.0.0.1:65535"];
    char endpoint[sizeof "http://127.0.0.1:65535"];
    struct pool pool;       /* of the objects, or of the users; only its name, kind, code and number of shards */
    char pool_command[128]; /* creates the pool, because a cluster file lists only pools that are chosen by prefix */
};

struct setup {
    struct cluster cluster;                  /* settled */
    struct setup_host hosts[HOST_COUNT_MAX]; /* in the order of the cluster's hosts */
    const char *data;                        /* of the wish */
    struct setup_service s3;
    struct setup_service api;
    bool founds_map;          /* the hosts do, and spread the pools */
    const char *auto_rebuild; /* of the wish */
    /* Only for later hosts, which are the last ones of `cluster`. That has only hosts then. */
    unsigned later_count;
    unsigned next_number;             /* of the first id like s7 that no host has had */
    struct seed join[HOST_COUNT_MAX]; /* the hosts that run */
    unsigned join_count;
    bool is_open; /* the cluster has no keys */
};

/** The data directory of a host with a disk. Returns `data`. */
const char *setup_disk_data(const struct setup_host *host, char data[PATH_MAX]);

/** Fill in a zeroed setup. AREG_EINVAL, AREG_ENOMEM, with a message in `why`. After AREG_OK it is a warning, or "". */
enum areg_error setup_make(struct setup *setup, const struct setup_wish *wish, char why[WHY_TEXT_BYTES]) MUST_USE;
/**
 * The same for later hosts: one for each disk, or a single one. The caller has listed the other hosts in `cluster`,
 * with their `metrics` if it knows them, and sets `join` and `is_open`. A new host takes the place of one with its id
 * or its address.
 */
enum areg_error setup_add_later(struct setup *setup, const struct setup_wish *wish, const struct member *hosts,
                                unsigned host_count, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Raise `next_number` above this id, if it is like s7. */
void setup_note_id(struct setup *setup, const char *id);
/** setup_add_later() for the hosts that the wish names in one word. It needs `next_number`. */
enum areg_error setup_make_later(struct setup *setup, const struct setup_wish *wish, char why[WHY_TEXT_BYTES]) MUST_USE;

/**
 * Add what people leave out: the scheme, the brackets of an IPv6 address, and `port`. Returns the problem, or NULL.
 */
const char *setup_complete_address(const char *text, char address[ADDRESS_BYTES_MAX + 1], const char *port);
/** Whether a typed address names its port. */
bool setup_has_port(const char *text);

#endif
