#include "gateway/s3/protocol/chunks.h"

#include "core/base/minmax.h"

#include <stdlib.h>

enum { SIZE_DIGITS_MAX = 16, BLANK_COUNT_MAX = 4 };

static enum s3_error begin_signed(struct chunks *chunks)
{
    return !chunks->signature || hasher_begin(&chunks->hasher, ALGORITHM_SHA256) ? S3_OK : S3_NO_MEMORY;
}

static enum s3_error end_signed(struct chunks *chunks, enum signed_part part, const char *given)
{
    const struct checksum hash = hasher_end(&chunks->hasher);
    return chunks->signature ? signature_verify_next(chunks->signature, part, &hash, given) : S3_OK;
}

static enum s3_error take_size(struct chunks *chunks, const char *line)
{
    const char *extension = chunks->signature ? ";chunk-signature=" : "";
    const size_t digit_count = strspn(line, "0123456789abcdefABCDEF");
    const char *rest = line + digit_count;
    if (digit_count == 0 || digit_count > SIZE_DIGITS_MAX || !text_begins(rest, extension) ||
        !text_copy(chunks->given, chunks->signature ? sizeof chunks->given : 1,
                   slice_of_text(rest + strlen(extension))))
        return S3_BAD_CHUNK;
    chunks->left_bytes = strtoull(line, NULL, 16);
    chunks->state = chunks->left_bytes ? CHUNK_DATA : chunks->trailer.algorithm ? CHUNK_TRAILER : CHUNK_LAST_LINE;
    const enum s3_error error = begin_signed(chunks);
    return error || chunks->left_bytes ? error : end_signed(chunks, SIGNED_CHUNK, chunks->given);
}

static enum s3_error take_trailer(struct chunks *chunks, char *value)
{
    const char *header = algorithm_row(chunks->trailer.algorithm)->header;
    const char *name = strsep(&value, ":");
    if (!value)
        return S3_BAD_TRAILER;
    value += strspn(value, " ");
    if (chunks->state == CHUNK_TRAILER_SIGNATURE && strcasecmp(name, "x-amz-trailer-signature") == 0) {
        chunks->state = CHUNK_LAST_LINE;
        return end_signed(chunks, SIGNED_TRAILER, value);
    }
    if (chunks->state != CHUNK_TRAILER || strcasecmp(name, header) != 0 ||
        !checksum_parse(chunks->trailer.algorithm, value, &chunks->trailer))
        return S3_BAD_TRAILER;
    if (begin_signed(chunks))
        return S3_NO_MEMORY;
    char text[2 * sizeof chunks->line];
    snprintf(text, sizeof text, "%s:%s\n", header, value);
    hasher_add(&chunks->hasher, slice_of_text(text));
    chunks->state = chunks->signature ? CHUNK_TRAILER_SIGNATURE : CHUNK_LAST_LINE;
    return S3_OK;
}

/* In the trailer, some clients end a line without CR, and add blank lines. */
static enum s3_error take_line(struct chunks *chunks)
{
    char *line = chunks->line;
    const bool has_return = chunks->line_bytes > 0 && line[chunks->line_bytes - 1] == '\r';
    line[chunks->line_bytes - has_return] = 0;
    chunks->line_bytes = 0;
    if (chunks->state == CHUNK_SIZE)
        return has_return ? take_size(chunks, line) : S3_BAD_CHUNK;
    if (chunks->state == CHUNK_DATA) {
        chunks->state = CHUNK_SIZE;
        return has_return && !line[0] ? end_signed(chunks, SIGNED_CHUNK, chunks->given) : S3_BAD_CHUNK;
    }
    if (line[0])
        return take_trailer(chunks, line);
    if (chunks->state == CHUNK_LAST_LINE)
        chunks->state = CHUNK_DONE;
    return ++chunks->blank_count <= BLANK_COUNT_MAX ? S3_OK : S3_BAD_TRAILER;
}

enum s3_error chunks_take(struct chunks *chunks, struct slice *input, struct slice *data)
{
    *data = slice_borrow(input->at, u64_min(input->bytes, chunks->left_bytes));
    *input = slice_borrow(input->at + data->bytes, input->bytes - data->bytes);
    chunks->left_bytes -= data->bytes;
    if (data->bytes > 0)
        hasher_add(&chunks->hasher, *data);
    while (input->bytes > 0) {
        const uint8_t byte = *input->at++;
        input->bytes--;
        if (byte == '\n')
            return take_line(chunks);
        if (byte == 0 || chunks->line_bytes == sizeof chunks->line - 1)
            return S3_BAD_CHUNK;
        chunks->line[chunks->line_bytes++] = (char)byte;
    }
    return S3_OK;
}

enum s3_error chunks_end(const struct chunks *chunks)
{
    if (chunks->state == CHUNK_TRAILER || chunks->state == CHUNK_TRAILER_SIGNATURE)
        return S3_BAD_TRAILER;
    return chunks->state == CHUNK_DONE && chunks->line_bytes == 0 ? S3_OK : S3_BAD_CHUNK;
}

void chunks_fini(struct chunks *chunks)
{
    hasher_fini(&chunks->hasher);
}
