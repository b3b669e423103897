/* A command of areg-reconfig that `status` advises: as data, and as the words that an admin types. */
#ifndef RECONFIG_RUN_STATUS_ADVISED_COMMAND_H
#define RECONFIG_RUN_STATUS_ADVISED_COMMAND_H

#include "reconfig/health/view.h"
#include "reconfig/plan/remedy.h"

enum advised_verb {
    VERB_NONE,
    VERB_RESUME,
    VERB_REPLACE,     /* apply replace s4 s4 */
    VERB_HOST_REMOVE, /* host remove s4 */
    VERB_RESCUE,      /* rescue s2=s6@tcp://h6:7600 s4=NEW@ADDRESS --force */
    VERB_HOST_MOVE,   /* host move s2@tcp://h9:7600, for the hosts of host_may_have_moved() */
    /* These make `pool` tolerate a failure. */
    VERB_RECODE,   /* apply --pool data recode repl:3 add NEW@ADDRESS */
    VERB_HOST_ADD, /* host add NEW@ADDRESS; or with hosts, their heirs */
    VERB_POOL_SET, /* pool set data --code repl:3 */
};

struct advised_host {
    struct host_id id;
    enum successor successor;  /* what the admin prepares before the command */
    const struct member *heir; /* with SUCCESSOR_NONE: it takes this host's place, or has done so; or NULL */
};

/** It borrows from the view. */
struct advised_command {
    enum advised_verb verb;
    unsigned host_count;
    struct advised_host hosts[2 * MEMBER_COUNT_MAX];
    const char *pool; /* NULL: all */
    bool has_code;
    struct code code;
    bool is_forced;
    bool is_detached;     /* --no-wait */
    const char *on_lost;  /* the value of --on-lost, or NULL */
    unsigned added_count; /* VERB_RECODE: new hosts */
    bool is_on_all;       /* VERB_POOL_SET: --on all */
};

/** A command that names the hosts of a step. */
struct advised_command advised_command_for(enum advised_verb verb, const struct remedy *remedy);
/** The number of the command's hosts with this successor. */
unsigned advised_command_count(const struct advised_command *command, enum successor successor);
/** Whether the host runs at a new address, or is a member that is down: only seeds show their new addresses. */
bool host_may_have_moved(const struct host_asked *host);

enum {
    ADVISED_WORD_COUNT_MAX = DEALER_COUNT_MAX + 2,
    ADVISED_WORD_BYTES = 2 * (HOST_ID_BYTES_MAX + 1) + ADDRESS_BYTES_MAX + 1,
};

/** The arguments after "areg-reconfig", without quotes. The admin fills in NEW and ADDRESS. */
struct advised_words {
    unsigned count;
    char at[ADVISED_WORD_COUNT_MAX][ADVISED_WORD_BYTES];
};
void advised_command_words(const struct cluster_view *view, const struct advised_command *command,
                           struct advised_words *words);

#endif
