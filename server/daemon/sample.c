#include "server/daemon/sample.h"

#include "core/base/time_units.h"
#include "core/os/clock_id.h"
#include "net/crypto/cipher.h"
#include "server/daemon/readiness.h"

#include <inttypes.h>
#include <string.h>

static const char *print_numbers(struct status_texts *texts, const struct settings *settings)
{
    struct json_writer json = status_begin_json(texts);
    json_begin_object(&json, NULL);
    for (enum setting_id id = 0; id < SETTING_COUNT; id++)
        if (setting_is_number(id))
            json_uint(&json, SETTINGS[id].name, settings_number(settings, id));
    json_end_object(&json);
    return status_end_json(texts, &json);
}

static void derive_process(struct metrics *sample, struct host *host, struct status_texts *texts)
{
    sample->metrics_address = host->metrics_address;
    sample->mount = host_settings(host).mount;
    sample->founder = host_settings(host).founder == FOUNDER_HOSTS ? "hosts" : NULL;
    sample->has_store = host->store != NULL;
    sample->has_lost_files = host->store && store_has_lost_files(host->store);
    sample->has_key = host->keyring != NULL;
    sample->is_ready = !readiness_problem(host);
    sample->batch_age_us = host_batch_age_ns(host) / US;
    sample->recent_commit_us = recent_usual_us(&sample->writer.recent_commits, clock_now_ns());
    sample->clock_id = status_add_text(texts, "%016" PRIx64, clock_id());
    sample->can_mend = host->can_mend;
    sample->has_index = strstr(host->damage, STORE_LOG_DAMAGE) != NULL;
    sample->settings = host_settings(host);
    sample->sync = SETTINGS[SETTING_STORAGE_SYNC].choices[sample->settings.sync];
    sample->numbers = print_numbers(texts, &sample->settings);
}

static const char *print_open_callers(struct status_texts *texts, const struct gate_figures *gate)
{
    struct json_writer json = status_begin_json(texts);
    json_begin_array(&json, NULL);
    for (unsigned i = 0; i < gate->open_caller_count; i++) {
        const struct open_caller *caller = &gate->open_callers[i];
        json_begin_object(&json, NULL);
        json_string(&json, "address", caller->address);
        json_uint(&json, "connections", caller->connection_count);
        json_uint(&json, "idle_s", caller->idle_ms / 1000);
        json_end_object(&json);
    }
    json_end_array(&json);
    return status_end_json(texts, &json);
}

static void derive_security(struct metrics *sample, struct status_texts *texts)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    char digest[2 * DIGEST_BYTES + 1];
    for (size_t i = 0; i < DIGEST_BYTES; i++)
        snprintf(&digest[2 * i], sizeof digest - 2 * i, "%02x", sample->allow.digest[i]);
    sample->security_state = sample->allow.is_closed ? "closed" : "open";
    sample->key = status_add_text(texts, "%s", public_key_print(&sample->allow.key, key));
    sample->cipher = cipher_library();
    sample->list_digest = status_add_text(texts, "%s", digest);
    sample->open_callers = print_open_callers(texts, &sample->gate);
}

void sample_complete(struct status_sample *sample, struct host *host, struct store_txn *txn)
{
    struct config_snapshot *configs = txn ? host_configs(host) : NULL;
    const struct status_source source = {
        .id = &host->id,
        .incarnation = host->incarnation,
        .cluster = host->cluster,
        .fence = host_fence_state(host),
        .was_refused = atomic_load(&host->has_lost_data),
        .started_ns = host->started_ns,
        .now_ns = clock_now_ns(),
        .wall_s = clock_wall_ns() / SECOND,
        .txn = txn,
        .replica = host->replica,
        .configs = configs,
    };
    sample->texts.used_bytes = 0;
    derive_process(&sample->metrics, host, &sample->texts);
    sample->metrics.security_state = "off";
    if (host->keyring)
        derive_security(&sample->metrics, &sample->texts);
    status_derive(sample, &source);
    config_snapshot_unref(configs);
}
