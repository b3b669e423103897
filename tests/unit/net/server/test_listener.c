/* The forms of a listen address, and a listener whose process has no descriptor left. */
#include "net/server/listener.h"

#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

struct listening {
    int fd;
    char bound[ADDRESS_BYTES_MAX + 1];
    char why[NET_WHY_BYTES];
};

static enum areg_error listen_on(const char *address, struct listening *made)
{
    return listener_open(&made->fd, address, made->bound, made->why);
}

static void assert_binds(const char *address, const char *expected_start)
{
    struct listening made;
    if (listen_on(address, &made) != AREG_OK)
        fail_msg("%s", made.why);
    close(made.fd);
    assert_memory_equal(made.bound, expected_start, strlen(expected_start));
}

static void skip_without_ipv6(void)
{
    struct listening made;
    if (listen_on("tcp://[::1]:*", &made) != AREG_OK)
        skip();
    close(made.fd);
}

static int connect_by_ipv4(const struct listening *to)
{
    const struct sockaddr_in at = {.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)strtoul(strrchr(to->bound, ':') + 1, NULL, 10)),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

static void the_host_may_be_a_number_a_name_an_interface_or_a_star(void **)
{
    assert_binds("tcp://127.1:*", "tcp://127.0.0.1:");
    assert_binds("tcp://localhost:*", "tcp://127.0.0.1:");
    assert_binds("tcp://lo:*", "tcp://127.0.0.1:");
    assert_binds("tcp://*:*", "tcp://0.0.0.0:");
}

static void brackets_mean_ipv6_and_may_hold_an_interface_or_a_zone(void **)
{
    skip_without_ipv6();
    assert_binds("tcp://[lo]:*", "tcp://[::1]:");
    assert_binds("tcp://[::1%lo]:*", "tcp://[::1]:");
    assert_binds("tcp://[::1%1]:*", "tcp://[::1]:");
}

static void the_unspecified_ipv6_address_takes_ipv4_too(void **)
{
    struct listening made;
    skip_without_ipv6();
    assert_int_equal(listen_on("tcp://[::]:*", &made), AREG_OK);
    close(connect_by_ipv4(&made));
    close(made.fd);
}

static void an_impossible_address_gets_a_message_with_the_right_form(void **)
{
    struct listening made;
    static const char *const bad[] = {"7600",           "127.0.0.1:7600", "tcp://::1:7600", "tcp://lo:0",
                                      "tcp://lo:65536", "tcp://:7600",    "tcp://**:7600",  "tcp://[::1%]:7600"};
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(listen_on(bad[i], &made), AREG_EINVAL);
        assert_non_null(strstr(made.why, bad[i]));
        assert_non_null(strstr(made.why, "tcp://HOST:PORT"));
    }
    assert_int_equal(listen_on("tcp://192.0.2.1:7601", &made), AREG_EINVAL);
    assert_non_null(strstr(made.why, "use tcp://0.0.0.0:7601"));
}

static bool is_shut_down(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT) == 0;
}

static void room_is_made_only_without_descriptors_and_only_by_the_newest_connection(void **)
{
    struct listening made;
    assert_int_equal(listen_on("tcp://127.0.0.1:*", &made), AREG_OK);
    int clients[3];
    int accepted[2];
    for (unsigned i = 0; i < 2; i++) {
        clients[i] = connect_by_ipv4(&made);
        while ((accepted[i] = accept(made.fd, NULL, NULL)) < 0)
            assert_int_equal(errno, EAGAIN);
    }
    clients[2] = connect_by_ipv4(&made); /* the highest descriptor, but no connection of the listener */
    listener_make_room(made.fd);
    assert_false(is_shut_down(accepted[1]));

    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)clients[2] + 1, before.rlim_max}), 0);
    listener_make_room(made.fd);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_true(is_shut_down(accepted[1]));
    assert_false(is_shut_down(accepted[0]));
    assert_false(is_shut_down(clients[2]));
    for (int fd = made.fd; fd <= clients[2]; fd++)
        close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_host_may_be_a_number_a_name_an_interface_or_a_star),
        cmocka_unit_test(brackets_mean_ipv6_and_may_hold_an_interface_or_a_zone),
        cmocka_unit_test(the_unspecified_ipv6_address_takes_ipv4_too),
        cmocka_unit_test(an_impossible_address_gets_a_message_with_the_right_form),
        cmocka_unit_test(room_is_made_only_without_descriptors_and_only_by_the_newest_connection),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
