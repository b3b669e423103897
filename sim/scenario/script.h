/*
 * The parser for scenarios (docs/research/scenarios.md). It turns a file into a list of steps with all names resolved.
 *
 *   script.c         the file and its header
 *   script_steps.c   actions
 *   script_expect.c  expectations
 *   script_words.c   words and names
 *
 * The whole file is validated before any step runs, so errors are found even in lines that are never reached.
 */
#ifndef SIM_SCENARIO_SCRIPT_H
#define SIM_SCENARIO_SCRIPT_H

#include "client/engine/client.h"
#include "core/cluster/config.h"
#include "core/plant.h"

/* These limits are far above the needs of a readable scenario. */
enum {
    SCRIPT_BYTES_MAX = 64 << 10,
    SCRIPT_LINE_BYTES_MAX = 160,
    SCRIPT_WORD_MAX = 64, /* per line */
    SCRIPT_STEP_MAX = 500,
    SCRIPT_CLIENT_MAX = 16,
    SCRIPT_RECONFIGURER_MAX = 8,
    SCRIPT_PROCESS_MAX = SCRIPT_CLIENT_MAX + SCRIPT_RECONFIGURER_MAX, /* not counting workers */
    SCRIPT_KEY_MAX = 8,
    SCRIPT_OP_MAX = 100,
    SCRIPT_CHOICE_MAX = 16, /* numbers in `for j in ...` */
    SCRIPT_NAME_BYTES = 16, /* with the final NUL */
    SCRIPT_VALUE_BYTES = 64,
    SCRIPT_LARGE_BYTES = 16 << 10, /* of each value, after `large-values` */
    SCRIPT_WHY_BYTES = 800,
};
/* The maximum virtual time of a step, and of a whole scenario. */
#define SCRIPT_TIME_NS_MAX UINT64_C(3600000000000)

/* ---------------------------------------------------------------- steps and their arguments */

/** Hosts by their index, in the order in which they are written. */
struct host_list {
    bool is_rest; /* "the rest": all hosts with a matching message; `hosts` is empty */
    unsigned count;
    uint8_t hosts[MEMBER_COUNT_MAX];
};

/** The direction of the messages that a step selects. */
enum leg {
    LEG_BOTH, /* a request and its reply */
    LEG_REQUESTS,
    LEG_REPLIES,
};

/* A configuration is identified by the index of the operation that proposes it, or by one of these values. */
enum {
    CONFIG_GENESIS = -1, /* c0 */
    CONFIG_LAST = -2,    /* the last configuration in the sequence */
    CONFIG_UNSAID = -3,
};

/** Selects messages in flight by operation or process, kind, and hosts. */
struct message_pattern {
    int op;           /* -1: any operation of the process */
    unsigned process; /* the sender of the requests */
    enum message_kind kind;
    int config; /* the configuration of the requests; CONFIG_UNSAID: any */
    enum leg leg;
    struct host_list hosts;
};

enum step_kind {
    STEP_SUBMIT,         /* op */
    STEP_CANCEL,         /* op */
    STEP_DELIVER,        /* messages */
    STEP_DROP,           /* messages */
    STEP_DUPLICATE,      /* messages */
    STEP_CRASH,          /* processes, hosts */
    STEP_RESTART,        /* hosts */
    STEP_LOSE_DISK,      /* hosts */
    STEP_COPY_DISK,      /* hosts */
    STEP_START_COPY,     /* hosts */
    STEP_RESTORE,        /* hosts */
    STEP_SET_BACK,       /* hosts: a restore without --accept-data */
    STEP_ACCEPT,         /* hosts */
    STEP_CORRUPT_RECORD, /* hosts, config, key */
    STEP_DAMAGE_FRAGMENTS,
    STEP_PAUSE,           /* processes, hosts, time_ns */
    STEP_ADVANCE,         /* time_ns */
    STEP_HOLD_COMMITS,    /* hosts */
    STEP_COMMIT,          /* hosts */
    STEP_RELEASE_COMMITS, /* hosts */
    STEP_FAIL_COMMIT,     /* hosts */
    STEP_FORGE,           /* messages.process, hosts */
    STEP_MISLEAD,         /* messages.process, hosts, messages.hosts: the host that their addresses lead to */
    STEP_REMOVE_ADMIN,    /* hosts */
    STEP_RETURN_ADMIN,    /* hosts */
    STEP_RUN,             /* processes, hosts to exclude; optionally ops, op and progress, time_ns or messages */
    STEP_EXPECT_OUTCOME,  /* op, outcome */
    STEP_EXPECT_VALUE,    /* op: the read, ops[0]: the write of the expected value */
    STEP_EXPECT_FOUND,    /* op, config: the last finalized one, with no pending successor */
    STEP_EXPECT_ROUNDS,   /* op, round_count */
    STEP_EXPECT_LIST,     /* hosts, config, key, ops: the expected writes, in order of tags */
    STEP_EXPECT_TRIMMED,  /* hosts, config, key, ops: zero or one write */
    STEP_EXPECT_CONFIRMED,
    STEP_EXPECT_LINK,     /* hosts, config, link, next */
    STEP_EXPECT_ACCEPTED, /* hosts, config, next; CONFIG_UNSAID: nothing */
    STEP_EXPECT_FINAL,    /* hosts, config: the last one recorded as finalized */
    STEP_EXPECT_UP,       /* hosts */
    STEP_EXPECT_DOWN,     /* hosts */
    STEP_EXPECT_SERVING,  /* hosts: the state of their fences, or of those of their copies */
    STEP_EXPECT_WAITING,
    STEP_EXPECT_FENCED,
    STEP_EXPECT_MESSAGES, /* messages: in flight for exactly these hosts */
    STEP_EXPECT_SILENCE,  /* messages: none in flight; the pattern has no hosts */
    STEP_EXPECT_ATOMIC,
};

enum { OUTCOME_PENDING = -1 }; /* other outcomes are values of enum areg_error */

struct step {
    enum step_kind kind;
    unsigned line;
    const char *text; /* the line as it is written; lent by the script */
    int op;
    int outcome;
    unsigned key;
    uint32_t round_count;
    enum reconfigure_step progress; /* RECONFIGURE_LOOKING: not given */
    uint64_t time_ns;               /* 0: not given */
    uint64_t processes;             /* bitmap */
    int config;
    int next; /* the successor of `config` */
    enum link_status link;
    struct host_list hosts;
    struct message_pattern messages;
    unsigned op_count;
    uint8_t ops[SCRIPT_OP_MAX];
};

/* ---------------------------------------------------------------- the script */

struct script_process {
    char name[SCRIPT_NAME_BYTES];
    bool is_stranger; /* its hello messages are not delivered automatically */
    enum role role;   /* ROLE_OPEN: it is no reader or writer */
};

enum { BASE_NONE = -1, BASE_NOTHING = -2 }; /* other bases are operation indices */

struct script_op {
    char name[SCRIPT_NAME_BYTES];
    unsigned process;
    enum client_op_kind kind;
    unsigned key;
    char value[SCRIPT_VALUE_BYTES]; /* PUT */
    int base;                       /* of a conditional write */
    uint64_t timeout_ns;            /* UINT64_MAX: none */
    /* RECONFIGURE */
    enum reconfigure_goal goal;
    bool is_rescue;
    struct host_list optional; /* members that may join late */
    struct host_list named;    /* of a rescue, like the next two fields */
    bool has_force;
    enum on_lost on_lost;
    struct code code; /* CHANGE only, like the following fields */
    enum pool_kind pool_kind;
    unsigned delta;
    struct host_list hosts;
    int after;
};

struct script {
    char *source;      /* the file's contents; the steps' texts point into it */
    const char *title; /* the first line of comment; "" if there is none */
    struct code code;
    enum pool_kind pool_kind;
    bool has_decided_change;
    bool has_roles;
    bool has_large_values;
    bool has_copies; /* of disks, or a rescue: hosts then run the fence */
    unsigned delta;
    unsigned host_count;            /* members of c0 plus spare hosts */
    bool is_caught_by[PLANT_COUNT]; /* the bugs that must make the scenario fail */
    /* `for NAME in CHOICES`. The file is parsed and run once for each choice. */
    char variable[SCRIPT_NAME_BYTES];
    unsigned choice_count;
    unsigned choices[SCRIPT_CHOICE_MAX];
    unsigned client_count;
    unsigned reconfigurer_count;
    struct script_process processes[SCRIPT_PROCESS_MAX]; /* clients, then reconfigurers */
    unsigned key_count;
    char keys[SCRIPT_KEY_MAX][SCRIPT_NAME_BYTES];
    unsigned op_count;
    struct script_op ops[SCRIPT_OP_MAX];
    unsigned step_count;
    struct step *steps;
};

/**
 * Read and parse a scenario.
 *
 * @choice_index  Selects the value of `for`; 0 if there is no `for`.
 * Returns AREG_ENOMEM, or AREG_ENOTFOUND (unreadable file) or AREG_EINVAL with file, line and message in `why`. After
 * an error the script owns no memory.
 */
enum areg_error script_read(struct script *script, const char *path, unsigned choice_index,
                            char why[SCRIPT_WHY_BYTES]) MUST_USE;
void script_fini(struct script *script);

/** The number of clients and reconfigurers. The worker of host i has this number plus i as its process index. */
static inline unsigned script_named_count(const struct script *script)
{
    return script->client_count + script->reconfigurer_count;
}

static inline bool script_has_workers(const struct script *script)
{
    return script->reconfigurer_count > 0 || script->has_roles || script->has_copies;
}

/** "pending", "ok", "maybe". */
const char *script_outcome_name(int outcome);

#endif
