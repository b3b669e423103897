/*
 * A scan: a listing with a first key, a limit and values. listing.c offers the keys in their order. This file collects
 * a batch of them, reads their values at once, and shows those that still have one.
 */
#include "client/call/inside.h"

#include "core/base/minmax.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SCAN_BATCH_COUNT = 64,
    SCAN_BATCH_BYTES = 16 << 20,
    UNKNOWN_VALUE_BYTES = 1 << 20, /* A page shows no size for the value of a locked key. */
};

struct scan {
    bool wants_values;
    bool wants_sizes;    /* instead */
    uint64_t left_count; /* until the limit */
    size_t count;        /* of the batch */
    size_t batch_bytes;  /* of its values, as they were listed */
    size_t next;         /* the entry to read next */
    unsigned asked_count;
    struct areg_entry *asked[MACHINE_SLOT_COUNT];
    machine_then_fn *then; /* goes on with the listing; NULL: this is the last batch */
    struct areg_entry entries[SCAN_BATCH_COUNT];
    struct slice values[SCAN_BATCH_COUNT];
    char details[SCAN_BATCH_COUNT][sizeof((struct client_done *)NULL)->detail];
};

/* ---------------------------------------------------------------- collecting keys */

struct slice scan_key_before(struct slice start, uint8_t room[AREG_KEY_BYTES_MAX])
{
    if (start.bytes > AREG_KEY_BYTES_MAX)
        return slice_borrow(start.at, AREG_KEY_BYTES_MAX);
    if (start.bytes == 0 || start.at[start.bytes - 1] == 0)
        return slice_borrow(start.at, start.bytes - (start.bytes > 0));
    memset(room, 0xff, AREG_KEY_BYTES_MAX);
    memcpy(room, start.at, start.bytes);
    room[start.bytes - 1]--;
    return slice_borrow(room, AREG_KEY_BYTES_MAX);
}

bool scan_add(struct machine *machine, const struct listed_key *listed)
{
    struct scan *scan = machine->scan;
    if (listed->is_tombstone)
        return true;
    const size_t value_bytes = !scan->wants_values ? 0 : listed->has_size ? listed->value_bytes : UNKNOWN_VALUE_BYTES;
    if (scan->count == u64_min(scan->left_count, SCAN_BATCH_COUNT) ||
        (scan->count > 0 && scan->batch_bytes + value_bytes > SCAN_BATCH_BYTES))
        return false;
    scan->batch_bytes += value_bytes;
    scan->entries[scan->count++] = (struct areg_entry){.key = listed->key.at,
                                                       .key_bytes = listed->key.bytes,
                                                       .tag = {listed->tag.z, listed->tag.w},
                                                       .data = "",
                                                       .data_bytes = scan->wants_sizes ? listed->value_bytes : 0,
                                                       .detail = ""};
    return true;
}

/* ---------------------------------------------------------------- showing a batch */

static void drop_batch(struct scan *scan)
{
    while (scan->count > 0)
        slice_unref(&scan->values[--scan->count]);
    scan->batch_bytes = 0;
}

static void after_batch(struct machine *machine, const struct machine_outcome *outcome)
{
    drop_batch(machine->scan);
    machine->scan->then(machine, outcome);
}

static void show_batch(struct machine *machine)
{
    struct scan *scan = machine->scan;
    for (size_t i = 0; i < scan->count; i++)
        if (scan->entries[i].error != AREG_ENOTFOUND)
            scan->entries[machine->result.count++] = scan->entries[i];
    scan->left_count -= machine->result.count;
    if (!scan->then || scan->left_count == 0)
        machine_end(machine, AREG_OK, "");
    else if (machine->result.count > 0)
        machine_pause(machine, after_batch);
    else
        after_batch(machine, &(struct machine_outcome){.detail = ""});
}

/* ---------------------------------------------------------------- reading values */

static void read_values(struct machine *machine);

static bool concerns_one_key(enum areg_error error)
{
    return error == AREG_ENOTFOUND || error == AREG_ECORRUPT || error == AREG_EACCES || error == AREG_EVERSION;
}

static void after_value(struct machine *machine, const struct machine_outcome *outcome)
{
    struct scan *scan = machine->scan;
    const char *detail = outcome->detail[0] ? outcome->detail : error_sentence(outcome->error);
    if (outcome->error && !(outcome->done && concerns_one_key(outcome->error))) {
        machine_end(machine, outcome->error, detail);
        return;
    }
    struct areg_entry *entry = scan->asked[outcome->slot];
    const size_t index = (size_t)(entry - scan->entries);
    scan->asked[outcome->slot] = NULL;
    scan->asked_count--;
    entry->error = outcome->error;
    if (outcome->error) {
        snprintf(scan->details[index], sizeof scan->details[index], "%s", detail);
        entry->detail = scan->details[index];
    } else {
        entry->tag = (struct areg_tag){outcome->tag.z, outcome->tag.w};
    }
    if (!outcome->error && outcome->value.bytes > 0) {
        scan->values[index] = slice_ref(outcome->value);
        entry->data = outcome->value.at;
        entry->data_bytes = outcome->value.bytes;
    }
    machine_restart_timeout(machine);
    read_values(machine);
}

static void after_submit(struct machine *machine)
{
    struct scan *scan = machine->scan;
    scan->asked[machine->step.slot] = &scan->entries[scan->next++];
    scan->asked_count++;
    read_values(machine);
}

static void read_values(struct machine *machine)
{
    struct scan *scan = machine->scan;
    if (scan->next < scan->count && scan->asked_count < MACHINE_SLOT_COUNT) {
        const struct areg_entry *entry = &scan->entries[scan->next];
        for (machine->step.slot = 0; scan->asked[machine->step.slot];)
            machine->step.slot++;
        machine_submit(machine,
                       (struct client_op){.kind = CLIENT_GET, .key = slice_borrow(entry->key, entry->key_bytes)},
                       after_value);
        machine->submitted = after_submit;
    } else if (scan->asked_count > 0) {
        machine->step.kind = MACHINE_AWAIT;
    } else {
        show_batch(machine);
    }
}

void scan_deliver(struct machine *machine, machine_then_fn *then)
{
    struct scan *scan = machine->scan;
    scan->then = then;
    scan->next = scan->wants_values ? 0 : scan->count;
    read_values(machine);
}

/* ---------------------------------------------------------------- beginning and end */

void scan_begin(struct machine *machine)
{
    struct scan *scan = machine->scan = calloc(1, sizeof *scan);
    if (!scan) {
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    const uint32_t limit = machine->request.count_max;
    scan->wants_values = machine->request.kind == AREG_CALL_SCAN;
    scan->left_count = limit ? limit : UINT64_MAX;
    machine->result.entries = scan->entries;
    scan->wants_sizes = !scan->wants_values && (machine->request.flags & AREG_CALL_SIZES);
    /* Only such pages have the sizes of the values. */
    machine->options.listing.lists_deleted = scan->wants_values || scan->wants_sizes;
    machine->options.listing.key_count_max = limit < KEY_PAGE_COUNT_MAX ? limit : 0;
    key_merge_begin(machine);
}

void listing_fini(struct machine *machine)
{
    key_merge_fini(machine);
    if (machine->scan)
        drop_batch(machine->scan);
    free(machine->scan);
}

void listing_check_state(const struct machine *machine)
{
    const struct scan *scan = machine->scan;
    if (machine->step.kind == MACHINE_DONE)
        return;
    key_merge_check_state(machine);
    if (!scan)
        return;
    unsigned asked_count = 0;
    for (unsigned slot = 0; slot < MACHINE_SLOT_COUNT; slot++) {
        asked_count += scan->asked[slot] != NULL;
        CHECK(!scan->asked[slot] || runner_is_running(&machine->runner, slot));
    }
    CHECK(asked_count == scan->asked_count);
    /* A batch is shown with all its values, and the limit ends the scan. */
    CHECK(machine->step.kind != MACHINE_PAUSE || asked_count == 0);
    CHECK(scan->left_count > 0);
}
