#include "server/daemon/status.h"

#include "client/health/lost.h"
#include "core/check.h"
#include "core/os/clock.h"
#include "core/os/clock_id.h"
#include "core/text/json.h"
#include "net/crypto/cipher.h"
#include "server/daemon/readiness.h"
#include "server/daemon/restore.h"
#include "server/daemon/series.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

/*
 * The room of a status, at most: 12 KiB for names and numbers, 14 KiB for texts with small limits, 22 KiB for two lists
 * of shards, and the transfers. The figures of other hosts come last, and are left out if they do not fit.
 */
enum { TEXTS_BYTES_MAX = STATUS_BYTES_MAX - (12 << 10), TRANSFERS_BYTES_MAX = 15 << 10 };

/** Returns `text`. */
__attribute__((format(printf, 2, 3))) static struct status_text *add(struct status_text *text, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const int bytes = vsnprintf(text->at + text->used_bytes, sizeof text->at - text->used_bytes, format, arguments);
    va_end(arguments);
    CHECK(bytes >= 0 && text->used_bytes + (size_t)bytes + 1 < sizeof text->at);
    text->used_bytes += (size_t)bytes;
    return text;
}

/** End the text that was added since the last call, and lend it. */
static const char *take(struct status_text *text)
{
    const char *taken = text->at + text->begin_bytes;
    text->begin_bytes = ++text->used_bytes;
    return taken;
}

/** What goes before the next member of an object or an array. */
static const char *comma(const struct status_text *text)
{
    return strchr("{[", text->at[text->used_bytes - 1]) ? "" : ",";
}

/* ---------------------------------------------------------------- objects and arrays */

static const char *print_shards(struct status_text *text, const struct task_status *repair)
{
    add(text, "{");
    for (unsigned i = 0; i < repair->shard_count; i++) {
        const struct reported_lacks *lacks = &repair->shards[i];
        const uint64_t missing_ns = lacks->missing_since_ns ? clock_now_ns() - lacks->missing_since_ns : 0;
        if (i < repair->named_count)
            add(text, "%s\"%" PRIu32 "\"", comma(text), lacks->shard);
        else
            add(text, "%s\"*\"", comma(text));
        add(text,
            ":{\"is_catching_up\":%s,\"missing\":%" PRIu64 ",\"missing_s\":%" PRIu64 ",\"damaged\":%" PRIu64
            ",\"lost\":%" PRIu64 ",\"bad_records\":%" PRIu64 "}",
            lacks->is_catching_up ? "true" : "false", lacks->counts[LACK_MISSING], missing_ns / UINT64_C(1000000000),
            lacks->counts[LACK_DAMAGED], lacks->counts[LACK_LOST], lacks->counts[LACK_BAD_RECORD]);
    }
    return take(add(text, "}"));
}

/* Escapes can make a key six times as long. Keys that do not fit are left out. */
static const char *print_examples(struct status_text *text, const struct map_pool *pool, uint32_t shard,
                                  const struct examples *examples)
{
    static const char *const STATES[] = {
        [LACK_MISSING] = "missing", [LACK_DAMAGED] = "damaged", [LACK_BAD_RECORD] = "bad_record", [LACK_LOST] = "lost"};
    char list[3 * AREG_KEY_BYTES_MAX];
    long list_bytes = 0;
    struct slice key;
    FILE *to = examples->count > 0 ? fmemopen(list, sizeof list, "w") : NULL;
    for (size_t cursor = 0; to && examples_next(examples, &cursor, &key);) {
        fprintf(to, "%s{\"shard\":%" PRIu32 ",", list_bytes ? "," : "", shard);
        lost_key_print_json(to, pool ? &pool->pool : NULL, key);
        fprintf(to, ",\"state\":\"%s\"}", STATES[examples->lack]);
        if (fflush(to) != 0 || ftell(to) >= (long)sizeof list - 1)
            break;
        list_bytes = ftell(to);
    }
    if (to)
        fclose(to);
    return take(add(text, "[%.*s]", (int)list_bytes, list_bytes ? list : ""));
}

static const char *print_open_callers(struct status_text *text, const struct gate_figures *gate)
{
    add(text, "[");
    for (unsigned i = 0; i < gate->open_caller_count; i++) {
        const struct open_caller *caller = &gate->open_callers[i];
        add(text, "%s{\"address\":\"%s\",\"connections\":%u,\"idle_s\":%" PRIu64 "}", comma(text), caller->address,
            caller->connection_count, caller->idle_ms / 1000);
    }
    return take(add(text, "]"));
}

static const char *print_numbers(struct status_text *text, const struct settings *settings)
{
    add(text, "{");
    for (enum setting_id id = 0; id < SETTING_COUNT; id++)
        if (setting_is_number(id))
            add(text, "%s\"%s\":%" PRIu64, comma(text), SETTINGS[id].name, settings_number(settings, id));
    return take(add(text, "}"));
}

/** The host's unfinished transfers. NULL: there are too many, or they cannot be read. */
static const char *print_transfers(struct status_text *text, const struct config_snapshot *configs,
                                   struct store_txn *txn)
{
    bool is_whole = true;
    add(text, "{");
    for (uint32_t i = 0; i < configs->joined_count && is_whole; i++) {
        const struct config_entry *entry = &configs->joined[i];
        struct stored_transfer job;
        if (!config_entry_is_pending(entry))
            continue;
        is_whole = store_transfer_get(txn, entry->slot, &job) == AREG_OK &&
                   text->used_bytes - text->begin_bytes < TRANSFERS_BYTES_MAX;
        if (!is_whole || (job.progress.parts_given & ~job.progress.parts_moved) == 0)
            continue;
        const char *state = job.progress.is_paused ? "paused" : job.progress.stuck_count > 0 ? "stuck" : "moving";
        add(text, "%s\"%" PRIu32 "/c%" PRIu32 "\":\"%s\"", comma(text), entry->shard, entry->index, state);
    }
    const char *transfers = take(add(text, "}"));
    return is_whole ? transfers : NULL;
}

/* ---------------------------------------------------------------- completing a sample */

static void derive_host(struct metrics *sample, struct host *host, struct status_text *texts)
{
    static const char *const STATES[] = {[FENCE_NONE] = "none",
                                         [FENCE_WAITING] = "waiting",
                                         [FENCE_WENT_BACK] = "went_back",
                                         [FENCE_DAMAGED] = "damaged"};
    char digest[CONFIG_ID_TEXT_BYTES];
    const enum fence_state state = host_fence_state(host);
    sample->format_version = 1;
    sample->host = host->id.text;
    if (host->cluster->host_count > 0) { /* A joined host whose store is damaged does not know them. */
        sample->cluster = host->cluster->name;
        sample->genesis = take(add(texts, "%s", config_id_print(host->cluster->digest, digest)));
    }
    /* As text: a JSON number may lose the lower bits of 64. */
    sample->incarnation = take(add(texts, "%016" PRIx64, host->incarnation));
    sample->version = take(add(texts, "%d.%d.%d", AREG_VERSION_MAJOR, AREG_VERSION_MINOR, AREG_VERSION_PATCH));
    sample->protocol = PROTOCOL_VERSION;
    sample->metrics_address = host->metrics_address;
    sample->has_store = host->store != NULL;
    sample->is_fenced = host_is_fenced(host);
    sample->has_key = host->keyring != NULL;
    sample->is_ready = !readiness_problem(host);
    sample->batch_age_us = host_batch_age_ns(host) / 1000;
    sample->can_decide = sample->can_compact = true;
    sample->history_max = HISTORY_COUNT_MAX;
    sample->clock_id = take(add(texts, "%016" PRIx64, clock_id()));
    sample->now_ns = clock_now_ns();
    sample->uptime_s = (sample->now_ns - host->started_ns) / UINT64_C(1000000000);
    sample->has_lost_data = readiness_has_lost_data(host) || host_is_fenced(host);
    sample->fence_state = STATES[state];
    sample->can_mend = host->can_mend;
    sample->has_index = strstr(host->damage, STORE_LOG_DAMAGE) != NULL;
    sample->fence_why = take(add(texts, "%s", state == FENCE_NONE ? "" : sample->fence_why));
    sample->settings = host_settings(host);
    sample->sync = SETTINGS[SETTING_STORAGE_SYNC].choices[sample->settings.sync];
    sample->numbers = print_numbers(texts, &sample->settings);
}

/* With more shards than a cluster file can have, the list ends with "*", which stands for all others. */
static const char *print_shard_set(struct status_text *texts, const struct shard_table *shards, bool of_kept)
{
    unsigned count = 0;
    add(texts, "[");
    for (uint32_t i = 0; i < shards->count && count <= SHARD_COUNT_MAX; i++) {
        const struct restored_shard *shard = shards->entries[i].slot;
        if (!(of_kept ? shard->is_kept : shard->is_served))
            continue;
        if (count++ < SHARD_COUNT_MAX)
            add(texts, "%s%" PRIu32, comma(texts), shards->entries[i].shard);
        else
            add(texts, ",\"*\"");
    }
    return take(add(texts, "]"));
}

static void derive_tombstones(struct metrics *sample, const struct config_snapshot *configs, struct store_txn *txn,
                              struct status_text *texts)
{
    enum { POOL_BYTES_MAX = 36 };
    const struct map *map = configs->map;
    uint64_t counts[POOL_COUNT_MAX + 1] = {0};
    sample->kept_tombstone_count = 0;
    sample->pool_tombstones = NULL;
    for (uint32_t i = 0; i < configs->joined_count && sample->store.tombstone_count > 0; i++) {
        const struct config_entry *entry = &configs->joined[i];
        const struct map_pool *pool = entry->is_final ? map_pool_of_shard(map, entry->shard) : NULL;
        uint64_t count;
        if (!pool || store_tombstones_get(txn, entry->slot, &count) != AREG_OK)
            continue;
        counts[pool - map->pools] += count;
        sample->kept_tombstone_count += entry->kind >= POOL_TRANSACTIONAL ? 0 : count;
    }
    if (texts->used_bytes + (size_t)map->pool_count * POOL_BYTES_MAX >= TEXTS_BYTES_MAX)
        return;
    add(texts, "{");
    for (unsigned i = 0; i < map->pool_count; i++)
        if (counts[i] > 0)
            add(texts, "%s\"%" PRIu32 "\":%" PRIu64, comma(texts), map->pools[i].pool.shard_first, counts[i]);
    sample->pool_tombstones = take(add(texts, "}"));
}

/* NULL: there is no room. */
static const char *print_garbage(struct status_text *text, const struct garbage_status *status)
{
    enum { POOL_BYTES_MAX = 96 };
    if (text->used_bytes + (size_t)status->count * POOL_BYTES_MAX >= TEXTS_BYTES_MAX)
        return NULL;
    add(text, "{");
    for (const struct pool_garbage *pool = status->pools; pool < status->pools + status->count; pool++)
        add(text, "%s\"%" PRIu32 "\":{\"bytes\":%" PRIu64 ",\"uploads\":%" PRIu64 ",\"is_held\":%s}", comma(text),
            pool->shard_first, pool->bytes, pool->upload_count, pool->is_held ? "true" : "false");
    return take(add(text, "}"));
}

static void derive_configs(struct metrics *sample, struct host *host, struct store_txn *txn, struct status_text *texts)
{
    struct config_snapshot *configs = host_configs(host);
    struct shard_table shards = restore_find_shards(txn, configs);
    sample->map_serial = configs->map->serial;
    sample->transfers = print_transfers(texts, configs, txn);
    sample->restored_shards = print_shard_set(texts, &shards, false);
    sample->kept_shards = print_shard_set(texts, &shards, true);
    sample->is_restored = strcmp(sample->restored_shards, "[]") != 0;
    shard_table_fini(&shards);
    const uint32_t shard = sample->repair.example_shard;
    sample->repair_keys =
        print_examples(texts, map_pool_of_shard(configs->map, shard), shard, &sample->repair.examples);
    derive_tombstones(sample, configs, txn, texts);
    sample->pool_garbage = print_garbage(texts, &sample->repair.garbage);
    config_snapshot_unref(configs);
}

static void derive_work(struct metrics *sample, struct status_text *texts)
{
    static const char *const LIMITS[] = {
        [STORE_LIMIT_DISK] = "disk", [STORE_LIMIT_QUOTA] = "quota", [STORE_LIMIT_FILE_SIZE] = "file_size"};
    const struct writer_figures *writer = &sample->writer;
    const uint64_t ended_s = sample->repair.scrub.figures.ended_s;
    const uint64_t wall_s = (uint64_t)time(NULL);
    sample->limited_by = LIMITS[sample->store.limit];
    sample->messages_per_batch = writer->batch_count ? (double)writer->message_count / (double)writer->batch_count : 0;
    sample->commit_p50_us = histogram_quantile(&writer->commits_us, 50000);
    sample->commit_p99_us = histogram_quantile(&writer->commits_us, 99000);
    sample->service.malformed_count += sample->net.packets_malformed;
    sample->scrub_age_s = ended_s == 0 ? -1 : (int64_t)(wall_s > ended_s ? wall_s - ended_s : 0);
    sample->held_up = take(add(texts, "%s", sample->repair.rebalancer.held_up));
    sample->stuck_intent = take(add(texts, "%s", sample->repair.expiry.stuck));
    sample->repair_shards = print_shards(texts, &sample->repair);
    sample->repair_keys = "[]";
    sample->pool_garbage = NULL;
}

static void derive_security(struct metrics *sample, struct status_text *texts)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    sample->security_state = sample->allow.is_closed ? "closed" : "open";
    sample->key = take(add(texts, "%s", public_key_print(&sample->allow.key, key)));
    sample->cipher = cipher_library();
    for (unsigned i = 0; i < DIGEST_BYTES; i++)
        add(texts, "%02x", sample->allow.digest[i]);
    sample->list_digest = take(texts);
    sample->open_callers = print_open_callers(texts, &sample->gate);
}

void status_complete(struct status_sample *sample, struct host *host, struct store_txn *txn)
{
    struct metrics *metrics = &sample->metrics;
    struct status_text *texts = &sample->texts;
    texts->begin_bytes = texts->used_bytes = 0;
    derive_host(metrics, host, texts);
    derive_work(metrics, texts);
    metrics->security_state = "off";
    if (host->keyring)
        derive_security(metrics, texts);
    if (txn) {
        replica_counters(host->replica, &metrics->replica);
        derive_configs(metrics, host, txn, texts);
    }
    const bool has_room = metrics->heard && texts->used_bytes + strlen(metrics->heard) < TEXTS_BYTES_MAX;
    metrics->heard = has_room ? take(add(texts, "{%s}", metrics->heard)) : NULL;
}

/* ---------------------------------------------------------------- printing the table */

static bool is_in(const struct metric *metric, const char *prefix)
{
    return strncmp(metric->path, prefix, strlen(prefix)) == 0;
}

static bool is_reported(const struct metric *metric, const struct metrics *sample)
{
    if (is_in(metric, "store.") || is_in(metric, "replica."))
        return sample->has_store;
    if (is_in(metric, "scrub.") || is_in(metric, "repair.") || is_in(metric, "rebalancer.") || is_in(metric, "expiry."))
        return !sample->is_fenced;
    return sample->has_key || !is_in(metric, "security.") || is_in(metric, FIGURE_SECURITY_STATE);
}

const void *metric_field(const struct metric *metric, const struct metrics *sample)
{
    const void *field = (const char *)sample + metric->offset;
    const bool lacks_text = metric->type == METRIC_STRING && !*(const char *const *)field;
    return is_reported(metric, sample) && !lacks_text ? field : NULL;
}

static void add_value(struct status_text *text, const struct metric *metric, const void *field)
{
    char quoted[2 * HOST_WHY_BYTES];
    switch (metric->type) {
    case METRIC_U64:
        add(text, "%" PRIu64, *(const uint64_t *)field);
        break;
    case METRIC_I64:
        if (*(const int64_t *)field < 0)
            add(text, "null");
        else
            add(text, "%" PRId64, *(const int64_t *)field);
        break;
    case METRIC_UNSIGNED:
        add(text, "%u", *(const unsigned *)field);
        break;
    case METRIC_BOOL:
        add(text, "%s", *(const bool *)field ? "true" : "false");
        break;
    case METRIC_DOUBLE:
        add(text, "%.2f", *(const double *)field);
        break;
    case METRIC_LATENCY:
        for (unsigned i = 0; i < LATENCY_BUCKET_COUNT; i++)
            add(text, "%c%" PRIu64, i ? ',' : '[', ((const struct latency *)field)->counts[i]);
        add(text, "]");
        break;
    case METRIC_STRING: {
        const char *string = *(const char *const *)field;
        add(text, "%s", metric->kind == METRIC_JSON ? string : log_quote(string, quoted, sizeof quoted));
    }
    }
}

struct slice status_print(const struct metrics *sample)
{
    struct status_text text = {0};
    const char *group = "";
    size_t group_bytes = 0; /* of the open object's name, with its dot; 0: none is open */
    add(&text, "{");
    for (const struct metric *metric = METRICS; metric < METRICS + METRIC_COUNT; metric++) {
        const void *field = metric_field(metric, sample);
        const char *dot = strchr(metric->path, '.');
        const size_t prefix_bytes = dot ? (size_t)(dot - metric->path) + 1 : 0;
        if (!field)
            continue;
        if (prefix_bytes != group_bytes || strncmp(metric->path, group, group_bytes) != 0) {
            add(&text, "%s", group_bytes ? "}" : "");
            if (dot)
                add(&text, ",\"%.*s\":{", (int)prefix_bytes - 1, metric->path);
        }
        group = metric->path;
        group_bytes = prefix_bytes;
        add(&text, "%s\"%s\":", comma(&text), metric->path + prefix_bytes);
        add_value(&text, metric, field);
    }
    add(&text, "%s}", group_bytes ? "}" : "");
    return slice_copy(slice_borrow(text.at, text.used_bytes));
}

void status_describe(FILE *to)
{
    static const char *const KINDS[] = {[METRIC_COUNTER] = "counter",
                                        [METRIC_GAUGE] = "gauge",
                                        [METRIC_TEXT] = "text",
                                        [METRIC_JSON] = "JSON",
                                        [METRIC_HISTOGRAM] = "histogram"};
    char series[EXPOSITION_NAME_BYTES];
    for (const struct metric *metric = METRICS; metric < METRICS + METRIC_COUNT; metric++)
        fprintf(to, "metric\t%s\t%s\t%s\t%s\t%s\n", metric->path, KINDS[metric->kind], metric->unit, metric->help,
                series_name(metric, series));
}
