/*
 * The stored forms of counters, locks, fenced registers, queues and replies. Numbers are little-endian.
 *
 *   counter   decimal text
 *   lease     token, begin_ms (u64), lease_ms (u32)
 *   lock      "areglck", version 1 (u8), lease
 *   fenced    "aregfnc", version 1 (u8), token (u64), has_value (u8), the value
 *   queue     "aregque", version 1 (u8), the last token or id (u64), jobs
 *   long      "aregque", version 2 (u8), the last token or id, count (u64), unswept_bytes, room_bytes, padding_bytes,
 *             head_bytes (u32), the padding (zeros), the head of a log (client/log/part.h), jobs
 *   root      "aregque", version 3 (u8), the number of partitions, is_deleting (u8)
 *   job       id (u64), lease, attempt, data_bytes (u32), the data
 *   reply     "aregrpl", version 1 (u8), the reply of the transaction that has this request key
 *
 * A delayed job has a lease under JOB_TOKEN_NOBODY, and a dead job has one without end; release 0.1.0 counts both as
 * taken. A job that was moved to the back after its lease has `begin_ms` 0, and keeps its token.
 *
 * A decoder returns false for any other content. Slices in its result point into its input.
 */
#ifndef CLIENT_CALL_COORDINATION_STORED_H
#define CLIENT_CALL_COORDINATION_STORED_H

#include "core/base/bytes.h"

#include <areg.h>

enum { LOCK_BYTES = 28, FENCED_HEADER_BYTES = 17, QUEUE_HEADER_BYTES = 16, JOB_HEADER_BYTES = 36 };
enum { COUNTER_TEXT_BYTES = sizeof "-9223372036854775808" };
#define JOB_TOKEN_NOBODY UINT64_MAX

struct lease {
    uint64_t token;
    uint64_t begin_ms; /* by the holder's wall clock */
    uint32_t lease_ms; /* 0: released */
};

struct fenced {
    uint64_t token;
    bool has_value;
    struct slice value;
};

/** What a long queue has beside its jobs; see backlog.c. */
struct stored_backlog {
    uint64_t count;         /* of its jobs; too high after a loss, until it is empty */
    uint32_t unswept_bytes; /* about; 0 only if all trimmed records are deleted */
    uint32_t room_bytes;    /* the padding that a finish restores */
    uint32_t padding_bytes;
    struct slice head; /* empty: there has been no backlog yet */
};

struct stored_queue {
    uint64_t last_token;
    struct slice jobs;
    bool is_long;
    struct stored_backlog backlog;
};

/** The register of a queue with partitions; see partitions.h. */
struct stored_root {
    uint32_t partition_count;
    bool is_deleting;
};

struct stored_job {
    uint64_t id;
    struct lease lease;
    uint32_t attempt;
    struct slice value;
};

/** `lease_ms` as in struct areg_lease_options. */
struct lease lease_begin(uint64_t token, uint64_t now_ms, uint32_t lease_ms);
/** Whether others must wait. This is the only use of clocks. */
bool lease_is_running(const struct lease *lease, uint64_t now_ms);
/** How much longer they must wait: 0 to AREG_FOREVER. */
uint32_t lease_running_ms(const struct lease *lease, uint64_t now_ms);
/** Whether the token is still valid. It stays so after the lease has ended, until there is a new holder. */
bool lease_is_held_by(const struct lease *lease, uint64_t token);

/** Returns the length of the text. */
size_t stored_counter_print(int64_t sum, char text[COUNTER_TEXT_BYTES]);
bool stored_counter_decode(struct slice value, int64_t *sum);
void stored_lock_put(struct bytes_writer *writer, const struct lease *lease);
bool stored_lock_decode(struct slice value, struct lease *lease);
void stored_fenced_put(struct bytes_writer *writer, const struct fenced *fenced);
bool stored_fenced_decode(struct slice value, struct fenced *fenced);
/** Whether the value begins like a long queue. */
bool stored_queue_is_long(struct slice value);
/** The size without the jobs. */
size_t stored_queue_header_bytes(const struct stored_queue *queue);
/** More jobs may be put after it. */
void stored_queue_put(struct bytes_writer *writer, const struct stored_queue *queue);
bool stored_queue_decode(struct slice value, struct stored_queue *queue);
/** A counted slice. No owner: no memory. */
struct slice stored_root_encode(struct stored_root root);
bool stored_root_decode(struct slice value, struct stored_root *root);
void stored_job_put(struct bytes_writer *writer, const struct stored_job *job);
enum areg_job_state stored_job_state(const struct stored_job *job, uint64_t now_ms);
/** False after the last job. */
bool stored_job_get(struct bytes_reader *reader, struct stored_job *job);
/** A counted slice. No owner: no memory. */
struct slice stored_reply_encode(struct slice reply);
/** `*reply` gets the owner of `value`, but no reference. It is empty after a failure. */
bool stored_reply_decode(struct slice value, struct slice *reply);

#endif
