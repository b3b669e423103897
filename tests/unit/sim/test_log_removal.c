/*
 * The real removal of a log (client/log/removal.h) under faults, beside keys that resemble those of the log.
 */
#include "client/log/removal.h"
#include "sim/inside.h"
#include "sim/subjects/backups.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define KEY(text) ((struct slice){.at = (const uint8_t *)(text), .bytes = sizeof(text) - 1})
#define LOG KEY("log")
#define PLAIN_KEY KEY("lo")

enum {
    SEED_COUNT = 24,
    RECORD_COUNT = 12,
    /* The simulator stores the second size in a register of its own. */
    SMALL_RECORD_BYTES = 70,
    LARGE_RECORD_BYTES = 90,
    TRY_COUNT_MAX = 3,
    KILL_CALL_COUNT_MAX = 16,
    CALM_TIMEOUT_MS = 120 * 1000,
    KEY_COUNT_MAX = 64,
};

struct known_key {
    struct key_copy key;
    bool is_of_log;
};

struct world {
    struct log_remover remover; /* first */
    struct sim_report report;
    struct site site; /* its application's process runs all calls */
    uint32_t timeout_ms;
    uint64_t calls_left; /* until that process is killed */
    unsigned key_count;
    struct known_key keys[KEY_COUNT_MAX];
};

/* ---------------------------------------------------------------- calls */

static struct machine *begin(struct world *world, struct slice key, struct areg_call_request request)
{
    const struct pool *pool = &world->site.pools[world->site.pool_count > 1].pool; /* With a map, the one by name. */
    const struct list_options shards = {.shard_first = pool->shard_first, .shard_count = pool->shard_count};
    const struct sim_port *port = &world->site.application.port;
    if (--world->calls_left == 0 && !port->is_dead)
        process_crash(port->sim, port->client_index);
    request.key = key.at;
    request.key_bytes = key.bytes;
    request.timeout_ms = world->timeout_ms;
    return backup_process_begin(&world->site.application, &request, &shards);
}

static enum areg_error await(struct world *world, const struct machine *call)
{
    struct port *port = &world->site.application.port.port;
    while (call->result.state == AREG_CALL_RUNNING && port_wait(port, port_now_ns(port) + 20 * MS))
        backup_process_advance(&world->site.application);
    return call->result.state == AREG_CALL_RUNNING ? AREG_ECANCELED : call->result.error;
}

static enum areg_error run(struct world *world, struct slice key, struct areg_call_request request)
{
    struct machine *call = begin(world, key, request);
    const enum areg_error error = await(world, call);
    backup_process_free(&world->site.application, call);
    return error;
}

/* Returns whether the listing and all visits have succeeded. */
static bool list(struct world *world, struct slice prefix, bool (*visit)(struct log_remover *, struct slice))
{
    struct machine *call = begin(world, prefix, (struct areg_call_request){.kind = AREG_CALL_LIST});
    bool is_complete = true;
    enum areg_error error;
    while ((error = await(world, call)) == AREG_OK) {
        for (size_t i = 0; i < call->result.count; i++)
            is_complete &= visit(&world->remover, machine_listed_keys(call)[i].key);
        if (call->result.state == AREG_CALL_ENDED)
            break;
        backup_process_resume(&world->site.application, call);
    }
    backup_process_free(&world->site.application, call);
    return is_complete && !error;
}

static enum areg_error read_tail(struct log_remover *remover, struct slice name)
{
    return run((struct world *)remover, name, (struct areg_call_request){.kind = AREG_CALL_LOG_TAIL});
}

static bool delete_key(struct log_remover *remover, struct slice key)
{
    return run((struct world *)remover, key, (struct areg_call_request){.kind = AREG_CALL_DEL}) == AREG_OK;
}

static bool delete_prefix(struct log_remover *remover, struct slice prefix)
{
    return list((struct world *)remover, prefix, delete_key);
}

/* ---------------------------------------------------------------- the data */

static void append_records(struct world *world, struct slice name)
{
    static const uint8_t data[LARGE_RECORD_BYTES];
    for (unsigned i = 0; i < RECORD_COUNT; i++) {
        const struct areg_record record = {.data = data, .data_bytes = i % 3 ? SMALL_RECORD_BYTES : sizeof data};
        const struct areg_call_request append = {.kind = AREG_CALL_LOG_APPEND, .records = &record, .record_count = 1};
        assert_int_equal(run(world, name, append), AREG_OK);
    }
}

static bool note_key(struct log_remover *remover, struct slice key)
{
    struct world *world = (struct world *)remover;
    for (unsigned i = 0; i < world->key_count; i++)
        if (slice_equal(key, key_copy_slice(&world->keys[i].key)))
            return true;
    assert_true(world->key_count < KEY_COUNT_MAX);
    key_copy_set(&world->keys[world->key_count++].key, key);
    return true;
}

/* The log is written first, so its keys are known without their form. */
static void write_keys(struct world *world)
{
    const struct slice others[] = {PLAIN_KEY, KEY("log\0"), KEY("log\0parts"), KEY("log\0records"), KEY("log/part.1")};
    const struct areg_call_request put = {.kind = AREG_CALL_PUT, .data = "value", .data_bytes = strlen("value")};
    append_records(world, LOG);
    assert_true(list(world, PLAIN_KEY, note_key));
    for (unsigned i = 0; i < world->key_count; i++)
        world->keys[i].is_of_log = true;
    assert_true(world->key_count > 1 + RECORD_COUNT / 3); /* It has sealed parts, too. */
    append_records(world, KEY("log2"));
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_int_equal(run(world, others[i], put), AREG_OK);
    assert_true(list(world, PLAIN_KEY, note_key));
}

static bool has_value(struct world *world, struct slice key)
{
    const enum areg_error error = run(world, key, (struct areg_call_request){.kind = AREG_CALL_GET});
    assert_true(error == AREG_OK || error == AREG_ENOTFOUND);
    return error == AREG_OK;
}

static void check_keys(struct world *world, enum log_removal removal)
{
    const bool has_head = has_value(world, LOG);
    for (const struct known_key *known = world->keys; known < world->keys + world->key_count; known++) {
        const bool is_there = has_value(world, key_copy_slice(&known->key));
        if (!known->is_of_log || removal == LOG_UNTOUCHED)
            assert_true(is_there);
        else if (removal == LOG_REMOVED || !has_head)
            assert_false(is_there);
    }
}

/* ---------------------------------------------------------------- a run */

static void allow_all_time(struct world *world)
{
    world->timeout_ms = CALM_TIMEOUT_MS;
    world->calls_left = UINT64_MAX;
}

/* No faults strike until site_end_rest(). */
static struct world *world_create(uint64_t seed)
{
    const bool has_map = seed % 4 == 0;
    const struct sim_options options = {.seed = seed,
                                        .has_backups = true,
                                        .pool = SIM_POOL_DECIDED,
                                        .is_transactional = true,
                                        .map = has_map ? SIM_MAP_ON : SIM_MAP_OFF,
                                        .pool_count = 1,
                                        .shard_count = 1 + seed % 3,
                                        .code = seed % 2 ? code_plain(5, 3) : code_plain(3, 1),
                                        .reconfigurer_count = 2,
                                        .editor_count = has_map,
                                        .client_count = 1,
                                        .key_count = 1,
                                        .op_count = KEY_COUNT_MAX,
                                        .value_bytes_max = SITE_VALUE_BYTES_MAX,
                                        .has_faults = true,
                                        .faults = 1u << FAULT_DELAY | 1u << FAULT_LOSS | 1u << FAULT_PARTITION |
                                                  1u << FAULT_CRASH | 1u << FAULT_RECONFIG};
    struct world *world = calls_allocate(sizeof *world);
    world->remover = (struct log_remover){read_tail, delete_prefix, delete_key};
    site_init(&world->site, sim_create(&options, &world->report), NULL);
    site_rest(&world->site);
    allow_all_time(world);
    write_keys(world);
    return world;
}

static void world_destroy(struct world *world)
{
    struct sim *sim = world->site.sim;
    if (sim->is_broken)
        fail_msg("%s: %s", world->report.broken, world->report.why);
    site_fini(&world->site);
    sim_destroy(sim);
    free(world);
}

/* Each try is a new process, which may have a short timeout, or be killed. Returns what they have said together. */
static enum log_removal remove_under_faults(struct world *world)
{
    struct sim *sim = world->site.sim;
    enum log_removal said = LOG_UNTOUCHED;
    site_end_rest(&world->site);
    for (uint64_t left = draw_between(sim, 1, TRY_COUNT_MAX); left > 0 && said != LOG_REMOVED; left--) {
        site_stop(&world->site);
        site_start(&world->site);
        world->timeout_ms = calls_draw_ms(sim);
        world->calls_left = random_below(&sim->random, 3) ? UINT64_MAX : draw_between(sim, 1, KILL_CALL_COUNT_MAX);
        const enum log_removal removal = log_remove(&world->remover, LOG);
        said = removal == LOG_UNTOUCHED ? said : removal;
    }
    site_heal(&world->site);
    allow_all_time(world);
    return said;
}

/* The seeds are fixed, so that each outcome is sure to occur. */
static void a_removal_deletes_the_whole_log_and_no_other_key_or_says_that_it_did_not(void **)
{
    unsigned counts[LOG_PARTLY_REMOVED + 1] = {0};
    for (uint64_t seed = 1; seed <= SEED_COUNT; seed++) {
        struct world *world = world_create(seed);
        const enum log_removal removal = remove_under_faults(world);
        print_message("seed %u: outcome %d\n", (unsigned)seed, removal);
        counts[removal]++;
        check_keys(world, removal);
        assert_int_equal(log_remove(&world->remover, LOG), LOG_REMOVED);
        check_keys(world, LOG_REMOVED);
        world_destroy(world);
    }
    assert_true(counts[LOG_REMOVED] > 0 && counts[LOG_PARTLY_REMOVED] > 0);
}

static void a_key_that_is_no_log_stays(void **)
{
    struct world *world = world_create(1);
    assert_int_equal(log_remove(&world->remover, PLAIN_KEY), LOG_UNTOUCHED);
    check_keys(world, LOG_UNTOUCHED);
    world_destroy(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_removal_deletes_the_whole_log_and_no_other_key_or_says_that_it_did_not),
        cmocka_unit_test(a_key_that_is_no_log_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
