#include "gateway/s3/protocol/form.h"

#include "core/base/minmax.h"

/* ---------------------------------------------------------------- headers */

/* Of a header like: form-data; name="a"; filename="b;c". Its `at` is NULL if there is none. */
static struct slice find_parameter(const char *header, const char *wanted)
{
    for (const char *at = header; (at = strchr(at, ';'));) {
        const char *name = at + 1 + strspn(at + 1, " \t");
        const size_t name_bytes = strcspn(name, "=;");
        at = name + name_bytes;
        if (*at != '=')
            continue;
        const bool is_quoted = *++at == '"';
        const struct slice value = slice_borrow(at + is_quoted, strcspn(at + is_quoted, is_quoted ? "\"" : "; \t"));
        if (name_bytes == strlen(wanted) && text_begins(name, wanted))
            return value;
        at += is_quoted + value.bytes;
    }
    return (struct slice){0};
}

enum s3_error form_init(struct form *form, const char *content_type)
{
    if (!content_type || !text_begins(content_type, "multipart/form-data"))
        return S3_BAD_FORM;
    const struct slice boundary = find_parameter(content_type, "boundary");
    if (boundary.bytes == 0 || boundary.bytes > BOUNDARY_BYTES_MAX || memchr(boundary.at, '\r', boundary.bytes))
        return S3_BAD_FORM;
    snprintf(form->delimiter, sizeof form->delimiter, "\r\n--%.*s", (int)boundary.bytes, (const char *)boundary.at);
    form->matched_bytes = strlen("\r\n"); /* The first delimiter may lack them. */
    return S3_OK;
}

const char *form_field(const struct form *form, const char *name)
{
    for (const struct field *field = form->fields; field < form->fields + form->field_count; field++)
        if (strcasecmp(field->name, name) == 0)
            return field->value;
    return NULL;
}

/* The headers are not needed any more, so a part of them takes their place. */
static const char *keep_instead(struct form *form, struct slice text)
{
    char *kept = form->text + form->begin;
    if (text.bytes > 0)
        memmove(kept, text.at, text.bytes);
    kept[text.bytes] = 0;
    form->used_bytes = form->begin += text.bytes + 1;
    return kept;
}

static enum s3_error begin_part(struct form *form)
{
    char *header = strcasestr(form->text + form->begin, "\r\ncontent-disposition:");
    if (!header)
        return S3_BAD_FORM;
    *strstr(header + strlen("\r\n"), "\r\n") = 0;
    const struct slice name = find_parameter(header, "name");
    if (name.bytes == strlen("file") && text_begins((const char *)name.at, "file")) {
        form->file_name = keep_instead(form, find_parameter(header, "filename"));
        form->state = FORM_FILE;
        return S3_OK;
    }
    if (form->field_count == FORM_FIELD_COUNT_MAX)
        return S3_FORM_TOO_LARGE;
    const char *kept = keep_instead(form, name);
    if (!kept[0] || form_field(form, kept))
        return S3_BAD_FORM;
    form->fields[form->field_count++] = (struct field){kept, form->text + form->begin};
    form->state = FORM_VALUE;
    return S3_OK;
}

/* ---------------------------------------------------------------- the input */

static struct slice cut(struct slice *input, size_t bytes)
{
    const struct slice first = slice_borrow(input->at, bytes);
    *input = slice_borrow(input->at + bytes, input->bytes - bytes);
    return first;
}

/*
 * Take bytes that come before the delimiter; returns whether it has followed them. Only its first byte is a CR, so
 * after a mismatch no other match has begun.
 */
static bool scan(struct form *form, struct slice *input, struct slice *data)
{
    const struct slice delimiter = slice_of_text(form->delimiter);
    *data = (struct slice){0};
    if (form->matched_bytes == 0) {
        const size_t tail_bytes = u64_min(input->bytes, delimiter.bytes);
        const uint8_t *found = memmem(input->at, input->bytes, delimiter.at, delimiter.bytes);
        found = found ? found : memrchr(input->at + input->bytes - tail_bytes, '\r', tail_bytes);
        *data = cut(input, found ? (size_t)(found - input->at) : input->bytes);
        if (data->bytes > 0)
            return false;
        form->matched_bytes = cut(input, 1).bytes;
    }
    const size_t bytes = u64_min(input->bytes, delimiter.bytes - form->matched_bytes);
    if (memcmp(input->at, delimiter.at + form->matched_bytes, bytes) != 0) {
        *data = slice_borrow(delimiter.at, form->matched_bytes);
        form->matched_bytes = 0;
        return false;
    }
    form->matched_bytes += cut(input, bytes).bytes;
    if (form->matched_bytes < delimiter.bytes)
        return false;
    form->matched_bytes = 0;
    return true;
}

static enum s3_error keep(struct form *form, struct slice text)
{
    if (form->used_bytes + text.bytes >= FORM_BYTES_MAX)
        return S3_FORM_TOO_LARGE;
    if (text.bytes > 0)
        memcpy(form->text + form->used_bytes, text.at, text.bytes);
    form->used_bytes += text.bytes;
    form->text[form->used_bytes] = 0;
    return text.bytes > 0 && memchr(text.at, 0, text.bytes) ? S3_BAD_FORM : S3_OK;
}

static enum s3_error take_header_byte(struct form *form, struct slice *input)
{
    const enum s3_error error = keep(form, cut(input, 1));
    const size_t bytes = form->used_bytes - form->begin;
    if (error || text_is(form->text + form->begin, "--"))
        return error ? error : S3_BAD_FORM;
    return bytes >= 4 && text_is(form->text + form->used_bytes - 4, "\r\n\r\n") ? begin_part(form) : S3_OK;
}

enum s3_error form_take(struct form *form, struct slice *input, struct slice *data)
{
    struct slice text;
    *data = (struct slice){0};
    if (form->state == FORM_HEADERS)
        return take_header_byte(form, input);
    if (form->state >= FORM_FILE_END) { /* If the file only contains the delimiter, it must not be stored in part. */
        const bool is_valid = form->state == FORM_DONE || input->at[0] == '-' || input->at[0] == '\r';
        form->state = FORM_DONE;
        input->bytes = 0;
        return is_valid ? S3_OK : S3_BAD_FORM;
    }
    const bool has_ended = scan(form, input, &text);
    if (form->state == FORM_FILE) {
        *data = text;
        form->file_bytes += text.bytes;
        form->state = has_ended ? FORM_FILE_END : FORM_FILE;
        return S3_OK;
    }
    const enum s3_error error = keep(form, text);
    if (!error && has_ended) {
        form->begin = ++form->used_bytes;
        form->state = FORM_HEADERS;
    }
    return error;
}
