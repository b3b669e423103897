/* How many more hosts a shard can lose. */
#include "reconfig/health/health.h"

#include "reconfig/health/findings.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { HOST_MAX = 9, STATUS_TEXT_BYTES = 512 };

static struct config config_of(const char *code, unsigned first_host)
{
    struct config config = {0};
    assert_int_equal(code_parse(code, &config.code), AREG_OK);
    config.member_count = config.code.n;
    for (unsigned i = 0; i < config.member_count; i++)
        snprintf(config.members[i].id.text, sizeof config.members[i].id.text, "s%u", first_host + i);
    return config;
}

/* Hosts s0, s1, ...; those in `up` answer. */
static void make_hosts(struct host_asked hosts[HOST_MAX], uint32_t up)
{
    memset(hosts, 0, HOST_MAX * sizeof hosts[0]);
    for (unsigned i = 0; i < HOST_MAX; i++) {
        snprintf(hosts[i].id.text, sizeof hosts[i].id.text, "s%u", i);
        hosts[i].is_up = up >> i & 1;
        hosts[i].hello.host = hosts[i].id;
        hosts[i].hello.incarnation = 100 + i;
    }
}

static enum health health_with(const struct shard *shard, uint32_t up)
{
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, up);
    return shard_health(shard, hosts, HOST_MAX, NULL, 0).health;
}

/* A majority of each kind of members, or as many as share k with any other quorum. */
static bool has_quorum(struct code code, uint32_t up)
{
    const uint32_t directories = up & ((1u << code.shape) - 1);
    const unsigned replica_count = code.n - code.shape;
    if (code.shape)
        return 2 * voters_count((struct voters){directories}) > code.shape &&
               2 * voters_count((struct voters){up & ~directories}) > replica_count;
    return 2 * voters_count((struct voters){up}) >= code.n + code.k;
}

static void a_shard_is_at_risk_exactly_when_the_loss_of_some_member_stops_it(void **)
{
    static const char *const codes[] = {"rs:5,3", "rs:6,2", "repl:3",  "repl:4", "repl:1",
                                        "rs:4,4", "rs:7,3", "ldr:3,3", "ldr:1,4"};
    for (size_t c = 0; c < sizeof codes / sizeof codes[0]; c++) {
        const struct shard shard = {.has_current = true, .current = config_of(codes[c], 0)};
        const unsigned n = shard.current.code.n;
        for (uint32_t up = 0; up < 1u << n; up++) {
            const unsigned up_count = voters_count((struct voters){up});
            const bool works = has_quorum(shard.current.code, up);
            bool survives = works;
            for (unsigned lost = 0; lost < n && survives; lost++)
                survives = has_quorum(shard.current.code, up & ~(1u << lost));
            const enum health expected = !works         ? HEALTH_STOPPED
                                         : !survives    ? HEALTH_AT_RISK
                                         : up_count < n ? HEALTH_DEGRADED
                                                        : HEALTH_GOOD;
            assert_int_equal(health_with(&shard, up), expected);
        }
    }
}

static void a_pending_configuration_needs_its_own_quorum_too(void **)
{
    const struct shard shard = {
        .has_current = true, .current = config_of("rs:5,3", 0), .has_pending = true, .pending = config_of("repl:3", 4)};
    assert_int_equal(health_with(&shard, 0x7F), HEALTH_GOOD);
    assert_int_equal(health_with(&shard, 0x3F), HEALTH_AT_RISK); /* s6 is down: two of three */
    assert_int_equal(health_with(&shard, 0x1F), HEALTH_STOPPED); /* s5 and s6 */
    assert_int_equal(health_with(&shard, 0x7E), HEALTH_AT_RISK); /* s0: four of five */
    assert_int_equal(health_with(&shard, 0x7C), HEALTH_STOPPED);
    assert_int_equal(health_with(&shard, 0x6F), HEALTH_AT_RISK); /* s4, of both */
}

static void a_member_adds_no_tolerance_while_a_configuration_names_its_old_address(void **)
{
    struct shard shard = {
        .has_current = true, .current = config_of("repl:5", 0), .has_pending = true, .pending = config_of("repl:5", 0)};
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0xFF);
    snprintf(hosts[1].address, sizeof hosts[1].address, "tcp://127.0.0.1:7601");
    memcpy(shard.pending.members[1].address, hosts[1].address, sizeof hosts[1].address);
    const struct shard_health health = shard_health(&shard, hosts, HOST_MAX, NULL, 0);
    assert_int_equal(health.health, HEALTH_DEGRADED);
    assert_int_equal(health.read_spare_count, 1);
    assert_int_equal(health.write_spare_count, 1);
    shard.current = shard.pending;
    shard.has_pending = false;
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).read_spare_count, 2);
}

static void strangers_and_hosts_that_lost_their_disks_do_not_count(void **)
{
    struct shard shard = {.has_current = true, .current = config_of("repl:3", 0)};
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0xFF);
    for (unsigned i = 0; i < 3; i++)
        shard.current.members[i].incarnation = 100 + i;
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).health, HEALTH_GOOD);
    assert_int_equal(member_state(&shard.current, 0, &hosts[0]), MEMBER_UP);
    assert_int_equal(member_state(&shard.current, 0, &hosts[1]), MEMBER_STRANGER);
    assert_int_equal(member_state(&shard.current, 0, NULL), MEMBER_DOWN);
    hosts[2].hello.incarnation = 7;
    assert_int_equal(member_state(&shard.current, 2, &hosts[2]), MEMBER_SILENT);
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).health, HEALTH_AT_RISK);
    shard.current.members[2].incarnation = 0; /* any incarnation matches */
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).health, HEALTH_GOOD);
}

static void a_host_that_does_not_know_the_configuration_takes_no_part(void **)
{
    struct shard shard = {.has_current = true, .current = config_of("repl:3", 0)};
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0xFF);
    for (unsigned i = 0; i < 5; i++) {
        struct config other = shard.current;
        other.id.bytes[0] = (uint8_t)(i + 1);
        assert_true(host_probe_add(&hosts[1], i == 3 ? &shard.current : &other));
    }
    assert_int_equal(hosts[1].probe_count, 5);
    hosts[1].has_refused = true;
    for (unsigned i = 0; i < 5; i++) {
        hosts[1].probes[i].has_answered = true;
        hosts[1].probes[i].status = i == 3 ? REPLY_OK : REPLY_UNKNOWN_CONFIG;
    }
    assert_int_equal(member_state(&shard.current, 1, &hosts[1]), MEMBER_UP);
    hosts[1].probes[3].status = REPLY_RETIRED;
    assert_int_equal(member_state(&shard.current, 1, &hosts[1]), MEMBER_UP);
    hosts[1].probes[3].status = REPLY_BUSY;
    assert_int_equal(member_state(&shard.current, 1, &hosts[1]), MEMBER_WAITING);
    hosts[1].probes[3].status = REPLY_UNKNOWN_CONFIG;
    assert_int_equal(member_state(&shard.current, 1, &hosts[1]), MEMBER_SILENT);
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).health, HEALTH_AT_RISK);
    hosts_fini(hosts, HOST_MAX);
}

static void hosts_that_are_to_be_stopped_count_as_down_once(void **)
{
    const struct shard shard = {.has_current = true, .current = config_of("rs:5,3", 0)};
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0xFF);
    const struct host_id stopped[] = {{"s1"}, {"s1"}, {"s7"}};
    const struct shard_health health = shard_health(&shard, hosts, HOST_MAX, stopped, 3);
    assert_int_equal(health.health, HEALTH_AT_RISK);
    assert_int_equal(voters_count(health.current.up), 4);
    assert_int_equal(health.spare_count, 0);
    make_hosts(hosts, 0xFD);
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, stopped, 3).health, HEALTH_AT_RISK);
    make_hosts(hosts, 0xFE);
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, stopped, 3).health, HEALTH_STOPPED);
}

static void a_shard_that_nobody_tells_of_is_unavailable(void **)
{
    struct shard shard = {.error = AREG_EUNAVAIL};
    assert_int_equal(health_with(&shard, 0xFF), HEALTH_STOPPED);
    shard.has_current = true;
    shard.current = config_of("repl:3", 0);
    assert_int_equal(health_with(&shard, 0xFF), HEALTH_STOPPED);
}

/* ---------------------------------------------------------------- full hosts */

static void set_free(struct host_asked hosts[HOST_MAX], uint32_t which, uint64_t free_bytes)
{
    for (unsigned i = 0; i < HOST_MAX; i++)
        if (which >> i & 1)
            hosts[i].status.free_bytes = (struct status_number){true, free_bytes};
}

/* The dumb twin of the spare counts: for each set of members, try the loss of each one. */
static void count_spares(struct code code, int spares[1 << HOST_MAX])
{
    for (uint32_t members = 0; members < 1u << code.n; members++) {
        spares[members] = code_is_quorum(code, QUORUM_WRITE, (struct voters){members}) ? HOST_MAX : -1;
        for (unsigned lost = 0; lost < code.n; lost++)
            if (members >> lost & 1 && spares[members & ~(1u << lost)] + 1 < spares[members])
                spares[members] = spares[members & ~(1u << lost)] + 1;
    }
}

static enum health health_for(int spare_count, bool is_whole)
{
    if (spare_count <= 0)
        return spare_count < 0 ? HEALTH_STOPPED : HEALTH_AT_RISK;
    return is_whole ? HEALTH_GOOD : HEALTH_DEGRADED;
}

static void every_mix_of_down_and_full_members_is_judged_right_with_every_code(void **)
{
    for (unsigned c = 0; code_sample(c); c++) {
        const struct shard shard = {.has_current = true, .current = config_of(code_sample(c), 0)};
        const uint32_t all = voters_all(shard.current.code.n).bits;
        int spares[1 << HOST_MAX];
        assert_true(shard.current.code.n <= HOST_MAX);
        count_spares(shard.current.code, spares);
        for (uint32_t up = 0; up <= all; up++) {
            struct host_asked hosts[HOST_MAX];
            make_hosts(hosts, up);
            for (uint32_t roomy = 0; roomy <= all; roomy++) {
                if (roomy & ~up)
                    continue;
                set_free(hosts, all, 0);
                set_free(hosts, roomy, AREG_VALUE_BYTES_MAX);
                const struct shard_health health = shard_health(&shard, hosts, HOST_MAX, NULL, 0);
                assert_int_equal(health.spare_count, spares[up]);
                assert_int_equal(health.read_spare_count, spares[up]);
                assert_int_equal(health.write_spare_count, spares[roomy]);
                assert_int_equal(health.current.full.bits, up & ~roomy);
                assert_int_equal(health.health, health_for(spares[roomy], roomy == all));
            }
        }
    }
}

static bool is_full_with(const char *code, unsigned member_index, uint64_t free_bytes)
{
    const struct host_asked host = {.status.free_bytes = {true, free_bytes}};
    return health_is_full(config_of(code, 0).code, member_index, &host);
}

static void a_member_is_full_when_its_part_of_the_largest_value_does_not_fit(void **)
{
    assert_false(is_full_with("rs:6,4", 0, 4 << 20));
    assert_true(is_full_with("rs:6,4", 0, (4 << 20) - 1));
    assert_true(is_full_with("repl:3", 0, (16 << 20) - 1));
    assert_false(is_full_with("ldr:3,3", 2, 1 << 20));
    assert_true(is_full_with("ldr:3,3", 3, 1 << 20));
}

static void a_small_quota_is_full_when_half_of_it_is_used(void **)
{
    const struct code code = config_of("repl:3", 0).code;
    struct host_asked host = {.status = {.quota_bytes = {true, 4 << 20}, .free_bytes = {true, 2 << 20}}};
    assert_false(health_is_full(code, 0, &host));
    host.status.free_bytes.value--;
    assert_true(health_is_full(code, 0, &host));
}

static void during_a_change_only_the_new_members_need_room(void **)
{
    const struct shard shard = {
        .has_current = true, .current = config_of("repl:3", 0), .has_pending = true, .pending = config_of("repl:3", 3)};
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0x3F);
    set_free(hosts, 0x07, 0);
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).health, HEALTH_GOOD);
    set_free(hosts, 0x18, 0);
    const struct shard_health health = shard_health(&shard, hosts, HOST_MAX, NULL, 0);
    assert_int_equal(health.health, HEALTH_STOPPED);
    assert_int_equal(health.read_spare_count, 1);
    assert_int_equal(health.change, CHANGE_BLOCKED);
}

static void nearly_full_members_that_share_their_fragments_block_no_change(void **)
{
    const struct shard shard = {
        .has_current = true, .current = config_of("rs:5,3", 0), .has_pending = true, .pending = config_of("rs:6,3", 0)};
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0x3F);
    set_free(hosts, 0x1F, 1 << 20);
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).change, CHANGE_UNKNOWN);
    set_free(hosts, 0x1F, 0); /* They still need room for records. */
    assert_int_equal(shard_health(&shard, hosts, HOST_MAX, NULL, 0).change, CHANGE_BLOCKED);
}

static void a_change_is_blocked_while_a_new_member_reaches_no_quorum_of_the_old_ones(void **)
{
    struct shard shard = {.is_selected = true,
                          .has_current = true,
                          .current = config_of("repl:3", 0),
                          .has_pending = true,
                          .pending = config_of("repl:3", 3)};
    struct host_asked hosts[HOST_MAX];
    const struct cluster_view view = {.shards = {.at = &shard, .count = 1}, .hosts = hosts, .host_count = HOST_MAX};
    make_hosts(hosts, 0x3F);
    for (unsigned i = 0; i < 6; i++)
        hosts[i].facts.is_settled = true;
    hosts[0].facts.unheard[0] = 0x38; /* old members need no new ones */
    for (uint32_t missed = 0; missed < 8; missed++) {
        hosts[4].facts.unheard[0] = missed;
        const struct shard_health health = shard_health(&shard, hosts, HOST_MAX, NULL, 0);
        const bool is_blocked = voters_count((struct voters){missed}) > 1;
        assert_int_equal(health.change == CHANGE_BLOCKED, is_blocked);
        assert_int_equal(health.health, is_blocked ? HEALTH_DEGRADED : HEALTH_GOOD);
        assert_int_equal(findings_is_cut(&view, &hosts[4], &hosts[0]), missed & 1);
        assert_false(findings_is_cut(&view, &hosts[0], &hosts[4]));
    }
}

/* ---------------------------------------------------------------- cuts */

/* Five hosts that are up, with a cut for each bit of `cuts`: one of the ten pairs. Returns the shard's health. */
static struct shard_health health_with_cuts(const struct shard *shard, uint32_t cuts, uint32_t missed[5])
{
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0x1F);
    for (unsigned i = 0, pair = 0; i < 5; i++) {
        missed[i] = 0;
        for (unsigned j = 0; j < i; j++)
            missed[i] |= (cuts >> pair++ & 1) << j;
        hosts[i].facts = (struct host_facts){.is_settled = true, .unheard = {missed[i]}};
    }
    return shard_health(shard, hosts, HOST_MAX, NULL, 0);
}

static void any_cuts_lower_the_tolerance_but_never_stop_a_shard(void **)
{
    const struct shard shard = {.has_current = true, .current = config_of("repl:5", 0)};
    for (uint32_t cuts = 0; cuts < 1 << 10; cuts++) {
        uint32_t missed[5];
        const struct shard_health health = health_with_cuts(&shard, cuts, missed);
        const int aside_count = (int)voters_count(health.current.cut_off);
        for (unsigned i = 0; i < 5; i++)
            assert_true(voters_has(health.current.cut_off, i) || !(missed[i] & ~health.current.cut_off.bits));
        assert_true(aside_count <= __builtin_popcount(cuts));
        assert_int_equal(health.spare_count, 2);
        assert_int_equal(health.read_spare_count, aside_count < 2 ? 2 - aside_count : 0);
        assert_int_equal(health.is_split, aside_count > 2);
        assert_int_equal(health.health, health_for(health.read_spare_count, cuts == 0));
    }
    uint32_t missed[5];
    assert_int_equal(health_with_cuts(&shard, 0x3C0, missed).current.cut_off.bits, 1 << 4); /* s4 reaches nobody */
}

static bool s0_misses_s1(unsigned uptime_s, unsigned other_uptime_s, const char *heard)
{
    char texts[2][STATUS_TEXT_BYTES];
    struct host_asked hosts[HOST_MAX];
    make_hosts(hosts, 0x03);
    snprintf(texts[0], sizeof texts[0], "{\"uptime_s\":%u%s}", uptime_s, heard);
    snprintf(texts[1], sizeof texts[1], "{\"uptime_s\":%u}", other_uptime_s);
    host_set_status(&hosts[0], texts[0]);
    host_set_status(&hosts[1], texts[1]);
    hosts_take_facts(hosts, HOST_MAX);
    return host_misses(hosts, &hosts[0], &hosts[1]);
}

static void a_peer_is_missed_only_after_a_long_silence_between_hosts_that_have_run_for_as_long(void **)
{
    assert_true(s0_misses_s1(5, 5, ",\"heard_ms\":{\"s1@tcp://a:1\":5001,\"s2@tcp://a:2\":1,\"s1\":1}"));
    assert_true(s0_misses_s1(5, 5, ",\"heard_ms\":{}"));
    assert_false(s0_misses_s1(5, 5, ",\"heard_ms\":{\"s1@tcp://a:1\":5000,\"s1@tcp://old:1\":99999}"));
    assert_false(s0_misses_s1(4, 5, ",\"heard_ms\":{}"));
    assert_false(s0_misses_s1(5, 4, ",\"heard_ms\":{}"));
    assert_false(s0_misses_s1(5, 5, ""));
}

/* ---------------------------------------------------------------- changes, and other clusters */

/* Each argument is the figure "transfers" of one member; NULL: an older release. */
static struct shard_health health_of_change(const char *first, const char *second)
{
    struct shard shard = {
        .has_current = true, .current = config_of("repl:3", 0), .has_pending = true, .pending = config_of("repl:3", 0)};
    const char *const reports[] = {first, second, ""};
    char texts[3][STATUS_TEXT_BYTES];
    struct host_asked hosts[HOST_MAX];
    shard.pending.index = 1;
    make_hosts(hosts, 0x07);
    for (unsigned i = 0; i < 3; i++) {
        snprintf(texts[i], sizeof texts[i], "{\"transfers\":{%s}}", reports[i] ? reports[i] : "");
        host_set_status(&hosts[i], reports[i] ? texts[i] : NULL);
    }
    hosts_take_facts(hosts, HOST_MAX);
    return shard_health(&shard, hosts, HOST_MAX, NULL, 0);
}

static void a_change_is_paused_or_as_its_worst_worker_and_only_stuck_registers_make_it_unavailable(void **)
{
    static const char *const reports[] = {
        [CHANGE_IDLE] = "\"1/c1\":\"stuck\",\"0/c2\":\"stuck\"",
        [CHANGE_UNKNOWN] = NULL,
        [CHANGE_MOVING] = "\"0/c1\":\"moving\"",
        [CHANGE_PAUSED] = "\"0/c1\":\"paused\"",
        [CHANGE_STUCK] = "\"0/c1\":\"stuck\"",
    };
    static const enum change_state states[] = {CHANGE_IDLE, CHANGE_UNKNOWN, CHANGE_MOVING, CHANGE_STUCK, CHANGE_PAUSED};
    for (unsigned i = 0; i < 5; i++)
        for (unsigned j = 0; j < 5; j++) {
            const struct shard_health health = health_of_change(reports[states[i]], reports[states[j]]);
            assert_int_equal(health.change, states[i > j ? i : j]);
            assert_int_equal(health.health, health.change == CHANGE_STUCK ? HEALTH_STOPPED : HEALTH_GOOD);
        }
}

static void a_silent_host_with_another_digest_is_of_another_cluster(void **)
{
    char same[] = "{\"genesis\":\"ab000000000000000000000000000001\"}";
    char other[] = "{\"genesis\":\"ab000000000000000000000000000002\"}";
    char nonsense[] = "{\"genesis\":\"ab00000000000000000000000000000x\"}";
    struct config config = config_of("repl:3", 0);
    struct host_asked hosts[HOST_MAX];
    config.cluster = (struct config_id){{[0] = 0xab, [15] = 1}};
    config.members[0].incarnation = 7;
    make_hosts(hosts, 0x07);
    host_set_status(&hosts[0], same);
    assert_int_equal(member_state(&config, 0, &hosts[0]), MEMBER_SILENT);
    host_set_status(&hosts[0], nonsense);
    assert_int_equal(member_state(&config, 0, &hosts[0]), MEMBER_SILENT);
    host_set_status(&hosts[0], other);
    assert_int_equal(member_state(&config, 0, &hosts[0]), MEMBER_FOREIGN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_shard_is_at_risk_exactly_when_the_loss_of_some_member_stops_it),
        cmocka_unit_test(a_pending_configuration_needs_its_own_quorum_too),
        cmocka_unit_test(a_member_adds_no_tolerance_while_a_configuration_names_its_old_address),
        cmocka_unit_test(strangers_and_hosts_that_lost_their_disks_do_not_count),
        cmocka_unit_test(a_host_that_does_not_know_the_configuration_takes_no_part),
        cmocka_unit_test(hosts_that_are_to_be_stopped_count_as_down_once),
        cmocka_unit_test(a_shard_that_nobody_tells_of_is_unavailable),
        cmocka_unit_test(every_mix_of_down_and_full_members_is_judged_right_with_every_code),
        cmocka_unit_test(a_member_is_full_when_its_part_of_the_largest_value_does_not_fit),
        cmocka_unit_test(a_change_is_blocked_while_a_new_member_reaches_no_quorum_of_the_old_ones),
        cmocka_unit_test(a_small_quota_is_full_when_half_of_it_is_used),
        cmocka_unit_test(nearly_full_members_that_share_their_fragments_block_no_change),
        cmocka_unit_test(during_a_change_only_the_new_members_need_room),
        cmocka_unit_test(any_cuts_lower_the_tolerance_but_never_stop_a_shard),
        cmocka_unit_test(a_peer_is_missed_only_after_a_long_silence_between_hosts_that_have_run_for_as_long),
        cmocka_unit_test(a_change_is_paused_or_as_its_worst_worker_and_only_stuck_registers_make_it_unavailable),
        cmocka_unit_test(a_silent_host_with_another_digest_is_of_another_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
