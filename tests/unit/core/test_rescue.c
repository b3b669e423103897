#include "core/rescue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void an_order_comes_back_whole_and_any_damage_is_noticed(void **state)
{
    (void)state;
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

static void safe_survivors_meet_every_write_quorum_of_every_code(void **state)
{
    (void)state;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_order_comes_back_whole_and_any_damage_is_noticed),
        cmocka_unit_test(safe_survivors_meet_every_write_quorum_of_every_code),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
