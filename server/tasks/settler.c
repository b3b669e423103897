#include "server/tasks/settler.h"

#include "core/check.h"
#include "core/plant.h"

void settler_fini(struct settler *settler)
{
    for (unsigned i = 0; i < SETTLE_COUNT_MAX; i++) {
        slice_unref(&settler->items[i].key);
        slice_unref(&settler->items[i].value);
    }
}

enum areg_error settler_add(struct settler *settler, uint64_t now_ns, uint64_t token, const struct request *request)
{
    CHECK(request->kind == MESSAGE_SETTLE);
    if (settler->used_count == SETTLE_COUNT_MAX)
        return AREG_EBUSY;
    const struct slice key = slice_copy(request->key);
    if (request->key.bytes > 0 && !key.owner)
        return AREG_ENOMEM;
    struct settle_item *item = settler->items;
    while (item->state != SETTLE_FREE)
        item++;
    *item = (struct settle_item){.state = SETTLE_WAITING,
                                 .token = token,
                                 .op = request->op,
                                 .phase = request->phase,
                                 .shard = request->shard,
                                 .key = key,
                                 .asked = request->settle,
                                 .deadline_ns = now_ns + SETTLE_NS};
    settler->used_count++;
    return AREG_OK;
}

/* ---------------------------------------------------------------- submitting */

static bool has_same_subject(const struct settle_item *a, const struct settle_item *b)
{
    return slice_equal(a->key, b->key) &&
           (a->key.bytes > 0 || (a->shard == b->shard && a->asked.config_index == b->asked.config_index));
}

/*
 * Begin one operation for all waiting requests about the same subject as `first`, unless one is running: repeated
 * requests and the readers of a hot key must not multiply the work. A request never joins a running operation, which
 * could miss a write that completed before the request was sent.
 */
static void begin(struct settler *settler, struct settle_item *first, struct client *client, uint64_t now_ns,
                  void *context)
{
    struct settle_item *batch[SETTLE_COUNT_MAX];
    unsigned batch_count = 0;
    uint32_t value_bytes = 0;
    struct client_op op = {.kind = first->key.bytes > 0 ? CLIENT_STAT : CLIENT_RECONFIGURE,
                           .key = first->key,
                           .goal = RECONFIGURE_LINK,
                           .shard = first->shard,
                           .config_index = first->asked.config_index,
                           .deadline_ns = UINT64_MAX,
                           .context = context};
    for (struct settle_item *item = settler->items; item < settler->items + SETTLE_COUNT_MAX; item++) {
        if (item->state == SETTLE_FREE || item->state == SETTLE_ANSWERED || !has_same_subject(item, first))
            continue;
        if (item->state == SETTLE_RUNNING)
            return;
        batch[batch_count++] = item;
        op.kind = item->needs_value ? CLIENT_GET : op.kind;
        op.deadline_ns = item->deadline_ns < op.deadline_ns ? item->deadline_ns : op.deadline_ns;
        value_bytes = item->asked.value_bytes > value_bytes ? item->asked.value_bytes : value_bytes;
    }
    uint64_t id = 0;
    const bool is_running = client_submit(client, now_ns, &op, &id) == AREG_OK;
    for (unsigned i = 0; i < batch_count; i++) {
        batch[i]->state = is_running ? SETTLE_RUNNING : SETTLE_ANSWERED;
        batch[i]->id = id;
    }
    first->charged_bytes = is_running ? value_bytes : 0;
    settler->running_bytes += first->charged_bytes;
}

uint64_t settler_step(struct settler *settler, struct client *client, uint64_t now_ns, void *context)
{
    uint64_t wake_ns = UINT64_MAX;
    if (settler->used_count == 0)
        return wake_ns;
    for (struct settle_item *item = settler->items; item < settler->items + SETTLE_COUNT_MAX; item++)
        if (item->state == SETTLE_WAITING && now_ns >= item->deadline_ns)
            item->state = SETTLE_ANSWERED;
    for (struct settle_item *item = settler->items; item < settler->items + SETTLE_COUNT_MAX; item++) {
        if (item->state == SETTLE_WAITING && settler->running_bytes < SETTLE_BYTES_MAX)
            begin(settler, item, client, now_ns, context);
        if (item->state == SETTLE_WAITING && item->deadline_ns < wake_ns)
            wake_ns = item->deadline_ns;
    }
    return wake_ns;
}

/* ---------------------------------------------------------------- answering */

/* A larger complete tag covers the sender's only in a plain configuration. In a decided one, its write may have lost.
 */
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
        item->answer = (struct settle_reply){SETTLED_OTHER, done->tag, done->value_bytes};
    } else if (done->kind == CLIENT_STAT) {
        item->state = SETTLE_WAITING;
        item->needs_value = true;
        item->asked.value_bytes = done->value_bytes;
    } else if (value->owner || client_join(done->pieces, done->piece_count, done->value_bytes, value) == AREG_OK) {
        item->answer = (struct settle_reply){SETTLED_OTHER, done->tag, done->value_bytes};
        item->value = slice_ref(*value);
    }
}

bool settler_done(struct settler *settler, const struct client_done *done)
{
    bool is_own = false;
    struct slice value = {0};
    for (unsigned i = 0; i < SETTLE_COUNT_MAX && settler->used_count > 0; i++) {
        struct settle_item *item = &settler->items[i];
        if (item->state != SETTLE_RUNNING || item->id != done->id)
            continue;
        is_own = true;
        settler->running_bytes -= item->charged_bytes;
        item->charged_bytes = 0;
        answer(item, done, &value);
    }
    slice_unref(&value);
    return is_own;
}

bool settler_next_reply(struct settler *settler, uint64_t *token, struct reply *reply)
{
    for (unsigned i = 0; i < SETTLE_COUNT_MAX && settler->used_count > 0; i++) {
        struct settle_item *item = &settler->items[i];
        if (item->state != SETTLE_ANSWERED)
            continue;
        *token = item->token;
        *reply = (struct reply){.kind = MESSAGE_SETTLE,
                                .op = item->op,
                                .phase = item->phase,
                                .settle = item->answer,
                                .payload = item->value};
        slice_unref(&item->key);
        *item = (struct settle_item){0};
        settler->used_count--;
        return true;
    }
    return false;
}
