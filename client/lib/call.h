/*
 * A blocking call that consists of several operations on decided registers, under one deadline.
 *
 * Any wait may run the application's callbacks, which may throw an exception or end the thread. So whatever a caller
 * holds across these functions needs a cleanup attribute.
 */
#ifndef CLIENT_LIB_CALL_H
#define CLIENT_LIB_CALL_H

#include "client/lib/handle.h"
#include "core/random.h"

struct call {
    struct areg_client *client; /* NULL: the call has not begun */
    uint32_t timeout_ms;
    uint64_t deadline_ns;
    uint64_t begin_ns;
    uint64_t try_ns; /* when the current try began */
    unsigned poll_count;
    bool is_interrupted;
    struct random_source random;
};

/* ---------------------------------------------------------------- call.c */

/** `call` must be zeroed, and have call_fini() as its cleanup. `options` may be NULL. */
enum areg_error call_init(struct call *call, struct areg_client *client,
                          const struct areg_op_options *options) MUST_USE;
void call_fini(struct call *call);
/** Start the timeout again. */
void call_extend(struct call *call);
/** Run one operation. The value of a GET arrives in one piece, counted; `value` may be NULL for other kinds. */
enum areg_error call_run(struct call *call, struct client_op op, struct tag *tag, struct slice *value) MUST_USE;
/** Pause after a conflict. AREG_EUNAVAIL if too little time is left for another try. */
enum areg_error call_back_off(struct call *call, unsigned conflict_count) MUST_USE;
/** Whether less than `wait_ms` has passed since the call began. */
bool call_may_wait(const struct call *call, uint32_t wait_ms);
/** Pause before the next look at something that the call waits for, then start the timeout again. */
enum areg_error call_wait(struct call *call, uint32_t wait_ms) MUST_USE;

/* ---------------------------------------------------------------- update.c */

/** One try of an update. */
struct edit {
    bool has_value;
    struct slice value; /* counted */
    struct tag tag;
    /* Set by the edit_fn. */
    enum areg_change change;
    struct slice next; /* AREG_WRITE: counted */
    const char *detail;
    bool is_worth_waiting; /* the error may go away within `wait_ms` */
};

/** Decides what to write. An error ends the update without a write. */
typedef enum areg_error edit_fn(struct edit *edit, void *arg);

struct update {
    struct slice key;
    const struct areg_op_options *options;
    uint32_t wait_ms;
    edit_fn *edit;
    void *arg;
    struct areg_tag *tag; /* as for areg_update() */
};

/** Read, edit and write a register, and repeat that after a conflict. */
enum areg_error update_run(struct areg_client *client, const struct update *update) MUST_USE;
/** Choose to write `value_bytes` bytes, which the caller then puts into `writer`. */
enum areg_error edit_write(struct edit *edit, size_t value_bytes, struct bytes_writer *writer) MUST_USE;
/** Set the detail, which must be static; returns `error`. */
enum areg_error edit_refuse(struct edit *edit, enum areg_error error, const char *detail);
/** Above `last`. Since tags rise (D3), it is also above the tokens from before a delete of the register. */
uint64_t edit_next_token(const struct edit *edit, uint64_t last);
/** CLOCK_REALTIME, for leases. */
uint64_t wall_clock_ms(void);
/** Free a value and set it to NULL; also for cleanup attributes. */
void value_drop(struct areg_value **value);

#endif
