#include "gateway/s3/protocol/checksum.h"

#include "core/base/check.h"

#include <isa-l/crc.h>
#include <openssl/evp.h>
#include <pthread.h>

static const struct algorithm_row rows[] = {
    [ALGORITHM_NONE] = {"", "", "", 0, 0},
    [ALGORITHM_CRC32] = {"CRC32", "x-amz-checksum-crc32", "ChecksumCRC32", 4, 0xEDB88320},
    [ALGORITHM_CRC32C] = {"CRC32C", "x-amz-checksum-crc32c", "ChecksumCRC32C", 4, 0x82F63B78},
    [ALGORITHM_CRC64NVME] = {"CRC64NVME", "x-amz-checksum-crc64nvme", "ChecksumCRC64NVME", 8, 0x9A6C9329AC4BC9B5},
    [ALGORITHM_SHA1] = {"SHA1", "x-amz-checksum-sha1", "ChecksumSHA1", 20, 0},
    [ALGORITHM_SHA256] = {"SHA256", "x-amz-checksum-sha256", "ChecksumSHA256", SHA256_BYTES, 0},
    [ALGORITHM_MD5] = {"MD5", "", "", MD5_BYTES, 0},
};

static EVP_MD *hashes[ALGORITHM_MD5 + 1];
/* The CRC of one byte that is followed by 0 to 7 zeroes. The ISA-L of Debian 12 lacks this polynomial. */
static uint64_t crc64_table[8][256];

const struct algorithm_row *algorithm_row(enum algorithm algorithm)
{
    return &rows[algorithm];
}

enum algorithm algorithm_find(const char *word)
{
    for (enum algorithm i = ALGORITHM_CRC32; i < ALGORITHM_MD5; i++)
        if (!strcasecmp(word, rows[i].name) || !strcasecmp(word, rows[i].header) || !strcasecmp(word, rows[i].element))
            return i;
    return ALGORITHM_NONE;
}

/* ---------------------------------------------------------------- CRCs */

/* A CRC is a polynomial whose highest bit stands for x^0. */
static uint64_t times_x(const struct algorithm_row *row, uint64_t value)
{
    return value >> 1 ^ (value & 1 ? row->polynomial : 0);
}

static uint64_t multiply(const struct algorithm_row *row, uint64_t a, uint64_t b)
{
    uint64_t product = 0;
    for (unsigned bit = 8 * row->bytes; bit-- > 0; b = times_x(row, b))
        product ^= a >> bit & 1 ? b : 0;
    return product;
}

static uint64_t crc64_add(uint64_t crc, struct slice data)
{
    size_t at = 0;
    for (crc = ~crc; at + sizeof crc <= data.bytes; at += sizeof crc) {
        uint64_t word;
        memcpy(&word, data.at + at, sizeof word);
        word ^= crc;
        crc = 0;
        for (unsigned i = 0; i < sizeof word; i++)
            crc ^= crc64_table[7 - i][word >> 8 * i & 0xFF];
    }
    for (; at < data.bytes; at++)
        crc = crc >> 8 ^ crc64_table[0][(crc ^ data.at[at]) & 0xFF];
    return ~crc;
}

void hasher_combine(struct hasher *hasher, const struct checksum *part, uint64_t bytes)
{
    const struct algorithm_row *row = &rows[hasher->algorithm];
    CHECK(row->polynomial != 0);
    /* Multiply by x^8 for each byte, by squaring. */
    for (uint64_t power = UINT64_C(1) << (8 * row->bytes - 9); bytes; bytes >>= 1, power = multiply(row, power, power))
        if (bytes & 1)
            hasher->crc = multiply(row, hasher->crc, power);
    for (unsigned i = 0; i < row->bytes; i++)
        hasher->crc ^= (uint64_t)part->bytes[row->bytes - 1 - i] << 8 * i;
}

/* ---------------------------------------------------------------- all algorithms */

static void prepare(void)
{
    for (enum algorithm i = ALGORITHM_SHA1; i <= ALGORITHM_MD5; i++)
        hashes[i] = EVP_MD_fetch(NULL, rows[i].name, NULL);
    /* FIPS mode offers no MD5. An ETag is no use for security, so it may come from a context without that mode. */
    if (!hashes[ALGORITHM_MD5])
        hashes[ALGORITHM_MD5] = EVP_MD_fetch(OSSL_LIB_CTX_new(), rows[ALGORITHM_MD5].name, NULL);
    for (unsigned byte = 0; byte < 256; byte++) {
        uint64_t crc = byte;
        for (unsigned bit = 0; bit < 64; bit++)
            crc64_table[bit / 8][byte] = crc = times_x(&rows[ALGORITHM_CRC64NVME], crc);
    }
}

bool hasher_begin(struct hasher *hasher, enum algorithm algorithm)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, prepare);
    hasher->algorithm = algorithm;
    hasher->crc = 0;
    if (algorithm < ALGORITHM_SHA1)
        return true;
    hasher->context = hasher->context ? hasher->context : EVP_MD_CTX_new();
    return hasher->context && hashes[algorithm] && EVP_DigestInit_ex2(hasher->context, hashes[algorithm], NULL);
}

void hasher_add(struct hasher *hasher, struct slice data)
{
    const union {
        const uint8_t *at;
        uint8_t *mutable; /* crc32_iscsi() only reads it */
    } input = {data.at};
    if (hasher->algorithm == ALGORITHM_CRC32)
        hasher->crc = crc32_gzip_refl((uint32_t)hasher->crc, input.at, data.bytes);
    else if (hasher->algorithm == ALGORITHM_CRC32C)
        hasher->crc = ~crc32_iscsi(input.mutable, (int)data.bytes, ~(uint32_t)hasher->crc);
    else if (hasher->algorithm == ALGORITHM_CRC64NVME)
        hasher->crc = crc64_add(hasher->crc, data);
    else if (hasher->algorithm != ALGORITHM_NONE)
        CHECK(EVP_DigestUpdate(hasher->context, data.at, data.bytes));
}

struct checksum hasher_end(struct hasher *hasher)
{
    const struct algorithm_row *row = &rows[hasher->algorithm];
    struct checksum checksum = {.algorithm = hasher->algorithm};
    if (hasher->algorithm >= ALGORITHM_SHA1)
        CHECK(EVP_DigestFinal_ex(hasher->context, checksum.bytes, NULL));
    for (unsigned i = 0; row->polynomial && i < row->bytes; i++)
        checksum.bytes[row->bytes - 1 - i] = (uint8_t)(hasher->crc >> 8 * i);
    return checksum;
}

void hasher_fini(struct hasher *hasher)
{
    EVP_MD_CTX_free(hasher->context);
}

bool checksum_equal(const struct checksum *a, const struct checksum *b)
{
    return a->algorithm == b->algorithm && memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

bool checksum_parse(enum algorithm algorithm, const char *base64, struct checksum *checksum)
{
    *checksum = (struct checksum){.algorithm = algorithm};
    return base64_parse(slice_of_text(base64), checksum->bytes, rows[algorithm].bytes);
}

const char *checksum_print(const struct checksum *checksum, char text[CHECKSUM_TEXT_BYTES])
{
    return base64_print(checksum->bytes, rows[checksum->algorithm].bytes, text);
}
