/*
 * The record of a register, of any release. Whatever is accepted fits the stated bounds when it is encoded again, and
 * then decodes to the same register.
 *
 * The first byte is the size of the inline fragments. The rest is the record without its seal, which is made here.
 */
#include "server/store/record.h"

#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

static bool entry_equal(const struct stored_entry *a, const struct stored_entry *b)
{
    return tag_equal(a->entry.tag, b->entry.tag) && a->entry.value_digest == b->entry.value_digest &&
           a->entry.value_bytes == b->entry.value_bytes && a->entry.fragment_checksum == b->entry.fragment_checksum &&
           a->entry.flags == b->entry.flags && slice_equal(a->entry.lineage, b->entry.lineage) &&
           a->fragment_bytes == b->fragment_bytes && a->place == b->place && slice_equal(a->payload, b->payload) &&
           a->due_ms == b->due_ms;
}

static void recode(struct slice key, const struct stored_register *found, size_t inline_bytes)
{
    static struct stored_register again;
    struct slice key_again;
    const size_t head_bytes_max = register_head_bytes_max(key, found);
    uint8_t *record = malloc(head_bytes_max + inline_bytes);
    CHECK(record != NULL && head_bytes_max <= REGISTER_HEAD_BYTES_MAX);
    size_t bytes = register_head_encode(key, found, record, head_bytes_max);
    for (uint32_t i = 0; i < found->entry_count; i++) {
        if (found->entries[i].payload.bytes > 0)
            memcpy(record + bytes, found->entries[i].payload.at, found->entries[i].payload.bytes);
        bytes += found->entries[i].payload.bytes;
    }
    CHECK(register_decode(slice_borrow(record, bytes), &key_again, &again) == AREG_OK);
    CHECK(slice_equal(key, key_again) && again.entry_count == found->entry_count);
    CHECK(tag_equal(again.trimmed, found->trimmed) && tag_equal(again.confirmed, found->confirmed));
    CHECK(tag_equal(again.promised, found->promised));
    for (uint32_t i = 0; i < found->entry_count; i++)
        CHECK(entry_equal(&again.entries[i], &found->entries[i]));
    free(record);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    static struct stored_register found;
    struct slice key;
    if (bytes == 0 || at[0] >= bytes)
        return 0;
    const size_t record_bytes = RECORD_SEAL_BYTES + bytes - 1;
    uint8_t *record = malloc(record_bytes);
    CHECK(record != NULL);
    memcpy(record + RECORD_SEAL_BYTES, at + 1, bytes - 1);
    record_seal(record, bytes - 1 - at[0]);
    if (register_decode(slice_borrow(record, record_bytes), &key, &found) == AREG_OK)
        recode(key, &found, record_bytes);
    else
        CHECK(found.entry_count == 0 && register_key_kept(slice_borrow(record, record_bytes)).bytes < bytes);
    free(record);
    return 0;
}
