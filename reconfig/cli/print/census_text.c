#include "reconfig/cli/print/census_text.h"

#include "core/text/escape.h"
#include "core/text/units.h"
#include "core/text/utf8.h"

#include <inttypes.h>

enum {
    SHOWN_KEY_COUNT_MAX = 10,
    KEY_JSON_BYTES_MAX = 6 * AREG_KEY_BYTES_MAX, /* every byte as \u00XX */
};

static const char *pool_of(const struct cluster_view *view, uint32_t number)
{
    const struct shard *shard = shards_find(&view->shards, number);
    return shard ? shard->pool->name : "";
}

/* ---------------------------------------------------------------- text */

/* The hosts of a kind, between two texts; nothing if there are none. */
static void print_hosts(FILE *to, const struct cluster_view *view, enum census_kind kind, const char *before,
                        const char *after)
{
    unsigned count = 0;
    for (unsigned i = 0; i < view->host_count; i++)
        if (census_host_is(view, &view->hosts[i], kind))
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

/* A host names a register only after its repair has failed. */
static bool has_lasting_damage(const struct cluster_view *view, const struct census *census)
{
    for (const struct lacking_key *key = census->keys; key < census->keys + census->key_count; key++)
        if (key->is_damaged)
            return !census_has_any(view, CENSUS_UNCHECKED);
    return false;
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
    } else if (!is_lost && census_has_any(view, CENSUS_BEHIND)) {
        fputs("no fragment is known to be damaged", to);
    } else if (!is_lost) {
        fputs(census_has_any(view, CENSUS_CHECKED) ? "no fragment is known to be damaged or missing" : "not checked",
              to);
    }
    print_hosts(to, view, CENSUS_BEHIND, "; missing some for under a minute: ", "");
    print_hosts(to, view, CENSUS_CATCHING_UP, "; still catching up: ", "");
    fputc('\n', to);
    const bool names_damaged = !is_lost && has_lasting_damage(view, census);
    print_keys(to, view, census, is_verbose || names_damaged);
    if (names_damaged)
        fputs("  an interrupted write cannot be repaired: while the damage stays, read the key, and write it again\n",
              to);
    print_hosts(to, view, CENSUS_UNCHECKED, "  not checked: ", " (not serving)\n");
}

void census_print_scrubs(FILE *to, const struct cluster_view *view)
{
    char age[UNITS_TEXT_BYTES];
    const struct host_asked *oldest = census_oldest_scrub(view);
    if (!census_has_any(view, CENSUS_CHECKED))
        return;
    if (!oldest)
        fputs("scrub: none has finished yet", to);
    else if (census_has_any(view, CENSUS_NEVER_SCRUBBED))
        print_hosts(to, view, CENSUS_NEVER_SCRUBBED, "scrub: none has finished yet on ", "");
    else
        fprintf(to, "scrub: the oldest ended %s ago, on %s", units_print_age(oldest->status.scrub.age_s.value, age),
                oldest->id.text);
    print_hosts(to, view, CENSUS_SCRUBBING, "; running on ", "");
    print_hosts(to, view, CENSUS_UNSCHEDULED, "; only on request on ", "");
    fputc('\n', to);
}

/* ---------------------------------------------------------------- JSON */

static void print_hosts_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                             enum census_kind kind)
{
    json_begin_array(json, name);
    for (unsigned i = 0; i < view->host_count; i++)
        if (census_host_is(view, &view->hosts[i], kind))
            json_string(json, NULL, view->hosts[i].id.text);
    json_end_array(json);
}

static void print_string_json(struct json_writer *json, const char *name, const struct json_field *field)
{
    char text[KEY_JSON_BYTES_MAX];
    size_t bytes;
    const bool is_valid = unescape(field, text, &bytes) && utf8_is_valid(text, bytes);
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
    print_hosts_json(json, "catching_up", view, CENSUS_CATCHING_UP);
    print_hosts_json(json, "not_checked", view, CENSUS_UNCHECKED);
    print_hosts_json(json, "scrubbing", view, CENSUS_SCRUBBING);
    print_hosts_json(json, "never_scrubbed", view, CENSUS_NEVER_SCRUBBED);
    if (census_scrub_age(view, &age_s))
        json_uint(json, "scrub_age_s", age_s);
    else
        json_null(json, "scrub_age_s");
    json_end_object(json);
}

void lack_print_json(struct json_writer *json, const char *name, struct lack lack)
{
    json_begin_object(json, name);
    json_uint(json, "damaged", lack.damaged_count);
    json_uint(json, "missing", lack.missing_count);
    json_uint(json, "hollow", lack.hollow_count);
    json_uint(json, "bad_records", lack.bad_record_count);
    json_uint(json, "lost", lack.lost_count);
    json_end_object(json);
}
