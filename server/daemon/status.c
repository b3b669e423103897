#include "server/daemon/status.h"

#include "core/check.h"
#include "core/figures.h"
#include "core/os/clock.h"
#include "core/text/json.h"
#include "net/crypto/cipher.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/** A JSON object under construction, in a buffer that is known to be large enough. */
struct status_text {
    char *at;
    size_t used_bytes;
    size_t room_bytes;
    const char *path;   /* of the last figure */
    size_t group_bytes; /* length of the group's name in `path`; 0: no group */
};

static void add_arguments(struct status_text *text, const char *format, va_list arguments)
{
    const int bytes = vsnprintf(text->at + text->used_bytes, text->room_bytes - text->used_bytes, format, arguments);
    CHECK(bytes >= 0 && text->used_bytes + (size_t)bytes < text->room_bytes);
    text->used_bytes += (size_t)bytes;
}

static void add(struct status_text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void add(struct status_text *text, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_arguments(text, format, arguments);
    va_end(arguments);
}

/** Add a figure. A path like "store.used_bytes" goes into a nested object; add a group's figures consecutively. */
static void add_figure(struct status_text *text, const char *path, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
static void add_figure(struct status_text *text, const char *path, const char *format, ...)
{
    const char *dot = strchr(path, '.');
    const size_t group_bytes = dot ? (size_t)(dot - path) : 0;
    if (group_bytes != text->group_bytes || memcmp(path, text->path, group_bytes) != 0) {
        add(text, "%s", text->group_bytes ? "}" : "");
        if (group_bytes)
            add(text, ",\"%.*s\":{", (int)group_bytes, path);
    }
    text->path = path;
    text->group_bytes = group_bytes;
    add(text, "%s\"%s\":", text->at[text->used_bytes - 1] == '{' ? "" : ",", dot ? dot + 1 : path);
    va_list arguments;
    va_start(arguments, format);
    add_arguments(text, format, arguments);
    va_end(arguments);
}

static void add_number(struct status_text *text, const char *path, uint64_t number)
{
    add_figure(text, path, "%" PRIu64, number);
}

static void add_bool(struct status_text *text, const char *path, bool is_true)
{
    add_figure(text, path, "%s", is_true ? "true" : "false");
}

static void add_host(struct status_text *text, const struct host *host, const char *address)
{
    char digest[CONFIG_ID_TEXT_BYTES];
    char name[6 * CLUSTER_NAME_BYTES_MAX + 16];
    add_number(text, "v", 1);
    add_figure(text, "host", "\"%s\"", host->id.text);
    if (host->cluster->host_count > 0) { /* A joined host whose store is damaged does not know them. */
        add_figure(text, "cluster", "%s", log_quote(host->cluster->name, name, sizeof name));
        add_figure(text, FIGURE_GENESIS, "\"%s\"", config_id_print(host->cluster->digest, digest));
    }
    /* As text: a JSON number may lose the lower bits of 64. */
    add_figure(text, "incarnation", "\"%016" PRIx64 "\"", host->incarnation);
    add_figure(text, "version", "\"%d.%d.%d\"", AREG_VERSION_MAJOR, AREG_VERSION_MINOR, AREG_VERSION_PATCH);
    add_number(text, "protocol", PROTOCOL_VERSION);
    add_bool(text, FIGURE_CAN_DECIDE, true);
    add_number(text, FIGURE_HISTORY_MAX, HISTORY_COUNT_MAX);
    add_figure(text, "address", "\"%s\"", address);
    add_number(text, FIGURE_UPTIME_S, (clock_now_ns() - host->started_ns) / UINT64_C(1000000000));
    add_figure(text, FIGURE_SYNC, "\"%s\"", SETTINGS[SETTING_STORAGE_SYNC].choices[host->settings.sync]);
    add_bool(text, FIGURE_HAS_LOST_DATA, atomic_load(&host->has_lost_data) || host_is_fenced(host));
}

static void add_fence(struct status_text *text, enum fence_state state, const char *why)
{
    static const char *const STATES[] = {[FENCE_NONE] = "none",
                                         [FENCE_WAITING] = "waiting",
                                         [FENCE_WENT_BACK] = "went_back",
                                         [FENCE_DAMAGED] = "damaged"};
    char quoted[2 * HOST_WHY_BYTES];
    add_figure(text, FIGURE_FENCE, "\"%s\"", STATES[state]);
    add_figure(text, FIGURE_FENCE_WHY, "%s", log_quote(state == FENCE_NONE ? "" : why, quoted, sizeof quoted));
}

static void add_store(struct status_text *text, const struct store_stats *store)
{
    static const char *const LIMITS[] = {
        [STORE_LIMIT_DISK] = "disk", [STORE_LIMIT_QUOTA] = "quota", [STORE_LIMIT_FILE_SIZE] = "file_size"};
    add_number(text, FIGURE_REGISTER_COUNT, store->register_count);
    add_number(text, "store.entry_count", store->entry_count);
    add_number(text, FIGURE_FRAGMENT_BYTES, store->fragment_bytes);
    add_number(text, FIGURE_USED_BYTES, store->used_bytes);
    add_number(text, FIGURE_FILE_BYTES, store->file_bytes);
    add_number(text, FIGURE_QUOTA_BYTES, store->quota_bytes);
    add_number(text, FIGURE_DISK_FREE_BYTES, store->disk_free_bytes);
    add_number(text, FIGURE_FREE_BYTES, store->free_bytes);
    add_figure(text, FIGURE_LIMITED_BY, "\"%s\"", LIMITS[store->limit]);
    add_bool(text, FIGURE_IS_FULL, store->is_full);
}

static void add_replica(struct status_text *text, const struct replica *replica)
{
    struct replica_counters counters;
    replica_counters(replica, &counters);
    add_number(text, FIGURE_PUTS, counters.puts);
    add_number(text, FIGURE_PUT_BYTES, counters.put_bytes);
    add_number(text, "replica.puts_stale", counters.puts_stale);
    add_number(text, "replica.confirms", counters.confirms);
    add_number(text, "replica.trims", counters.trims);
    add_number(text, "replica.trims_forced", counters.trims_forced);
    add_number(text, FIGURE_DAMAGED, counters.damaged);
    add_number(text, "replica.full", counters.full);
    add_number(text, "replica.invalid", counters.invalid);
    add_number(text, FIGURE_MEMBERSHIPS, counters.memberships);
    add_number(text, "replica.retired", counters.retired);
    add_number(text, "replica.registers_deleted", counters.registers_deleted);
    add_number(text, "replica.successors_refused", counters.successors_refused);
    add_number(text, "replica.adoptions", counters.adoptions);
}

static void add_writer(struct status_text *text, const struct writer_figures *writer, const struct work_figures *queue)
{
    add_number(text, "writer.queued_messages", queue->message_count);
    add_number(text, "writer.queued_bytes", queue->bytes);
    add_number(text, "writer.batches", writer->batch_count);
    add_number(text, "writer.sweeps", writer->sweep_count);
    add_number(text, "writer.messages", writer->message_count);
    add_figure(text, "writer.messages_per_batch", "%.2f",
               writer->batch_count ? (double)writer->message_count / (double)writer->batch_count : 0.0);
    add_number(text, FIGURE_COMMIT_P50_US, latency_percentile_us(&writer->commits, 50));
    add_number(text, FIGURE_COMMIT_P99_US, latency_percentile_us(&writer->commits, 99));
    add_number(text, "writer.commit_max_us", writer->commits.max_us);
    add_number(text, "writer.full", writer->full_count);
    add_number(text, "writer.lost", writer->lost_count);
    add_number(text, "writer.failed_batches", writer->failed_count);
}

static void add_service(struct status_text *text, const struct service_figures *service, const struct net_counters *net)
{
    add_number(text, "service.reads", service->read_count);
    add_number(text, FIGURE_GETS, service->get_count);
    add_number(text, "service.reads_failed", service->read_failed_count);
    add_number(text, "service.writes", service->write_count);
    add_number(text, "service.settles", service->settle_count);
    add_number(text, "service.busy", service->busy_count);
    add_number(text, "service.confirms_dropped", service->confirm_dropped_count);
    add_number(text, "service.malformed", service->malformed_count + net->packets_malformed);
    add_number(text, "service.other_versions", service->version_count);
    add_number(text, "net.packets_in", net->packets_received);
    add_number(text, "net.packets_out", net->packets_sent);
    add_number(text, "net.packets_unsent", net->packets_unsent);
    add_number(text, "net.bytes_in", net->bytes_received);
    add_number(text, "net.bytes_out", net->bytes_sent);
}

static void add_scrub(struct status_text *text, const struct scrub_state *scrub)
{
    const uint64_t wall_s = (uint64_t)time(NULL);
    add_bool(text, FIGURE_SCRUB_IS_RUNNING, scrub->figures.is_running);
    add_bool(text, FIGURE_SCRUB_CHECKS_INDEX, scrub->checks_index);
    add_number(text, FIGURE_SCRUB_REGISTERS, scrub->figures.register_count);
    add_number(text, FIGURE_SCRUB_BYTES, scrub->figures.bytes);
    add_number(text, FIGURE_SCRUB_DAMAGED, scrub->figures.damaged_count);
    if (scrub->figures.ended_s == 0)
        add_figure(text, FIGURE_SCRUB_AGE_S, "null");
    else
        add_number(text, FIGURE_SCRUB_AGE_S, wall_s > scrub->figures.ended_s ? wall_s - scrub->figures.ended_s : 0);
    add_number(text, FIGURE_SCRUB_EVERY_S, scrub->pace.every_s);
    add_number(text, FIGURE_SCRUB_BYTES_PER_S, scrub->pace.bytes_per_s);
}

static void add_lacks(struct status_text *text, const struct reported_lacks *lacks)
{
    const uint64_t missing_ns = lacks->missing_since_ns ? clock_now_ns() - lacks->missing_since_ns : 0;
    add(text,
        ":{\"is_catching_up\":%s,\"missing\":%" PRIu64 ",\"missing_s\":%" PRIu64 ",\"damaged\":%" PRIu64
        ",\"lost\":%" PRIu64 ",\"bad_records\":%" PRIu64 "}",
        lacks->is_catching_up ? "true" : "false", lacks->counts[LACK_MISSING], missing_ns / UINT64_C(1000000000),
        lacks->counts[LACK_DAMAGED], lacks->counts[LACK_LOST], lacks->counts[LACK_BAD_RECORD]);
}

/* Escapes can make a key six times as long. Keys that do not fit are left out. */
static void add_examples(struct status_text *text, uint32_t shard, const struct examples *examples)
{
    static const char *const STATES[] = {
        [LACK_MISSING] = "missing", [LACK_DAMAGED] = "damaged", [LACK_BAD_RECORD] = "bad_record", [LACK_LOST] = "lost"};
    char list[2 * AREG_KEY_BYTES_MAX];
    long list_bytes = 0;
    struct slice key;
    FILE *to = examples->count > 0 ? fmemopen(list, sizeof list, "w") : NULL;
    for (size_t cursor = 0; to && examples_next(examples, &cursor, &key);) {
        fprintf(to, "%s{\"shard\":%" PRIu32 ",", list_bytes ? "," : "", shard);
        json_print_member(to, "key", key.at, key.bytes);
        fprintf(to, ",\"state\":\"%s\"}", STATES[examples->lack]);
        if (fflush(to) != 0 || ftell(to) >= (long)sizeof list - 1)
            break;
        list_bytes = ftell(to);
    }
    if (to)
        fclose(to);
    add_figure(text, FIGURE_REPAIR_KEYS, "[%.*s]", (int)list_bytes, list_bytes ? list : "");
}

static void add_repair(struct status_text *text, const struct repair_figures *repair)
{
    add_bool(text, FIGURE_REPAIR_IS_RUNNING, repair->is_asked);
    add_number(text, FIGURE_REPAIR_COMPARED, repair->counters.compared_count);
    add_number(text, FIGURE_REPAIR_FRAGMENTS, repair->counters.fragment_count);
    add_number(text, FIGURE_REPAIR_BYTES, repair->counters.fragment_bytes);
    add_figure(text, FIGURE_REPAIR_SHARDS, "{");
    for (unsigned i = 0; i < repair->shard_count; i++) {
        if (i < repair->named_count)
            add(text, "%s\"%" PRIu32 "\"", i ? "," : "", repair->shards[i].shard);
        else
            add(text, "%s\"*\"", i ? "," : "");
        add_lacks(text, &repair->shards[i]);
    }
    add(text, "}");
    add_examples(text, repair->example_shard, &repair->examples);
}

static void add_open_callers(struct status_text *text, const struct gate_figures *gate)
{
    add_figure(text, FIGURE_OPEN_CALLERS, "[");
    for (unsigned i = 0; i < gate->open_caller_count; i++) {
        const struct open_caller *caller = &gate->open_callers[i];
        add(text, "%s{\"address\":\"%s\",\"connections\":%u,\"idle_s\":%" PRIu64 "}", i ? "," : "", caller->address,
            caller->connection_count, caller->idle_ms / 1000);
    }
    add(text, "]");
}

static void add_security(struct status_text *text, const struct security_figures *security)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    add_figure(text, FIGURE_SECURITY_STATE, "\"%s\"",
               !security                    ? "off"
               : security->keeper.is_closed ? "closed"
                                            : "open");
    if (!security)
        return;
    add_figure(text, FIGURE_SECURITY_KEY, "\"%s\"", public_key_print(&security->keeper.key, key));
    add_figure(text, FIGURE_SECURITY_CIPHER, "\"%s\"", cipher_library());
    add_bool(text, FIGURE_SECURITY_IS_CONFIRMED, security->keeper.is_confirmed);
    add_figure(text, FIGURE_SECURITY_LIST, "\"");
    for (unsigned i = 0; i < DIGEST_BYTES; i++)
        add(text, "%02x", security->keeper.digest[i]);
    add(text, "\"");
    add_number(text, FIGURE_SEALED_CONNECTIONS, security->gate.sealed_count);
    add_number(text, FIGURE_OPEN_CONNECTIONS, security->gate.open_count);
    add_number(text, FIGURE_HANDSHAKES, security->gate.handshake_count);
    add_number(text, FIGURE_REFUSED_UNLISTED, security->refusals.counts[REFUSAL_UNLISTED]);
    add_number(text, FIGURE_REFUSED_REMOVED, security->refusals.counts[REFUSAL_REMOVED]);
    add_number(text, FIGURE_REFUSED_OPEN, security->refusals.counts[REFUSAL_OPEN]);
    add_number(text, FIGURE_REFUSED_HANDSHAKES, security->refusals.counts[REFUSAL_HANDSHAKE]);
    add_number(text, FIGURE_FORGED_PACKETS, security->refusals.counts[REFUSAL_FORGED]);
    add_number(text, FIGURE_DENIED_REQUESTS, security->refusals.denied_count);
    add_open_callers(text, &security->gate);
}

bool status_print_transfers(struct store_txn *txn, char *to, size_t room_bytes)
{
    struct stored_transfer job;
    enum areg_error error;
    size_t used_bytes = 0;
    to[0] = 0;
    for (uint32_t slot = 1; (error = store_transfer_next(txn, &slot, &job)) == AREG_OK; slot++) {
        const struct transfer_progress *progress = &job.progress;
        struct slice descriptor;
        struct config config;
        uint32_t found = slot;
        if ((progress->parts_given & ~progress->parts_moved) == 0)
            continue;
        if (store_config_next(txn, &found, &descriptor) != AREG_OK || found != slot ||
            config_decode(descriptor, &config) != AREG_OK)
            return false;
        const char *state = progress->is_paused ? "paused" : progress->stuck_count > 0 ? "stuck" : "moving";
        used_bytes +=
            (size_t)snprintf(to + used_bytes, room_bytes - used_bytes, "%s\"%" PRIu32 "/c%" PRIu32 "\":\"%s\"",
                             used_bytes > 0 ? "," : "", config.shard, config.index, state);
        if (used_bytes >= room_bytes)
            return false;
    }
    return error == AREG_ENOTFOUND;
}

size_t status_print(const struct status_sources *sources, char *to, size_t room_bytes)
{
    struct status_text text = {.at = to, .room_bytes = room_bytes, .path = ""};
    add(&text, "{");
    add_host(&text, sources->host, sources->address);
    add_fence(&text, host_fence_state(sources->host), sources->fence_why);
    if (sources->store) {
        add_store(&text, sources->store);
        add_replica(&text, sources->host->replica);
    }
    add_writer(&text, sources->writer, sources->queue);
    add_service(&text, sources->service, sources->net);
    if (!host_is_fenced(sources->host)) {
        add_scrub(&text, &sources->repair->scrub);
        add_repair(&text, sources->repair);
    }
    add_security(&text, sources->security);
    if (sources->transfers)
        add_figure(&text, FIGURE_TRANSFERS, "{%s}", sources->transfers);
    if (sources->heard)
        add_figure(&text, FIGURE_HEARD_MS, "{%s}", sources->heard);
    add(&text, "%s}", text.group_bytes ? "}" : "");
    return text.used_bytes;
}
