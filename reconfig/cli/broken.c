#include "reconfig/cli/broken.h"

#include "client/lib/backup/export.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/time_units.h"

#include <stdlib.h>
#include <string.h>

struct printer {
    const struct call *call;
    struct json_writer *json; /* NULL without --json */
};

static void print_finding(const struct areg_problem *problem, void *arg)
{
    struct printer *printer = arg;
    const bool is_broken = problem->kind == AREG_PROBLEM_UNREADABLE;
    const void *name = problem->key ? problem->key : "";
    char *completed = call_complete(printer->call, problem->detail);
    const char *message = completed ? completed : problem->detail;
    if (printer->json) {
        json_begin_object(printer->json, NULL);
        json_bool(printer->json, "is_broken", is_broken);
        json_bytes(printer->json, "name", name, problem->key_bytes);
        json_text(printer->json, "message", message);
        json_end_object(printer->json);
    } else {
        fputs(is_broken ? "broken: " : "warning: ", stdout);
        escape_print_bytes(stdout, name, problem->key_bytes);
        fputs(problem->key ? ": " : "", stdout);
        escape_print_message(stdout, message);
        putchar('\n');
    }
    free(completed);
}

enum exit_code broken_print(const struct scrubbing *scrubbing, struct json_writer *json, uint64_t *broken_count)
{
    *broken_count = 0;
    if (scrubbing->check_timeout_ns == 0)
        return EXIT_CODE_OK;
    const struct admin *admin = scrubbing->admin;
    struct printer printer = {.call = admin->call, .json = json};
    const struct areg_export_options options = {.struct_bytes = sizeof options,
                                                .timeout_ms = (uint32_t)(scrubbing->check_timeout_ns / MS),
                                                .pool = admin->pool_name,
                                                .problem = print_finding,
                                                .arg = &printer};
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    if (json)
        json_begin_array(json, "findings");
    const enum areg_error error = export_check(admin->client, &options, &report);
    if (json)
        json_end_array(json);
    *broken_count = report.unreadable_count;
    if (!error)
        return EXIT_CODE_OK;
    fflush(stdout);
    call_warn(admin->call, "not all logs, queues and objects were checked: %s", report.detail);
    return exit_code_of(error);
}
