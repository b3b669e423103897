#include "lab/cluster/local_gateway.h"

#include "client/cli/s3_login.h"
#include "core/os/clock.h"
#include "lab/cluster/local_hosts.h"
#include "lab/program.h"
#include "net/crypto/secret_file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define USER_NAME "lab"
#define LOG_NAME "_gateway.log" /* s3.log is a host's */

_Static_assert((int)LOCAL_WHY_BYTES >= (int)SECRET_FILE_WHY_BYTES, "its messages must fit");

enum areg_error local_gateway_find(char program[PATH_MAX], char why[LOCAL_WHY_BYTES])
{
    if (program_find("areg-s3", program))
        return AREG_OK;
    return why_fail(why, AREG_EINVAL, "areg-s3 was found neither beside areg-lab nor in PATH; install it first");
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

static enum areg_error spawn(struct local_cluster *cluster, const char *log, int *ready_fd, char why[LOCAL_WHY_BYTES])
{
    struct local_gateway *gateway = &cluster->gateway;
    char program[PATH_MAX];
    enum areg_error error = local_gateway_find(program, why);
    if (error)
        return error;
    char *where = local_cluster_where(cluster);
    if (!where)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    char users[LOCAL_PATH_BYTES];
    char listen[32];
    char metrics[32];
    char ready[32];
    snprintf(users, sizeof users, "--users=%s/" S3_USERS_NAME, cluster->dir);
    snprintf(listen, sizeof listen, "--listen=127.0.0.1:%u", gateway->port);
    snprintf(metrics, sizeof metrics, "--metrics=127.0.0.1:%u", gateway->metrics_port);
    snprintf(ready, sizeof ready, "--ready-fd=%d", PROCESS_READY_FD);
    char pool[] = "--pool=" OBJECT_POOL_NAME;
    char *last = gateway->metrics_port ? metrics : NULL;
    char *argv[] = {program, (char[]){"serve"}, (char[]){"--seeds"}, where, pool, users, listen, ready, last, NULL};
    if (process_spawn(argv, log, cluster->bond, &gateway->process, ready_fd) != AREG_OK)
        error = why_fail_io(why, "cannot start", program);
    free(where);
    return error;
}

enum areg_error local_gateway_start(struct local_cluster *cluster, uint32_t wait_ms, int interrupt_fd,
                                    char why[LOCAL_WHY_BYTES])
{
    struct local_gateway *gateway = &cluster->gateway;
    const bool is_running = process_is_there(gateway->process);
    enum areg_error error = read_user(cluster, why);
    if (!error && !is_running)
        error = local_cluster_pick_gateway_ports(cluster, why);
    snprintf(gateway->endpoint, sizeof gateway->endpoint, "http://127.0.0.1:%u", gateway->port);
    if (error || is_running)
        return error;
    char log[LOCAL_PATH_BYTES];
    struct local_start start = {.name = "the S3 gateway", .log_path = local_file_path(cluster, LOG_NAME, log)};
    error = spawn(cluster, log, &start.ready_fd, why);
    if (error)
        return error;
    error = local_cluster_save(cluster, why);
    if (!error)
        error = local_await_ready(start, clock_now_ms() + wait_ms, interrupt_fd, why);
    close(start.ready_fd);
    if (error)
        local_kill(gateway->process);
    return error;
}
