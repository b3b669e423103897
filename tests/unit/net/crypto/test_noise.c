/* The expected bytes were computed from the same keys by dissononce 0.34, an independent implementation of Noise. */
#include "net/crypto/noise.h"
#include "tests/unit/net/crypto/pairs.h"

#include <setjmp.h>
#include <sodium/utils.h>
#include <stdarg.h>

#include <cmocka.h>

static const char FIRST[] = "ce8d3ad1ccb633ec7b70c17814a5c76ecd029685050d344745ba05870e587d59";
static const char SECOND[] = "ac01b2209e86354fb853237b5de0f4fab13c7fcbf433a61c019369617fecf10b"
                             "d4c9856676fde558f69b9347b4f34194bf4af4b72afef9b550038a764652bcd4"
                             "95b41fca20be2eaa9d910a2a58859fcb18d2f6896a1c9d26b1add5a9268a348c"
                             "99b7637ffca1919fec4bcbe7914c333fe772c43cc1793e450ee3bc98402123ea";
static const char THIRD[] = "599b61d8987775d21570135cae3d36e5cdf4629e9dd0f9506de827d8ee9e17ed"
                            "02f2dba8cc0cf687d35e8009f8676644f2866f6cba9c8ebac01990dc4c79991d";

static void assert_hex(const uint8_t *at, size_t bytes, const char *expected)
{
    char text[2 * NOISE_SECOND_BYTES + 1];
    assert_string_equal(sodium_bin2hex(text, sizeof text, at, bytes), expected);
}

static void assert_ping(struct lane *from, struct lane *to, const char *expected)
{
    uint8_t message[4 + CIPHER_TAG_BYTES] = "ping";
    const struct cipher_piece piece = {message, message, 4};
    lane_seal(from, (struct slice){0}, &piece, 1, message + 4);
    assert_hex(message, sizeof message, expected);
    assert_true(lane_open(to, (struct slice){0}, &piece, 1, message + 4));
    assert_memory_equal(message, "ping", 4);
}

static void begin(struct noise *noise, uint8_t own_byte)
{
    const struct key_pair own = pair_of(own_byte);
    noise_init(noise, &own, pair_of(own_byte + 1).secret, slice_borrow("prologue", 8));
}

static void all_bytes_are_those_of_another_implementation(void **)
{
    struct noise client, host;
    struct lanes at_client = {0}, at_host = {0};
    uint8_t message[NOISE_SECOND_BYTES], payload[NOISE_PAYLOAD_BYTES];
    begin(&client, 1);
    begin(&host, 3);
    noise_write_first(&client, message);
    assert_hex(message, NOISE_FIRST_BYTES, FIRST);
    noise_read_first(&host, message);
    assert_true(noise_write_second(&host, pair_of(5).secret, message));
    assert_hex(message, NOISE_SECOND_BYTES, SECOND);
    assert_true(noise_read_second(&client, message, payload));
    assert_memory_equal(payload, pair_of(5).secret, sizeof payload);
    assert_true(noise_write_third(&client, message));
    assert_hex(message, NOISE_THIRD_BYTES, THIRD);
    assert_true(noise_read_third(&host, message));
    assert_true(public_key_equal(&client.remote, &host.own.public));
    assert_true(public_key_equal(&host.remote, &client.own.public));

    assert_true(noise_split(&client, &at_client.out, &at_client.in));
    assert_true(noise_split(&host, &at_host.in, &at_host.out));
    assert_ping(&at_host.out, &at_client.in, "bebe0127f8704d32e9492129c7d616da14505d14");
    assert_ping(&at_client.out, &at_host.in, "069394e4197122f67dfc3ee93a06238bb8f834be");
    at_client.out.used_bytes = at_host.in.used_bytes = LANE_KEY_BYTES_MAX - 1; /* the last message of this key */
    assert_ping(&at_client.out, &at_host.in, "53c87fdcd46140d36bf28539583d26b74543638e");
    assert_ping(&at_client.out, &at_host.in, "493fe87ec2a8e1acff0f9be8287f4889460aa8d1");
    lanes_fini(&at_client);
    lanes_fini(&at_host);
    noise_fini(&client);
    noise_fini(&host);
}

static void a_public_key_without_its_secret_proves_nothing(void **)
{
    for (int is_client_false = 0; is_client_false < 2; is_client_false++) {
        struct noise client, host;
        uint8_t message[NOISE_SECOND_BYTES], payload[NOISE_PAYLOAD_BYTES] = {0};
        begin(&client, 1);
        begin(&host, 3);
        (is_client_false ? &client : &host)->own.public = pair_of(9).public;
        noise_write_first(&client, message);
        noise_read_first(&host, message);
        assert_true(noise_write_second(&host, payload, message));
        assert_int_equal(noise_read_second(&client, message, payload), is_client_false);
        if (is_client_false) {
            assert_true(noise_write_third(&client, message));
            assert_false(noise_read_third(&host, message));
        }
        noise_fini(&client);
        noise_fini(&host);
    }
}

static void a_key_that_makes_the_secret_zero_is_refused(void **)
{
    struct noise host;
    uint8_t message[NOISE_SECOND_BYTES] = {0};
    begin(&host, 3);
    noise_read_first(&host, message);
    assert_false(noise_write_second(&host, pair_of(5).secret, message));
    noise_fini(&host);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_bytes_are_those_of_another_implementation),
        cmocka_unit_test(a_public_key_without_its_secret_proves_nothing),
        cmocka_unit_test(a_key_that_makes_the_secret_zero_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
