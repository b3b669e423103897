#include "client/lib/value_keys.h"

#include "core/base/check.h"

#include <errno.h>
#include <limits.h>
#include <sodium/crypto_generichash.h>
#include <sodium/utils.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum { TEXT_BYTES = 512 + VALUE_KEY_COUNT_MAX * 96 };

void value_keys_wipe(struct value_keys *keys)
{
    sodium_memzero(keys, sizeof *keys);
}

const struct value_key *value_keys_find(const struct value_keys *keys, const uint8_t id[VALUE_KEY_ID_BYTES])
{
    for (unsigned i = keys->count; i-- > 0;)
        if (memcmp(keys->keys[i].id, id, VALUE_KEY_ID_BYTES) == 0)
            return &keys->keys[i];
    return NULL;
}

/* Count the key whose secret stands behind the last one. False: the ring has its id already. */
static bool admit_key(struct value_keys *keys)
{
    static const uint8_t purpose[] = "areg value key id";
    struct value_key *key = &keys->keys[keys->count];
    uint8_t hash[crypto_generichash_BYTES_MIN];
    CHECK(crypto_generichash(hash, sizeof hash, purpose, sizeof purpose - 1, key->secret, sizeof key->secret) == 0);
    memcpy(key->id, hash, sizeof key->id);
    if (value_keys_find(keys, key->id))
        return false;
    keys->count++;
    return true;
}

struct reading {
    struct value_keys *keys;
    bool has_next;
};

static const char *take_setting(const char *name, const char *value, void *arg)
{
    struct reading *reading = arg;
    struct value_keys *keys = reading->keys;
    if (strcmp(name, "plain") == 0) {
        if (keys->plain != PLAIN_REFUSE)
            return "plain is set twice";
        keys->plain = strcmp(value, "read") == 0    ? PLAIN_READ
                      : strcmp(value, "write") == 0 ? PLAIN_WRITE
                                                    : PLAIN_REFUSE;
        return keys->plain != PLAIN_REFUSE ? NULL : "plain must be \"read\" or \"write\"";
    }
    const bool is_next = strcmp(name, "next") == 0;
    if (!is_next && strcmp(name, "key") != 0)
        return "expected the settings key, next and plain; create the file with areg-reconfig keygen --values";
    if (reading->has_next)
        return "next must be the last key";
    if (keys->count == VALUE_KEY_COUNT_MAX)
        return "more than 256 keys";
    if (!secret_parse(value, keys->keys[keys->count].secret))
        return "a key must be 64 hexadecimal digits";
    if (!is_next)
        keys->sealing_index = keys->count;
    reading->has_next = is_next;
    return admit_key(keys) ? NULL : "this key is listed twice";
}

enum areg_error value_keys_read(const char *path, struct value_keys *keys, char why[VALUE_KEYS_WHY_BYTES])
{
    struct reading reading = {.keys = keys};
    value_keys_wipe(keys);
    enum areg_error error = secret_file_read(path, "file of value keys", take_setting, &reading, why);
    if (!error && keys->count == (reading.has_next ? 1 : 0))
        error = secret_file_fail(AREG_EINVAL, why, path,
                                 "the file of value keys has no key; restore it, or create a new one with "
                                 "areg-reconfig keygen --values");
    if (error)
        value_keys_wipe(keys);
    return error;
}

static void print_keys(const struct value_keys *keys, char text[TEXT_BYTES])
{
    const char *const end = text + TEXT_BYTES;
    text += snprintf(text, TEXT_BYTES,
                     "# Keys for the values in areg. Keep this file private, and keep a copy: a value is lost with its "
                     "key.\n# The last \"key\" encrypts, and all keys decrypt.\n%s",
                     keys->plain == PLAIN_READ    ? "plain = \"read\";\n"
                     : keys->plain == PLAIN_WRITE ? "plain = \"write\";\n"
                                                  : "");
    char secret[SECRET_TEXT_BYTES];
    for (unsigned i = 0; i < keys->count; i++) {
        const uint8_t *id = keys->keys[i].id;
        text += snprintf(text, (size_t)(end - text), "%s = \"%s\"; # id %02x%02x%02x%02x\n",
                         i + 1 < keys->count ? "key" : "next", secret_print(keys->keys[i].secret, secret), id[0], id[1],
                         id[2], id[3]);
    }
    sodium_memzero(secret, sizeof secret);
}

/* A new ring gets two keys. A ring without `next` keeps the key that encrypts, because no client has the new one. */
static enum areg_error extend(const char *path, struct value_keys *keys, char why[VALUE_KEYS_WHY_BYTES])
{
    if (keys->count == VALUE_KEY_COUNT_MAX)
        return secret_file_fail(AREG_EINVAL, why, path,
                                "the file has %d keys, and was not changed; first remove keys that no value uses",
                                VALUE_KEY_COUNT_MAX);
    do {
        if (!secret_generate(keys->keys[keys->count].secret, SECRET_BYTES))
            return secret_file_fail(AREG_EIO, why, path, "cannot get random numbers: %s", strerror(errno));
    } while (!admit_key(keys) || keys->count < 2);
    return AREG_OK;
}

static enum areg_error add_locked(const char *path, char why[VALUE_KEYS_WHY_BYTES])
{
    struct value_keys keys = {0};
    char text[TEXT_BYTES];
    const bool exists = access(path, F_OK) == 0;
    enum areg_error error = exists ? value_keys_read(path, &keys, why) : AREG_OK;
    if (!error)
        error = extend(path, &keys, why);
    if (!error) {
        print_keys(&keys, text);
        error = exists ? secret_file_replace(path, text, why) : secret_file_create(path, text, why);
    }
    value_keys_wipe(&keys);
    sodium_memzero(text, sizeof text);
    return error;
}

enum areg_error value_keys_add(const char *path, char why[VALUE_KEYS_WHY_BYTES])
{
    /* Two rotations at once would lose a key. The lock is on the directory, because the file is replaced. */
    const int directory = secret_file_open_directory(path);
    const enum areg_error error =
        directory >= 0 && flock(directory, LOCK_EX) == 0
            ? add_locked(path, why)
            : secret_file_fail(AREG_EIO, why, path, "cannot lock the file's directory: %s", strerror(errno));
    if (directory >= 0)
        close(directory);
    return error;
}
