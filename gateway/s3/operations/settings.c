/*
 * Gets, puts and deletes the settings of a bucket that are documents. Each is checked, and stored as it was sent.
 */
#include "gateway/s3/access.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/protocol/cors.h"

enum s3_error get_setting(struct request *request)
{
    static const enum s3_error absences[] = {[SETTING_POLICY] = S3_NO_POLICY,
                                             [SETTING_CORS] = S3_NO_CORS,
                                             [SETTING_LIFECYCLE] = S3_NO_LIFECYCLE,
                                             [SETTING_TAGS] = S3_NO_TAGS};
    const enum setting setting = request->operation->setting;
    const struct slice document = bucket_setting(&request->bucket, setting);
    if (document.bytes == 0)
        return bucket_has_lost(&request->bucket, setting) ? S3_SETTING_LOST : absences[setting];
    reply_header(request, "Content-Type", "application/%s", setting == SETTING_POLICY ? "json" : "xml");
    if (setting == SETTING_LIFECYCLE) /* Terraform waits until it reads this default back. */
        reply_header(request, "x-amz-transition-default-minimum-object-size", "all_storage_classes_128K");
    fwrite(document.at, 1, document.bytes, request->reply.body.file);
    return S3_OK;
}

static enum s3_error check_document(struct request *request, struct slice document)
{
    char text[POLICY_WHY_BYTES];
    const char *why = text;
    enum s3_error error;
    if (request->operation->setting == SETTING_POLICY)
        error = policy_check(document, request->bucket.name, text);
    else if (request->operation->setting == SETTING_CORS)
        error = cors_judge(document, &(struct cors_request){"", "", ""}, &(struct cors_grant){0}, &why);
    else if (request->operation->setting == SETTING_LIFECYCLE)
        error = lifecycle_read(document, NULL, NULL, &why);
    else
        return tags_parse_xml(&(struct tags){0}, document, BUCKET_TAG_COUNT_MAX);
    return error && why ? request_fail(request, error, "%s", why) : error;
}

/* ---------------------------------------------------------------- mc anonymous set none (docs/internals/s3.md) */

static size_t count_text(struct slice document, const char *text)
{
    const size_t bytes = strlen(text);
    size_t count = 0;
    for (size_t i = 0; i + bytes <= document.bytes; i++)
        count += memcmp(document.at + i, text, bytes) == 0;
    return count;
}

static size_t count_prefixes(const struct request *request, struct slice policy)
{
    char resource[BUCKET_NAME_BYTES_MAX + sizeof ":::/*\""];
    snprintf(resource, sizeof resource, ":::%s/", request->bucket.name);
    const size_t count = count_text(policy, resource);
    snprintf(resource, sizeof resource, ":::%s/*\"", request->bucket.name);
    return count - count_text(policy, resource);
}

static bool allows_strangers(const struct request *request, struct slice policy)
{
    struct attempt stranger = {.user = "", .bucket = request->bucket.name, .key = "", .ignores_conditions = true};
    for (stranger.action = ACTION_LIST; stranger.action < ACTION_COUNT; stranger.action++)
        if (policy_allows(policy, &stranger))
            return true;
    return false;
}

/* To strangers, and as mc would write it. The key "" asks for any key, and "*" for all keys. */
static bool grants(const struct request *request, struct slice policy, enum action action, const char *key)
{
    return policy_allows(policy, &(struct attempt){"", action, request->bucket.name, key, "", .is_by_name = true});
}

static bool opens_all_keys(const struct request *request, struct slice policy)
{
    return grants(request, policy, ACTION_GET, "*") || grants(request, policy, ACTION_PUT, "*");
}

/* Whether it could be the result of "set download", "set upload" or "set public". */
static bool has_grants_of_mc(const struct request *request, struct slice policy)
{
    const bool downloads = (grants(request, policy, ACTION_GET, "*") && grants(request, policy, ACTION_LIST, "")) ||
                           (grants(request, policy, ACTION_GET, "") && count_text(policy, "\"s3:prefix\"") > 0);
    const bool uploads = grants(request, policy, ACTION_PUT, "") && grants(request, policy, ACTION_LIST_PARTS, "");
    return grants(request, policy, ACTION_LOCATE, "") && (downloads || uploads);
}

/* Its user agent is that of MinIO's library, then the name of its file, and its version. */
static bool is_from_mc(const struct request *request)
{
    const char *agent = head_header(&request->head, "user-agent");
    return agent && text_begins(agent, "MinIO ") &&
           (strstr(agent, " mc/") || strstr(agent, " mcli/") || strstr(agent, " minio-client/") ||
            strstr(agent, "/RELEASE.") || strstr(agent, "/DEVELOPMENT."));
}

/* "set-json" sends a file as it is, usually with a final line feed. */
static bool has_layout_of_mc(struct slice policy)
{
    return count_text(policy, "\"Statement\":[{\"Action\":[") > 0 && count_text(policy, "],\"Sid\":\"") > 0 &&
           policy.at[policy.bytes - 1] == '}';
}

static bool means_to_close(const struct request *request, struct slice policy)
{
    const struct slice former = bucket_setting(&request->bucket, SETTING_POLICY);
    if (policy.bytes == 0)
        return true;
    if (!has_layout_of_mc(policy) || count_prefixes(request, policy) < count_prefixes(request, former))
        return false;
    return !has_grants_of_mc(request, policy) || (opens_all_keys(request, former) && !opens_all_keys(request, policy));
}

/* If mc has opened only prefixes, "set none" sends the same bytes as a script that opens one of them again. */
static bool may_mean_to_close(const struct request *request, struct slice policy)
{
    return has_layout_of_mc(policy) && slice_equal(policy, bucket_setting(&request->bucket, SETTING_POLICY)) &&
           !opens_all_keys(request, policy);
}

/* ---------------------------------------------------------------- changes */

/* The change is made in any case, so that rights can always be taken back. */
static enum s3_error change(struct request *request, struct slice document)
{
    const enum setting setting = request->operation->setting;
    const bool is_by_mc = setting == SETTING_POLICY && is_from_mc(request);
    const bool must_close = is_by_mc && means_to_close(request, document);
    const bool may_close = must_close || (is_by_mc && may_mean_to_close(request, document));
    const enum s3_error error = bucket_change(request, setting, document, NULL);
    if (error || !may_close)
        return error;
    if (must_close && allows_strangers(request, document))
        return request_fail(
            request, S3_STAYS_PUBLIC,
            "by prefixes or statements that mc has kept; edit them with mc anonymous get-json and set-json");
    const char *opening = access_find_opening(request);
    return opening ? request_fail(request, S3_STAYS_PUBLIC, "%s", opening) : S3_OK;
}

enum s3_error put_setting(struct request *request)
{
    const enum setting setting = request->operation->setting;
    const struct slice document = slice_borrow(request->body.at ? request->body.at : "", request->body.bytes);
    const enum s3_error error =
        document.bytes > SETTING_BYTES_MAX ? S3_SETTING_TOO_LARGE : check_document(request, document);
    if (setting == SETTING_POLICY || setting == SETTING_TAGS)
        request->reply.status = 204;
    return error ? error : change(request, document);
}

enum s3_error delete_setting(struct request *request)
{
    request->reply.status = 204;
    return change(request, (struct slice){0});
}

/* ---------------------------------------------------------------- x-amz-expiration */

struct earliest {
    struct lifecycle_subject object;
    struct slice tags;
    int64_t time_s;
    char id[RULE_ID_BYTES_MAX + 1];
};

static void note_rule(const struct lifecycle_rule *rule, void *arg)
{
    struct earliest *earliest = arg;
    const int64_t time_s = lifecycle_expiry_s(rule, earliest->object, DAY_S);
    if (time_s >= earliest->time_s || !tags_include(earliest->tags, slice_of_text(rule->tags.text)))
        return;
    earliest->time_s = time_s;
    memcpy(earliest->id, rule->id, sizeof earliest->id);
}

void add_expiry_header(struct request *request, const struct areg_object_info *info, struct slice tags)
{
    const struct slice rules = bucket_setting(&request->bucket, SETTING_LIFECYCLE);
    struct earliest earliest = {{slice_of_text(request->head.key), info->bytes, info->time_ms}, tags, .time_s = NEVER};
    __attribute__((cleanup(draft_close))) struct draft id = {0};
    char time[TIME_TEXT_BYTES];
    const char *why;
    if (rules.bytes == 0 || lifecycle_read(rules, note_rule, &earliest, &why) || earliest.time_s == NEVER ||
        !draft_open(&id))
        return;
    uri_print(id.file, slice_of_text(earliest.id), "");
    fputc(0, id.file);
    if (draft_flush(&id))
        reply_header(request, "x-amz-expiration", "expiry-date=\"%s\", rule-id=\"%s\"",
                     time_print((uint64_t)earliest.time_s, TIME_HTTP, time), id.at);
}
