/*
 * The compare-and-set loop, and its two simplest users: areg_update() and areg_increment(). Only AREG_ESTALE leads to
 * another try, because only then is the last write known to have no effect.
 */
#include "client/lib/call.h"

#include "client/lib/stored.h"
#include "client/lib/value.h"
#include "core/check.h"
#include "core/key.h"
#include "core/minmax.h"
#include "core/os/clock.h"

/* ---------------------------------------------------------------- for edits */

enum areg_error edit_write(struct edit *edit, size_t value_bytes, struct bytes_writer *writer)
{
    struct buffer *buffer = buffer_create(value_bytes);
    if (!buffer)
        return AREG_ENOMEM;
    edit->change = AREG_WRITE;
    edit->next = slice_of(buffer, 0, value_bytes);
    *writer = bytes_writer_on(buffer_at(buffer), value_bytes);
    return AREG_OK;
}

enum areg_error edit_refuse(struct edit *edit, enum areg_error error, const char *detail)
{
    edit->detail = detail;
    return error;
}

uint64_t edit_next_token(const struct edit *edit, uint64_t last)
{
    return u64_max(edit->tag.z, last) + 1;
}

uint64_t wall_clock_ms(void)
{
    return clock_wall_ns() / 1000000;
}

void value_drop(struct areg_value **value)
{
    areg_value_free(*value);
    *value = NULL;
}

/* ---------------------------------------------------------------- the loop */

static void edit_fini(struct edit *edit)
{
    slice_unref(&edit->value);
    slice_unref(&edit->next);
}

static enum areg_error read_and_edit(struct call *call, const struct update *update, struct edit *edit)
{
    const struct client_op get = {.kind = CLIENT_GET, .key = update->key};
    enum areg_error error = call_run(call, get, &edit->tag, &edit->value);
    if (error && error != AREG_ENOTFOUND)
        return error;
    edit->has_value = !error;
    error = update->edit(edit, update->arg);
    return handle_detail(call->client, error, !error ? "" : edit->detail ? edit->detail : areg_strerror(error));
}

static enum areg_error write_edit(struct call *call, const struct update *update, struct edit *edit)
{
    const struct client_op op = {
        .kind = edit->change == AREG_WRITE ? CLIENT_PUT : CLIENT_DEL,
        .key = update->key,
        .value = edit->next,
        .is_conditional = true,
        .expected_tag = edit->tag,
    };
    return edit->change == AREG_LEAVE ? AREG_OK : call_run(call, op, &edit->tag, NULL);
}

enum areg_error update_run(struct areg_client *client, const struct update *update)
{
    if (!update->key.at || !key_is_valid(update->key))
        return handle_detail(client, AREG_EINVAL, "a key must have 1..1024 bytes");
    __attribute__((cleanup(call_fini))) struct call call = {0};
    enum areg_error error = call_init(&call, client, update->options);
    unsigned conflict_count = 0;
    while (!error) {
        __attribute__((cleanup(edit_fini))) struct edit edit = {0};
        error = read_and_edit(&call, update, &edit);
        if (error) {
            if (edit.is_worth_waiting && call_may_wait(&call, update->wait_ms))
                error = call_wait(&call, update->wait_ms);
            continue;
        }
        error = write_edit(&call, update, &edit);
        if (!error && update->tag)
            *update->tag = (struct areg_tag){edit.tag.z, edit.tag.w};
        if (error != AREG_ESTALE)
            break;
        error = call_back_off(&call, ++conflict_count);
    }
    return error;
}

/* ---------------------------------------------------------------- areg_update() */

struct callback {
    areg_update_fn *change;
    void *arg;
};

static enum areg_error ask_callback(struct edit *edit, void *arg)
{
    const struct callback *callback = arg;
    __attribute__((cleanup(value_drop))) struct areg_value *next = NULL;
    const void *current = edit->value.bytes > 0 ? (const void *)edit->value.at : "";
    edit->change = callback->change(edit->has_value ? current : NULL, edit->value.bytes, &next, callback->arg);
    if (edit->change == AREG_LEAVE || edit->change == AREG_DELETE)
        return AREG_OK;
    if (edit->change != AREG_WRITE)
        return edit_refuse(edit, AREG_EINVAL, "the callback must return AREG_LEAVE, AREG_WRITE or AREG_DELETE");
    if (!next)
        return edit_refuse(edit, AREG_ENOMEM, "the callback gave no value to write: out of memory, or above 16 MiB");
    struct slice lent;
    const enum areg_error error = value_to_write(next, &lent);
    edit->next = slice_ref(lent);
    return error;
}

enum areg_error areg_update(struct areg_client *client, const void *key, size_t key_bytes,
                            const struct areg_op_options *options, areg_update_fn *change, void *arg,
                            struct areg_tag *tag)
{
    if (tag)
        *tag = (struct areg_tag){0, 0};
    if (!change)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    struct callback callback = {change, arg};
    const struct update update = {
        .key = slice_borrow(key, key_bytes), .options = options, .edit = ask_callback, .arg = &callback, .tag = tag};
    return update_run(client, &update);
}

/* ---------------------------------------------------------------- areg_increment() */

struct increment {
    int64_t delta;
    int64_t sum;
};

static enum areg_error add_delta(struct edit *edit, void *arg)
{
    struct increment *increment = arg;
    int64_t sum = 0;
    struct slice digits = edit->value;
    while (digits.bytes > 0 && (digits.at[digits.bytes - 1] == '\n' || digits.at[digits.bytes - 1] == '\r'))
        digits.bytes--; /* as from `echo 5 | areg put` */
    if (edit->has_value && !stored_counter_decode(digits, &sum))
        return edit_refuse(edit, AREG_EINVAL,
                           "the register holds something other than a counter, and is unchanged; use another key");
    if (__builtin_add_overflow(sum, increment->delta, &increment->sum))
        return edit_refuse(edit, AREG_EINVAL, "the sum does not fit into 64 bits; the counter is unchanged");
    if (increment->delta == 0)
        return AREG_OK;
    char text[COUNTER_TEXT_BYTES];
    edit->change = AREG_WRITE;
    edit->next = slice_copy(slice_borrow(text, stored_counter_print(increment->sum, text)));
    return edit->next.owner ? AREG_OK : AREG_ENOMEM;
}

enum areg_error areg_increment(struct areg_client *client, const void *key, size_t key_bytes, int64_t delta,
                               const struct areg_op_options *options, int64_t *sum)
{
    struct increment increment = {.delta = delta};
    const struct update update = {
        .key = slice_borrow(key, key_bytes), .options = options, .edit = add_delta, .arg = &increment};
    const enum areg_error error = update_run(client, &update);
    if (sum)
        *sum = error ? 0 : increment.sum;
    return error;
}
