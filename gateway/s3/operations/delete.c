/*
 * DeleteObject and DeleteObjects. A delete reads the object, then the bucket's record, and names the object's id.
 */
#include "core/base/minmax.h"
#include "gateway/s3/access.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/commit.h"
#include "gateway/s3/operations/operations.h"

#include <stdlib.h>

enum { BATCH_COUNT = 50 }; /* deletes that run at once, and so share the hosts' flushes */

static enum s3_error delete_one(struct request *request, const char *name, const struct conditions *conditions)
{
    enum s3_error error = S3_OK;
    for (uint64_t since_ns = 0; !error; error = request_back_off(request, &since_ns)) {
        struct target target;
        error = target_read(request, name, &target);
        /* A lost object has no id, but a delete is the only way to use its key again. */
        if (!error || (target.state == TARGET_LOST && !conditions->match && !conditions->none_match))
            error = bucket_confirm(request, &request->bucket);
        error = error ? error : target_check(&target, conditions);
        if (error || target.state == TARGET_ABSENT)
            return error;
        const struct areg_object_options options = target_condition(&target);
        const enum areg_error outcome = areg_object_delete(request->client, name, strlen(name), &options);
        if (outcome != AREG_ESTALE && outcome != AREG_ENOTFOUND)
            return request_outcome(request, outcome);
    }
    return error;
}

/* "mc rm --purge" also means the folder of this name. That is offered only where a plain delete does the same. */
static enum s3_error check_purge(struct request *request)
{
    const char *purges = head_header(&request->head, "x-minio-force-delete");
    if (!purges || strcasecmp(purges, "false") == 0)
        return S3_OK;
    char folder[AREG_NAME_BYTES_MAX + 1];
    const bool has_slash = request->name[strlen(request->name) - 1] == '/';
    if (snprintf(folder, sizeof folder, "%s%s", request->name, has_slash ? "" : "/") >= (int)sizeof folder)
        return S3_OK;
    enum s3_error error = access_check(request, &request->bucket, ACTION_LIST, "");
    error = error ? error : request_reserve(request, (struct reservation){SHARE_WORK, LISTING_BYTES});
    struct target target = {.state = TARGET_ABSENT};
    error = error ? error : target_read(request, request->name, &target);
    /* If the key itself is absent, the user can only mean the keys that begin with it. */
    if (!error || target.state == TARGET_LOST)
        error = bucket_check_empty(request, target.state == TARGET_ABSENT ? request->name : folder, S3_NOT_IMPLEMENTED);
    return error == S3_NOT_IMPLEMENTED ? request_fail(request, error, "purging a prefix; use mc rm --recursive --force")
                                       : error;
}

enum s3_error delete_object(struct request *request)
{
    const struct conditions conditions = conditions_of(&request->head, "");
    request->reply.status = 204;
    const enum s3_error error = check_purge(request);
    return error ? error : delete_one(request, request->name, &conditions);
}

/* ---------------------------------------------------------------- many keys */

struct entry {
    char *key;
    char *etag;
    char *version;
    struct target target;
    struct areg_call *call;
    enum s3_error denial;
    bool is_absent;  /* and has no condition */
    bool is_present; /* and meets its condition */
};

struct deletion {
    struct request *request;
    bool is_quiet;
    enum s3_error outage; /* The other keys would each wait for their timeout. */
    size_t count;
    struct entry entries[PAGE_COUNT_MAX + 1];
};

static enum s3_error take_element(const char *path, const char *text, void *arg)
{
    struct deletion *deletion = arg;
    struct entry *entry = &deletion->entries[deletion->count];
    if (text_is(path, "Quiet")) {
        deletion->is_quiet = strcasecmp(text, "true") == 0;
        return S3_OK;
    }
    if (text_is(path, "Object"))
        return entry->key && entry->key[0] && ++deletion->count <= PAGE_COUNT_MAX ? S3_OK : S3_BAD_XML;
    char **field = text_is(path, "Object/Key")         ? &entry->key
                   : text_is(path, "Object/ETag")      ? &entry->etag
                   : text_is(path, "Object/VersionId") ? &entry->version
                                                       : NULL;
    if (!field)
        return request_fail(deletion->request, S3_NOT_IMPLEMENTED, "the element %s", path);
    if (*field)
        return S3_BAD_XML;
    *field = strdup(text);
    return *field ? S3_OK : S3_NO_MEMORY;
}

static enum s3_error name_of(const struct deletion *deletion, const struct entry *entry,
                             char name[AREG_NAME_BYTES_MAX + 1])
{
    if (entry->denial)
        return entry->denial;
    if (entry->version && entry->version[0] && !text_is(entry->version, "null"))
        return S3_NOT_IMPLEMENTED;
    return deletion->outage ? deletion->outage : name_join(name, deletion->request->bucket.name, entry->key);
}

static enum s3_error note_outage(struct deletion *deletion, enum s3_error error)
{
    if (error == S3_UNAVAILABLE || error == S3_UNKNOWN_OUTCOME)
        deletion->outage = S3_UNAVAILABLE;
    return error;
}

/* Begin the deletes of the usual case: the object exists, and meets its condition. */
static void begin_batch(struct deletion *deletion, struct entry *first, const struct entry *end)
{
    struct request *request = deletion->request;
    char name[AREG_NAME_BYTES_MAX + 1];
    for (struct entry *entry = first; entry < end; entry++) {
        struct target *target = &entry->target;
        entry->denial = access_check(request, &request->bucket, ACTION_DELETE, entry->key);
        if (name_of(deletion, entry, name) || note_outage(deletion, target_read(request, name, target)))
            continue;
        entry->is_absent = target->state == TARGET_ABSENT && !entry->etag;
        entry->is_present =
            target->state == TARGET_PRESENT && !target_check(target, &(struct conditions){.match = entry->etag});
    }
    if (deletion->outage || note_outage(deletion, bucket_confirm(request, &request->bucket)))
        return;
    for (struct entry *entry = first; entry < end; entry++) {
        if (!entry->is_present || name_of(deletion, entry, name))
            continue;
        const struct areg_object_options options = target_condition(&entry->target);
        const struct areg_call_request call = {
            .kind = AREG_CALL_OBJECT_DELETE, .key = name, .key_bytes = strlen(name), .object = &options};
        if (areg_call_begin(request->client, &call, &entry->call) != AREG_OK)
            return;
    }
}

static enum s3_error finish_entry(struct deletion *deletion, const struct entry *entry)
{
    struct request *request = deletion->request;
    char name[AREG_NAME_BYTES_MAX + 1];
    const enum areg_error outcome = entry->call ? request_await(request, AREG_OK, entry->call) : AREG_ESTALE;
    if (outcome != AREG_ESTALE && outcome != AREG_ENOTFOUND)
        return request_call_outcome(request, outcome, entry->call);
    const enum s3_error error = name_of(deletion, entry, name);
    return error || entry->is_absent ? error : delete_one(request, name, &(struct conditions){.match = entry->etag});
}

static void delete_all(struct deletion *deletion)
{
    struct request *request = deletion->request;
    FILE *to = reply_xml(request, XML_ROOT("DeleteResult"));
    for (size_t i = 0; i < deletion->count; i++) {
        struct entry *entry = &deletion->entries[i];
        if (i % BATCH_COUNT == 0)
            begin_batch(deletion, entry, entry + u64_min(BATCH_COUNT, deletion->count - i));
        request->detail[0] = 0;
        const enum s3_error error = note_outage(deletion, finish_entry(deletion, entry));
        areg_call_free(entry->call);
        if (!error && deletion->is_quiet)
            continue;
        fputs(error ? "<Error>" : "<Deleted>", to);
        xml_print(to, "Key", entry->key);
        xml_print(to, "VersionId", entry->version);
        if (error)
            reply_print_error(request, error);
        fputs(error ? "</Error>" : "</Deleted>", to);
    }
    fputs("</DeleteResult>", to);
}

enum s3_error delete_objects(struct request *request)
{
    struct deletion *deletion = calloc(1, sizeof *deletion);
    if (!deletion)
        return S3_NO_MEMORY;
    deletion->request = request;
    enum s3_error error =
        xml_read(slice_borrow(request->body.at, request->body.bytes), "Delete", take_element, deletion);
    if (!error && deletion->count == 0)
        error = S3_BAD_XML;
    if (!error)
        delete_all(deletion);
    for (struct entry *entry = deletion->entries; entry <= deletion->entries + PAGE_COUNT_MAX; entry++) {
        free(entry->key);
        free(entry->etag);
        free(entry->version);
    }
    free(deletion);
    return error;
}
