#include "client/health/census.h"

#include "client/health/findings.h"
#include "core/minmax.h"
#include "core/text/escape.h"
#include "core/text/json.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <string.h>

enum {
    SHOWN_KEY_COUNT_MAX = 10,
    KEY_JSON_BYTES_MAX = 6 * AREG_KEY_BYTES_MAX, /* every byte as \u00XX */
};

/* ---------------------------------------------------------------- kinds of hosts */

typedef bool host_test_fn(const struct cluster_view *view, const struct host_asked *host);

static bool is_serving(const struct cluster_view *view, const struct host_asked *host)
{
    const struct host_findings findings = findings_of_host(view, host);
    return findings.is_member && findings.state == MEMBER_UP && host->text;
}

static bool is_absent(const struct cluster_view *view, const struct host_asked *host)
{
    return findings_of_host(view, host).is_member && !is_serving(view, host);
}

static bool is_older(const struct cluster_view *view, const struct host_asked *host)
{
    return !host->status.can_scrub && is_serving(view, host);
}

static bool is_checked(const struct cluster_view *view, const struct host_asked *host)
{
    return host->status.can_scrub && is_serving(view, host);
}

static bool is_unchecked(const struct cluster_view *view, const struct host_asked *host)
{
    return is_absent(view, host) || is_older(view, host);
}

static bool is_catching_up(const struct cluster_view *view, const struct host_asked *host)
{
    return findings_lack(view, host).is_catching_up;
}

static bool is_behind(const struct cluster_view *view, const struct host_asked *host)
{
    return findings_lack(view, host).is_behind;
}

static bool is_scrubbing(const struct cluster_view *view, const struct host_asked *host)
{
    return host->status.scrub.is_running && is_checked(view, host);
}

static bool is_never_scrubbed(const struct cluster_view *view, const struct host_asked *host)
{
    return !host->status.scrub.age_s.is_known && is_checked(view, host);
}

static bool is_unscheduled(const struct cluster_view *view, const struct host_asked *host)
{
    return host->status.scrub.is_off && is_checked(view, host);
}

static bool has_any(const struct cluster_view *view, host_test_fn *passes)
{
    for (unsigned i = 0; i < view->host_count; i++)
        if (passes(view, &view->hosts[i]))
            return true;
    return false;
}

/* The checked host whose last scrub is the oldest; NULL if none has finished one. */
static const struct host_asked *find_oldest_scrub(const struct cluster_view *view, uint64_t *oldest_s)
{
    const struct host_asked *oldest = NULL;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const uint64_t age_s = host->status.scrub.age_s.value;
        if (host->status.scrub.age_s.is_known && is_checked(view, host) && (!oldest || age_s > *oldest_s)) {
            oldest = host;
            *oldest_s = age_s;
        }
    }
    return oldest;
}

bool census_scrub_age(const struct cluster_view *view, uint64_t *age_s)
{
    return find_oldest_scrub(view, age_s) && !has_any(view, is_never_scrubbed);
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

static const char *pool_of(const struct cluster_view *view, uint32_t number)
{
    const struct shard *shard = shards_find(&view->shards, number);
    return shard ? shard->pool->name : "";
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
    census->lacking.is_exact &= !has_any(view, is_catching_up);
    bool are_all_named = true;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        are_all_named &= add_keys(view, host, true, census) == findings_lack(view, host).lost_count;
    census->lost.count = u64_max(census->lost.count, census->key_count);
    census->lost.is_exact |= are_all_named;
    add_stuck_keys(view, census);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        add_keys(view, host, false, census);
}

/* ---------------------------------------------------------------- text */

/* The hosts that pass a test, between two texts; nothing if there are none. */
static void print_hosts(FILE *to, const struct cluster_view *view, host_test_fn *passes, const char *before,
                        const char *after)
{
    unsigned count = 0;
    for (unsigned i = 0; i < view->host_count; i++)
        if (passes(view, &view->hosts[i]))
            fprintf(to, "%s%s", count++ ? " " : before, view->hosts[i].id.text);
    if (count > 0)
        fputs(after, to);
}

/* Unescape a string from a host; false if it is malformed. */
static bool unescape(const struct json_field *field, char to[KEY_JSON_BYTES_MAX], size_t *bytes)
{
    return field->text_bytes <= KEY_JSON_BYTES_MAX && json_unescape(field, to, bytes);
}

static void print_string(FILE *to, const struct json_field *field)
{
    char text[KEY_JSON_BYTES_MAX];
    size_t bytes;
    if (unescape(field, text, &bytes))
        escape_print_bytes(to, text, bytes);
}

static bool is_same_text(const struct json_field *a, const struct json_field *b)
{
    return slice_equal(slice_borrow(a->text, a->text_bytes), slice_borrow(b->text, b->text_bytes));
}

/* Whether an earlier register is of the same object, and in the same state. */
static bool repeats_object(const struct census *census, const struct lacking_key *key)
{
    for (const struct lacking_key *other = census->keys; key->object.text && other < key; other++)
        if (shard_pool_number(other->shard) == shard_pool_number(key->shard) &&
            is_same_text(&other->object, &key->object) && is_same_text(&other->state, &key->state))
            return true;
    return false;
}

static void print_keys(FILE *to, const struct cluster_view *view, const struct census *census, bool is_verbose)
{
    unsigned count = 0;
    uint64_t unnamed_count = census->lost.count;
    for (const struct lacking_key *key = census->keys; key < census->keys + census->key_count; key++) {
        const bool is_repeated = repeats_object(census, key);
        if (!is_verbose && (!key->is_lost || (!is_repeated && count++ == SHOWN_KEY_COUNT_MAX)))
            break;
        unnamed_count -= key->is_lost;
        if (is_repeated)
            continue;
        fputs("  ", to);
        print_string(to, &key->state);
        fputs(key->object.text ? ": object \"" : ": \"", to);
        print_string(to, key->object.text ? &key->object : &key->key);
        fputs((key->object.text ? key->is_object_base64 : key->is_base64) ? "\" (base64)" : "\"", to);
        fprintf(to, shards_founded_map(&view->shards) ? " in pool %s\n" : "\n", pool_of(view, key->shard));
    }
    if (unnamed_count > 0 && unnamed_count == census->lost.count)
        fputs("  hosts name the lost registers only to admins, and in their logs\n", to);
    else if (unnamed_count > 0)
        fprintf(to, "  and %" PRIu64 " more lost; hosts name only a few at a time\n", unnamed_count);
}

static void print_tally(FILE *to, struct tally tally, const char *singular, const char *plural)
{
    fprintf(to, "%s%" PRIu64 " %s", tally.is_exact ? "" : "at least ", tally.count,
            tally.count == 1 ? singular : plural);
}

void census_print(FILE *to, const struct cluster_view *view, const struct census *census, bool is_verbose)
{
    const bool is_lost = census->lost.count > 0;
    fputs("data: ", to);
    if (is_lost)
        print_tally(to, census->lost, "value is lost", "values are lost");
    if (census->lacking.count > 0) {
        fputs(is_lost ? "; " : "", to);
        print_tally(to, census->lacking, "register lacks fragments", "registers lack fragments");
    } else if (!is_lost && has_any(view, is_behind)) {
        fputs("no fragment is known to be damaged", to);
    } else if (!is_lost) {
        fputs(has_any(view, is_checked) ? "no fragment is known to be damaged or missing" : "not checked", to);
    }
    print_hosts(to, view, is_behind, "; missing some for under a minute: ", "");
    print_hosts(to, view, is_catching_up, "; still catching up: ", "");
    fputc('\n', to);
    print_keys(to, view, census, is_verbose);
    print_hosts(to, view, is_absent, "  not checked: ", " (not serving)\n");
    print_hosts(to, view, is_older, "  not checked: ", " (an older release, which finds damage only in a read)\n");
}

void census_print_scrubs(FILE *to, const struct cluster_view *view)
{
    char age[UNITS_TEXT_BYTES];
    uint64_t age_s = 0;
    const struct host_asked *oldest = find_oldest_scrub(view, &age_s);
    if (!has_any(view, is_checked))
        return;
    if (!oldest)
        fputs("scrub: none has finished yet", to);
    else if (has_any(view, is_never_scrubbed))
        print_hosts(to, view, is_never_scrubbed, "scrub: none has finished yet on ", "");
    else
        fprintf(to, "scrub: the oldest ended %s ago, on %s", units_print_age(age_s, age), oldest->id.text);
    print_hosts(to, view, is_scrubbing, "; running on ", "");
    print_hosts(to, view, is_unscheduled, "; only on request on ", "");
    fputc('\n', to);
}

/* ---------------------------------------------------------------- JSON */

static void print_hosts_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                             host_test_fn *passes)
{
    json_begin_array(json, name);
    for (unsigned i = 0; i < view->host_count; i++)
        if (passes(view, &view->hosts[i]))
            json_string(json, NULL, view->hosts[i].id.text);
    json_end_array(json);
}

static void print_string_json(struct json_writer *json, const char *name, const struct json_field *field)
{
    char text[KEY_JSON_BYTES_MAX];
    size_t bytes;
    const bool is_valid = unescape(field, text, &bytes) && json_is_utf8(text, bytes);
    json_substring(json, name, text, is_valid ? bytes : 0);
}

static void print_key_json(struct json_writer *json, const struct cluster_view *view, const struct lacking_key *key)
{
    json_begin_object(json, NULL);
    json_uint(json, "shard", key->shard);
    json_string(json, "pool", pool_of(view, key->shard));
    print_string_json(json, key->is_base64 ? "key_base64" : "key", &key->key);
    if (key->object.text)
        print_string_json(json, key->is_object_base64 ? "object_base64" : "object", &key->object);
    print_string_json(json, "state", &key->state);
    json_end_object(json);
}

void census_print_json(struct json_writer *json, const struct cluster_view *view, const struct census *census)
{
    uint64_t age_s = 0;
    json_begin_object(json, "data");
    json_uint(json, "lacking", census->lacking.count);
    json_bool(json, "lacking_is_exact", census->lacking.is_exact);
    json_uint(json, "lost", census->lost.count);
    json_bool(json, "lost_is_exact", census->lost.is_exact);
    json_begin_array(json, "registers");
    for (const struct lacking_key *key = census->keys; key < census->keys + census->key_count; key++)
        print_key_json(json, view, key);
    json_end_array(json);
    print_hosts_json(json, "catching_up", view, is_catching_up);
    print_hosts_json(json, "not_checked", view, is_unchecked);
    print_hosts_json(json, "scrubbing", view, is_scrubbing);
    print_hosts_json(json, "never_scrubbed", view, is_never_scrubbed);
    if (census_scrub_age(view, &age_s))
        json_uint(json, "scrub_age_s", age_s);
    else
        json_null(json, "scrub_age_s");
    json_end_object(json);
}
