/*
 * The blocking calls: each submits one request, and runs the loop until its outcome is there.
 */
#include "client/lib/handle.h"

#include <stdio.h>

/* Where the callback leaves the outcome of a blocking call. */
struct call_outcome {
    struct areg_client *client;
    uint64_t id;
    bool is_done;
    struct areg_result result;
    char detail[sizeof((struct areg_client *)NULL)->detail];
};

/* Cleanup at the end of the call. The call may end before its operation: if the callback of another operation has
 * thrown an exception, or if the thread was cancelled. */
static void leave(struct call_outcome *outcome)
{
    if (!outcome->is_done && outcome->id && !hub_is_inherited(outcome->client))
        ticket_abandon(outcome->client, outcome->id);
    areg_value_free(outcome->result.value);
}

static void keep_outcome(const struct areg_result *result, void *arg)
{
    struct call_outcome *outcome = arg;
    outcome->is_done = true;
    outcome->result = *result;
    snprintf(outcome->detail, sizeof outcome->detail, "%s", result->detail);
}

static enum areg_error await_outcome(struct call_outcome *outcome, struct areg_result *result)
{
    struct areg_client *client = outcome->client;
    enum areg_error error = AREG_OK;
    while (!error && !outcome->is_done) {
        error = handle_step(client);
        if (error == AREG_ECANCELED) {
            ticket_cancel(client, outcome->id); /* its outcome says whether it may have had an effect */
            error = AREG_OK;
        }
    }
    if (error)
        return error;
    handle_rest(client);
    *result = outcome->result;
    outcome->result.value = NULL;
    return handle_detail(client, result->error, outcome->detail);
}

/* `*tag` is zero for outcomes without one. `result` and `tag` may be NULL. */
static enum areg_error block(struct areg_client *client, struct areg_request request,
                             const struct areg_op_options *options, struct areg_result *result, struct areg_tag *tag)
{
    __attribute__((cleanup(leave))) struct call_outcome outcome = {.client = client};
    struct areg_result found = {0};
    if (options) {
        request.timeout_ms = options->timeout_ms;
        request.base = options->base;
    }
    request.done = keep_outcome;
    request.arg = &outcome;
    enum areg_error error = handle_may_block(client);
    if (!error)
        error = areg_submit(client, &request, 1, &outcome.id);
    if (!error)
        error = await_outcome(&outcome, &found);
    const bool has_tag = error == AREG_OK || error == AREG_ENOTFOUND || error == AREG_ESTALE || error == AREG_EMAYBE;
    if (tag)
        *tag = has_tag ? found.tag : (struct areg_tag){0, 0};
    if (result)
        *result = found;
    return error;
}

enum areg_error areg_get(struct areg_client *client, const void *key, size_t key_bytes,
                         const struct areg_op_options *options, struct areg_value **value, struct areg_tag *tag)
{
    const struct areg_request request = {.op = AREG_GET, .key = key, .key_bytes = key_bytes};
    struct areg_result result;
    const enum areg_error error = block(client, request, options, &result, tag);
    *value = result.value;
    return error;
}

enum areg_error areg_put(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                         size_t data_bytes, const struct areg_op_options *options, struct areg_tag *tag)
{
    const struct areg_request request = {
        .op = AREG_PUT, .key = key, .key_bytes = key_bytes, .data = data, .data_bytes = data_bytes};
    return block(client, request, options, NULL, tag);
}

enum areg_error areg_put_value(struct areg_client *client, const void *key, size_t key_bytes, struct areg_value *value,
                               const struct areg_op_options *options, struct areg_tag *tag)
{
    const struct areg_request request = {.op = AREG_PUT, .key = key, .key_bytes = key_bytes, .value = value};
    return block(client, request, options, NULL, tag);
}

enum areg_error areg_del(struct areg_client *client, const void *key, size_t key_bytes,
                         const struct areg_op_options *options, struct areg_tag *tag)
{
    const struct areg_request request = {.op = AREG_DEL, .key = key, .key_bytes = key_bytes};
    return block(client, request, options, NULL, tag);
}

enum areg_error areg_stat(struct areg_client *client, const void *key, size_t key_bytes,
                          const struct areg_op_options *options, struct areg_tag *tag, uint64_t *value_bytes)
{
    const struct areg_request request = {.op = AREG_STAT, .key = key, .key_bytes = key_bytes};
    struct areg_result result;
    const enum areg_error error = block(client, request, options, &result, tag);
    if (value_bytes)
        *value_bytes = error == AREG_OK ? result.value_bytes : 0;
    return error;
}
