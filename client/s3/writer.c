#include "client/s3/writer.h"

#include "client/s3/commit.h"

static bool is_part(const struct request *request)
{
    return head_parameter(&request->head, "uploadId") != NULL;
}

static enum s3_error open_part(struct request *request, const struct areg_object_options *options)
{
    struct areg_upload upload;
    uint32_t number;
    enum s3_error error = request_part_number(request, &number);
    error = error ? error : request_upload(request, &upload);
    if (!error)
        error = request_outcome(request, areg_upload_part(request->client, &upload, number, options, &request->writer));
    if (error)
        return error;
    const struct s3_label label = label_of(areg_object_info(request->writer));
    return label.bucket_id == request->bucket.id ? digests_begin(&request->digests, label.algorithm) : S3_NO_UPLOAD;
}

enum s3_error writer_open(struct request *request, uint64_t bytes)
{
    const struct areg_object_options options = {.flags = bytes == LENGTH_UNKNOWN ? 0 : AREG_OBJECT_HAS_SIZE,
                                                .size_bytes = bytes,
                                                .piece_count_max = WINDOW_COUNT};
    if (is_part(request))
        return open_part(request, &options);
    const enum areg_error error =
        areg_object_create(request->client, request->name, strlen(request->name), &options, &request->writer);
    return error ? request_outcome(request, error) : digests_begin(&request->digests, ALGORITHM_NONE);
}

enum s3_error writer_add(struct request *request, struct slice data)
{
    digests_add(&request->digests, data);
    const enum s3_error error = request_outcome(request, areg_object_write(request->writer, data.at, data.bytes));
    if (request->written_bytes % PIECE_BYTES + data.bytes >= PIECE_BYTES) /* Send this piece while the next arrives. */
        areg_run(request->client, AREG_NO_WAIT);
    request->written_bytes += data.bytes;
    return error;
}

enum s3_error writer_commit(struct request *request, char etag[ETAG_TEXT_BYTES])
{
    struct digests *digests = &request->digests;
    const enum s3_error error = digests_end(digests);
    struct s3_label label = {.bucket_id = request->bucket.id, .algorithm = digests->algorithm};
    memcpy(label.md5, digests->md5.bytes, MD5_BYTES);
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
    return request_outcome(request, areg_object_commit(request->writer, &options));
}
