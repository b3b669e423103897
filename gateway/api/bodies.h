/*
 * Reads the JSON bodies of transactions and of batches of records. The results borrow from the document.
 */
#ifndef GATEWAY_API_BODIES_H
#define GATEWAY_API_BODIES_H

#include "gateway/fields.h"

#include <areg.h>

enum { JSON_ITEM_COUNT_MAX = 16384, STEP_READ_COUNT_MAX = 2 * AREG_TXN_KEYS_MAX };

/** In the order in which they run. The first three read their key. */
enum step_kind { STEP_RECHECK, STEP_CONDITION, STEP_READ, STEP_PUT, STEP_DELETE, STEP_PUSH };

struct step {
    enum step_kind kind;
    struct slice key;
    bool has_tag; /* to recheck, or as a condition; false: the key has no value */
    struct areg_tag tag;
    size_t entry_index; /* of a key that is read: set by its reader */
    struct slice value;
    uint64_t ttl_ms;
    struct areg_push_options push;
};

/** One request of a transaction. */
struct plan {
    struct slice request; /* `at` is NULL without one */
    struct slice reply;
    uint64_t keep_ms;
    size_t read_count; /* the steps that read */
    size_t count;
    struct step steps[];
};

/** `kind` is AREG_CALL_TXN_GET or AREG_CALL_TXN_COMMIT. The caller frees the plan. NULL: see `fields`. */
struct plan *plan_read(struct fields *fields, json_t *document, enum areg_call_kind kind);

struct batch {
    size_t count;
    struct areg_record records[AREG_LOG_BATCH_MAX];
    uint64_t tags[AREG_LOG_BATCH_MAX][AREG_LOG_TAGS_MAX];
};

void batch_read(struct fields *fields, json_t *document, struct batch *batch);

#endif
