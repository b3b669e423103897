#include "reconfig/health/census.h"

#include "core/base/minmax.h"
#include "core/text/json_writer.h"
#include "reconfig/health/findings.h"

#include <string.h>

/* ---------------------------------------------------------------- kinds of hosts */

static bool is_checked(const struct cluster_view *view, const struct host_asked *host)
{
    const struct host_findings findings = findings_of_host(view, host);
    return findings.is_member && findings.state == MEMBER_UP && host->text;
}

bool census_host_is(const struct cluster_view *view, const struct host_asked *host, enum census_kind kind)
{
    switch (kind) {
    case CENSUS_CHECKED:
        return is_checked(view, host);
    case CENSUS_UNCHECKED:
        return findings_of_host(view, host).is_member && !is_checked(view, host);
    case CENSUS_CATCHING_UP:
        return findings_lack(view, host).is_catching_up;
    case CENSUS_BEHIND:
        return findings_lack(view, host).is_behind;
    case CENSUS_SCRUBBING:
        return host->status.scrub.is_running && is_checked(view, host);
    case CENSUS_NEVER_SCRUBBED:
        return !host->status.scrub.age_s.is_known && is_checked(view, host);
    case CENSUS_UNSCHEDULED:
        return host->status.scrub.is_off && is_checked(view, host);
    }
    return false;
}

bool census_has_any(const struct cluster_view *view, enum census_kind kind)
{
    for (unsigned i = 0; i < view->host_count; i++)
        if (census_host_is(view, &view->hosts[i], kind))
            return true;
    return false;
}

const struct host_asked *census_oldest_scrub(const struct cluster_view *view)
{
    const struct host_asked *oldest = NULL;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host->status.scrub.age_s.is_known && is_checked(view, host) &&
            (!oldest || host->status.scrub.age_s.value > oldest->status.scrub.age_s.value))
            oldest = host;
    return oldest;
}

bool census_scrub_age(const struct cluster_view *view, uint64_t *age_s)
{
    const struct host_asked *oldest = census_oldest_scrub(view);
    *age_s = oldest ? oldest->status.scrub.age_s.value : 0;
    return oldest && !census_has_any(view, CENSUS_NEVER_SCRUBBED);
}

/* ---------------------------------------------------------------- counting */

static uint64_t lost_count(struct lack lack)
{
    return lack.lost_count;
}

/* Members of one shard may all count the same registers, but different shards have different ones. */
static struct tally tally_up(const struct cluster_view *view, uint64_t (*count_of)(struct lack))
{
    uint64_t shard_counts[MAP_SHARD_COUNT_MAX + 1] = {0}; /* by position */
    uint64_t host_sum = 0;
    uint64_t shard_sum = 0;
    struct tally tally = {0};
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        struct json_reader reader = lack_reader_on(host);
        struct lack lack;
        for (uint32_t shard; lack_next(host, &reader, &shard, &lack);)
            if (shard != SHARD_OTHERS && findings_counts(view, host, shard)) {
                uint64_t *count = &shard_counts[shards_position(&view->shards, shard)];
                *count = u64_max(*count, count_of(lack));
            }
        const uint64_t count = count_of(findings_lack(view, host));
        tally.count = u64_max(tally.count, count);
        host_sum += count;
    }
    for (unsigned i = 0; i < view->shards.count; i++)
        shard_sum += shard_counts[i];
    tally.count = u64_max(tally.count, shard_sum);
    tally.is_exact = tally.count == host_sum;
    return tally;
}

static bool has_key(const struct census *census, const struct lacking_key *key)
{
    for (const struct lacking_key *known = census->keys; known < census->keys + census->key_count; known++)
        if (known->shard == key->shard && known->is_base64 == key->is_base64 &&
            known->key.text_bytes == key->key.text_bytes &&
            memcmp(known->key.text, key->key.text, key->key.text_bytes) == 0)
            return true;
    return false;
}

/* Add the lost registers that the host names, or the others. Returns how many of them are in the census now. */
static uint64_t add_keys(const struct cluster_view *view, const struct host_asked *host, bool is_lost,
                         struct census *census)
{
    struct json_reader reader = lacking_key_reader_on(host);
    uint64_t count = 0;
    for (struct lacking_key key; census->key_count < CENSUS_KEY_COUNT_MAX && lacking_key_next(&reader, &key);) {
        if (key.is_lost != is_lost || !findings_counts(view, host, key.shard))
            continue;
        const struct lack lack = lack_in_shard(host, key.shard);
        if ((is_lost ? lack.lost_count : lack_count(lack)) == 0)
            continue; /* It has been missing for less than MISSING_S_MIN. */
        count++;
        if (!has_key(census, &key))
            census->keys[census->key_count++] = key;
    }
    return count;
}

/* Workers find lost registers that no read or scrub has met. */
static void add_stuck_keys(const struct cluster_view *view, struct census *census)
{
    if (view->stuck_count == 0)
        return;
    struct json_reader reader = json_reader_on(view->stuck_keys, strlen(view->stuck_keys));
    for (struct lacking_key key; census->key_count < CENSUS_KEY_COUNT_MAX && lacking_key_next(&reader, &key);)
        if (!has_key(census, &key))
            census->keys[census->key_count++] = key;
    const uint64_t count = u64_max(view->stuck_count, u64_max(census->lost.count, census->key_count));
    census->lost = (struct tally){count, count == view->stuck_count && !view->has_more_stuck};
}

void census_take(const struct cluster_view *view, struct census *census)
{
    *census = (struct census){.lacking = tally_up(view, lack_count), .lost = tally_up(view, lost_count)};
    census->lacking.is_exact &= !census_has_any(view, CENSUS_CATCHING_UP);
    bool are_all_named = true;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        are_all_named &= add_keys(view, host, true, census) == findings_lack(view, host).lost_count;
    census->lost.count = u64_max(census->lost.count, census->key_count);
    census->lost.is_exact |= are_all_named;
    add_stuck_keys(view, census);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        add_keys(view, host, false, census);
}
