/* areg-reconfig host: adds, removes, changes and lists the hosts of the map. "host move" is a form of apply. */
#include "core/cli/table.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/text/json_writer.h"
#include "core/text/suggest.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/plan/map_change.h"
#include "reconfig/run/map/host_command.h"

#include <inttypes.h>
#include <string.h>

/* ---------------------------------------------------------------- add, remove, set */

static enum exit_code read_hosts(const char *const *texts, struct host_command *command)
{
    const struct call *call = command->admin->call;
    char why[CHANGE_WHY_BYTES];
    if (command->host_count == 0)
        return call_fail_usage(call, "a host is missing; usage: areg-reconfig %s", command_host.synopsis);
    if (command->verb == EDIT_HOST_SET && !command->flags->rack && !command->flags->machine &&
        command->flags->weight == NOT_GIVEN)
        return call_fail_usage(call, "host set needs --rack, --machine or --weight");
    if (command->verb == EDIT_HOST_ADD && command->flags->weight == 0)
        return call_fail_usage(call, "host add needs a --weight above 0");
    for (unsigned i = 0; i < command->host_count; i++) {
        if (command->verb != EDIT_HOST_ADD && !host_id_parse(texts[i], &command->hosts[i].id))
            return call_fail_usage(call, "\"%s\" is not the id of a host, like s2", texts[i]);
        if (command->verb == EDIT_HOST_ADD && !map_host_parse(texts[i], &command->hosts[i], why))
            return call_fail_usage(call, "%s", why);
        for (unsigned j = 0; j < i; j++)
            if (host_id_equal(&command->hosts[i].id, &command->hosts[j].id))
                return call_fail_usage(call, "%s is named twice", command->hosts[i].id.text);
    }
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- list */

struct host_row {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    char rack[HOST_ID_BYTES_MAX + 1];
    char weight[16];
    char slots[16];
    char used[UNITS_TEXT_BYTES];
    char capacity[UNITS_TEXT_BYTES];
    char state[32];
    char machine[ADDRESS_BYTES_MAX + 1];
};

static unsigned count_slots(const struct map *map, unsigned host)
{
    unsigned count = 0;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        count += pool->pool.shard_first != MAP_SHARD ? map_pool_slot_count(pool, host) : 0;
    return count;
}

static void print_hosts(const struct map *map, const struct cluster_view *view)
{
    bool has_names = false; /* Otherwise the addresses show the machines. */
    for (unsigned i = 0; i < map->host_count; i++)
        has_names |= map->hosts[i].machine[0] != 0;
    struct column columns[] = {{"host", -1, offsetof(struct host_row, id)},
                               {"address", -1, offsetof(struct host_row, address)},
                               {"rack", -1, offsetof(struct host_row, rack)},
                               {"weight", 1, offsetof(struct host_row, weight)},
                               {"slots", 1, offsetof(struct host_row, slots)},
                               {"used", 1, offsetof(struct host_row, used)},
                               {"capacity", 1, offsetof(struct host_row, capacity)},
                               {"state", -1, offsetof(struct host_row, state)},
                               {has_names ? "machine" : NULL, -1, offsetof(struct host_row, machine)},
                               {0}};
    struct host_row rows[HOST_COUNT_MAX];
    table_fit(columns, NULL);
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct map_host *host = &map->hosts[i];
        const struct host_asked *asked = hosts_find(view->hosts, view->host_count, &host->id);
        struct host_row *row = &rows[i];
        *row = (struct host_row){.id = host->id, .used = "-", .capacity = "-"};
        memcpy(row->address, host->address, sizeof row->address);
        snprintf(row->rack, sizeof row->rack, "%s", host->rack[0] ? host->rack : "-");
        if (!host_machine(host, row->machine)[0])
            snprintf(row->machine, sizeof row->machine, "-");
        snprintf(row->weight, sizeof row->weight, "%" PRIu32, host->weight);
        snprintf(row->slots, sizeof row->slots, "%u", count_slots(map, i));
        const char *state = asked && asked->is_too_old ? "older release" : "down";
        snprintf(row->state, sizeof row->state, "%s%s%s", asked && host_is_there(asked) ? "up" : state,
                 asked && findings_of_host(view, asked).is_full ? ", full" : "", host->is_leaving ? ", leaving" : "");
        if (asked && host_capacity_bytes(asked) > 0) {
            units_print_bytes(asked->status.used_bytes.value, row->used);
            units_print_bytes(host_capacity_bytes(asked), row->capacity);
        }
        table_fit(columns, row);
    }
    table_print(columns, NULL, stdout);
    for (unsigned i = 0; i < map->host_count; i++)
        table_print(columns, &rows[i], stdout);
}

static void print_hosts_json(const struct map *map, const struct cluster_view *view)
{
    struct json_writer json = json_begin_document(stdout);
    json_uint(&json, "serial", map->serial);
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct map_host *host = &map->hosts[i];
        const struct host_asked *asked = hosts_find(view->hosts, view->host_count, &host->id);
        json_begin_object(&json, NULL);
        json_string(&json, "id", host->id.text);
        json_string(&json, "address", host->address);
        json_string(&json, "rack", host->rack);
        json_string(&json, "machine", host_machine(host, (char[ADDRESS_BYTES_MAX + 1]){0}));
        json_uint(&json, "weight", host->weight);
        json_uint(&json, "slots", count_slots(map, i));
        json_bool(&json, "up", asked && host_is_there(asked));
        json_bool(&json, "leaving", host->is_leaving);
        if (asked && host_capacity_bytes(asked) > 0) {
            json_uint(&json, "used_bytes", asked->status.used_bytes.value);
            json_uint(&json, "capacity_bytes", host_capacity_bytes(asked));
        } else {
            json_null(&json, "used_bytes");
            json_null(&json, "capacity_bytes");
        }
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static enum exit_code list_hosts(struct admin *admin)
{
    struct map *map;
    struct cluster_view view;
    const enum exit_code code = admin_survey_quickly(admin, &map, &view);
    if (!code)
        (admin->call->flags.json ? print_hosts_json : print_hosts)(map, &view);
    view_drop(&view);
    map_unref(map);
    return code;
}

/* ---------------------------------------------------------------- the command */

enum exit_code host_words_run(struct admin *admin, const char *const *words, unsigned count, struct edit_flags *flags)
{
    static const char *const names[] = {"add", "remove", "set", "list", "move", NULL};
    static const enum edit_verb verbs[] = {EDIT_HOST_ADD, EDIT_HOST_REMOVE, EDIT_HOST_SET, EDIT_LIST};
    const int found = count > 0 ? text_find(words[0], names) : -1;
    const bool is_plan = admin->call->command == &command_plan;
    if (found < 0)
        return call_fail_usage(
            admin->call,
            "unknown command \"host %s\"%s; available: %s; to preview one, run: areg-reconfig plan host ...",
            count > 0 ? words[0] : "", count > 0 ? text_hint(words[0], names).text : "", text_list(names).text);
    struct host_command parsed = {
        .admin = admin, .flags = flags, .verb = verbs[found], .is_plan = is_plan, .host_count = count - 1};
    enum exit_code code = edit_flags_check(admin, parsed.verb, flags);
    if (!code && parsed.verb == EDIT_LIST)
        return count > 1 ? call_fail_usage(admin->call, "unexpected argument \"%s\"", words[1]) : list_hosts(admin);
    if (!code)
        code = read_hosts(words + 1, &parsed);
    return code ? code : host_command_run(&parsed);
}

static enum exit_code run_host(struct call *call)
{
    struct edit_flags flags;
    enum exit_code code;
    if (!edit_flags_parse(call, EDIT_HOST, &flags, &code))
        return code;
    return strcmp(call->words[0], "move") == 0 ? apply_run(call->own, &flags)
                                               : host_words_run(call->own, call->words, call->word_count, &flags);
}

const struct command command_host = {
    .name = "host",
    .synopsis = "host add HOST@ADDRESS... | remove HOST... | set HOST... | move HOST@ADDRESS... | list",
    .summary = "add, remove, change, move and list hosts",
    .text =
        "  add     spread the pools over more hosts, or rebuild a host that has lost its disk; the hosts must run.\n"
        "          A removed host gets its address, rack, machine, weight and pools back, unless you give others\n"
        "  remove  move the data of these hosts, which may be down, to the others\n"
        "  set     give hosts another --rack (\"\": none), --machine (\"\": by the address) or --weight (0: no data)\n"
        "  move    store new addresses of hosts that already run there, with their data. If the other hosts are no\n"
        "          quorum, first restart every host with the setting moved. Words of plan may follow, for a member\n"
        "          that is gone\n"
        "  list    show racks, machines, weights, slots and space\n\n"
        "Clients go on reading and writing, and the codes stay. Put \"plan\" before a command to see what it would "
        "do.\n"
        "The first add, remove or set founds the map. With a map, hosts complete the work also after Ctrl-C;\n"
        "without one, repeat an interrupted move.\n\n"
        "Exit code: 0 done, 3 no such host, 4 hosts do not answer (nothing was changed), 5 conflict, 6 interrupted, "
        "or\n"
        "no progress (the change stays), 7 no admin's key, 9 refused as unsafe, 10 to 12 a host has found no room.",
    .examples = "  areg-reconfig host add s6@tcp://10.0.0.6:7600 s7@tcp://10.0.0.7:7600 --rack r3\n"
                "  areg-reconfig host remove s3 -m \"s3 has a bad disk\"\n"
                "  areg-reconfig host set s4 --weight 2000 --no-wait\n"
                "  areg-reconfig host move s1@tcp://h1:7600 s2@tcp://h2:7600 replace s3 s6@tcp://h6:7600\n",
    .word_count_min = 1,
    .word_count_max = CHANGE_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_host,
};
