/*
 * S3: one PUT or GET for each object, over HTTP/1.1 with keep-alive. Requests have a signature of version 4, with
 * UNSIGNED-PAYLOAD. Options: -x ports=A,B,... -x access_key=KEY -x secret_key=KEY; -x create=1 creates the bucket.
 */
#include "backend.h"
#include "http.h"
#include "tcp.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define BUCKET_PATH "/bench"
#define REGION "us-east-1"
#define SCOPE REGION "/s3/aws4_request"
#define SIGNED_HEADERS "host;x-amz-content-sha256;x-amz-date"

enum { TEXT_BYTES = 1024, HASH_BYTES = 32, HEX_BYTES = 2 * HASH_BYTES + 1, DAY_BYTES = 8 };

struct connection {
    struct tcp_reader reader;
    unsigned port;
    char day[DAY_BYTES + 1]; /* of the signing key */
    uint8_t signing_key[HASH_BYTES];
};

struct request {
    const char *method;
    char path[sizeof BUCKET_PATH + KEY_BYTES_MAX];
    struct iovec body;
};

static void hmac(uint8_t result[HASH_BYTES], const void *key, size_t key_bytes, const char *text)
{
    crypto_auth_hmacsha256_state state;
    crypto_auth_hmacsha256_init(&state, key, key_bytes);
    crypto_auth_hmacsha256_update(&state, (const uint8_t *)text, strlen(text));
    crypto_auth_hmacsha256_final(&state, result);
}

static void derive_key(struct connection *connection, const char *date)
{
    char secret[TEXT_BYTES];
    uint8_t *key = connection->signing_key;
    snprintf(secret, sizeof secret, "AWS4%s", backend_option("secret_key", NULL));
    memcpy(connection->day, date, DAY_BYTES);
    hmac(key, secret, strlen(secret), connection->day);
    hmac(key, key, HASH_BYTES, REGION);
    hmac(key, key, HASH_BYTES, "s3");
    hmac(key, key, HASH_BYTES, "aws4_request");
}

static void sign(struct connection *connection, const struct request *request, const char *date, char hex[HEX_BYTES])
{
    char text[TEXT_BYTES];
    uint8_t hash[HASH_BYTES];
    if (memcmp(connection->day, date, DAY_BYTES) != 0)
        derive_key(connection, date);
    snprintf(text, sizeof text,
             "%s\n%s\n\nhost:127.0.0.1:%u\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:%s\n\n" SIGNED_HEADERS
             "\nUNSIGNED-PAYLOAD",
             request->method, request->path, connection->port, date);
    crypto_hash_sha256(hash, (const uint8_t *)text, strlen(text));
    snprintf(text, sizeof text, "AWS4-HMAC-SHA256\n%s\n%s/" SCOPE "\n%s", date, connection->day,
             sodium_bin2hex(hex, HEX_BYTES, hash, sizeof hash));
    hmac(hash, connection->signing_key, HASH_BYTES, text);
    sodium_bin2hex(hex, HEX_BYTES, hash, sizeof hash);
}

static bool send_request(struct connection *connection, const struct request *request)
{
    char date[sizeof "20260101T000000Z"];
    char signature[HEX_BYTES];
    char head[TEXT_BYTES];
    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &(struct tm){0}));
    sign(connection, request, date, signature);
    snprintf(head, sizeof head,
             "%s %s HTTP/1.1\r\nHost: 127.0.0.1:%u\r\nContent-Length: %zu\r\n"
             "x-amz-content-sha256: UNSIGNED-PAYLOAD\r\nx-amz-date: %s\r\n"
             "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s/" SCOPE ", SignedHeaders=" SIGNED_HEADERS
             ", Signature=%s\r\n\r\n",
             request->method, request->path, connection->port, request->body.iov_len, date,
             backend_option("access_key", NULL), connection->day, signature);
    struct iovec parts[] = {{head, strlen(head)}, request->body};
    return tcp_send_parts(connection->reader.fd, parts, 2);
}

static void *open_connection(unsigned thread_index)
{
    struct connection *connection = allocated(calloc(1, sizeof *connection));
    connection->reader.fd = tcp_connect(thread_index);
    connection->port = tcp_port(thread_index);
    if (thread_index > 0 || strcmp(backend_option("create", "0"), "1") != 0)
        return connection;
    /* This fails if the bucket exists already. */
    if (send_request(connection, &(struct request){.method = "PUT", .path = BUCKET_PATH}))
        http_read_reply(&connection->reader, NULL);
    close(connection->reader.fd);
    connection->reader = (struct tcp_reader){.fd = tcp_connect(thread_index)};
    return connection;
}

static void close_connection(void *arg)
{
    struct connection *connection = arg;
    close(connection->reader.fd);
    free(connection);
}

static bool put_or_get(void *arg, const struct operation *operation)
{
    struct connection *connection = arg;
    const struct iovec value = {operation->value, operation->value_bytes};
    const struct iovec none = {0};
    struct request request = {.method = operation->is_put ? "PUT" : "GET", .body = operation->is_put ? value : none};
    snprintf(request.path, sizeof request.path, BUCKET_PATH "/%s", operation->key);
    return send_request(connection, &request) &&
           http_read_reply(&connection->reader, operation->is_put ? &none : &value);
}

const struct backend backend = {
    .open = open_connection, .close = close_connection, .put = put_or_get, .get = put_or_get};
