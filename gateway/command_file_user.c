/*
 * areg-s3 user: edits the file of users. It needs neither the cluster nor a gateway.
 */
#include "core/cli/table.h"
#include "core/os/clock.h"
#include "core/os/shown_path.h"
#include "core/text/append.h"
#include "core/text/json_writer.h"
#include "gateway/commands.h"
#include "gateway/users/file.h"
#include "net/crypto/secret_file.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#define USERS_FLAG(path)                                                                                               \
    {"users", 0, FLAG_TEXT, path, "FILE", "the file of users (default: $AREG_S3_USERS, else " USERS_PATH ")", 0, 0}
#define EDIT __attribute__((cleanup(edit_fini))) struct edit

enum { LOCK_MS = 5000 };

struct edit {
    const char *path;
    int lock_fd; /* 0: none */
    struct users users;
    char why[WHY_TEXT_BYTES];
};

/* The file that a gateway with the same variables reads. */
static const char *default_path(void)
{
    const char *path = secure_getenv("AREG_S3_USERS");
    return path && path[0] ? path : USERS_PATH;
}

static void edit_fini(struct edit *edit)
{
    users_fini(&edit->users);
    if (edit->lock_fd > 0)
        close(edit->lock_fd);
}

static enum exit_code edit_outcome(const struct call *call, const struct edit *edit, enum areg_error error)
{
    return error ? call_fail_error(call, error, "%s", edit->why) : EXIT_CODE_OK;
}

static enum exit_code edit_read(const struct call *call, struct edit *edit)
{
    const enum areg_error error = users_read(&edit->users, edit->path, edit->why);
    if (!error && edit->users.warning[0])
        call_warn(call, "warning: %s", edit->users.warning);
    return edit_outcome(call, edit, error);
}

/* The lock keeps concurrent commands from losing a user. It is on the directory, because the file is replaced. */
static enum exit_code edit_begin(const struct call *call, struct edit *edit)
{
    const uint64_t until_ms = clock_now_ms() + call->flags.timeout_ms;
    edit->lock_fd = secret_file_open_directory(edit->path);
    while (flock(edit->lock_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        if (clock_now_ms() > until_ms)
            return call_fail(call, EXIT_CODE_ERROR, "another command is changing %s; try again", edit->path);
        poll(NULL, 0, 10);
    }
    const bool is_new = access(edit->path, F_OK) != 0 && errno == ENOENT && shown_path(edit->path) == edit->path;
    return is_new ? EXIT_CODE_OK : edit_read(call, edit);
}

static enum exit_code edit_commit(const struct call *call, struct edit *edit)
{
    const enum exit_code code = edit_outcome(call, edit, users_write(&edit->users, edit->path, edit->why));
    if (!code)
        call_say(call, "to apply this to a running gateway: systemctl reload areg-s3, or send it SIGHUP");
    return code;
}

static const char *set_patterns(struct users *users, const char *name, const struct flag_texts *texts)
{
    char joined[PATTERNS_BYTES_MAX + 2] = "";
    for (unsigned i = 0; i < texts->count; i++)
        text_append(joined, sizeof joined, "%s%s", i ? "," : "", texts->at[i]);
    return users_set(users, name, joined);
}

static enum exit_code run_add(struct call *call)
{
    EDIT edit = {.path = default_path()};
    struct flag_texts read = {0};
    struct flag_texts append = {0};
    struct flag_texts write = {0};
    bool creates = false;
    const struct flag flags[] = {
        USERS_FLAG(&edit.path),
        {"create-buckets", 0, FLAG_SWITCH, &creates, NULL, "may create buckets, and use and delete them", 0, 0},
        {"read", 0, FLAG_TEXTS, &read, "PATTERNS", "may list and read these buckets: 'photos,logs-*'", 0, 0},
        {"append", 0, FLAG_TEXTS, &append, "PATTERNS",
         "may list, read and create objects, but not replace or delete them", 0, 0},
        {"write", 0, FLAG_TEXTS, &write, "PATTERNS", "may list, read, write and delete objects in these buckets", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code) || (code = edit_begin(call, &edit)))
        return code;
    const char *name = call->words[0];
    if (users_find(&edit.users, name))
        return call_fail(call, EXIT_CODE_CONFLICT, "the user %s exists; delete it first, or edit %s", name, edit.path);
    const char *problem = users_set(&edit.users, "user", name);
    problem = problem ? problem : set_patterns(&edit.users, "read", &read);
    problem = problem ? problem : set_patterns(&edit.users, "append", &append);
    problem = problem ? problem : set_patterns(&edit.users, "write", &write);
    problem = problem || !creates ? problem : users_set(&edit.users, "create_buckets", "yes");
    if (problem)
        return call_fail_usage(call, "%s", problem);
    struct user *user = users_find(&edit.users, name);
    if (!text_is(name, USER_ANONYMOUS) && !(users_generate_key(user->access_key, ACCESS_KEY_BYTES) &&
                                            users_generate_key(user->secret_key, SECRET_KEY_BYTES)))
        return call_fail(call, EXIT_CODE_ERROR, "the system gives no random numbers; nothing was changed");
    if ((code = edit_commit(call, &edit)))
        return code;
    if (!creates && !user->read[0] && !user->append[0] && !user->write[0])
        call_say(call, "without --create-buckets, --read, --append or --write, %s can use only buckets that it owns",
                 name);
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_string(&json, "name", name);
        json_string(&json, "access_key", user->access_key);
        json_string(&json, "secret_key", user->secret_key);
        json_end_document(&json);
    } else if (user->access_key[0]) {
        printf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", user->access_key, user->secret_key);
    }
    return EXIT_CODE_OK;
}

static enum exit_code run_del(struct call *call)
{
    EDIT edit = {.path = default_path()};
    enum exit_code code;
    if (!call_parse(call, (struct flag[]){USERS_FLAG(&edit.path), {0}}, &code) || (code = edit_begin(call, &edit)))
        return code;
    struct user *user = users_find(&edit.users, call->words[0]);
    if (!user)
        return call_fail(call, EXIT_CODE_NOT_FOUND, "%s has no user %s", shown_path(edit.path), call->words[0]);
    memmove(user, user + 1, (--edit.users.count - (size_t)(user - edit.users.at)) * sizeof *user);
    code = edit_commit(call, &edit);
    if (!code && call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_string(&json, "name", call->words[0]);
        json_end_document(&json);
    }
    return code;
}

static void print_json(const struct users *users)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "users");
    for (size_t i = 0; i < users->count; i++) {
        const struct user *user = &users->at[i];
        json_begin_object(&json, NULL);
        json_string(&json, "name", user->name);
        json_bool(&json, "create_buckets", user->creates_buckets);
        json_string(&json, "access_key", user->access_key);
        json_string(&json, "read", user->read);
        json_string(&json, "write", user->write);
        json_string(&json, "append", user->append);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static void print_table(const struct users *users)
{
    struct row {
        struct user user;
        char creates[4];
    };
    struct column columns[] = {{"USER", -1, offsetof(struct row, user.name)},
                               {"ACCESS KEY", -1, offsetof(struct row, user.access_key)},
                               {"CREATES BUCKETS", -1, offsetof(struct row, creates)},
                               {"READ", -1, offsetof(struct row, user.read)},
                               {"WRITE", -1, offsetof(struct row, user.write)},
                               {"APPEND", -1, offsetof(struct row, user.append)},
                               {0}};
    table_fit(columns, NULL);
    for (size_t i = 0; i < users->count; i++)
        table_fit(columns, &(struct row){users->at[i], ""});
    table_print(columns, NULL, stdout);
    for (size_t i = 0; i < users->count; i++) {
        struct row row = {.user = users->at[i]};
        snprintf(row.creates, sizeof row.creates, "%s", row.user.creates_buckets ? "yes" : "no");
        table_print(columns, &row, stdout);
    }
}

static enum exit_code run_list(struct call *call)
{
    EDIT edit = {.path = default_path()};
    enum exit_code code;
    if (!call_parse(call, (struct flag[]){USERS_FLAG(&edit.path), {0}}, &code))
        return code;
    code = edit_read(call, &edit);
    if (!code)
        (call->flags.json ? print_json : print_table)(&edit.users);
    return code;
}

static const struct command steps[] = {
    {"add", "add [FLAG...] NAME", "add a user, and print its keys",
     "Add a user with new keys, and print them. The file is created if it is missing.\n"
     "The user \"anonymous\" has no keys: it stands for all requests without a signature.",
     "  areg-s3 user add alice --create-buckets\n  areg-s3 user add web --read 'photos,logs-*'\n", 1, 1,
     .timeout_ms = LOCK_MS, .run = run_add},
    {"del", "del [FLAG...] NAME", "delete a user",
     "Delete a user. Its buckets stay, and belong to the next user of this name.", "  areg-s3 user del web\n", 1, 1,
     .timeout_ms = LOCK_MS, .run = run_del},
    {"list", "list [FLAG...]", "list the users", "Print the access key and the permissions of each user.",
     "  areg-s3 user list\n", 0, 0, .run = run_list},
};

static enum exit_code run_user(struct call *call)
{
    static const struct command *const commands[] = {&steps[0], &steps[1], &steps[2], NULL};
    static const struct program group = {
        .name = "areg-s3 user",
        .help_begin = "usage: areg-s3 user COMMAND [FLAG...] [NAME]\n\n"
                      "Edit the file of users. Each gateway needs a copy of it.\n\ncommands:\n",
        .help_end = "\nFor the flags of a command: areg-s3 user COMMAND --help. For exit codes: areg-s3 --help.\n\n"
                    "examples:\n"
                    "  areg-s3 user add alice --create-buckets\n",
        .commands = commands,
    };
    struct program local = *call->program;
    local.has_cluster_flags = local.has_pool_flag = false;
    local.timeout_help = "wait at most TIME for another command that changes the file";
    local.verbose_help = "has no effect here";
    return call_run_group(&(struct call){.program = &local, .argc = call->argc, .argv = call->argv}, &group);
}

const struct command command_file_user = {
    .name = "user",
    .summary = "add, delete and list the users of a gateway",
    .run = run_user,
};
