/* The keys of an open transaction. */
#include "client/txn/inside.h"

#include "core/register/attributes.h"
#include "core/register/key.h"

#include <stdlib.h>

struct txn *txn_create(void)
{
    struct txn *txn = calloc(1, sizeof *txn);
    if (txn)
        txn->timer_ms = TXN_TIMER_MS_MIN;
    return txn;
}

void txn_reset(struct txn *txn)
{
    for (unsigned i = 0; i < txn->key_count; i++) {
        slice_unref(&txn->keys[i].name);
        slice_unref(&txn->keys[i].old.bytes);
        slice_unref(&txn->keys[i].next.bytes);
    }
    txn->key_count = 0;
    txn->request = NULL;
    txn->has_conflict = txn->has_met_hold = txn->is_spent = false;
}

void txn_destroy(struct txn *txn)
{
    if (txn)
        txn_reset(txn);
    free(txn);
}

static enum areg_error refuse(enum areg_error error, const char *text, const char **detail)
{
    *detail = text;
    return error;
}

const struct txn_key *txn_find(const struct txn *txn, struct slice key)
{
    for (unsigned i = 0; i < txn->key_count; i++)
        if (slice_equal(txn->keys[i].name, key))
            return &txn->keys[i];
    return NULL;
}

enum areg_error txn_use(struct txn *txn, struct slice name, struct txn_key **key, const char **detail)
{
    if (txn->is_spent)
        return refuse(AREG_EINVAL, "this transaction has ended; begin a new one", detail);
    if (!key_is_valid(name))
        return refuse(AREG_EINVAL, "a key must have 1 to 1024 bytes", detail);
    const struct txn_key *found = txn_find(txn, name);
    if (found) {
        *key = &txn->keys[found - txn->keys];
        return AREG_OK;
    }
    if (txn->key_count == TXN_KEY_COUNT_MAX)
        return refuse(AREG_ETOOBIG, "a transaction may use at most 128 keys, including its request; split it", detail);
    const struct slice copy = slice_copy(name);
    if (!copy.owner)
        return refuse(AREG_ENOMEM, "out of memory", detail);
    *key = &txn->keys[txn->key_count++];
    **key = (struct txn_key){.name = copy};
    return AREG_OK;
}

void txn_forget(struct txn *txn, struct slice key)
{
    const struct txn_key *found = txn_find(txn, key);
    CHECK(found && found != txn->request);
    struct txn_key *gap = &txn->keys[found - txn->keys];
    slice_unref(&gap->name);
    slice_unref(&gap->old.bytes);
    slice_unref(&gap->next.bytes);
    if (txn->request && txn->request > gap)
        txn->request--;
    for (txn->key_count--; gap < txn->keys + txn->key_count; gap++)
        gap[0] = gap[1];
    txn->is_spent = false;
}

static int64_t written_bytes(const struct txn_key *key)
{
    return key && key->is_written ? (int64_t)(key->old.bytes.bytes + key->next.bytes.bytes) : 0;
}

enum areg_error txn_check_size(const struct txn *txn, int64_t more_bytes, const char **detail)
{
    for (unsigned i = 0; i < txn->key_count; i++)
        more_bytes += written_bytes(&txn->keys[i]);
    if (more_bytes <= TXN_VALUE_BYTES_MAX)
        return AREG_OK;
    return refuse(AREG_ETOOBIG,
                  "the old and new values of a transaction's written keys exceed 4 MiB; put large values under keys of "
                  "their own, and store the names of these keys in the transaction",
                  detail);
}

enum areg_error txn_write(struct txn *txn, struct slice key, struct txn_value value, const char **detail)
{
    if (!value.exists)
        value = (struct txn_value){0};
    if (value.ttl_ms > TTL_MS_MAX)
        return refuse(AREG_EINVAL, "a TTL must be at most 100 years", detail);
    const struct txn_key *known = txn_find(txn, key);
    const size_t new_bytes = value.bytes.bytes > TXN_VALUE_BYTES_MAX ? TXN_VALUE_BYTES_MAX + 1 : value.bytes.bytes;
    const size_t old_bytes = known ? known->old.bytes.bytes : 0;
    enum areg_error error = txn_check_size(txn, (int64_t)(old_bytes + new_bytes) - written_bytes(known), detail);
    if (error)
        return error;
    value.bytes = value.bytes.owner ? slice_ref(value.bytes) : slice_copy(value.bytes);
    if (new_bytes > 0 && !value.bytes.owner)
        return refuse(AREG_ENOMEM, "out of memory", detail);
    struct txn_key *written = NULL;
    error = txn_use(txn, key, &written, detail);
    if (error) {
        slice_unref(&value.bytes);
        return error;
    }
    slice_unref(&written->next.bytes);
    written->next = value;
    written->is_written = true;
    return AREG_OK;
}

enum areg_error txn_write_above(struct txn *txn, struct slice key, struct txn_value value, struct tag tag_floor,
                                const char **detail)
{
    const enum areg_error error = txn_write(txn, key, value, detail);
    if (!error)
        txn->keys[txn_find(txn, key) - txn->keys].tag_floor = tag_floor;
    return error;
}

enum areg_error txn_write_request(struct txn *txn, struct slice key, struct txn_value reply, const char **detail)
{
    const enum areg_error error = txn_write(txn, key, reply, detail);
    if (!error)
        txn->request = txn_find(txn, key);
    return error;
}

enum areg_error txn_expect(struct txn *txn, struct slice key, struct tag tag, const char **detail)
{
    struct txn_key *expected = NULL;
    const enum areg_error error = txn_use(txn, key, &expected, detail);
    if (error)
        return error;
    if (expected->is_read ? !txn_meets(tag, expected->old.exists, expected->tag)
                          : expected->is_expected && !tag_equal(expected->expected_tag, tag))
        return refuse(AREG_ESTALE, "the key does not have the expected tag", detail);
    expected->is_expected = true;
    expected->expected_tag = tag;
    return AREG_OK;
}

const struct txn_value *txn_get(const struct txn *txn, struct slice key, struct tag *tag)
{
    const struct txn_key *found = txn_find(txn, key);
    if (!found || txn->has_conflict || txn->is_spent || !(found->is_written || found->has_old))
        return NULL;
    *tag = found->is_written ? TAG_ZERO : found->tag;
    return found->is_written ? &found->next : &found->old;
}
