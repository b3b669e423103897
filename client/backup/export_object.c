/*
 * Exports one state of an object, as it is stored: its name without the items, and then its pieces. If the object is
 * replaced and collected meanwhile, the records of its next state follow.
 */
#include "client/backup/export.h"

#include "client/backup/holes.h"
#include "codec/checksum.h"

#include <stdio.h>

enum { TRY_COUNT_MAX = 4 };

static const char lacks_piece[] = "a piece is missing. Take the object from an earlier export with " HOLES_IMPORT
                                  ", write it anew, or delete it with \"areg del\"";

/* The register's tag also changes with uploads and garbage. An id never returns, but it stays in an update. */
static struct tag tag_of_manifest(const struct manifest *manifest)
{
    const struct slice updated[] = {manifest->label, manifest->body};
    const uint64_t state = checksum_value_pieces(updated, 2) ^ manifest->time_ms << 1;
    struct bytes_reader reader = bytes_reader_on(manifest->id.bytes, sizeof manifest->id.bytes);
    const uint64_t z = bytes_get_u64(&reader) >> 8 | 1;
    return (struct tag){z, (bytes_get_u64(&reader) ^ state) | 1};
}

/* Turn the outcome of a read into that of the exported value. `manifest` is lent by it. */
static bool take_name(struct backup *backup, struct access *access, struct manifest *manifest)
{
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    access->is_decided = false; /* Objects give out no tokens. */
    access->ttl_ms = 0;
    *manifest = (struct manifest){0};
    if (access->error || !access_join(backup, access))
        return !backup->error;
    access->error = name_decode(access->pieces[0], &name);
    if (!access->error && name.has_manifest && name.item_count > 0) {
        name.item_count = 0;
        const struct slice bare = name_encode(&name);
        name_fini(&name);
        slice_unref(&access->pieces[0]);
        access->pieces[0] = bare;
        access->value_bytes = (uint32_t)bare.bytes;
        access->error = bare.owner ? name_decode(bare, &name) : AREG_ENOMEM;
    }
    if (!access->error && !name.has_manifest)
        access->error = AREG_ENOTFOUND;
    if (!access->error && name.has_pieces)
        access->tag = tag_of_manifest(&name.manifest);
    *manifest = name.manifest;
    return access->error != AREG_ENOMEM || backup_fail_memory(backup);
}

static bool put_piece(struct exporter *exporter, struct export_record *piece, const struct slice *slices,
                      unsigned slice_count, size_t bytes)
{
    piece->value.bytes = bytes;
    piece->base.checksum++;
    return export_value(exporter, *piece, slices, slice_count);
}

/* Copy the first pieces from what an interrupted export has left. */
static bool put_salvaged(struct exporter *exporter, struct export_record *piece)
{
    struct reader *salvage = &exporter->salvage;
    const struct export_record *old = &salvage->record;
    for (; salvage->has_record && slice_equal(old->key, piece->key); reader_advance(salvage))
        if (old->kind == EXPORT_PIECE && tag_equal(old->tag, piece->tag) &&
            old->base.checksum == piece->base.checksum + 1 &&
            !put_piece(exporter, piece, &old->value, 1, old->value.bytes))
            return false;
    exporter->backup->report.resumed_count += piece->base.checksum > 0;
    return !exporter->backup->error;
}

/* If a piece cannot be read, `name` gets its error. */
static bool put_pieces(struct exporter *exporter, struct slice key, const struct manifest *manifest,
                       struct access *name)
{
    struct reads *reads = &exporter->inner_reads;
    struct export_record piece = {.kind = EXPORT_PIECE, .key = key, .tag = name->tag, .base.is_known = true};
    struct piece_walk walk = {0};
    bool has_next = put_salvaged(exporter, &piece) && table_walk(manifest->table, &walk);
    while (!name->error && backup_tick(exporter->backup)) {
        for (; has_next && reads_have_room(reads); has_next = table_walk(manifest->table, &walk))
            if (walk.count > piece.base.checksum)
                object_add_piece(reads, key, manifest, &walk);
        const struct read *read = reads_first(reads);
        if (!read)
            break;
        name->error = read->access.error;
        snprintf(name->detail, sizeof name->detail, "%s", read->access.detail);
        if (!name->error)
            put_piece(exporter, &piece, read->access.pieces, read->access.piece_count, read->access.value_bytes);
        reads_drop_first(reads);
    }
    reads_fini(reads);
    return !exporter->backup->error;
}

/* For an object whose pieces are not read. If one is missing, and the object has not changed, `name` gets an error. */
static bool check_pieces(struct exporter *exporter, struct slice key, struct manifest *manifest, struct access *name)
{
    struct backup *backup = exporter->backup;
    const struct tag checked_tag = name->tag;
    enum areg_error found;
    if (!object_find_hole(&exporter->inner_reads, key, manifest, CLIENT_STAT, &found) || found != AREG_ENOTFOUND)
        return !backup->error;
    if (!read_alone(backup, name, CLIENT_GET, key) || !take_name(backup, name, manifest))
        return false;
    if (name->error || !tag_equal(name->tag, checked_tag))
        return true;
    name->error = AREG_ECORRUPT;
    snprintf(name->detail, sizeof name->detail, "%s", lacks_piece);
    if (exporter->only_checks)
        backup_problem(backup, problem_of_key(AREG_PROBLEM_UNREADABLE, shown_key(key, true)), "%s", lacks_piece);
    return true;
}

bool export_object(struct exporter *exporter, struct read *read)
{
    struct backup *backup = exporter->backup;
    const struct slice key = key_copy_slice(&read->key);
    struct access *name = &read->access;
    struct earlier earlier = read->earlier;
    struct manifest manifest;
    if ((read->is_log && !read_alone(backup, name, CLIENT_GET, key)) || !take_name(backup, name, &manifest))
        return false;
    if (!name->error && (exporter->only_checks || export_is_unchanged(&earlier, name->tag)) &&
        !check_pieces(exporter, key, &manifest, name))
        return false;
    for (unsigned try_count = 1;; try_count++) {
        const uint64_t value_count = backup->report.value_count;
        if (!export_outcome(exporter, key, name, &earlier, 0))
            return false;
        if (backup->report.value_count == value_count || manifest.table.bytes == 0)
            return true;
        if (!put_pieces(exporter, key, &manifest, name) || !name->error)
            return !backup->error;
        /* Another record must follow, and take back this one. */
        const struct tag cut_tag = name->tag;
        backup->report.value_count--;
        earlier = (struct earlier){.is_listed = true, .kind = EXPORT_LOST};
        manifest.table.bytes = 0;
        if (name->error != AREG_ENOTFOUND)
            continue;
        if (!read_alone(backup, name, CLIENT_GET, key) || !take_name(backup, name, &manifest))
            return false;
        const bool is_same = tag_equal(name->tag, cut_tag);
        if (!name->error && (is_same || try_count == TRY_COUNT_MAX)) {
            name->error = AREG_ECORRUPT;
            snprintf(name->detail, sizeof name->detail, "%s",
                     is_same ? lacks_piece : "it is replaced and collected faster than it can be read");
        }
    }
}
