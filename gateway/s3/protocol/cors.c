#include "gateway/s3/protocol/cors.h"

#include "core/text/append.h"
#include "core/text/units.h"
#include "gateway/s3/protocol/xml.h"

enum { RULE_COUNT_MAX = 100 };

/** The rule that is being read. */
struct rule {
    struct cors_grant grant;
    bool has_origin;
    bool has_method;
    bool allows_origin;
    bool allows_method;
    char headers[CORS_LIST_BYTES_MAX + 1];
};

struct reading {
    const struct cors_request *request;
    struct cors_grant *grant;
    const char **why;
    unsigned rule_count;
    struct rule rule;
};

static enum s3_error refuse(struct reading *reading, const char *why)
{
    *reading->why = why;
    return S3_BAD_REQUEST;
}

/* It ignores case. Only the first star is a wildcard. */
static bool fits(struct slice text, struct slice pattern)
{
    const uint8_t *star = memchr(pattern.at, '*', pattern.bytes);
    const size_t begin_bytes = star ? (size_t)(star - pattern.at) : pattern.bytes;
    const size_t end_bytes = star ? pattern.bytes - begin_bytes - 1 : 0;
    return (star ? text.bytes >= begin_bytes + end_bytes : text.bytes == begin_bytes) &&
           strncasecmp((const char *)text.at, (const char *)pattern.at, begin_bytes) == 0 &&
           strncasecmp((const char *)text.at + text.bytes - end_bytes,
                       (const char *)pattern.at + pattern.bytes - end_bytes, end_bytes) == 0;
}

static bool allows_header(const char *patterns, struct slice name)
{
    for (struct slice pattern; list_next(&patterns, ',', &pattern);)
        if (fits(name, pattern))
            return true;
    return false;
}

static bool allows(const struct rule *rule, const char *headers)
{
    for (struct slice name; list_next(&headers, ',', &name);)
        if (!allows_header(rule->headers, name))
            return false;
    return rule->allows_origin && rule->allows_method;
}

static enum s3_error end_rule(struct reading *reading)
{
    if (!reading->rule.has_origin || !reading->rule.has_method || ++reading->rule_count > RULE_COUNT_MAX)
        return refuse(reading, "there can be 100 rules, and each needs an AllowedOrigin and an AllowedMethod");
    if (!reading->grant->is_allowed && allows(&reading->rule, reading->request->headers)) {
        *reading->grant = reading->rule.grant;
        reading->grant->is_allowed = true;
    }
    reading->rule = (struct rule){0};
    return S3_OK;
}

static enum s3_error take_origin(struct reading *reading, const char *pattern)
{
    struct rule *rule = &reading->rule;
    if (!pattern[0] || strchr(pattern, '*') != strrchr(pattern, '*') || strpbrk(pattern, " \t\r\n"))
        return refuse(reading, "an origin is like https://app.example.com, with at most one *");
    rule->has_origin = true;
    if (!rule->allows_origin && fits(slice_of_text(reading->request->origin), slice_of_text(pattern))) {
        rule->allows_origin = true;
        rule->grant.has_any_origin = text_is(pattern, "*");
    }
    return S3_OK;
}

static enum s3_error take_method(struct reading *reading, const char *method)
{
    if (!list_has("GET HEAD PUT POST DELETE", ' ', method))
        return refuse(reading, "the methods are GET, HEAD, PUT, POST and DELETE");
    reading->rule.has_method = true;
    reading->rule.allows_method |= strcasecmp(method, reading->request->method) == 0;
    return S3_OK;
}

static enum s3_error add_header(struct reading *reading, char list[CORS_LIST_BYTES_MAX + 1], const char *name)
{
    if (!field_is_printable((struct field){name, ""}) || strchr(name, '*') != strrchr(name, '*') ||
        strlen(list) + strlen(", ") + strlen(name) > CORS_LIST_BYTES_MAX)
        return refuse(reading, "give each header's name in its own element, with at most one *; 2 KiB for each rule");
    text_append(list, CORS_LIST_BYTES_MAX + 1, "%s%s", list[0] && name[0] ? ", " : "", name);
    return S3_OK;
}

static enum s3_error take_element(const char *path, const char *text, void *arg)
{
    struct reading *reading = arg;
    struct rule *rule = &reading->rule;
    const char *name = xml_below(path, "CORSRule");
    if (text_is(path, "CORSRule"))
        return end_rule(reading);
    if (text_is(name, "AllowedOrigin"))
        return take_origin(reading, text);
    if (text_is(name, "AllowedMethod"))
        return take_method(reading, text);
    if (text_is(name, "AllowedHeader"))
        return add_header(reading, rule->headers, text);
    if (text_is(name, "ExposeHeader"))
        return add_header(reading, rule->grant.exposed, text);
    if (text_is(name, "MaxAgeSeconds"))
        return (rule->grant.has_max_age = units_parse_count(text, &rule->grant.max_age_s) == AREG_OK) ? S3_OK
                                                                                                      : S3_BAD_XML;
    return text_is(name, "ID") ? S3_OK : S3_BAD_XML;
}

enum s3_error cors_judge(struct slice document, const struct cors_request *request, struct cors_grant *grant,
                         const char **why)
{
    struct reading reading = {.request = request, .grant = grant, .why = why};
    *why = NULL;
    grant->is_allowed = false;
    const enum s3_error error = xml_read(document, "CORSConfiguration", take_element, &reading);
    grant->is_allowed &= !error;
    return error || reading.rule_count > 0 ? error : S3_BAD_XML;
}
