/* The protocol of the map on real replicas: founding, serial numbers, conditional writes and new pools. */
#include "client/map/job.h"

#include "server/replica/keep.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define PATIENCE_NS (5000 * MS)

static struct map_job *job;
static const struct map_result *result;
/* The admin dies when it has sent so many requests: all later ones are lost. */
static unsigned requests_left;

static bool until_death(unsigned host_index, const struct request *request)
{
    (void)host_index;
    (void)request;
    return requests_left > 0 && requests_left-- > 0;
}

static void drop_job(void)
{
    map_job_destroy(job, world.client, world.now_ns);
    job = NULL;
    while (client_next_done(world.client, &world.done))
        world_drop();
}

/* Another admin, which knows nothing yet. */
static void next_admin(void)
{
    static uint64_t seed = 1;
    const char *const seeds[] = {world.cluster.hosts[0].address};
    const struct client_options options = {.random_seed = ++seed, .inflight_max = 256, .seeds = seeds, .seed_count = 1};
    drop_job();
    world_lose_all();
    client_destroy(world.client);
    world.client = client_create(&options, world.now_ns);
    world.told_count = 0;
    world.on_request = NULL;
    world_settle();
}

/* False: `is_halted` has become true. */
static bool run_until(struct map_job *running, bool (*is_halted)(void))
{
    struct runner *runner = map_job_runner(running);
    for (unsigned turn = 0; turn < 10000; turn++) {
        runner_run(runner, world.client, (struct machine_time){.now_ns = world.now_ns});
        if (map_job_result(running))
            return true;
        world_settle();
        for (; client_next_done(world.client, &world.done); world_drop())
            assert_true(runner_take(runner, (struct machine_time){.now_ns = world.now_ns}, &world.done));
        if (is_halted && is_halted())
            return false;
        uint64_t wake_ns = client_wake_ns(world.client);
        wake_ns = runner_wake_ns(runner) < wake_ns ? runner_wake_ns(runner) : wake_ns;
        world.now_ns = wake_ns > world.now_ns ? wake_ns : world.now_ns;
        world_tick();
    }
    fail_msg("the job does not end");
    return false;
}

static bool is_dead(void)
{
    return world.on_request == until_death && requests_left == 0;
}

/* AREG_ECANCELED: the admin has died. */
static enum areg_error run(struct map_job_options options)
{
    options.patience_ns = PATIENCE_NS;
    struct map_job *created = map_job_create(&options);
    drop_job();
    job = created;
    if (!run_until(job, is_dead))
        return AREG_ECANCELED;
    result = map_job_result(job);
    return result->error;
}

static void add_pool(struct map *map, const char *name, uint32_t first, const char *hosts)
{
    struct map_pool pool = {.pool = {.shard_first = first, .shard_count = first == MAP_SHARD ? 1 : 2},
                            .state = first == MAP_SHARD ? POOL_READY : POOL_CREATING,
                            .is_on_all = true,
                            .shards = calloc(2, sizeof(struct map_shard))};
    snprintf(pool.pool.name, sizeof pool.pool.name, "%s", name);
    pool.pool.kind = POOL_DECIDED;
    assert_int_equal(code_parse("repl:3", &pool.pool.code), AREG_OK);
    for (unsigned i = 0; i < 3; i++)
        pool.shards[0].members[i] = pool.shards[1].members[i] = (uint8_t)(hosts[i] - '0');
    assert_non_null(map_add_pool(map, &pool));
}

static enum areg_error found(const char *hosts)
{
    struct map *genesis = map_of_genesis(&world.cluster);
    struct map *draft = map_copy(genesis);
    add_pool(draft, MAP_POOL_NAME, MAP_SHARD, hosts);
    const enum areg_error error = run((struct map_job_options){.goal = MAP_FOUND, .edited = draft});
    map_unref(draft);
    map_unref(genesis);
    return error;
}

static struct map *read_map(void)
{
    assert_int_equal(run((struct map_job_options){.goal = MAP_READ, .may_write = true}), AREG_OK);
    return result->map;
}

static enum areg_error set_limit(struct map *base, uint64_t bytes_per_s)
{
    struct map *edited = map_copy(base);
    edited->bytes_per_s = bytes_per_s;
    const enum areg_error error = run((struct map_job_options){.goal = MAP_WRITE, .base = base, .edited = edited});
    map_unref(edited);
    return error;
}

static struct map *with_pool(const struct map *base, const char *hosts)
{
    struct map *edited = map_copy(base);
    const struct map_pool *old = map_pool_named(edited, "videos");
    if (old)
        map_remove_pool(edited, (unsigned)(old - edited->pools));
    add_pool(edited, "videos", edited->next_pool_number++ * POOL_SHARD_SPAN, hosts);
    return edited;
}

static enum areg_error create_pool(const char *hosts)
{
    struct map *base = read_map();
    struct map *edited = with_pool(base, hosts);
    const enum areg_error error =
        run((struct map_job_options){.goal = MAP_CREATE_POOL, .base = base, .edited = edited});
    map_unref(edited);
    return error;
}

static enum areg_error change(const char *hosts, uint64_t map_serial)
{
    const struct config wanted = world.configs[world_describe(0, "repl:3", hosts)];
    return world_do((struct client_op){.kind = CLIENT_RECONFIGURE,
                                       .deadline_ns = world.now_ns + PATIENCE_NS,
                                       .change = {.goal = RECONFIGURE_CHANGE,
                                                  .wanted = &wanted,
                                                  .expected = world.configs[0].id,
                                                  .map_serial = map_serial}},
                    "");
}

/* The members that the map wants for a shard, as digits. */
static const char *members(const struct map *map, uint32_t shard)
{
    static char digits[4];
    for (unsigned i = 0; i < 3; i++)
        digits[i] = (char)('0' + map_shard(map, shard)->members[i]);
    return digits;
}

/* Whether all hosts that name a finalized configuration of the shard name the same one. */
static bool has_one_final(uint32_t shard)
{
    struct slice first = {0};
    bool is_same = true;
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++) {
        struct test_reply answer;
        test_host_read(world_host(i), &(struct request){.kind = MESSAGE_HINT, .shard = shard}, &answer);
        if (answer.reply.status == REPLY_OK && first.bytes == 0)
            first = slice_copy(answer.reply.next.descriptor);
        is_same &= answer.reply.status != REPLY_OK || slice_equal(first, answer.reply.next.descriptor);
        test_reply_fini(&answer);
    }
    is_same &= first.bytes > 0;
    slice_unref(&first);
    return is_same;
}

static int open_world(void **)
{
    world_open("repl:3", "012");
    return 0;
}

static int close_world(void **)
{
    drop_job();
    world_close();
    return 0;
}

/* Run `claim` once for each request after which its first admin can die. It returns false if that admin has ended. */
static void for_each_death(bool (*claim)(unsigned request_count))
{
    unsigned request_count = 1;
    for (; claim(request_count); request_count++) {
        close_world(NULL);
        open_world(NULL);
    }
    assert_true(request_count > 10);
}

static void die_after(unsigned request_count)
{
    requests_left = request_count;
    world.on_request = until_death;
}

/* ---------------------------------------------------------------- founding */

/* An empty vote has replaced that on the founding. */
static bool is_swept(unsigned host_index)
{
    unsigned last = 0;
    for (unsigned i = 0; i < world.config_count; i++)
        last = world.configs[i].shard == 0 ? i : last;
    const struct acceptor acceptor = world_state(last, host_index).acceptor;
    return acceptor.accepted.round > 0 && acceptor.descriptor.bytes == 0;
}

static void before_the_founding_the_map_is_that_of_the_cluster_file(void **)
{
    assert_true(read_map()->serial == 0 && !map_is_founded(result->map));
    assert_int_equal(run((struct map_job_options){.goal = MAP_FOUND}), AREG_ENOTFOUND);
}

static void silence(const char *hosts)
{
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++)
        world.hosts[i].is_silent = strchr(hosts, (int)('0' + i)) != NULL;
}

static enum areg_error try_read(void)
{
    return run((struct map_job_options){.goal = MAP_READ});
}

static void no_map_needs_a_quorum_of_members(void **)
{
    silence("234567");
    assert_true(try_read() == AREG_OK && result->map->serial == 0);
    silence("12");
    world.now_ns += MS;
    assert_int_equal(try_read(), AREG_EUNAVAIL); /* The earlier answer is no proof for a later read. */
}

/* Hosts 0 and 1 have missed the founding, and they answer. */
static void found_without_first_hosts(void)
{
    assert_int_equal(change("345", 0), AREG_OK);
    world_drop();
    silence("012");
    assert_int_equal(found("345"), AREG_OK);
    silence("234567");
    next_admin();
}

static void retired_members_do_not_show_that_there_is_no_map(void **)
{
    found_without_first_hosts();
    assert_int_equal(try_read(), AREG_EUNAVAIL);
    silence("");
    assert_true(read_map()->serial == 2);
}

static void as_pending(unsigned host_index, struct reply *reply)
{
    if (host_index < 3 && reply->next.status == LINK_FINALIZED && reply->kind == MESSAGE_READ_CONFIG)
        *reply = (struct reply){reply->kind, reply->op, reply->phase, .next = {LINK_PENDING, reply->next.descriptor}};
    else if (host_index < 3 && reply->kind == MESSAGE_HINT)
        *reply = (struct reply){reply->kind, reply->op, reply->phase, .status = REPLY_UNKNOWN_CONFIG};
}

static void members_with_a_successor_do_not_show_that_there_is_no_map(void **)
{
    found_without_first_hosts();
    world.on_reply = as_pending;
    assert_int_equal(try_read(), AREG_EUNAVAIL);
}

static enum fence_state shown_fence;

/* Hosts 0 and 1 show no map. With a fence, they show it only in their greetings, as if it had just changed. */
static void as_ignorant(unsigned host_index, struct reply *reply)
{
    if (host_index < 2 && reply->kind == MESSAGE_HELLO) {
        reply->fence = shown_fence;
        reply->hello.map_serial = reply->hello.copy_serial = 0;
    } else if (host_index < 2 && (shown_fence == FENCE_NONE || reply->kind == MESSAGE_HINT)) {
        *reply = (struct reply){reply->kind, reply->op, reply->phase, .status = REPLY_UNKNOWN_CONFIG};
    }
}

static void fenced_starting_and_empty_hosts_do_not_show_that_there_is_no_map(void **)
{
    assert_int_equal(found("345"), AREG_OK);
    silence("234567");
    world.on_reply = as_ignorant;
    for (shown_fence = FENCE_NONE; shown_fence <= FENCE_DAMAGED; shown_fence++) {
        next_admin();
        assert_int_equal(try_read(), AREG_EUNAVAIL);
    }
}

static bool loses_copies(unsigned host_index, const struct request *request)
{
    (void)host_index;
    return request->kind != MESSAGE_WRITE_MAP;
}

static void members_without_a_copy_still_show_that_there_is_a_map(void **)
{
    world.on_request = loses_copies;
    assert_int_equal(found("345"), AREG_OK);
    silence("34567");
    next_admin();
    assert_int_equal(try_read(), AREG_EUNAVAIL);
}

static void the_founding_takes_the_configurations_and_moves_nothing(void **)
{
    assert_int_equal(change("145", 0), AREG_OK);
    world_drop();
    world_clear_log();
    assert_int_equal(found("234"), AREG_OK);
    assert_true(result->is_written && result->map->serial == 2);
    assert_string_equal(members(result->map, 0), "145");
    assert_string_equal(members(result->map, MAP_SHARD), "234");
    assert_int_equal(world_count(0, MESSAGE_TRANSFER, -1), 0);
    assert_true(is_swept(4));
    next_admin();
    assert_int_equal(found("567"), AREG_OK);
    assert_true(!result->is_written && result->map->serial == 2);
}

static bool second_founder_agrees(unsigned request_count)
{
    die_after(request_count);
    const bool has_died = found("012") == AREG_ECANCELED;
    const bool is_decided = world_state(0, 0).acceptor.descriptor.bytes > 0;
    next_admin();
    assert_int_equal(found("345"), AREG_OK);
    assert_true(result->map->serial == 2 && has_one_final(MAP_SHARD));
    if (is_decided)
        assert_string_equal(members(result->map, MAP_SHARD), "012");
    return has_died;
}

static void an_interrupted_founding_is_completed_or_replaced_but_never_doubled(void **)
{
    for_each_death(second_founder_agrees);
}

static bool loses_finalizations(unsigned host_index, const struct request *request)
{
    (void)host_index;
    return request->kind != MESSAGE_FINALIZE;
}

static void a_decided_founding_stops_proposers_without_a_map(void **)
{
    world.on_request = loses_finalizations;
    assert_int_equal(found("345"), AREG_EUNAVAIL);
    next_admin();
    const struct request older = {.kind = MESSAGE_PREPARE, .prepare.ballot = {99, 1}};
    assert_int_equal(world_request(0, 0, older), REPLY_OLD_MAP);
    assert_int_equal(change("123", 0), AREG_ESTALE);
    assert_true(world.done.later_serial == 1 && world.done.pending.bytes == 0);
    world_drop();
    assert_int_equal(run((struct map_job_options){.goal = MAP_FOUND}), AREG_OK);
    assert_string_equal(members(result->map, MAP_SHARD), "345");
    assert_int_equal(change("123", 2), AREG_OK);
}

/* ---------------------------------------------------------------- serial numbers */

static bool sweep_finds_host_3(uint64_t map_serial)
{
    const struct client_op op = {.kind = CLIENT_RECONFIGURE,
                                 .change = {.goal = RECONFIGURE_FINISH, .map_serial = map_serial}};
    assert_int_equal(world_do(op, ""), AREG_OK);
    const struct config *found = &world.configs[world_config_of(world.done.current)];
    world_drop();
    return config_member_index(found, &world.cluster.hosts[3].id) >= 0;
}

static bool old_plan_stays_out(unsigned request_count)
{
    assert_int_equal(found("012"), AREG_OK);
    die_after(request_count);
    const bool has_died = change("123", 2) != AREG_OK;
    world_drop();
    next_admin();
    assert_int_equal(set_limit(read_map(), 1), AREG_OK);
    const bool is_named = sweep_finds_host_3(3);
    next_admin();
    if (!is_named) {
        assert_int_equal(change("123", 2), AREG_ESTALE);
        assert_true(world.done.later_serial == 3);
        world_drop();
    }
    assert_int_equal(sweep_finds_host_3(3), is_named);
    return has_died;
}

static void after_a_sweep_no_plan_of_an_older_map_is_decided(void **)
{
    for_each_death(old_plan_stays_out);
}

static void only_force_gives_up_maps_that_a_host_has_seen(void **)
{
    assert_int_equal(found("012"), AREG_OK);
    const struct request lost = {
        .kind = MESSAGE_PREPARE, .prepare.ballot = {99, 1}, .knows_maps = true, .map_serial = 5};
    assert_int_equal(world_request(0, 1, lost), REPLY_OK);
    world_restart(1);
    assert_int_equal(change("123", 2), AREG_ESTALE);
    const uint64_t later_serial = world.done.later_serial;
    world_drop();
    assert_int_equal(run((struct map_job_options){.goal = MAP_READ, .serial = later_serial}), AREG_OK);
    assert_true(result->map->serial == 2);
    assert_int_equal(run((struct map_job_options){.goal = MAP_READ, .serial = later_serial, .may_write = true}),
                     AREG_EUNAVAIL);
    assert_non_null(strstr(result->detail, "rescue --force"));
    assert_int_equal(run((struct map_job_options){.goal = MAP_READ, .is_forced = true}), AREG_OK);
    assert_true(result->map->serial == 5 + (1 << 20) && result->map->next_pool_number == 1025);
    assert_int_equal(change("123", result->map->serial), AREG_OK);
}

static void a_register_that_has_gone_back_takes_the_latest_copy(void **)
{
    char why[CLUSTER_WHY_BYTES];
    assert_int_equal(found("012"), AREG_OK);
    struct map *later = with_pool(result->map, "567");
    later->serial = 7;
    assert_int_equal(map_seal(later, why), AREG_OK);
    struct request request = {.kind = MESSAGE_WRITE_MAP, .payload = later->encoded};
    digest_of(later->encoded, request.write_map.digest);
    assert_int_equal(world_request(0, 6, request), REPLY_OK);
    map_unref(later);
    assert_int_equal(run((struct map_job_options){.goal = MAP_READ, .serial = 7, .may_write = true}), AREG_OK);
    assert_true(result->map->serial == 8 && map_pool_named(result->map, "videos"));
}

/* ---------------------------------------------------------------- disasters */

static bool spares_the_lost(unsigned host_index, const struct request *request)
{
    (void)request;
    return host_index < 5;
}

static bool is_spared_until_death(unsigned host_index, const struct request *request)
{
    return host_index < 5 && until_death(host_index, request);
}

static uint64_t largest_serial(void)
{
    uint64_t serial = 0;
    for (unsigned i = 0; i < 5; i++) {
        struct test_reply answer;
        test_host_read(world_host(i), &(struct request){.kind = MESSAGE_HELLO}, &answer);
        serial = answer.reply.hello.map_serial > serial ? answer.reply.hello.map_serial : serial;
        test_reply_fini(&answer);
    }
    return serial;
}

static enum areg_error recreate(struct map *copy, const char *hosts)
{
    struct map *draft = map_copy(copy);
    map_remove_pool(draft, draft->pool_count - 1);
    add_pool(draft, MAP_POOL_NAME, MAP_SHARD, hosts);
    const uint64_t serial = largest_serial(); /* as the command does */
    const enum areg_error error = run((struct map_job_options){
        .goal = MAP_RECREATE, .shards = (uint32_t[]){MAP_SHARD}, .shard_count = 1, .edited = draft, .serial = serial});
    map_unref(draft);
    return error;
}

static bool map_can_be_edited_again(unsigned request_count)
{
    assert_int_equal(found("567"), AREG_OK);
    assert_int_equal(set_limit(result->map, 7), AREG_OK);
    struct map *copy = map_ref(result->map);
    next_admin();
    requests_left = request_count;
    world.on_request = is_spared_until_death;
    const bool has_died = recreate(copy, "012") != AREG_OK;
    next_admin();
    world.on_request = spares_the_lost;
    assert_int_equal(recreate(copy, "234"), AREG_OK);
    assert_true(result->map->bytes_per_s == 7 && result->map->serial > copy->serial + (1 << 20));
    map_unref(copy);
    next_admin();
    world.on_request = spares_the_lost;
    assert_int_equal(set_limit(read_map(), 8), AREG_OK);
    return has_died;
}

static void a_map_without_members_is_made_anew_from_a_copy_also_after_an_interruption(void **)
{
    for_each_death(map_can_be_edited_again);
}

static bool has_joined;

static bool is_not_greeted_after_joining(unsigned host_index, const struct request *request)
{
    has_joined |= request->kind == MESSAGE_JOIN;
    return spares_the_lost(host_index, request) && !(has_joined && request->kind == MESSAGE_HELLO);
}

static void a_map_that_is_made_anew_is_ahead_of_members_that_miss_the_greeting(void **)
{
    assert_int_equal(found("567"), AREG_OK);
    struct map *copy = map_ref(result->map);
    for (unsigned i = 0; i < 2; i++) {
        next_admin();
        has_joined = false;
        world.on_request = is_not_greeted_after_joining;
        assert_int_equal(recreate(copy, i == 0 ? "012" : "234"), AREG_OK);
        assert_true(result->map->serial >= largest_serial());
    }
    map_unref(copy);
}

static void only_a_rescue_changes_a_restored_shard(void **)
{
    unsigned revived_count;
    assert_int_equal(found("345"), AREG_OK);
    for (unsigned i = 0; i < 3; i++) {
        struct store_txn *txn = test_host_begin(world_host(i), STORE_WRITE);
        assert_int_equal(keep_accept(txn, &revived_count), AREG_OK);
        assert_int_equal(store_commit(txn), AREG_OK);
        world_restart(i); /* Data is accepted only while its host is stopped. */
    }
    world_clear_log();
    assert_int_equal(change("123", 2), AREG_EINVAL);
    assert_non_null(strstr(world.done.detail, "rescue --force"));
    assert_int_equal(world_count(0, MESSAGE_PREPARE, -1), 0);
    world_drop();
    const struct rescue rescue = {.may_force = true, .must_force = true};
    const struct client_op op = {.kind = CLIENT_RECONFIGURE,
                                 .change = {.goal = RECONFIGURE_FINISH, .map_serial = 2, .rescue = &rescue}};
    assert_int_equal(world_do(op, ""), AREG_OK);
}

/* ---------------------------------------------------------------- writing */

static void an_edit_of_an_old_map_is_a_conflict(void **)
{
    assert_int_equal(found("012"), AREG_OK);
    struct map *base = map_ref(result->map);
    assert_int_equal(set_limit(base, 1), AREG_OK);
    assert_int_equal(set_limit(base, 2), AREG_ESTALE);
    assert_true(!result->is_written && result->map->serial == 3 && result->map->bytes_per_s == 1);
    map_unref(base);
}

static uint64_t deaf_until_ns;

static void hides_puts_of_the_map(unsigned host_index, struct reply *reply)
{
    (void)host_index;
    const struct logged *last = &world.log[world.log_count - 1];
    if (reply->kind == MESSAGE_PUT_DATA && world.now_ns < deaf_until_ns &&
        slice_equal(last->key, slice_borrow(MAP_KEY, strlen(MAP_KEY))))
        reply->op = 0;
}

static bool is_deafness_over(void)
{
    return world.now_ns >= deaf_until_ns;
}

static void an_unknown_outcome_is_settled_also_after_later_edits(void **)
{
    assert_int_equal(found("012"), AREG_OK);
    for (unsigned later_count = 0; later_count < 3; later_count++) {
        struct map *edited = map_copy(read_map());
        edited->bytes_per_s = 100 + later_count;
        struct map_job *slow = map_job_create(&(struct map_job_options){
            .goal = MAP_WRITE, .base = result->map, .edited = edited, .patience_ns = PATIENCE_NS});
        world.on_reply = hides_puts_of_the_map;
        deaf_until_ns = world.now_ns + PATIENCE_NS;
        assert_false(run_until(slow, is_deafness_over));
        for (unsigned i = 0; i < later_count; i++)
            assert_int_equal(set_limit(read_map(), i), AREG_OK);
        assert_true(run_until(slow, NULL));
        assert_int_equal(map_job_result(slow)->error, AREG_OK);
        assert_true(map_job_result(slow)->map->serial == edited->serial + 1 + later_count);
        map_job_destroy(slow, NULL, 0);
        map_unref(edited);
    }
}

static void the_last_128_maps_are_kept(void **)
{
    assert_int_equal(found("012"), AREG_OK);
    while (result->map->serial < MAP_EARLIER_COUNT + 3)
        assert_int_equal(set_limit(result->map, result->map->serial + 1), AREG_OK);
    for (uint64_t serial = 1; serial <= MAP_EARLIER_COUNT + 4; serial++) {
        const bool is_kept = serial >= 3 && serial <= MAP_EARLIER_COUNT + 3;
        assert_int_equal(run((struct map_job_options){.goal = MAP_READ_EARLIER, .serial = serial}),
                         is_kept ? AREG_OK : AREG_ENOTFOUND);
        assert_true(!is_kept || result->map->bytes_per_s == serial);
    }
}

/* ---------------------------------------------------------------- pools */

static void assert_pool_works(void)
{
    const struct map_pool *pool = map_pool_named(read_map(), "videos");
    assert_int_equal(pool->state, POOL_READY);
    for (uint32_t shard = pool->pool.shard_first; shard < pool->pool.shard_first + 2; shard++) {
        assert_true(has_one_final(shard));
        assert_int_equal(world_do((struct client_op){.kind = CLIENT_DEL, .is_in_shard = true, .shard = shard}, "k"),
                         AREG_OK);
    }
    world_drop();
}

static bool creation_can_be_repeated(unsigned request_count)
{
    assert_int_equal(found("012"), AREG_OK);
    read_map();
    struct map *edited = with_pool(result->map, "345");
    die_after(request_count);
    const bool has_died =
        run((struct map_job_options){.goal = MAP_CREATE_POOL, .base = result->map, .edited = edited}) != AREG_OK;
    map_unref(edited);
    next_admin();
    const struct map_pool *pool = map_pool_named(read_map(), "videos");
    if (!pool || pool->state != POOL_READY)
        assert_int_equal(create_pool("456"), AREG_OK);
    next_admin();
    assert_pool_works();
    return has_died;
}

static void an_interrupted_creation_leaves_a_whole_pool_or_can_be_repeated(void **)
{
    for_each_death(creation_can_be_repeated);
}

static bool has_finalized(void)
{
    return world_count(0, MESSAGE_FINALIZE, -1) > 0;
}

/* A creation that pauses before it sets its pool ready. */
static struct map_job *begin_creation(void)
{
    assert_int_equal(found("012"), AREG_OK);
    struct map *edited = with_pool(result->map, "345");
    struct map_job *slow = map_job_create(&(struct map_job_options){
        .goal = MAP_CREATE_POOL, .base = result->map, .edited = edited, .patience_ns = PATIENCE_NS});
    map_unref(edited);
    world_clear_log();
    assert_false(run_until(slow, has_finalized));
    return slow;
}

static void end_creation(struct map_job *slow, enum areg_error error, const char *detail)
{
    assert_true(run_until(slow, NULL));
    assert_int_equal(map_job_result(slow)->error, error);
    assert_true(map_job_result(slow)->is_written);
    assert_non_null(strstr(map_job_result(slow)->detail, detail));
    map_job_destroy(slow, NULL, 0);
}

static void other_edits_do_not_disturb_a_creation(void **)
{
    struct map_job *slow = begin_creation();
    assert_int_equal(set_limit(read_map(), 7), AREG_OK);
    end_creation(slow, AREG_OK, "");
    assert_pool_works();
    assert_true(result->map->bytes_per_s == 7);
}

static void of_two_creations_of_one_name_the_later_one_wins(void **)
{
    struct map_job *slow = begin_creation();
    assert_int_equal(create_pool("456"), AREG_OK);
    end_creation(slow, AREG_ESTALE, "at the same time");
    assert_pool_works();
}

static void a_creation_does_not_set_the_reservation_of_another_ready(void **)
{
    struct map_job *slow = begin_creation();
    struct map *edited = with_pool(read_map(), "456");
    assert_int_equal(run((struct map_job_options){.goal = MAP_WRITE, .base = result->map, .edited = edited}), AREG_OK);
    map_unref(edited);
    end_creation(slow, AREG_ESTALE, "at the same time");
    assert_int_equal(map_pool_named(read_map(), "videos")->state, POOL_CREATING);
}

static void a_pool_is_not_set_ready_on_a_host_that_leaves(void **)
{
    struct map_job *slow = begin_creation();
    struct map *edited = map_copy(read_map());
    edited->hosts[4].weight = 0;
    edited->hosts[4].is_leaving = true;
    assert_int_equal(run((struct map_job_options){.goal = MAP_WRITE, .base = result->map, .edited = edited}), AREG_OK);
    map_unref(edited);
    end_creation(slow, AREG_ESTALE, "host s4 was removed");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)
    const struct CMUnitTest tests[] = {
        TEST(before_the_founding_the_map_is_that_of_the_cluster_file),
        TEST(no_map_needs_a_quorum_of_members),
        TEST(retired_members_do_not_show_that_there_is_no_map),
        TEST(members_with_a_successor_do_not_show_that_there_is_no_map),
        TEST(fenced_starting_and_empty_hosts_do_not_show_that_there_is_no_map),
        TEST(members_without_a_copy_still_show_that_there_is_a_map),
        TEST(the_founding_takes_the_configurations_and_moves_nothing),
        TEST(an_interrupted_founding_is_completed_or_replaced_but_never_doubled),
        TEST(a_decided_founding_stops_proposers_without_a_map),
        TEST(after_a_sweep_no_plan_of_an_older_map_is_decided),
        TEST(only_force_gives_up_maps_that_a_host_has_seen),
        TEST(a_register_that_has_gone_back_takes_the_latest_copy),
        TEST(a_map_without_members_is_made_anew_from_a_copy_also_after_an_interruption),
        TEST(a_map_that_is_made_anew_is_ahead_of_members_that_miss_the_greeting),
        TEST(only_a_rescue_changes_a_restored_shard),
        TEST(an_edit_of_an_old_map_is_a_conflict),
        TEST(an_unknown_outcome_is_settled_also_after_later_edits),
        TEST(the_last_128_maps_are_kept),
        TEST(an_interrupted_creation_leaves_a_whole_pool_or_can_be_repeated),
        TEST(other_edits_do_not_disturb_a_creation),
        TEST(of_two_creations_of_one_name_the_later_one_wins),
        TEST(a_creation_does_not_set_the_reservation_of_another_ready),
        TEST(a_pool_is_not_set_ready_on_a_host_that_leaves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
