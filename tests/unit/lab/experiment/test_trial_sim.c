/* Trials in the simulator: the conversion of its results to a measurement. */
#include "core/base/time_units.h"
#include "lab/experiment/trial.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static struct trial make_trial(const char *code)
{
    struct trial trial = {.backend = EXPERIMENT_SIM,
                          .seed = 3,
                          .delta = 8,
                          .reader_count = 2,
                          .writer_count = 2,
                          .depth = 1,
                          .key_count = 16,
                          .value_bytes = 30000,
                          .distribution = "zipf:0.9",
                          .delay_min_ns = 100 * US,
                          .delay_max_ns = 100 * US,
                          .duration_ns = 100 * MS,
                          .op_count_max = UINT64_MAX};
    assert_int_equal(code_parse(code, &trial.code), AREG_OK);
    trial.host_count = trial.code.n;
    return trial;
}

static void a_trial_comes_to_counts_latencies_costs_and_windows(void **)
{
    const struct trial trial = make_trial("rs:5,3");
    struct measurement result;
    char why[WHY_TEXT_BYTES];
    assert_int_equal(trial_run_sim(&trial, -1, &result, why), AREG_OK);
    uint64_t window_op_count = 0;
    for (unsigned i = 0; i < result.window_count; i++)
        window_op_count += result.windows[i].op_counts[LOAD_READ] + result.windows[i].op_counts[LOAD_WRITE];
    const struct load_tally *reads = &result.kinds[LOAD_READ];
    const struct load_tally *writes = &result.kinds[LOAD_WRITE];
    assert_int_equal(window_op_count, reads->latency_ns.count + writes->latency_ns.count);
    assert_int_equal(reads->errors[AREG_OK], reads->latency_ns.count);
    assert_int_equal(writes->latency_ns.max, 400 * US);
    assert_true(result.rounds[LOAD_WRITE] == 2 && result.rounds[LOAD_READ] >= 1 && result.rounds[LOAD_READ] < 2);
    assert_true(result.sent_values[LOAD_WRITE] == 5.0 / 3 && result.received_values[LOAD_READ] >= 1);
    assert_true(result.stored_values_rest == 5.0 / 3 && result.stored_values_max >= 5.0 / 3);
    assert_true(result.stored_values_mean > 5.0 / 3 && result.stored_values_mean < result.stored_values_max);
    assert_true(result.disk_values_rest > result.stored_values_rest);
    assert_true(result.packets_per_op > 10 && result.overhead_bytes_per_op > 500);
    assert_true(result.moved_values == 0 && result.configuration_max == 0);
    assert_true(result.seconds >= 0.1 && result.seconds < 0.101);
    measurement_fini(&result);
}

static void events_are_noted_and_the_history_is_written(void **)
{
    char path[] = "/tmp/areg-trial-XXXXXX";
    const int fd = mkstemp(path);
    assert_true(fd >= 0);
    struct trial trial = make_trial("rs:5,3");
    trial.host_count = 6;
    trial.history_path = path;
    trial.event_count = 2;
    trial.events[0] = (struct trial_event){.at_ns = 20 * MS, .kind = STUDY_KILL, .host = "s2"};
    trial.events[1] = (struct trial_event){.at_ns = 30 * MS, .kind = STUDY_RECONFIGURE, .words = "replace s2 s6"};
    struct measurement result;
    char why[WHY_TEXT_BYTES];
    assert_int_equal(trial_run_sim(&trial, -1, &result, why), AREG_OK);
    assert_int_equal(result.note_count, 2);
    assert_string_equal(result.notes[0].text, "kill s2");
    assert_string_equal(result.notes[1].text, "reconfigure replace s2 s6");
    assert_int_equal(result.notes[1].begin_ns, 30 * MS);
    assert_true(result.notes[1].end_ns > 30 * MS);
    assert_int_equal(result.configuration_max, 1);
    assert_true(result.moved_values > 0.9 && result.moved_values < 1.4);
    assert_true(lseek(fd, 0, SEEK_END) > 10000);
    measurement_fini(&result);
    close(fd);
    unlink(path);
}

static void what_can_not_be_is_refused_with_a_reason(void **)
{
    struct trial trial = make_trial("rs:5,3");
    struct measurement result;
    char why[WHY_TEXT_BYTES];
    trial.event_count = 1;
    trial.events[0] = (struct trial_event){.kind = STUDY_KILL, .host = "s9"};
    assert_int_equal(trial_run_sim(&trial, -1, &result, why), AREG_EINVAL);
    assert_string_equal(why, "there is no host s9");
    measurement_fini(&result);
    trial.events[0] = (struct trial_event){.kind = STUDY_RECONFIGURE, .words = "replase s1 s2"};
    assert_int_equal(trial_run_sim(&trial, -1, &result, why), AREG_EINVAL);
    assert_true(strlen(why) > 0);
    measurement_fini(&result);
}

static void whoever_waits_can_give_it_up(void **)
{
    int pipe_fds[2];
    assert_int_equal(pipe(pipe_fds), 0);
    assert_int_equal(write(pipe_fds[1], "x", 1), 1);
    const struct trial trial = make_trial("rs:5,3");
    struct measurement result;
    char why[WHY_TEXT_BYTES];
    assert_int_equal(trial_run_sim(&trial, pipe_fds[0], &result, why), AREG_ECANCELED);
    measurement_fini(&result);
    close(pipe_fds[0]);
    close(pipe_fds[1]);
}

static void run_well(const struct trial *trials, struct measurement *results)
{
    char why[WHY_TEXT_BYTES];
    const enum areg_error error = trial_run_sim(trials, -1, results, why);
    assert_string_equal(why, "");
    assert_int_equal(error, AREG_OK);
}

static uint64_t count_lines(int fd)
{
    char text[4096];
    uint64_t count = 0;
    for (ssize_t bytes; (bytes = read(fd, text, sizeof text)) > 0;)
        for (ssize_t i = 0; i < bytes; i++)
            count += text[i] == '\n';
    return count;
}

static void groups_have_their_own_loads_results_and_histories(void **)
{
    char paths[2][32] = {"/tmp/areg-trial-XXXXXX", "/tmp/areg-trial-XXXXXX"};
    const int fds[2] = {mkstemp(paths[0]), mkstemp(paths[1])};
    struct trial trials[2] = {make_trial("rs:5,3"), make_trial("rs:5,3")};
    struct measurement results[2];
    trials[0].reader_count = 0;
    trials[1].writer_count = 0;
    trials[1].key_count = 3;
    trials[1].value_bytes = 300;
    trials[1].rate_hz = 500;
    for (unsigned i = 0; i < 2; i++) {
        trials[i].group_count = 2;
        trials[i].history_path = paths[i];
    }
    run_well(trials, results);
    assert_int_equal(results[0].kinds[LOAD_READ].latency_ns.count, 0);
    assert_int_equal(results[0].kinds[LOAD_WRITE].errors[AREG_OK], 2 * 250);
    assert_int_equal(results[1].kinds[LOAD_READ].errors[AREG_OK], 50);
    assert_int_equal(results[1].kinds[LOAD_WRITE].latency_ns.count, 0);
    assert_true(results[0].sent_values[LOAD_WRITE] == 5.0 / 3 && results[1].received_values[LOAD_READ] == 1);
    assert_int_equal(count_lines(fds[0]), 16 + 2 * 250);
    assert_int_equal(count_lines(fds[1]), 3 + 50);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(results[i].stored_values_rest == 5.0 / 3);
        measurement_fini(&results[i]);
        close(fds[i]);
        unlink(paths[i]);
    }
}

/* One writer of fragments of 10,000 bytes: two rounds, and a commit of 1 ms and at most 0.36 ms more. */
static void operations_are_on_time_until_the_disk_falls_behind(void **)
{
    struct trial trial = make_trial("rs:5,3");
    struct measurement result;
    trial.reader_count = 0;
    trial.writer_count = 1;
    trial.syncs = true;
    trial.disk_bytes_per_s = 10000000;
    trial.due_ns = 3 * MS;
    trial.rate_hz = 200;
    run_well(&trial, &result);
    assert_int_equal(result.kinds[LOAD_WRITE].on_time_count, 20);
    measurement_fini(&result);
    trial.rate_hz = 2000;
    run_well(&trial, &result);
    assert_int_equal(result.kinds[LOAD_WRITE].latency_ns.count, 200);
    assert_in_range(result.kinds[LOAD_WRITE].on_time_count, 1, 3);
    measurement_fini(&result);
}

static void updates_in_a_decided_pool_survive_a_change_of_all_shards(void **)
{
    for (unsigned is_transactional = 0; is_transactional < 2; is_transactional++) {
        struct trial trial = make_trial("rs:5,3");
        struct measurement result;
        snprintf(trial.pool, sizeof trial.pool, "%s", is_transactional ? "transactional" : "decided");
        trial.shard_count = 4;
        trial.is_updating = true;
        trial.depth = 2;
        trial.event_count = 1;
        trial.events[0] = (struct trial_event){.at_ns = 30 * MS, .kind = STUDY_RECONFIGURE, .words = "recode repl:5"};
        run_well(&trial, &result);
        const struct load_tally *updates = &result.kinds[LOAD_UPDATE];
        assert_int_equal(result.kinds[LOAD_WRITE].latency_ns.count, 0);
        assert_true(updates->errors[AREG_OK] > 20 && updates->errors[AREG_ESTALE] > 0);
        assert_true(result.rounds[LOAD_UPDATE] >= 2 && result.received_values[LOAD_UPDATE] >= 1);
        assert_false(result.notes[0].has_failed);
        assert_true(result.stored_values_rest == 5);
        measurement_fini(&result);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trial_comes_to_counts_latencies_costs_and_windows),
        cmocka_unit_test(events_are_noted_and_the_history_is_written),
        cmocka_unit_test(what_can_not_be_is_refused_with_a_reason),
        cmocka_unit_test(whoever_waits_can_give_it_up),
        cmocka_unit_test(groups_have_their_own_loads_results_and_histories),
        cmocka_unit_test(operations_are_on_time_until_the_disk_falls_behind),
        cmocka_unit_test(updates_in_a_decided_pool_survive_a_change_of_all_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
