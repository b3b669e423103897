/*
 * Decides what a user of the API may do.
 */
#ifndef GATEWAY_API_RIGHTS_H
#define GATEWAY_API_RIGHTS_H

#include "gateway/api/bodies.h"
#include "gateway/api/target.h"
#include "gateway/users/table.h"

/** All that a request touches. */
struct wish {
    const struct target *target;
    const struct plan *plan; /* of a transaction, once its body is read; else NULL */
    const char *users_pool;
};

/** If not, `why` says what the user lacks. */
bool rights_allow(const struct account *account, const struct wish *wish, char why[WHY_TEXT_BYTES]);

#endif
