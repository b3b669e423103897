/*
 * The task that serves SETTLE: it takes the helping steps that the roles of readers and writers forbid
 * (docs/internals/protocol.md, "Limited roles"), and reads for clients that are overrun. It stores only what it has
 * read from hosts, never anything from a request.
 */
#include "core/base/check.h"
#include "core/plant.h"
#include "server/tasks/places.h"
#include "server/tasks/task.h"

/* One shard gets SETTLE_COUNT_MAX of them. */
enum { SHARED_COUNT = 2 * SETTLE_COUNT_MAX, ITEM_COUNT = SHARED_COUNT + PLACES_OWN_COUNT };

/*
 *   FREE --> WAITING --> RUNNING --> ANSWERED --> FREE
 *              | ^----------'           ^          back to WAITING: a stat has shown that the sender needs the value
 *              `------------------------'          at the deadline
 */
enum settle_state { SETTLE_FREE, SETTLE_WAITING, SETTLE_RUNNING, SETTLE_ANSWERED };

struct settle_item {
    enum settle_state state;
    uint64_t token;
    uint64_t op;
    uint32_t phase;
    uint32_t shard;
    struct slice key; /* counted */
    struct settle asked;
    uint64_t deadline_ns;
    bool needs_value;
    uint64_t id;            /* RUNNING: of the engine's operation, which several items may share */
    uint32_t charged_bytes; /* RUNNING: its part of `running_bytes` */
    struct settle_reply answer;
    struct slice value; /* ANSWERED: counted */
};

struct proxy {
    struct task task;
    struct map *map; /* counted */
    unsigned used_count;
    uint64_t running_bytes;
    struct settle_item items[ITEM_COUNT];
};

static void fini(struct task *task)
{
    struct proxy *proxy = (struct proxy *)task;
    map_unref(proxy->map);
    for (unsigned i = 0; i < ITEM_COUNT; i++) {
        slice_unref(&proxy->items[i].key);
        slice_unref(&proxy->items[i].value);
    }
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct proxy *proxy = (struct proxy *)task;
    map_unref(proxy->map);
    proxy->map = map_ref(input->configs->map);
    return AREG_OK;
}

static enum areg_error take_request(struct task *task, uint64_t now_ns, uint64_t token, const struct request *request)
{
    struct proxy *proxy = (struct proxy *)task;
    struct places places = places_for(proxy->map, request->shard);
    for (const struct settle_item *item = proxy->items; places.used_count < proxy->used_count; item++)
        if (item->state != SETTLE_FREE)
            places_count(&places, item->shard);
    if (!places_allow_one(&places, SHARED_COUNT))
        return AREG_EBUSY;
    const struct slice key = slice_copy(request->key);
    if (request->key.bytes > 0 && !key.owner)
        return AREG_ENOMEM;
    struct settle_item *item = proxy->items;
    while (item->state != SETTLE_FREE)
        item++;
    *item = (struct settle_item){.state = SETTLE_WAITING,
                                 .token = token,
                                 .op = request->op,
                                 .phase = request->phase,
                                 .shard = request->shard,
                                 .key = key,
                                 .asked = request->settle,
                                 .deadline_ns = now_ns + TASK_REQUEST_NS};
    proxy->used_count++;
    return AREG_OK;
}

/* ---------------------------------------------------------------- submitting */

static bool has_same_subject(const struct settle_item *a, const struct settle_item *b)
{
    return a->shard == b->shard && slice_equal(a->key, b->key) &&
           (a->key.bytes > 0 || a->asked.config_index == b->asked.config_index);
}

/*
 * Begin one operation for all waiting requests about the same subject as `first`, unless one is running: repeated
 * requests and the readers of a hot key must not multiply the work. A request never joins a running operation, which
 * could miss a write that completed before the request was sent.
 */
static void begin(struct proxy *proxy, struct settle_item *first, struct client *client, uint64_t now_ns)
{
    struct settle_item *batch[ITEM_COUNT];
    unsigned batch_count = 0;
    uint32_t value_bytes = 0;
    bool has_holds = false;
    struct client_op op = {.kind = first->key.bytes > 0 ? CLIENT_STAT : CLIENT_RECONFIGURE,
                           .key = first->key,
                           .is_in_shard = true,
                           .is_for_settle = true,
                           .shard = first->shard,
                           .deadline_ns = UINT64_MAX,
                           .context = &proxy->task,
                           .change = {.goal = RECONFIGURE_LINK, .config_index = first->asked.config_index}};
    for (struct settle_item *item = proxy->items; item < proxy->items + ITEM_COUNT; item++) {
        if (item->state == SETTLE_FREE || item->state == SETTLE_ANSWERED || !has_same_subject(item, first))
            continue;
        if (item->state == SETTLE_RUNNING)
            return;
        batch[batch_count++] = item;
        op.kind = item->needs_value ? CLIENT_GET : op.kind;
        has_holds |= !item->asked.has_no_holds;
        op.deadline_ns = u64_min(op.deadline_ns, item->deadline_ns);
        value_bytes = item->asked.value_bytes > value_bytes ? item->asked.value_bytes : value_bytes;
    }
    if (op.kind != CLIENT_RECONFIGURE) /* The members see only the worker's key, so they would grant a hold. */
        op.access.hold.is_denied = !has_holds;
    uint64_t id = 0;
    const bool is_running = client_submit(client, now_ns, &op, &id) == AREG_OK;
    for (unsigned i = 0; i < batch_count; i++) {
        batch[i]->state = is_running ? SETTLE_RUNNING : SETTLE_ANSWERED;
        batch[i]->id = id;
    }
    first->charged_bytes = is_running ? value_bytes : 0;
    proxy->running_bytes += first->charged_bytes;
}

/* The values of one pool must not keep out those of another. */
static bool has_bytes_for(const struct proxy *proxy, uint32_t shard)
{
    if (proxy->running_bytes < SETTLE_BYTES_MAX)
        return true;
    const struct places places = places_for(proxy->map, shard);
    for (const struct settle_item *item = proxy->items; item < proxy->items + ITEM_COUNT; item++)
        if (item->charged_bytes > 0 && places_are_for_pool_of(&places, item->shard))
            return false;
    return true;
}

static void send_answer(struct proxy *proxy, struct settle_item *item, uint64_t now_ns)
{
    const struct reply reply = {
        .kind = MESSAGE_SETTLE, .op = item->op, .phase = item->phase, .settle = item->answer, .payload = item->value};
    if (!task_emit(&proxy->task, &(struct task_effect){.kind = TASK_EFFECT_REPLY, .answer = {item->token, reply}})) {
        task_wake_at(&proxy->task, now_ns + TASK_RETRY_NS);
        return;
    }
    slice_unref(&item->key);
    slice_unref(&item->value);
    *item = (struct settle_item){0};
    proxy->used_count--;
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct proxy *proxy = (struct proxy *)task;
    if (proxy->used_count == 0)
        return;
    for (struct settle_item *item = proxy->items; item < proxy->items + ITEM_COUNT; item++)
        if (item->state == SETTLE_WAITING && now_ns >= item->deadline_ns)
            item->state = SETTLE_ANSWERED;
    for (struct settle_item *item = proxy->items; item < proxy->items + ITEM_COUNT; item++) {
        if (item->state == SETTLE_WAITING && has_bytes_for(proxy, item->shard))
            begin(proxy, item, client, now_ns);
        if (item->state == SETTLE_WAITING)
            task_wake_at(task, item->deadline_ns);
        if (item->state == SETTLE_ANSWERED)
            send_answer(proxy, item, now_ns);
    }
}

/* ---------------------------------------------------------------- answering */

/* A larger complete tag covers the sender's only in a plain configuration: a decided write may have lost. */
static bool covers(const struct client_done *done, struct tag tag)
{
    const int order = tag_compare(done->tag, tag);
    return order == 0 || (order > 0 && (!done->is_decided || PLANTED(PLANT_SETTLE_COVERS)));
}

/* `value` is the outcome's value in one piece. It is made for the first item that needs it. */
static void answer(struct settle_item *item, const struct client_done *done, struct slice *value)
{
    item->state = SETTLE_ANSWERED;
    if (item->asked.goal == SETTLE_SUCCESSOR) {
        item->answer.result = done->error == AREG_OK ? SETTLED_SAME : SETTLED_NOTHING;
    } else if (done->error != AREG_OK && done->error != AREG_ENOTFOUND) {
        item->answer.result = SETTLED_NOTHING;
    } else if (covers(done, item->asked.tag)) {
        item->answer.result = SETTLED_SAME;
    } else if (done->error == AREG_ENOTFOUND) {
        item->answer = (struct settle_reply){.result = SETTLED_ABSENT, .tag = done->tag};
    } else if (item->asked.goal == SETTLE_TAG) {
        item->answer = (struct settle_reply){SETTLED_OTHER, done->tag, done->value_bytes, done->ttl_left_ms};
    } else if (done->kind == CLIENT_STAT) {
        item->state = SETTLE_WAITING;
        item->needs_value = true;
        item->asked.value_bytes = done->value_bytes;
    } else if (value->owner || client_join(done->pieces, done->piece_count, done->value_bytes, value) == AREG_OK) {
        item->answer = (struct settle_reply){SETTLED_OTHER, done->tag, done->value_bytes, done->ttl_left_ms};
        item->value = slice_ref(*value);
    }
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    (void)now_ns;
    struct proxy *proxy = (struct proxy *)task;
    struct slice value = {0};
    for (unsigned i = 0; i < ITEM_COUNT; i++) {
        struct settle_item *item = &proxy->items[i];
        if (item->state != SETTLE_RUNNING || item->id != done->id)
            continue;
        proxy->running_bytes -= item->charged_bytes;
        item->charged_bytes = 0;
        answer(item, done, &value);
    }
    slice_unref(&value);
}

static void check(const struct task *task)
{
    const struct proxy *proxy = (const struct proxy *)task;
    unsigned used_count = 0;
    uint64_t running_bytes = 0;
    for (unsigned i = 0; i < ITEM_COUNT && proxy->used_count > 0; i++) {
        const struct settle_item *item = &proxy->items[i];
        CHECK(item->charged_bytes == 0 || item->state == SETTLE_RUNNING);
        CHECK(!item->value.owner || item->state == SETTLE_ANSWERED);
        used_count += item->state != SETTLE_FREE;
        running_bytes += item->charged_bytes;
    }
    CHECK(used_count == proxy->used_count && running_bytes == proxy->running_bytes);
}

const struct task_type write_back_task = {
    .name = "write-back proxy",
    .state_bytes = sizeof(struct proxy),
    .request_kind = MESSAGE_SETTLE,
    .fini = fini,
    .load = load,
    .request = take_request,
    .step = step,
    .done = take_outcome,
    .check = check,
};
