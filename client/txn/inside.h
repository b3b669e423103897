/* What the files of this folder share. */
#ifndef CLIENT_TXN_INSIDE_H
#define CLIENT_TXN_INSIDE_H

#include "client/txn/intent.h"

/** Find a key, or add it. Errors as of txn_write(). */
enum areg_error txn_use(struct txn *txn, struct slice name, struct txn_key **key, const char **detail) MUST_USE;
/** Whether a key in this state meets an expectation of txn_expect(). */
static inline bool txn_meets(struct tag expected_tag, bool exists, struct tag tag)
{
    return tag_is_zero(expected_tag) ? !exists : tag_equal(tag, expected_tag);
}
/** AREG_ETOOBIG if the known values of the written keys, and `more_bytes`, exceed the limit. */
enum areg_error txn_check_size(const struct txn *txn, int64_t more_bytes, const char **detail) MUST_USE;

#endif
