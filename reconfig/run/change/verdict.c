#include "reconfig/run/change/verdict.h"

#include "reconfig/health/findings.h"
#include "reconfig/run/recovery/rescue_advice.h"

#define RESCUE_NOT_FINISHED                                                                                            \
    "the rescue is not finished (no data is lost): repeat the command, or see areg-reconfig status"

/* Whether the shard's pending configuration is the one that this run proposed or was completing. */
static bool is_ours(const struct run *run)
{
    return run->shard->has_pending && (!run->plan || run_has_made(run, &run->shard->pending));
}

/* Whether the proposal may have reached acceptors. If so it may be decided, however the run ended. */
static bool may_be_proposed(const struct run *run)
{
    return run->plan && run->progress.is_own && run->progress.step >= RECONFIGURE_PROPOSING;
}

/* Some texts of error_sentence() are about registers, so they are replaced here. */
static const char *reason_of(const struct run *run)
{
    if (run->error == AREG_EMAYBE)
        return "outcome unknown";
    if (run->end != RUN_END_OWN || run->error == AREG_ECANCELED)
        return "";
    if (run->error == AREG_EUNAVAIL)
        return "no quorum of hosts answered in time";
    return run->error == AREG_ESTALE ? "the configuration changed after the plan was made" : error_sentence(run->error);
}

/* An admin has to install the decision, and to give registers to the hosts. After that, the hosts continue by
 * themselves. */
static const char *what_is_pending(const struct run *run)
{
    if (shard_has_unfinished_rescue(run->shard, NULL))
        return UNFINISHED_RESCUE_ADVICE;
    if (run->progress.step < RECONFIGURE_TRANSFERRING)
        return "the change is decided, but not finished: run \"areg-reconfig resume\" to complete it (no data is lost)";
    if (run->end == RUN_END_PAUSED)
        return "the change is decided, but paused: run \"areg-reconfig resume\" to complete it (no data is lost)";
    if (run->end == RUN_END_STUCK)
        return "the change is decided, and hosts continue it: run \"areg-reconfig resume\" to complete it";
    return "the change is decided, and hosts continue it: run \"areg-reconfig resume\" to complete it (no data is "
           "lost)";
}

static struct run_verdict verdict_of_change(const struct run *run)
{
    struct run_verdict verdict = {.outcome = "finalized", .reason = "", .consequence = "", .code = EXIT_CODE_OK};
    if (run->error == AREG_OK)
        return verdict;
    verdict.reason = reason_of(run);
    if (run->error == AREG_ESTALE) {
        verdict.outcome = "failed";
        verdict.consequence = "nothing was changed by this command; make a new plan";
        verdict.code = EXIT_CODE_CONFLICT;
    } else if (run->is_decided || is_ours(run)) {
        verdict.outcome = "pending";
        verdict.consequence = what_is_pending(run);
        verdict.code = EXIT_CODE_UNKNOWN_OUTCOME;
    } else if (run->error == AREG_EMAYBE || may_be_proposed(run)) {
        /* A proposal known only to the acceptors appears in the history only after a resume. */
        verdict.outcome = "unknown";
        verdict.consequence =
            "the change may have taken effect: run \"areg-reconfig resume\", then look at areg-reconfig "
            "history";
        verdict.code = EXIT_CODE_UNKNOWN_OUTCOME;
    } else {
        verdict.outcome = run->state == RUN_WAITING ? "not_begun" : "failed";
        verdict.consequence = run->state == RUN_WAITING
                                  ? "nothing was changed; repeat the command when no change is pending"
                                  : "nothing was changed";
        /* AREG_EINVAL here means that a host refused the change. */
        verdict.code = run->error == AREG_EINVAL ? EXIT_CODE_REFUSED : exit_code_of(run->error);
    }
    return verdict;
}

bool run_is_stuck(const struct run *run)
{
    return run->shard->has_pending && (run->error == AREG_ECORRUPT || (run->error && run->end == RUN_END_STUCK));
}

/* Without a quorum, resume cannot work: only the rescue itself can go on. */
struct run_verdict verdict_of(const struct run *run)
{
    struct run_verdict verdict = verdict_of_change(run);
    /* For example, a named member has missed the roll call and has answered for the plan, so nothing was planned. */
    if (run->rescue && run->error == AREG_OK && run->shard->has_pending)
        return (struct run_verdict){"pending", "a change is still pending", RESCUE_NOT_FINISHED,
                                    EXIT_CODE_UNKNOWN_OUTCOME};
    if (!run->rescue || run->error == AREG_OK)
        return verdict;
    if (run->needs_force)
        return (struct run_verdict){"failed", "",
                                    "acknowledged writes may be missing: bring back more hosts, or add --force",
                                    EXIT_CODE_REFUSED};
    if (run_is_stuck(run))
        return (struct run_verdict){"pending", run->detail[0] ? "" : "some registers cannot be moved",
                                    "the change stays pending", EXIT_CODE_STOPPED};
    if (run->error == AREG_ECANCELED)
        verdict.code = EXIT_CODE_UNKNOWN_OUTCOME;
    if (verdict.code == EXIT_CODE_UNKNOWN_OUTCOME || verdict.code == EXIT_CODE_CONFLICT)
        verdict.consequence = RESCUE_NOT_FINISHED;
    return verdict;
}
