/* areg-lab bench: runs a load against a cluster, and reports throughput and latency. */
#include "client/cli/cluster_choice.h"
#include "core/cli/file.h"
#include "core/os/clock.h"
#include "core/text/units.h"
#include "lab/cluster/command_up.h"
#include "lab/cluster/local_cluster.h"
#include "lab/load/bench_report.h"
#include "lab/program.h"

#include <areg.h>

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

struct bench_flags {
    struct common_flags common;
    struct cluster_flags cluster;
    const char *dir;
    const char *mix;
    uint64_t key_count; /* 0: not given, like the next two */
    uint64_t log_count;
    uint64_t tag_count;
    uint64_t directory_count;
    const char *prefix;
    const char *value;
    const char *distribution; /* NULL: the default of the mix */
    uint64_t client_count;
    uint64_t reader_count;
    uint64_t writer_count;
    uint64_t depth;
    uint64_t hub_count;
    uint64_t rate_hz;
    bool is_closed;
    uint64_t duration_ns;
    uint64_t op_count_max;
    bool fills_not;
    const char *history;
    uint64_t first_client;
    const char *csv;
    const char *cache;
    uint64_t max_age_ns;
    uint64_t due_ns;
};

/* One year, so that adding a duration to a clock cannot overflow. */
static const uint64_t DURATION_NS_MAX = UINT64_C(365) * 86400 * 1000000000;

/* The workloads of YCSB, except the one with scans: registers have no order to scan in. And one of transactions. */
struct mix {
    const char *name;
    unsigned read_percent;
    bool is_updating;
    const char *distribution; /* unless --dist says otherwise */
    bool is_transacting;
};

static const struct mix mixes[] = {
    {"a", 50, false, "uniform", false}, {"b", 95, false, "uniform", false}, {"c", 100, false, "uniform", false},
    {"d", 95, false, "latest", false},  {"f", 50, true, "uniform", false},  {"w", 0, false, "uniform", false},
    {"t", 50, false, "uniform", true},
};

/* Find a mix by name. If there is none, prints an error and returns NULL. */
static const struct mix *find_mix(const char *name)
{
    for (unsigned i = 0; i < sizeof mixes / sizeof mixes[0]; i++)
        if (strcmp(mixes[i].name, name) == 0)
            return &mixes[i];
    program_fail_usage(
        "--mix must be a (half reads), b (95 %% reads), c (reads), d (95 %% reads, mostly of recent keys), "
        "f (half reads, half updates), t (transactions) or w (writes), not \"%s\"",
        name);
    return NULL;
}

/* "64KiB", or "4KiB..1MiB". */
static bool parse_value(const char *text, struct load_options *options)
{
    static const char dots[] = "..";
    const char *second = strstr(text, dots);
    char first[UNITS_TEXT_BYTES];
    const int first_bytes = second ? (int)(second - text) : (int)strlen(text);
    uint64_t min;
    uint64_t max;
    if (snprintf(first, sizeof first, "%.*s", first_bytes, text) >= (int)sizeof first ||
        units_parse_bytes(first, &min) != AREG_OK ||
        units_parse_bytes(second ? second + strlen(dots) : first, &max) != AREG_OK)
        return false;
    options->value_bytes_min = min;
    options->value_bytes_max = max;
    return max <= AREG_OBJECT_BYTES_MAX && min <= max && (min > 0 || max == 0);
}

/* ---------------------------------------------------------------- measuring */

/* The CPU time of this process and of the local hosts at one moment. */
struct cpu_reading {
    uint64_t client_ns;
    bool has_hosts;
    struct local_cluster cluster; /* at the time of the reading */
    uint64_t host_ns[HOST_COUNT_MAX];
};

static void read_cpu(const char *dir, struct cpu_reading *reading)
{
    *reading = (struct cpu_reading){.client_ns = clock_read_ns(CLOCK_PROCESS_CPUTIME_ID)};
    char why[LOCAL_WHY_BYTES];
    reading->has_hosts = dir && local_cluster_look(&reading->cluster, dir, why) == AREG_OK;
    for (unsigned i = 0; reading->has_hosts && i < reading->cluster.host_count; i++)
        reading->host_ns[i] = process_cpu_ns(reading->cluster.hosts[i].process);
}

/* The hosts' CPU time between two readings. For a restarted host, only the new process counts. */
static uint64_t hosts_cpu_between(const struct cpu_reading *before, const struct cpu_reading *after)
{
    uint64_t sum_ns = 0;
    for (unsigned i = 0; i < after->cluster.host_count; i++) {
        const struct process *earlier = &before->cluster.hosts[i].process;
        const struct process *later = &after->cluster.hosts[i].process;
        const bool is_same = earlier->pid == later->pid && earlier->started_ticks == later->started_ticks;
        const uint64_t before_ns = is_same ? before->host_ns[i] : 0;
        sum_ns += after->host_ns[i] > before_ns ? after->host_ns[i] - before_ns : 0;
    }
    return sum_ns;
}

/* The outputs that are written during the load. */
struct outputs {
    FILE *history; /* or NULL */
    FILE *csv;     /* or NULL */
    enum { LIVE_NOT, LIVE_LINES, LIVE_IN_PLACE } live;
};

/* Print one line each second. On a terminal, it overwrites the previous line. */
static void show_second(const struct outputs *outputs, const struct load_window *window, uint64_t second)
{
    enum { COLUMNS_DEFAULT = 80, COLUMNS_MAX = 500 };
    if (outputs->live == LIVE_NOT)
        return;
    unsigned room_columns = COLUMNS_MAX;
    if (outputs->live == LIVE_IN_PLACE) {
        struct winsize size;
        const bool has_size = ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1;
        room_columns = has_size ? size.ws_col - 1u : COLUMNS_DEFAULT - 1;
    }
    bench_progress_line(window, second, room_columns, stderr);
    fputs(outputs->live == LIVE_IN_PLACE ? "\033[K\r" : "\n", stderr);
}

/* Wait up to `wait_ms` for the end of the load's current stage. A signal stops the load and makes this return false;
 * operations in progress still finish, unless a second signal arrives. */
static bool await_stage(struct load *load, int signal_fd, uint32_t wait_ms, bool *is_over)
{
    struct pollfd fds[2] = {{.fd = load_fd(load), .events = POLLIN}, {.fd = signal_fd, .events = POLLIN}};
    poll(fds, 2, (int)wait_ms);
    *is_over = fds[0].revents != 0;
    if (!fds[1].revents)
        return true;
    load_stop(load);
    program_release_signals(signal_fd);
    return false;
}

/* Run the load to its end, collecting the results each second. */
static void measure(struct load *load, const struct outputs *outputs, int signal_fd, struct bench_result *result)
{
    enum { FLUSH_MS = 200, FLUSHES_PER_SECOND = 1000 / FLUSH_MS };
    const uint64_t begin_ns = clock_now_ns();
    uint64_t second = 0;
    bool is_over = false;
    load_begin(load);
    while (!is_over) {
        const uint64_t next_ns = begin_ns + (second + 1) * UINT64_C(1000000000);
        const uint64_t now_ns = clock_now_ns();
        const uint64_t left_ms = next_ns > now_ns ? (next_ns - now_ns) / 1000000 + 1 : 0;
        if (!await_stage(load, signal_fd, left_ms < FLUSH_MS ? (uint32_t)left_ms : FLUSH_MS, &is_over))
            signal_fd = -1;
        if (outputs->history)
            fflush(outputs->history);
        if (!is_over && clock_now_ns() < next_ns)
            continue;
        struct load_window window;
        load_take_window(load, &window);
        load_window_add(&result->total, &window);
        if (outputs->csv)
            bench_csv_second(result->options, &window, second, outputs->csv);
        if (!is_over)
            show_second(outputs, &window, second);
        second++;
    }
    result->seconds = (double)(clock_now_ns() - begin_ns) / 1e9;
    if (outputs->live == LIVE_IN_PLACE)
        fputs("\033[K", stderr);
}

/* ---------------------------------------------------------------- running */

static int run_load(const struct load_options *options, const struct bench_flags *bench, const struct outputs *outputs,
                    int signal_fd, struct bench_result *result)
{
    char why[LOAD_WHY_BYTES];
    struct load *load;
    enum areg_error error = load_create(&load, options, why);
    if (error)
        return program_fail(error, "%s", why);
    bool is_filled = false;
    bool goes_on = true;
    while (goes_on && !is_filled)
        goes_on = await_stage(load, signal_fd, 1000, &is_filled);
    if (!goes_on) {
        load_destroy(load);
        return program_fail(AREG_ECANCELED, "interrupted");
    }
    error = load_fill_outcome(load, why);
    if (error) {
        load_destroy(load);
        return program_fail(error, "%s", why);
    }
    struct cpu_reading *readings = calloc(2, sizeof *readings);
    if (!readings) {
        load_destroy(load);
        return program_fail(AREG_ENOMEM, "out of memory");
    }
    struct load_counters before;
    load_sum_counters(load, &before);
    read_cpu(bench->dir, &readings[0]);
    measure(load, outputs, signal_fd, result);
    read_cpu(bench->dir, &readings[1]);
    load_sum_effort(load, &result->effort);
    load_sum_counters(load, &result->counters);
    for (unsigned i = 0; i < AREG_COUNT_END; i++)
        result->counters.values[i] -= before.values[i];
    result->client_cpu_ns = readings[1].client_ns - readings[0].client_ns;
    result->has_hosts_cpu = readings[0].has_hosts && readings[1].has_hosts;
    if (result->has_hosts_cpu)
        result->hosts_cpu_ns = hosts_cpu_between(&readings[0], &readings[1]);
    free(readings);
    load_destroy(load);
    return EXIT_CODE_OK;
}

static FILE *open_output(const char *path, bool *has_failed)
{
    if (!path)
        return NULL;
    FILE *file = fopen(path, "we");
    if (!file) {
        program_fail(AREG_EIO, "%s: %s", path, strerror(errno));
        *has_failed = true;
    }
    return file;
}

static bool close_output(FILE *file, const char *path)
{
    if (!file || file_close(file))
        return true;
    program_fail(AREG_EIO, "cannot write all of %s", path);
    return false;
}

static int run_and_report(struct load_options *options, const struct bench_flags *bench, struct bench_result *result)
{
    bool has_failed = false;
    struct outputs outputs = {
        .history = open_output(bench->history, &has_failed),
        .csv = open_output(bench->csv, &has_failed),
        .live = bench->common.quiet     ? LIVE_NOT
                : isatty(STDERR_FILENO) ? LIVE_IN_PLACE
                : bench->common.verbose ? LIVE_LINES
                                        : LIVE_NOT,
    };
    options->history = outputs.history;
    if (outputs.csv)
        bench_csv_begin(outputs.csv);
    const int signal_fd = program_open_signals();
    int exit_code = EXIT_CODE_ERROR;
    if (!has_failed && signal_fd >= 0)
        exit_code = run_load(options, bench, &outputs, signal_fd, result);
    if (signal_fd >= 0)
        close(signal_fd);
    if (!exit_code && outputs.csv)
        bench_csv_total(result, outputs.csv);
    const bool has_history = close_output(outputs.history, bench->history);
    const bool has_csv = close_output(outputs.csv, bench->csv);
    if (!has_history || !has_csv)
        exit_code = EXIT_CODE_ERROR;
    if (exit_code)
        return exit_code;
    if (bench->common.json)
        bench_report_json(result, stdout);
    else
        bench_report_text(result, stdout);
    char why[BENCH_WHY_BYTES];
    if (!bench->common.quiet && bench_generator_limits(result, why))
        fprintf(stderr, "areg-lab: %s\n", why);
    uint64_t ok_count = 0;
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++)
        ok_count += bench_outcomes(&result->total.kinds[kind]).ok;
    return ok_count ? EXIT_CODE_OK : program_fail(AREG_EUNAVAIL, "no operation succeeded");
}

/* ---------------------------------------------------------------- the command */

/* Choose the cluster: from the flags, else AREG_SEEDS, else the local cluster. Prints an error if there is none. The
 * caller frees `*where`. Afterwards `bench->dir` names the local cluster whose CPU time is measured, if any: the one
 * under load, or the one given with --dir. */
static int find_cluster(struct bench_flags *bench, const struct cluster_choice *choice, char **where)
{
    char why[LOCAL_WHY_BYTES] = "";
    struct local_cluster cluster;
    const char *dir = program_lab_dir(bench->dir);
    const enum areg_error error = local_cluster_look(&cluster, dir, why);
    if (error && bench->dir)
        return program_fail(error, "%s", why);
    const char *remote = choice->is_from_flags || !bench->dir ? choice->where : NULL;
    char *local = error ? NULL : local_cluster_where(&cluster);
    if (local && (!remote || strcmp(remote, local) == 0))
        bench->dir = dir;
    *where = local;
    if (remote) {
        free(local);
        *where = strdup(remote);
    }
    if (*where)
        return EXIT_CODE_OK;
    return program_fail_usage("which cluster? Give --seeds, --config or --dir, or set AREG_SEEDS; %s", why);
}

static int settle_cache(const struct bench_flags *bench, struct load_options *options)
{
    uint64_t cache_bytes = 0;
    if (bench->cache && (units_parse_bytes(bench->cache, &cache_bytes) != AREG_OK || cache_bytes == 0))
        return program_fail_usage("--cache must be a size above 0, like 64MiB, not \"%s\"", bench->cache);
    options->cache_bytes = cache_bytes;
    if (bench->max_age_ns == 0)
        return EXIT_CODE_OK;
    options->sessions = LOAD_SESSIONS;
    options->max_age_ms = (uint32_t)(bench->max_age_ns / 1000000);
    if (!bench->cache)
        return program_fail_usage("--max-age needs a cache: add --cache 64MiB");
    if (bench->history)
        return program_fail_usage("sessions may read old values, so their history is not linearizable; "
                                  "leave out --max-age or --history");
    if (options->depth > 1 || options->is_updating || options->is_transacting)
        return program_fail_usage("sessions read and write one key at a time; with --max-age, use --depth 1 and "
                                  "the mix a, b, c, d or w");
    return EXIT_CODE_OK;
}

static int settle_logs(const struct bench_flags *bench, struct load_options *options)
{
    if (bench->log_count == 0)
        return bench->tag_count > 0 ? program_fail_usage("--tags needs --logs") : EXIT_CODE_OK;
    if (bench->key_count > 0)
        return program_fail_usage("give either --keys or --logs, not both");
    if (options->is_updating || options->is_transacting || bench->cache)
        return program_fail_usage("logs have no updates, transactions or cache: use the mix a, b, c, d or w, "
                                  "without --cache");
    options->tag_count = bench->tag_count > 0 ? bench->tag_count : 1;
    options->fills_first = !bench->fills_not; /* This also shows at once whether the pool can have logs. */
    return EXIT_CODE_OK;
}

/* Validate the flags and convert them to load options. Prints any error, and returns an exit code. */
static int settle(const struct bench_flags *bench, const struct mix *mix, const char *distribution,
                  struct load_options *options)
{
    *options = (struct load_options){
        .prefix = bench->prefix,
        .directory_count = bench->directory_count,
        .read_percent = mix->read_percent,
        .is_updating = mix->is_updating,
        .is_transacting = mix->is_transacting,
        .reader_count = (unsigned)bench->reader_count,
        .writer_count = (unsigned)bench->writer_count,
        .mixed_count = (unsigned)bench->client_count,
        .depth = (unsigned)bench->depth,
        .hub_count = (unsigned)bench->hub_count,
        .duration_ns = bench->duration_ns,
        .op_count_max = bench->op_count_max,
        .rate_hz = bench->rate_hz,
        .timeout_ms = (uint32_t)bench->common.timeout_ms,
        .first_client = bench->first_client,
        .due_ns = bench->due_ns,
    };
    const unsigned client_count = load_client_count(options);
    const uint64_t key_count = bench->log_count > 0 ? bench->log_count : bench->key_count > 0 ? bench->key_count : 1000;
    const bool reads = bench->reader_count > 0 || (bench->client_count > 0 && mix->read_percent > 0);
    options->fills_first = !bench->fills_not && (reads || mix->is_updating || mix->is_transacting);
    if (client_count < 1 || client_count > LOAD_CLIENT_COUNT_MAX)
        return program_fail_usage("--clients, --readers and --writers must add up to between 1 and %d",
                                  LOAD_CLIENT_COUNT_MAX);
    if (bench->is_closed && bench->rate_hz > 0)
        return program_fail_usage("give either --closed or --rate, not both");
    if (key_choice_parse(distribution, key_count, &options->keys) != AREG_OK)
        return program_fail_usage("--dist must be uniform, in-turn, latest or " KEY_ZIPF_FORM ", not \"%s\"",
                                  distribution);
    if (!parse_value(bench->value, options))
        return program_fail_usage(
            "--value must be a size up to 16MiB (objects: 5TiB), or a range like \"4KiB..1MiB\", not \"%s\"",
            bench->value);
    if (bench->duration_ns == UINT64_MAX && bench->op_count_max == UINT64_MAX)
        options->duration_ns = UINT64_C(10000000000);
    if (strlen(bench->prefix) > LOAD_PREFIX_BYTES_MAX)
        return program_fail_usage("--prefix may have up to %d bytes", LOAD_PREFIX_BYTES_MAX);
    if (settle_logs(bench, options) != EXIT_CODE_OK)
        return EXIT_CODE_USAGE;
    if (mix->is_transacting && (key_count < 2 || options->value_bytes_min < LOAD_ACCOUNT_BYTES))
        return program_fail_usage("a transfer needs at least 2 keys (--keys), and values of at least %d B (--value)",
                                  LOAD_ACCOUNT_BYTES);
    if (mix->is_transacting && options->value_bytes_max > AREG_TXN_BYTES_MAX / 4)
        return program_fail_usage("a transfer holds four values, so --value may be at most 1MiB");
    if (bench->history && options->value_bytes_min < LOAD_STAMP_BYTES)
        return program_fail_usage("a history needs values that differ: --value must be at least %d B",
                                  LOAD_STAMP_BYTES);
    return settle_cache(bench, options);
}

/* Object pools are reached only by name. If the cluster does not answer, a load of registers reports that itself. */
static int settle_objects(const struct bench_flags *bench, struct load_options *options)
{
    char why[LOAD_WHY_BYTES] = "choose an object pool with --pool";
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment
    const char *pool = options->pool ? options->pool : getenv("AREG_POOL");
    const enum areg_error error = pool && pool[0] ? load_probe_objects(options, why) : AREG_EINVAL;
    options->has_objects = error == AREG_OK;
    if (error && options->value_bytes_max > AREG_VALUE_BYTES_MAX)
        return program_fail(error, "--value must be a size up to 16MiB, except for objects; %s", why);
    if (options->has_objects && (options->is_updating || options->is_transacting))
        return program_fail_usage("an object pool has neither updates nor transactions: use the mix a, b, c, d or w");
    if (options->has_objects && options->tag_count > 0)
        return program_fail_usage("an object pool has no logs: choose a transactional pool with --pool");
    if (options->has_objects && bench->cache)
        return program_fail_usage("objects are not cached: leave out --cache and --max-age");
    return EXIT_CODE_OK;
}

static int settle_and_run(struct bench_flags *bench, const struct cluster_choice *choice)
{
    const struct mix *mix = find_mix(bench->mix);
    if (!mix)
        return EXIT_CODE_USAGE;
    const char *distribution = bench->distribution ? bench->distribution : mix->distribution;
    struct load_options options;
    int exit_code = settle(bench, mix, distribution, &options);
    if (exit_code)
        return exit_code;
    char *where;
    exit_code = find_cluster(bench, choice, &where);
    if (exit_code)
        return exit_code;
    options.where = where;
    options.key_files = choice->keys;
    options.pool = choice->pool;
    if (!bench->common.is_timeout_given && choice->timeout_ms > 0)
        options.timeout_ms = choice->timeout_ms;
    exit_code = settle_objects(bench, &options);
    struct bench_result *result = exit_code ? NULL : calloc(1, sizeof *result);
    if (!result) {
        free(where);
        return exit_code ? exit_code : program_fail(AREG_ENOMEM, "out of memory");
    }
    result->mix = mix->name;
    result->distribution = distribution;
    result->options = &options;
    exit_code = run_and_report(&options, bench, result);
    free(result);
    free(where);
    return exit_code;
}

static int choose_and_run(struct bench_flags *bench)
{
    struct cluster_choice choice;
    char why[WHERE_WHY_BYTES];
    const enum areg_error error = cluster_choice_init(&choice, bench->cluster, why);
    if (error)
        return program_fail(error, "%s", why);
    const int exit_code = settle_and_run(bench, &choice);
    cluster_choice_fini(&choice);
    return exit_code;
}

static enum exit_code run_bench(struct call *call)
{
    struct bench_flags bench = {
        .mix = "a",
        .prefix = "",
        .value = "4KiB",
        .client_count = 4,
        .depth = 1,
        .duration_ns = UINT64_MAX,
        .op_count_max = UINT64_MAX,
    };
    const struct flag flags[] = {
        {"seeds", 0, FLAG_TEXT, &bench.cluster.seeds, "LIST",
         "some hosts: tcp://h1:7600,tcp://h2:7600 (default: those of --config, else $AREG_SEEDS)", 0, 0},
        {"config", 'c', FLAG_TEXT, &bench.cluster.config, "FILE", "client settings: seeds, timeout, security", 0, 0},
        {"secret", 0, FLAG_TEXT, &bench.cluster.secret, "FILE",
         "the key file, if the seeds have keys: tcp://h1:7600/KEY", 0, 0},
        {"pool", 0, FLAG_TEXT, &bench.cluster.pool, "NAME", "use this pool (default: the setting, else $AREG_POOL)", 0,
         0},
        {"dir", 0, FLAG_TEXT, &bench.dir, "DIR",
         "a local cluster, whose CPU is measured, too (default: $AREG_LAB_DIR, else ./areg-cluster)", 0, 0},
        {"mix", 0, FLAG_TEXT, &bench.mix, "MIX",
         "a: 50 % reads, b: 95 %, c: 100 %, d: latest, f: updates, t: transactions, w: writes (default: a)", 0, 0},
        {"keys", 0, FLAG_COUNT, &bench.key_count, "N", "registers or objects (default: 1000)", 1, LOAD_KEY_COUNT_MAX},
        {"logs", 0, FLAG_COUNT, &bench.log_count, "N", "use N logs in place of registers", 1, LOAD_KEY_COUNT_MAX},
        {"tags", 0, FLAG_COUNT, &bench.tag_count, "N", "give each record one of N tags (default: 1)", 1,
         LOAD_TAG_COUNT_MAX},
        {"prefix", 0, FLAG_TEXT, &bench.prefix, "TEXT", "prefix of their keys (default: none)", 0, 0},
        {"dirs", 0, FLAG_COUNT, &bench.directory_count, "N", "put the keys under PREFIXd0/, PREFIXd1/, ... in turn", 1,
         LOAD_KEY_COUNT_MAX},
        {"value", 0, FLAG_TEXT, &bench.value, "SIZE", "size of a value, or a range: \"4KiB..1MiB\" (default: 4KiB)", 0,
         0},
        {"dist", 0, FLAG_TEXT, &bench.distribution, "DIST",
         "which keys: uniform, in-turn, latest, or zipf:THETA up to 10 (default: that of the mix)", 0, 0},
        {"clients", 0, FLAG_COUNT, &bench.client_count, "N", "threads, each with a handle (default: 4)", 0,
         LOAD_CLIENT_COUNT_MAX},
        {"readers", 0, FLAG_COUNT, &bench.reader_count, "N", "more threads, which only read (default: 0)", 0,
         LOAD_CLIENT_COUNT_MAX},
        {"writers", 0, FLAG_COUNT, &bench.writer_count, "N", "more threads, which only write (default: 0)", 0,
         LOAD_CLIENT_COUNT_MAX},
        {"depth", 0, FLAG_COUNT, &bench.depth, "N", "concurrent operations of each thread (default: 1)", 1,
         LOAD_DEPTH_MAX},
        {"hubs", 0, FLAG_COUNT, &bench.hub_count, "N", "spread the threads over N hubs, for N cores (default: 1)", 1,
         AREG_HUB_COUNT_MAX},
        {"rate", 0, FLAG_COUNT, &bench.rate_hz, "HZ", "open loop: start HZ operations a second", 1, 10000000},
        {"closed", 0, FLAG_SWITCH, &bench.is_closed, NULL, "closed loop (default, unless --rate is given)", 0, 0},
        {"run", 0, FLAG_DURATION, &bench.duration_ns, "TIME", "how long (default: 10s, or until --ops)", 1,
         DURATION_NS_MAX},
        {"ops", 0, FLAG_COUNT, &bench.op_count_max, "N", "end after N operations", 1, 0},
        {"no-fill", 0, FLAG_SWITCH, &bench.fills_not, NULL, "do not write every key first", 0, 0},
        {"cache", 0, FLAG_TEXT, &bench.cache, "SIZE", "give each thread a cache, and show the hits (default: none)", 0,
         0},
        {"max-age", 0, FLAG_DURATION, &bench.max_age_ns, "TIME", "use sessions, whose values may be up to TIME old",
         1000000, LOAD_MAX_AGE_NS_MAX},
        {"due", 0, FLAG_DURATION, &bench.due_ns, "TIME", "give operations this deadline, and show the share met",
         1000000, LOAD_DUE_NS_MAX},
        {"history", 0, FLAG_TEXT, &bench.history, "FILE", "record every operation, for areg-lab check", 0, 0},
        {"first-client", 0, FLAG_COUNT, &bench.first_client, "N",
         "number of the first client in the history (default: 0)", 0, 0},
        {"csv", 0, FLAG_TEXT, &bench.csv, "FILE", "write a row for each second, and one for the whole run", 0, 0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    bench.common = call->flags;
    return choose_and_run(&bench);
}

const struct command command_bench = {
    .name = "bench",
    .summary = "measure throughput and latency under a load",
    .synopsis = "bench [FLAG...]",
    .text =
        "Run a load against a cluster and report throughput and latency. The load uses only the keys\n"
        "PREFIXk0" LOAD_KEY_SUFFIX ", PREFIXk1" LOAD_KEY_SUFFIX " and so on, and leaves them in the cluster.\n\n"
        "Closed loop: a client starts an operation when an earlier one has ended. A cluster that stalls gets\n"
        "fewer operations, so a stall delays only as many as there are clients. Open loop (--rate): operations\n"
        "are due at fixed times, and their latency counts from then on, even if they start later; those that\n"
        "have not started by the end count as failed.\n\n"
        "Mix d is b on the latest keys. Mix f is half reads, half updates. Mix t is half transfers between\n"
        "two keys (txn), half reads of four keys (multi), and needs a transactional pool.\n\n"
        "In an object pool, reads and writes stream whole objects.\n\n"
        "With --logs, a write appends a record, and a read finds the newest record with a tag. The logs are\n"
        "PREFIXlog0" LOAD_KEY_SUFFIX " and so on, need a transactional pool, and first get one record for each tag.\n\n"
        "Mixes with reads write every key once before the measurement. A signal ends the load after the\n"
        "operations in progress, a second signal at once. On a terminal, progress is shown each second.",
    .examples = "  areg-lab bench --mix a --value 64KiB --clients 4 --depth 8 --run 10s\n"
                "  areg-lab bench --mix a --rate 500 --depth 64 --run 10s --csv load.csv\n"
                "  areg-lab bench --mix w --keys 100 --ops 1000 --history load.jsonl\n"
                "  areg-lab bench --mix a --logs 16 --tags 8 --value 1KiB\n"
                "  areg-lab bench --pool \"$AREG_OBJECT_POOL\" --mix w --value 1GiB --keys 1 --clients 1 --ops 1\n",
    .timeout_ms = 5000,
    .run = run_bench,
};
