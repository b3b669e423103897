/* The value of a locked register (docs/internals/transactions.md, "The stored intent"). */
#ifndef CLIENT_TXN_INTENT_H
#define CLIENT_TXN_INTENT_H

#include "client/txn/txn.h"
#include "core/base/bytes.h"

enum intent_state { INTENT_PENDING, INTENT_COMMITTED, INTENT_DOUBTED };

/** Its slices are borrowed. */
struct stored_intent {
    enum intent_state state;
    uint64_t id;
    struct tag lock_version; /* of the pending intent, once it is marked */
    struct slice primary;
    struct slice others; /* in the primary: the other written keys, each as of bytes_put_text() */
    struct txn_value old;
    struct txn_value next;
};

/** A counted slice. No owner: no memory. */
struct slice stored_intent_encode(const struct stored_intent *intent);
/** False: `value` is no valid intent of `key`. The old and the new value get its owner, but no reference. */
bool stored_intent_decode(struct slice key, struct slice value, struct stored_intent *intent);

#endif
