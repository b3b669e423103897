#include "gateway/s3/access.h"

#include "core/base/minmax.h"
#include "core/register/key.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/operations/operations.h"

/* A body or a copy can take days, so the rights of a request that is older than this are checked again. */
#define RIGHTS_NS_MAX (SECOND / 10)
#define USERS_WAIT_NS (5 * SECOND)

static const struct right {
    enum access access; /* that a user needs */
    enum acl acl;       /* that lets everybody do it; ACL_PRIVATE: none does */
    bool appends;       /* with ACCESS_APPEND it is allowed in part */
} RIGHTS[ACTION_COUNT] = {
    [ACTION_GET_SETTING] = {ACCESS_READ, ACL_PRIVATE, false}, [ACTION_MANAGE] = {ACCESS_OWNER, ACL_PRIVATE, false},
    [ACTION_LOCATE] = {ACCESS_READ, ACL_READ, false},         [ACTION_LIST] = {ACCESS_READ, ACL_READ, false},
    [ACTION_LIST_VERSIONS] = {ACCESS_READ, ACL_READ, false},  [ACTION_LIST_UPLOADS] = {ACCESS_WRITE, ACL_WRITE, false},
    [ACTION_GET] = {ACCESS_READ, ACL_PRIVATE, false}, /* It also needs the object's ACL. */
    [ACTION_GET_ACL] = {ACCESS_READ, ACL_PRIVATE, false},     [ACTION_GET_TAGS] = {ACCESS_READ, ACL_PRIVATE, false},
    [ACTION_PUT] = {ACCESS_WRITE, ACL_WRITE, true},           [ACTION_PUT_ACL] = {ACCESS_WRITE, ACL_PRIVATE, false},
    [ACTION_PUT_TAGS] = {ACCESS_WRITE, ACL_PRIVATE, false}, /* A tag can make an object expire. */
    [ACTION_DELETE] = {ACCESS_WRITE, ACL_WRITE, false},       [ACTION_DELETE_TAGS] = {ACCESS_WRITE, ACL_PRIVATE, false},
    [ACTION_LIST_PARTS] = {ACCESS_WRITE, ACL_WRITE, true},    [ACTION_ABORT] = {ACCESS_WRITE, ACL_WRITE, true},
};

/* ---------------------------------------------------------------- users */

/* With NULL, the user "anonymous". False: there is none, and `*user` is empty. */
static bool find_in_file(struct gateway *gateway, const char *access_key, struct user *user)
{
    pthread_mutex_lock(&gateway->users_lock);
    const struct user *found =
        access_key ? users_find_key(&gateway->users, access_key) : users_find(&gateway->users, USER_ANONYMOUS);
    *user = found ? *found : (struct user){0};
    pthread_mutex_unlock(&gateway->users_lock);
    return found != NULL;
}

static enum s3_error find_in_cluster(struct request *request, struct user *user)
{
    struct user_store *store = &request->gateway->user_store;
    const uint64_t deadline_ns = clock_now_ns() + USERS_WAIT_NS;
    struct user_view view = {0};
    const struct user_key *key;
    enum user_verdict verdict;
    do {
        user_store_view(store, &view);
        key = user_table_find_access_key(view.table, request->signature.access_key);
        verdict = user_view_judge(&view, key != NULL, request->begin_ns);
    } while (verdict == VERDICT_WAIT && user_store_await(store, &view, deadline_ns));
    const bool is_found = verdict == VERDICT_YES && key && !gateway_has_file_user(request->gateway, key->account->name);
    if (is_found)
        user_of_key(key, user);
    user_table_unref(view.table);
    if (verdict != VERDICT_YES && verdict != VERDICT_NO)
        return request_fail(request, S3_UNAVAILABLE, USERS_UNKNOWN_TEXT);
    return is_found ? S3_OK : S3_UNKNOWN_KEY;
}

/* The user of the request's signature, or without one the user "anonymous". Without a user, `*user` is empty. */
static enum s3_error find_user(struct request *request, struct user *user)
{
    const struct signature *signature = &request->signature;
    if (find_in_file(request->gateway, signature->version ? signature->access_key : NULL, user) || !signature->version)
        return S3_OK;
    return request->gateway->user_store.place.key_path ? find_in_cluster(request, user) : S3_UNKNOWN_KEY;
}

enum s3_error access_authenticate(struct request *request, const struct form *form)
{
    struct signature *signature = &request->signature;
    const char *secret_key = request->user.secret_key;
    enum s3_error error = form ? signature_parse_form(signature, form)
                               : signature_parse(signature, &request->head, (int64_t)(clock_wall_ns() / SECOND));
    error = error ? error : find_user(request, &request->user);
    if (error || !signature->version)
        return error;
    error = form ? signature_verify_form(signature, form, secret_key)
                 : signature_verify(signature, &request->head, secret_key);
    if (!error)
        connection_trust(request->connection);
    return error;
}

/* ---------------------------------------------------------------- permissions */

static bool has_acl(const struct bucket *bucket, const char *document)
{
    return slice_equal(bucket_setting(bucket, SETTING_ACL), slice_of_text(document));
}

/* Release 0.3.0 stores the name of the ACL, and then that opens all objects. */
static enum acl legacy_acl(const struct bucket *bucket)
{
    return has_acl(bucket, ACL_PUBLIC_WRITE) ? ACL_WRITE : has_acl(bucket, ACL_PUBLIC_READ) ? ACL_READ : ACL_PRIVATE;
}

static bool allows(const struct user *user, const struct bucket *bucket, struct attempt attempt)
{
    const struct right *right = &RIGHTS[attempt.action];
    attempt.user = user->name;
    attempt.bucket = bucket->name;
    return user_access(user, bucket->name, bucket->owner) >= right->access ||
           (right->acl != ACL_PRIVATE && acl_of_bucket(bucket) >= right->acl) ||
           (attempt.action == ACTION_GET && legacy_acl(bucket) != ACL_PRIVATE) ||
           policy_allows(bucket_setting(bucket, SETTING_POLICY), &attempt);
}

enum s3_error access_check(const struct request *request, const struct bucket *bucket, enum action action,
                           const char *key)
{
    const char *prefix = head_parameter(&request->head, "prefix");
    const bool lists = (action == ACTION_LIST || action == ACTION_LIST_VERSIONS) && request->operation->lists;
    const struct attempt attempt = {.action = action, .key = key, .prefix = !lists ? NULL : prefix ? prefix : ""};
    if (allows(&request->user, bucket, attempt))
        return S3_OK;
    return request->user.name[0] ? S3_DENIED : S3_UNSIGNED;
}

/* A policy that allows only s3:PutObject lets nobody publish. */
static bool may_publish(const struct request *request)
{
    const struct bucket *bucket = &request->bucket;
    return user_access(&request->user, bucket->name, bucket->owner) >= ACCESS_APPEND ||
           acl_of_bucket(bucket) == ACL_WRITE || !access_check(request, bucket, ACTION_PUT_ACL, request->head.key);
}

/* "private" is allowed also where a policy makes the key public, because clients send it by default. */
static enum s3_error check_acl(struct request *request)
{
    enum acl wanted;
    const enum s3_error error = acl_parse(request, request->acl, &wanted);
    if (error || wanted == ACL_PRIVATE)
        return error;
    if (acls_are_off(&request->bucket))
        return S3_NO_ACLS;
    if (wanted > acl_of_object(request, ACL_READ))
        return request_fail(request, S3_NOT_IMPLEMENTED,
                            "an object that is more public than its bucket; change the bucket's ACL or policy");
    request->is_public = may_publish(request);
    if (request->is_public || wanted <= acl_of_object(request, ACL_PRIVATE))
        return S3_OK;
    return request_fail(request, S3_DENIED, "a public ACL needs s3:PutObjectAcl");
}

enum s3_error access_authorize(struct request *request)
{
    const struct bucket *bucket = &request->bucket;
    const enum action action = request->operation->action;
    const enum s3_error error = access_check(request, bucket, action, request->head.key);
    request->only_appends =
        error && RIGHTS[action].appends && user_access(&request->user, bucket->name, bucket->owner) == ACCESS_APPEND;
    return error && !request->only_appends ? error : check_acl(request);
}

/* The request's user as it is now, if its key is still the same. */
static enum s3_error find_user_again(struct request *request, struct user *user)
{
    const enum s3_error error = find_user(request, user);
    return error || text_is(user->secret_key, request->user.secret_key) ? error : S3_UNKNOWN_KEY;
}

enum s3_error access_check_transfer(struct request *request)
{
    const struct bucket *bucket = &request->bucket;
    struct user user;
    if (!request->user.is_in_cluster ||
        clock_now_ns() < u64_max(request->begin_ns, request->checked_ns) + RIGHTS_NS_MAX)
        return S3_OK;
    request->checked_ns = clock_now_ns();
    const enum s3_error error = find_user_again(request, &user);
    if (error || user_access(&user, bucket->name, bucket->owner) != ACCESS_NONE)
        return error;
    return user_access(&request->user, bucket->name, bucket->owner) == ACCESS_NONE ? S3_OK : S3_DENIED;
}

enum s3_error access_confirm(struct request *request)
{
    struct user user;
    if (clock_now_ns() < request->begin_ns + RIGHTS_NS_MAX)
        return S3_OK;
    enum s3_error error = find_user_again(request, &user);
    if (error)
        return error;
    request->user = user;
    if (request->operation->action == ACTION_NONE)
        return S3_OK;
    error = bucket_confirm(request, &request->bucket);
    return error ? error : access_authorize(request);
}

const char *access_find_opening(struct request *request)
{
    const struct bucket *bucket = &request->bucket;
    struct user anonymous;
    if (acl_of_bucket(bucket) != ACL_PRIVATE)
        return "by its ACL; to close it, use: aws s3api put-bucket-acl --acl private, or s3cmd setacl --acl-private";
    if (find_in_file(request->gateway, NULL, &anonymous) &&
        user_access(&anonymous, bucket->name, bucket->owner) != ACCESS_NONE)
        return "by the user " USER_ANONYMOUS "; to close it, edit the gateway's file of users, and reload the gateway";
    return NULL;
}

uint64_t access_initiator(const struct request *request)
{
    return key_hash(slice_of_text(request->user.name)) | 1;
}

bool access_has_upload(const struct request *request, const struct areg_object_info *upload)
{
    const struct s3_label label = label_of(upload);
    return label.bucket_id == request->bucket.id &&
           (!request->only_appends || label.initiator == access_initiator(request));
}

/* ---------------------------------------------------------------- ACLs */

enum s3_error acl_parse(struct request *request, const char *text, enum acl *acl)
{
    *acl = text_is(text, ACL_PUBLIC_WRITE) ? ACL_WRITE : text_is(text, ACL_PUBLIC_READ) ? ACL_READ : ACL_PRIVATE;
    if (*acl || !text || !text[0] || list_has("private bucket-owner-read bucket-owner-full-control", ' ', text))
        return S3_OK;
    const bool is_of_s3 = list_has("authenticated-read aws-exec-read log-delivery-write", ' ', text);
    return request_fail(request, is_of_s3 ? S3_NOT_IMPLEMENTED : S3_BAD_ARGUMENT,
                        "the ACLs are private, " ACL_PUBLIC_READ " and " ACL_PUBLIC_WRITE);
}

/* A gateway of 0.3.0 takes these words for private, so it opens no private object. */
struct slice acl_document(enum acl acl)
{
    return slice_of_text(acl == ACL_WRITE ? "list write" : acl == ACL_READ ? "list" : "");
}

enum acl acl_of_bucket(const struct bucket *bucket)
{
    for (enum acl acl = ACL_READ; acl <= ACL_WRITE; acl++)
        if (slice_equal(bucket_setting(bucket, SETTING_ACL), acl_document(acl)))
            return acl;
    return legacy_acl(bucket);
}

bool acls_are_off(const struct bucket *bucket)
{
    return has_acl(bucket, OWNER_ENFORCED);
}

enum acl acl_of_object(struct request *request, enum acl own)
{
    const struct bucket *bucket = &request->bucket;
    const char *key = request->head.key;
    const bool is_open = own != ACL_PRIVATE && acl_of_bucket(bucket) != ACL_PRIVATE;
    struct user anonymous;
    find_in_file(request->gateway, NULL, &anonymous);
    if (!is_open && !allows(&anonymous, bucket, (struct attempt){.action = ACTION_GET, .key = key}))
        return ACL_PRIVATE;
    return allows(&anonymous, bucket, (struct attempt){.action = ACTION_PUT, .key = key}) ? ACL_WRITE : ACL_READ;
}
