/*
 * The real consistent export: beside transactions in random runs (B7), and in the schedules that its rules are for.
 */
#include "calm.h"
#include "client/backup/reader.h"
#include "plant_find.h"
#include "sim/disaster/disaster.h"
#include "sim/subjects/backups.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- random runs */

static void exports_are_of_one_instant_under_all_faults(void **)
{
    struct sim_options options = {.seed = search_seed(), .has_instants = true, .op_count = 100, .client_count = 3};
    struct sim_report report;
    plant_assert_none_found(&options, 2);
    options.seed = 1;
    options.has_faults = true;
    sim_run(&options, &report);
    assert_string_equal(report.why, "");
    assert_true(report.backups.exports.ok > 1);
}

static void an_export_that_sees_no_hint_of_a_lock_is_found_out(void **)
{
    static const unsigned seeds_needed[PLANT_COUNT] = {[PLANT_EXPORT_IGNORES_LOCKS] = 25};
    const struct sim_options options = {.seed = search_seed(),
                                        .has_instants = true,
                                        .code = code_plain(3, 1),
                                        .op_count = 150,
                                        .client_count = 8,
                                        .has_faults = true,
                                        .faults = 1U << FAULT_DELAY};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

/* ---------------------------------------------------------------- schedules */

enum { A, B, C, D, E, F, HOST_COUNT };
enum { WRITER, OTHER_WRITER, ADMIN, EXPORTER };
enum { X, Y, KEY_COUNT };

/* Values are known by their sizes: X begins as 10, and Y as 20. Each schedule writes X, and after that Y. */
static struct story {
    struct calm calm;
    void (*on_read)(size_t value);
    void (*on_held)(void);
    uint32_t held[EXPORTER + 1][MESSAGE_WATCH + 1]; /* the hosts to which such requests are held */
    uint32_t op_index;
    uint64_t release_ns;
    bool (*append)(struct spool *spool, struct slice bytes);
} story;

static bool is_held(const struct transit *transit, void *arg)
{
    (void)arg;
    return transit->to_host && transit->client_index <= EXPORTER && transit->kind <= MESSAGE_WATCH &&
           story.held[transit->client_index][transit->kind] >> transit->host_index & 1;
}

static void put(uint32_t client_index, uint32_t key, size_t value)
{
    assert_int_equal(calm_do(&story.calm, client_index, value ? CLIENT_PUT : CLIENT_DEL, key, value)->error, AREG_OK);
}

static bool append_and_tell(struct spool *spool, struct slice bytes)
{
    story.on_read(bytes.bytes);
    return story.append(spool, bytes);
}

static void tell_of_held(void *arg)
{
    (void)arg;
    if (story.on_held && story.calm.sim->held_count > 0)
        story.on_held();
}

static unsigned read_values(struct memory_file file)
{
    struct sim_backup reading = sim_backup_of(NULL);
    struct memory_source source = memory_source_of(slice_borrow(file.at, file.bytes));
    static struct reader reader;
    size_t values[KEY_COUNT] = {0};
    memset(&reader, 0, sizeof reader);
    for (reader_open(&reader, &reading.backup, READER_EARLIER, &source.source); reader.has_more;
         reader_advance(&reader))
        if (reader.record.kind == EXPORT_PUT)
            values[host_key_index(story.calm.sim, reader.record.key)] = reader.record.value.bytes;
    reader_close(&reader);
    return (unsigned)(100 * values[X] + values[Y]);
}

/* Returns the exported values, as the digits XXYY. */
static unsigned export_with(void (*on_read)(size_t value), enum plant plant)
{
    story = (struct story){.on_read = on_read};
    calm_init(&story.calm, &(struct calm_options){.code = "repl:3",
                                                  .pool = SIM_POOL_DECIDED,
                                                  .is_transactional = true,
                                                  .host_count = HOST_COUNT,
                                                  .client_count = 2,
                                                  .reconfigurer_count = 2,
                                                  .key_count = KEY_COUNT});
    story.calm.sim->holds = is_held;
    put(WRITER, X, 10);
    put(WRITER, Y, 20);
    calm_idle(&story.calm, SECOND);

    struct backup_process process;
    backup_process_open(&process, story.calm.sim, EXPORTER, 0);
    process.port.on_step = tell_of_held;
    struct sim_backup command = sim_backup_of(&process);
    struct memory_sink output = memory_sink_create();
    struct memory_spool spool = memory_spool_create();
    story.append = spool.spool.append;
    spool.spool.append = append_and_tell;
    plant_set(plant);
    backup_export(&command.backup, &(struct export_request){.sink = &output.sink, .spool = &spool.spool});
    plant_set(PLANT_NONE);
    assert_int_equal(command.backup.error, AREG_OK);
    backup_fini(&command.backup);
    backup_process_close(&process);

    const unsigned values = read_values(output.file);
    free(output.file.at);
    free(spool.output.file.at);
    calm_release(&story.calm);
    calm_fini(&story.calm);
    return values;
}

static void delete_and_compact(size_t value)
{
    if (value != 20)
        return;
    put(WRITER, X, 0);
    put(WRITER, Y, 21);
    calm_idle(&story.calm, SECOND);
    calm_begin_change(&story.calm, ADMIN, code_plain(3, 1), (uint32_t[]){A, B, C});
    calm_idle(&story.calm, 3 * SECOND);
}

static void a_key_is_absent_if_a_compaction_has_dropped_its_tombstone_since_it_was_read(void **)
{
    assert_int_equal(export_with(delete_and_compact, PLANT_NONE), 21);
    assert_int_equal(export_with(delete_and_compact, PLANT_EXPORT_MISSES_COMPACTION), 1021);
}

static void write_both_and_release(void)
{
    story.on_held = NULL;
    story.held[EXPORTER][MESSAGE_GET_DATA] = 0;
    put(WRITER, X, 11);
    put(WRITER, Y, 23);
    calm_release(&story.calm);
}

/* The first check fails, so the second one is in a pause. Its read of Y takes longer than that. */
static void outlast_the_pause(size_t value)
{
    if (value == 20 || value == 21)
        put(WRITER, Y, value + 1);
    if (value == 21) {
        story.held[EXPORTER][MESSAGE_GET_DATA] = 1 << A | 1 << B | 1 << C;
        story.on_held = write_both_and_release;
    }
}

static void what_was_read_in_a_pause_is_checked_too(void **)
{
    assert_int_equal(export_with(outlast_the_pause, PLANT_NONE), 1123);
    assert_int_equal(export_with(outlast_the_pause, PLANT_EXPORT_TRUSTS_PAUSE), 1023);
}

/* Hints come from A and C, and values from B and C. The write of X reaches A before one check, and B after it. */
static void complete_without_a_hint(size_t value)
{
    if (value == 20) {
        story.held[EXPORTER][MESSAGE_WATCH] = 1 << B;
        story.held[EXPORTER][MESSAGE_GET_DATA] = 1 << A;
        story.held[WRITER][MESSAGE_PUT_DATA] = 1 << B;
        disaster_cut_link(story.calm.sim, WRITER, C, 1);
        story.op_index = calm_begin(&story.calm, WRITER, CLIENT_PUT, X, 11);
        calm_idle(&story.calm, 200 * MS);
        put(OTHER_WRITER, Y, 21);
    } else if (value == 21) {
        story.held[WRITER][MESSAGE_PUT_DATA] = 0;
        calm_release(&story.calm);
        assert_int_equal(calm_await(&story.calm, story.op_index)->error, AREG_OK);
        put(OTHER_WRITER, Y, 22);
    }
}

static void a_key_is_read_again_until_a_read_reaches_its_hint(void **)
{
    assert_int_equal(export_with(complete_without_a_hint, PLANT_NONE), 1122);
    assert_int_equal(export_with(complete_without_a_hint, PLANT_EXPORT_FORGETS_HINT), 1022);
}

static void release_after_a_second(void)
{
    if (story.calm.sim->now_ns < story.release_ns)
        return;
    story.on_held = NULL;
    story.held[EXPORTER][MESSAGE_WATCH] = story.held[ADMIN][MESSAGE_TRANSFER] = 0;
    calm_release(&story.calm);
}

/* The old members have a hint only of Y. The change stays pending, and its members are slow to report. */
static void write_during_a_change(size_t value)
{
    if (value != 20)
        return;
    put(WRITER, Y, 21);
    story.held[ADMIN][MESSAGE_TRANSFER] = (1 << HOST_COUNT) - 1;
    story.held[EXPORTER][MESSAGE_WATCH] = 1 << D | 1 << E | 1 << F;
    calm_begin_change(&story.calm, ADMIN, code_plain(3, 1), (uint32_t[]){D, E, F});
    calm_idle(&story.calm, 200 * MS);
    put(WRITER, X, 11);
    put(WRITER, Y, 22);
    story.release_ns = story.calm.sim->now_ns + SECOND;
    story.on_held = release_after_a_second;
}

static void during_a_change_the_hints_of_the_new_members_are_awaited(void **)
{
    assert_int_equal(export_with(write_during_a_change, PLANT_NONE), 1122);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exports_are_of_one_instant_under_all_faults),
        cmocka_unit_test(an_export_that_sees_no_hint_of_a_lock_is_found_out),
        cmocka_unit_test(a_key_is_absent_if_a_compaction_has_dropped_its_tombstone_since_it_was_read),
        cmocka_unit_test(what_was_read_in_a_pause_is_checked_too),
        cmocka_unit_test(a_key_is_read_again_until_a_read_reaches_its_hint),
        cmocka_unit_test(during_a_change_the_hints_of_the_new_members_are_awaited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
