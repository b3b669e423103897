/*
 * Runs one operation on the key "k" in the world, and records its rounds. A test lets rivals act between the rounds,
 * and then compares their story, such as "claim, pause, claim, put", with the protocol. These are its words:
 *
 *   look, fetch          a get-data, without fragments or with them
 *   claim, claim+fetch   the same for a claim
 *   put, adopt           a put-data; with adopt, no member is sent its fragment
 *   settle               a reader asks a host to complete what it has found
 *   old ...              the round is not in the newest configuration
 *   pause                time has passed before the next round
 */
#ifndef TESTS_UNIT_CLIENT_ENGINE_ROUNDS_H
#define TESTS_UNIT_CLIENT_ENGINE_ROUNDS_H

#include "tests/unit/fixture/world.h"

enum { ROUND_COUNT_MAX = 64, RIVAL_W = 7 };

struct round {
    struct request first;   /* without its slices */
    struct lineage lineage; /* of a put */
    struct voters hosts;    /* that it has reached */
    bool fetches;
    bool sends_fragment;
    bool reads_early;
    uint64_t pause_ns; /* before it */
};

extern struct rounds {
    /* For the next operation only. */
    void (*before[ROUND_COUNT_MAX])(void); /* called when that round begins, before any host sees it */
    uint64_t takes_ns[ROUND_COUNT_MAX];
    bool (*arrives)(unsigned host_index, const struct request *request); /* NULL: all requests do */

    /* Of the last operation. */
    unsigned count;
    struct round of[ROUND_COUNT_MAX];
} rounds;

/** Counted, of different sizes. */
extern struct slice own_value, old_value, rival_value;

/** Open the world with a pool of this kind, and end the one before. */
void rounds_open(enum pool_kind kind, const char *code, const char *hosts);
/** The teardown of a test. */
int rounds_close(void **state);

enum areg_error rounds_run(struct client_op op);
/** Of the last operation; lent until the next call. */
const char *rounds_story(void);
/** Run an operation, which must end with this error and this story. */
#define EXPECT(op, error, story)                                                                                       \
    do {                                                                                                               \
        assert_int_equal(rounds_run(op), error);                                                                       \
        assert_string_equal(rounds_story(), story);                                                                    \
    } while (0)

const struct round *last_round(void);
/** The tag of a round that is a claim or a put. */
struct tag ballot_of(unsigned round_index);
/** The hosts that get a confirmation when the client flushes them. */
struct voters flush_confirmations(void);

extern const struct client_op get, stat, del;
struct client_op put(void);
struct client_op put_on(struct tag base);

/** A rival's ballot, `z` above the floor of the newest configuration. */
struct tag rival_tag(uint64_t z);
/** Members of the newest configuration hold a rival's value with these attributes. */
void hold_with(const char *hosts, struct tag tag, struct slice value, struct attributes attributes);

/* For `rounds.before`. The hosts 0 to 2 take part, in the newest configuration, with a ballot above all before. */
void rival_claims(void);
void rival_writes(void);

#endif
