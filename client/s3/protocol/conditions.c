#include "client/s3/protocol/conditions.h"

#include "core/minmax.h"
#include "core/text/units.h"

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

enum s3_error range_parse(const char *text, uint64_t object_bytes, struct range *range)
{
    char first[64];
    char *last = first;
    uint64_t number = 0;
    if (strchr(text, ','))
        return S3_NOT_IMPLEMENTED;
    if (!text_begins(text, "bytes=") || !text_copy(first, sizeof first, slice_of_text(text + strlen("bytes="))))
        return S3_BAD_ARGUMENT;
    strsep(&last, "-");
    if (!last || ((*last || !*first) && units_parse_count(last, &number) != AREG_OK))
        return S3_BAD_ARGUMENT;
    *range = (struct range){object_bytes - u64_min(number, object_bytes), object_bytes};
    if (*first && (units_parse_count(first, &range->first) != AREG_OK || (*last && number < range->first)))
        return S3_BAD_ARGUMENT;
    if (*first && *last)
        range->end = u64_min(number, object_bytes) + 1;
    return range->first < object_bytes ? S3_OK : S3_BAD_RANGE;
}
