#include "lab/cluster/local_api_user.h"

#include "client/cli/s3_login.h"
#include "core/base/exit_code.h"
#include "core/text/json_reader.h"
#include "lab/cluster/local_hosts.h"
#include "lab/program.h"
#include "net/crypto/secret_file.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* A run of another program. */
struct child {
    int interrupt_fd;
    int exit_code; /* -1: a signal has ended it */
    char output[1024];
};

/* False: interrupted. */
static bool read_output(struct child *child, int fd)
{
    struct pollfd fds[2] = {{.fd = fd, .events = POLLIN}, {.fd = child->interrupt_fd, .events = POLLIN}};
    for (size_t bytes = 0; poll(fds, 2, -1) > 0 && !fds[1].revents;) {
        const ssize_t more_bytes = read(fd, child->output + bytes, sizeof child->output - 1 - bytes);
        if (more_bytes <= 0)
            return true;
        bytes += (size_t)more_bytes;
    }
    return false;
}

/* Its output has secrets, so only its errors go to the log. */
static enum areg_error run(const struct local_cluster *cluster, const char *const *argv, struct child *child,
                           char why[LOCAL_WHY_BYTES])
{
    char log[LOCAL_PATH_BYTES];
    struct process process;
    int fd;
    if (process_spawn_talking(argv, local_file_path(cluster, LOCAL_GATEWAY_LOG_NAME, log), &process, &fd) != AREG_OK)
        return why_fail_io(why, "cannot start", argv[0]);
    memset(child->output, 0, sizeof child->output);
    const bool is_complete = read_output(child, fd);
    close(fd);
    if (!is_complete)
        kill(process.pid, SIGKILL);
    int status;
    child->exit_code = waitpid(process.pid, &status, 0) == process.pid && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    return is_complete ? AREG_OK : why_fail(why, AREG_ECANCELED, "interrupted");
}

static enum areg_error fail_with_log(const struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    char log[LOCAL_PATH_BYTES];
    char line[300];
    local_last_log_line(local_file_path(cluster, LOCAL_GATEWAY_LOG_NAME, log), line, sizeof line);
    return why_fail(why, AREG_EIO, "cannot create the user " API_USER_NAME ": %s", line);
}

static enum areg_error save_token(const struct local_cluster *cluster, const char *document, char why[LOCAL_WHY_BYTES])
{
    char token[sizeof cluster->gateway.token];
    struct json_reader reader = json_reader_on(document, strlen(document));
    for (struct json_field field; json_next(&reader, &field);) {
        if (!json_name_is(&field, "token") || !json_get_string(&field, token, sizeof token))
            continue;
        char path[LOCAL_PATH_BYTES];
        char text[sizeof token + 128];
        snprintf(text, sizeof text,
                 "# If you delete this file, areg-lab up creates the user " API_USER_NAME " anew.\n"
                 "token = \"%s\";\n",
                 token);
        unlink(local_file_path(cluster, LOCAL_TOKEN_NAME, path));
        return secret_file_create(path, text, why);
    }
    return why_fail(why, AREG_EIO, "areg-gateway user add has printed no token");
}

static enum areg_error create_key(const struct local_cluster *cluster, const char *path, struct child *child,
                                  char why[LOCAL_WHY_BYTES])
{
    char program[PATH_MAX];
    if (!program_find("areg-reconfig", program))
        return why_fail(why, AREG_EINVAL, "areg-reconfig was found neither beside areg-lab nor in PATH");
    const enum areg_error error =
        run(cluster, (const char *const[]){program, "keygen", "-q", "--values", path, NULL}, child, why);
    return error || child->exit_code == EXIT_CODE_OK ? error : fail_with_log(cluster, why);
}

enum areg_error local_api_user_create(const struct local_cluster *cluster, const char *program, int interrupt_fd,
                                      char why[LOCAL_WHY_BYTES])
{
    char key[LOCAL_PATH_BYTES];
    char *where = local_cluster_where(cluster);
    if (!where)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    local_file_path(cluster, USERS_KEY_NAME, key);
    const char *const removal[] = {program, "user", "del", API_USER_NAME, "--seeds", where, "--users-key", key, NULL};
    const char *const addition[] = {program,   "user", "add",         API_USER_NAME, "--admin", "--json",
                                    "--seeds", where,  "--users-key", key,           NULL};
    struct child child = {.interrupt_fd = interrupt_fd};
    enum areg_error error = access(key, F_OK) == 0 ? AREG_OK : create_key(cluster, key, &child, why);
    if (!error)
        error = run(cluster, removal, &child, why);
    if (!error && (child.exit_code == EXIT_CODE_OK || child.exit_code == EXIT_CODE_NOT_FOUND))
        error = run(cluster, addition, &child, why);
    free(where);
    if (error)
        return error;
    return child.exit_code == EXIT_CODE_OK ? save_token(cluster, child.output, why) : fail_with_log(cluster, why);
}

static const char *take_token(const char *name, const char *value, void *arg)
{
    struct local_gateway *gateway = arg;
    if (strcmp(name, "token") != 0)
        return "the only setting is token";
    snprintf(gateway->token, sizeof gateway->token, "%s", value);
    return NULL;
}

enum areg_error local_api_user_read(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    local_file_path(cluster, LOCAL_TOKEN_NAME, path);
    const enum areg_error error = secret_file_read(path, "token file", take_token, &cluster->gateway, why);
    if (error || cluster->gateway.token[0])
        return error;
    return why_fail(why, AREG_EINVAL, "%.300s has no token; delete it to get a new one", path);
}
