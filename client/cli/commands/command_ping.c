/*
 * areg ping: which hosts answer, and how fast.
 */
#include "client/cli/commands/cli.h"

#include "core/cli/table.h"
#include "core/limits.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "core/text/utf8.h"

#include <string.h>

struct ping_row {
    char id[40];
    char address[140];
    char state[16];
    char round_trip[UNITS_TEXT_BYTES];
};

/* All answers so far. They are printed at the end, when the widths of the columns are known. */
struct answers {
    unsigned row_count;
    struct ping_row rows[DEALER_COUNT_MAX]; /* as many as a process can connect to */
};

/* A host's status is copied into our JSON document, so at least it must begin and end like an object. */
static bool is_object(const char *status)
{
    const size_t bytes = strlen(status);
    return bytes >= 2 && status[0] == '{' && status[bytes - 1] == '}' && utf8_is_valid(status, bytes);
}

static void print_host_json(const struct areg_host_status *host, void *arg)
{
    struct json_writer *json = arg;
    json_begin_object(json, NULL);
    json_text(json, "id", host->id);
    json_text(json, "address", host->address);
    json_bool(json, "up", host->is_up);
    if (host->is_up)
        json_uint(json, "round_trip_us", host->round_trip_us);
    json_raw(json, "status", is_object(host->status) ? host->status : NULL);
    json_end_object(json);
}

static enum areg_error ping_as_json(struct call *call, struct areg_client *client)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "hosts");
    const enum areg_error error = areg_ping(client, NULL, print_host_json, &json);
    json_end_array(&json);
    cli_json_outcome(&json, call, error);
    json_end_document(&json);
    return error;
}

static void fill_row(struct ping_row *row, const struct areg_host_status *host)
{
    snprintf(row->id, sizeof row->id, "%s", host->id);
    snprintf(row->address, sizeof row->address, "%s", host->address);
    snprintf(row->state, sizeof row->state, "%s",
             host->is_up                ? "up"
             : stream_is_lively(stdout) ? "\033[31mdown\033[0m"
                                        : "down");
    if (host->is_up)
        units_print_duration((uint64_t)host->round_trip_us * 1000, row->round_trip);
}

static void take_host(const struct areg_host_status *host, void *arg)
{
    struct answers *answers = arg;
    if (answers->row_count < DEALER_COUNT_MAX)
        fill_row(&answers->rows[answers->row_count++], host);
}

static void print_table(const struct answers *answers)
{
    struct column columns[] = {{"host", -4, offsetof(struct ping_row, id)},
                               {"address", -7, offsetof(struct ping_row, address)},
                               {"state", -5, offsetof(struct ping_row, state)},
                               {"round trip", -10, offsetof(struct ping_row, round_trip)},
                               {0}};
    for (unsigned i = 0; i < answers->row_count; i++)
        table_fit(columns, &answers->rows[i]);
    table_print(columns, NULL, stdout);
    for (unsigned i = 0; i < answers->row_count; i++)
        table_print(columns, &answers->rows[i], stdout);
}

static enum areg_error ping_as_table(struct areg_client *client)
{
    struct answers answers = {0};
    const enum areg_error error = areg_ping(client, NULL, take_host, &answers);
    if (error != AREG_EACCES) /* the table would show the hosts as down */
        print_table(&answers);
    return error;
}

static enum exit_code run_ping(struct call *call)
{
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, NULL, &code) || !call_open(call, &client, &code))
        return code;
    const enum areg_error error = call->flags.json ? ping_as_json(call, client) : ping_as_table(client);
    if (error == AREG_EUNAVAIL)
        code = call_fail_error(call, error, "no host answered");
    else if (error)
        code = cli_fail(call, client, error);
    else if (areg_detail(client)[0])
        call_warn(call, "warning: %s", areg_detail(client));
    cli_close(call, client);
    return code;
}

const struct command command_ping = {
    .name = "ping",
    .synopsis = "ping [FLAG...]",
    .summary = "show the status of every host",
    .text = "Ask the present members of all shards for their status, including those of a pending change, and the\n"
            "cluster file's spare hosts that are up. This needs no quorum. Exit code 0 if at least one answered,\n"
            "4 if none did, 7 if the hosts refuse this client, 8 if their release is too old.\n"
            "With --json, the status and the counters of each host are printed, too.",
    .examples = "  areg ping\n"
                "  areg ping --json | jq '.hosts[] | select(.up) | .status'\n",
    .run = run_ping,
};
