#include "server/tasks/tasks.h"

#include "core/base/check.h"

#include <stdlib.h>

#define TASK_ROW(id, type) [id] = &(type),
static const struct task_type *const TYPES[TASK_COUNT] = {TASKS(TASK_ROW)};

struct tasks {
    struct task_host host;
    struct task *at[TASK_COUNT];
    bool is_left_out[TASK_COUNT];
};

struct tasks *tasks_create(const struct task_host *host)
{
    struct tasks *tasks = calloc(1, sizeof *tasks);
    if (!tasks)
        return NULL;
    tasks->host = *host;
    for (unsigned i = 0; i < TASK_COUNT; i++) {
        tasks->at[i] = calloc(1, TYPES[i]->state_bytes);
        if (!tasks->at[i]) {
            tasks_destroy(tasks);
            return NULL;
        }
        *tasks->at[i] = (struct task){.type = TYPES[i], .host = &tasks->host, .siblings = tasks->at};
    }
    return tasks;
}

void tasks_destroy(struct tasks *tasks)
{
    for (unsigned i = 0; tasks && i < TASK_COUNT && tasks->at[i]; i++) {
        while (task_next_effect(tasks->at[i]))
            task_drop_effect(tasks->at[i]);
        if (TYPES[i]->fini)
            TYPES[i]->fini(tasks->at[i]);
        free(tasks->at[i]);
    }
    free(tasks);
}

static void check_slow(const struct task *task)
{
#ifdef AREG_CHECK_SLOW
    if (task->type->check)
        task->type->check(task);
#else
    (void)task;
#endif
}

/* ---------------------------------------------------------------- events */

enum areg_error tasks_load(struct tasks *tasks, enum task_lane lane, const struct task_input *input,
                           struct store_txn *txn, const char **failed)
{
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < TASK_COUNT && error == AREG_OK; i++) {
        if (TYPES[i]->lane != lane)
            continue;
        *failed = TYPES[i]->name;
        if (TYPES[i]->load)
            error = TYPES[i]->load(tasks->at[i], input, txn);
        tasks->at[i]->is_loaded |= error == AREG_OK && !tasks->is_left_out[i];
    }
    return error;
}

void tasks_leave_out(struct tasks *tasks, enum task_id id)
{
    tasks->is_left_out[id] = true;
}

enum task_lane tasks_lane_of(enum task_id id)
{
    return TYPES[id]->lane;
}

void tasks_ask(struct tasks *tasks, enum task_id id)
{
    tasks->at[id]->is_asked = true;
    tasks->at[id]->wake_ns = 0;
}

enum areg_error tasks_request(struct tasks *tasks, uint64_t now_ns, uint64_t token, const struct request *request)
{
    unsigned id = 0;
    while (!TYPES[id]->request || TYPES[id]->request_kind != request->kind)
        CHECK(++id < TASK_COUNT);
    tasks->at[id]->wake_ns = 0;
    return TYPES[id]->request(tasks->at[id], now_ns, token, request);
}

void tasks_done(uint64_t now_ns, const struct client_done *done)
{
    struct task *task = done->context;
    task->wake_ns = 0;
    task->type->done(task, now_ns, done);
    check_slow(task);
}

/* ---------------------------------------------------------------- steps */

static bool may_run(const struct task *task, const struct task_turn *turn)
{
    return task->type->lane == turn->lane && task->is_loaded && !task->is_blocked && !turn->is_fenced &&
           (turn->may_serve || !task->type->needs_serving);
}

static uint64_t due_ns(const struct task *task, const struct task_turn *turn)
{
    if (!may_run(task, turn))
        return UINT64_MAX;
    return task->type->has_input && task->type->has_input(task) ? 0 : task->wake_ns;
}

void tasks_read(struct tasks *tasks, const struct task_turn *turn)
{
    for (unsigned i = 0; i < TASK_COUNT; i++) {
        struct task *task = tasks->at[i];
        struct store_txn *txn;
        if (!TYPES[i]->read || due_ns(task, turn) > turn->now_ns)
            continue;
        task->wake_ns = turn->now_ns + TASK_RETRY_NS;
        if (store_begin(tasks->host.store, STORE_READ, &txn) != AREG_OK)
            continue;
        task->wake_ns = UINT64_MAX;
        TYPES[i]->read(task, turn, txn);
        store_abort(txn);
        check_slow(task);
    }
}

void tasks_step(struct tasks *tasks, const struct task_turn *turn, struct client *client)
{
    for (unsigned i = 0; i < TASK_COUNT; i++) {
        struct task *task = tasks->at[i];
        if (!TYPES[i]->step || !may_run(task, turn))
            continue;
        if (!TYPES[i]->read)
            task->wake_ns = UINT64_MAX;
        TYPES[i]->step(task, client, turn->now_ns);
        check_slow(task);
    }
}

bool tasks_deliver(struct tasks *tasks, enum task_lane lane, bool (*take)(const struct task_effect *effect, void *arg),
                   void *arg)
{
    bool has_taken_all = true;
    for (unsigned i = 0; i < TASK_COUNT; i++) {
        struct task *task = tasks->at[i];
        if (TYPES[i]->lane != lane)
            continue;
        while (task_next_effect(task) && take(task_next_effect(task), arg))
            task_drop_effect(task);
        task->is_blocked = task_next_effect(task) != NULL;
        has_taken_all &= !task->is_blocked;
    }
    return has_taken_all;
}

uint64_t tasks_wake_ns(const struct tasks *tasks, const struct task_turn *turn)
{
    uint64_t wake_ns = UINT64_MAX;
    for (unsigned i = 0; i < TASK_COUNT; i++)
        wake_ns = u64_min(wake_ns, due_ns(tasks->at[i], turn));
    return wake_ns;
}

void tasks_status(const struct tasks *tasks, enum task_lane lane, struct task_status *status)
{
    for (unsigned i = 0; i < TASK_COUNT; i++)
        if (TYPES[i]->lane == lane && TYPES[i]->status)
            TYPES[i]->status(tasks->at[i], status);
}
