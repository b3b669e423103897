#include "gateway/api/outcome.h"

#include "core/text/utf8.h"

#include <inttypes.h>
#include <string.h>

enum outcome outcome_of(enum areg_error error)
{
    switch (error) {
    case AREG_OK:
        return OUTCOME_OK;
    case AREG_ENOTFOUND:
        return OUTCOME_NOT_FOUND;
    case AREG_ESTALE:
        return OUTCOME_STALE;
    case AREG_EINVAL:
        return OUTCOME_INVALID;
    case AREG_ETOOBIG:
        return OUTCOME_TOO_BIG;
    case AREG_EBUSY:
        return OUTCOME_BUSY;
    case AREG_EFULL:
        return OUTCOME_FULL;
    case AREG_EACCES:
        return OUTCOME_DENIED;
    case AREG_EVERSION:
        return OUTCOME_VERSION;
    case AREG_ECORRUPT:
        return OUTCOME_CORRUPT;
    case AREG_EUNAVAIL:
    case AREG_ECANCELED:
    case AREG_ENOMEM:
    case AREG_EIO:
        return OUTCOME_UNAVAILABLE;
    case AREG_EMAYBE:
        break;
    }
    return OUTCOME_UNKNOWN;
}

struct outcome_row outcome_row(enum outcome outcome)
{
    static const struct outcome_row rows[] = {
        [OUTCOME_OK] = {200, NULL},
        [OUTCOME_INVALID] = {400, "invalid"},
        [OUTCOME_WRONG_METHOD] = {405, "invalid"},
        [OUTCOME_UNAUTHORIZED] = {401, "unauthorized"},
        [OUTCOME_DENIED] = {403, "denied"},
        [OUTCOME_NOT_FOUND] = {404, "not_found"},
        [OUTCOME_CONFLICT] = {409, "conflict"},
        [OUTCOME_STALE] = {412, "stale"},
        [OUTCOME_TOO_BIG] = {413, "too_big"},
        [OUTCOME_BUSY] = {423, "busy"},
        [OUTCOME_CORRUPT] = {424, "corrupt"},
        [OUTCOME_VERSION] = {424, "version"},
        [OUTCOME_UNAVAILABLE] = {503, "unavailable"},
        [OUTCOME_FULL] = {507, "full"},
        [OUTCOME_UNKNOWN] = {500, "unknown"},
    };
    return rows[outcome];
}

/* A message may quote what a client has sent, or be cut in the middle of a character. */
void json_outcome(struct json_writer *json, enum outcome outcome, const char *message)
{
    char text[WHY_TEXT_BYTES];
    snprintf(text, sizeof text, "%s", message);
    const bool is_text = utf8_is_valid(text, strlen(text));
    for (char *at = text; !is_text && *at; at++)
        if ((uint8_t)*at >= 0x80)
            *at = '?';
    json_string(json, "error", outcome_row(outcome).name);
    json_string(json, "message", text);
}

void json_tag(struct json_writer *json, const char *name, struct areg_tag tag)
{
    char text[AREG_TAG_TEXT_BYTES];
    json_string(json, name, areg_tag_print(tag, text));
}

void json_number64(struct json_writer *json, const char *name, uint64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, value);
    json_string(json, name, text);
}

void json_record(struct json_writer *json, const struct areg_record *record)
{
    json_number64(json, "position", record->position);
    json_begin_array(json, "tags");
    for (size_t i = 0; i < record->tag_count; i++)
        json_number64(json, NULL, record->tags[i]);
    json_end_array(json);
    json_any_bytes(json, "value", slice_borrow(record->data, record->data_bytes));
}
