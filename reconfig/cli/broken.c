#include "reconfig/cli/broken.h"

#include "client/lib/backup/export.h"
#include "core/text/escape.h"
#include "core/text/json.h"

#include <stdlib.h>
#include <string.h>

struct printer {
    const struct call *call;
    bool has_printed;
};

static void print_finding(const struct areg_problem *problem, void *arg)
{
    struct printer *printer = arg;
    const bool is_broken = problem->kind == AREG_PROBLEM_UNREADABLE;
    const void *name = problem->key ? problem->key : "";
    char *completed = call_complete(printer->call, problem->detail);
    const char *message = completed ? completed : problem->detail;
    if (printer->call->flags.json) {
        printf("%s{\"is_broken\":%s,", printer->has_printed ? "," : "", is_broken ? "true" : "false");
        json_print_member(stdout, "name", name, problem->key_bytes);
        putchar(',');
        json_print_member(stdout, "message", message, strlen(message));
        putchar('}');
    } else {
        fputs(is_broken ? "broken: " : "warning: ", stdout);
        escape_print_bytes(stdout, name, problem->key_bytes);
        fputs(problem->key ? ": " : "", stdout);
        escape_print_message(stdout, message);
        putchar('\n');
    }
    printer->has_printed = true;
    free(completed);
}

enum exit_code broken_print(const struct admin *admin, uint32_t timeout_ms, uint64_t *broken_count)
{
    struct printer printer = {.call = admin->call};
    const struct areg_export_options options = {.struct_bytes = sizeof options,
                                                .timeout_ms = timeout_ms,
                                                .pool = admin->pool_name,
                                                .problem = print_finding,
                                                .arg = &printer};
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    fputs(admin->call->flags.json ? ",\"findings\":[" : "", stdout);
    const enum areg_error error = export_check(admin->client, &options, &report);
    fputs(admin->call->flags.json ? "]" : "", stdout);
    *broken_count = report.unreadable_count;
    if (!error)
        return EXIT_CODE_OK;
    fflush(stdout);
    call_warn(admin->call, "not all logs, queues and objects were checked: %s", report.detail);
    return exit_code_of(error);
}
