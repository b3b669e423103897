#include "server/store/store_lmdb_mirror.h"

#include "core/base/check.h"
#include "server/store/fragment_file.h"
#include "server/store/store_lmdb_directory.h"
#include "server/store/store_lmdb_index.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Kinds of record are small numbers, below the names of the other tables. */
enum { KIND_END = ' ', MIRROR_KIND_MIN = UINT8_MAX - KIND_END + 1 };

bool mirror_is_wanted(struct slice key)
{
    return key.bytes > 0 && key.bytes <= MIRROR_KEY_BYTES_MAX && key.at[0] < KIND_END && key.at[0] != HOST_KEY_SUMS;
}

static bool is_mirror(struct slice key)
{
    return key.bytes > 0 && key.bytes <= MIRROR_KEY_BYTES_MAX && key.at[0] >= MIRROR_KIND_MIN;
}

static struct slice invert(struct slice from, uint8_t *to)
{
    for (size_t i = 0; i < from.bytes; i++)
        to[i] = (uint8_t)~from.at[i];
    return slice_borrow(to, from.bytes);
}

/** `to` has the size of the record. */
static void invert_record(struct slice body, uint8_t *to)
{
    invert(body, to + RECORD_SEAL_BYTES);
    record_seal(to, body.bytes);
}

/* ---------------------------------------------------------------- writing */

enum areg_error mirror_init(struct mirror *mirror, const struct change *of)
{
    CHECK(mirror_is_wanted(of->key) && (of->is_deletion || of->value.bytes >= RECORD_SEAL_BYTES));
    mirror->record = of->is_deletion ? NULL : malloc(of->value.bytes);
    if (!of->is_deletion && !mirror->record)
        return AREG_ENOMEM;
    mirror->change = *of;
    mirror->change.key = invert(of->key, mirror->key);
    mirror->change.value.at = mirror->record;
    if (mirror->record)
        invert_record(slice_borrow(of->value.at + RECORD_SEAL_BYTES, of->value.bytes - RECORD_SEAL_BYTES),
                      mirror->record);
    return AREG_OK;
}

void mirror_fini(struct mirror *mirror)
{
    free(mirror->record);
}

/* ---------------------------------------------------------------- mending */

enum { PATCH_COUNT_MAX = 256 };

struct plan {
    unsigned count;
    unsigned unfilled_count;
    struct index_patch patches[PATCH_COUNT_MAX];
    uint8_t source_keys[PATCH_COUNT_MAX][MIRROR_KEY_BYTES_MAX];
    size_t source_key_bytes[PATCH_COUNT_MAX]; /* 0: the patch needs no source */
};

/* Begin a patch with the corrupt bytes. Corrupt sums become void, so that the next commit writes new ones. */
static enum areg_error visit_corrupt(struct pages *pages, const struct pages_record *record, void *arg)
{
    (void)pages;
    struct plan *const plan = arg;
    if (!index_record_is_corrupt(TABLE_HOST, record->key, record->value))
        return AREG_OK;
    const bool is_sums =
        record->key.bytes == 1 && record->key.at[0] == HOST_KEY_SUMS && record->value.bytes == INDEX_SUMS_RECORD_BYTES;
    if (plan->count == PATCH_COUNT_MAX || record->value.bytes < RECORD_SEAL_BYTES ||
        !(is_sums || mirror_is_wanted(record->key) || is_mirror(record->key)))
        return AREG_ECORRUPT;
    uint8_t *const at = malloc(record->value.bytes);
    if (!at)
        return AREG_ENOMEM;
    if (is_sums) {
        index_sums_encode(&(struct index_sums){0}, 0, at);
    } else {
        memcpy(at, record->value.at, record->value.bytes);
        plan->source_key_bytes[plan->count] = invert(record->key, plan->source_keys[plan->count]).bytes;
        plan->unfilled_count++;
    }
    plan->patches[plan->count++] =
        (struct index_patch){.offset = record->value_offset, .at = at, .bytes = record->value.bytes};
    return AREG_OK;
}

/* A mirror that gives the seal of the corrupt record is up to date. Otherwise the sums must show that it is. */
static enum areg_error visit_source(struct pages *pages, const struct pages_record *record, void *arg)
{
    (void)pages;
    struct plan *const plan = arg;
    for (unsigned i = 0; i < plan->count; i++) {
        struct index_patch *const patch = &plan->patches[i];
        uint8_t seal[RECORD_SEAL_BYTES];
        struct slice body;
        if (plan->source_key_bytes[i] == 0 ||
            !slice_equal(record->key, slice_borrow(plan->source_keys[i], plan->source_key_bytes[i])))
            continue;
        if (record->value.bytes != patch->bytes || record_unseal(record->value, &body) != AREG_OK)
            return AREG_ECORRUPT;
        memcpy(seal, patch->at, sizeof seal);
        invert_record(body, patch->at);
        patch->needs_sums = memcmp(seal, patch->at, sizeof seal) != 0;
        plan->unfilled_count--;
    }
    return AREG_OK;
}

static bool walk(int file, pages_visit_fn *visit, struct plan *plan)
{
    struct pages pages;
    const bool is_done = pages_init(&pages, file) == AREG_OK && pages_check_commit(&pages) == AREG_OK &&
                         pages_walk(&pages, &pages.newer.main, visit, plan) == AREG_OK;
    pages_fini(&pages);
    return is_done;
}

static void plan_free(struct plan *plan)
{
    for (unsigned i = 0; plan && i < plan->count; i++)
        free(plan->patches[i].at);
    free(plan);
}

/** Find patches that repair the whole index. NULL: there are none. */
static struct plan *plan_make(int file)
{
    struct plan *const plan = file >= 0 ? calloc(1, sizeof *plan) : NULL;
    bool is_good = plan && walk(file, visit_corrupt, plan) && plan->count > 0 && walk(file, visit_source, plan) &&
                   plan->unfilled_count == 0;
    if (is_good) {
        struct pages pages;
        is_good =
            pages_init(&pages, file) == AREG_OK && index_check_patched(&pages, plan->patches, plan->count) == AREG_OK;
        pages_fini(&pages);
    }
    if (is_good)
        return plan;
    plan_free(plan);
    return NULL;
}

bool mirror_can_mend(const char *path)
{
    char name[PATH_MAX + sizeof "/data.mdb"];
    snprintf(name, sizeof name, "%s/data.mdb", path);
    const int file = open(name, O_RDONLY | O_CLOEXEC);
    struct plan *const plan = plan_make(file);
    const bool can_mend = plan != NULL;
    plan_free(plan);
    if (file >= 0)
        close(file);
    return can_mend;
}

/* The marker goes first: after a crash, the check at the start still finds each record that is not mended. */
static bool plan_apply(const struct plan *plan, int directory, int file)
{
    if (!guard_remove_marker(directory))
        return false;
    errno = EIO; /* for a short write */
    for (const struct index_patch *patch = plan->patches; patch < plan->patches + plan->count; patch++)
        if (pwrite(file, patch->at, patch->bytes, (off_t)patch->offset) != (ssize_t)patch->bytes)
            return false;
    return fdatasync(file) == 0;
}

enum areg_error mirror_mend(const char *path, unsigned *count, char why[STORE_WHY_BYTES])
{
    struct directory directory;
    enum areg_error error = directory_open(&directory, path, why);
    const int file = error ? -1 : openat(directory.descriptor, "data.mdb", O_RDWR | O_CLOEXEC);
    struct plan *const plan = plan_make(file);
    *count = plan ? plan->count : 0;
    if (plan && !plan_apply(plan, directory.descriptor, file)) {
        char text[128];
        error = disk_error(errno);
        snprintf(why, STORE_WHY_BYTES, "%.150s: cannot mend the database: %.60s", path,
                 strerror_r(errno, text, sizeof text));
    }
    plan_free(plan);
    if (file >= 0)
        close(file);
    directory_close(&directory);
    return error;
}
