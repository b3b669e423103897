#include "net/crypto/key_file.h"

#include "core/base/check.h"
#include "core/cluster/config.h"
#include "net/crypto/secret_file.h"

#include <sodium/crypto_scalarmult.h>
#include <sodium/utils.h>
#include <stdio.h>
#include <string.h>

static_assert((int)KEY_FILE_WHY_BYTES == (int)SECRET_FILE_WHY_BYTES, "error texts are passed through");

enum areg_error key_pair_generate(struct key_pair *pair, const char *name)
{
    CHECK(name_is_valid(name, HOST_ID_BYTES_MAX));
    *pair = (struct key_pair){0};
    strcpy(pair->name, name);
    if (!secret_generate(pair->secret, sizeof pair->secret))
        return AREG_EIO;
    CHECK(crypto_scalarmult_base(pair->public.bytes, pair->secret) == 0);
    return AREG_OK;
}

void key_pair_wipe(struct key_pair *pair)
{
    sodium_memzero(pair, sizeof *pair);
}

struct reading {
    struct key_pair *pair;
    bool has_name;
    bool has_public;
    bool has_secret;
};

static const char *take_setting(const char *name, const char *value, void *arg)
{
    struct reading *reading = arg;
    if (strcmp(name, "name") == 0 && !reading->has_name) {
        reading->has_name = name_is_valid(value, HOST_ID_BYTES_MAX);
        snprintf(reading->pair->name, sizeof reading->pair->name, "%s", value);
        return reading->has_name ? NULL : "name must be 1 to 32 letters, digits, '-', '_' and '.'";
    }
    if (strcmp(name, "public") == 0 && !reading->has_public) {
        reading->has_public = public_key_parse(value, &reading->pair->public);
        return reading->has_public ? NULL : "public must be 64 hexadecimal digits";
    }
    if (strcmp(name, "secret") == 0 && !reading->has_secret) {
        reading->has_secret = secret_parse(value, reading->pair->secret);
        return reading->has_secret ? NULL : "secret must be 64 hexadecimal digits";
    }
    return "expected the settings name, public and secret, once each";
}

static enum areg_error check_reading(const char *path, const struct reading *reading, char why[KEY_FILE_WHY_BYTES])
{
    const char *missing = !reading->has_secret   ? "secret"
                          : !reading->has_public ? "public"
                          : !reading->has_name   ? "name"
                                                 : NULL;
    if (missing)
        return secret_file_fail(
            AREG_EINVAL, why, path,
            "not a valid key file: the setting %s is missing; create a key with areg-reconfig keygen", missing);
    struct public_key derived;
    if (crypto_scalarmult_base(derived.bytes, reading->pair->secret) != 0 ||
        !public_key_equal(&derived, &reading->pair->public))
        return secret_file_fail(AREG_EINVAL, why, path,
                                "the public key does not belong to the secret key; restore the file, or create a new "
                                "key with areg-reconfig keygen");
    return AREG_OK;
}

enum areg_error key_file_read(const char *path, struct key_pair *pair, char why[KEY_FILE_WHY_BYTES])
{
    struct reading reading = {.pair = pair};
    *pair = (struct key_pair){0};
    enum areg_error error = secret_file_read(path, "key file", take_setting, &reading, why);
    if (!error)
        error = check_reading(path, &reading, why);
    if (error)
        key_pair_wipe(pair);
    return error;
}

enum areg_error key_file_write(const char *path, const struct key_pair *pair, char why[KEY_FILE_WHY_BYTES])
{
    char public[PUBLIC_KEY_TEXT_BYTES];
    char secret[SECRET_TEXT_BYTES];
    char text[512];
    snprintf(text, sizeof text,
             "# A key of areg. Keep this file private; only the public key may be shared.\n"
             "name = \"%s\";\npublic = \"%s\";\nsecret = \"%s\";\n",
             pair->name, public_key_print(&pair->public, public), secret_print(pair->secret, secret));
    const enum areg_error error = secret_file_create(path, text, why);
    sodium_memzero(secret, sizeof secret);
    sodium_memzero(text, sizeof text);
    return error;
}
