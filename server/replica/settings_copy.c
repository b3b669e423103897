#include "server/replica/settings_copy.h"

#include "server/replica/engine.h"

#include <string.h>

enum areg_error settings_copy_get(struct store_txn *txn, struct cluster_settings *settings)
{
    struct slice stored;
    *settings = (struct cluster_settings){0};
    const enum areg_error error = store_meta_get(txn, SETTINGS_COPY_NAME, &stored);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    return cluster_settings_decode(stored, settings) == AREG_ENOMEM ? AREG_ENOMEM : AREG_OK;
}

enum areg_error settings_copy_load(struct settings_copy *copy, struct store_txn *txn)
{
    struct cluster_settings settings;
    const enum areg_error error = settings_copy_get(txn, &settings);
    copy->written_serial = settings.serial;
    atomic_init(&copy->serial, settings.serial);
    cluster_settings_fini(&settings);
    return error;
}

enum areg_error settings_copy_answer_read(struct store_txn *txn, struct reply *reply)
{
    struct slice stored;
    const enum areg_error error = store_meta_get(txn, SETTINGS_COPY_NAME, &stored);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    reply->payload = slice_copy(stored);
    return reply->payload.owner ? AREG_OK : AREG_ENOMEM;
}

enum areg_error settings_copy_answer_write(struct replica *replica, struct store_txn *txn,
                                           const struct request *request, struct reply *reply)
{
    uint8_t digest[DIGEST_BYTES];
    struct cluster_settings settings = {0};
    digest_of(request->payload, digest);
    const enum areg_error error = memcmp(digest, request->write_map.digest, sizeof digest) == 0
                                      ? cluster_settings_decode(request->payload, &settings)
                                      : AREG_EINVAL;
    cluster_settings_fini(&settings);
    if (error == AREG_ENOMEM)
        return error;
    if (error == AREG_EVERSION) {
        reply->status = REPLY_UNSUPPORTED;
    } else if (error || !config_id_equal(settings.cluster, replica->cluster->digest)) {
        reply->status = REPLY_INVALID;
        replica->counters->uncommitted.invalid++;
    } else if (settings.serial > replica->settings.written_serial) {
        replica->settings.written_serial = settings.serial;
        replica->changes_configs = true;
        return store_meta_put(txn, SETTINGS_COPY_NAME, request->payload);
    }
    return AREG_OK;
}

void settings_copy_settle(struct settings_copy *copy, bool is_committed)
{
    if (is_committed)
        atomic_store(&copy->serial, copy->written_serial);
    else
        copy->written_serial = atomic_load(&copy->serial);
}
