#include "gateway/s3/protocol/signature.h"

#include "core/text/units.h"
#include "gateway/s3/protocol/draft.h"
#include "gateway/s3/protocol/plant.h"

#include <ctype.h>
#include <openssl/hmac.h>
#include <sodium/crypto_auth_hmacsha256.h>
#include <sodium/utils.h>
#include <stdlib.h>

#define V4 "AWS4-HMAC-SHA256"
#define EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

enum { SKEW_S_MAX = 15 * 60, EXPIRY_S_MAX = 7 * 24 * 3600, DAY_BYTES = 8, SHA1_BYTES = 20 };

/* ---------------------------------------------------------------- parsing */

/* KEY/DAY/REGION/s3/aws4_request, with any region. */
static bool parse_credential(struct signature *signature, struct slice text, int64_t time_s)
{
    const uint8_t *slash = text.bytes ? memchr(text.at, '/', text.bytes) : NULL;
    const size_t key_bytes = slash ? (size_t)(slash - text.at) : 0;
    const char *scope = signature->scope;
    signature->version = SIGNATURE_V4;
    time_print((uint64_t)time_s, TIME_SIGNED, signature->time);
    return slash && text_copy(signature->access_key, sizeof signature->access_key, slice_borrow(text.at, key_bytes)) &&
           text_copy(signature->scope, sizeof signature->scope, slice_borrow(slash + 1, text.bytes - key_bytes - 1)) &&
           strncmp(scope, signature->time, DAY_BYTES) == 0 && scope[DAY_BYTES] == '/' &&
           text_is(strchr(scope + DAY_BYTES + 1, '/'), "/s3/aws4_request") && signature->given.bytes > 0;
}

static struct slice find_item(const char *list, const char *prefix)
{
    for (struct slice item; list_next(&list, ',', &item);)
        if (text_begins((const char *)item.at, prefix))
            return slice_borrow(item.at + strlen(prefix), item.bytes - strlen(prefix));
    return (struct slice){0};
}

static enum s3_error parse_header(struct signature *signature, const struct head *head, const char *text, int64_t now_s)
{
    if (!text_begins(text, V4 " "))
        return text_begins(text, "AWS") ? S3_OTHER_SIGNATURE : S3_BAD_AUTHORIZATION;
    text += sizeof V4;
    signature->signed_headers = find_item(text, "SignedHeaders=");
    signature->given = find_item(text, "Signature=");
    const char *date = head_header(head, "x-amz-date");
    int64_t time_s;
    if (!time_parse(date ? date : head_header(head, "date"), &time_s) || signature->signed_headers.bytes == 0 ||
        !parse_credential(signature, find_item(text, "Credential="), time_s))
        return S3_BAD_AUTHORIZATION;
    if (!head_header(head, "x-amz-content-sha256"))
        return S3_BAD_SHA256;
    return llabs(time_s - now_s) > SKEW_S_MAX ? S3_SKEWED : S3_OK;
}

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static enum s3_error parse_query_v4(struct signature *signature, const struct head *head, int64_t now_s)
{
    const char *expiry = or_empty(head_parameter(head, "X-Amz-Expires"));
    uint64_t expiry_s;
    int64_t time_s;
    if (!text_is(head_parameter(head, "X-Amz-Algorithm"), V4))
        return S3_OTHER_SIGNATURE;
    if (expiry[0] == '-')
        return S3_EXPIRED;
    signature->signed_headers = slice_of_text(or_empty(head_parameter(head, "X-Amz-SignedHeaders")));
    signature->given = slice_of_text(or_empty(head_parameter(head, "X-Amz-Signature")));
    if (units_parse_count(expiry, &expiry_s) != AREG_OK || expiry_s > EXPIRY_S_MAX ||
        !time_parse(head_parameter(head, "X-Amz-Date"), &time_s) || signature->signed_headers.bytes == 0 ||
        !parse_credential(signature, slice_of_text(or_empty(head_parameter(head, "X-Amz-Credential"))), time_s))
        return S3_BAD_PRESIGNING;
    return time_s > now_s + SKEW_S_MAX ? S3_SKEWED : now_s >= time_s + (int64_t)expiry_s ? S3_EXPIRED : S3_OK;
}

static enum s3_error parse_query_v2(struct signature *signature, const struct head *head, const char *key,
                                    int64_t now_s)
{
    uint64_t end_s;
    signature->version = SIGNATURE_V2;
    signature->given = slice_of_text(or_empty(head_parameter(head, "Signature")));
    if (!text_copy(signature->access_key, sizeof signature->access_key, slice_of_text(key)) ||
        units_parse_count(or_empty(head_parameter(head, "Expires")), &end_s) != AREG_OK ||
        end_s > (uint64_t)now_s + EXPIRY_S_MAX + SKEW_S_MAX)
        return S3_BAD_PRESIGNING;
    return (uint64_t)now_s > end_s ? S3_EXPIRED : S3_OK;
}

enum s3_error signature_parse(struct signature *signature, const struct head *head, int64_t now_s)
{
    const char *header = or_empty(head_header(head, "authorization"));
    const char *v2_key = head_parameter(head, "AWSAccessKeyId");
    const bool has_v4_query = head_parameter(head, "X-Amz-Algorithm") || head_parameter(head, "X-Amz-Signature");
    *signature = (struct signature){0};
    if ((header[0] != 0) + (v2_key != NULL) + has_v4_query > 1)
        return S3_BAD_AUTHORIZATION;
    if (header[0])
        return parse_header(signature, head, header, now_s);
    if (v2_key)
        return parse_query_v2(signature, head, v2_key, now_s);
    return has_v4_query ? parse_query_v4(signature, head, now_s) : S3_OK;
}

enum s3_error signature_parse_form(struct signature *signature, const struct form *form)
{
    const char *v2_key = form_field(form, "AWSAccessKeyId");
    const char *credential = form_field(form, "x-amz-credential");
    const bool has_policy = form_field(form, "policy") != NULL;
    int64_t time_s;
    *signature = (struct signature){
        .given = slice_of_text(or_empty(form_field(form, v2_key ? "signature" : "x-amz-signature")))};
    if (!v2_key && !credential && !has_policy && signature->given.bytes == 0)
        return S3_OK;
    if (!has_policy || !v2_key == !credential || signature->given.bytes == 0)
        return S3_BAD_AUTHORIZATION;
    if (v2_key) {
        signature->version = SIGNATURE_V2;
        return text_copy(signature->access_key, sizeof signature->access_key, slice_of_text(v2_key)) ? S3_OK
                                                                                                     : S3_UNKNOWN_KEY;
    }
    if (!text_is(form_field(form, "x-amz-algorithm"), V4))
        return S3_OTHER_SIGNATURE;
    return time_parse(form_field(form, "x-amz-date"), &time_s) &&
                   parse_credential(signature, slice_of_text(credential), time_s)
               ? S3_OK
               : S3_BAD_AUTHORIZATION;
}

/* ---------------------------------------------------------------- canonical requests */

/* The order of encoded names, in which an escape comes before all plain characters. */
static int rank_of(unsigned char byte)
{
    return isalnum(byte) || (byte && strchr("-._~", byte)) ? 256 + byte : byte;
}

static int compare_parameters(const void *left, const void *right)
{
    const char *a = ((const struct field *)left)->name;
    const char *b = ((const struct field *)right)->name;
    for (; *a && *a == *b; a++)
        b++;
    return rank_of((unsigned char)*a) - rank_of((unsigned char)*b);
}

static void sort_parameters(const struct head *head, struct field sorted[PARAMETER_COUNT_MAX])
{
    memcpy(sorted, head->parameters, head->parameter_count * sizeof *sorted);
    qsort(sorted, head->parameter_count, sizeof *sorted, compare_parameters);
}

/* A run of white space counts as one space. */
static void print_folded(FILE *to, const char *value)
{
    for (const char *separator = ""; *(value += strspn(value, " \t")); separator = " ") {
        const size_t bytes = strcspn(value, " \t");
        fputs(separator, to);
        fwrite(value, 1, bytes, to);
        value += bytes;
    }
}

static enum s3_error print_headers_v4(FILE *to, const struct head *head, struct slice names)
{
    bool is_signed[HEADER_COUNT_MAX] = {0};
    for (size_t at = 0, bytes; at < names.bytes; at += bytes + 1) {
        const char *name = (const char *)names.at + at;
        const char *end = memchr(name, ';', names.bytes - at);
        bytes = end ? (size_t)(end - name) : names.bytes - at;
        fprintf(to, "%.*s:", (int)bytes, name);
        for (unsigned i = 0, count = 0; i < head->sent_count; i++) {
            if (strncasecmp(head->headers[i].name, name, bytes) != 0 || head->headers[i].name[bytes])
                continue;
            if (is_signed[i]) /* Repeated names would make the text grow quadratically. */
                return S3_BAD_AUTHORIZATION;
            fputs(count++ ? "," : "", to);
            print_folded(to, head->headers[i].value);
            is_signed[i] = true;
        }
        fputc('\n', to);
    }
    for (unsigned i = 0; i < head->sent_count && !S3_PLANTED("s3-header-unsigned"); i++)
        if (!is_signed[i] &&
            (text_begins(head->headers[i].name, "x-amz-") || !strcasecmp(head->headers[i].name, "host")))
            return S3_UNSIGNED_HEADER;
    return S3_OK;
}

static enum s3_error print_v4(FILE *to, const struct head *head, struct slice names)
{
    struct field sorted[PARAMETER_COUNT_MAX];
    sort_parameters(head, sorted);
    fprintf(to, "%s\n", head->method);
    uri_print(to, slice_of_text(head->path), "/");
    fputc('\n', to);
    for (unsigned i = 0, count = 0; i < head->parameter_count; i++) {
        if (text_is(sorted[i].name, "X-Amz-Signature"))
            continue;
        fputs(count++ ? "&" : "", to);
        uri_print(to, slice_of_text(sorted[i].name), "");
        fputc('=', to);
        uri_print(to, slice_of_text(sorted[i].value), "");
    }
    fputc('\n', to);
    const enum s3_error error = print_headers_v4(to, head, names);
    const char *hash = head_header(head, "x-amz-content-sha256");
    fprintf(to, "\n%.*s\n%s", (int)names.bytes, (const char *)names.at, hash ? hash : "UNSIGNED-PAYLOAD");
    return error;
}

/* The smallest name of an x-amz header after this one; NULL: there is none. */
static const char *next_amz_name(const struct head *head, const char *after)
{
    const char *next = NULL;
    for (unsigned i = 0; i < head->header_count; i++) {
        const char *name = head->headers[i].name;
        if (text_begins(name, "x-amz-") && strcasecmp(name, after) > 0 && (!next || strcasecmp(name, next) < 0))
            next = name;
    }
    return next;
}

/* Version 2 covers only some parameters. Clients do not agree on a slash after a bucket's name. */
static enum s3_error print_v2(FILE *to, const struct head *head, const char *path_end)
{
    static const char covered[] = "accelerate acl attributes cors delete lifecycle location logging notification "
                                  "object-lock ownershipControls partNumber policy replication requestPayment tagging "
                                  "uploadId uploads versionId versioning versions website";
    fprintf(to, "%s\n%s\n%s\n%s\n", head->method, or_empty(head_header(head, "content-md5")),
            or_empty(head_header(head, "content-type")), head_parameter(head, "Expires"));
    for (const char *name = ""; (name = next_amz_name(head, name)); fputc('\n', to)) {
        for (const char *at = name; *at; at++)
            fputc(tolower((unsigned char)*at), to);
        for (unsigned i = 0, count = 0; i < head->header_count; i++) {
            if (strcasecmp(head->headers[i].name, name) != 0)
                continue;
            if (!field_is_printable(head->headers[i])) /* It could pass for two headers. */
                return S3_BAD_PRESIGNING;
            fprintf(to, "%c%s", count++ ? ',' : ':', head->headers[i].value);
        }
    }
    fprintf(to, "%s%s%s%s", head->is_virtual ? "/" : "", head->is_virtual ? head->bucket : "", head->raw_path,
            path_end);
    struct field sorted[PARAMETER_COUNT_MAX];
    sort_parameters(head, sorted);
    for (unsigned i = 0, count = 0; i < head->parameter_count; i++)
        if (list_has(covered, ' ', sorted[i].name) || text_begins(sorted[i].name, "response-"))
            fprintf(to, "%c%s%s%s", count++ ? '&' : '?', sorted[i].name, *sorted[i].value ? "=" : "", sorted[i].value);
    return S3_OK;
}

/* ---------------------------------------------------------------- verifying */

/* Unlike that of libcrypto, this HMAC allocates nothing. `mac` may be the key. */
static void hmac_sha256(struct slice key, struct slice text, uint8_t mac[SHA256_BYTES])
{
    crypto_auth_hmacsha256_state state;
    crypto_auth_hmacsha256_init(&state, key.at, key.bytes);
    crypto_auth_hmacsha256_update(&state, text.at, text.bytes);
    crypto_auth_hmacsha256_final(&state, mac);
}

static enum s3_error compare_text(struct signature *signature, const char *text, struct slice given)
{
    uint8_t claimed[SHA256_BYTES];
    hmac_sha256(slice_borrow(signature->key, SHA256_BYTES), slice_of_text(text), signature->last);
    return hex_decode(given, claimed, SHA256_BYTES) && sodium_memcmp(claimed, signature->last, SHA256_BYTES) == 0
               ? S3_OK
               : S3_WRONG_SIGNATURE;
}

static enum s3_error compare_v4(struct signature *signature, const char *kind, const char *hashes, struct slice given)
{
    char text[512];
    snprintf(text, sizeof text, V4 "%s\n%s\n%s\n%s", kind, signature->time, signature->scope, hashes);
    return compare_text(signature, text, given);
}

static void derive_key(struct signature *signature, const char *secret_key)
{
    char first[sizeof "AWS4" + SECRET_KEY_BYTES_MAX];
    snprintf(first, sizeof first, "AWS4%s", secret_key);
    struct slice key = slice_of_text(first);
    for (const char *step = signature->scope; *step; step += *step == '/') {
        const size_t bytes = strcspn(step, "/");
        hmac_sha256(key, slice_borrow(step, bytes), signature->key);
        key = slice_borrow(signature->key, SHA256_BYTES);
        step += bytes;
    }
}

static enum s3_error verify_v4(struct signature *signature, struct slice canonical, const char *secret_key)
{
    derive_key(signature, secret_key);
    uint8_t hash[SHA256_BYTES];
    char text[2 * SHA256_BYTES + 1];
    crypto_hash_sha256(hash, canonical.at, canonical.bytes);
    return compare_v4(signature, "", hex_print(hash, sizeof hash, text), signature->given);
}

static enum s3_error verify_v2(struct signature *signature, struct slice canonical, const char *secret_key)
{
    uint8_t mac[SHA1_BYTES];
    uint8_t claimed[SHA1_BYTES];
    if (!HMAC(EVP_sha1(), secret_key, (int)strlen(secret_key), canonical.at, canonical.bytes, mac, NULL))
        return S3_NO_MEMORY;
    return base64_parse(signature->given, claimed, SHA1_BYTES) && sodium_memcmp(claimed, mac, SHA1_BYTES) == 0
               ? S3_OK
               : S3_WRONG_SIGNATURE;
}

static enum s3_error verify(struct signature *signature, const struct head *head, const char *secret_key,
                            const char *path_end)
{
    const bool is_v4 = signature->version == SIGNATURE_V4;
    struct draft canonical = {0};
    if (!draft_open(&canonical))
        return S3_NO_MEMORY;
    enum s3_error error =
        is_v4 ? print_v4(canonical.file, head, signature->signed_headers) : print_v2(canonical.file, head, path_end);
    if (!error && !draft_flush(&canonical))
        error = S3_NO_MEMORY;
    if (!error)
        error = (is_v4 ? verify_v4 : verify_v2)(signature, slice_borrow(canonical.at, canonical.bytes), secret_key);
    draft_close(&canonical);
    return error;
}

enum s3_error signature_verify(struct signature *signature, const struct head *head, const char *secret_key)
{
    const enum s3_error error = verify(signature, head, secret_key, "");
    const bool may_lack_slash = signature->version == SIGNATURE_V2 && head->path[strlen(head->path) - 1] != '/';
    return error && may_lack_slash && !head->key[0] ? verify(signature, head, secret_key, "/") : error;
}

enum s3_error signature_presign(const struct head *head, const char *secret_key, int64_t now_s,
                                char text[2 * SHA256_BYTES + 1])
{
    struct signature signature;
    enum s3_error error = signature_parse(&signature, head, now_s);
    error = error ? error : verify(&signature, head, secret_key, "");
    if (error != S3_WRONG_SIGNATURE)
        return error ? error : S3_INTERNAL;
    hex_print(signature.last, SHA256_BYTES, text); /* the one that it has expected */
    return S3_OK;
}

enum s3_error signature_verify_form(struct signature *signature, const struct form *form, const char *secret_key)
{
    const char *policy = form_field(form, "policy");
    if (signature->version == SIGNATURE_V2)
        return verify_v2(signature, slice_of_text(policy), secret_key);
    derive_key(signature, secret_key);
    return compare_text(signature, policy, signature->given);
}

enum s3_error signature_verify_next(struct signature *signature, enum signed_part part, const struct checksum *sha256,
                                    const char *given)
{
    char last[2 * SHA256_BYTES + 1];
    char hash[sizeof last];
    char hashes[3 * sizeof last];
    snprintf(hashes, sizeof hashes, "%s\n%s%s", hex_print(signature->last, SHA256_BYTES, last),
             part == SIGNED_CHUNK ? EMPTY_SHA256 "\n" : "", hex_print(sha256->bytes, SHA256_BYTES, hash));
    if (S3_PLANTED("s3-chunk-unchained"))
        return S3_OK;
    return compare_v4(signature, part == SIGNED_CHUNK ? "-PAYLOAD" : "-TRAILER", hashes, slice_of_text(given));
}
