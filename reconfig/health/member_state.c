#include "reconfig/health/member_state.h"

#include "core/level.h"

/* A host that runs is never gone. With STANDING_DOWN, a key, a cluster file, its release or its disk is at fault. */
static const struct member_state_row ROWS[] = {
    [MEMBER_UNASKED] = {"down", "down", STANDING_GONE, PROBLEM_DOWN, true},
    [MEMBER_UP] = {"up", "up", STANDING_SERVES, PROBLEM_COUNT, true},
    [MEMBER_STALLED] = {"silent", "not serving: stalled in a commit; check its disk", STANDING_DOWN, PROBLEM_STALLED,
                        false},
    [MEMBER_DOWN] = {"down", "down", STANDING_GONE, PROBLEM_DOWN, true},
    [MEMBER_STRANGER] = {"stranger", "another host answers at its address", STANDING_GONE, PROBLEM_STRANGER, true},
    [MEMBER_SILENT] = {"silent", "not serving: its data is gone, or it is still starting", STANDING_EMPTY,
                       PROBLEM_STARTING, false},
    [MEMBER_DENIED] = {"denied", "denied", STANDING_DOWN, PROBLEM_DENIED, true},
    [MEMBER_WAITING] = {"silent", "not serving: starting, and waiting for other members", STANDING_STARTING,
                        PROBLEM_STARTING, true},
    [MEMBER_FENCED] = {"silent", "not serving: fenced", STANDING_FENCED, PROBLEM_FENCED, false},
    [MEMBER_FOREIGN] = {"silent", "not serving: started from another cluster file (genesis)", STANDING_DOWN,
                        PROBLEM_OTHER_CLUSTER, false},
    [MEMBER_TOO_OLD] = {"silent", LEVEL_TOO_OLD_TEXT, STANDING_DOWN, PROBLEM_DOWN, true},
};

const struct member_state_row *member_state_row(enum member_state state)
{
    return &ROWS[state];
}

const char *member_problem_name(enum member_problem problem)
{
    static const char *const NAMES[PROBLEM_COUNT] = {
        [PROBLEM_DOWN] = "down",
        [PROBLEM_STALLED] = "stalled",
        [PROBLEM_DENIED] = "denied",
        [PROBLEM_STRANGER] = "stranger",
        [PROBLEM_STARTING] = "starting",
        [PROBLEM_DATA_GONE] = "data_gone",
        [PROBLEM_FENCED] = "fenced",
        [PROBLEM_OTHER_CLUSTER] = "other_cluster",
        [PROBLEM_NEW_ADDRESS] = "new_address",
        [PROBLEM_CANNOT_REACH] = "cannot_reach",
        [PROBLEM_FULL] = "full",
        [PROBLEM_CATCHING_UP] = "catching_up",
        [PROBLEM_LACKS_FRAGMENTS] = "lacks_fragments",
        [PROBLEM_CORRUPT_RECORDS] = "corrupt_records",
        [PROBLEM_FILES_LOST] = "files_lost",
    };
    return NAMES[problem];
}
