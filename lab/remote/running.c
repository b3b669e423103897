#include "lab/remote/running.h"

#include "codec/checksum.h"
#include "core/cli/file.h"
#include "core/cluster/cluster.h"
#include "core/text/json_reader.h"
#include "lab/cluster/local_hosts.h"
#include "lab/program.h"
#include "reconfig/health/host_status.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LIST_BYTES_MAX = 1 << 20, LIST_WAIT_MS = 60000, END_WAIT_MS = 1000, DELETE_BATCH = 64 };

static enum areg_error open_handle(const struct testbed *testbed, struct areg_client **handle, char *why)
{
    const struct areg_options options = {.inflight_max = DELETE_BATCH, .detail = why, .detail_bytes = WHY_TEXT_BYTES};
    enum areg_error error = areg_open(handle, testbed->seeds, &options);
    if (!error && (error = areg_use_pool(*handle, testbed->pool)) != AREG_OK)
        snprintf(why, WHY_TEXT_BYTES, "%s", areg_detail(*handle));
    return error;
}

/* ---------------------------------------------------------------- the real settings */

/* The output of areg-reconfig pool list, with its messages. */
static enum areg_error list_pools(const struct testbed *testbed, char *text, char *why)
{
    char program[PATH_MAX];
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment
    const char *secret = getenv("AREG_SECURITY_SECRET");
    const char *const argv[] = {
        program, "pool", "list", "--json", "--seeds", testbed->seeds, secret && secret[0] ? "--secret" : NULL,
        secret,  NULL};
    struct process process;
    struct pollfd output = {.events = POLLIN};
    if (!program_find("areg-reconfig", program))
        return why_fail(why, AREG_EINVAL, "areg-reconfig was found neither beside areg-lab nor in PATH");
    if (process_spawn_talking(argv, NULL, &process, &output.fd) != AREG_OK)
        return why_fail_io(why, "cannot start", program);
    size_t text_bytes = 0;
    for (ssize_t got = 1; got > 0 && poll(&output, 1, LIST_WAIT_MS) == 1; text_bytes += got > 0 ? (size_t)got : 0)
        got = read(output.fd, text + text_bytes, LIST_BYTES_MAX - 1 - text_bytes);
    text[text_bytes] = 0;
    close(output.fd);
    if (!process_await_end(process, END_WAIT_MS) && process_signal(process, SIGKILL) == AREG_OK)
        process_await_end(process, END_WAIT_MS);
    return AREG_OK;
}

static bool has_flag(const char *pool, const char *name)
{
    struct json_field field;
    return json_find(pool, name, &field) && field.kind == JSON_TRUE;
}

static unsigned get_count(const char *pool, const char *name)
{
    struct json_field field;
    uint64_t count;
    return json_find(pool, name, &field) && json_get_count(&field, &count) ? (unsigned)count : 0;
}

/* How well a pool fits: by its name, or by the length of its prefix. -1: not at all. */
static int rank_pool(const struct testbed *testbed, const char *pool)
{
    char text[POOL_NAME_BYTES_MAX + POOL_PREFIX_BYTES_MAX + 1];
    struct json_field field;
    if (!json_find(pool, testbed->pool[0] ? "name" : "prefix", &field) || !json_get_string(&field, text, sizeof text))
        return -1;
    if (testbed->pool[0])
        return strcmp(text, testbed->pool) == 0 ? 0 : -1;
    return strncmp(testbed->prefix, text, strlen(text)) == 0 ? (int)strlen(text) : -1;
}

static bool take_pool(const char *pool, struct trial *trial)
{
    char code[CODE_TEXT_BYTES];
    struct json_field field;
    if (!json_find(pool, "code", &field) || !json_get_string(&field, code, sizeof code) ||
        code_parse(code, &trial->code) != AREG_OK || !json_find(pool, "hosts", &field))
        return false;
    struct json_reader hosts = json_reader_on(field.text, field.text_bytes);
    for (trial->host_count = 0; json_next_element(&hosts, &field);)
        trial->host_count++;
    trial->delta = get_count(pool, "delta");
    trial->shard_count = get_count(pool, "shards");
    const enum pool_kind kind = has_flag(pool, "objects")         ? POOL_OBJECTS
                                : has_flag(pool, "transactional") ? POOL_TRANSACTIONAL
                                : has_flag(pool, "decided")       ? POOL_DECIDED
                                                                  : POOL_PLAIN;
    snprintf(trial->pool, sizeof trial->pool, "%s", pool_kind_name(kind));
    return true;
}

static enum areg_error choose_pool(const struct testbed *testbed, const char *said, struct trial *trial, char *why)
{
    const char *line = strstr(said, "{\"v\":");
    struct json_field field;
    if (!line || !json_find(line, "pools", &field))
        return why_fail(why, AREG_EUNAVAIL, "cannot list the pools of the running cluster: %.*s",
                        (int)strcspn(said, "\n"), said);
    int best = -1;
    for (struct json_reader pools = json_reader_on(field.text, field.text_bytes); json_next_element(&pools, &field);) {
        char *pool = strndup(field.text, field.text_bytes);
        const int rank = pool ? rank_pool(testbed, pool) : -1;
        if (rank > best && take_pool(pool, trial))
            best = rank;
        free(pool);
    }
    if (best < 0)
        return why_fail(why, AREG_EINVAL,
                        "the running cluster has no pool %s\"%s\"; areg-reconfig pool list shows its pools",
                        testbed->pool[0] ? "" : "for the prefix ", testbed->pool[0] ? testbed->pool : testbed->prefix);
    return AREG_OK;
}

static void take_host(const struct areg_host_status *host, void *arg)
{
    struct trial *trial = arg;
    const struct host_status status = host_status_decode(host->status);
    if (!status.uptime_s.is_known) /* It has sent no status. */
        return;
    trial->syncs = !status.skips_sync;
    if (status.security.state != SECURITY_UNKNOWN)
        trial->is_secure = status.security.state != SECURITY_OFF;
}

enum areg_error running_describe(const struct testbed *testbed, struct trial *trial, char why[WHY_TEXT_BYTES])
{
    struct areg_client *handle = NULL;
    char *said = malloc(LIST_BYTES_MAX);
    if (!said)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    enum areg_error error = open_handle(testbed, &handle, why);
    if (!error && (error = areg_ping(handle, NULL, take_host, trial)) != AREG_OK)
        snprintf(why, WHY_TEXT_BYTES, "the running cluster does not answer: %s", areg_detail(handle));
    areg_close(handle);
    if (!error)
        error = list_pools(testbed, said, why);
    if (!error)
        error = choose_pool(testbed, said, trial, why);
    free(said);
    return error;
}

enum areg_error running_validate(const struct trial *real, const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    char code[CODE_TEXT_BYTES];
    char other_code[CODE_TEXT_BYTES];
    char set[2 * TRIAL_NAME_BYTES];
    if (trial->event_count > 0)
        return why_fail(why, AREG_EINVAL, "events would disturb the users of a running cluster: add --set events=0");
    if (strcmp(code_print(real->code, code), code_print(trial->code, other_code)) != 0)
        snprintf(set, sizeof set, "code=%s", code);
    else if (trial->delta != real->delta)
        snprintf(set, sizeof set, "delta=%u", real->delta);
    else if (strcmp(trial->pool, real->pool) != 0)
        snprintf(set, sizeof set, "pool=%s", real->pool);
    else if (trial->shard_count != real->shard_count)
        snprintf(set, sizeof set, "shards=%u", real->shard_count);
    else if (trial->host_count != real->host_count)
        snprintf(set, sizeof set, "hosts=%u", real->host_count);
    else if (trial->syncs != real->syncs)
        snprintf(set, sizeof set, "sync=%s", real->syncs ? "true" : "false");
    else if (trial->is_secure != real->is_secure)
        snprintf(set, sizeof set, "secure=%s", real->is_secure ? "true" : "false");
    else if (trial->is_spread)
        snprintf(set, sizeof set, "spread=false");
    else if (trial->delay_max_ns > 0)
        snprintf(set, sizeof set, "%s=0ms", trial->delay_min_ns > 0 ? "delay" : "delay_max");
    else if (trial->bandwidth_bytes_per_s > 0)
        snprintf(set, sizeof set, "bandwidth=none");
    else
        return AREG_OK;
    return why_fail(why, AREG_EINVAL, "a running cluster is used as it is: add --set cluster.%s", set);
}

/* ---------------------------------------------------------------- keys */

void running_print_prefix(const struct trial *trial, char prefix[RUNNING_PREFIX_BYTES])
{
    char place[HOST_NAME_MAX + LOCAL_PATH_BYTES] = "";
    gethostname(place, HOST_NAME_MAX);
    snprintf(place + strlen(place), LOCAL_PATH_BYTES, "%s", trial->dir);
    snprintf(prefix, RUNNING_PREFIX_BYTES, "%sexp-%016" PRIx64 "/", trial->testbed->prefix,
             checksum_value(slice_borrow(place, strlen(place))));
}

/* Each key follows its size, since the keys of a log's parts contain a zero byte. */
static bool note_key(const void *key, size_t key_bytes, struct areg_tag tag, void *keys)
{
    (void)tag;
    return fwrite(&key_bytes, sizeof key_bytes, 1, keys) == 1 && fwrite(key, key_bytes, 1, keys) == 1;
}

static struct areg_key take_key(const char **at)
{
    struct areg_key key = {.key = *at + sizeof key.key_bytes};
    memcpy(&key.key_bytes, *at, sizeof key.key_bytes);
    *at += sizeof key.key_bytes + key.key_bytes;
    return key;
}

static bool note_object(const struct areg_object_info *info, void *keys)
{
    return note_key(info->name, info->name_bytes, (struct areg_tag){0}, keys);
}

/* Like delete_keys(). The space is freed at once. */
static enum areg_error delete_objects(struct areg_client *handle, const char *keys, size_t keys_bytes)
{
    const struct areg_object_options now = {.flags = AREG_OBJECT_NOW};
    enum areg_error error = AREG_OK;
    for (const char *at = keys; !error && at < keys + keys_bytes;) {
        const struct areg_key name = take_key(&at);
        error = areg_object_delete(handle, name.key, name.key_bytes, NULL);
        if (!error)
            error = areg_object_collect(handle, name.key, name.key_bytes, &now, NULL);
    }
    return error;
}

/* `keys` is what note_key() has written. */
static enum areg_error delete_keys(struct areg_client *handle, const char *keys, size_t keys_bytes)
{
    enum areg_error error = AREG_OK;
    for (const char *at = keys; !error && at < keys + keys_bytes;) {
        struct areg_request requests[DELETE_BATCH];
        size_t count = 0;
        while (count < DELETE_BATCH && at < keys + keys_bytes) {
            const struct areg_key key = take_key(&at);
            requests[count++] =
                (struct areg_request){.op = AREG_DEL, .key = key.key, .key_bytes = key.key_bytes, .done = AREG_KEEP};
        }
        error = areg_submit(handle, requests, count, NULL);
        for (struct areg_result result; !error && count > 0 && areg_next(handle, AREG_FOREVER, &result); count--)
            error = result.error;
    }
    return error;
}

enum areg_error running_remove_keys(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    char prefix[RUNNING_PREFIX_BYTES];
    struct areg_client *handle = NULL;
    char *keys = NULL;
    size_t keys_bytes = 0;
    FILE *list = open_memstream(&keys, &keys_bytes);
    running_print_prefix(trial, prefix);
    const struct areg_object_query query = {.prefix = prefix, .prefix_bytes = strlen(prefix)};
    enum areg_error error = list ? open_handle(trial->testbed, &handle, why) : AREG_ENOMEM;
    if (!error)
        error = trial_has_objects(trial) ? areg_object_list(handle, &query, note_object, list)
                                         : areg_list(handle, prefix, strlen(prefix), NULL, note_key, list);
    if (list && !file_close(list) && !error)
        error = AREG_ENOMEM;
    if (!error)
        error = (trial_has_objects(trial) ? delete_objects : delete_keys)(handle, keys, keys_bytes);
    areg_close(handle);
    free(keys);
    return error ? why_fail(why, error, "cannot delete the trial's keys, which begin with %s: %s", prefix,
                            areg_strerror(error))
                 : AREG_OK;
}
