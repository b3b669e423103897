#include "server/daemon/status.h"

#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/text/json_writer.h"
#include "reconfig/health/lost.h"
#include "server/replica/keep.h"
#include "server/replica/recognition.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

/*
 * The room of a status, at most: 12 KiB for names and numbers, 14 KiB for texts with small limits, 22 KiB for two lists
 * of shards, and the transfers. The figures of other hosts come last, and are left out if they do not fit.
 */
enum { TEXTS_BYTES_MAX = STATUS_BYTES_MAX - (12 << 10), TRANSFERS_BYTES_MAX = 15 << 10, QUOTED_BYTES_MAX = 1 << 10 };

/* Contacts that are greeted out of turn after a status, so that the next one shows a link that has failed. */
enum { GREETED_COUNT = 16 };

/* Room for the name of a member that is made of numbers, such as "12/c3". */
enum { NAME_BYTES = 32 };

/* ---------------------------------------------------------------- the texts of a sample */

static const char *take_text(struct status_texts *texts, size_t bytes)
{
    const char *text = texts->at + texts->used_bytes;
    texts->used_bytes += bytes + 1;
    CHECK(texts->used_bytes < sizeof texts->at);
    return text;
}

const char *status_add_text(struct status_texts *texts, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const int bytes = vsnprintf(texts->at + texts->used_bytes, sizeof texts->at - texts->used_bytes, format, arguments);
    va_end(arguments);
    CHECK(bytes >= 0);
    return take_text(texts, (size_t)bytes);
}

struct json_writer status_begin_json(struct status_texts *texts)
{
    return json_writer_in(texts->at + texts->used_bytes, sizeof texts->at - texts->used_bytes);
}

const char *status_end_json(struct status_texts *texts, const struct json_writer *json)
{
    CHECK(!json->is_cut);
    return take_text(texts, json->used_bytes);
}

/* ---------------------------------------------------------------- objects and arrays */

static const char *name_of_shard(uint32_t shard, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "%" PRIu32, shard);
    return name;
}

const char *status_print_heard(struct heartbeat *heartbeat, uint64_t now_ns, char to[STATUS_HEARD_BYTES])
{
    char name[HOST_ID_BYTES_MAX + ADDRESS_BYTES_MAX + 2];
    struct json_writer json = json_writer_in(to, STATUS_HEARD_BYTES);
    json_begin_object(&json, NULL);
    FOR_EACH_CONTACT (contact, &heartbeat->contacts) {
        if (contact->heard_ns == 0)
            continue;
        snprintf(name, sizeof name, "%.*s@%.*s", HOST_ID_BYTES_MAX, contact->heard_id.text, ADDRESS_BYTES_MAX,
                 contact->address);
        json_uint(&json, name, heartbeat_silence_ns(contact, now_ns) / MS);
    }
    json_end_object(&json);
    heartbeat_add_round(heartbeat, now_ns, GREETED_COUNT);
    return json.is_cut ? NULL : to;
}

static const char *print_lacks(struct status_texts *texts, const struct task_status *repair, uint64_t now_ns)
{
    char name[NAME_BYTES];
    struct json_writer json = status_begin_json(texts);
    json_begin_object(&json, NULL);
    for (unsigned i = 0; i < repair->shard_count; i++) {
        const struct reported_lacks *lacks = &repair->shards[i];
        json_begin_object(&json, i < repair->named_count ? name_of_shard(lacks->shard, name) : "*");
        json_bool(&json, "is_catching_up", lacks->is_catching_up);
        json_uint(&json, "missing", lacks->counts[LACK_MISSING]);
        json_uint(&json, "missing_s", lacks->missing_since_ns ? (now_ns - lacks->missing_since_ns) / SECOND : 0);
        json_uint(&json, "damaged", lacks->counts[LACK_DAMAGED]);
        json_uint(&json, "lost", lacks->counts[LACK_LOST]);
        json_uint(&json, "bad_records", lacks->counts[LACK_BAD_RECORD]);
        if (lacks->hollow.bits) {
            json_uint(&json, "hollow", lacks->counts[LACK_HOLLOW]);
            json_uint(&json, "hollow_positions", lacks->hollow.bits);
        }
        if (lacks->is_unchecked)
            json_uint(&json, "unchecked_from", lacks->unchecked_index);
        json_end_object(&json);
    }
    json_end_object(&json);
    return status_end_json(texts, &json);
}

/* Escapes can make a key six times as long. Keys that do not fit are left out. */
static const char *print_examples(struct status_texts *texts, const struct map_pool *pool, uint32_t shard,
                                  const struct examples *examples)
{
    static const char *const STATES[] = {[LACK_MISSING] = "missing",
                                         [LACK_HOLLOW] = "hollow",
                                         [LACK_DAMAGED] = "damaged",
                                         [LACK_BAD_RECORD] = "bad_record",
                                         [LACK_LOST] = "lost"};
    enum { LIST_BYTES_MAX = 3 * AREG_KEY_BYTES_MAX };
    struct slice key;
    struct json_writer json = status_begin_json(texts);
    json_begin_array(&json, NULL);
    for (size_t cursor = 0; examples->count > 0 && examples_next(examples, &cursor, &key);) {
        struct json_writer longer = json;
        json_begin_object(&longer, NULL);
        json_uint(&longer, "shard", shard);
        lost_key_print_json(&longer, pool ? &pool->pool : NULL, key);
        json_string(&longer, "state", STATES[examples->lack]);
        json_end_object(&longer);
        if (longer.is_cut || longer.used_bytes >= LIST_BYTES_MAX)
            break;
        json = longer;
    }
    json_end_array(&json);
    return status_end_json(texts, &json);
}

/** The host's unfinished transfers. NULL: there are too many, or they cannot be read. */
static const char *print_transfers(struct status_texts *texts, const struct config_snapshot *configs,
                                   struct store_txn *txn)
{
    char name[NAME_BYTES];
    struct json_writer json = status_begin_json(texts);
    json_begin_object(&json, NULL);
    for (const struct config_entry *entry = configs->joined; entry < configs->joined + configs->joined_count; entry++) {
        struct stored_transfer job;
        if (!config_entry_is_pending(entry))
            continue;
        if (store_transfer_get(txn, entry->slot, &job) != AREG_OK || json.used_bytes >= TRANSFERS_BYTES_MAX)
            return NULL;
        if ((job.progress.parts_given & ~job.progress.parts_moved) == 0)
            continue;
        snprintf(name, sizeof name, "%" PRIu32 "/c%" PRIu32, entry->shard, entry->index);
        json_string(&json, name, job.progress.is_paused ? "paused" : job.progress.stuck_count > 0 ? "stuck" : "moving");
    }
    json_end_object(&json);
    return status_end_json(texts, &json);
}

static const char *print_pending(struct status_texts *texts, const struct config_snapshot *configs)
{
    char name[NAME_BYTES];
    struct json_writer json = status_begin_json(texts);
    json_begin_array(&json, NULL);
    for (const struct config_entry *entry = configs->joined; entry < configs->joined + configs->joined_count; entry++) {
        if (!config_entry_is_pending(entry) || texts->used_bytes + json.used_bytes + NAME_BYTES >= TEXTS_BYTES_MAX)
            continue;
        snprintf(name, sizeof name, "%" PRIu32 "/c%" PRIu32, entry->shard, entry->index);
        json_string(&json, NULL, name);
    }
    json_end_array(&json);
    return status_end_json(texts, &json);
}

struct restored_shard {
    bool is_served; /* a configuration from before `aregd --accept-data` is not retired */
    bool is_kept;   /* see server/replica/keep.h */
};

/* The caller finishes the table. Without memory, it lacks some shards. */
static struct shard_table find_restored_shards(struct store_txn *txn, const struct config_snapshot *configs)
{
    struct shard_table shards = {.slot_bytes = sizeof(struct restored_shard)};
    uint32_t last_slot;
    const bool is_restored = keep_last_slot(txn, &last_slot) == AREG_OK;
    for (uint32_t i = 0; i < configs->joined_count; i++) {
        const struct config_entry *entry = &configs->joined[i];
        const bool is_served = entry->next != LINK_FINALIZED && entry->slot <= last_slot;
        const bool may_be_kept =
            entry->next == LINK_FINALIZED && (is_restored || map_has_dropped(configs->map, entry->shard));
        bool is_kept = entry->awaits_release;
        if (may_be_kept && keep_has(txn, entry->slot, &is_kept) != AREG_OK)
            continue;
        struct restored_shard *shard = is_served || is_kept ? shard_table_take(&shards, entry->shard) : NULL;
        if (shard)
            *shard = (struct restored_shard){shard->is_served || is_served, shard->is_kept || is_kept};
    }
    return shards;
}

/* With more shards than a cluster file can have, the list ends with "*", which stands for all others. */
static const char *print_shard_set(struct status_texts *texts, const struct shard_table *shards, bool of_kept)
{
    unsigned count = 0;
    struct json_writer json = status_begin_json(texts);
    json_begin_array(&json, NULL);
    for (uint32_t i = 0; i < shards->count && count <= SHARD_COUNT_MAX; i++) {
        const struct restored_shard *shard = shards->entries[i].slot;
        if (!(of_kept ? shard->is_kept : shard->is_served))
            continue;
        if (count++ < SHARD_COUNT_MAX)
            json_uint(&json, NULL, shards->entries[i].shard);
        else
            json_string(&json, NULL, "*");
    }
    json_end_array(&json);
    return status_end_json(texts, &json);
}

/* NULL: there is no room. */
static const char *print_tombstones(struct status_texts *texts, const struct map *map, const uint64_t *counts)
{
    enum { POOL_BYTES_MAX = 36 };
    char name[NAME_BYTES];
    if (texts->used_bytes + (size_t)map->pool_count * POOL_BYTES_MAX >= TEXTS_BYTES_MAX)
        return NULL;
    struct json_writer json = status_begin_json(texts);
    json_begin_object(&json, NULL);
    for (unsigned i = 0; i < map->pool_count; i++)
        if (counts[i] > 0)
            json_uint(&json, name_of_shard(map->pools[i].pool.shard_first, name), counts[i]);
    json_end_object(&json);
    return status_end_json(texts, &json);
}

/* NULL: there is no room. */
static const char *print_garbage(struct status_texts *texts, const struct garbage_status *status)
{
    enum { POOL_BYTES_MAX = 96 };
    char name[NAME_BYTES];
    if (texts->used_bytes + (size_t)status->count * POOL_BYTES_MAX >= TEXTS_BYTES_MAX)
        return NULL;
    struct json_writer json = status_begin_json(texts);
    json_begin_object(&json, NULL);
    for (const struct pool_garbage *pool = status->pools; pool < status->pools + status->count; pool++) {
        json_begin_object(&json, name_of_shard(pool->shard_first, name));
        json_uint(&json, "bytes", pool->bytes);
        json_uint(&json, "uploads", pool->upload_count);
        json_bool(&json, "is_held", pool->is_held);
        json_end_object(&json);
    }
    json_end_object(&json);
    return status_end_json(texts, &json);
}

/* NULL: there is no room. */
static const char *print_usage(struct status_texts *texts, const struct usage_status *status)
{
    enum { POOL_BYTES_MAX = 88 };
    char name[NAME_BYTES];
    if (texts->used_bytes + (size_t)status->count * POOL_BYTES_MAX >= TEXTS_BYTES_MAX)
        return NULL;
    struct json_writer json = status_begin_json(texts);
    json_begin_object(&json, NULL);
    for (const struct pool_usage *pool = status->pools; pool < status->pools + status->count; pool++) {
        json_begin_array(&json, name_of_shard(pool->shard_first, name));
        json_uint(&json, NULL, pool->slot_count);
        json_uint(&json, NULL, pool->key_count);
        json_uint(&json, NULL, pool->value_bytes);
        json_uint(&json, NULL, pool->fragment_bytes);
        json_end_array(&json);
    }
    json_end_object(&json);
    return status_end_json(texts, &json);
}

/* ---------------------------------------------------------------- completing a sample */

static void derive_host(struct metrics *sample, const struct status_source *source, struct status_texts *texts)
{
    static const char *const STATES[] = {[FENCE_NONE] = "none",
                                         [FENCE_WAITING] = "waiting",
                                         [FENCE_WENT_BACK] = "went_back",
                                         [FENCE_DAMAGED] = "damaged"};
    char digest[CONFIG_ID_TEXT_BYTES];
    sample->format_version = 1;
    sample->host = source->id->text;
    if (source->cluster->host_count > 0) { /* A joined host whose store is damaged does not know them. */
        sample->cluster = source->cluster->name;
        sample->genesis = status_add_text(texts, "%s", config_id_print(source->cluster->digest, digest));
    }
    /* As text: a JSON number may lose the lower bits of 64. */
    sample->incarnation = status_add_text(texts, "%016" PRIx64, source->incarnation);
    sample->version = status_add_text(texts, "%d.%d.%d", AREG_VERSION_MAJOR, AREG_VERSION_MINOR, AREG_VERSION_PATCH);
    sample->protocol = PROTOCOL_VERSION;
    sample->can_decide = sample->can_compact = true;
    sample->history_max = HISTORY_COUNT_MAX;
    sample->now_ns = source->now_ns;
    sample->uptime_s = (source->now_ns - source->started_ns) / SECOND;
    sample->is_fenced = source->fence == FENCE_WENT_BACK || source->fence == FENCE_DAMAGED;
    sample->has_lost_data =
        sample->is_fenced || (source->was_refused && source->configs &&
                              recognition_is_lacking(source->configs, source->id, source->incarnation));
    sample->fence_state = STATES[source->fence];
    sample->fence_why = status_add_text(texts, "%s", source->fence == FENCE_NONE ? "" : sample->fence_why);
}

static void derive_work(struct metrics *sample, const struct status_source *source, struct status_texts *texts)
{
    static const char *const LIMITS[] = {
        [STORE_LIMIT_DISK] = "disk", [STORE_LIMIT_QUOTA] = "quota", [STORE_LIMIT_FILE_SIZE] = "file_size"};
    const struct writer_figures *writer = &sample->writer;
    const uint64_t ended_s = sample->repair.scrub.figures.ended_s;
    sample->limited_by = LIMITS[sample->store.limit];
    sample->messages_per_batch = writer->batch_count ? (double)writer->message_count / (double)writer->batch_count : 0;
    sample->commit_p50_us = histogram_quantile(&writer->commits_us, 50000);
    sample->commit_p99_us = histogram_quantile(&writer->commits_us, 99000);
    sample->service.malformed_count += sample->net.packets_malformed;
    sample->scrub_age_s = ended_s == 0 ? -1 : (int64_t)(source->wall_s > ended_s ? source->wall_s - ended_s : 0);
    sample->held_up = status_add_text(texts, "%s", sample->repair.rebalancer.held_up);
    sample->stuck_intent = status_add_text(texts, "%s", sample->repair.expiry.stuck);
    sample->repair_shards = print_lacks(texts, &sample->repair, source->now_ns);
    sample->repair_keys = "[]";
    sample->pool_garbage = sample->pool_usage = NULL;
}

static void derive_tombstones(struct metrics *sample, const struct status_source *source, struct status_texts *texts)
{
    const struct config_snapshot *configs = source->configs;
    uint64_t counts[POOL_COUNT_MAX + 1] = {0};
    sample->kept_tombstone_count = 0;
    for (uint32_t i = 0; i < configs->joined_count && sample->store.tombstone_count > 0; i++) {
        const struct config_entry *entry = &configs->joined[i];
        const struct map_pool *pool = entry->is_final ? map_pool_of_shard(configs->map, entry->shard) : NULL;
        uint64_t count;
        if (!pool || store_tombstones_get(source->txn, entry->slot, &count) != AREG_OK)
            continue;
        counts[pool - configs->map->pools] += count;
        sample->kept_tombstone_count += entry->kind >= POOL_TRANSACTIONAL ? 0 : count;
    }
    sample->pool_tombstones = print_tombstones(texts, configs->map, counts);
}

static void derive_configs(struct metrics *sample, const struct status_source *source, struct status_texts *texts)
{
    const struct config_snapshot *configs = source->configs;
    struct shard_table shards = find_restored_shards(source->txn, configs);
    sample->map_serial = configs->map->serial;
    sample->restored_serial = keep_restored_serial(source->txn);
    sample->transfers = print_transfers(texts, configs, source->txn);
    sample->restored_shards = print_shard_set(texts, &shards, false);
    sample->kept_shards = print_shard_set(texts, &shards, true);
    sample->is_restored = strcmp(sample->restored_shards, "[]") != 0;
    shard_table_fini(&shards);
    const uint32_t shard = sample->repair.example_shard;
    sample->repair_keys =
        print_examples(texts, map_pool_of_shard(configs->map, shard), shard, &sample->repair.examples);
    derive_tombstones(sample, source, texts);
    sample->pool_garbage = print_garbage(texts, &sample->repair.garbage);
    sample->pool_usage = print_usage(texts, &sample->repair.usage);
}

void status_derive(struct status_sample *sample, const struct status_source *source)
{
    struct metrics *metrics = &sample->metrics;
    struct status_texts *texts = &sample->texts;
    derive_host(metrics, source, texts);
    derive_work(metrics, source, texts);
    if (source->txn) {
        replica_counters(source->replica, &metrics->replica);
        derive_configs(metrics, source, texts);
    }
    const bool has_room = metrics->heard && texts->used_bytes + strlen(metrics->heard) < TEXTS_BYTES_MAX;
    metrics->heard = has_room ? status_add_text(texts, "%s", metrics->heard) : NULL;
    metrics->pending = source->txn ? print_pending(texts, source->configs) : NULL;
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

/* Escapes can make a text six times as long. It is shortened until it fits. */
static void print_text(struct json_writer *json, const char *name, const char *text)
{
    char quoted[QUOTED_BYTES_MAX];
    struct json_writer trial = {.is_cut = true};
    for (size_t bytes = strlen(text); trial.is_cut; bytes--) {
        trial = json_writer_in(quoted, sizeof quoted);
        json_substring(&trial, NULL, text, bytes);
    }
    json_raw(json, name, quoted);
}

static void print_value(struct json_writer *json, const char *name, const struct metric *metric, const void *field)
{
    switch (metric->type) {
    case METRIC_U64:
        json_uint(json, name, *(const uint64_t *)field);
        break;
    case METRIC_I64:
        if (*(const int64_t *)field < 0)
            json_null(json, name);
        else
            json_int(json, name, *(const int64_t *)field);
        break;
    case METRIC_UNSIGNED:
        json_uint(json, name, *(const unsigned *)field);
        break;
    case METRIC_BOOL:
        json_bool(json, name, *(const bool *)field);
        break;
    case METRIC_DOUBLE:
        json_fixed(json, name, *(const double *)field, 2);
        break;
    case METRIC_LATENCY:
        json_begin_array(json, name);
        for (unsigned i = 0; i < LATENCY_BUCKET_COUNT; i++)
            json_uint(json, NULL, ((const struct latency *)field)->counts[i]);
        json_end_array(json);
        break;
    case METRIC_STRING:
        if (metric->kind == METRIC_JSON)
            json_raw(json, name, *(const char *const *)field);
        else
            print_text(json, name, *(const char *const *)field);
        break;
    }
}

struct slice status_print(const struct metrics *sample)
{
    char text[STATUS_BYTES_MAX];
    char group[NAME_BYTES] = ""; /* the name of the inner object that is open */
    struct json_writer json = json_writer_in(text, sizeof text);
    json_begin_object(&json, NULL);
    for (const struct metric *metric = METRICS; metric < METRICS + METRIC_COUNT; metric++) {
        const void *field = metric_field(metric, sample);
        const char *dot = strchr(metric->path, '.');
        const size_t group_bytes = dot ? (size_t)(dot - metric->path) : 0;
        if (!field)
            continue;
        if (group_bytes != strlen(group) || strncmp(metric->path, group, group_bytes) != 0) {
            if (group[0])
                json_end_object(&json);
            snprintf(group, sizeof group, "%.*s", (int)group_bytes, metric->path);
            if (group[0])
                json_begin_object(&json, group);
        }
        print_value(&json, dot ? dot + 1 : metric->path, metric, field);
    }
    if (group[0])
        json_end_object(&json);
    json_end_object(&json);
    CHECK(!json.is_cut);
    return slice_copy(slice_borrow(text, json.used_bytes));
}
