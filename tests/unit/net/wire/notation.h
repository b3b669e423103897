/*
 * Msgpack as text, to write down messages that our own encoder refuses to make.
 *
 *     [2 #16 -]    an array: the number 2, 16 bytes, nil
 *
 * Numbers may have a sign or be hexadecimal; `t` and `f` are booleans, `-` is nil, `#N` is N bytes (of 0x61), "x" is
 * text (of its letters as they stand), `~` a float, `!` an extension, `{}` a map of one pair. Counts and lengths are
 * written in their longest form, which is as good as the shortest.
 */
#ifndef TESTS_UNIT_NET_WIRE_NOTATION_H
#define TESTS_UNIT_NET_WIRE_NOTATION_H

#include "core/base/bytes.h"
#include "net/wire/field.h"

/** Fails the running test if the notation is malformed. */
void notation_put(struct bytes_writer *writer, const char *notation);

/** Reads one message, for the functions below. */
typedef void notation_read_fn(struct field_reader *reader);
/** Why the message is refused; NULL: it is accepted. */
const char *notation_why(notation_read_fn *read, const char *notation);
void notation_assert_accepted(notation_read_fn *read, const char *const *notations, size_t count);

struct refused_notation {
    const char *notation;
    const char *why;
};
void notation_assert_refused(notation_read_fn *read, const struct refused_notation *refused, size_t count);

#endif
