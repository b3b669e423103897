/*
 * A listing of keys: fetches pages from every shard that may hold the prefix, and merges them in the order of their
 * bytes. Backups and the collection of garbage get the order of the hosts (core/register/key.h).
 *
 * The keys of a shard form a sorted stream that arrives page by page. The smallest head of all streams goes first, so
 * no key can be delivered while any stream waits for its next page. The keys of a batch point into the pages.
 *
 * A head waits for a stat if it is an intent, whose transaction may have been committed, or if the engine has found its
 * newest entry on too few members.
 */
#include "client/call/inside.h"

#include "client/call/listing/byte_order.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/cluster/shard_table.h"
#include "core/plant.h"
#include "core/register/journal_key.h"
#include "core/register/key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * The limit of keys on all pages together bounds the memory of a listing over many shards. The minimum per page takes
 * precedence.
 */
enum { LIST_KEY_COUNT_MAX = 32 * KEY_PAGE_COUNT_MAX, LIST_PAGE_KEY_COUNT_MIN = 64 };

/* The keys of one shard. */
struct key_stream {
    uint32_t shard;
    bool is_asked; /* a page or a stat is on its way */
    bool has_head;
    struct listed_page page;
    struct byte_order order;
    struct bytes_reader reader;         /* of the page */
    struct listed_key head;             /* borrowed from the page */
    uint8_t summary[SUMMARY_BYTES_MAX]; /* of the head, from its stat */
};

struct key_merge {
    uint32_t page_key_count;
    bool has_host_order;
    unsigned stream_count;
    struct key_stream *streams;
    unsigned next_stream; /* the streams before it are ready, or have asked */
    unsigned asked_count;
    struct key_stream *asked[MACHINE_SLOT_COUNT];
    unsigned heap_count;
    struct key_stream **heap; /* streams that have a head, the smallest first */
    size_t batch_room;
    struct listed_key *listed;
    struct areg_key *keys;
    struct object_listing objects; /* with counted slices; `deliver` is NULL in other pools */
    bool has_head;                 /* all streams are ready, and the heap is in order */
};

static void fetch_pages(struct machine *machine);

static void stream_advance(struct key_stream *stream)
{
    const enum areg_error error = key_page_get(&stream->reader, &stream->head);
    stream->has_head = error == AREG_OK;
    /* The engine built this page, so it must be well-formed. */
    CHECK(error == AREG_OK || error == AREG_ENOTFOUND);
}

/* Whether the stream needs neither the next page nor a stat. */
static bool is_ready(const struct key_merge *merge, const struct key_stream *stream)
{
    return stream->has_head
               ? !stream->head.is_intent || merge->objects.is_for_garbage || PLANTED(PLANT_TXN_LIST_TRUSTS_PAGE)
               : !stream->page.has_more;
}

/* ---------------------------------------------------------------- merge */

static int compare(const struct key_merge *merge, struct slice a, struct slice b)
{
    return merge->has_host_order ? key_compare(a, b) : slice_compare(a, b);
}

static void heap_sink(struct key_merge *merge, unsigned at)
{
    struct key_stream **heap = merge->heap;
    for (;;) {
        unsigned smallest = at;
        for (unsigned child = 2 * at + 1; child <= 2 * at + 2 && child < merge->heap_count; child++)
            if (compare(merge, heap[child]->head.key, heap[smallest]->head.key) < 0)
                smallest = child;
        if (smallest == at)
            return;
        struct key_stream *moved = heap[at];
        heap[at] = heap[smallest];
        heap[smallest] = moved;
        at = smallest;
    }
}

static void heap_build(struct key_merge *merge)
{
    merge->heap_count = 0;
    for (unsigned i = 0; i < merge->stream_count; i++)
        if (merge->streams[i].has_head)
            merge->heap[merge->heap_count++] = &merge->streams[i];
    for (unsigned i = merge->heap_count / 2; i > 0; i--)
        heap_sink(merge, i - 1);
}

/* Drop the smallest key. False: its stream is no longer ready. */
static bool pop_key(struct key_merge *merge)
{
    struct key_stream *first = merge->heap[0];
    stream_advance(first);
    if (!is_ready(merge, first)) {
        merge->next_stream = (unsigned)(first - merge->streams);
        return false;
    }
    if (!first->has_head)
        merge->heap[0] = merge->heap[--merge->heap_count];
    heap_sink(merge, 0);
    return true;
}

static bool make_room(struct machine *machine)
{
    struct key_merge *merge = machine->merge;
    if (machine->result.count < merge->batch_room)
        return true;
    const size_t room = merge->batch_room ? 4 * merge->batch_room : 16;
    struct listed_key *listed = realloc(merge->listed, room * sizeof *listed);
    merge->listed = listed ? listed : merge->listed;
    struct areg_key *keys = listed ? realloc(merge->keys, room * sizeof *keys) : NULL;
    merge->keys = keys ? keys : merge->keys;
    merge->batch_room = keys ? room : merge->batch_room;
    machine->result.keys = merge->keys;
    return keys != NULL;
}

static void after_batch(struct machine *machine, const struct machine_outcome *outcome)
{
    machine->result.count = 0;
    if (outcome->error) {
        machine_end(machine, outcome->error, outcome->detail);
        return;
    }
    machine_restart_timeout(machine);
    fetch_pages(machine);
}

static void make_batch(struct machine *machine)
{
    struct key_merge *merge = machine->merge;
    struct areg_call *result = &machine->result;
    const uint32_t count_max = machine->request.count_max ? machine->request.count_max : AREG_CALL_BATCH_MAX;
    heap_build(merge);
    for (bool may_go_on = true; merge->heap_count > 0; may_go_on = pop_key(merge)) {
        if (!may_go_on || result->count == u64_min(count_max, AREG_CALL_BATCH_MAX)) {
            machine_pause(machine, after_batch);
            return;
        }
        if (!make_room(machine)) {
            machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
            return;
        }
        const struct listed_key *head = &merge->heap[0]->head;
        merge->listed[result->count] = *head;
        merge->keys[result->count++] = (struct areg_key){head->key.at, head->key.bytes, {head->tag.z, head->tag.w}};
    }
    machine_end(machine, AREG_OK, "");
}

static void make_scan_batch(struct machine *machine)
{
    struct key_merge *merge = machine->merge;
    heap_build(merge);
    while (merge->heap_count > 0 && scan_add(machine, &merge->heap[0]->head) && pop_key(merge))
        continue;
    scan_deliver(machine, merge->heap_count > 0 ? after_batch : NULL);
}

const struct listed_key *machine_listed_keys(const struct machine *machine)
{
    return machine->merge ? machine->merge->listed : NULL;
}

/* ---------------------------------------------------------------- pages */

/* False: out of memory. */
static bool keep_page(const struct key_merge *merge, struct key_stream *stream, struct client_done *done)
{
    struct listed_page *page = &stream->page;
    slice_unref(&page->keys);
    slice_unref(&page->after);
    *page =
        (struct listed_page){.keys = done->page,
                             .after = done->more_after,
                             .has_more = done->has_more && !(PLANTED(PLANT_EMPTY_PAGE_ENDS) && done->page.bytes == 0)};
    done->page = done->more_after = (struct slice){0};
    /* A page occupies KEY_PAGE_BYTES_MAX, however short it is. */
    const struct slice copy = merge->stream_count > MACHINE_SLOT_COUNT ? slice_copy(page->keys) : (struct slice){0};
    if (copy.owner) {
        slice_unref(&page->keys);
        page->keys = copy;
    }
    if (!merge->has_host_order && byte_order_sort(&stream->order, page) != AREG_OK)
        return false;
    stream->reader = bytes_reader_on(page->keys.at, page->keys.bytes);
    stream_advance(stream);
    return true;
}

/* After a failed stat, the key stays listed with its newest tag on the pages, so an export sees it as changed. */
static void keep_stat(const struct machine *machine, struct key_stream *stream, const struct machine_outcome *outcome)
{
    struct listed_key *head = &stream->head;
    head->is_intent = false;
    head->is_tombstone = outcome->error == AREG_ENOTFOUND;
    if (head->is_tombstone && !machine->options.listing.lists_deleted) {
        stream_advance(stream);
    } else if (head->is_tombstone || !outcome->error) {
        /* A stat shows the floor for all tombstones below it, but their own tags order the journal of imports. */
        const bool is_hidden = tag_is_floor(outcome->tag) && !tag_is_zero(outcome->tag) && journal_owns(head->key);
        head->tag = is_hidden ? head->tag : outcome->tag;
        head->value_bytes = outcome->done->value_bytes;
        head->summary = slice_borrow(memcpy(stream->summary, outcome->done->summary, outcome->done->summary_bytes),
                                     outcome->done->summary_bytes);
    } else {
        head->has_size = false; /* The page has the size of the intent. */
    }
}

static bool is_backup(const struct machine *machine)
{
    return machine->options.listing.lists_deleted && !machine->scan;
}

/*
 * A lost register is listed, so that it can be deleted; so is one that full hosts cannot complete. Only a backup goes
 * on after a key that stays locked.
 */
static bool is_result_of_stat(const struct machine *machine, const struct machine_outcome *outcome)
{
    const enum areg_error error = outcome->error;
    return outcome->done && outcome->done->kind == CLIENT_STAT &&
           (!error || error == AREG_ENOTFOUND || error == AREG_ECORRUPT || error == AREG_EFULL ||
            (error == AREG_EUNAVAIL && is_backup(machine)));
}

static void fail(struct machine *machine, const struct machine_outcome *outcome)
{
    const char *why = outcome->detail[0] ? outcome->detail : error_sentence(outcome->error);
    char key[KEY_TEXT_BYTES];
    char detail[sizeof key + sizeof machine->detail];
    const bool is_locked = outcome->done && outcome->done->kind == CLIENT_STAT && outcome->error == AREG_EUNAVAIL;
    if (is_locked)
        snprintf(detail, sizeof detail, "key %s: %s", key_print(machine->merge->asked[outcome->slot]->head.key, key),
                 why);
    machine_end(machine, outcome->error, is_locked ? detail : why);
}

static void after_page(struct machine *machine, const struct machine_outcome *outcome)
{
    struct key_merge *merge = machine->merge;
    if (outcome->error && !is_result_of_stat(machine, outcome)) {
        fail(machine, outcome);
        return;
    }
    struct key_stream *stream = merge->asked[outcome->slot];
    merge->asked[outcome->slot] = NULL;
    merge->asked_count--;
    stream->is_asked = false;
    const bool is_stat = is_result_of_stat(machine, outcome);
    /* A host has completed the value for a client that may only read, so the next stat finds its summary. */
    const bool must_repeat = is_stat && machine->object && !outcome->error && outcome->done->summary_bytes == 0;
    if (is_stat && !must_repeat)
        keep_stat(machine, stream, outcome);
    if (!is_stat && !keep_page(merge, stream, outcome->done)) {
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    if (!is_ready(merge, stream)) /* A page of deleted keys is empty. */
        merge->next_stream = (unsigned)u64_min(merge->next_stream, (uint64_t)(stream - merge->streams));
    if (!must_repeat)
        machine_restart_timeout(machine);
    fetch_pages(machine);
}

static bool must_ask(const struct key_merge *merge, const struct key_stream *stream)
{
    return !is_ready(merge, stream) && !stream->is_asked;
}

/* Inside a directory whose first name was in doubt, each page with the delimiter would bring just one more name. */
static struct slice delimiter_for(const struct object_listing *objects, struct slice after)
{
    uint8_t room[KEY_SORT_RAW_BYTES_MAX];
    const struct slice directory = directory_of(after, objects->prefix.bytes, objects->delimiter);
    const bool is_inside = directory.bytes > 0 && !slice_equal(after, directory_end(directory, room));
    return is_inside ? (struct slice){0} : objects->delimiter;
}

static struct client_op op_for(const struct machine *machine, const struct key_stream *stream)
{
    if (stream->has_head)
        return (struct client_op){
            .kind = CLIENT_STAT, .key = stream->head.key, .is_in_shard = true, .shard = stream->shard};
    const struct object_listing *objects = &machine->merge->objects;
    const bool is_in_group = stream->order.held.bytes > 0; /* All of it has to be read. */
    return (struct client_op){
        .kind = CLIENT_LIST,
        .key = objects->deliver ? objects->prefix : machine->key,
        .is_of_object = objects->deliver != NULL,
        .shard = stream->shard,
        .list = {.delimiter = delimiter_for(objects, stream->page.after),
                 .hears_all = objects->is_for_garbage,
                 .after = stream->page.after,
                 .key_count_max = is_in_group ? KEY_PAGE_COUNT_MAX : machine->merge->page_key_count,
                 .lists_deleted = machine->options.listing.lists_deleted}};
}

static void after_submit(struct machine *machine)
{
    struct key_merge *merge = machine->merge;
    struct key_stream *stream = &merge->streams[merge->next_stream];
    stream->is_asked = true;
    merge->asked[machine->step.slot] = stream;
    merge->asked_count++;
    fetch_pages(machine);
}

/* Make all streams ready, then go on merging. */
static void fetch_pages(struct machine *machine)
{
    struct key_merge *merge = machine->merge;
    while (merge->next_stream < merge->stream_count && !must_ask(merge, &merge->streams[merge->next_stream]))
        merge->next_stream++;
    if (merge->next_stream < merge->stream_count && merge->asked_count < MACHINE_SLOT_COUNT) {
        for (machine->step.slot = 0; merge->asked[machine->step.slot];)
            machine->step.slot++;
        machine_submit(machine, op_for(machine, &merge->streams[merge->next_stream]), after_page);
        machine->submitted = after_submit;
    } else if (merge->asked_count > 0) {
        machine->step.kind = MACHINE_AWAIT;
    } else if (merge->objects.deliver) {
        heap_build(merge);
        merge->has_head = true;
        merge->objects.deliver(machine);
    } else if (machine->scan) {
        make_scan_batch(machine);
    } else {
        make_batch(machine);
    }
}

/* ---------------------------------------------------------------- beginning and end */

static void add_shards(struct machine *machine, uint32_t shard_first, uint32_t shard_count)
{
    const struct shard_table *left_out = machine->options.listing.left_out;
    struct key_merge *merge = machine->merge;
    for (uint32_t shard = shard_first; shard < shard_first + shard_count; shard++)
        if (!left_out || !shard_table_find(left_out, shard))
            merge->streams[merge->stream_count++] = (struct key_stream){.shard = shard, .page.has_more = true};
}

/* Let all streams begin after this key. False: out of memory. */
static bool begin_streams(struct key_merge *merge, struct slice before)
{
    struct slice passed = slice_copy(before);
    const size_t after_bytes = merge->has_host_order ? passed.bytes : byte_order_host_start(passed).bytes;
    for (struct key_stream *stream = merge->streams; stream < merge->streams + merge->stream_count; stream++) {
        stream->page.after = slice_ref(passed);
        stream->page.after.bytes = after_bytes;
        stream->order = (struct byte_order){
            .kept_count_max = (uint32_t)u64_max(LIST_KEY_COUNT_MAX / merge->stream_count, LIST_PAGE_KEY_COUNT_MIN),
            .passed = slice_ref(passed)};
    }
    const bool is_copied = passed.bytes == before.bytes;
    slice_unref(&passed);
    return is_copied;
}

/* The key after which the listing begins. It points into the call or into `room`. */
static struct slice key_before(const struct machine *machine, uint8_t room[AREG_KEY_BYTES_MAX])
{
    if (machine->merge->objects.deliver)
        return machine->merge->objects.after;
    return machine->scan ? scan_key_before(machine->data, room)
                         : slice_borrow(machine->data.at, u64_min(machine->data.bytes, AREG_KEY_BYTES_MAX));
}

/* List the pools of `cluster` that may hold the prefix. If it is NULL, list the shards of the options. */
static bool add_streams(struct machine *machine, const struct cluster *cluster)
{
    const struct list_options *options = &machine->options.listing;
    const uint32_t shard_count = cluster ? cluster->shard_count : options->shard_count;
    struct key_merge *merge = machine->merge;
    merge->has_host_order = is_backup(machine) || merge->objects.is_for_garbage || PLANTED(PLANT_LIST_BY_DIGEST);
    merge->streams = calloc(shard_count, sizeof *merge->streams);
    merge->heap = calloc(shard_count, sizeof(struct key_stream *));
    if (!merge->streams || !merge->heap)
        return false;
    if (!cluster)
        add_shards(machine, options->shard_first, shard_count);
    for (unsigned i = 0; cluster && i < cluster->pool_count; i++) {
        const struct pool *pool = &cluster->pools[i];
        if (cluster_pool_may_hold(cluster, pool, machine->key))
            add_shards(machine, pool->shard_first, pool->shard_count);
    }
    const unsigned key_count_max = options->key_count_max ? options->key_count_max : LIST_KEY_COUNT_MAX;
    const unsigned share = key_count_max / (merge->stream_count ? merge->stream_count : 1);
    merge->page_key_count = (uint32_t)u64_min(u64_max(share, LIST_PAGE_KEY_COUNT_MIN), KEY_PAGE_COUNT_MAX);
    uint8_t room[AREG_KEY_BYTES_MAX];
    return begin_streams(merge, key_before(machine, room));
}

static void after_cluster(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error) {
        machine_end(machine, outcome->error, outcome->detail);
        return;
    }
    if (outcome->done) {
        machine->options.listing.shard_first = outcome->done->shard_first;
        machine->options.listing.shard_count = outcome->done->shard_count;
    }
    machine->merge = calloc(1, sizeof *machine->merge);
    machine_restart_timeout(machine);
    if (machine->merge && add_streams(machine, outcome->cluster))
        fetch_pages(machine);
    else
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

void key_merge_begin(struct machine *machine)
{
    if (machine->options.listing.shard_count > 0) {
        after_cluster(machine, &(struct machine_outcome){.detail = ""});
    } else if (machine->options.uses_pool) {
        machine_submit(machine, (struct client_op){.kind = CLIENT_FIND_POOL}, after_cluster);
    } else {
        machine_sleep(machine, machine->deadline_ns, after_cluster);
        machine->step.kind = MACHINE_GET_CLUSTER;
    }
}

void key_merge_fini(struct machine *machine)
{
    struct key_merge *merge = machine->merge;
    if (!merge)
        return;
    for (unsigned i = 0; i < merge->stream_count; i++) {
        slice_unref(&merge->streams[i].page.keys);
        slice_unref(&merge->streams[i].page.after);
        byte_order_fini(&merge->streams[i].order);
    }
    free(merge->streams);
    free((void *)merge->heap);
    free(merge->listed);
    free(merge->keys);
    slice_unref(&merge->objects.prefix);
    slice_unref(&merge->objects.delimiter);
    free(merge);
    machine->merge = NULL;
}

/* ---------------------------------------------------------------- for the calls on objects */

void key_merge_open(struct machine *machine, const struct object_listing *listing)
{
    key_merge_fini(machine);
    struct key_merge *merge = machine->merge = calloc(1, sizeof *merge);
    if (merge) {
        merge->objects = *listing;
        merge->objects.prefix = slice_copy(listing->prefix);
        merge->objects.delimiter = slice_copy(listing->delimiter);
    }
    if (merge && merge->objects.prefix.owner && merge->objects.delimiter.bytes == listing->delimiter.bytes &&
        add_streams(machine, NULL))
        key_merge_resume(machine);
    else
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

const struct listed_key *key_merge_head(const struct machine *machine)
{
    const struct key_merge *merge = machine->merge;
    return merge->has_head && merge->heap_count > 0 ? &merge->heap[0]->head : NULL;
}

void key_merge_pop(struct machine *machine)
{
    machine->merge->has_head = pop_key(machine->merge);
}

void key_merge_skip(struct machine *machine, struct slice last)
{
    struct key_merge *merge = machine->merge;
    for (unsigned i = merge->stream_count; i-- > 0;) {
        struct key_stream *stream = &merge->streams[i];
        while (stream->has_head && compare(merge, stream->head.key, last) <= 0)
            stream_advance(stream);
        /* Without memory, the next page only brings keys that are skipped again. */
        const bool is_behind = stream->page.has_more && key_compare(stream->page.after, last) < 0;
        const struct slice after = is_behind ? slice_copy(last) : (struct slice){0};
        if (after.owner) {
            slice_unref(&stream->page.after);
            stream->page.after = after;
            byte_order_drop_held(&stream->order);
        }
        if (!is_ready(merge, stream)) {
            merge->has_head = false;
            merge->next_stream = (unsigned)u64_min(merge->next_stream, i);
        }
    }
    heap_build(merge);
}

bool key_merge_has_ended(const struct machine *machine)
{
    return machine->merge->has_head && machine->merge->heap_count == 0;
}

void key_merge_resume(struct machine *machine)
{
    machine_restart_timeout(machine);
    fetch_pages(machine);
}

/* ---------------------------------------------------------------- invariants */

void key_merge_check_state(const struct machine *machine)
{
    const struct key_merge *merge = machine->merge;
    if (!merge)
        return;
    unsigned asked_count = 0;
    for (unsigned slot = 0; slot < MACHINE_SLOT_COUNT; slot++) {
        asked_count += merge->asked[slot] != NULL;
        CHECK(!merge->asked[slot] || (merge->asked[slot]->is_asked && runner_is_running(&machine->runner, slot)));
    }
    CHECK(asked_count == merge->asked_count);
    /* No key is shown while a shard may still have a smaller one. */
    CHECK(machine->step.kind != MACHINE_PAUSE || asked_count == 0);
}
