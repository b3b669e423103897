/*
 * Keeps an import from hiding objects of S3. A gateway shows an object only while the record of its bucket has the id
 * that is in the object's label (docs/internals/s3.md, "Buckets").
 */
#include "client/backup/import.h"

#include "core/base/bytes.h"
#include "core/register/envelope.h"
#include "core/register/key.h"

#include <stdio.h>

/** What the label of an object or a record shows. */
struct identity {
    bool exists;
    bool is_hidden; /* this client may not read it, or cannot decrypt it */
    uint64_t id;    /* of the bucket; 0: none. Of an encrypted label, a hash */
};

static void drop_pieces(struct client_done *done)
{
    while (done->piece_count > 0)
        slice_unref(&done->pieces[--done->piece_count]);
}

/* Counted; empty without the right value key. */
static struct slice decrypt_label(struct backup *backup, struct slice key, const struct manifest *manifest)
{
    __attribute__((cleanup(drop_pieces))) struct client_done done = {.kind = CLIENT_GET,
                                                                     .value_bytes = (uint32_t)manifest->label.bytes,
                                                                     .piece_count = 1,
                                                                     .pieces = {slice_copy(manifest->label)}};
    struct slice plain = {0};
    if (!backup->driver->reveal || !(done.pieces[0].owner || backup_fail_memory(backup)))
        return plain;
    backup->driver->reveal(backup, backup_new_pool(backup), key, &done);
    if (!done.error && done.value_bytes > 0 && client_join(done.pieces, done.piece_count, done.value_bytes, &plain))
        backup_fail_memory(backup);
    return plain;
}

static struct identity identity_of(struct backup *backup, const struct export_record *record, uint16_t mark)
{
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    __attribute__((cleanup(slice_unref))) struct slice plain = {0};
    struct envelope envelope;
    if (!object_decode_name(backup, record->value, &name) || !name.has_manifest)
        return (struct identity){0};
    struct slice label = name.manifest.label;
    if (envelope_parse(&label, 1, &envelope)) {
        plain = decrypt_label(backup, record->key, &name.manifest);
        if (plain.bytes == 0)
            return (struct identity){.exists = true, .is_hidden = true, .id = key_hash(label)};
        label = plain;
    }
    struct bytes_reader reader = bytes_reader_on(label.at, label.bytes);
    return (struct identity){.exists = true, .id = bytes_get_u16(&reader) == mark ? bytes_get_u64(&reader) : 0};
}

/* The import itself may be writing the record. */
static bool read_bucket(struct importer *importer, struct slice bucket, struct identity *identity)
{
    struct backup *backup = importer->backup;
    __attribute__((cleanup(access_clear))) struct access found = {0};
    char name[sizeof BUCKETS_PREFIX + BUCKET_NAME_BYTES_MAX];
    struct object_key room;
    snprintf(name, sizeof name, BUCKETS_PREFIX "%.*s", (int)bucket.bytes, bucket.at);
    const struct object_place place = {.level = OBJECT_NAME, .name = slice_borrow(name, strlen(name))};
    const struct client_op get = {.kind = CLIENT_GET, .key = object_key(place, &room)};
    if (!writes_finish(&importer->writes, UINT64_MAX) || !access_run(backup, &found, get))
        return false;
    *identity = (struct identity){.is_hidden = access_is_out_of_reach(&found)};
    if (identity->is_hidden || !read_settle(backup, &found, get))
        return !backup->error;
    if (found.error == AREG_EUNAVAIL)
        return access_fail(backup, &found, "read", get.key);
    if (!found.error && access_join(backup, &found))
        *identity = identity_of(backup, &(struct export_record){.key = get.key, .value = found.pieces[0]}, BUCKET_MARK);
    return !backup->error;
}

/* ---------------------------------------------------------------- objects */

/* An import that overwrites stops, because its deletions would hit the objects of another bucket. */
static bool refuse_objects(struct importer *importer, struct slice bucket, const struct identity *present)
{
    const int bytes = (int)bucket.bytes;
    char why[sizeof importer->backup->report.detail];
    if (present->exists || importer->selection.is_renamed)
        snprintf(why, sizeof why,
                 "the bucket %.*s %s the file's objects, which were put into another one. Restore that with --bucket "
                 "NAME --to NEW, and copy them with an S3 client",
                 bytes, bucket.at, present->exists ? "would not show" : "is missing, and a new one would not show");
    else
        snprintf(
            why, sizeof why,
            "the bucket %.*s is missing, and a new one would not show the file's objects. From an export of the "
            "whole pool, restore all of it with --bucket %.*s, or first the empty bucket with --key " BUCKETS_PREFIX
            "%.*s",
            bytes, bucket.at, bytes, bucket.at, bytes, bucket.at);
    if (!importer->keeps_existing)
        return backup_fail(importer->backup, AREG_ESTALE, "%s", why);
    writes_skip(&importer->writes, AREG_ESTALE, importer->reader.record.key, why);
    return false;
}

static bool judge_home(struct importer *importer, struct slice bucket, const struct identity *own)
{
    struct identity present;
    if (!read_bucket(importer, bucket, &present))
        return false;
    if (!present.is_hidden && (!present.exists || (!own->is_hidden && present.id != own->id)))
        return refuse_objects(importer, bucket, &present);
    if (present.is_hidden || own->is_hidden)
        backup_problem(importer->backup, problem_of_key(AREG_PROBLEM_DOUBT, bucket),
                       "if this bucket was deleted since the export, it will not show the imported objects; that check "
                       "needs %s",
                       present.exists ? "the value keys" : "a key that may read " BUCKETS_PREFIX);
    return true;
}

static bool admit_object(struct importer *importer, struct slice name)
{
    struct backup *backup = importer->backup;
    const uint8_t *slash = memchr(name.at, '/', name.bytes);
    const struct slice bucket = slice_borrow(name.at, slash ? (size_t)(slash - name.at) : 0);
    if (!bucket_name_is_valid(bucket))
        return true;
    const struct identity own = identity_of(backup, &importer->reader.record, BUCKET_OBJECT_MARK);
    if (own.is_hidden ? !importer->pool->has_buckets : own.id == 0)
        return !backup->error;
    const uint64_t home = key_hash(bucket) + (own.is_hidden ? 0 : own.id) + backup->pool.shard_first;
    if (home != importer->last_home)
        importer->fits_home = judge_home(importer, bucket, &own);
    else
        backup->report.skipped_count += !importer->fits_home;
    importer->last_home = home;
    return importer->fits_home;
}

/* ---------------------------------------------------------------- records */

static bool admit_record(struct importer *importer, struct slice bucket)
{
    struct backup *backup = importer->backup;
    const bool is_whole = selection_is_whole(&importer->selection);
    struct identity present;
    /* The bucket that an incremental export finds is that of the export before it, if that had one. */
    if ((importer->reader.record.base.is_known && !importer->is_forced) || (is_whole && importer->keeps_existing) ||
        !bucket_name_is_valid(bucket) || !read_bucket(importer, bucket, &present))
        return !backup->error;
    if (!present.exists || present.id == identity_of(backup, &importer->reader.record, BUCKET_MARK).id)
        return !backup->error;
    if (!is_whole)
        return backup_fail(backup, AREG_ESTALE,
                           "the cluster has another bucket named %.*s, whose objects the import would hide. Delete "
                           "that bucket, or give this one a new name with --bucket NAME --to NEW",
                           (int)bucket.bytes, bucket.at);
    if (!present.is_hidden)
        backup_problem(backup, problem_of_key(AREG_PROBLEM_DOUBT, bucket),
                       "the file's bucket replaces another one of this name. S3 no longer shows the objects of that "
                       "one; \"areg ls\" does");
    return true;
}

bool import_fits_bucket(struct importer *importer)
{
    const struct reader *reader = &importer->reader;
    const struct selection *selection = &importer->selection;
    const struct slice records = slice_borrow(BUCKETS_PREFIX, strlen(BUCKETS_PREFIX));
    if (reader->record.kind != EXPORT_PUT || !(reader->record.flags & EXPORT_OBJECTS))
        return true;
    const struct slice name = shown_key(reader->record.key, true);
    if (key_has_prefix(name, records))
        return admit_record(importer, slice_borrow(name.at + records.bytes, name.bytes - records.bytes));
    /* An object that is hidden beside the record from the same file was hidden in the exported cluster, too. */
    const bool brings_record =
        reader->prefix.bytes == 0 &&
        (selection->bucket_record.from.bytes > 0 || (selection_is_whole(selection) && !importer->keeps_existing));
    return brings_record || admit_object(importer, name);
}
