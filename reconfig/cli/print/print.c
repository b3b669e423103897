#include "reconfig/cli/print/print.h"

#include "core/text/escape.h"
#include "core/text/json.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

void print_members(FILE *to, const struct config *config, struct voters which, const char *separator)
{
    const char *before = "";
    for (unsigned i = 0; i < config->member_count; i++)
        if (voters_has(which, i)) {
            fprintf(to, "%s%s", before, config->members[i].id.text);
            before = separator;
        }
}

void print_config(FILE *to, const struct config *config)
{
    char code[CODE_TEXT_BYTES];
    fprintf(to, "c%" PRIu32 " %s on ", config->index, code_print(config->code, code));
    print_members(to, config, voters_all(config->member_count), " ");
    if (config->kind >= POOL_DECIDED)
        fprintf(to, " (%s pool)", config->kind == POOL_OBJECTS ? "object" : pool_kind_name(config->kind));
}

struct shard_name shard_name(const struct shard *shard)
{
    struct shard_name name = {"the map"};
    if (shard->shard != MAP_SHARD)
        snprintf(name.text, sizeof name.text, "pool %s, shard %" PRIu32, shard->pool->name, shard->shard);
    return name;
}

void print_shard_range(FILE *to, const char *pool, unsigned first, unsigned last)
{
    fprintf(to, "pool %s, shard%s %u", pool, last > first ? "s" : "", first);
    if (last > first)
        fprintf(to, "..%u", last);
}

/* How many bytes at `text` a terminal must not see: 0, 1, or 2 for U+0080 to U+009F. */
static size_t unprintable_bytes(const char *text, bool is_utf8)
{
    const uint8_t *at = (const uint8_t *)text;
    if (is_utf8 && *at >= 0x80)
        return escape_begins_wide_control(at) ? 2 : 0;
    return *at < 0x20 || *at >= 0x7F;
}

void print_text(FILE *to, const char *text)
{
    const bool is_utf8 = json_is_utf8(text, strlen(text));
    while (*text) {
        const size_t bytes = unprintable_bytes(text, is_utf8);
        fputc(bytes ? '?' : *text, to);
        text += bytes ? bytes : 1;
    }
}

const char *make_printable(char *text)
{
    const bool is_utf8 = json_is_utf8(text, strlen(text));
    for (char *at = text; *at; at++)
        memset(at, '?', unprintable_bytes(at, is_utf8));
    return text;
}

void print_members_json(FILE *to, const struct config *config, struct voters which)
{
    const char *before = "[";
    for (unsigned i = 0; i < config->member_count; i++)
        if (voters_has(which, i)) {
            fprintf(to, "%s\"%s\"", before, config->members[i].id.text);
            before = ",";
        }
    fputs(which.bits ? "]" : "[]", to);
}

void print_config_json(FILE *to, const struct config *config)
{
    char id[CONFIG_ID_TEXT_BYTES];
    char code[CODE_TEXT_BYTES];
    char time_text[TIME_TEXT_BYTES];
    if (!config) {
        fputs("null", to);
        return;
    }
    fprintf(to, "{\"index\":%" PRIu32 ",\"id\":\"%s\",\"code\":\"%s\",\"n\":%u,\"k\":%u,\"delta\":%u,\"tolerance\":%u",
            config->index, config_id_print(config->id, id), code_print(config->code, code), config->code.n,
            config->code.k, config->delta, code_tolerance(config->code));
    fprintf(to, ",\"decided\":%s,\"transactional\":%s,\"members\":[", config->kind >= POOL_DECIDED ? "true" : "false",
            config->kind >= POOL_TRANSACTIONAL ? "true" : "false");
    for (unsigned i = 0; i < config->member_count; i++)
        fprintf(to, "%s{\"id\":\"%s\",\"address\":\"%s\"}", i > 0 ? "," : "", config->members[i].id.text,
                config->members[i].address);
    fprintf(to, "],\"time\":\"%s\",", print_time(config->time_ns, time_text));
    json_print_member(to, "author", config->author, strlen(config->author));
    fputc(',', to);
    json_print_member(to, "reason", config->reason, strlen(config->reason));
    fputc('}', to);
}

const char *print_time(uint64_t time_ns, char text[TIME_TEXT_BYTES])
{
    const time_t seconds = (time_t)(time_ns / UINT64_C(1000000000));
    struct tm calendar;
    if (time_ns == 0 || !gmtime_r(&seconds, &calendar) ||
        strftime(text, TIME_TEXT_BYTES, "%Y-%m-%dT%H:%M:%SZ", &calendar) == 0)
        snprintf(text, TIME_TEXT_BYTES, "-");
    return text;
}
