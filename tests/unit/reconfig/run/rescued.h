/*
 * A cluster for the tests of rescues. Hosts s1 to s8 run, and are written as digits. The map has s1 to s6, and the
 * pools "default" (shards 0 and 1: rs:5,3 on 12345) and "media" (objects, one shard: repl:3 on 126). Its own shard is
 * on 12345.
 */
#ifndef TESTS_UNIT_RECONFIG_RUN_RESCUED_H
#define TESTS_UNIT_RECONFIG_RUN_RESCUED_H

#include "core/base/check.h"
#include "core/cluster/rescue.h"
#include "reconfig/run/admin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MEDIA = POOL_SHARD_SPAN, RESCUED_HOST_COUNT = 8, RESCUED_SHARD_COUNT = 4 };

static struct {
    struct cluster_view view;
    struct shard shards[RESCUED_SHARD_COUNT];
    struct host_asked hosts[RESCUED_HOST_COUNT];
    char texts[RESCUED_HOST_COUNT][512];
    struct port port;
    struct inquiry inquiry;
    struct admin admin;
} rescued;

static inline struct member member_of(char digit)
{
    struct member member = {.incarnation = (uint64_t)(digit - '0')};
    snprintf(member.id.text, sizeof member.id.text, "s%c", digit);
    snprintf(member.address, sizeof member.address, "tcp://h:%c", digit);
    return member;
}

static inline struct shard *shard_at(uint32_t number)
{
    return shards_find(&rescued.view.shards, number);
}

/** Give these hosts a status with these figures. */
static inline void report(const char *hosts, const char *figures)
{
    for (; *hosts; hosts++) {
        snprintf(rescued.texts[*hosts - '1'], sizeof rescued.texts[0], "{%s}", figures);
        host_set_status(&rescued.hosts[*hosts - '1'], rescued.texts[*hosts - '1']);
    }
    hosts_take_facts(rescued.hosts, RESCUED_HOST_COUNT);
}

static inline void stop(const char *hosts)
{
    for (; *hosts; hosts++)
        rescued.hosts[*hosts - '1'].is_up = false;
}

static inline void empty(const char *hosts)
{
    for (; *hosts; hosts++)
        rescued.hosts[*hosts - '1'].hello.incarnation += 100;
}

/** The shard gets a pending change to these members, as they run now. */
static inline void begin_change(uint32_t number, const char *code, const char *members, const char *reason)
{
    struct shard *shard = shard_at(number);
    struct config *pending = &shard->pending;
    shard->has_pending = true;
    *pending = shard->current;
    pending->index++;
    pending->time_ns = rescued.view.shards.map->time_ns + 1;
    snprintf(pending->reason, sizeof pending->reason, "%s", reason);
    CHECK(code_parse(code, &pending->code) == AREG_OK);
    for (pending->member_count = 0; *members; members++) {
        pending->members[pending->member_count] = member_of(*members);
        pending->members[pending->member_count++].incarnation = rescued.hosts[*members - '1'].hello.incarnation;
    }
}

static inline void finalize(uint32_t number)
{
    shard_at(number)->current = shard_at(number)->pending;
    shard_at(number)->has_pending = false;
}

static inline void select_pool(const char *name)
{
    rescued.inquiry.pool = &map_pool_named(rescued.view.shards.map, name)->pool;
    for (struct shard *shard = rescued.shards; shard < rescued.shards + rescued.view.shards.count; shard++)
        shard->is_selected = shard->pool == rescued.inquiry.pool;
}

static inline void add_pool(struct map *map, struct pool pool, const char *code, const char *members)
{
    struct map_pool added = {.pool = pool,
                             .state = POOL_READY,
                             .is_on_all = pool.shard_first == MAP_SHARD,
                             .shards = calloc(pool.shard_count, sizeof *added.shards)};
    CHECK(added.shards && code_parse(code, &added.pool.code) == AREG_OK);
    for (unsigned i = 0; members[i]; i++) {
        if (!added.is_on_all)
            host_set_add(&added.on, (unsigned)(members[i] - '1'));
        for (unsigned j = 0; j < pool.shard_count; j++)
            added.shards[j].members[i] = (uint8_t)(members[i] - '1');
    }
    CHECK(map_add_pool(map, &added));
}

static inline struct map *make_map(void)
{
    struct map *map = calloc(1, sizeof *map);
    CHECK(map);
    atomic_init(&map->reference_count, 1);
    map->serial = map->next_pool_number = 2;
    for (; map->host_count < 6; map->host_count++) {
        const struct member member = member_of((char)('1' + map->host_count));
        map->hosts[map->host_count] =
            (struct map_host){.id = member.id, .weight = 1, .incarnation = member.incarnation};
        memcpy(map->hosts[map->host_count].address, member.address, sizeof member.address);
    }
    add_pool(map, (struct pool){.name = "default", .shard_count = 2}, "rs:5,3", "12345");
    add_pool(map,
             (struct pool){.name = MAP_POOL_NAME, .kind = POOL_DECIDED, .shard_first = MAP_SHARD, .shard_count = 1},
             "repl:5", "12345");
    add_pool(map, (struct pool){.name = "media", .kind = POOL_OBJECTS, .shard_first = MEDIA, .shard_count = 1},
             "repl:3", "126");
    return map;
}

static inline int rescued_close(void **)
{
    map_unref(rescued.view.shards.map);
    memset(&rescued, 0, sizeof rescued);
    return 0;
}

static inline uint64_t stopped_clock_ns(const struct port *port)
{
    (void)port;
    return 0;
}

/** Begin anew: all hosts are up, and all shards are as the map wants them. */
static inline void rescued_open(void)
{
    static const struct port_driver driver = {.now_ns = stopped_clock_ns, .wall_ns = stopped_clock_ns};
    static const uint32_t numbers[RESCUED_SHARD_COUNT] = {0, 1, MAP_SHARD, MEDIA};
    rescued_close(NULL);
    struct map *map = make_map();
    rescued.view = (struct cluster_view){.shards = {.map = map, .count = RESCUED_SHARD_COUNT, .at = rescued.shards},
                                         .hosts = rescued.hosts,
                                         .host_count = RESCUED_HOST_COUNT};
    for (unsigned i = 0; i < RESCUED_HOST_COUNT; i++) {
        const struct member member = member_of((char)('1' + i));
        rescued.hosts[i] = host_query(&member.id, member.address, DIRECT_USUAL);
        rescued.hosts[i].is_up = rescued.hosts[i].has_answered = true;
        rescued.hosts[i].hello = hello_of(member.id, member.incarnation);
        host_set_status(&rescued.hosts[i], rescued.texts[i]);
    }
    for (unsigned i = 0; i < RESCUED_SHARD_COUNT; i++) {
        struct shard *shard = &rescued.shards[i];
        *shard =
            (struct shard){.shard = numbers[i], .pool = &map_pool_of_shard(map, numbers[i])->pool, .is_selected = true};
        shard->has_current = map_wanted_config(map, numbers[i], &shard->current);
        shard->current.index = 1;
    }
    report("12345678", "");
    rescued.port.driver = &driver;
    rescued.inquiry = (struct inquiry){.port = &rescued.port, .map = map};
    rescued.admin = (struct admin){.inquiry = &rescued.inquiry, .console = &silent_console};
}

/** The same without a map, and so without its shard. */
static inline void rescued_open_without_map(void)
{
    rescued_open();
    struct map *map = rescued.view.shards.map;
    map->serial = 0;
    for (struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        free(pool->shards);
        pool->shards = NULL;
    }
    rescued.shards[2] = rescued.shards[--rescued.view.shards.count];
}

#endif
