/*
 * Small files that hold secrets. Only their owner has access; their group may also read them if they belong to root or
 * are read-only. They consist of settings of the form
 *
 *     name = "value";   # a comment
 *
 * This is a subset of libconfig's syntax. libconfig itself would leave copies of the secrets in freed memory.
 * No error text shows any of the content.
 */
#ifndef NET_CRYPTO_SECRET_FILE_H
#define NET_CRYPTO_SECRET_FILE_H

#include "core/base/error.h"

enum { SECRET_BYTES = 32, SECRET_TEXT_BYTES = 65, SECRET_FILE_WHY_BYTES = 512 };
/* The longest ring of value keys takes a third of this. */
enum { SECRET_FILE_BYTES_MAX = 64 << 10 };

/** Judge one setting: NULL, or what is wrong with it (static). Borrows both strings. */
typedef const char *secret_setting_fn(const char *name, const char *value, void *arg);

/**
 * Pass each setting of the file to `take`. `kind` names the file in errors, like "key file".
 * AREG_EACCES: missing, unreadable, or accessible to other users. AREG_EINVAL: malformed. AREG_ENOMEM, AREG_EIO.
 */
enum areg_error secret_file_read(const char *path, const char *kind, secret_setting_fn *take, void *arg,
                                 char why[SECRET_FILE_WHY_BYTES]) MUST_USE;

/** A setting with its place, for files in which a setting belongs to an earlier one. */
struct secret_setting {
    const char *name;
    const char *value;
    unsigned line;
    const char *before; /* the comments and spaces since the last setting; no NUL ends them */
    size_t before_bytes;
};
typedef const char *secret_place_fn(const struct secret_setting *setting, void *arg);
enum areg_error secret_file_read_places(const char *path, const char *kind, secret_place_fn *take, void *arg,
                                        char why[SECRET_FILE_WHY_BYTES]) MUST_USE;

/** Create the file, and flush it. AREG_EBUSY: it exists, and stays as it is. AREG_EIO. */
enum areg_error secret_file_create(const char *path, const char *text, char why[SECRET_FILE_WHY_BYTES]) MUST_USE;
/** Replace the file's content atomically, and keep its owner and permissions. AREG_EIO. */
enum areg_error secret_file_replace(const char *path, const char *text, char why[SECRET_FILE_WHY_BYTES]) MUST_USE;
/** Open the directory that holds the file; like all these functions, it follows links. -1 with errno. */
int secret_file_open_directory(const char *path);
/** Flush that directory. Best effort: not every directory can be opened, and not every file system flushes one. */
void secret_file_flush_name(const char *path);

/** Write "PATH: " and the formatted text to `why`, without control characters. Returns `error`. */
enum areg_error secret_file_fail(enum areg_error error, char why[SECRET_FILE_WHY_BYTES], const char *path,
                                 const char *format, ...) __attribute__((format(printf, 4, 5)));

/** Fill `to` with at most 256 of the kernel's random bytes. */
bool secret_generate(void *to, size_t bytes) MUST_USE;
/** Exactly 64 hexadecimal digits. Both take constant time. */
bool secret_parse(const char *text, uint8_t secret[SECRET_BYTES]) MUST_USE;
const char *secret_print(const uint8_t secret[SECRET_BYTES], char text[SECRET_TEXT_BYTES]);

#endif
