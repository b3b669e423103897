/*
 * The key pair of a client, an admin or a host, and the file that holds it:
 *
 *     name = "web"; public = "64 hexadecimal digits"; secret = "64 hexadecimal digits";
 */
#ifndef NET_CRYPTO_KEY_FILE_H
#define NET_CRYPTO_KEY_FILE_H

#include "core/cluster/access.h"

/** An X25519 key pair. Wipe copies with key_pair_wipe(). */
struct key_pair {
    char name[HOST_ID_BYTES_MAX + 1];
    struct public_key public;
    uint8_t secret[32];
};

enum { KEY_FILE_WHY_BYTES = 512 };

/** A new pair from the kernel's random numbers. `name` is valid (name_is_valid()). AREG_EIO. */
enum areg_error key_pair_generate(struct key_pair *pair, const char *name) MUST_USE;
void key_pair_wipe(struct key_pair *pair);

/**
 * Read a key file. `why` names the file, the problem and the remedy, and never shows the secret.
 * AREG_EACCES: the file is missing, unreadable, or accessible to other users. AREG_EINVAL: it is no key file, or its
 * two keys do not belong together. AREG_ENOMEM, AREG_EIO.
 */
enum areg_error key_file_read(const char *path, struct key_pair *pair, char why[KEY_FILE_WHY_BYTES]) MUST_USE;
/** Create a key file that only its owner can read, and flush it. AREG_EBUSY: it exists, and stays as it is. AREG_EIO.
 */
enum areg_error key_file_write(const char *path, const struct key_pair *pair, char why[KEY_FILE_WHY_BYTES]) MUST_USE;

#endif
