#include "reconfig/run/sharing.h"

#include "core/key_page.h"

/* Shards that are listed at a time. */
enum { WINDOW_COUNT = 64 };

enum probe_state { PROBE_UNFINISHED, PROBE_EMPTY, PROBE_MAY_HAVE_VALUES };

/* The search for a value in one shard. */
struct probe {
    uint32_t shard;
    enum probe_state state;
    struct slice after; /* counted; all keys up to this one are deleted */
    struct port_op op;
};

static void take_page(struct client_done *done, void *arg)
{
    struct probe *probe = arg;
    if (done->error || done->page.bytes > 0) {
        probe->state = PROBE_MAY_HAVE_VALUES;
    } else if (done->has_more) {
        slice_unref(&probe->after);
        probe->after = slice_ref(done->more_after);
    } else {
        probe->state = PROBE_EMPTY;
    }
}

/* The first key is usually enough. Whole pages are for passing tombstones. */
static void ask_page(struct port *port, struct probe *probe, uint64_t deadline_ns)
{
    const struct client_op request = {.kind = CLIENT_LIST,
                                      .shard = probe->shard,
                                      .deadline_ns = deadline_ns,
                                      .list = {.after = probe->after,
                                               .key_count_max = probe->after.bytes > 0 ? KEY_PAGE_COUNT_MAX : 1,
                                               .hears_all = true}};
    probe->op = (struct port_op){.outcome = take_page, .arg = probe};
    const enum areg_error error = port_submit(port, &request, &probe->op);
    const bool can_wait = error == AREG_EBUSY && port->running_count > 0;
    if (error && !can_wait)
        probe->state = PROBE_MAY_HAVE_VALUES;
}

static bool run_probes(struct port *port, struct probe *probes, unsigned count, uint64_t deadline_ns)
{
    do {
        unsigned empty_count = 0;
        for (struct probe *probe = probes; probe < probes + count; probe++) {
            if (probe->state == PROBE_UNFINISHED && probe->op.id == 0)
                ask_page(port, probe, deadline_ns);
            if (probe->state == PROBE_MAY_HAVE_VALUES)
                return false;
            empty_count += probe->state == PROBE_EMPTY;
        }
        if (empty_count == count)
            return true;
    } while (port_now_ns(port) < deadline_ns && port_wait(port, deadline_ns));
    return false;
}

static bool are_empty(struct port *port, struct probe *probes, unsigned count, uint64_t deadline_ns)
{
    const bool is_proven = run_probes(port, probes, count, deadline_ns);
    for (struct probe *probe = probes; probe < probes + count; probe++) {
        port_abandon(port, &probe->op);
        slice_unref(&probe->after);
    }
    return is_proven;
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

bool sharing_is_possible(struct inquiry *inquiry, const struct shards *shards)
{
    const uint64_t deadline_ns = inquiry_deadline_ns(inquiry);
    for (unsigned next = 0; next < shards->count;) {
        struct probe probes[WINDOW_COUNT];
        unsigned count = 0;
        for (; next < shards->count && count < WINDOW_COUNT; next++)
            if (is_neighbour(shards, &shards->at[next]))
                probes[count++] = (struct probe){.shard = shards->at[next].shard};
        if (!are_empty(inquiry->port, probes, count, deadline_ns))
            return true;
    }
    return false;
}
