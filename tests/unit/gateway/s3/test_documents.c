/* The documents that decide about access and expiry: policies of buckets and of forms, and lifecycle rules. */
#include "core/text/append.h"
#include "gateway/s3/protocol/form_policy.h"
#include "gateway/s3/protocol/lifecycle.h"
#include "gateway/s3/protocol/policy.h"
#include "tests/fault/memory.h"
#include "tests/unit/helpers.h"

#include <areg.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* JSON is written with ' in place of " here. The result is static. */
static const char *json(const char *text)
{
    static char converted[2048];
    assert_true(text_copy(converted, sizeof converted, slice_of_text(text)));
    for (char *at = converted; (at = strchr(at, '\''));)
        *at = '"';
    return converted;
}

/* ---------------------------------------------------------------- policies of buckets */

#define ARN(resource) "'arn:aws:s3:::" resource "'"
#define USER(name) "'arn:aws:iam:::user/" name "'"
#define STATEMENT(principal, action, resource, more)                                                                   \
    "{'Effect': 'Allow', 'Principal': " principal ", 'Action': " action ", 'Resource': " resource more "}"
#define POLICY(statements) "{'Statement': " statements "}"
#define GET_ALL STATEMENT("'*'", "'s3:GetObject'", ARN("site/*"), "")
#define FOR_USER(principal) STATEMENT(principal, "'s3:GetObject'", ARN("site/*"), "")
#define TO_DO(action) STATEMENT("'*'", action, ARN("site*"), "")
#define GET_OF(resource) STATEMENT("'*'", "'s3:GetObject'", resource, "")
#define LIST_OF(resource) STATEMENT("'*'", "'s3:ListBucket'", resource, "")
#define LIST_IF(condition) STATEMENT("'*'", "'s3:ListBucket'", ARN("site"), ", 'Condition': " condition)

static const struct attempt GET = {"bob", ACTION_GET, "site", .key = "a/b"};

static void expect_refusal(const char *policy, const char *reason)
{
    char why[POLICY_WHY_BYTES];
    if (policy_check(slice_of_text(json(policy)), "site", why) != S3_BAD_POLICY || !strstr(why, reason))
        fail_msg("%s is not refused with \"%s\", but with \"%s\"", policy, reason, why);
    assert_false(policy_allows(slice_of_text(json(policy)), &GET));
}

static void a_policy_with_any_part_that_would_not_be_enforced_is_refused_and_allows_nothing(void **)
{
    static const struct {
        const char *statement;
        const char *reason;
    } cases[] = {
        {"'text'", "a statement has"},
        {"{'Effect': 'Deny', 'Principal': '*', 'Action': '*', 'Resource': '*'}", "Effect must be Allow"},
        {"{'Principal': '*', 'Action': '*', 'Resource': '*'}", "Effect must be Allow"},
        {"{'Effect': 'Allow', 'Action': '*', 'Resource': '*'}", "are needed"},
        {STATEMENT("'*'", "'*'", "'*'", ", 'NotAction': 's3:PutObject'"), "Resource and Condition, not NotAction"},
        {STATEMENT("'*'", "'*'", "'*'", ", 'condition': {}"), "not condition"},
        {FOR_USER("'bob'"), "a principal is * or arn:aws:iam:::user/NAME, not bob"},
        {FOR_USER("'other:user/bob'"), "a principal is"},
        {FOR_USER("'arn:aws:iam::1:role/bob'"), "a principal is"},
        {FOR_USER(USER("")), "a principal is"},
        {FOR_USER(USER("b*")), "a principal is"},
        {FOR_USER(USER("bo?")), "a principal is"},
        {FOR_USER("['*', 1]"), "are needed"},
        {FOR_USER("{}"), "are needed"},
        {FOR_USER("{'AWS': '*', 'Service': 'a'}"), "can only have AWS, not Service"},
        {TO_DO("['s3:GetObject', 's3:PutBucketPolicy']"), "only actions on objects, and listings, not s3:PutBucketP"},
        {TO_DO("'GetObject'"), "only actions on objects"},
        {TO_DO("'s3:GetObject*************************************************************X'"), "only actions"},
        {GET_OF("'site/*'"), "a resource is like"},
        {GET_OF(ARN("site/${aws:username}/*")), "without variables"},
        {GET_OF(ARN("site")), "an action on objects needs a resource like"},
        {STATEMENT("'bob'", "'fly'", "'*'", ""), "a principal is"}, /* The first fault is named. */
        {LIST_IF("'text'"), "a condition is StringEquals or StringLike"},
        {LIST_IF("{'IpAddress': {'aws:SourceIp': '10.0.0.0/8'}}"), "not IpAddress"},
        {LIST_IF("{'StringEquals': {'s3:prefix': 'a', 's3:delimiter': '/'}}"), "only test s3:prefix, not s3:delimiter"},
        {LIST_IF("{'StringEquals': {'s3:prefix': 'a'}, 'StringLike': {'aws:Referer': 'a'}}"), "not aws:Referer"},
        {LIST_IF("{'StringLike': {}}"), "are needed"},
    };
    char policy[512];
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        snprintf(policy, sizeof policy, POLICY("[" GET_ALL ", %s]"), cases[i].statement);
        expect_refusal(policy, cases[i].reason);
        snprintf(policy, sizeof policy, POLICY("[%s, " GET_ALL "]"), cases[i].statement);
        expect_refusal(policy, cases[i].reason);
    }
    expect_refusal("", "it is not JSON");
    expect_refusal("{\n'Statement': [], 'Statement': " GET_ALL "}", "it is not JSON, in line 2");
    expect_refusal("[" GET_ALL "]", "a policy has");
    expect_refusal("{'Statement': " GET_ALL ", 'Deny': 1}", "a policy has Version, Id and Statement, not Deny");
    expect_refusal("{}", "a statement has");
    expect_refusal(POLICY("[" LIST_OF(ARN("site")) "," GET_OF(ARN("site")) "]"), "needs a resource like");
}

/** The attempts that the statements are judged by. */
static const struct {
    char letter;
    struct attempt attempt;
} ATTEMPTS[] = {
    {'g', {"bob", ACTION_GET, "site", .key = "a/b"}},
    {'s', {"", ACTION_GET, "site", .key = "a/b"}},
    {'c', {"bob", ACTION_GET, "site", .key = "c"}},
    {'?', {"bob", ACTION_GET, "site", .key = ""}},
    {'p', {"bob", ACTION_PUT, "site", .key = "a/b"}},
    {'l', {"bob", ACTION_LIST, "site", "", .prefix = "a/"}},
    {'e', {"bob", ACTION_LIST, "site", "", .prefix = ""}},
    {'h', {"bob", ACTION_LIST, "site", "", .prefix = NULL}},
    {'i', {"bob", ACTION_LIST, "site", "", .ignores_conditions = true}},
    {'n', {"bob", ACTION_GET, "site", "a/b", .is_by_name = true}},
    {'N', {"bob", ACTION_LIST, "site", "", .is_by_name = true}},
    {'m', {"bob", ACTION_MANAGE, "site", .key = ""}},
    {'m', {"bob", ACTION_GET_SETTING, "site", .key = ""}},
    {'o', {"bob", ACTION_GET, "other", .key = ""}},
};

static void a_valid_policy_allows_exactly_what_one_of_its_statements_covers(void **)
{
    static const struct {
        const char *statements;
        const char *allowed;
    } cases[] = {
        {"[]", ""},
        {GET_ALL, "gsc?n"},
        {FOR_USER("{'AWS': ['*']}"), "gsc?n"},
        {FOR_USER(USER("bob")), "gc?n"},
        {FOR_USER("{'AWS': ['arn:aws:iam::12:user/bob', " USER("al") "]}"), "gc?n"},
        {FOR_USER("{'AWS': [" USER("bo") ", " USER("bobby") ", " USER("Bob") "]}"), ""},
        {FOR_USER("[]"), ""},
        {TO_DO("'*'"), "gsc?plehi"},
        {TO_DO("'S3:GETOBJECT'"), "gsc?"},
        {TO_DO("'s3:???Object'"), "gsc?p"},
        {TO_DO("['s3:PutObject', 's3:GetObjectAcl']"), "p"},
        {TO_DO("['s3:GetObjectVersion', 's3:DeleteObjectVersion', 's3:GetObjectAttributes']"), ""},
        {STATEMENT("'*'", "'s3:Get*'", ARN("site/*"), ""), "gsc?"},
        {GET_OF("'*'"), "gsc?o"},
        {GET_OF(ARN("site/a/*")), "gs?n"},
        {GET_OF(ARN("site/?")), "c?"},
        {GET_OF(ARN("sit?/a/b")), "gs?"},
        {GET_OF(ARN("site/a")), "?"},
        {GET_OF(ARN("site/A/*")), "?"},
        {GET_OF("[" ARN("site/c") ", " ARN("site") "]"), "c?"},
        {LIST_OF(ARN("site")), "lehiN"},
        {LIST_OF(ARN("si*")), "lehi"},
        {LIST_OF(ARN("site/*")), ""},
        {LIST_IF("{}"), "lehiN"},
        {LIST_IF("{'StringEquals': {'s3:prefix': 'a/'}}"), "li"},
        {LIST_IF("{'StringEquals': {'s3:prefix': ['', 'a*']}}"), "ei"},
        {LIST_IF("{'StringLike': {'s3:prefix': 'a*'}}"), "li"},
        {LIST_IF("{'StringLike': {'s3:prefix': '*'}}"), "lei"},
        {LIST_IF("{'StringEquals': {'s3:prefix': ''}, 'StringLike': {'s3:prefix': 'a*'}}"), "i"},
        {"[" STATEMENT(USER("al"), "'s3:PutObject'", "'*'", "") "," GET_OF(ARN("site/c")) "]", "c?"},
        {"[" GET_OF(ARN("site/c")) "," LIST_OF(ARN("site")) "]", "c?lehiN"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        char policy[512];
        char why[POLICY_WHY_BYTES] = "of an earlier check";
        char allowed[COUNT_OF(ATTEMPTS) + 1] = "";
        snprintf(policy, sizeof policy, "{'Version': '2012-10-17', 'Id': 'a', 'Statement': %s}", cases[i].statements);
        const struct slice document = slice_of_text(json(policy));
        for (size_t j = 0; j < COUNT_OF(ATTEMPTS); j++)
            if (policy_allows(document, &ATTEMPTS[j].attempt))
                allowed[strlen(allowed)] = ATTEMPTS[j].letter;
        if (policy_check(document, "site", why) != S3_OK || !text_is(allowed, cases[i].allowed))
            fail_msg("%s allows \"%s\" (%s)", policy, allowed, why);
    }
}

/* An import may give a bucket another name. */
static void a_resource_in_another_bucket_is_refused_but_does_not_void_a_stored_policy(void **)
{
    char why[POLICY_WHY_BYTES];
    const struct slice document = slice_of_text(json(POLICY(GET_OF("[" ARN("site2/*") ", " ARN("site/a/*") "]"))));
    assert_int_equal(policy_check(document, "site", why), S3_BAD_POLICY);
    assert_string_equal(why, "a resource must be in this bucket, not arn:aws:s3:::site2/*");
    assert_true(policy_allows(document, &GET));
    assert_false(policy_allows(document, &(struct attempt){"bob", ACTION_GET, "site", .key = "c"}));
}

static void a_key_that_is_too_long_is_not_judged_by_its_beginning(void **)
{
    char key[AREG_NAME_BYTES_MAX] = "";
    const struct slice document = slice_of_text(json(POLICY(GET_OF(ARN("site/*a")))));
    const struct attempt attempt = {"bob", ACTION_GET, "site", .key = key};
    memset(key, 'a', AREG_NAME_BYTES_MAX - strlen("site/"));
    assert_true(policy_allows(document, &attempt));
    key[strlen(key)] = 'b';
    assert_false(policy_allows(document, &attempt));
}

/* ---------------------------------------------------------------- policies of forms */

#define FORM_END_S INT64_C(2246400000)
#define FORM_POLICY(conditions) "{'expiration': '2041-03-09T00:00:00.000Z', 'conditions': [" conditions "]}"

static struct form form;
static struct form_judgement judgement;

/* The form has these fields, and `more` unless its name is NULL. */
static enum s3_error judge_form(const char *policy, struct field more, int64_t now_s)
{
    char encoded[1024];
    const struct field fields[] = {{"Key", "up/${filename}"}, {"Policy", ""}, more};
    memcpy(form.fields, fields, sizeof fields);
    form.field_count = more.name ? 3 : 2;
    judgement = (struct form_judgement){&form, "site", "up/a.png", now_s, .bytes_min = 5, .bytes_max = 5};
    return form_policy_judge(&judgement, base64_print(json(policy), strlen(policy), encoded));
}

static enum s3_error judge_condition(const char *condition, struct field more)
{
    char policy[512];
    snprintf(policy, sizeof policy, FORM_POLICY("{'bucket': 'site'}, %s, ['starts-with', '$key', '']"), condition);
    return judge_form(policy, more, FORM_END_S);
}

static void a_form_must_meet_each_condition_of_its_policy(void **)
{
    static const struct {
        const char *condition;
        struct field field;
        enum s3_error error;
    } cases[] = {
        {"{'key': 'up/a.png'}", {0}, S3_OK},
        {"{'key': 'up/${filename}'}", {0}, S3_FORM_DENIED},
        {"['starts-with', '$KEY', 'up/']", {0}, S3_OK},
        {"['starts-with', '$key', 'Up/']", {0}, S3_FORM_DENIED},
        {"['starts-with', '$key', 'up/a.png2']", {0}, S3_FORM_DENIED},
        {"['EQ', '$key', 'up/']", {0}, S3_FORM_DENIED},
        {"{'bucket': 'other'}", {"bucket", "other"}, S3_FORM_DENIED},
        {"['eq', '$acl', 'private']", {"ACL", "private"}, S3_OK},
        {"['eq', '$acl', 'private']", {"acl", "public-read"}, S3_FORM_DENIED},
        {"['eq', '$acl', 'private']", {0}, S3_FORM_DENIED},
        {"['eq', '$acl', '']", {0}, S3_OK},
        {"{'acl': 'private', 'key': 'up/a.png'}", {"acl", "private"}, S3_OK},
        {"{'acl': 'private', 'key': 'up/a.png'}", {"acl", "other"}, S3_FORM_DENIED},
        {"{'acl': 'private', 'key': 'other'}", {"acl", "private"}, S3_FORM_DENIED},
        {"{'success_action_status': 201}", {"success_action_status", "201"}, S3_OK},
        {"{'success_action_status': 201}", {"success_action_status", "200"}, S3_FORM_DENIED},
        {"['starts-with', '$Content-Type', 'image/']", {"content-type", "image/png, image/gif"}, S3_OK},
        {"['starts-with', '$Content-Type', 'image/']", {"content-type", "image/png, text/html"}, S3_FORM_DENIED},
        {"['starts-with', '$Content-Type', 'image/']", {"content-type", ""}, S3_FORM_DENIED},
        {"['starts-with', '$x-amz-meta-a', 'a']", {"x-amz-meta-a", "a, b"}, S3_OK},
        {"['ends-with', '$key', 'up/']", {0}, S3_BAD_FORM_POLICY},
        {"['eq', '$key', true]", {0}, S3_BAD_FORM_POLICY},
        {"['eq', '#key', 'up/a.png']", {0}, S3_BAD_FORM_POLICY},
        {"['eq', 1, 'up/a.png']", {0}, S3_BAD_FORM_POLICY},
        {"[1, '$key', 'up/a.png']", {0}, S3_BAD_FORM_POLICY},
        {"['eq', '$key', 'up/a.png', 'more']", {0}, S3_BAD_FORM_POLICY},
        {"['eq', '$key']", {0}, S3_BAD_FORM_POLICY},
        {"{}", {0}, S3_BAD_FORM_POLICY},
        {"{'key': 'other', 'key': 'up/a.png'}", {0}, S3_BAD_FORM_POLICY},
        {"['content-length-range', 0, 1, 2]", {0}, S3_BAD_FORM_POLICY},
        {"['content-length-range', -1, 1]", {0}, S3_BAD_FORM_POLICY},
        {"['content-length-range', 0, -1]", {0}, S3_BAD_FORM_POLICY},
        {"['content-length-range', 0, 1.5]", {0}, S3_BAD_FORM_POLICY},
        {"['content-length-range', 0, '1k']", {0}, S3_BAD_FORM_POLICY},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        if (judge_condition(cases[i].condition, cases[i].field) != cases[i].error)
            fail_msg("case %zu, %s: \"%s\"", i, cases[i].condition, judgement.why);
}

static void a_form_needs_a_condition_for_its_bucket_and_for_each_field_that_has_an_effect(void **)
{
    static const char *const harmless[] = {"Signature", "AWSAccessKeyId", "X-Amz-Signature",
                                           "bucket",    "x-ignore-a",     "x-amz-checksum-crc32"};
    static const char *const others[] = {"acl", "tagging", "x-amz-credential", "x-ignore", "signatures", "redirect"};
    for (size_t i = 0; i < COUNT_OF(harmless); i++)
        assert_int_equal(judge_condition("{'a': ''}", (struct field){harmless[i], "site"}), S3_OK);
    for (size_t i = 0; i < COUNT_OF(others); i++) {
        assert_int_equal(judge_condition("{'a': ''}", (struct field){others[i], ""}), S3_FORM_DENIED);
        assert_string_equal(judgement.why + strlen("it has no condition for the field "), others[i]);
    }
    assert_int_equal(judge_form(FORM_POLICY("{'bucket': 'site'}"), (struct field){0}, 0), S3_FORM_DENIED);
    assert_int_equal(judge_form(FORM_POLICY("{'key': 'up/a.png'}"), (struct field){"bucket", "site"}, 0),
                     S3_FORM_DENIED);
    assert_string_equal(judgement.why, "it has no condition for the bucket");
}

static void a_form_is_refused_without_memory_for_its_policy(void **)
{
    memory_fail(1, false);
    assert_int_equal(judge_condition("{'a': ''}", (struct field){0}), S3_NO_MEMORY);
    assert_true(memory_calm());
}

static void the_file_of_a_form_must_lie_in_all_ranges_of_sizes(void **)
{
    static const struct {
        const char *conditions;
        uint64_t bytes_min;
        uint64_t bytes_max;
    } cases[] = {
        {"{'a': ''}", 0, UINT64_MAX},
        {"['content-length-range', 0, 0]", 0, 0},
        {"['Content-Length-Range', '4294967297', 4294967298]", 4294967297, 4294967298},
        {"['content-length-range', 2, 8], ['content-length-range', 1, 9]", 2, 8},
        {"['content-length-range', 1, 9], ['content-length-range', 2, 8]", 2, 8},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        assert_int_equal(judge_condition(cases[i].conditions, (struct field){0}), S3_OK);
        assert_int_equal(judgement.bytes_min, cases[i].bytes_min);
        assert_int_equal(judgement.bytes_max, cases[i].bytes_max);
    }
}

static void the_policy_of_a_form_needs_an_expiration_and_holds_until_that_second(void **)
{
#define BOTH "{'bucket': 'site', 'key': 'up/a.png'}"
    const struct field none = {0};
    assert_int_equal(judge_form(FORM_POLICY(BOTH), none, FORM_END_S), S3_OK);
    assert_int_equal(judge_form(FORM_POLICY(BOTH), none, FORM_END_S + 1), S3_FORM_DENIED);
    assert_int_equal(judge_form("{'conditions': [" BOTH "]}", none, 0), S3_BAD_FORM_POLICY);
    assert_int_equal(judge_form("{'expiration': '2041-03-09', 'conditions': [" BOTH "]}", none, 0), S3_BAD_FORM_POLICY);
    assert_int_equal(judge_form("{'expiration': '2041-03-09T00:00:00Z', 'conditions': " BOTH "}", none, 0),
                     S3_BAD_FORM_POLICY);
    assert_int_equal(form_policy_judge(&judgement, "no base64"), S3_BAD_FORM_POLICY);
    assert_int_equal(form_policy_judge(&judgement, ""), S3_BAD_FORM_POLICY);
}

/* ---------------------------------------------------------------- lifecycle rules */

#define ON "<Status>Enabled</Status>"
#define RULE(elements) "<Rule>" elements "</Rule>"
#define FILTER(elements) "<Filter>" elements "</Filter>"
#define PREFIX(text) "<Prefix>" text "</Prefix>"
#define ABOVE(bytes) "<ObjectSizeGreaterThan>" bytes "</ObjectSizeGreaterThan>"
#define BELOW(bytes) "<ObjectSizeLessThan>" bytes "</ObjectSizeLessThan>"
#define TAG(key) "<Tag><Key>" key "</Key><Value>v</Value></Tag>"
#define DAYS(days) "<Expiration><Days>" days "</Days></Expiration>"
#define DATE(date) "<Expiration><Date>" date "</Date></Expiration>"
#define ABORT(days)                                                                                                    \
    "<AbortIncompleteMultipartUpload><DaysAfterInitiation>" days                                                       \
    "</DaysAfterInitiation></AbortIncompleteMultipartUpload>"

static struct {
    unsigned count;
    struct lifecycle_rule last;
    const char *why;
} lent;

static void keep_rule(const struct lifecycle_rule *rule, void *arg)
{
    (void)arg;
    lent.count++;
    lent.last = *rule;
}

static enum s3_error read_rules(const char *rules)
{
    static char document[16 << 10];
    snprintf(document, sizeof document, "<LifecycleConfiguration>%s</LifecycleConfiguration>", rules);
    lent.count = 0;
    lent.why = "of an earlier document";
    const enum s3_error error = lifecycle_read(slice_of_text(document), NULL, NULL, &lent.why);
    assert_int_equal(lifecycle_read(slice_of_text(document), keep_rule, NULL, &lent.why), error);
    if (error)
        assert_int_equal(lent.count, 0);
    return error;
}

/* It follows a rule with a filter and all actions, from which it must inherit nothing. */
static enum s3_error read_rule(const char *elements)
{
    char rules[4096];
    snprintf(rules, sizeof rules,
             RULE("<ID>first</ID>" ON FILTER(PREFIX("first/")) DAYS("9") ABORT("9")) RULE("%.2000s"), elements);
    return read_rules(rules);
}

static void a_rule_that_could_be_misread_is_refused_with_all_others(void **)
{
    static const struct {
        const char *elements;
        enum s3_error error;
        const char *reason; /* NULL: it has none */
    } cases[] = {
        {DAYS("1"), S3_BAD_XML, "each needs a Status"},
        {ON FILTER(ABOVE("1") BELOW("3")) "<Expiration/>", S3_BAD_XML, "and an action"},
        {ON ON DAYS("1"), S3_BAD_XML, "Enabled or Disabled"},
        {"<Status>enabled</Status>" DAYS("1"), S3_BAD_XML, "Enabled or Disabled"},
        {ON DAYS("1") "<ID>first</ID>", S3_BAD_ARGUMENT, "the same ID"},
        {ON DAYS("1") "<ID>a</ID><ID>b</ID>", S3_BAD_ARGUMENT, "one ID"},
        {ON DAYS("1") "<Other/>", S3_BAD_XML, NULL},
        {ON DAYS("1") "</Rule><Other/><Rule>" ON DAYS("1"), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER("logs/"), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER("<And>logs/</And>"), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER("") FILTER(""), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER("<Suffix>.log</Suffix>"), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER("<Tag/>"), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER(TAG("a") TAG("a")), S3_BAD_TAG, NULL},
        {ON DAYS("1") FILTER(PREFIX("a")) PREFIX("b"), S3_BAD_XML, "one prefix"},
        {ON DAYS("1") FILTER(ABOVE("1") ABOVE("1")), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER(BELOW("1") BELOW("1")), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER(ABOVE("1k")), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER(BELOW("-1")), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER(ABOVE("9223372036854775807")), S3_BAD_XML, NULL},
        {ON DAYS("1") FILTER(ABOVE("18446744073709551615")), S3_BAD_XML, NULL},
        {ON DAYS("0"), S3_BAD_ARGUMENT, "at least 1"},
        {ON DAYS("1.5"), S3_BAD_ARGUMENT, "whole number"},
        {ON DAYS("2147483648"), S3_BAD_ARGUMENT, "days must be"},
        {ON ABORT("0"), S3_BAD_ARGUMENT, "at least 1"},
        {ON DAYS("1") DAYS("2"), S3_BAD_XML, "one time"},
        {ON DAYS("1") DATE("2041-03-09T00:00:00Z"), S3_BAD_XML, "one time"},
        {ON ABORT("1") ABORT("2"), S3_BAD_XML, "one time"},
        {ON DATE("2041-03-09T00:00:01Z"), S3_BAD_ARGUMENT, "midnight UTC"},
        {ON DATE("2041-03-09T00:00:00+01:00"), S3_BAD_ARGUMENT, "midnight UTC"},
        {ON DATE("1969-12-31T00:00:00Z"), S3_BAD_ARGUMENT, "a date must be"},
        {ON ABORT("1") "<Expiration>1</Expiration>", S3_BAD_XML, NULL},
        {ON ABORT("1") FILTER(TAG("a")), S3_BAD_REQUEST, "can only have a prefix"},
        {ON ABORT("1") FILTER(ABOVE("0")), S3_BAD_REQUEST, "can only have a prefix"},
        {ON ABORT("1") FILTER(BELOW("9")), S3_BAD_REQUEST, "can only have a prefix"},
        {ON DAYS("1") "<Transition><Days>1</Days></Transition>", S3_NOT_IMPLEMENTED, "transitions"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const enum s3_error error = read_rule(cases[i].elements);
        if (error != cases[i].error || (cases[i].reason ? !lent.why || !strstr(lent.why, cases[i].reason) : !!lent.why))
            fail_msg("%s: error %d, \"%s\"", cases[i].elements, error, lent.why ? lent.why : "");
    }
    assert_int_equal(read_rules(""), S3_BAD_XML);
    assert_int_equal(read_rules("<Transition/>"), S3_BAD_XML);
    assert_int_equal(read_rules(RULE(ON DAYS("0"))), S3_BAD_ARGUMENT);
}

static void rules_ids_and_prefixes_are_refused_beyond_their_limits(void **)
{
    char text[12 << 10];
    for (int more = 0; more < 2; more++) {
        snprintf(text, sizeof text, ON DAYS("1") "<ID>%0*d</ID>", 255 + more, 0);
        assert_int_equal(read_rule(text), more ? S3_BAD_ARGUMENT : S3_OK);
        snprintf(text, sizeof text, ON DAYS("1") PREFIX("%0*d"), 1024 + more, 0);
        assert_int_equal(read_rule(text), more ? S3_BAD_XML : S3_OK);
        text[0] = 0;
        for (int i = 0; i < 100 + more; i++) /* Every other rule has no ID. */
            text_append(text, sizeof text, RULE(ON DAYS("1") "<ID>%.0d</ID>"), i % 2 * i);
        assert_int_equal(read_rules(text), more ? S3_BAD_XML : S3_OK);
        assert_int_equal(lent.count, more ? 0 : 100);
    }
}

static void a_rule_means_what_it_says_and_a_disabled_one_nothing(void **)
{
    enum { TODAY = 26000 };
    static const struct {
        const char *elements;
        const char *key;
        uint64_t bytes;
        int64_t expiry_day; /* since 1970; -1: never */
        int64_t abort_day;
    } cases[] = {
        {ON DAYS("1"), "", UINT64_MAX - 1, TODAY + 2, -1},
        {ON DAYS("2147483647") FILTER(" \n<And>\t</And>"), "a", 0, TODAY + INT64_C(2147483648), -1},
        {ON DATE("2041-03-09T00:00:00.000Z"), "a", 0, TODAY, -1},
        {ON DATE("1970-01-01T00:00:00Z"), "a", 0, 0, -1},
        {ON ABORT("3"), "a", 0, -1, TODAY + 4},
        {ON DAYS("1") ABORT("2") PREFIX("a/"), "a/", 0, TODAY + 2, TODAY + 3},
        {ON DAYS("1") ABORT("2") PREFIX("a/"), "a", 0, -1, -1},
        {ON DAYS("1") ABORT("2") FILTER(PREFIX("a/")), "b/a/", 0, -1, -1},
        {ON DAYS("1") PREFIX("a") FILTER(PREFIX("ab")), "ab", 0, TODAY + 2, -1},
        {ON DAYS("1") PREFIX("a") FILTER(PREFIX("ab")), "ac", 0, -1, -1},
        {ON DAYS("1") PREFIX("ab") FILTER(PREFIX("")), "ac", 0, -1, -1},
#define SIZES FILTER("<And>" ABOVE("4294967296") BELOW("4294967299") "</And>")
        {ON DAYS("1") SIZES, "a", 4294967296, -1, -1},
        {ON DAYS("1") SIZES, "a", 4294967297, TODAY + 2, -1},
        {ON DAYS("1") SIZES, "a", 4294967298, TODAY + 2, -1},
        {ON DAYS("1") SIZES, "a", 4294967299, -1, -1},
        {ON DAYS("1") FILTER(BELOW("0")), "a", 0, -1, -1},
        {ON "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", "a", 0, -1, -1},
        {ON "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>", "a", 0, -1,
         -1},
    };
    for (size_t i = 0; i < 2 * COUNT_OF(cases); i++) {
        /* It was written in the first or in the last millisecond of today. */
        const uint64_t time_ms = (TODAY + i % 2) * DAY_S * 1000 - i % 2;
        const struct lifecycle_subject subject = {slice_of_text(cases[i / 2].key), cases[i / 2].bytes, time_ms};
        const int64_t expiry_day = cases[i / 2].expiry_day;
        const int64_t abort_day = cases[i / 2].abort_day;
        assert_int_equal(read_rule(cases[i / 2].elements), S3_OK);
        assert_int_equal(lent.count, 2);
        assert_int_equal(lifecycle_expiry_s(&lent.last, subject, DAY_S), expiry_day < 0 ? NEVER : expiry_day * DAY_S);
        assert_int_equal(lifecycle_abort_s(&lent.last, subject, DAY_S), abort_day < 0 ? NEVER : abort_day * DAY_S);
    }
    assert_int_equal(read_rules(RULE(ON DAYS("1") FILTER("<And>" TAG("b") TAG("a") "</And>") "<ID>id</ID>")
                                    RULE("<Status>Disabled</Status>" DAYS("1"))),
                     S3_OK);
    assert_int_equal(lent.count, 1);
    assert_string_equal(lent.last.id, "id");
    assert_string_equal(lent.last.tags.text, "a\tv\tb\tv\t");
    assert_int_equal(lifecycle_expiry_s(&lent.last, (struct lifecycle_subject){slice_of_text("a"), 1, 0}, 10), 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_policy_with_any_part_that_would_not_be_enforced_is_refused_and_allows_nothing),
        cmocka_unit_test(a_valid_policy_allows_exactly_what_one_of_its_statements_covers),
        cmocka_unit_test(a_resource_in_another_bucket_is_refused_but_does_not_void_a_stored_policy),
        cmocka_unit_test(a_key_that_is_too_long_is_not_judged_by_its_beginning),
        cmocka_unit_test(a_form_must_meet_each_condition_of_its_policy),
        cmocka_unit_test(a_form_needs_a_condition_for_its_bucket_and_for_each_field_that_has_an_effect),
        cmocka_unit_test(a_form_is_refused_without_memory_for_its_policy),
        cmocka_unit_test(the_file_of_a_form_must_lie_in_all_ranges_of_sizes),
        cmocka_unit_test(the_policy_of_a_form_needs_an_expiration_and_holds_until_that_second),
        cmocka_unit_test(a_rule_that_could_be_misread_is_refused_with_all_others),
        cmocka_unit_test(rules_ids_and_prefixes_are_refused_beyond_their_limits),
        cmocka_unit_test(a_rule_means_what_it_says_and_a_disabled_one_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
