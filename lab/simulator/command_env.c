/* areg-lab env: the environment for learning agents, as a dialogue of JSON lines. */
#include "core/base/check.h"
#include "core/text/json_writer.h"
#include "lab/program.h"
#include "lab/simulator/tenants.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---------------------------------------------------------------- output */

static void print_features(struct json_writer *json, const char *prefix)
{
    static const char *const features[FEATURE_COUNT] = {"p99",  "rate",     "reads",   "value_bytes",
                                                        "code", "deadline", "changing"};
    for (unsigned i = 0; i < FEATURE_COUNT; i++) {
        char name[32];
        snprintf(name, sizeof name, "%s%s", prefix, features[i]);
        json_string(json, NULL, name);
    }
}

static void print_description(const struct tenants *tenants)
{
    char code[CODE_TEXT_BYTES];
    struct json_writer json = json_writer_on(stdout);
    json_begin_object(&json, NULL);
    json_begin_array(&json, "tenants");
    for (unsigned i = 0; i < tenants->count; i++)
        json_string(&json, NULL, tenants->at[i].name);
    json_end_array(&json);
    json_begin_array(&json, "codes");
    for (unsigned i = 0; i < tenants->code_count; i++)
        json_string(&json, NULL, code_print(tenants->codes[i], code));
    json_end_array(&json);
    json_begin_array(&json, "deadlines");
    json_string(&json, NULL, "none");
    json_string(&json, NULL, "limit");
    json_string(&json, NULL, "half");
    json_end_array(&json);
    json_begin_array(&json, "features");
    print_features(&json, "");
    print_features(&json, "others_");
    json_end_array(&json);
    json_uint(&json, "steps", tenants->step_count_max);
    json_end_document(&json);
}

static void print_tenant(struct json_writer *json, struct tenants *tenants, unsigned index)
{
    const struct tenant *tenant = &tenants->at[index];
    json_begin_object(json, tenant->name);
    json_begin_array(json, "observation");
    for (unsigned i = 0; i < FEATURE_COUNT; i++)
        json_float(json, NULL, tenant->features[i], 7);
    for (unsigned i = 0; i < FEATURE_COUNT; i++) {
        double mean = 0;
        for (unsigned other = 0; other < tenants->count; other++)
            mean += other == index ? 0 : tenants->at[other].features[i] / (tenants->count - 1);
        json_float(json, NULL, mean, 7);
    }
    json_end_array(json);
    json_float(json, "reward", tenant->reward, 6);
    json_uint(json, "ops", tenant->op_count);
    json_uint(json, "on_time", tenant->on_time_count);
    json_float(json, "stored", tenant->stored, 6);
    json_float(json, "episode_p99", tenant->episode_p99, 6);
    if (!tenants->skips_advice) {
        const struct tenant_action advice = tenants_advise(tenants, index);
        json_begin_array(json, "advice");
        json_uint(json, NULL, advice.code);
        json_uint(json, NULL, advice.deadline);
        json_end_array(json);
    }
    json_end_object(json);
}

static void print_step(struct tenants *tenants)
{
    struct json_writer json = json_writer_on(stdout);
    json_begin_object(&json, NULL);
    json_uint(&json, "step", tenants->step_count);
    json_bool(&json, "truncated", tenants->is_truncated);
    json_begin_object(&json, "tenants");
    for (unsigned i = 0; i < tenants->count; i++)
        print_tenant(&json, tenants, i);
    json_end_object(&json);
    json_end_document(&json);
}

/* ---------------------------------------------------------------- input */

/* AREG_EINVAL: the line has changed nothing. */
static enum areg_error obey(struct tenants *tenants, const char *line, size_t line_bytes, char why[WHY_TEXT_BYTES])
{
    struct tenants_order order;
    if (tenants_parse_line(tenants, line, line_bytes, &order, why) != AREG_OK)
        return AREG_EINVAL;
    if (order.is_reset)
        return tenants_reset(tenants, order.seed, why);
    if (!tenants->study || tenants->is_truncated)
        return why_fail(why, AREG_EINVAL, "no episode is running; begin one with {\"reset\":SEED}");
    return tenants_step(tenants, order.actions, why);
}

/* False at the end of the input. A line that is too long is read to its end, and cut to TENANTS_LINE_BYTES_MAX + 1. */
static bool read_line(char line[TENANTS_LINE_BYTES_MAX + 2], size_t *line_bytes)
{
    int next;
    *line_bytes = 0;
    while ((next = getchar()) != EOF && next != '\n')
        if (*line_bytes <= TENANTS_LINE_BYTES_MAX)
            line[(*line_bytes)++] = (char)next;
    line[*line_bytes] = 0;
    return next != EOF || *line_bytes > 0;
}

static enum areg_error converse(struct tenants *tenants, char why[WHY_TEXT_BYTES])
{
    char line[TENANTS_LINE_BYTES_MAX + 2];
    size_t line_bytes;
    print_description(tenants);
    while (fflush(stdout) == 0 && read_line(line, &line_bytes)) {
        const enum areg_error error = obey(tenants, line, line_bytes, why);
        if (!error) {
            print_step(tenants);
        } else if (error == AREG_EINVAL) {
            struct json_writer json = json_writer_on(stdout);
            json_begin_object(&json, NULL);
            json_string(&json, "error", why);
            json_end_document(&json);
        } else {
            return error;
        }
    }
    return tenants_end(tenants, why);
}

/* ---------------------------------------------------------------- the command */

static enum exit_code run_env(struct call *call)
{
    const char *only = NULL;
    bool skips_advice = false;
    const struct flag flags[] = {
        {"only", 0, FLAG_TEXT, &only, "TENANT", "leave out all other tenants", 0, 0},
        {"no-advice", 0, FLAG_SWITCH, &skips_advice, NULL, "save the time that the advisor takes for each new load", 0,
         0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    const char *path = call->words[0];
    char shipped[PATH_MAX];
    if (strcmp(path, "tenants.cfg") == 0 && access(path, F_OK) != 0) {
        if (!program_find_folder("tenants.cfg", "configs/tenants.cfg", shipped))
            return program_fail(AREG_EINVAL, "there is no tenants.cfg here, nor in ../share/areg from this program; "
                                             "give the path of configs/tenants.cfg in areg's sources");
        path = shipped;
    }
    char why[WHY_TEXT_BYTES];
    unsigned index = 0;
    struct tenants *tenants = calloc(1, sizeof *tenants);
    CHECK(tenants != NULL);
    tenants->skips_advice = skips_advice;
    enum areg_error error = tenants_read(tenants, path, why);
    if (!error && only) {
        error = tenants_find(tenants, only, &index, why);
        tenants->at[0] = tenants->at[index];
        tenants->count = 1;
    }
    if (!error)
        error = converse(tenants, why);
    free(tenants);
    return error ? program_fail(error, "%s", why) : EXIT_CODE_OK;
}

const struct command command_env = {
    .name = "env",
    .summary = "simulate tenants step by step, for learning agents",
    .synopsis = "env FILE [FLAG...]",
    .text = "Simulate the tenants of FILE on shared hosts (docs/research/learning.md). The first line of output names\n"
            "the tenants, actions and features. After that, each line of input gets one line of JSON in reply:\n\n"
            "  {\"reset\":SEED}                             begin an episode\n"
            "  {\"actions\":{\"TENANT\":[CODE,DEADLINE],...}} run for 200 ms; other tenants keep their actions\n\n"
            "A bad line gets {\"error\":...}, and changes nothing. The same lines always give the same replies.\n"
            "If there is no file tenants.cfg, that name means the example that comes with areg.",
    .examples = "  printf '%s\\n' '{\"reset\":1}' '{\"actions\":{\"web\":[1,2]}}' | areg-lab env tenants.cfg\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .run = run_env,
};
