#include "server/daemon/allow_driver.h"

#include "core/os/clock.h"
#include "server/replica/amendment.h"

#include <string.h>

/* ---------------------------------------------------------------- the log */

/* Until its list is confirmed, a host serves only the listed hosts and admins, whatever that list says. */
static void log_closing(struct allow_driver *driver)
{
    const bool is_closed = driver->sync->list->closing.is_closed;
    const enum logged_closing closing = is_closed ? LOGGED_CLOSED : LOGGED_OPEN;
    if (closing == driver->logged_closing || !(is_closed || driver->sync->is_confirmed))
        return;
    driver->logged_closing = closing;
    if (is_closed)
        log_write(driver->host->log, LOG_INFO, "the cluster is closed: only listed keys get in");
    else
        log_write(driver->host->log, LOG_WARN,
                  "this host is open to everybody: it also serves connections without a key. When all clients have "
                  "keys, run: areg-reconfig secure --close");
}

static void log_update(const struct allow_update *update, void *arg)
{
    struct allow_driver *driver = arg;
    char text[AMENDMENT_TEXT_BYTES];
    if (update->error != AREG_OK)
        log_limited(driver->host->log, &driver->limit, LOG_ERROR, "keys from %s were not added to the allow-list: %s",
                    update->source, update->error == AREG_ETOOBIG ? "the list is full" : "out of memory");
    if (amendment_print(update->before, update->after, text))
        log_write(driver->host->log, LOG_INFO, "allow-list, from %s: %s", update->source, text);
}

void allow_driver_log_obstacle(struct allow_driver *driver, const struct contact *contact)
{
    log_limited(driver->host->log, &driver->limit, LOG_WARN, "cannot compare the allow-list with %s at %s: %s",
                contact->id.text[0] ? contact->id.text : "the seed", contact->address, contact->allow.obstacle);
}

static const char *key_problem(const struct allow_driver *driver)
{
    const struct allow_sync *sync = driver->sync;
    const struct allow_record *own = allow_find(sync->list, &driver->key);
    if (!own) /* a host that joins gets its first list from the others */
        return sync->list->record_count > 0 || sync->is_confirmed ? "is not in the allow-list" : NULL;
    if (own->is_removed)
        return "was removed from the allow-list";
    const bool is_host = own->grant.role == ROLE_HOST && strcmp(own->name, driver->host->id.text) == 0;
    return is_host ? NULL : "has another name or role in the allow-list";
}

static void log_own_key(struct allow_driver *driver)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    const char *problem = key_problem(driver);
    if (problem && problem != driver->key_problem)
        log_write(driver->host->log, LOG_ERROR,
                  "the key of this host %s, so clients and other hosts may refuse it. To list the key, run: "
                  "areg-reconfig allow add %s %s --role host",
                  problem, driver->host->id.text, public_key_print(&driver->key, key));
    driver->key_problem = problem;
}

/** Name the hosts that were not heard lately, as many as fit. */
static void print_silent(const struct allow_sync *sync, uint64_t now_ns, char *to, size_t room_bytes)
{
    size_t used_bytes = 0;
    snprintf(to, room_bytes, "any other host");
    FOR_EACH_CONTACT (contact, sync->contacts) {
        if (!contact->address[0] || allow_sync_is_fresh(allow_sync_heard_ns(sync, contact), now_ns) ||
            used_bytes >= room_bytes)
            continue;
        used_bytes += (size_t)snprintf(to + used_bytes, room_bytes - used_bytes, "%s%s (%s)", used_bytes ? ", " : "",
                                       contact->id.text[0] ? contact->id.text : contact->address,
                                       contact->allow.obstacle ? contact->allow.obstacle : "no reply");
    }
}

/** Log once that no majority is heard, and once that it is heard again. */
static void log_waiting(struct allow_driver *driver, uint64_t now_ns)
{
    const struct log *log = driver->host->log;
    const bool was_waiting = driver->is_waiting;
    driver->is_waiting = !allow_sync_is_fresh(driver->sync->compared_ns, now_ns) &&
                         !allow_sync_is_fresh(driver->host->heartbeat->started_ns, now_ns);
    if (was_waiting && !driver->is_waiting)
        log_write(log, LOG_INFO, "other hosts have confirmed the allow-list");
    if (was_waiting || !driver->is_waiting)
        return;
    char silent[LOG_LINE_BYTES_MAX / 2];
    print_silent(driver->sync, now_ns, silent, sizeof silent);
    if (driver->sync->is_confirmed)
        log_write(log, LOG_WARN,
                  "too few hosts confirm the allow-list: this host serves with its last copy, and accepts no changes "
                  "from admins. It waits for %s",
                  silent);
    else
        log_write(log, LOG_WARN,
                  "this host serves no clients until other hosts have confirmed its allow-list. It waits for %s. If "
                  "they have left the cluster or changed their keys, start this host with --join tcp://HOST:PORT/KEY",
                  silent);
}

static void log_storing(struct allow_driver *driver)
{
    if (driver->sync->has_failed_to_store && !driver->is_unstored)
        log_write(driver->host->log, LOG_ERROR,
                  "cannot store the allow-list: there is no room on the disk, or in memory. The change is in effect, "
                  "and the host keeps trying");
    if (!driver->sync->has_failed_to_store && driver->is_unstored)
        log_write(driver->host->log, LOG_INFO, "the allow-list is stored now");
    driver->is_unstored = driver->sync->has_failed_to_store;
}

/* ---------------------------------------------------------------- the gate and the keyring */

/** The list with the host's own key, with which its tasks connect to the host itself. NULL if out of memory. */
static struct allow_list *with_own_key(const struct allow_driver *driver)
{
    struct allow_list *list = driver->sync->list;
    if (allow_find(list, &driver->key))
        return allow_ref(list);
    struct allow_record record = {.key = driver->key, .grant.role = ROLE_HOST};
    struct allow_list *own = NULL;
    struct allow_list *both = NULL;
    memcpy(record.name, driver->host->id.text, sizeof record.name);
    enum areg_error error = allow_create(&own, &record, 1, (struct allow_closing){0});
    if (error == AREG_OK)
        error = allow_merge(&both, list, own);
    allow_unref(own);
    return error == AREG_ETOOBIG ? allow_ref(list) : both;
}

/** Without memory, the next turn tries again. */
static void publish(struct allow_driver *driver)
{
    struct host *host = driver->host;
    const struct allow_sync *sync = driver->sync;
    if (driver->published == sync->list && atomic_load(&host->is_confirmed) == sync->is_confirmed)
        return;
    struct allow_list *list = with_own_key(driver);
    if (!list)
        return;
    gate_set_list(driver->gate, list, sync->is_confirmed);
    atomic_store(&host->is_confirmed, sync->is_confirmed);
    host_allow_open(host, sync->list);
    allow_unref(driver->published);
    driver->published = keyring_learn(host->keyring, list) == AREG_ENOMEM ? NULL : allow_ref(sync->list);
    allow_unref(list);
}

void allow_driver_follow(struct allow_driver *driver, uint64_t now_ns)
{
    publish(driver);
    log_closing(driver);
    log_storing(driver);
    log_own_key(driver);
    log_waiting(driver, now_ns);
}

void allow_driver_reload(struct allow_driver *driver, const struct credentials *credentials)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    if (allow_sync_merge(driver->sync, credentials->file, "the file"))
        host_tell_ignored(driver->host, driver->sync->list, credentials->file);
    if (!public_key_equal(&credentials->own.public, &driver->key)) {
        driver->key = credentials->own.public;
        driver->key_problem = NULL;
        allow_unref(driver->published);
        driver->published = NULL;
        publish(driver);
        gate_set_key(driver->gate, &credentials->own);
        keyring_set_own(driver->host->keyring, &credentials->own);
        log_write(driver->host->log, LOG_INFO, "new connections use the key %s", public_key_print(&driver->key, key));
    }
    allow_driver_follow(driver, clock_now_ns());
}

void allow_driver_status(const struct allow_driver *driver, struct allow_status *status)
{
    *status = (struct allow_status){.key = driver->key, .is_confirmed = atomic_load(&driver->host->is_confirmed)};
    /* A host that joins has no list of the cluster yet, and admits no strangers. */
    status->is_closed = driver->sync->list->closing.is_closed || (driver->host->seeds && !status->is_confirmed);
    memcpy(status->digest, driver->sync->list->digest, DIGEST_BYTES);
}

void allow_driver_init(struct allow_driver *driver, struct host *host, struct gate *gate)
{
    *driver = (struct allow_driver){.host = host, .gate = gate, .sync = host->heartbeat->allow, .key = host->first_key};
    driver->sync->on_update = log_update;
    driver->sync->arg = driver;
    driver->sync->has_keyed_seed = host->has_keyed_seed;
    allow_driver_follow(driver, clock_now_ns());
}

void allow_driver_fini(struct allow_driver *driver)
{
    allow_unref(driver->published);
}
