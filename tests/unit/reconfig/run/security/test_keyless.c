/* What the status of the hosts shows about the security of a cluster. */
#include "reconfig/run/security/keyless.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct host_asked member_with(const char *status)
{
    struct host_asked host = {.membership_count = 1, .is_up = status != NULL};
    host_set_status(&host, status ? strdup(status) : NULL);
    return host;
}

static void a_cluster_is_closed_only_if_every_member_that_answers_is(void **state)
{
    (void)state;
    static const char *const texts[] = {
        [SECURITY_UNKNOWN] = NULL,
        [SECURITY_OFF] = "{\"security\":{\"state\":\"off\"}}",
        [SECURITY_OPEN] = "{\"security\":{\"state\":\"open\"}}",
        [SECURITY_CLOSED] = "{\"security\":{\"state\":\"closed\"}}",
    };
    static const enum exposure beside_closed[] = {EXPOSURE_CLOSED, EXPOSURE_PARTLY_KEYED, EXPOSURE_PARTLY_CLOSED,
                                                  EXPOSURE_CLOSED};
    static const enum exposure alone[] = {EXPOSURE_UNKNOWN, EXPOSURE_NO_KEYS, EXPOSURE_NOT_CLOSED, EXPOSURE_CLOSED};
    for (unsigned i = SECURITY_UNKNOWN; i <= SECURITY_CLOSED; i++) {
        struct host_asked hosts[] = {member_with(texts[i]), member_with(texts[SECURITY_CLOSED])};
        assert_int_equal(host_security(&hosts[0]), i);
        assert_int_equal(exposure_of(hosts, 1), alone[i]);
        assert_int_equal(exposure_of(hosts, 2), beside_closed[i]);
        hosts[0].membership_count = 0;
        assert_int_equal(exposure_of(hosts, 2), EXPOSURE_CLOSED);
        hosts_fini(hosts, 2);
    }
}

static void a_cluster_with_a_member_that_is_too_old_is_not_called_closed(void **state)
{
    (void)state;
    struct host_asked hosts[] = {member_with(NULL), member_with("{\"security\":{\"state\":\"closed\"}}")};
    hosts[0].is_too_old = true;
    assert_int_equal(exposure_of(hosts, 2), EXPOSURE_UNKNOWN);
    hosts_fini(hosts, 2);
}

static void a_refusal_shows_whether_the_host_has_a_key(void **)
{
    assert_int_equal(host_security(&(struct host_asked){.denial = DENIAL_HOST_OPEN}), SECURITY_OFF);
    assert_int_equal(host_security(&(struct host_asked){.denial = DENIAL_NO_KEY}), SECURITY_CLOSED);
    assert_int_equal(host_security(&(struct host_asked){.denial = DENIAL_UNLISTED}), SECURITY_UNKNOWN);
}

static void a_host_is_adrift_if_its_list_is_unconfirmed_or_in_the_minority(void **state)
{
    (void)state;
    struct host_asked hosts[] = {
        member_with("{\"security\":{\"list\":\"aa\",\"is_confirmed\":true}}"),
        member_with("{\"security\":{\"list\":\"bb\",\"is_confirmed\":true}}"),
        member_with("{\"security\":{\"list\":\"aa\",\"is_confirmed\":false}}"),
        member_with("{\"security\":{\"state\":\"off\"}}"),
        member_with(NULL),
    };
    bool is_adrift[DEALER_COUNT_MAX];
    hosts_find_adrift(hosts, 5, is_adrift);
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(is_adrift[i], i == 1 || i == 2);
    hosts_find_adrift(hosts, 2, is_adrift);
    assert_true(is_adrift[0]);
    hosts_fini(hosts, 5);
}

static void open_callers_are_summed_up_by_address_and_made_printable(void **)
{
    struct host_asked hosts[] = {
        member_with("{\"security\":{\"open_callers\":[{\"address\":\"10.0.0.10\",\"connections\":2,\"idle_s\":0},"
                    "{\"address\":\"10.0.0.9\",\"connections\":0,\"idle_s\":50,\"later\":1}]}}"),
        member_with("{\"security\":{\"open_callers\":[{\"address\":\"10.0.0.9\",\"connections\":0,\"idle_s\":7},{},"
                    "{\"address\":\"x\\u001b\"},{\"address\":\"}\"},{\"address\":\"10.0.0.10\",\"connections\":1}]}}"),
        member_with("{\"security\":{\"open_callers\":7}}"),
        member_with(NULL),
    };
    unsigned count;
    struct keyless_caller *callers = keyless_callers_collect(hosts, 4, &count);
    assert_int_equal(count, 4);
    assert_string_equal(callers[0].address, "10.0.0.9");
    assert_int_equal(callers[0].idle_ms, 7000);
    assert_int_equal(callers[1].connection_count, 3);
    assert_string_equal(callers[2].address, "x?");
    assert_string_equal(callers[3].address, "}");
    free(callers);
    hosts_fini(hosts, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_is_closed_only_if_every_member_that_answers_is),
        cmocka_unit_test(a_cluster_with_a_member_that_is_too_old_is_not_called_closed),
        cmocka_unit_test(a_refusal_shows_whether_the_host_has_a_key),
        cmocka_unit_test(a_host_is_adrift_if_its_list_is_unconfirmed_or_in_the_minority),
        cmocka_unit_test(open_callers_are_summed_up_by_address_and_made_printable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
