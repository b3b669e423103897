/*
 * Runs with an object pool (docs/internals/simulator.md, "Objects").
 *
 *   objects.c        the calls, their faults and their results; O2
 *   object_ledger.c  what has taken effect, as the disks show it; O1, O3, O4 and O5
 */
#ifndef SIM_SUBJECTS_OBJECTS_H
#define SIM_SUBJECTS_OBJECTS_H

#include "client/call/object/stored.h"
#include "core/cluster/quorum.h"
#include "sim/acceptances.h"
#include "sim/sim.h"
#include "sim/subjects/calls.h"

#define OBJECT_POOL_NAME "objects"

enum { OBJECT_PART_COUNT = 3, OBJECT_BUCKET_COUNT = 1024 };

/** The bytes that one call has written. They follow from its index. */
struct object_stream {
    struct areg_id id;
    struct areg_part part; /* only number, attempt and bytes */
    bool is_finished;      /* a part whose call has succeeded, */
    uint64_t finished_ns;  /* at this time */
    uint64_t begin_ns;
};

/**
 * A commit, a complete, an update, a delete or an abort. Its index is the object's label and metadata; 0 stands for
 * none. An update replaces only the metadata.
 */
struct object_change {
    enum areg_call_kind kind;
    const char *name;
    struct areg_id id;
    struct areg_id base;
    bool has_base;
    bool is_if_absent;
    uint32_t if_metadata; /* a condition; 0: none */
    uint32_t update;      /* of a commit: the last one that has taken effect */
    uint64_t updated_at;  /* of a commit or an update: when its metadata was replaced; 0: not yet */
    bool has_failed;      /* so it must never take effect */
    bool has_pieces;
    uint64_t bytes;
    unsigned stream_count;
    uint32_t streams[OBJECT_PART_COUNT];
    uint64_t effect_at;   /* by the ledger's clock, like the next one; 0: not yet */
    uint64_t replaced_at; /* or deleted */
    uint64_t replaced_ns; /* when the write that did so was first sent */
};

/** A tag under which a version was sent to a configuration. */
struct object_ballot {
    struct areg_id id; /* of the object that it makes visible; zero: none */
    uint32_t number;
    struct tag tag;
    struct tag version;
    struct acceptances stored_by;
    uint32_t change;    /* of the call that wrote the version */
    bool is_after_loss; /* a rescue has sent it, and could not decode the version before */
    uint64_t sent_ns;
};

struct object_register {
    struct slice key; /* counted */
    uint32_t shard;
    uint32_t next;      /* in its bucket: an index plus 1, or 0 */
    struct tag version; /* the last one that has taken effect */
    uint32_t number;    /* of the configuration in which it has */
    bool has_items;
    bool is_visible;
    uint64_t turned_at; /* when `is_visible` last changed */
    uint32_t current;   /* a name's object */
    uint64_t time_ms;   /* of that object */
    uint32_t ballot_count;
    size_t ballot_room;
    struct object_ballot *ballots;
};

/** How far a listing has come. */
struct object_cursor {
    struct areg_object_query query; /* its texts are static */
    uint8_t kind;                   /* the first byte of its keys */
    uint64_t begin_at;
    uint64_t count;
    size_t last_bytes;
    struct object_key last;
};

struct object_ledger {
    struct object_settings settings;
    uint64_t clock;  /* counts the versions that have taken effect */
    bool was_forced; /* a collector was told to ignore due times */
    uint32_t register_count, stream_count, change_count;
    size_t register_room, stream_room, change_room;
    struct object_register *registers;
    struct object_stream *streams;
    struct object_change *changes;
    uint32_t buckets[OBJECT_BUCKET_COUNT];
    uint32_t running[SIM_CLIENT_MAX]; /* the change of each client's call */
};

/* ---------------------------------------------------------------- objects.c */

extern const struct call_subject subject_objects;

/** These three do nothing in a run without objects. Before the faults: create the pool. */
void objects_begin(struct sim *sim);
/** Before a disaster: write an object, so that hosts have garbage to collect. */
void objects_replace(struct sim *sim);
/** After the faults, and after a disaster: check O3, and read everything. */
void objects_await(struct sim *sim);
/** Aim faults at the operation that a call is about to submit. Returns by how long to delay it. */
uint64_t objects_strike(struct sim *sim, struct sim_call *call);
/** Whether this request to a host is lost, so that the members' pages differ. Allowed in any run. */
bool objects_loses(const struct sim *sim, uint32_t host_index, const struct request *request);
/** Now and then, hide the outcome of a write, as an engine may. */
void objects_blur(struct sim *sim, const struct sim_call *call, struct client_done *done);

/* ---------------------------------------------------------------- object_ledger.c */

/** The change whose metadata this commit has now. */
uint32_t ledger_metadata_of(const struct object_ledger *ledger, uint32_t commit);
/** Whether the commit has had the metadata of `info` at any time since then. */
bool ledger_had_metadata(const struct object_ledger *ledger, uint32_t commit, const struct areg_object_info *info,
                         uint64_t since_at);
/** NULL is allowed. */
void ledger_fini(struct object_ledger *ledger);
/** The driver's three hooks do nothing in other pools. A process sends this request. */
void ledger_sent(struct sim *sim, uint32_t client_index, const struct request *request);
/** A host has committed this entry. */
void ledger_stored(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key, const struct entry *entry,
                   struct voters handoffs);
/** A host may have committed entries without acknowledging them. */
void ledger_read_disk(struct sim *sim, uint32_t host_index);

/** Lent until the next request is sent. */
const struct object_register *ledger_name(struct object_ledger *ledger, const char *name);
/** Mostly a recent one, lent likewise. NULL: there is none, or the run has no objects. */
const struct object_register *ledger_draw_register(struct sim *sim);
/** The change that has committed or aborted this id; 0: none has. */
uint32_t ledger_find(const struct object_ledger *ledger, struct areg_id id);
/** Whether a due time may have passed that was set no earlier than `since_ns`. */
bool ledger_may_be_due(const struct sim *sim, uint64_t since_ns, uint32_t time_ms);
/** Check that this object was current at some time since `begin_at`, and return its change; or 0. */
uint32_t ledger_check_info(struct sim *sim, const char *check, const struct areg_object_info *info, uint64_t begin_at);
/** O5: the listing shows this entry next. NULL: it has ended. */
void ledger_check_entry(struct sim *sim, struct object_cursor *cursor, const struct areg_object_info *info);
/** O3, once no name has items: the pieces of all replaced objects are deleted. */
void ledger_check_replaced(struct sim *sim);
/** A key on the disks that is neither a name nor a piece of a visible object; empty: there is none. */
struct slice ledger_find_garbage(struct sim *sim);

#endif
