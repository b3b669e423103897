#include "server/replica/registration.h"

#include "server/replica/keep.h"

/* Names in the store. */
static const char REFUSED_NAME[] = "refused";
/* Before release 0.3.0, a sole member served without a registration. The directories of that time go on so. */
static const char ALONE_NAME[] = "registers-alone";

static enum areg_error has_name(struct store_txn *txn, const char *name, bool *is_there)
{
    struct slice value;
    const enum areg_error error = store_meta_get(txn, name, &value);
    *is_there = error == AREG_OK;
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

enum areg_error registration_require_alone(struct store_txn *txn)
{
    return store_meta_put(txn, ALONE_NAME, (struct slice){0});
}

enum areg_error registration_refuse(struct store_txn *txn)
{
    return store_meta_put(txn, REFUSED_NAME, (struct slice){0});
}

enum areg_error registration_is_refused(struct store_txn *txn, bool *is_refused)
{
    uint32_t last_slot;
    enum areg_error error = has_name(txn, REFUSED_NAME, is_refused);
    if (error != AREG_OK || !*is_refused)
        return error;
    error = keep_last_slot(txn, &last_slot);
    *is_refused = error != AREG_OK;
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

enum areg_error registration_is_missing(struct store_txn *txn, struct unnamed_seat seat, bool *is_missing)
{
    uint64_t incarnations[MEMBER_COUNT_MAX];
    *is_missing = true;
    enum areg_error error = seat.member_count == 1 ? has_name(txn, ALONE_NAME, is_missing) : AREG_OK;
    if (error != AREG_OK || !*is_missing)
        return error;
    error = store_incarnations_get(txn, seat.slot, incarnations);
    if (error != AREG_OK || incarnations[seat.member_index] == 0)
        return error;
    return registration_is_refused(txn, is_missing);
}
