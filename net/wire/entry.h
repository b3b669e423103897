/*
 * One entry of a register's list as fields: [tag, value digest, value bytes, fragment checksum, flags]. In a decided
 * configuration, its lineage follows, and then the time that is left of its TTL, if that is known.
 */
#ifndef NET_WIRE_ENTRY_H
#define NET_WIRE_ENTRY_H

#include "core/message.h"
#include "net/wire/field.h"

/** Why the entry is invalid, as a static text; NULL: it is valid. */
const char *entry_problem(const struct entry *entry);

void entry_put(struct bytes_writer *writer, const struct entry *entry);
/** Checks only types and widths; entry_problem() checks the rest. */
void entry_get(struct field_reader *reader, struct entry *entry);

#endif
