#include "server/daemon/host.h"

#include "client/lib/handle.h"
#include "core/base/check.h"
#include "core/os/clock.h"
#include "core/os/clock_id.h"
#include "net/server/listener.h"
#include "server/daemon/credentials.h"
#include "server/daemon/genesis.h"
#include "server/daemon/relaunch.h"
#include "server/replica/amendment.h"
#include "server/replica/running_time.h"
#include "server/store/store_lmdb_mirror.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define WATCH_NS UINT64_C(1000000000)

const char *store_error_sentence(enum areg_error error)
{
    switch (error) {
    case AREG_EFULL:
        return "there is no room on the disk";
    case AREG_ECORRUPT:
        return "the store is damaged";
    case AREG_EIO:
        return "the disk failed";
    default:
        return error_sentence(error);
    }
}

/* ---------------------------------------------------------------- identity */

/** An incarnation or a run. Neither may be 0. */
static enum areg_error draw_id(uint64_t *id)
{
    do
        if (getrandom(id, sizeof *id, 0) != sizeof *id)
            return AREG_EIO;
    while (*id == 0);
    return AREG_OK;
}

static enum areg_error record_identity(struct host *host, struct store_txn *txn)
{
    enum areg_error error = draw_id(&host->incarnation);
    if (error == AREG_OK)
        error = store_meta_put(txn, "host", slice_borrow(host->id.text, strlen(host->id.text)));
    if (error == AREG_OK)
        error = store_meta_put(txn, "genesis", slice_borrow(&host->cluster->digest, sizeof host->cluster->digest));
    if (error == AREG_OK)
        error = store_meta_put(txn, "incarnation", slice_borrow(&host->incarnation, sizeof host->incarnation));
    return error;
}

/** Check that an initialized directory belongs to this host and cluster. */
static enum areg_error check_identity(struct host *host, struct store_txn *txn, struct slice owner, const char *path,
                                      char why[HOST_WHY_BYTES])
{
    struct slice genesis;
    struct slice incarnation;
    if (!slice_equal(owner, slice_borrow(host->id.text, strlen(host->id.text)))) {
        snprintf(why, HOST_WHY_BYTES, "%s: this directory belongs to host %.*s, not to %s", path, (int)owner.bytes,
                 (const char *)owner.at, host->id.text);
        return AREG_EINVAL;
    }
    enum areg_error error = store_meta_get(txn, "genesis", &genesis);
    if (error == AREG_OK && !slice_equal(genesis, slice_borrow(&host->cluster->digest, sizeof host->cluster->digest))) {
        char digest[CONFIG_ID_TEXT_BYTES];
        snprintf(why, HOST_WHY_BYTES,
                 "%s: this directory belongs to another cluster, or the cluster file was changed after the first start "
                 "(the file given here has the digest %s)",
                 path, config_id_print(host->cluster->digest, digest));
        return AREG_EINVAL;
    }
    if (error == AREG_OK)
        error = store_meta_get(txn, "incarnation", &incarnation);
    if (error == AREG_OK && incarnation.bytes != sizeof host->incarnation)
        error = AREG_ECORRUPT;
    if (error == AREG_OK)
        memcpy(&host->incarnation, incarnation.at, sizeof host->incarnation);
    return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error;
}

/**
 * Initialize a new directory. Addresses are checked only here: an existing host keeps running with its cluster file.
 */
static enum areg_error begin_identity(struct host *host, struct store_txn *txn, const struct settings *settings,
                                      char why[HOST_WHY_BYTES])
{
    char problem[CONF_WHY_BYTES] = "";
    if (!settings->join && genesis_validate_addresses(settings->genesis, host->cluster, problem) != AREG_OK) {
        snprintf(why, HOST_WHY_BYTES, "%.440s. If the cluster is already running, use --join instead of --genesis",
                 problem);
        return AREG_EINVAL;
    }
    if (problem[0])
        log_write(host->log, LOG_WARN, "%s", problem);
    return record_identity(host, txn);
}

static enum areg_error settle_identity(struct host *host, struct store_txn *txn, const struct settings *settings,
                                       bool *is_new, char why[HOST_WHY_BYTES])
{
    struct slice owner;
    const enum areg_error error = store_meta_get(txn, "host", &owner);
    *is_new = error == AREG_ENOTFOUND;
    if (*is_new)
        return begin_identity(host, txn, settings, why);
    return error == AREG_OK ? check_identity(host, txn, owner, settings->data, why) : error;
}

/* ---------------------------------------------------------------- open, close */

/* Flush the parent of a directory, or a power cut could lose the directory with all that was flushed in it. A parent
 * that we may not read, or on a file system without this flush, must not keep the host from starting. */
static bool flush_name(const char *directory)
{
    char parent[PATH_MAX + sizeof "/.."];
    snprintf(parent, sizeof parent, "%s/..", directory);
    const int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return true;
    const bool is_flushed = fsync(fd) == 0 || errno == EINVAL || errno == EROFS;
    close(fd);
    return is_flushed;
}

static enum areg_error open_store(struct host *host, const struct settings *settings, char why[HOST_WHY_BYTES])
{
    if (mkdir(settings->data, 0700) != 0 && errno != EEXIST) {
        snprintf(why, HOST_WHY_BYTES, "%s: cannot create this directory: %s", settings->data, strerror(errno));
        return AREG_EIO;
    }
    /* At every start: an admin may have made the directory just now. */
    if (settings->sync == STORAGE_SYNC_BATCH && !flush_name(settings->data)) {
        snprintf(why, HOST_WHY_BYTES, "%s: cannot flush its parent directory: %s", settings->data, strerror(errno));
        return AREG_EIO;
    }
    const struct store_options options = {
        .path = settings->data,
        .quota_bytes = settings->quota_bytes,
        .reserve_bytes = settings->reserve_bytes,
        .memory_bytes = settings->memory_bytes,
        .sync = settings->sync == STORAGE_SYNC_BATCH,
    };
    char store_why[STORE_WHY_BYTES] = "";
    enum areg_error error = store_lmdb_open(&host->store, &options, store_why);
    if (error == AREG_OK && store_was_upgraded(host->store))
        log_write(host->log, LOG_INFO, "%s now has format %d; earlier releases refuse it (those before 0.2.0)",
                  settings->data, STORE_FORMAT);
    if (error == AREG_OK)
        error = store_lmdb_start(host->store);
    if (error != AREG_OK)
        snprintf(why, HOST_WHY_BYTES, "%s", store_why[0] ? store_why : store_error_sentence(error));
    return error;
}

/* ---------------------------------------------------------------- keys */

static enum areg_error load_list(const struct host *host, struct allow_list **list)
{
    struct store_txn *txn = NULL;
    enum areg_error error = host->store ? store_begin(host->store, STORE_READ, &txn) : AREG_OK;
    if (error == AREG_OK)
        error = allow_sync_load(list, txn);
    store_abort(txn);
    return error;
}

void host_allow_open(const struct host *host, const struct allow_list *list)
{
    /* Until a keyed seed has sent its list, the cluster may be closed, and an open reply may be an impostor's. */
    const bool awaits_list = host->has_keyed_seed && list->record_count == 0;
    /* A damaged host has lost its list, so only a host with a key may tell it that the cluster is open. */
    keyring_allow_open(host->keyring, !list->closing.is_closed && !awaits_list && host->store);
}

/** The keyring trusts the keys of the seeds, the host's own key, and the hosts in the list. */
static enum areg_error make_keyring(struct host *host, const struct key_pair *own)
{
    struct public_key anchors[1 + HOST_COUNT_MAX] = {own->public};
    unsigned anchor_count = 1;
    struct seed seed;
    for (const char *rest = host->seeds; settings_next_seed(&rest, &seed);)
        if (seed.has_key)
            anchors[anchor_count++] = seed.key;
    host->has_keyed_seed = anchor_count > 1;
    host->first_key = own->public;
    host->keyring = keyring_create(own, anchors, anchor_count);
    if (!host->keyring)
        return AREG_ENOMEM;
    host_allow_open(host, host->first_list);
    return keyring_learn(host->keyring, host->first_list);
}

void host_tell_ignored(const struct host *host, const struct allow_list *list, const struct allow_list *file)
{
    for (unsigned i = 0; i < file->record_count; i++) {
        const struct allow_record *line = &file->records[i];
        const struct allow_record *listed = allow_find(list, &line->key);
        if (listed && listed->version == 0 &&
            (!grant_equal(&listed->grant, &line->grant) || strcmp(listed->name, line->name) != 0))
            log_write(host->log, LOG_WARN,
                      "the line of %s in the allow file has no effect: its key is already listed with another name, "
                      "role or prefix. To change these, run: areg-reconfig allow add",
                      line->name);
    }
}

/** Clients use the variable AREG_SECURITY_SECRET, too, and in an admin's shell it overrides the host's settings. */
static enum areg_error check_own_role(const struct host *host, const struct settings *settings,
                                      char why[HOST_WHY_BYTES])
{
    const struct allow_record *own = allow_find(host->first_list, &host->first_key);
    if (!own || own->grant.role == ROLE_HOST)
        return AREG_OK;
    snprintf(why, HOST_WHY_BYTES,
             "%.200s (from %.100s) is the key of %s, which has the role %s, so nobody would trust this host. Give it a "
             "key of its own, with the role host",
             settings->secret, settings->texts[SETTING_SECURITY_SECRET].origin, own->name, role_name(own->grant.role));
    return AREG_EINVAL;
}

static enum areg_error take_credentials(struct host *host, const struct credentials *credentials, const char *path)
{
    bool is_partial;
    char text[AMENDMENT_TEXT_BYTES];
    const enum areg_error error =
        amendment_merge(&host->first_list, host->first_stored, credentials->file, &is_partial);
    if (error != AREG_OK)
        return error;
    if (is_partial)
        log_write(host->log, LOG_ERROR, "keys from %s were not added to the allow-list: the list is full", path);
    if (amendment_print(host->first_stored, host->first_list, text))
        log_write(host->log, LOG_INFO, "allow-list, from the file: %s", text);
    host_tell_ignored(host, host->first_list, credentials->file);
    return make_keyring(host, &credentials->own);
}

static enum areg_error open_list(struct host *host, const struct settings *settings,
                                 const struct credentials *credentials, char why[HOST_WHY_BYTES])
{
    enum areg_error error = load_list(host, &host->first_stored);
    if (error == AREG_OK && settings->secret)
        error = take_credentials(host, credentials, settings->allow);
    if (error != AREG_OK) {
        snprintf(why, HOST_WHY_BYTES, "%s: cannot load the allow-list: %s", settings->data,
                 store_error_sentence(error));
        return error;
    }
    if (settings->secret)
        return check_own_role(host, settings, why);
    if (!host->first_stored->closing.is_closed)
        return AREG_OK;
    snprintf(why, HOST_WHY_BYTES,
             "%s: the cluster is closed, and without a key this host would serve its data to everybody. Give --secret "
             "FILE, or security.secret in the settings file",
             settings->data);
    return AREG_EINVAL;
}

/* ---------------------------------------------------------------- the cluster, for a host that joins */

/** How long a joining host waits at its first start for a seed to send the cluster map. */
#define LEARN_NS UINT64_C(30000000000)

/* The kernel spares the first process of a container the default action of a signal. */
static void end_by_signal(int number)
{
    raise(number);
    _exit(128 + number);
}

/** Wait for the cluster. The thread that handles signals is the one that waits here, and nothing is served yet: SIGTERM
 * and SIGINT just end the process. */
static const struct cluster *await_cluster(struct areg_client *client)
{
    const struct sigaction action = {.sa_handler = end_by_signal, .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)};
    sigset_t ending;
    sigset_t before;
    sigemptyset(&ending);
    sigaddset(&ending, SIGTERM);
    sigaddset(&ending, SIGINT);
    CHECK(sigaction(SIGTERM, &action, NULL) == 0 && sigaction(SIGINT, &action, NULL) == 0);
    CHECK(pthread_sigmask(SIG_UNBLOCK, &ending, &before) == 0);
    const struct cluster *known = port_await_cluster(&client->port, clock_now_ns() + LEARN_NS);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    return known;
}

static enum areg_error open_seeds(const struct host *host, struct areg_client **client)
{
    struct seed seeds[HOST_COUNT_MAX + 1];
    const char *addresses[HOST_COUNT_MAX];
    unsigned count = 0;
    for (const char *rest = host->seeds; settings_next_seed(&rest, &seeds[count]); count++)
        addresses[count] = seeds[count].address;
    return handle_open_sealed(client, addresses, count, host->keyring);
}

/** Fetch the cluster map from the seeds. */
static enum areg_error ask_for_cluster(struct host *host, char why[HOST_WHY_BYTES])
{
    struct areg_client *client;
    enum areg_error error = open_seeds(host, &client);
    if (error != AREG_OK)
        return error;
    const struct cluster *known = await_cluster(client);
    if (known && !client_outvoted_seed(client->engine)) { /* The data directory would keep a wrong file for good. */
        *host->cluster = *known;
    } else {
        error = handle_no_cluster(client);
        snprintf(why, HOST_WHY_BYTES, "%s", areg_detail(client));
    }
    areg_close(client);
    return error;
}

/** Load the cluster map from the store, or, at the first start, from the seeds. */
static enum areg_error learn_cluster(struct host *host, char why[HOST_WHY_BYTES])
{
    struct store_txn *txn = NULL;
    struct slice known;
    enum areg_error error = store_begin(host->store, STORE_READ, &txn);
    if (error != AREG_OK)
        return error;
    error = store_meta_get(txn, "cluster", &known);
    if (error == AREG_OK && cluster_decode(known, host->cluster) != AREG_OK)
        error = AREG_ECORRUPT;
    store_abort(txn);
    if (error != AREG_ENOTFOUND)
        return error;
    log_write(host->log, LOG_INFO, "getting the description of the cluster from %s", host->seeds);
    return ask_for_cluster(host, why);
}

static enum areg_error record_cluster(const struct host *host, struct store_txn *txn)
{
    uint8_t *encoded = malloc(CLUSTER_ENCODED_BYTES_MAX);
    if (!encoded)
        return AREG_ENOMEM;
    const size_t encoded_bytes = cluster_encode(host->cluster, encoded, CLUSTER_ENCODED_BYTES_MAX);
    const enum areg_error error = store_meta_put(txn, "cluster", slice_borrow(encoded, encoded_bytes));
    free(encoded);
    return error;
}

/* ---------------------------------------------------------------- the whole host */

struct config_snapshot *host_configs(struct host *host)
{
    pthread_mutex_lock(&host->configs_lock);
    struct config_snapshot *configs = config_snapshot_ref(host->configs);
    pthread_mutex_unlock(&host->configs_lock);
    return configs;
}

bool host_publish_returns(struct host *host, const struct returns *returns)
{
    if (returns_equal(&host->returns, returns))
        return false;
    pthread_mutex_lock(&host->configs_lock);
    host->returns = *returns;
    pthread_mutex_unlock(&host->configs_lock);
    return true;
}

struct returns host_returns(struct host *host)
{
    pthread_mutex_lock(&host->configs_lock);
    const struct returns returns = host->returns;
    pthread_mutex_unlock(&host->configs_lock);
    return returns;
}

enum areg_error host_publish_configs(struct host *host, struct store_txn *txn)
{
    struct config_snapshot *earlier = host->configs;
    struct config_snapshot *configs;
    const enum areg_error error = replica_snapshot(host->replica, txn, &configs);
    if (error != AREG_OK)
        return error;
    pthread_mutex_lock(&host->configs_lock);
    host->configs = configs;
    pthread_mutex_unlock(&host->configs_lock);
    config_snapshot_unref(earlier);
    return AREG_OK;
}

/* Libraries that fake the clocks of a process leave this file alone, and a wrong uptime would end TTLs early. */
static struct machine_moment read_moment(void)
{
    struct machine_moment moment = {.now_ns = clock_now_ns()};
    char line[64] = "";
    FILE *file = fopen("/proc/uptime", "re");
    if (!file)
        return moment;
    char *end = fgets(line, sizeof line, file);
    fclose(file);
    const uint64_t whole_s = end ? strtoull(line, &end, 10) : 0;
    if (end && *end == '.') {
        moment.uptime_ms = whole_s * 1000 + strtoull(end + 1, NULL, 10) * UPTIME_STEP_MS;
        moment.boot_id = clock_id();
        moment.now_ns = clock_now_ns();
    }
    return moment;
}

static void finish_sweeps(struct host *host)
{
    const enum areg_error error =
        host_may_serve(host) ? replica_sweep_at_stop(host->replica, host->store, clock_now_ns()) : AREG_OK;
    if (error != AREG_OK)
        log_write(host->log, LOG_WARN, "cannot drop the last replaced values, so they keep their space: %s",
                  store_error_sentence(error));
}

static void store_promises(struct host *host)
{
    const enum areg_error error = host_may_serve(host) ? replica_store_promises(host->replica, host->store) : AREG_OK;
    if (error != AREG_OK)
        log_write(host->log, LOG_WARN, "cannot store the last promises, so tags will leap as after a crash: %s",
                  store_error_sentence(error));
}

static void keep_time(struct host *host)
{
    struct store_txn *txn = NULL;
    if (!host_may_serve(host) || store_begin(host->store, STORE_WRITE, &txn) != AREG_OK)
        return;
    enum areg_error error = running_time_stop(host->replica, txn, read_moment());
    if (error == AREG_OK)
        error = store_commit(txn);
    else
        store_abort(txn);
    if (error != AREG_OK)
        log_write(host->log, LOG_WARN, "cannot store the running time, so keys may outlive their TTL: %s",
                  store_error_sentence(error));
}

static enum areg_error create_replica(struct host *host, struct store_txn *txn)
{
    const struct replica_options options = {.host = host->id,
                                            .incarnation = host->incarnation,
                                            .run = host->run,
                                            .must_register = true,
                                            .cluster = host->cluster};
    const enum areg_error error = replica_create(&host->replica, &options, txn);
    if (error == AREG_OK)
        running_time_resume(host->replica, txn, read_moment());
    return error;
}

/** A damaged host has no `txn`. */
static enum areg_error create_heartbeat(struct host *host, struct store_txn *txn, bool is_new)
{
    struct heartbeat_options options = {
        .fence = {.self = {host->id, host->incarnation}, .cluster = host->cluster->digest, .is_new = is_new},
        .cluster = host->cluster,
        .configs = host->configs,
        .bounds = host->replica ? replica_bounds(host->replica) : (struct slice){0},
        .stored = host->first_stored,
        .list = host->first_list,
    };
    struct seed seed;
    options.fence.run = host->run;
    options.wall_ns = clock_wall_ns();
    const enum areg_error error = heartbeat_create(&host->heartbeat, &options, txn, clock_now_ns());
    if (error != AREG_OK)
        return error;
    for (const char *rest = host->seeds; settings_next_seed(&rest, &seed);)
        heartbeat_add_seed(host->heartbeat, seed.address);
    atomic_store(&host->fence_state, txn ? fence_state(host->heartbeat->fence) : FENCE_DAMAGED);
    atomic_store(&host->is_confirmed, !host->keyring);
    return AREG_OK;
}

/**
 * Set up identity and replica in one transaction, so that a directory is never half initialized. A host that is not
 * judged yet writes nothing.
 */
static enum areg_error open_replica(struct host *host, const struct settings *settings, char why[HOST_WHY_BYTES])
{
    struct store_txn *txn = NULL;
    struct slice known;
    bool is_new = false;
    enum areg_error error = store_begin(host->store, STORE_WRITE, &txn);
    if (error == AREG_OK)
        error = settle_identity(host, txn, settings, &is_new, why);
    const bool lacks_cluster = error == AREG_OK && settings->join && store_meta_get(txn, "cluster", &known) != AREG_OK;
    if (lacks_cluster)
        error = record_cluster(host, txn);
    if (error == AREG_OK)
        error = create_replica(host, txn);
    if (error == AREG_OK)
        error = host_publish_configs(host, txn);
    if (error == AREG_OK)
        error = create_heartbeat(host, txn, is_new);
    if (error == AREG_OK && is_new) /* so that the first reply shows the allow-list of the file */
        error = heartbeat_record(host->heartbeat, clock_now_ns(), txn, true);
    if (error == AREG_OK && (host_may_serve(host) || lacks_cluster))
        error = store_commit(txn);
    else
        store_abort(txn);
    if (error == AREG_OK && is_new)
        heartbeat_end_txn(host->heartbeat, clock_now_ns(), true);
    if (error != AREG_OK && !why[0])
        snprintf(why, HOST_WHY_BYTES, "%s: %s", settings->data, store_error_sentence(error));
    return error;
}

static void close_parts(struct host *host)
{
    heartbeat_destroy(host->heartbeat);
    config_snapshot_unref(host->configs);
    host->configs = NULL;
    replica_destroy(host->replica);
    if (host->store)
        store_close(host->store);
    keyring_unref(host->keyring);
    allow_unref(host->first_stored);
    allow_unref(host->first_list);
    host->keyring = NULL;
    host->first_stored = host->first_list = NULL;
    host->heartbeat = NULL;
    host->replica = NULL;
    host->store = NULL;
}

static enum areg_error open_parts(struct host *host, const struct settings *settings,
                                  const struct credentials *credentials, char why[HOST_WHY_BYTES])
{
    if (relaunch_cause()) {
        snprintf(why, HOST_WHY_BYTES, "%s", relaunch_cause());
        return AREG_ECORRUPT;
    }
    enum areg_error error = open_store(host, settings, why);
    if (error == AREG_OK)
        error = open_list(host, settings, credentials, why);
    if (error == AREG_OK && settings->join)
        error = learn_cluster(host, why);
    return error ? error : open_replica(host, settings, why);
}

/** Go on without the store. The host never begins a new one: if all hosts did, they would pass for a new cluster. */
static enum areg_error open_damaged(struct host *host, const struct settings *settings,
                                    const struct credentials *credentials, char why[HOST_WHY_BYTES])
{
    close_parts(host);
    if (why[0])
        snprintf(host->damage, sizeof host->damage, "%s", why);
    else
        snprintf(host->damage, sizeof host->damage, "%s: %s", settings->data, store_error_sentence(AREG_ECORRUPT));
    if (settings->join)
        memset(host->cluster, 0, sizeof *host->cluster);
    host->incarnation = 0;
    host->can_mend = mirror_can_mend(settings->data);
    atomic_store(&host->fence_state, FENCE_DAMAGED);
    host_tell_fenced(host, host->damage);
    const enum areg_error error = open_list(host, settings, credentials, why);
    return error ? error : create_heartbeat(host, NULL, false);
}

enum areg_error host_open(struct host *host, const struct settings *settings, struct cluster *cluster,
                          const struct log *log, char why[HOST_WHY_BYTES])
{
    *host = (struct host){.started_ns = clock_now_ns(),
                          .settings_lock = PTHREAD_MUTEX_INITIALIZER,
                          .settings = *settings,
                          .log = log,
                          .cluster = cluster,
                          .data = settings->data,
                          .configs_lock = PTHREAD_MUTEX_INITIALIZER,
                          .seeds = settings->join};
    troubles_init(&host->troubles, log);
    why[0] = 0;
    CHECK(host_id_parse(settings->id, &host->id));
    if (!settings->join && cluster_host_index(cluster, &host->id) < 0) {
        snprintf(why, HOST_WHY_BYTES, "%s: there is no host \"%s\" in it", settings->genesis, settings->id);
        return AREG_EINVAL;
    }
    struct credentials credentials = {0};
    enum areg_error error = settings->secret ? credentials_load(&credentials, settings, why) : AREG_OK;
    if (error != AREG_OK)
        return error;
    why[0] = 0;
    error = draw_id(&host->run);
    if (error == AREG_OK)
        error = open_parts(host, settings, &credentials, why);
    if (error == AREG_ECORRUPT)
        error = open_damaged(host, settings, &credentials, why);
    credentials_fini(&credentials);
    if (error != AREG_OK)
        close_parts(host);
    return error;
}

void host_close(struct host *host)
{
    if (host->replica) {
        finish_sweeps(host);
        store_promises(host);
        keep_time(host);
    }
    close_parts(host);
}

struct settings host_settings(struct host *host)
{
    pthread_mutex_lock(&host->settings_lock);
    const struct settings snapshot = host->settings;
    pthread_mutex_unlock(&host->settings_lock);
    return snapshot;
}

void host_reload(struct host *host, const struct settings *loaded)
{
    pthread_mutex_lock(&host->settings_lock);
    settings_reload(&host->settings, loaded);
    pthread_mutex_unlock(&host->settings_lock);
    if (host->store)
        store_set_quota(host->store, loaded->quota_bytes, loaded->reserve_bytes);
}

/* ---------------------------------------------------------------- the fence */

void host_tell_fenced(const struct host *host, const char *why)
{
    const char *id = host->id.text;
    char accept[PATH_MAX + 128] = "";
    if (host_fence_state(host) == FENCE_WENT_BACK)
        snprintf(accept, sizeof accept,
                 ". If the whole cluster was restored on purpose, stop it instead, run: aregd --accept-data %s, and "
                 "start it again",
                 host->data);
    else if (host->can_mend)
        snprintf(
            accept, sizeof accept,
            ". To mend the damage and keep all data, stop it instead, run: aregd --accept-data %s, and start it again",
            host->data);
    log_write(host->log, LOG_ERROR,
              "this host is fenced, and serves nothing: %s. If areg-reconfig status advises it, stop it, move %s "
              "away, start it again, and run: areg-reconfig apply replace %s %s%s",
              why, host->data, id, id, accept);
}

/* ---------------------------------------------------------------- troubles */

void host_watch_descriptors(struct host *host)
{
    const uint64_t now_ns = clock_now_ns();
    if (now_ns - host->descriptors.looked_ns < WATCH_NS)
        return;
    host->descriptors.looked_ns = now_ns;
    const int free_one = eventfd(0, EFD_CLOEXEC);
    const int own_cause = free_one < 0 ? errno : 0;
    const int noted_cause = listener_take_shortage();
    const int cause = own_cause ? own_cause : noted_cause;
    if (free_one >= 0)
        close(free_one);
    if (cause == 0) {
        if (host->descriptors.are_missing)
            log_write(host->log, LOG_INFO, "new connections can be accepted again");
        host->descriptors.are_missing = false;
    } else {
        host->descriptors.are_missing |= log_about(
            host->log, &host->troubles.shortages, now_ns, slice_borrow("descriptors", 11), LOG_ERROR,
            "no new connection can be accepted: %s. Open connections are still served. Raise the limit (ulimit -n, or "
            "LimitNOFILE= in systemd) and restart the host, or close some connections",
            strerror(cause));
    }
}

void host_fail(const struct host *host, const char *doing, enum areg_error error)
{
    if (error == AREG_ECORRUPT) {
        char why[STORE_WHY_BYTES];
        snprintf(why, sizeof why, "%s: %s failed: %s", host->data, doing, store_error_sentence(error));
        log_flush(host->log);
        relaunch_damaged(why);
    }
    log_write(
        host->log, LOG_ERROR,
        "%s failed: %s. The host stops, since its answers might not match the disk. Check the disk, then start the "
        "host again",
        doing, store_error_sentence(error));
    log_flush(host->log);
    _exit(1);
}

struct slice host_encode_cluster(const struct host *host)
{
    struct buffer *room = host->cluster->host_count > 0 ? buffer_create(CLUSTER_ENCODED_BYTES_MAX) : NULL;
    if (!room)
        return (struct slice){0};
    return slice_of(room, 0, cluster_encode(host->cluster, buffer_at(room), CLUSTER_ENCODED_BYTES_MAX));
}
