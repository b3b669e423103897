/* etcd v3: KV/Put and KV/Range. Options: -x ports=A,B,... and -x serializable=1 for reads that are not linearizable. */
#include "backend.h"
#include "grpc.h"

#include <string.h>

/* Protobuf keys: the number of the field, and its wire type. */
enum {
    TYPE_MASK = 7,
    TYPE_BYTES = 2,
    REQUEST_KEY = 1 << 3 | TYPE_BYTES,
    PUT_VALUE = 2 << 3 | TYPE_BYTES,
    RANGE_SERIALIZABLE = 7 << 3,
    RANGE_REPLY_PAIR = 2 << 3 | TYPE_BYTES,
    PAIR_VALUE = 5 << 3 | TYPE_BYTES,
};
enum { REQUEST_BYTES_MAX = KEY_BYTES_MAX + 32 };

struct message {
    const uint8_t *at, *end;
};

static bool is_serializable;

static uint8_t *encode_field(uint8_t *to, uint8_t field, uint64_t number)
{
    *to++ = field;
    for (; number > 0x7f; number >>= 7)
        *to++ = number | 0x80;
    *to++ = number;
    return to;
}

static uint8_t *encode_key(uint8_t *request, const char *key)
{
    return mempcpy(encode_field(request + GRPC_PREFIX_BYTES, REQUEST_KEY, strlen(key)), key, strlen(key));
}

static uint64_t decode_varint(struct message *message)
{
    uint64_t number = 0;
    for (unsigned shift = 0; shift < 64 && message->at < message->end; shift += 7) {
        const uint64_t byte = *message->at++;
        number |= (byte & 0x7f) << shift;
        if (byte < 0x80)
            break;
    }
    return number;
}

/* The content of a field of bytes; empty if the field is missing. */
static struct message find_field(struct message message, uint8_t wanted)
{
    while (message.at < message.end) {
        const uint64_t field = decode_varint(&message);
        const uint64_t number = decode_varint(&message);
        if ((field & TYPE_MASK) != TYPE_BYTES)
            continue;
        if (number > (uint64_t)(message.end - message.at))
            break;
        if (field == wanted)
            return (struct message){message.at, message.at + number};
        message.at += number;
    }
    return (struct message){message.end, message.end};
}

static void *open_connection(unsigned thread_index)
{
    is_serializable = atoi(backend_option("serializable", "0"));
    return grpc_open(thread_index);
}

static bool put(void *connection, const struct operation *operation)
{
    uint8_t request[REQUEST_BYTES_MAX], reply[4096];
    const uint8_t *end = encode_field(encode_key(request, operation->key), PUT_VALUE, operation->value_bytes);
    struct grpc_call call = {.path = "/etcdserverpb.KV/Put",
                             .request = {{request, end - request}, {operation->value, operation->value_bytes}},
                             .reply = reply,
                             .reply_bytes_max = sizeof reply};
    return grpc_call(connection, &call);
}

static bool get(void *connection, const struct operation *operation)
{
    uint8_t request[REQUEST_BYTES_MAX];
    const uint8_t *end = encode_field(encode_key(request, operation->key), RANGE_SERIALIZABLE, is_serializable);
    struct grpc_call call = {.path = "/etcdserverpb.KV/Range",
                             .request = {{request, end - request}},
                             .reply = operation->value,
                             .reply_bytes_max = operation->value_bytes + SPARE_BYTES};
    if (!grpc_call(connection, &call))
        return false;
    const struct message reply = {call.reply + GRPC_PREFIX_BYTES, call.reply + call.reply_bytes};
    const struct message value = find_field(find_field(reply, RANGE_REPLY_PAIR), PAIR_VALUE);
    return (size_t)(value.end - value.at) == operation->value_bytes;
}

const struct backend backend = {.open = open_connection, .close = grpc_close, .put = put, .get = get};
