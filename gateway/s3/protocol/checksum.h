/*
 * The hashes and CRCs of S3 behind one interface. A CRC is stored and sent big-endian.
 */
#ifndef GATEWAY_S3_PROTOCOL_CHECKSUM_H
#define GATEWAY_S3_PROTOCOL_CHECKSUM_H

#include "gateway/s3/protocol/encoding.h"

#include <openssl/types.h>

/** The numbers are stored. Clients choose among those before MD5. */
enum algorithm {
    ALGORITHM_NONE = 0,
    ALGORITHM_CRC32 = 1,
    ALGORITHM_CRC32C = 2,
    ALGORITHM_CRC64NVME = 3,
    ALGORITHM_SHA1 = 4,
    ALGORITHM_SHA256 = 5,
    ALGORITHM_MD5,
};

enum { MD5_BYTES = 16, SHA256_BYTES = 32, CHECKSUM_TEXT_BYTES = BASE64_TEXT_BYTES(SHA256_BYTES) + sizeof "-10000" };

struct algorithm_row {
    const char *name;
    const char *header;
    const char *element;
    unsigned bytes;
    uint64_t polynomial; /* of a CRC, reflected; else 0 */
};

struct checksum {
    enum algorithm algorithm;
    uint8_t bytes[SHA256_BYTES]; /* the unused ones are zero */
};

/** A zeroed one computes nothing. */
struct hasher {
    enum algorithm algorithm;
    uint64_t crc;
    EVP_MD_CTX *context;
};

const struct algorithm_row *algorithm_row(enum algorithm algorithm);
/** By its name, header or element, in any case. ALGORITHM_NONE: it is unknown. */
enum algorithm algorithm_find(const char *word);

/** Also after hasher_end(). False: out of memory. */
bool hasher_begin(struct hasher *hasher, enum algorithm algorithm);
void hasher_add(struct hasher *hasher, struct slice data);
struct checksum hasher_end(struct hasher *hasher);
void hasher_fini(struct hasher *hasher);

/** Append `bytes` of data to a CRC, given only their own CRC. */
void hasher_combine(struct hasher *hasher, const struct checksum *part, uint64_t bytes);

bool checksum_equal(const struct checksum *a, const struct checksum *b);
bool checksum_parse(enum algorithm algorithm, const char *base64, struct checksum *checksum);
const char *checksum_print(const struct checksum *checksum, char text[CHECKSUM_TEXT_BYTES]);

#endif
