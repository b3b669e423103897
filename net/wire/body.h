/*
 * The fields of a message as a list of rows. One list drives both writing and reading, so the two cannot disagree.
 *
 * A list may end with optional fields. Their default is zero, and they are left out from the end while they have it. A
 * reader leaves missing ones at zero, and skips those that its release does not know. So a new field goes to the end.
 */
#ifndef NET_WIRE_BODY_H
#define NET_WIRE_BODY_H

#include "core/message.h"
#include "net/wire/field.h"

enum body_type {
    BODY_END = 0,
    BODY_BOOL,
    BODY_U8,
    BODY_U32, /* also enums */
    BODY_U64,
    BODY_TAG,
    BODY_BALLOT, /* [round, proposer] */
    BODY_ENTRY,
    BODY_HOST_ID,
    BODY_DIGEST,
    BODY_BIN,
    BODY_BIN_OR_NIL,
    BODY_CUSTOM,
};

/** When a field travels. All fields before one that travels do so, too. */
enum body_use {
    BODY_REQUIRED = 0,
    BODY_OPTIONAL, /* if it is set */
    BODY_JOINED,   /* if it is set, or the field before it travels */
    BODY_DETAIL,   /* only if the field before it travels */
};

/** One field that is no plain copy of a member. Each function gets the whole request or reply. */
struct body_codec {
    bool (*is_set)(const void *message); /* only for BODY_OPTIONAL and BODY_JOINED */
    void (*put)(struct bytes_writer *writer, const void *message);
    void (*get)(struct field_reader *reader, void *message);
};

struct body_field {
    enum body_type type;
    enum body_use use;
    size_t offset;                        /* in the request or the reply */
    const char *why;                      /* the error if the field is malformed; entries and host ids have their own */
    uint64_t max;                         /* of a number, or the bytes of a slice; 0: any number of its type */
    size_t flag_offset;                   /* of a bool without which the list ends here, since zero is a value; or 0 */
    bool (*applies)(const void *message); /* by earlier fields; otherwise the message has no place for it. Or NULL */
    const struct body_codec *codec;       /* of BODY_CUSTOM */
};

// clang-format off
/** What a row has for a member of `message`, a struct type. The member's type decides how it is written. */
#define BODY_MEMBER(message, member)                                                                                   \
    .type = _Generic(((message *)0)->member, bool: BODY_BOOL, uint8_t: BODY_U8, uint32_t: BODY_U32,                    \
                     uint64_t: BODY_U64, struct tag: BODY_TAG, struct ballot: BODY_BALLOT, struct entry: BODY_ENTRY,   \
                     struct host_id: BODY_HOST_ID, uint8_t *: BODY_DIGEST, struct slice: BODY_BIN),                    \
    .offset = offsetof(message, member)
// clang-format on

/** The same for a slice that travels as nil while it is empty, and for a field with a codec. */
#define BODY_MEMBER_OR_NIL(message, member) .type = BODY_BIN_OR_NIL, .offset = offsetof(message, member)
#define BODY_CODEC(name) .type = BODY_CUSTOM, .codec = &(name)

/** A list of rows, with its end. All functions take NULL for an empty list. */
#define BODY(...) ((const struct body_field[]){__VA_ARGS__, {0}})

/** How many fields of this message travel. */
uint32_t body_field_count(const struct body_field *fields, const void *message);
/** `count` is the result of body_field_count(). */
void body_put(struct bytes_writer *writer, const struct body_field *fields, uint32_t count, const void *message);
/** Errors are kept in the reader. The members of missing fields stay as they are. */
void body_get(struct field_reader *reader, const struct body_field *fields, void *message);

static inline bool ballot_is_none(struct ballot ballot)
{
    return ballot.round == 0 && ballot.proposer == 0;
}

static inline void ballot_put(struct bytes_writer *writer, struct ballot ballot)
{
    field_put_tag(writer, (struct tag){.z = ballot.round, .w = ballot.proposer});
}

static inline struct ballot ballot_get(struct field_reader *reader, const char *why)
{
    const struct tag pair = field_get_tag(reader, why);
    return (struct ballot){.round = pair.z, .proposer = pair.w};
}

#endif
