/* The local cache of plans and configurations, including damaged files. */
#include "reconfig/cli/plan_cache.h"

#include "tests/unit/flushes.h"
#include "tests/unit/reconfig/run/cluster.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- what the cases share */

struct scratch {
    char dir[64];
    char plans[96];
};

static int make_scratch(void **state)
{
    struct scratch *scratch = calloc(1, sizeof *scratch);
    snprintf(scratch->dir, sizeof scratch->dir, "/tmp/areg-kept-XXXXXX");
    if (!mkdtemp(scratch->dir))
        return -1;
    snprintf(scratch->plans, sizeof scratch->plans, "%s/plans/deep", scratch->dir);
    *state = scratch;
    return 0;
}

static int remove_scratch(void **state)
{
    struct scratch *scratch = *state;
    char command[128];
    snprintf(command, sizeof command, "rm -rf %s", scratch->dir);
    const int failed = system(command);
    free(scratch);
    return failed;
}

static struct cached_plan example(struct cached_base *bases)
{
    struct cached_plan plan = {
        .id = "p-0123456789", .pool = "a", .is_forced = true, .word_count = 3, .base_count = 2, .bases = bases};
    plan.words[0] = "replace";
    plan.words[1] = "s2";
    plan.words[2] = "s6@tcp://10.0.0.6:7600";
    bases[0] = (struct cached_base){.shard = 0, .index = 7, .id = {{1, 2, 0xFF}}};
    bases[1] = (struct cached_base){.shard = 1023, .index = UINT32_MAX, .id = {{0xAB}}};
    memset(plan.cluster.bytes, 0xC5, sizeof plan.cluster.bytes);
    return plan;
}

static void assert_same_plan(const struct cached_plan *a, const struct cached_plan *b)
{
    assert_memory_equal(a->cluster.bytes, b->cluster.bytes, sizeof a->cluster.bytes);
    assert_string_equal(a->pool, b->pool);
    assert_int_equal(a->is_forced, b->is_forced);
    assert_int_equal(a->word_count, b->word_count);
    for (unsigned i = 0; i < a->word_count; i++)
        assert_string_equal(a->words[i], b->words[i]);
    assert_int_equal(a->base_count, b->base_count);
    for (unsigned i = 0; i < a->base_count; i++) {
        assert_int_equal(a->bases[i].shard, b->bases[i].shard);
        assert_int_equal(a->bases[i].index, b->bases[i].index);
        assert_true(config_id_equal(a->bases[i].id, b->bases[i].id));
    }
}

/* ---------------------------------------------------------------- plans */

static void a_plan_is_read_as_it_was_written(void **state)
{
    const struct scratch *scratch = *state;
    const struct admin admin = {.plans = scratch->plans};
    struct cached_base bases[2];
    const struct cached_plan plan = example(bases);
    struct cached_plan read_plan;
    char why[CONSOLE_WHY_BYTES];
    assert_int_equal(cached_plan_write(&admin, &plan, why), AREG_OK);
    assert_int_equal(cached_plan_read(&admin, "p-0123456789", &read_plan, why), AREG_OK);
    assert_same_plan(&plan, &read_plan);
    assert_string_equal(read_plan.id, plan.id);
    cached_plan_fini(&read_plan);
    assert_int_equal(cached_plan_read(&admin, "p-9999999999", &read_plan, why), AREG_ENOTFOUND);
    const struct admin nowhere = {.plans = "/proc/none"};
    assert_int_equal(cached_plan_write(&nowhere, &plan, why), AREG_EIO);
}

static void the_largest_plan_fits_its_file(void **)
{
    struct cached_plan plan = {.base_count = SHARD_COUNT_MAX, .word_count = CHANGE_WORD_COUNT_MAX};
    char word[HOST_ID_BYTES_MAX + 1 + ADDRESS_BYTES_MAX + 1];
    memset(word, 'x', sizeof word - 1);
    word[sizeof word - 1] = 0;
    for (unsigned i = 0; i < CHANGE_WORD_COUNT_MAX; i++)
        plan.words[i] = word;
    plan.bases = calloc(SHARD_COUNT_MAX, sizeof *plan.bases);
    for (unsigned i = 0; i < SHARD_COUNT_MAX; i++)
        plan.bases[i] = (struct cached_base){.shard = SHARD_COUNT_MAX - 1, .index = UINT32_MAX};
    char *text = malloc(CACHED_PLAN_BYTES_MAX);
    assert_int_equal(cached_plan_print(&plan, text, CACHED_PLAN_BYTES_MAX), AREG_OK);
    struct cached_plan read_plan;
    assert_int_equal(cached_plan_parse(text, &read_plan), AREG_OK);
    assert_same_plan(&plan, &read_plan);
    cached_plan_fini(&read_plan);
    assert_int_equal(cached_plan_print(&plan, text, 1000), AREG_ETOOBIG);
    free(text);
    free(plan.bases);
}

static void a_plan_that_was_cut_off_is_none(void **)
{
    struct cached_base bases[2];
    const struct cached_plan plan = example(bases);
    char text[1024];
    assert_int_equal(cached_plan_print(&plan, text, sizeof text), AREG_OK);
    for (size_t bytes = 0; bytes + 1 < strlen(text); bytes++) {
        char cut[1024];
        struct cached_plan read_plan;
        snprintf(cut, sizeof cut, "%.*s", (int)bytes, text);
        assert_int_equal(cached_plan_parse(cut, &read_plan), AREG_EINVAL);
    }
}

static void a_damaged_plan_is_refused_or_another_plan_but_never_trouble(void **)
{
    struct random_source random = test_random();
    struct cached_base bases[2];
    const struct cached_plan plan = example(bases);
    char text[1024];
    assert_int_equal(cached_plan_print(&plan, text, sizeof text), AREG_OK);
    const size_t bytes = strlen(text);
    for (unsigned round = 0; round < 20000; round++) {
        char damaged[1024];
        memcpy(damaged, text, bytes + 1);
        for (uint64_t damages = 1 + random_below(&random, 4); damages-- > 0;)
            damaged[random_below(&random, bytes)] = (char)(1 + random_below(&random, 255));
        struct cached_plan read_plan;
        const enum areg_error error = cached_plan_parse(damaged, &read_plan);
        assert_true(error == AREG_OK || error == AREG_EINVAL);
        if (error)
            continue;
        assert_true(read_plan.word_count > 0 && read_plan.base_count > 0);
        cached_plan_fini(&read_plan);
    }
}

/* ---------------------------------------------------------------- configurations */

static bool count_config(const struct config *config, void *arg)
{
    (void)config;
    unsigned *count = arg;
    (*count)++;
    return true;
}

static unsigned count_kept(const struct admin *admin)
{
    unsigned count = 0;
    plan_cache_each_config(admin, count_config, &count);
    return count;
}

static void go_on(struct shard *shard)
{
    shard->current.parent = shard->current.id;
    shard->current.index++;
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    config_encode(&shard->current, encoded, sizeof encoded);
}

static void configurations_are_kept_once(void **state)
{
    const struct scratch *scratch = *state;
    struct fixture *fixture = fixture_create();
    fixture->admin.plans = scratch->plans;
    struct shard *shard = &fixture->shards.at[1];
    plan_cache_add_configs(&fixture->admin, &fixture->shards);
    assert_int_equal(count_kept(&fixture->admin), 0); /* configurations from genesis are not cached */
    for (unsigned i = 1; i < 4; i++) {
        go_on(shard);
        plan_cache_add_configs(&fixture->admin, &fixture->shards);
        plan_cache_add_configs(&fixture->admin, &fixture->shards);
        assert_int_equal(count_kept(&fixture->admin), i);
    }
    fixture_destroy(fixture);
}

static void lines_that_are_no_configurations_are_passed_over(void **state)
{
    const struct scratch *scratch = *state;
    struct fixture *fixture = fixture_create();
    fixture->admin.plans = scratch->plans;
    char digest[CONFIG_ID_TEXT_BYTES];
    char path[256];
    go_on(&fixture->shards.at[0]);
    plan_cache_add_configs(&fixture->admin, &fixture->shards);
    snprintf(path, sizeof path, "%s/%s.configs", scratch->plans, config_id_print(fixture->cluster.digest, digest));
    FILE *file = fopen(path, "ae");
    assert_non_null(file);
    fputs("01\nzz\n\n01ff0", file);
    for (unsigned i = 0; i < 4 * CONFIG_ENCODED_BYTES_MAX; i++)
        fputc('0', file);
    fputc('\n', file);
    fclose(file);
    go_on(&fixture->shards.at[0]);
    plan_cache_add_configs(&fixture->admin, &fixture->shards);
    assert_int_equal(count_kept(&fixture->admin), 2);
    fixture_destroy(fixture);
}

static void a_saved_plan_is_flushed(void **)
{
    char folder[] = "/tmp/areg-kept.XXXXXX";
    char path[64];
    char why[CONSOLE_WHY_BYTES];
    struct cached_base bases[2];
    const struct cached_plan plan = example(bases);
    const struct admin admin = {.plans = mkdtemp(folder)};
    snprintf(path, sizeof path, "%s/p-0123456789", folder);
    flush_count = 0;
    assert_int_equal(cached_plan_write(&admin, &plan, why), AREG_OK);
    assert_true(was_flushed(path));
    assert_int_equal(remove(path), 0);
    assert_int_equal(remove(folder), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_plan_is_read_as_it_was_written, make_scratch, remove_scratch),
        cmocka_unit_test(the_largest_plan_fits_its_file),
        cmocka_unit_test(a_plan_that_was_cut_off_is_none),
        cmocka_unit_test(a_damaged_plan_is_refused_or_another_plan_but_never_trouble),
        cmocka_unit_test_setup_teardown(configurations_are_kept_once, make_scratch, remove_scratch),
        cmocka_unit_test_setup_teardown(lines_that_are_no_configurations_are_passed_over, make_scratch, remove_scratch),
        cmocka_unit_test_setup_teardown(a_saved_plan_is_flushed, make_scratch, remove_scratch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
