/* A cluster whose view the tests write, and a member of its map's shard that runs the automatic rebuild. */
#ifndef TESTS_UNIT_RECONFIG_HEALTH_REBUILD_BENCH_H
#define TESTS_UNIT_RECONFIG_HEALTH_REBUILD_BENCH_H

#include "reconfig/health/rebuild.h"

#include "core/base/time_units.h"
#include "core/cluster/map_pools.h"
#include "core/cluster/rescue.h"
#include "reconfig/placement/map_edit.h"
#include "tests/fault/memory.h"
#include "tests/unit/helpers.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define WALL_NS (UINT64_C(1800000000) * SECOND)

enum { HOST_MAX = 9, SHARD_MAX = 2 * HOST_MAX + 2, AFTER_S = 600 };

static struct bench {
    struct map *map;
    struct map_edit edit; /* of the map; it is always open */
    struct cluster_view view;
    struct shard shards[SHARD_MAX];
    struct host_asked hosts[HOST_MAX];
    char texts[HOST_MAX][256];

    struct rebuild_watch watch;
    uint64_t now_ns;
    enum areg_error write_error;
    enum areg_error settings_error;
    struct cluster_settings settings; /* as the rounds have written them */
    struct map *written;              /* by the last round; or NULL */
    char news[REBUILD_WHY_BYTES];
} bench;

/* ---------------------------------------------------------------- the cluster */

static inline struct host_id id_of(unsigned host)
{
    struct host_id id = {0};
    snprintf(id.text, sizeof id.text, "s%u", host);
    return id;
}

__attribute__((format(printf, 2, 3))) static inline void set_status(unsigned host, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(bench.texts[host], sizeof bench.texts[host], format, arguments);
    va_end(arguments);
    host_set_status(&bench.hosts[host], bench.texts[host]);
}

/* Its three slots in the pool "default" have `fragment_bytes` together. */
static inline void set_space(unsigned host, uint64_t used_bytes, uint64_t capacity_bytes, uint64_t fragment_bytes)
{
    set_status(host,
               "{\"store\":{\"used_bytes\":%" PRIu64 ",\"free_bytes\":%" PRIu64 ",\"pool_usage\":{\"0\":[3,1,1,%" PRIu64
               "]}}}",
               used_bytes, capacity_bytes - used_bytes, fragment_bytes);
}

static inline void add_shard(const struct map_pool *pool, uint32_t number)
{
    struct shard *shard = &bench.shards[bench.view.shards.count++];
    *shard = (struct shard){number, &pool->pool, .is_selected = true, .has_current = true};
    assert_true(map_wanted_config(bench.map, number, &shard->current));
}

/* Make the edit. Then all shards are as the map wants them, and all hosts are up and have room. */
static inline void commit(void)
{
    if (!map_edit_finish(&bench.edit))
        fail_msg("%s", bench.edit.why);
    map_unref(bench.map);
    bench.map = map_ref(bench.edit.map);
    map_edit_fini(&bench.edit);
    assert_true(map_edit_begin(&bench.edit, bench.map));
    bench.view =
        (struct cluster_view){{bench.map, .at = bench.shards}, bench.hosts, .host_count = bench.map->host_count};
    for (const struct map_pool *pool = bench.map->pools; pool < bench.map->pools + bench.map->pool_count; pool++)
        for (unsigned i = 0; i < pool->pool.shard_count; i++)
            add_shard(pool, pool->pool.shard_first + i);
    bench.shards[bench.view.shards.count] = (struct shard){.error = AREG_EUNAVAIL}; /* It is not in the view. */
    for (unsigned i = 0; i < bench.map->host_count; i++) {
        bench.hosts[i] = (struct host_asked){id_of(i), .is_up = true, .has_answered = true,
                                             .hello = {.host = id_of(i), .incarnation = 1}};
        memcpy(bench.hosts[i].address, bench.map->hosts[i].address, sizeof bench.hosts[i].address);
        set_space(i, GIB, 100 * GIB, 0);
    }
}

static inline int stop(void **)
{
    if (bench.map)
        map_edit_fini(&bench.edit);
    map_unref(bench.map);
    map_unref(bench.written);
    cluster_settings_fini(&bench.settings);
    cluster_settings_fini(&bench.view.settings);
    memset(&bench, 0, sizeof bench);
    return 0;
}

static inline void add_pool(struct map *map, struct pool pool)
{
    struct map_shard *shards = calloc(pool.shard_count, sizeof *shards);
    assert_non_null(shards);
    for (unsigned i = 0; i < pool.shard_count; i++)
        for (unsigned j = 0; j < pool.code.n; j++)
            shards[i].members[j] = (uint8_t)((i + j) % map->host_count);
    map_add_pool(map, &(struct map_pool){pool, POOL_READY, .is_on_all = true, .shards = shards});
}

/* Hosts s0, s1, ..., and two pools. In each, shard i is on the `copy_count` hosts from si on. */
static inline void start(unsigned host_count, unsigned copy_count)
{
    char why[CLUSTER_WHY_BYTES];
    stop(NULL);
    struct map *map = bench.map = calloc(1, sizeof *map);
    assert_non_null(map);
    atomic_init(&map->reference_count, 1);
    map->next_pool_number = 2;
    /* NOLINTNEXTLINE(bugprone-too-small-loop-variable): at most HOST_COUNT_MAX */
    for (; map->host_count < host_count; map->host_count++) {
        struct map_host *host = &map->hosts[map->host_count];
        *host = (struct map_host){id_of(map->host_count), .weight = 100, .incarnation = 1};
        snprintf(host->address, sizeof host->address, "tcp://%s:1", id_of(map->host_count).text);
    }
    const struct code code = code_plain(copy_count, 1);
    add_pool(map, (struct pool){.name = "default", .code = code, .shard_count = host_count});
    add_pool(map,
             (struct pool){.name = "more", .code = code, .shard_first = POOL_SHARD_SPAN, .shard_count = host_count});
    if (map_seal(map, why) != AREG_OK)
        fail_msg("%s", why);
    assert_true(map_edit_begin(&bench.edit, map));
    assert_true(map_edit_add_own_pool(&bench.edit, &(struct host_set){{(1U << host_count) - 1}}));
    map_set_rebuild_after(bench.edit.map, AFTER_S);
    bench.edit.map->serial = 1;
    commit();
    bench.now_ns = 5000 * SECOND;
}

/* A digit for each host. */
static inline void set_down(const char *hosts)
{
    for (unsigned i = 0; i < bench.view.host_count; i++)
        bench.hosts[i].is_up = !strchr(hosts, (char)('0' + i));
}

static inline void set_weight(unsigned host, uint32_t weight)
{
    assert_true(map_edit_set_weight(&bench.edit, &bench.map->hosts[host].id, weight));
    commit();
}

/* ---------------------------------------------------------------- a member of the map's shard */

static inline uint64_t now_ns(const struct port *port)
{
    (void)port;
    return bench.now_ns;
}

static inline uint64_t wall_ns(const struct port *port)
{
    (void)port;
    return WALL_NS;
}

static inline enum areg_error write_map(struct port *port, const struct map_job_options *options, struct map_job **job)
{
    (void)port;
    assert_int_equal(options->goal, MAP_WRITE);
    assert_ptr_equal(options->base, bench.map);
    memory_rest();
    bench.written = map_copy(options->edited);
    *job = NULL;
    return bench.write_error;
}

enum areg_error __wrap_settings_register_edit(const struct settings_register *to, const struct settings_edit *edit);
enum areg_error __wrap_settings_register_edit(const struct settings_register *to, const struct settings_edit *edit)
{
    assert_ptr_equal(to->map, bench.map);
    assert_null(bench.written);
    memory_rest();
    return bench.settings_error ? bench.settings_error : edit->change(&bench.settings, edit->arg);
}

/* Returns the hosts that this round tries to remove, as digits; and one that it rebuilds in place, from "a" on. */
static inline const char *round_after(uint64_t pause_ns)
{
    static const struct port_driver driver = {.now_ns = now_ns, .wall_ns = wall_ns, .run_map_job = write_map};
    static struct port port = {.driver = &driver};
    static struct inquiry inquiry = {.port = &port};
    static char removed[HOST_MAX + 1];
    map_unref(bench.written);
    bench.written = NULL;
    bench.now_ns += pause_ns;
    strcpy(bench.news, "of an earlier round");
    rebuild_step(&bench.watch, &inquiry, &bench.view, bench.news);
    memset(removed, 0, sizeof removed);
    for (unsigned i = 0; bench.written && i < bench.written->host_count; i++)
        if (bench.written->hosts[i].is_leaving && !bench.map->hosts[i].is_leaving)
            removed[strlen(removed)] = (char)('0' + i);
        else if (bench.written->hosts[i].incarnation != bench.map->hosts[i].incarnation)
            removed[strlen(removed)] = (char)('a' + i);
    assert_int_equal(bench.written != NULL, removed[0] != 0);
    return removed;
}

static inline void assert_hosts(const struct host_set *set, const char *digits)
{
    for (unsigned i = 0; i < HOST_MAX; i++)
        assert_int_equal(host_set_has(set, i), strchr(digits, (char)('0' + i)) != NULL);
}

static inline void assert_reason(const char *reason, const char *part)
{
    if (part[0] ? !strstr(reason, part) : reason[0] != 0)
        fail_msg("the reason is \"%s\", not \"%s\"", reason, part);
}

/* The outlook must show this, and a member must then act so. `obstacle` is a part of the text; "": there is none. */
static inline void expect_with_failed(const char *down, const char *failed, const char *obstacle)
{
    const struct rebuild_outlook outlook = rebuild_outlook_of(&bench.view);
    char both[HOST_MAX + 1];
    assert_int_equal(outlook.down_count, strlen(down));
    assert_int_equal(outlook.failed_count, strlen(failed));
    assert_hosts(&outlook.down, down);
    assert_hosts(&outlook.failed, failed);
    assert_reason(outlook.obstacle, obstacle);
    bench.watch = (struct rebuild_watch){0};
    snprintf(both, sizeof both, "%s%s", failed, down);
    assert_string_equal(round_after(0), "");
    const uint32_t after_s = outlook.dark.words[0] ? outlook.machine_after_s : AFTER_S;
    assert_string_equal(round_after(after_s * SECOND), obstacle[0] ? "" : both);
}

static inline void expect(const char *down, const char *obstacle)
{
    expect_with_failed(down, "", obstacle);
}

#endif
