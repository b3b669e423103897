/*
 * The settings of a bucket: the input is read as a policy, as rules of both kinds, and as tags.
 */
#include "core/base/check.h"
#include "gateway/s3/protocol/cors.h"
#include "gateway/s3/protocol/draft.h"
#include "gateway/s3/protocol/lifecycle.h"
#include "gateway/s3/protocol/policy.h"
#include "tests/fuzz/fuzz.h"

static void read_policy(struct slice document)
{
    char why[POLICY_WHY_BYTES];
    const enum s3_error error = policy_check(document, "bucket", why);
    CHECK(!error == !why[0]);
    for (enum action action = ACTION_GET_SETTING; action < ACTION_COUNT; action++) {
        const struct attempt attempt = {"alice", action, "bucket", "public/key", .prefix = "public/"};
        CHECK(!policy_allows(document, &attempt) || action > ACTION_MANAGE);
    }
}

static void read_cors(struct slice document)
{
    struct cors_grant grant;
    const char *why;
    const enum s3_error error = cors_judge(document, &(struct cors_request){"https://a.b", "PUT", "a,b"}, &grant, &why);
    CHECK(!grant.is_allowed || (!error && field_is_printable((struct field){"", grant.exposed})));
}

static void check_rule(const struct lifecycle_rule *rule, void *count)
{
    const struct lifecycle_subject subject = {slice_of_text(rule->prefix), rule->bytes_min, UINT64_C(1) << 41};
    const int64_t written_s = (int64_t)(subject.time_ms / 1000);
    CHECK(rule->days == 0 || lifecycle_expiry_s(rule, subject, DAY_S) > written_s + DAY_S);
    CHECK(lifecycle_abort_s(rule, subject, DAY_S) > written_s + DAY_S);
    CHECK(tags_count(slice_of_text(rule->tags.text)) == rule->tags.count);
    ++*(unsigned *)count;
}

static void read_lifecycle(struct slice document)
{
    unsigned count = 0;
    const char *why;
    CHECK(lifecycle_read(document, check_rule, &count, &why) == S3_OK || count == 0);
}

static void check_printed(const struct tags *tags)
{
    struct draft printed = {0};
    struct tags again = {0};
    CHECK(draft_open(&printed));
    fputs("<Tagging>", printed.file);
    tags_print(printed.file, slice_of_text(tags->text));
    fputs("</Tagging>", printed.file);
    CHECK(draft_flush(&printed));
    CHECK(tags_parse_xml(&again, slice_borrow(printed.at, printed.bytes), tags->count) == S3_OK);
    CHECK(text_is(again.text, tags->text));
    draft_close(&printed);
}

static void read_tags(struct slice document)
{
    char header[TAGS_BYTES_MAX];
    struct tags tags = {0};
    if (tags_parse_xml(&tags, document, BUCKET_TAG_COUNT_MAX) == S3_OK)
        check_printed(&tags);
    tags = (struct tags){0};
    if (text_copy(header, sizeof header, document) && tags_parse_header(&tags, header) == S3_OK)
        check_printed(&tags);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    const struct slice document = slice_borrow(at, bytes);
    if (bytes == 0)
        return 0;
    read_policy(document);
    read_cors(document);
    read_lifecycle(document);
    read_tags(document);
    return 0;
}
