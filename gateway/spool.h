/*
 * A temporary file that holds one piece for a slow client, in place of memory. It has no name, and is encrypted with a
 * key that is stored nowhere.
 */
#ifndef GATEWAY_SPOOL_H
#define GATEWAY_SPOOL_H

#include "core/base/buffer.h"

#include <openssl/types.h>

/** A queue of bytes. Zeroed: closed. */
struct spool {
    bool is_open;
    int fd;
    uint64_t begin;
    uint64_t end;
    EVP_CIPHER_CTX *sealer;
    EVP_CIPHER_CTX *opener;
};

static inline size_t spool_bytes(const struct spool *spool)
{
    return spool->end - spool->begin;
}

/** $TMPDIR, or /var/tmp. */
const char *spool_directory(void);
/* After false, errno is set. */
/** The disk space is taken at once. */
bool spool_open(struct spool *spool, size_t room_bytes);
/** The room is used again only after all bytes were read. */
bool spool_write(struct spool *spool, struct slice data);
bool spool_read(struct spool *spool, void *to, size_t bytes);
void spool_close(struct spool *spool);

#endif
