/* areg-reconfig pool: creates, changes, compacts, lists and deletes the pools of the map. */
#include "core/cli/cluster_file.h"
#include "core/cli/table.h"
#include "core/cluster/map_pools.h"
#include "core/text/append.h"
#include "core/text/json_writer.h"
#include "core/text/suggest.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/run/map/pool_command.h"
#include "reconfig/run/map/sizes.h"

#include <string.h>

enum { SHARD_COUNT_DEFAULT = 64 };

/* ---------------------------------------------------------------- create, set, delete */

static bool read_hosts(const char *text, struct pool_command *command)
{
    for (const char *at = text; strcmp(text, "all") != 0; at++) {
        char id[HOST_ID_BYTES_MAX + 2];
        const size_t bytes = strcspn(at, ",");
        snprintf(id, sizeof id, "%.*s", (int)bytes, at);
        if (command->host_count == HOST_COUNT_MAX || !host_id_parse(id, &command->hosts[command->host_count++]))
            return false;
        at += bytes;
        if (!*at)
            break;
    }
    return true;
}

static enum exit_code read_pool(struct pool_command *command)
{
    const char *name = command->name;
    const struct call *call = command->admin->call;
    const struct edit_flags *flags = command->flags;
    const bool creates = command->verb == EDIT_POOL_CREATE;
    if (!name_is_valid(name, POOL_NAME_BYTES_MAX))
        return call_fail_usage(call, "the name of a pool has up to %d letters, digits, '-', '_' and '.', not \"%s\"",
                               POOL_NAME_BYTES_MAX, name);
    snprintf(command->pool.name, sizeof command->pool.name, "%s", name);
    command->pool.delta = DELTA_DEFAULT;
    command->pool.kind = flags->is_plain      ? POOL_PLAIN
                         : flags->is_decided  ? POOL_DECIDED
                         : flags->has_objects ? POOL_OBJECTS
                                              : POOL_TRANSACTIONAL;
    command->pool.shard_count = flags->shard_count == NOT_GIVEN ? SHARD_COUNT_DEFAULT : (uint16_t)flags->shard_count;
    if (flags->code && code_parse(flags->code, &command->pool.code) != AREG_OK)
        return call_fail_usage(call, "--code takes " CODE_FORMS " (with ec, K > M > 0), for up to %d hosts, not \"%s\"",
                               MEMBER_COUNT_MAX, flags->code);
    if (flags->on && !read_hosts(flags->on, command))
        return call_fail_usage(call, "--on takes hosts like s1,s2,s3, or all, not \"%s\"", flags->on);
    if (creates && !flags->code)
        return call_fail_usage(call, "pool create needs a --code, such as ec:3+2, rs:5,3 or repl:3");
    if (flags->is_plain + flags->is_decided + flags->is_transactional + flags->has_objects > 1)
        return call_fail_usage(
            call, "a pool has one kind: give only one of --plain, --transactional, --objects and --decided");
    if (creates && command->pool.kind >= POOL_TRANSACTIONAL && !code_can_decide(command->pool.code))
        return flags->has_objects
                   ? call_fail_usage(call, "an object pool needs a repl, rs or ec code, not %s", flags->code)
                   : call_fail_usage(call, "a transactional pool needs a repl, rs or ec code; for %s, add --plain",
                                     flags->code);
    if (command->verb == EDIT_POOL_SET && !flags->code && !flags->on && !flags->is_decided && !flags->is_transactional)
        return call_fail_usage(call, "pool set needs --code, --on or --transactional");
    if (command->verb == EDIT_POOL_DELETE && !flags->is_confirmed && !command->is_plan)
        return call_fail(call, EXIT_CODE_REFUSED, "this deletes all values of pool %s for good; to do so, add --yes",
                         name);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- list */

struct pool_row {
    char name[POOL_NAME_BYTES_MAX + 1];
    char code[CODE_TEXT_BYTES];
    char kind[16];
    char shards[8];
    char hosts[64];
    char registers[24];
    char values[UNITS_TEXT_BYTES];
    char state[16];
    char keys[POOL_PREFIX_BYTES_MAX + 16];
};

static const char *state_name(enum pool_state state)
{
    return state == POOL_READY ? "ready" : state == POOL_CREATING ? "creating" : "deleting";
}

static void describe(const struct map *map, const struct map_pool *pool, const struct pool_size *size,
                     struct pool_row *row)
{
    *row = (struct pool_row){.registers = "-", .values = "-"};
    if (size->is_known) {
        snprintf(row->registers, sizeof row->registers, "%.0f", size->register_count);
        units_print_bytes((uint64_t)size->value_bytes, row->values);
    }
    memcpy(row->name, pool->pool.name, sizeof row->name);
    code_print(pool->pool.code, row->code);
    snprintf(row->kind, sizeof row->kind, "%s", pool_kind_name(pool->pool.kind));
    snprintf(row->shards, sizeof row->shards, "%u", pool->pool.shard_count);
    for (unsigned i = 0; i < map->host_count; i++)
        if (map_pool_may_use(map, pool, i))
            text_append(row->hosts, sizeof row->hosts, "%s%s", row->hosts[0] ? "," : "", map->hosts[i].id.text);
    if (pool->is_on_all || strlen(row->hosts) == sizeof row->hosts - 1)
        snprintf(row->hosts, sizeof row->hosts, pool->is_on_all ? "all %u" : "%u (see --json)",
                 map_pool_host_count(map, pool));
    snprintf(row->state, sizeof row->state, "%s", state_name(pool->state));
    snprintf(row->keys, sizeof row->keys, shard_is_genesis(pool->pool.shard_first) ? "prefix \"%s\"" : "name",
             pool->pool.prefix);
    make_printable(row->keys);
}

static void print_pools(const struct map *map, const struct pool_size *sizes)
{
    struct column columns[] = {
        {"pool", -1, offsetof(struct pool_row, name)},       {"code", -1, offsetof(struct pool_row, code)},
        {"kind", -1, offsetof(struct pool_row, kind)},       {"shards", 1, offsetof(struct pool_row, shards)},
        {"hosts", -1, offsetof(struct pool_row, hosts)},     {"registers", 1, offsetof(struct pool_row, registers)},
        {"values", 1, offsetof(struct pool_row, values)},    {"state", -1, offsetof(struct pool_row, state)},
        {"reached by", -1, offsetof(struct pool_row, keys)}, {0}};
    struct pool_row rows[POOL_COUNT_MAX + 1];
    unsigned count = 0;
    table_fit(columns, NULL);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->pool.shard_first != MAP_SHARD) {
            describe(map, pool, &sizes[pool - map->pools], &rows[count]);
            table_fit(columns, &rows[count++]);
        }
    table_print(columns, NULL, stdout);
    for (unsigned i = 0; i < count; i++)
        table_print(columns, &rows[i], stdout);
}

static void print_pools_json(const struct map *map, const struct pool_size *sizes)
{
    struct json_writer json = json_begin_document(stdout);
    json_uint(&json, "serial", map->serial);
    json_begin_array(&json, "pools");
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        if (pool->pool.shard_first == MAP_SHARD)
            continue;
        const struct pool_size *size = &sizes[pool - map->pools];
        json_begin_object(&json, NULL);
        map_print_pool_json(&json, map, pool);
        json_string(&json, "state", state_name(pool->state));
        if (size->is_known) {
            json_fixed(&json, "registers", size->register_count, 0);
            json_fixed(&json, "value_bytes", size->value_bytes, 0);
        } else {
            json_null(&json, "registers");
            json_null(&json, "value_bytes");
        }
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static enum exit_code list_pools(struct admin *admin)
{
    struct map *map;
    struct cluster_view view;
    struct pool_size sizes[POOL_COUNT_MAX + 1] = {0};
    enum exit_code code = admin_survey_quickly(admin, &map, &view);
    if (!code)
        code = admin_fail(admin, sizes_estimate(admin->inquiry, &view, sizes));
    if (!code)
        (admin->call->flags.json ? print_pools_json : print_pools)(map, sizes);
    view_drop(&view);
    map_unref(map);
    return code;
}

/* ---------------------------------------------------------------- the command */

enum exit_code pool_words_run(struct admin *admin, const char *const *words, unsigned count, struct edit_flags *flags)
{
    static const char *const names[] = {"create", "set", "compact", "delete", "list", NULL};
    static const enum edit_verb verbs[] = {EDIT_POOL_CREATE, EDIT_POOL_SET, EDIT_POOL_COMPACT, EDIT_POOL_DELETE,
                                           EDIT_LIST};
    const struct call *call = admin->call;
    const int found = count > 0 ? text_find(words[0], names) : -1;
    if (found < 0)
        return call_fail_usage(call, "unknown command \"pool %s\"%s; available: %s", count > 0 ? words[0] : "",
                               count > 0 ? text_hint(words[0], names).text : "", text_list(names).text);
    struct pool_command parsed = {
        .admin = admin, .flags = flags, .verb = verbs[found], .is_plan = call->command == &command_plan};
    if (count != (parsed.verb == EDIT_LIST ? 1 : 2))
        return call_fail_usage(call, "usage: areg-reconfig %s", command_pool.synopsis);
    enum exit_code code = edit_flags_check(admin, parsed.verb, flags);
    if (code || parsed.verb == EDIT_LIST)
        return code ? code : list_pools(admin);
    parsed.name = words[1];
    code = read_pool(&parsed);
    return code ? code : pool_command_run(&parsed);
}

static enum exit_code run_pool(struct call *call)
{
    struct edit_flags flags;
    enum exit_code code;
    return edit_flags_parse(call, EDIT_POOL, &flags, &code)
               ? pool_words_run(call->own, call->words, call->word_count, &flags)
               : code;
}

const struct command command_pool = {
    .name = "pool",
    .synopsis = "pool create NAME | set NAME | compact NAME | delete NAME | list",
    .summary = "create, change, compact, delete and list pools",
    .text =
        "  create   make an empty pool with a --code: transactional, --plain or --objects. Clients name it, as in\n"
        "           areg put --pool NAME. Choose --shards as 20 x hosts / n, for the largest cluster that you expect\n"
        "  set      change a pool's --code or the hosts that it is --on, or make it --transactional, under load\n"
        "  compact  drop the tombstones that deleted keys have left in a transactional pool\n"
        "  delete   delete a pool and its values, with --yes. Pools of the cluster file cannot be deleted\n"
        "  list     show codes, shards, hosts and sizes. Sizes are estimated from the first keys of some shards\n\n"
        "Put \"plan\" before a command to see what it would do. The first create or set founds the map, except for\n"
        "set with only --transactional. With a map, hosts complete a set, a compact or a delete also after Ctrl-C;\n"
        "without one, run areg-reconfig resume. Repeat an interrupted create.\n\n"
        "Exit code: 0 done, 3 no such pool, 4 hosts do not answer, 5 the pool exists, 6 interrupted, or no progress\n"
        "(the change stays), 7 no admin's key, 9 refused as unsafe, 10 to 12 a host has found no room.",
    .examples = "  areg-reconfig pool create videos --code rs:9,5 --plain\n"
                "  areg-reconfig pool create locks --code repl:3 --shards 8 --on s1,s2,s3\n"
                "  areg-reconfig pool set videos --code rs:12,8\n"
                "  areg-reconfig pool set default --transactional\n"
                "  areg-reconfig pool delete videos --yes\n",
    .word_count_min = 1,
    .word_count_max = 2,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_pool,
};
