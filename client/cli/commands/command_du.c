/*
 * areg du: sums up keys and bytes by prefix, from a listing. It reads no value.
 */
#include "client/cli/commands/cli.h"

#include "client/call/coordination/partition_keys.h"
#include "client/cli/commands/object.h"
#include "core/base/buffer.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <string.h>

struct sum {
    uint64_t key_count;
    uint64_t bytes;
};

/** Keys come in the order of their bytes, so those of one group follow each other. */
struct summer {
    size_t prefix_bytes;
    const char *delimiter;
    struct json_writer *json; /* NULL without --json */
    size_t name_bytes;        /* of the present group; 0: there is none */
    char name[AREG_KEY_BYTES_MAX];
    struct sum group;
    struct sum ungrouped;
    struct sum total;
};

static void print_line(struct sum sum)
{
    char size[UNITS_TEXT_BYTES];
    printf("%10s  %10" PRIu64 "  ", units_print_bytes(sum.bytes, size), sum.key_count);
}

static void print_sum_json(struct json_writer *json, struct sum sum)
{
    json_uint(json, "keys", sum.key_count);
    json_uint(json, "bytes", sum.bytes);
}

static void end_group(struct summer *summer)
{
    if (summer->name_bytes > 0 && summer->json) {
        json_begin_object(summer->json, NULL);
        json_bytes(summer->json, "prefix", summer->name, summer->name_bytes);
        print_sum_json(summer->json, summer->group);
        json_end_object(summer->json);
    } else if (summer->name_bytes > 0) {
        print_line(summer->group);
        escape_print_bytes(stdout, summer->name, summer->name_bytes);
        putchar('\n');
    }
    summer->name_bytes = 0;
    summer->group = (struct sum){0};
}

/* A zero byte begins the suffix of a log's part. Such a part, or a partition, adds its bytes, but no key. */
static bool add(struct summer *summer, struct slice key, uint64_t bytes)
{
    const char *rest = (const char *)key.at + summer->prefix_bytes;
    const char *zero = memchr(rest, 0, key.bytes - summer->prefix_bytes);
    const size_t rest_bytes = zero ? (size_t)(zero - rest) : key.bytes - summer->prefix_bytes;
    const bool is_own_key = !zero && partition_of_key(key).count == 0;
    const size_t delimiter_bytes = strlen(summer->delimiter);
    const char *end = delimiter_bytes > 0 ? memmem(rest, rest_bytes, summer->delimiter, delimiter_bytes) : NULL;
    const size_t name_bytes = end ? (size_t)(end - (const char *)key.at) + delimiter_bytes : 0;
    if (name_bytes != summer->name_bytes || memcmp(summer->name, key.at, name_bytes) != 0) {
        end_group(summer);
        summer->name_bytes = name_bytes;
        memcpy(summer->name, key.at, name_bytes);
    }
    struct sum *own = end ? &summer->group : &summer->ungrouped;
    *own = (struct sum){own->key_count + is_own_key, own->bytes + bytes};
    summer->total = (struct sum){summer->total.key_count + is_own_key, summer->total.bytes + bytes};
    return !ferror(stdout);
}

static bool add_register(const struct areg_entry *entry, void *arg)
{
    return add(arg, slice_borrow(entry->key, entry->key_bytes), entry->data_bytes);
}

static bool add_object(const struct areg_object_info *info, void *arg)
{
    return add(arg, slice_borrow(info->name, info->name_bytes), info->bytes);
}

static enum areg_error add_all(const struct any_pool *pool, const char *prefix, struct summer *summer)
{
    if (pool->error)
        return pool->error;
    if (pool->has_objects)
        return areg_object_list(pool->client,
                                &(struct areg_object_query){.prefix = prefix, .prefix_bytes = strlen(prefix)},
                                add_object, summer);
    return areg_scan(pool->client, prefix, strlen(prefix), &(struct areg_scan_options){.wants_sizes = true},
                     add_register, summer);
}

static void print_total(const struct summer *summer)
{
    if (summer->ungrouped.key_count > 0 && summer->ungrouped.key_count < summer->total.key_count) {
        print_line(summer->ungrouped);
        puts("(other keys)");
    }
    print_line(summer->total);
    puts("total");
}

static enum exit_code run_du(struct call *call)
{
    struct summer summer = {.delimiter = "/"};
    const struct flag flags[] = {{"delimiter", 0, FLAG_TEXT, &summer.delimiter, "TEXT",
                                  "where a group's name ends; \"\": print only the total (default: /)", 0, 0},
                                 {0}};
    struct any_pool pool = {0};
    struct json_writer json;
    enum exit_code code;
    if (!call_parse(call, flags, &code) || !cli_open_any_pool(call, &pool, &code))
        return code;
    const char *prefix = call->word_count > 0 ? call->words[0] : "";
    summer.prefix_bytes = strlen(prefix);
    if (call->flags.json) {
        json = json_begin_document(stdout);
        json_text(&json, "prefix", prefix);
        json_begin_array(&json, "groups");
        summer.json = &json;
    } else if (!call->flags.quiet && !pool.error) {
        printf("%10s  %10s  prefix\n", "size", pool.has_objects ? "objects" : "keys");
    }
    const enum areg_error error = add_all(&pool, prefix, &summer);
    if (!error)
        end_group(&summer);
    if (summer.json) {
        json_end_array(&json);
        print_sum_json(&json, summer.total);
        cli_json_outcome(&json, call, error);
        json_end_document(&json);
    } else if (!error) {
        print_total(&summer);
    }
    code = error ? cli_fail(call, pool.client, error) : EXIT_CODE_OK;
    cli_close(call, pool.client);
    return code;
}

const struct command command_du = {
    .name = "du",
    .synopsis = "du [FLAG...] [PREFIX]",
    .summary = "show how many keys and bytes begin with PREFIX",
    .text =
        "Sum up the keys or objects that begin with PREFIX, in groups up to the next \"/\". A log or a queue counts "
        "as\n"
        "one key, with all its records. Sizes are those of the values, without the code's redundancy; for the space\n"
        "of each pool on the disks, see \"areg-reconfig status\". Like ls, this is no snapshot.",
    .examples = "  areg du\n"
                "  areg du users/\n"
                "  areg du --pool \"$AREG_OBJECT_POOL\" --json | jq '.groups | sort_by(.bytes)'\n",
    .word_count_max = 1,
    .run = run_du,
};
