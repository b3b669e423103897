#include "sim/reads.h"

#include "codec/checksum.h"
#include "sim/inside.h"
#include "sim/subjects/watch_hosts.h"

#include <stdlib.h>

struct late_read {
    struct late_read *next;
    uint32_t number;
    struct sim_caller caller;
    unsigned turn;       /* from connection_begin_work() */
    struct slice header; /* counted */
    struct request request;
    struct fragment_fetch fetch; /* without a place: a reader only warms the index */
    bool is_fetched;
    bool misses_cache;
    bool is_kept; /* it waits for the end of an intent */
};

/* The fragment that a reply names, as the disk has it now; NULL: there is none. */
static const struct stored_entry *find_stored(struct store_txn *txn, const struct request *request, struct tag tag)
{
    static struct stored_register held;
    uint32_t slot;
    if (store_config_find(txn, request->config, &slot) != AREG_OK ||
        store_register_get(txn, slot, request->key, &held) != AREG_OK)
        return NULL;
    if (request->get_data.handoff.bits)
        return store_handoff_find(&held, tag, request->get_data.handoff);
    for (const struct stored_entry *entry = held.entries; entry < held.entries + held.entry_count; entry++)
        if (tag_equal(entry->entry.tag, tag))
            return entry;
    return NULL;
}

/* Whatever has happened during a fetch, a reply has the fragment that it names, and calls no intact one damaged. */
static void check_late_reply(struct sim *sim, const struct sim_host *host, struct store_txn *txn,
                             const struct request *request, const struct reply *reply)
{
    if (request->kind != MESSAGE_GET_DATA || reply->status != REPLY_OK)
        return;
    const struct data_reply *data = &reply->data;
    const struct stored_entry *sent = data->has_fragment ? find_stored(txn, request, data->fragment_tag) : NULL;
    if (data->has_fragment && (!sent || checksum_fragment(reply->payload) != sent->entry.fragment_checksum))
        broken(sim, "fetch", "host %s sent other bytes than those of its fragment", host->id.text);
    for (const struct entry *entry = data->entries; entry < data->entries + data->entry_count; entry++) {
        const struct stored_entry *blamed = entry->flags & ENTRY_DAMAGED ? find_stored(txn, request, entry->tag) : NULL;
        if (blamed && store_fragment_verify(txn, blamed) == AREG_OK)
            broken(sim, "fetch", "host %s called an intact fragment damaged", host->id.text);
    }
}

/* False: the fragment must first be fetched. With NULL, it is read at once. */
static bool answer(struct sim *sim, const struct sim_caller *to, const struct request *request,
                   struct fragment_fetch *fetch)
{
    if (request->kind == MESSAGE_WATCH) {
        watch_hosts_take(sim, to, request);
        return true;
    }
    const uint32_t host_index = to->host_index;
    const struct sim_host *host = &sim->hosts[host_index];
    struct reply reply;
    struct store_txn *txn = host_begin(host, STORE_READ);
    if (request->kind == MESSAGE_GET_DATA)
        replica_look_for_room(host->replica, txn, host_now(sim, host_index));
    store_defer_reads(txn, fetch);
    const enum areg_error error = replica_read(host->replica, txn, request, &reply);
    store_defer_reads(txn, NULL);
    if (error) {
        CHECK(error == AREG_EBUSY && fetch && !fetch->is_done);
        store_abort(txn);
        return false;
    }
    if (fetch)
        check_late_reply(sim, host, txn, request, &reply);
    if (request->kind == MESSAGE_RESCUE)
        heartbeats_take_roll_call(sim, host_index, txn, request, &reply);
    watch_told(sim, host_index, watch_answer(sim, host_index, txn, request, &reply));
    losses_watch_reply(sim, &reply);
    connection_answer(sim, to, &reply);
    if (request->kind == MESSAGE_GET_DATA && process_counts_costs(sim, to->client_index))
        sim->report->payload_bytes_answered += reply.payload.bytes;
    slice_unref(&reply.payload);
    store_abort(txn);
    struct request note;
    if (sim->options.repairs == SIM_REPAIRS_ON && replica_damage_note(request, &reply, &note))
        host_queue_note(sim, host_index, &note);
    return true;
}

static void plan_in(struct sim *sim, const struct late_read *read, uint64_t delay_ns)
{
    sim_push(sim, sim->now_ns + delay_ns,
             (struct event){.kind = EVENT_READ, .a = read->caller.host_index, .b = read->number});
}

/* A step may outlast several commits, and sometimes the grace time of an entry, or a whole change. */
static void plan_step(struct sim *sim, const struct late_read *read)
{
    const struct sim_host *host = &sim->hosts[read->caller.host_index];
    const bool is_long = fault_is_on(sim, FAULT_DISK) && random_below(&sim->random, 4) == 0;
    plan_in(sim, read, draw_scale(sim, 10 * US, is_long ? SECOND : 4 * host->disk_max_ns));
}

static bool must_keep(const struct sim_host *host, const struct request *request)
{
    struct store_txn *txn = host_begin(host, STORE_READ);
    const bool is_kept = replica_keeps_read(txn, request);
    store_abort(txn);
    return is_kept;
}

void reads_look_again(struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    for (struct late_read *read = host->late_reads; read; read = read->next) {
        if (!read->is_kept || must_keep(host, &read->request))
            continue;
        read->is_kept = false;
        plan_in(sim, read, 0);
    }
}

bool reads_miss_cache(struct sim *sim)
{
    return sim->options.late_reads == SIM_CALLS_ON && fault_is_on(sim, FAULT_DISK) && random_below(&sim->random, 2);
}

void reads_take(struct sim *sim, const struct sim_caller *from, const struct request *request, struct slice header)
{
    struct sim_host *host = &sim->hosts[from->host_index];
    struct fragment_fetch fetch = {0};
    if (request->kind == MESSAGE_GET_DATA && connection_is_clogged(sim, from)) {
        const struct reply busy = reply_for(request, REPLY_BUSY);
        connection_answer(sim, from, &busy);
        return;
    }
    const bool is_kept = must_keep(host, request);
    const bool misses = replica_reads_registers(request) && reads_miss_cache(sim);
    const bool has_cold_index = misses && random_below(&sim->random, 4) == 0;
    if (!is_kept && !has_cold_index && answer(sim, from, request, misses ? &fetch : NULL))
        return;
    struct late_read *read = malloc(sizeof *read);
    CHECK(read != NULL);
    *read = (struct late_read){.next = host->late_reads,
                               .number = ++host->late_read_count,
                               .caller = *from,
                               .turn = connection_begin_work(sim, from, 1),
                               .header = slice_ref(header),
                               .request = *request,
                               .fetch = fetch,
                               .is_fetched = is_kept,
                               .misses_cache = misses,
                               .is_kept = is_kept};
    host->late_reads = read;
    sim->report->late_read_count += !is_kept;
    sim->report->kept_read_count += is_kept;
    if (is_kept)
        plan_in(sim, read, INTENT_WAIT_MS * MS);
    else
        plan_step(sim, read);
}

static void drop(struct late_read **link)
{
    struct late_read *read = *link;
    *link = read->next;
    slice_unref(&read->header);
    slice_unref(&read->fetch.fragment);
    free(read);
}

void reads_go_on(struct sim *sim, uint32_t host_index, uint32_t read_number)
{
    struct sim_host *host = &sim->hosts[host_index];
    struct late_read **link = &host->late_reads;
    while (*link && (*link)->number != read_number)
        link = &(*link)->next;
    struct late_read *read = *link;
    if (!read)
        return;
    read->is_kept = false;
    if (!read->is_fetched) {
        if (read->fetch.place != 0)
            store_fragment_fetch(host->store, &read->fetch);
        else
            replica_warm(host->replica, host->store, &read->request);
        read->is_fetched = true;
        plan_step(sim, read);
        return;
    }
    if (!heartbeats_intercept(sim, &read->caller, &read->request) &&
        !answer(sim, &read->caller, &read->request, read->misses_cache ? &read->fetch : NULL)) {
        if (read->fetch.done_count >= FETCH_COUNT_MAX)
            broken(sim, "fetch", "host %s fetches for one read again and again", host->id.text);
        read->is_fetched = false;
        plan_step(sim, read);
        return;
    }
    connection_end_work(sim, &read->caller, read->turn, 1);
    connection_send_replies(sim, &read->caller);
    drop(link);
    host_wake(sim, host_index);
}

void reads_drop(struct sim_host *host)
{
    while (host->late_reads)
        drop(&host->late_reads);
}
