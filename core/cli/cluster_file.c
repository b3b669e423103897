#include "core/cli/cluster_file.h"

#include "core/base/check.h"
#include "core/cli/conf.h"

void cluster_add_pool(struct cluster *cluster, const struct pool *pool)
{
    CHECK(cluster->pool_count < POOL_COUNT_MAX);
    struct pool *added = &cluster->pools[cluster->pool_count++];
    *added = *pool;
    for (uint8_t i = 0; i < added->code.n; i++)
        added->member_hosts[i] = i;
}

unsigned cluster_advised_shard_count(unsigned host_count, struct code code)
{
    enum { SLOTS_PER_HOST = 20, ADVISED_MIN = 64, ADVISED_MAX = SHARD_COUNT_MAX / 2 };
    unsigned count = ADVISED_MIN;
    while (count * code.n < SLOTS_PER_HOST * host_count && count < ADVISED_MAX)
        count *= 2;
    return count;
}

static void print_pool(FILE *to, const struct cluster *cluster, const struct pool *pool)
{
    char code[CODE_TEXT_BYTES];
    fprintf(to, "    { name = \"%s\"; prefix = ", pool->name);
    conf_print_text(to, pool->prefix);
    fprintf(to, "; code = \"%s\"; delta = %u; shards = %u;\n      %son = [", code_print(pool->code, code), pool->delta,
            pool->shard_count,
            pool->kind >= POOL_TRANSACTIONAL ? "transactional = true; "
            : pool->kind >= POOL_DECIDED     ? "decided = true; "
                                             : "");
    for (unsigned i = 0; i < pool->code.n; i++)
        fprintf(to, "%s \"%s\"", i ? "," : "", cluster->hosts[pool->member_hosts[i]].id.text);
    fputs(" ]; }", to);
}

void cluster_file_print(FILE *to, const struct cluster *cluster)
{
    fprintf(to, "cluster = \"%s\";\nhosts = (\n", cluster->name);
    for (const struct cluster_host *host = cluster->hosts; host < cluster->hosts + cluster->host_count; host++) {
        fprintf(to, "    { id = \"%s\"; addr = \"%s\"; ", host->id.text, host->address);
        if (host->rack[0])
            fprintf(to, "rack = \"%s\"; ", host->rack);
        fputs(host + 1 < cluster->hosts + cluster->host_count ? "},\n" : "}\n", to);
    }
    fputs(");\npools = (\n", to);
    for (unsigned i = 0; i < cluster->pool_count; i++) {
        print_pool(to, cluster, &cluster->pools[i]);
        fputs(i + 1 < cluster->pool_count ? ",\n" : "\n", to);
    }
    fputs(");\n", to);
}

void client_file_print(FILE *to, const struct seed *seeds, unsigned seed_count, const char *secret)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    fputs("seeds = [\n", to);
    for (unsigned i = 0; i < seed_count; i++)
        fprintf(to, "    \"%s/%s\"%s\n", seeds[i].address, public_key_print(&seeds[i].key, key),
                i + 1 < seed_count ? "," : "");
    fputs("];\nsecurity = { secret = ", to);
    conf_print_text(to, secret);
    fputs("; };\n", to);
}
