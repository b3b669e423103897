#include "client/cli/backup_chains.h"

static enum chain_file_state state_of(const struct chains *chains, size_t position)
{
    if (chains->files[position].state == CHAIN_FILE_UNCHECKED)
        chains->check(position, chains->arg);
    return chains->files[position].state;
}

struct chain_plan chains_plan(const struct chains *chains, uint64_t complete_count_max)
{
    const struct chain_file *files = chains->files;
    size_t begin = chains->count;
    while (begin > 0 && !files[--begin].is_full)
        continue;
    if (chains->count == 0 || chains->count - begin >= BACKUP_CHAIN_COUNT_MAX)
        return (struct chain_plan){.step = CHAIN_BEGIN, .broken = SIZE_MAX};
    uint64_t complete_count = 0;
    bool lacks_sizes = false;
    for (size_t i = begin; i < chains->count; i++) {
        if (state_of(chains, i) == CHAIN_FILE_DAMAGED || files[i].since_id != (i > begin ? files[i - 1].id : 0))
            return (struct chain_plan){.step = CHAIN_BEGIN, .broken = i};
        complete_count += files[i].state == CHAIN_FILE_COMPLETE;
        lacks_sizes |= files[i].lacks_sizes;
    }
    const bool has_complete_start = files[begin].state == CHAIN_FILE_COMPLETE;
    const bool is_due = complete_count >= complete_count_max || !has_complete_start || lacks_sizes;
    return (struct chain_plan){is_due ? CHAIN_RENEW : CHAIN_CONTINUE, SIZE_MAX, has_complete_start};
}

size_t chains_count_obsolete(const struct chains *chains, uint64_t keep_count)
{
    uint64_t chain_count = 0;
    for (size_t i = 0; i < chains->count; i++)
        chain_count += i == 0 || chains->files[i].is_full;
    if (chain_count <= keep_count || state_of(chains, chains->count - 1) != CHAIN_FILE_COMPLETE)
        return 0;
    for (size_t i = chains->count - 1; i > 0; i--)
        if (chains->files[i].is_full && state_of(chains, i) == CHAIN_FILE_COMPLETE && --keep_count == 0)
            return i;
    return 0;
}
