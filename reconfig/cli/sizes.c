#include "reconfig/cli/sizes.h"

#include "core/footprint.h"
#include "core/key_page.h"

enum { SAMPLE_COUNT_MAX = 8 };

struct pool_size {
    unsigned slot_count; /* on the hosts that serve them */
    unsigned sample_count;
    bool is_large; /* a listing has not fit one page */
    double sample_bytes;
};

struct sizes {
    struct pool_size pools[POOL_COUNT_MAX + 1]; /* by position in the map */
    bool counts[DEALER_COUNT_MAX];              /* by position in the view: the host serves some slot */
    struct direct direct;
};

static struct pool_size *size_of(struct sizes *sizes, const struct cluster_view *view, const struct shard *shard)
{
    return &sizes->pools[map_pool_of_shard(view->shards.map, shard->shard) - view->shards.map->pools];
}

static void count_slots(struct sizes *sizes, const struct cluster_view *view, struct shard *shard)
{
    const struct config *config = &shard->current;
    const struct request request = {.kind = MESSAGE_LIST_KEYS,
                                    .shard = shard->shard,
                                    .config = config->id,
                                    .list_keys = {.key_count_max = KEY_PAGE_COUNT_MAX, .wants_sizes = true}};
    bool needs_sample = shard->shard - shard->pool->shard_first < SAMPLE_COUNT_MAX;
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &config->members[i].id);
        if (!voters_has(code_holders(config->code), i) || member_state(config, i, host) != MEMBER_UP)
            continue;
        size_of(sizes, view, shard)->slot_count++;
        sizes->counts[host - view->hosts] = true;
        if (needs_sample)
            direct_add(&sizes->direct, direct_host_at(&sizes->direct, host->address, DIRECT_USUAL), &request, shard);
        needs_sample = false;
    }
}

static void take_sample(struct pool_size *size, const struct config *config, const struct reply *reply)
{
    struct bytes_reader reader = bytes_reader_on(reply->payload.at, reply->payload.bytes);
    size->sample_count++;
    size->is_large |= reply->keys.has_more;
    for (struct listed_key listed; key_page_get(&reader, &listed) == AREG_OK;) {
        const struct footprint footprint = {listed.key.bytes, listed.value_bytes, config->is_decided};
        size->sample_bytes += footprint_holder_bytes(&footprint, config->code.k);
    }
}

/* Large pools share the used bytes that the small ones leave. If all are small, they are scaled to the used bytes. */
static double slot_bytes(const struct sizes *sizes, const struct pool_size *of, double used_bytes)
{
    double small_bytes = 0;
    unsigned large_count = 0;
    for (const struct pool_size *pool = sizes->pools; pool <= sizes->pools + POOL_COUNT_MAX; pool++)
        if (pool->is_large || pool->sample_count == 0)
            large_count += pool->slot_count;
        else
            small_bytes += pool->slot_count * pool->sample_bytes / pool->sample_count;
    if (of->is_large || of->sample_count == 0)
        return large_count > 0 && used_bytes > small_bytes ? (used_bytes - small_bytes) / large_count : 0;
    const double bytes = of->sample_bytes / of->sample_count;
    return large_count == 0 && small_bytes > 0 ? bytes * used_bytes / small_bytes : bytes;
}

enum areg_error sizes_estimate(struct inquiry *inquiry, const struct cluster_view *view,
                               double shard_bytes[POOL_COUNT_MAX + 1])
{
    const struct shard *end = view->shards.at + view->shards.count;
    struct sizes sizes = {.direct.client = inquiry->client};
    for (struct shard *shard = view->shards.at; shard < end; shard++)
        if (shard->has_current && shard->shard != MAP_SHARD)
            count_slots(&sizes, view, shard);
    const enum areg_error error = direct_run(&sizes.direct, inquiry_answer_ns(inquiry));
    for (unsigned i = 0; i < sizes.direct.request_count && !error; i++) {
        const struct direct_request *asked = &sizes.direct.requests[i];
        const struct shard *shard = asked->context;
        if (!asked->error && asked->reply.status == REPLY_OK)
            take_sample(size_of(&sizes, view, shard), &shard->current, &asked->reply);
    }
    direct_fini(&sizes.direct);
    double used_bytes = 0;
    for (unsigned i = 0; i < view->host_count; i++)
        used_bytes += sizes.counts[i] ? (double)view->hosts[i].facts.used_bytes : 0;
    for (const struct shard *first = view->shards.at; first < end; first += first->pool->shard_count) {
        const struct pool_size *size = size_of(&sizes, view, first);
        shard_bytes[size - sizes.pools] = slot_bytes(&sizes, size, used_bytes) * first->current.code.k;
    }
    return error;
}
