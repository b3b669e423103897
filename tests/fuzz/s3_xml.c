/*
 * The XML of S3 requests. The input also serves as a key: printed and read again, it is the same text in one element.
 */
#include "core/base/check.h"
#include "core/text/utf8.h"
#include "gateway/s3/protocol/draft.h"
#include "gateway/s3/protocol/xml.h"
#include "tests/fuzz/fuzz.h"

static enum s3_error take_any(const char *path, const char *text, void *arg)
{
    (void)arg;
    CHECK(path[0] && path[0] != '/' && strlen(text) <= XML_TEXT_BYTES_MAX && xml_can_hold(text));
    return text_is(path, "Unknown") ? S3_NOT_IMPLEMENTED : S3_OK;
}

static enum s3_error take_key(const char *path, const char *text, void *key)
{
    CHECK(text_is(path, "Key") && (text_is(text, key) || !utf8_is_valid(key, strlen(key))));
    return S3_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char key[XML_TEXT_BYTES_MAX / 3];
    struct draft printed = {0};
    xml_read(slice_borrow(at, bytes), "Delete", take_any, NULL);
    if (bytes == 0 || !text_copy(key, sizeof key, slice_borrow(at, bytes)) || !xml_can_hold(key))
        return 0;
    CHECK(draft_open(&printed));
    fputs(XML_DECLARATION XML_ROOT("Object"), printed.file);
    xml_print(printed.file, "Key", key);
    fputs("</Object>", printed.file);
    CHECK(draft_flush(&printed));
    CHECK(xml_read(slice_borrow(printed.at, printed.bytes), "Object", take_key, key) == S3_OK);
    draft_close(&printed);
    return 0;
}
