/*
 * Encodes and validates the commits of the write-ahead log (docs/internals/store.md, "The log"). Pure.
 *
 * A commit is a head, its changes, and zeroes up to the end of a block. A change is its table, the sizes of key and
 * value, the key and the value. Its *frame* is all that up to the seal with which the value begins. The frames have a
 * checksum of their own, so damage behind a seal costs only that record. A record of TABLE_HOST is there twice, because
 * its loss would cost all registers of the host.
 */
#ifndef SERVER_STORE_WAL_FORMAT_H
#define SERVER_STORE_WAL_FORMAT_H

#include "core/base/bytes.h"
#include "server/store/memtable.h"

enum {
    /* No write touches a sector of an earlier commit, which a power cut could destroy. */
    WAL_BLOCK_BYTES = 4096,
    /* An empty commit opens a generation. It may be all that an idle host has, so a second block repeats it. */
    WAL_OPENING_BYTES = 2 * WAL_BLOCK_BYTES,
    WAL_HEAD_BYTES = 4 * 4 + 4 * 8,
    WAL_BODY_BYTES_MAX = 1 << 30,
};

struct wal_head {
    uint64_t salt;       /* random, the same for the life of the store: no stored value can pass for a head */
    uint64_t generation; /* of the file's content */
    uint64_t number;     /* one above that of the commit before, also in a new generation */
    uint64_t file_bytes; /* the file's durable size */
    uint32_t body_bytes;
    uint32_t body_checksum;
    uint32_t frames_checksum;
};

/** The whole blocks that a commit takes. */
uint64_t wal_commit_bytes(uint64_t body_bytes);

size_t wal_change_bytes(const struct change *change);
/** `to` has wal_change_bytes(). */
void wal_change_encode(const struct change *change, uint8_t *to);
/** The next change of a body, borrowed from it. False at the end, or with `body->failed` if it is malformed. */
bool wal_change_decode(struct bytes_reader *body, struct change *change) MUST_USE;

/** Write the head and the zeroes around the body, which is in its place in `commit`. This computes the checksums. */
void wal_commit_seal(struct wal_head head, uint8_t *commit);
/** False if a block does not begin with an intact head. */
bool wal_head_decode(const uint8_t block[WAL_HEAD_BYTES], struct wal_head *head) MUST_USE;

enum wal_body {
    WAL_BODY_INTACT,
    WAL_BODY_BAD_VALUES, /* the changes can be decoded, and damaged values fail their seals */
    WAL_BODY_BAD_FRAMES,
};
enum wal_body wal_body_check(const struct wal_head *head, const uint8_t *body);

#endif
