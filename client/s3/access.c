#include "client/s3/access.h"

#include "client/s3/operations/operations.h"
#include "core/key.h"

static const struct right {
    enum access access; /* that a user needs */
    enum acl acl;       /* that lets everybody do it; ACL_PRIVATE: none does */
    bool appends;       /* with ACCESS_APPEND it is allowed in part */
} RIGHTS[ACTION_COUNT] = {
    [ACTION_GET_SETTING] = {ACCESS_READ, ACL_PRIVATE, false},
    [ACTION_MANAGE] = {ACCESS_OWNER, ACL_PRIVATE, false},
    [ACTION_LOCATE] = {ACCESS_READ, ACL_READ, false},
    [ACTION_LIST] = {ACCESS_READ, ACL_READ, false},
    [ACTION_LIST_VERSIONS] = {ACCESS_READ, ACL_READ, false},
    [ACTION_LIST_UPLOADS] = {ACCESS_WRITE, ACL_WRITE, false},
    [ACTION_GET] = {ACCESS_READ, ACL_READ, false},
    [ACTION_GET_ACL] = {ACCESS_READ, ACL_PRIVATE, false},
    [ACTION_GET_TAGS] = {ACCESS_READ, ACL_PRIVATE, false},
    [ACTION_PUT] = {ACCESS_WRITE, ACL_WRITE, true},
    [ACTION_PUT_ACL] = {ACCESS_WRITE, ACL_PRIVATE, false},
    [ACTION_PUT_TAGS] = {ACCESS_WRITE, ACL_PRIVATE, false}, /* A tag can make an object expire. */
    [ACTION_DELETE] = {ACCESS_WRITE, ACL_WRITE, false},
    [ACTION_DELETE_TAGS] = {ACCESS_WRITE, ACL_PRIVATE, false},
    [ACTION_LIST_PARTS] = {ACCESS_WRITE, ACL_WRITE, true},
    [ACTION_ABORT] = {ACCESS_WRITE, ACL_WRITE, true},
};

/* ---------------------------------------------------------------- users */

/* With NULL, the user "anonymous". False: there is none, and `*user` is empty. */
static bool find_user(struct gateway *gateway, const char *access_key, struct user *user)
{
    pthread_mutex_lock(&gateway->users_lock);
    const struct user *found =
        access_key ? users_find_key(&gateway->users, access_key) : users_find(&gateway->users, USER_ANONYMOUS);
    *user = found ? *found : (struct user){0};
    pthread_mutex_unlock(&gateway->users_lock);
    return found != NULL;
}

enum s3_error access_authenticate(struct request *request, const struct form *form)
{
    struct signature *signature = &request->signature;
    const char *secret_key = request->user.secret_key;
    enum s3_error error = form ? signature_parse_form(signature, form)
                               : signature_parse(signature, &request->head, (int64_t)(clock_wall_ns() / SECOND));
    if (error)
        return error;
    const bool is_known =
        find_user(request->gateway, signature->version ? signature->access_key : NULL, &request->user);
    if (!signature->version || !is_known)
        return signature->version ? S3_UNKNOWN_KEY : S3_OK;
    error = form ? signature_verify_form(signature, form, secret_key)
                 : signature_verify(signature, &request->head, secret_key);
    if (!error)
        connection_trust(request->connection);
    return error;
}

/* ---------------------------------------------------------------- permissions */

static bool allows(const struct user *user, const struct bucket *bucket, struct attempt attempt)
{
    const struct right *right = &RIGHTS[attempt.action];
    attempt.user = user->name;
    attempt.bucket = bucket->name;
    return user_access(user, bucket->name, bucket->owner) >= right->access ||
           (right->acl != ACL_PRIVATE && acl_of_bucket(bucket) >= right->acl) ||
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

/* Objects have no ACLs. "private" stays allowed in a public bucket, because clients send it by default. */
static enum s3_error check_acl(struct request *request)
{
    enum acl wanted;
    const enum s3_error error = acl_parse(request, request->acl, &wanted);
    if (error || wanted == ACL_PRIVATE || wanted <= acl_of_object(request, request->head.key))
        return error;
    return request_fail(request, S3_NOT_IMPLEMENTED,
                        "ACLs of single objects; make this key public by the bucket's policy");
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

struct slice acl_document(enum acl acl)
{
    return slice_of_text(acl == ACL_WRITE ? ACL_PUBLIC_WRITE : acl == ACL_READ ? ACL_PUBLIC_READ : "");
}

enum acl acl_of_bucket(const struct bucket *bucket)
{
    enum acl acl = ACL_WRITE;
    while (acl > ACL_PRIVATE && !slice_equal(bucket_setting(bucket, SETTING_ACL), acl_document(acl)))
        acl--;
    return acl;
}

enum acl acl_of_object(struct request *request, const char *key)
{
    struct user anonymous;
    find_user(request->gateway, NULL, &anonymous);
    if (!allows(&anonymous, &request->bucket, (struct attempt){.action = ACTION_GET, .key = key}))
        return ACL_PRIVATE;
    return allows(&anonymous, &request->bucket, (struct attempt){.action = ACTION_PUT, .key = key}) ? ACL_WRITE
                                                                                                    : ACL_READ;
}
