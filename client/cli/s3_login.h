/*
 * The first user of a new S3 gateway, and the environment variables that lead S3 clients to the gateway.
 * "areg-lab up --s3" and "areg-reconfig init --s3" both give them to their user. With --api, they also share the names
 * of the users' pool and key file.
 */
#ifndef CLIENT_CLI_S3_LOGIN_H
#define CLIENT_CLI_S3_LOGIN_H

#include "core/base/error.h"
#include "core/text/why.h"

#include <stdio.h>

#define S3_USERS_NAME "s3-users.conf"
#define USERS_POOL_NAME "users"
#define USERS_KEY_NAME "users.secret"
#define API_USER_NAME "root"
#define OBJECT_POOL_VARIABLE "AREG_OBJECT_POOL" /* for applications; the two commands name that pool differently */
#define S3_REGION "us-east-1"

enum { S3_NEW_ACCESS_KEY_BYTES = 20, S3_NEW_SECRET_KEY_BYTES = 40, S3_VARIABLE_COUNT = 13 };

struct s3_keys {
    char access[S3_NEW_ACCESS_KEY_BYTES + 1];
    char secret[S3_NEW_SECRET_KEY_BYTES + 1];
};

/**
 * Create the file of users (gateway/users/file.h) with the user `name`, who gets new keys, and may create and write all
 * buckets. Errors are those of secret_file_create().
 */
enum areg_error s3_create_users(const char *path, const char *name, struct s3_keys *keys,
                                char why[WHY_TEXT_BYTES]) MUST_USE;

struct s3_login {
    const char *endpoint;
    const char *access_key;
    const char *secret_key;
};

struct variable {
    const char *name;
    const char *value; /* NULL: unset it */
};

struct s3_variables {
    struct variable at[S3_VARIABLE_COUNT];
};

/** The variables of AWS clients, and of the rclone remote "areg". They borrow the login's texts. */
struct s3_variables s3_variables(struct s3_login login);
/** Print the command that sets or unsets a variable in a POSIX shell. */
void variable_print(FILE *to, struct variable variable);

#endif
