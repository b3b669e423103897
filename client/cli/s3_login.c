#include "client/cli/s3_login.h"

#include "net/crypto/secret_file.h"

static_assert((int)WHY_TEXT_BYTES >= (int)SECRET_FILE_WHY_BYTES, "its messages must fit");
static_assert(S3_NEW_ACCESS_KEY_BYTES + S3_NEW_SECRET_KEY_BYTES < SECRET_TEXT_BYTES, "one secret gives both keys");

enum areg_error s3_create_users(const char *path, const char *name, struct s3_keys *keys, char why[WHY_TEXT_BYTES])
{
    uint8_t random[SECRET_BYTES];
    char hex[SECRET_TEXT_BYTES];
    char text[256];
    if (!secret_generate(random, sizeof random))
        return why_fail(why, AREG_EIO, "cannot make a key for S3: the kernel gives no random numbers");
    secret_print(random, hex);
    snprintf(keys->access, sizeof keys->access, "%.*s", S3_NEW_ACCESS_KEY_BYTES, hex);
    snprintf(keys->secret, sizeof keys->secret, "%.*s", S3_NEW_SECRET_KEY_BYTES, hex + S3_NEW_ACCESS_KEY_BYTES);
    snprintf(text, sizeof text,
             "user = \"%s\"; access_key = \"%s\"; secret_key = \"%s\"; create_buckets = \"yes\"; write = \"*\";\n",
             name, keys->access, keys->secret);
    return secret_file_create(path, text, why);
}

struct s3_variables s3_variables(struct s3_login login)
{
    return (struct s3_variables){{
        {"AWS_ENDPOINT_URL", login.endpoint},
        {"AWS_ACCESS_KEY_ID", login.access_key},
        {"AWS_SECRET_ACCESS_KEY", login.secret_key},
        {"AWS_REGION", S3_REGION},
        {"AWS_DEFAULT_REGION", S3_REGION},
        /* These would belong to another store. With a CA bundle, rclone 1.60 does not even start. */
        {"AWS_CA_BUNDLE", NULL},
        {"AWS_ENDPOINT_URL_S3", NULL},
        {"AWS_SESSION_TOKEN", NULL},
        {"RCLONE_CONFIG_AREG_TYPE", "s3"},
        {"RCLONE_CONFIG_AREG_PROVIDER", "Other"},
        {"RCLONE_CONFIG_AREG_ENDPOINT", login.endpoint},
        {"RCLONE_CONFIG_AREG_ACCESS_KEY_ID", login.access_key},
        {"RCLONE_CONFIG_AREG_SECRET_ACCESS_KEY", login.secret_key},
    }};
}

/* With the semicolons, the commands also work if the shell joins the lines. */
void variable_print(FILE *to, struct variable variable)
{
    if (!variable.value) {
        fprintf(to, "unset %s;\n", variable.name);
        return;
    }
    fprintf(to, "export %s='", variable.name);
    for (const char *at = variable.value; *at; at++) {
        if (*at == '\'')
            fputs("'\\''", to);
        else
            fputc(*at, to);
    }
    fputs("';\n", to);
}
