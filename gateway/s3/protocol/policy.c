#include "gateway/s3/protocol/policy.h"

#include <areg.h>

#include <ctype.h>
#include <jansson.h>

#define RESOURCE "arn:aws:s3:::"

static const char *const ACTION_NAMES[ACTION_COUNT] = {
    [ACTION_LOCATE] = "s3:getbucketlocation",
    [ACTION_LIST] = "s3:listbucket",
    [ACTION_LIST_VERSIONS] = "s3:listbucketversions",
    [ACTION_LIST_UPLOADS] = "s3:listbucketmultipartuploads",
    [ACTION_GET] = "s3:getobject",
    [ACTION_GET_ACL] = "s3:getobjectacl",
    [ACTION_GET_TAGS] = "s3:getobjecttagging",
    [ACTION_PUT] = "s3:putobject",
    [ACTION_PUT_ACL] = "s3:putobjectacl",
    [ACTION_PUT_TAGS] = "s3:putobjecttagging",
    [ACTION_DELETE] = "s3:deleteobject",
    [ACTION_DELETE_TAGS] = "s3:deleteobjecttagging",
    [ACTION_LIST_PARTS] = "s3:listmultipartuploadparts",
    [ACTION_ABORT] = "s3:abortmultipartupload",
};
/* Common in policies. There are no versions, and s3:GetObject includes the attributes. */
#define IDLE_ACTIONS "s3:GetObjectVersion s3:DeleteObjectVersion s3:GetObjectAttributes"

/** One pass checks a policy, and judges an attempt. */
struct judge {
    const struct attempt *attempt;
    char *why; /* "" as long as the policy is valid */
    /* Of the present statement. */
    bool has_bucket_action;
    bool has_object_resource;
};

/** Whether one text of a statement fits the attempt. */
typedef bool fit_fn(struct judge *judge, const char *text);

/* Returns false. */
static bool refuse(struct judge *judge, const char *rule, const char *found)
{
    if (!judge->why[0])
        snprintf(judge->why, POLICY_WHY_BYTES, "%s%s%.60s", rule, found[0] ? ", not " : "", found);
    return false;
}

/* `value` is a text, or a list of them. It checks them all. */
static bool any_fits(struct judge *judge, const json_t *value, fit_fn *fits)
{
    const size_t count = json_is_array(value) ? json_array_size(value) : 1;
    bool has_fit = false;
    for (size_t i = 0; i < count; i++) {
        const char *text = json_string_value(json_is_array(value) ? json_array_get(value, i) : value);
        if (!text)
            return refuse(judge, "a Principal, an Action and a Resource are needed, as texts or lists of texts", "");
        has_fit |= strstr(text, "${") ? refuse(judge, "give plain text without variables", text) : fits(judge, text);
    }
    return has_fit;
}

static bool is_among(const char *names, const char *name)
{
    for (struct slice item; list_next(&names, ' ', &item);)
        if (slice_equal(item, slice_of_text(name)))
            return true;
    return false;
}

static bool has_only(struct judge *judge, json_t *object, const char *names, const char *rule)
{
    if (!json_is_object(object))
        return refuse(judge, rule, "");
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
        if (!is_among(names, json_object_iter_key(at)))
            return refuse(judge, rule, json_object_iter_key(at));
    return true;
}

/* ---------------------------------------------------------------- the parts of a statement */

static bool is_user(struct judge *judge, const char *text)
{
    const char *user = text_begins(text, "arn:aws:iam::") ? strstr(text, ":user/") : NULL;
    if (text_is(text, "*"))
        return true;
    if (!user || !user[strlen(":user/")] || strpbrk(text, "*?")) /* Strangers have the empty name. */
        return refuse(judge, "a principal is * or arn:aws:iam:::user/NAME", text);
    return text_is(judge->attempt->user, user + strlen(":user/"));
}

static bool has_principal(struct judge *judge, json_t *principal)
{
    if (!json_is_object(principal))
        return any_fits(judge, principal, is_user);
    return has_only(judge, principal, "AWS", "a Principal can only have AWS") &&
           any_fits(judge, json_object_get(principal, "AWS"), is_user);
}

static bool is_action(struct judge *judge, const char *text)
{
    char pattern[64] = "";
    bool is_known = list_has(IDLE_ACTIONS, ' ', text);
    bool is_attempted = false;
    text_copy(pattern, sizeof pattern, slice_of_text(text));
    for (char *at = pattern; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    for (enum action action = ACTION_LOCATE; action < ACTION_COUNT; action++) {
        const bool matches = text_matches(slice_of_text(ACTION_NAMES[action]), slice_of_text(pattern));
        is_known |= matches;
        judge->has_bucket_action |= matches && action < ACTION_GET;
        is_attempted |= matches && action == judge->attempt->action;
    }
    is_attempted &= !judge->attempt->is_by_name || !strpbrk(pattern, "*?");
    return is_known ? is_attempted : refuse(judge, "a policy can allow only actions on objects, and listings", text);
}

static bool is_resource(struct judge *judge, const char *text)
{
    const struct attempt *attempt = judge->attempt;
    char name[AREG_NAME_BYTES_MAX + 1];
    if (!text_begins(text, RESOURCE) && !text_is(text, "*"))
        return refuse(judge, "a resource is like " RESOURCE "BUCKET/PREFIX*", text);
    const char *pattern = text_is(text, "*") ? text : text + strlen(RESOURCE);
    judge->has_object_resource |= strpbrk(pattern, "/*") != NULL;
    /* Only a new policy is refused for this. An import may have given its bucket another name. */
    if (!text_matches(slice_of_text(attempt->bucket), slice_borrow(pattern, strcspn(pattern, "/"))))
        return attempt->action == ACTION_NONE && refuse(judge, "a resource must be in this bucket", text);
    if (attempt->is_by_name && strcspn(pattern, "*?") < strcspn(pattern, "/"))
        return false;
    if (attempt->action < ACTION_GET)
        return text_matches(slice_of_text(attempt->bucket), slice_of_text(pattern));
    const int name_bytes = snprintf(name, sizeof name, "%s/%s", attempt->bucket, attempt->key);
    return !attempt->key[0] ||
           (name_bytes < (int)sizeof name && text_matches(slice_of_text(name), slice_of_text(pattern)));
}

static bool is_prefix(struct judge *judge, const char *text)
{
    return text_is(judge->attempt->prefix, text);
}

static bool is_like_prefix(struct judge *judge, const char *text)
{
    return judge->attempt->prefix && text_matches(slice_of_text(judge->attempt->prefix), slice_of_text(text));
}

static bool meets_test(struct judge *judge, json_t *test, fit_fn *fits)
{
    return !test || (has_only(judge, test, "s3:prefix", "a condition can only test s3:prefix") &&
                     any_fits(judge, json_object_get(test, "s3:prefix"), fits));
}

static bool meets_condition(struct judge *judge, json_t *condition)
{
    if (!condition || judge->attempt->ignores_conditions)
        return true;
    if (!has_only(judge, condition, "StringEquals StringLike", "a condition is StringEquals or StringLike"))
        return false;
    const bool is_equal = meets_test(judge, json_object_get(condition, "StringEquals"), is_prefix);
    return meets_test(judge, json_object_get(condition, "StringLike"), is_like_prefix) && is_equal;
}

/* ---------------------------------------------------------------- the document */

static bool statement_allows(struct judge *judge, json_t *statement)
{
    if (!has_only(judge, statement, "Sid Effect Principal Action Resource Condition",
                  "a statement has Sid, Effect, Principal, Action, Resource and Condition"))
        return false;
    if (!text_is(json_string_value(json_object_get(statement, "Effect")), "Allow"))
        return refuse(judge, "the Effect must be Allow", "");
    judge->has_bucket_action = judge->has_object_resource = false;
    bool allows = has_principal(judge, json_object_get(statement, "Principal"));
    allows &= any_fits(judge, json_object_get(statement, "Action"), is_action);
    allows &= any_fits(judge, json_object_get(statement, "Resource"), is_resource);
    if (!judge->has_bucket_action && !judge->has_object_resource)
        return refuse(judge, "an action on objects needs a resource like " RESOURCE "BUCKET/*", "");
    return meets_condition(judge, json_object_get(statement, "Condition")) && allows;
}

static bool judge_document(struct judge *judge, struct slice document)
{
    json_error_t error;
    json_t *root = json_loadb((const char *)document.at, document.bytes, JSON_REJECT_DUPLICATES, &error);
    json_t *statements = json_object_get(root, "Statement");
    bool allows = false;
    judge->why[0] = 0;
    if (!root)
        snprintf(judge->why, POLICY_WHY_BYTES, "it is not JSON, in line %d: %.100s", error.line, error.text);
    else if (has_only(judge, root, "Version Id ID Statement", "a policy has Version, Id and Statement"))
        for (size_t i = 0; i < (json_is_array(statements) ? json_array_size(statements) : 1); i++)
            allows |= statement_allows(judge, json_is_array(statements) ? json_array_get(statements, i) : statements);
    json_decref(root);
    return allows && !judge->why[0];
}

enum s3_error policy_check(struct slice document, const char *bucket, char why[POLICY_WHY_BYTES])
{
    judge_document(&(struct judge){&(struct attempt){.bucket = bucket}, .why = why}, document);
    return why[0] ? S3_BAD_POLICY : S3_OK;
}

bool policy_allows(struct slice document, const struct attempt *attempt)
{
    char why[POLICY_WHY_BYTES];
    return document.bytes > 0 && judge_document(&(struct judge){attempt, .why = why}, document);
}
