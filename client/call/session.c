#include "client/call/session.h"

#include "core/base/bytes.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <string.h>

void session_init(struct session *session, uint64_t max_age_ns)
{
    session->max_age_ns = max_age_ns;
    session->barrier_ns = 0;
    session->has_more = false;
    session->key_count = 0;
}

void session_include(struct session *session, uint64_t now_ns)
{
    session->barrier_ns = u64_max(session->barrier_ns, now_ns);
    session->has_more = true;
    session->key_count = 0;
}

static void list_key(struct session *session, struct session_key key, uint64_t now_ns)
{
    for (struct session_key *listed = session->keys; listed < session->keys + session->key_count; listed++) {
        if (cache_name_equal(listed->name, key.name)) {
            listed->tag = tag_max(listed->tag, key.tag);
            return;
        }
    }
    if (session->key_count == SESSION_KEY_COUNT_MAX)
        session_include(session, now_ns);
    else if (!session->has_more)
        session->keys[session->key_count++] = key;
}

void session_note(struct session *session, struct cache *cache, struct session_key key, uint64_t now_ns)
{
    const struct cached *entry = cache_find(cache, key.name);
    const bool is_covered = entry && tag_compare(entry->tag, key.tag) >= 0;
    session->barrier_ns = u64_max(session->barrier_ns, is_covered ? entry->seen_ns : now_ns);
    list_key(session, key, now_ns);
}

const struct cached *session_hit(struct session *session, struct cache *cache, struct cache_name name, uint64_t now_ns)
{
    const struct cached *entry = cache_find(cache, name);
    if (!entry || now_ns - entry->valid_ns >= session->max_age_ns)
        return NULL;
    if (entry->valid_ns <= session->barrier_ns && !PLANTED(PLANT_SESSION_NO_BARRIER))
        return NULL;
    session_note(session, cache, (struct session_key){name, entry->tag}, now_ns);
    return entry;
}

/* ---------------------------------------------------------------- tokens */

/* The version, the flag, the keys, and a checksum of all that; in base64 for URLs, without padding. */
enum { TOKEN_VERSION = 1, KEY_BYTES = 32, CHECKSUM_BYTES = 8 };
enum { TOKEN_BYTES_MAX = 2 + SESSION_KEY_COUNT_MAX * KEY_BYTES + CHECKSUM_BYTES };
static_assert((TOKEN_BYTES_MAX * 4 + 2) / 3 < AREG_SESSION_TEXT_BYTES, "a token must fit its text");

static const char DIGITS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

static void print_digits(struct slice raw, char *text)
{
    unsigned bits = 0;
    unsigned bit_count = 0;
    for (size_t i = 0; i < raw.bytes; i++) {
        bits = (bits & 0xff) << 8 | raw.at[i];
        for (bit_count += 8; bit_count >= 6; bit_count -= 6)
            *text++ = DIGITS[bits >> (bit_count - 6) & 63];
    }
    if (bit_count > 0)
        *text++ = DIGITS[bits << (6 - bit_count) & 63];
    *text = 0;
}

static bool parse_digits(const char *text, struct bytes_writer *raw)
{
    unsigned bits = 0;
    unsigned bit_count = 0;
    for (; *text && !raw->failed; text++) {
        const char *digit = strchr(DIGITS, *text);
        if (!digit)
            return false;
        bits = bits << 6 | (unsigned)(digit - DIGITS);
        bit_count += 6;
        if (bit_count >= 8) {
            bit_count -= 8;
            bytes_put_u8(raw, (uint8_t)(bits >> bit_count));
            bits &= (1U << bit_count) - 1;
        }
    }
    return !raw->failed && bits == 0 && bit_count < 6;
}

void session_print(const struct session *session, char text[AREG_SESSION_TEXT_BYTES])
{
    uint8_t raw[TOKEN_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(raw, sizeof raw);
    bytes_put_u8(&writer, TOKEN_VERSION);
    bytes_put_u8(&writer, session->has_more);
    for (const struct session_key *key = session->keys; key < session->keys + session->key_count; key++) {
        bytes_put_u64(&writer, key->name.words[0]);
        bytes_put_u64(&writer, key->name.words[1]);
        bytes_put_u64(&writer, key->tag.z);
        bytes_put_u64(&writer, key->tag.w);
    }
    bytes_put_u64(&writer, key_hash(slice_borrow(raw, writer.used_bytes)));
    print_digits(slice_borrow(raw, writer.used_bytes), text);
}

bool session_load(struct session *session, struct cache *cache, const char *token, uint64_t now_ns)
{
    uint8_t raw[TOKEN_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(raw, sizeof raw);
    if (!parse_digits(token, &writer) || writer.used_bytes % KEY_BYTES != 2 + CHECKSUM_BYTES)
        return false;
    struct bytes_reader reader = bytes_reader_on(raw, writer.used_bytes);
    const uint8_t version = bytes_get_u8(&reader);
    const uint8_t has_more = bytes_get_u8(&reader);
    while (reader.left_bytes > CHECKSUM_BYTES) {
        struct session_key key;
        key.name.words[0] = bytes_get_u64(&reader);
        key.name.words[1] = bytes_get_u64(&reader);
        key.tag.z = bytes_get_u64(&reader);
        key.tag.w = bytes_get_u64(&reader);
        session_note(session, cache, key, now_ns);
    }
    if (PLANTED(PLANT_SESSION_TOKEN_FORGETS))
        session->key_count = 0;
    if (has_more && !PLANTED(PLANT_SESSION_IGNORES_MORE))
        session_include(session, now_ns);
    return version == TOKEN_VERSION && has_more <= 1 &&
           bytes_get_u64(&reader) == key_hash(slice_borrow(raw, writer.used_bytes - CHECKSUM_BYTES));
}
