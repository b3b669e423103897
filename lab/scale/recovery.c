/*
 * The study "recovery": how long it takes to rebuild lost hosts. Other hosts take their slots
 * [reconfig/placement/placement.h], and fetch k fragments of each register from the first k surviving members. Several
 * new members of a shard divide its registers, and send each other their fragments. Each host's rate is limited in both
 * directions.
 *
 * Registers move in portions, a few at a time. The clock starts with the admin's command. The protocol's rounds, which
 * take less than a second, are not modelled. Neither is client traffic, for which the rate limit leaves room.
 */
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/timer_heap.h"
#include "lab/scale/field.h"
#include "lab/scale/study.h"

#include <math.h>
#include <stdlib.h>

enum {
    PORTION_COUNT = 250,    /* for each worker; enough to make the last portion negligible */
    PORTIONS_UNDER_WAY = 2, /* one is received while the next one is being sent */
};

/* One new member of one shard, and what it moves. */
struct shard_worker {
    uint32_t shard;
    uint16_t host;
    unsigned source_count;
    uint16_t sources[MEMBER_COUNT_MAX];
    unsigned other_count; /* new members that are sent their fragments */
    uint16_t others[MEMBER_COUNT_MAX];
    double fragment_bytes;   /* of one portion, at one position */
    unsigned portions_begun; /* portions whose fetching has begun */
    unsigned portions_ended; /* portions that are completely stored */
    unsigned missing[PORTIONS_UNDER_WAY];
};

/* A host's rate limiter: one FIFO queue for each direction. */
struct gate {
    uint64_t sends_until_ns;
    uint64_t receives_until_ns;
    double sent_bytes;
    double received_bytes;
};

enum event_kind { EVENT_ARRIVED, EVENT_STORED };
/* The words of an event's timer. */
enum { WORD_KIND, WORD_WORKER, WORD_SLOT, WORD_OTHER };

struct recovery {
    const struct scale_options *options;
    struct timer_heap events;
    uint64_t planned_count; /* events of one instant happen in the order of their planning */
    uint64_t now_ns;
    struct gate *gates;
    unsigned worker_count;
    struct shard_worker *workers;
    unsigned *open_workers; /* unfinished workers of each shard */
    unsigned shard_count;   /* shards that got new members */
    unsigned lost_count;    /* shards with fewer than k surviving members */
    unsigned whole_count;
    uint64_t *whole_ns; /* the times at which shards were fully rebuilt, sorted */
};

static uint64_t gate_ns(const struct recovery *recovery, double bytes)
{
    return (uint64_t)(bytes * 1e9 / (double)recovery->options->background_bytes_per_s);
}

/* Queue one portion at the sender's rate limiter, and plan its arrival at the receiver. */
static void send(struct recovery *recovery, uint16_t from, uint32_t worker, unsigned slot, unsigned other)
{
    const double bytes = recovery->workers[worker].fragment_bytes;
    struct gate *gate = &recovery->gates[from];
    gate->sends_until_ns = u64_max(gate->sends_until_ns, recovery->now_ns) + gate_ns(recovery, bytes);
    gate->sent_bytes += bytes;
    const struct timer event = {.due_ns = gate->sends_until_ns + recovery->options->delay_max_ns,
                                .tie = recovery->planned_count++,
                                .words = {EVENT_ARRIVED, worker, slot, other}};
    timer_heap_set(&recovery->events, &event);
}

/* Queue bytes at the receiver's rate limiter. Returns when all of them are received. */
static uint64_t receive(struct recovery *recovery, uint16_t at, double bytes)
{
    struct gate *gate = &recovery->gates[at];
    gate->receives_until_ns = u64_max(gate->receives_until_ns, recovery->now_ns) + gate_ns(recovery, bytes);
    gate->received_bytes += bytes;
    return gate->receives_until_ns;
}

static void begin_portion(struct recovery *recovery, uint32_t index)
{
    struct shard_worker *worker = &recovery->workers[index];
    if (worker->portions_begun == PORTION_COUNT)
        return;
    const unsigned slot = worker->portions_begun++ % PORTIONS_UNDER_WAY;
    worker->missing[slot] = worker->source_count + worker->other_count;
    for (unsigned i = 0; i < worker->source_count; i++)
        send(recovery, worker->sources[i], index, slot, PLACEMENT_NOBODY);
}

static void end_portion(struct recovery *recovery, uint32_t index)
{
    struct shard_worker *worker = &recovery->workers[index];
    if (++worker->portions_ended == PORTION_COUNT && --recovery->open_workers[worker->shard] == 0)
        recovery->whole_ns[recovery->whole_count++] = recovery->now_ns;
    begin_portion(recovery, index);
}

static void happen(struct recovery *recovery, struct timer event)
{
    const uint32_t index = event.words[WORD_WORKER];
    const uint32_t slot = event.words[WORD_SLOT];
    const uint32_t other = event.words[WORD_OTHER];
    struct shard_worker *worker = &recovery->workers[index];
    recovery->now_ns = event.due_ns;
    if (event.words[WORD_KIND] == EVENT_ARRIVED) {
        const uint16_t at = other == PLACEMENT_NOBODY ? worker->host : worker->others[other];
        event.due_ns = receive(recovery, at, worker->fragment_bytes);
        event.tie = recovery->planned_count++;
        event.words[WORD_KIND] = EVENT_STORED;
        timer_heap_set(&recovery->events, &event);
        return;
    }
    if (--worker->missing[slot] == worker->other_count)
        for (unsigned i = 0; i < worker->other_count; i++)
            send(recovery, worker->host, index, slot, i);
    if (worker->missing[slot] == 0)
        end_portion(recovery, index);
}

/* The workers of one shard, each for an equal part of its registers. */
static void add_workers(struct recovery *recovery, const struct field *field, uint32_t shard)
{
    const unsigned n = field->rules.member_count;
    const uint16_t *now = field_members(field, shard);
    const uint16_t *then = &field->before[(size_t)shard * n];
    struct shard_worker made = {.shard = shard};
    uint16_t comers[MEMBER_COUNT_MAX];
    unsigned comer_count = 0;
    for (unsigned i = 0; i < n; i++) {
        if (now[i] != then[i])
            comers[comer_count++] = now[i];
        if (field->hosts[then[i]].weight > 0 && made.source_count < recovery->options->code.k)
            made.sources[made.source_count++] = then[i];
    }
    if (comer_count == 0)
        return;
    recovery->shard_count++;
    if (made.source_count < recovery->options->code.k) {
        recovery->lost_count++;
        return;
    }
    /* A mean slot holds a host's bytes divided by its slots. Scale that by the shard's number of registers. */
    const double slots_of_host = (double)field_slot_count(field) / recovery->options->host_count;
    const double keys_of_shard = (double)recovery->options->key_count / field->rules.shard_count;
    const double slot_bytes =
        (double)recovery->options->host_bytes / slots_of_host * ((double)field->shard_keys[shard] / keys_of_shard);
    made.fragment_bytes = slot_bytes / comer_count / PORTION_COUNT;
    recovery->open_workers[shard] = comer_count;
    for (unsigned i = 0; i < comer_count; i++) {
        struct shard_worker *worker = &recovery->workers[recovery->worker_count++];
        *worker = made;
        worker->host = comers[i];
        for (unsigned j = 0; j < comer_count; j++)
            if (j != i)
                worker->others[worker->other_count++] = comers[j];
    }
}

static void tell(const struct recovery *recovery, const struct field *field, struct scale_result *result)
{
    const struct scale_options *options = recovery->options;
    double busiest_bytes = 0;
    double network_bytes = 0;
    unsigned receivers = 0;
    unsigned senders = 0;
    for (unsigned i = 0; i < field->host_count; i++) {
        const struct gate *gate = &recovery->gates[i];
        busiest_bytes = fmax(busiest_bytes, fmax(gate->sent_bytes, gate->received_bytes));
        network_bytes += gate->sent_bytes;
        receivers += gate->received_bytes > 0;
        senders += gate->sent_bytes > 0;
    }
    const double least_s = busiest_bytes / (double)options->background_bytes_per_s;
    const double full_s = recovery->whole_count ? (double)recovery->whole_ns[recovery->whole_count - 1] / 1e9 : 0;
    for (unsigned row = 1; row <= STUDY_RECOVERY_ROWS; row++) {
        const unsigned whole = (recovery->whole_count * row + STUDY_RECOVERY_ROWS - 1) / STUDY_RECOVERY_ROWS;
        struct scale_table *table = &result->points;
        study_row(options, result);
        scale_cell_text(table, "change", options->change);
        scale_cell_count(table, "host_bytes", options->host_bytes);
        scale_cell_count(table, "background_bytes_per_s", options->background_bytes_per_s);
        scale_cell_count(table, "shards_hit", recovery->shard_count);
        scale_cell_count(table, "shards_lost", recovery->lost_count);
        scale_cell_count(table, "receivers", receivers);
        scale_cell_count(table, "senders", senders);
        scale_cell_number(table, "network_bytes", network_bytes);
        scale_cell_number(table, "whole_share", (double)row / STUDY_RECOVERY_ROWS);
        if (whole > 0)
            scale_cell_number(table, "whole_s", (double)recovery->whole_ns[whole - 1] / 1e9);
        scale_cell_number(table, "full_s", full_s);
        scale_cell_number(table, "bound_full_s", least_s);
    }
    scale_check_most(result, "nothing-lost", recovery->lost_count, 0, "shards that have too few fragments left");
    scale_check_most(result, "recovery-parallel", full_s, least_s * 1.25 + 1,
                     "full_s; the limit is 25 % above the busiest host's transfer time, plus 1 s");
}

enum areg_error study_recovery(const struct scale_options *options, struct field *field, struct scale_result *result)
{
    struct recovery recovery = {
        .options = options,
        .gates = calloc(PLACEMENT_HOST_COUNT_MAX, sizeof *recovery.gates),
        .workers = calloc(field_slot_count(field), sizeof *recovery.workers),
        .open_workers = calloc(options->shard_count, sizeof *recovery.open_workers),
        .whole_ns = calloc(options->shard_count, sizeof *recovery.whole_ns),
    };
    const bool has_memory = recovery.gates && recovery.workers && recovery.open_workers && recovery.whole_ns;
    const enum areg_error error = has_memory ? field_change(field, options) : AREG_ENOMEM;
    if (!error) {
        for (uint32_t shard = 0; shard < options->shard_count; shard++)
            add_workers(&recovery, field, shard);
        for (uint32_t i = 0; i < recovery.worker_count; i++)
            for (unsigned j = 0; j < PORTIONS_UNDER_WAY; j++)
                begin_portion(&recovery, i);
        for (struct timer event; timer_heap_pop(&recovery.events, &event);)
            happen(&recovery, event);
        CHECK(recovery.whole_count == recovery.shard_count - recovery.lost_count);
        tell(&recovery, field, result);
    }
    timer_heap_fini(&recovery.events);
    free(recovery.gates);
    free(recovery.workers);
    free(recovery.open_workers);
    free(recovery.whole_ns);
    return error;
}
