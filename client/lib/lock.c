/*
 * Locks with leases, and the fenced registers that their tokens protect (docs/use/coordination.md, "Locks").
 */
#include "client/lib/call.h"

#include "client/lib/stored.h"
#include "client/lib/value.h"

/* ---------------------------------------------------------------- locks */

struct lock_call {
    enum { LOCK_ACQUIRE, LOCK_RENEW, LOCK_RELEASE } kind;
    uint64_t token;
    uint32_t lease_ms;
};

static enum areg_error edit_lock(struct edit *edit, void *arg)
{
    struct lock_call *lock = arg;
    struct lease lease = {0};
    if (edit->has_value && !stored_lock_decode(edit->value, &lease))
        return edit_refuse(edit, AREG_EINVAL,
                           "the register holds something other than a lock, and is unchanged; use another key");
    const uint64_t now_ms = wall_clock_ms();
    if (lock->kind == LOCK_ACQUIRE && lease_is_running(&lease, now_ms)) {
        edit->is_worth_waiting = true;
        return edit_refuse(edit, AREG_EBUSY, "the lock is held, and its lease has not ended; try again later");
    }
    if (lock->kind == LOCK_ACQUIRE)
        lock->token = edit_next_token(edit, lease.token);
    else if (!lease_is_held_by(&lease, lock->token))
        return edit_refuse(edit, AREG_ESTALE, "this token does not hold the lock: it was released, or acquired again");
    if (lock->kind == LOCK_RELEASE)
        lease.lease_ms = 0;
    else
        lease = lease_begin(lock->token, now_ms, lock->lease_ms);
    struct bytes_writer writer;
    const enum areg_error error = edit_write(edit, LOCK_BYTES, &writer);
    if (!error)
        stored_lock_put(&writer, &lease);
    return error;
}

static enum areg_error lease_lock(struct areg_client *client, struct slice key,
                                  const struct areg_lease_options *options, struct lock_call *lock)
{
    const struct areg_lease_options chosen = options ? *options : (struct areg_lease_options){0};
    const struct areg_op_options timeout = {.timeout_ms = chosen.timeout_ms};
    const struct update update = {
        .key = key, .options = &timeout, .wait_ms = chosen.wait_ms, .edit = edit_lock, .arg = lock};
    lock->lease_ms = chosen.lease_ms;
    return update_run(client, &update);
}

enum areg_error areg_lock_acquire(struct areg_client *client, const void *key, size_t key_bytes,
                                  const struct areg_lease_options *options, uint64_t *token)
{
    struct lock_call lock = {.kind = LOCK_ACQUIRE};
    const enum areg_error error = lease_lock(client, slice_borrow(key, key_bytes), options, &lock);
    if (token)
        *token = error ? 0 : lock.token;
    return error;
}

enum areg_error areg_lock_renew(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                const struct areg_lease_options *options)
{
    struct lock_call lock = {.kind = LOCK_RENEW, .token = token};
    return lease_lock(client, slice_borrow(key, key_bytes), options, &lock);
}

enum areg_error areg_lock_release(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                  const struct areg_op_options *options)
{
    struct lock_call lock = {.kind = LOCK_RELEASE, .token = token};
    const struct update update = {
        .key = slice_borrow(key, key_bytes), .options = options, .edit = edit_lock, .arg = &lock};
    return update_run(client, &update);
}

/* ---------------------------------------------------------------- fenced registers */

struct fenced_read {
    uint64_t token;
    struct areg_value **value;
};

static enum areg_error pass_fence(struct edit *edit, uint64_t token, struct fenced *fenced)
{
    *fenced = (struct fenced){0};
    if (edit->has_value && !stored_fenced_decode(edit->value, fenced))
        return edit_refuse(edit, AREG_EINVAL,
                           "the register holds something other than a fenced value, and is unchanged; use another key");
    if (token != 0 && token < fenced->token)
        return edit_refuse(edit, AREG_ESTALE,
                           "a newer token has used the register, which is unchanged; the lease is lost");
    return AREG_OK;
}

static enum areg_error write_fenced(struct edit *edit, const struct fenced *fenced)
{
    struct bytes_writer writer;
    const enum areg_error error = edit_write(edit, FENCED_HEADER_BYTES + fenced->value.bytes, &writer);
    if (!error)
        stored_fenced_put(&writer, fenced);
    return error;
}

/* A read stores its token too. Otherwise the old holder could write between the new holder's read and write. */
static enum areg_error get_fenced(struct edit *edit, void *arg)
{
    const struct fenced_read *read = arg;
    struct fenced fenced;
    value_drop(read->value);
    const enum areg_error error = pass_fence(edit, read->token, &fenced);
    if (error)
        return error;
    if (fenced.has_value) {
        struct slice piece = slice_ref(fenced.value);
        *read->value = value_of_pieces(&piece, 1);
        if (!*read->value)
            return AREG_ENOMEM;
    }
    if (read->token <= fenced.token)
        return AREG_OK;
    fenced.token = read->token;
    return write_fenced(edit, &fenced);
}

static enum areg_error put_fenced(struct edit *edit, void *arg)
{
    const struct fenced *next = arg;
    struct fenced fenced;
    const enum areg_error error = pass_fence(edit, next->token, &fenced);
    return error ? error : write_fenced(edit, next);
}

enum areg_error areg_fenced_get(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                const struct areg_op_options *options, struct areg_value **value)
{
    __attribute__((cleanup(value_drop))) struct areg_value *found = NULL;
    struct fenced_read read = {token, &found};
    const struct update update = {
        .key = slice_borrow(key, key_bytes), .options = options, .edit = get_fenced, .arg = &read};
    *value = NULL;
    const enum areg_error error = update_run(client, &update);
    if (error || !found)
        return error ? error : AREG_ENOTFOUND;
    *value = areg_value_ref(found);
    return AREG_OK;
}

enum areg_error areg_fenced_put(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                const void *data, size_t data_bytes, const struct areg_op_options *options)
{
    if (token == 0)
        return handle_detail(client, AREG_EINVAL, "a fenced write needs the token of a lock or a job");
    if (data_bytes > AREG_FENCED_BYTES_MAX)
        return handle_detail(client, AREG_ETOOBIG, "a fenced value can have at most 16 MiB minus 32 bytes");
    if (!data && data_bytes > 0)
        return handle_detail(client, AREG_EINVAL, "the value is missing");
    struct fenced next = {.token = token, .has_value = true, .value = slice_borrow(data, data_bytes)};
    const struct update update = {
        .key = slice_borrow(key, key_bytes), .options = options, .edit = put_fenced, .arg = &next};
    return update_run(client, &update);
}
