#include "gateway/users/file.h"

#include "core/base/array.h"
#include "gateway/s3/protocol/draft.h"
#include "net/crypto/secret_file.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <unistd.h>

#define LOWER "abcdefghijklmnopqrstuvwxyz0123456789.-"
#define WORD LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"

bool users_generate_key(char *key, size_t bytes)
{
    if (!secret_generate(key, bytes))
        return false;
    for (size_t i = 0; i < bytes; i++)
        key[i] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[(unsigned char)key[i] % 32];
    return true;
}

struct user *users_find(const struct users *users, const char *name)
{
    for (size_t i = 0; i < users->count; i++)
        if (text_is(users->at[i].name, name))
            return &users->at[i];
    return NULL;
}

struct user *users_find_key(const struct users *users, const char *access_key)
{
    for (size_t i = 0; i < users->count && access_key[0]; i++)
        if (text_is(users->at[i].access_key, access_key))
            return &users->at[i];
    return NULL;
}

static bool matches(const char *patterns, const char *bucket)
{
    char pattern[PATTERNS_BYTES_MAX + 1];
    for (struct slice item; list_next(&patterns, ',', &item);)
        if (text_copy(pattern, sizeof pattern, item) && fnmatch(pattern, bucket, 0) == 0)
            return true;
    return false;
}

enum access user_access(const struct user *user, const char *bucket, const char *owner)
{
    if (user->is_admin || (owner[0] && text_is(user->name, owner)))
        return ACCESS_OWNER;
    if (matches(user->write, bucket))
        return ACCESS_WRITE;
    return matches(user->append, bucket) ? ACCESS_APPEND : matches(user->read, bucket) ? ACCESS_READ : ACCESS_NONE;
}

/* ---------------------------------------------------------------- the file */

static const char *set_text(char *to, size_t bytes_max, const char *value, const char *alphabet, const char *rule)
{
    if (to[0])
        return "the user has this setting twice";
    return !value[strspn(value, alphabet)] && text_copy(to, bytes_max + 1, slice_of_text(value)) ? NULL : rule;
}

static const char *add_user(struct users *users, const char *name)
{
    static const char rule[] = "a user's name has 1 to 32 letters, digits, or characters of \"._-@\"";
    if (users_find(users, name))
        return "two users have this name";
    if (!array_grow((void **)&users->at, users->count, &users->room, sizeof *users->at))
        return "out of memory";
    struct user *user = memset(&users->at[users->count++], 0, sizeof *user);
    return name[0] ? set_text(user->name, USER_NAME_BYTES_MAX, name, WORD "@", rule) : rule;
}

const char *users_set(struct users *users, const char *name, const char *value)
{
    if (text_is(name, "user"))
        return add_user(users, value);
    if (users->count == 0)
        return "the first setting must be \"user\"";
    struct user *user = &users->at[users->count - 1];
    if (text_is(name, "read") || text_is(name, "append") || text_is(name, "write"))
        return set_text(text_is(name, "read")     ? user->read
                        : text_is(name, "append") ? user->append
                                                  : user->write,
                        PATTERNS_BYTES_MAX, value, LOWER "*?, ",
                        "patterns are names of buckets with * and ?, like \"photos,logs-*\", in up to 1,024 bytes");
    if (text_is(user->name, USER_ANONYMOUS))
        return "the user \"anonymous\" can only have patterns of buckets";
    if (text_is(name, "access_key"))
        return users_find_key(users, value) ? "two users have this access key"
                                            : set_text(user->access_key, ACCESS_KEY_BYTES_MAX, value, WORD,
                                                       "an access key has up to 128 letters and digits");
    if (text_is(name, "secret_key"))
        return set_text(user->secret_key, SECRET_KEY_BYTES_MAX, value,
                        WORD "+/=", "a secret key has up to 128 letters, digits, or characters of \"._-+/=\"");
    if (!text_is(name, "create_buckets"))
        return "the settings are user, access_key, secret_key, create_buckets, read, append and write";
    user->creates_buckets = text_is(value, "yes");
    return user->creates_buckets || text_is(value, "no") ? NULL : "create_buckets is \"yes\" or \"no\"";
}

/* A setting belongs to the last user before it. So removing a user's first line gives the others to another user. */
struct reading {
    struct users *users;
    const char *path;
    unsigned user_line;
    bool is_one_line;         /* the user has settings on that line, as "areg-s3 user" writes them */
    bool follows_former_user; /* a user was commented out since then */
};

static bool has_commented_user(const struct secret_setting *setting)
{
    const char *end = setting->before + setting->before_bytes;
    for (const char *at = setting->before; (at = memmem(at, (size_t)(end - at), "user", 4));) {
        at += strlen("user");
        if (at[strspn(at, " \t")] == '=')
            return true;
    }
    return false;
}

static const char *take_setting(const struct secret_setting *setting, void *arg)
{
    struct reading *reading = arg;
    struct users *users = reading->users;
    if (text_is(setting->name, "user")) {
        *reading = (struct reading){users, reading->path, .user_line = setting->line};
        return add_user(users, setting->value);
    }
    const bool has_user = users->count > 0;
    const struct user *user = has_user ? &users->at[users->count - 1] : NULL;
    /* Before the user's keys, such a comment is rather a former name. */
    const bool is_whole =
        !has_user || text_is(user->name, USER_ANONYMOUS) || (user->access_key[0] && user->secret_key[0]);
    reading->follows_former_user |= is_whole && has_commented_user(setting);
    reading->is_one_line |= setting->line == reading->user_line;
    if (reading->follows_former_user) {
        secret_file_fail(AREG_OK, users->warning, reading->path,
                         "line %u follows a user that is commented out, and is ignored; comment it out, too, or move "
                         "it to the line of its user",
                         setting->line);
        return NULL;
    }
    if (has_user && is_whole && reading->is_one_line && setting->line != reading->user_line && !users->warning[0])
        secret_file_fail(AREG_OK, users->warning, reading->path,
                         "line %u belongs to the user %s of line %u; if that is right, move it to that line",
                         setting->line, user->name, reading->user_line);
    return users_set(users, setting->name, setting->value);
}

enum areg_error users_read(struct users *users, const char *path, char why[WHY_TEXT_BYTES])
{
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return secret_file_fail(AREG_EINVAL, why, path,
                                "there is no file of users; create it with areg-s3 user add NAME");
    struct reading reading = {.users = users, .path = path};
    const enum areg_error error = secret_file_read_places(path, "file of users", take_setting, &reading, why);
    for (size_t i = 0; !error && i < users->count; i++) {
        const struct user *user = &users->at[i];
        if (!text_is(user->name, USER_ANONYMOUS) &&
            (!user->access_key[0] || strlen(user->secret_key) < SECRET_KEY_BYTES_MIN))
            return secret_file_fail(AREG_EINVAL, why, path,
                                    "the user %s needs an access_key, and a secret_key of at least 16 characters",
                                    user->name);
    }
    return error;
}

static void print_user(FILE *to, const struct user *user)
{
    const struct field settings[] = {{"access_key", user->access_key},
                                     {"secret_key", user->secret_key},
                                     {"create_buckets", user->creates_buckets ? "yes" : ""},
                                     {"read", user->read},
                                     {"append", user->append},
                                     {"write", user->write}};
    fprintf(to, "user = \"%s\";", user->name);
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (settings[i].value[0])
            fprintf(to, " %s = \"%s\";", settings[i].name, settings[i].value);
    fputc('\n', to);
}

enum areg_error users_write(const struct users *users, const char *path, char why[WHY_TEXT_BYTES])
{
    __attribute__((cleanup(draft_close))) struct draft text = {0};
    char target[PATH_MAX];
    if (!draft_open(&text))
        return why_fail(why, AREG_ENOMEM, "out of memory");
    fputs("# The users of areg-s3. You may edit this file, but \"areg-s3 user\" drops your comments.\n", text.file);
    for (size_t i = 0; i < users->count; i++)
        print_user(text.file, &users->at[i]);
    fputc(0, text.file);
    if (!draft_flush(&text))
        return why_fail(why, AREG_ENOMEM, "out of memory");
    if (text.bytes > SECRET_FILE_BYTES_MAX)
        return secret_file_fail(AREG_ETOOBIG, why, path, "the file can have at most 64 KiB; delete other users first");
    return realpath(path, target) ? secret_file_replace(target, text.at, why) : secret_file_create(path, text.at, why);
}

void users_fini(struct users *users)
{
    free(users->at);
}
