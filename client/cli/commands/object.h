/*
 * The commands on objects. get, put, del, stat and ls serve both kinds of pool, and come here in an object pool. The
 * object's name is words[0].
 */
#ifndef CLIENT_CLI_COMMANDS_OBJECT_H
#define CLIENT_CLI_COMMANDS_OBJECT_H

#include "client/cli/commands/cli.h"
#include "core/text/json_writer.h"

/** The caller sets the first two fields. */
struct any_pool {
    const char *object_flag;   /* a given flag that only object pools take; or NULL */
    const char *register_flag; /* one that only the other pools take */
    struct areg_client *client;
    bool has_objects;
    enum areg_error error; /* the pool's kind is unknown; nothing was printed, and the handle has the detail */
};

/** The flags of a write. */
struct object_flags {
    const char *base;
    bool is_create;
    const char *metadata;
    const char *label;
    uint64_t size_bytes; /* UINT64_MAX: unknown */
};

/* Rows for a command's table of flags. */
#define OBJECT_SIZE_FLAG(to)                                                                                           \
    {"size",     0,                                                                                                    \
     FLAG_BYTES, &(to)->size_bytes,                                                                                    \
     "BYTES",    "refuse an object's data if it has another size",                                                     \
     0,          AREG_OBJECT_BYTES_MAX}
#define OBJECT_METADATA_FLAG(to)                                                                                       \
    {"metadata", 0, FLAG_TEXT, &(to)->metadata, "TEXT", "store up to 8 KiB with an object", 0, 0}
#define OBJECT_LABEL_FLAG(to)                                                                                          \
    {"label", 0, FLAG_TEXT, &(to)->label, "TEXT", "store up to 48 bytes with an object, for ls --json", 0, 0}

/* ---------------------------------------------------------------- object.c */

/** AREG_OK in an object pool, AREG_EINVAL in others. It needs only the map, like a handle's first operation. */
enum areg_error cli_find_object_pool(struct areg_client *client);
/** call_open(), and check the flags against the kind of pool. */
bool cli_open_any_pool(const struct call *call, struct any_pool *pool, enum exit_code *code);
/** `options` then points to `base`. Prints what is wrong. */
enum exit_code cli_object_options(const struct call *call, const struct object_flags *flags,
                                  struct areg_object_options *options, struct areg_id *base);
enum exit_code cli_fail_object(const struct call *call, enum areg_error error, const char *detail);
/** Print the outcome of a write: the id, or a JSON document. */
void cli_print_object_id(const struct call *call, const struct areg_object_info *info);
enum exit_code cli_stat_object(const struct call *call, struct areg_client *client);
enum exit_code cli_delete_object(const struct call *call, struct areg_client *client, const char *base);

struct object_printer {
    bool lists_uploads;
    bool is_long;
    bool has_zeros;
    bool is_terminal;         /* cli_list_objects() sets this field and the next one */
    struct json_writer *json; /* NULL without --json */
};

/** The prefix is words[0], if there is one. */
enum exit_code cli_list_objects(struct call *call, struct areg_client *client, struct areg_object_query query,
                                struct object_printer printer);

enum { CLI_TIME_BYTES = 32 };
const char *cli_print_time(uint64_t time_ms, char text[CLI_TIME_BYTES]);

/* ---------------------------------------------------------------- object_stream.c */

/** Write an object or a part from `word`, as in content_read(). `request` has no options yet. */
enum exit_code cli_put_object(const struct call *call, struct areg_client *client, struct areg_call_request request,
                              const struct object_flags *flags, const char *word);

/** Each may be NULL. */
struct object_get_flags {
    const char *path;
    const char *range;
    const char *base;
};

enum exit_code cli_get_object(const struct call *call, struct areg_client *client, struct object_get_flags flags);

#endif
