/* Public keys, seeds and roles as text. */
#include "core/cluster/access.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define KEY "00112233445566778899aabbccddeeff00112233445566778899AABBCCDDEEFF"

static void every_byte_of_a_key_survives_printing(void **)
{
    char text[PUBLIC_KEY_TEXT_BYTES];
    for (unsigned i = 0; i < 32 * 256; i++) {
        struct public_key key = {0};
        struct public_key again;
        key.bytes[i / 256] = (uint8_t)i;
        assert_true(public_key_parse(public_key_print(&key, text), &again));
        assert_true(public_key_equal(&key, &again));
        assert_int_equal(public_key_equal(&key, &(struct public_key){0}), i % 256 == 0);
    }
}

static void a_key_is_exactly_64_hexadecimal_digits(void **)
{
    struct public_key key;
    assert_true(public_key_parse(KEY, &key));
    assert_memory_equal(key.bytes, key.bytes + 16, 16);
    assert_int_equal(key.bytes[10], 0xaa);
    assert_false(public_key_parse(KEY "0", &key));
    assert_false(public_key_parse(KEY "\n", &key));
    for (unsigned i = 0; i < 64 * 256; i++) {
        char text[] = KEY;
        text[i / 256] = (char)i;
        assert_int_equal(public_key_parse(text, &key), i % 256 && strchr("0123456789abcdefABCDEF", (char)i));
    }
}

static bool parse(const char *text, struct seed *seed)
{
    return seed_parse(text, strlen(text), seed);
}

static void a_seed_is_an_address_with_or_without_a_key(void **)
{
    struct seed seed;
    assert_true(parse("tcp://[::1]:7600/" KEY, &seed));
    assert_string_equal(seed.address, "tcp://[::1]:7600");
    assert_true(seed.has_key);
    assert_int_equal(seed.key.bytes[31], 0xff);
    assert_true(seed_parse("tcp://a:1,tcp://b:2", strlen("tcp://a:1"), &seed));
    assert_string_equal(seed.address, "tcp://a:1");
    assert_false(seed.has_key);
}

static void a_damaged_key_never_makes_an_open_seed(void **)
{
    struct seed seed;
    const char whole[] = "tcp://a:1/" KEY;
    for (size_t bytes = strlen("tcp://a:1/"); bytes < strlen(whole); bytes++)
        assert_false(seed_parse(whole, bytes, &seed));
    assert_false(parse("tcp://a:1/" KEY "0", &seed));
    assert_false(parse("tcp://a:1/" KEY "/" KEY, &seed));
    assert_false(parse("tcp://" KEY KEY KEY KEY KEY ":1/" KEY, &seed));
    assert_false(parse("/" KEY, &seed));
    char spoiled[] = "tcp://a:1/" KEY;
    spoiled[sizeof spoiled - 2] = 'g';
    assert_false(parse(spoiled, &seed));
    assert_false(parse("", &seed));
}

static void a_host_name_as_long_as_a_key_is_no_key(void **)
{
    struct seed seed;
    char text[128];
    for (int name_bytes = 55; name_bytes <= 63; name_bytes++) {
        snprintf(text, sizeof text, "tcp://%.*s:7600", name_bytes, KEY);
        assert_true(parse(text, &seed));
        assert_false(seed.has_key);
    }
}

static void an_address_that_is_too_long_is_refused_before_it_is_copied(void **)
{
    struct seed seed;
    char text[ADDRESS_BYTES_MAX + 1];
    memset(text, 'a', sizeof text);
    assert_false(seed_parse(text, sizeof text, &seed));
    assert_string_equal(seed.address, "");
    char longest[ADDRESS_BYTES_MAX + 1];
    snprintf(longest, sizeof longest, "tcp://%0*d:1", (int)(ADDRESS_BYTES_MAX - strlen("tcp://:1")), 0);
    assert_true(parse(longest, &seed));
}

static void only_the_roles_of_keys_are_parsed(void **)
{
    static const char *const others[] = {"", "open", "rea", "reader", "read ", "\022ead"};
    enum role role;
    for (enum role one = ROLE_READ; one <= ROLE_HOST; one++) {
        assert_true(role_parse(role_name(one), &role));
        assert_int_equal(role, one);
        assert_int_equal(role_is_limited(role), role == ROLE_READ || role == ROLE_WRITE);
    }
    assert_false(role_is_limited(ROLE_OPEN));
    assert_true(role_parse("aDMIn", &role));
    assert_int_equal(role, ROLE_ADMIN);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_false(role_parse(others[i], &role));
}

static void grants_differ_by_role_and_by_the_prefixes_in_use(void **)
{
    const struct grant grant = {ROLE_READ, 1, {"a"}};
    assert_true(grant_equal(&grant, &(struct grant){ROLE_READ, 1, {"a", "unused"}}));
    assert_false(grant_equal(&grant, &(struct grant){ROLE_WRITE, 1, {"a"}}));
    assert_false(grant_equal(&grant, &(struct grant){ROLE_READ, 1, {"ab"}}));
    assert_false(grant_equal(&grant, &(struct grant){ROLE_READ, 2, {"a", "b"}}));
    assert_false(grant_equal(&(struct grant){ROLE_READ, 1, {"ab"}}, &grant));
    assert_false(grant_equal(&(struct grant){.role = ROLE_READ}, &grant));
    assert_false(grant_equal(&(struct grant){ROLE_WRITE, 1, {"a"}}, &grant));
    const struct grant full = {ROLE_WRITE, GRANT_PREFIX_COUNT_MAX, {"a", "b", "c", "d", "e", "f", "g", "h"}};
    for (unsigned i = 0; i < GRANT_PREFIX_COUNT_MAX; i++) {
        struct grant other = full;
        other.prefixes[i][0] ^= 0x20;
        assert_false(grant_equal(&full, &other));
    }
}

static void every_denial_has_a_sentence_of_its_own(void **)
{
    for (int a = DENIAL_NONE; a <= DENIAL_MAX; a++)
        for (int b = DENIAL_NONE; b < a; b++)
            assert_string_not_equal(denial_sentence((enum denial)a), denial_sentence((enum denial)b));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_byte_of_a_key_survives_printing),
        cmocka_unit_test(a_key_is_exactly_64_hexadecimal_digits),
        cmocka_unit_test(a_seed_is_an_address_with_or_without_a_key),
        cmocka_unit_test(a_damaged_key_never_makes_an_open_seed),
        cmocka_unit_test(a_host_name_as_long_as_a_key_is_no_key),
        cmocka_unit_test(an_address_that_is_too_long_is_refused_before_it_is_copied),
        cmocka_unit_test(only_the_roles_of_keys_are_parsed),
        cmocka_unit_test(grants_differ_by_role_and_by_the_prefixes_in_use),
        cmocka_unit_test(every_denial_has_a_sentence_of_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
