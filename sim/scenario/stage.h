/*
 * The stage runs a parsed scenario. Each message gets its own packet, which is held until a step delivers or drops it.
 * Disks commit immediately. Time passes only when a step asks for it, plus one microsecond per step to keep the steps
 * in order.
 *
 *   stage.c            time and messages
 *   stage_processes.c  processes and disks
 *   expectations.c     "expect" steps
 */
#ifndef SIM_SCENARIO_STAGE_H
#define SIM_SCENARIO_STAGE_H

#include "sim/inside.h"
#include "sim/scenario/script.h"

struct stage {
    const struct script *script;
    struct sim *sim;
    struct sim_report report;
    uint32_t op_indices[SCRIPT_OP_MAX]; /* index into the simulator's operations or changes; UINT32_MAX: not started */
    uint64_t end_ns;                    /* the limit for virtual time */
    bool has_failed;
    char why[SCRIPT_WHY_BYTES]; /* the failure message */
};

/** Create the world, and let all clients except strangers greet their hosts. `log` and `timeline` may be NULL. */
void stage_open(struct stage *stage, const struct script *script, FILE *log, FILE *timeline);
void stage_close(struct stage *stage);
/** Run one step. Returns false if an invariant was violated (see `report`) or the step failed (see `why`). */
bool stage_play(struct stage *stage, const struct step *step);

/** Record a failed step; only the first failure is kept. Always returns false. */
bool stage_fail(struct stage *stage, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** Whether all steps and checks have passed so far. */
bool stage_is_well(const struct stage *stage);

/** The state of a register operation or a reconfiguration. */
struct op_state {
    bool has_begun;
    bool has_ended;
    bool is_lost; /* its process died */
    uint32_t life;
    uint64_t engine_id;
    enum areg_error error;
    uint64_t end_ns;
};
struct op_state stage_state(const struct stage *stage, unsigned op);
/** The simulator's operation on a register; NULL if it has not begun. */
const struct sim_op *stage_op(const struct stage *stage, unsigned op);
/** The simulator's reconfiguration; NULL if it has not begun. */
const struct sim_change *stage_change(const struct stage *stage, unsigned op);
/** The value of a PUT; empty for other operations. It may be in `large`. */
struct slice stage_value(const struct script *script, const struct script_op *op, char large[SCRIPT_LARGE_BYTES]);
/** The digest, size and flags that hosts store for a write. */
struct entry stage_entry(const struct stage *stage, unsigned op);
/** Find a write's tag in its result or on the hosts' disks. Returns false if it is in neither yet. */
bool stage_tag(const struct stage *stage, unsigned op, struct tag *tag);

/** The simulator's number for a configuration of the script; CONFIG_NONE if it is on no disk yet. */
uint32_t stage_config(const struct stage *stage, int config);
/** The name of a process in the script. A worker has its host's name. */
const char *stage_process_name(const struct stage *stage, uint32_t process);

/** Whether a held message matches the pattern, ignoring its hosts. `is_reply` selects the direction. */
bool stage_matches(const struct stage *stage, size_t held_index, const struct message_pattern *pattern, bool is_reply);
/** Append the messages in flight to the failure message. Always returns false. */
bool stage_describe_held(struct stage *stage);
/** Remove a held message from the network. The caller owns it. */
struct transit *stage_take_held(struct stage *stage, size_t held_index);

/** Handle all events up to `until_ns`, and set the clock to that time. */
bool stage_pass_until(struct stage *stage, uint64_t until_ns);
/** Connect processes to running hosts and disconnect them from stopped hosts, without delay. Skips paused processes. */
void stage_settle_connections(struct stage *stage);
/** Deliver hello messages until the processes in the bitmap have the cluster's description. */
void stage_greet(struct stage *stage, uint64_t processes);

/** Call `act` for each host of the step, until one fails. */
bool stage_each_host(struct stage *stage, const struct step *step,
                     bool (*act)(struct stage *stage, const struct step *step, unsigned host));
/** Run a step that acts on processes or disks. */
bool stage_play_process(struct stage *stage, const struct step *step);

/** Run an "expect" step. */
bool stage_expect(struct stage *stage, const struct step *step);
/** Describe the result of an ended operation, such as "ok, 2 rounds". */
const char *stage_describe_end(const struct stage *stage, unsigned op, char *text, size_t text_bytes);

#endif
