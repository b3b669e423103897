#include "lab/cluster/variables.h"

#include "lab/cluster/local_gateway.h"

#include <stdlib.h>

struct variable {
    const char *name;
    const char *value; /* NULL: unset it */
};

static bool visit_all(const struct local_cluster *cluster, const struct up_flags *up, bool (*visit)(struct variable))
{
    char *seeds = local_cluster_where(cluster);
    if (!seeds)
        return false;
    const struct local_gateway *gateway = &cluster->gateway;
    const struct {
        bool is_wanted;
        struct variable variable;
    } rows[] = {
        {true, {"AREG_SEEDS", seeds}},
        {true, {"AREG_LAB_DIR", cluster->dir}},
        /* A key for another cluster would keep clients from using an open one. */
        {true, {"AREG_SECURITY_SECRET", NULL}},
        {cluster->has_objects, {"AREG_POOL", up->has_objects || !up->has_gateway ? OBJECT_POOL_NAME : NULL}},
        {up->has_gateway, {"AWS_ENDPOINT_URL", gateway->endpoint}},
        {up->has_gateway, {"AWS_ACCESS_KEY_ID", gateway->access_key}},
        {up->has_gateway, {"AWS_SECRET_ACCESS_KEY", gateway->secret_key}},
        {up->has_gateway, {"AWS_REGION", LOCAL_S3_REGION}},
        {up->has_gateway, {"AWS_DEFAULT_REGION", LOCAL_S3_REGION}},
        /* These would belong to another store. With a CA bundle, rclone 1.60 does not even start. */
        {up->has_gateway, {"AWS_CA_BUNDLE", NULL}},
        {up->has_gateway, {"AWS_ENDPOINT_URL_S3", NULL}},
        {up->has_gateway, {"AWS_SESSION_TOKEN", NULL}},
        {up->has_gateway, {"RCLONE_CONFIG_AREG_TYPE", "s3"}},
        {up->has_gateway, {"RCLONE_CONFIG_AREG_PROVIDER", "Other"}},
        {up->has_gateway, {"RCLONE_CONFIG_AREG_ENDPOINT", gateway->endpoint}},
        {up->has_gateway, {"RCLONE_CONFIG_AREG_ACCESS_KEY_ID", gateway->access_key}},
        {up->has_gateway, {"RCLONE_CONFIG_AREG_SECRET_ACCESS_KEY", gateway->secret_key}},
    };
    bool is_done = true;
    for (size_t i = 0; is_done && i < sizeof rows / sizeof rows[0]; i++)
        is_done = !rows[i].is_wanted || visit(rows[i].variable);
    free(seeds);
    return is_done;
}

static bool set(struct variable variable)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): areg-lab shell has one thread. */
    return (variable.value ? setenv(variable.name, variable.value, 1) : unsetenv(variable.name)) == 0;
}

/* With the semicolons, the commands also work if the shell joins the lines. */
static bool print(struct variable variable)
{
    if (!variable.value) {
        printf("unset %s;\n", variable.name);
        return true;
    }
    printf("export %s='", variable.name);
    for (const char *at = variable.value; *at; at++) {
        if (*at == '\'')
            fputs("'\\''", stdout);
        else
            putchar(*at);
    }
    puts("';");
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
