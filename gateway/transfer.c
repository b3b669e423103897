#include "gateway/transfer.h"

#include "core/base/minmax.h"

#include <errno.h>

/* A piece under way takes twice its size, with its parity or its plaintext. A writer also fills the next one. */
uint64_t transfer_bytes(uint64_t bytes)
{
    return WORK_BYTES + 2 * u64_min(bytes, WINDOW_COUNT * PIECE_BYTES + PIECE_BYTES / 2);
}

static void warn_of_spool(struct request *request)
{
    char text[128];
    const char *cause = strerror_r(errno, text, sizeof text);
    if (gateway_may_warn(&request->gateway->spool_warning_ns))
        log_write(
            &request->gateway->log, LOG_WARN,
            "cannot use a temporary file in %s, so slow clients can keep others waiting: %s; make room, or set TMPDIR",
            spool_directory(), cause);
}

static bool has_spool(struct request *request)
{
    struct transfer *transfer = &request->transfer;
    if (transfer->spool.is_open || transfer->lacks_spool)
        return transfer->spool.is_open;
    transfer->lacks_spool = !spool_open(&transfer->spool, u64_min(transfer->object_bytes, PIECE_BYTES));
    if (transfer->lacks_spool)
        warn_of_spool(request);
    else
        request->gateway->metrics.spool_count++;
    return transfer->spool.is_open;
}

bool transfer_stays(struct request *request)
{
    struct connection *connection = request->connection;
    const struct reservation wanted = {SHARE_STREAM, transfer_bytes(request->transfer.object_bytes)};
    return (!connection_must_yield(connection) &&
            (connection_holds(connection, SHARE_STREAM) || connection_reserve(connection, wanted, 0))) ||
           !has_spool(request);
}

enum s3_error transfer_reserve(struct request *request, bool stays)
{
    const uint64_t bytes = request->transfer.object_bytes;
    connection_release(request->connection, SHARE_WORK);
    if (connection_holds(request->connection, SHARE_STREAM))
        return S3_OK;
    return request_await_memory(request,
                                stays ? (struct reservation){SHARE_STREAM, transfer_bytes(bytes)}
                                      : (struct reservation){SHARE_TURN, transfer_bytes(u64_min(bytes, PIECE_BYTES))});
}

enum s3_error transfer_release(struct request *request, struct areg_call *call)
{
    const enum areg_error error = request_await(request, areg_call_release(request->client, call), call);
    connection_release(request->connection, SHARE_WORK);
    connection_release(request->connection, SHARE_STREAM);
    connection_release(request->connection, SHARE_TURN);
    return request_call_outcome(request, error, call);
}

void transfer_note_moved(struct request *request, size_t bytes)
{
    enum { STEP_BYTES = 512 << 10 };
    struct transfer *transfer = &request->transfer;
    transfer->moved_bytes += bytes;
    if (transfer->moved_bytes < STEP_BYTES || transfer->object_bytes <= PIECE_BYTES)
        return;
    transfer->moved_bytes = 0;
    areg_run(request->client, AREG_NO_WAIT);
}

enum s3_error transfer_fail(struct request *request)
{
    warn_of_spool(request);
    return S3_NO_SPOOL;
}

void transfer_close(struct request *request)
{
    request->gateway->metrics.spool_count -= request->transfer.spool.is_open;
    spool_close(&request->transfer.spool);
    request->transfer = (struct transfer){0};
    connection_release(request->connection, SHARE_STREAM);
    connection_release(request->connection, SHARE_TURN);
}
