/* The heap of timers against a search through all of them. */
#include "core/base/timer_heap.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SUBJECT_COUNT = 200 };

struct subject {
    uint64_t due_ns;
    size_t place;
};

static uint64_t smallest_of(const struct subject *subjects)
{
    uint64_t due_ns = UINT64_MAX;
    for (unsigned i = 0; i < SUBJECT_COUNT; i++)
        if (subjects[i].place != 0 && subjects[i].due_ns < due_ns)
            due_ns = subjects[i].due_ns;
    return due_ns;
}

static void the_first_is_always_the_smallest(void **)
{
    struct random_source random = test_random();
    struct subject subjects[SUBJECT_COUNT] = {0};
    struct timer_heap heap = {0};
    unsigned count = 0;
    for (unsigned turn = 0; turn < 200000; turn++) {
        struct subject *subject = &subjects[random_below(&random, SUBJECT_COUNT)];
        const bool is_in = subject->place != 0;
        /* Phases of growing and of shrinking; times often equal. */
        if (random_below(&random, 100) < (turn / 10000 % 2 ? 30 : 60)) {
            timer_heap_remove(&heap, &subject->place);
            assert_int_equal(subject->place, 0);
            count -= is_in;
        } else {
            subject->due_ns = random_below(&random, 10) ? random_below(&random, 50) : UINT64_MAX;
            timer_heap_set(&heap,
                           &(struct timer){.due_ns = subject->due_ns, .place = &subject->place, .subject = subject});
            assert_int_equal(heap.at[subject->place - 1].due_ns, subject->due_ns);
            assert_ptr_equal(heap.at[subject->place - 1].subject, subject);
            count += !is_in;
        }
        assert_int_equal(heap.count, count);
        assert_int_equal(timer_heap_due_ns(&heap), smallest_of(subjects));
        if (turn % 100 == 0)
            timer_heap_check(&heap);
    }
    timer_heap_fini(&heap);
}

static void timers_come_in_order_and_those_of_one_instant_by_their_ties(void **)
{
    struct random_source random = test_random();
    struct timer_heap heap = {0};
    struct timer last = {0};
    struct timer first;
    uint32_t set_count = 0;
    uint32_t taken_count = 0;
    while (set_count < 10000 || heap.count > 0) {
        if (set_count < 10000 && random_below(&random, 3) < 2) {
            set_count++;
            const uint64_t due_ns = last.due_ns + random_below(&random, 20);
            timer_heap_set(&heap, &(struct timer){.due_ns = due_ns, .tie = set_count, .words = {set_count}});
        } else if (timer_heap_pop(&heap, &first)) {
            assert_true(first.due_ns > last.due_ns || (first.due_ns == last.due_ns && first.tie > last.tie));
            assert_int_equal(first.words[0], first.tie);
            last = first;
            taken_count++;
        }
    }
    assert_int_equal(taken_count, set_count);
    assert_false(timer_heap_pop(&heap, &first));
    timer_heap_fini(&heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_is_always_the_smallest),
        cmocka_unit_test(timers_come_in_order_and_those_of_one_instant_by_their_ties),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
