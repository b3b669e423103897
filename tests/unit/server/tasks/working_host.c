#include "working_host.h"

#include "server/tasks/worker.h"

#include "server/dap/config.h"
#include "server/dap/transfer.h"
#include "tests/unit/client/engine/stand_in.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct tag tag = {7, 1};
struct store *store;
struct worker *worker;
uint32_t slot;
unsigned target;
bool records; /* the host's writer makes notes durable */
unsigned note_count;
struct note notes[NOTE_MAX];

struct store_txn *begin(enum store_mode mode)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(store, mode, &txn), AREG_OK);
    return txn;
}

void load(void)
{
    struct store_txn *txn = begin(STORE_READ);
    assert_int_equal(worker_load(worker, txn), AREG_OK);
    store_abort(txn);
}

void give(uint32_t parts, bool is_paused, uint64_t bytes_per_s)
{
    struct stored_transfer stored;
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(store_transfer_get(txn, slot, &stored), AREG_OK);
    stored.source = world.descriptors[0];
    stored.progress.parts_given |= parts;
    stored.progress.is_paused = is_paused;
    stored.progress.bytes_per_s = bytes_per_s;
    assert_int_equal(store_transfer_put(txn, slot, &stored), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    load();
}

unsigned finalized_count; /* notes of it */

static void record_final(const struct request *note)
{
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(config_final_put(txn, note->shard, note->descriptor), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    finalized_count++;
}

void record(const struct request *note)
{
    bool is_news;
    if (note->kind == MESSAGE_FINALIZE)
        record_final(note);
    if (note->kind != MESSAGE_TRANSFERRED)
        return;
    assert_true(config_id_equal(note->config, world.configs[target].id));
    const struct transferred *moved = &note->transferred;
    const struct seat seat = {.txn = begin(STORE_WRITE), .slot = slot};
    assert_int_equal(transfer_note(&seat, moved, &is_news), AREG_OK);
    assert_true(is_news);
    assert_int_equal(store_commit(seat.txn), AREG_OK);
    assert_true(note_count < NOTE_MAX);
    struct note *kept = &notes[note_count++];
    *kept = (struct note){
        .parts = moved->parts, .register_count = moved->register_count, .bytes = moved->bytes, .at_ns = world.now_ns};
    if (moved->after.bytes)
        memcpy(kept->after, moved->after.at, moved->after.bytes);
    load(); /* there is news */
}

void start_worker(void)
{
    const struct registration self = {.host = world.cluster.hosts[OWN_HOST].id,
                                      .incarnation = world.hosts[OWN_HOST].incarnation};
    worker = worker_create(&self);
    assert_non_null(worker);
    load();
}

void stop_worker(void)
{
    struct client_done done;
    client_cancel_all(world.client, world.now_ns);
    while (client_next_done(world.client, &done))
        drop_done(&done);
    worker_destroy(worker);
}

void open_worker(const char *code, const char *code_after)
{
    const struct store_options options = {.path = "", .sync = true};
    world_open(code, "012");
    target = world_describe(0, code_after, "345");
    world_install(target, "012");
    assert_int_equal(store_memory_open(&store, &options), AREG_OK);
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(store_config_put(txn, world.configs[target].id, world.descriptors[target], &slot), AREG_OK);
    assert_int_equal(config_final_put(txn, 0, world.descriptors[0]), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    note_count = finalized_count = 0;
    records = true;
    start_worker();
}

void close_worker(void)
{
    stop_worker();
    store_close(store);
    world_close();
}

bool turn(void)
{
    struct request note;
    struct client_done done;
    bool did = false;
    world_settle();
    while (client_next_done(world.client, &done)) {
        assert_ptr_equal(done.context, worker_context(worker));
        worker_done(worker, world.client, world.now_ns, &done);
        drop_done(&done);
        did = true;
    }
    worker_step(worker, world.client, world.now_ns);
    while (records && worker_next_note(worker, &note)) {
        record(&note);
        did = true;
    }
    return did || worker_wake_ns(worker) <= world.now_ns;
}

void run(uint64_t until_ns)
{
    for (;;) {
        unsigned turns = 0;
        while (turn())
            assert_true(++turns < 10000); /* it does not spin */
        /* What it has submitted is on its way. */
        world_settle();
        if (turn())
            continue;
        uint64_t wake_ns = client_wake_ns(world.client);
        if (worker_wake_ns(worker) < wake_ns)
            wake_ns = worker_wake_ns(worker);
        /* The lookout never ends. */
        if (wake_ns > until_ns || (until_ns == FOREVER && wake_ns > world.now_ns + LOOKOUT_NS / 2))
            break;
        assert_true(wake_ns > 0);
        world.now_ns = wake_ns > world.now_ns ? wake_ns : world.now_ns;
        world_tick();
    }
    if (until_ns != FOREVER && world.now_ns < until_ns)
        world.now_ns = until_ns;
}

void run_for(uint64_t ns)
{
    run(world.now_ns + ns);
}

const char *key_of(unsigned number, char text[16])
{
    snprintf(text, 16, "k%05u", number);
    return text;
}

void hold(unsigned count, size_t value_bytes)
{
    char text[16];
    for (unsigned i = 0; i < count; i++) {
        struct slice value = value_of(i, value_bytes);
        world_hold(0, "012", key_of(i, text), tag, value);
        slice_unref(&value);
    }
}

bool is_in(uint32_t parts, const char *key)
{
    return parts >> key_part(slice_borrow(key, strlen(key))) & 1;
}

void assert_moved(uint32_t parts, unsigned count, size_t value_bytes)
{
    char text[16];
    for (unsigned i = 0; i < count; i++) {
        if (!is_in(parts, key_of(i, text))) {
            assert_null(world_kept(target, 3, text));
            continue;
        }
        struct slice value = value_of(i, value_bytes);
        assert_true(world_holds(target, "345", text, tag, value));
        slice_unref(&value);
    }
}

unsigned moved_count(unsigned count)
{
    char text[16];
    unsigned moved = 0;
    for (unsigned i = 0; i < count; i++)
        moved += world_kept(target, 3, key_of(i, text)) != NULL;
    return moved;
}
