/*
 * Recorded operations, one JSON object a line, in the order in which they completed: what load generators write and
 * checkers read. The format is a contract with tools outside of this repository.
 *
 *     {"client":3,"op":"read","key":"k17","value_hash":"9f2c...","version":"12.00c3",
 *      "start_ns":1,"end_ns":2,"status":"ok"}                                             (on one line)
 *
 * Histories from anywhere can be checked: a version may be null or missing.
 */
#ifndef SIM_HISTORY_HISTORY_H
#define SIM_HISTORY_HISTORY_H

#include "core/base/error.h"
#include "core/limits.h"
#include "core/register/tag.h"
#include "core/text/json_writer.h"

#include <stdio.h>

enum history_kind {
    HISTORY_READ,
    HISTORY_WRITE,
    HISTORY_DELETE,
};

enum history_status {
    HISTORY_OK,   /* completed; includes a read that found no value */
    HISTORY_FAIL, /* certainly no effect, now or ever */
    HISTORY_INFO, /* outcome unknown: it may take effect now, later, or never */
};

struct history_op {
    uint64_t client;
    enum history_kind kind;
    enum history_status status;
    bool has_value;   /* false for a delete, and for a read that failed or found no value */
    bool has_version; /* areg's tools record a version for every completed operation; other tools may not */
    bool has_base;    /* a compare-and-set: it takes effect only directly after the version `base` */
    bool is_refused;  /* it failed because it found `version` instead; `has_version` is false */
    uint64_t value_hash;
    struct tag version;
    struct tag base;
    uint64_t clock_id; /* of the next two; 0: the line names none */
    uint64_t start_ns;
    uint64_t end_ns; /* UINT64_MAX for INFO */
    /*
     * Operations with the same `clock_id`, `client` and `txn` are one try of a transaction; 0 for a single operation. A
     * read that returned a result is OK, also if the try failed later. Writes have the status of the commit. Reads of
     * the transaction's own writes are not recorded.
     */
    uint64_t txn;
};

enum {
    /* Enough for the longest key with every byte escaped, plus 256 bytes for the rest of the line. */
    HISTORY_LINE_BYTES_MAX = 16 << 10,
    HISTORY_WHY_BYTES = 128,
    HISTORY_VERSION_BYTES = 40,
    HISTORY_READINGS_MAX = 32, /* of one line */
};

/** The limit of times that belong to a named clock: 146 years. So sums of two fit into 63 bits. */
#define HISTORY_CLOCK_NS_MAX ((UINT64_C(1) << 62) - 1)

/** Another clock showed `now_ns` at some instant between `asked_ns` and `answered_ns` of the line's clock. */
struct history_reading {
    uint64_t clock_id;
    uint64_t now_ns;
    uint64_t asked_ns;
    uint64_t answered_ns;
};

struct history_readings {
    unsigned count;
    struct history_reading at[HISTORY_READINGS_MAX];
};

/**
 * Parse and validate one line. Unknown fields are ignored.
 *
 * @key  Room for HISTORY_LINE_BYTES_MAX bytes.
 * Returns AREG_EINVAL with a message in `why` if the line is invalid.
 */
enum areg_error history_parse(const char *line, size_t line_bytes, struct history_op *op, char *key, size_t *key_bytes,
                              char why[HISTORY_WHY_BYTES]) MUST_USE;
/** The "clock_readings" of a valid line, if it has any. Returns AREG_EINVAL with a message in `why`. */
enum areg_error history_parse_readings(const char *line, const struct history_op *op, struct history_readings *readings,
                                       char why[HISTORY_WHY_BYTES]) MUST_USE;
/** Read "clock_id" and "now_ns" of a JSON object, such as a host's status. False if one is missing or invalid. */
bool history_parse_clock(const char *object, struct history_reading *reading);
/** Write one line. */
void history_print(FILE *to, const struct history_op *op, const char *key, size_t key_bytes);
/** Readings need an operation with a `clock_id`. */
void history_print_with_readings(FILE *to, const struct history_op *op, const char *key, size_t key_bytes,
                                 const struct history_readings *readings);
/** Write the line's object into a larger document. */
void history_print_member(struct json_writer *json, const char *name, const struct history_op *op, const char *key,
                          size_t key_bytes);

/** Whether the version is zero, or the floor of a transactional pool. Histories of other stores may have any `w`. */
bool history_is_floor(struct tag version);

/** "read", "write", "delete". */
const char *history_kind_name(enum history_kind kind);
/** "ok", "fail", "info". */
const char *history_status_name(enum history_status status);
/** "z.writer", the writer in hexadecimal; returns `text`. */
const char *history_print_version(struct tag version, char text[HISTORY_VERSION_BYTES]);

#endif
