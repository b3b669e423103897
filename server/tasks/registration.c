/*
 * The task that registers the host's incarnation with the other members of each configuration that does not name it. If
 * the host loses its disk later, the others notice that it is a new incarnation (docs/internals/protocol.md, "Who may
 * answer").
 */
#include "server/tasks/config_poll.h"

#include <stdlib.h>

/* Operations at a time. The rest of the engine's room is for other tasks. */
enum { ASKING_COUNT_MAX = 128 };

/*
 *   DUE <--> ASKING --> ACCEPTED <--> NOTED       back to ACCEPTED: the store does not show the note
 *              `------> GIVEN_UP                  others recorded another incarnation, or the configuration is retired
 */
enum job_state { JOB_DUE, JOB_ASKING, JOB_ACCEPTED, JOB_NOTED, JOB_GIVEN_UP };

struct job {
    struct job *next;
    struct config_entry config; /* its descriptor is counted */
    enum job_state state;
    uint64_t id;       /* ASKING: of the operation */
    uint64_t again_ns; /* DUE: not before this time */
};

struct registrations {
    struct task task;
    struct job *first; /* ascending by slot */
    unsigned asking_count;
};

static void drop_job(struct job **place)
{
    struct job *job = *place;
    *place = job->next;
    slice_unref(&job->config.descriptor);
    free(job);
}

static void fini(struct task *task)
{
    struct registrations *all = (struct registrations *)task;
    while (all->first)
        drop_job(&all->first);
}

/* Drop the jobs below a slot, whose configurations are deleted, unless they still ask. Returns the place after them. */
static struct job **skip_deleted(struct job **place, uint32_t slot)
{
    while (*place && (*place)->config.slot < slot) {
        if ((*place)->state == JOB_ASKING)
            place = &(*place)->next;
        else
            drop_job(place);
    }
    return place;
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct job **place = &((struct registrations *)task)->first;
    for (uint32_t i = 0; i < input->configs->joined_count; i++) {
        const struct config_entry *config = &input->configs->joined[i];
        place = skip_deleted(place, config->slot);
        struct job *job = *place && (*place)->config.slot == config->slot ? *place : NULL;
        const bool is_needed = config->must_register && config->next != LINK_FINALIZED;
        if (!job && is_needed) {
            job = malloc(sizeof *job);
            if (!job)
                return AREG_ENOMEM;
            *job = (struct job){.next = *place, .config = *config};
            slice_ref(config->descriptor);
            *place = job;
        }
        if (job && !is_needed && job->state != JOB_ASKING) {
            drop_job(place);
        } else if (job) {
            job->state = job->state == JOB_NOTED ? JOB_ACCEPTED : job->state;
            place = &job->next;
        }
    }
    skip_deleted(place, UINT32_MAX);
    return AREG_OK;
}

static void ask(struct registrations *all, struct job *job, struct client *client, uint64_t now_ns)
{
    const struct client_op op = {.kind = CLIENT_REGISTER,
                                 .source = job->config.descriptor,
                                 .shard = job->config.shard,
                                 .registration = all->task.host->self,
                                 .deadline_ns = UINT64_MAX,
                                 .context = &all->task};
    job->again_ns = now_ns + TASK_RETRY_NS;
    if (client_submit(client, now_ns, &op, &job->id) != AREG_OK)
        return;
    job->state = JOB_ASKING;
    all->asking_count++;
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct registrations *all = (struct registrations *)task;
    for (struct job *job = all->first; job; job = job->next) {
        const struct request note = {.kind = MESSAGE_REGISTERED, .shard = job->config.shard, .config = job->config.id};
        if (job->state == JOB_ACCEPTED && task_note(task, &note))
            job->state = JOB_NOTED;
        if (job->state == JOB_ACCEPTED)
            task_wake_at(task, now_ns + TASK_RETRY_NS);
        if (job->state != JOB_DUE || all->asking_count == ASKING_COUNT_MAX)
            continue;
        if (job->again_ns <= now_ns)
            ask(all, job, client, now_ns);
        if (job->state == JOB_DUE)
            task_wake_at(task, job->again_ns);
    }
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct registrations *all = (struct registrations *)task;
    struct job *job = all->first;
    while (job->state != JOB_ASKING || job->id != done->id)
        job = job->next;
    all->asking_count--;
    config_poll_hear(task, done);
    /* If the others have refused this host's key instead of its incarnation, the key may be listed later. */
    const struct task_effect lost = {.kind = TASK_EFFECT_DATA_LOST, .lost = {job->config.shard, job->config.id}};
    const bool is_refused = done->error == AREG_EACCES && done->denial == DENIAL_NONE && task_emit(task, &lost);
    job->state = done->error == AREG_OK                     ? JOB_ACCEPTED
                 : is_refused || done->error == AREG_ESTALE ? JOB_GIVEN_UP
                                                            : JOB_DUE;
    job->again_ns = now_ns + TASK_RETRY_NS;
}

const struct task_type registration_task = {
    .name = "registration",
    .state_bytes = sizeof(struct registrations),
    .fini = fini,
    .load = load,
    .step = step,
    .done = take_outcome,
};
