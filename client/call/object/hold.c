#include "client/call/object/hold.h"

#include <inttypes.h>
#include <stdio.h>

struct client_op hold_op(enum client_op_kind kind, uint32_t shard, char key[HOLD_KEY_BYTES])
{
    snprintf(key, HOLD_KEY_BYTES, "hold/%" PRIu32, shard_pool_number(shard));
    return (struct client_op){
        .kind = kind, .key = slice_borrow(key, strlen(key)), .is_in_shard = true, .shard = MAP_SHARD};
}

static void submit(struct machine *machine, enum client_op_kind kind, machine_then_fn *then)
{
    object_submit(machine, hold_op(kind, machine->options.listing.shard_first, (char *)machine->object->key.at), then);
}

static void after_write(struct machine *machine, const struct machine_outcome *outcome)
{
    const enum areg_error error = object_error(machine, outcome);
    if (error == AREG_EACCES)
        object_fail(machine, error, "collection is on hold after a rescue or a restore; collect with an admin's key");
    if (error)
        object_end(machine, error == AREG_EMAYBE ? AREG_EUNAVAIL : error);
    else
        object_collect_begin(machine);
}

static void after_stat(struct machine *machine, const struct machine_outcome *outcome)
{
    machine->object->is_under_hold = outcome->error != AREG_ENOTFOUND && machine->key.bytes > 0;
    if (outcome->error == AREG_ENOTFOUND)
        object_collect_begin(machine);
    else if (!outcome->error || outcome->error == AREG_ECORRUPT)
        submit(machine, machine->key.bytes == 0 ? CLIENT_DEL : CLIENT_PUT, after_write); /* Both need an admin. */
    else
        object_end(machine, object_error(machine, outcome));
}

static bool is_client(const struct machine *machine)
{
    return !machine->object->settings.only_sweeps && tag_is_zero(machine->object->settings.due_version);
}

static void after_check(struct machine *machine, const struct machine_outcome *outcome)
{
    enum areg_error error = AREG_OK;
    if (!outcome->error || outcome->error == AREG_ECORRUPT)
        error = object_fail(machine, AREG_EBUSY,
                            "a rescue has put the collection on hold; repeat it when the recovery is complete");
    else if (outcome->error != AREG_ENOTFOUND)
        error = object_error(machine, outcome);
    machine->object->then(machine, error);
}

void hold_check(struct machine *machine, object_then_fn *then)
{
    machine->object->then = then;
    if (is_client(machine) && !machine->object->is_under_hold)
        submit(machine, CLIENT_STAT, after_check);
    else
        then(machine, AREG_OK);
}

void hold_begin_collecting(struct machine *machine)
{
    if (is_client(machine))
        submit(machine, CLIENT_STAT, after_stat);
    else
        object_collect_begin(machine);
}
