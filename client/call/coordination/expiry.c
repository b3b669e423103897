/*
 * Leases on keys that expire (docs/use/expiry.md, "Leases"). The hosts end such a lease by deleting its key, so this
 * file needs no clock. Two candidates may offer the same value, so only the tag identifies the holder. After a create
 * with an unknown outcome, the candidate does not know its tag: it waits for the key to expire, like all others.
 */
#include "client/call/inside.h"

#include <string.h>

bool expiry_has_lease(const struct machine *machine)
{
    return machine->kind->family->edit == edit_expiring;
}

static enum areg_error write_with_ttl(struct edit *edit, struct slice value)
{
    edit->machine->update.next_ttl_ms = lease_new(edit->machine).lease_ms;
    if (value.owner) {
        edit->next = slice_ref(value);
        return AREG_OK;
    }
    struct bytes_writer writer;
    const enum areg_error error = edit_write(edit, value.bytes, &writer);
    if (!error && value.bytes > 0)
        memcpy(writer.at, value.at, value.bytes);
    return error;
}

enum areg_error edit_expiring(struct edit *edit)
{
    struct machine *machine = edit->machine;
    const enum lease_action action = lease_action_of(machine);
    machine->update.next_ttl_ms = 0;
    edit->busy_token = action == LEASE_OBTAIN && edit->has_ttl ? edit->tag.z : 0;
    if (action == LEASE_OBTAIN && edit->has_value)
        return edit_refuse(edit, AREG_EBUSY,
                           edit->has_ttl ? "the lease is held; try again later"
                                         : "the key has a value without a TTL; delete it, or use another key");
    if (action == LEASE_OBTAIN)
        return write_with_ttl(edit, machine->data);
    if (!edit->has_value || !tag_equal(edit->tag, (struct tag){machine->base.z, machine->base.writer}))
        return edit_refuse(edit, AREG_ESTALE, "the key has expired, or was deleted or written again");
    /* An incremental export would miss a TTL that came without a new tag. */
    if (action == LEASE_RENEW && !edit->has_ttl)
        return edit_refuse(edit, AREG_EINVAL, "the key has no TTL to renew; put it with one");
    edit->deletes = action != LEASE_RENEW;
    return edit->deletes ? AREG_OK : write_with_ttl(edit, edit->value);
}
