#include "reconfig/run/map/sizes.h"

#include "core/cluster/footprint.h"
#include "core/register/key_page.h"
#include "reconfig/health/gaps.h"

/* Shards that are listed, of all pools together. */
enum { SAMPLE_COUNT_MAX = 256 };

/* The sums of the listed shards of one pool. */
struct sample {
    unsigned slot_count; /* of the whole pool, on the hosts that count */
    unsigned shard_count;
    bool is_large; /* some listing has not fit one page */
    double register_count;
    double value_bytes;
    double slot_bytes;
};

struct sampling {
    const struct cluster_view *view;
    struct sample pools[POOL_COUNT_MAX + 1]; /* by position in the map */
    bool has_slot[DEALER_COUNT_MAX];         /* by position in the view */
    enum gaps gaps_max;                      /* of the hosts that count; each shard has such a host */
    struct direct direct;
};

static struct sample *sample_of(struct sampling *sampling, const struct shard *shard)
{
    const struct map *map = sampling->view->shards.map;
    return &sampling->pools[map_pool_of_shard(map, shard->shard) - map->pools];
}

/* Count the shard's slots. If it is among the first of its pool, also ask one member for its keys. */
static void add_shard(struct sampling *sampling, struct shard *shard)
{
    const struct cluster_view *view = sampling->view;
    const struct config *config = &shard->current;
    const struct request request = {.kind = MESSAGE_LIST_KEYS,
                                    .shard = shard->shard,
                                    .config = config->id,
                                    .list_keys = {.key_count_max = KEY_PAGE_COUNT_MAX, .wants_sizes = true}};
    bool is_listed =
        shard->shard - shard->pool->shard_first >= SAMPLE_COUNT_MAX / (unsigned)view->shards.map->pool_count;
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &config->members[i].id);
        if (!voters_has(code_holders(config->code), i) || member_state(config, i, host) != MEMBER_UP ||
            gaps_of_host(host) > sampling->gaps_max)
            continue;
        sample_of(sampling, shard)->slot_count++;
        sampling->has_slot[host - view->hosts] = true;
        if (!is_listed)
            direct_add(&sampling->direct, direct_host_at(&sampling->direct, host->address, DIRECT_USUAL), &request,
                       shard);
        is_listed = true;
    }
}

static void take_page(struct sample *sample, const struct config *config, const struct reply *reply)
{
    struct bytes_reader reader = bytes_reader_on(reply->payload.at, reply->payload.bytes);
    sample->shard_count++;
    sample->is_large |= reply->keys.has_more;
    for (struct listed_key listed; key_page_get(&reader, &listed) == AREG_OK;) {
        const struct footprint footprint = {listed.key.bytes, listed.value_bytes, config->kind >= POOL_DECIDED};
        sample->register_count += !listed.is_tombstone;
        sample->value_bytes += listed.value_bytes;
        sample->slot_bytes += footprint_holder_bytes(&footprint, config->code.k);
    }
}

/* Large pools share the used bytes that the small ones leave. If all are small, they are scaled to the used bytes. */
static double slot_bytes_of(const struct sampling *sampling, const struct sample *of, double used_bytes)
{
    double small_bytes = 0;
    unsigned large_count = 0;
    for (const struct sample *pool = sampling->pools; pool <= sampling->pools + POOL_COUNT_MAX; pool++)
        if (pool->is_large || pool->shard_count == 0)
            large_count += pool->slot_count;
        else
            small_bytes += pool->slot_count * pool->slot_bytes / pool->shard_count;
    if (of->is_large || of->shard_count == 0)
        return large_count > 0 && used_bytes > small_bytes ? (used_bytes - small_bytes) / large_count : 0;
    const double bytes = of->slot_bytes / of->shard_count;
    return large_count == 0 && small_bytes > 0 ? bytes * used_bytes / small_bytes : bytes;
}

static struct pool_size size_of(const struct sample *sample, const struct shard *first, double slot_bytes)
{
    const double pool_bytes = slot_bytes * first->pool->shard_count;
    const double factor = sample->shard_count == 0 ? 0
                          : sample->is_large && sample->slot_bytes > 0
                              ? pool_bytes / sample->slot_bytes
                              : (double)first->pool->shard_count / sample->shard_count;
    return (struct pool_size){.is_known = sample->shard_count > 0,
                              .register_count = factor * sample->register_count,
                              .value_bytes = factor * sample->value_bytes,
                              .shard_bytes =
                                  slot_bytes * (first->has_current ? first->current.code.k : first->pool->code.k)};
}

enum areg_error sizes_estimate(struct inquiry *inquiry, const struct cluster_view *view,
                               struct pool_size sizes[POOL_COUNT_MAX + 1])
{
    const struct shard *end = view->shards.at + view->shards.count;
    struct sampling sampling = {.view = view, .direct.port = inquiry->port};
    for (const struct shard *shard = view->shards.at; shard < end; shard++) {
        const enum gaps gaps = gaps_of_shard(shard, view->hosts, view->host_count);
        sampling.gaps_max = gaps > sampling.gaps_max ? gaps : sampling.gaps_max;
    }
    for (struct shard *shard = view->shards.at; shard < end; shard++)
        if (shard->has_current && shard->shard != MAP_SHARD)
            add_shard(&sampling, shard);
    const enum areg_error error = direct_run(&sampling.direct, inquiry_answer_ns(inquiry));
    for (unsigned i = 0; i < sampling.direct.request_count && !error; i++) {
        const struct direct_request *asked = &sampling.direct.requests[i];
        const struct shard *shard = asked->context;
        if (!asked->error && asked->reply.status == REPLY_OK)
            take_page(sample_of(&sampling, shard), &shard->current, &asked->reply);
    }
    direct_fini(&sampling.direct);
    double used_bytes = 0;
    for (unsigned i = 0; i < view->host_count; i++)
        used_bytes += sampling.has_slot[i] ? (double)view->hosts[i].status.used_bytes.value : 0;
    for (const struct shard *first = view->shards.at; first < end; first += first->pool->shard_count) {
        const struct sample *sample = sample_of(&sampling, first);
        sizes[sample - sampling.pools] = size_of(sample, first, slot_bytes_of(&sampling, sample, used_bytes));
    }
    return error;
}
