#include "reconfig/run/change/reach.h"

#include "core/text/append.h"

#include <stdio.h>
#include <string.h>

/** The inputs and findings of one check. */
struct reach {
    const struct config *configs[2]; /* the pending configuration, then the current one */
    const struct host_asked *hosts;
    unsigned host_count;
    uint64_t age_ms_max;
    struct voters deaf;    /* pending members that do not hear a quorum of both configurations */
    struct voters unheard; /* pending members that no pending quorum hears */
};

/* A host whose release does not report this figure is assumed to hear all others. */
static bool hears(const struct reach *reach, const struct member *from, const struct member *to)
{
    const struct host_asked *host = hosts_find(reach->hosts, reach->host_count, &from->id);
    if (host_id_equal(&from->id, &to->id) || (host && host->text && !host->status.heard.text))
        return true;
    if (!host)
        return false;
    struct json_reader reader = status_heard_reader(&host->status);
    for (struct heard_peer peer; status_next_heard(&reader, &peer);)
        if (host_id_equal(&peer.id, &to->id) && strcmp(peer.address, to->address) == 0)
            return peer.age_ms <= reach->age_ms_max;
    return false;
}

enum direction { HEARS, IS_HEARD_BY };

/* Whether the member hears a quorum of the configuration, or is heard by one. */
static bool has_quorum(const struct reach *reach, const struct member *member, enum direction direction,
                       const struct config *config)
{
    struct voters others = {0};
    for (unsigned i = 0; i < config->member_count; i++)
        if (direction == HEARS ? hears(reach, member, &config->members[i]) : hears(reach, &config->members[i], member))
            voters_add(&others, i);
    return code_is_quorum(config->code, QUORUM_WRITE, others);
}

/* Append to `why` the hosts that one pending member cannot reach, if they are a cause of the failure. */
static void name_missing(const struct reach *reach, unsigned from_index, char *why, size_t why_bytes)
{
    const struct config *pending = reach->configs[0];
    const struct member *from = &pending->members[from_index];
    const struct host_asked *host = hosts_find(reach->hosts, reach->host_count, &from->id);
    unsigned count = 0;
    if (!host || !host->text)
        return; /* This host does not answer; it appears in the lists of the others. */
    for (unsigned i = 0; i < 2; i++)
        for (unsigned j = 0; j < reach->configs[i]->member_count; j++) {
            const struct member *to = &reach->configs[i]->members[j];
            const int later = i > 0 ? config_member_index(pending, &to->id) : -1;
            const bool is_repeated = later >= 0 && strcmp(pending->members[later].address, to->address) == 0;
            const bool matters = voters_has(reach->deaf, from_index) || (i == 0 && voters_has(reach->unheard, j));
            if (is_repeated || !matters || hears(reach, from, to))
                continue;
            if (count == 0)
                text_append(why, why_bytes, "%s%s", why[0] ? "; " : "", from->id.text);
            text_append(why, why_bytes, "%s%s at %s", count++ == 0 ? " cannot reach " : ", ", to->id.text, to->address);
        }
}

bool reach_is_proven(const struct shard *shard, struct voters members, const struct host_asked *hosts,
                     unsigned host_count, uint64_t age_ms_max, char *why, size_t why_bytes)
{
    struct reach reach = {.configs = {&shard->pending, &shard->current},
                          .hosts = hosts,
                          .host_count = host_count,
                          .age_ms_max = age_ms_max};
    why[0] = 0;
    for (unsigned i = 0; i < shard->pending.member_count; i++) {
        const struct member *member = &shard->pending.members[i];
        if (!voters_has(members, i))
            continue;
        if (!has_quorum(&reach, member, HEARS, &shard->pending) || !has_quorum(&reach, member, HEARS, &shard->current))
            voters_add(&reach.deaf, i);
        if (!has_quorum(&reach, member, IS_HEARD_BY, &shard->pending))
            voters_add(&reach.unheard, i);
    }
    if (!reach.deaf.bits && !reach.unheard.bits)
        return true;
    for (unsigned i = 0; i < shard->pending.member_count; i++)
        name_missing(&reach, i, why, why_bytes);
    return false;
}
