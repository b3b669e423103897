/* When the allow-lists that the hosts have sent are enough to base a change on. */
#include "reconfig/run/checks.h"

#include "tests/unit/reconfig/run/cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { MEMBER_COUNT = 5 };

/* The hosts in `senders` send a list, and prove their own id, or else that of s1. */
static enum exit_code check(uint32_t senders, bool are_genuine)
{
    struct fixture *fixture = fixture_create();
    struct cluster_view view = {.shards = fixture->shards};
    assert_true(shards_list_hosts(&view.shards, &view.hosts, &view.host_count));
    assert_int_equal(view.host_count, MEMBER_COUNT);
    for (unsigned i = 0; i < MEMBER_COUNT; i++) {
        view.hosts[i].proof = (struct proof){.host = view.hosts[are_genuine ? i : 0].id, .role = ROLE_ADMIN};
        if (senders >> i & 1)
            assert_int_equal(allow_create(&view.hosts[i].list, NULL, 0, (struct allow_closing){0}), AREG_OK);
    }
    const enum exit_code code = view_check_list(&fixture->admin, &view);
    view_drop(&view);
    free(fixture);
    return code;
}

static void every_current_configuration_needs_a_majority(void **)
{
    const uint32_t pool_b = 0x15; /* s1, s3 and s5 */
    for (uint32_t senders = 0; senders < 1u << MEMBER_COUNT; senders++) {
        const bool is_enough =
            voters_count((struct voters){senders}) >= 3 && voters_count((struct voters){senders & pool_b}) >= 2;
        assert_int_equal(check(senders, true), is_enough ? EXIT_CODE_OK : EXIT_CODE_UNAVAILABLE);
    }
}

static void one_host_at_every_address_is_no_majority(void **)
{
    assert_int_equal(check((1u << MEMBER_COUNT) - 1, false), EXIT_CODE_UNAVAILABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_current_configuration_needs_a_majority),
        cmocka_unit_test(one_host_at_every_address_is_no_majority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
