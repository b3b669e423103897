#include "core/cluster/config.h"

#include "core/base/check.h"
#include "core/base/digest.h"
#include "core/register/tag.h"

#include <string.h>

/* All formats have the same fields, and the third begins with the kind of pool and the floor. A release rejects the
 * formats whose rules it does not know, and so cannot write there. */
enum { CONFIG_FORMAT = 1, CONFIG_FORMAT_DECIDED = 2, CONFIG_FORMAT_WITH_KIND = 3 };
enum { KIND_TRANSACTIONAL = 1, KIND_OBJECTS = 2 };

/* Marks the result of config_stand_in(). */
#define STAND_IN_TIME_NS UINT64_MAX

enum {
    MEMBER_ENCODED_BYTES_MAX = 2 + HOST_ID_BYTES_MAX + 2 + ADDRESS_BYTES_MAX + 32 + 8,
    CONFIG_FIXED_BYTES_MAX = 2 + 8 + 16 + 4 + 4 + 16 + 4 + 2 + 8 + 2 + HOST_ID_BYTES_MAX + 2 + REASON_BYTES_MAX,
};
static_assert(CONFIG_FIXED_BYTES_MAX + MEMBER_COUNT_MAX * MEMBER_ENCODED_BYTES_MAX <= CONFIG_ENCODED_BYTES_MAX,
              "every possible configuration must fit");

bool config_id_equal(struct config_id a, struct config_id b)
{
    return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}

const char *config_id_print(struct config_id id, char text[CONFIG_ID_TEXT_BYTES])
{
    return hex_print(id.bytes, sizeof id.bytes, text);
}

/* Avoid <ctype.h>: all hosts must get the same result, whatever their locale. */
static bool is_digit(char letter)
{
    return letter >= '0' && letter <= '9';
}

static bool is_letter_or_digit(char letter)
{
    return is_digit(letter) || (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z');
}

bool name_is_valid(const char *text, size_t text_bytes_max)
{
    const size_t bytes = strlen(text);
    if (bytes > text_bytes_max || !is_letter_or_digit(text[0]))
        return false;
    for (size_t i = 1; i < bytes; i++)
        if (!is_letter_or_digit(text[i]) && !strchr("-_.", text[i]))
            return false;
    return true;
}

bool host_id_parse(const char *text, struct host_id *id)
{
    if (!name_is_valid(text, HOST_ID_BYTES_MAX))
        return false;
    memset(id, 0, sizeof *id);
    memcpy(id->text, text, strlen(text));
    return true;
}

bool host_id_equal(const struct host_id *a, const struct host_id *b)
{
    return strcmp(a->text, b->text) == 0;
}

/* A decimal number in 1..max, without leading zeroes or spaces, so that each number has one spelling. */
static bool parse_number(const char *text, unsigned max, unsigned *number)
{
    if (text[0] == '0' || strlen(text) > 6)
        return false;
    unsigned parsed = 0;
    for (; is_digit(*text); text++)
        parsed = 10 * parsed + (unsigned)(*text - '0');
    if (*text || parsed < 1 || parsed > max)
        return false;
    *number = parsed;
    return true;
}

/* A name, an IPv4 address, or an IPv6 address in brackets, between `at` and `end`. */
static bool host_is_valid(const char *at, const char *end)
{
    const char *marks = "-_.";
    if (at < end && *at == '[') {
        if (end[-1] != ']')
            return false;
        at++;
        end--;
        marks = ":.%";
    }
    if (at >= end)
        return false;
    for (; at < end; at++)
        if (!is_letter_or_digit(*at) && !strchr(marks, *at))
            return false;
    return true;
}

bool address_is_valid(const char *text)
{
    static const char scheme[] = "tcp://";
    if (strlen(text) > ADDRESS_BYTES_MAX || strncmp(text, scheme, strlen(scheme)) != 0)
        return false;
    const char *host = text + strlen(scheme);
    const char *colon = strrchr(host, ':');
    unsigned port;
    return colon && host_is_valid(host, colon) && parse_number(colon + 1, 65535, &port);
}

static void put_member(struct bytes_writer *writer, const struct member *member)
{
    bytes_put_text(writer, member->id.text, strlen(member->id.text));
    bytes_put_text(writer, member->address, strlen(member->address));
    bytes_put_raw(writer, member->public_key, sizeof member->public_key);
    bytes_put_u64(writer, member->incarnation);
}

static void get_member(struct bytes_reader *reader, struct member *member)
{
    bytes_get_string(reader, member->id.text, HOST_ID_BYTES_MAX);
    bytes_get_string(reader, member->address, ADDRESS_BYTES_MAX);
    bytes_get_raw(reader, member->public_key, sizeof member->public_key);
    member->incarnation = bytes_get_u64(reader);
}

static bool members_are_possible(const struct config *config)
{
    for (unsigned i = 0; i < config->member_count; i++) {
        struct host_id parsed;
        if (!host_id_parse(config->members[i].id.text, &parsed) || !address_is_valid(config->members[i].address))
            return false;
        for (unsigned j = 0; j < i; j++)
            if (host_id_equal(&config->members[i].id, &config->members[j].id))
                return false;
    }
    return true;
}

size_t config_encode(struct config *config, uint8_t *to, size_t room_bytes)
{
    CHECK(code_is_possible(config->code) && config->member_count == config->code.n);
    CHECK(config->delta <= DELTA_MAX);
    CHECK_SLOW(members_are_possible(config));
    struct bytes_writer writer = bytes_writer_on(to, room_bytes);
    if (config->kind >= POOL_TRANSACTIONAL) {
        bytes_put_u8(&writer, CONFIG_FORMAT_WITH_KIND);
        bytes_put_u8(&writer, config->kind == POOL_OBJECTS ? KIND_OBJECTS : KIND_TRANSACTIONAL);
        bytes_put_u64(&writer, config->floor_z);
    } else {
        bytes_put_u8(&writer, config->kind >= POOL_DECIDED ? CONFIG_FORMAT_DECIDED : CONFIG_FORMAT);
    }
    bytes_put_raw(&writer, config->cluster.bytes, sizeof config->cluster.bytes);
    bytes_put_u32(&writer, config->shard);
    bytes_put_u32(&writer, config->index);
    bytes_put_raw(&writer, config->parent.bytes, sizeof config->parent.bytes);
    code_put(&writer, config->code);
    bytes_put_u16(&writer, config->delta);
    for (unsigned i = 0; i < config->member_count; i++)
        put_member(&writer, &config->members[i]);
    bytes_put_u64(&writer, config->time_ns);
    bytes_put_text(&writer, config->author, strlen(config->author));
    bytes_put_text(&writer, config->reason, strlen(config->reason));
    CHECK(!writer.failed);
    digest_of(slice_borrow(to, writer.used_bytes), config->id.bytes);
    return writer.used_bytes;
}

enum areg_error config_decode(struct slice encoded, struct config *config)
{
    if (encoded.bytes > CONFIG_ENCODED_BYTES_MAX)
        return AREG_EINVAL;
    memset(config, 0, sizeof *config);
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    const uint8_t format = bytes_get_u8(&reader);
    const uint8_t kind = format == CONFIG_FORMAT_WITH_KIND ? bytes_get_u8(&reader) : 0;
    if (kind == KIND_OBJECTS || kind == KIND_TRANSACTIONAL)
        config->kind = kind == KIND_OBJECTS ? POOL_OBJECTS : POOL_TRANSACTIONAL;
    else
        config->kind = format == CONFIG_FORMAT_DECIDED ? POOL_DECIDED : POOL_PLAIN;
    config->floor_z = config->kind >= POOL_TRANSACTIONAL ? bytes_get_u64(&reader) : 0;
    if ((format != CONFIG_FORMAT && config->kind == POOL_PLAIN) || config->floor_z >= TAG_Z_MAX)
        return AREG_EINVAL;
    bytes_get_raw(&reader, config->cluster.bytes, sizeof config->cluster.bytes);
    config->shard = bytes_get_u32(&reader);
    config->index = bytes_get_u32(&reader);
    bytes_get_raw(&reader, config->parent.bytes, sizeof config->parent.bytes);
    config->code = code_get(&reader);
    config->delta = bytes_get_u16(&reader);
    if (reader.failed || !code_is_possible(config->code) || config->delta > DELTA_MAX ||
        (config->kind >= POOL_DECIDED && !code_can_decide(config->code)))
        return AREG_EINVAL;
    config->member_count = config->code.n;
    for (unsigned i = 0; i < config->member_count; i++)
        get_member(&reader, &config->members[i]);
    config->time_ns = bytes_get_u64(&reader);
    bytes_get_string(&reader, config->author, HOST_ID_BYTES_MAX);
    bytes_get_string(&reader, config->reason, REASON_BYTES_MAX);
    if (!bytes_reader_is_done(&reader) || !members_are_possible(config) || config->time_ns == STAND_IN_TIME_NS)
        return AREG_EINVAL;
    digest_of(encoded, config->id.bytes);
    return AREG_OK;
}

size_t config_stand_in(struct slice encoded, uint8_t to[CONFIG_ENCODED_BYTES_MAX])
{
    struct config config;
    if (config_decode(encoded, &config) != AREG_OK || !code_hands_off(config.code))
        return 0;
    config.code = code_plain(config.code.n, 1);
    config.index = 0;
    config.parent = (struct config_id){0};
    config.time_ns = STAND_IN_TIME_NS;
    return config_encode(&config, to, CONFIG_ENCODED_BYTES_MAX);
}

bool config_same_shard(const struct config *a, const struct config *b)
{
    return a->shard == b->shard && config_id_equal(a->cluster, b->cluster);
}

int config_member_index(const struct config *config, const struct host_id *id)
{
    for (unsigned i = 0; i < config->member_count; i++)
        if (host_id_equal(&config->members[i].id, id))
            return (int)i;
    return -1;
}
