/*
 * The state that the commands of areg-reconfig share: the connection to the cluster, and the selected pool.
 *
 * In this folder, a function that takes a struct admin and returns an exit code has printed its error.
 */
#ifndef RECONFIG_CLI_PROGRAM_H
#define RECONFIG_CLI_PROGRAM_H

#include "client/cli/program.h"
#include "client/lib/handle.h"
#include "reconfig/cli/patience.h"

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
    struct areg_client *client; /* NULL before admin_open(); main() closes it */
    const struct cluster *cluster;
    const struct pool *pool; /* NULL: all */
    struct patience *patience;
};

/** Open the handle if necessary, fetch the cluster's description, and look up --pool. Further calls do nothing. */
enum exit_code admin_open(struct admin *admin) MUST_USE;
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
uint64_t admin_timeout_ns(const struct admin *admin);
/** The deadline of a step that waits for replies: see patience.h. */
uint64_t admin_deadline_ns(const struct admin *admin);
/**
 * The deadline for status queries. Like admin_deadline_ns(), but at most TIMEOUT_MS_QUICK in long-running commands, so
 * that a machine that is switched off does not delay them.
 */
uint64_t admin_answer_ns(const struct admin *admin);
/** When a step that waits for the replies to change gives up, `most_ns` from now at the latest. */
uint64_t admin_polling_end_ns(const struct admin *admin, uint64_t most_ns);
/** Let some time pass, and keep the connections alive. */
void admin_pause(const struct admin *admin, uint64_t pause_ns);

#endif
