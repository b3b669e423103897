/*
 * Fixed answers about features that the gateway lacks. Clients ask for them before a copy, or to show an object.
 */
#include "client/s3/operations/operations.h"
#include "client/s3/source.h"

enum s3_error get_bucket_versioning(struct request *request)
{
    reply_xml(request, XML_ROOT("VersioningConfiguration") "</VersioningConfiguration>");
    return S3_OK;
}

enum s3_error get_bucket_setting(struct request *request)
{
    const char *setting = request->operation->selector;
    return text_is(setting, "policy")      ? S3_NO_POLICY
           : text_is(setting, "cors")      ? S3_NO_CORS
           : text_is(setting, "lifecycle") ? S3_NO_LIFECYCLE
                                           : S3_NO_TAGS;
}

enum s3_error get_bucket_acl(struct request *request)
{
    FILE *to = reply_xml(request, XML_ROOT("AccessControlPolicy"));
    xml_print_user(to, "Owner", request->bucket.owner);
    fputs("<AccessControlList><Grant>"
          "<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\">",
          to);
    xml_print(to, "ID", request->bucket.owner);
    xml_print(to, "DisplayName", request->bucket.owner);
    fputs("</Grantee><Permission>FULL_CONTROL</Permission></Grant></AccessControlList></AccessControlPolicy>", to);
    return S3_OK;
}

enum s3_error get_object_acl(struct request *request)
{
    const enum s3_error error = source_open(request, request->head.bucket, request->head.key);
    return error ? error : get_bucket_acl(request);
}

enum s3_error get_object_tagging(struct request *request)
{
    reply_xml(request, XML_ROOT("Tagging") "<TagSet></TagSet></Tagging>");
    return source_open(request, request->head.bucket, request->head.key);
}
