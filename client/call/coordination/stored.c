#include "client/call/coordination/stored.h"

#include "client/call/coordination/partition_keys.h"
#include "core/base/minmax.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { MAGIC_BYTES = 8, BACKLOG_HEADER_BYTES = 24, LEASE_MS_DEFAULT = 10000 };
static const char lock_magic[] = "areglck\1";
static const char fenced_magic[] = "aregfnc\1";
static const char queue_magic[] = "aregque\1";
static const char long_queue_magic[] = "aregque\2";
static const char root_magic[] = "aregque\3";
static const char reply_magic[] = "aregrpl\1";
static const uint8_t zeros[256];

static struct bytes_reader reader_after(struct slice value, const char *magic)
{
    struct bytes_reader reader = bytes_reader_on(value.at, value.bytes);
    if (!slice_equal(bytes_get_slice(&reader, MAGIC_BYTES), slice_borrow(magic, MAGIC_BYTES)))
        reader.failed = true;
    return reader;
}

/* ---------------------------------------------------------------- leases */

struct lease lease_begin(uint64_t token, uint64_t now_ms, uint32_t lease_ms)
{
    return (struct lease){token, now_ms, lease_ms ? lease_ms : LEASE_MS_DEFAULT};
}

bool lease_is_running(const struct lease *lease, uint64_t now_ms)
{
    /* A lease that begins far in the future has ended too. Otherwise one wrong clock could block a lock for years. */
    const uint64_t distance_ms = now_ms > lease->begin_ms ? now_ms - lease->begin_ms : lease->begin_ms - now_ms;
    return lease->lease_ms == AREG_FOREVER || distance_ms < lease->lease_ms;
}

uint32_t lease_running_ms(const struct lease *lease, uint64_t now_ms)
{
    if (!lease_is_running(lease, now_ms))
        return 0;
    return lease->lease_ms == AREG_FOREVER
               ? AREG_FOREVER
               : (uint32_t)u64_min(lease->begin_ms + lease->lease_ms - now_ms, AREG_FOREVER - 1);
}

bool lease_is_held_by(const struct lease *lease, uint64_t token)
{
    return lease->lease_ms > 0 && lease->token == token;
}

static void put_lease(struct bytes_writer *writer, const struct lease *lease)
{
    bytes_put_u64(writer, lease->token);
    bytes_put_u64(writer, lease->begin_ms);
    bytes_put_u32(writer, lease->lease_ms);
}

static void get_lease(struct bytes_reader *reader, struct lease *lease)
{
    lease->token = bytes_get_u64(reader);
    lease->begin_ms = bytes_get_u64(reader);
    lease->lease_ms = bytes_get_u32(reader);
}

/* ---------------------------------------------------------------- counters */

size_t stored_counter_print(int64_t sum, char text[COUNTER_TEXT_BYTES])
{
    return (size_t)snprintf(text, COUNTER_TEXT_BYTES, "%" PRId64, sum);
}

/* Only text that prints back the same is a counter: "007" is the application's own data. */
bool stored_counter_decode(struct slice value, int64_t *sum)
{
    char text[COUNTER_TEXT_BYTES] = "";
    if (value.bytes == 0 || value.bytes >= sizeof text)
        return false;
    memcpy(text, value.at, value.bytes);
    *sum = strtoimax(text, NULL, 10);
    return slice_equal(value, slice_borrow(text, stored_counter_print(*sum, text)));
}

/* ---------------------------------------------------------------- locks and fenced registers */

void stored_lock_put(struct bytes_writer *writer, const struct lease *lease)
{
    bytes_put_raw(writer, lock_magic, MAGIC_BYTES);
    put_lease(writer, lease);
}

bool stored_lock_decode(struct slice value, struct lease *lease)
{
    struct bytes_reader reader = reader_after(value, lock_magic);
    get_lease(&reader, lease);
    return bytes_reader_is_done(&reader) && lease->token < INT64_MAX;
}

void stored_fenced_put(struct bytes_writer *writer, const struct fenced *fenced)
{
    bytes_put_raw(writer, fenced_magic, MAGIC_BYTES);
    bytes_put_u64(writer, fenced->token);
    bytes_put_u8(writer, fenced->has_value);
    bytes_put_raw(writer, fenced->value.at, fenced->value.bytes);
}

bool stored_fenced_decode(struct slice value, struct fenced *fenced)
{
    struct bytes_reader reader = reader_after(value, fenced_magic);
    fenced->token = bytes_get_u64(&reader);
    const uint8_t has_value = bytes_get_u8(&reader);
    fenced->has_value = has_value;
    fenced->value = (struct slice){reader.at, reader.left_bytes, value.owner};
    return !reader.failed && (has_value == 1 || (has_value == 0 && reader.left_bytes == 0));
}

/* ---------------------------------------------------------------- queues */

void stored_job_put(struct bytes_writer *writer, const struct stored_job *job)
{
    bytes_put_u64(writer, job->id);
    put_lease(writer, &job->lease);
    bytes_put_u32(writer, job->attempt);
    bytes_put_u32(writer, (uint32_t)job->value.bytes);
    bytes_put_raw(writer, job->value.at, job->value.bytes);
}

enum areg_job_state stored_job_state(const struct stored_job *job, uint64_t now_ms)
{
    if (!lease_is_running(&job->lease, now_ms))
        return AREG_JOB_WAITING;
    if (job->lease.token != JOB_TOKEN_NOBODY)
        return AREG_JOB_TAKEN;
    return job->lease.lease_ms == AREG_FOREVER ? AREG_JOB_DEAD : AREG_JOB_DELAYED;
}

bool stored_job_get(struct bytes_reader *reader, struct stored_job *job)
{
    if (reader->left_bytes == 0)
        return false;
    job->id = bytes_get_u64(reader);
    get_lease(reader, &job->lease);
    job->attempt = bytes_get_u32(reader);
    job->value = bytes_get_slice(reader, bytes_get_u32(reader));
    return !reader->failed;
}

bool stored_queue_is_long(struct slice value)
{
    return !reader_after(value, long_queue_magic).failed;
}

size_t stored_queue_header_bytes(const struct stored_queue *queue)
{
    const struct stored_backlog *backlog = &queue->backlog;
    return QUEUE_HEADER_BYTES +
           (queue->is_long ? BACKLOG_HEADER_BYTES + backlog->head.bytes + backlog->padding_bytes : 0);
}

static void put_backlog(struct bytes_writer *writer, const struct stored_backlog *backlog)
{
    bytes_put_u64(writer, backlog->count);
    bytes_put_u32(writer, backlog->unswept_bytes);
    bytes_put_u32(writer, backlog->room_bytes);
    bytes_put_u32(writer, backlog->padding_bytes);
    bytes_put_u32(writer, (uint32_t)backlog->head.bytes);
    for (size_t at = 0; at < backlog->padding_bytes; at += sizeof zeros)
        bytes_put_raw(writer, zeros, u64_min(backlog->padding_bytes - at, sizeof zeros));
    bytes_put_raw(writer, backlog->head.at, backlog->head.bytes);
}

static void get_backlog(struct bytes_reader *reader, struct stored_backlog *backlog)
{
    backlog->count = bytes_get_u64(reader);
    backlog->unswept_bytes = bytes_get_u32(reader);
    backlog->room_bytes = bytes_get_u32(reader);
    backlog->padding_bytes = bytes_get_u32(reader);
    const uint32_t head_bytes = bytes_get_u32(reader);
    for (size_t at = 0; at < backlog->padding_bytes && !reader->failed; at += sizeof zeros) {
        const struct slice padding = bytes_get_slice(reader, u64_min(backlog->padding_bytes - at, sizeof zeros));
        reader->failed |= !slice_equal(padding, slice_borrow(zeros, padding.bytes));
    }
    backlog->head = bytes_get_slice(reader, head_bytes);
    reader->failed |= backlog->room_bytes > JOB_HEADER_BYTES + AREG_JOB_BYTES_MAX ||
                      backlog->padding_bytes > backlog->room_bytes ||
                      (head_bytes == 0 && (backlog->count > 0 || backlog->unswept_bytes > 0));
}

void stored_queue_put(struct bytes_writer *writer, const struct stored_queue *queue)
{
    bytes_put_raw(writer, queue->is_long ? long_queue_magic : queue_magic, MAGIC_BYTES);
    bytes_put_u64(writer, queue->last_token);
    if (queue->is_long)
        put_backlog(writer, &queue->backlog);
    bytes_put_raw(writer, queue->jobs.at, queue->jobs.bytes);
}

bool stored_queue_decode(struct slice value, struct stored_queue *queue)
{
    *queue = (struct stored_queue){.is_long = stored_queue_is_long(value)};
    struct bytes_reader reader = reader_after(value, queue->is_long ? long_queue_magic : queue_magic);
    queue->last_token = bytes_get_u64(&reader);
    if (queue->is_long)
        get_backlog(&reader, &queue->backlog);
    queue->backlog.head.owner = value.owner;
    queue->jobs = slice_borrow(reader.at, reader.left_bytes);
    struct stored_job job;
    while (stored_job_get(&reader, &job))
        continue;
    return bytes_reader_is_done(&reader) && queue->last_token < INT64_MAX;
}

struct slice stored_root_encode(struct stored_root root)
{
    uint8_t value[MAGIC_BYTES + 2];
    struct bytes_writer writer = bytes_writer_on(value, sizeof value);
    bytes_put_raw(&writer, root_magic, MAGIC_BYTES);
    bytes_put_u8(&writer, (uint8_t)root.partition_count);
    bytes_put_u8(&writer, root.is_deleting);
    return slice_copy(slice_borrow(value, sizeof value));
}

bool stored_root_decode(struct slice value, struct stored_root *root)
{
    struct bytes_reader reader = reader_after(value, root_magic);
    root->partition_count = bytes_get_u8(&reader);
    const uint8_t is_deleting = bytes_get_u8(&reader);
    root->is_deleting = is_deleting;
    return bytes_reader_is_done(&reader) && partition_count_is_valid(root->partition_count) && is_deleting <= 1;
}

/* ---------------------------------------------------------------- replies */

struct slice stored_reply_encode(struct slice reply)
{
    const size_t value_bytes = MAGIC_BYTES + reply.bytes;
    struct buffer *buffer = buffer_create(value_bytes);
    if (!buffer)
        return (struct slice){0};
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), value_bytes);
    bytes_put_raw(&writer, reply_magic, MAGIC_BYTES);
    bytes_put_raw(&writer, reply.at, reply.bytes);
    return slice_of(buffer, 0, value_bytes);
}

bool stored_reply_decode(struct slice value, struct slice *reply)
{
    *reply = (struct slice){0};
    if (reader_after(value, reply_magic).failed)
        return false;
    *reply = value;
    reply->at += MAGIC_BYTES;
    reply->bytes -= MAGIC_BYTES;
    return true;
}
