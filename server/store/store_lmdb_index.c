#include "server/store/store_lmdb_index.h"

#include "codec/checksum.h"
#include "core/base/bytes.h"
#include "server/store/share.h"

#include <string.h>

/* ---------------------------------------------------------------- sums */

uint64_t index_key_hash(enum table table, struct slice key)
{
    return checksum_value(key) * (2 * (uint64_t)table + 1);
}

static uint32_t seal_hash(uint64_t key_hash, struct slice record)
{
    uint8_t both[sizeof key_hash + RECORD_SEAL_BYTES] = {0};
    memcpy(both, &key_hash, sizeof key_hash);
    if (record.bytes >= RECORD_SEAL_BYTES)
        memcpy(both + sizeof key_hash, record.at, RECORD_SEAL_BYTES);
    return (uint32_t)checksum_value(slice_borrow(both, sizeof both));
}

void index_sums_add(struct index_sums *sums, uint64_t key_hash, struct slice record)
{
    sums->keys += key_hash;
    sums->seals[key_hash % INDEX_SEAL_SUM_COUNT] += seal_hash(key_hash, record);
}

void index_sums_remove(struct index_sums *sums, uint64_t key_hash, struct slice record)
{
    sums->keys -= key_hash;
    sums->seals[key_hash % INDEX_SEAL_SUM_COUNT] -= seal_hash(key_hash, record);
}

void index_sums_encode(const struct index_sums *sums, uint64_t commit, uint8_t to[INDEX_SUMS_RECORD_BYTES])
{
    struct bytes_writer writer = bytes_writer_on(to + RECORD_SEAL_BYTES, INDEX_SUMS_RECORD_BYTES - RECORD_SEAL_BYTES);
    bytes_put_u64(&writer, commit);
    bytes_put_u64(&writer, sums->keys);
    for (unsigned i = 0; i < INDEX_SEAL_SUM_COUNT; i++)
        bytes_put_u32(&writer, sums->seals[i]);
    record_seal(to, writer.used_bytes);
}

/* ---------------------------------------------------------------- the position */

void index_position_encode(const struct index_position *position, uint8_t to[INDEX_POSITION_RECORD_BYTES])
{
    struct bytes_writer writer =
        bytes_writer_on(to + RECORD_SEAL_BYTES, INDEX_POSITION_RECORD_BYTES - RECORD_SEAL_BYTES);
    bytes_put_u64(&writer, position->salt);
    bytes_put_u64(&writer, position->generation);
    bytes_put_u8(&writer, position->is_partial);
    record_seal(to, writer.used_bytes);
}

static void position_decode(struct slice body, struct index_position *position)
{
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    position->salt = bytes_get_u64(&reader);
    position->generation = bytes_get_u64(&reader);
    position->is_partial = bytes_get_u8(&reader) != 0;
}

/* ---------------------------------------------------------------- records */

struct census {
    const struct index_patch *patches;
    unsigned patch_count;
    bool is_sum_needed[INDEX_SEAL_SUM_COUNT];

    /* What the main table says. */
    struct pages_tree trees[TABLE_COUNT];
    unsigned tree_count;
    struct state state;
    uint64_t state_offset;
    struct index_position position;
    struct index_sums sums;
    bool has_sums;

    /* What is there. */
    struct index_sums found_sums;
    uint64_t entry_count;
    uint64_t fragment_bytes;
    struct tombstone_counts tombstones;
    bool has_bad_register;
    bool is_sum_void[INDEX_SEAL_SUM_COUNT];
    uint64_t end_block; /* of the last fragment in the file */
    struct index_samples samples;
};

static bool key_is(struct slice key, const char *name)
{
    return slice_equal(key, slice_borrow(name, strlen(name)));
}

bool index_record_is_corrupt(enum table table, struct slice key, struct slice record)
{
    struct slice body;
    if (table == TABLE_REGISTERS) {
        struct stored_register found;
        return register_decode(record, &body, &found) != AREG_OK;
    }
    return !key_is(key, INDEX_REGISTERS_NAME) && !key_is(key, INDEX_FRAGMENTS_NAME) &&
           record_unseal(record, &body) != AREG_OK;
}

static enum areg_error visit_tree(struct pages *pages, const struct pages_record *record, struct census *census)
{
    const bool is_registers = key_is(record->key, INDEX_REGISTERS_NAME);
    if (!is_registers && !key_is(record->key, INDEX_FRAGMENTS_NAME))
        return pages_refuse(pages, "it has an unknown table");
    memcpy(&census->trees[is_registers ? TABLE_REGISTERS : TABLE_FRAGMENTS], record->value.at, record->value.bytes);
    census->tree_count++;
    return AREG_OK;
}

static struct pages_record apply_patch(struct census *census, struct pages_record record)
{
    for (unsigned i = 0; i < census->patch_count; i++) {
        const struct index_patch *const patch = &census->patches[i];
        if (patch->offset != record.value_offset)
            continue;
        record.value = slice_borrow(patch->at, patch->bytes);
        census->is_sum_needed[index_key_hash(TABLE_HOST, record.key) % INDEX_SEAL_SUM_COUNT] |= patch->needs_sums;
    }
    return record;
}

static enum areg_error visit_host(struct pages *pages, const struct pages_record *stored, void *arg)
{
    struct census *const census = arg;
    const struct pages_record patched = apply_patch(census, *stored);
    const struct pages_record *const record = &patched;
    struct slice body;
    if (record->is_tree)
        return visit_tree(pages, record, census);
    const bool is_state = record->key.bytes == 1 && record->key.at[0] == HOST_KEY_STATE;
    enum areg_error error = record_unseal(record->value, &body);
    if (error == AREG_OK && is_state) {
        error = state_decode(body, &census->state);
        census->state_offset = record->value_offset;
    }
    if (error == AREG_ECORRUPT)
        return pages_refuse(pages, is_state ? "the state of the store is corrupt" : INDEX_HOST_RECORD_PROBLEM);
    if (error)
        return error;
    if (record->key.bytes == 1 && record->key.at[0] == HOST_KEY_POSITION)
        position_decode(body, &census->position);
    if (record->key.bytes != 1 || record->key.at[0] != HOST_KEY_SUMS) {
        index_sums_add(&census->found_sums, index_key_hash(TABLE_HOST, record->key), record->value);
        return AREG_OK;
    }
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    const uint64_t commit = bytes_get_u64(&reader);
    census->sums.keys = bytes_get_u64(&reader);
    for (unsigned i = 0; i < INDEX_SEAL_SUM_COUNT; i++)
        census->sums.seals[i] = bytes_get_u32(&reader);
    census->has_sums = !reader.failed && commit == pages->newer.commit;
    return AREG_OK;
}

static void take_sample(struct index_samples *all, const struct stored_entry *stored)
{
    struct fragment_probe *const samples = all->at;
    const struct fragment_probe sample = {
        .place = stored->place, .fragment_bytes = stored->fragment_bytes, .checksum = stored->entry.fragment_checksum};
    if (stored->place == PLACE_INLINE || (stored->entry.flags & ENTRY_DAMAGED))
        return;
    if (samples[INDEX_SAMPLE_OLDEST].place == 0 || sample.place < samples[INDEX_SAMPLE_OLDEST].place)
        samples[INDEX_SAMPLE_OLDEST] = sample;
    if (sample.place > samples[INDEX_SAMPLE_NEWEST].place)
        samples[INDEX_SAMPLE_NEWEST] = sample;
    if (sample.place == all->last_place)
        samples[INDEX_SAMPLE_LAST] = sample;
}

void index_samples_take(struct index_samples *samples, const struct stored_register *found)
{
    for (uint32_t i = 0; i < store_fragment_count(found); i++)
        take_sample(samples, store_fragment_at(found, i));
}

static enum areg_error visit_register(struct pages *pages, const struct pages_record *record, void *arg)
{
    (void)pages;
    struct census *const census = arg;
    struct stored_register found;
    struct slice key_kept;
    const uint64_t key_hash = index_key_hash(TABLE_REGISTERS, record->key);
    index_sums_add(&census->found_sums, key_hash, record->value);
    if (register_decode(record->value, &key_kept, &found) != AREG_OK) {
        census->has_bad_register = census->is_sum_void[key_hash % INDEX_SEAL_SUM_COUNT] = true;
        return AREG_OK;
    }
    census->entry_count += found.entry_count;
    tombstones_note(&census->tombstones, record->key, &found);
    index_samples_take(&census->samples, &found);
    census->fragment_bytes += register_fragment_bytes(&found);
    return AREG_OK;
}

static enum areg_error visit_fragment(struct pages *pages, const struct pages_record *record, void *arg)
{
    struct census *const census = arg;
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t next[FRAGMENT_KEY_BYTES];
    index_sums_add(&census->found_sums, index_key_hash(TABLE_FRAGMENTS, record->key), record->value);
    struct slice body;
    if (share_key_is(record->key) && record_unseal(record->value, &body) == AREG_OK)
        return AREG_OK;
    if (record->key.bytes != FRAGMENT_KEY_BYTES ||
        slice_compare(record->key, fragment_key(census->state.fragment_next, next)) >= 0 ||
        extents_decode(record->value, extents, &extent_count) != AREG_OK)
        return pages_refuse(pages, "a record in the table of fragments is corrupt");
    for (uint32_t i = 0; i < extent_count; i++) {
        if (extents[i].block + extents[i].count > census->end_block) {
            census->end_block = extents[i].block + extents[i].count;
            census->samples.last_place = fragment_number(record->key);
        }
    }
    return AREG_OK;
}

static enum areg_error census_judge(struct pages *pages, const struct census *census)
{
    if (census->state.format > 1 && census->position.generation == 0)
        return pages_refuse(pages, "the position in the log is missing");
    const bool has_counts = !census->position.is_partial;
    if (has_counts && census->state.register_count != census->trees[TABLE_REGISTERS].record_count)
        return pages_refuse(pages, "the number of registers does not match the state of the store");
    if (census->has_sums && census->sums.keys != census->found_sums.keys)
        return pages_refuse(pages, "a key has changed");
    for (unsigned i = 0; i < INDEX_SEAL_SUM_COUNT && census->has_sums; i++) {
        if (!census->is_sum_void[i] && census->sums.seals[i] != census->found_sums.seals[i])
            return pages_refuse(pages, "a record is not the one that was last written");
    }
    for (unsigned i = 0; i < INDEX_SEAL_SUM_COUNT; i++) {
        if (census->is_sum_needed[i] && (!census->has_sums || census->is_sum_void[i]))
            return pages_refuse(pages, "a mirror may be outdated");
    }
    /* A corrupt register costs only itself, and what it added to the other totals is unknown. */
    if (census->has_bad_register || !has_counts)
        return AREG_OK;
    if (census->state.entry_count != census->entry_count || census->state.fragment_bytes != census->fragment_bytes)
        return pages_refuse(pages, "the entries of the registers do not match the state of the store");
    return AREG_OK;
}

static enum areg_error check(struct pages *pages, struct census census, struct index_summary *summary)
{
    enum areg_error error = pages_check_commit(pages);
    if (error == AREG_OK)
        error = pages_walk(pages, &pages->newer.main, visit_host, &census);
    if (error)
        return error;
    /* The first commit makes the tables, the second one the state. */
    if (census.tree_count != TABLE_COUNT - 1 || (census.state_offset == 0 && pages->newer.commit > 1))
        return pages_refuse(pages, "a table or the state of the store is missing");
    error = pages_walk(pages, &census.trees[TABLE_FRAGMENTS], visit_fragment, &census);
    if (error == AREG_OK)
        error = pages_walk(pages, &census.trees[TABLE_REGISTERS], visit_register, &census);
    *summary =
        (struct index_summary){.position = census.state.format > 1 ? census.position : (struct index_position){0},
                               .samples = census.samples,
                               .sums = census.has_sums ? census.sums : census.found_sums,
                               .tombstones = census.tombstones,
                               .state_offset = census.state_offset};
    return error ? error : census_judge(pages, &census);
}

enum areg_error index_check(struct pages *pages, struct index_summary *summary)
{
    return check(pages, (struct census){0}, summary);
}

enum areg_error index_check_patched(struct pages *pages, const struct index_patch *patches, unsigned count)
{
    struct index_summary summary;
    return check(pages, (struct census){.patches = patches, .patch_count = count}, &summary);
}

bool index_samples_match(struct store_txn *txn, const struct index_samples *samples)
{
    for (unsigned i = 0; i < INDEX_SAMPLE_COUNT; i++) {
        const struct fragment_probe *const sample = &samples->at[i];
        uint8_t key[FRAGMENT_KEY_BYTES];
        struct slice record;
        uint32_t checksum;
        if (txn->store->backend->get(txn, TABLE_FRAGMENTS, fragment_key(sample->place, key), &record) == AREG_OK &&
            (txn->store->backend->fragment_checksum(txn, sample->place, sample->fragment_bytes, &checksum) != AREG_OK ||
             checksum != sample->checksum))
            return false;
    }
    return true;
}
