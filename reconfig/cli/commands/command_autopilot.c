/* areg-reconfig autopilot: its flags, and a line for each of its decisions. */
#include "core/os/clock.h"
#include "core/text/json_writer.h"
#include "reconfig/cli/advice_flags.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/signals.h"
#include "reconfig/run/tuning/autopilot.h"

#include <fcntl.h>
#include <unistd.h>

#define MINUTE_NS UINT64_C(60000000000)
#define HOUR_NS (60 * MINUTE_NS)

/* Stdout is for the events. So during a change it leads to stderr, which gets the change's report as text. */
struct event_output {
    int fd; /* a copy of the real stdout */
    bool is_json;
};

static void print_event(const struct autopilot_run *it, const struct autopilot_event *event)
{
    const struct workload *load = &it->facts.workload;
    char time[TIME_TEXT_BYTES];
    char text[CODE_TEXT_BYTES] = "unknown";
    print_time(clock_wall_ns(), time);
    if (event->code.n > 0)
        code_print(event->code, text);
    if (it->admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_string(&json, "time", time);
        json_string(&json, "pool", it->pool_name);
        json_string(&json, "action", event->action);
        json_string(&json, "code", text);
        if (it->has_rates) {
            json_float(&json, "reads_per_s", load->reads_per_s, 6);
            json_float(&json, "writes_per_s", load->writes_per_s, 6);
            json_uint(&json, "value_bytes", load->value_bytes);
        }
        json_text(&json, "reason", event->reason);
        json_end_document(&json);
    } else {
        printf("%s  ", time);
        if (it->has_rates)
            printf("%.0f reads/s, %.0f writes/s  ", load->reads_per_s, load->writes_per_s);
        printf("%s %s: %s\n", event->action, text, event->reason);
    }
    fflush(stdout);
}

static bool show_event(const struct autopilot_run *it, const struct autopilot_event *event)
{
    const struct event_output *output = it->arg;
    struct common_flags *flags = &it->admin->call->flags;
    if (it->has_open_change)
        signals_exit_with("areg-reconfig: autopilot: " AUTOPILOT_INTERRUPTED "\n");
    else
        signals_exit_as(EXIT_CODE_OK, "areg-reconfig: autopilot: stopped; it has no change in progress\n");
    fflush(stdout);
    dup2(output->fd, STDOUT_FILENO);
    flags->json = output->is_json;
    print_event(it, event);
    if (event->begins_change) {
        dup2(STDERR_FILENO, STDOUT_FILENO);
        flags->json = false;
    }
    return !ferror(stdout);
}

static enum exit_code run_autopilot(struct call *call)
{
    struct event_output output;
    struct autopilot_run it = {.admin = call->own,
                               .every_ns = MINUTE_NS,
                               .cooldown_ns = HOUR_NS,
                               .tolerance = NOT_GIVEN,
                               .host_count = NOT_GIVEN,
                               .show = show_event,
                               .was_interrupted = signals_were_taken,
                               .arg = &output};
    const struct flag flags[] = {
        {"tolerate", 0, FLAG_COUNT, &it.tolerance, "F",
         "how many failed hosts must be tolerated (default: as many as now)", 1, MEMBER_COUNT_MAX},
        {"hosts", 0, FLAG_COUNT, &it.host_count, "N", "with a map, the largest n of a code (default: the pool's hosts)",
         3, MEMBER_COUNT_MAX},
        {"ec", 0, FLAG_SWITCH, &it.allows_ec, NULL, "also consider ec:K+M, which clients before 0.3.0 cannot use", 0,
         0},
        {"every", 0, FLAG_DURATION, &it.every_ns, "DURATION", "how long each measurement takes (default: 1m)",
         MINUTE_NS / 600, HOUR_NS},
        {"cooldown", 0, FLAG_DURATION, &it.cooldown_ns, "DURATION",
         "how long to wait after a change of the code (default: 1h)", 0, HOUR_NS * 24 * 365},
        {"rate", 0, FLAG_TEXT, &it.edit.rate, "RATE",
         "limit each host's transfer rate, as in \"20 MiB/s\" (default: no limit, or the map's)", 0, 0},
        {"shared", 0, FLAG_SWITCH, &it.counts_shared, NULL,
         "count the load of other pools on the same hosts as this pool's", 0, 0},
        {"dry-run", 0, FLAG_SWITCH, &it.is_dry, NULL, "only print the decisions", 0, 0},
        {"json", 0, FLAG_SWITCH, &call->flags.json, NULL, "print one JSON object on each line", 0, 0},
        {0}};
    enum exit_code code;
    if (!advice_flags_parse(call, flags, &it.advice, &code))
        return code;
    if (it.advice.p99_ns == 0)
        return call_fail_usage(call, "give the latency limit, as in --slo-p99 20ms");
    code = admin_parse_rate(it.admin, "--rate", it.edit.rate, &it.edit.bytes_per_s);
    if (code)
        return code;
    output = (struct event_output){.fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0), .is_json = call->flags.json};
    if (output.fd < 0)
        return admin_fail(it.admin, AREG_EIO);
    code = autopilot_run(&it);
    close(output.fd);
    return code;
}

const struct command command_autopilot = {
    .name = "autopilot",
    .synopsis = "autopilot [FLAG...] --slo-p99 TIME",
    .summary = "keep a pool on the cheapest code that is fast enough",
    .text =
        "Measure one pool like advise, again and again, and change its code when three measurements in a row call for\n"
        "the same one: the present code is predicted to miss --slo-p99, or the new one stores 10 % less. It waits\n"
        "while the pool is degraded, changing or almost idle, and during the cooldown. The pool keeps its kind and\n"
        "its hosts; without a map, it also keeps n. If there are several pools, --pool is required.\n\n"
        "Each line has an action, a code and a reason. The actions are start, keep, wait, propose (with --dry-run),\n"
        "change, resume (of an interrupted change), changed, unfinished and failed. Lines have rates only if no\n"
        "transfer was part of the measurement. Details of changes go to stderr.\n\n"
        "Exit code: 0 stopped by a signal, 3 no such pool, 4 hosts do not answer at the start, 6 stopped during a\n"
        "change, 7 no admin's key.",
    .examples =
        "  areg-reconfig autopilot --pool photos --slo-p99 20ms --tolerate 2 --dry-run\n"
        "  areg-reconfig autopilot --slo-p99 20ms --bandwidth 125MB/s --cooldown 6h --rate \"20 MiB/s\" --json\n",
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_autopilot,
};
