/*
 * Keys with a TTL: clients write, renew and read them beside their other work, and E1 to E3 are checked
 * (docs/internals/expiry.md). No client deletes these keys, so only expiry makes them absent.
 */
#ifndef SIM_SUBJECTS_EXPIRY_H
#define SIM_SUBJECTS_EXPIRY_H

#include "client/engine/client.h"

struct sim;

/** Random runs use so many keys. Schedules may use more. */
enum { EXPIRY_KEY_COUNT = 6, EXPIRY_KEY_BYTES = 24 };

struct expiry_request {
    enum client_op_kind kind; /* GET or PUT */
    unsigned key_index;
    uint64_t ttl_ms;
    bool is_renewal; /* of the key's latest value that is known to have a TTL */
};

struct expiry_op {
    struct expiry_request request;
    uint32_t pool; /* as `record` in struct sim_binding */
    uint64_t begin_ns;
    uint64_t end_ns;    /* UINT64_MAX: it runs */
    uint64_t jumped_ns; /* that of the nemesis when it began */
    enum areg_error error;
    uint64_t ttl_left_ms;
    uint32_t value; /* that it writes: the index of the put that has made it */
    /* Of that put. */
    struct tag tag;
    uint64_t known_ns; /* since when the value is known to have taken effect; UINT64_MAX: it is not */
    uint64_t gone_ns;  /* the same for its expiry */
};

/** The result is lent by `text`. */
struct slice expiry_key(unsigned key_index, char text[EXPIRY_KEY_BYTES]);
/** Free it with free(). */
struct sim_expiry *expiry_create(const struct sim *sim);
/** The client must have no other such operation. The result stays valid. NULL: there is no room, or nothing to renew.
 */
const struct expiry_op *expiry_begin(struct sim *sim, uint32_t client_index, struct expiry_request request);
/** Whether the client's pool is transactional. */
bool expiry_is_possible(struct sim *sim, uint32_t client_index);
bool expiry_is_running(const struct sim *sim, uint32_t client_index);
/** The longest time that a host may have counted since `begin_ns`, when `nemesis.jumped_ns` had this value. */
uint64_t expiry_counted_ms(const struct sim *sim, uint64_t begin_ns, uint64_t jumped_ns);
/** Let the clients begin some hundred more random operations. */
void expiry_allow(struct sim *sim);
/** Begin a random operation, if one is due. */
void expiry_step(struct sim *sim, uint32_t client_index);
/** By the client's clock. */
uint64_t expiry_wake_ns(const struct sim *sim, uint32_t client_index);
void expiry_done(struct sim *sim, uint32_t client_index, const struct client_done *done);
void expiry_client_died(struct sim *sim, uint32_t client_index);
/** Let the faults go on for some TTLs, because the other operations may take only milliseconds. */
void expiry_linger(struct sim *sim);
/** The admin writes the keys that cannot be read. */
void expiry_replace_lost(struct sim *sim);
/** After a lapse (losses.h): any earlier write may be lost, and any earlier value may be back. */
void expiry_begin_anew(struct sim *sim);
/** Without faults: write all keys of the first pool. */
void expiry_put_all(struct sim *sim, uint64_t ttl_ms);
/** Without faults: leave all keys alone until they must be gone, and check that they are (E3). */
void expiry_await(struct sim *sim);
/** Then the same check for the pools that were created during the run. The first client must not watch. */
void expiry_check_pools(struct sim *sim);

#endif
