#include "working_host.h"

#include "server/dap/config.h"
#include "server/dap/transfer.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct tag tag = {7, 1};
struct store *store;
struct tasks *tasks;
static struct host_id own_id;
static struct task_effect effects[2 * SETTLE_COUNT_MAX]; /* delivered, and not taken yet; no notes */
static unsigned effect_count;
static bool has_news;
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

struct map *own_map;

void load(void)
{
    struct store_txn *txn = begin(STORE_READ);
    struct task_input input = {0};
    const char *failed;
    const struct config_source source = {
        .txn = txn, .self = &own_id, .map = own_map ? map_ref(own_map) : map_of_genesis(&world.cluster)};
    assert_int_equal(config_snapshot_load(&input.configs, &source), AREG_OK);
    map_unref(source.map);
    assert_int_equal(tasks_load(tasks, TASK_LANE_MAIN, &input, txn, &failed), AREG_OK);
    config_snapshot_unref(input.configs);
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
    has_news = true;
}

void create_tasks(struct registration self)
{
    own_id = self.host;
    effect_count = 0;
    tasks = tasks_create(&(struct task_host){.self = self, .store = store});
    assert_non_null(tasks);
}

void step_tasks(void)
{
    tasks_step(tasks, &(struct task_turn){.now_ns = world.now_ns}, world.client);
}

uint64_t wake_ns_of_tasks(void)
{
    return tasks_wake_ns(tasks, &(struct task_turn){.now_ns = world.now_ns});
}

/* `*arg` is where one note is wanted, or NULL. */
static bool take(const struct task_effect *effect, void *arg)
{
    struct request **wanted = arg;
    if (effect->kind != TASK_EFFECT_NOTE) {
        assert_true(effect_count < sizeof effects / sizeof effects[0]);
        effects[effect_count++] = *effect;
        if (effect->kind == TASK_EFFECT_REPLY)
            slice_ref(effect->answer.reply.payload);
    } else if (*wanted) {
        **wanted = effect->note;
        *wanted = NULL;
    } else if (records) {
        record(&effect->note);
    } else {
        return false;
    }
    return true;
}

bool next_note(struct request *note)
{
    tasks_deliver(tasks, TASK_LANE_MAIN, take, &note);
    return note == NULL;
}

const struct task_effect *next_effect(enum task_effect_kind kind)
{
    static struct task_effect taken;
    for (unsigned i = 0; i < effect_count; i++) {
        if (effects[i].kind != kind)
            continue;
        taken = effects[i];
        memmove(&effects[i], &effects[i + 1], (--effect_count - i) * sizeof effects[0]);
        return &taken;
    }
    return NULL;
}

bool next_refusal(struct config_id *config)
{
    const struct task_effect *effect = next_effect(TASK_EFFECT_DATA_LOST);
    if (effect)
        *config = effect->lost.config;
    return effect != NULL;
}

bool next_reply(uint64_t *token, struct reply *reply)
{
    const struct task_effect *effect = next_effect(TASK_EFFECT_REPLY);
    if (effect) {
        *token = effect->answer.token;
        *reply = effect->answer.reply;
    }
    return effect != NULL;
}

void start_worker(void)
{
    const struct registration self = {.host = world.cluster.hosts[OWN_HOST].id,
                                      .incarnation = world.hosts[OWN_HOST].incarnation};
    create_tasks(self);
    load();
}

void stop_worker(void)
{
    struct client_done done;
    client_cancel_all(world.client, world.now_ns);
    while (client_next_done(world.client, &done))
        drop_done(&done);
    tasks_destroy(tasks);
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
    struct request *no_note = NULL;
    struct client_done done;
    bool did = false;
    world_settle();
    while (client_next_done(world.client, &done)) {
        assert_non_null(done.context);
        tasks_done(world.now_ns, &done);
        drop_done(&done);
        did = true;
    }
    step_tasks();
    tasks_deliver(tasks, TASK_LANE_MAIN, take, &no_note);
    if (has_news)
        load();
    has_news = false;
    return did || wake_ns_of_tasks() <= world.now_ns;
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
        if (wake_ns_of_tasks() < wake_ns)
            wake_ns = wake_ns_of_tasks();
        /* The poll never ends. */
        if (wake_ns > until_ns || (until_ns == FOREVER && wake_ns > world.now_ns + CONFIG_POLL_NS / 2))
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
            assert_null(world_newest(target, 3, text));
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
        moved += world_newest(target, 3, key_of(i, text)) != NULL;
    return moved;
}
