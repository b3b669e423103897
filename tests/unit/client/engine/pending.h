/*
 * A configuration with a pending successor.
 */
#ifndef TESTS_PENDING_H
#define TESTS_PENDING_H

#include "tests/unit/fixture/world.h"

extern const struct tag old_tag;
extern const struct tag new_tag;

extern const struct client_op get;
extern const struct client_op stat_op;

enum areg_error put(const char *key, struct slice value);

/** "abc" if the page's keys are "a", "b" and "c". */
const char *listed_keys(void);

/** Genesis on hosts 012, its successor on 345; the hosts in `who` show the successor. */
unsigned open_pending(const char *code, const char *code_after, const char *who);

#endif
