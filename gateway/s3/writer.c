#include "gateway/s3/writer.h"

#include "core/base/minmax.h"
#include "gateway/s3/access.h"
#include "gateway/s3/commit.h"
#include "gateway/transfer.h"

static bool is_part(const struct request *request)
{
    return head_parameter(&request->head, "uploadId") != NULL;
}

static enum s3_error await(struct request *request, enum areg_error error)
{
    return request_call_outcome(request, request_await(request, error, request->writer.call), request->writer.call);
}

enum s3_error writer_open(struct request *request, uint64_t bytes)
{
    const struct areg_object_options options = {.flags = bytes == LENGTH_UNKNOWN ? 0 : AREG_OBJECT_HAS_SIZE,
                                                .size_bytes = bytes,
                                                .piece_count_max = WINDOW_COUNT};
    struct areg_upload upload;
    uint32_t number;
    enum s3_error error = request_part_number(request, &number);
    if (error || (is_part(request) && (error = request_upload(request, &upload))))
        return error;
    const struct areg_call_request write = {.kind = is_part(request) ? AREG_CALL_UPLOAD_PART : AREG_CALL_OBJECT_WRITE,
                                            .key = request->name,
                                            .key_bytes = strlen(request->name),
                                            .object = &options,
                                            .upload = is_part(request) ? &upload.id : NULL,
                                            .position = number};
    const enum areg_error outcome = areg_call_begin(request->client, &write, &request->writer.call);
    if ((error = await(request, outcome)))
        return error;
    const struct areg_object_info *info = request->writer.call->object;
    if (is_part(request) && !access_has_upload(request, info))
        return S3_NO_UPLOAD;
    error = digests_begin(&request->digests, is_part(request) ? label_of(info).algorithm : ALGORITHM_NONE);
    return error || request->transfer.object_bytes == 0 ? error : transfer_release(request, request->writer.call);
}

void writer_close(struct request *request)
{
    request_close_call(request, request->writer.call);
    request->writer = (struct writer){0};
}

/* ---------------------------------------------------------------- data */

/* With no bytes, this only gets room again after a release. */
static enum s3_error hand_over(struct request *request)
{
    struct writer *writer = &request->writer;
    const size_t bytes = writer->filled_bytes;
    writer->filled_bytes = 0;
    const enum s3_error error =
        await(request, areg_call_write(request->client, writer->call, writer->call->room, bytes));
    if (bytes == PIECE_BYTES) /* Send this piece while the next arrives. */
        areg_run(request->client, AREG_NO_WAIT);
    return error;
}

/* Fill the call's room from `at`, or with NULL from the spool. */
static enum s3_error fill(struct request *request, const uint8_t *at, size_t bytes)
{
    struct writer *writer = &request->writer;
    enum s3_error error = writer->call->room_bytes == 0 ? hand_over(request) : S3_OK;
    for (size_t done_bytes = 0; !error && done_bytes < bytes;) {
        uint8_t *to = (uint8_t *)writer->call->room + writer->filled_bytes;
        const size_t step_bytes = u64_min(bytes - done_bytes, writer->call->room_bytes - writer->filled_bytes);
        if (at)
            memcpy(to, at + done_bytes, step_bytes);
        else if (!spool_read(&request->transfer.spool, to, step_bytes))
            return transfer_fail(request);
        done_bytes += step_bytes;
        writer->filled_bytes += step_bytes;
        error = writer->filled_bytes == writer->call->room_bytes ? hand_over(request) : S3_OK;
    }
    return error;
}

/* The call has not got the piece that has begun, so that can still go to the spool. */
static enum s3_error leave_memory(struct request *request)
{
    struct writer *writer = &request->writer;
    if (!spool_write(&request->transfer.spool, slice_borrow(writer->call->room, writer->filled_bytes)))
        return transfer_fail(request);
    writer->filled_bytes = 0;
    return transfer_release(request, writer->call);
}

static enum s3_error empty_spool(struct request *request, bool stays)
{
    const enum s3_error error = transfer_reserve(request, stays);
    return error ? error : fill(request, NULL, spool_bytes(&request->transfer.spool));
}

static enum s3_error add_to_spool(struct request *request, struct slice *data)
{
    struct spool *spool = &request->transfer.spool;
    const size_t bytes = u64_min(data->bytes, PIECE_BYTES - spool_bytes(spool));
    if (!spool_write(spool, slice_borrow(data->at, bytes)))
        return transfer_fail(request);
    *data = slice_borrow(data->at + bytes, data->bytes - bytes);
    if (spool_bytes(spool) < PIECE_BYTES)
        return S3_OK;
    const bool stays = transfer_stays(request);
    const enum s3_error error = empty_spool(request, stays);
    return error || stays ? error : transfer_release(request, request->writer.call);
}

enum s3_error writer_add(struct request *request, struct slice data)
{
    enum s3_error error = S3_OK;
    digests_add(&request->digests, data);
    if (request->transfer.object_bytes == 0)
        return fill(request, data.at, data.bytes);
    transfer_note_moved(request, data.bytes);
    while (!error && data.bytes > 0) {
        if (spool_bytes(&request->transfer.spool) == 0 && transfer_stays(request)) {
            error = transfer_reserve(request, true);
            return error ? error : fill(request, data.at, data.bytes);
        }
        error = connection_holds(request->connection, SHARE_STREAM) ? leave_memory(request) : S3_OK;
        error = error ? error : add_to_spool(request, &data);
    }
    return error;
}

/* ---------------------------------------------------------------- the commit */

enum s3_error writer_end(struct request *request)
{
    enum s3_error error = request->transfer.object_bytes > 0 ? empty_spool(request, false) : S3_OK;
    error = error || !request->writer.call ? error : hand_over(request);
    return error ? error : digests_end(&request->digests);
}

struct s3_label writer_label(const struct request *request)
{
    struct s3_label label = {
        .bucket_id = request->bucket.id, .algorithm = request->digests.algorithm, .is_public = request->is_public};
    memcpy(label.md5, request->digests.md5.bytes, MD5_BYTES);
    return label;
}

enum s3_error writer_commit(struct request *request, char etag[ETAG_TEXT_BYTES])
{
    const struct digests *digests = &request->digests;
    const enum s3_error error = writer_end(request);
    const struct s3_label label = writer_label(request);
    label_etag(&label, etag);
    if (error && S3_PLANTED("s3-commit-early"))
        commit_object(request, &label, NULL);
    if (error)
        return error;
    if (!is_part(request)) {
        metadata_add_checksums(&request->metadata, &digests->checksum, NULL, 0);
        return commit_object(request, &label, NULL);
    }
    uint8_t encoded[AREG_LABEL_BYTES_MAX];
    const struct areg_object_options options = {.label = encoded,
                                                .label_bytes = part_encode(&digests->md5, &digests->checksum, encoded)};
    return await(request, areg_call_commit(request->client, request->writer.call, &options));
}
