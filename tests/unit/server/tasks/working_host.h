/*
 * The tasks and the store of a host, among hosts that are made by hand.
 */
#ifndef TESTS_WORKING_HOST_H
#define TESTS_WORKING_HOST_H

#include "server/tasks/config_poll.h"
#include "server/tasks/tasks.h"

enum { NOTE_MAX = 1024, OWN_HOST = 3 };
#define FOREVER (UINT64_MAX - 1)

extern struct store *store;
extern struct tasks *tasks;
extern uint32_t slot;
extern unsigned target;
extern struct map *own_map; /* for load(); NULL: map 0 */
extern bool records;        /* the host's writer makes notes durable */

struct note {
    char after[16];
    uint32_t parts;
    uint64_t register_count;
    uint64_t bytes;
    uint64_t at_ns;
};
extern unsigned note_count;
extern struct note notes[NOTE_MAX];

/** Without a fence or a replica, so the repair and the scrub do not run. */
void create_tasks(struct registration self);
void step_tasks(void);
uint64_t wake_ns_of_tasks(void);
/** The oldest effect of this kind that was not taken yet, lent until the next call; NULL: none. */
const struct task_effect *next_effect(enum task_effect_kind kind);
/** The same. Notes wait in their tasks while `records` is false. Their slices are not valid. */
bool next_note(struct request *note);
bool next_refusal(struct config_id *config);
/** The caller takes the payload's reference. */
bool next_reply(uint64_t *token, struct reply *reply);

struct store_txn *begin(enum store_mode mode);
void load(void);

/** As a reconfigurer's TRANSFER does. */
void give(uint32_t parts, bool is_paused, uint64_t bytes_per_s);

extern unsigned finalized_count; /* notes of it */

void record(const struct request *note);
void start_worker(void);

/** The process dies, and so does all that it was doing. */
void stop_worker(void);

/** Genesis on 012, its successor on 345; the worker is on host 3. */
void open_worker(const char *code, const char *code_after);
void close_worker(void);

/** One turn of the driver. False: there was nothing to do at this moment. */
bool turn(void);

/** Until nothing is to be done any more, or until then. */
void run(uint64_t until_ns);
void run_for(uint64_t ns);
const char *key_of(unsigned number, char text[16]);
void hold(unsigned count, size_t value_bytes);
bool is_in(uint32_t parts, const char *key);

/** Exactly the registers of these parts are in the target. */
void assert_moved(uint32_t parts, unsigned count, size_t value_bytes);
unsigned moved_count(unsigned count);

#endif
