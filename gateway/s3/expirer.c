#include "gateway/s3/expirer.h"

#include "core/base/minmax.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/protocol/lifecycle.h"
#include "net/crypto/secret_file.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    BATCH_COUNT = 50,
    NAME_COUNT = 256,
    /* Times are fractions of a day. */
    START_SHARE = 24 * 60, /* the first pass comes within a minute */
    NIGHT_SHARE = 24,      /* the others within an hour after midnight, so that gateways seldom run side by side */
    RETRY_SHARE = 24 * 4,
};

struct candidate {
    char name[AREG_NAME_BYTES_MAX + 1];
    struct areg_object_info listed; /* only its id and time */
    struct areg_call *call;
};

/** One pass over all buckets. It works like a request, with one handle for its listings and one for all else. */
struct pass {
    struct gateway *gateway;
    struct request lister; /* its bucket is as the pass has found it */
    struct request worker;
    const struct lifecycle_rule *rule;
    int64_t now_s;
    enum s3_error error; /* ends the work on a bucket */
    bool has_failed;
    uint64_t expired_count; /* in this bucket */
    uint64_t aborted_count;
    unsigned candidate_count;
    struct candidate candidates[BATCH_COUNT];
    unsigned name_count;
    char names[NAME_COUNT][BUCKET_NAME_BYTES_MAX + 1];
};

static bool goes_on(const struct pass *pass)
{
    return !pass->error && !pass->gateway->is_stopping;
}

static void warn(struct pass *pass, const char *name, const char *why)
{
    if (!pass->has_failed)
        log_write(&pass->gateway->log, LOG_WARN, "lifecycle rules will be tried again: %s: %s", name, why);
    pass->has_failed = true;
}

/* Returns whether the call has had an effect. One damaged object must not keep the others from expiring. */
static bool note_outcome(struct pass *pass, enum areg_error outcome, const struct areg_call *call)
{
    if (outcome == AREG_ESTALE || outcome == AREG_ENOTFOUND)
        return false;
    const enum s3_error error = request_call_outcome(&pass->worker, outcome, call);
    if (error)
        warn(pass, pass->lister.bucket.name, pass->worker.detail);
    if (error && outcome != AREG_ECORRUPT)
        pass->error = error;
    return !error;
}

/* The record is read after the listing, as for any delete. A listing may take hours, in which the rules may change. */
static bool confirm(struct pass *pass)
{
    const struct bucket *before = &pass->lister.bucket;
    struct bucket *now = &pass->worker.bucket;
    if (S3_PLANTED("s3-expiry-old-rules"))
        return true;
    pass->error = bucket_read(&pass->worker, before->name, now);
    if (pass->error && pass->error != S3_NO_BUCKET)
        warn(pass, before->name, pass->worker.detail);
    else if (!pass->error && (now->id != before->id || !slice_equal(bucket_setting(now, SETTING_LIFECYCLE),
                                                                    bucket_setting(before, SETTING_LIFECYCLE))))
        pass->error = S3_PRECONDITION; /* The gateway that has changed them applies them. */
    return !pass->error;
}

static struct lifecycle_subject subject_of(const struct pass *pass, const struct areg_object_info *info)
{
    const size_t skipped_bytes = strlen(pass->lister.bucket.name) + 1;
    return (struct lifecycle_subject){
        slice_borrow((const char *)info->name + skipped_bytes, info->name_bytes - skipped_bytes), info->bytes,
        info->time_ms};
}

/* ---------------------------------------------------------------- objects */

/* It names the listed id and time, and the metadata in which it has found the tags. So any write since then saves the
 * object. */
static enum areg_error begin_delete(struct pass *pass, struct candidate *candidate)
{
    struct areg_client *client = pass->worker.client;
    struct areg_object_options options = {.struct_bytes = sizeof options,
                                          .unchanged = S3_PLANTED("s3-expiry-blind") ? NULL : &candidate->listed};
    const struct areg_call_request request = {.kind = AREG_CALL_OBJECT_DELETE,
                                              .key = candidate->name,
                                              .key_bytes = strlen(candidate->name),
                                              .object = &options};
    if (pass->rule->tags.count == 0)
        return areg_call_begin(client, &request, &candidate->call);
    struct areg_object *object;
    enum areg_error error = areg_object_open(client, request.key, request.key_bytes, &options, &object);
    if (error)
        return error;
    const struct areg_object_info *info = areg_object_info(object);
    options.flags = AREG_OBJECT_IF_METADATA;
    options.metadata = info->metadata;
    options.metadata_bytes = info->metadata_bytes;
    error = tags_include(stored_tags(info), slice_of_text(pass->rule->tags.text))
                ? areg_call_begin(client, &request, &candidate->call)
                : AREG_ESTALE;
    areg_object_close(object);
    return error;
}

static void delete_candidates(struct pass *pass)
{
    const struct candidate *const end = pass->candidates + pass->candidate_count;
    pass->candidate_count = 0;
    if (end == pass->candidates || !goes_on(pass) || !confirm(pass))
        return;
    for (struct candidate *candidate = pass->candidates; candidate < end && goes_on(pass); candidate++)
        note_outcome(pass, begin_delete(pass, candidate), NULL);
    for (struct candidate *candidate = pass->candidates; candidate < end; candidate++) {
        if (candidate->call &&
            note_outcome(pass, request_await(&pass->worker, AREG_OK, candidate->call), candidate->call)) {
            pass->expired_count++;
            pass->gateway->metrics.expired_count++;
        }
        areg_call_free(candidate->call);
    }
}

static bool take_object(const struct areg_object_info *info, void *arg)
{
    struct pass *pass = arg;
    if (lifecycle_expiry_s(pass->rule, subject_of(pass, info), pass->gateway->expirer.day_s) > pass->now_s)
        return goes_on(pass);
    struct candidate *candidate = &pass->candidates[pass->candidate_count++];
    *candidate = (struct candidate){.listed = {.id = info->id, .time_ms = info->time_ms}};
    text_copy(candidate->name, sizeof candidate->name, slice_borrow(info->name, info->name_bytes));
    if (pass->candidate_count == BATCH_COUNT)
        delete_candidates(pass);
    return goes_on(pass);
}

/* ---------------------------------------------------------------- uploads */

static bool take_upload(const struct areg_object_info *info, void *arg)
{
    struct pass *pass = arg;
    const struct areg_upload upload = {info->name, info->name_bytes, info->id};
    if (label_of(info).bucket_id == pass->lister.bucket.id &&
        lifecycle_abort_s(pass->rule, subject_of(pass, info), pass->gateway->expirer.day_s) <= pass->now_s &&
        confirm(pass) && note_outcome(pass, areg_upload_abort(pass->worker.client, &upload, NULL), NULL)) {
        pass->aborted_count++;
        pass->gateway->metrics.aborted_count++;
    }
    return goes_on(pass);
}

/* ---------------------------------------------------------------- a pass */

static void apply_rule(const struct lifecycle_rule *rule, void *arg)
{
    struct pass *pass = arg;
    struct request *lister = &pass->lister;
    if (name_join(lister->name, lister->bucket.name, rule->prefix))
        return;
    const struct areg_object_query query = {.prefix = lister->name, .prefix_bytes = strlen(lister->name)};
    enum s3_error error = S3_OK;
    pass->rule = rule;
    if (goes_on(pass) && (rule->days > 0 || rule->date_s <= pass->now_s))
        error = bucket_list(lister, query, take_object, pass);
    delete_candidates(pass);
    if (!error && goes_on(pass) && rule->abort_days > 0)
        error = request_outcome(lister, areg_upload_list(lister->client, &query, take_upload, pass));
    if (error) {
        warn(pass, lister->bucket.name, lister->detail);
        pass->error = error;
    }
}

static void apply_rules(struct pass *pass, const char *name)
{
    struct request *lister = &pass->lister;
    const char *why;
    pass->expired_count = pass->aborted_count = 0;
    pass->now_s = (int64_t)(clock_wall_ns() / SECOND);
    pass->error = bucket_read(lister, name, &lister->bucket);
    if (pass->error && pass->error != S3_NO_BUCKET)
        warn(pass, name, lister->detail);
    const struct slice rules = bucket_setting(&lister->bucket, SETTING_LIFECYCLE);
    if (!pass->error && rules.bytes > 0 && lifecycle_read(rules, apply_rule, pass, &why))
        warn(pass, name, "this release cannot read its rules");
    if (pass->expired_count + pass->aborted_count > 0)
        log_write(&pass->gateway->log, LOG_INFO,
                  "lifecycle rules of %s: objects deleted: %" PRIu64 ", uploads aborted: %" PRIu64, name,
                  pass->expired_count, pass->aborted_count);
}

static bool take_name(const struct areg_object_info *record, void *arg)
{
    struct pass *pass = arg;
    pass->name_count += text_copy(pass->names[pass->name_count], sizeof *pass->names, bucket_name_of(record));
    return pass->name_count < NAME_COUNT;
}

static void apply_all(struct pass *pass)
{
    char after[sizeof BUCKETS_PREFIX + BUCKET_NAME_BYTES_MAX] = BUCKETS_PREFIX;
    do {
        const struct areg_object_query query = {.flags = AREG_OBJECT_AFTER,
                                                .prefix = BUCKETS_PREFIX,
                                                .prefix_bytes = strlen(BUCKETS_PREFIX),
                                                .start = after,
                                                .start_bytes = strlen(after)};
        pass->name_count = 0;
        if (areg_object_list(pass->lister.client, &query, take_name, pass) != AREG_OK) {
            warn(pass, "cannot list the buckets", areg_detail(pass->lister.client));
            return;
        }
        for (unsigned i = 0; i < pass->name_count && !pass->gateway->is_stopping; i++)
            apply_rules(pass, pass->names[i]);
        snprintf(after, sizeof after, BUCKETS_PREFIX "%s", pass->names[NAME_COUNT - 1]);
    } while (pass->name_count == NAME_COUNT && !pass->gateway->is_stopping);
}

/* Returns whether it is complete. Its handles are closed, because they may have found hosts that are gone. */
static bool run_pass(struct gateway *gateway)
{
    struct pass *pass = calloc(1, sizeof *pass);
    if (!pass)
        return false;
    pass->gateway = pass->lister.gateway = pass->worker.gateway = gateway;
    pass->lister.client = handles_take(&gateway->handles, &pass->lister.loan);
    pass->worker.client = handles_take(&gateway->handles, &pass->worker.loan);
    pass->has_failed = !pass->lister.client || !pass->worker.client;
    if (!pass->has_failed)
        apply_all(pass);
    const bool is_complete = !pass->has_failed;
    handles_close(&gateway->handles, pass->lister.client, pass->lister.loan);
    handles_close(&gateway->handles, pass->worker.client, pass->worker.loan);
    bucket_fini(&pass->lister.bucket);
    bucket_fini(&pass->worker.bucket);
    free(pass);
    return is_complete;
}

/* ---------------------------------------------------------------- the thread */

/* False: the gateway stops. */
static bool await_pass(struct gateway *gateway, uint64_t due_ns)
{
    struct expirer *expirer = &gateway->expirer;
    const struct timespec until = {(time_t)(due_ns / SECOND), (long)(due_ns % SECOND)};
    pthread_mutex_lock(&expirer->lock);
    while (!expirer->is_due && pthread_cond_timedwait(&expirer->woken, &expirer->lock, &until) == 0)
        continue;
    expirer->is_due = false;
    pthread_mutex_unlock(&expirer->lock);
    return !gateway->is_stopping;
}

static void *run(void *arg)
{
    struct gateway *gateway = arg;
    const uint64_t day_ns = gateway->expirer.day_s * SECOND;
    uint64_t chance = 0;
    if (!secret_generate(&chance, sizeof chance))
        chance = clock_now_ns();
    for (uint64_t due_ns = clock_wall_ns() + chance % (day_ns / START_SHARE); await_pass(gateway, due_ns);) {
        const uint64_t begin_ns = clock_wall_ns();
        const bool is_complete = run_pass(gateway);
        gateway->metrics.failed_pass_count += !is_complete;
        due_ns = (begin_ns / day_ns + 1) * day_ns + chance % (day_ns / NIGHT_SHARE);
        if (!is_complete)
            due_ns = clock_wall_ns() + u64_max(day_ns / RETRY_SHARE, SECOND);
    }
    return NULL;
}

bool expirer_start(struct gateway *gateway, uint64_t day_s)
{
    struct expirer *expirer = &gateway->expirer;
    *expirer = (struct expirer){.day_s = day_s, .lock = PTHREAD_MUTEX_INITIALIZER, .woken = PTHREAD_COND_INITIALIZER};
    return expirer->is_running = pthread_create(&expirer->thread, NULL, run, gateway) == 0;
}

void expirer_wake(struct expirer *expirer)
{
    pthread_mutex_lock(&expirer->lock);
    expirer->is_due = true;
    pthread_cond_signal(&expirer->woken);
    pthread_mutex_unlock(&expirer->lock);
}

void expirer_stop(struct gateway *gateway)
{
    gateway->is_stopping = true;
    if (!gateway->expirer.is_running)
        return;
    expirer_wake(&gateway->expirer);
    pthread_join(gateway->expirer.thread, NULL);
}
