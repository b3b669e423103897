/*
 * Promises without a flush: one host with its two threads, its store, and one register. The names follow claims.c,
 * ceilings.c and promises.c in server/replica/. Any request may arrive at any time, so there are no clients. README.md
 * says what is abstracted, and check.sh runs the model.
 */

/* Ballots are numbered in their order; 2 and 3 differ only in w. A bound (z, 0) is below all ballots with that z. */
#define BALLOT_MAX 4
#define z_of(ballot) ((ballot) / 2)
#define CEILING_MAX (z_of(BALLOT_MAX) + 1)
#define max(a, b) ((a) > (b) -> (a) : (b))

/* What the store has of the register and of its configuration. Four versions exist at once. */
typedef Version {
    byte tag;
    byte promised;
    byte ceiling
};
Version disk;      /* what a crash leaves */
Version snapshot;  /* of the network thread */
Version committed; /* also by lazy commits */
Version txn;       /* of the writer */

inline copy(to, from) { to.tag = from.tag; to.promised = from.promised; to.ceiling = from.ceiling }

/* In memory. */
byte ceiling_z;
byte bound_z;
#define is_above_bound(ballot) (z_of(ballot) >= bound_z)
#define is_below_ceiling(ballot) (z_of(ballot) < ceiling_z)

/* The register's bucket in the table. It may have the promise of another key instead. */
mtype = { EMPTY, OURS, OTHER };
mtype bucket_key = EMPTY;
byte bucket_ballot; /* if it is OURS */
bool is_stored;     /* The writer has stored it, or a tag as large. */
#define in_table (bucket_key == OURS -> bucket_ballot : 0)
#define is_unstored(key) (bucket_key == key && !is_stored)

/* The last transaction that has entered the bucket, instead of its commit number. */
mtype = { IN_SNAPSHOT, COMMITTED, OPEN };
mtype entered = IN_SNAPSHOT;

/* claim_promised(), without the bound */
#define promised_in(version, unstored) max(max(version.promised, version.tag), unstored)
#define may_promise(largest) (b > (largest) && is_above_bound(b))

#define choose(low, high) select (b : low .. high); skip

/* ---------------------------------------------------------------- what must hold */

/* Sets of tags, with one bit for each. Only assertions read them. */
byte txn_stored;  /* by the writer's transaction */
byte ever_stored; /* on the disk */
byte ruled_out;   /* by replies */
#define between(low, high) ((low) < (high) -> (1 << (high)) - (2 << (low)) : 0)

/*
 * D1, as Paxos needs it: if a reply shows a ballot as promised, and a tag as the newest, then the host has never stored
 * a tag between them, and never will.
 */
inline check_promises() { assert((ever_stored & ruled_out) == 0) }

#define reply(tags) ruled_out = ruled_out | (tags); check_promises()

inline flush() {
    copy(disk, txn);
    ever_stored = ever_stored | txn_stored;
    check_promises()
}

/* ---------------------------------------------------------------- the network thread */

#ifdef PLANT_CLAIM_PASSES_A_COMMIT
#define is_busy false
#else
#define is_busy (entered != IN_SNAPSHOT)
#endif
#ifdef PLANT_EVICTS_PROMISE
#define has_room(rival) (!is_busy)
#else
#define has_room(rival) (!is_busy && !is_unstored(rival))
#endif

#define shown promised_in(snapshot, in_table)

/* promises_add() */
inline add(key, ballot) { bucket_key = key; bucket_ballot = ballot; is_stored = false }

proctype network_thread() {
    byte b; /* Zero between steps. */
    do
    :: d_step { copy(snapshot, committed); entered = (entered == OPEN -> OPEN : IN_SNAPSHOT) }
    :: atomic { /* answer_at_once(). Only this thread changes the snapshot, the bound and the bucket's promise. */
        has_room(OTHER) -> choose(1, BALLOT_MAX);
        d_step {
            if
            :: may_promise(shown) && is_below_ceiling(b) -> add(OURS, b); reply(between(snapshot.tag, b))
            :: else
            fi;
            b = 0
        }
    }
    :: d_step { has_room(OURS) -> add(OTHER, 0) }
    :: d_step { /* A fetch, or a repeated claim, counts as a promise if it shows the ballot. */
        is_above_bound(shown) -> reply(between(snapshot.tag, shown))
    }
    :: d_step { bound_z < CEILING_MAX -> bound_z++ } /* replica_adopt_bounds() */
    od
}

/* ---------------------------------------------------------------- the writer */

mtype = { HANDLING, FLUSHED, SETTLING };
mtype stage = HANDLING;
bool needs_flush;
byte outbox; /* the tags that the transaction's replies will rule out */

#define unstored_ballot (is_unstored(OURS) -> bucket_ballot : 0)
#define txn_promised promised_in(txn, unstored_ballot)
#define note_stored() is_stored = is_stored || bucket_key == OURS

/* claim_guard_put() */
inline put() {
    if
    :: b >= txn_promised && is_above_bound(b) ->
        txn.tag = b; txn.promised = 0; txn_stored = txn_stored | 1 << b; needs_flush = true;
        note_stored()
    :: else
    fi
}

/* claims_answer() */
inline claim() {
    if
    :: may_promise(txn_promised) -> txn.promised = b; needs_flush = needs_flush || !is_below_ceiling(b); note_stored()
    :: else
    fi;
    if :: is_above_bound(txn_promised) -> outbox = outbox | between(txn.tag, txn_promised) :: else fi
}

/* claims_enter() for another key of the bucket. */
inline store_promise() {
    if :: unstored_ballot > max(txn.promised, txn.tag) -> txn.promised = bucket_ballot :: else fi;
    is_stored = bucket_key != EMPTY
}

/* ceilings_follow(), after a claim of any key. */
inline raise() {
    txn.ceiling++; needs_flush = true;
#ifdef PLANT_CEILING_AFTER_REPLY
    ceiling_z = txn.ceiling
#endif
}

inline end_txn() { stage = HANDLING; needs_flush = false; txn_stored = 0; outbox = 0 }

/* promises_settle(). The bucket stays busy until the next commit. */
inline abort() { copy(txn, committed); is_stored = is_stored && entered != OPEN; end_txn() }

proctype writer() {
    byte b; /* Zero between steps. */
    do
    :: atomic { /* After promises_enter(), the network thread cannot change the bucket. */
        stage == HANDLING -> entered = OPEN;
        if
        :: choose(1, BALLOT_MAX); if :: d_step { put() } :: d_step { claim() } fi
        :: d_step { store_promise() }
        fi;
        b = 0
    }
    :: d_step { stage == HANDLING && txn.ceiling < CEILING_MAX -> raise() }
    :: d_step { stage == HANDLING -> flush(); stage = FLUSHED } /* Any commit may be flushed. */
    :: d_step { /* The commit. */
        stage == FLUSHED || (stage == HANDLING && !needs_flush) ->
        copy(committed, txn); entered = (entered == OPEN -> COMMITTED : entered); stage = SETTLING
    }
    :: d_step { stage == SETTLING -> ceiling_z = txn.ceiling; reply(outbox); end_txn() } /* replica_settle() */
    :: d_step { stage == HANDLING -> abort() }
    od
}

/* ---------------------------------------------------------------- stopping and starting */

/* ceilings_load() */
inline start() {
    copy(snapshot, disk); copy(committed, disk); copy(txn, disk);
    end_txn();
    add(EMPTY, 0); entered = IN_SNAPSHOT;
    ceiling_z = disk.ceiling;
#ifdef PLANT_START_FORGETS_CEILING
    bound_z = 0
#else
    bound_z = disk.ceiling
#endif
}

/* replica_store_promises(), after both threads have ended. */
inline stop() {
    store_promise();
#ifdef PLANT_STOP_FORGETS_BOUND
    txn.ceiling = 0;
#else
    txn.ceiling = (txn.ceiling > bound_z -> bound_z : txn.ceiling);
#endif
    flush()
}

init {
    atomic { run network_thread(); run writer() }
    do
    :: d_step { start() } /* a crash */
    :: d_step { stage == HANDLING -> abort(); stop(); start() }
    od
}
