/*
 * Locks with leases, and the fenced registers that their tokens protect (docs/use/coordination.md, "Locks").
 */
#include "client/call/inside.h"

enum areg_error edit_lock(struct edit *edit)
{
    struct machine *machine = edit->machine;
    const enum lease_action action = lease_action_of(machine);
    struct lease lease = {0};
    if (edit->has_value && !stored_lock_decode(edit->value, &lease))
        return edit_refuse(
            edit, AREG_EINVAL,
            "the register holds something other than a lock (or it is encrypted), and is unchanged; use another key");
    edit->left_ms = lease_running_ms(&lease, machine->time.wall_ms);
    if (action == LEASE_OBTAIN && lease_is_running(&lease, machine->time.wall_ms)) {
        edit->busy_token = lease.token;
        return edit_refuse(edit, AREG_EBUSY, "the lock is held, and its lease has not ended; try again later");
    }
    if (action == LEASE_OBTAIN)
        machine->token = edit_next_token(edit, lease.token);
    else if (!lease_is_held_by(&lease, machine->token))
        return edit_refuse(edit, AREG_ESTALE, "this token does not hold the lock: it was released, or acquired again");
    if (action == LEASE_END || action == LEASE_UNDO)
        lease.lease_ms = 0;
    else
        lease = lease_new(machine);
    struct bytes_writer writer;
    const enum areg_error error = edit_write(edit, LOCK_BYTES, &writer);
    if (!error)
        stored_lock_put(&writer, &lease);
    return error;
}

/* A read stores its token too. Otherwise the old holder could write between the new holder's read and write. */
enum areg_error edit_fenced(struct edit *edit)
{
    struct machine *machine = edit->machine;
    struct fenced fenced = {0};
    if (edit->has_value && !stored_fenced_decode(edit->value, &fenced))
        return edit_refuse(edit, AREG_EINVAL,
                           "the register holds something other than a fenced value (or it is encrypted), and is "
                           "unchanged; use another key");
    if (machine->token != 0 && machine->token < fenced.token)
        return edit_refuse(edit, AREG_ESTALE,
                           "a newer token has used the register, which is unchanged; the lease is lost");
    const bool is_read = machine->request.kind == AREG_CALL_FENCED_GET;
    const enum areg_error verdict = is_read && !fenced.has_value ? AREG_ENOTFOUND : AREG_OK;
    if (is_read)
        machine_show(machine, fenced.value);
    else
        fenced = (struct fenced){.has_value = true, .value = machine->data};
    if (machine->token <= fenced.token)
        return verdict;
    fenced.token = machine->token;
    struct bytes_writer writer;
    const enum areg_error error = edit_write(edit, FENCED_HEADER_BYTES + fenced.value.bytes, &writer);
    if (!error)
        stored_fenced_put(&writer, &fenced);
    return error ? error : verdict;
}
