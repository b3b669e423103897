#include "client/lib/map_jobs.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    struct map_job **job = arg;
    if (*job)
        runner_take(map_job_runner(*job), (struct machine_time){.now_ns = clock_now_ns()}, done);
}

/* Returns when the next step is due; 0: the job is over, or was interrupted and destroyed. */
static uint64_t step(struct areg_client *client, struct map_job **job, uint64_t patience_ns)
{
    hub_lock(client);
    const uint64_t now_ns = clock_now_ns();
    if (hub_is_interrupted(client)) {
        map_job_destroy(*job, client->engine, now_ns);
        *job = NULL;
    } else {
        hub_note_deadline(client, now_ns, now_ns + patience_ns);
        runner_run(map_job_runner(*job), client->engine, (struct machine_time){.now_ns = now_ns});
    }
    hub_unlock(client);
    return !*job || map_job_result(*job) ? 0 : u64_min(runner_wake_ns(map_job_runner(*job)), now_ns + patience_ns);
}

enum areg_error map_run(struct areg_client *client, const struct map_job_options *options, struct map_job **job)
{
    struct ticket shared = {.is_shared = true, .outcome = take_outcome, .arg = job};
    struct map_job_options own = *options;
    own.context = &shared;
    if (own.patience_ns == 0)
        own.patience_ns = client->timeout_ms * UINT64_C(1000000);
    own.patience_ns = u64_min(own.patience_ns, UINT64_MAX / 2);
    *job = map_job_create(&own);
    if (!*job)
        return AREG_ENOMEM;
    for (uint64_t wake_ns; (wake_ns = step(client, job, own.patience_ns)) != 0;)
        handle_run(client, wake_ns);
    handle_turn(client); /* The outcomes of canceled operations point to `shared`. */
    return *job ? map_job_result(*job)->error : AREG_ECANCELED;
}
