#include "gateway/s3/bucket.h"

#include "core/text/append.h"

enum { RECORD_NAME_BYTES = sizeof BUCKETS_PREFIX + BUCKET_NAME_BYTES_MAX };

struct lookup lookup_begin(struct request *request, const char *name)
{
    /* With a size of 0, a read fetches only the bytes that it wants. */
    const struct areg_object_options options = {.flags = AREG_OBJECT_HAS_SIZE, .piece_count_max = WINDOW_COUNT};
    const struct areg_call_request read = {
        .kind = AREG_CALL_OBJECT_READ, .key = name, .key_bytes = strlen(name), .object = &options};
    struct lookup lookup;
    lookup.error = areg_call_begin(request->client, &read, &lookup.call);
    return lookup;
}

/* ---------------------------------------------------------------- the record */

static size_t record_name(const char *bucket, char name[RECORD_NAME_BYTES])
{
    return (size_t)snprintf(name, RECORD_NAME_BYTES, BUCKETS_PREFIX "%s", bucket);
}

static enum areg_error read_settings(struct areg_object *record, struct bucket *bucket)
{
    size_t bytes = areg_object_info(record)->bytes;
    if (bytes == 0)
        return AREG_OK;
    struct buffer *buffer = buffer_create(bytes);
    if (!buffer)
        return AREG_ENOMEM;
    bucket->settings = slice_of(buffer, 0, bytes);
    return areg_object_read(record, 0, buffer_at(buffer), bytes, &bytes);
}

static void warn_of_loss(struct gateway *gateway, const struct bucket *bucket)
{
    static const char *const names[] = {"ACL", "policy", "CORS rules", "lifecycle rules", "tags"};
    char lost[64] = "";
    for (enum setting setting = SETTING_ACL; setting <= SETTING_TAGS; setting++)
        if (bucket_has_lost(bucket, setting))
            text_append(lost, sizeof lost, "%s%s", lost[0] ? ", " : "", names[setting]);
    if (lost[0] && gateway_may_warn(&gateway->loss_warning_ns))
        log_write(&gateway->log, LOG_WARN,
                  "a gateway of release 0.2.0 has dropped settings of the bucket %s; put or delete its %s",
                  bucket->name, lost);
}

enum s3_error bucket_read(struct request *request, const char *name, struct bucket *bucket)
{
    char key[RECORD_NAME_BYTES];
    struct areg_object *record;
    __attribute__((cleanup(bucket_fini))) struct bucket found = {0};
    enum areg_error error = areg_object_open(request->client, key, record_name(name, key), NULL, &record);
    if (error)
        return error == AREG_ENOTFOUND ? S3_NO_BUCKET : request_outcome(request, error);
    const struct areg_object_info *info = areg_object_info(record);
    const bool is_valid = bucket_decode(info, &found) && info->bytes <= SETTINGS_BYTES_MAX;
    error = is_valid ? read_settings(record, &found) : AREG_OK;
    areg_object_close(record);
    if (error)
        return request_outcome(request, error);
    if (!is_valid)
        return request_fail(request, S3_INTERNAL, "the bucket's record is malformed; run: areg del --pool POOL %s",
                            key);
    warn_of_loss(request->gateway, &found);
    bucket_fini(bucket);
    *bucket = found;
    found.settings = (struct slice){0};
    return S3_OK;
}

enum s3_error bucket_confirm(struct request *request, struct bucket *bucket)
{
    struct bucket now = {0};
    if (S3_PLANTED("s3-bucket-no-recheck"))
        return S3_OK;
    const enum s3_error error = bucket_read(request, bucket->name, &now);
    const bool is_same = !error && now.id == bucket->id;
    bucket_fini(is_same ? bucket : &now);
    if (is_same)
        *bucket = now;
    return error || is_same ? error : S3_NO_BUCKET;
}

enum areg_error bucket_write(struct request *request, struct bucket *bucket, const struct areg_id *base)
{
    char key[RECORD_NAME_BYTES];
    char metadata[REGION_BYTES_MAX + 1];
    uint8_t label[AREG_LABEL_BYTES_MAX];
    const struct areg_object_options options = {.flags = AREG_OBJECT_HAS_SIZE | (base ? 0 : AREG_OBJECT_IF_ABSENT),
                                                .metadata = metadata,
                                                .metadata_bytes = bucket_encode_metadata(bucket, metadata),
                                                .label = label,
                                                .label_bytes = bucket_encode(bucket, label),
                                                .base = base,
                                                .size_bytes = bucket->settings.bytes};
    struct areg_object *record;
    enum areg_error error = areg_object_create(request->client, key, record_name(bucket->name, key), &options, &record);
    error = error ? error : areg_object_write(record, bucket->settings.at, bucket->settings.bytes);
    error = error ? error : areg_object_commit(record, NULL);
    if (!error)
        bucket->record_id = areg_object_info(record)->id;
    areg_object_close(record);
    return error;
}

enum areg_error bucket_mark(struct request *request, struct bucket *bucket)
{
    char key[RECORD_NAME_BYTES];
    uint8_t label[AREG_LABEL_BYTES_MAX];
    bucket->is_deleting = true;
    const struct areg_object_options options = {
        .label = label, .label_bytes = bucket_encode(bucket, label), .base = &bucket->record_id};
    return areg_object_update(request->client, key, record_name(bucket->name, key), &options);
}

enum s3_error bucket_change(struct request *request, enum setting setting, struct slice document, step_fn *check)
{
    struct bucket *bucket = &request->bucket;
    enum s3_error error = S3_OK;
    for (uint64_t since_ns = 0; !error;) {
        if (check && (error = check(request)))
            return error;
        if (slice_equal(bucket_setting(bucket, setting), document) && !bucket_has_lost(bucket, setting))
            return S3_OK;
        if (!bucket_set(bucket, setting, document))
            return S3_NO_MEMORY;
        /* A gateway of 0.2.0 would clear the mark at its next put, and drop the settings. */
        bucket->is_deleting = false;
        const enum areg_error outcome = bucket_write(request, bucket, &bucket->record_id);
        if (!outcome && setting == SETTING_LIFECYCLE)
            expirer_wake(&request->gateway->expirer);
        if (outcome != AREG_ESTALE)
            return request_outcome(request, outcome);
        error = request_back_off(request, &since_ns);
        error = error ? error : bucket_confirm(request, bucket);
    }
    return error;
}

enum areg_error bucket_erase(struct request *request, const struct bucket *bucket)
{
    char key[RECORD_NAME_BYTES];
    return areg_object_delete(request->client, key, record_name(bucket->name, key),
                              &(struct areg_object_options){.base = &bucket->record_id});
}

/* ---------------------------------------------------------------- its objects */

bool bucket_holds(const struct bucket *bucket, const struct areg_object_info *info)
{
    const uint64_t bucket_id = label_of(info).bucket_id;
    return bucket_id == 0 || bucket_id == bucket->id;
}

struct filter {
    const struct bucket *bucket;
    areg_object_fn *each;
    void *arg;
    bool goes_on;
    uint64_t count;
};

static bool filter_entry(const struct areg_object_info *info, void *arg)
{
    struct filter *filter = arg;
    const bool has_key = info->name_bytes > strlen(filter->bucket->name) + 1;
    filter->count++;
    return filter->goes_on = !has_key || !bucket_holds(filter->bucket, info) || filter->each(info, filter->arg);
}

enum s3_error bucket_list(struct request *request, struct areg_object_query query, areg_object_fn *each, void *arg)
{
    struct filter filter = {.bucket = &request->bucket, .each = each, .arg = arg};
    for (query.flags = AREG_OBJECT_AFTER;; query.limit = 0) {
        const enum areg_error error = areg_object_list(request->client, &query, filter_entry, &filter);
        if (error || !filter.goes_on || query.limit == 0 || filter.count < query.limit)
            return request_outcome(request, error);
    }
}

static bool note_object(const struct areg_object_info *info, void *has_object)
{
    (void)info;
    *(bool *)has_object = true;
    return false;
}

enum s3_error bucket_check_empty(struct request *request, const char *prefix, enum s3_error refusal)
{
    const struct areg_object_query query = {.prefix = prefix,
                                            .prefix_bytes = strlen(prefix),
                                            .start = request->name,
                                            .start_bytes = strlen(request->name),
                                            .limit = 1};
    bool has_object = false;
    const enum s3_error error = bucket_list(request, query, note_object, &has_object);
    return has_object ? refusal : error;
}
