#include "server/tasks/config_poll.h"

#include <stdlib.h>

/* The delay of the first poll: soon after the start, but not while the host is busy starting. */
#define FIRST_NS UINT64_C(2000000000)
/* The timeout of one poll. A failed poll is repeated at the next interval. */
#define PATIENCE_NS UINT64_C(10000000000)

struct shard_poll {
    bool is_polled;
    bool is_refused;     /* the latest configuration names another incarnation of the host */
    uint32_t next_index; /* the host knows the finalized configurations before this one */
    uint64_t due_ns;     /* 0: not chosen yet */
    uint64_t id;         /* of the running operation; 0: none */
};

struct config_poll {
    struct task task;
    bool is_blank; /* the host has no configuration at all */
    uint32_t shard_count;
    struct shard_poll *shards;
};

static void fini(struct task *task)
{
    free(((struct config_poll *)task)->shards);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct config_poll *poll = (struct config_poll *)task;
    const struct config_snapshot *configs = input->configs;
    if (!poll->shards)
        poll->shards = calloc(configs->shard_count, sizeof *poll->shards);
    if (!poll->shards)
        return AREG_ENOMEM;
    poll->shard_count = configs->shard_count;
    poll->is_blank = configs->joined_count == 0;
    for (uint32_t i = 0; i < poll->shard_count; i++) {
        poll->shards[i].is_polled |= poll->is_blank;
        poll->shards[i].next_index = configs->final[i].descriptor.bytes > 0 ? configs->final[i].index + 1 : 0;
    }
    for (uint32_t i = 0; i < configs->joined_count; i++)
        poll->shards[configs->joined[i].shard].is_polled = true;
    return AREG_OK;
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct config_poll *poll = (struct config_poll *)task;
    if (poll->is_blank && !client_cluster(client)) {
        task_wake_at(task, now_ns + FIRST_NS);
        return;
    }
    for (uint32_t i = 0; i < poll->shard_count; i++) {
        struct shard_poll *shard = &poll->shards[i];
        if (!shard->is_polled || shard->id != 0)
            continue;
        if (shard->due_ns == 0)
            shard->due_ns = now_ns + FIRST_NS;
        if (shard->due_ns <= now_ns) {
            const struct client_op op = {.kind = CLIENT_RECONFIGURE,
                                         .goal = RECONFIGURE_LOOK,
                                         .shard = i,
                                         .deadline_ns = now_ns + PATIENCE_NS,
                                         .context = task};
            /* Spread the shards over time, so that the host does not poll all of them at once. */
            shard->due_ns = now_ns + CONFIG_POLL_NS + (i % 64) * (CONFIG_POLL_NS / 512);
            if (client_submit(client, now_ns, &op, &shard->id) == AREG_OK)
                continue;
        }
        task_wake_at(task, shard->due_ns);
    }
}

/* What is not reported for lack of memory is found again by the next poll. */
static void hear(struct task *task, struct slice descriptor)
{
    struct config_poll *poll = (struct config_poll *)task;
    struct config current;
    if (config_decode(descriptor, &current) != AREG_OK || current.shard >= poll->shard_count)
        return;
    struct shard_poll *shard = &poll->shards[current.shard];
    shard->is_polled = true;

    /* After "replace s3 s3", a host that has lost its disk is a member under its own incarnation again. */
    const int own = config_member_index(&current, &task->host->self.host);
    const uint64_t incarnation = own >= 0 ? current.members[own].incarnation : 0;
    const struct task_effect lost = {.kind = TASK_EFFECT_DATA_LOST, .lost = {current.shard, current.id}};
    shard->is_refused = incarnation != 0 && incarnation != task->host->self.incarnation &&
                        (shard->is_refused || task_emit(task, &lost));

    const struct request note = {
        .kind = MESSAGE_FINALIZE, .shard = current.shard, .config = current.id, .descriptor = descriptor};
    if (current.index >= shard->next_index && task_note(task, &note))
        shard->next_index = current.index + 1;
}

void config_poll_hear(struct task *other, const struct client_done *done)
{
    if (done->error == AREG_ESTALE && done->current.bytes > 0)
        hear(other->siblings[TASK_CONFIG_POLL], done->current);
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    (void)now_ns;
    struct shard_poll *shard = ((struct config_poll *)task)->shards;
    while (shard->id != done->id)
        shard++;
    shard->id = 0;
    if (done->error == AREG_OK)
        hear(task, done->current);
}

const struct task_type config_poll_task = {
    .name = "poll of configurations",
    .state_bytes = sizeof(struct config_poll),
    .fini = fini,
    .load = load,
    .step = step,
    .done = take_outcome,
};
