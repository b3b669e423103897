#include "client/call/kinds.h"

#include "client/call/object/hold.h"
#include "core/register/key.h"
#include "core/register/lineage.h"

#include <string.h>

/* ---------------------------------------------------------------- checks of requests */

#define BAD_KEY_TEXT "a key must have 1..1024 bytes"
#define NO_TTL_TEXT "only a put, a create, an update and an increment take ttl_ms; a lease takes lease_ms"

static const struct call_fault no_fault = {AREG_OK, NULL};

static struct call_fault invalid(const char *detail)
{
    return (struct call_fault){AREG_EINVAL, detail};
}

static struct call_fault too_big(const char *detail)
{
    return (struct call_fault){AREG_ETOOBIG, detail};
}

static bool has_key(const struct areg_call_request *request)
{
    return request->key && key_is_valid(slice_borrow(request->key, request->key_bytes));
}

static bool is_ttl_too_long(const struct areg_call_request *request)
{
    return request->ttl_ms > TTL_MS_MAX || request->ttl_ms == AREG_FOREVER;
}

/* Logs need only this, because they check their names and records themselves. */
static struct call_fault check_options(const struct areg_call_request *request)
{
    if (request->base && !call_has(request->kind, CALL_TAKES_BASE))
        return invalid("this call chooses its own base: options->base must be NULL");
    if (request->delay_ms == AREG_FOREVER)
        return invalid("a job can be delayed by up to 49 days");
    if (request->ttl_ms > 0 && !call_has(request->kind, CALL_TAKES_TTL))
        return invalid(NO_TTL_TEXT);
    if (is_ttl_too_long(request))
        return invalid("a TTL must be between 1 ms and 100 years; to keep a key for ever, write it without a TTL");
    return no_fault;
}

static struct call_fault check_key(const struct areg_call_request *request)
{
    return has_key(request) ? check_options(request) : invalid(BAD_KEY_TEXT);
}

static struct call_fault check_wait_change(const struct areg_call_request *request)
{
    return has_key(request) ? no_fault : invalid(BAD_KEY_TEXT);
}

static struct call_fault check_watch(const struct areg_call_request *request)
{
    if (!(request->flags & AREG_CALL_PREFIX))
        return check_wait_change(request);
    if (request->base)
        return invalid("only a watch of one key can begin after a tag");
    return has_key(request) || request->key_bytes == 0 ? no_fault : invalid("a prefix must have 0..1024 bytes");
}

/* The next page starts at the last key and a zero byte, also after a key of the greatest length. */
static bool is_start(struct slice start)
{
    return start.bytes <= AREG_KEY_BYTES_MAX ||
           (start.at && start.bytes == AREG_KEY_BYTES_MAX + 1 && start.at[AREG_KEY_BYTES_MAX] == 0);
}

static struct call_fault check_listing(const struct areg_call_request *request)
{
    if (!has_key(request) && request->key_bytes > 0)
        return invalid("a prefix must have 0..1024 bytes");
    if (!is_start(slice_borrow(request->data, request->data_bytes)))
        return invalid("the key at which a listing starts must have 0..1024 bytes; a zero byte may follow");
    return check_options(request);
}

static struct call_fault check_fenced_put(const struct areg_call_request *request)
{
    const struct call_fault fault = check_key(request);
    if (fault.error)
        return fault;
    if (request->token == 0)
        return invalid("a fenced write needs the token of a lock or a job");
    if (request->data_bytes > AREG_FENCED_BYTES_MAX)
        return too_big("a fenced value can have at most 16 MiB minus 32 bytes");
    return no_fault;
}

static struct call_fault check_lease(const struct areg_call_request *request)
{
    const struct call_fault fault = check_key(request);
    if (fault.error)
        return fault;
    if (request->lease_ms == AREG_FOREVER)
        return invalid("a lease can last up to 49 days; to keep a key for ever, create it without a TTL");
    if (call_has(request->kind, CALL_TAKES_BASE) && !request->base)
        return invalid("the tag of the lease is missing");
    return no_fault;
}

static struct call_fault check_push(const struct areg_call_request *request)
{
    const struct call_fault fault = check_key(request);
    if (!fault.error && request->data_bytes > AREG_JOB_BYTES_MAX)
        return too_big("a job can have at most 64 KiB; store the data, and push its key");
    if (!fault.error && !request->order_key && request->order_key_bytes > 0)
        return invalid("the order key is missing");
    if (fault.error || request->partition_count == 0)
        return fault;
    if (!partition_count_is_valid(request->partition_count))
        return invalid("a queue can have 2, 4, 8, 16, 32 or 64 partitions");
    if (!partitioned_name_is_valid(slice_borrow(request->key, request->key_bytes)))
        return invalid("the key of a queue with partitions must have 1..943 bytes, none of them zero");
    return no_fault;
}

static struct call_fault check_long_push(const struct areg_call_request *request)
{
    if (!has_key(request) || request->key_bytes > AREG_LOG_NAME_BYTES_MAX ||
        memchr(request->key, 0, request->key_bytes))
        return invalid("the key of a long queue must have 1..960 bytes, none of them zero");
    return check_push(request);
}

static struct call_fault check_append(const struct areg_call_request *request)
{
    if (request->tag != 0 && !request->after)
        return invalid("the option `tag` needs `after`; to tag a record, set its `tags`");
    return check_options(request);
}

static struct call_fault check_txn(const struct areg_call_request *request)
{
    if ((request->txn == NULL) != (request->kind == AREG_CALL_TRANSACT))
        return invalid("a read, a condition and a commit need `txn`; AREG_CALL_TRANSACT begins its own");
    if (request->base && !call_has(request->kind, CALL_TAKES_BASE))
        return invalid("a transaction takes conditions through areg_txn_expect(): `base` must be NULL");
    if (!has_key(request) && (request->key_bytes > 0 || request->kind == AREG_CALL_TXN_EXPECT))
        return invalid(BAD_KEY_TEXT);
    return no_fault;
}

static struct call_fault check_txn_read(const struct areg_call_request *request)
{
    const struct call_fault fault = check_txn(request);
    for (size_t i = 0; !fault.error && request->kind == AREG_CALL_TXN_GET && i < request->key_count; i++)
        if (!request->keys || !request->keys[i].key ||
            !key_is_valid(slice_borrow(request->keys[i].key, request->keys[i].key_bytes)))
            return invalid(BAD_KEY_TEXT);
    return !fault.error && request->ttl_ms > 0 ? invalid(NO_TTL_TEXT) : fault;
}

static struct call_fault check_txn_get(const struct areg_call_request *request)
{
    const struct call_fault fault = check_txn_read(request);
    if (!fault.error && request->key_count > AREG_TXN_KEYS_MAX)
        return too_big("a transaction may use at most 128 keys; split it");
    return fault;
}

static struct call_fault check_commit(const struct areg_call_request *request)
{
    const struct call_fault fault = check_txn(request);
    if (!fault.error && is_ttl_too_long(request))
        return invalid("keep must be at most 100 years: a request key always expires");
    return fault;
}

static struct call_fault refuse_unknown(const struct areg_call_request *request)
{
    (void)request;
    return invalid("this kind of call needs a later release of the library");
}

/* ---------------------------------------------------------------- families */

static const struct call_family registers = {.pool = POOL_PLAIN};
static const struct call_family watches = {
    .pool = POOL_PLAIN, .fini = watcher_fini, .check_state = watcher_check_state};
static const struct call_family listings = {
    .pool = POOL_PLAIN, .has_slots = true, .fini = listing_fini, .check_state = listing_check_state};
static const struct call_family updates = {.pool = POOL_DECIDED, .check_state = update_check_state};
static const struct call_family counters = {.pool = POOL_DECIDED,
                                            .edit = edit_counter,
                                            .combine = combine_edit,
                                            .take_combined = update_take_combined,
                                            .check_state = update_check_state};
static const struct call_family fences = {.pool = POOL_DECIDED, .edit = edit_fenced, .check_state = update_check_state};
static const struct call_family locks = {.pool = POOL_DECIDED, .edit = edit_lock, .check_state = update_check_state};
static const struct call_family leases = {
    .pool = POOL_TRANSACTIONAL, .edit = edit_expiring, .check_state = update_check_state};
static const struct call_family queues = {.pool = POOL_DECIDED,
                                          .has_slots = true,
                                          .init = queue_init,
                                          .edit = edit_queue,
                                          .combine = combine_push,
                                          .take_combined = update_take_combined,
                                          .fini = queue_fini,
                                          .check_state = partitions_check_state};
static const struct call_family logs = {.pool = POOL_DECIDED,
                                        .combine = combine_append,
                                        .take_combined = logs_take_combined,
                                        .fini = logs_fini,
                                        .check_state = logs_check_state};
/* The operations of client/txn/ ask for a transactional pool themselves. */
static const struct call_family transactions = {.pool = POOL_DECIDED,
                                                .has_slots = true,
                                                .cancel = transact_cancel,
                                                .fini = transact_fini,
                                                .check_state = transact_check_state};
static const struct call_family objects = {.pool = POOL_OBJECTS,
                                           .has_slots = true,
                                           .init = object_init,
                                           .prepare = object_prepare,
                                           .fini = object_fini,
                                           .check_state = object_check_state};

/* ---------------------------------------------------------------- kinds */

static const struct call_kind kinds[] = {
    [AREG_CALL_GET] = {"get", &registers, check_key, single_op_begin, LEASE_NONE, 0},
    [AREG_CALL_PUT] = {"put", &registers, check_key, single_op_begin, LEASE_NONE, CALL_TAKES_BASE | CALL_TAKES_TTL},
    [AREG_CALL_DEL] = {"del", &registers, check_key, single_op_begin, LEASE_NONE, CALL_TAKES_BASE},
    [AREG_CALL_STAT] = {"stat", &registers, check_key, single_op_begin, LEASE_NONE, 0},
    [AREG_CALL_WAIT_CHANGE] = {"wait change", &registers, check_wait_change, wait_change_begin, LEASE_NONE, CALL_WAITS},
    [AREG_CALL_WATCH] = {"watch", &watches, check_watch, watcher_begin, LEASE_NONE, CALL_SHARES_LINK},

    [AREG_CALL_LIST] = {"list", &listings, check_listing, key_merge_begin, LEASE_NONE, CALL_SHARES_LINK},
    [AREG_CALL_SCAN] = {"scan", &listings, check_listing, scan_begin, LEASE_NONE, CALL_SHARES_LINK},
    [AREG_CALL_SCAN_KEYS] = {"scan keys", &listings, check_listing, scan_begin, LEASE_NONE, CALL_SHARES_LINK},

    [AREG_CALL_CREATE] = {"create", &updates, check_key, create_begin, LEASE_NONE, CALL_TAKES_TTL},
    [AREG_CALL_UPDATE] = {"update", &updates, check_key, update_begin, LEASE_NONE, CALL_TAKES_TTL},
    [AREG_CALL_INCREMENT] = {"increment", &counters, check_key, update_begin, LEASE_NONE,
                             CALL_TAKES_TTL | CALL_COMBINES},
    [AREG_CALL_FENCED_GET] = {"fenced get", &fences, check_key, update_begin, LEASE_NONE, CALL_LOOKS},
    [AREG_CALL_FENCED_PUT] = {"fenced put", &fences, check_fenced_put, update_begin, LEASE_NONE, 0},

    [AREG_CALL_LOCK_ACQUIRE] = {"lock acquire", &locks, check_key, update_begin, LEASE_OBTAIN, CALL_WAITS},
    [AREG_CALL_LOCK_RENEW] = {"lock renew", &locks, check_key, update_begin, LEASE_RENEW, 0},
    [AREG_CALL_LOCK_KEEP] = {"lock keep", &locks, check_key, lease_keep_begin, LEASE_RENEW, CALL_KEEPS},
    [AREG_CALL_LOCK_RELEASE] = {"lock release", &locks, check_key, update_begin, LEASE_END, 0},

    [AREG_CALL_LEASE_ACQUIRE] = {"lease acquire", &leases, check_lease, update_begin, LEASE_OBTAIN, CALL_WAITS},
    [AREG_CALL_LEASE_RENEW] = {"lease renew", &leases, check_lease, update_begin, LEASE_RENEW, CALL_TAKES_BASE},
    [AREG_CALL_LEASE_KEEP] = {"lease keep", &leases, check_lease, lease_keep_begin, LEASE_RENEW,
                              CALL_TAKES_BASE | CALL_KEEPS},
    [AREG_CALL_LEASE_RELEASE] = {"lease release", &leases, check_lease, update_begin, LEASE_END, CALL_TAKES_BASE},

    [AREG_CALL_QUEUE_PUSH] = {"queue push", &queues, check_push, update_begin, LEASE_NONE, CALL_COMBINES},
    [AREG_CALL_QUEUE_PUSH_LONG] = {"queue push long", &queues, check_long_push, update_begin, LEASE_NONE,
                                   CALL_COMBINES},
    [AREG_CALL_QUEUE_TAKE] = {"queue take", &queues, check_key, update_begin, LEASE_OBTAIN, CALL_WAITS},
    [AREG_CALL_QUEUE_RENEW] = {"queue renew", &queues, check_key, update_begin, LEASE_RENEW, 0},
    [AREG_CALL_QUEUE_KEEP] = {"queue keep", &queues, check_key, lease_keep_begin, LEASE_RENEW, CALL_KEEPS},
    [AREG_CALL_QUEUE_FINISH] = {"queue finish", &queues, check_key, update_begin, LEASE_END, 0},
    [AREG_CALL_QUEUE_RELEASE] = {"queue release", &queues, check_key, update_begin, LEASE_END, 0},
    [AREG_CALL_QUEUE_COUNT] = {"queue count", &queues, check_key, update_begin, LEASE_NONE, CALL_LOOKS},
    [AREG_CALL_QUEUE_LIST] = {"queue list", &queues, check_key, update_begin, LEASE_NONE, CALL_LOOKS},
    [AREG_CALL_QUEUE_RETRY] = {"queue retry", &queues, check_key, update_begin, LEASE_NONE, 0},
    [AREG_CALL_QUEUE_DROP] = {"queue drop", &queues, check_key, update_begin, LEASE_NONE, 0},
    [AREG_CALL_QUEUE_DELETE] = {"queue delete", &queues, check_key, update_begin, LEASE_NONE, 0},

    [AREG_CALL_LOG_APPEND] = {"log append", &logs, check_append, logs_begin, LEASE_NONE, CALL_COMBINES},
    [AREG_CALL_LOG_NEXT] = {"log next", &logs, check_options, logs_begin, LEASE_NONE, CALL_WAITS},
    [AREG_CALL_LOG_PREV] = {"log prev", &logs, check_options, logs_begin, LEASE_NONE, 0},
    [AREG_CALL_LOG_TAIL] = {"log tail", &logs, check_options, logs_begin, LEASE_NONE, 0},
    [AREG_CALL_LOG_TRIM] = {"log trim", &logs, check_options, logs_begin, LEASE_NONE, 0},

    [AREG_CALL_TRANSACT] = {"transact", &transactions, check_commit, transact_begin, LEASE_NONE, 0},
    [AREG_CALL_TXN_GET] = {"txn get", &transactions, check_txn_get, transact_begin, LEASE_NONE, 0},
    [AREG_CALL_TXN_EXPECT] = {"txn expect", &transactions, check_txn_read, transact_begin, LEASE_NONE, CALL_TAKES_BASE},
    [AREG_CALL_TXN_COMMIT] = {"txn commit", &transactions, check_commit, transact_begin, LEASE_NONE, 0},

    [AREG_CALL_OBJECT_WRITE] = {"object write", &objects, NULL, object_write_begin, LEASE_NONE, CALL_STREAMS},
    [AREG_CALL_OBJECT_READ] = {"object read", &objects, NULL, object_read_begin, LEASE_NONE,
                               CALL_STREAMS | CALL_SHARES_LINK},
    [AREG_CALL_OBJECT_UPDATE] = {"object update", &objects, NULL, object_update_begin, LEASE_NONE, 0},
    [AREG_CALL_OBJECT_DELETE] = {"object delete", &objects, NULL, object_delete_begin, LEASE_NONE, 0},
    [AREG_CALL_OBJECT_LIST] = {"object list", &objects, NULL, object_list_begin, LEASE_NONE, CALL_SHARES_LINK},
    [AREG_CALL_OBJECT_COLLECT] = {"collect", &objects, NULL, hold_begin_collecting, LEASE_NONE, 0},
    [AREG_CALL_UPLOAD_BEGIN] = {"upload begin", &objects, NULL, upload_begin, LEASE_NONE, CALL_IN_PARTS},
    [AREG_CALL_UPLOAD_PART] = {"upload part", &objects, NULL, object_write_begin, LEASE_NONE,
                               CALL_IN_PARTS | CALL_STREAMS},
    [AREG_CALL_UPLOAD_PARTS] = {"upload parts", &objects, NULL, upload_begin, LEASE_NONE, CALL_IN_PARTS},
    [AREG_CALL_UPLOAD_COMPLETE] = {"upload complete", &objects, NULL, upload_begin, LEASE_NONE, CALL_IN_PARTS},
    [AREG_CALL_UPLOAD_ABORT] = {"upload abort", &objects, NULL, upload_begin, LEASE_NONE, CALL_IN_PARTS},
    [AREG_CALL_UPLOAD_LIST] = {"upload list", &objects, NULL, object_list_begin, LEASE_NONE, CALL_SHARES_LINK},
};

const struct call_kind *call_kind_of(enum areg_call_kind kind)
{
    static const struct call_kind unknown = {"call", &registers, refuse_unknown, NULL, LEASE_NONE, 0};
    return (size_t)kind < sizeof kinds / sizeof kinds[0] && kinds[kind].name ? &kinds[kind] : &unknown;
}

struct areg_call_request call_push_request(struct slice key, const struct areg_push_options *options)
{
    return (struct areg_call_request){.kind = options->flags & AREG_PUSH_LONG ? AREG_CALL_QUEUE_PUSH_LONG
                                                                              : AREG_CALL_QUEUE_PUSH,
                                      .key = key.at,
                                      .key_bytes = key.bytes,
                                      .timeout_ms = options->timeout_ms,
                                      .delay_ms = options->delay_ms,
                                      .order_key = options->order_key,
                                      .order_key_bytes = options->order_key_bytes,
                                      .partition_count = options->partition_count};
}

bool call_is_listing(enum areg_call_kind kind)
{
    return call_kind_of(kind)->family == &listings;
}

bool call_is_txn(enum areg_call_kind kind)
{
    return call_kind_of(kind)->family == &transactions;
}

bool call_is_object(enum areg_call_kind kind)
{
    return call_kind_of(kind)->family == &objects;
}
