/* Reads that wait at the host for the end of an intent (docs/internals/protocol.md, "Intents"). */
#include "server/replica/replica.h"

/* In a closed configuration the intent stays for ever. Errors are left to the read itself. */
bool replica_keeps_read(struct store_txn *txn, const struct request *request)
{
    uint32_t slot;
    struct link next;
    struct stored_register held;
    return request->kind == MESSAGE_GET_DATA && request->get_data.awaits_intent &&
           store_config_find(txn, request->config, &slot) == AREG_OK && store_link_get(txn, slot, &next) == AREG_OK &&
           next.status == LINK_NONE && store_register_get(txn, slot, request->key, &held) == AREG_OK &&
           held.entry_count > 0 &&
           lineage_attributes(held.entries[held.entry_count - 1].entry.lineage).intent.timer_ms > 0;
}
