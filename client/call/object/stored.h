/*
 * The keys and values of an object pool (docs/internals/objects.md, "Registers"). Decoded slices are borrowed.
 */
#ifndef CLIENT_CALL_OBJECT_STORED_H
#define CLIENT_CALL_OBJECT_STORED_H

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/register/summary.h"

#include <string.h>

static inline bool object_id_equal(struct areg_id a, struct areg_id b)
{
    return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}

/* ---------------------------------------------------------------- keys */

/** How much of a place a key has. */
enum object_level {
    OBJECT_NAME,    /* n NAME */
    OBJECT_UPLOADS, /* u NAME 0, a prefix */
    OBJECT_UPLOAD,  /* u NAME 0 id */
    OBJECT_PIECES,  /* p NAME 0, a prefix */
    OBJECT_PARTS,   /* p NAME 0 id r, a prefix */
    OBJECT_PART,    /* p NAME 0 id r part attempt */
    OBJECT_PIECE,   /* p NAME 0 id d part attempt index */
};

struct object_place {
    enum object_level level;
    struct slice name;
    struct areg_id id;
    uint32_t part; /* 0 in a stream, like `attempt` */
    uint64_t attempt;
    uint32_t index;
};

struct object_key {
    uint8_t at[AREG_KEY_BYTES_MAX];
};

/** The result points into `room`. */
struct slice object_key(struct object_place place, struct object_key *room);
/** False: it is no key of a name, an upload, a part or a piece. */
bool object_key_parse(struct slice key, struct object_place *place);

/* ---------------------------------------------------------------- manifests */

/** The parts of an object that has pieces: the size of a piece, then rows. */
enum { TABLE_HEAD_BYTES = 4, TABLE_ROW_BYTES = 18 };

static inline size_t table_row_count(struct slice table)
{
    return table.bytes ? (table.bytes - TABLE_HEAD_BYTES) / TABLE_ROW_BYTES : 0;
}

uint32_t table_piece_bytes(struct slice table);
/** Only number, attempt and bytes. */
struct areg_part table_row(struct slice table, size_t index);
/** Counted; no owner without memory. */
struct slice table_encode(uint32_t piece_bytes, const struct areg_part *parts, size_t part_count);

/** One of the pieces of a table. */
struct piece_walk {
    uint32_t count; /* of the pieces so far, with this one */
    size_t row;
    struct areg_part part;
    uint32_t index;
    uint32_t bytes;
};

/** Go on to the next piece, or from a zeroed `walk` to the first. False: there is none. */
bool table_walk(struct slice table, struct piece_walk *walk);

/** What hosts can read. */
struct manifest {
    struct areg_id id;
    uint64_t bytes;
    uint64_t time_ms;
    struct slice label; /* as stored */
    struct slice table; /* empty: the data is in the body */
    struct slice body;  /* as stored */
};

/** What readers trust. The value of an upload is a body, too, whose table has no rows. */
struct object_body {
    struct areg_id seal_id; /* in the keys to which encrypted pieces are bound */
    uint64_t bytes;
    struct slice table;
    struct slice metadata;
    struct slice data;
};

/** Counted; no owner without memory. */
struct slice object_body_encode(const struct object_body *body);
/** False unless it is well-formed, and its sizes agree. */
bool object_body_decode(struct slice encoded, struct object_body *body);

/* ---------------------------------------------------------------- names */

enum { NAME_OPEN_COUNT_MAX = 1000, NAME_ENDED_COUNT_MAX = 1000 };

/** The numbers are stored. */
enum item_state {
    ITEM_OPEN = 0,
    ITEM_REPLACED = 1, /* it has been current */
    ITEM_ABORTED = 2,  /* it never has */
    ITEM_LEFTOVER = 3, /* it may have keys outside the manifest; this says nothing about its commit */
};

struct name_item {
    struct areg_id id;
    enum item_state state;
    bool is_in_parts; /* it may have a key of OBJECT_UPLOAD */
    uint32_t left_ms; /* until it is due */
    uint64_t bytes;
};

/** The value of a name. Zeroed: that of an absent one. Its times run down with the TTL of its version. */
struct object_name {
    uint32_t timer_ms; /* that TTL at its start */
    uint32_t claim_ms; /* a collector is at work for so long */
    bool has_manifest;
    bool has_pieces;
    struct manifest manifest;
    unsigned item_count;
    struct name_item *items; /* the oldest first; with room for two more */
};

/** AREG_ECORRUPT, AREG_EVERSION, AREG_ENOMEM. An empty value is an absent name. Call name_fini() in any case. */
enum areg_error name_decode(struct slice encoded, struct object_name *name) MUST_USE;
void name_fini(struct object_name *name);
/** Sets `timer_ms`. Counted; no owner without memory. */
struct slice name_encode(struct object_name *name);
struct summary name_summary(const struct object_name *name);
void name_age(struct object_name *name, uint32_t elapsed_ms);

/** NULL: the name does not list it. */
struct name_item *name_find(const struct object_name *name, struct areg_id id);
bool name_is_current(const struct object_name *name, struct areg_id id);
/** Add or replace an item, at most twice after name_decode(). With too many ended ones, the oldest is dropped. */
void name_put(struct object_name *name, struct name_item item);
void name_drop(struct object_name *name, struct name_item *item);
/** Whether the key of this place must stay. */
bool name_protects(const struct object_name *name, const struct object_place *place);

#endif
