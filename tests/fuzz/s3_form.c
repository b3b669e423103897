/*
 * The body of a form with the boundary "b", after one byte for the size of the cuts. The outcome does not depend on the
 * cuts. The field "policy" is judged as it is, without base64.
 */
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "gateway/s3/protocol/checksum.h"
#include "gateway/s3/protocol/form_policy.h"
#include "tests/fuzz/fuzz.h"

static enum s3_error decode(struct form *form, struct slice body, size_t cut_bytes, struct hasher *file)
{
    *form = (struct form){0};
    enum s3_error error = form_init(form, "multipart/form-data; boundary=b");
    CHECK(!error && hasher_begin(file, ALGORITHM_CRC64NVME));
    for (size_t at = 0; !error && at < body.bytes; at += cut_bytes) {
        struct slice input = slice_borrow(body.at + at, u64_min(cut_bytes, body.bytes - at));
        for (struct slice data; !error && input.bytes > 0; hasher_add(file, data))
            error = form_take(form, &input, &data);
    }
    return error || form->state == FORM_DONE ? error : S3_BAD_FORM;
}

static void judge(const struct form *form, const char *policy)
{
    static char encoded[BASE64_TEXT_BYTES(FORM_BYTES_MAX)];
    struct form_judgement judgement = {form, "bucket", "key", .now_s = 1};
    base64_print((const uint8_t *)policy, strlen(policy), encoded);
    CHECK(form_policy_judge(&judgement, encoded) == S3_OK || judgement.why[0]);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    static struct form whole;
    static struct form cut;
    struct hasher files[2] = {0};
    if (bytes < 1)
        return 0;
    const struct slice body = slice_borrow(at + 1, bytes - 1);
    const enum s3_error error = decode(&whole, body, bytes, &files[0]);
    CHECK(!decode(&cut, body, 1 + at[0], &files[1]) == !error);
    if (error)
        return 0;
    CHECK(files[0].crc == files[1].crc && whole.file_bytes == cut.file_bytes && whole.field_count == cut.field_count);
    for (unsigned i = 0; i < whole.field_count; i++)
        CHECK(text_is(form_field(&cut, whole.fields[i].name), whole.fields[i].value));
    if (form_field(&whole, "policy"))
        judge(&whole, form_field(&whole, "policy"));
    return 0;
}
