/*
 * The functions of areg.h that only change a transaction in memory.
 */
#include "client/call/coordination/transaction_state.h"

#include "client/call/coordination/partitions.h"
#include "client/call/coordination/stored.h"
#include "codec/checksum.h"
#include "core/base/bytes.h"
#include "core/base/minmax.h"

#include <stdlib.h>

static_assert(AREG_TXN_KEYS_MAX == TXN_KEY_COUNT_MAX && AREG_TXN_BYTES_MAX == TXN_VALUE_BYTES_MAX,
              "areg.h states the limits");

enum areg_error transaction_check(struct areg_txn *txn)
{
    if (txn->is_busy)
        return transaction_detail(txn, AREG_EBUSY, "a call is using the transaction; wait until that call has ended");
    if (txn->has_ended)
        return transaction_detail(txn, AREG_EINVAL, "the transaction has ended; begin a new one");
    if (txn->failure == AREG_ECANCELED)
        return transaction_detail(txn, AREG_ECANCELED, "a read of the transaction was canceled; nothing was written");
    if (txn->failure)
        return transaction_detail(txn, txn->failure, "a condition of the transaction has failed; nothing was written");
    if (txn->state->has_conflict)
        return transaction_detail(txn, AREG_ESTALE, "a key of the transaction has changed; begin a new transaction");
    return AREG_OK;
}

/* ---------------------------------------------------------------- writes */

static enum areg_error change(struct areg_txn *txn, struct slice key, struct txn_value value)
{
    const char *detail = "";
    enum areg_error error = transaction_check(txn);
    if (error)
        return error;
    if (!key.at || (!value.bytes.at && value.bytes.bytes > 0))
        return transaction_detail(txn, AREG_EINVAL, "the key or the value is missing");
    if (value.ttl_ms == AREG_FOREVER)
        return transaction_detail(txn, AREG_EINVAL, "to keep a key for ever, write it without a TTL");
    error = txn_write(txn->state, key, value, &detail);
    return transaction_detail(txn, error, detail);
}

enum areg_error transaction_put(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                                size_t data_bytes, uint64_t ttl_ms)
{
    const struct txn_value value = {.exists = true, .bytes = slice_borrow(data, data_bytes), .ttl_ms = ttl_ms};
    return change(txn, slice_borrow(key, key_bytes), value);
}

enum areg_error transaction_del(struct areg_txn *txn, const void *key, size_t key_bytes)
{
    return change(txn, slice_borrow(key, key_bytes), (struct txn_value){0});
}

enum areg_error transaction_push(struct areg_txn *txn, struct slice key, struct slice data,
                                 const struct areg_push_options *options)
{
    const enum areg_error error = transaction_check(txn);
    if (error)
        return error;
    if (options->flags & ~AREG_PUSH_LONG)
        return transaction_detail(txn, AREG_EINVAL, "a flag needs a later release of the library");
    if (!data.at && data.bytes > 0)
        return transaction_detail(txn, AREG_EINVAL, "the job is missing");
    struct areg_call_request push = call_push_request(key, options);
    push.data_bytes = data.bytes;
    const struct call_fault fault = call_kind_of(push.kind)->check(&push);
    if (fault.error)
        return transaction_detail(txn, fault.error, fault.detail);
    if (txn->job_count == AREG_TXN_JOBS_MAX)
        return transaction_detail(txn, AREG_ETOOBIG,
                                  "a transaction may push at most 128 jobs; push one job that adds the others");
    txn->jobs = txn->jobs ? txn->jobs : calloc(AREG_TXN_JOBS_MAX, sizeof *txn->jobs);
    struct txn_job job = {.queue = slice_copy(key),
                          .data = slice_copy(data),
                          .delay_ms = options->delay_ms,
                          .makes_long = options->flags != 0,
                          .route = partitions_route_of(&push)};
    if (!txn->jobs || !job.queue.owner || job.data.bytes != data.bytes) {
        slice_unref(&job.queue);
        slice_unref(&job.data);
        return transaction_detail(txn, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    }
    txn->jobs[txn->job_count++] = job;
    return AREG_OK;
}

enum areg_error transaction_set_reply(struct areg_txn *txn, const void *data, size_t data_bytes)
{
    const enum areg_error error = transaction_check(txn);
    if (error)
        return error;
    if (!data && data_bytes > 0)
        return transaction_detail(txn, AREG_EINVAL, "the reply is missing");
    if (data_bytes > AREG_TXN_BYTES_MAX)
        return transaction_detail(txn, AREG_ETOOBIG,
                                  "a reply can have at most 4 MiB; store it, and reply with its key");
    const struct slice copy = stored_reply_encode(slice_borrow(data, data_bytes));
    if (!copy.owner)
        return transaction_detail(txn, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    slice_unref(&txn->reply);
    txn->reply = copy;
    return AREG_OK;
}

struct slice transaction_reply(const struct areg_txn *txn)
{
    struct slice reply;
    return stored_reply_decode(txn->reply, &reply) ? reply : (struct slice){0};
}

/* ---------------------------------------------------------------- beginning and end */

/*
 * The key (u16 and text), delay_ms (u32), the flags (u8), and the data after its size (u32). With SAVED_HAS_ROUTE,
 * which release 0.3.0 refuses, the number of partitions, has_key (u8) and the hash of the order key (u32) follow.
 */
enum { SAVED_JOB_BYTES = 2 + 4 + 1 + 4, SAVED_ROUTE_BYTES = 1 + 1 + 4, SAVED_HAS_ROUTE = 0x80 };

static bool has_route(const struct txn_job *job)
{
    return job->route.partition_count > 0 || job->route.has_key;
}

static void save_job(struct bytes_writer *writer, const struct txn_job *job)
{
    bytes_put_text(writer, job->queue.at, job->queue.bytes);
    bytes_put_u32(writer, job->delay_ms);
    bytes_put_u8(writer, (job->makes_long ? AREG_PUSH_LONG : 0) | (has_route(job) ? SAVED_HAS_ROUTE : 0));
    bytes_put_u32(writer, (uint32_t)job->data.bytes);
    bytes_put_raw(writer, job->data.at, job->data.bytes);
    if (!has_route(job))
        return;
    bytes_put_u8(writer, (uint8_t)job->route.partition_count);
    bytes_put_u8(writer, job->route.has_key);
    bytes_put_u32(writer, job->route.key_hash);
}

static enum areg_error load_job(struct areg_txn *txn, struct bytes_reader *reader)
{
    const struct slice key = bytes_get_text(reader);
    const uint32_t delay_ms = bytes_get_u32(reader);
    const uint8_t flags = bytes_get_u8(reader);
    const struct slice data = bytes_get_slice(reader, bytes_get_u32(reader));
    struct job_route route = {0};
    if (flags & SAVED_HAS_ROUTE) {
        route.partition_count = bytes_get_u8(reader);
        route.has_key = bytes_get_u8(reader);
        route.key_hash = bytes_get_u32(reader);
    }
    const struct areg_push_options options = {
        .delay_ms = delay_ms, .flags = flags & ~(uint32_t)SAVED_HAS_ROUTE, .partition_count = route.partition_count};
    const enum areg_error error = reader->failed ? AREG_EINVAL : transaction_push(txn, key, data, &options);
    if (!error)
        txn->jobs[txn->job_count - 1].route = route;
    return error == AREG_ETOOBIG ? AREG_EINVAL : error;
}

/*
 * The bytes of txn_save(), then the reply; each after its size. Then the jobs, and the checksum of all that (u64).
 * Release 0.2.0 expects the checksum after the reply, so it refuses exactly the transactions with jobs.
 */
enum areg_error transaction_save(struct areg_txn *txn, struct slice *saved)
{
    *saved = (struct slice){0};
    const enum areg_error error = transaction_check(txn);
    if (error)
        return error;
    struct slice keys = txn_save(txn->state);
    const struct slice reply = transaction_reply(txn);
    size_t saved_bytes = 2 * sizeof(uint32_t) + keys.bytes + reply.bytes + sizeof(uint64_t);
    for (unsigned i = 0; i < txn->job_count; i++)
        saved_bytes += SAVED_JOB_BYTES + txn->jobs[i].queue.bytes + txn->jobs[i].data.bytes +
                       (has_route(&txn->jobs[i]) ? SAVED_ROUTE_BYTES : 0);
    struct buffer *buffer = keys.owner ? buffer_create(saved_bytes) : NULL;
    if (buffer) {
        struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), saved_bytes);
        bytes_put_u32(&writer, (uint32_t)keys.bytes);
        bytes_put_raw(&writer, keys.at, keys.bytes);
        bytes_put_u32(&writer, (uint32_t)reply.bytes);
        bytes_put_raw(&writer, reply.at, reply.bytes);
        for (unsigned i = 0; i < txn->job_count; i++)
            save_job(&writer, &txn->jobs[i]);
        bytes_put_u64(&writer, checksum_value(slice_borrow(writer.at, writer.used_bytes)));
        *saved = slice_of(buffer, 0, saved_bytes);
    }
    slice_unref(&keys);
    return buffer ? AREG_OK : transaction_detail(txn, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

static enum areg_error load(struct areg_txn *txn, struct slice saved)
{
    struct bytes_reader reader = bytes_reader_on(saved.at, saved.bytes);
    const struct slice keys = bytes_get_slice(&reader, bytes_get_u32(&reader));
    const struct slice reply = bytes_get_slice(&reader, bytes_get_u32(&reader));
    const struct slice jobs =
        bytes_get_slice(&reader, reader.left_bytes - u64_min(reader.left_bytes, sizeof(uint64_t)));
    const uint64_t checksum = bytes_get_u64(&reader);
    if (!bytes_reader_is_done(&reader) || reply.bytes > AREG_TXN_BYTES_MAX ||
        checksum != checksum_value(slice_borrow(saved.at, saved.bytes - sizeof checksum)))
        return AREG_EINVAL;
    enum areg_error error = txn_load(txn->state, keys);
    for (reader = bytes_reader_on(jobs.at, jobs.bytes); !error && reader.left_bytes > 0;)
        error = load_job(txn, &reader);
    return error ? error : transaction_set_reply(txn, reply.at, reply.bytes);
}

enum areg_error transaction_create(struct areg_client *client, struct slice saved, struct areg_txn **txn)
{
    struct areg_txn *made = calloc(1, sizeof *made);
    *txn = NULL;
    if (!made)
        return AREG_ENOMEM;
    made->reference_count = 1;
    made->client = client;
    made->state = txn_create();
    const enum areg_error error = !made->state ? AREG_ENOMEM : saved.at ? load(made, saved) : AREG_OK;
    if (error)
        transaction_unref(made);
    else
        *txn = made;
    return error;
}

struct areg_txn *transaction_ref(struct areg_txn *txn)
{
    txn->reference_count++;
    return txn;
}

void transaction_unref(struct areg_txn *txn)
{
    if (!txn || atomic_fetch_sub(&txn->reference_count, 1) > 1)
        return;
    txn_destroy(txn->state);
    for (unsigned i = 0; i < txn->job_count; i++) {
        slice_unref(&txn->jobs[i].queue);
        slice_unref(&txn->jobs[i].data);
    }
    free(txn->jobs);
    slice_unref(&txn->reply);
    free(txn);
}
