#include "server/replica/watchers.h"

#include "core/base/check.h"
#include "server/replica/engine.h"
#include "server/replica/watch_report.h"

#include <stdlib.h>
#include <string.h>

enum { BUCKET_BITS = 12 };
#define HOLD_NS (WATCH_HOLD_MS * UINT64_C(1000000))
/* Holds end at multiples of this, so that idle watches share their wake-ups and packets. */
#define HOLD_GRAIN_NS UINT64_C(100000000)

/* A request that is ready for watchers_answer(), or held. */
struct waiter {
    struct waiter *earlier; /* in its queue */
    struct waiter *later;
    struct waiter *next;   /* in its bucket, while it is held */
    struct waiter **place; /* that points to it there */
    struct watch_caller caller;
    struct request request;
    uint64_t due_ns;         /* 0: it was never held */
    uint64_t quiet_end;      /* no hint before this number concerns it */
    uint64_t awaited_number; /* of the last transaction whose hints its reply must cover */
    uint8_t bytes[];         /* its prefix and its cursor */
};

struct waiter_queue {
    struct waiter *first;
    struct waiter *last;
};

/* What only a host with watchers needs. */
struct tables {
    struct waiter *buckets[1 << BUCKET_BITS];       /* held requests, by the hash of their prefix */
    uint32_t length_counts[AREG_KEY_BYTES_MAX + 1]; /* the same, by its length */
    struct watch_report report;
};

struct watchers {
    struct watchers_options with;
    struct hint_ring ring;
    struct tables *tables;     /* NULL: there was no request yet */
    struct waiter_queue early; /* by `awaited_number`; they wait for the hints of a commit */
    struct waiter_queue ready;
    struct waiter_queue held; /* by `due_ns` */
    uint32_t count;           /* in all three */
    struct watch_figures figures;
};

static void enqueue(struct waiter_queue *queue, struct waiter *waiter)
{
    waiter->earlier = queue->last;
    waiter->later = NULL;
    *(queue->last ? &queue->last->later : &queue->first) = waiter;
    queue->last = waiter;
}

static void dequeue(struct waiter_queue *queue, const struct waiter *waiter)
{
    *(waiter->earlier ? &waiter->earlier->later : &queue->first) = waiter->later;
    *(waiter->later ? &waiter->later->earlier : &queue->last) = waiter->earlier;
}

static void free_queue(const struct waiter_queue *queue, void (*release)(void *peer))
{
    for (struct waiter *waiter = queue->first, *later; waiter; waiter = later) {
        later = waiter->later;
        if (release)
            release(waiter->caller.peer);
        free(waiter);
    }
}

struct watchers *watchers_create(const struct watchers_options *options)
{
    struct watchers *watchers = calloc(1, sizeof *watchers);
    if (watchers)
        watchers->with = *options;
    return watchers;
}

void watchers_destroy(struct watchers *watchers, void (*release)(void *peer))
{
    if (!watchers)
        return;
    free_queue(&watchers->early, release);
    free_queue(&watchers->ready, release);
    free_queue(&watchers->held, release);
    hint_ring_fini(&watchers->ring);
    free(watchers->tables);
    free(watchers);
}

struct watch_figures watchers_figures(const struct watchers *watchers)
{
    return watchers->figures;
}

/* ---------------------------------------------------------------- held requests */

/* One pass over a key gives the hashes of all its prefixes. That of the empty one is 0. */
static uint64_t hash_more(uint64_t hash, uint8_t byte)
{
    return (hash + byte + 1) * UINT64_C(0x9e3779b97f4a7c15);
}

static struct waiter **bucket_of(const struct watchers *watchers, uint64_t hash)
{
    return &watchers->tables->buckets[hash >> (64 - BUCKET_BITS)];
}

static void hold(struct watchers *watchers, struct waiter *waiter, uint64_t now_ns)
{
    const struct slice prefix = waiter->request.watch.prefix;
    uint64_t hash = 0;
    for (size_t i = 0; i < prefix.bytes; i++)
        hash = hash_more(hash, prefix.at[i]);
    waiter->due_ns = (now_ns + HOLD_NS) / HOLD_GRAIN_NS * HOLD_GRAIN_NS;
    enqueue(&watchers->held, waiter);
    waiter->place = bucket_of(watchers, hash);
    waiter->next = *waiter->place;
    *waiter->place = waiter;
    if (waiter->next)
        waiter->next->place = &waiter->next;
    watchers->tables->length_counts[prefix.bytes]++;
    watchers->figures.held_count++;
}

/* It has been compared with each hint that is in the ring by now. */
static void wake(struct watchers *watchers, struct waiter *waiter)
{
    waiter->quiet_end = watchers->ring.end;
    dequeue(&watchers->held, waiter);
    enqueue(&watchers->ready, waiter);
    *waiter->place = waiter->next;
    if (waiter->next)
        waiter->next->place = waiter->place;
    watchers->tables->length_counts[waiter->request.watch.prefix.bytes]--;
    watchers->figures.held_count--;
}

static void wake_bucket(struct watchers *watchers, struct waiter *first, const struct hint *hint, struct slice key)
{
    for (struct waiter *waiter = first, *next; waiter; waiter = next) {
        next = waiter->next;
        if (watch_wants(&waiter->request, hint, key))
            wake(watchers, waiter);
    }
}

static void take_hint(const struct hint *hint, struct slice key, void *arg)
{
    struct watchers *watchers = arg;
    const struct tables *tables = watchers->tables;
    uint64_t hash = 0;
    for (size_t length = 0; length <= key.bytes && watchers->figures.held_count > 0; length++) {
        if (tables->length_counts[length] > 0)
            wake_bucket(watchers, *bucket_of(watchers, hash), hint, key);
        if (length < key.bytes)
            hash = hash_more(hash, key.at[length]);
    }
    /* A hint about a configuration concerns all prefixes. */
    for (size_t i = 0; key.bytes == 0 && i < 1 << BUCKET_BITS && watchers->figures.held_count > 0; i++)
        wake_bucket(watchers, tables->buckets[i], hint, key);
    hint_ring_add(&watchers->ring, hint, key);
}

void watchers_collect(struct watchers *watchers, uint64_t now_ns)
{
    struct hint_feed *feed = &watchers->with.replica->hints;
    const bool is_whole = hint_feed_take(feed, watchers->tables ? take_hint : NULL, watchers);
    for (struct waiter *waiter; (waiter = watchers->early.first) && waiter->awaited_number <= feed->taken_number;) {
        dequeue(&watchers->early, waiter);
        enqueue(&watchers->ready, waiter);
    }
    while (watchers->held.first && (!is_whole || watchers->held.first->due_ns <= now_ns))
        wake(watchers, watchers->held.first);
    if (!is_whole)
        watchers->ring.first = ++watchers->ring.end; /* Now all cursors are overrun. */
}

uint64_t watchers_wake_ns(const struct watchers *watchers)
{
    if (watchers->ready.first)
        return 0;
    return watchers->held.first ? watchers->held.first->due_ns : UINT64_MAX;
}

/* ---------------------------------------------------------------- requests */

static bool make_tables(struct watchers *watchers)
{
    struct tables *tables = calloc(1, sizeof *tables);
    if (!tables || !hint_ring_init(&watchers->ring, watchers->with.ring_hint_count)) {
        free(tables);
        return false;
    }
    tables->report.options = &watchers->with;
    tables->report.ring = &watchers->ring;
    watchers->tables = tables;
    return true;
}

static struct slice copy_to(uint8_t *to, struct slice from)
{
    if (from.bytes > 0)
        memcpy(to, from.at, from.bytes);
    return slice_borrow(to, from.bytes);
}

bool watchers_take(struct watchers *watchers, const struct request *request, struct watch_caller caller)
{
    const struct watch_request *watch = &request->watch;
    if (watchers->count >= 2 * watchers->with.held_count_max || (!watchers->tables && !make_tables(watchers)))
        return false;
    struct waiter *waiter = malloc(sizeof *waiter + watch->prefix.bytes + watch->cursor.bytes);
    if (!waiter)
        return false;
    *waiter = (struct waiter){
        .caller = caller,
        .request = {MESSAGE_WATCH, request->op, request->phase, request->shard, .watch = *watch},
    };
    waiter->request.watch.prefix = copy_to(waiter->bytes, watch->prefix);
    waiter->request.watch.cursor = copy_to(waiter->bytes + watch->prefix.bytes, watch->cursor);
    const struct hint_feed *feed = &watchers->with.replica->hints;
    waiter->awaited_number = watch->shows_versions ? atomic_load(&feed->begun_number) : 0;
    enqueue(waiter->awaited_number > feed->taken_number ? &watchers->early : &watchers->ready, waiter);
    watchers->count++;
    watchers->figures.request_count++;
    return true;
}

/* A listing that ends without a hint is news as well: a held request keeps its cursor. */
static bool is_news(const struct watch_report *report, const struct reply *reply)
{
    return reply->status != REPLY_OK || reply->payload.bytes > 0 || reply->watch.has_more || report->has_listed;
}

bool watchers_answer(struct watchers *watchers, struct store_txn *txn, enum index_state index, uint64_t now_ns,
                     struct watch_caller *caller, struct reply *reply)
{
    struct waiter *waiter = watchers->ready.first;
    CHECK(waiter != NULL);
    dequeue(&watchers->ready, waiter);
    struct watch_report *report = &watchers->tables->report;
    report->index = index;
    if (!watchers->with.refuses(&waiter->request, reply, watchers->with.arg)) {
        if (watch_report_write(report, txn, &waiter->request, waiter->quiet_end, reply) != AREG_OK)
            *reply = reply_for(&waiter->request, REPLY_BUSY);
        watchers->figures.overrun_count += report->is_overrun;
    }
    if (waiter->due_ns == 0 && !waiter->request.watch.is_prompt && !is_news(report, reply)) {
        if (watchers->figures.held_count < watchers->with.held_count_max) {
            hold(watchers, waiter, now_ns);
            return false;
        }
        reply->watch.is_crowded = true;
        watchers->figures.crowded_count++;
    }
    *caller = waiter->caller;
    watchers->count--;
    free(waiter);
    return true;
}
