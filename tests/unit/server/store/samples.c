#include "samples.h"

#include "codec/checksum.h"
#include "core/base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- registers */

enum { OFFSET_COUNT = 1021 };

/** `position` is empty for the entry's own fragment. */
static struct slice bytes_of(uint64_t z, struct voters position, uint32_t bytes)
{
    static uint64_t words[OFFSET_COUNT + SAMPLE_BYTES_MAX / 8 + 1];
    if (words[0] == 0) {
        struct random_source random = {1};
        for (size_t i = 0; i < sizeof words / sizeof *words; i++)
            words[i] = random_next(&random);
    }
    assert_true(bytes <= SAMPLE_BYTES_MAX);
    return slice_borrow(&words[(z * 37 + position.bits) % OFFSET_COUNT], bytes);
}

static struct stored_entry fragment_of(uint64_t z, struct voters position, uint32_t bytes)
{
    const struct slice payload = bytes_of(z, position, bytes);
    return (struct stored_entry){.entry = {.tag = {z, 1}, .fragment_checksum = checksum_fragment(payload)},
                                 .fragment_bytes = bytes,
                                 .handoffs = position,
                                 .payload = payload};
}

struct stored_entry *sample_add(struct stored_register *to, uint64_t z, uint32_t fragment_bytes)
{
    assert_true(to->entry_count < ENTRY_COUNT_MAX);
    struct stored_entry *const entry = &to->entries[to->entry_count++];
    *entry = fragment_of(z, (struct voters){0}, fragment_bytes);
    entry->entry.value_bytes = fragment_bytes;
    entry->entry.flags = fragment_bytes == 0 ? ENTRY_TOMBSTONE : 0;
    return entry;
}

struct stored_entry *sample_add_handoff(struct stored_register *to, struct stored_entry *entry, unsigned position)
{
    assert_true(to->handoff_count < HANDOFF_COUNT_MAX);
    struct stored_entry *const row = &to->handoffs[to->handoff_count++];
    *row = fragment_of(entry->entry.tag.z, voters_only(position), entry->fragment_bytes);
    voters_add(&entry->handoffs, position);
    return row;
}

void sample_set_ttl(struct stored_entry *entry, struct lineage *lineage, uint64_t ttl_ms)
{
    lineage_init_root(lineage, entry->entry.tag);
    lineage_add_attributes(lineage, &(struct attributes){.ttl_ms = ttl_ms});
    entry->entry.lineage = lineage_slice(lineage);
}

static void fragment_share(struct stored_entry *fragment)
{
    fragment->shared_place = store_share_of(fragment);
    fragment->place = 0;
}

void sample_share(struct stored_register *to, const struct stored_register *stored)
{
    *to = *stored;
    for (uint32_t i = 0; i < to->entry_count; i++)
        fragment_share(&to->entries[i]);
    for (uint32_t i = 0; i < to->handoff_count; i++)
        fragment_share(&to->handoffs[i]);
}

void sample_put(struct store_txn *txn, uint32_t slot, const char *key, const struct stored_register *now)
{
    assert_int_equal(store_register_put(txn, slot, text_slice(key), now), AREG_OK);
}

void sample_put_one(struct store_txn *txn, uint32_t slot, const char *key, uint32_t fragment_bytes)
{
    struct stored_register now = {0};
    sample_add(&now, 1, fragment_bytes);
    sample_put(txn, slot, key, &now);
}

void sample_get(struct store_txn *txn, uint32_t slot, const char *key, struct stored_register *found)
{
    memset(found, 0xff, sizeof *found);
    assert_int_equal(store_register_get(txn, slot, text_slice(key), found), AREG_OK);
}

void sample_delete(struct store_txn *txn, uint32_t slot, const char *key)
{
    assert_int_equal(store_register_delete(txn, slot, text_slice(key)), AREG_OK);
}

void sample_expect_fragments(struct store_txn *txn, const struct stored_register *stored)
{
    for (uint32_t i = 0; i < store_fragment_count(stored); i++) {
        const struct stored_entry *const fragment = store_fragment_at(stored, i);
        const struct voters position = i < stored->entry_count ? (struct voters){0} : fragment->handoffs;
        struct slice found;
        assert_int_equal(store_fragment_verify(txn, fragment), AREG_OK);
        assert_int_equal(store_fragment_get(txn, fragment, &found), AREG_OK);
        assert_true(slice_equal(found, bytes_of(fragment->entry.tag.z, position, fragment->fragment_bytes)));
        slice_unref(&found);
    }
}

struct store_stats stats_of(struct store_txn *txn)
{
    struct store_stats stats;
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    return stats;
}

/* ---------------------------------------------------------------- tables */

static struct raw_key key_append(struct raw_key key, struct slice more)
{
    assert_true(key.bytes + more.bytes <= sizeof key.at);
    if (more.bytes > 0)
        memcpy(key.at + key.bytes, more.at, more.bytes);
    key.bytes += more.bytes;
    return key;
}

static struct raw_key key_append_number(struct raw_key key, uint64_t number, unsigned bytes)
{
    while (bytes-- > 0)
        key.at[key.bytes++] = (uint8_t)(number >> 8 * bytes);
    return key;
}

struct slice raw_key_slice(const struct raw_key *key)
{
    return slice_borrow(key->at, key->bytes);
}

struct raw_key raw_register_key(uint32_t slot, struct slice sorted_form)
{
    return key_append(key_append_number((struct raw_key){.table = TABLE_REGISTERS}, slot, 4), sorted_form);
}

struct raw_key raw_host_key(enum host_key_kind kind, struct slice rest)
{
    return key_append(key_append_number((struct raw_key){.table = TABLE_HOST}, kind, 1), rest);
}

struct raw_key raw_slot_key(enum host_key_kind kind, uint32_t slot)
{
    return key_append_number(raw_host_key(kind, (struct slice){0}), slot, 4);
}

struct raw_key raw_fragment_key(uint64_t number)
{
    return key_append_number((struct raw_key){.table = TABLE_FRAGMENTS}, number, FRAGMENT_KEY_BYTES);
}

struct raw_key raw_share_key(uint64_t number)
{
    return key_append_number(raw_fragment_key(number), 0, 1);
}

struct slice raw_get(struct store_txn *txn, struct raw_key key)
{
    struct slice value;
    const enum areg_error error = txn->store->backend->get(txn, key.table, raw_key_slice(&key), &value);
    assert_true(error == AREG_OK || error == AREG_ENOTFOUND);
    return error ? (struct slice){0} : value;
}

static uint8_t *raw_room(struct store_txn *txn, struct raw_key key, size_t bytes)
{
    uint8_t *room;
    assert_int_equal(txn->store->backend->put(txn, key.table, raw_key_slice(&key), bytes, &room), AREG_OK);
    return room;
}

void raw_put(struct store_txn *txn, struct raw_key key, struct slice value)
{
    memcpy(raw_room(txn, key, value.bytes), value.at, value.bytes);
}

void raw_put_sealed(struct store_txn *txn, struct raw_key key, struct slice body)
{
    uint8_t *const room = raw_room(txn, key, RECORD_SEAL_BYTES + body.bytes);
    memcpy(room + RECORD_SEAL_BYTES, body.at, body.bytes);
    record_seal(room, body.bytes);
}

void raw_delete(struct store_txn *txn, struct raw_key key)
{
    assert_int_equal(txn->store->backend->del(txn, key.table, raw_key_slice(&key)), AREG_OK);
}

void raw_damage(struct store_txn *txn, struct raw_key key)
{
    struct slice copy = slice_copy(raw_get(txn, key));
    assert_true(copy.bytes > 0);
    buffer_at(copy.owner)[0] ^= 1;
    raw_put(txn, key, copy);
    slice_unref(&copy);
}
