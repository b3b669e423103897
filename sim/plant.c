/*
 * The planted bugs: their names and descriptions, and the bug that is enabled.
 */
#include "core/plant.h"

#include "sim/sim.h"

static const struct plant_info plants[] = {
    [PLANT_NONE] = {"none", "nothing is planted"},
    [PLANT_QUORUM_SHORT] = {"quorum-short", "a quorum is one member short"},
    [PLANT_VOTES_PER_MESSAGE] = {"votes-per-message", "votes are counted per message, not per member"},
    [PLANT_NO_WRITE_BACK] = {"no-write-back", "a read returns without writing its value back"},
    [PLANT_HOLDER_SHORT] = {"holder-short", "a read skips the write-back with one holder fewer than a quorum"},
    [PLANT_NO_TRIMMED] = {"no-trimmed", "rule R ignores trimmed tags (S2)"},
    [PLANT_FIFO_TRIM] = {"fifo-trim", "a full list drops its newest entry when an old one arrives late (S10)"},
    [PLANT_TAG_REUSE] = {"tag-reuse", "a client's writes share one writer field (S7)"},
    [PLANT_STALE_PHASE] = {"stale-phase", "a reply of an earlier phase is counted (S11)"},
    [PLANT_REPLY_BEFORE_COMMIT] = {"reply-before-commit", "a host answers a put before its commit"},
    [PLANT_REPLY_AFTER_LOST_COMMIT] = {"reply-after-lost-commit",
                                       "a host acknowledges puts although their commit failed"},
    [PLANT_EARLY_CONFIRM] = {"early-confirm", "a write is confirmed before it is complete (S18)"},
    [PLANT_INITIAL_VALUE] = {"initial-value", "get-data returns the initial value when it should wait"},
    [PLANT_MIXED_DECODE] = {"mixed-decode", "fragments of two tags are decoded together"},
    [PLANT_TRIMMED_SERVED] = {"trimmed-served", "a member stores and serves an entry that it had trimmed"},
    [PLANT_NO_FLOOR] = {"no-floor", "get-data returns the newest decodable tag, even if a newer one may be complete"},
    [PLANT_DELTA_IS_HARD] = {"delta-is-hard", "the delta limit drops entries that are not superseded (S3)"},
    [PLANT_LOW_TAG] = {"low-tag", "a write derives its tag from one reply instead of a quorum"},
    [PLANT_BASE_IGNORED] = {"base-ignored", "a conditional write ignores its base"},
    [PLANT_TRANSFER_WITHOUT_NEXT] = {"transfer-without-next",
                                     "a transfer counts replies that do not carry the successor (S1)", true, "S1"},
    [PLANT_SKIP_PUT_CONFIG] = {"skip-put-config", "a client uses a successor without storing it on a majority (S9)",
                               true},
    [PLANT_FINALIZE_EARLY] = {"finalize-early", "a configuration is finalized before the last register is moved (S13)",
                              true},
    [PLANT_SECOND_NEWEST] = {"second-newest", "a worker moves the second-newest tag", true},
    [PLANT_TWO_DECIDERS] = {"two-deciders", "a proposer ignores an already accepted proposal (S15)", true},
    [PLANT_LIST_SHORT] = {"list-short", "a worker lists the keys of one member only (S5)", true},
    [PLANT_PROPOSE_ON_PENDING] = {"propose-on-pending",
                                  "a successor is proposed for a configuration that is still pending", true},
    [PLANT_OLD_ANSWER] = {"old-answer", "a client reuses replies from before a configuration was finalized (S6)", true},
    [PLANT_FINAL_TO_PENDING] = {"f-to-p", "a late put-config reopens a retired configuration (S12)", true},
    [PLANT_INSTALLS_OWN] = {"installs-own", "a proposer installs its own proposal instead of the decided one (S15)",
                            true},
    [PLANT_RETIRED_EARLY] = {"retired-early", "a host treats a pending successor as finalized", true},
    [PLANT_ADOPT_OTHER_TAG] = {"adopt-other-tag", "a host adopts its newest fragment instead of the requested one",
                               true},
    [PLANT_EMPTY_AFTER_RETIRING] = {"empty-after-retiring",
                                    "a host serves a retired, deleted configuration as if it were empty", true},
    [PLANT_ACCEPT_BELOW_PROMISE] = {"accept-below-promise", "an acceptor accepts below its promise (I9)", true},
    [PLANT_FORGETS_PROMISE] = {"forgets-promise", "an acceptor does not store its promise (I9)", true},
    [PLANT_RESUME_NO_VOTE] = {"resume-no-vote", "a finish that finds no proposal stores no empty vote (I9)", true},
    [PLANT_SPEAKS_UNREGISTERED] = {"speaks-unregistered",
                                   "a host that lost its disk replies as its old incarnation (S4)", true},
    [PLANT_UNSECURED] = {"unsecured", "a read returns a replica's value before the directories list it"},
    [PLANT_CAS_COVERS] = {"cas-covers", "a conditional write compares and puts, without regard to claims",
                          .needs_decided = true},
    [PLANT_CLAIM_FORGOTTEN] = {"claim-forgotten", "a host grants a claim without storing it", .needs_decided = true},
    [PLANT_PUT_BELOW_CLAIM] = {"put-below-claim", "a host stores a put below its promise", .needs_decided = true},
    [PLANT_CAS_NO_FINISH] = {"cas-no-finish", "a read of a decided register returns a value that no quorum has",
                             .needs_decided = true},
    [PLANT_CAS_HASTY] = {"cas-hasty", "an overtaken write succeeds without completing the value that it finds",
                         .needs_decided = true},
    [PLANT_CAS_OPEN_PARENT] = {"cas-open-parent", "the old configuration is read without closing it",
                               .scenario = "scenario", .needs_decided = true},
    [PLANT_CAS_PLAIN_MOVE] = {"cas-plain-move", "a worker's put ignores promises", .needs_decided = true},
    [PLANT_ADOPT_UNCLAIMED] = {"adopt-unclaimed", "a host adopts its fragment below its promise",
                               .scenario = "scenario", .needs_decided = true},
    [PLANT_READER_WRITES_BACK] = {"reader-writes-back", "a reader writes back by itself, which hosts deny",
                                  .needs_roles = true},
    [PLANT_READER_UNSETTLED] = {"reader-unsettled", "a reader returns an incomplete value without a SETTLE",
                                .needs_roles = true},
    [PLANT_SETTLE_COVERS] = {"settle-covers", "a larger version covers a reader's value in a decided pool",
                             .scenario = "scenario", .needs_decided = true, .needs_roles = true},
    [PLANT_WRITER_INSTALLS] = {"writer-installs", "a host stores a successor that a writer has sent",
                               .needs_roles = true},
    [PLANT_PROOF_IGNORED] = {"proof-ignored", "a host counts as the member whose address has led to it",
                             .needs_roles = true},
    [PLANT_NUMBERS_AT_START] = {"numbers-at-start", "a host tells only the commit number that it has started with",
                                .needs_restores = true},
    [PLANT_SERVES_UNJUDGED] = {"serves-unjudged", "a starting host writes and votes before it is judged",
                               .needs_restores = true},
    [PLANT_VOTES_UNTOLD] = {"votes-untold", "a vote on a configuration is answered before others know its number",
                            .needs_restores = true},
    [PLANT_NUMBER_BEFORE_COMMIT] = {"number-before-commit", "a host tells the number of a commit that is not done",
                                    .needs_restores = true},
    [PLANT_ADDRESS_SELF_ANNOUNCED] = {"address-self-announced",
                                      "a host that greets from any address counts as the member",
                                      .needs_restores = true},
    [PLANT_ALLOW_MINORITY] = {"allow-minority", "a host takes its allow-list for recent after hearing a minority",
                              .needs_roles = true, .needs_restores = true},
    [PLANT_ALLOW_UNCHECKED] = {"allow-unchecked", "a host takes an admin's change without first hearing a majority",
                               .needs_roles = true, .needs_restores = true},
    [PLANT_ALLOW_UNSTORED] = {"allow-unstored", "a host shows an allow-list that it has not stored yet",
                              .needs_roles = true, .needs_restores = true},
    [PLANT_RESCUE_OPEN_SURVIVOR] = {"rescue-open-survivor",
                                    "a rescue reads a survivor that does not store the successor",
                                    .needs_disaster = true},
    [PLANT_RESCUE_OLDER_VALUE] = {"rescue-older-value", "a rescue moves an older value in place of a lost one",
                                  .needs_disaster = true},
};

_Static_assert(sizeof plants / sizeof plants[0] == PLANT_COUNT, "every planted bug has a name");

enum plant plant_active;

const struct plant_info *plant_info(enum plant plant)
{
    return &plants[plant];
}

void plant_set(enum plant plant)
{
    plant_active = plant;
}
