#include "reconfig/health/predecessors.h"

#include <stdlib.h>
#include <string.h>

/* Prepare a query for the former address of a host. Its id stays empty if there is none. False: out of memory. */
static bool make_query(const struct shards *shards, const struct host_asked *host, struct host_asked *query)
{
    for (const struct shard *shard = NULL; (shard = shards_next_of(shards, shard, host));) {
        const int position = config_member_index(&shard->current, &host->id);
        if (position < 0 || strcmp(shard->current.members[position].address, host->address) == 0 ||
            member_state(&shard->current, (unsigned)position, host) == MEMBER_UP)
            continue;
        if (!query->id.text[0])
            *query = host_query(&host->id, shard->current.members[position].address, DIRECT_USUAL);
        if (!host_probe_add(query, &shard->current))
            return false;
    }
    return true;
}

/* Takes the query if a predecessor has answered it. False: out of memory. */
static bool attach(struct host_asked *host, struct host_asked *query)
{
    if (!host_is_there(query) || strcmp(query->address, host->address) == 0)
        return true;
    host->predecessor = malloc(sizeof *query);
    if (!host->predecessor)
        return false;
    *host->predecessor = *query;
    *query = (struct host_asked){0};
    hosts_take_facts(host->predecessor, 1);
    host->predecessor->facts.is_settled = false; /* Other hosts report by id whom they hear, so no cut is known. */
    return true;
}

enum areg_error predecessors_ask(struct inquiry *inquiry, const struct shards *shards, struct host_asked *hosts,
                                 unsigned host_count)
{
    struct host_asked *queries = calloc(host_count + 1, sizeof *queries);
    if (!queries)
        return AREG_ENOMEM;
    enum areg_error error = AREG_OK;
    unsigned count = 0;
    for (unsigned i = 0; i < host_count && !error; i++) {
        error = make_query(shards, &hosts[i], &queries[count]) ? AREG_OK : AREG_ENOMEM;
        count += queries[count].id.text[0] != 0;
    }
    if (!error && count > 0)
        error = hosts_ask(inquiry, queries, count, inquiry_answer_ns(inquiry));
    for (unsigned i = 0; i < count && !error; i++)
        if (!attach(&hosts[hosts_find(hosts, host_count, &queries[i].id) - hosts], &queries[i]))
            error = AREG_ENOMEM;
    hosts_free(queries, count);
    return error;
}
