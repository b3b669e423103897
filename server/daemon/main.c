/*
 * aregd: one host of a cluster. Reads flags and settings, starts the threads, and handles signals.
 */
#include "core/base/check.h"
#include "core/base/exit_code.h"
#include "core/cli/cluster_file.h"
#include "core/cli/command_line.h"
#include "core/cli/environment.h"
#include "core/cli/standard_fds.h"
#include "core/os/cgroup.h"
#include "core/os/clock.h"
#include "core/text/escape.h"
#include "core/text/units.h"
#include "net/crypto/cipher.h"
#include "net/daemon/notify.h"
#include "server/daemon/exporter.h"
#include "server/daemon/first_start.h"
#include "server/daemon/genesis.h"
#include "server/daemon/heap.h"
#include "server/daemon/listen.h"
#include "server/daemon/mount.h"
#include "server/daemon/readiness.h"
#include "server/daemon/relaunch.h"
#include "server/daemon/restore.h"
#include "server/daemon/series.h"
#include "server/daemon/service.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { NO_FD = UINT16_MAX };

/** The command line. */
struct options {
    bool wants_help;
    bool wants_version;
    bool wants_check;
    bool wants_description;
    bool is_quiet;
    bool is_verbose;
    uint64_t ready_fd;
    const char *accepted; /* a data directory */
    struct settings_sources sources;
};

static const char USAGE[] = "aregd: run one host of an areg cluster\n"
                            "\n"
                            "usage: aregd --genesis FILE --id ID --data DIR [flags]\n"
                            "       aregd --join SEEDS --id ID --data DIR --listen ADDRESS [flags]\n"
                            "       aregd -c FILE [flags]\n"
                            "       aregd --check -c FILE\n"
                            "       aregd --accept-data DIR\n"
                            "\n"
                            "flags:\n";

static const char EXAMPLES[] =
    "\n"
    "Flags override the environment (AREG_STORAGE_QUOTA for storage.quota), which overrides the settings file.\n"
    "--check shows the value of each setting, and where it comes from.\n"
    "\n"
    "signals: TERM and INT finish the accepted requests, then exit; HUP reloads the key file, the allow file,\n"
    "and the settings that --describe marks with \"reloads\"; USR1 writes the host's status to the log.\n"
    "\n"
    "exit codes: 0 ok, 1 error, 2 usage or settings.\n"
    "\n"
    "examples:\n"
    "  aregd --genesis /etc/areg/genesis.conf --id s1 --data /var/lib/areg/s1\n"
    "  aregd --join tcp://10.0.0.1:7601,tcp://10.0.0.2:7601 --id s6 --data /var/lib/areg/s6 --listen "
    "tcp://10.0.0.6:7601\n"
    "  aregd -c /etc/areg/aregd.conf --secret /etc/areg/s1.secret --allow /etc/areg/allow.conf\n"
    "  aregd -c /etc/areg/aregd.conf --log-format json\n"
    "  aregd --check -c /etc/areg/aregd.conf\n"
    "  AREG_STORAGE_QUOTA='200 GiB' aregd -c /etc/areg/aregd.conf\n";

/** A message from before the log has started. */
__attribute__((format(printf, 1, 2))) static void complain(const char *format, ...)
{
    char message[PATH_MAX + CONF_WHY_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    fputs("aregd: ", stderr);
    escape_print_message(stderr, message);
    fputc('\n', stderr);
}

static void complain_of_variables(void)
{
    char warning[WHY_TEXT_BYTES];
    for (size_t position = 0; environment_next_warning(&position, warning);)
        complain("warning: %s", warning);
}

/* ---------------------------------------------------------------- command line */

enum { OWN_FLAG_COUNT = 9, HELP_BYTES = 192 };

/** The flags of the program, then those of the settings, then a terminating entry. */
static void make_flags(struct options *options, struct flag flags[OWN_FLAG_COUNT + SETTING_COUNT + 1],
                       char helps[SETTING_COUNT][HELP_BYTES])
{
    const struct flag own[OWN_FLAG_COUNT] = {
        {.name = "config",
         .letter = 'c',
         .kind = FLAG_TEXT,
         .to = &options->sources.file,
         .value_name = "FILE",
         .help = "read settings from FILE"},
        {.name = "check",
         .to = &options->wants_check,
         .help = "check and show the settings and the files that they name, then exit"},
        {.name = "describe",
         .to = &options->wants_description,
         .help = "list all settings and metrics, with tabs between the columns, and exit"},
        {.name = "accept-data",
         .kind = FLAG_TEXT,
         .to = &options->accepted,
         .value_name = "DIR",
         .help = "accept a stopped host's restored directory, or mend its corrupt records, then exit"},
        {.name = "ready-fd",
         .kind = FLAG_COUNT,
         .to = &options->ready_fd,
         .value_name = "N",
         .max = NO_FD - 1,
         .help = "write \"ready\" to file descriptor N once the host serves, is fenced, or lacks a quorum"},
        {.name = "quiet", .letter = 'q', .to = &options->is_quiet, .help = "log warnings and errors only"},
        {.name = "verbose", .letter = 'v', .to = &options->is_verbose, .help = "log everything"},
        {.name = "version", .to = &options->wants_version, .help = "show the version and exit"},
        {.name = "help", .letter = 'h', .to = &options->wants_help, .help = "show this help and exit"},
    };
    unsigned count = 0;
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        const struct setting *row = &SETTINGS[i];
        if (row->fallback)
            snprintf(helps[i], HELP_BYTES, "%s (default: %s)", row->help, row->fallback);
        if (row->flag)
            flags[count++] = (struct flag){.name = row->flag,
                                           .kind = FLAG_TEXT,
                                           .to = &options->sources.flags[i],
                                           .value_name = row->value_name,
                                           .help = row->fallback ? helps[i] : row->help};
    }
    for (unsigned i = 0; i < OWN_FLAG_COUNT; i++)
        flags[count++] = own[i];
    flags[count] = (struct flag){0};
}

static bool parse(struct options *options, int argc, char **argv)
{
    struct flag flags[OWN_FLAG_COUNT + SETTING_COUNT + 1];
    char helps[SETTING_COUNT][HELP_BYTES];
    struct command_line line;
    char why[COMMAND_LINE_WHY_BYTES];
    options->ready_fd = NO_FD;
    make_flags(options, flags, helps);
    if (command_line_parse(flags, argc - 1, argv + 1, &line, why) != AREG_OK) {
        complain("%s; see aregd --help", why);
        return false;
    }
    if (line.word_count > 0 || line.rest) {
        complain("only flags are allowed, not \"%s\"; see aregd --help", line.word_count ? line.words[0] : "--");
        return false;
    }
    if (options->wants_help) {
        fputs(USAGE, stdout);
        command_line_print_flags(flags, stdout);
        fputs(EXAMPLES, stdout);
    }
    const char **level = &options->sources.flags[SETTING_LOG_LEVEL];
    if (!*level && (options->is_quiet || options->is_verbose))
        *level = log_level_name(options->is_verbose ? LOG_DEBUG : LOG_WARN);
    return true;
}

static void advise_shards(const struct cluster *cluster, const struct pool *pool)
{
    const unsigned advised = cluster_advised_shard_count(cluster->host_count, pool->code);
    if (2 * pool->shard_count <= advised && cluster->shard_count - pool->shard_count + advised <= SHARD_COUNT_MAX)
        printf("    advice: with so few shards, the pool cannot spread evenly over added hosts. Before the cluster's "
               "first start, write: shards = %u;\n    After that start this file must not change; \"areg-reconfig pool "
               "create\" then makes pools with more shards.\n",
               advised);
}

static void print_cluster(const struct cluster *cluster, const char *path)
{
    printf("\n%s: cluster \"%s\", %u hosts, %u shards\n", path, cluster->name, cluster->host_count,
           cluster->shard_count);
    for (unsigned i = 0; i < cluster->pool_count; i++) {
        const struct pool *pool = &cluster->pools[i];
        char code[CODE_TEXT_BYTES];
        printf("  pool \"%s\": keys that begin with \"%s\", %s%s, delta %u, shards %u, tolerates the loss of %u\n",
               pool->name, pool->prefix, code_print(pool->code, code),
               pool->kind >= POOL_TRANSACTIONAL ? ", transactional"
               : pool->kind >= POOL_DECIDED     ? ", decided"
                                                : "",
               pool->delta, pool->shard_count, code_tolerance(pool->code));
        if (!pool->prefix[0]) /* A pool for a prefix is usually small. */
            advise_shards(cluster, pool);
    }
}

/** For --check: read the key file and the allow file, and show what they hold. */
static enum exit_code check_credentials(const struct settings *settings)
{
    struct credentials credentials;
    char why[CONF_WHY_BYTES];
    char key[PUBLIC_KEY_TEXT_BYTES];
    if (!settings->secret) {
        printf("\nThe host has no key: it is open to everybody.\n");
        return EXIT_CODE_OK;
    }
    const enum areg_error error = credentials_load(&credentials, settings, why);
    if (error != AREG_OK) {
        complain("%s", why);
        return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
    }
    printf("\n%s: public key %s, cipher library %s\n", settings->secret, public_key_print(&credentials.own.public, key),
           cipher_library());
    if (settings->allow)
        printf("%s: %u key%s, %s that of this host%s\n", settings->allow, credentials.file->record_count,
               credentials.file->record_count == 1 ? "" : "s",
               allow_find(credentials.file, &credentials.own.public) ? "with" : "without",
               credentials.file->closing.is_closed ? "; closed" : "");
    credentials_fini(&credentials);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- running */

/** The state of the process. */
struct host_program {
    struct options options;
    struct settings settings;
    struct cluster *cluster;
    struct log log;
    struct host host;
    struct service *service;
    struct exporter *exporter; /* NULL without metrics.listen */
    struct notifier notifier;
    struct heap heap;
    struct first_start *first_start; /* NULL: there is none to wait for */
};

/* Descriptors that a host needs before any client connects. With fewer, ZeroMQ aborts the process. */
enum { DESCRIPTORS_MIN = 32, EXPORTER_DESCRIPTORS_MIN = 16 };

/** Every connection needs a descriptor: raise the limit to its maximum. False: it is still too low to start. */
static bool raise_descriptor_limit(const struct log *log, unsigned needed_count)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return true;
    if (limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
    if (limit.rlim_max >= needed_count)
        return true;
    log_write(log, LOG_ERROR,
              "the limit on open files is %u, but a host needs %u and one for each connection: raise it "
              "(ulimit -n, or LimitNOFILE= in systemd)",
              (unsigned)limit.rlim_max, needed_count);
    return false;
}

/** Block the signals in every thread; the main thread waits for them. */
static void block_signals(sigset_t *awaited)
{
    sigemptyset(awaited);
    sigaddset(awaited, SIGTERM);
    sigaddset(awaited, SIGINT);
    sigaddset(awaited, SIGHUP);
    sigaddset(awaited, SIGUSR1);
    CHECK(pthread_sigmask(SIG_SETMASK, awaited, NULL) == 0); /* a relaunch inherits the mask of a signal handler */
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a write past the file size limit then fails, and counts as a full disk */
}

/* A large store opens for longer than systemd waits by default. */
#define START_STEP_US_MAX "3600000000"

/** `phase` is a static line. */
static void say_starting(struct host_program *program, const char *phase)
{
    exporter_detach(program->exporter, phase);
    notify_send(&program->notifier, "STATUS=%s\nEXTEND_TIMEOUT_USEC=" START_STEP_US_MAX, phase);
}

static void say_stopping(struct host_program *program)
{
    static const char PHASE[] = "stopping: finishing the accepted requests";
    exporter_detach(program->exporter, PHASE);
    notify_send(&program->notifier, "STOPPING=1\nSTATUS=%s", PHASE);
}

/** Tell systemd if the readiness is no longer the static line `said`. Returns the present one. */
static const char *say_readiness(struct host_program *program, const char *said)
{
    static const char SERVING[] = "serving";
    const char *problem = readiness_problem(&program->host);
    const char *line = problem ? problem : SERVING;
    if (line != said)
        notify_send(&program->notifier, "STATUS=%s", line);
    return line;
}

static void say_ready(struct host_program *program)
{
    static const char READY[] = "ready\n";
    const bool serves = host_may_serve(&program->host) &&
                        (!readiness_is_unregistered(&program->host) || readiness_has_lost_data(&program->host));
    log_write(&program->log, LOG_INFO, "ready on %s%s", service_address(program->service),
              serves                           ? ""
              : host_is_fenced(&program->host) ? " (fenced)"
                                               : " (waiting for other members)");
    if (program->options.ready_fd == NO_FD)
        return;
    const int fd = (int)program->options.ready_fd;
    struct pollfd ready_poll = {.fd = fd, .events = POLLOUT};
    if (poll(&ready_poll, 1, 0) == 0) /* a write would block, and delay signals */
        log_write(&program->log, LOG_WARN, "cannot write to descriptor %d: nobody reads it", fd);
    else if (write(fd, READY, strlen(READY)) < 0)
        log_write(&program->log, LOG_WARN, "cannot write to descriptor %d: %s", fd, strerror(errno));
    if (fd <= STDERR_FILENO)
        return;
    /* Keep the number taken, because the host writes to it again after a relaunch. */
    const int nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (nothing < 0 || dup2(nothing, fd) < 0)
        close(fd);
    if (nothing >= 0 && nothing != fd)
        close(nothing);
}

/** On an error nothing changes. */
static void reload(struct host_program *program)
{
    struct settings after;
    struct credentials credentials = {0};
    char text[CONF_WHY_BYTES];
    enum areg_error error = settings_load(&after, &program->options.sources, text);
    const bool has_key = program->settings.secret && after.secret;
    if (error == AREG_OK && has_key)
        error = credentials_load(&credentials, &after, text);
    if (error != AREG_OK) {
        log_write(&program->log, LOG_ERROR, "settings are unchanged: %s", text);
        settings_fini(&after);
        return;
    }
    const enum setting_id changed = settings_changed(&program->settings, &after);
    if (changed != SETTING_COUNT)
        log_write(&program->log, LOG_WARN, "%s has changed: this takes effect at the next start",
                  SETTINGS[changed].name);
    host_reload(&program->host, &after);
    service_reload(program->service, has_key ? &credentials : NULL);
    size_t used = 0;
    for (unsigned i = 0; i < SETTING_COUNT && used < sizeof text; i++)
        if (SETTINGS[i].reloads && after.texts[i].text)
            used += (size_t)snprintf(text + used, sizeof text - used, "%s%s %s", used ? ", " : "", SETTINGS[i].name,
                                     after.texts[i].text);
    log_write(&program->log, LOG_INFO, "settings reloaded: %s", text);
    credentials_fini(&credentials);
    settings_fini(&after);
}

/* How long a starting host gives a quorum to answer, before it takes them for down. */
#define QUORUM_NS UINT64_C(200000000)

/** A host without a quorum is as ready as it can be: the others may be started only after it. */
static bool is_ready(struct host_program *program, uint64_t listening_ns)
{
    if (host_fence_state(&program->host) == FENCE_WAITING)
        return clock_now_ns() >= listening_ns + QUORUM_NS && service_lacks_quorum(program->service);
    return !program->first_start || host_is_fenced(&program->host) || first_start_is_over(program->first_start);
}

static void end_first_start(struct host_program *program)
{
    first_start_destroy(program->first_start);
    program->first_start = NULL;
}

static bool keeps_data(struct host *host)
{
    struct config_snapshot *configs = host_is_fenced(host) ? NULL : host_configs(host);
    bool has_data = false;
    for (unsigned i = 0; configs && i < configs->joined_count; i++)
        has_data |= configs->joined[i].next != LINK_FINALIZED || configs->joined[i].awaits_release;
    config_snapshot_unref(configs);
    return has_data;
}

/*
 * A host that writes stops at the first error of a pulled disk. One that is removed or fenced writes nothing, and would
 * never start on the new disk.
 */
static bool has_lost_disk(struct host_program *program)
{
    if (!program->settings.mount || keeps_data(&program->host) || !mount_lacks_data(program->settings.data))
        return false;
    log_write(&program->log, LOG_ERROR,
              "%s is gone, and this host serves no data, so it exits. Start it when a disk is mounted on %s",
              program->settings.data, program->settings.mount);
    return true;
}

static uint64_t put_bytes_of(const struct host_program *program)
{
    struct replica_counters counters = {0};
    if (program->host.replica)
        replica_counters(program->host.replica, &counters);
    return counters.put_bytes;
}

/** Say when the host is ready, and handle signals until one stops it. */
static enum exit_code await_signals(struct host_program *program, const sigset_t *awaited)
{
    const struct timespec poll_time = {.tv_nsec = 2000000};
    const uint64_t listening_ns = clock_now_ns();
    const struct timespec watch_time = {.tv_sec = 1};
    const char *readiness = NULL;
    bool has_said = false;
    for (;;) {
        const bool must_say = !has_said && is_ready(program, listening_ns);
        readiness = say_readiness(program, readiness);
        if (must_say) {
            say_ready(program);
            notify_send(&program->notifier, "READY=1");
            has_said = true;
            end_first_start(program);
        }
        heap_tend(&program->heap, put_bytes_of(program));
        const int number = sigtimedwait(awaited, NULL, has_said ? &watch_time : &poll_time);
        if (number < 0 && has_said && has_lost_disk(program))
            return EXIT_CODE_ERROR;
        if (number < 0)
            continue;
        if (number == SIGHUP) {
            if (has_said)
                notify_send(&program->notifier, "RELOADING=1\nMONOTONIC_USEC=%" PRIu64, clock_now_ns() / 1000);
            reload(program);
            if (has_said)
                notify_send(&program->notifier, "READY=1");
        } else if (number == SIGUSR1) {
            service_dump(program->service);
        } else {
            log_write(&program->log, LOG_INFO, "%s: finishing the accepted requests",
                      number == SIGTERM ? "terminated" : "interrupted");
            return EXIT_CODE_OK;
        }
    }
}

/** With a key, the heartbeat logs whether the cluster is open. */
static void say_key(const struct host_program *program)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    if (program->host.keyring)
        log_write(&program->log, LOG_INFO, "public key %s, cipher library %s",
                  public_key_print(&program->host.first_key, key), cipher_library());
    else
        log_write(&program->log, LOG_INFO,
                  "this host is open to everybody: without security.secret, connections are neither encrypted nor "
                  "authenticated");
}

static void say_resources(const struct host_program *program)
{
    const struct setting_text *memory = &program->settings.texts[SETTING_LIMITS_MEMORY];
    const uint64_t cgroup_bytes = cgroup_memory_bytes();
    const unsigned core_count = cgroup_core_count();
    char text[UNITS_TEXT_BYTES];
    log_write(&program->log, LOG_INFO, "%u core%s, limits.memory %s (%s)", core_count, core_count == 1 ? "" : "s",
              memory->text, memory->origin);
    if (program->settings.memory_bytes > cgroup_bytes / 4 * 3)
        log_write(&program->log, LOG_WARN,
                  "the cgroup allows only %s of memory, so the kernel may kill this host under load. Give the cgroup "
                  "twice limits.memory",
                  units_print_bytes(cgroup_bytes, text));
}

/** Open the data directory, and serve until a signal stops the host. */
static enum exit_code serve_until_told(struct host_program *program, const sigset_t *awaited)
{
    char why[HOST_WHY_BYTES];
    say_starting(program, program->settings.join ? "starting: opening the data directory, or waiting for a seed"
                                                 : "starting: opening the data directory");
    enum areg_error error = host_open(&program->host, &program->settings, program->cluster, &program->log, why);
    if (error != AREG_OK) {
        log_write(&program->log, LOG_ERROR, "%s", why);
        return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
    }
    log_write(&program->log, LOG_INFO, "areg %d.%d.%d, cluster \"%s\", data %s, incarnation %016" PRIx64,
              AREG_VERSION_MAJOR, AREG_VERSION_MINOR, AREG_VERSION_PATCH, program->cluster->name,
              program->settings.data, program->host.incarnation);
    if (program->settings.sync == STORAGE_SYNC_NONE)
        log_write(&program->log, LOG_WARN,
                  "sync = none: a power failure may lose acknowledged writes, or damage the index so that this host "
                  "must be rebuilt; use it only for experiments");
    say_key(program);
    say_resources(program);
    program->host.metrics_address = exporter_address(program->exporter);
    say_starting(program, "starting: binding the host's address, or waiting for its name to resolve");
    program->first_start = first_start_create(&program->host);
    error = listen_and_serve(&program->service, &program->host, why);
    if (error != AREG_OK)
        end_first_start(program);
    if (error == AREG_ECANCELED) {
        host_close(&program->host);
        log_write(&program->log, LOG_INFO, "stopped");
        return EXIT_CODE_OK;
    }
    if (error != AREG_OK) {
        log_write(&program->log, LOG_ERROR, "%s", why);
        host_close(&program->host);
        return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
    }
    struct health_monitor *monitor = NULL;
    if (health_monitor_start(&monitor, &program->host, service_address(program->service)) != AREG_OK)
        log_write(
            &program->log, LOG_ERROR,
            "this host cannot judge the cluster, for its metrics and for automatic rebuilds: out of memory, threads "
            "or descriptors. Raise these limits, and restart the host");
    exporter_attach(program->exporter, &program->host, program->service, monitor);
    const enum exit_code code = await_signals(program, awaited);
    end_first_start(program);
    relaunch_forbid();
    say_stopping(program);
    health_monitor_stop(monitor);
    service_stop(program->service);
    host_close(&program->host);
    log_write(&program->log, LOG_INFO, "stopped");
    return code;
}

static enum exit_code open_exporter(struct host_program *program)
{
    char address[ADDRESS_BYTES_MAX + 1];
    char why[NET_WHY_BYTES];
    CHECK(!settings_http_address(program->settings.metrics, address));
    const enum areg_error error = exporter_open(&program->exporter, address, why);
    if (error != AREG_OK) {
        log_write(&program->log, LOG_ERROR, "cannot serve metrics (%s): %s%s",
                  program->settings.texts[SETTING_METRICS_LISTEN].origin, why,
                  error == AREG_EBUSY ? ". This host may be running already; if not, choose another port" : "");
        return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
    }
    log_write(&program->log, LOG_INFO, "metrics on http://%s/metrics", exporter_address(program->exporter));
    char bound[ADDRESS_BYTES_MAX + 1];
    snprintf(bound, sizeof bound, "tcp://%s", exporter_address(program->exporter));
    if (listener_is_hidden(address, bound, why))
        log_write(
            &program->log, LOG_WARN,
            "%s, so other machines cannot read the metrics. Correct that entry, or give metrics.listen an IP address",
            why);
    return EXIT_CODE_OK;
}

static enum exit_code serve(struct host_program *program)
{
    sigset_t awaited;
    block_signals(&awaited); /* before there is any other thread */
    heap_tune(&program->heap, program->settings.memory_bytes);
    if (!raise_descriptor_limit(&program->log,
                                DESCRIPTORS_MIN + (program->settings.metrics ? EXPORTER_DESCRIPTORS_MIN : 0)))
        return EXIT_CODE_ERROR;
    if (log_start(&program->log) != AREG_OK) {
        log_write(&program->log, LOG_ERROR, "cannot start the thread that writes the log: out of memory or threads");
        return EXIT_CODE_ERROR;
    }
    char warning[WHY_TEXT_BYTES];
    for (size_t position = 0; environment_next_warning(&position, warning);)
        log_write(&program->log, LOG_WARN, "%s", warning);
    notify_open(&program->notifier, &program->log);
    enum exit_code code = program->settings.metrics ? open_exporter(program) : EXIT_CODE_OK;
    if (code == EXIT_CODE_OK)
        code = serve_until_told(program, &awaited);
    exporter_close(program->exporter);
    notify_close(&program->notifier);
    log_stop(&program->log);
    return code;
}

static void stop_accepting(const char *why)
{
    static const char END[] = ". Nothing was accepted: a damaged directory must be rebuilt from the other hosts\n";
    (void)!write(STDERR_FILENO, why, strlen(why));
    (void)!write(STDERR_FILENO, END, strlen(END));
    _exit(EXIT_CODE_ERROR);
}

static enum exit_code accept_data(const char *path)
{
    char why[HOST_WHY_BYTES];
    store_on_damage(stop_accepting);
    const enum areg_error error = restore_accept(path, stdout, why);
    if (error != AREG_OK) {
        complain("%s", why);
        return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
    }
    return EXIT_CODE_OK;
}

/** Run the host; the settings are loaded. */
static enum exit_code run(struct host_program *program)
{
    char why[CONF_WHY_BYTES];
    const struct settings *settings = &program->settings;
    enum areg_error error = AREG_OK;
    if (settings->genesis)
        error = genesis_load(settings->genesis, program->cluster, why);
    if (error == AREG_OK && settings->mount)
        error = mount_check(settings->mount, settings->data, why);
    if (program->options.wants_check)
        settings_print(settings, stdout);
    if (error != AREG_OK) {
        complain("%s", why);
        return error == AREG_EINVAL ? EXIT_CODE_USAGE : EXIT_CODE_ERROR;
    }
    program->log = (struct log){.level = settings->log_level, .format = settings->log_format, .host = settings->id};
    if (!program->options.wants_check)
        return serve(program);
    const enum exit_code code = check_credentials(settings);
    if (code != EXIT_CODE_OK)
        return code;
    if (!settings->genesis) {
        printf("\nThe host gets the description of the cluster from %s.\n", settings->join);
        return EXIT_CODE_OK;
    }
    print_cluster(program->cluster, settings->genesis);
    if (genesis_validate_addresses(settings->genesis, program->cluster, why) != AREG_OK)
        complain("%s; new hosts refuse this file, hosts that already have data accept it", why);
    else if (why[0])
        complain("%s", why);
    struct host_id id;
    CHECK(host_id_parse(settings->id, &id));
    if (cluster_host_index(program->cluster, &id) >= 0)
        return EXIT_CODE_OK;
    complain("%s: there is no host \"%s\" in it", settings->genesis, settings->id);
    return EXIT_CODE_USAGE;
}

static enum exit_code run_command_line(int argc, char **argv)
{
    struct host_program program = {0};
    char why[CONF_WHY_BYTES];
    if (!parse(&program.options, argc, argv))
        return EXIT_CODE_USAGE;
    if (program.options.wants_version)
        printf("aregd %d.%d.%d\n", AREG_VERSION_MAJOR, AREG_VERSION_MINOR, AREG_VERSION_PATCH);
    if (program.options.wants_description) {
        settings_describe(stdout);
        series_describe(stdout);
    }
    if (program.options.wants_version || program.options.wants_help || program.options.wants_description)
        return EXIT_CODE_OK;
    if (program.options.accepted && argc > 3) {
        complain("--accept-data goes with no other flag; see aregd --help");
        return EXIT_CODE_USAGE;
    }
    if (program.options.accepted) {
        complain_of_variables();
        return accept_data(program.options.accepted);
    }
    relaunch_prepare(argv, program.options.ready_fd == NO_FD ? -1 : (int)program.options.ready_fd);
    store_on_damage(relaunch_damaged);
    const bool is_loaded = settings_load(&program.settings, &program.options.sources, why) == AREG_OK;
    if (!is_loaded || program.options.wants_check)
        complain_of_variables();
    if (!is_loaded) {
        complain("%s", why);
        return EXIT_CODE_USAGE;
    }
    program.cluster = calloc(1, sizeof *program.cluster);
    const enum exit_code code = program.cluster ? run(&program) : EXIT_CODE_ERROR;
    free(program.cluster);
    settings_fini(&program.settings);
    return code;
}

int main(int argc, char **argv)
{
    standard_fds_reserve(); /* or log lines would be written into a data file that got their number */
    return standard_fds_finish("aregd", run_command_line(argc, argv));
}
