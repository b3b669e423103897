/*
 * Reads the keys of get and del, or the keys and values of put, from stdin.
 */
#ifndef CLIENT_CLI_COMMANDS_BATCH_INPUT_H
#define CLIENT_CLI_COMMANDS_BATCH_INPUT_H

#include "core/base/buffer.h"
#include "core/base/error.h"

enum input_format {
    INPUT_LINES, /* KEY, or KEY, a tab and VALUE, on each line */
    INPUT_ZEROS, /* a zero byte ends each key and each value */
    INPUT_JSON,  /* an object on each line, as "get --json" prints it */
};

/** The caller sets the first four fields, and zeroes the others. */
struct batch_input {
    int descriptor;
    enum input_format format;
    bool has_values;
    bool has_bases;

    uint64_t item_count; /* lines or items so far, including a bad one */
    bool is_at_end;      /* the descriptor has no more bytes */
    char *text;
    size_t room_bytes;
    size_t begin_bytes;   /* the offset of the next item */
    size_t scanned_bytes; /* that item does not end before this offset */
    size_t end_bytes;
    bool has_key_end;     /* INPUT_ZEROS: the scanned bytes include the zero after the key */
    bool follows_return;  /* INPUT_JSON: the last line has ended with a carriage return */
    uint64_t empty_count; /* items since the last one that was not empty */
};

enum { INPUT_UNKNOWN_COUNT_MAX = 8 };

struct input_item {
    struct slice key; /* not validated */
    struct slice value;
    bool is_ended;   /* by a separator, not by the end of the input */
    uint64_t ttl_ms; /* this field and the following ones are from JSON; 0: none */
    bool has_base;
    struct areg_tag base;
    unsigned unknown_count;
    struct slice unknown[INPUT_UNKNOWN_COUNT_MAX]; /* the names of the first members that mean nothing here */
};

/**
 * Take the next item from the bytes that were read; it is lent until batch_input_read(). Empty lines are skipped.
 * AREG_ENOTFOUND: there is none. AREG_EINVAL: it is malformed, and `*why` says how.
 */
enum areg_error batch_input_take(struct batch_input *input, struct input_item *item, const char **why) MUST_USE;
/** Whether batch_input_read() would return at once. */
bool batch_input_is_ready(const struct batch_input *input);
/** Wait for more bytes, or for the end. AREG_ETOOBIG, AREG_EIO, AREG_ENOMEM, with `*why`. */
enum areg_error batch_input_read(struct batch_input *input, const char **why) MUST_USE;
void batch_input_fini(struct batch_input *input);

#endif
