#include "server/replica/recognition.h"

bool recognition_is_awaited(const struct config_snapshot *configs)
{
    for (const struct config_entry *entry = configs->joined; entry < configs->joined + configs->joined_count; entry++) {
        if (!entry->must_register || entry->next == LINK_FINALIZED)
            continue;
        const struct config_entry *final = config_snapshot_final(configs, entry->shard);
        if (!final || entry->index >= final->index)
            return true;
    }
    return false;
}

static bool names_other_incarnation(const struct config_snapshot *configs, const struct host_id *id,
                                    uint64_t incarnation)
{
    struct config config;
    for (const struct config_entry *entry = configs->final; entry < configs->final + configs->final_count; entry++) {
        config_entry_decode(entry, &config);
        const int own = config_member_index(&config, id);
        if (own >= 0 && config.members[own].incarnation != 0 && config.members[own].incarnation != incarnation)
            return true;
    }
    return false;
}

bool recognition_is_lacking(const struct config_snapshot *configs, const struct host_id *id, uint64_t incarnation)
{
    return recognition_is_awaited(configs) || names_other_incarnation(configs, id, incarnation);
}
