/*
 * areg-calls: what blocking calls of libareg cost when many threads and processes make them, each with a handle of its
 * own and one call at a time, as most applications do; and how long small ones take beside large values.
 *
 * It knows areg by areg.h alone, and uses nothing that was not in its first release: the same program measures an older
 * libareg.so, by LD_LIBRARY_PATH. What is read must have been written before: k0, k1, ..., as areg-lab bench does.
 */
#include "core/check.h"
#include "core/cli/command_line.h"
#include "core/random.h"
#include "lab/load/load.h"
#include "tests/bench/crowd.h"

#include <areg.h>

#include <stdlib.h>
#include <string.h>

enum { WARM_UP_NS = 200000000, BULK_TIMEOUT_MS = 60000, KEY_BYTES_MAX = 32 };

struct options {
    const char *seeds;
    const char *hosts;
    uint64_t process_count;
    uint64_t thread_count;
    uint64_t key_count;
    uint64_t value_bytes;
    uint64_t run_ns;
    const char *operation;
    struct bulk bulk;
    const char *suffix;     /* of the keys of areg-lab bench */
    const char *bulk_calls; /* "put" or "get": one blocking call after the other; NULL: all puts at once */
    bool json;
    bool help;
};

static struct areg_client *open_handle(const struct options *options)
{
    char detail[256] = "";
    struct areg_client *handle = NULL;
    const struct areg_options handle_options = {.detail = detail, .detail_bytes = sizeof detail};
    const enum areg_error error = areg_open(&handle, options->seeds, &handle_options);
    if (error) {
        fprintf(stderr, "areg-calls: %s: %s\n", areg_strerror(error), detail);
        exit(1);
    }
    return handle;
}

/* A key of those that areg-lab bench has written, at random; returns its length. */
static size_t draw_key(const struct options *options, struct random_source *random, char key[KEY_BYTES_MAX])
{
    return (size_t)snprintf(key, KEY_BYTES_MAX, "k%llu%s", (unsigned long long)random_below(random, options->key_count),
                            options->suffix);
}

/* ---------------------------------------------------------------- one call at a time */

static enum areg_error call(struct areg_client *handle, const struct options *options, struct random_source *random,
                            const void *data)
{
    char key[KEY_BYTES_MAX];
    const size_t key_bytes = draw_key(options, random, key);
    if (strcmp(options->operation, "put") == 0)
        return areg_put(handle, key, key_bytes, data, options->value_bytes, NULL, NULL);
    struct areg_value *value;
    const enum areg_error error = areg_get(handle, key, key_bytes, NULL, &value, NULL);
    areg_value_free(value);
    return error;
}

static void make_calls(struct crowd_member *member, const struct options *options)
{
    struct areg_client *handle = open_handle(options);
    struct random_source random = {.state = member->index};
    void *data = malloc(options->value_bytes);
    CHECK(data);
    memset(data, 'a', options->value_bytes);
    const uint64_t warm_ns = crowd_now_ns() + WARM_UP_NS;
    do
        member->failed_count += call(handle, options, &random, data) != AREG_OK;
    while (crowd_now_ns() < warm_ns);
    const _Atomic uint64_t *until_ns = crowd_begin(member);
    for (uint64_t begin_ns = crowd_now_ns(); begin_ns < atomic_load(until_ns);) {
        member->failed_count += call(handle, options, &random, data) != AREG_OK;
        const uint64_t end_ns = crowd_now_ns();
        latencies_add(&member->latencies, end_ns - begin_ns);
        begin_ns = end_ns;
    }
    crowd_end(member);
    areg_close(handle);
    free(data);
}

/* ---------------------------------------------------------------- large values at once, and small reads beside */

struct bulk_load {
    struct crowd_member *member;
    const struct options *options;
    struct areg_client *handle;
    struct random_source random;
    uint64_t puts_begin_ns;
    uint64_t get_begin_ns;
    uint64_t left_count; /* of the puts */
    bool is_reading;
};

static void note(struct bulk_load *load, const struct areg_result *result, struct latencies *latencies,
                 uint64_t begin_ns)
{
    latencies_add(latencies, crowd_now_ns() - begin_ns);
    load->member->failed_count += result->error != AREG_OK;
    areg_value_free(result->value);
}

static void end_put(const struct areg_result *result, void *arg)
{
    struct bulk_load *load = arg;
    note(load, result, &load->member->latencies, load->puts_begin_ns);
    load->left_count--;
}

static void end_get(const struct areg_result *result, void *arg)
{
    struct bulk_load *load = arg;
    note(load, result, &load->member->beside, load->get_begin_ns);
    load->is_reading = false;
}

static void begin_get(struct bulk_load *load)
{
    char key[KEY_BYTES_MAX];
    const struct areg_request get = {
        .op = AREG_GET,
        .key = key,
        .key_bytes = draw_key(load->options, &load->random, key),
        .timeout_ms = BULK_TIMEOUT_MS,
        .done = end_get,
        .arg = load,
    };
    load->get_begin_ns = crowd_now_ns();
    CHECK(areg_submit(load->handle, &get, 1, NULL) == AREG_OK);
    load->is_reading = true;
}

static void begin_puts(struct bulk_load *load)
{
    const struct bulk *bulk = &load->options->bulk;
    struct areg_value *value = areg_value_create(bulk->value_bytes);
    CHECK(value);
    memset(areg_value_data_mutable(value), 'b', bulk->value_bytes);
    load->puts_begin_ns = crowd_now_ns();
    for (; load->left_count < bulk->put_count; load->left_count++) {
        char key[KEY_BYTES_MAX];
        const struct areg_request put = {
            .op = AREG_PUT,
            .key = key,
            .key_bytes = (size_t)snprintf(key, sizeof key, "bulk%llu", (unsigned long long)load->left_count),
            .value = value,
            .timeout_ms = BULK_TIMEOUT_MS,
            .done = end_put,
            .arg = load,
        };
        CHECK(areg_submit(load->handle, &put, 1, NULL) == AREG_OK);
    }
    areg_value_free(value);
}

static void put_bulk(struct crowd_member *member, const struct options *options)
{
    struct bulk_load load = {.member = member, .options = options, .handle = open_handle(options)};
    crowd_begin(member);
    begin_puts(&load);
    while (load.left_count > 0 || load.is_reading) {
        if (load.left_count > 0 && !load.is_reading)
            begin_get(&load);
        areg_run(load.handle, AREG_FOREVER);
    }
    crowd_stop(member);
    crowd_end(member);
    areg_close(load.handle);
}

static void call_bulk(struct crowd_member *member, const struct options *options)
{
    static const char key[] = "bulk";
    struct areg_client *handle = open_handle(options);
    struct areg_value *value = areg_value_create(options->bulk.value_bytes);
    CHECK(value);
    memset(areg_value_data_mutable(value), 'b', options->bulk.value_bytes);
    member->failed_count += areg_put_value(handle, key, strlen(key), value, NULL, NULL) != AREG_OK;
    const bool is_put = strcmp(options->bulk_calls, "put") == 0;
    crowd_begin(member);
    for (uint64_t i = 0; i < options->bulk.put_count; i++) {
        struct areg_value *read = NULL;
        const uint64_t begin_ns = crowd_now_ns();
        const enum areg_error error = is_put ? areg_put_value(handle, key, strlen(key), value, NULL, NULL)
                                             : areg_get(handle, key, strlen(key), NULL, &read, NULL);
        latencies_add(&member->latencies, crowd_now_ns() - begin_ns);
        member->failed_count += error != AREG_OK;
        areg_value_free(read);
    }
    crowd_stop(member);
    crowd_end(member);
    areg_value_free(value);
    areg_close(handle);
}

/* ---------------------------------------------------------------- the program */

static void run_thread(struct crowd_member *member, void *arg)
{
    const struct options *options = arg;
    if (options->bulk.put_count == 0 || member->index > 0)
        make_calls(member, options);
    else if (options->bulk_calls)
        call_bulk(member, options);
    else
        put_bulk(member, options);
}

static void run_process(struct crowd *crowd, unsigned process_index, void *arg)
{
    crowd_run_threads(crowd, process_index, run_thread, arg);
}

static void run(struct options *options)
{
    pid_t host_pids[CROWD_HOST_COUNT_MAX];
    unsigned host_count = 0;
    for (const char *pid = options->hosts; pid && host_count < CROWD_HOST_COUNT_MAX;) {
        host_pids[host_count++] = (pid_t)strtol(pid, NULL, 10);
        pid = strchr(pid, ',') ? strchr(pid, ',') + 1 : NULL;
    }
    const struct crowd_options crowd_options = {
        .process_count = (unsigned)options->process_count,
        .thread_count = (unsigned)options->thread_count,
        .run_ns = options->run_ns,
        .host_pids = host_pids,
        .host_count = host_count,
    };
    struct crowd *crowd = crowd_create(&crowd_options);
    crowd_run(crowd, run_process, options);
    if (options->json) {
        printf("{\"v\":1,\"program\":\"areg-calls\",\"op\":\"%s\",\"value_bytes\":%llu,\"processes\":%llu,"
               "\"threads\":%llu,",
               options->operation, (unsigned long long)options->value_bytes, (unsigned long long)options->process_count,
               (unsigned long long)options->thread_count);
        crowd_print_json(crowd, &options->bulk, stdout);
        printf("}\n");
    } else {
        crowd_print_line(crowd, &options->bulk, stdout);
    }
    crowd_destroy(crowd);
}

/* What is wrong with the options; NULL if nothing is. */
static const char *validate(const struct options *options)
{
    const uint64_t member_count = options->process_count * options->thread_count;
    if (!options->seeds)
        return "which cluster? Give --seeds";
    if (member_count > CROWD_MEMBER_COUNT_MAX)
        return "there are up to 256 threads in all processes together";
    if (options->bulk.put_count > 0 && member_count < 2)
        return "--bulk takes a thread: give --threads 2";
    if (strcmp(options->operation, "put") != 0 && strcmp(options->operation, "get") != 0)
        return "--op is put or get";
    if (options->bulk_calls && strcmp(options->bulk_calls, "put") != 0 && strcmp(options->bulk_calls, "get") != 0)
        return "--bulk-calls is put or get";
    return NULL;
}

int main(int argc, char **argv)
{
    struct options options = {
        .seeds = getenv("AREG_SEEDS"),
        .suffix = LOAD_KEY_SUFFIX,
        .process_count = 1,
        .thread_count = 1,
        .key_count = 100,
        .value_bytes = 256,
        .run_ns = UINT64_C(2000000000),
        .operation = "get",
        .bulk.value_bytes = BULK_VALUE_BYTES_DEFAULT,
    };
    const struct flag flags[] = {
        {"seeds", 0, FLAG_TEXT, &options.seeds, "LIST", "tcp://h1:7600,tcp://h2:7600 (default: $AREG_SEEDS)", 0, 0},
        {"hosts", 0, FLAG_TEXT, &options.hosts, "PIDS", "of hosts on this machine, whose CPU is measured, too", 0, 0},
        {"processes", 0, FLAG_COUNT, &options.process_count, "N", "client processes (default: 1)", 1,
         CROWD_MEMBER_COUNT_MAX},
        {"threads", 0, FLAG_COUNT, &options.thread_count, "N", "in each of them, with a handle each (default: 1)", 1,
         CROWD_MEMBER_COUNT_MAX},
        {"op", 0, FLAG_TEXT, &options.operation, "OP", "put or get (default: get)", 0, 0},
        {"keys", 0, FLAG_COUNT, &options.key_count, "N", "keys k0, k1, ... that they go to at random (default: 100)", 1,
         0},
        {"value", 0, FLAG_BYTES, &options.value_bytes, "SIZE", "of a value (default: 256)", 1, AREG_VALUE_BYTES_MAX},
        {"run", 0, FLAG_DURATION, &options.run_ns, "TIME", "how long (default: 2 s)", 1, 0},
        BULK_FLAGS(&options.bulk),
        {"suffix", 0, FLAG_TEXT, &options.suffix, "TEXT", "end of the keys (default: " LOAD_KEY_SUFFIX ")", 0, 0},
        {"bulk-calls", 0, FLAG_TEXT, &options.bulk_calls, "OP", "put or get the large values one at a time", 0, 0},
        {"json", 0, FLAG_SWITCH, &options.json, NULL, "print a line of JSON", 0, 0},
        {"help", 'h', FLAG_SWITCH, &options.help, NULL, "show this help and exit", 0, 0},
        {0},
    };
    char why[COMMAND_LINE_WHY_BYTES];
    struct command_line line;
    const enum areg_error error = command_line_parse(flags, argc - 1, argv + 1, &line, why);
    if (options.help) {
        printf("usage: areg-calls [FLAG...]\n\nMeasure blocking calls of many threads and processes.\n\n");
        command_line_print_flags(flags, stdout);
        return 0;
    }
    const char *wrong = error ? why : line.word_count > 0 ? "it takes no words" : validate(&options);
    if (wrong) {
        fprintf(stderr, "areg-calls: %s\n", wrong);
        return 2;
    }
    run(&options);
    return 0;
}
