/*
 * The file of users, with their keys and permissions. It is protected like a key file.
 */
#ifndef GATEWAY_USERS_FILE_H
#define GATEWAY_USERS_FILE_H

#include "core/text/why.h"
#include "gateway/s3/protocol/signature.h"

#define USERS_PATH "/etc/areg/s3-users.conf"
#define USER_ANONYMOUS "anonymous"

enum { USER_NAME_BYTES_MAX = 32, PATTERNS_BYTES_MAX = 1024, SECRET_KEY_BYTES_MIN = 16 };
/* Of new keys. */
enum { ACCESS_KEY_BYTES = 20, SECRET_KEY_BYTES = 40 };

struct user {
    char name[USER_NAME_BYTES_MAX + 1];
    char access_key[ACCESS_KEY_BYTES_MAX + 1]; /* empty for USER_ANONYMOUS */
    char secret_key[SECRET_KEY_BYTES_MAX + 1];
    char read[PATTERNS_BYTES_MAX + 1];
    char append[PATTERNS_BYTES_MAX + 1];
    char write[PATTERNS_BYTES_MAX + 1];
    bool creates_buckets;
    bool is_in_cluster; /* and not in the file */
    bool is_admin;      /* of all buckets; only in the cluster */
};

struct users {
    struct user *at;
    size_t count;
    size_t room;
    char warning[WHY_TEXT_BYTES]; /* about a line of the file; "": none */
};

/** Each includes the former ones. */
enum access { ACCESS_NONE, ACCESS_READ, ACCESS_APPEND, ACCESS_WRITE, ACCESS_OWNER };

/** `users` is zeroed. Call users_fini() in any case. */
enum areg_error users_read(struct users *users, const char *path, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Create the file, or replace it atomically. */
enum areg_error users_write(const struct users *users, const char *path, char why[WHY_TEXT_BYTES]) MUST_USE;
void users_fini(struct users *users);
/** Apply a setting of the file: "user" begins one, and the others change the last. NULL, or what is wrong. */
const char *users_set(struct users *users, const char *name, const char *value);

/** Write so many random letters and digits, without a NUL. */
bool users_generate_key(char *key, size_t bytes);

/* NULL: there is none. */
struct user *users_find(const struct users *users, const char *name);
struct user *users_find_key(const struct users *users, const char *access_key);

enum access user_access(const struct user *user, const char *bucket, const char *owner);

#endif
