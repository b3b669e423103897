#include "gateway/spool.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "net/crypto/secret_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { KEY_BYTES = 32, NONCE_BYTES = 16, STEP_BYTES = 32 << 10 };

const char *spool_directory(void)
{
    const char *chosen = secure_getenv("TMPDIR");
    return chosen && chosen[0] ? chosen : "/var/tmp";
}

/* Both ends pass the same bytes, so their counters stay in step. */
static bool begin_ciphers(struct spool *spool)
{
    static const uint8_t nonce[NONCE_BYTES];
    uint8_t key[KEY_BYTES];
    spool->sealer = EVP_CIPHER_CTX_new();
    spool->opener = EVP_CIPHER_CTX_new();
    errno = ENOMEM;
    return spool->sealer && spool->opener && secret_generate(key, sizeof key) &&
           EVP_EncryptInit_ex2(spool->sealer, EVP_aes_256_ctr(), key, nonce, NULL) &&
           EVP_DecryptInit_ex2(spool->opener, EVP_aes_256_ctr(), key, nonce, NULL);
}

bool spool_open(struct spool *spool, size_t room_bytes)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/.areg-spool-XXXXXX", spool_directory());
    spool->fd = mkostemp(path, O_CLOEXEC);
    spool->is_open = spool->fd >= 0;
    if (spool->is_open && unlink(path) == 0 && (errno = posix_fallocate(spool->fd, 0, (off_t)room_bytes)) == 0 &&
        begin_ciphers(spool))
        return true;
    const int cause = errno;
    spool_close(spool);
    errno = cause;
    return false;
}

bool spool_write(struct spool *spool, struct slice data)
{
    uint8_t sealed[STEP_BYTES];
    for (size_t at = 0; at < data.bytes; at += STEP_BYTES) {
        int bytes = (int)u64_min(data.bytes - at, STEP_BYTES);
        CHECK(EVP_EncryptUpdate(spool->sealer, sealed, &bytes, data.at + at, bytes));
        errno = ENOSPC; /* for a short write */
        if (pwrite(spool->fd, sealed, (size_t)bytes, (off_t)spool->end) != bytes)
            return false;
        spool->end += (size_t)bytes;
    }
    return true;
}

bool spool_read(struct spool *spool, void *to, size_t bytes)
{
    int opened_bytes;
    CHECK(bytes <= spool_bytes(spool));
    errno = EIO;
    if (pread(spool->fd, to, bytes, (off_t)spool->begin) != (ssize_t)bytes)
        return false;
    CHECK(EVP_DecryptUpdate(spool->opener, to, &opened_bytes, to, (int)bytes));
    spool->begin += bytes;
    if (spool->begin == spool->end)
        spool->begin = spool->end = 0;
    return true;
}

void spool_close(struct spool *spool)
{
    if (spool->is_open)
        close(spool->fd);
    EVP_CIPHER_CTX_free(spool->sealer);
    EVP_CIPHER_CTX_free(spool->opener);
    *spool = (struct spool){0};
}
