#include "reconfig/run/recovery/scrub_run.h"

#include "reconfig/health/lack.h"

/* Take a figure, if the host reports it. Returns whether it has changed. */
static bool update(struct status_number reported, uint64_t *number)
{
    const uint64_t before = *number;
    if (reported.is_known)
        *number = reported.value;
    return *number != before;
}

struct scrub_run scrub_run_begin(const struct host_asked *host, enum member_state state, struct scrub request,
                                 uint64_t now_ns)
{
    struct scrub_run run = {.host = host,
                            .reads_fragments = request.reads_fragments,
                            .request = request,
                            .left_count = UINT64_MAX,
                            .progress_ns = now_ns};
    if (state == MEMBER_TOO_OLD)
        run.state = SCRUB_TOO_OLD;
    else if (state != MEMBER_UP || !host->text)
        run.state = state == MEMBER_DENIED ? SCRUB_DENIED : SCRUB_NOT_SERVING;
    update(host->status.uptime_s, &run.uptime_s);
    update(host->status.repair.fragment_count, &run.repaired_count);
    return run;
}

bool scrub_run_is_active(const struct scrub_run *run)
{
    return run->state == SCRUB_ASKING || run->state == SCRUB_RUNNING;
}

struct host_asked scrub_run_query(const struct scrub_run *run)
{
    struct host_asked query = host_query(&run->host->id, run->host->address, DIRECT_AWAITED);
    if (run->state == SCRUB_ASKING)
        query.request = (struct request){.kind = MESSAGE_SCRUB, .scrub = run->request};
    return query;
}

static void hear_acceptance(struct scrub_run *run, enum reply_status status, uint64_t now_ns)
{
    if (status != REPLY_OK) {
        run->state = status == REPLY_DENIED ? SCRUB_DENIED : SCRUB_NOT_SERVING;
        return;
    }
    run->state = SCRUB_RUNNING;
    run->accepted_ns = run->progress_ns = now_ns;
    run->idle_compared_count = 0;
}

/* A host that cannot catch up surveys its other shards again and again. Only two rounds of that are progress. */
static bool take_comparisons(struct scrub_run *run, const struct host_asked *host)
{
    const uint64_t before = run->compared_count;
    if (!update(host->status.repair.compared_count, &run->compared_count))
        return false;
    if (before > 0 && run->compared_count > before)
        run->idle_compared_count += run->compared_count - before;
    return !host->status.register_count.is_known ||
           run->idle_compared_count <= 2 * (host->status.register_count.value + lack_in_all(host).missing_count);
}

/* Counters begin again at 0 when the host restarts. Returns whether there was progress. */
static bool take_figures(struct scrub_run *run, const struct host_asked *host)
{
    const uint64_t uptime_s = run->uptime_s;
    const uint64_t repaired_count = run->repaired_count;
    bool has_moved = update(host->status.repair.fragment_count, &run->repaired_count);
    update(host->status.uptime_s, &run->uptime_s);
    const bool has_restarted = run->uptime_s < uptime_s || run->repaired_count < repaired_count;
    run->rebuilt_count += run->repaired_count - (has_restarted ? 0 : repaired_count);
    run->has_restarted |= has_restarted || run->is_away;
    if (has_moved || has_restarted || (run->reads_fragments && host->status.scrub.is_running))
        run->idle_compared_count = 0;
    const bool has_compared = take_comparisons(run, host);
    if (!run->reads_fragments)
        return has_moved || has_compared;
    /* Periodic surveys go on while a scrub hangs. */
    has_moved |= has_compared && !host->status.scrub.is_running;
    has_moved |= host->status.scrub.checks_index;
    has_moved |= update(host->status.scrub.register_count, &run->register_count);
    has_moved |= update(host->status.scrub.bytes, &run->bytes);
    update(host->status.scrub.damaged_count, &run->damaged_count);
    return has_moved;
}

static bool is_busy(const struct scrub_run *run, const struct host_asked *host)
{
    return host->status.repair.is_running || lack_in_all(host).is_catching_up ||
           (run->reads_fragments && host->status.scrub.is_running);
}

/* A host continues its scrub after a restart, unless it ended before it had stored the request. */
static void ask_for_rest(struct scrub_run *run, const struct host_asked *host, uint64_t now_ns)
{
    const struct status_number age_s = host->status.scrub.age_s;
    const bool is_scrubbed = age_s.is_known && age_s.value <= (now_ns - run->accepted_ns) / 1000000000 + 1;
    run->request.reads_fragments &= !is_scrubbed;
    run->has_restarted = false;
    run->state = SCRUB_ASKING;
}

/* A repair may fail for a passing cause, and the host repeats it by itself. So go on while fewer remain each time. */
static void end_round(struct scrub_run *run, const struct host_asked *host)
{
    struct host_asked repaired = *host;
    repaired.facts.has_repaired = true;
    const struct lack lack = lack_in_all(&repaired);
    const uint64_t left_count = lack_repairable_count(lack);
    run->state = left_count > 0 && left_count < run->left_count ? SCRUB_ASKING : SCRUB_FINISHED;
    run->request.reads_fragments = false;
    run->left_count = left_count;
}

static void hear_status(struct scrub_run *run, const struct host_asked *host, uint64_t now_ns)
{
    if (host->status.is_fenced) {
        run->state = SCRUB_NOT_SERVING;
        return;
    }
    if (take_figures(run, host))
        run->progress_ns = now_ns;
    if (is_busy(run, host))
        return;
    if (run->has_restarted)
        ask_for_rest(run, host, now_ns);
    else
        end_round(run, host);
}

void scrub_run_hear(struct scrub_run *run, const struct host_asked *reply, uint64_t now_ns, uint64_t timeout_ns)
{
    const bool is_there = reply->is_up && reply->has_answered && host_id_equal(&reply->hello.host, &run->host->id) &&
                          !reply->status.is_waiting;
    if (reply->denial)
        run->state = SCRUB_DENIED;
    else if (is_there && run->state == SCRUB_ASKING)
        hear_acceptance(run, reply->reply_status, now_ns);
    else if (is_there && reply->text)
        hear_status(run, reply, now_ns);
    run->is_away = !is_there;
    if (scrub_run_is_active(run) && now_ns - run->progress_ns > timeout_ns)
        run->state = SCRUB_STALLED;
}
