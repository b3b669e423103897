/*
 * The route that presigns a request to S3. The URL has the S3 key that belongs to the token, so it gives no other
 * rights than the user has, and ends with that key.
 */
#include "gateway/api/exchange.h"
#include "gateway/s3/protocol/signature.h"

#include <inttypes.h>

enum {
    EXPIRY_MS_DEFAULT = 15 * 60 * 1000,
    EXPIRY_MS_MAX = 7 * 24 * 3600 * 1000,
    OWN_PARAMETER_COUNT_MAX = 32,
    SIGNATURE_BYTES = 2 * SHA256_BYTES,
};

struct order {
    const char *method;
    const char *bucket; /* NULL: none, like the key */
    const char *key;
    json_t *parameters;
    uint64_t expiry_ms;
};

static void check_parameters(struct fields *fields, json_t *parameters)
{
    if (parameters && (!json_is_object(parameters) || json_object_size(parameters) > OWN_PARAMETER_COUNT_MAX))
        fields_fail(fields, AREG_EINVAL, "parameters is an object with at most 32 strings");
    for (void *at = json_object_iter(parameters); at; at = json_object_iter_next(parameters, at)) {
        const char *name = json_object_iter_key(at);
        if (!fields_text(fields, parameters, name) || !name[0])
            fields_fail(fields, AREG_EINVAL, "each parameter has a name and a string");
        if (strncmp(name, "X-Amz-", strlen("X-Amz-")) == 0)
            fields_fail(fields, AREG_EINVAL, "the gateway sets the parameters X-Amz-*; write headers as x-amz-*");
    }
}

static struct order read_order(struct fields *fields, json_t *document)
{
    fields_allow(fields, document, "the body", "method bucket key parameters expires");
    struct order order = {.method = fields_text(fields, document, "method"),
                          .bucket = fields_text(fields, document, "bucket"),
                          .key = fields_text(fields, document, "key"),
                          .parameters = json_object_get(document, "parameters"),
                          .expiry_ms = fields_time_ms(fields, document, "expires")};
    if (!fields_text(fields, document, "expires"))
        order.expiry_ms = EXPIRY_MS_DEFAULT;
    if (!order.method || !names_have("GET HEAD PUT POST DELETE", order.method))
        fields_fail(fields, AREG_EINVAL, "method is GET, HEAD, PUT, POST or DELETE");
    if (order.bucket && !bucket_name_is_valid(slice_of_text(order.bucket)))
        fields_fail(fields, AREG_EINVAL, "the name of a bucket has 3 to 63 small letters, digits, dots and hyphens");
    if (order.key && (!order.bucket || !order.key[0]))
        fields_fail(fields, AREG_EINVAL, "a key needs a bucket, and cannot be empty");
    if (order.key && strlen(order.key) > AREG_KEY_BYTES_MAX)
        fields_fail(fields, AREG_ETOOBIG, "key can have at most 1,024 bytes");
    if (order.expiry_ms == 0 || order.expiry_ms > EXPIRY_MS_MAX)
        fields_fail(fields, order.expiry_ms ? AREG_ETOOBIG : AREG_EINVAL, "expires is from 1s to 168h");
    check_parameters(fields, order.parameters);
    return order;
}

/* Browsers and libraries would resolve such a segment, unless the slashes are escaped. */
static bool has_dot_segment(const char *key)
{
    for (size_t bytes; *key; key += bytes + (key[bytes] == '/')) {
        bytes = strcspn(key, "/");
        if (bytes > 0 && bytes <= 2 && strspn(key, ".") == bytes)
            return true;
    }
    return false;
}

/* It ends with zeros in place of the signature, and a NUL. */
static void print_target(FILE *to, const struct order *order, const char *access_key, uint64_t now_s)
{
    char time[TIME_TEXT_BYTES];
    time_print(now_s, TIME_SIGNED, time);
    fprintf(to, "/%s", order->bucket ? order->bucket : "");
    if (order->key) {
        const bool escapes = has_dot_segment(order->key);
        fputs(escapes ? "%2F" : "/", to);
        uri_print(to, slice_of_text(order->key), escapes ? "" : "/");
    }
    fputc('?', to);
    for (void *at = json_object_iter(order->parameters); at; at = json_object_iter_next(order->parameters, at)) {
        uri_print(to, slice_of_text(json_object_iter_key(at)), "");
        fputc('=', to);
        uri_print(to, slice_of_text(json_string_value(json_object_iter_value(at))), "");
        fputc('&', to);
    }
    fputs("X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=", to);
    uri_print(to, slice_of_text(access_key), "");
    fprintf(to,
            "%%2F%.8s%%2Fus-east-1%%2Fs3%%2Faws4_request&X-Amz-Date=%s&X-Amz-Expires=%" PRIu64
            "&X-Amz-SignedHeaders=host&X-Amz-Signature=%0*d",
            time, time, (order->expiry_ms + 999) / 1000, SIGNATURE_BYTES, 0);
    fputc(0, to);
}

/* The URL is read as S3 will read it. */
static enum s3_error sign(char *url, const struct order *order, const struct user_key *key, uint64_t now_s)
{
    char *signature = url + strlen(url) - SIGNATURE_BYTES;
    struct head head = {.method = order->method};
    enum s3_error error = head_init(&head, url);
    error = error ? error : head_add(&head, (struct field){"host", head.authority});
    error = error ? error : head_finish(&head, NULL);
    error = error ? error : signature_presign(&head, key->secret_key, (int64_t)now_s, signature);
    head_fini(&head);
    return error;
}

/* False: see `fields`. */
static bool make_url(struct fields *fields, struct exchange *exchange, const struct origin *origin, struct draft *url)
{
    const struct order order = read_order(fields, exchange->document);
    const struct user_key *key = user_table_find_token(exchange->loop->view.table, &exchange->token);
    const uint64_t now_s = clock_wall_ns() / SECOND;
    if (fields->error)
        return false;
    enum s3_error error = draft_open(url) ? S3_OK : S3_NO_MEMORY;
    if (!error) {
        fputs(origin_print(origin).text, url->file);
        print_target(url->file, &order, key->access_key, now_s);
        error = draft_flush(url) ? sign(url->at, &order, key, now_s) : S3_NO_MEMORY;
    }
    if (error)
        fields_fail(fields, error == S3_NO_MEMORY ? AREG_ENOMEM : AREG_EINVAL, "cannot sign this request: %s",
                    s3_error_row(error).message);
    return !error;
}

void begin_presign(struct exchange *exchange)
{
    const struct s3_address *address = &exchange->loop->gateway->s3_address;
    struct fields fields = {0};
    struct origin origin;
    struct draft url = {0};
    if (!address->is_known)
        fields_fail(&fields, AREG_EINVAL, "this gateway does not serve S3; start it with --s3, or with --s3-url");
    else if (!s3_address_resolve(address, exchange->host, &origin))
        fields_fail(&fields, AREG_EINVAL, "the header Host must name this machine, unless the gateway has --s3-url");
    if (fields.error || !make_url(&fields, exchange, &origin, &url)) {
        exchange_check(exchange, &fields);
    } else if (exchange_begin_json(exchange)) {
        json_string(&exchange->json, "url", url.at);
        exchange_answer_json(exchange);
    }
    draft_close(&url);
}
