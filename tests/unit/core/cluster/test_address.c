/* The scope of addresses, in every spelling that a connecting program would accept. */
#include "core/cluster/address.h"

#include "core/cluster/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void assert_scope(const char *host, enum address_scope scope)
{
    char address[ADDRESS_BYTES_MAX + 1];
    snprintf(address, sizeof address, "tcp://%s:7600", host);
    assert_true(address_is_valid(address));
    if (address_scope(address) != scope)
        fail_msg("%s: %d", address, address_scope(address));
}

static void every_spelling_of_the_unspecified_address_is_found(void **)
{
    static const char *const hosts[] = {"0.0.0.0",
                                        "0",
                                        "0.0",
                                        "0.0.0",
                                        "00.0x0.0.000",
                                        "0x00000000",
                                        "[::]",
                                        "[0::0]",
                                        "[::0]",
                                        "[0::]",
                                        "[0:0:0:0:0:0:0:0]",
                                        "[0000:0::0000]",
                                        "[::0.0.0.0]",
                                        "[::ffff:0.0.0.0]",
                                        "[::FFFF:0:0]",
                                        "[::%eth0]",
                                        "[0.0.0.0]"};
    for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++)
        assert_scope(hosts[i], ADDRESS_UNSPECIFIED);
}

static void loopback_addresses_and_their_names_are_found(void **)
{
    static const char *const hosts[] = {"127.0.0.1",  "127.1",      "127.255.255.254", "0x7f.0.0.1",
                                        "2130706433", "[::1]",      "[0:0::0:1]",      "[::ffff:127.0.0.1]",
                                        "localhost",  "LocalHost.", "s1.localhost",    "ip6-localhost"};
    for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++)
        assert_scope(hosts[i], ADDRESS_LOOPBACK);
}

static void all_else_may_be_anywhere(void **)
{
    static const char *const hosts[] = {"10.0.0.1",
                                        "0.0.0.1",
                                        "1.0",
                                        "128.0.0.1",
                                        "h1",
                                        "0.0.0.0.example",
                                        "0x",
                                        "localhost.example",
                                        "notlocalhost",
                                        "256.0.0.0",
                                        "0.0.0.0.0",
                                        "08.0.0.0",
                                        "4294967296",
                                        "[fe80::1%eth0]",
                                        "[::2]",
                                        "[1::]",
                                        "[::1:0:0]",
                                        "[::ffff:10.0.0.1]",
                                        "[2001:db8::1]",
                                        "[1:2:3:4:5:6:7:8]",
                                        "[::1::]",
                                        "[:]",
                                        "[1:2]",
                                        "[0:0:0:0:0:0:0:0:0]",
                                        "[::0:0:0:0:0:0:0:0:0]",
                                        "[::10000]"};
    for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++)
        assert_scope(hosts[i], ADDRESS_ANYWHERE);
}

static void an_impossible_address_is_explained(void **)
{
    static const char *const possible[] = {"tcp://h-1.example.:65535", "tcp://0.0.0.0:1",        "tcp://127.1:1",
                                           "tcp://10.000.000.007:1",   "tcp://[fe80::1%eth0]:1", "tcp://3com:1"};
    static const char *const cases[][2] = {
        {"h:1", "begins with tcp://"},
        {"tcp://h :1", "no spaces"},
        {"tcp://h", "port"},
        {"tcp://h:", "port"},
        {"tcp://h:0", "port"},
        {"tcp://h:70000", "port"},
        {"tcp://[::1]", "port"},
        {"tcp://:1", "the host is"},
        {"tcp://::1:1", "in brackets"},
        {"tcp://[1:2]:1", "IPv6"},
        {"tcp://300.1.1.1:1", "four numbers"},
        {"tcp://192.168.1:1", "four numbers"},
        {"tcp://1.2.3.4.5:1", "four numbers"},
        {"tcp://10.0.0.010:1", "octal"},
        {"tcp://10..0.1:1", "dot"},
        {"tcp://224.0.0.1:1", "multicast"},
    };
    for (size_t i = 0; i < sizeof possible / sizeof possible[0]; i++)
        assert_null(address_problem(possible[i]));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (!address_problem(cases[i][0]) || !strstr(address_problem(cases[i][0]), cases[i][1]))
            fail_msg("%s", cases[i][0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_spelling_of_the_unspecified_address_is_found),
        cmocka_unit_test(loopback_addresses_and_their_names_are_found),
        cmocka_unit_test(all_else_may_be_anywhere),
        cmocka_unit_test(an_impossible_address_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
