/*
 * The repair of one register on this host (docs/internals/protocol.md, "Repair"). It is part of the mender (mender.c).
 *
 *   LOOK --> FETCH --> STORE --> the end      LOOK finds the value's tag, and FETCH its fragment
 *    | ^`---------------^                     the host has that fragment: only a mark on another entry is removed
 *    v |
 *   COMPLETE                                  a stat, once: a decided configuration takes only complete values
 *
 * These steps rebuild one fragment. They repeat for each hollow or damaged handoff, and for each newer entry with such
 * a flaw, since its write may still complete. The host's own fragment comes last, because storing it removes the mark.
 * A flaw of an older entry counts until the value is known to be complete, so COMPLETE runs for that, too.
 * A newer entry that cannot be rebuilt keeps its mark, unless its write has ended on too few members to matter.
 *
 * A host that has the fragment also confirms its tag and drops needless handoffs, if the code has them.
 * If the value is lost and a change is pending, SUCCESSOR looks there: clients' new values go to the successor only.
 * Each step is DUE, then RUNNING, then ANSWERED. STORE runs from its note until the store shows the result.
 */
#ifndef SERVER_TASKS_REPAIR_H
#define SERVER_TASKS_REPAIR_H

#include "server/tasks/task.h"

/** A configuration in which this host serves. */
struct post {
    uint32_t slot;
    uint32_t shard;
    struct config_id id;
    struct code code;
    bool is_final;
    bool is_decided;
    bool is_holder;          /* it stores fragments of values, not their locations */
    struct slice descriptor; /* counted */
    struct task *task;       /* the mender */
};

/** Whether the host has this tag, or needs it no more. */
bool post_covers(const struct post *post, const struct stored_register *held, struct tag tag);
/** The newest entry that is marked as damaged; NULL: none. */
const struct stored_entry *register_marked(const struct stored_register *held);

enum repair_step { REPAIR_LOOK, REPAIR_COMPLETE, REPAIR_FETCH, REPAIR_SUCCESSOR, REPAIR_STORE };
enum repair_state { REPAIR_FREE, REPAIR_DUE, REPAIR_RUNNING, REPAIR_ANSWERED, REPAIR_ENDED };

struct repair {
    enum repair_state state;
    enum repair_step step;
    const struct post *post;  /* borrowed */
    struct slice key;         /* counted */
    struct slice successor;   /* counted; SUCCESSOR: its descriptor */
    enum lack_kind lack;      /* as far as is known; at the end: what remains */
    bool stays_missing;       /* the value cannot be stored now */
    struct voters hollow;     /* the positions that stay hollow for lack of room */
    struct tag current;       /* the value's tag */
    bool is_current_complete; /* as far as the replies show */
    struct tag newer;         /* the steps are for this entry; zero: for the value */
    struct tag abandoned;     /* the last damaged one of which all members list fewer than k fragments */
    bool has_awaited_writer;
    unsigned note_count;
    bool has_completed;    /* the step COMPLETE is over */
    bool is_unmarking;     /* STORE removes the mark of `entry` */
    uint64_t id;           /* RUNNING: of the engine's operation */
    uint64_t until_ns;     /* STORE: give up then */
    uint64_t due_ns;       /* DUE: not before */
    struct mend mend;      /* the entry's lineage is counted */
    struct voters listers; /* the members that list that entry */
    struct slice fragment; /* counted, until it is handed to the writer */
    uint32_t noted_bytes;  /* its size */
    unsigned stored_count; /* fragments */
    uint64_t stored_bytes;
    bool has_handed_back;
};

/** Takes the key's reference. */
void repair_init(struct repair *repair, const struct post *post, struct slice key, enum lack_kind lack);
/** Make it FREE again. */
void repair_fini(struct repair *repair);
/** The size of the value that it fetches or stores now; 0 in other steps, and before FETCH is submitted. */
uint32_t repair_busy_bytes(const struct repair *repair);

/** Submit the operation of a step that is DUE. False: the engine has no room for it now. */
bool repair_submit(struct repair *repair, struct client *client, uint64_t now_ns);
/** Take the outcome of that operation. */
void repair_done(struct repair *repair, const struct client_done *done);
/** Compare with the store, and choose the next step; STORE begins at once. Does nothing while the repair waits. */
void repair_inspect(struct repair *repair, struct store_txn *txn, uint64_t now_ns);

#endif
