/*
 * The log of a store. The input is cut into changes, whose commits get valid heads, since no fuzzer would guess
 * those; then its first bytes damage the file. The replay ends, and names a problem if it refuses the log.
 */
#include "core/base/check.h"
#include "server/store/store_memory_log.h"
#include "tests/fuzz/fuzz.h"

enum { DAMAGE_COUNT = 2, DAMAGE_BYTES = 4 };

static enum areg_error apply(const struct change *change, void *arg)
{
    CHECK(change->table < TABLE_COUNT && change->key.bytes > 0 && change->key.bytes <= TABLE_KEY_BYTES_MAX);
    CHECK(!change->is_deletion || change->value.bytes == 0);
    ++*(unsigned *)arg;
    return AREG_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct memory_log log = {0};
    struct bytes_reader input = bytes_reader_on(at, bytes);
    struct bytes_reader damages = input;
    struct change change;
    unsigned added_count = 0;
    unsigned applied_count = 0;
    bool is_damaged = false;
    bytes_get_slice(&input, (size_t)DAMAGE_COUNT * DAMAGE_BYTES);
    CHECK(memory_log_rotate(&log) == AREG_OK);
    for (; wal_change_decode(&input, &change); added_count++) {
        CHECK(memory_log_add(&log, &change) == AREG_OK);
        if (change.is_deletion && log.generation == 1 && change.table == TABLE_HOST)
            CHECK(memory_log_rotate(&log) == AREG_OK);
        else if (change.key.at[0] % 2)
            CHECK(memory_log_commit(&log) == AREG_OK);
    }
    CHECK(memory_log_commit(&log) == AREG_OK);
    for (unsigned i = 0; i < DAMAGE_COUNT; i++) {
        const unsigned file = bytes_get_u8(&damages) % 2;
        const size_t offset = bytes_get_u16(&damages) % log.file_bytes[file];
        const uint8_t mask = bytes_get_u8(&damages);
        log.files[file][offset] ^= mask;
        is_damaged |= mask != 0;
    }
    struct wal_replay replay = {.generation = 1, .apply = apply, .arg = &applied_count};
    const enum areg_error error = memory_log_replay(&log, &replay);
    CHECK(error == AREG_OK ? replay.problem[0] == 0 : error == AREG_ECORRUPT && replay.problem[0] != 0);
    CHECK(is_damaged ? applied_count <= added_count : error == AREG_OK && applied_count == added_count);
    memory_log_fini(&log);
    return 0;
}
