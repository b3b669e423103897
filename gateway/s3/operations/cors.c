/*
 * Tells browsers what the CORS rules of a bucket allow. The rules give no permission: each request is checked as usual.
 */
#include "gateway/s3/protocol/cors.h"

#include "gateway/s3/bucket.h"
#include "gateway/s3/operations/operations.h"

#include <inttypes.h>

/*
 * A presigned URL may name one origin that can use it, as those of the console do. Whoever has the URL could use it
 * without a browser, too. Without the signature, any site could read a public bucket of a private network.
 */
static bool admits_origin(const struct head *head, const char *origin)
{
    return head_parameter(head, "X-Amz-Signature") && text_is(head_parameter(head, "x-areg-origin"), origin);
}

/* Whether the URL or a rule allows the request. Only then are its texts fit for a reply. */
static bool judge(const struct request *request, struct cors_request *asked, struct cors_grant *grant)
{
    const struct head *head = &request->head;
    const char *method = head_header(head, "access-control-request-method");
    const char *headers = head_header(head, "access-control-request-headers");
    const struct slice rules = bucket_setting(&request->bucket, SETTING_CORS);
    const char *why;
    *asked = (struct cors_request){head_header(head, "origin"), method ? method : head->method, headers ? headers : ""};
    if (!asked->origin || !field_is_printable((struct field){"", asked->origin}) ||
        !field_is_printable((struct field){"", asked->headers}))
        return false;
    if (admits_origin(head, asked->origin)) {
        *grant = (struct cors_grant){.is_allowed = true, .exposed = "*"};
        return true;
    }
    return rules.bytes > 0 && !cors_judge(rules, asked, grant, &why) && grant->is_allowed;
}

enum s3_error preflight(struct request *request)
{
    const struct head *head = &request->head;
    struct cors_request asked;
    struct cors_grant grant;
    if (judge(request, &asked, &grant)) /* by its URL, since no bucket was read */
        return S3_OK;
    if (!head->bucket[0] || !head_header(head, "origin") || !head_header(head, "access-control-request-method"))
        return request_fail(request, S3_BAD_REQUEST,
                            "OPTIONS needs a bucket, Origin and Access-Control-Request-Method");
    const enum s3_error error = bucket_read(request, head->bucket, &request->bucket);
    return error || judge(request, &asked, &grant) ? error : S3_CORS_DENIED;
}

void add_cors_headers(struct request *request)
{
    struct cors_request asked;
    struct cors_grant grant;
    /* A cache must not give this reply to another origin. */
    if (bucket_setting(&request->bucket, SETTING_CORS).bytes > 0 || head_parameter(&request->head, "x-areg-origin"))
        reply_header(request, "Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
    if (!judge(request, &asked, &grant))
        return;
    reply_header(request, "Access-Control-Allow-Origin", "%s", grant.has_any_origin ? "*" : asked.origin);
    reply_header(request, "Access-Control-Allow-Methods", "%s", asked.method);
    if (!grant.has_any_origin)
        reply_header(request, "Access-Control-Allow-Credentials", "true");
    if (asked.headers[0])
        reply_header(request, "Access-Control-Allow-Headers", "%s", asked.headers);
    if (grant.exposed[0])
        reply_header(request, "Access-Control-Expose-Headers", "%s", grant.exposed);
    if (grant.has_max_age)
        reply_header(request, "Access-Control-Max-Age", "%" PRIu64, grant.max_age_s);
}
