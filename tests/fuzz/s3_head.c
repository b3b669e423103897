/*
 * The head of an S3 request: a line with the URI, then lines with headers. No input has a valid signature, and the
 * metadata that it stores comes back as single headers.
 */
#include "core/base/check.h"
#include "gateway/s3/protocol/conditions.h"
#include "gateway/s3/protocol/payload.h"
#include "gateway/s3/stored.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

enum { NOW_S = 1767225600, OBJECT_BYTES = 1000 };

static void check_metadata(const struct head *head)
{
    struct metadata metadata;
    struct field header;
    if (metadata_from_head(&metadata, head))
        return;
    for (size_t offset = 0; metadata_next(&metadata, &offset, &header);)
        CHECK(head_header(head, header.name) && !strpbrk(header.value, "\r\n"));
}

static void check_head(const struct head *head)
{
    struct signature signature;
    struct payload payload = {0};
    struct digests digests = {0};
    struct range range;
    const struct conditions conditions = conditions_of(head, "");
    CHECK(head->bucket[0] != '.' && !strchr(head->bucket, '/'));
    if (!signature_parse(&signature, head, NOW_S) && signature.version)
        CHECK(signature_verify(&signature, head, "a secret that no input has") != S3_OK);
    if (!payload_init(&payload, head, &signature) && !digests_expect_md5(&digests, head) &&
        !digests_expect_checksum(&digests, head))
        CHECK(!digests.checksum.algorithm || digests.checksum.algorithm == digests.algorithm);
    payload_fini(&payload);
    if (head_header(head, "range") && !range_parse(head_header(head, "range"), OBJECT_BYTES, &range))
        CHECK(range.first < range.end && range.first < OBJECT_BYTES);
    conditions_judge(&conditions, "\"etag\"", NOW_S * UINT64_C(1000));
    check_metadata(head);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char *text = strndup(bytes ? (const char *)at : "", bytes);
    char *rest = text;
    struct head head = {.method = "PUT"};
    CHECK(text != NULL);
    enum s3_error error = head_init(&head, strsep(&rest, "\n"));
    for (char *value; !error && (value = strsep(&rest, "\n"));) {
        const char *name = strsep(&value, ":");
        error = head_add(&head, (struct field){name, value ? value : ""});
    }
    if (!error && !head_finish(&head, "s3.test"))
        check_head(&head);
    head_fini(&head);
    free(text);
    return 0;
}
