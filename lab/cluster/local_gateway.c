#include "lab/cluster/local_gateway.h"

#include "client/cli/s3_login.h"
#include "core/os/clock.h"
#include "lab/cluster/local_api_user.h"
#include "lab/cluster/local_hosts.h"
#include "lab/program.h"
#include "net/crypto/secret_file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define USER_NAME "lab"

static_assert((int)LOCAL_WHY_BYTES >= (int)SECRET_FILE_WHY_BYTES, "its messages must fit");

enum areg_error local_gateway_find(struct local_services services, char program[PATH_MAX], char why[LOCAL_WHY_BYTES])
{
    const char *name = services.api ? "areg-gateway" : "areg-s3";
    if (program_find(name, program))
        return AREG_OK;
    return why_fail(why, AREG_EINVAL, "%s was found neither beside areg-lab nor in PATH; install the package areg-s3",
                    name);
}

struct user_search {
    struct local_gateway *gateway;
    bool is_at_user;
};

static const char *take_setting(const char *name, const char *value, void *arg)
{
    struct user_search *search = arg;
    if (strcmp(name, "user") == 0)
        search->is_at_user = strcmp(value, USER_NAME) == 0;
    if (search->is_at_user && strcmp(name, "access_key") == 0)
        snprintf(search->gateway->access_key, sizeof search->gateway->access_key, "%s", value);
    if (search->is_at_user && strcmp(name, "secret_key") == 0)
        snprintf(search->gateway->secret_key, sizeof search->gateway->secret_key, "%s", value);
    return NULL;
}

static enum areg_error read_user(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    struct user_search search = {.gateway = &cluster->gateway};
    local_file_path(cluster, S3_USERS_NAME, path);
    /* "areg-s3 user add" would print the secret into the log. */
    enum areg_error error =
        access(path, F_OK) == 0 ? AREG_OK : s3_create_users(path, USER_NAME, &(struct s3_keys){0}, why);
    if (!error)
        error = secret_file_read(path, "users' file", take_setting, &search, why);
    if (error || cluster->gateway.secret_key[0])
        return error;
    return why_fail(why, AREG_EINVAL,
                    "the S3 user " USER_NAME " is missing; run: areg-s3 user add " USER_NAME
                    " --create-buckets --users %.300s",
                    path);
}

/* The state has the API's port only after these steps, so an interrupted start repeats them. */
static enum areg_error prepare_api(struct local_cluster *cluster, const char *program, struct local_gateway_wish wish,
                                   char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    const bool is_new = !cluster->gateway.api_port;
    enum areg_error error =
        is_new ? local_hosts_add_users_pool(cluster, wish.spreads, wish.interrupt_fd, why) : AREG_OK;
    if (!error && (is_new || access(local_file_path(cluster, LOCAL_TOKEN_NAME, path), F_OK) != 0))
        error = local_api_user_create(cluster, program, wish.interrupt_fd, why);
    return error ? error : local_api_user_read(cluster, why);
}

static enum areg_error spawn(struct local_cluster *cluster, char *program, const char *log, int *ready_fd,
                             char why[LOCAL_WHY_BYTES])
{
    struct local_gateway *gateway = &cluster->gateway;
    char *where = local_cluster_where(cluster);
    if (!where)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    char users[LOCAL_PATH_BYTES];
    char users_key[LOCAL_PATH_BYTES];
    char s3[32];
    char api[32];
    char metrics[32];
    char ready[32];
    snprintf(users, sizeof users, "--users=%s/" S3_USERS_NAME, cluster->dir);
    snprintf(users_key, sizeof users_key, "--users-key=%s/" USERS_KEY_NAME, cluster->dir);
    snprintf(s3, sizeof s3, "--%s=127.0.0.1:%u", gateway->api_port ? "s3" : "listen", gateway->s3_port);
    snprintf(api, sizeof api, "--api=127.0.0.1:%u", gateway->api_port);
    snprintf(metrics, sizeof metrics, "--metrics=127.0.0.1:%u", gateway->metrics_port);
    snprintf(ready, sizeof ready, "--ready-fd=%d", PROCESS_READY_FD);
    char pool[] = "--pool=" OBJECT_POOL_NAME;
    char *argv[12] = {program, (char[]){"serve"}, (char[]){"--seeds"}, where, ready};
    unsigned count = 5;
    if (gateway->s3_port) {
        argv[count++] = s3;
        argv[count++] = pool;
        argv[count++] = users;
    }
    if (gateway->api_port) {
        argv[count++] = api;
        argv[count++] = users_key;
    }
    argv[count] = gateway->metrics_port ? metrics : NULL;
    enum areg_error error = AREG_OK;
    if (process_spawn(argv, log, cluster->bond, &gateway->process, ready_fd) != AREG_OK)
        error = why_fail_io(why, "cannot start", program);
    free(where);
    return error;
}

static enum areg_error start_process(struct local_cluster *cluster, char *program, struct local_gateway_wish wish,
                                     char why[LOCAL_WHY_BYTES])
{
    char log[LOCAL_PATH_BYTES];
    struct local_start start = {.name = "the gateway",
                                .log_path = local_file_path(cluster, LOCAL_GATEWAY_LOG_NAME, log)};
    enum areg_error error = local_hosts_end_gateway(cluster, wish.wait_ms, why);
    if (!error)
        error = local_cluster_pick_gateway_ports(cluster, wish.services, why);
    if (!error)
        error = spawn(cluster, program, log, &start.ready_fd, why);
    if (error)
        return error;
    error = local_cluster_save(cluster, why);
    if (!error)
        error = local_await_ready(start, clock_now_ms() + wish.wait_ms, wish.interrupt_fd, why);
    close(start.ready_fd);
    if (error)
        local_kill(cluster->gateway.process);
    return error;
}

enum areg_error local_gateway_start(struct local_cluster *cluster, struct local_gateway_wish wish,
                                    char why[LOCAL_WHY_BYTES])
{
    struct local_gateway *gateway = &cluster->gateway;
    const bool lacks_service = (wish.services.s3 && !gateway->s3_port) || (wish.services.api && !gateway->api_port);
    wish.services.s3 |= gateway->s3_port != 0;
    wish.services.api |= gateway->api_port != 0;
    if (!wish.services.s3 && !wish.services.api)
        return AREG_OK;
    char program[PATH_MAX];
    enum areg_error error = local_gateway_find(wish.services, program, why);
    if (!error && wish.services.s3)
        error = read_user(cluster, why);
    if (!error && wish.services.api)
        error = prepare_api(cluster, program, wish, why);
    if (!error && (lacks_service || !process_is_there(gateway->process)))
        error = start_process(cluster, program, wish, why);
    snprintf(gateway->endpoint, sizeof gateway->endpoint, "http://127.0.0.1:%u", gateway->s3_port);
    snprintf(gateway->url, sizeof gateway->url, "http://127.0.0.1:%u", gateway->api_port);
    return error;
}
