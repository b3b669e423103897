#include "reconfig/run/tuning/sharing.h"

#include "core/register/key_page.h"

/* Shards that are listed at a time. */
enum { WINDOW_COUNT = 64 };

/* The search for a value in one shard. */
struct probe {
    uint32_t shard;
    enum sharing result; /* so far */
    bool has_ended;
    struct slice after; /* counted; all keys up to this one are deleted */
    struct port_op op;
};

static void take_page(struct client_done *done, void *arg)
{
    struct probe *probe = arg;
    probe->result = done->error ? SHARING_UNKNOWN : done->page.bytes > 0 ? SHARING_FOUND : SHARING_NONE;
    probe->has_ended = probe->result != SHARING_NONE || !done->has_more;
    slice_unref(&probe->after);
    if (!probe->has_ended)
        probe->after = slice_ref(done->more_after);
}

/* The first key is usually enough. After a tombstone, ask for full pages. */
static void ask_page(struct inquiry *inquiry, struct probe *probe)
{
    const struct client_op request = {.kind = CLIENT_LIST,
                                      .shard = probe->shard,
                                      .deadline_ns = inquiry_deadline_ns(inquiry),
                                      .list = {.after = probe->after,
                                               .key_count_max = probe->after.bytes > 0 ? KEY_PAGE_COUNT_MAX : 1,
                                               .hears_all = true}};
    probe->op = (struct port_op){.outcome = take_page, .arg = probe};
    const enum areg_error error = port_submit(inquiry->port, &request, &probe->op);
    const bool can_wait = error == AREG_EBUSY && inquiry->port->running_count > 0;
    if (error && !can_wait)
        probe->result = SHARING_UNKNOWN;
}

/* It may leave operations running. */
static enum sharing run_probes(struct inquiry *inquiry, struct probe *probes, unsigned count)
{
    do {
        unsigned empty_count = 0;
        for (struct probe *probe = probes; probe < probes + count; probe++) {
            if (!probe->has_ended && probe->op.id == 0)
                ask_page(inquiry, probe);
            if (probe->result != SHARING_NONE)
                return probe->result;
            empty_count += probe->has_ended;
        }
        if (empty_count == count)
            return SHARING_NONE;
    } while (port_wait(inquiry->port, UINT64_MAX));
    return SHARING_UNKNOWN;
}

static bool has_selected_host(const struct shards *shards, const struct config *config)
{
    for (unsigned i = 0; i < config->member_count; i++)
        if (shards_select_host(shards, &config->members[i].id))
            return true;
    return false;
}

static bool is_neighbour(const struct shards *shards, const struct shard *shard)
{
    if (shard->is_selected || shard->shard == MAP_SHARD)
        return false;
    struct shard known = *shard;
    return !shard_guess(&known, shards->map) || has_selected_host(shards, &known.current) ||
           (known.has_pending && has_selected_host(shards, &known.pending));
}

enum sharing sharing_find(struct inquiry *inquiry, const struct shards *shards)
{
    enum sharing result = SHARING_NONE;
    for (unsigned next = 0; next < shards->count && result == SHARING_NONE;) {
        struct probe probes[WINDOW_COUNT];
        unsigned count = 0;
        for (; next < shards->count && count < WINDOW_COUNT; next++)
            if (is_neighbour(shards, &shards->at[next]))
                probes[count++] = (struct probe){.shard = shards->at[next].shard};
        result = run_probes(inquiry, probes, count);
        for (unsigned i = 0; i < count; i++) {
            port_abandon(inquiry->port, &probes[i].op);
            slice_unref(&probes[i].after);
        }
    }
    return result;
}
