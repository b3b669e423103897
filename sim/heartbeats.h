/*
 * The heartbeat of each simulated host (server/replica/heartbeat.h), in runs with FAULT_RESTORE or a map: its driver,
 * the checks of its fence, and old copies of disks.
 *
 * A copy runs in place of its host, which is down meanwhile. It exchanges numbers with the other hosts, and commits
 * once it may. Clients do not reach it: a check asks its fence whether it would vote. So the run can go on after a copy
 * that the rules cannot notice, and the host gets its real disk back.
 */
#ifndef SIM_HEARTBEATS_H
#define SIM_HEARTBEATS_H

#include "core/cluster/map.h"
#include "server/replica/heartbeat.h"

struct sim_caller;
struct sim;
struct transit;

struct sim_heartbeat {
    struct heartbeat *engine; /* NULL: the host is down */
    struct fence *fence;      /* of the heartbeat */
    uint32_t life;            /* also counts the starts of copies; it is the fence's run */
    uint32_t timer_count;     /* only the last timer counts */
    uint64_t wake_ns;
    bool has_run;       /* on this disk */
    bool wants_commit;  /* for the numbers of others */
    bool has_lost_note; /* of its worker, since the last reload */

    /* For the checks. */
    uint64_t started_ns;      /* by its own clock */
    uint64_t serving_ns;      /* since when it serves; 0: it does not */
    struct host_set answered; /* since the start */
    uint32_t unjudged_count;  /* configurations that have it among their `unjudged` */
    uint64_t probe_count;     /* a count that the other members must store soon; 0: none */
    uint64_t probe_ns;        /* when that was committed */
    uint32_t probe_config;    /* the last finalized one at that time */

    struct store *copy;      /* of the disk; NULL: none */
    uint64_t copy_count;     /* its commit count when it was made */
    uint32_t copy_life;      /* in which it was first started; 0: it does not run */
    bool has_stored_verdict; /* in the copy */
    bool has_forked;         /* the copy has made commits */
};

/* The following functions do nothing in a run without fences. */

/** Call it after the host's replica is created. */
void heartbeats_start(struct sim *sim, uint32_t host_index);
void heartbeats_stop(struct sim *sim, uint32_t host_index);
/** The host's disk is lost, or the run ends. */
void heartbeats_drop_disk(struct sim *sim, uint32_t host_index);
void heartbeats_wake(struct sim *sim, uint32_t host_index, uint32_t timer);
/** What the heartbeat's thread does after every event. */
void heartbeats_take_turn(struct sim *sim, uint32_t host_index);
/** A beat, or its replies, have arrived. Takes the transit. */
void heartbeats_deliver(struct sim *sim, struct transit *transit);

/** Whether the host may change its store. */
bool heartbeats_serves(const struct sim *sim, uint32_t host_index);
bool heartbeats_is_fenced(const struct sim *sim, uint32_t host_index);
/** Refuse a request that the fence does not admit. Returns whether it was refused. */
bool heartbeats_intercept(struct sim *sim, const struct sim_caller *from, const struct request *request);
/** Pass the replica's reply to a roll call through the heartbeat. */
void heartbeats_take_roll_call(struct sim *sim, uint32_t host_index, struct store_txn *txn,
                               const struct request *request, struct reply *reply);
/** The heartbeat has been given work from outside its own turn. */
void heartbeats_wake_now(struct sim *sim, uint32_t host_index);
bool heartbeats_admits_note(struct sim *sim, uint32_t host_index, const struct request *note);
/** The host's writer calls these three as aregd's does: for each request, and around each commit. */
void heartbeats_note_write(struct sim *sim, uint32_t host_index, const struct request *request, struct reply *reply);
void heartbeats_record(struct sim *sim, uint32_t host_index);
void heartbeats_settle(struct sim *sim, uint32_t host_index, bool is_committed);

/**
 * Copy the host's committed data. Replaces an earlier copy, unless that one runs. If the host runs, the backup is also
 * tried out beside it: at another address, it commits and greets the other members.
 */
void heartbeats_copy_disk(struct sim *sim, uint32_t host_index);
/** Start the copy of a host that is down, or start it again. It runs until the host itself starts. */
void heartbeats_start_copy(struct sim *sim, uint32_t host_index);
void heartbeats_end_copy(struct sim *sim, uint32_t host_index);
/** For a host that is down: the copy takes the place of its disk, for good. */
void heartbeats_restore_disk(struct sim *sim, uint32_t host_index);
/** For a host that is down: aregd --accept-data. Returns whether the disk was fenced. */
bool heartbeats_accept_disk(struct sim *sim, uint32_t host_index);

/* numbers.c: the checks. They read commit numbers from the disks. */

/** These faults, without those under which numbers may take any time. */
uint32_t numbers_calm_faults(uint32_t faults);
uint64_t numbers_own_count(struct store_txn *txn);
/** Whether the sender's disk proves that the copy which runs in place of the receiver has gone back. */
bool numbers_expose(struct sim *sim, uint32_t from_index, uint32_t to_index);
/** The fence of a host or copy has begun with this disk. */
void numbers_watch_start(struct sim *sim, uint32_t host_index, struct store_txn *txn, bool is_new);
/** This request has made the host join a configuration late. */
void numbers_watch_late_join(struct sim *sim, uint32_t host_index, const struct request *request);
/** The host has taken this roll call, and no longer waits for the members that are gone. */
void numbers_note_roll_call(struct sim *sim, uint32_t host_index, const struct request *request);
/** After each event of a fence: it is right about being fenced, and admits votes only as the rules allow. */
void numbers_watch_fence(struct sim *sim, uint32_t host_index);
/** A host sends these numbers; `txn` reads its disk. It tells only those of commits that are done. */
void numbers_watch_greeting(struct sim *sim, uint32_t host_index, struct store_txn *txn, struct slice numbers);
/** Before a granted PREPARE or ACCEPT is committed and answered: others have stored its number. */
void numbers_watch_vote(struct sim *sim, uint32_t host_index, const struct request *request);
/** After each commit, and from time to time: without faults, the other members store a number within a second. */
void numbers_watch_telling(struct sim *sim, uint32_t host_index, bool has_committed);
/** Let time pass for that check, at the end of a run. */
void numbers_await(struct sim *sim);

#endif
