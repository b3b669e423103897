#include "gateway/s3/protocol/form_policy.h"

#include "core/base/minmax.h"
#include "core/text/units.h"

#include <jansson.h>
#include <sodium/utils.h>
#include <stdlib.h>

struct judge {
    struct form_judgement *judgement;
    bool has_bucket;
    bool is_covered[FORM_FIELD_COUNT_MAX];
};

static enum s3_error refuse(struct judge *judge, enum s3_error error, const char *why, const char *name)
{
    snprintf(judge->judgement->why, FORM_WHY_BYTES, "%s%.60s", why, name);
    return error;
}

/* ---------------------------------------------------------------- conditions */

/* A field that the form lacks is empty. */
static const char *cover(struct judge *judge, const char *name)
{
    const struct form *form = judge->judgement->form;
    const char *value = "";
    for (unsigned i = 0; i < form->field_count; i++) {
        if (strcasecmp(form->fields[i].name, name) != 0)
            continue;
        judge->is_covered[i] = true;
        value = form->fields[i].value;
    }
    if (strcasecmp(name, "bucket") != 0)
        return strcasecmp(name, "key") == 0 ? judge->judgement->key : value;
    judge->has_bucket = true;
    return judge->judgement->bucket;
}

/* A browser takes the last of several types, so "image/png, text/html" must not pass for an image. */
static bool begins_with(const char *name, const char *value, const char *prefix)
{
    const char *types = strcasecmp(name, "content-type") == 0 ? value : "";
    for (struct slice type; list_next(&types, ',', &type);)
        if (strncmp((const char *)type.at, prefix, strlen(prefix)) != 0)
            return false;
    return strncmp(value, prefix, strlen(prefix)) == 0;
}

static enum s3_error test_field(struct judge *judge, const char *test, const char *name, const json_t *wanted)
{
    char number[32];
    const char *text = json_string_value(wanted);
    if (json_is_integer(wanted)) {
        snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT, json_integer_value(wanted));
        text = number;
    }
    if (!text || !list_has("eq starts-with", ' ', test))
        return refuse(judge, S3_BAD_FORM_POLICY, "a condition is eq or starts-with, with a text: ", name);
    const char *value = cover(judge, name);
    if (strcasecmp(test, "eq") == 0 ? text_is(value, text) : begins_with(name, value, text))
        return S3_OK;
    return refuse(judge, S3_FORM_DENIED, "its condition fails for the field ", name);
}

static bool take_size(const json_t *value, uint64_t *bytes)
{
    if (json_is_string(value))
        return units_parse_count(json_string_value(value), bytes) == AREG_OK;
    *bytes = (uint64_t)json_integer_value(value);
    return json_is_integer(value) && json_integer_value(value) >= 0;
}

static enum s3_error take_range(struct judge *judge, const json_t *condition)
{
    struct form_judgement *judgement = judge->judgement;
    uint64_t bytes_min;
    uint64_t bytes_max;
    if (!take_size(json_array_get(condition, 1), &bytes_min) || !take_size(json_array_get(condition, 2), &bytes_max))
        return refuse(judge, S3_BAD_FORM_POLICY, "content-length-range needs two whole numbers", "");
    judgement->bytes_min = u64_max(judgement->bytes_min, bytes_min);
    judgement->bytes_max = u64_min(judgement->bytes_max, bytes_max);
    return S3_OK;
}

static enum s3_error judge_condition(struct judge *judge, json_t *condition)
{
    const char *test = json_string_value(json_array_get(condition, 0));
    const char *name = json_string_value(json_array_get(condition, 1));
    if (json_array_size(condition) == 3 && test && strcasecmp(test, "content-length-range") == 0)
        return take_range(judge, condition);
    if (json_array_size(condition) == 3 && test && name && name[0] == '$')
        return test_field(judge, test, name + 1, json_array_get(condition, 2));
    if (json_object_size(condition) == 0)
        return refuse(judge, S3_BAD_FORM_POLICY,
                      "a condition is like {\"acl\": \"private\"} or [\"eq\", \"$key\", \"a\"]", "");
    enum s3_error error = S3_OK;
    for (void *at = json_object_iter(condition); at && !error; at = json_object_iter_next(condition, at))
        error = test_field(judge, "eq", json_object_iter_key(at), json_object_iter_value(at));
    return error;
}

/* ---------------------------------------------------------------- the document */

/* The bucket's condition is on the URL's bucket. A checksum can only refuse the file. */
static bool needs_condition(const char *name)
{
    return !list_has("policy signature awsaccesskeyid x-amz-signature bucket", ' ', name) &&
           !text_begins(name, "x-ignore-") && !text_begins(name, "x-amz-checksum-");
}

static enum s3_error judge_document(struct judge *judge, const json_t *root)
{
    const struct form *form = judge->judgement->form;
    const json_t *conditions = json_object_get(root, "conditions");
    int64_t end_s;
    if (!time_parse_iso(json_string_value(json_object_get(root, "expiration")), &end_s) || !json_is_array(conditions))
        return refuse(judge, S3_BAD_FORM_POLICY,
                      "it is JSON in base64, with a list of conditions, and an expiration like 2030-01-31T12:00:00Z",
                      "");
    if (judge->judgement->now_s > end_s)
        return refuse(judge, S3_FORM_DENIED, "it has expired", "");
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        const enum s3_error error = judge_condition(judge, json_array_get(conditions, i));
        if (error)
            return error;
    }
    for (unsigned i = 0; i < form->field_count; i++)
        if (!judge->is_covered[i] && needs_condition(form->fields[i].name))
            return refuse(judge, S3_FORM_DENIED, "it has no condition for the field ", form->fields[i].name);
    return judge->has_bucket ? S3_OK : refuse(judge, S3_FORM_DENIED, "it has no condition for the bucket", "");
}

enum s3_error form_policy_judge(struct form_judgement *judgement, const char *policy)
{
    size_t bytes = strlen(policy);
    unsigned char *text = malloc(bytes + 1);
    if (!text)
        return S3_NO_MEMORY;
    const bool is_decoded =
        sodium_base642bin(text, bytes, policy, bytes, "\r\n", &bytes, NULL, sodium_base64_VARIANT_ORIGINAL) == 0;
    json_t *root = is_decoded ? json_loadb((const char *)text, bytes, JSON_REJECT_DUPLICATES, NULL) : NULL;
    judgement->bytes_min = 0;
    judgement->bytes_max = UINT64_MAX;
    const enum s3_error error = judge_document(&(struct judge){.judgement = judgement}, root);
    json_decref(root);
    free(text);
    return error;
}
