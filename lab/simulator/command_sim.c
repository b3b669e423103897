/*
 * areg-lab sim: runs one seed, a campaign of many seeds, a search for each planted bug, or a scenario.
 */
#include "core/base/time_units.h"
#include "core/cli/file.h"
#include "core/cli/table.h"
#include "core/os/cgroup.h"
#include "core/os/clock.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "lab/program.h"
#include "lab/simulator/sim_report.h"
#include "sim/scenario/scenario.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct sim_flags {
    struct common_flags common;
    uint64_t seed; /* UINT64_MAX: not given */
    uint64_t op_count;
    uint64_t host_count;
    uint64_t shard_count;
    uint64_t pool_count;
    const char *code;
    uint64_t delta; /* UINT64_MAX: not given */
    uint64_t client_count;
    uint64_t reconfigurer_count;
    uint64_t depth;
    uint64_t key_count;
    uint64_t value_bytes;
    const char *nemesis;
    const char *history;
    const char *plant;
    const char *diff;
    const char *state;
    const char *scenario;
    uint64_t seed_count;
    uint64_t run_ns;
    uint64_t jobs; /* 0: as many as there are cores */
    bool is_decided;
    bool is_transactional;
    bool has_transactions;
    bool has_objects;
    bool has_backups;
    bool has_instants;
    bool has_tolerance;
    bool has_machines;
    bool has_calls;
    bool has_watchers;
    bool has_late_reads;
    bool has_roles;
    bool has_restores;
    bool has_repairs;
    bool has_disaster;
    bool has_map;
    bool lists_plants;
    bool logs;
};

/* Default for the maximum number of seeds to try for each planted bug. */
enum { PLANT_SEED_COUNT = 1000 };

/* ---------------------------------------------------------------- flags to options */

/* Parse a list such as "crash,loss". Prints an error and returns false for an unknown class. */
static bool parse_nemesis(const char *text, struct sim_options *options)
{
    const char *names[FAULT_COUNT + 1] = {0};
    for (unsigned i = 0; i < FAULT_COUNT; i++)
        names[i] = fault_name((enum fault)i);
    if (!text)
        return true;
    options->has_faults = true;
    options->faults = strcmp(text, "all") == 0 ? FAULTS_ALL : 0;
    if (options->faults || strcmp(text, "none") == 0)
        return true;
    while (*text) {
        char word[32];
        const size_t bytes = strcspn(text, ",");
        snprintf(word, sizeof word, "%.*s", (int)bytes, text);
        text += bytes + (text[bytes] == ',');
        const int i = program_choose(word, names, "--nemesis: unknown class", "; --help lists the classes");
        if (i < 0)
            return false;
        options->faults |= UINT32_C(1) << i;
    }
    return true;
}

static bool parse_plant(const char *text, enum plant *plant)
{
    const char *names[PLANT_COUNT + 1] = {0};
    for (unsigned i = PLANT_NONE + 1; i < PLANT_COUNT; i++)
        names[i - 1] = plant_info((enum plant)i)->name;
    const int index = text ? program_choose(text, names, "--plant: unknown bug", "; --plants lists the bugs") : -1;
    *plant = (enum plant)(index + 1);
    return !text || index >= 0;
}

static bool parse_options(const struct sim_flags *flags, struct sim_options *options)
{
    *options = (struct sim_options){.seed = flags->seed != UINT64_MAX ? flags->seed : 1,
                                    .host_count = (unsigned)flags->host_count,
                                    .shard_count = (unsigned)flags->shard_count,
                                    .pool_count = (unsigned)flags->pool_count,
                                    .has_delta = flags->delta != UINT64_MAX,
                                    .delta = flags->delta != UINT64_MAX ? (unsigned)flags->delta : 0,
                                    .client_count = (unsigned)flags->client_count,
                                    .reconfigurer_count = (unsigned)flags->reconfigurer_count,
                                    .depth = (unsigned)flags->depth,
                                    .key_count = (unsigned)flags->key_count,
                                    .op_count = (uint32_t)flags->op_count,
                                    .value_bytes_max = (uint32_t)flags->value_bytes};
    if (flags->code && code_parse(flags->code, &options->code) != AREG_OK) {
        program_fail_usage("--code must be " CODE_FORMS ", not \"%s\"", flags->code);
        return false;
    }
    if (options->host_count && options->code.n == 0) {
        program_fail_usage("--hosts requires --code");
        return false;
    }
    if (options->host_count && options->host_count < options->code.n) {
        program_fail_usage("%s needs %u hosts, but --hosts is %u", flags->code, options->code.n, options->host_count);
        return false;
    }
    if (!parse_nemesis(flags->nemesis, options))
        return false;
    if (flags->has_restores && options->has_faults)
        options->faults |= UINT32_C(1) << FAULT_RESTORE;
    if (flags->has_late_reads && options->has_faults)
        options->faults |= UINT32_C(1) << FAULT_DISK;
    if (options->reconfigurer_count && options->has_faults && !(options->faults >> FAULT_RECONFIG & 1)) {
        program_fail_usage("--reconfigurers requires the class reconfig in --nemesis");
        return false;
    }
    if (flags->is_decided && flags->code && !code_can_decide(options->code) && options->has_faults &&
        !(options->faults >> FAULT_RECONFIG & 1)) {
        program_fail_usage("--decided requires a repl, rs or ec code, or the class reconfig in --nemesis");
        return false;
    }
    options->pool = flags->is_decided ? SIM_POOL_NOT_PLAIN : flags->code ? SIM_POOL_PLAIN : SIM_POOL_ANY;
    options->is_transactional = options->has_ttls = flags->is_transactional;
    options->transactions = flags->has_transactions ? SIM_CALLS_ON : flags->plant ? SIM_CALLS_OFF : SIM_CALLS_ANY;
    const bool is_narrowed =
        (flags->is_decided && !flags->has_transactions) || flags->code || flags->plant || flags->has_disaster;
    options->roles = flags->has_roles ? SIM_ROLES_ON : is_narrowed ? SIM_ROLES_OFF : SIM_ROLES_ANY;
    options->restores = flags->has_restores ? SIM_RESTORES_ON : is_narrowed ? SIM_RESTORES_OFF : SIM_RESTORES_ANY;
    options->repairs = flags->has_repairs                        ? SIM_REPAIRS_ON
                       : is_narrowed && !flags->is_transactional ? SIM_REPAIRS_OFF
                                                                 : SIM_REPAIRS_ANY;
    options->shards = is_narrowed || flags->shard_count || flags->pool_count ? SIM_SHARDS_GIVEN : SIM_SHARDS_ANY;
    options->map = flags->has_map ? SIM_MAP_ON : is_narrowed ? SIM_MAP_OFF : SIM_MAP_ANY;
    options->has_disaster = flags->has_disaster;
    options->has_backups = flags->has_backups;
    options->has_instants = flags->has_instants;
    options->has_tolerance = flags->has_tolerance;
    options->has_machines = flags->has_machines;
    options->calls = flags->has_calls ? SIM_CALLS_ON : SIM_CALLS_ANY;
    const bool may_watch = !is_narrowed || (!flags->plant && (flags->is_transactional || flags->has_disaster));
    options->watchers = flags->has_watchers ? SIM_CALLS_ON : may_watch ? SIM_CALLS_ANY : SIM_CALLS_OFF;
    options->has_sessions = may_watch;
    options->late_reads = flags->has_late_reads ? SIM_CALLS_ON : is_narrowed ? SIM_CALLS_OFF : SIM_CALLS_ANY;
    options->objects = flags->has_objects ? SIM_OBJECTS_ANY : SIM_OBJECTS_OFF;
    return true;
}

/* The command that gives the same run again. */
static void print_command(const struct sim_flags *flags, uint64_t seed, FILE *to)
{
    fprintf(to, "areg-lab sim --seed %" PRIu64, seed);
    const struct {
        const char *name;
        uint64_t value;
    } counts[] = {
        {"ops", flags->op_count},     {"hosts", flags->host_count},     {"shards", flags->shard_count},
        {"pools", flags->pool_count}, {"clients", flags->client_count}, {"depth", flags->depth},
        {"keys", flags->key_count},   {"value", flags->value_bytes},    {"reconfigurers", flags->reconfigurer_count}};
    const struct {
        const char *name;
        const char *value;
    } texts[] = {{"code", flags->code}, {"nemesis", flags->nemesis}, {"plant", flags->plant}};
    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (texts[i].value)
            fprintf(to, " --%s %s", texts[i].name, texts[i].value);
    for (unsigned i = 0; i < sizeof counts / sizeof counts[0]; i++)
        if (counts[i].value)
            fprintf(to, " --%s %" PRIu64, counts[i].name, counts[i].value);
    if (flags->delta != UINT64_MAX)
        fprintf(to, " --delta %" PRIu64, flags->delta);
    if (flags->is_transactional)
        fputs(flags->has_transactions ? " --transactions" : " --transactional", to);
    if (flags->has_objects)
        fputs(" --objects", to);
    if (flags->has_backups)
        fputs(" --backups", to);
    if (flags->has_instants)
        fputs(" --instants", to);
    if (flags->has_tolerance)
        fputs(" --tolerance", to);
    if (flags->has_machines)
        fputs(" --machines", to);
    if (flags->has_watchers)
        fputs(" --watchers", to);
    if (flags->has_late_reads)
        fputs(" --late-reads", to);
    fprintf(to, "%s%s%s%s%s%s\n",
            flags->has_calls                                ? " --calls"
            : flags->is_decided && !flags->has_transactions ? " --decided"
                                                            : "",
            flags->has_roles ? " --roles" : "", flags->has_repairs ? " --repairs" : "",
            flags->has_restores ? " --restores" : "", flags->has_disaster ? " --disaster" : "",
            flags->has_map ? " --map" : "");
}

static bool can_decide(const struct sim_options *options)
{
    return options->code.n == 0 || code_can_decide(options->code);
}

/* ---------------------------------------------------------------- one run */

/* Print the first line in which two logs differ. Returns the exit code. */
static int compare_logs(FILE *ours, const char *path)
{
    if (ferror(ours) || fseek(ours, 0, SEEK_SET) != 0)
        return program_fail(AREG_EIO, "cannot write a temporary file: %s", strerror(errno));
    FILE *theirs = fopen(path, "re");
    if (!theirs)
        return program_fail(AREG_EIO, "%s: %s", path, strerror(errno));
    char line[2][1024];
    uint64_t line_number = 0;
    bool is_there[2];
    do {
        line_number++;
        is_there[0] = fgets(line[0], sizeof line[0], theirs) != NULL;
        is_there[1] = fgets(line[1], sizeof line[1], ours) != NULL;
    } while (is_there[0] && is_there[1] && strcmp(line[0], line[1]) == 0);
    fclose(theirs);
    if (!is_there[0] && !is_there[1]) {
        printf("no difference in %" PRIu64 " lines\n", line_number - 1);
        return EXIT_CODE_OK;
    }
    printf("line %" PRIu64 " differs\n- %s+ %s", line_number, is_there[0] ? line[0] : "(end of log)\n",
           is_there[1] ? line[1] : "(end of log)\n");
    return EXIT_CODE_ERROR;
}

static int report_one(const struct sim_flags *flags, const struct sim_report *report, double seconds, FILE *to)
{
    if (flags->common.json) {
        sim_report_json(report, seconds, stdout);
    } else {
        if (!flags->common.quiet)
            sim_report_text(report, seconds, to);
        if (report->broken[0]) {
            fprintf(to, "again     ");
            print_command(flags, report->drawn.seed, to);
        }
    }
    return report->broken[0] ? EXIT_CODE_ERROR : EXIT_CODE_OK;
}

static int run_one(const struct sim_flags *flags, struct sim_options *options)
{
    struct sim_report report;
    /* Keep the report out of stdout when stdout carries the log or the difference. */
    FILE *talk = flags->logs || flags->diff ? stderr : stdout;
    if (flags->history && !(options->history = fopen(flags->history, "we")))
        return program_fail(AREG_EIO, "%s: %s", flags->history, strerror(errno));
    if (flags->diff && !(options->log = tmpfile()))
        return program_fail(AREG_EIO, "cannot create a temporary file: %s", strerror(errno));
    if (flags->logs && !flags->diff)
        options->log = stdout;
    options->timeline = flags->common.json ? NULL : talk;
    const uint64_t begin_ns = clock_now_ns();
    sim_run(options, &report);
    int exit_code = report_one(flags, &report, (double)(clock_now_ns() - begin_ns) / 1e9, talk);
    if (flags->diff) {
        exit_code = compare_logs(options->log, flags->diff);
        fclose(options->log);
    }
    if (options->history && !file_close(options->history))
        return program_fail(AREG_EIO, "%s: %s", flags->history, strerror(errno));
    return exit_code;
}

/* ---------------------------------------------------------------- campaigns */

static unsigned job_count(const struct sim_flags *flags)
{
    const unsigned core_count = cgroup_core_count();
    if (flags->jobs)
        return (unsigned)flags->jobs;
    return core_count < CAMPAIGN_JOBS_MAX ? core_count : CAMPAIGN_JOBS_MAX;
}

static struct campaign_options campaign_of(const struct sim_flags *flags, const struct sim_options *options)
{
    return (struct campaign_options){.sim = *options,
                                     .first_seed = options->seed,
                                     .seed_count = flags->seed_count ? flags->seed_count : UINT64_MAX,
                                     .run_ns = flags->run_ns ? flags->run_ns : UINT64_MAX,
                                     .timeout_ns =
                                         flags->common.timeout_ms ? flags->common.timeout_ms * MS : UINT64_MAX,
                                     .seed_ns_max = CAMPAIGN_SEED_NS_MAX + flags->op_count * MS,
                                     .jobs = job_count(flags),
                                     .broken_max = CAMPAIGN_BROKEN_MAX,
                                     .state_path = flags->state,
                                     .shows_progress = !flags->common.quiet && isatty(STDERR_FILENO),
                                     .shows_broken = !flags->common.quiet && flags->run_ns > 0};
}

static int run_many(const struct sim_flags *flags, const struct sim_options *options)
{
    static struct campaign_result result;
    char why[SIM_WHY_BYTES];
    const struct campaign_options campaign = campaign_of(flags, options);
    const enum areg_error error = campaign_run(&campaign, &result, why);
    if (error != AREG_OK && result.seed_count == 0)
        return program_fail(error, "%s", why);
    if (flags->common.json)
        campaign_report_json(&result, stdout);
    else
        campaign_report_text(&result, stdout);
    for (unsigned i = 0; i < result.broken_kept && !flags->common.json; i++) {
        printf("again     ");
        print_command(flags, result.broken[i].seed, stdout);
    }
    if (error != AREG_OK) /* the partial results were printed above */
        return program_fail(error, "%s", why);
    return result.broken_count ? EXIT_CODE_ERROR : EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- planted bugs */

static enum sim_pool pool_for(enum plant plant)
{
    return plant_info(plant)->needs_decided ? SIM_POOL_NOT_PLAIN : SIM_POOL_PLAIN;
}

/* What finds a bug that needs a certain schedule or load. NULL: seek_plant() does. */
static const char *special_finder(enum plant plant)
{
    const struct plant_info *info = plant_info(plant);
    if (info->scenario)
        return info->scenario;
    return (info->has_own_test && !info->objects) || info->needs_map ? "test" : NULL;
}

/* Seeds are tried in order until one finds the bug. */
static int seek_plant(const struct sim_flags *flags, const struct sim_options *options, enum plant plant,
                      struct campaign_result *result)
{
    char why[SIM_WHY_BYTES];
    struct campaign_options campaign = campaign_of(flags, options);
    campaign.seed_count = flags->seed_count ? flags->seed_count : PLANT_SEED_COUNT;
    campaign.sim.pool = pool_for(plant);
    campaign.sim.roles = plant_info(plant)->needs_roles || flags->has_roles ? SIM_ROLES_ON : SIM_ROLES_OFF;
    campaign.sim.shards = SIM_SHARDS_GIVEN;
    campaign.sim.has_sessions = campaign.sim.has_backups = campaign.sim.has_instants = campaign.sim.has_tolerance =
        false;
    campaign.sim.has_machines = false;
    campaign.sim.late_reads = plant_info(plant)->needs_late_reads ? SIM_CALLS_ON : SIM_CALLS_OFF;
    campaign.sim.objects = SIM_OBJECTS_OFF;
    campaign.sim.map = flags->has_map ? SIM_MAP_ON : SIM_MAP_OFF;
    campaign.sim.repairs = flags->has_repairs ? SIM_REPAIRS_ON : SIM_REPAIRS_OFF;
    campaign.sim.restores =
        plant_info(plant)->needs_restores || flags->has_restores ? SIM_RESTORES_ON : SIM_RESTORES_OFF;
    if (plant_info(plant)->needs_calls)
        campaign.sim.calls = SIM_CALLS_ON;
    if (plant_info(plant)->needs_ttls)
        campaign.sim.is_transactional = campaign.sim.has_ttls = true;
    campaign.sim.transactions = SIM_CALLS_OFF;
    campaign.sim.has_disaster |= plant_info(plant)->needs_disaster;
    if (plant_info(plant)->needs_disaster && !flags->code) {
        /* Only some codes allow a rescue without force, and runs without other faults are short. */
        campaign.sim.code = plant == PLANT_RESCUE_OPEN_SURVIVOR ? code_plain(9, 5) : code_plain(5, 3);
        campaign.sim.has_faults = true;
        campaign.sim.faults = 0;
        campaign.sim.client_count = 1;
        campaign.sim.key_count = 8;
        campaign.sim.op_count = 100;
    }
    campaign.sim.has_map_disaster = campaign.sim.has_disaster && campaign.sim.map == SIM_MAP_ON;
    campaign.sim.has_disaster &= !campaign.sim.has_map_disaster;
    if (plant_info(plant)->needs_reconfiguration && !flags->reconfigurer_count)
        campaign.sim.reconfigurer_count = 3;
    if (plant_info(plant)->objects)
        campaign.sim = plant_object_options(plant_info(plant)->objects);
    campaign.jobs = 1;
    campaign.broken_max = 1;
    campaign.shows_progress = campaign.shows_broken = false;
    campaign.state_path = NULL;
    plant_set(plant);
    const enum areg_error error = campaign_run(&campaign, result, why);
    plant_set(PLANT_NONE);
    return error ? program_fail(error, "%s", why) : EXIT_CODE_OK;
}

struct plant_row {
    char name[32];
    char seeds[24];
    char by[40];
    char sentence[160];
};

static const struct column plant_columns[] = {{"planted bug", -24, offsetof(struct plant_row, name)},
                                              {"seeds", 5, offsetof(struct plant_row, seeds)},
                                              {"found by", -10, offsetof(struct plant_row, by)},
                                              {"description", -13, offsetof(struct plant_row, sentence)},
                                              {0}};

static void print_plant(enum plant plant, const char *by, bool has_seeds, uint64_t seed_count)
{
    struct plant_row row = {.seeds = "-"};
    snprintf(row.name, sizeof row.name, "%s", plant_info(plant)->name);
    if (has_seeds)
        snprintf(row.seeds, sizeof row.seeds, "%" PRIu64, seed_count);
    snprintf(row.by, sizeof row.by, "%s", by);
    snprintf(row.sentence, sizeof row.sentence, "%s", plant_info(plant)->sentence);
    table_print(plant_columns, &row, stdout);
}

static void print_plant_json(struct json_writer *json, enum plant plant, const char *by, bool is_found,
                             uint64_t seed_count)
{
    json_begin_object(json, NULL);
    json_string(json, "name", plant_info(plant)->name);
    json_uint(json, "seeds", seed_count);
    json_bool(json, "found", is_found);
    json_string(json, "by", by);
    json_end_object(json);
}

/* Without `json`, print the rows of a table. */
static int seek_plants(const struct sim_flags *flags, const struct sim_options *options, struct json_writer *json)
{
    static struct campaign_result result;
    unsigned missed_count = 0;
    for (unsigned i = PLANT_NONE + 1; i < PLANT_COUNT; i++) {
        const char *finder = special_finder((enum plant)i);
        result = (struct campaign_result){0};
        const int exit_code = finder ? EXIT_CODE_OK : seek_plant(flags, options, (enum plant)i, &result);
        if (exit_code)
            return exit_code;
        const bool is_found = finder || result.broken_count > 0;
        const char *by = finder ? finder : is_found ? result.broken[0].name : "not found";
        missed_count += !is_found;
        if (json)
            print_plant_json(json, (enum plant)i, by, is_found, result.seed_count);
        else
            print_plant((enum plant)i, by, !finder, result.seed_count);
        fflush(stdout);
    }
    return missed_count ? EXIT_CODE_ERROR : EXIT_CODE_OK;
}

static int run_plants(const struct sim_flags *flags, const struct sim_options *options)
{
    if (!flags->common.json) {
        table_print(plant_columns, NULL, stdout);
        return seek_plants(flags, options, NULL);
    }
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "plants");
    const int exit_code = seek_plants(flags, options, &json);
    json_end_array(&json);
    json_end_document(&json);
    return exit_code;
}

/* ---------------------------------------------------------------- a scenario */

static int run_scenario(const struct sim_flags *flags)
{
    const struct scenario_options options = {.path = flags->scenario,
                                             .out = flags->common.quiet || flags->common.json ? NULL : stdout,
                                             .log = flags->logs ? stdout : NULL};
    struct scenario_report report;
    scenario_run(&options, &report);
    const enum scenario_verdict verdict = report.verdict;
    if (verdict == SCENARIO_UNREADABLE)
        return program_fail(AREG_EIO, "%s", report.why);
    if (flags->common.json) {
        struct json_writer json = json_begin_document(stdout);
        json_bool(&json, "passed", verdict == SCENARIO_PASSED);
        json_string(&json, "why", report.why);
        json_end_document(&json);
    }
    return verdict == SCENARIO_PASSED ? EXIT_CODE_OK : EXIT_CODE_ERROR;
}

/* ---------------------------------------------------------------- the command */

static void give_up(int signal)
{
    static const char says[] = "areg-lab: timed out; increase --timeout to run longer\n";
    (void)signal;
    const ssize_t written = write(STDERR_FILENO, says, sizeof says - 1);
    (void)written;
    _exit(EXIT_CODE_ERROR);
}

/* Use a signal, so that the timeout also ends an endless loop. Line buffering preserves the output so far. */
static void limit_time(uint64_t timeout_ms)
{
    const struct itimerval limit = {
        .it_value = {.tv_sec = (time_t)(timeout_ms / 1000), .tv_usec = (suseconds_t)(timeout_ms % 1000 * 1000)}};
    if (timeout_ms == 0)
        return;
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGALRM, give_up);
    setitimer(ITIMER_REAL, &limit, NULL);
}

/* Whether any flag for random runs is set. These flags do not apply to a scenario. */
static bool has_flags_of_runs(const struct sim_flags *flags)
{
    return flags->seed != UINT64_MAX || flags->op_count || flags->code || flags->host_count || flags->shard_count ||
           flags->pool_count || flags->delta != UINT64_MAX || flags->client_count || flags->reconfigurer_count ||
           flags->depth || flags->key_count || flags->value_bytes || flags->nemesis || flags->history || flags->diff ||
           flags->seed_count || flags->run_ns || flags->jobs || flags->state || flags->lists_plants ||
           flags->is_decided || flags->is_transactional || flags->has_transactions || flags->has_restores ||
           flags->has_roles || flags->has_repairs || flags->has_disaster || flags->has_map || flags->has_watchers ||
           flags->has_objects || flags->has_backups || flags->has_instants || flags->has_tolerance ||
           flags->has_machines || flags->has_late_reads;
}

static void add_needs_of(const struct plant_info *plant, struct sim_options *options)
{
    if (plant->needs_roles)
        options->roles = SIM_ROLES_ON;
    if (plant->needs_restores)
        options->restores = SIM_RESTORES_ON;
    if (plant->needs_calls)
        options->calls = SIM_CALLS_ON;
    options->has_sessions |= plant->needs_sessions;
    if (plant->needs_late_reads)
        options->late_reads = SIM_CALLS_ON;
    if (plant->needs_watchers)
        options->watchers = SIM_CALLS_ON;
    if (plant->needs_ttls || plant->needs_transactions)
        options->is_transactional = options->has_ttls = true;
    if (plant->needs_transactions)
        options->transactions = SIM_CALLS_ON;
    if (plant->objects && !options->objects)
        options->objects = plant->objects;
    if (plant->needs_map)
        options->map = SIM_MAP_ON;
    options->has_disaster |= plant->needs_disaster;
    options->has_backups |= plant->needs_backups;
    options->has_instants |= plant->needs_instants;
    options->has_tolerance |= plant->needs_tolerance;
    options->has_machines |= plant->needs_machines;
}

static int settle_and_run(struct sim_flags *flags)
{
    struct sim_options options;
    enum plant plant;
    flags->is_transactional |= flags->has_transactions;
    flags->is_decided |= flags->has_calls || flags->is_transactional;
    if (flags->has_calls && flags->has_disaster)
        return program_fail_usage("give --calls or --disaster, not both");
    if (!parse_options(flags, &options) || !parse_plant(flags->plant, &plant))
        return EXIT_CODE_USAGE;
    if (plant != PLANT_NONE && !flags->is_decided)
        options.pool = pool_for(plant);
    add_needs_of(plant_info(plant), &options);
    if (options.has_tolerance &&
        (options.has_disaster || options.has_backups || options.has_instants || options.objects))
        return program_fail_usage("a run with --tolerance has no --disaster, --backups, --instants or --objects");
    if (options.has_machines && (options.has_disaster || options.has_backups || options.has_instants ||
                                 options.objects || options.roles == SIM_ROLES_ON))
        return program_fail_usage(
            "a run with --machines has no --disaster, --backups, --instants, --objects or --roles");
    if (options.has_backups &&
        (options.objects || flags->history || (options.map == SIM_MAP_ON && !can_decide(&options))))
        return program_fail_usage(
            "a run with backups has no --objects or --history, and with --map needs a repl, rs or ec code");
    if (options.has_instants && (options.objects || !can_decide(&options)))
        return program_fail_usage("--instants needs a repl, rs or ec code, and a run without --objects");
    if (options.objects && (options.has_ttls || !can_decide(&options)))
        return program_fail_usage("objects need a repl, rs or ec code, and a run without --transactional");
    if (options.objects)
        options.map = SIM_MAP_ON;
    if (options.has_disaster &&
        flags->host_count > SIM_DISASTER_HOST_MAX - (options.map == SIM_MAP_ON ? SIM_SPARE_MAX : 0))
        return program_fail_usage("a run with a disaster has at most %d hosts, or %d with --map", SIM_DISASTER_HOST_MAX,
                                  SIM_DISASTER_HOST_MAX - SIM_SPARE_MAX);
    options.has_map_disaster = options.has_disaster && options.map == SIM_MAP_ON;
    options.has_disaster &= !options.has_map_disaster;
    if (options.has_disaster && (flags->shard_count > 1 || flags->pool_count > 1))
        return program_fail_usage("without --map, a run with a disaster has one shard");
    const bool is_many = flags->seed_count || flags->run_ns || flags->state;
    if ((is_many || flags->lists_plants) && (flags->logs || flags->diff || flags->history))
        return program_fail_usage("--log, --diff and --history are for a single run");
    if (flags->lists_plants && plant != PLANT_NONE)
        return program_fail_usage("give --plants (all planted bugs) or --plant (one), not both");
    if (flags->scenario && has_flags_of_runs(flags))
        return program_fail_usage("--scenario describes the whole run; combine it only with --plant and --log");
    if (flags->lists_plants || !is_many) /* a campaign handles the timeout itself, to report partial results */
        limit_time(flags->common.timeout_ms);
    if (flags->lists_plants)
        return run_plants(flags, &options);
    plant_set(plant);
    if (flags->scenario)
        return run_scenario(flags);
    return is_many ? run_many(flags, &options) : run_one(flags, &options);
}

static enum exit_code run_sim(struct call *call)
{
    struct sim_flags flags = {.seed = UINT64_MAX, .delta = UINT64_MAX};
    const struct flag table[] = {
        {"seed", 0, FLAG_COUNT, &flags.seed, "N", "the first seed (default: 1)", 0, UINT64_MAX - 1},
        {"ops", 0, FLAG_COUNT, &flags.op_count, "N", "number of operations in each run", 1, SIM_OP_MAX},
        {"code", 0, FLAG_TEXT, &flags.code, "CODE", CODE_FORMS, 0, 0},
        {"decided", 0, FLAG_SWITCH, &flags.is_decided, NULL, "use a decided pool, from the start or after a switch", 0,
         0},
        {"transactional", 0, FLAG_SWITCH, &flags.is_transactional, NULL,
         "like --decided, with transactional pools and keys that expire", 0, 0},
        {"transactions", 0, FLAG_SWITCH, &flags.has_transactions, NULL,
         "like --transactional, with transactions in every run", 0, 0},
        {"objects", 0, FLAG_SWITCH, &flags.has_objects, NULL,
         "like --map, with calls on objects in place of other operations", 0, 0},
        {"instants", 0, FLAG_SWITCH, &flags.has_instants, NULL,
         "run consistent exports beside transactions, or as those of --backups", 0, 0},
        {"backups", 0, FLAG_SWITCH, &flags.has_backups, NULL, "run exports and imports in place of other operations", 0,
         0},
        {"watchers", 0, FLAG_SWITCH, &flags.has_watchers, NULL, "let clients watch keys in every run without objects",
         0, 0},
        {"late-reads", 0, FLAG_SWITCH, &flags.has_late_reads, NULL,
         "let hosts answer half of the reads late; adds the class disk", 0, 0},
        {"calls", 0, FLAG_SWITCH, &flags.has_calls, NULL,
         "like --decided, with locks, queues and other calls in every run", 0, 0},
        {"restores", 0, FLAG_SWITCH, &flags.has_restores, NULL, "add the class restore to the faults", 0, 0},
        {"roles", 0, FLAG_SWITCH, &flags.has_roles, NULL, "give clients limited roles and prefixes", 0, 0},
        {"repairs", 0, FLAG_SWITCH, &flags.has_repairs, NULL, "let hosts scrub and repair their fragments", 0, 0},
        {"disaster", 0, FLAG_SWITCH, &flags.has_disaster, NULL,
         "add a fault beyond the fault model, and an admin who follows status", 0, 0},
        {"tolerance", 0, FLAG_SWITCH, &flags.has_tolerance, NULL,
         "check the tolerance that status reports, with full hosts, rot and changes", 0, 0},
        {"machines", 0, FLAG_SWITCH, &flags.has_machines, NULL,
         "let machines and disks fail, and check the automatic rebuild and the tolerance", 0, 0},
        {"map", 0, FLAG_SWITCH, &flags.has_map, NULL,
         "let admins add and remove hosts and pools, and the hosts rebalance", 0, 0},
        {"hosts", 0, FLAG_COUNT, &flags.host_count, "N",
         "number of hosts; requires --code (default: as many as the code needs)", 1, SIM_HOST_MAX},
        {"shards", 0, FLAG_COUNT, &flags.shard_count, "N",
         "shards of the first pool; further pools have at most as many", 1, SHARD_COUNT_MAX - SIM_POOL_MAX},
        {"pools", 0, FLAG_COUNT, &flags.pool_count, "N", "number of pools in the cluster file", 1, SIM_POOL_MAX},
        {"delta", 0, FLAG_COUNT, &flags.delta, "N", "number of superseded values that a host keeps for each register",
         0, DELTA_MAX},
        {"clients", 0, FLAG_COUNT, &flags.client_count, "N", "number of clients", 1, SIM_CLIENT_MAX},
        {"reconfigurers", 0, FLAG_COUNT, &flags.reconfigurer_count, "N",
         "number of processes that change the configuration", 1, SIM_RECONFIGURER_MAX},
        {"depth", 0, FLAG_COUNT, &flags.depth, "N", "concurrent operations of each client", 1, SIM_DEPTH_MAX},
        {"keys", 0, FLAG_COUNT, &flags.key_count, "N", "registers", 1, SIM_KEY_MAX},
        {"value", 0, FLAG_BYTES, &flags.value_bytes, "SIZE", "maximum size of a value", 1, AREG_VALUE_BYTES_MAX},
        {"nemesis", 0, FLAG_TEXT, &flags.nemesis, "LIST", "comma-separated classes of faults, \"all\" or \"none\"", 0,
         0},
        {"history", 0, FLAG_TEXT, &flags.history, "FILE", "write the history to FILE, for areg-lab check", 0, 0},
        {"log", 0, FLAG_SWITCH, &flags.logs, NULL, "print every event", 0, 0},
        {"diff", 0, FLAG_TEXT, &flags.diff, "FILE", "show the first difference from FILE, an earlier output of --log",
         0, 0},
        {"seeds", 0, FLAG_COUNT, &flags.seed_count, "N", "run N seeds", 1, 0},
        {"run", 0, FLAG_DURATION, &flags.run_ns, "TIME", "run seeds for TIME", 1, 0},
        {"jobs", 0, FLAG_COUNT, &flags.jobs, "N", "number of parallel runs (default: one for each core)", 1,
         CAMPAIGN_JOBS_MAX},
        {"state", 0, FLAG_TEXT, &flags.state, "FILE", "continue with the seed stored in FILE, and update it", 0, 0},
        {"scenario", 0, FLAG_TEXT, &flags.scenario, "FILE", "run the scenario in FILE, message by message", 0, 0},
        {"plant", 0, FLAG_TEXT, &flags.plant, "NAME", "enable a planted bug", 0, 0},
        {"plants", 0, FLAG_SWITCH, &flags.lists_plants, NULL, "list the planted bugs and the seeds needed to find each",
         0, 0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, table, &exit_code))
        return exit_code;
    flags.common = call->flags;
    return settle_and_run(&flags);
}

const struct command command_sim = {
    .name = "sim",
    .summary = "simulate clusters under faults, reproducible from a seed",
    .synopsis = "sim [FLAG...]",
    .text = "Run the production code of hosts and clients with a virtual network, disks and clocks. The same seed\n"
            "and flags always give the same run. Settings that you omit are chosen from the seed.\n\n"
            "Runs one seed, or many with --seeds or --run. The exit code is 1 if an invariant was violated, an\n"
            "operation did not end, or the history is not linearizable.\n\n"
            "Classes of faults: delay loss dup reorder corrupt partition clog crash restart pause client clock disk\n"
            "full rot lost reconfig restore. The class reconfig changes the configuration during the run, and\n"
            "restore starts hosts from old copies of their disks.",
    .examples = "  areg-lab sim --seed 7 --ops 100000 --code rs:5,3 --nemesis all\n"
                "  areg-lab sim --seeds 1000\n"
                "  areg-lab sim --seed 7 --log > before; areg-lab sim --seed 7 --diff before\n"
                "  areg-lab sim --plants\n"
                "  areg-lab sim --scenario tests/sim/scenarios/S10-late-write-back.scenario\n",
    .run = run_sim,
};
