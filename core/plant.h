/*
 * Planted bugs: plausible mistakes in the protocol, which show that the simulator's checks can fail. They exist only in
 * the simulator's build of the engines, where one at a time is enabled by name. In all other builds PLANTED() is the
 * constant false, and the compiler removes them.
 */
#ifndef CORE_PLANT_H
#define CORE_PLANT_H

#include <stdbool.h>

enum plant {
    PLANT_NONE,
    PLANT_QUORUM_SHORT,
    PLANT_VOTES_PER_MESSAGE,
    PLANT_NO_WRITE_BACK,
    PLANT_HOLDER_SHORT,
    PLANT_NO_TRIMMED,
    PLANT_FIFO_TRIM,
    PLANT_TAG_REUSE,
    PLANT_STALE_PHASE,
    PLANT_REPLY_BEFORE_COMMIT,
    PLANT_REPLY_AFTER_LOST_COMMIT,
    PLANT_EARLY_CONFIRM,
    PLANT_INITIAL_VALUE,
    PLANT_MIXED_DECODE,
    PLANT_TRIMMED_SERVED,
    PLANT_NO_FLOOR,
    PLANT_DELTA_IS_HARD,
    PLANT_LOW_TAG,
    PLANT_BASE_IGNORED,
    PLANT_TRANSFER_WITHOUT_NEXT,
    PLANT_SKIP_PUT_CONFIG,
    PLANT_FINALIZE_EARLY,
    PLANT_SECOND_NEWEST,
    PLANT_TWO_DECIDERS,
    PLANT_LIST_SHORT,
    PLANT_PROPOSE_ON_PENDING,
    PLANT_OLD_ANSWER,
    PLANT_FINAL_TO_PENDING,
    PLANT_INSTALLS_OWN,
    PLANT_RETIRED_EARLY,
    PLANT_ADOPT_OTHER_TAG,
    PLANT_EMPTY_AFTER_RETIRING,
    PLANT_ACCEPT_BELOW_PROMISE,
    PLANT_FORGETS_PROMISE,
    PLANT_SPEAKS_UNREGISTERED,
    PLANT_UNSECURED,
    PLANT_CAS_COVERS,
    PLANT_CLAIM_FORGOTTEN,
    PLANT_PUT_BELOW_CLAIM,
    PLANT_CAS_NO_FINISH,
    PLANT_CAS_HASTY,
    PLANT_CAS_OPEN_PARENT,
    PLANT_CAS_PLAIN_MOVE,
    PLANT_READER_WRITES_BACK,
    PLANT_READER_UNSETTLED,
    PLANT_SETTLE_COVERS,
    PLANT_WRITER_INSTALLS,
    PLANT_PROOF_IGNORED,
    PLANT_NUMBERS_AT_START,
    PLANT_SERVES_UNJUDGED,
    PLANT_VOTES_UNTOLD,
    PLANT_NUMBER_BEFORE_COMMIT,
    PLANT_ALLOW_MINORITY,
    PLANT_ALLOW_UNCHECKED,
    PLANT_ALLOW_UNSTORED,
    PLANT_COUNT,
};

/* With PLANT_CAS_PLAIN_MOVE, hosts know a worker's put by this `w`. */
enum { PLANTED_MOVE_W = 1 };

#ifdef AREG_PLANTED

/** The enabled bug; defined in sim/plant.c. */
extern enum plant plant_active;
#define PLANTED(plant) (plant_active == (plant))

#else

#define PLANTED(plant) false

#endif

#endif
