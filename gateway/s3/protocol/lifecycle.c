#include "gateway/s3/protocol/lifecycle.h"

#include "core/register/key.h"
#include "core/text/units.h"

enum { RULE_COUNT_MAX = 100, DAYS_MAX = INT32_MAX };

/** The elements of a rule that may come only once. */
enum element {
    ELEMENT_ID,
    ELEMENT_STATUS,
    ELEMENT_FILTER,
    ELEMENT_BYTES_MIN,
    ELEMENT_BYTES_END,
    ELEMENT_EXPIRY,
    ELEMENT_ABORT,
    ELEMENT_OF_VERSIONS, /* an action on old versions: it may repeat, and does nothing, as buckets keep none */
};

struct reading {
    lifecycle_rule_fn *each;
    void *arg;
    const char **why;
    unsigned rule_count;
    uint64_t id_hashes[RULE_COUNT_MAX];
    /* The rule that is being read. */
    unsigned seen; /* a bit for each element */
    bool is_enabled;
    struct tag_element tag;
    struct lifecycle_rule rule;
};

static enum s3_error refuse(struct reading *reading, enum s3_error error, const char *why)
{
    *reading->why = why;
    return error;
}

static bool is_first(struct reading *reading, enum element element)
{
    const bool was_seen = reading->seen >> element & 1;
    reading->seen |= 1U << element;
    return !was_seen;
}

static void begin_rule(struct reading *reading)
{
    reading->seen = 0;
    reading->rule = (struct lifecycle_rule){.bytes_end = UINT64_MAX, .date_s = NEVER};
}

static enum s3_error end_rule(struct reading *reading)
{
    const struct lifecycle_rule *rule = &reading->rule;
    const uint64_t id_hash = key_hash(slice_of_text(rule->id));
    if (!(reading->seen >> ELEMENT_STATUS & 1) || reading->seen < 1U << ELEMENT_EXPIRY ||
        reading->rule_count == RULE_COUNT_MAX)
        return refuse(reading, S3_BAD_XML, "there can be 100 rules, and each needs a Status and an action");
    if (rule->abort_days > 0 && (rule->tags.count > 0 || rule->bytes_min > 0 || rule->bytes_end < UINT64_MAX))
        return refuse(reading, S3_BAD_REQUEST, "a rule that aborts uploads can only have a prefix");
    for (unsigned i = 0; rule->id[0] && i < reading->rule_count; i++)
        if (reading->id_hashes[i] == id_hash)
            return refuse(reading, S3_BAD_ARGUMENT, "two rules have the same ID");
    reading->id_hashes[reading->rule_count++] = id_hash;
    if (reading->each && reading->is_enabled)
        reading->each(rule, reading->arg);
    begin_rule(reading);
    return S3_OK;
}

/* ---------------------------------------------------------------- filters */

/* Some clients give it twice. A key must then have both. */
static enum s3_error take_prefix(struct reading *reading, const char *text)
{
    char *prefix = reading->rule.prefix;
    if (key_has_prefix(slice_of_text(prefix), slice_of_text(text)) ||
        (key_has_prefix(slice_of_text(text), slice_of_text(prefix)) &&
         text_copy(prefix, sizeof reading->rule.prefix, slice_of_text(text))))
        return S3_OK;
    return refuse(reading, S3_BAD_XML, "a rule has one prefix, of up to 1,024 bytes");
}

static enum s3_error take_filter(struct reading *reading, const char *path, const char *text)
{
    struct lifecycle_rule *rule = &reading->rule;
    uint64_t bytes = 0;
    const bool is_size = units_parse_count(text, &bytes) == AREG_OK && bytes < INT64_MAX;
    if (text_is(path, "Prefix"))
        return take_prefix(reading, text);
    if (text_is(path, "ObjectSizeGreaterThan")) {
        rule->bytes_min = bytes + 1;
        return is_size && is_first(reading, ELEMENT_BYTES_MIN) ? S3_OK : S3_BAD_XML;
    }
    if (text_is(path, "ObjectSizeLessThan")) {
        rule->bytes_end = bytes;
        return is_size && is_first(reading, ELEMENT_BYTES_END) ? S3_OK : S3_BAD_XML;
    }
    return tag_element_take(&reading->tag, path, text, &rule->tags);
}

/* "<Filter>logs/</Filter>" would cover every key. */
static enum s3_error check_group(const char *text)
{
    return text[strspn(text, " \t\r\n")] ? S3_BAD_XML : S3_OK;
}

/* ---------------------------------------------------------------- actions */

static enum s3_error take_days(struct reading *reading, enum element element, const char *text, uint64_t *days)
{
    if (!is_first(reading, element))
        return refuse(reading, S3_BAD_XML, "a rule has one time for each action");
    if (units_parse_count(text, days) != AREG_OK || *days == 0 || *days > DAYS_MAX)
        return refuse(reading, S3_BAD_ARGUMENT, "days must be a whole number, and at least 1");
    return S3_OK;
}

static enum s3_error take_date(struct reading *reading, const char *text)
{
    if (!is_first(reading, ELEMENT_EXPIRY))
        return refuse(reading, S3_BAD_XML, "a rule has one time for each action");
    if (!time_parse_iso(text, &reading->rule.date_s) || reading->rule.date_s < 0 || reading->rule.date_s % DAY_S != 0)
        return refuse(reading, S3_BAD_ARGUMENT, "a date must be midnight UTC, like 2030-01-31T00:00:00Z");
    return S3_OK;
}

static enum s3_error take_action(struct reading *reading, const char *path, const char *text)
{
    static const char of_versions[] =
        "Expiration/ExpiredObjectDeleteMarker NoncurrentVersionExpiration "
        "NoncurrentVersionExpiration/NoncurrentDays NoncurrentVersionExpiration/NewerNoncurrentVersions";
    if (text_is(path, "Expiration/Days"))
        return take_days(reading, ELEMENT_EXPIRY, text, &reading->rule.days);
    if (text_is(path, "Expiration/Date"))
        return take_date(reading, text);
    if (text_is(path, "AbortIncompleteMultipartUpload/DaysAfterInitiation"))
        return take_days(reading, ELEMENT_ABORT, text, &reading->rule.abort_days);
    if (text_is(path, "Expiration") || text_is(path, "AbortIncompleteMultipartUpload"))
        return check_group(text);
    if (strstr(path, "Transition"))
        return refuse(reading, S3_NOT_IMPLEMENTED, "transitions to other storage classes");
    reading->seen |= 1U << ELEMENT_OF_VERSIONS;
    return list_has(of_versions, ' ', path) ? S3_OK : S3_BAD_XML;
}

/* ---------------------------------------------------------------- the document */

static enum s3_error take_element(const char *path, const char *text, void *arg)
{
    struct reading *reading = arg;
    if (text_is(path, "Rule"))
        return end_rule(reading);
    if (!(path = xml_below(path, "Rule")))
        return S3_BAD_XML;
    const char *filter = xml_below(path, "Filter");
    if (text_is(filter, "And"))
        return check_group(text);
    if (filter)
        return take_filter(reading, xml_below(filter, "And") ? xml_below(filter, "And") : filter, text);
    if (text_is(path, "Filter"))
        return is_first(reading, ELEMENT_FILTER) ? check_group(text) : S3_BAD_XML;
    if (text_is(path, "Prefix"))
        return take_prefix(reading, text);
    if (text_is(path, "ID"))
        return is_first(reading, ELEMENT_ID) &&
                       text_copy(reading->rule.id, sizeof reading->rule.id, slice_of_text(text))
                   ? S3_OK
                   : refuse(reading, S3_BAD_ARGUMENT, "a rule has one ID, of up to 255 bytes");
    if (!text_is(path, "Status"))
        return take_action(reading, path, text);
    reading->is_enabled = text_is(text, "Enabled");
    return is_first(reading, ELEMENT_STATUS) && (reading->is_enabled || text_is(text, "Disabled"))
               ? S3_OK
               : refuse(reading, S3_BAD_XML, "the Status is Enabled or Disabled");
}

static enum s3_error read_once(struct slice document, lifecycle_rule_fn *each, void *arg, const char **why)
{
    struct reading reading = {.each = each, .arg = arg, .why = why};
    begin_rule(&reading);
    const enum s3_error error = xml_read(document, "LifecycleConfiguration", take_element, &reading);
    return error || reading.rule_count > 0 ? error : S3_BAD_XML;
}

enum s3_error lifecycle_read(struct slice document, lifecycle_rule_fn *each, void *arg, const char **why)
{
    *why = NULL;
    const enum s3_error error = read_once(document, NULL, NULL, why);
    return error || !each ? error : read_once(document, each, arg, why);
}

/* ---------------------------------------------------------------- times */

static int64_t days_after(uint64_t time_ms, uint64_t days, uint64_t day_s)
{
    return days == 0 ? NEVER : (int64_t)((time_ms / 1000 / day_s + 1 + days) * day_s);
}

int64_t lifecycle_expiry_s(const struct lifecycle_rule *rule, struct lifecycle_subject object, uint64_t day_s)
{
    if (!key_has_prefix(object.key, slice_of_text(rule->prefix)) || object.bytes < rule->bytes_min ||
        object.bytes >= rule->bytes_end)
        return NEVER;
    return rule->days > 0 ? days_after(object.time_ms, rule->days, day_s) : rule->date_s;
}

int64_t lifecycle_abort_s(const struct lifecycle_rule *rule, struct lifecycle_subject upload, uint64_t day_s)
{
    return key_has_prefix(upload.key, slice_of_text(rule->prefix)) ? days_after(upload.time_ms, rule->abort_days, day_s)
                                                                   : NEVER;
}
