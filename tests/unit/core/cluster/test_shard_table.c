/* The table by shard number, against a plain array. */
#include "core/cluster/shard_table.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SHARD_COUNT = 5, STEP_COUNT = 7, GAP = 4096 };

/* Each step adds a shard that is absent, or removes one that is present. */
static void run_steps(unsigned steps)
{
    struct shard_table table = {.slot_bytes = sizeof(unsigned)};
    unsigned *slots[SHARD_COUNT] = {0};
    for (unsigned step = 0; step < STEP_COUNT; step++, steps /= SHARD_COUNT) {
        const unsigned i = steps % SHARD_COUNT;
        if (slots[i])
            shard_table_remove(&table, i * GAP);
        slots[i] = slots[i] ? NULL : shard_table_take(&table, i * GAP);
        assert_true(!slots[i] || (*slots[i])++ == 0);
    }
    for (unsigned i = 0, position = 0; i < SHARD_COUNT; i++) {
        assert_ptr_equal(shard_table_find(&table, i * GAP), slots[i]);
        assert_true(!slots[i] || table.entries[position++].slot == shard_table_take(&table, i * GAP));
    }
    shard_table_fini(&table);
}

static void slots_stay_in_place_and_in_order_through_all_short_histories(void **)
{
    unsigned history_count = 1;
    for (unsigned step = 0; step < STEP_COUNT; step++)
        history_count *= SHARD_COUNT;
    for (unsigned steps = 0; steps < history_count; steps++)
        run_steps(steps);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(slots_stay_in_place_and_in_order_through_all_short_histories)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
