/* The former interface of the tasks, for the files that do not use tasks.h yet. */
#ifndef SERVER_TASKS_WORKER_H
#define SERVER_TASKS_WORKER_H

#include "server/tasks/tasks.h"

#include <stdlib.h>

struct worker {
    struct tasks *tasks;
    struct registration self;
    const struct task_effect *reply;
    struct request *note;
};

static inline struct worker *worker_create(const struct registration *self)
{
    struct worker *worker = calloc(1, sizeof *worker);
    if (worker)
        worker->self = *self;
    return worker;
}

static inline void worker_destroy(struct worker *worker)
{
    if (worker)
        tasks_destroy(worker->tasks);
    free(worker);
}

static inline enum areg_error worker_load(struct worker *worker, struct store_txn *txn)
{
    struct task_input input = {0};
    const char *failed;
    if (!worker->tasks)
        worker->tasks = tasks_create(&(struct task_host){.self = worker->self});
    enum areg_error error =
        worker->tasks ? config_snapshot_load(&input.configs, NULL, txn, &worker->self.host, 1) : AREG_ENOMEM;
    if (error == AREG_OK)
        error = tasks_load(worker->tasks, TASK_LANE_MAIN, &input, txn, &failed);
    config_snapshot_unref(input.configs);
    return error;
}

static inline void worker_step(struct worker *worker, struct client *client, uint64_t now_ns)
{
    tasks_step(worker->tasks, &(struct task_turn){.now_ns = now_ns}, client);
}

static inline void worker_done(struct worker *worker, struct client *client, uint64_t now_ns, struct client_done *done)
{
    (void)worker;
    (void)client;
    tasks_done(now_ns, done);
}

static inline bool worker_take_note(const struct task_effect *effect, void *arg)
{
    struct worker *worker = arg;
    if (effect->kind != TASK_EFFECT_NOTE)
        return true;
    if (!worker->note)
        return false;
    *worker->note = effect->note;
    worker->note = NULL;
    return true;
}

/** Only the sizes of the note's slices are valid. */
static inline bool worker_next_note(struct worker *worker, struct request *note)
{
    worker->note = note;
    tasks_deliver(worker->tasks, TASK_LANE_MAIN, worker_take_note, worker);
    return !worker->note;
}

static inline uint64_t worker_wake_ns(const struct worker *worker)
{
    return tasks_wake_ns(worker->tasks, &(struct task_turn){0});
}

static inline enum areg_error worker_settle(struct worker *worker, uint64_t now_ns, uint64_t token,
                                            const struct request *request)
{
    return tasks_request(worker->tasks, now_ns, token, request);
}

static inline bool worker_next_settled(struct worker *worker, uint64_t *token, struct reply *reply)
{
    if (!worker->reply)
        return false;
    *token = worker->reply->answer.token;
    *reply = worker->reply->answer.reply;
    slice_ref(reply->payload);
    worker->reply = NULL;
    return true;
}

#endif
