/*
 * The functions of areg.h for transactions. Each blocking one begins a call, and waits for it.
 */
#include "client/lib/calls.h"

#include "client/call/coordination/transaction_state.h"
#include "client/lib/value.h"

#include <stdio.h>

#define OWNED_VALUE __attribute__((cleanup(value_drop))) struct areg_value

/* ---------------------------------------------------------------- beginning, saving and loading */

static enum areg_error create(struct areg_client *client, struct slice saved, struct areg_txn **txn)
{
    const enum areg_error error = transaction_create(client, saved, txn);
    const char *detail =
        error == AREG_EINVAL ? "the saved transaction is damaged, or is from a later release" : areg_strerror(error);
    return error && client ? handle_detail(client, error, detail) : error;
}

enum areg_error areg_txn_begin(struct areg_client *client, struct areg_txn **txn)
{
    return create(client, (struct slice){0}, txn);
}

enum areg_error areg_txn_load(struct areg_client *client, const void *saved, size_t saved_bytes, struct areg_txn **txn)
{
    return create(client, saved ? slice_borrow(saved, saved_bytes) : slice_borrow("", 0), txn);
}

enum areg_error areg_txn_save(struct areg_txn *txn, struct areg_value **saved)
{
    struct slice bytes;
    *saved = NULL;
    const enum areg_error error = transaction_save(txn, &bytes);
    if (error)
        return error;
    *saved = value_of_pieces(&bytes, 1);
    return *saved ? AREG_OK : transaction_detail(txn, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
}

struct areg_txn *areg_txn_ref(struct areg_txn *txn)
{
    return transaction_ref(txn);
}

void areg_txn_free(struct areg_txn *txn)
{
    transaction_unref(txn);
}

const char *areg_txn_detail(const struct areg_txn *txn)
{
    return txn->detail;
}

/* ---------------------------------------------------------------- writing */

enum areg_error areg_txn_put(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                             size_t data_bytes, uint64_t ttl_ms)
{
    return transaction_put(txn, key, key_bytes, data, data_bytes, ttl_ms);
}

enum areg_error areg_txn_del(struct areg_txn *txn, const void *key, size_t key_bytes)
{
    return transaction_del(txn, key, key_bytes);
}

enum areg_error areg_txn_push(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                              size_t data_bytes, uint32_t delay_ms, uint32_t flags)
{
    return areg_txn_push_with(txn, key, key_bytes, data, data_bytes,
                              &(struct areg_push_options){.delay_ms = delay_ms, .flags = flags});
}

enum areg_error areg_txn_push_with(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                                   size_t data_bytes, const struct areg_push_options *options)
{
    struct areg_push_options chosen = {0};
    if (!options_copy(&chosen, sizeof chosen, options))
        return transaction_detail(txn, AREG_EINVAL, "an option needs a later release of the library");
    return transaction_push(txn, slice_borrow(key, key_bytes), slice_borrow(data, data_bytes), &chosen);
}

enum areg_error areg_txn_reply(struct areg_txn *txn, const void *data, size_t data_bytes)
{
    return transaction_set_reply(txn, data, data_bytes);
}

/* ---------------------------------------------------------------- reads */

static enum areg_error run_on(struct blocking_call *blocking, struct areg_txn *txn, struct areg_call_request request)
{
    if (!txn->client)
        return transaction_detail(txn, AREG_EINVAL, "the transaction was begun without a handle, so it cannot block");
    request.txn = txn;
    const enum areg_error error = blocking_run(blocking, txn->client, request, NULL);
    return transaction_detail(txn, error, areg_detail(txn->client));
}

enum areg_error areg_txn_get_many(struct areg_txn *txn, struct areg_key *keys, size_t count, struct areg_value **values)
{
    BLOCKING blocking = {0};
    for (size_t i = 0; i < count; i++)
        values[i] = NULL;
    enum areg_error error =
        run_on(&blocking, txn, (struct areg_call_request){.kind = AREG_CALL_TXN_GET, .keys = keys, .key_count = count});
    for (size_t i = 0; !error && i < count; i++) {
        keys[i].tag = blocking.call->entries[i].tag;
        if (blocking.call->entries[i].error)
            continue;
        values[i] = value_create_empty();
        if (values[i])
            value_set_piece(values[i], transact_value(&handle_call_of(blocking.call)->machine, i));
        else
            error = transaction_detail(txn, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    }
    for (size_t i = 0; error && i < count; i++)
        value_drop(&values[i]);
    return error;
}

enum areg_error areg_txn_get(struct areg_txn *txn, const void *key, size_t key_bytes, struct areg_value **value,
                             struct areg_tag *tag)
{
    struct areg_key wanted = {.key = key, .key_bytes = key_bytes};
    const enum areg_error error = areg_txn_get_many(txn, &wanted, 1, value);
    if (tag)
        *tag = error ? (struct areg_tag){0, 0} : wanted.tag;
    return error || *value ? error : transaction_detail(txn, AREG_ENOTFOUND, areg_strerror(AREG_ENOTFOUND));
}

enum areg_error areg_txn_expect(struct areg_txn *txn, const void *key, size_t key_bytes, const struct areg_tag *tag)
{
    BLOCKING blocking = {0};
    return run_on(
        &blocking, txn,
        (struct areg_call_request){.kind = AREG_CALL_TXN_EXPECT, .key = key, .key_bytes = key_bytes, .base = tag});
}

/* ---------------------------------------------------------------- commits */

/* The value for the reply is made first, so that AREG_ENOMEM has no effect. */
static enum areg_error prepare(const struct areg_txn_options *options, struct areg_call_request *request,
                               struct areg_value **made, const char **detail)
{
    struct areg_txn_options chosen = {0};
    *detail = "an option needs a later release of the library";
    if (!options_copy(&chosen, sizeof chosen, options) || chosen.reserved)
        return AREG_EINVAL;
    *detail = "a request key must have 1..1024 bytes; without one, `request` must be NULL";
    if (chosen.request && chosen.request_bytes == 0)
        return AREG_EINVAL;
    request->key = chosen.request;
    request->key_bytes = chosen.request_bytes;
    request->ttl_ms = chosen.keep_ms;
    request->timeout_ms = chosen.timeout_ms;
    *detail = areg_strerror(AREG_ENOMEM);
    *made = value_create_empty();
    return *made ? AREG_OK : AREG_ENOMEM;
}

static void give_reply(const struct blocking_call *blocking, struct areg_value *made, struct areg_value **reply)
{
    value_set_piece(made, handle_call_of(blocking->call)->machine.value);
    *reply = areg_value_ref(made);
}

enum areg_error areg_txn_commit(struct areg_txn *txn, const struct areg_txn_options *options, struct areg_value **reply)
{
    BLOCKING blocking = {0};
    OWNED_VALUE *made = NULL;
    struct areg_call_request request = {.kind = AREG_CALL_TXN_COMMIT};
    const char *detail;
    if (reply)
        *reply = NULL;
    enum areg_error error = prepare(options, &request, &made, &detail);
    error = error ? transaction_detail(txn, error, detail) : run_on(&blocking, txn, request);
    if (!error && reply)
        give_reply(&blocking, made, reply);
    return error;
}

/* The call decides whether an error of the function was caused by a conflict. */
static enum areg_error run_try(struct blocking_call *blocking, areg_txn_fn *function, void *arg)
{
    struct areg_txn *txn = blocking->call->txn;
    char detail[sizeof txn->detail];
    const enum areg_error failure = function(txn, arg);
    snprintf(detail, sizeof detail, "%s", txn->error == failure ? txn->detail : "the function has returned this error");
    const enum areg_error error = blocking_resume(blocking, failure ? AREG_LEAVE : AREG_WRITE, (struct slice){0});
    if (error || !failure || blocking->call->state == AREG_CALL_PAUSED || blocking->call->is_repeat)
        return error;
    return handle_detail(blocking->client, failure, detail);
}

enum areg_error areg_transact(struct areg_client *client, const struct areg_txn_options *options, areg_txn_fn *function,
                              void *arg, struct areg_value **reply)
{
    BLOCKING blocking = {0};
    OWNED_VALUE *made = NULL;
    struct areg_call_request request = {.kind = AREG_CALL_TRANSACT};
    const char *detail;
    if (reply)
        *reply = NULL;
    if (!function)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    enum areg_error error = prepare(options, &request, &made, &detail);
    if (error)
        return handle_detail(client, error, detail);
    error = blocking_run(&blocking, client, request, NULL);
    while (!error && blocking.call->state == AREG_CALL_PAUSED)
        error = run_try(&blocking, function, arg);
    if (!error && reply)
        give_reply(&blocking, made, reply);
    return error;
}
