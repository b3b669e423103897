/*
 * The outcomes of the API, and how replies write them and their data.
 */
#ifndef GATEWAY_API_OUTCOME_H
#define GATEWAY_API_OUTCOME_H

#include "gateway/fields.h"

#include <areg.h>

enum outcome {
    OUTCOME_OK,
    /* No effect. */
    OUTCOME_INVALID,
    OUTCOME_WRONG_METHOD,
    OUTCOME_UNAUTHORIZED,
    OUTCOME_DENIED,
    OUTCOME_NOT_FOUND,
    OUTCOME_CONFLICT,
    OUTCOME_STALE,
    OUTCOME_TOO_BIG,
    OUTCOME_BUSY,
    OUTCOME_CORRUPT,
    OUTCOME_VERSION,
    OUTCOME_UNAVAILABLE,
    OUTCOME_FULL,
    /* The write may take effect now, later, or never. */
    OUTCOME_UNKNOWN,
};

struct outcome_row {
    unsigned status;
    const char *name; /* NULL: a success */
};

enum outcome outcome_of(enum areg_error error);
struct outcome_row outcome_row(enum outcome outcome);

/** Write "error" and "message". */
void json_outcome(struct json_writer *json, enum outcome outcome, const char *message);
void json_tag(struct json_writer *json, const char *name, struct areg_tag tag);
/** As a string, because JavaScript would round it. */
void json_number64(struct json_writer *json, const char *name, uint64_t value);
/** Write "position", "tags" and "value". */
void json_record(struct json_writer *json, const struct areg_record *record);

#endif
