/* A rescue suspends the checks only for the keys that it gives up, and rot excuses only its own keys. */
#include "calm.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { A, B, C };
enum { CLIENT, ADMIN };
enum { HARMED, WHOLE, KEY_COUNT };

static struct calm calm;

static void begin(const char *code, enum sim_pool pool)
{
    calm_init(&calm,
              &(struct calm_options){
                  .code = code, .pool = pool, .key_count = KEY_COUNT, .reconfigurer_count = 1, .has_fences = true});
    for (uint32_t key = 0; key < KEY_COUNT; key++)
        assert_int_equal(calm_do(&calm, CLIENT, CLIENT_PUT, key, 100)->error, AREG_OK);
    calm_idle(&calm, SECOND);
}

/* The first hosts survive, and get copies. */
static void run_rescue(struct rescue rescue, unsigned survivor_count)
{
    struct wish wish = reconfigurer_wish_of(calm.sim, 0);
    for (; wish.count > survivor_count; wish.count--) {
        calm_crash_host(&calm, wish.count - 1);
        rescue.hosts[rescue.host_count++] = calm.sim->hosts[wish.count - 1].id;
    }
    wish.code = code_plain(survivor_count, 1);
    const struct change_request request = {
        .goal = RECONFIGURE_CHANGE, .wish = &wish, .timeout_ns = UINT64_MAX, .rescue = &rescue};
    const uint32_t change_index = reconfigurer_submit(calm.sim, ADMIN, &request);
    sim_await_ends(calm.sim, "the rescue");
    assert_string_equal(calm.report.why, "");
    assert_int_equal(calm.sim->changes.items[change_index]->error, AREG_OK);
}

/* Whether the history notices a read of a value that was never written. */
static bool is_checked(uint32_t key)
{
    calm_do(&calm, CLIENT, CLIENT_GET, key, 0);
    struct sim_op *read = &calm.sim->ops[calm.sim->op_count - 1];
    sim_check_history(calm.sim);
    assert_string_equal(calm.report.why, "");
    read->error = AREG_OK;
    read->value_digest++;
    sim_check_history(calm.sim);
    return calm.sim->is_broken;
}

static void assert_only_harmed_is_excused(void)
{
    assert_true(losses_excuse(calm.sim, "I5", HARMED));
    assert_false(losses_excuse(calm.sim, "I5", WHOLE));
    assert_false(is_checked(HARMED));
    assert_true(is_checked(WHOLE));
    sim_destroy(calm.sim);
}

static void on_lost_gives_up_only_the_key_that_it_replaces(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        begin("rs:5,3", pool);
        assert_true(disaster_damage_fragments(calm.sim, A, 0, HARMED));
        run_rescue((struct rescue){.on_lost = ON_LOST_DELETE}, 3);
        assert_int_equal(fate_of(calm.sim, WHOLE), FATE_KEPT);
        assert_only_harmed_is_excused();
    }
}

static void force_gives_up_only_the_key_whose_last_write_the_survivor_has_missed(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        begin("repl:3", pool);
        calm_hold(&calm, MESSAGE_PUT_DATA, 1 << A);
        assert_int_equal(calm_do(&calm, CLIENT, CLIENT_PUT, HARMED, 100)->error, AREG_OK);
        process_crash(calm.sim, CLIENT);
        calm_pass(&calm);
        run_rescue((struct rescue){.may_force = true}, 1);
        process_crash(calm.sim, CLIENT);
        assert_int_equal(fate_of(calm.sim, WHOLE), pool == SIM_POOL_PLAIN ? FATE_KEPT : FATE_RENUMBERED);
        assert_only_harmed_is_excused();
    }
}

static void rot_beside_an_old_copy_excuses_only_its_own_key(void **)
{
    begin("ec:2+1", SIM_POOL_PLAIN);
    assert_true(disaster_rot(calm.sim, A, 0, sim_key_name(calm.sim, HARMED)));
    voters_add(&calm.sim->configs[0]->rotted, A);
    calm.sim->losses.set_back = disaster_bit(B) | disaster_bit(C);
    losses_find_remnants(calm.sim, 0, CONFIG_NONE);
    assert_false(calm.sim->losses.remnants[HARMED].is_at_rest);
    assert_true(calm.sim->losses.remnants[WHOLE].is_at_rest);
    calm_fini(&calm);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(on_lost_gives_up_only_the_key_that_it_replaces),
        cmocka_unit_test(force_gives_up_only_the_key_whose_last_write_the_survivor_has_missed),
        cmocka_unit_test(rot_beside_an_old_copy_excuses_only_its_own_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
