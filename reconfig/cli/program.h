/*
 * The state that the commands of areg-reconfig share: the connection to the cluster, and the selected pool.
 *
 * In this folder, a function that takes a struct admin and returns an exit code has printed its error.
 */
#ifndef RECONFIG_CLI_PROGRAM_H
#define RECONFIG_CLI_PROGRAM_H

#include "client/cli/program.h"
#include "client/health/view.h"
#include "client/lib/handle.h"

enum {
    /* Enough for the longest change: three words for each host, two for the code and two for delta. */
    ADMIN_WORD_COUNT_MAX = 3 * CHANGE_HOST_COUNT_MAX + 4,
    TIMEOUT_MS_QUICK = 5000,
    TIMEOUT_MS_LONG = 30000,
};

/** What `call->own` points at: one run of one command. */
struct admin {
    struct call *call;
    const char *pool_name;      /* of --pool */
    const char *plans;          /* of --plans */
    struct inquiry *inquiry;    /* admin_open() fills it in */
    struct areg_client *client; /* of admin_connect(); main() closes it */
    bool explains_signal;       /* the command itself says what to do after an interrupted change */
};

/** Open the handle if necessary. False: exit with `*code`. */
bool admin_connect(struct admin *admin, enum exit_code *code) MUST_USE;
/**
 * admin_connect(), fetch the cluster's description, and look up --pool. Further calls do nothing. After
 * areg_interrupt(), it fails without a message.
 */
enum exit_code admin_open(struct admin *admin) MUST_USE;
/** admin_open() and shards_look(). Call shards_fini() in any case. */
enum exit_code admin_look(struct admin *admin, struct shards *shards) MUST_USE;
/** admin_open() and view_take(). Call view_drop() in any case. */
enum exit_code admin_take_view(struct admin *admin, enum view_kind kind, struct cluster_view *view) MUST_USE;
/** Print an error that needs no explanation, such as a lack of memory. AREG_OK is none. */
enum exit_code admin_fail(const struct admin *admin, enum areg_error error);
/** Parse the command's words as host ids. */
enum exit_code admin_parse_hosts(const struct admin *admin, struct host_id ids[ADMIN_WORD_COUNT_MAX]) MUST_USE;
/** Parse the value of the flag or command `name` as a rate; NULL leaves `*bytes_per_s` as it is. */
enum exit_code admin_parse_rate(const struct admin *admin, const char *name, const char *text,
                                uint64_t *bytes_per_s) MUST_USE;
/** Parse "20 MiB/s" or "20MiB" into bytes per second; "none" and "0" give 0, which means no limit. AREG_EINVAL. */
enum areg_error rate_parse(const char *text, uint64_t *bytes_per_s) MUST_USE;
/** The public half of our key; false if the connections are open. */
bool admin_own_key(const struct admin *admin, struct public_key *key) MUST_USE;
/** The author of a change: "root@build7", cut to fit a descriptor. */
void admin_name_author(char author[HOST_ID_BYTES_MAX + 1]);

#endif
