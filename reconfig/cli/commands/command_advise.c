/*
 * areg-reconfig advise: recommends a code for a workload. It changes nothing, and needs no cluster if flags describe
 * the workload.
 */
#include "core/cli/table.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/advice_flags.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/run/tuning/code_choice.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define WINDOW_NS UINT64_C(5000000000)
#define WINDOW_NS_MAX UINT64_C(3600000000000)
#define RATE_MAX UINT64_C(1000000000)

/* ---------------------------------------------------------------- text */

static const char *print_ns(double ns, char text[UNITS_TEXT_BYTES])
{
    return units_print_duration((uint64_t)(ns / 1000) * 1000, text);
}

static void print_question(const struct code_choice *it)
{
    char text[2][UNITS_TEXT_BYTES];
    const struct workload *workload = &it->workload;
    const struct machines *machines = &it->machines;
    printf("workload: %.4g reads/s and %.4g writes/s of %s", workload->reads_per_s, workload->writes_per_s,
           units_print_bytes(workload->value_bytes, text[0]));
    if (workload->register_count > 0)
        printf(" in %" PRIu64 " register%s", workload->register_count, workload->register_count == 1 ? "" : "s");
    if (workload->is_decided)
        fputs(", in a pool with compare-and-set", stdout);
    printf("\nmachines: round trip %s to %s", print_ns(2.0 * (double)machines->delay_min_ns, text[0]),
           print_ns(2.0 * (double)machines->delay_max_ns, text[1]));
    printf(", commit %s to %s", print_ns((double)machines->commit_min_ns, text[0]),
           print_ns((double)machines->commit_max_ns, text[1]));
    if (machines->bandwidth_bytes_per_s > 0)
        printf(", network %s/s\n", units_print_bytes(machines->bandwidth_bytes_per_s, text[0]));
    else
        puts(", network without limit");
    printf("wanted:   up to %u host%s, tolerates the loss of %u", it->wish.host_count_max,
           it->wish.host_count_max == 1 ? "" : "s", it->wish.tolerance);
    if (it->wish.p99_ns > 0)
        printf(", p99 of reads and of writes up to %s", print_ns((double)it->wish.p99_ns, text[0]));
    puts("\n");
}

static const char *note_of(const struct code_choice *it, int index)
{
    const struct code_advice *advice = &it->advices.at[index];
    const bool is_present = it->has_cluster && code_equal(advice->code, it->current.code);
    if (index == it->advices.best)
        return is_present ? "best, current" : "best";
    if (advice->forecast.utilisation >= 1)
        return "overloaded";
    if (!advice->is_fast_enough)
        return is_present ? "too slow, current" : "too slow";
    return is_present ? "current" : "";
}

struct code_row {
    char code[CODE_TEXT_BYTES];
    char lost[8];
    char stored[12];
    char disk[12];
    char read_bytes[UNITS_TEXT_BYTES];
    char write_bytes[UNITS_TEXT_BYTES];
    char mean_bytes[UNITS_TEXT_BYTES];
    char latencies[4][UNITS_TEXT_BYTES];
    char load[16];
    char moved[UNITS_TEXT_BYTES];
    char note[24];
};

static const struct column code_columns[] = {{"code", -8, offsetof(struct code_row, code)},
                                             {"lost", 4, offsetof(struct code_row, lost)},
                                             {"stored", 6, offsetof(struct code_row, stored)},
                                             {"on disk", 7, offsetof(struct code_row, disk)},
                                             {"B/read", 8, offsetof(struct code_row, read_bytes)},
                                             {"B/write", 8, offsetof(struct code_row, write_bytes)},
                                             {"B/op", 8, offsetof(struct code_row, mean_bytes)},
                                             {"read p50", 8, offsetof(struct code_row, latencies[0])},
                                             {"p99", 8, offsetof(struct code_row, latencies[1])},
                                             {"write p50", 9, offsetof(struct code_row, latencies[2])},
                                             {"p99", 8, offsetof(struct code_row, latencies[3])},
                                             {"load", 6, offsetof(struct code_row, load)},
                                             {"to move", 8, offsetof(struct code_row, moved)},
                                             {"", -1, offsetof(struct code_row, note)},
                                             {0}};

static void print_row(const struct code_choice *it, int index)
{
    const struct code_advice *advice = &it->advices.at[index];
    const struct forecast *forecast = &advice->forecast;
    const double latencies_ns[] = {forecast->read_p50_ns, forecast->read_p99_ns, forecast->write_p50_ns,
                                   forecast->write_p99_ns};
    struct code_row row = {.disk = "-", .moved = "-"};
    code_print(advice->code, row.code);
    snprintf(row.lost, sizeof row.lost, "%u", advice->tolerance);
    snprintf(row.stored, sizeof row.stored, "%.2f", advice->stored);
    if (it->workload.value_bytes > 0)
        snprintf(row.disk, sizeof row.disk, "%.2f", advice->disk);
    units_print_bytes((uint64_t)(advice->read_bytes + 0.5), row.read_bytes);
    units_print_bytes((uint64_t)(advice->write_bytes + 0.5), row.write_bytes);
    units_print_bytes((uint64_t)(advice->mean_bytes + 0.5), row.mean_bytes);
    for (unsigned i = 0; i < 4; i++)
        if (forecast->utilisation < 1)
            print_ns(latencies_ns[i], row.latencies[i]);
        else
            strcpy(row.latencies[i], "-");
    snprintf(row.load, sizeof row.load, "%.0f %%", 100 * forecast->utilisation);
    if (advice->moved >= 0 && it->moved_bytes > 0)
        units_print_bytes((uint64_t)(advice->moved * it->moved_bytes + 0.5), row.moved);
    snprintf(row.note, sizeof row.note, "%s", note_of(it, index));
    table_print(code_columns, &row, stdout);
}

/* Keys, records and blocks can make a narrower code the smaller one. */
static void print_smallest(const struct advices *advices)
{
    char code[CODE_TEXT_BYTES];
    const struct code_advice *best = &advices->at[advices->best];
    const struct code_advice *smallest = best;
    for (const struct code_advice *advice = advices->at; advice < advices->at + advices->count; advice++)
        if (advice->is_fast_enough && advice->disk < smallest->disk)
            smallest = advice;
    if (smallest->disk < 0.9 * best->disk)
        printf("\nfor values of just this size, %s takes %.0f %% less space on the disks than the marked code\n",
               code_print(smallest->code, code), 100 * (1 - smallest->disk / best->disk));
}

static void print_advices(const struct code_choice *it)
{
    const struct advices *advices = &it->advices;
    print_question(it);
    if (advices->count == 0)
        return;
    table_print(code_columns, NULL, stdout);
    for (unsigned i = 0; i < advices->count; i++)
        print_row(it, (int)i);
    if (advices->best < 0)
        return;
    print_smallest(advices);
    char code[CODE_TEXT_BYTES];
    const struct code_advice *best = &advices->at[advices->best];
    code_print(best->code, code);
    if (!it->has_cluster)
        printf("\n%s is the cheapest code that meets these requirements\n", code);
    else if (code_equal(best->code, it->current.code))
        printf("\n%s, the current code, is the cheapest that meets these requirements\n", code);
    else if (best->code.n == it->current.member_count)
        call_print(it->admin->call, stdout,
                   "\n%s is the cheapest code that meets these requirements; for details of the change, run: "
                   "areg-reconfig plan%s%s recode %s\n",
                   code, it->admin->pool_name ? " --pool " : "", it->admin->pool_name ? it->admin->pool_name : "",
                   code);
    else
        printf("\n%s is the cheapest code that meets these requirements; to change to it, recode %s and %s %d host%s "
               "in one change\n",
               code, code, best->code.n > it->current.member_count ? "add" : "remove",
               abs(best->code.n - it->current.member_count),
               abs(best->code.n - it->current.member_count) == 1 ? "" : "s");
}

/* ---------------------------------------------------------------- JSON */

static void print_code_json(struct json_writer *json, const char *name, const struct advices *advices, int index)
{
    char code[CODE_TEXT_BYTES];
    json_string(json, name, index >= 0 ? code_print(advices->at[index].code, code) : NULL);
}

/* Overloaded hosts have no latency. */
static void print_latency_json(struct json_writer *json, const char *name, const struct forecast *forecast, double ns)
{
    if (forecast->utilisation < 1)
        json_fixed(json, name, ns / 1000, 0);
    else
        json_null(json, name);
}

static void print_advice_json(struct json_writer *json, const struct code_choice *it, const struct code_advice *advice)
{
    char code[CODE_TEXT_BYTES];
    const struct forecast *forecast = &advice->forecast;
    json_begin_object(json, NULL);
    json_string(json, "code", code_print(advice->code, code));
    json_uint(json, "tolerance", advice->tolerance);
    json_float(json, "stored", advice->stored, 6);
    if (it->workload.value_bytes > 0)
        json_float(json, "disk", advice->disk, 4);
    else
        json_null(json, "disk");
    json_fixed(json, "read_bytes", advice->read_bytes, 0);
    json_fixed(json, "write_bytes", advice->write_bytes, 0);
    json_fixed(json, "op_bytes", advice->mean_bytes, 0);
    print_latency_json(json, "read_p50_us", forecast, forecast->read_p50_ns);
    print_latency_json(json, "read_p99_us", forecast, forecast->read_p99_ns);
    print_latency_json(json, "write_p50_us", forecast, forecast->write_p50_ns);
    print_latency_json(json, "write_p99_us", forecast, forecast->write_p99_ns);
    json_fixed(json, "utilisation", forecast->utilisation, 4);
    json_string(json, "busiest", forecast->busiest);
    if (advice->moved >= 0 && it->moved_bytes > 0)
        json_fixed(json, "moved_bytes", advice->moved * it->moved_bytes, 0);
    else
        json_null(json, "moved_bytes");
    json_bool(json, "is_fast_enough", advice->is_fast_enough);
    json_end_object(json);
}

static void print_workload_json(struct json_writer *json, const struct workload *workload)
{
    json_begin_object(json, "workload");
    json_float(json, "reads_per_s", workload->reads_per_s, 6);
    json_float(json, "writes_per_s", workload->writes_per_s, 6);
    json_uint(json, "value_bytes", workload->value_bytes);
    json_uint(json, "registers", workload->register_count);
    json_uint(json, "clients", workload->client_count);
    json_bool(json, "decided", workload->is_decided);
    json_end_object(json);
}

static void print_machines_json(struct json_writer *json, const struct machines *machines)
{
    json_begin_object(json, "machines");
    json_fixed(json, "rtt_min_us", (double)machines->delay_min_ns / 500, 1);
    json_fixed(json, "rtt_max_us", (double)machines->delay_max_ns / 500, 1);
    json_fixed(json, "commit_min_us", (double)machines->commit_min_ns / 1000, 1);
    json_fixed(json, "commit_max_us", (double)machines->commit_max_ns / 1000, 1);
    json_uint(json, "bandwidth_bytes_per_s", machines->bandwidth_bytes_per_s);
    json_end_object(json);
}

static void print_json(const struct code_choice *it)
{
    char code[CODE_TEXT_BYTES];
    struct json_writer json = json_begin_document(stdout);
    print_workload_json(&json, &it->workload);
    print_machines_json(&json, &it->machines);
    json_uint(&json, "hosts", it->wish.host_count_max);
    json_uint(&json, "tolerate", it->wish.tolerance);
    json_fixed(&json, "slo_p99_us", (double)it->wish.p99_ns / 1000, 1);
    json_string(&json, "present", it->has_cluster ? code_print(it->current.code, code) : NULL);
    print_code_json(&json, "best", &it->advices, it->advices.best);
    print_code_json(&json, "nearest", &it->advices, it->advices.best < 0 ? it->advices.nearest : -1);
    json_begin_array(&json, "codes");
    for (unsigned i = 0; i < it->advices.count; i++)
        print_advice_json(&json, it, &it->advices.at[i]);
    json_end_array(&json);
    json_end_document(&json);
}

/* ---------------------------------------------------------------- the command */

/* Explain why no code meets the requirements, and name the nearest one. */
static enum exit_code refuse(const struct code_choice *it)
{
    const struct advices *advices = &it->advices;
    char code[CODE_TEXT_BYTES];
    char text[2][UNITS_TEXT_BYTES];
    if (advices->nearest < 0) {
        call_warn(it->admin->call, "no code for %u hosts tolerates the loss of %u: that takes %u hosts",
                  it->wish.host_count_max, it->wish.tolerance, 2 * it->wish.tolerance + 1);
        return EXIT_CODE_REFUSED;
    }
    const struct code_advice *nearest = &advices->at[advices->nearest];
    const struct forecast *forecast = &nearest->forecast;
    code_print(nearest->code, code);
    if (forecast->utilisation >= 1)
        call_warn(it->admin->call, "no code can carry this load; the nearest is %s, at %.0f %% of the capacity for %s",
                  code, 100 * forecast->utilisation, forecast->busiest);
    else
        call_warn(it->admin->call, "no code is fast enough; the nearest is %s: p99 of reads %s, of writes %s", code,
                  print_ns(forecast->read_p99_ns, text[0]), print_ns(forecast->write_p99_ns, text[1]));
    return EXIT_CODE_REFUSED;
}

static bool describe_workload(const struct advise_flags *flags)
{
    return flags->reads_per_s != NOT_GIVEN && flags->writes_per_s != NOT_GIVEN && flags->value_bytes != NOT_GIVEN &&
           flags->host_count != NOT_GIVEN;
}

static enum exit_code consult(struct code_choice *it)
{
    const struct call *call = it->admin->call;
    it->has_cluster = call_names_cluster(call);
    if (!it->has_cluster && !describe_workload(&it->flags))
        return call_fail_usage(call,
                               "which cluster? Give --seeds tcp://HOST:PORT, --config FILE or AREG_SEEDS; or, without "
                               "a cluster, --hosts, --value, --reads-per-s and --writes-per-s");
    if (it->has_cluster && call->word_count > 0)
        it->admin->pool_name = call->words[0];
    const enum exit_code code = code_choice_run(it);
    if (code)
        return code;
    if (call->flags.json)
        print_json(it);
    else
        print_advices(it);
    fflush(stdout);
    return it->advices.best < 0 ? refuse(it) : EXIT_CODE_OK;
}

static enum exit_code run_advise(struct call *call)
{
    struct code_choice it = {.admin = call->own,
                             .flags = {NOT_GIVEN, NOT_GIVEN, NOT_GIVEN, NOT_GIVEN, NOT_GIVEN, 1, WINDOW_NS, {0}}};
    struct advise_flags *to = &it.flags;
    const struct flag flags[] = {
        {"tolerate", 0, FLAG_COUNT, &to->tolerance, "F", "how many failed hosts must be tolerated (default: 1)", 0,
         MEMBER_COUNT_MAX},
        {"hosts", 0, FLAG_COUNT, &to->host_count, "N", "available hosts (default: those of the pool)", 1,
         MEMBER_COUNT_MAX},
        {"reads-per-s", 0, FLAG_COUNT, &to->reads_per_s, "N", "total reads per second (default: measured)", 0,
         RATE_MAX},
        {"writes-per-s", 0, FLAG_COUNT, &to->writes_per_s, "N", "total writes per second (default: measured)", 0,
         RATE_MAX},
        {"value", 0, FLAG_BYTES, &to->value_bytes, "SIZE", "size of a value (default: that of values being written)", 0,
         AREG_VALUE_BYTES_MAX},
        {"keys", 0, FLAG_COUNT, &to->key_count, "N", "registers in use (default: those of the pool)", 1, UINT32_MAX},
        {"window", 0, FLAG_DURATION, &to->window_ns, "DURATION", "how long the load is measured (default: 5s)", 1000000,
         WINDOW_NS_MAX},
        {0}};
    enum exit_code code;
    return advice_flags_parse(call, flags, &to->shared, &code) ? consult(&it) : code;
}

const struct command command_advise = {
    .name = "advise",
    .synopsis = "advise [FLAG...] [POOL]",
    .summary = "recommend a code for a workload",
    .text =
        "Predict for every repl:N, rs:N,K and ec:K+M that the available hosts allow, and for a grid that is in use:\n"
        "how many failures the code tolerates, what it stores and sends, the latency of reads and writes, the load of\n"
        "the busiest resource, and how much changing to it sends over the network. There is no prediction for ldr.\n\n"
        "Of the codes that tolerate enough failures and are fast enough, the cheapest is marked: it stores least,\n"
        "then sends least, then has fewest members. Latencies are accurate to a few percent while nothing fails; a\n"
        "code counts as fast enough if it stays below --slo-p99 by such a margin.\n\n"
        "Inputs without a flag are measured on the cluster. Without a cluster, give --hosts, --value, --reads-per-s "
        "and\n"
        "--writes-per-s.\n\n"
        "Exit code: 0, or 9 if no code meets the requirements; the nearest one is named.",
    .examples = "  areg-reconfig advise --slo-p99 20\n"
                "  areg-reconfig advise --hosts 9 --tolerate 2 --window 1m\n"
                "  areg-reconfig advise --hosts 9 --value 64KiB --reads-per-s 500 --writes-per-s 100 --rtt 300us\n",
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_advise,
};
