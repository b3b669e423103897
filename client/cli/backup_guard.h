/*
 * Decides whether an export may enter the folder of `areg backup`: it must be of the folder's cluster, and have most of
 * the data of each pool. This code is pure.
 */
#ifndef CLIENT_CLI_BACKUP_GUARD_H
#define CLIENT_CLI_BACKUP_GUARD_H

#include "core/limits.h"
#include "core/text/why.h"

#include <areg.h>

enum { GUARD_SAMPLE_COUNT = 1024 };

struct sampled_key {
    uint64_t hash; /* 0: none */
    struct areg_tag tag;
};

/** What areg_import_check() has found in a file. */
struct checked_export {
    struct areg_backup_report report;
    struct sampled_key samples[GUARD_SAMPLE_COUNT];
    uint64_t same_key_count;   /* of the samples of the guard's `last`, those that this file has with a later tag, */
    uint64_t same_tag_count;   /* and with the same tag */
    bool is_in_complete_chain; /* so it has a record even for the keys of a missing shard */
};

/** The largest size of each pool so far. Compared only with the night before, a pool could dwindle to nothing. */
struct pool_peaks {
    size_t count;
    struct areg_export_pool pools[POOL_COUNT_MAX];
};

/** Zeroed for an empty folder. */
struct guard {
    struct checked_export last; /* the newest intact file; if there is none, a damaged one */
    struct pool_peaks peaks;
    const char *const *exempt_pools; /* these may shrink or vanish */
    size_t exempt_count;
};

enum guard_verdict {
    GUARD_ACCEPT,
    GUARD_SUCCESSOR, /* accepted: a new cluster from the same cluster file, restored from the last file */
    GUARD_HALF_RESTORED,
    GUARD_FOREIGN,
    GUARD_LOSS,
};

static inline bool guard_is_refusal(enum guard_verdict verdict)
{
    return verdict != GUARD_ACCEPT && verdict != GUARD_SUCCESSOR;
}

/** Add a key to the zeroed `checked`. */
void guard_note_key(const struct guard *guard, struct checked_export *checked, const struct areg_export_entry *entry);
void peaks_raise(struct pool_peaks *peaks, const struct areg_backup_report *report);

/** The refusals that show in the report of a running export. `why` gets the reason for a refusal, as a clause. */
enum guard_verdict guard_judge_early(const struct guard *guard, const struct areg_backup_report *next,
                                     char why[WHY_TEXT_BYTES]);
enum guard_verdict guard_judge(const struct guard *guard, const struct checked_export *next, char why[WHY_TEXT_BYTES]);
/** Update the peaks for an export that has entered the folder. If the admin has overruled a refusal, they begin anew.
 */
void guard_admit(struct guard *guard, const struct areg_backup_report *next, enum guard_verdict verdict);

#endif
