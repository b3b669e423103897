/*
 * What hosts know of objects (docs/internals/objects.md): the summary, which is an attribute of a version, and the
 * directories of a listing.
 */
#ifndef CORE_REGISTER_SUMMARY_H
#define CORE_REGISTER_SUMMARY_H

#include "core/base/buffer.h"
#include "core/limits.h"

#include <areg.h>

/* The first byte of a key in an object pool. The object's name follows. */
enum { OBJECT_KEY_NAME = 'n', OBJECT_KEY_PIECE = 'p', OBJECT_KEY_UPLOAD = 'u' };

enum {
    SUMMARY_LABEL_BYTES_MAX = AREG_LABEL_BYTES_MAX + AREG_ENCRYPTION_BYTES,
    SUMMARY_BYTES_MAX = 44 + SUMMARY_LABEL_BYTES_MAX,
};

struct summary {
    bool is_visible; /* the next five fields are zero otherwise */
    bool has_pieces;
    struct areg_id id;
    uint64_t bytes;
    uint64_t time_ms;
    struct slice label;     /* as stored; borrowed */
    bool has_items;         /* the name lists uploads or garbage; its TTL is then the collector's timer */
    uint16_t open_count;    /* of uploads */
    uint64_t garbage_bytes; /* of replaced objects and aborted uploads, as far as known */
};

/** Returns the number of bytes, which is even. */
size_t summary_encode(const struct summary *summary, uint8_t encoded[SUMMARY_BYTES_MAX]);
/** All zero if it is empty or malformed. */
struct summary summary_decode(struct slice encoded);

/** The start of the key up to and including the first delimiter in the name after the prefix; empty: there is none. */
struct slice directory_of(struct slice key, size_t prefix_bytes, struct slice delimiter);
/** The key after which a listing leaves a directory. Empty: the directory is so long that its keys are not adjacent. */
struct slice directory_end(struct slice directory, uint8_t room[KEY_SORT_RAW_BYTES_MAX]);

#endif
