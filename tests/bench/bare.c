/*
 * areg-bare: what the same messages and the same stores cost without areg.
 *
 * n host processes and some clients on loopback move what areg's put and get of rs:n,k move, by the same libraries in
 * the same way, and do nothing else: no protocol, no coding, no checksums, no msgpack. The ratio of areg's CPU time per
 * operation to this one's says what areg itself costs, on any machine, however noisy.
 */
#include "core/check.h"
#include "core/cli/command_line.h"
#include "tests/bench/bare_client.h"
#include "tests/bench/bare_host.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { WARM_UP_NS = 200000000 };

struct options {
    uint64_t host_count;
    uint64_t fragment_count;
    uint64_t process_count;
    uint64_t thread_count;
    uint64_t depth;
    uint64_t key_count;
    uint64_t value_bytes;
    uint64_t run_ns;
    const char *directory;
    const char *operation;
    const char *sync;
    const char *store;
    const char *batch;
    const char *ports;
    const char *via;
    struct bulk bulk;
    bool json;
    bool help;
};

struct host_process {
    pid_t pid;
    char directory[4096];
    char address[HOST_ADDRESS_BYTES_MAX];
};

struct cluster {
    unsigned host_count;
    int life_fd; /* the hosts live as long as this is open */
    struct host_process hosts[BARE_HOST_COUNT_MAX];
};

/* ---------------------------------------------------------------- hosts */

/* The address on loopback with the port that stands at `index` in "7001,7002"; false if there is none. */
static bool print_address(const char *ports, unsigned index, char address[HOST_ADDRESS_BYTES_MAX])
{
    for (; ports && index > 0; index--)
        ports = strchr(ports, ',') ? strchr(ports, ',') + 1 : NULL;
    const unsigned long port = ports ? strtoul(ports, NULL, 10) : 0;
    snprintf(address, HOST_ADDRESS_BYTES_MAX, "tcp://127.0.0.1:%lu", port);
    return port > 0 && port <= UINT16_MAX;
}

static void start_host(struct cluster *cluster, const struct options *options, unsigned index, const int life[2])
{
    struct host_process *host = &cluster->hosts[index];
    const bool is_stored = strcmp(options->store, "lmdb") == 0;
    snprintf(host->directory, sizeof host->directory, "%s/host%u", options->directory, index + 1);
    if (is_stored && mkdir(host->directory, 0700) != 0 && errno != EEXIST) {
        fprintf(stderr, "areg-bare: %s: %s\n", host->directory, strerror(errno));
        exit(1);
    }
    int address[2];
    CHECK(pipe(address) == 0);
    host->pid = fork();
    CHECK(host->pid >= 0);
    if (host->pid == 0) {
        close(life[1]);
        char listen[HOST_ADDRESS_BYTES_MAX];
        const bool has_port = print_address(options->ports, index, listen);
        const struct bare_host_options host_options = {
            .listen = has_port ? listen : "tcp://127.0.0.1:*",
            .directory = is_stored ? host->directory : NULL,
            .sync = strcmp(options->sync, "batch") == 0,
            .batch = strcmp(options->batch, "on") == 0,
            .sends_fragments = index < options->fragment_count,
            .fragment_bytes = (options->value_bytes + options->fragment_count - 1) / options->fragment_count,
            .key_count = (uint32_t)options->key_count,
        };
        bare_host_run(&host_options, address[1], life[0]);
        exit(0);
    }
    close(address[1]);
    CHECK(read(address[0], host->address, sizeof host->address) == sizeof host->address);
    close(address[0]);
    if (options->via)
        CHECK(print_address(options->via, index, host->address));
}

static void start_hosts(struct cluster *cluster, const struct options *options)
{
    int life[2];
    CHECK(pipe(life) == 0);
    cluster->life_fd = life[1];
    cluster->host_count = (unsigned)options->host_count;
    for (unsigned i = 0; i < cluster->host_count; i++)
        start_host(cluster, options, i, life);
    close(life[0]);
}

static void end_hosts(struct cluster *cluster)
{
    close(cluster->life_fd);
    for (unsigned i = 0; i < cluster->host_count; i++) {
        int status;
        CHECK(waitpid(cluster->hosts[i].pid, &status, 0) == cluster->hosts[i].pid);
        CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 0);
        rmdir(cluster->hosts[i].directory);
    }
}

/* ---------------------------------------------------------------- clients */

struct clients {
    const struct options *options;
    const struct cluster *cluster;
    enum record_kind kind;
    void *context; /* of the process */
};

static struct bare_client *create_client(const struct clients *clients, uint32_t number)
{
    const struct options *options = clients->options;
    const bool is_bulk = options->bulk.put_count > 0 && number == 0;
    const struct bare_client_options client_options = {
        .context = clients->context,
        .number = number,
        .host_count = (unsigned)options->host_count,
        .fragment_count = (unsigned)options->fragment_count,
        .depth = (unsigned)(is_bulk ? options->bulk.put_count : options->depth),
        .first_key = is_bulk ? (unsigned)options->key_count : 0,
        .key_count = (unsigned)(is_bulk ? options->bulk.put_count : options->key_count),
        .value_bytes = is_bulk ? options->bulk.value_bytes : options->value_bytes,
        .batch = strcmp(options->batch, "on") == 0,
    };
    char *addresses[BARE_HOST_COUNT_MAX];
    for (unsigned i = 0; i < clients->cluster->host_count; i++)
        addresses[i] = (char *)(uintptr_t)clients->cluster->hosts[i].address;
    return bare_client_create(&client_options, addresses);
}

static void run_thread(struct crowd_member *member, void *arg)
{
    const struct clients *clients = arg;
    const struct bulk *bulk = &clients->options->bulk;
    struct bare_client *client = create_client(clients, member->index);
    if (bulk->put_count > 0 && member->index == 0) {
        const _Atomic uint64_t never_ns = UINT64_MAX;
        crowd_begin(member);
        bare_client_run(client, RECORD_PUT, bulk->put_count, &never_ns, &member->latencies);
        crowd_stop(member);
    } else {
        const _Atomic uint64_t warm_ns = crowd_now_ns() + WARM_UP_NS;
        bare_client_run(client, clients->kind, UINT64_MAX, &warm_ns, NULL);
        bare_client_run(client, clients->kind, UINT64_MAX, crowd_begin(member), &member->latencies);
    }
    crowd_end(member);
    bare_client_destroy(client);
}

static void run_process(struct crowd *crowd, unsigned process_index, void *arg)
{
    struct clients clients = *(const struct clients *)arg;
    clients.context = zmq_ctx_new();
    CHECK(clients.context);
    crowd_run_threads(crowd, process_index, run_thread, &clients);
    zmq_ctx_term(clients.context);
}

static void print_json(const struct options *options, const char *name, const struct crowd *crowd)
{
    printf("{\"v\":1,\"program\":\"areg-bare\",\"op\":\"%s\",\"n\":%llu,\"k\":%llu,\"value_bytes\":%llu,"
           "\"processes\":%llu,\"threads\":%llu,\"depth\":%llu,\"store\":\"%s\",\"sync\":\"%s\",\"batch\":\"%s\",",
           name, (unsigned long long)options->host_count, (unsigned long long)options->fragment_count,
           (unsigned long long)options->value_bytes, (unsigned long long)options->process_count,
           (unsigned long long)options->thread_count, (unsigned long long)options->depth, options->store, options->sync,
           options->batch);
    crowd_print_json(crowd, &options->bulk, stdout);
    printf("}\n");
}

static void print_line(const struct options *options, const char *name, const struct crowd *crowd)
{
    printf("%s %llu B, depth %llu, store %s, sync %s: ", name, (unsigned long long)options->value_bytes,
           (unsigned long long)options->depth, options->store, options->sync);
    crowd_print_line(crowd, &options->bulk, stdout);
}

static void run(const struct options *options)
{
    struct cluster cluster;
    start_hosts(&cluster, options);
    pid_t host_pids[BARE_HOST_COUNT_MAX];
    for (unsigned i = 0; i < cluster.host_count; i++)
        host_pids[i] = cluster.hosts[i].pid;
    const struct crowd_options crowd_options = {
        .process_count = (unsigned)options->process_count,
        .thread_count = (unsigned)options->thread_count,
        .run_ns = options->run_ns,
        .host_pids = host_pids,
        .host_count = cluster.host_count,
    };
    static const struct {
        const char *name;
        enum record_kind kind;
    } kinds[] = {{"put", RECORD_PUT}, {"get", RECORD_GET}};
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (strcmp(options->operation, "both") != 0 && strcmp(options->operation, kinds[i].name) != 0)
            continue;
        struct clients clients = {.options = options, .cluster = &cluster, .kind = kinds[i].kind};
        struct crowd *crowd = crowd_create(&crowd_options);
        crowd_run(crowd, run_process, &clients);
        (options->json ? print_json : print_line)(options, kinds[i].name, crowd);
        fflush(stdout);
        crowd_destroy(crowd);
    }
    end_hosts(&cluster);
}

/* ---------------------------------------------------------------- command line */

static bool is_one_of(const char *text, const char *first, const char *second)
{
    return strcmp(text, first) == 0 || strcmp(text, second) == 0;
}

/** What is wrong with the options; NULL if nothing is. */
static const char *validate(const struct options *options)
{
    char address[HOST_ADDRESS_BYTES_MAX];
    if (options->fragment_count > options->host_count)
        return "--k must not be above --n";
    if (options->process_count * options->thread_count > CROWD_MEMBER_COUNT_MAX)
        return "there are up to 256 threads in all processes together";
    if (options->bulk.put_count > 0 && options->process_count * options->thread_count < 2)
        return "--bulk takes a thread: give --threads 2";
    for (unsigned i = 0; i < options->host_count; i++)
        if ((options->ports && !print_address(options->ports, i, address)) ||
            (options->via && !print_address(options->via, i, address)))
            return "--ports and --via have a port for each host, as in 7001,7002";
    if (!is_one_of(options->sync, "batch", "none"))
        return "--sync is batch or none";
    if (!is_one_of(options->store, "lmdb", "none"))
        return "--store is lmdb or none";
    if (!is_one_of(options->batch, "on", "off"))
        return "--batch is on or off";
    if (!is_one_of(options->operation, "put", "get") && strcmp(options->operation, "both") != 0)
        return "--op is put, get or both";
    return NULL;
}

int main(int argc, char **argv)
{
    struct options options = {
        .host_count = 5,
        .fragment_count = 3,
        .process_count = 1,
        .thread_count = 1,
        .depth = 1,
        .key_count = 100,
        .value_bytes = 64 << 10,
        .run_ns = UINT64_C(2000000000),
        .directory = ".",
        .operation = "both",
        .sync = "batch",
        .store = "lmdb",
        .batch = "on",
        .bulk.value_bytes = BULK_VALUE_BYTES_DEFAULT,
    };
    const struct flag flags[] = {
        {"n", 0, FLAG_COUNT, &options.host_count, "N", "hosts (default: 5)", 1, BARE_HOST_COUNT_MAX},
        {"k", 0, FLAG_COUNT, &options.fragment_count, "K", "fragments that make a value (default: 3)", 1,
         BARE_HOST_COUNT_MAX},
        {"processes", 0, FLAG_COUNT, &options.process_count, "N", "client processes (default: 1)", 1,
         CROWD_MEMBER_COUNT_MAX},
        {"threads", 0, FLAG_COUNT, &options.thread_count, "N", "clients in each of them (default: 1)", 1,
         CROWD_MEMBER_COUNT_MAX},
        {"depth", 0, FLAG_COUNT, &options.depth, "N", "operations that each client has under way (default: 1)", 1,
         BARE_DEPTH_MAX},
        {"keys", 0, FLAG_COUNT, &options.key_count, "N", "keys that they go to at random (default: 100)", 1,
         UINT32_MAX / 2},
        {"value", 0, FLAG_BYTES, &options.value_bytes, "SIZE", "of a value (default: 64 KiB)", 1, 64 << 20},
        {"run", 0, FLAG_DURATION, &options.run_ns, "TIME", "for each kind of operation (default: 2 s)", 1, 0},
        {"dir", 0, FLAG_TEXT, &options.directory, "DIR", "where the hosts' data bases stand for the time (default: .)",
         0, 0},
        {"op", 0, FLAG_TEXT, &options.operation, "OP", "put, get or both", 0, 0},
        {"sync", 0, FLAG_TEXT, &options.sync, "HOW", "batch: flush every commit; none: never (default: batch)", 0, 0},
        {"store", 0, FLAG_TEXT, &options.store, "WHAT", "lmdb, or none (default: lmdb)", 0, 0},
        {"batch", 0, FLAG_TEXT, &options.batch, "on|off",
         "what is ready for one peer goes as one message (default: on)", 0, 0},
        {"ports", 0, FLAG_TEXT, &options.ports, "LIST", "of 127.0.0.1, for the hosts to listen at (default: free ones)",
         0, 0},
        {"via", 0, FLAG_TEXT, &options.via, "LIST", "ports that clients connect to instead, as of areg-links", 0, 0},
        BULK_FLAGS(&options.bulk),
        {"json", 0, FLAG_SWITCH, &options.json, NULL, "print a line of JSON for each kind of operation", 0, 0},
        {"help", 'h', FLAG_SWITCH, &options.help, NULL, "show this help and exit", 0, 0},
        {0},
    };
    char why[COMMAND_LINE_WHY_BYTES];
    struct command_line line;
    const enum areg_error error = command_line_parse(flags, argc - 1, argv + 1, &line, why);
    if (options.help) {
        printf("usage: areg-bare [FLAG...]\n\nMeasure areg's messages and stores without areg.\n\n");
        command_line_print_flags(flags, stdout);
        return 0;
    }
    const char *wrong = error ? why : line.word_count > 0 ? "it takes no words" : validate(&options);
    if (wrong) {
        fprintf(stderr, "areg-bare: %s\n", wrong);
        return 2;
    }
    run(&options);
    return 0;
}
