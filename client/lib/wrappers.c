/*
 * The blocking functions of areg.h for watches, coordination and logs: each begins a call, and waits for it.
 */
#include "client/lib/calls.h"

#include "client/lib/value.h"

/* After areg_interrupt(), a call has this long to give back a lease, or to free the keys of a commit. */
enum { GIVE_BACK_MS = 100 };

/* ---------------------------------------------------------------- waiting */

enum areg_error blocking_await(const struct blocking_call *blocking)
{
    struct areg_client *client = blocking->client;
    struct areg_call *call = blocking->call;
    enum areg_error error = areg_call_wait(client, call, AREG_FOREVER);
    if (error == AREG_ECANCELED) {
        error = areg_call_cancel(client, call);
        error = error ? error : areg_call_wait(client, call, GIVE_BACK_MS);
        while (error == AREG_ECANCELED || error == AREG_EBUSY) {
            calls_abort(call);
            error = areg_call_wait(client, call, AREG_FOREVER);
        }
    }
    if (error)
        return error;
    const struct machine *machine = &handle_call_of(call)->machine;
    return call->error == AREG_ECANCELED && (!machine->object || machine->is_canceled)
               ? handle_interrupted(client)
               : handle_detail(client, call->error, call->error ? call->detail : "");
}

enum areg_error blocking_run(struct blocking_call *blocking, struct areg_client *client,
                             struct areg_call_request request, const struct list_options *listing)
{
    request.flags |= AREG_CALL_BORROW;
    enum areg_error error = handle_may_block(client);
    if (!error && !call_is_listing(request.kind) && client->ticket_count == client->ticket_max)
        error = handle_detail(client, AREG_EBUSY, "the handle has reached inflight_max; wait for an operation to end");
    if (!error)
        error = calls_begin(client, &request, listing, &blocking->call);
    if (error)
        return error;
    blocking->client = client;
    client->call_depth++;
    return blocking_await(blocking);
}

enum areg_error blocking_resume(struct blocking_call *blocking, enum areg_change change, struct slice value)
{
    const enum areg_error error = calls_resume(blocking->client, blocking->call, change, value);
    return error ? error : blocking_await(blocking);
}

void blocking_fini(struct blocking_call *blocking)
{
    calls_drop(blocking->call);
    if (blocking->client)
        blocking->client->call_depth--;
    *blocking = (struct blocking_call){0};
}

static struct areg_call_request request_of(enum areg_call_kind kind, const void *key, size_t key_bytes,
                                           const struct areg_op_options *options)
{
    return (struct areg_call_request){.kind = kind,
                                      .key = key,
                                      .key_bytes = key_bytes,
                                      .timeout_ms = options ? options->timeout_ms : 0,
                                      .base = options ? options->base : NULL};
}

/* `*value` is optional, and gets the result's data. `result` has only its numbers, which are 0 after an error. */
static enum areg_error run(struct areg_client *client, struct areg_call_request request, struct areg_call *result,
                           struct areg_value **value)
{
    BLOCKING blocking = {0};
    *result = (struct areg_call){0};
    /* The value is made first, so that AREG_ENOMEM has no effect. */
    __attribute__((cleanup(value_drop))) struct areg_value *made = value ? value_create_empty() : NULL;
    if (value && !made)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    const enum areg_error error = blocking_run(&blocking, client, request, NULL);
    if (!blocking.call)
        return error;
    const struct machine *machine = &handle_call_of(blocking.call)->machine;
    if (machine->lease.end_ns) {
        client->lease_end_ns = machine->lease.end_ns;
        client->lease_end_wall_ms = machine->lease.end_wall_ms;
    }
    result->tag = blocking.call->tag;
    if (error)
        return error;
    *result = *blocking.call;
    if (value) {
        value_set_piece(made, machine->value);
        *value = areg_value_ref(made);
    }
    return AREG_OK;
}

static enum areg_error run_plain(struct areg_client *client, struct areg_call_request request)
{
    struct areg_call result;
    return run(client, request, &result, NULL);
}

static void set_number(uint64_t *place, uint64_t number)
{
    if (place)
        *place = number;
}

uint32_t areg_lease_left_ms(const struct areg_client *client)
{
    return lease_left_ms(&(struct lease_end){client->lease_end_ns, client->lease_end_wall_ms}, calls_time());
}

/* ---------------------------------------------------------------- watching */

enum areg_error areg_watch(struct areg_client *client, const void *key, size_t key_bytes,
                           const struct areg_watch_options *options, areg_event_fn *each, void *arg)
{
    BLOCKING blocking = {0};
    struct areg_watch_options chosen = {0};
    if (!options_copy(&chosen, sizeof chosen, options) || chosen.reserved[0] || chosen.reserved[1] ||
        chosen.reserved[2])
        return handle_detail(client, AREG_EINVAL, "an option needs a later release of the library");
    if (!each)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    struct areg_call_request request =
        request_of(AREG_CALL_WATCH, key, key_bytes, &(struct areg_op_options){chosen.timeout_ms, chosen.after});
    request.flags = chosen.is_prefix ? AREG_CALL_PREFIX : 0;
    enum areg_error error = blocking_run(&blocking, client, request, NULL);
    while (!error && blocking.call->state == AREG_CALL_PAUSED) {
        for (size_t i = 0; i < blocking.call->count; i++)
            if (!each(&blocking.call->events[i], arg))
                return handle_detail(client, AREG_OK, "");
        error = blocking_resume(&blocking, AREG_LEAVE, (struct slice){0});
    }
    return error;
}

enum areg_error areg_wait_change(struct areg_client *client, const void *key, size_t key_bytes, struct areg_tag *tag,
                                 uint32_t wait_ms, const struct areg_op_options *options, struct areg_value **value)
{
    struct areg_call result;
    struct areg_call_request request = request_of(AREG_CALL_WAIT_CHANGE, key, key_bytes, options);
    *value = NULL;
    if (!tag || request.base)
        return handle_detail(client, AREG_EINVAL, "give the known tag in `tag`; options->base must be NULL");
    request.base = tag;
    request.wait_ms = wait_ms;
    const enum areg_error error = run(client, request, &result, value);
    if (!error || error == AREG_ENOTFOUND)
        *tag = result.tag;
    return error;
}

/* ---------------------------------------------------------------- creates, updates and counters */

static enum areg_error run_write(struct areg_client *client, struct areg_call_request request, const void *data,
                                 size_t data_bytes, struct areg_tag *tag)
{
    struct areg_call result;
    request.data = data;
    request.data_bytes = data_bytes;
    const enum areg_error error = run(client, request, &result, NULL);
    if (tag)
        *tag = !error || error == AREG_ESTALE || error == AREG_EMAYBE ? result.tag : (struct areg_tag){0, 0};
    return error;
}

enum areg_error areg_create(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                            size_t data_bytes, const struct areg_op_options *options, struct areg_tag *tag)
{
    return run_write(client, request_of(AREG_CALL_CREATE, key, key_bytes, options), data, data_bytes, tag);
}

static enum areg_error ask_callback(struct blocking_call *blocking, areg_update_fn *change, void *arg)
{
    __attribute__((cleanup(value_drop))) struct areg_value *next = NULL;
    const enum areg_change wanted = change(blocking->call->data, blocking->call->data_bytes, &next, arg);
    struct slice value = {0};
    if (wanted != AREG_LEAVE && wanted != AREG_DELETE && wanted != AREG_WRITE)
        return handle_detail(blocking->client, AREG_EINVAL,
                             "the callback must return AREG_LEAVE, AREG_WRITE or AREG_DELETE");
    if (wanted == AREG_WRITE && (!next || value_to_write(next, &value) != AREG_OK))
        return handle_detail(blocking->client, AREG_ENOMEM,
                             "the callback gave no value to write: out of memory, or above 16 MiB");
    return blocking_resume(blocking, wanted, value);
}

enum areg_error areg_update(struct areg_client *client, const void *key, size_t key_bytes,
                            const struct areg_op_options *options, areg_update_fn *change, void *arg,
                            struct areg_tag *tag)
{
    BLOCKING blocking = {0};
    if (tag)
        *tag = (struct areg_tag){0, 0};
    if (!change)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    enum areg_error error =
        blocking_run(&blocking, client, request_of(AREG_CALL_UPDATE, key, key_bytes, options), NULL);
    while (!error && blocking.call->state == AREG_CALL_PAUSED)
        error = ask_callback(&blocking, change, arg);
    if (tag && !error)
        *tag = blocking.call->tag;
    return error;
}

enum areg_error areg_increment(struct areg_client *client, const void *key, size_t key_bytes, int64_t delta,
                               const struct areg_op_options *options, int64_t *sum)
{
    struct areg_call result;
    struct areg_call_request request = request_of(AREG_CALL_INCREMENT, key, key_bytes, options);
    request.delta = delta;
    const enum areg_error error = run(client, request, &result, NULL);
    if (sum)
        *sum = result.sum;
    return error;
}

/* ---------------------------------------------------------------- locks and fenced registers */

static struct areg_call_request with_token(struct areg_call_request request, uint64_t token)
{
    request.token = token;
    return request;
}

/* Also forgets the handle's last lease. */
static struct areg_call_request lease_request(struct areg_client *client, enum areg_call_kind kind, const void *key,
                                              size_t key_bytes, const struct areg_lease_options *options)
{
    const struct areg_lease_options chosen = options ? *options : (struct areg_lease_options){0};
    client->lease_end_ns = 0;
    return (struct areg_call_request){.kind = kind,
                                      .key = key,
                                      .key_bytes = key_bytes,
                                      .timeout_ms = chosen.timeout_ms,
                                      .wait_ms = chosen.wait_ms,
                                      .lease_ms = chosen.lease_ms};
}

enum areg_error areg_lock_acquire(struct areg_client *client, const void *key, size_t key_bytes,
                                  const struct areg_lease_options *options, uint64_t *token)
{
    struct areg_call result;
    const enum areg_error error =
        run(client, lease_request(client, AREG_CALL_LOCK_ACQUIRE, key, key_bytes, options), &result, NULL);
    set_number(token, result.token);
    return error;
}

enum areg_error areg_lock_renew(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                const struct areg_lease_options *options)
{
    return run_plain(client, with_token(lease_request(client, AREG_CALL_LOCK_RENEW, key, key_bytes, options), token));
}

enum areg_error areg_lock_release(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                  const struct areg_op_options *options)
{
    return run_plain(client, with_token(request_of(AREG_CALL_LOCK_RELEASE, key, key_bytes, options), token));
}

enum areg_error areg_fenced_get(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                const struct areg_op_options *options, struct areg_value **value)
{
    struct areg_call result;
    *value = NULL;
    return run(client, with_token(request_of(AREG_CALL_FENCED_GET, key, key_bytes, options), token), &result, value);
}

enum areg_error areg_fenced_put(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                const void *data, size_t data_bytes, const struct areg_op_options *options)
{
    struct areg_call_request request = request_of(AREG_CALL_FENCED_PUT, key, key_bytes, options);
    request.data = data;
    request.data_bytes = data_bytes;
    return run_plain(client, with_token(request, token));
}

/* ---------------------------------------------------------------- expiry */

/* A TTL that was computed to be 0 must not keep the key for ever. AREG_FOREVER is refused, with the range of TTLs. */
static struct areg_call_request with_ttl(struct areg_call_request request, uint64_t ttl_ms)
{
    request.ttl_ms = ttl_ms ? ttl_ms : AREG_FOREVER;
    return request;
}

enum areg_error areg_put_expiring(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                  size_t data_bytes, uint64_t ttl_ms, const struct areg_op_options *options,
                                  struct areg_tag *tag)
{
    return run_write(client, with_ttl(request_of(AREG_CALL_PUT, key, key_bytes, options), ttl_ms), data, data_bytes,
                     tag);
}

enum areg_error areg_create_expiring(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                     size_t data_bytes, uint64_t ttl_ms, const struct areg_op_options *options,
                                     struct areg_tag *tag)
{
    return run_write(client, with_ttl(request_of(AREG_CALL_CREATE, key, key_bytes, options), ttl_ms), data, data_bytes,
                     tag);
}

enum areg_error areg_ttl(struct areg_client *client, const void *key, size_t key_bytes,
                         const struct areg_op_options *options, struct areg_tag *tag, uint64_t *value_bytes,
                         uint64_t *ttl_ms)
{
    struct areg_call result;
    const enum areg_error error = run(client, request_of(AREG_CALL_STAT, key, key_bytes, options), &result, NULL);
    if (tag)
        *tag = !error || error == AREG_ENOTFOUND ? result.tag : (struct areg_tag){0, 0};
    set_number(value_bytes, result.data_bytes);
    set_number(ttl_ms, result.ttl_ms);
    return error;
}

enum areg_error areg_lease_acquire(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                   size_t data_bytes, const struct areg_lease_options *options, struct areg_tag *tag)
{
    const enum areg_error error = run_write(
        client, lease_request(client, AREG_CALL_LEASE_ACQUIRE, key, key_bytes, options), data, data_bytes, tag);
    if (error && tag) /* It may be the tag of another holder. */
        *tag = (struct areg_tag){0, 0};
    return error;
}

enum areg_error areg_renew(struct areg_client *client, const void *key, size_t key_bytes, struct areg_tag tag,
                           const struct areg_lease_options *options)
{
    struct areg_call_request request = lease_request(client, AREG_CALL_LEASE_RENEW, key, key_bytes, options);
    request.base = &tag;
    return run_plain(client, request);
}

/* ---------------------------------------------------------------- queues */

static enum areg_error push(struct areg_client *client, struct areg_call_request request, struct slice data,
                            uint64_t *id)
{
    struct areg_call result;
    request.data = data.at;
    request.data_bytes = data.bytes;
    const enum areg_error error = run(client, request, &result, NULL);
    set_number(id, result.id);
    return error;
}

enum areg_error areg_queue_push_long(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                     size_t data_bytes, const struct areg_op_options *options, uint64_t *id)
{
    return push(client, request_of(AREG_CALL_QUEUE_PUSH_LONG, key, key_bytes, options), slice_borrow(data, data_bytes),
                id);
}

enum areg_error areg_queue_push(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                size_t data_bytes, const struct areg_op_options *options, uint64_t *id)
{
    return areg_queue_push_after(client, key, key_bytes, data, data_bytes, 0, options, id);
}

enum areg_error areg_queue_push_after(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                      size_t data_bytes, uint32_t delay_ms, const struct areg_op_options *options,
                                      uint64_t *id)
{
    struct areg_call_request request = request_of(AREG_CALL_QUEUE_PUSH, key, key_bytes, options);
    request.delay_ms = delay_ms;
    return push(client, request, slice_borrow(data, data_bytes), id);
}

enum areg_error areg_queue_push_with(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                     size_t data_bytes, const struct areg_push_options *options, uint64_t *id)
{
    struct areg_push_options chosen = {0};
    set_number(id, 0);
    if (!options_copy(&chosen, sizeof chosen, options) || (chosen.flags & ~AREG_PUSH_LONG))
        return handle_detail(client, AREG_EINVAL, "an option needs a later release of the library");
    return push(client, call_push_request(slice_borrow(key, key_bytes), &chosen), slice_borrow(data, data_bytes), id);
}

enum areg_error areg_queue_take(struct areg_client *client, const void *key, size_t key_bytes,
                                const struct areg_lease_options *options, struct areg_job *job)
{
    return areg_queue_take_with(client, key, key_bytes, options, NULL, job);
}

enum areg_error areg_queue_take_with(struct areg_client *client, const void *key, size_t key_bytes,
                                     const struct areg_lease_options *lease, const struct areg_take_options *options,
                                     struct areg_job *job)
{
    struct areg_call result;
    struct areg_take_options chosen = {0};
    struct areg_call_request request = lease_request(client, AREG_CALL_QUEUE_TAKE, key, key_bytes, lease);
    *job = (struct areg_job){0};
    if (!options_copy(&chosen, sizeof chosen, options) || chosen.reserved)
        return handle_detail(client, AREG_EINVAL, "an option needs a later release of the library");
    request.attempt_max = chosen.attempt_max;
    const enum areg_error error = run(client, request, &result, &job->value);
    *job = (struct areg_job){result.id, result.token, result.attempt, job->value};
    return error;
}

enum areg_error areg_queue_renew(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                 const struct areg_lease_options *options)
{
    return run_plain(client, with_token(lease_request(client, AREG_CALL_QUEUE_RENEW, key, key_bytes, options), token));
}

enum areg_error areg_queue_finish(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                  const struct areg_op_options *options)
{
    return run_plain(client, with_token(request_of(AREG_CALL_QUEUE_FINISH, key, key_bytes, options), token));
}

enum areg_error areg_queue_release(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                   const struct areg_op_options *options)
{
    return areg_queue_release_after(client, key, key_bytes, token, 0, options);
}

enum areg_error areg_queue_release_after(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                         uint32_t delay_ms, const struct areg_op_options *options)
{
    struct areg_call_request request = request_of(AREG_CALL_QUEUE_RELEASE, key, key_bytes, options);
    request.delay_ms = delay_ms;
    return run_plain(client, with_token(request, token));
}

enum areg_error areg_queue_count(struct areg_client *client, const void *key, size_t key_bytes,
                                 const struct areg_op_options *options, uint64_t *waiting_count, uint64_t *taken_count)
{
    struct areg_call result;
    const enum areg_error error =
        run(client, request_of(AREG_CALL_QUEUE_COUNT, key, key_bytes, options), &result, NULL);
    set_number(waiting_count, result.waiting_count);
    set_number(taken_count, result.taken_count);
    return error;
}

enum areg_error areg_queue_list(struct areg_client *client, const void *key, size_t key_bytes,
                                const struct areg_op_options *options, areg_job_fn *each, void *arg)
{
    BLOCKING blocking = {0};
    if (!each)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    enum areg_error error =
        blocking_run(&blocking, client, request_of(AREG_CALL_QUEUE_LIST, key, key_bytes, options), NULL);
    for (; !error; error = blocking_resume(&blocking, AREG_LEAVE, (struct slice){0})) {
        for (size_t i = 0; i < blocking.call->count; i++)
            if (!each(&blocking.call->jobs[i], arg))
                return AREG_OK;
        if (blocking.call->state == AREG_CALL_ENDED)
            break;
    }
    return error;
}

enum areg_error areg_queue_delete(struct areg_client *client, const void *key, size_t key_bytes,
                                  const struct areg_op_options *options)
{
    return run_plain(client, request_of(AREG_CALL_QUEUE_DELETE, key, key_bytes, options));
}

enum areg_error areg_queue_retry(struct areg_client *client, const void *key, size_t key_bytes, uint64_t id,
                                 const struct areg_op_options *options)
{
    struct areg_call_request request = request_of(AREG_CALL_QUEUE_RETRY, key, key_bytes, options);
    request.id = id;
    return run_plain(client, request);
}

enum areg_error areg_queue_drop(struct areg_client *client, const void *key, size_t key_bytes, uint64_t id,
                                const struct areg_op_options *options)
{
    struct areg_call_request request = request_of(AREG_CALL_QUEUE_DROP, key, key_bytes, options);
    request.id = id;
    return run_plain(client, request);
}

/* ---------------------------------------------------------------- logs */

enum areg_error areg_log_append(struct areg_client *client, const void *log, size_t log_bytes,
                                const struct areg_record *records, size_t count,
                                const struct areg_append_options *options, uint64_t *position)
{
    const struct areg_append_options chosen = options ? *options : (struct areg_append_options){0};
    const struct areg_call_request request = {.kind = AREG_CALL_LOG_APPEND,
                                              .key = log,
                                              .key_bytes = log_bytes,
                                              .timeout_ms = chosen.timeout_ms,
                                              .records = records,
                                              .record_count = count,
                                              .after = chosen.after,
                                              .tag = chosen.tag};
    struct areg_call result;
    const enum areg_error error = run(client, request, &result, NULL);
    set_number(position, result.position);
    return error;
}

/* Batches of one record: nothing is read that the callback may not want. */
static enum areg_error read_log(struct areg_client *client, struct areg_call_request request,
                                const struct areg_read_options *options, areg_record_fn *each, void *arg,
                                struct areg_log_cursor *cursor)
{
    BLOCKING blocking = {0};
    const struct areg_read_options chosen = options ? *options : (struct areg_read_options){0};
    if (!each)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    request.timeout_ms = chosen.timeout_ms;
    request.wait_ms = chosen.wait_ms;
    request.tag = chosen.tag;
    request.position = cursor->position;
    request.id = cursor->log_id;
    request.count_max = 1;
    enum areg_error error = blocking_run(&blocking, client, request, NULL);
    while (blocking.call) {
        *cursor = (struct areg_log_cursor){blocking.call->id, blocking.call->position};
        if (error || blocking.call->state != AREG_CALL_PAUSED)
            break;
        if (!each(blocking.call->records, arg))
            return handle_detail(client, AREG_OK, "");
        error = blocking_resume(&blocking, AREG_LEAVE, (struct slice){0});
    }
    return error;
}

enum areg_error areg_log_follow(struct areg_client *client, const void *log, size_t log_bytes,
                                struct areg_log_cursor *cursor, const struct areg_read_options *options,
                                areg_record_fn *each, void *arg)
{
    return read_log(client, request_of(AREG_CALL_LOG_NEXT, log, log_bytes, NULL), options, each, arg, cursor);
}

enum areg_error areg_log_next(struct areg_client *client, const void *log, size_t log_bytes, uint64_t from,
                              const struct areg_read_options *options, areg_record_fn *each, void *arg,
                              uint64_t *resume)
{
    struct areg_log_cursor cursor = {.position = from};
    const enum areg_error error = areg_log_follow(client, log, log_bytes, &cursor, options, each, arg);
    set_number(resume, cursor.position);
    return error;
}

enum areg_error areg_log_prev(struct areg_client *client, const void *log, size_t log_bytes, uint64_t from,
                              const struct areg_read_options *options, areg_record_fn *each, void *arg)
{
    struct areg_log_cursor cursor = {.position = from};
    return read_log(client, request_of(AREG_CALL_LOG_PREV, log, log_bytes, NULL), options, each, arg, &cursor);
}

enum areg_error areg_log_tail(struct areg_client *client, const void *log, size_t log_bytes,
                              const struct areg_op_options *options, uint64_t *last, uint64_t *trimmed)
{
    struct areg_call result;
    const enum areg_error error = run(client, request_of(AREG_CALL_LOG_TAIL, log, log_bytes, options), &result, NULL);
    set_number(last, result.position);
    set_number(trimmed, result.trimmed);
    return error;
}

enum areg_error areg_log_trim(struct areg_client *client, const void *log, size_t log_bytes, uint64_t before,
                              const struct areg_op_options *options)
{
    struct areg_call_request request = request_of(AREG_CALL_LOG_TRIM, log, log_bytes, options);
    request.position = before;
    return run_plain(client, request);
}
