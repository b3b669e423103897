#include "client/backup/selection.h"

#include "client/backup/logs.h"
#include "client/call/coordination/partition_keys.h"
#include "client/call/coordination/stored.h"
#include "core/register/envelope.h"
#include "core/register/key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- the request */

static int compare_keys(const void *a, const void *b)
{
    return slice_compare(((const struct selected_key *)a)->key, ((const struct selected_key *)b)->key);
}

static bool take_keys(struct selection *selection, const struct selection_request *request)
{
    selection->keys = calloc(request->key_count, sizeof *selection->keys);
    if (!selection->keys)
        return backup_fail_memory(selection->backup);
    for (size_t i = 0; i < request->key_count; i++) {
        const struct slice key = slice_borrow(request->keys[i].key, request->keys[i].key_bytes);
        if (!key.at || !key_is_valid(key) || !key_has_prefix(key, request->prefix))
            return backup_fail(selection->backup, AREG_EINVAL,
                               "each key must have 1..1024 bytes, and begin with the prefix, if one is given");
        selection->keys[i].key = key;
    }
    qsort(selection->keys, request->key_count, sizeof *selection->keys, compare_keys);
    for (size_t i = 0; i < request->key_count; i++)
        if (i == 0 || compare_keys(&selection->keys[i], &selection->keys[selection->key_count - 1]) != 0)
            selection->keys[selection->key_count++] = selection->keys[i];
    return true;
}

static bool name_bucket(struct slice name, struct key_copy *prefix, struct key_copy *record)
{
    const int name_bytes = (int)name.bytes;
    if (!bucket_name_is_valid(name))
        return false;
    prefix->bytes = (size_t)snprintf((char *)prefix->at, sizeof prefix->at, "%.*s/", name_bytes, name.at);
    record->bytes = (size_t)snprintf((char *)record->at, sizeof record->at, BUCKETS_PREFIX "%.*s", name_bytes, name.at);
    return true;
}

static bool take_bucket(struct selection *selection, const struct selection_request *request)
{
    const struct slice name = slice_borrow(request->bucket, strlen(request->bucket));
    if (request->prefix.bytes > 0 || request->key_count > 0)
        return backup_fail(selection->backup, AREG_EINVAL,
                           "give a bucket, or a prefix or keys; the names of a bucket's objects are BUCKET/KEY");
    return (name_bucket(name, &selection->names.from, &selection->bucket_record.from) &&
            name_bucket(request->is_renamed ? request->to : name, &selection->names.to,
                        &selection->bucket_record.to)) ||
           backup_fail(selection->backup, AREG_EINVAL,
                       "the name of a bucket has 3 to 63 small letters, digits, dots and hyphens");
}

bool selection_init(struct selection *selection, struct backup *backup, const struct selection_request *request)
{
    selection->backup = backup;
    if (request->prefix.bytes > AREG_KEY_BYTES_MAX || request->to.bytes > AREG_KEY_BYTES_MAX ||
        (request->prefix.bytes > 0 && !request->prefix.at) || (request->key_count > 0 && !request->keys))
        return backup_fail(backup, AREG_EINVAL, "a prefix must have 0..1024 bytes, and keys must not be NULL");
    key_copy_set(&selection->names.from, request->prefix);
    key_copy_set(&selection->names.to, request->is_renamed ? request->to : request->prefix);
    if (request->bucket ? !take_bucket(selection, request) : request->key_count > 0 && !take_keys(selection, request))
        return false;
    selection->is_renamed = !slice_equal(key_copy_slice(&selection->names.from), key_copy_slice(&selection->names.to));
    return true;
}

void selection_fini(struct selection *selection)
{
    free(selection->keys);
    slice_unref(&selection->value);
    slice_unref(&selection->body);
}

/* ---------------------------------------------------------------- names */

/* Append the new form of `name` to `to`. False: it has no room for that. */
static bool rename_into(const struct renaming *renaming, struct slice name, struct key_copy *to)
{
    const size_t rest_bytes = name.bytes - renaming->from.bytes;
    if (to->bytes + renaming->to.bytes + rest_bytes > sizeof to->at)
        return false;
    memcpy(to->at + to->bytes, renaming->to.at, renaming->to.bytes);
    to->bytes += renaming->to.bytes;
    if (rest_bytes > 0)
        memcpy(to->at + to->bytes, name.at + renaming->from.bytes, rest_bytes);
    to->bytes += rest_bytes;
    return true;
}

struct slice selection_prefix(const struct selection *selection, struct slice file_prefix, struct key_copy *room)
{
    const struct slice from = key_copy_slice(&selection->names.from);
    const struct slice longest = selection->key_count > 0            ? selection->keys[0].key
                                 : key_has_prefix(file_prefix, from) ? file_prefix
                                                                     : from;
    room->bytes = 0;
    return key_copy_slice(rename_into(&selection->names, longest, room) ? room : &selection->names.to);
}

uint64_t selection_digest(const struct selection *selection)
{
    uint64_t digest = selection->is_renamed ? key_hash(key_copy_slice(&selection->names.from)) : 0;
    for (size_t i = 0; i < selection->key_count; i++)
        digest += key_hash(selection->keys[i].key);
    return digest;
}

static struct selected_key *find_key(const struct selection *selection, struct slice key)
{
    return bsearch(&(struct selected_key){.key = key}, selection->keys, selection->key_count, sizeof *selection->keys,
                   compare_keys);
}

/* NULL: the name is not selected. A queue's key selects its partitions, too. */
static const struct renaming *select_name(struct selection *selection, struct slice name, bool is_object)
{
    const struct renaming *record = &selection->bucket_record;
    if (record->from.bytes > 0 && (!is_object || slice_equal(name, key_copy_slice(&record->from))))
        return is_object ? record : NULL;
    if (selection->key_count == 0)
        return key_has_prefix(name, key_copy_slice(&selection->names.from)) ? &selection->names : NULL;
    struct selected_key *found = find_key(selection, name);
    if (found)
        found->is_found = true;
    return found || (!is_object && find_key(selection, partition_queue_key(name))) ? &selection->names : NULL;
}

/* False: the new key is not valid for this record. */
static bool make_key(struct selection *selection, const struct renaming *renaming, const struct export_record *record)
{
    const bool is_object = record->flags & EXPORT_OBJECTS;
    struct key_copy *key = &selection->key;
    struct object_place place;
    key_copy_set(key, slice_borrow(record->key.at, is_object));
    if (!rename_into(renaming, shown_key(record->key, is_object), key) || key->bytes == 0)
        return false;
    if (is_object)
        return object_key_parse(key_copy_slice(key), &place) && place.level == OBJECT_NAME;
    const struct export_record renamed = {.key = key_copy_slice(key), .flags = record->flags};
    const struct slice name = unit_key(record);
    if (partition_of_key(name).count > 0 && renaming->from.bytes <= partition_queue_key(name).bytes)
        return partition_of_key(unit_key(&renamed)).count > 0;
    return !(record->flags & EXPORT_IN_LOG) || is_log_name(unit_key(&renamed));
}

/* ---------------------------------------------------------------- encrypted values */

static bool is_sealed(struct slice value)
{
    struct envelope envelope;
    return envelope_parse(&value, 1, &envelope);
}

static void drop_pieces(struct client_done *done)
{
    while (done->piece_count > 0)
        slice_unref(&done->pieces[--done->piece_count]);
}

/* `*plain` is counted. */
static bool reveal(struct backup *backup, const char *pool, struct slice key, struct slice stored, struct slice *plain)
{
    __attribute__((cleanup(drop_pieces))) struct client_done done = {
        .kind = CLIENT_GET, .value_bytes = (uint32_t)stored.bytes, .piece_count = 1, .pieces = {slice_copy(stored)}};
    if (!done.pieces[0].owner)
        return backup_fail_memory(backup);
    if (!backup->driver->reveal)
        return backup_fail(backup, AREG_EACCES,
                           "encrypted values are bound to their keys, so the import has stopped at the first one. To "
                           "write them under another prefix, give the value keys");
    backup->driver->reveal(backup, pool, key, &done);
    if (done.error)
        return backup_fail(backup, done.error == AREG_ECORRUPT ? AREG_EINVAL : done.error,
                           "cannot decrypt a value, to write it under another prefix: %s", done.detail);
    return done.value_bytes == 0 || client_join(done.pieces, done.piece_count, done.value_bytes, plain) == AREG_OK ||
           backup_fail_memory(backup);
}

/** An encrypted value that changes its key. */
struct rebinding {
    const char *pool;
    struct slice from;
    struct slice to;
};

/* `*sealed` is counted. */
static bool seal_anew(struct backup *backup, struct rebinding keys, struct slice stored, struct slice *sealed)
{
    return reveal(backup, keys.pool, keys.from, stored, sealed) &&
           backup->driver->seal(backup, keys.pool, keys.to, sealed);
}

static bool rebind_manifest(struct selection *selection, struct rebinding keys, struct export_record *record)
{
    struct backup *backup = selection->backup;
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    __attribute__((cleanup(slice_unref))) struct slice body = {0};
    __attribute__((cleanup(slice_unref))) struct slice label = {0};
    struct manifest *manifest = &name.manifest;
    const enum areg_error error = name_decode(record->value, &name);
    if (error || !is_sealed(manifest->body))
        return error != AREG_ENOMEM || backup_fail_memory(backup);
    if (!reveal(backup, keys.pool, keys.from, manifest->body, &selection->body) ||
        !seal_anew(backup, keys, manifest->body, &body) ||
        (manifest->label.bytes > 0 && !seal_anew(backup, keys, manifest->label, &label)))
        return false;
    if (!object_body_decode(selection->body, &selection->decoded))
        slice_unref(&selection->body);
    manifest->body = body;
    manifest->label = label;
    record->value = selection->value = name_encode(&name);
    return record->value.owner || backup_fail_memory(backup);
}

/* A piece is bound to its place in the object. Pieces that are out of order are left to import_object(). */
static bool rebind_piece(struct selection *selection, struct rebinding keys, struct export_record *record)
{
    struct piece_walk *walk = &selection->walk;
    struct object_key from;
    struct object_key to;
    if (!selection->body.owner || !table_walk(selection->decoded.table, walk) || walk->count != record->base.checksum ||
        record->value.bytes == walk->bytes)
        return true;
    struct object_place place = {OBJECT_PIECE,      shown_key(keys.from, true), selection->decoded.seal_id,
                                 walk->part.number, walk->part.attempt,         walk->index};
    keys.from = object_key(place, &from);
    place.name = shown_key(keys.to, true);
    keys.to = object_key(place, &to);
    if (!seal_anew(selection->backup, keys, record->value, &selection->value))
        return false;
    record->value = selection->value;
    return true;
}

static bool rebind(struct selection *selection, struct export_record *record)
{
    const struct rebinding keys = {record->pool.name, record->key, key_copy_slice(&selection->key)};
    slice_unref(&selection->value);
    if (record->kind == EXPORT_PIECE)
        return rebind_piece(selection, keys, record);
    slice_unref(&selection->body);
    selection->walk = (struct piece_walk){0};
    if (record->kind == EXPORT_PUT && (record->flags & EXPORT_OBJECTS))
        return rebind_manifest(selection, keys, record);
    if (!is_sealed(record->value))
        return true;
    if (!seal_anew(selection->backup, keys, record->value, &selection->value))
        return false;
    record->value = selection->value;
    return true;
}

/* ---------------------------------------------------------------- records */

/* Whether this is the root of a queue whose partitions have no valid keys under the new name. */
static bool loses_partitions(struct selection *selection, const struct export_record *record)
{
    __attribute__((cleanup(slice_unref))) struct slice plain = {0};
    struct stored_root root;
    if (record->kind != EXPORT_PUT || (record->flags & (EXPORT_OBJECTS | EXPORT_IN_LOG)) ||
        partitioned_name_is_valid(key_copy_slice(&selection->key)))
        return false;
    if (!is_sealed(record->value))
        return stored_root_decode(record->value, &root);
    return reveal(selection->backup, record->pool.name, record->key, record->value, &plain) &&
           stored_root_decode(plain, &root);
}

bool selection_filter(struct selection *selection, struct export_record *record)
{
    const bool is_object = record->flags & EXPORT_OBJECTS;
    const struct slice name = is_object ? shown_key(record->key, true) : unit_key(record);
    const struct renaming *renaming = select_name(selection, name, is_object);
    if (!renaming)
        return false;
    selection->found_count++;
    if (!selection->is_renamed || !selection->backup->port)
        return true;
    if (!make_key(selection, renaming, record) || loses_partitions(selection, record)) {
        if (record->kind == EXPORT_PUT)
            backup_problem(selection->backup, problem_of_key(AREG_PROBLEM_SKIPPED, name),
                           "under the new prefix, its key would be empty or too long");
        return false;
    }
    if (!rebind(selection, record))
        return false;
    record->key = key_copy_slice(&selection->key);
    return true;
}

bool selection_check_found(struct selection *selection, const char *file_name)
{
    struct backup *backup = selection->backup;
    const struct slice bucket = key_copy_slice(&selection->bucket_record.from);
    const struct slice prefix = key_copy_slice(&selection->names.from);
    char text[KEY_TEXT_BYTES];
    size_t missing_count = 0;
    for (size_t i = 0; i < selection->key_count; i++)
        if (!selection->keys[i].is_found && missing_count++ == 0)
            key_print(selection->keys[i].key, text);
    if (missing_count > 0)
        return backup_fail(backup, AREG_ENOTFOUND, "%s lacks the key %s%s", file_name, text,
                           missing_count > 1 ? ", and more of the given ones" : "");
    if (selection->found_count > 0 || prefix.bytes == 0)
        return true;
    return backup_fail(backup, AREG_ENOTFOUND,
                       bucket.bytes > 0 ? "%s has no bucket %s" : "%s has no key that begins with \"%s\"", file_name,
                       key_print(slice_borrow(prefix.at, prefix.bytes - (bucket.bytes > 0)), text));
}
