/*
 * The answering half of the data-access primitives: what a member of a configuration does with a message about one
 * register, inside a store transaction. One table of functions for each DAP.
 */
#ifndef SERVER_DAP_ANSWER_H
#define SERVER_DAP_ANSWER_H

#include "core/message.h"
#include "server/store/store.h"

/** A member's context for one message: its configuration and position, and the store transaction. */
struct seat {
    struct store_txn *txn;
    uint32_t slot;
    const struct config *config;
    unsigned member_index;
    struct tag confirmed;  /* the register's confirmed tag that is not yet stored; zero: none */
    struct tag promised;   /* the register's promise that is not stored, or the bound if that is larger */
    struct tag dead_min;   /* put_data: as in struct put_data */
    bool may_exceed_quota; /* as in struct request */
    bool may_be_old;       /* the directory may be an old copy, and clients may know writes that it lacks */
    bool is_restored;      /* the configuration is from before --accept-data */
    uint64_t shared_place; /* put_data: as in struct stored_entry; 0: look for the fragment in the predecessor */
};

/** What a mutation did, for the counters and for the sweep. */
struct answer_effect {
    bool is_stale;         /* nothing was stored: the tag is already listed or trimmed */
    bool is_refused;       /* nothing was stored: there is no room */
    bool is_missed;        /* sweep: the confirmed tag is newer than all that this member has had */
    struct voters hollow;  /* the positions of the handoffs that have become hollow */
    unsigned trim_count;   /* entries dropped */
    unsigned forced_count; /* of these, at or above `confirmed` */
    struct tag superseded; /* put_data: the confirmed tag, if the new entry is below it (for the sweep); else zero */
};

/**
 * The functions fail only with errors of the store. A damaged fragment is not an error: the reply lists its tag without
 * the fragment.
 */
struct dap_answer {
    /** The largest tag that this member has or had. */
    enum areg_error (*get_tag)(const struct seat *seat, struct slice key, struct tag *newest);
    /** The list, and the fragment that was asked for; `payload` is counted, for the caller to drop. */
    enum areg_error (*get_data)(const struct seat *seat, struct slice key, const struct get_data *asked,
                                struct data_reply *reply, struct slice *payload);
    /** Whether the entry and fragment are valid for the configuration's code. Call it before put_data. */
    bool (*fragment_fits)(const struct seat *seat, const struct entry *entry, struct slice fragment);
    /** Store a fragment, unless its tag is stale. The put is acknowledged unless `is_refused` is set. */
    enum areg_error (*put_data)(const struct seat *seat, struct slice key, const struct entry *entry,
                                struct slice fragment, struct answer_effect *effect);
    /** Store seat->confirmed, and drop the entries below `tag`, whose grace time has expired. */
    enum areg_error (*sweep)(const struct seat *seat, struct slice key, struct tag tag, struct answer_effect *effect);
};

extern const struct dap_answer abd_answer;
extern const struct dap_answer treas_answer;
extern const struct dap_answer ldr_answer;

/** NULL for a code that this build does not know. */
const struct dap_answer *dap_answer_of(struct code code);

#endif
