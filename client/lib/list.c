#include "client/lib/list.h"

#include "core/check.h"
#include "core/key.h"
#include "core/minmax.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * The limit of keys on all pages together bounds the memory of a listing over many shards. The minimum per page takes
 * precedence.
 */
enum { LIST_KEY_COUNT_MAX = 32 * KEY_PAGE_COUNT_MAX, LIST_PAGE_KEY_COUNT_MIN = 64 };
/* Pages on their way at once: each is one more packet of up to KEY_PAGE_BYTES_MAX from each host. */
enum { LIST_ASKED_COUNT_MAX = 32 };

/* The keys of one shard. */
struct key_stream {
    struct listing *listing;
    uint32_t shard;
    uint64_t asked_id; /* 0: no page is on its way */
    bool has_head;
    bool has_more;      /* there may be keys after this page */
    struct slice after; /* the key that the next page begins after */
    struct slice page;
    struct bytes_reader reader; /* of the page */
    struct listed_key head;     /* borrowed from the page */
};

struct listing {
    struct areg_client *client;
    struct listing_options options;
    uint32_t page_key_count;
    unsigned asked_count;
    enum areg_error error; /* the first one */
    char detail[sizeof((struct areg_client *)NULL)->detail];
    unsigned stream_count;
    struct key_stream *streams;
    unsigned heap_count;
    struct key_stream **heap; /* streams that have a head, the smallest first; empty before the first key */
};

static void listing_fail(struct listing *listing, enum areg_error error, const char *detail)
{
    if (listing->error)
        return;
    listing->error = error;
    snprintf(listing->detail, sizeof listing->detail, "%s", detail[0] ? detail : areg_strerror(error));
}

/* ---------------------------------------------------------------- one stream */

static void stream_advance(struct key_stream *stream)
{
    const enum areg_error error = key_page_get(&stream->reader, &stream->head);
    stream->has_head = error == AREG_OK;
    /* The engine built this page, so it must be well-formed. */
    CHECK(error == AREG_OK || error == AREG_ENOTFOUND);
}

static void page_came(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    struct key_stream *stream = arg;
    struct listing *listing = stream->listing;
    stream->asked_id = 0;
    listing->asked_count--;
    if (done->error != AREG_OK) {
        listing_fail(listing, done->error, done->detail);
        return;
    }
    slice_unref(&stream->page);
    slice_unref(&stream->after);
    stream->page = done->page;
    stream->after = done->more_after;
    stream->has_more = done->has_more;
    done->page = done->more_after = (struct slice){0};
    /* A page occupies KEY_PAGE_BYTES_MAX, however short it is. */
    const struct slice copy =
        listing->stream_count > LIST_ASKED_COUNT_MAX ? slice_copy(stream->page) : (struct slice){0};
    if (copy.owner) {
        slice_unref(&stream->page);
        stream->page = copy;
    }
    stream->reader = bytes_reader_on(stream->page.at, stream->page.bytes);
    stream_advance(stream);
}

static enum areg_error stream_ask(struct key_stream *stream)
{
    struct listing *listing = stream->listing;
    const struct client_op op = {
        .kind = CLIENT_LIST,
        .key = listing->options.prefix,
        .shard = stream->shard,
        .after = stream->after,
        .key_count_max = listing->page_key_count,
        .lists_deleted = listing->options.lists_deleted,
        .deadline_ns = handle_deadline_ns(listing->client, listing->options.timeout_ms),
    };
    const struct ticket how = {.outcome = page_came, .arg = stream};
    const enum areg_error error = ticket_begin(listing->client, &op, &how, &stream->asked_id);
    if (!error)
        listing->asked_count++;
    return error;
}

static void listing_wait(struct listing *listing)
{
    const enum areg_error error = handle_step(listing->client);
    if (error)
        listing_fail(listing, error, listing->client->detail);
}

/* Fetch the next page of each stream that has no head and has not ended. False: there was no such stream. */
static bool fetch_pages(struct listing *listing)
{
    bool has_asked = false;
    for (unsigned i = 0; i < listing->stream_count && !listing->error;) {
        struct key_stream *stream = &listing->streams[i];
        if (stream->has_head || stream->asked_id || !stream->has_more) {
            i++;
            continue;
        }
        has_asked = true;
        const bool is_busy = listing->asked_count == LIST_ASKED_COUNT_MAX;
        const enum areg_error error = is_busy ? AREG_EBUSY : stream_ask(stream);
        if (error == AREG_EBUSY)
            listing_wait(listing); /* until one of those under way has ended */
        else if (error)
            listing_fail(listing, error, "");
    }
    while (listing->asked_count > 0 && !listing->error)
        listing_wait(listing);
    return has_asked;
}

/* ---------------------------------------------------------------- merge */

static void heap_sink(struct listing *listing, unsigned at)
{
    struct key_stream **heap = listing->heap;
    for (;;) {
        unsigned smallest = at;
        for (unsigned child = 2 * at + 1; child <= 2 * at + 2 && child < listing->heap_count; child++)
            if (key_compare(heap[child]->head.key, heap[smallest]->head.key) < 0)
                smallest = child;
        if (smallest == at)
            return;
        struct key_stream *moved = heap[at];
        heap[at] = heap[smallest];
        heap[smallest] = moved;
        at = smallest;
    }
}

static void heap_build(struct listing *listing)
{
    listing->heap_count = 0;
    for (unsigned i = 0; i < listing->stream_count; i++)
        if (listing->streams[i].has_head)
            listing->heap[listing->heap_count++] = &listing->streams[i];
    for (unsigned i = listing->heap_count / 2; i > 0; i--)
        heap_sink(listing, i - 1);
}

/* Drop the key that was delivered last. False: its stream needs the next page. */
static bool pop_key(struct listing *listing)
{
    struct key_stream *first = listing->heap[0];
    stream_advance(first);
    if (!first->has_head && first->has_more)
        return false;
    if (!first->has_head)
        listing->heap[0] = listing->heap[--listing->heap_count];
    heap_sink(listing, 0);
    return true;
}

enum areg_error listing_next(struct listing *listing, struct listed_key *listed)
{
    if (!listing->error && (listing->heap_count == 0 || !pop_key(listing))) {
        while (fetch_pages(listing))
            continue; /* A page of deleted keys is empty, so one page may not give a stream its head. */
        heap_build(listing);
    }
    if (listing->error)
        return handle_detail(listing->client, listing->error, listing->detail);
    if (listing->heap_count == 0)
        return AREG_ENOTFOUND;
    *listed = listing->heap[0]->head;
    return AREG_OK;
}

/* ---------------------------------------------------------------- beginning and end */

static enum areg_error add_streams(struct listing *listing, const struct cluster *cluster)
{
    const struct listing_options *options = &listing->options;
    struct slice after = slice_copy(options->after);
    listing->streams = calloc(cluster->shard_count, sizeof *listing->streams);
    listing->heap = calloc(cluster->shard_count, sizeof(struct key_stream *));
    if (!listing->streams || !listing->heap || after.bytes != options->after.bytes) {
        slice_unref(&after);
        return AREG_ENOMEM;
    }
    for (unsigned i = 0; i < cluster->pool_count; i++) {
        const struct pool *pool = &cluster->pools[i];
        if (!cluster_pool_may_hold(cluster, pool, options->prefix) ||
            (options->pool && strcmp(pool->name, options->pool) != 0))
            continue;
        for (uint32_t shard = 0; shard < pool->shard_count; shard++)
            listing->streams[listing->stream_count++] = (struct key_stream){
                .listing = listing, .shard = pool->shard_first + shard, .has_more = true, .after = slice_ref(after)};
    }
    slice_unref(&after);
    CHECK(listing->stream_count <= cluster->shard_count);
    const unsigned key_count_max = options->key_count_max ? options->key_count_max : LIST_KEY_COUNT_MAX;
    const unsigned share = key_count_max / (listing->stream_count ? listing->stream_count : 1);
    listing->page_key_count = (uint32_t)u64_min(u64_max(share, LIST_PAGE_KEY_COUNT_MIN), KEY_PAGE_COUNT_MAX);
    return AREG_OK;
}

enum areg_error listing_create(struct listing **listing, struct areg_client *client,
                               const struct listing_options *options)
{
    *listing = NULL;
    const struct cluster *cluster = handle_await_cluster(client, handle_deadline_ns(client, options->timeout_ms));
    if (!cluster) {
        handle_rest(client);
        return hub_take_interrupt(client) ? handle_interrupted(client) : handle_no_cluster(client);
    }
    *listing = calloc(1, sizeof **listing);
    if (*listing) {
        client->call_depth++;
        (*listing)->client = client;
        (*listing)->options = *options;
    }
    if (*listing && add_streams(*listing, cluster) == AREG_OK)
        return AREG_OK;
    listing_destroy(listing);
    return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
}

void listing_destroy(struct listing **place)
{
    struct listing *listing = *place;
    if (!listing)
        return;
    *place = NULL;
    for (unsigned i = 0; i < listing->stream_count; i++)
        if (listing->streams[i].asked_id)
            ticket_cancel(listing->client, listing->streams[i].asked_id);
    while (listing->asked_count > 0 && !hub_is_inherited(listing->client))
        handle_run(listing->client, UINT64_MAX);
    for (unsigned i = 0; i < listing->stream_count; i++) {
        slice_unref(&listing->streams[i].page);
        slice_unref(&listing->streams[i].after);
    }
    listing->client->call_depth--;
    free(listing->streams);
    free(listing->heap);
    free(listing);
}

/* ---------------------------------------------------------------- the call */

enum areg_error areg_list(struct areg_client *client, const void *prefix, size_t prefix_bytes,
                          const struct areg_op_options *options, areg_key_fn *each, void *arg)
{
    enum areg_error error = handle_may_block(client);
    if (error)
        return error;
    handle_detail(client, AREG_OK, "");
    if (prefix_bytes > AREG_KEY_BYTES_MAX || (!prefix && prefix_bytes > 0))
        return handle_detail(client, AREG_EINVAL, "a prefix must have 0..1024 bytes");
    const struct listing_options chosen = {.prefix = slice_borrow(prefix, prefix_bytes),
                                           .timeout_ms = options ? options->timeout_ms : 0};
    /* The cleanup runs also when `each` throws an exception or ends its thread. */
    __attribute__((cleanup(listing_destroy))) struct listing *listing = NULL;
    error = listing_create(&listing, client, &chosen);
    if (error)
        return error;
    struct listed_key listed = {0};
    while ((error = listing_next(listing, &listed)) == AREG_OK &&
           each(listed.key.at, listed.key.bytes, (struct areg_tag){listed.tag.z, listed.tag.w}, arg))
        continue;
    listing_destroy(&listing);
    handle_rest(client);
    return error && error != AREG_ENOTFOUND ? error : handle_detail(client, AREG_OK, "");
}
