#include "gateway/s3/protocol/payload.h"

#include "core/base/minmax.h"
#include "core/text/units.h"
#include "gateway/s3/protocol/plant.h"

/* ---------------------------------------------------------------- the payload */

bool payload_is_sent(const struct head *head)
{
    const char *length = head_header(head, "content-length");
    return head_header(head, "transfer-encoding") || (length && length[strspn(length, "0")]);
}

static enum s3_error choose_decoder(struct payload *payload, const struct head *head, struct signature *signature)
{
    const char *hash = head_header(head, "x-amz-content-sha256");
    const char *trailer = head_header(head, "x-amz-trailer");
    const bool has_signed_trailer = text_is(hash, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER");
    const bool has_trailer = has_signed_trailer || text_is(hash, "STREAMING-UNSIGNED-PAYLOAD-TRAILER");
    const bool is_signed = has_signed_trailer || text_is(hash, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD");
    payload->is_chunked = is_signed || has_trailer;
    payload->chunks.signature = is_signed ? signature : NULL;
    payload->chunks.trailer.algorithm = trailer ? algorithm_find(trailer) : ALGORITHM_NONE;
    if (trailer && !payload->chunks.trailer.algorithm)
        return S3_NOT_IMPLEMENTED;
    if (trailer && !has_trailer)
        return S3_BAD_TRAILER;
    if (is_signed && signature->version != SIGNATURE_V4)
        return S3_BAD_SHA256;
    if (!hash || payload->is_chunked || text_is(hash, "UNSIGNED-PAYLOAD"))
        return S3_OK;
    payload->sha256.algorithm = ALGORITHM_SHA256;
    if (!hex_decode(slice_of_text(hash), payload->sha256.bytes, SHA256_BYTES))
        return S3_BAD_SHA256;
    return hasher_begin(&payload->hasher, ALGORITHM_SHA256) ? S3_OK : S3_NO_MEMORY;
}

/* `text` may be NULL. */
static bool parse_length(const char *text, uint64_t *bytes)
{
    *bytes = LENGTH_UNKNOWN;
    return !text || (units_parse_count(text, bytes) == AREG_OK && *bytes != LENGTH_UNKNOWN);
}

enum s3_error payload_init(struct payload *payload, const struct head *head, struct signature *signature)
{
    const enum s3_error error = choose_decoder(payload, head, signature);
    const char *transfer = head_header(head, "transfer-encoding");
    /* It also counts without chunks, so that framing is never taken for data. */
    const char *length = head_header(head, "x-amz-decoded-content-length");
    if (error)
        return error;
    if (transfer && strcasecmp(transfer, "chunked") != 0)
        return S3_NOT_IMPLEMENTED;
    if (S3_PLANTED("s3-stores-framing")) {
        payload->is_chunked = false;
        length = NULL;
    }
    /* HTTP ignores Content-Length beside Transfer-Encoding. But it may be signed, as the limit of an upload. */
    const char *content = payload_is_sent(head) ? head_header(head, "content-length") : "0";
    if (!parse_length(content, &payload->content_bytes) ||
        !parse_length(length || payload->is_chunked ? length : content, &payload->bytes))
        return S3_WRONG_LENGTH;
    return S3_OK;
}

enum s3_error payload_take(struct payload *payload, struct slice *input, struct slice *data)
{
    const size_t given_bytes = input->bytes;
    enum s3_error error = S3_OK;
    if (payload->is_chunked) {
        error = chunks_take(&payload->chunks, input, data);
    } else {
        *data = *input;
        input->bytes = 0;
        hasher_add(&payload->hasher, *data);
    }
    payload->taken_bytes += data->bytes;
    payload->input_bytes += given_bytes - input->bytes;
    return payload->taken_bytes > u64_min(payload->bytes, payload->content_bytes) ? S3_WRONG_LENGTH : error;
}

enum s3_error payload_end(struct payload *payload, struct digests *digests)
{
    const struct checksum sha256 = hasher_end(&payload->hasher);
    const enum s3_error error = payload->is_chunked ? chunks_end(&payload->chunks) : S3_OK;
    if (error)
        return error;
    if (payload->bytes != LENGTH_UNKNOWN && payload->taken_bytes != payload->bytes)
        return S3_WRONG_LENGTH;
    /* With both kinds of chunks, the length may have been set before the framing of S3 was added. */
    if (payload->content_bytes != LENGTH_UNKNOWN && payload->content_bytes != payload->input_bytes &&
        payload->content_bytes != payload->taken_bytes)
        return S3_WRONG_LENGTH;
    if (payload->is_chunked && payload->chunks.trailer.algorithm && !S3_PLANTED("s3-trailer-ignored"))
        digests->checksum = payload->chunks.trailer;
    return checksum_equal(&sha256, &payload->sha256) ? S3_OK : S3_WRONG_SHA256;
}

void payload_fini(struct payload *payload)
{
    chunks_fini(&payload->chunks);
    hasher_fini(&payload->hasher);
}

/* ---------------------------------------------------------------- the digests */

enum s3_error digests_expect_md5(struct digests *digests, const struct head *head)
{
    const char *md5 = head_header(head, "content-md5");
    return !md5 || checksum_parse(ALGORITHM_MD5, md5, &digests->md5) ? S3_OK : S3_BAD_MD5;
}

static bool agree_on(struct digests *digests, enum algorithm algorithm)
{
    digests->algorithm = digests->algorithm ? digests->algorithm : algorithm;
    return digests->algorithm == algorithm;
}

/* The SDK for JavaScript signs a URL with the CRC of an empty body, because it does not have the data. */
static bool is_placeholder(const struct head *head, const struct field *field)
{
    return field >= head->headers + head->sent_count && !field->value[strspn(field->value, "A=")];
}

enum s3_error digests_expect_checksum(struct digests *digests, const struct head *head)
{
    for (const struct field *field = head->headers; field < head->headers + head->header_count; field++) {
        if (!text_begins(field->name, "x-amz-"))
            continue;
        const bool is_name =
            list_has("x-amz-trailer x-amz-checksum-algorithm x-amz-sdk-checksum-algorithm", ' ', field->name);
        const enum algorithm algorithm = algorithm_find(is_name ? field->value : field->name);
        if (!algorithm && is_name)
            return S3_NOT_IMPLEMENTED;
        if (algorithm && !agree_on(digests, algorithm))
            return S3_BAD_ALGORITHM;
        if (!algorithm || is_name || is_placeholder(head, field))
            continue;
        if (digests->checksum.algorithm || head_header(head, "x-amz-trailer"))
            return S3_BAD_ALGORITHM;
        if (!checksum_parse(algorithm, field->value, &digests->checksum))
            return S3_WRONG_CHECKSUM;
    }
    return S3_OK;
}

enum s3_error digests_begin(struct digests *digests, enum algorithm required)
{
    if (required && !agree_on(digests, required))
        return S3_BAD_ALGORITHM;
    return hasher_begin(&digests->md5_hasher, ALGORITHM_MD5) && hasher_begin(&digests->hasher, digests->algorithm)
               ? S3_OK
               : S3_NO_MEMORY;
}

void digests_add(struct digests *digests, struct slice data)
{
    hasher_add(&digests->md5_hasher, data);
    hasher_add(&digests->hasher, data);
}

static bool replace_claim(struct checksum *claim, struct checksum computed)
{
    const bool holds = !claim->algorithm || checksum_equal(claim, &computed);
    *claim = computed;
    return holds;
}

enum s3_error digests_end(struct digests *digests)
{
    if (!replace_claim(&digests->md5, hasher_end(&digests->md5_hasher)))
        return S3_WRONG_MD5;
    return replace_claim(&digests->checksum, hasher_end(&digests->hasher)) ? S3_OK : S3_WRONG_CHECKSUM;
}

void digests_fini(struct digests *digests)
{
    hasher_fini(&digests->md5_hasher);
    hasher_fini(&digests->hasher);
}
