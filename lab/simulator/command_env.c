/* areg-lab env: the environment for learning agents, as a dialogue of JSON lines. */
#include "core/check.h"
#include "core/text/json.h"
#include "lab/program.h"
#include "lab/simulator/tenants.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---------------------------------------------------------------- output */

static void print_description(const struct tenants *tenants)
{
    static const char *const features[FEATURE_COUNT] = {"p99",  "rate",     "reads",   "value_bytes",
                                                        "code", "deadline", "changing"};
    char code[CODE_TEXT_BYTES];
    for (unsigned i = 0; i < tenants->count; i++)
        printf("%s\"%s\"", i ? "," : "{\"tenants\":[", tenants->at[i].name);
    for (unsigned i = 0; i < tenants->code_count; i++)
        printf("%s\"%s\"", i ? "," : "],\"codes\":[", code_print(tenants->codes[i], code));
    printf("],\"deadlines\":[\"none\",\"limit\",\"half\"");
    for (unsigned i = 0; i < 2 * FEATURE_COUNT; i++)
        printf("%s\"%s%s\"", i ? "," : "],\"features\":[", i < FEATURE_COUNT ? "" : "others_",
               features[i % FEATURE_COUNT]);
    printf("],\"steps\":%u}\n", tenants->step_count_max);
}

static void print_tenant(struct tenants *tenants, unsigned index)
{
    const struct tenant *tenant = &tenants->at[index];
    printf("\"%s\":{\"observation\":", tenant->name);
    for (unsigned i = 0; i < FEATURE_COUNT; i++)
        printf("%c%.7g", i ? ',' : '[', tenant->features[i]);
    for (unsigned i = 0; i < FEATURE_COUNT; i++) {
        double mean = 0;
        for (unsigned other = 0; other < tenants->count; other++)
            mean += other == index ? 0 : tenants->at[other].features[i] / (tenants->count - 1);
        printf(",%.7g", mean);
    }
    printf("],\"reward\":%.6g,\"ops\":%" PRIu64 ",\"on_time\":%" PRIu64 ",\"stored\":%.6g", tenant->reward,
           tenant->op_count, tenant->on_time_count, tenant->stored);
    printf(",\"episode_p99\":%.6g", tenant->episode_p99);
    if (!tenants->skips_advice) {
        const struct tenant_action advice = tenants_advise(tenants, index);
        printf(",\"advice\":[%u,%u]", advice.code, (unsigned)advice.deadline);
    }
    putchar('}');
}

static void print_step(struct tenants *tenants)
{
    printf("{\"step\":%u,\"truncated\":%s,\"tenants\":", tenants->step_count, tenants->is_truncated ? "true" : "false");
    for (unsigned i = 0; i < tenants->count; i++) {
        putchar(i ? ',' : '{');
        print_tenant(tenants, i);
    }
    printf("}}\n");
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
            printf("{\"error\":");
            json_print_string(stdout, why, strlen(why));
            printf("}\n");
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
