/*
 * The fields of JSON documents, read strictly with Jansson. The first mistake stays in the reader, and later functions
 * then return empty results. So a caller checks once, at the end.
 */
#ifndef GATEWAY_FIELDS_H
#define GATEWAY_FIELDS_H

#include "core/base/buffer.h"
#include "core/text/json_writer.h"
#include "core/text/why.h"

/* Our writer has these two names, too. Jansson only reads here, so its functions are not needed. */
#define json_string jansson_string
#define json_null jansson_null
#include <jansson.h>
#undef json_string
#undef json_null

/** A zeroed reader has no mistake. */
struct fields {
    enum areg_error error; /* AREG_EINVAL, AREG_ETOOBIG or AREG_ENOMEM */
    char why[WHY_TEXT_BYTES];
};

/** Note a mistake, unless there is one already. */
void fields_fail(struct fields *fields, enum areg_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** The caller frees the document with json_decref(). `item_count_max` limits its values and names, and so its memory.
 */
json_t *fields_parse(struct fields *fields, struct slice text, size_t item_count_max);
/** Require an object with no other fields than `names`, which spaces separate. `what` names it in the message. */
void fields_allow(struct fields *fields, json_t *object, const char *what, const char *names);

/* A field that is absent or null gives zero. Results are lent by the document. */

/** From "NAME", or from "NAME_base64", which it replaces in the document. */
struct slice fields_bytes(struct fields *fields, json_t *object, const char *name);
/** The same for a field that must be there. */
struct slice fields_need_bytes(struct fields *fields, json_t *object, const char *name);
/** A string without a NUL. */
const char *fields_text(struct fields *fields, const json_t *object, const char *name);
bool fields_switch(struct fields *fields, const json_t *object, const char *name);
/** `value` is a whole number, or a string with one. */
uint64_t fields_number(struct fields *fields, const json_t *value, const char *name);
/** A string like "30s". */
uint64_t fields_time_ms(struct fields *fields, const json_t *object, const char *name);
json_t *fields_array(struct fields *fields, const json_t *object, const char *name, size_t count_max);

/** Spaces separate the `names`. */
bool names_have(const char *names, const char *name);
/** A time with its unit, rounded up. */
bool time_parse_ms(const char *text, uint64_t *time_ms);
/** Write what fields_bytes() reads. Unlike json_bytes(), a long value takes at most two characters for each byte. */
void json_any_bytes(struct json_writer *json, const char *name, struct slice bytes);

#endif
