#include "gateway/s3/protocol/conditions.h"

#include "core/base/minmax.h"

#include <ctype.h>

static const char *find(const struct head *head, const char *prefix, const char *name)
{
    char whole[64];
    snprintf(whole, sizeof whole, "%s%s", prefix, name);
    return head_header(head, whole);
}

struct conditions conditions_of(const struct head *head, const char *prefix)
{
    return (struct conditions){find(head, prefix, "if-match"), find(head, prefix, "if-none-match"),
                               find(head, prefix, "if-modified-since"), find(head, prefix, "if-unmodified-since")};
}

struct slice etag_unquote(struct slice etag)
{
    const bool is_quoted = etag.bytes >= 2 && etag.at[0] == '"' && etag.at[etag.bytes - 1] == '"';
    return is_quoted ? slice_borrow(etag.at + 1, etag.bytes - 2) : etag;
}

/* An item may begin with `weak`. */
static bool names_etag(const char *list, const char *weak, const char *etag)
{
    for (struct slice item; list_next(&list, ',', &item);) {
        const size_t skipped_bytes = text_begins((const char *)item.at, weak) ? strlen(weak) : 0;
        item = etag_unquote(slice_borrow(item.at + skipped_bytes, item.bytes - skipped_bytes));
        if (slice_equal(item, slice_of_text("*")) || slice_equal(item, etag_unquote(slice_of_text(etag))))
            return true;
    }
    return false;
}

enum verdict conditions_judge(const struct conditions *conditions, const char *etag, uint64_t time_ms)
{
    const int64_t time_s = (int64_t)(time_ms / 1000);
    int64_t since_s;
    if (conditions->match ? !names_etag(conditions->match, "", etag)
                          : time_parse(conditions->unmodified_since, &since_s) && time_s > since_s)
        return VERDICT_FAILS;
    if (conditions->none_match ? names_etag(conditions->none_match, "W/", etag)
                               : time_parse(conditions->modified_since, &since_s) && time_s <= since_s)
        return VERDICT_NOT_MODIFIED;
    return VERDICT_HOLDS;
}

/* A number that overflows is beyond the end of any object. Returns whether there was one. */
static bool take_position(const char **text, uint64_t *position)
{
    const char *begin = *text;
    for (*position = 0; isdigit((unsigned char)**text); ++*text)
        *position = *position >= UINT64_MAX / 10 ? UINT64_MAX : *position * 10 + (uint64_t)(**text - '0');
    return *text > begin;
}

bool range_has_bytes(const char *text)
{
    return text_begins(text, "bytes=");
}

enum s3_error range_parse(const char *text, uint64_t object_bytes, struct range *range)
{
    if (!range_has_bytes(text))
        return S3_BAD_ARGUMENT;
    if (strchr(text, ','))
        return S3_NOT_IMPLEMENTED;
    text += strlen("bytes=");
    uint64_t first;
    uint64_t last;
    const bool has_first = take_position(&text, &first);
    if (*text++ != '-')
        return S3_BAD_ARGUMENT;
    const bool has_last = take_position(&text, &last);
    if (*text || (!has_first && !has_last) || (has_last && last < first))
        return S3_BAD_ARGUMENT;
    range->first = has_first ? first : object_bytes - u64_min(last, object_bytes);
    range->end = has_first && has_last ? u64_min(last, object_bytes) + 1 : object_bytes;
    return range->first < object_bytes ? S3_OK : S3_BAD_RANGE;
}
