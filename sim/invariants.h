/*
 * The invariants of registers and operations.
 */
#ifndef SIM_INVARIANTS_H
#define SIM_INVARIANTS_H

#include "core/cluster/quorum.h"
#include "server/store/store.h"
#include "sim/acceptances.h"
#include "sim/subjects/decisions.h"

struct sim;
struct sim_op;

/** The checksum of a value's fragment at one position, as first seen. Codes with the same k share it. */
struct piece {
    uint8_t k;
    uint8_t position; /* 0 for whole copies */
    uint32_t checksum;
};

/** The value that belongs to a tag, as first seen anywhere. */
struct named {
    struct tag tag; /* zero: empty slot */
    uint32_t key_index;
    uint32_t value_bytes;
    uint64_t value_digest;
    uint32_t flags;
    bool is_completed;
    struct tag_facts facts;
    struct piece *pieces;
    size_t piece_count;
    size_t piece_room;
};

struct names {
    struct named *table;
    size_t count;
    size_t room; /* a power of two */
};

/** Record a failed check of a register, which ends the run unless a lapse excuses it. Only the first one is kept. */
void broken_for(struct sim *sim, uint32_t key_index, const char *name, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/** The same for any other check, and for one that no lapse suspends. */
#define broken(sim, ...) broken_for(sim, UINT32_MAX, __VA_ARGS__)
/** Record the entry's tag and value, and check that the tag had no other value before (I6). */
struct named *watch_name(struct sim *sim, uint32_t key_index, const struct entry *entry);
/** Check that a client has the right cluster identity (I3). */
void watch_cluster(struct sim *sim, uint32_t client_index);
/** Check a register on a host's disk (I7, I8, I10). `found` is NULL if the register does not exist. */
void watch_register(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                    const struct stored_register *found);
/** Check that a tag is on disk before the host acknowledges it (I8). */
void watch_put_reply(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                     struct accepted_tag accepted);
/** Members of a configuration that have a tag, or may have had it: listed, or covered by `trimmed`. */
struct voters watch_holders(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag);
/** Whether a quorum has this tag, or has a newer one. */
bool watch_has_arrived(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag);
/** Check that the run contains a cause for the operation's outcome. */
void watch_outcome(struct sim *sim, const struct sim_op *op);
/** Check that one client's writes to one register have increasing tags. */
void watch_turn(struct sim *sim, const struct sim_op *op);
/** Check the outcome of a conditional write against its base. */
void watch_base(struct sim *sim, const struct sim_op *op);
/** Check the tag and the value of a completed operation (I5, I11). */
void watch_end(struct sim *sim, const struct sim_op *op);
/** Returns NULL if the tag has not been seen yet. */
struct named *names_find(const struct names *names, uint32_t key_index, struct tag tag);
void names_fini(struct names *names);

#endif
