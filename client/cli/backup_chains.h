/*
 * The decisions of `areg backup` about its chains: which one goes on, and which ones are deleted. A *chain* is a full
 * export and the incremental ones with the following numbers. This code is pure.
 */
#ifndef CLIENT_CLI_BACKUP_CHAINS_H
#define CLIENT_CLI_BACKUP_CHAINS_H

#include <stddef.h>
#include <stdint.h>

enum { BACKUP_CHAIN_COUNT_MAX = 1000 }; /* files in a chain */

/** PARTIAL: the file is intact, but lacks shards, registers or an instant. */
enum chain_file_state { CHAIN_FILE_UNCHECKED, CHAIN_FILE_DAMAGED, CHAIN_FILE_PARTIAL, CHAIN_FILE_COMPLETE };

struct chain_file {
    bool is_full; /* by its name */
    enum chain_file_state state;
    uint64_t id;
    uint64_t since_id;
    bool lacks_sizes; /* of its unchanged keys, as in release 0.3.0. The files that follow it lack them, too */
};

struct chains {
    struct chain_file *files; /* the oldest first */
    size_t count;
    /** Set all other fields of an unchecked file. That takes long, so it is called only if they matter. */
    void (*check)(size_t position, void *arg);
    void *arg;
};

enum chain_step {
    CHAIN_CONTINUE,
    CHAIN_RENEW, /* a complete export begins a new chain, but a partial one continues the newest */
    CHAIN_BEGIN,
};

struct chain_plan {
    enum chain_step step;
    size_t broken; /* the position of a file that is damaged, or does not follow the one before it; or SIZE_MAX */
    bool has_complete_start; /* the newest chain can go on, and its full export is complete */
};

/** The place of the next export, if a chain shall have `complete_count_max` complete files. */
struct chain_plan chains_plan(const struct chains *chains, uint64_t complete_count_max);
/** How many of the oldest files may be deleted. `keep_count` chains stay whose full exports are complete. */
size_t chains_count_obsolete(const struct chains *chains, uint64_t keep_count);

#endif
