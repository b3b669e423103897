#include "reconfig/health/lack.h"

#include "core/base/minmax.h"
#include "core/text/append.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* No host has more registers, and no sum of such counts overflows. */
#define COUNT_MAX (UINT64_C(1) << 44)

uint64_t lack_repairable_count(struct lack lack)
{
    return lack.missing_count + lack.hollow_count + lack.damaged_count;
}

uint64_t lack_count(struct lack lack)
{
    return lack_repairable_count(lack) + lack.bad_record_count;
}

bool lack_is_open(struct lack lack)
{
    return lack.is_catching_up || lack_count(lack) > 0;
}

void lack_add(struct lack *sum, struct lack more)
{
    sum->is_catching_up |= more.is_catching_up;
    sum->is_behind |= more.is_behind;
    sum->missing_count += more.missing_count;
    sum->missing_s = u64_max(sum->missing_s, more.missing_s);
    sum->hollow_count += more.hollow_count;
    sum->damaged_count += more.damaged_count;
    sum->bad_record_count += more.bad_record_count;
    sum->lost_count += more.lost_count;
}

const char *lack_print(struct lack lack, char text[LACK_TEXT_BYTES])
{
    static const char *const names[] = {"damaged", "missing", "with a hollow handoff", "with a corrupt record", "lost"};
    const uint64_t counts[] = {lack.damaged_count, lack.missing_count, lack.hollow_count, lack.bad_record_count,
                               lack.lost_count};
    snprintf(text, LACK_TEXT_BYTES, "%s", lack_count(lack) + lack.lost_count > 0 ? "" : "nothing");
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (counts[i] > 0)
            text_append(text, LACK_TEXT_BYTES, "%s%" PRIu64 " %s", text[0] ? ", " : "", counts[i], names[i]);
    return text;
}

/* ---------------------------------------------------------------- shards */

struct json_reader lack_reader_on(const struct host_asked *host)
{
    const struct json_field *shards = &host->status.repair.shards;
    return json_reader_on(shards->text ? shards->text : "", shards->text_bytes);
}

static bool read_shard(const struct json_field *entry, uint32_t *shard)
{
    char text[UNITS_TEXT_BYTES] = "";
    uint64_t number = SHARD_OTHERS;
    if (entry->name_bytes < sizeof text)
        memcpy(text, entry->name, entry->name_bytes);
    if (!json_name_is(entry, "*") && (units_parse_count(text, &number) != AREG_OK || number >= SHARD_OTHERS))
        return false;
    *shard = (uint32_t)number;
    return true;
}

static void read_count(const struct json_field *field, const char *name, uint64_t *count)
{
    if (json_name_is(field, name) && json_get_count(field, count) && *count > COUNT_MAX)
        *count = COUNT_MAX;
}

static struct lack read_lack(const struct host_asked *host, const struct json_field *entry)
{
    struct lack lack = {0};
    uint64_t positions = 0;
    struct json_reader reader = json_reader_on(entry->text, entry->text_bytes);
    for (struct json_field field; json_next(&reader, &field);) {
        lack.is_catching_up |= json_name_is(&field, "is_catching_up") && field.kind == JSON_TRUE;
        read_count(&field, "missing", &lack.missing_count);
        read_count(&field, "missing_s", &lack.missing_s);
        read_count(&field, "damaged", &lack.damaged_count);
        read_count(&field, "bad_records", &lack.bad_record_count);
        read_count(&field, "lost", &lack.lost_count);
        read_count(&field, "hollow", &lack.hollow_count);
        read_count(&field, "hollow_positions", &positions);
        read_count(&field, "unchecked_from", &lack.unchecked_index);
        lack.is_unchecked |= json_name_is(&field, "unchecked_from");
    }
    lack.hollow.bits = (uint32_t)positions;
    if (lack.missing_s < MISSING_S_MIN && !lack.is_catching_up && !host->facts.has_repaired) {
        lack.is_behind = lack.missing_count > 0;
        lack.missing_count = 0;
    }
    return lack;
}

bool lack_next(const struct host_asked *host, struct json_reader *reader, uint32_t *shard, struct lack *lack)
{
    for (struct json_field entry; json_next(reader, &entry);)
        if (entry.kind == JSON_NESTED && read_shard(&entry, shard)) {
            *lack = read_lack(host, &entry);
            return true;
        }
    return false;
}

struct lack lack_in_shard(const struct host_asked *host, uint32_t shard)
{
    struct json_reader reader = lack_reader_on(host);
    struct lack others = {0};
    struct lack lack;
    for (uint32_t listed; lack_next(host, &reader, &listed, &lack);) {
        if (listed == shard)
            return lack;
        others = listed == SHARD_OTHERS ? lack : others;
    }
    return others;
}

struct lack lack_in_all(const struct host_asked *host)
{
    struct json_reader reader = lack_reader_on(host);
    struct lack sum = {0};
    struct lack lack;
    for (uint32_t shard; lack_next(host, &reader, &shard, &lack);)
        lack_add(&sum, lack);
    return sum;
}

/* ---------------------------------------------------------------- keys */

struct json_reader lacking_key_reader_on(const struct host_asked *host)
{
    const struct json_field *keys = &host->status.repair.keys;
    return json_reader_on(keys->text ? keys->text : "", keys->text_bytes);
}

static bool has_state(const struct lacking_key *key, const char *state)
{
    return key->state.text_bytes == strlen(state) && memcmp(key->state.text, state, strlen(state)) == 0;
}

static bool read_key(const struct json_field *element, struct lacking_key *key)
{
    struct json_reader reader = json_reader_on(element->text, element->text_bytes);
    uint64_t shard = SHARD_OTHERS;
    *key = (struct lacking_key){0};
    for (struct json_field field; json_next(&reader, &field);) {
        read_count(&field, "shard", &shard);
        if (field.kind != JSON_STRING)
            continue;
        if (json_name_is(&field, "state"))
            key->state = field;
        if (json_name_is(&field, "object") || json_name_is(&field, "object_base64")) {
            key->object = field;
            key->is_object_base64 = json_name_is(&field, "object_base64");
        }
        if (json_name_is(&field, "key") || json_name_is(&field, "key_base64")) {
            key->key = field;
            key->is_base64 = json_name_is(&field, "key_base64");
        }
    }
    key->shard = (uint32_t)shard;
    key->is_lost = has_state(key, "lost");
    key->is_damaged = has_state(key, "damaged");
    return shard < SHARD_OTHERS && key->key.text && key->state.text;
}

bool lacking_key_next(struct json_reader *reader, struct lacking_key *key)
{
    for (struct json_field element; json_next_element(reader, &element);)
        if (element.kind == JSON_NESTED && read_key(&element, key))
            return true;
    return false;
}
