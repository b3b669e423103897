/* The state that the commands of areg-reconfig share: the connection to the cluster, and the selected pool. */
#ifndef RECONFIG_CLI_PROGRAM_H
#define RECONFIG_CLI_PROGRAM_H

#include "client/cli/program.h"
#include "client/lib/handle.h"

extern const struct command command_advise;
extern const struct command command_allow;
extern const struct command command_apply;
extern const struct command command_history;
extern const struct command command_keygen;
extern const struct command command_ok_to_stop;
extern const struct command command_pause;
extern const struct command command_plan;
extern const struct command command_progress;
extern const struct command command_repair;
extern const struct command command_resume;
extern const struct command command_scrub;
extern const struct command command_secure;
extern const struct command command_seeds;
extern const struct command command_status;
extern const struct command command_throttle;
extern const struct command command_undo;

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
    struct areg_client *client; /* NULL before admin_open() */
    const struct cluster *cluster;
    const struct pool *pool; /* NULL: all */
};

/** Open the handle, fetch the cluster's description, and look up --pool. False: exit with `*code`. */
bool admin_open(struct admin *admin, enum exit_code *code);
void admin_close(struct admin *admin);
/** Parse the command's words as host ids. If one is none, print the reason and return false. */
bool admin_parse_hosts(const struct admin *admin, struct host_id ids[ADMIN_WORD_COUNT_MAX],
                       enum exit_code *code) MUST_USE;
/** Check that `role`, which the hosts grant to our key, is an admin's. If not, print the reason and return false. */
bool admin_check_role(const struct admin *admin, enum role role, enum exit_code *code) MUST_USE;
/** The public half of our key; false if the connections are open. */
bool admin_own_key(const struct admin *admin, struct public_key *key) MUST_USE;
/** The current time plus --timeout. */
uint64_t admin_deadline_ns(const struct admin *admin);
/**
 * The deadline for status queries. Like admin_deadline_ns(), but at most TIMEOUT_MS_QUICK in long-running commands, so
 * that a machine that is switched off does not delay them.
 */
uint64_t admin_answer_ns(const struct admin *admin);
/** Let some time pass, and keep the connections alive. */
void admin_pause(const struct admin *admin, uint64_t pause_ns);

#endif
