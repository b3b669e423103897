#include "core/cluster/rescue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void an_order_comes_back_whole_and_any_damage_is_noticed(void **)
{
    static uint8_t room[RESCUE_ORDER_BYTES_MAX];
    const struct rescue_order order = {.attempt = UINT64_MAX - 1,
                                       .gone = {0x18},
                                       .is_forced = true,
                                       .on_lost = ON_LOST_OLDER,
                                       .earlier = slice_borrow("descriptor", 10),
                                       .earlier_gone = {0x80000001}};
    struct rescue_order decoded;
    const struct slice encoded = rescue_order_encode(&order, room);
    assert_true(rescue_order_decode(encoded, &decoded));
    assert_true(decoded.attempt == order.attempt && decoded.gone.bits == order.gone.bits && decoded.is_forced);
    assert_true(decoded.on_lost == order.on_lost && decoded.earlier_gone.bits == order.earlier_gone.bits);
    assert_true(slice_equal(decoded.earlier, order.earlier));
    for (size_t bit = 0; bit < 8 * encoded.bytes; bit++) {
        room[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_false(rescue_order_decode(encoded, &decoded));
        room[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_false(rescue_order_decode(slice_borrow(room, bit / 8), &decoded));
    }
}

static void safe_survivors_meet_every_write_quorum_of_every_code(void **)
{
    for (unsigned i = 0; code_sample(i); i++) {
        struct code code;
        assert_int_equal(code_parse(code_sample(i), &code), AREG_OK);
        const struct voters all = voters_all(code.n);
        for (struct voters survivors = {0}; survivors.bits <= all.bits; survivors.bits++) {
            if (code_is_quorum(code, QUORUM_WRITE, survivors))
                assert_true(rescue_is_safe(code, survivors));
            if (rescue_is_safe(code, survivors))
                assert_false(code_is_quorum(code, QUORUM_WRITE, voters_minus(all, survivors)));
        }
    }
}

static void an_order_that_no_rescue_gives_is_refused(void **)
{
    static uint8_t room[RESCUE_ORDER_BYTES_MAX];
    const struct rescue_order bad[] = {{.on_lost = (enum on_lost)(ON_LOST_OLDER + 1)},
                                       {.earlier = slice_borrow("c", 1)}};
    struct rescue_order decoded;
    for (unsigned i = 0; i < 2; i++)
        assert_false(rescue_order_decode(rescue_order_encode(&bad[i], room), &decoded));
    assert_true(rescue_order_decode(rescue_order_encode(&(struct rescue_order){0}, room), &decoded));
    assert_true(!decoded.is_forced && decoded.on_lost == ON_LOST_KEEP);
}

static bool is_safe(const char *text, uint32_t survivors)
{
    struct code code;
    assert_int_equal(code_parse(text, &code), AREG_OK);
    return rescue_is_safe(code, (struct voters){survivors});
}

static void a_safe_rescue_needs_a_majority_and_k_holders(void **)
{
    assert_true(is_safe("rs:5,3", 0x07));
    assert_false(is_safe("rs:5,4", 0x07));
    assert_false(is_safe("rs:5,2", 0x03));
    assert_false(is_safe("ldr:3,3", 0x07) || is_safe("ldr:3,3", 0x38));
}

static void the_named_members_are_found_by_their_ids(void **)
{
    const struct rescue rescue = {.host_count = 3, .hosts = {{"c"}, {"x"}, {"a"}, {"b"}}};
    const struct config config = {.member_count = 3, .members = {{.id = {"a"}}, {.id = {"b"}}, {.id = {"c"}}}};
    assert_int_equal(rescue_named(&rescue, &config).bits, 0x5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_order_comes_back_whole_and_any_damage_is_noticed),
        cmocka_unit_test(safe_survivors_meet_every_write_quorum_of_every_code),
        cmocka_unit_test(an_order_that_no_rescue_gives_is_refused),
        cmocka_unit_test(a_safe_rescue_needs_a_majority_and_k_holders),
        cmocka_unit_test(the_named_members_are_found_by_their_ids),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
