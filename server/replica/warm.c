/* Reads the pages of the index that a request will need. Its errors are left to the request itself. */
#include "server/replica/replica.h"
#include "server/replica/watch_report.h"

bool replica_reads_registers(const struct request *request)
{
    if (request->kind == MESSAGE_WATCH)
        return watch_continues_listing(request);
    return request->kind == MESSAGE_GET_TAG || request->kind == MESSAGE_GET_DATA || request->kind == MESSAGE_LIST_KEYS;
}

static bool count_down(struct slice key, const struct stored_register *found, void *left_count)
{
    (void)key;
    (void)found;
    return --*(uint32_t *)left_count > 0;
}

static void warm_slot(struct store_txn *txn, uint32_t slot, const struct request *request)
{
    if (request->kind != MESSAGE_LIST_KEYS) {
        struct stored_register found;
        (void)!store_register_get(txn, slot, request->key, &found);
        return;
    }
    const struct list_keys *asked = &request->list_keys;
    uint32_t left_count = asked->parts != 0 || asked->key_count_max == 0 || asked->key_count_max > KEY_PAGE_COUNT_MAX
                              ? KEY_PAGE_SCAN_COUNT_MAX
                              : asked->key_count_max + 1;
    (void)!store_register_scan(txn, slot, asked->prefix, asked->after, count_down, &left_count);
}

void replica_warm(struct replica *replica, struct store *store, const struct request *request)
{
    struct store_txn *txn;
    uint32_t slot;
    if (store_begin(store, STORE_READ, &txn) != AREG_OK)
        return;
    if (request->kind == MESSAGE_WATCH)
        watch_warm(replica, txn, request);
    else if (store_config_find(txn, request->config, &slot) == AREG_OK)
        warm_slot(txn, slot, request);
    store_abort(txn);
}
