/*
 * One ballot as a field: [round, proposer].
 */
#ifndef NET_WIRE_BALLOT_H
#define NET_WIRE_BALLOT_H

#include "core/message.h"
#include "net/wire/field.h"

/** Whether this is the all-zero ballot, which means "no ballot". */
bool ballot_is_none(struct ballot ballot);

void ballot_put(struct bytes_writer *writer, struct ballot ballot);
/** `why` is the error text if the field is not a ballot. */
struct ballot ballot_get(struct field_reader *reader, const char *why);

#endif
