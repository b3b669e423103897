#include "client/lib/envelope.h"
#include "tests/unit/net/crypto/files.h"

#include <sodium/utils.h>

static struct value_keys keys;
static struct envelope_context context;
static uint8_t stored[ENVELOPE_HEADER_BYTES + 5];

static int seal_hello(void **state)
{
    char why[VALUE_KEYS_WHY_BYTES];
    assert_int_equal(enter_directory(state), 0);
    write_file("ring", "key = \"1111111111111111111111111111111111111111111111111111111111111111\";");
    assert_int_equal(value_keys_read("ring", &keys, why), AREG_OK);
    assert_int_equal(cipher_load(why), AREG_OK);
    context =
        (struct envelope_context){cipher_create(keys.keys[0].secret), &keys.keys[0], slice_borrow("greeting", 8), {0}};
    envelope_seal(&context, (const uint8_t *)"twenty bytes of salt", slice_borrow("hello", 5), stored);
    return 0;
}

static int clean_up(void **state)
{
    cipher_destroy(context.cipher);
    return remove_directory(state);
}

static bool opens(const struct envelope_context *with, size_t bytes, size_t first_cut, size_t second_cut)
{
    const struct slice pieces[] = {slice_borrow(stored, first_cut),
                                   slice_borrow(stored + first_cut, second_cut - first_cut),
                                   slice_borrow(stored + second_cut, bytes - second_cut)};
    struct envelope envelope;
    uint8_t plain[5];
    if (!envelope_parse(pieces, 3, &envelope) || !envelope_open(with, &envelope, plain))
        return false;
    assert_memory_equal(plain, "hello", 5);
    return true;
}

/* Stored values outlive releases. These bytes were computed with Python's hashlib and cryptography. */
static void the_stored_form_is_that_of_version_1(void **)
{
    char text[2 * sizeof stored + 1];
    assert_string_equal(sodium_bin2hex(text, sizeof text, stored, sizeof stored),
                        "61726567656e63013956a1d97477656e7479206279746573206f662073616c74"
                        "a1f8e822ab710b1778b6fcfd01d383b5456ca5666a");
}

static void a_value_opens_from_any_pieces(void **)
{
    for (size_t first = 0; first <= sizeof stored; first++)
        for (size_t second = first; second <= sizeof stored; second++)
            assert_true(opens(&context, sizeof stored, first, second));
}

static void a_changed_shortened_or_moved_value_does_not_open(void **)
{
    for (size_t bit = 0; bit < 8 * sizeof stored; bit++) {
        stored[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_false(opens(&context, sizeof stored, 0, 0));
        stored[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (size_t bytes = 0; bytes < sizeof stored; bytes++)
        assert_false(opens(&context, bytes, 0, 0));
    struct envelope_context moved = context;
    moved.register_key = slice_borrow("greeting", 9); /* with its NUL */
    assert_false(opens(&moved, sizeof stored, 0, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_stored_form_is_that_of_version_1),
        cmocka_unit_test(a_value_opens_from_any_pieces),
        cmocka_unit_test(a_changed_shortened_or_moved_value_does_not_open),
    };
    return cmocka_run_group_tests(tests, seal_hello, clean_up);
}
