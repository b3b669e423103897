/*
 * Watchers: some clients run AREG_CALL_WATCH beside their operations, and start it again when they die. Their events
 * are checked against W1 to W3 (docs/internals/watch.md).
 */
#ifndef SIM_SUBJECTS_WATCHING_H
#define SIM_SUBJECTS_WATCHING_H

#include "client/call/machine.h"
#include "sim/sim.h"

struct sim;

struct watching_plan {
    uint32_t key_index; /* UINT32_MAX: all keys */
    struct tag after;
    uint32_t count_max;
    bool is_slow; /* it sometimes stays paused for a while */
};

struct sim_watcher {
    struct machine machine; /* first, so that its runner leads here */
    struct watching_plan plan;
    bool is_running;
    uint64_t paused_until_ns;   /* by its client's clock; it leaves its batch alone until then */
    enum areg_event_kind state; /* its last CURRENT or UNAVAILABLE; 0: none */
    unsigned outage_count;      /* its UNAVAILABLE events without a key */
    struct watcher_read {
        uint32_t key_index;
        struct tag floor;
    } reads[MACHINE_SLOT_COUNT];
    struct watcher_key {
        struct tag floor; /* the largest tag that had completed when the watch began */
        struct tag read;  /* by its last read, */
        uint64_t digest;  /* with this value */
        struct tag told;  /* by its last event */
        struct tag told_max;
        bool is_present;
        bool is_lost;    /* a disaster explains that a read has found it lost */
        bool has_failed; /* its last event was UNAVAILABLE, so the next one may repeat the one before */
    } keys[SIM_KEY_MAX];
};

/** Choose the watchers of a run. */
void watching_init(struct sim *sim);
/** Let a client watch, from now on. */
void watching_begin(struct sim *sim, uint32_t client_index, const struct watching_plan *plan);
/** End the client's watch, if it has one. It begins again with the next watching_step(). */
void watching_stop(struct sim *sim, uint32_t client_index);
/** Stop all watches permanently, and cancel their reads. */
void watching_end(struct sim *sim);
void watching_fini(struct sim *sim);

/** Run the client's watch until it has to wait. */
void watching_step(struct sim *sim, uint32_t client_index);
uint64_t watching_wake_ns(const struct sim *sim, uint32_t client_index);
/** Take the outcome of an operation whose context is the client's watcher. */
void watching_done(struct sim *sim, uint32_t client_index, struct client_done *done);
/** Before the disaster of a run with a map, if the options demand watchers: watch again, until it is current. */
void watching_begin_again(struct sim *sim);
/** After a disaster, perhaps end the other faults, and check that no watcher stays current without a quorum (W3). */
void watching_outage(struct sim *sim);
/** While no key changes: check that all watchers become current, with the values that this client reads (W2, W3). */
void watching_await(struct sim *sim, uint32_t reader_index);

#endif
