/* One pool on hosts s0, s1, ..., whose status the tests write. */
#ifndef TESTS_UNIT_RECONFIG_HEALTH_REPORTED_H
#define TESTS_UNIT_RECONFIG_HEALTH_REPORTED_H

#include "core/base/check.h"
#include "reconfig/health/view.h"

#include <stdio.h>
#include <string.h>

enum { REPORTED_HOST_COUNT_MAX = 9, REPORTED_SHARD_COUNT = 2 };

struct reported {
    struct pool pool;
    struct shard shards[REPORTED_SHARD_COUNT];
    struct host_asked hosts[REPORTED_HOST_COUNT_MAX];
    char texts[REPORTED_HOST_COUNT_MAX][2048];
    struct cluster_view view;
};

/** Set a host's status: the members of `repair.shards`, the elements of `repair.keys`, and further figures. */
static inline void reported_set(struct reported *reported, unsigned index, const char *shards, const char *keys,
                                const char *more)
{
    snprintf(reported->texts[index], sizeof reported->texts[index], "{\"repair\":{\"shards\":{%s},\"keys\":[%s]}%s%s}",
             shards, keys, more[0] ? "," : "", more);
    host_set_status(&reported->hosts[index], reported->texts[index]);
    hosts_take_facts(reported->hosts, reported->view.host_count);
}

/** All hosts are up, and lack nothing. */
static inline void reported_init(struct reported *reported, const char *code_text)
{
    struct code code;
    CHECK(code_parse(code_text, &code) == AREG_OK && code.n <= REPORTED_HOST_COUNT_MAX);
    memset(reported, 0, sizeof *reported);
    reported->view = (struct cluster_view){.shards = {.at = reported->shards, .count = REPORTED_SHARD_COUNT},
                                           .hosts = reported->hosts};
    for (unsigned i = 0; i < code.n; i++) {
        struct host_asked *host = &reported->hosts[reported->view.host_count++];
        snprintf(host->id.text, sizeof host->id.text, "s%u", i);
        host->is_up = host->has_answered = true;
        host->hello.host = host->id;
        reported_set(reported, i, "", "", "");
    }
    for (unsigned i = 0; i < REPORTED_SHARD_COUNT; i++) {
        struct shard *shard = &reported->shards[i];
        shard->pool = &reported->pool;
        shard->is_selected = shard->has_current = true;
        shard->shard = shard->current.shard = i;
        shard->current.code = code;
        shard->current.member_count = code.n;
        for (unsigned j = 0; j < code.n; j++)
            shard->current.members[j].id = reported->hosts[j].id;
    }
}

#endif
