/*
 * ACLs. Buckets and objects have canned ones. That of an object counts only while that of its bucket is public.
 */
#include "gateway/s3/access.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/commit.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/source.h"

#define EVERYBODY "http://acs.amazonaws.com/groups/global/AllUsers"
#define GRANTEE(type) "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"" type "\">"
#define PERMISSION(name) "</Grantee><Permission>" name "</Permission></Grant>"

/* ---------------------------------------------------------------- reading */

static enum s3_error print_acl(struct request *request, enum acl acl)
{
    FILE *to = reply_xml(request, XML_ROOT("AccessControlPolicy"));
    xml_print_user(to, "Owner", request->bucket.owner);
    fputs("<AccessControlList>", to);
    if (acl >= ACL_READ)
        fputs(GRANTEE("Group") "<URI>" EVERYBODY "</URI>" PERMISSION("READ"), to);
    if (acl >= ACL_WRITE)
        fputs(GRANTEE("Group") "<URI>" EVERYBODY "</URI>" PERMISSION("WRITE"), to);
    fputs(GRANTEE("CanonicalUser"), to);
    xml_print(to, "ID", request->bucket.owner);
    xml_print(to, "DisplayName", request->bucket.owner);
    fputs(PERMISSION("FULL_CONTROL") "</AccessControlList></AccessControlPolicy>", to);
    return S3_OK;
}

enum s3_error get_bucket_acl(struct request *request)
{
    return bucket_has_lost(&request->bucket, SETTING_ACL) ? S3_SETTING_LOST
                                                          : print_acl(request, acl_of_bucket(&request->bucket));
}

/* Also in a private bucket it shows the object's own ACL, which counts again when the bucket is opened. */
enum s3_error get_object_acl(struct request *request)
{
    const enum s3_error error = source_open(request, request->head.bucket, request->head.key, ACTION_GET_ACL);
    if (error || acls_are_off(&request->bucket))
        return error ? error : print_acl(request, ACL_PRIVATE);
    const enum acl own = request->source.label.is_public ? ACL_READ : ACL_PRIVATE;
    const enum acl effective = acl_of_object(request, own);
    return print_acl(request, effective > own ? effective : own);
}

/* ---------------------------------------------------------------- writing */

struct grants {
    const char *owner;
    bool is_for_owner; /* the grant that is being read */
    bool is_for_everybody;
    bool reads;
    bool writes;
    bool lets_read; /* all grants so far */
    bool lets_write;
};

static enum s3_error take_element(const char *path, const char *text, void *arg)
{
    struct grants *grants = arg;
    const char *name = xml_below(path, "AccessControlList/Grant");
    grants->is_for_owner |= text_is(name, "Grantee/ID") && text_is(text, grants->owner);
    grants->is_for_everybody |= text_is(name, "Grantee/URI") && text_is(text, EVERYBODY);
    grants->reads |= text_is(name, "Permission") && text_is(text, "READ");
    grants->writes |= text_is(name, "Permission") && text_is(text, "WRITE");
    if (!text_is(path, "AccessControlList/Grant"))
        return S3_OK;
    if (grants->is_for_everybody ? !grants->reads && !grants->writes : !grants->is_for_owner)
        return S3_NOT_IMPLEMENTED;
    *grants =
        (struct grants){grants->owner, .lets_read = grants->lets_read || (grants->is_for_everybody && grants->reads),
                        .lets_write = grants->lets_write || (grants->is_for_everybody && grants->writes)};
    return S3_OK;
}

/* A document counts if it equals a canned ACL. */
static enum s3_error take_acl(struct request *request, enum acl *acl)
{
    const char *canned = head_header(&request->head, "x-amz-acl");
    struct grants grants = {.owner = request->bucket.owner};
    if (canned && canned[0])
        return request->body.bytes > 0 ? request_fail(request, S3_BAD_REQUEST, "give x-amz-acl or a body")
                                       : acl_parse(request, canned, acl);
    const enum s3_error error =
        xml_read(slice_borrow(request->body.at, request->body.bytes), "AccessControlPolicy", take_element, &grants);
    *acl = grants.lets_write ? ACL_WRITE : grants.lets_read ? ACL_READ : ACL_PRIVATE;
    if (error == S3_NOT_IMPLEMENTED || (grants.lets_write && !grants.lets_read))
        return request_fail(request, S3_NOT_IMPLEMENTED, "grants that no canned ACL has; use a bucket policy");
    return error;
}

static enum s3_error check_acls_are_on(struct request *request)
{
    return acls_are_off(&request->bucket) ? S3_NO_ACLS : S3_OK;
}

enum s3_error put_bucket_acl(struct request *request)
{
    enum acl acl = ACL_PRIVATE;
    const enum s3_error error = take_acl(request, &acl);
    return error ? error : bucket_change(request, SETTING_ACL, acl_document(acl), check_acls_are_on);
}

static enum s3_error edit_acl(struct request *request, struct s3_label *label, const void *arg)
{
    const enum acl acl = *(const enum acl *)arg;
    /* An object that was written without a gateway has no ACL, and needs none where that would not count. */
    if (label->bucket_id != 0 || acl_of_bucket(&request->bucket) != ACL_PRIVATE)
        label->is_public = acl != ACL_PRIVATE;
    const enum acl result = acl_of_object(request, acl);
    if (acl > result)
        return request_fail(request, S3_NOT_IMPLEMENTED,
                            "an object that is more public than its bucket; change the bucket's ACL or policy");
    /* An application that hides a file must learn that it stays public. */
    if (acl == ACL_PRIVATE && result != ACL_PRIVATE)
        return request_fail(request, S3_NOT_IMPLEMENTED,
                            "the object would stay public by the bucket's policy, the user " USER_ANONYMOUS
                            ", or a bucket's ACL that release 0.3.0 has stored");
    return S3_OK;
}

enum s3_error put_object_acl(struct request *request)
{
    enum acl acl = ACL_PRIVATE;
    enum s3_error error = take_acl(request, &acl);
    error = error ? error : check_acls_are_on(request);
    return error ? error : commit_edit(request, edit_acl, &acl);
}

/* ---------------------------------------------------------------- ownership controls */

static enum s3_error check_acls_are_off(struct request *request)
{
    return acls_are_off(&request->bucket) ? S3_OK : S3_NO_OWNERSHIP;
}

static enum s3_error check_private(struct request *request)
{
    return acl_of_bucket(&request->bucket) == ACL_PRIVATE ? S3_OK : S3_ACL_IN_USE;
}

enum s3_error get_ownership(struct request *request)
{
    reply_xml(request, XML_ROOT("OwnershipControls") "<Rule><ObjectOwnership>" OWNER_ENFORCED
                                                     "</ObjectOwnership></Rule></OwnershipControls>");
    return check_acls_are_off(request);
}

static enum s3_error take_ownership(const char *path, const char *text, void *is_enforced)
{
    if (text_is(path, "Rule/ObjectOwnership"))
        *(bool *)is_enforced = text_is(text, OWNER_ENFORCED);
    return S3_OK;
}

enum s3_error put_ownership(struct request *request)
{
    bool is_enforced = false;
    const enum s3_error error = xml_read(slice_borrow(request->body.at, request->body.bytes), "OwnershipControls",
                                         take_ownership, &is_enforced);
    if (!error && !is_enforced)
        return request_fail(request, S3_NOT_IMPLEMENTED,
                            "any ownership except " OWNER_ENFORCED "; to use ACLs, delete the ownership controls");
    return error ? error : bucket_change(request, SETTING_ACL, slice_of_text(OWNER_ENFORCED), check_private);
}

enum s3_error delete_ownership(struct request *request)
{
    const enum s3_error error = bucket_change(request, SETTING_ACL, acl_document(ACL_PRIVATE), check_acls_are_off);
    request->reply.status = 204;
    return error == S3_NO_OWNERSHIP ? S3_OK : error;
}
