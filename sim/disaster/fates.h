/*
 * Which keys a lapse (losses.h) gives up. The checks go on for all other keys.
 *
 * A restore gives up all keys. A forced rescue gives up those whose acknowledged value the survivors cannot decode, and
 * --on-lost those for which a worker writes a substitute.
 *
 * Hosts also write keys with a TTL, and those of transactions and objects, so a substitute cannot be told from other
 * writes. A rescue gives such a key up unless the survivors can decode the last write that was sent for it.
 */
#ifndef SIM_DISASTER_FATES_H
#define SIM_DISASTER_FATES_H

#include "core/cluster/rescue.h"
#include "sim/sim.h"

struct sequence;
struct sim;

enum fate {
    FATE_KEPT,
    FATE_RENUMBERED, /* a rescue may give its value a new version */
    FATE_GIVEN_UP,
};

struct fates {
    enum fate of_keys[SIM_KEY_MAX]; /* they stay after the lapse, for the history */
    enum fate worst;
    enum fate of_transactions; /* the worst of their keys, since one commit spans several */
    bool is_all_given_up;
    bool may_substitute;            /* a rescue with --on-lost has begun */
    struct last_write *last_writes; /* of the keys that hosts write, too */
    size_t last_write_count;
    size_t last_write_room;
};

void fates_fini(struct fates *fates);
/** UINT32_MAX stands for the worst of all keys. Outside a lapse, all are kept. */
enum fate fate_of(const struct sim *sim, uint32_t key_index);
/** For a key that is not in `sim->keys`. */
enum fate fate_of_untracked(const struct sim *sim, struct slice key);

void fates_give_up_all(struct sim *sim);
void fates_give_up_transactions(struct sim *sim);
/** A rescue of this shard begins with --force or --on-lost. */
void fates_allow_rescue(struct sim *sim, const struct sequence *sequence, const struct rescue *rescue);
/** A process sends this request. Checks that a rescue replaces only values that it may give up. */
void fates_sent(struct sim *sim, uint32_t client_index, const struct request *request);

#endif
