/* etcd v3: Put, Range and Txn. Options: -x ports=A,B,... and -x serializable=1 for reads that are not linearizable. */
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
    PAIR_REVISION = 3 << 3,
    TXN_COMPARE = 1 << 3 | TYPE_BYTES,
    TXN_SUCCESS = 2 << 3 | TYPE_BYTES,
    TXN_FAILURE = 3 << 3 | TYPE_BYTES,
    TXN_REPLY_SUCCEEDED = 2 << 3,
    TXN_REPLY_OP = 3 << 3 | TYPE_BYTES,
    COMPARE_TARGET = 2 << 3,
    COMPARE_KEY = 3 << 3 | TYPE_BYTES,
    COMPARE_REVISION = 6 << 3,
    OP_RANGE = 1 << 3 | TYPE_BYTES,
    OP_PUT = 2 << 3 | TYPE_BYTES,
};
enum { TARGET_REVISION = 2 };
enum { REQUEST_BYTES_MAX = KEY_BYTES_MAX + 32, REPLY_FRAMING_BYTES_MAX = 512 };

struct message {
    const uint8_t *at, *end;
};

struct pending {
    struct grpc_call call; /* first, so that end_one() finds the rest */
    struct operation *operation;
    uint8_t request[REQUEST_BYTES_MAX];
    uint8_t reply[];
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

static uint8_t *encode_bytes(uint8_t *to, uint8_t field, const void *from, size_t bytes)
{
    return mempcpy(encode_field(to, field, bytes), from, bytes);
}

static uint8_t *encode_key(uint8_t *request, const char *key)
{
    return encode_bytes(request + GRPC_PREFIX_BYTES, REQUEST_KEY, key, strlen(key));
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

/* The content of a field; empty if the field is missing. */
static struct message find_field(struct message message, uint8_t wanted)
{
    while (message.at < message.end) {
        const uint64_t field = decode_varint(&message);
        if (field == wanted && (field & TYPE_MASK) != TYPE_BYTES)
            return message;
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

static uint64_t find_number(struct message message, uint8_t wanted)
{
    struct message number = find_field(message, wanted);
    return decode_varint(&number);
}

static void *open_connection(unsigned thread_index)
{
    is_serializable = atoi(backend_option("serializable", "0"));
    return grpc_open(thread_index);
}

/* Without the space for the reply. */
static struct grpc_call encode_call(uint8_t request[REQUEST_BYTES_MAX], const struct operation *operation)
{
    uint8_t *end = encode_key(request, operation->key);
    if (!operation->is_put) {
        end = encode_field(end, RANGE_SERIALIZABLE, is_serializable);
        return (struct grpc_call){.path = "/etcdserverpb.KV/Range", .request = {{request, end - request}}};
    }
    end = encode_field(end, PUT_VALUE, operation->value_bytes);
    return (struct grpc_call){.path = "/etcdserverpb.KV/Put",
                              .request = {{request, end - request}, {operation->value, operation->value_bytes}}};
}

static bool has_value(const struct grpc_call *call, const struct operation *operation)
{
    const struct message reply = {call->reply + GRPC_PREFIX_BYTES, call->reply + call->reply_bytes};
    const struct message value = find_field(find_field(reply, RANGE_REPLY_PAIR), PAIR_VALUE);
    return (size_t)(value.end - value.at) == operation->value_bytes;
}

static bool put(void *connection, const struct operation *operation)
{
    uint8_t request[REQUEST_BYTES_MAX], reply[REPLY_FRAMING_BYTES_MAX];
    struct grpc_call call = encode_call(request, operation);
    call.reply = reply;
    call.reply_bytes_max = sizeof reply;
    return grpc_call(connection, &call);
}

static bool get(void *connection, const struct operation *operation)
{
    uint8_t request[REQUEST_BYTES_MAX];
    struct grpc_call call = encode_call(request, operation);
    call.reply = operation->value;
    call.reply_bytes_max = operation->value_bytes + SPARE_BYTES;
    return grpc_call(connection, &call) && has_value(&call, operation);
}

static bool begin(void *connection, struct operation *operation)
{
    const size_t reply_bytes_max = operation->value_bytes + REPLY_FRAMING_BYTES_MAX;
    struct pending *pending = allocated(malloc(sizeof *pending + reply_bytes_max));
    pending->operation = operation;
    pending->call = encode_call(pending->request, operation);
    pending->call.reply = pending->reply;
    pending->call.reply_bytes_max = reply_bytes_max;
    grpc_begin(connection, &pending->call);
    return true;
}

static void end_one(void *connection)
{
    struct pending *pending = (struct pending *)grpc_await(connection);
    struct operation *operation = pending->operation;
    const bool has_succeeded =
        pending->call.reply_bytes >= GRPC_PREFIX_BYTES && (operation->is_put || has_value(&pending->call, operation));
    free(pending);
    operation_end(operation, has_succeeded);
}

static uint8_t *encode_range_op(uint8_t *to, uint8_t branch, const char *key)
{
    uint8_t range[REQUEST_BYTES_MAX], op[REQUEST_BYTES_MAX];
    const uint8_t *end = encode_bytes(range, REQUEST_KEY, key, strlen(key));
    return encode_bytes(to, branch, op, encode_bytes(op, OP_RANGE, range, end - range) - op);
}

/*
 * If the key still has this revision, put the sum; else read the key, which saves the next try a call. Several of these
 * in a row form one transaction.
 */
static uint8_t *encode_txn(uint8_t *to, const char *key, uint64_t revision, uint64_t sum)
{
    uint8_t inner[REQUEST_BYTES_MAX], op[REQUEST_BYTES_MAX];
    uint8_t *end = encode_bytes(encode_field(inner, COMPARE_TARGET, TARGET_REVISION), COMPARE_KEY, key, strlen(key));
    end = encode_field(end, COMPARE_REVISION, revision);
    to = encode_bytes(to, TXN_COMPARE, inner, end - inner);
    end = encode_bytes(encode_bytes(inner, REQUEST_KEY, key, strlen(key)), PUT_VALUE, &sum, sizeof sum);
    to = encode_bytes(to, TXN_SUCCESS, op, encode_bytes(op, OP_PUT, inner, end - inner) - op);
    return encode_range_op(to, TXN_FAILURE, key);
}

/* False, with `*number` unchanged, if the pair has no such value. */
static bool decode_value(struct message pair, uint64_t *number)
{
    const struct message value = find_field(pair, PAIR_VALUE);
    if (value.end - value.at != sizeof *number)
        return false;
    memcpy(number, value.at, sizeof *number);
    return true;
}

static bool increment(void *connection, const char *key, struct update *update)
{
    uint8_t request[3 * REQUEST_BYTES_MAX], space[4096];
    const uint8_t *end = encode_key(request, key);
    for (bool is_txn = false;; is_txn = true) {
        struct grpc_call call = {.path = is_txn ? "/etcdserverpb.KV/Txn" : "/etcdserverpb.KV/Range",
                                 .request = {{request, end - request}},
                                 .reply = space,
                                 .reply_bytes_max = sizeof space};
        if (!grpc_call(connection, &call)) {
            update->is_unknown = is_txn;
            return false;
        }
        const struct message reply = {space + GRPC_PREFIX_BYTES, space + call.reply_bytes};
        if (is_txn && find_number(reply, TXN_REPLY_SUCCEEDED))
            return true;
        const struct message range = is_txn ? find_field(find_field(reply, TXN_REPLY_OP), OP_RANGE) : reply;
        const struct message pair = find_field(range, RANGE_REPLY_PAIR);
        uint64_t sum = 0;
        decode_value(pair, &sum);
        update->sum = sum + 1;
        update->try_count++;
        end = encode_txn(request + GRPC_PREFIX_BYTES, key, find_number(pair, PAIR_REVISION), update->sum);
    }
}

static bool get_balance(void *connection, const char *key, uint64_t *balance)
{
    uint8_t request[REQUEST_BYTES_MAX], space[REPLY_FRAMING_BYTES_MAX];
    struct grpc_call call = {.path = "/etcdserverpb.KV/Range",
                             .request = {{request, encode_key(request, key) - request}},
                             .reply = space,
                             .reply_bytes_max = sizeof space};
    if (!grpc_call(connection, &call))
        return false;
    const struct message reply = {space + GRPC_PREFIX_BYTES, space + call.reply_bytes};
    return decode_value(find_field(reply, RANGE_REPLY_PAIR), balance);
}

/* The first transaction only reads both keys. */
static bool run_transfer(void *connection, const struct transfer *transfer, struct update *update)
{
    uint8_t request[6 * REQUEST_BYTES_MAX], space[4096];
    uint8_t *end = request + GRPC_PREFIX_BYTES;
    for (int i = 0; i < 2; i++)
        end = encode_range_op(end, TXN_SUCCESS, transfer->keys[i]);
    for (;; update->try_count++) {
        struct grpc_call call = {.path = "/etcdserverpb.KV/Txn",
                                 .request = {{request, end - request}},
                                 .reply = space,
                                 .reply_bytes_max = sizeof space};
        if (!grpc_call(connection, &call)) {
            update->is_unknown = update->try_count > 0;
            return false;
        }
        struct message reply = {space + GRPC_PREFIX_BYTES, space + call.reply_bytes};
        if (update->try_count > 0 && find_number(reply, TXN_REPLY_SUCCEEDED))
            return true;
        end = request + GRPC_PREFIX_BYTES;
        for (int i = 0; i < 2; i++) {
            const struct message op = find_field(reply, TXN_REPLY_OP);
            const struct message pair = find_field(find_field(op, OP_RANGE), RANGE_REPLY_PAIR);
            uint64_t balance;
            if (!decode_value(pair, &balance))
                errx(1, "%s is no account", transfer->keys[i]);
            end = encode_txn(end, transfer->keys[i], find_number(pair, PAIR_REVISION), balance + transfer->amounts[i]);
            reply.at = op.end;
        }
    }
}

const struct backend backend = {.open = open_connection,
                                .close = grpc_close,
                                .put = put,
                                .get = get,
                                .update = increment,
                                .transfer = run_transfer,
                                .get_balance = get_balance,
                                .begin = begin,
                                .poll = end_one};
