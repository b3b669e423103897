#include "client/health/facts.h"

#include "client/health/hosts.h"
#include "core/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static uint64_t number_or_zero(const struct host_asked *host, const char *path)
{
    uint64_t number;
    return host_number(host, path, &number) ? number : 0;
}

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

bool host_free_bytes(const struct host_asked *host, uint64_t *free_bytes)
{
    if (host_number(host, FIGURE_FREE_BYTES, free_bytes))
        return true;
    if (!host_number(host, FIGURE_DISK_FREE_BYTES, free_bytes))
        return false;
    /* Older releases do not report their reserve, which shows only when they are full. */
    const uint64_t used_bytes = number_or_zero(host, FIGURE_USED_BYTES);
    const uint64_t quota_bytes = number_or_zero(host, FIGURE_QUOTA_BYTES);
    *free_bytes += excess(number_or_zero(host, FIGURE_FILE_BYTES), used_bytes);
    if (quota_bytes > 0 && excess(quota_bytes, used_bytes) < *free_bytes)
        *free_bytes = excess(quota_bytes, used_bytes);
    if (host_says(host, FIGURE_IS_FULL, "true"))
        *free_bytes = 0;
    return true;
}

/* The host that a name "ID@ADDRESS" stands for, or NULL. */
static const struct host_asked *find_named(const struct host_asked *hosts, unsigned host_count,
                                           const struct json_field *field)
{
    struct host_id id = {0};
    const char *at = memchr(field->name, '@', field->name_bytes);
    if (!at || at - field->name > HOST_ID_BYTES_MAX)
        return NULL;
    memcpy(id.text, field->name, (size_t)(at - field->name));
    return hosts_find(hosts, host_count, &id);
}

/* A host whose release does not report this figure is assumed to hear all others. */
static void take_unheard(const struct host_asked *hosts, unsigned host_count, struct host_asked *host)
{
    struct json_field heard;
    if (!host_figure(host, FIGURE_HEARD_MS, &heard) || heard.kind != JSON_NESTED)
        return;
    memset(host->facts.unheard, 0xFF, sizeof host->facts.unheard);
    struct json_reader reader = json_reader_on(heard.text, heard.text_bytes);
    for (struct json_field field; json_next(&reader, &field);) {
        const struct host_asked *peer = find_named(hosts, host_count, &field);
        uint64_t age_ms;
        if (peer && json_get_count(&field, &age_ms) && age_ms <= UNHEARD_MS)
            host->facts.unheard[(peer - hosts) / 64] &= ~(UINT64_C(1) << (peer - hosts) % 64);
    }
}

/* Later releases may have more causes for a fence. */
void host_take_fence(struct host_asked *host)
{
    struct json_field state;
    host->facts.is_waiting = host_says(host, FIGURE_FENCE, "waiting");
    host->facts.is_fenced =
        host_figure(host, FIGURE_FENCE, &state) && !host->facts.is_waiting && !host_says(host, FIGURE_FENCE, "none");
}

static void take_transfers(struct host_asked *host)
{
    struct host_facts *facts = &host->facts;
    facts->has_transfers = host_figure(host, FIGURE_TRANSFERS, &facts->transfers);
    facts->has_stuck_transfer =
        facts->has_transfers && memmem(facts->transfers.text, facts->transfers.text_bytes, "stuck", strlen("stuck"));
}

bool host_transfer_is(const struct host_asked *host, const struct config *config, const char *state)
{
    char entry[64];
    const int bytes =
        snprintf(entry, sizeof entry, "\"%" PRIu32 "/c%" PRIu32 "\":\"%s\"", config->shard, config->index, state);
    return host->facts.has_transfers &&
           memmem(host->facts.transfers.text, host->facts.transfers.text_bytes, entry, (size_t)bytes);
}

void hosts_take_facts(struct host_asked *hosts, unsigned host_count)
{
    CHECK(host_count <= DEALER_COUNT_MAX); /* hosts_ask() refuses more */
    for (unsigned i = 0; i < host_count; i++) {
        struct host_asked *host = &hosts[i];
        struct json_field shards;
        uint64_t index_bytes;
        host->facts = (struct host_facts){
            .damaged_count = number_or_zero(host, FIGURE_DAMAGED),
            .is_stalled = number_or_zero(host, FIGURE_BATCH_AGE_US) > STALLED_S * UINT64_C(1000000),
            .quota_bytes = number_or_zero(host, FIGURE_QUOTA_BYTES),
            .shares_fragments = host_number(host, FIGURE_INDEX_BYTES, &index_bytes),
            .used_bytes = number_or_zero(host, FIGURE_USED_BYTES),
            .is_unrestored = !host_figure(host, FIGURE_RESTORED_SHARDS, &shards) || shards.text_bytes == strlen("[]"),
            .is_settled = number_or_zero(host, FIGURE_UPTIME_S) >= UNHEARD_MS / 1000,
        };
        host->facts.has_free_bytes = host_free_bytes(host, &host->facts.free_bytes);
        host->facts.checks_data = host_figure(host, FIGURE_REPAIR_SHARDS, &shards);
        if (host->facts.checks_data)
            host->facts.lacking_shards = shards;
        take_transfers(host);
        host_take_fence(host);
        take_unheard(hosts, host_count, host);
    }
}

bool host_misses(const struct host_asked *hosts, const struct host_asked *from, const struct host_asked *to)
{
    return from != to && from->facts.is_settled && to->facts.is_settled &&
           (from->facts.unheard[(to - hosts) / 64] >> (to - hosts) % 64 & 1);
}
