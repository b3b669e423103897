/* Signed requests, from their head to their reply: who may use each operation, and what ACLs and policies add. */
#include "gateway/s3/access.h"
#include "sender.h"
#include "surroundings.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { BUCKET_ID = 7, OPEN_ID = 8 };

/* ---------------------------------------------------------------- the gateway and its buckets */

static void set_user(const char *setting, const char *value)
{
    assert_null(users_set(&gateway.users, setting, value));
}

static void add_users(void)
{
    static const char *const rights[] = {[READER] = "read", [APPENDER] = "append", [WRITER] = "write", [OWNER] = NULL};
    for (enum sender sender = OUTSIDER; sender <= OWNER; sender++) {
        set_user("user", NAMES[sender]);
        set_user("access_key", NAMES[sender]);
        set_user("secret_key", NAMES[sender]);
        if (rights[sender])
            set_user(rights[sender], "bucket");
    }
}

static void add_anonymous(const char *right, const char *buckets)
{
    set_user("user", USER_ANONYMOUS);
    set_user(right, buckets);
}

/* To everybody. `more` continues the statement. */
static void allow(const char *bucket, const char *action, const char *keys, const char *more)
{
    char policy[512];
    snprintf(policy, sizeof policy,
             "{\"Statement\": {\"Effect\": \"Allow\", \"Principal\": \"*\", \"Action\": \"s3:%s\", "
             "\"Resource\": \"arn:aws:s3:::%s%s\"%s}}",
             action, bucket, keys, more);
    pool_set(bucket, SETTING_POLICY, policy);
}

static int stop(void **)
{
    handles_fini(&gateway.handles);
    users_fini(&gateway.users);
    surroundings_reset();
    return 0;
}

/* "bucket" has the private object "key", the public one "public", and an upload of the appender for "parts". */
static int start(void **)
{
    surroundings_reset();
    gateway = (struct gateway){.endpoint = "http://gateway",
                               .users_lock = PTHREAD_MUTEX_INITIALIZER,
                               .handles = {.lock = PTHREAD_MUTEX_INITIALIZER, .hub_count = 1},
                               .expirer = {.lock = PTHREAD_MUTEX_INITIALIZER, .woken = PTHREAD_COND_INITIALIZER}};
    admission_init(&gateway.admission, GATEWAY_BYTES_MIN, 20, false);
    add_users();
    pool_put_bucket("bucket", BUCKET_ID);
    pool_put("bucket/key", (struct s3_label){.bucket_id = BUCKET_ID});
    pool_put("bucket/public", (struct s3_label){.bucket_id = BUCKET_ID, .is_public = true});
    pool_put_bucket("open", OPEN_ID);
    pool_put("open/key", (struct s3_label){.bucket_id = OPEN_ID});
    allow("open", "*", "/*", "");
    assert_int_equal(SEND(APPENDER, "POST", "/bucket/parts?uploads="), S3_OK);
    hex_print(pool_find("bucket/parts")->info.id.bytes, sizeof(struct areg_id), upload_id);
    around.change_count = 0;
    return 0;
}

static void restart(void)
{
    stop(NULL);
    start(NULL);
}

/* ---------------------------------------------------------------- every operation, and every sender */

/** What opens an operation to everybody, besides a policy. */
enum opener {
    NO_ACL,
    READ_ACL,     /* the bucket's ACL public-read, or public-read-write */
    WRITE_ACL,    /* only public-read-write */
    ACL_OF_0_3_0, /* either, if that release has stored it */
};

#define GET_SETTING(name, selector) {"GetBucket" name, "GET", "/bucket?" selector "=", READER, NO_ACL, NULL, NULL}
#define MANAGE(verb, method, name, selector)                                                                           \
    {verb "Bucket" name, method, "/bucket?" selector "=", OWNER, NO_ACL, NULL, NULL}
#define DELETABLE(name, selector) GET_SETTING(name, selector), MANAGE("Delete", "DELETE", name, selector)
#define SETTING(name, selector) DELETABLE(name, selector), MANAGE("Put", "PUT", name, selector)

static const struct right {
    const char *operation;
    const char *method;
    const char *target;
    enum sender sender_min;
    enum opener opener;
    const char *action; /* by which a policy allows it */
    const char *source;
} RIGHTS[] = {
    {"ListBuckets", "GET", "/", OUTSIDER, NO_ACL, NULL, NULL},
    SETTING("Policy", "policy"),
    SETTING("Cors", "cors"),
    SETTING("Lifecycle", "lifecycle"),
    SETTING("Tagging", "tagging"),
    SETTING("OwnershipControls", "ownershipControls"),
    GET_SETTING("Acl", "acl"),
    MANAGE("Put", "PUT", "Acl", "acl"),
    GET_SETTING("Accelerate", "accelerate"),
    GET_SETTING("Logging", "logging"),
    GET_SETTING("Notification", "notification"),
    GET_SETTING("ObjectLock", "object-lock"),
    GET_SETTING("RequestPayment", "requestPayment"),
    GET_SETTING("Versioning", "versioning"),
    DELETABLE("Encryption", "encryption"),
    DELETABLE("PublicAccessBlock", "publicAccessBlock"),
    DELETABLE("Replication", "replication"),
    DELETABLE("Website", "website"),

    {"CreateBucket", "PUT", "/bucket", APPENDER, NO_ACL, NULL, NULL}, /* It exists, and stays as it is. */
    {"DeleteBucket", "DELETE", "/bucket", OWNER, NO_ACL, NULL, NULL},
    {"HeadBucket", "HEAD", "/bucket", READER, READ_ACL, "ListBucket", NULL},
    {"GetBucketLocation", "GET", "/bucket?location=", READER, READ_ACL, "GetBucketLocation", NULL},
    {"ListObjects", "GET", "/bucket", READER, READ_ACL, "ListBucket", NULL},
    {"ListObjectsV2", "GET", "/bucket?list-type=2", READER, READ_ACL, "ListBucket", NULL},
    {"ListObjectVersions", "GET", "/bucket?versions=", READER, READ_ACL, "ListBucketVersions", NULL},
    {"ListMultipartUploads", "GET", "/bucket?uploads=", WRITER, WRITE_ACL, "ListBucketMultipartUploads", NULL},

    {"GetObject", "GET", "/bucket/key", READER, ACL_OF_0_3_0, "GetObject", NULL},
    {"HeadObject", "HEAD", "/bucket/key", READER, ACL_OF_0_3_0, "GetObject", NULL},
    {"GetObjectAttributes", "GET", "/bucket/key?attributes=", READER, ACL_OF_0_3_0, "GetObject", NULL},
    {"GetObjectRetention", "GET", "/bucket/key?retention=", READER, ACL_OF_0_3_0, "GetObject", NULL},
    {"GetObjectLegalHold", "GET", "/bucket/key?legal-hold=", READER, ACL_OF_0_3_0, "GetObject", NULL},
    {"CopyObject", "PUT", "/open/copy", READER, ACL_OF_0_3_0, "GetObject", "bucket/key"},
    {"GetObject", "GET", "/bucket/public", READER, READ_ACL, "GetObject", NULL},
    {"CopyObject", "PUT", "/open/copy", READER, READ_ACL, "GetObject", "bucket/public"},
    {"GetObjectAcl", "GET", "/bucket/public?acl=", READER, NO_ACL, "GetObjectAcl", NULL},
    {"GetObjectTagging", "GET", "/bucket/public?tagging=", READER, NO_ACL, "GetObjectTagging", NULL},

    {"PutObject", "PUT", "/bucket/new", APPENDER, WRITE_ACL, "PutObject", NULL},
    {"PostObject", "POST", "/bucket", APPENDER, WRITE_ACL, "PutObject", NULL},
    {"CopyObject", "PUT", "/bucket/new", APPENDER, WRITE_ACL, "PutObject", "open/key"},
    {"PutObjectAcl", "PUT", "/bucket/public?acl=", WRITER, NO_ACL, "PutObjectAcl", NULL},
    {"PutObjectTagging", "PUT", "/bucket/public?tagging=", WRITER, NO_ACL, "PutObjectTagging", NULL},
    {"DeleteObjectTagging", "DELETE", "/bucket/public?tagging=", WRITER, NO_ACL, "DeleteObjectTagging", NULL},
    {"DeleteObject", "DELETE", "/bucket/key", WRITER, WRITE_ACL, "DeleteObject", NULL},
    {"DeleteObjects", "POST", "/bucket?delete=", WRITER, WRITE_ACL, "DeleteObject", NULL},

    {"CreateMultipartUpload", "POST", "/bucket/new?uploads=", APPENDER, WRITE_ACL, "PutObject", NULL},
    {"UploadPart", "PUT", "/bucket/parts?partNumber=1&uploadId=", APPENDER, WRITE_ACL, "PutObject", NULL},
    {"UploadPartCopy", "PUT", "/bucket/parts?partNumber=1&uploadId=", APPENDER, WRITE_ACL, "PutObject", "open/key"},
    {"CompleteMultipartUpload", "POST", "/bucket/parts?uploadId=", APPENDER, WRITE_ACL, "PutObject", NULL},
    {"ListParts", "GET", "/bucket/parts?uploadId=", APPENDER, WRITE_ACL, "ListMultipartUploadParts", NULL},
    {"AbortMultipartUpload", "DELETE", "/bucket/parts?uploadId=", APPENDER, WRITE_ACL, "AbortMultipartUpload", NULL},
};
static const struct right *const RIGHTS_END = RIGHTS + sizeof RIGHTS / sizeof *RIGHTS;

/* An allowed request may still fail, as it has no body. */
static void expect_right(const struct right *right, enum sender sender, bool is_allowed, const char *circumstance)
{
    const enum s3_error error = SEND(sender, right->method, right->target, .source = right->source);
    assert_string_equal(reply.operation, right->operation);
    if (is_allowed ? reply.status == 403 : (error != S3_DENIED && error != S3_UNSIGNED) || around.change_count > 0)
        fail_msg("%s of %s by \"%s\" with \"%s\": %u %s", right->operation, right->target, NAMES[sender], circumstance,
                 reply.status, error ? s3_error_row(error).message : "");
    if (around.change_count > 0)
        restart();
}

static void each_operation_is_allowed_to_exactly_its_users_and_by_exactly_its_acls(void **)
{
    static const struct {
        const char *stored;
        unsigned openers;
    } acls[] = {{"", 0},
                {"BucketOwnerEnforced", 0},
                {"list", 1 << READ_ACL},
                {"list write", 1 << READ_ACL | 1 << WRITE_ACL},
                {"public-read", 1 << READ_ACL | 1 << ACL_OF_0_3_0},
                {"public-read-write", 1 << READ_ACL | 1 << WRITE_ACL | 1 << ACL_OF_0_3_0},
                {"list of a later release", 0}};
    for (size_t i = 0; i < sizeof acls / sizeof *acls; i++) {
        for (const struct right *right = RIGHTS; right < RIGHTS_END; right++) {
            for (enum sender sender = STRANGER; sender <= OWNER; sender++) {
                pool_set("bucket", SETTING_ACL, acls[i].stored);
                expect_right(right, sender, sender >= right->sender_min || acls[i].openers >> right->opener & 1,
                             acls[i].stored);
            }
        }
    }
}

static void each_action_of_a_policy_adds_exactly_its_operations(void **)
{
    char action[32];
    const char *actions = "* GetBucketLocation ListBucket ListBucketVersions ListBucketMultipartUploads GetObject "
                          "GetObjectAcl GetObjectTagging PutObject PutObjectAcl PutObjectTagging DeleteObject "
                          "DeleteObjectTagging ListMultipartUploadParts AbortMultipartUpload GetObjectVersion "
                          "DeleteObjectVersion GetObjectAttributes";
    for (struct slice item; list_next(&actions, ' ', &item) && text_copy(action, sizeof action, item);) {
        for (const struct right *right = RIGHTS; right < RIGHTS_END; right++) {
            allow("bucket", action, "*", "");
            expect_right(right, STRANGER, right->action && (text_is(action, "*") || text_is(action, right->action)),
                         action);
        }
    }
}

static void strangers_have_the_rights_of_the_user_anonymous_and_other_users_do_not(void **)
{
    static const char *const rights[] = {[READER] = "read", [APPENDER] = "append", [WRITER] = "write"};
    for (enum sender like = READER; like <= WRITER; like++) {
        for (const struct right *right = RIGHTS; right < RIGHTS_END; right++) {
            restart();
            add_anonymous(rights[like], "bucket");
            expect_right(right, OUTSIDER, OUTSIDER >= right->sender_min, USER_ANONYMOUS);
            expect_right(right, STRANGER, like >= right->sender_min, rights[like]);
        }
    }
}

/* ---------------------------------------------------------------- signatures and conditions */

static void only_the_right_signature_of_a_listed_user_makes_a_connection_trusted(void **)
{
    allow("bucket", "*", "*", "");
    for (unsigned is_form = 0; is_form < 2; is_form++) {
        const char *method = is_form ? "POST" : "GET";
        SEND(READER, method, "/bucket");
        assert_true(reply.is_trusted);
        SEND(STRANGER, method, "/bucket");
        assert_false(reply.is_trusted);
        assert_int_equal(SEND(READER, method, "/bucket", .secret_key = "writer"), S3_WRONG_SIGNATURE);
        assert_false(reply.is_trusted);
        users_find(&gateway.users, "writer")->access_key[0] = 'x';
        assert_int_equal(SEND(WRITER, method, "/bucket", .secret_key = ""), S3_UNKNOWN_KEY);
        assert_false(reply.is_trusted);
    }
    around.wall_ns += 3600 * SECOND;
    assert_int_equal(SEND(OWNER, "GET", "/bucket"), S3_SKEWED);
}

static void a_stranger_learns_that_a_signature_is_missing(void **)
{
    assert_int_equal(SEND(STRANGER, "GET", "/bucket/key"), S3_UNSIGNED);
    assert_int_equal(SEND(OUTSIDER, "GET", "/bucket/key"), S3_DENIED);
}

static void a_policy_for_one_user_allows_nothing_to_others(void **)
{
    pool_set("bucket", SETTING_POLICY,
             "{\"Statement\": {\"Effect\": \"Allow\", \"Principal\": \"arn:aws:iam:::user/outsider\", "
             "\"Action\": \"*\", \"Resource\": \"*\"}}");
    assert_int_equal(SEND(READER, "DELETE", "/bucket/key"), S3_DENIED);
    assert_int_equal(SEND(STRANGER, "DELETE", "/bucket/key"), S3_UNSIGNED);
    assert_int_equal(SEND(OUTSIDER, "DELETE", "/bucket/key"), S3_OK);
}

static void a_condition_on_the_prefix_allows_only_listings_of_objects(void **)
{
    allow("bucket", "*", "*", ", \"Condition\": {\"StringEquals\": {\"s3:prefix\": [\"a\", \"\"]}}");
    assert_int_equal(SEND(STRANGER, "GET", "/bucket"), S3_OK);
    assert_int_equal(SEND(STRANGER, "GET", "/bucket?prefix=a"), S3_OK);
    assert_int_equal(SEND(STRANGER, "GET", "/bucket?prefix=b"), S3_UNSIGNED);
    assert_int_equal(SEND(STRANGER, "GET", "/bucket?prefix=a&versions="), S3_OK);
    assert_int_equal(SEND(STRANGER, "GET", "/bucket?prefix=b&versions="), S3_UNSIGNED);
    assert_int_equal(SEND(STRANGER, "GET", "/bucket?prefix=a&uploads="), S3_UNSIGNED);
    assert_int_equal(SEND(STRANGER, "HEAD", "/bucket?prefix=a"), S3_UNSIGNED);
    assert_int_equal(SEND(STRANGER, "GET", "/bucket/key?prefix=a"), S3_UNSIGNED);
    assert_int_equal(SEND(STRANGER, "GET", "/bucket/parts?prefix=a&uploadId="), S3_UNSIGNED);
}

static void an_appender_reaches_only_its_own_uploads_and_nobody_those_of_a_former_bucket(void **)
{
    set_user("append", "bucket"); /* The owner keeps all its rights. */
    assert_int_equal(SEND(APPENDER, "GET", "/bucket/parts?uploadId="), S3_OK);
    assert_int_equal(SEND(OWNER, "GET", "/bucket/parts?uploadId="), S3_OK);
    assert_int_equal(SEND(WRITER, "POST", "/bucket/parts?uploads="), S3_OK);
    hex_print(pool_find("bucket/parts")->info.id.bytes, sizeof(struct areg_id), upload_id);
    assert_int_equal(SEND(APPENDER, "GET", "/bucket/parts?uploadId="), S3_NO_UPLOAD);
    assert_int_equal(SEND(APPENDER, "DELETE", "/bucket/parts?uploadId="), S3_NO_UPLOAD);
    allow("bucket", "ListMultipartUploadParts", "/*", "");
    assert_int_equal(SEND(APPENDER, "GET", "/bucket/parts?uploadId="), S3_OK);
    pool_put_bucket("bucket", BUCKET_ID + 2);
    assert_int_equal(SEND(OWNER, "DELETE", "/bucket/parts?uploadId="), S3_NO_UPLOAD);
}

/* ---------------------------------------------------------------- slow requests */

#define PARTS                                                                                                          \
    "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>0123456789abcdef0123456789abcdef</ETag></Part>"    \
    "</CompleteMultipartUpload>"
#define TAGS "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"

static void be_slow(void)
{
    around.now_ns += 100 * MS;
}

static void lose_pattern(void)
{
    users_find(&gateway.users, "writer")->write[0] = 0;
    be_slow();
}

static void become_appender(void)
{
    strcpy(users_find(&gateway.users, "writer")->append, "bucket");
    lose_pattern();
}

static void get_new_secret_key(void)
{
    users_find(&gateway.users, "writer")->secret_key[0] = 'x';
    be_slow();
}

static void remove_users(void)
{
    gateway.users.count = 0;
    be_slow();
}

static void delete_policy(void)
{
    pool_set("bucket", SETTING_POLICY, "");
    be_slow();
}

static void replace_bucket(void)
{
    pool_put_bucket("bucket", BUCKET_ID + 2);
    be_slow();
}

static void a_slow_request_fails_if_its_right_has_ended_before_its_body(void **)
{
    static const struct {
        enum sender sender;
        enum s3_error error;
        void (*meanwhile)(void);
    } cases[] = {{WRITER, S3_OK, be_slow},
                 {WRITER, S3_DENIED, lose_pattern},
                 {WRITER, S3_UNKNOWN_KEY, get_new_secret_key},
                 {WRITER, S3_UNKNOWN_KEY, remove_users},
                 {WRITER, S3_NO_BUCKET, replace_bucket},
                 {OUTSIDER, S3_OK, be_slow},
                 {OUTSIDER, S3_DENIED, delete_policy},
                 {STRANGER, S3_OK, be_slow},
                 {STRANGER, S3_UNSIGNED, remove_users}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        restart();
        if (cases[i].sender == OUTSIDER)
            allow("bucket", "PutObjectTagging", "/*", "");
        if (cases[i].sender == STRANGER)
            add_anonymous("write", "bucket");
        assert_int_equal(
            SEND(cases[i].sender, "PUT", "/bucket/key?tagging=", .body = TAGS, .meanwhile = cases[i].meanwhile),
            cases[i].error);
        assert_int_equal(around.change_count, cases[i].error == S3_OK);
    }
    restart();
    assert_int_equal(SEND(WRITER, "GET", "/bucket/key", .meanwhile = be_slow), S3_OK);
    assert_int_equal(SEND(WRITER, "GET", "/bucket/key", .meanwhile = lose_pattern), S3_DENIED);
    restart();
    assert_int_equal(SEND(WRITER, "POST", "/bucket/parts?uploadId=", .body = PARTS, .meanwhile = become_appender),
                     S3_NO_UPLOAD);
}

static unsigned count_calls(void (*meanwhile)(void))
{
    const unsigned call_count = around.call_count;
    assert_int_equal(SEND(WRITER, "PUT", "/bucket/absent?tagging=", .body = TAGS, .meanwhile = meanwhile), S3_NO_KEY);
    return around.call_count - call_count;
}

static void only_a_slow_request_pays_for_a_second_check(void **)
{
    assert_int_equal(count_calls(NULL) + 1, count_calls(be_slow));
}

/* ---------------------------------------------------------------- ACLs */

#define EVERYBODY "<URI>http://acs.amazonaws.com/groups/global/AllUsers</URI>"
#define OWNER_ID "<ID>owner</ID><DisplayName>owner</DisplayName>"
#define GRANT(grantee, permission)                                                                                     \
    "<Grant><Grantee>" grantee "</Grantee><Permission>" permission "</Permission></Grant>"
#define GRANTS(grants) "<AccessControlPolicy><AccessControlList>" grants "</AccessControlList></AccessControlPolicy>"

/* The whole reply must be as S3 writes it. */
static enum acl shown_acl(const char *target)
{
#define SHOWN(type, grantee, permission)                                                                               \
    "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"" type "\">" grantee           \
    "</Grantee><Permission>" permission "</Permission></Grant>"
#define SHOWN_ACL(grants)                                                                                              \
    XML_DECLARATION XML_ROOT("AccessControlPolicy") "<Owner>" OWNER_ID "</Owner><AccessControlList>" grants SHOWN(     \
        "CanonicalUser", OWNER_ID, "FULL_CONTROL") "</AccessControlList></AccessControlPolicy>"
    assert_int_equal(SEND(OWNER, "GET", target), S3_OK);
    if (text_is(reply.body, SHOWN_ACL("")))
        return ACL_PRIVATE;
    if (text_is(reply.body, SHOWN_ACL(SHOWN("Group", EVERYBODY, "READ"))))
        return ACL_READ;
    assert_string_equal(reply.body, SHOWN_ACL(SHOWN("Group", EVERYBODY, "READ") SHOWN("Group", EVERYBODY, "WRITE")));
    return ACL_WRITE;
}

static void a_bucket_takes_only_an_acl_that_equals_a_canned_one(void **)
{
    static const struct {
        const char *canned;
        const char *document;
        enum s3_error error;
        enum acl acl;
    } cases[] = {
        {"private", .acl = ACL_PRIVATE},
        {"bucket-owner-read", .acl = ACL_PRIVATE},
        {"bucket-owner-full-control", .acl = ACL_PRIVATE},
        {"public-read", .acl = ACL_READ},
        {"public-read-write", .acl = ACL_WRITE},
        {"authenticated-read", .error = S3_NOT_IMPLEMENTED},
        {"public", .error = S3_BAD_ARGUMENT},
        {"private", GRANTS(""), .error = S3_BAD_REQUEST},
        {NULL, .error = S3_BAD_XML},
        {"", GRANTS(GRANT(EVERYBODY, "READ")), .acl = ACL_READ},
        {NULL, GRANTS(""), .acl = ACL_PRIVATE},
        {NULL, GRANTS(GRANT(OWNER_ID, "READ") GRANT(OWNER_ID, "WRITE")), .acl = ACL_PRIVATE},
        {NULL, GRANTS(GRANT(EVERYBODY, "READ") GRANT(OWNER_ID, "WRITE")), .acl = ACL_READ},
        {NULL, GRANTS(GRANT(EVERYBODY, "WRITE") GRANT(EVERYBODY, "READ")), .acl = ACL_WRITE},
        {NULL, GRANTS(GRANT(EVERYBODY "<DisplayName>WRITE</DisplayName>", "READ")), .acl = ACL_READ},
        {NULL, GRANTS(GRANT(EVERYBODY "<DisplayName>READ</DisplayName>", "WRITE")), .error = S3_NOT_IMPLEMENTED},
        {NULL, GRANTS(GRANT(EVERYBODY, "FULL_CONTROL")), .error = S3_NOT_IMPLEMENTED},
        {NULL, GRANTS(GRANT(OWNER_ID, "READ") GRANT("<ID>reader</ID>", "READ")), .error = S3_NOT_IMPLEMENTED},
        {NULL, GRANTS(GRANT("<ID>reader</ID><DisplayName>owner</DisplayName>", "READ")), .error = S3_NOT_IMPLEMENTED},
        {NULL, GRANTS(GRANT("<URI>other</URI>", "READ")), .error = S3_NOT_IMPLEMENTED},
        {NULL, GRANTS(GRANT("<ID>http://acs.amazonaws.com/groups/global/AllUsers</ID>", "READ")),
         .error = S3_NOT_IMPLEMENTED},
        {NULL, GRANTS(GRANT(EVERYBODY, "READ")) "<cut", .error = S3_BAD_XML},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (enum acl former = ACL_PRIVATE; former <= ACL_WRITE; former++) {
            pool_set("bucket", SETTING_ACL, (const char *)acl_document(former).at);
            assert_int_equal(SEND(OWNER, "PUT", "/bucket?acl=", cases[i].canned, .body = cases[i].document),
                             cases[i].error);
            assert_true(cases[i].error != S3_NOT_IMPLEMENTED || cases[i].canned ||
                        strstr(reply.detail, "use a bucket policy"));
            assert_int_equal(shown_acl("/bucket?acl="), cases[i].error ? former : cases[i].acl);
        }
    }
}

static void a_request_takes_the_lock_of_the_users_and_releases_only_that(void **)
{
    gateway.users_lock = (pthread_mutex_t)PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
    pthread_mutex_lock(&gateway.users_lock);
    assert_int_equal(SEND(READER, "GET", "/bucket/key"), S3_OK);
    assert_int_equal(pthread_mutex_unlock(&gateway.users_lock), 0);
    assert_int_equal(pthread_mutex_destroy(&gateway.users_lock), 0);
}

static void a_new_object_is_public_only_if_its_writer_asks_and_may_publish(void **)
{
    static const struct {
        const char *bucket_acl;
        const char *action; /* that the policy allows */
        const char *acl;
        enum sender sender;
        enum s3_error error;
        bool is_public;
    } cases[] = {
        {"list", NULL, NULL, OWNER, S3_OK, false},
        {"list", NULL, "", OWNER, S3_OK, false},
        {"list", NULL, "private", OWNER, S3_OK, false},
        {"list", NULL, "public", OWNER, S3_BAD_ARGUMENT, false},
        {"list", NULL, "public-read", APPENDER, S3_OK, true},
        {"list", NULL, "public-read-write", OWNER, S3_NOT_IMPLEMENTED, false},
        {"list write", NULL, "public-read-write", STRANGER, S3_OK, true},
        {"", NULL, "public-read", OWNER, S3_NOT_IMPLEMENTED, false},
        {"", "GetObject", "public-read", OWNER, S3_OK, true},
        {"", "*Object", "public-read", READER, S3_OK, false}, /* It is public only while the policy stays. */
        {"", "*Object", "public-read-write", READER, S3_OK, false},
        {"list", "PutObject", "public-read", READER, S3_DENIED, false},
        {"list", "PutObject*", "public-read", READER, S3_OK, true},
        {"BucketOwnerEnforced", "*", "public-read", OWNER, S3_NO_ACLS, false},
        {"BucketOwnerEnforced", NULL, "private", OWNER, S3_OK, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        restart();
        pool_set("bucket", SETTING_ACL, cases[i].bucket_acl);
        if (cases[i].action)
            allow("bucket", cases[i].action, "/new", "");
        assert_int_equal(SEND(cases[i].sender, "POST", "/bucket/new?uploads=", cases[i].acl), cases[i].error);
        const struct item *upload = pool_find("bucket/new");
        assert_int_equal(upload != NULL, cases[i].error == S3_OK);
        assert_int_equal(upload && label_of(&upload->info).is_public, cases[i].is_public);
    }
}

static void the_acl_of_an_object_changes_only_if_strangers_then_can_do_what_it_says(void **)
{
    static const char *const canned[] = {"private", "public-read", "public-read-write"};
    static const struct {
        const char *bucket_acl;
        const char *action;    /* that the policy allows */
        const char *anonymous; /* the right of that user */
        enum acl acl_min;
        enum acl acl_max;
    } cases[] = {{"", NULL, NULL, ACL_PRIVATE, ACL_PRIVATE},
                 {"", "PutObject", NULL, ACL_PRIVATE, ACL_PRIVATE},
                 {"list", NULL, NULL, ACL_PRIVATE, ACL_READ},
                 {"list write", NULL, NULL, ACL_PRIVATE, ACL_WRITE},
                 {"public-read", NULL, NULL, ACL_READ, ACL_READ},
                 {"", "GetObject", NULL, ACL_READ, ACL_READ},
                 {"", "*", NULL, ACL_READ, ACL_WRITE},
                 {"", NULL, "read", ACL_READ, ACL_READ},
                 {"", NULL, "write", ACL_READ, ACL_WRITE}};
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        for (enum acl acl = ACL_PRIVATE; acl <= ACL_WRITE; acl++) {
            const bool was_public = i % 2;
            const bool is_valid = acl >= cases[i / 2].acl_min && acl <= cases[i / 2].acl_max;
            restart();
            pool_put("bucket/key", (struct s3_label){.bucket_id = BUCKET_ID, .is_public = was_public});
            pool_set("bucket", SETTING_ACL, cases[i / 2].bucket_acl);
            if (cases[i / 2].action)
                allow("bucket", cases[i / 2].action, "/key", "");
            if (cases[i / 2].anonymous)
                add_anonymous(cases[i / 2].anonymous, "bucket");
            assert_int_equal(SEND(WRITER, "PUT", "/bucket/key?acl=", canned[acl]),
                             is_valid ? S3_OK : S3_NOT_IMPLEMENTED);
            assert_int_equal(label_of(&pool_find("bucket/key")->info).is_public,
                             is_valid ? acl != ACL_PRIVATE : was_public);
            if (!is_valid)
                continue;
            assert_int_equal(SEND(STRANGER, "GET", "/bucket/key"), acl == ACL_PRIVATE ? S3_UNSIGNED : S3_OK);
            assert_int_equal(shown_acl("/bucket/key?acl="), acl == ACL_PRIVATE ? acl : cases[i / 2].acl_max);
        }
    }
    assert_int_equal(SEND(OWNER, "GET", "/bucket/absent?acl="), S3_NO_KEY);
    assert_int_equal(SEND(OWNER, "PUT", "/bucket/key?acl=", "public"), S3_BAD_ARGUMENT);
}

static void an_object_from_the_shell_needs_an_acl_only_where_that_would_count(void **)
{
    pool_put("bucket/key", (struct s3_label){0});
    allow("bucket", "GetObject", "/key", "");
    assert_int_equal(SEND(OWNER, "PUT", "/bucket/key?acl=", "public-read"), S3_OK);
    pool_set("bucket", SETTING_POLICY, "");
    pool_set("bucket", SETTING_ACL, "list");
    assert_int_equal(SEND(OWNER, "PUT", "/bucket/key?acl=", "public-read"), S3_BAD_REQUEST);
    assert_int_equal(around.change_count, 0);
}

#define CONTROLS "/bucket?ownershipControls="
#define OWNERSHIP(value) "<Rule><ObjectOwnership>" value "</ObjectOwnership></Rule></OwnershipControls>"
#define ENFORCED "<OwnershipControls>" OWNERSHIP("BucketOwnerEnforced")

static void acls_are_off_from_the_put_of_ownership_controls_until_their_delete(void **)
{
    assert_int_equal(SEND(OWNER, "PUT", CONTROLS, .body = "<OwnershipControls>" OWNERSHIP("ObjectWriter")),
                     S3_NOT_IMPLEMENTED);
    assert_int_equal(SEND(OWNER, "PUT", CONTROLS, .body = "<OwnershipControls>"), S3_BAD_XML);
    assert_int_equal(SEND(OWNER, "PUT", CONTROLS, .body = ENFORCED "<cut"), S3_BAD_XML);
    assert_int_equal(SEND(OWNER, "GET", CONTROLS), S3_NO_OWNERSHIP);
    assert_int_equal(shown_acl("/bucket/public?acl="), ACL_READ);

    assert_int_equal(SEND(OWNER, "PUT", CONTROLS, .body = ENFORCED), S3_OK);
    assert_int_equal(SEND(OWNER, "GET", CONTROLS), S3_OK);
    assert_string_equal(reply.body, XML_DECLARATION XML_ROOT("OwnershipControls") OWNERSHIP("BucketOwnerEnforced"));
    assert_int_equal(shown_acl("/bucket/public?acl="), ACL_PRIVATE);
    assert_int_equal(SEND(OWNER, "PUT", "/bucket?acl=", "private"), S3_NO_ACLS);
    assert_int_equal(SEND(OWNER, "PUT", "/bucket/public?acl=", "private"), S3_NO_ACLS);

    assert_int_equal(SEND(OWNER, "DELETE", CONTROLS), S3_OK);
    assert_int_equal(SEND(OWNER, "PUT", "/bucket?acl=", "public-read"), S3_OK);
    assert_int_equal(SEND(OWNER, "PUT", CONTROLS, .body = ENFORCED), S3_ACL_IN_USE);
    assert_int_equal(SEND(OWNER, "DELETE", CONTROLS), S3_OK);
    assert_int_equal(reply.status, 204);
    assert_int_equal(shown_acl("/bucket?acl="), ACL_READ);
}

static void an_acl_that_an_old_gateway_has_dropped_opens_nothing_and_is_not_shown_as_private(void **)
{
    pool_set("bucket", SETTING_ACL, "list");
    pool_find(BUCKETS_PREFIX "bucket")->info.bytes = 0;
    assert_int_equal(SEND(STRANGER, "GET", "/bucket"), S3_UNSIGNED);
    assert_int_equal(SEND(OWNER, "GET", "/bucket?acl="), S3_SETTING_LOST);
}

static void what_keeps_a_bucket_open_besides_its_policy_is_named(void **)
{
    static struct request request = {.gateway = &gateway, .bucket = {.name = "bucket", .owner = "owner"}};
    assert_null(access_find_opening(&request));
    add_anonymous("write", "other");
    assert_null(access_find_opening(&request));
    set_user("read", "bucket");
    assert_non_null(strstr(access_find_opening(&request), "by the user anonymous"));
    assert_true(bucket_set(&request.bucket, SETTING_ACL, acl_document(ACL_READ)));
    assert_non_null(strstr(access_find_opening(&request), "by its ACL"));
    bucket_fini(&request.bucket);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(each_operation_is_allowed_to_exactly_its_users_and_by_exactly_its_acls),
        TEST(each_action_of_a_policy_adds_exactly_its_operations),
        TEST(strangers_have_the_rights_of_the_user_anonymous_and_other_users_do_not),
        TEST(only_the_right_signature_of_a_listed_user_makes_a_connection_trusted),
        TEST(a_stranger_learns_that_a_signature_is_missing),
        TEST(a_policy_for_one_user_allows_nothing_to_others),
        TEST(a_condition_on_the_prefix_allows_only_listings_of_objects),
        TEST(an_appender_reaches_only_its_own_uploads_and_nobody_those_of_a_former_bucket),
        TEST(a_slow_request_fails_if_its_right_has_ended_before_its_body),
        TEST(only_a_slow_request_pays_for_a_second_check),
        TEST(a_bucket_takes_only_an_acl_that_equals_a_canned_one),
        TEST(a_request_takes_the_lock_of_the_users_and_releases_only_that),
        TEST(a_new_object_is_public_only_if_its_writer_asks_and_may_publish),
        TEST(the_acl_of_an_object_changes_only_if_strangers_then_can_do_what_it_says),
        TEST(an_object_from_the_shell_needs_an_acl_only_where_that_would_count),
        TEST(acls_are_off_from_the_put_of_ownership_controls_until_their_delete),
        TEST(an_acl_that_an_old_gateway_has_dropped_opens_nothing_and_is_not_shown_as_private),
        TEST(what_keeps_a_bucket_open_besides_its_policy_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
