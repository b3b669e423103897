#include "tests/unit/net/socket/talk.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct talk talk;

static struct slice heard_by(enum end end)
{
    return slice_borrow(talk.said[!end].at, talk.said[!end].bytes);
}

static void both_ends_learn_the_others_key_however_the_bytes_are_cut(void **)
{
    for (size_t cut_bytes = 1; cut_bytes <= NOISE_SECOND_BYTES; cut_bytes++) {
        struct handshake client, host;
        talk_begin(&client, END_CLIENT, &talk.keys[END_CLIENT], 10);
        talk_begin(&host, END_HOST, &talk.keys[END_HOST], 11);
        assert_int_equal(talk_hear(&client, END_CLIENT, heard_by(END_CLIENT), cut_bytes, NULL), HANDSHAKE_DONE);
        assert_int_equal(talk_hear(&host, END_HOST, heard_by(END_HOST), cut_bytes, NULL), HANDSHAKE_PROVED);
        assert_true(public_key_equal(&client.noise.remote, &talk.keys[END_HOST].public));
        assert_true(public_key_equal(&host.noise.remote, &talk.keys[END_CLIENT].public));
        assert_string_equal(client.host.text, "s1");
        assert_int_equal(client.denial, DENIAL_NONE);
        assert_int_equal(client.role, ROLE_WRITE);
        handshake_fini(&client);
        handshake_fini(&host);
    }
}

static void no_end_is_proved_after_any_flipped_bit(void **)
{
    for (enum end end = END_CLIENT; end <= END_HOST; end++) {
        uint8_t *at = talk.said[!end].at;
        for (size_t bit = 0; bit < 8 * talk.said[!end].bytes; bit++) {
            at[bit / 8] ^= (uint8_t)(1 << bit % 8);
            const enum handshake_news news = talk_repeat(&talk, end, heard_by(end), SIZE_MAX, NULL);
            at[bit / 8] ^= (uint8_t)(1 << bit % 8);
            /* With another signature, a host looks like one without a key. */
            const bool may_seem_open = end == END_CLIENT && bit / 8 < ZMTP_SIGNATURE_BYTES;
            assert_true(news == HANDSHAKE_BROKEN || (news == HANDSHAKE_OPEN && may_seem_open));
        }
    }
}

static void a_recorded_handshake_cannot_be_replayed_to_either_end(void **)
{
    for (enum end end = END_CLIENT; end <= END_HOST; end++) {
        struct handshake handshake;
        talk_begin(&handshake, end, &talk.keys[end], 99);
        assert_int_equal(talk_hear(&handshake, end, heard_by(end), SIZE_MAX, NULL), HANDSHAKE_BROKEN);
        handshake_fini(&handshake);
    }
}

static void a_listener_sees_neither_public_key(void **)
{
    for (enum end end = END_CLIENT; end <= END_HOST; end++)
        assert_null(memmem(talk.said[end].at, talk.said[end].bytes, talk.keys[end].public.bytes, 8));
}

static void the_greeting_of_zeromq_means_an_open_connection_at_both_ends(void **)
{
    uint8_t hello[ZMTP_HELLO_BYTES];
    zmtp_print_hello(hello);
    for (enum end end = END_CLIENT; end <= END_HOST; end++) {
        struct said said = {0};
        assert_int_equal(talk_repeat(&talk, end, slice_borrow(hello, sizeof hello), 1, &said), HANDSHAKE_OPEN);
        assert_int_equal(said.bytes, end == END_HOST ? ZMTP_SIGNATURE_BYTES + 1 : 0);
        assert_int_equal(talk_repeat(&talk, end, slice_borrow("GET / HTTP/1.1", 14), 1, NULL), HANDSHAKE_BROKEN);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_ends_learn_the_others_key_however_the_bytes_are_cut),
        cmocka_unit_test(no_end_is_proved_after_any_flipped_bit),
        cmocka_unit_test(a_recorded_handshake_cannot_be_replayed_to_either_end),
        cmocka_unit_test(a_listener_sees_neither_public_key),
        cmocka_unit_test(the_greeting_of_zeromq_means_an_open_connection_at_both_ends),
    };
    talk_record(&talk);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
