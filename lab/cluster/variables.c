#include "lab/cluster/variables.h"

#include "client/cli/s3_login.h"

#include <stdlib.h>

static bool visit_all(const struct local_cluster *cluster, const struct up_flags *up, bool (*visit)(struct variable))
{
    char *seeds = local_cluster_where(cluster);
    if (!seeds)
        return false;
    const struct local_gateway *gateway = &cluster->gateway;
    char users_key[LOCAL_PATH_BYTES];
    const bool wants_gateway = up->gateway.s3 || up->gateway.api;
    const struct {
        bool is_wanted;
        struct variable variable;
    } rows[] = {
        {true, {"AREG_SEEDS", seeds}},
        {true, {"AREG_LAB_DIR", cluster->dir}},
        /* A key for another cluster would keep clients from using an open one. */
        {true, {"AREG_SECURITY_SECRET", NULL}},
        {cluster->has_objects, {"AREG_POOL", up->has_objects || !wants_gateway ? OBJECT_POOL_NAME : NULL}},
        {cluster->has_objects, {OBJECT_POOL_VARIABLE, OBJECT_POOL_NAME}},
        {up->gateway.api, {"AREG_URL", gateway->url}},
        {up->gateway.api, {"AREG_TOKEN", gateway->token}},
        {up->gateway.api, {"AREG_GATEWAY_USERS_KEY", local_file_path(cluster, USERS_KEY_NAME, users_key)}},
    };
    bool is_done = true;
    for (size_t i = 0; is_done && i < sizeof rows / sizeof rows[0]; i++)
        is_done = !rows[i].is_wanted || visit(rows[i].variable);
    const struct s3_variables s3 =
        s3_variables((struct s3_login){gateway->endpoint, gateway->access_key, gateway->secret_key});
    for (size_t i = 0; is_done && up->gateway.s3 && i < S3_VARIABLE_COUNT; i++)
        is_done = visit(s3.at[i]);
    free(seeds);
    return is_done;
}

static bool set(struct variable variable)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): areg-lab shell has one thread. */
    return (variable.value ? setenv(variable.name, variable.value, 1) : unsetenv(variable.name)) == 0;
}

static bool print(struct variable variable)
{
    variable_print(stdout, variable);
    return true;
}

bool variables_set(const struct local_cluster *cluster, const struct up_flags *up)
{
    return visit_all(cluster, up, set);
}

bool variables_print(const struct local_cluster *cluster, const struct up_flags *up)
{
    return visit_all(cluster, up, print);
}
