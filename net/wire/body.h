/*
 * The body of a message as a list of fields. One list drives both writing and reading, so the two cannot disagree.
 */
#ifndef NET_WIRE_BODY_H
#define NET_WIRE_BODY_H

#include "core/message.h"
#include "net/wire/field.h"

enum body_type {
    BODY_END = 0,
    BODY_BOOL,
    BODY_U32, /* also enums */
    BODY_U64,
    BODY_TAG,
    BODY_BALLOT, /* [round, proposer] */
    BODY_ENTRY,
    BODY_HOST_ID,
    BODY_DIGEST,
    BODY_BIN,
    BODY_BIN_OR_NIL,
};

struct body_field {
    enum body_type type;
    uint32_t max;    /* of a BODY_U32, or the bytes of a slice; 0: any 32-bit number */
    size_t offset;   /* in the request or the reply */
    const char *why; /* the error if the field is malformed; entries and host ids have their own */
};

/** A row for a member of `message`, a struct type. The member's type decides how it is written. */
// clang-format off
#define BODY_FIELD(message, member, max, why)                                                                          \
    {_Generic(((message *)0)->member, bool: BODY_BOOL, uint32_t: BODY_U32, uint64_t: BODY_U64, struct tag: BODY_TAG,   \
              struct ballot: BODY_BALLOT, struct entry: BODY_ENTRY, struct host_id: BODY_HOST_ID,                      \
              uint8_t *: BODY_DIGEST, struct slice: BODY_BIN), max, offsetof(message, member), why}
// clang-format on

/** A list of rows, with its end. All functions take NULL for an empty list. */
#define BODY(...) ((const struct body_field[]){__VA_ARGS__, {0}})

uint32_t body_field_count(const struct body_field *fields);
void body_put(struct bytes_writer *writer, const struct body_field *fields, const void *message);
/** Errors are kept in the reader. */
void body_get(struct field_reader *reader, const struct body_field *fields, void *message);

static inline bool ballot_is_none(struct ballot ballot)
{
    return ballot.round == 0 && ballot.proposer == 0;
}

#endif
