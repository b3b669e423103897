#include "sender.h"

#include "core/text/append.h"
#include "gateway/s3/dispatch.h"
#include "gateway/s3/operations/operations.h"
#include "surroundings.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

const char *const NAMES[] = {"", "outsider", "reader", "appender", "writer", "owner"};
struct gateway gateway;
char upload_id[2 * sizeof(struct areg_id) + 1];
struct answer reply;

static const char *secret_key_of(const struct message *message)
{
    return message->secret_key ? message->secret_key : NAMES[message->sender];
}

static void add_header(struct request *request, const char *name, const char *value)
{
    if (value)
        assert_int_equal(head_add(&request->head, (struct field){name, value}), S3_OK);
}

static void mix(uint8_t key[SHA256_BYTES], const char *text)
{
    HMAC(EVP_sha256(), key, SHA256_BYTES, (const uint8_t *)text, strlen(text), key, NULL);
}

/* Version 4, over all headers so far, which are in order. */
static void sign_head(struct request *request, const struct message *message, const char *target)
{
    static char authorization[512];
    char text[1024];
    char names[256] = "";
    char hex[2 * SHA256_BYTES + 1];
    uint8_t hash[SHA256_BYTES];
    uint8_t key[SHA256_BYTES] = {0};
    const int path_bytes = (int)strcspn(target, "?");
    add_header(request, "x-amz-date", "20410309T000000Z");
    snprintf(text, sizeof text, "%s\n%.*s\n%s\n", message->method, path_bytes, target,
             target + path_bytes + (target[path_bytes] != 0));
    for (unsigned i = 0; i < request->head.header_count; i++) {
        text_append(text, sizeof text, "%s:%s\n", request->head.headers[i].name, request->head.headers[i].value);
        text_append(names, sizeof names, "%s%s", i ? ";" : "", request->head.headers[i].name);
    }
    text_append(text, sizeof text, "\n%s\nUNSIGNED-PAYLOAD", names);
    hex_print(SHA256((const uint8_t *)text, strlen(text), hash), sizeof hash, hex);
    snprintf(text, sizeof text, "AWS4-HMAC-SHA256\n20410309T000000Z\n20410309/here/s3/aws4_request\n%s", hex);
    snprintf((char *)key, sizeof key, "AWS4%s", secret_key_of(message));
    const char *const steps[] = {"20410309", "here", "s3", "aws4_request", text};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        mix(key, steps[i]);
    snprintf(authorization, sizeof authorization,
             "AWS4-HMAC-SHA256 Credential=%s/20410309/here/s3/aws4_request,SignedHeaders=%s,Signature=%s",
             NAMES[message->sender], names, hex_print(key, sizeof key, hex));
    add_header(request, "authorization", authorization);
}

/* For the key "key", with a signature of version 2. */
static const char *form_of(const struct message *message)
{
#define FIELD(name) "--b\r\nContent-Disposition: form-data; name=\"" name "\"\r\n\r\n%s\r\n"
    static const char json[] =
        "{\"expiration\": \"2042-01-01T00:00:00Z\", \"conditions\": [{\"bucket\": \"bucket\", \"key\": \"key\"}]}";
    static char form[1024];
    char policy[BASE64_TEXT_BYTES(sizeof json)];
    char signature[BASE64_TEXT_BYTES(SHA_DIGEST_LENGTH)];
    uint8_t mac[SHA_DIGEST_LENGTH];
    const char *secret_key = secret_key_of(message);
    base64_print(json, strlen(json), policy);
    HMAC(EVP_sha1(), secret_key, (int)strlen(secret_key), (const uint8_t *)policy, strlen(policy), mac, NULL);
    form[0] = 0;
    if (message->sender != STRANGER)
        text_append(form, sizeof form, FIELD("AWSAccessKeyId") FIELD("policy") FIELD("signature"),
                    NAMES[message->sender], policy, base64_print(mac, sizeof mac, signature));
    text_append(form, sizeof form, FIELD("key") FIELD("file") "--b--\r\n", "key", "data");
    return form;
}

static void finish(struct request *request)
{
    reply.operation = request->operation ? request->operation->name : "";
    reply.status = request->error ? s3_error_row(request->error).status : request->reply.status;
    reply.is_trusted = gateway.admission.of_strangers.weight == 0;
    snprintf(reply.detail, sizeof reply.detail, "%s", request->detail);
    snprintf(reply.body, sizeof reply.body, "%.*s", request->error ? 0 : (int)request->reply.body.bytes,
             request->reply.body.at ? request->reply.body.at : "");
    dispatch_release(request);
    draft_close(&request->reply.body);
    draft_close(&request->reply.headers);
    digests_fini(&request->digests);
    payload_fini(&request->payload);
    head_fini(&request->head);
    post_free(request->post);
    bucket_fini(&request->bucket);
    connection_release(request->connection, SHARE_BUFFER);
    connection_destroy(request->connection);
}

enum s3_error send_message(struct message message)
{
    static struct request request;
    char target[128];
    char length[24];
    const bool is_form = text_is(message.method, "POST") && text_is(message.target, "/bucket");
    const char *body = is_form ? form_of(&message) : message.body ? message.body : "";
    snprintf(target, sizeof target, "%s%s", message.target, strstr(message.target, "uploadId=") ? upload_id : "");
    snprintf(length, sizeof length, "%zu", strlen(body));
    request =
        (struct request){&gateway, connection_create(&gateway.admission, CONNECTION_S3, -1), .begin_ns = around.now_ns};
    assert_int_equal(head_init(&request.head, target), S3_OK);
    request.head.method = message.method;
    add_header(&request, "content-length", length);
    add_header(&request, "content-type", is_form ? "multipart/form-data; boundary=b" : NULL);
    add_header(&request, "host", "gateway");
    add_header(&request, "x-amz-acl", message.acl);
    add_header(&request, "x-amz-content-sha256", "UNSIGNED-PAYLOAD");
    add_header(&request, "x-amz-copy-source", message.source);
    if (message.sender != STRANGER && !is_form)
        sign_head(&request, &message, target);
    request.error = dispatch_head(&request);
    if (message.meanwhile)
        message.meanwhile();
    request.error = request.error ? request.error : dispatch_body(&request, slice_of_text(body));
    request.error = request.error ? request.error : dispatch_run(&request);
    finish(&request);
    return request.error;
}
