/*
 * What the calls on objects share (docs/internals/objects.md has the rules).
 *
 *   object.c   the request, and the encryption
 *   stored.c   the keys and values in the pool
 *   name.c     every change of a name; updates and deletes
 *   write.c    streams of pieces, for an object or a part
 *   read.c     ranges
 *   upload.c   uploads in parts
 *   list.c     listings
 *   collect.c  garbage
 *   hold.c     the hold on garbage after a recovery
 */
#ifndef CLIENT_CALL_OBJECT_OBJECT_H
#define CLIENT_CALL_OBJECT_OBJECT_H

#include "client/call/inside.h"
#include "client/call/object/stored.h"

enum {
    OBJECT_PIECE_BYTES = 4 << 20,
    OBJECT_INLINE_BYTES_MAX = 256 << 10,
    OBJECT_WINDOW_FIRST = 2, /* pieces under way */
    OBJECT_WINDOW_MAX = 8,
    /* Puts that were on their way when an upload ended arrive within this time, as a rule. */
    OBJECT_ENDED_MS = 1000,
};

enum name_change { NAME_STAYS, NAME_CHANGES, NAME_GROWS /* full hosts may refuse it */ };

/** Changes `name`, and says so. It runs again after a conflict, or after a write of unknown outcome. */
typedef enum areg_error name_edit_fn(struct machine *machine, struct object_name *name, enum name_change *change);
/** The detail is in the machine. */
typedef void object_then_fn(struct machine *machine, enum areg_error error);

/** What the option `unchanged` asks of the object `base`. */
struct object_state {
    enum { COMPARES_ID, COMPARES_TIME, COMPARES_ALL } depth; /* each includes the former ones */
    uint64_t time_ms;
    struct slice metadata; /* counted */
    uint32_t label_bytes;
    uint8_t label[AREG_LABEL_BYTES_MAX];
};

struct object_call {
    struct object_settings settings;
    bool is_under_hold; /* an admin collects one name although its pool has a hold */
    struct areg_object_info info;
    struct slice name; /* borrowed */
    struct areg_id id;
    uint32_t flags;
    struct areg_id base;
    bool has_base;
    struct object_state expected;
    uint64_t size_bytes;
    unsigned window_max;
    struct slice metadata; /* counted */
    bool has_metadata;
    bool has_label;
    bool is_released;      /* by machine_release(), until the next read or write */
    struct object_key key; /* of the operation to submit */
    uint8_t summary[SUMMARY_BYTES_MAX];

    /* name.c */
    name_edit_fn *edit;
    object_then_fn *then;
    bool replaces_manifest; /* the edit needs only the summary of a name without items */
    bool is_in_doubt;       /* a write of the name may still take effect, or has */
    bool has_met_full;      /* full hosts have ended the attempts to settle that */
    struct slice value;     /* counted: of the last read */
    struct object_name read;
    struct tag read_tag;
    uint64_t written_ns;      /* not 0: `read` is as this call has left the name at that time, with its upload open */
    struct manifest manifest; /* to commit; its slices are counted */
    bool is_in_parts;

    /* upload.c */
    enum areg_error complete_error; /* the outcome, if a second look finds the upload still open */

    struct areg_part *parts; /* of `info` */
    size_t part_room;
    void *own; /* the state of the kind of call */
    void (*fini)(struct machine *machine);
    void (*check_own)(const struct machine *machine); /* asserts its invariants; may be NULL */
};

/* ---------------------------------------------------------------- object.c */

enum areg_error object_init(struct machine *machine, const struct areg_call_request *request) MUST_USE;
/** Find the shards of the pool, and then begin the call. */
void object_prepare(struct machine *machine);
void object_fini(struct machine *machine);
void object_check_state(const struct machine *machine);
/** Take the metadata, the label and the condition. Errors have a detail, and change nothing. */
enum areg_error object_take_options(struct machine *machine, const struct areg_object_options *options) MUST_USE;
/** Allocate `own`, zeroed. NULL: the call has ended. */
void *object_own(struct machine *machine, size_t bytes, void (*fini)(struct machine *machine));
/** Set the detail; returns `error`. */
enum areg_error object_fail(struct machine *machine, enum areg_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** An object_then_fn. */
void object_end(struct machine *machine, enum areg_error error);
/** The outcome's error, with its detail. */
enum areg_error object_error(struct machine *machine, const struct machine_outcome *outcome);
/** In the place of AREG_EMAYBE, when it is known that the object is as it was. */
enum areg_error object_error_without_effect(const struct machine *machine);
/** Whether this is the object of the call's base, as far as its id and time show. */
bool object_is_base(const struct object_call *object, const struct object_name *name);
enum areg_error object_check_condition(struct machine *machine, const struct object_name *name);
enum areg_error object_check_size(struct machine *machine, uint64_t bytes);
struct areg_id object_new_id(struct machine *machine);
/** The key of the call's name and id at this level; lent until the next one. */
struct slice object_key_at(struct machine *machine, enum object_level level);
/** The only operation that runs. */
void object_submit(struct machine *machine, struct client_op op, machine_then_fn *then);
/** Pause without a deadline. */
void object_pause(struct machine *machine, machine_then_fn *then);
/** After a piece: allow one more under way while they end far within the timeout, or one less on a slow link. */
void object_window_note(const struct machine *machine, const struct client_done *done, unsigned *window);

/* These have a detail. Results are counted. */
enum areg_error object_seal(struct machine *machine, struct slice key, struct slice plain,
                            struct slice *stored) MUST_USE;
/** `*plain` holds the slices of `body`; release it in any case. */
enum areg_error object_open_body(struct machine *machine, struct slice key, struct slice stored, struct slice *plain,
                                 struct object_body *body) MUST_USE;
/** A label that cannot be decrypted is shown as empty. */
uint32_t object_open_label(struct machine *machine, struct slice key, struct slice stored,
                           uint8_t label[AREG_LABEL_BYTES_MAX]);
/** The summary of a part, or of an upload with such a time and label; lent like a key. */
enum areg_error object_summarize(struct machine *machine, struct slice key, struct areg_part part,
                                 struct slice *summary) MUST_USE;

/* ---------------------------------------------------------------- name.c */

/** Read the name, edit it, and write it on that base. `read` stays valid until the next read. */
void name_edit(struct machine *machine, name_edit_fn *edit, object_then_fn *then);
/** Only read it. */
void name_read(struct machine *machine, object_then_fn *then);
/** Rule 1, with a new id. */
void name_open(struct machine *machine, object_then_fn *then);
void name_renew(struct machine *machine, object_then_fn *then);
/** Make `manifest` from a table or from the data itself. */
enum areg_error name_prepare(struct machine *machine, uint64_t bytes, struct slice table, struct slice data) MUST_USE;
/** Rules 2 and 3. */
void name_commit(struct machine *machine, object_then_fn *then);
/** Rule 4. AREG_OK: it is aborted. AREG_ESTALE: it was committed. AREG_ENOTFOUND: it had ended before. */
void name_abort(struct machine *machine, object_then_fn *then);
void object_update_begin(struct machine *machine);
void object_delete_begin(struct machine *machine);

/* ---------------------------------------------------------------- the other files */

void object_write_begin(struct machine *machine);
void object_read_begin(struct machine *machine);
void object_list_begin(struct machine *machine);
/** `query` is borrowed. */
enum areg_error object_list_init(struct machine *machine, const struct areg_object_query *query) MUST_USE;
void object_collect_begin(struct machine *machine);
enum areg_error upload_init(struct machine *machine, const struct areg_call_request *request) MUST_USE;
void upload_begin(struct machine *machine);
/** Read the upload into `info`, and its size of a piece into `settings`. */
void upload_read(struct machine *machine, object_then_fn *then);
enum areg_error upload_refuse(struct machine *machine);
/** The upload is the present object of `read`. Show it in `info`, or refuse a complete that asks for another one. */
enum areg_error upload_take_completed(struct machine *machine) MUST_USE;

#endif
