#include "reconfig/cli/print/print.h"

#include "core/text/json_writer.h"
#include "core/text/utf8.h"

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

void print_shard_range(FILE *to, const char *pool, unsigned first, unsigned last)
{
    fprintf(to, "pool %s, shard%s %u", pool, last > first ? "s" : "", first);
    if (last > first)
        fprintf(to, "..%u", last);
}

void print_text(FILE *to, const char *text)
{
    const bool is_utf8 = utf8_is_valid(text, strlen(text));
    while (*text) {
        const size_t bytes = unprintable_bytes(text, is_utf8);
        fputc(bytes ? '?' : *text, to);
        text += bytes ? bytes : 1;
    }
}

void print_members_json(struct json_writer *json, const char *name, const struct config *config, struct voters which)
{
    json_begin_array(json, name);
    for (unsigned i = 0; i < config->member_count; i++)
        if (voters_has(which, i))
            json_string(json, NULL, config->members[i].id.text);
    json_end_array(json);
}

void print_config_json(struct json_writer *json, const char *name, const struct config *config)
{
    char id[CONFIG_ID_TEXT_BYTES];
    char code[CODE_TEXT_BYTES];
    char time_text[TIME_TEXT_BYTES];
    if (!config) {
        json_null(json, name);
        return;
    }
    json_begin_object(json, name);
    json_uint(json, "index", config->index);
    json_string(json, "id", config_id_print(config->id, id));
    json_string(json, "code", code_print(config->code, code));
    json_uint(json, "n", config->code.n);
    json_uint(json, "k", config->code.k);
    json_uint(json, "delta", config->delta);
    json_uint(json, "tolerance", code_tolerance(config->code));
    json_bool(json, "decided", config->kind >= POOL_DECIDED);
    json_bool(json, "transactional", config->kind >= POOL_TRANSACTIONAL);
    json_begin_array(json, "members");
    for (unsigned i = 0; i < config->member_count; i++) {
        json_begin_object(json, NULL);
        json_string(json, "id", config->members[i].id.text);
        json_string(json, "address", config->members[i].address);
        json_end_object(json);
    }
    json_end_array(json);
    json_string(json, "time", print_time(config->time_ns, time_text));
    json_text(json, "author", config->author);
    json_text(json, "reason", config->reason);
    json_end_object(json);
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
