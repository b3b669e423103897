#include "gateway/s3/request.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "core/text/append.h"
#include "core/text/units.h"

#include <ctype.h>
#include <stdarg.h>

enum { BACK_OFF_MS_MAX = 200 };

/* ---------------------------------------------------------------- errors and waits */

enum s3_error request_fail(struct request *request, enum s3_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(request->detail, sizeof request->detail, format, arguments);
    va_end(arguments);
    for (char *at = request->detail; *at; at++)
        if (!isprint((unsigned char)*at))
            *at = '?';
    return error;
}

enum s3_error request_call_outcome(struct request *request, enum areg_error error, const struct areg_call *call)
{
    static const enum s3_error errors[] = {
        [AREG_ETOOBIG] = S3_TOO_LARGE,      [AREG_EBUSY] = S3_UNAVAILABLE, [AREG_EUNAVAIL] = S3_UNAVAILABLE,
        [AREG_ESTALE] = S3_UNAVAILABLE,     [AREG_EFULL] = S3_FULL,        [AREG_EACCES] = S3_GATEWAY_DENIED,
        [AREG_EMAYBE] = S3_UNKNOWN_OUTCOME, [AREG_ENOMEM] = S3_NO_MEMORY,
    };
    if (!error)
        return S3_OK;
    if (error == AREG_ENOTFOUND) /* Callers deal with absent objects themselves. */
        return S3_NO_UPLOAD;
    const bool is_listed = error < sizeof errors / sizeof *errors && errors[error];
    return request_fail(request, is_listed ? errors[error] : S3_INTERNAL, "%s",
                        call && call->error ? call->detail : areg_detail(request->client));
}

enum s3_error request_outcome(struct request *request, enum areg_error error)
{
    return request_call_outcome(request, error, NULL);
}

enum areg_error request_await(struct request *request, enum areg_error error, struct areg_call *call)
{
    error = error ? error : areg_call_wait(request->client, call, AREG_FOREVER); /* Each step has a timeout. */
    return error ? error : call->error;
}

void request_close_call(struct request *request, struct areg_call *call)
{
    if (call)
        request_await(request, areg_call_cancel(request->client, call), call);
    areg_call_free(call);
}

enum s3_error request_back_off(struct request *request, uint64_t *since_ns)
{
    const uint64_t now_ns = clock_now_ns();
    *since_ns = *since_ns ? *since_ns : now_ns;
    if (now_ns - *since_ns > WAIT_NS_MAX)
        return request_fail(request, S3_UNAVAILABLE, "too many clients write this key");
    const uint64_t pause_ms = now_ns / 1000 % (1 + u64_min((now_ns - *since_ns) / 1000000, BACK_OFF_MS_MAX));
    if (pause_ms > 0)
        areg_run(request->client, (uint32_t)pause_ms);
    return S3_OK;
}

enum s3_error request_reserve(struct request *request, struct reservation wanted)
{
    if (!connection_reserve(request->connection, wanted, 0)) {
        request->lacked = wanted;
        return S3_NO_MEMORY;
    }
    if (wanted.share == SHARE_STREAM)
        connection_release(request->connection, SHARE_WORK);
    return S3_OK;
}

enum s3_error request_choose_hub(struct request *request, uint64_t bytes)
{
    if (bytes <= SMALL_BYTES_MAX || request->loan.is_large)
        return S3_OK;
    const bool is_crowded = handles_enlarge(&request->gateway->handles, &request->loan);
    request->wants_other_hub = is_crowded && bytes >= PIECE_BYTES;
    return request->wants_other_hub ? S3_NO_MEMORY : S3_OK;
}

enum s3_error request_await_memory(struct request *request, struct reservation wanted)
{
    return connection_reserve(request->connection, wanted, clock_now_ns() + WAIT_NS_MAX) ? S3_OK : S3_NO_MEMORY;
}

/* ---------------------------------------------------------------- arguments */

enum s3_error request_number(struct request *request, struct field field, uint64_t *number)
{
    if (field.value && units_parse_count(field.value, number) != AREG_OK)
        return request_fail(request, S3_BAD_ARGUMENT, "%s must be a whole number", field.name);
    return S3_OK;
}

enum s3_error request_parameter(struct request *request, const char *name, uint64_t *number)
{
    return request_number(request, (struct field){name, head_parameter(&request->head, name)}, number);
}

enum s3_error request_part_number(struct request *request, uint32_t *number)
{
    const bool is_needed = head_parameter(&request->head, "partNumber") || head_parameter(&request->head, "uploadId");
    uint64_t parsed = 0;
    const bool is_valid = !request_parameter(request, "partNumber", &parsed) && parsed - 1 < AREG_PARTS_MAX;
    *number = (uint32_t)parsed;
    return is_valid || !is_needed ? S3_OK : request_fail(request, S3_BAD_ARGUMENT, "partNumber must be 1 to 10000");
}

enum s3_error request_upload(const struct request *request, struct areg_upload *upload)
{
    *upload = (struct areg_upload){.name = request->name, .name_bytes = strlen(request->name)};
    const struct slice text = slice_of_text(head_parameter(&request->head, "uploadId"));
    return hex_decode(text, upload->id.bytes, sizeof upload->id.bytes) ? S3_OK : S3_NO_UPLOAD;
}

enum s3_error name_join(char name[AREG_NAME_BYTES_MAX + 1], const char *bucket, const char *key)
{
    const int bytes = snprintf(name, AREG_NAME_BYTES_MAX + 1, "%s/%s", bucket, key);
    return bytes > (int)AREG_NAME_BYTES_MAX ? S3_KEY_TOO_LONG : S3_OK;
}

/* ---------------------------------------------------------------- the reply */

void reply_header(struct request *request, const char *name, const char *format, ...)
{
    FILE *to = request->reply.headers.file;
    fwrite(name, 1, strlen(name) + 1, to);
    va_list arguments;
    va_start(arguments, format);
    vfprintf(to, format, arguments);
    va_end(arguments);
    fputc(0, to);
}

FILE *reply_xml(struct request *request, const char *opening)
{
    reply_header(request, "Content-Type", "application/xml");
    fprintf(request->reply.body.file, XML_DECLARATION "%s", opening);
    return request->reply.body.file;
}

/* A client that forges these headers of a proxy only changes its own reply. */
static bool is_https(const struct request *request)
{
    const char *scheme = head_header(&request->head, "x-forwarded-proto");
    const char *forwarded = head_header(&request->head, "forwarded");
    const char *item = forwarded ? strcasestr(forwarded, "proto=") : NULL;
    if (!scheme && item)
        scheme = item + strlen("proto=");
    return text_begins(scheme ? scheme + (scheme[0] == '"') : request->gateway->endpoint, "https");
}

void reply_print_url(const struct request *request, FILE *to)
{
    const struct head *head = &request->head;
    const char *host = head_header(head, "host");
    if (host && host[0]) {
        fputs(is_https(request) ? "https://" : "http://", to);
        uri_print(to, slice_of_text(host), ":[]");
    } else {
        fputs(request->gateway->endpoint, to);
    }
    if (!head->is_virtual)
        fprintf(to, "/%s", head->bucket);
    fputc('/', to);
    /* A browser would resolve these segments, and ask for another key. */
    const bool has_dots = list_has(head->key, '/', ".") || list_has(head->key, '/', "..");
    uri_print(to, slice_of_text(head->key), has_dots ? "" : "/");
}

/* Details from the cluster name its hosts, which strangers need not see. */
void reply_print_error(const struct request *request, enum s3_error error)
{
    const struct s3_error_row row = s3_error_row(error);
    char message[2 * sizeof request->detail];
    snprintf(message, sizeof message, "%s", row.message);
    if (request->detail[0] && (request->user.access_key[0] || row.status == 400 || error == S3_NOT_IMPLEMENTED))
        text_append(message, sizeof message, " (%s)", request->detail);
    xml_print(request->reply.body.file, "Code", row.code);
    xml_print(request->reply.body.file, "Message", message);
}

void reply_print_failure(const struct request *request)
{
    FILE *to = request->reply.body.file;
    fputs("<Error>", to);
    reply_print_error(request, request->error);
    xml_print(to, "RequestId", request->id);
    fputs("</Error>", to);
}
