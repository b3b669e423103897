/*
 * How a host's allow-list takes in another list, and how the difference reads in the log. Pure functions.
 */
#ifndef SERVER_REPLICA_AMENDMENT_H
#define SERVER_REPLICA_AMENDMENT_H

#include "core/cluster/allow.h"

/**
 * allow_merge(), except that keys unknown to `list` are left out if the result would be too large; `*is_partial` is
 * then set. So a full list still takes removals, and the keys that it lacks are refused. AREG_ETOOBIG, AREG_ENOMEM.
 */
enum areg_error amendment_merge(struct allow_list **merged, const struct allow_list *list,
                                const struct allow_list *other, bool *is_partial) MUST_USE;

enum { AMENDMENT_TEXT_BYTES = 1024 };
/**
 * Describe the records of `after` that differ from `before`: "web (write, key 1f03aa52) added, ...". The first few are
 * named, and the others counted. False: nothing differs.
 */
bool amendment_print(const struct allow_list *before, const struct allow_list *after, char text[AMENDMENT_TEXT_BYTES]);

#endif
