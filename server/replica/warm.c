/* Reads the pages of the index that a request will need. Its errors are left to the request itself. */
#include "server/replica/engine.h"
#include "server/replica/watch_report.h"

bool replica_reads_registers(const struct request *request)
{
    struct watch_cursor cursor;
    if (request->kind == MESSAGE_WATCH)
        return watch_continues_listing(request, &cursor);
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

/* The shard's largest slot up to this one; 0: none. The writer frees no membership while a reader has entered. */
static uint32_t slot_up_to(const struct replica *replica, uint32_t shard, uint32_t slot_max)
{
    memberships_enter(&replica->memberships);
    const struct membership *found = memberships_of_shard(&replica->memberships, shard);
    while (found && found->slot > slot_max)
        found = memberships_older(found);
    const uint32_t slot = found ? found->slot : 0;
    memberships_leave(&replica->memberships);
    return slot;
}

/* The keys of the next page, in the order of watch_report.c. */
static void warm_watch(const struct replica *replica, struct store_txn *txn, const struct request *request)
{
    const struct watch_request *watch = &request->watch;
    struct watch_cursor cursor;
    uint32_t left_count = WATCH_STEP_COUNT_MAX;
    if (!watch_continues_listing(request, &cursor))
        return;
    while (left_count > 0 && cursor.shard - request->shard < watch->shard_count) {
        const uint32_t slot = slot_up_to(replica, cursor.shard, cursor.slot);
        struct stored_register found;
        left_count--;
        if (slot != 0 && watch->is_exact)
            (void)!store_register_get(txn, slot, watch->prefix, &found);
        else if (slot != 0 && left_count > 0)
            (void)!store_register_scan(txn, slot, watch->prefix, cursor.after, count_down, &left_count);
        if (cursor.is_single)
            return;
        cursor = (struct watch_cursor){.shard = cursor.shard + (slot == 0), .slot = slot - 1};
    }
}

void replica_warm(const struct replica *replica, struct store *store, const struct request *request)
{
    struct store_txn *txn;
    uint32_t slot;
    if (store_begin(store, STORE_READ, &txn) != AREG_OK)
        return;
    if (request->kind == MESSAGE_WATCH)
        warm_watch(replica, txn, request);
    else if (store_config_find(txn, request->config, &slot) == AREG_OK)
        warm_slot(txn, slot, request);
    store_abort(txn);
}
