#include "client/lib/handle.h"

#include "client/engine/moved.h"
#include "client/lib/caching.h"
#include "client/lib/calls.h"
#include "client/lib/encryption.h"
#include "client/lib/moved.h"
#include "client/lib/offload.h"
#include "client/lib/value.h"
#include "client/lib/where.h"
#include "codec/codec.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "core/os/shown_path.h"
#include "net/crypto/cipher.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>

enum { TIMEOUT_MS_DEFAULT = 5000 };
enum { REQUEST_BYTES = 4096 }; /* the memory that one request needs in all */

/* ---------------------------------------------------------------- open */

static enum areg_error make_tickets(struct areg_client *client, uint32_t ticket_max)
{
    client->tickets = calloc(ticket_max, sizeof *client->tickets);
    if (!client->tickets)
        return AREG_ENOMEM;
    client->ticket_max = ticket_max;
    for (uint32_t i = 0; i < ticket_max; i++)
        client->tickets[i].next = i + 1 < ticket_max ? i + 1 : TICKET_NONE;
    return AREG_OK;
}

static enum areg_error teach_engine(struct client *engine, const struct where *where, struct areg_client *model)
{
    if (where) {
        CHECK(client_use_pool(engine, where->pool[0] ? where->pool : NULL) == AREG_OK);
        return client_add_moved(engine, &where->moved, clock_now_ns()) ? AREG_OK : AREG_ETOOBIG;
    }
    hub_lock(model);
    const enum areg_error error = client_inherit(engine, model->engine);
    hub_unlock(model);
    return error;
}

/*
 * An engine with the `seeds` of `where`; or, without it, with all that the engine of `model` has learnt. The model may
 * be on another hub, so the engine enters its own hub only when it is complete.
 */
static enum areg_error make_engine(struct areg_client *client, const struct where *where, struct areg_client *model,
                                   struct client **engine)
{
    char first_seed[ADDRESS_BYTES_MAX + 1];
    const char *seeds[HOST_COUNT_MAX] = {first_seed};
    for (unsigned i = 0; where && i < where->seed_count; i++)
        seeds[i] = where->seeds[i];
    if (!where) {
        hub_lock(model);
        snprintf(first_seed, sizeof first_seed, "%s", client_peer_address(model->engine, 0));
        hub_unlock(model);
    }
    uint64_t random_seeds[2];
    if (getrandom(random_seeds, sizeof random_seeds, 0) != sizeof random_seeds)
        return AREG_EIO;
    client->random.state = random_seeds[1];
    hub_lock(client);
    const struct client_options options = {
        .inflight_max = client->ticket_max,
        .seeds = seeds,
        .seed_count = where ? where->seed_count : 1,
        .number = client->seat.number,
        .generation = hub_generation(client),
        .random_seed = random_seeds[0],
    };
    hub_unlock(client);
    *engine = client_create(&options, clock_now_ns());
    const enum areg_error error = *engine ? teach_engine(*engine, where, model) : AREG_ENOMEM;
    if (error && *engine)
        client_destroy(*engine);
    return error;
}

enum areg_error handle_add_moved(struct areg_client *client, const struct moved *moved)
{
    if (!moved)
        return AREG_OK;
    hub_lock(client);
    const bool has_room = client_add_moved(client->engine, moved, clock_now_ns());
    hub_post(client);
    hub_unlock(client);
    return has_room ? AREG_OK : AREG_ETOOBIG;
}

static void handle_destroy(struct areg_client *client)
{
    caching_clear(client);
    calls_destroy(client);
    offload_destroy(client);
    hub_leave(client, LINGER_MS);
    if (client->engine)
        client_destroy(client->engine);
    keyring_unref(client->keyring);
    codec_destroy(client->codec);
    encryption_close(client->encryption);
    ticket_drop_kept(client);
    for (uint32_t i = 0; ticket_under_way(client) > 0 && i < client->ticket_max; i++) {
        slice_unref(&client->tickets[i].key); /* in a forked child, the parent's operations never end */
        caching_free(client->tickets[i].use);
    }
    free(client->kept);
    free(client->tickets);
    free(client);
}

static bool throttle_is(const char *setting)
{
    const char *text = getenv("AREG_THROTTLE");
    return strcasecmp(text && *text ? text : "off", setting) == 0;
}

/* Either `where` or `model` is NULL. */
static enum areg_error handle_create(struct areg_client **client, const struct where *where, struct areg_client *model,
                                     const struct areg_options *options, struct keyring *keyring, unsigned hub_index)
{
    struct areg_client *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    const uint32_t timeout_ms = model ? model->timeout_ms : where->timeout_ms;
    made->timeout_ms = options->timeout_ms ? options->timeout_ms : timeout_ms ? timeout_ms : TIMEOUT_MS_DEFAULT;
    made->is_of_host = model ? model->is_of_host : where->is_of_host;
    made->may_throttle = throttle_is("on");
    memcpy(made->pool, model ? model->pool : where->pool, sizeof made->pool);
    struct client *engine = NULL;
    enum areg_error error = make_tickets(made, options->inflight_max ? options->inflight_max : INFLIGHT_DEFAULT);
    if (!error)
        error = hub_join(made, hub_index);
    if (!error)
        error = make_engine(made, where, model, &engine);
    if (error) {
        handle_destroy(made);
        return error;
    }
    hub_lock(made);
    made->keyring = keyring_ref(!model && where->host_key_count ? hub_find_keyring(made, keyring) : keyring);
    made->port.driver = &handle_port_driver;
    made->port.engine = made->engine = engine;
    made->port.is_secure = made->keyring != NULL;
    hub_post(made); /* begins to connect */
    hub_unlock(made);
    *client = made;
    return AREG_OK;
}

enum { WHY_BYTES = KEY_FILE_WHY_BYTES };

/* The path of a key file: the caller's, else that of the settings file, else that of the environment. NULL: none. */
static const char *choose_path(const char *given, const char *setting, const char *variable)
{
    const char *path = given ? given : setting[0] ? setting : getenv(variable);
    return path && path[0] ? path : NULL;
}

/* `*keyring` stays NULL for open connections. With only half of the keys, a client must not go on in the open. */
static enum areg_error open_keyring(struct keyring **keyring, const struct where *where, const char *path,
                                    char why[WHY_BYTES])
{
    if (!path && where->host_key_count == 0)
        return AREG_OK;
    if (!path)
        return why_fail(why, AREG_EACCES,
                        "the seeds have keys, but this client has none: set security.secret or "
                        "AREG_SECURITY_SECRET to its key file, which areg-reconfig keygen makes");
    if (where->host_key_count == 0)
        return why_fail(why, AREG_EACCES,
                        "this client has a key (%.200s), but no seed has one, so no host can be trusted: "
                        "write seeds as tcp://HOST:PORT/KEY, with the host's public key",
                        shown_path(path));
    struct key_pair own;
    enum areg_error error = cipher_load(why);
    if (!error)
        error = key_file_read(path, &own, why);
    if (!error && !(*keyring = keyring_create(&own, where->host_keys, where->host_key_count)))
        error = AREG_ENOMEM;
    key_pair_wipe(&own);
    return error;
}

/* Like the key files, the setting comes from the environment only if `where` lacks it. */
static enum areg_error add_moved_of_environment(struct where *where, char why[WHY_BYTES])
{
    const char *list = getenv("AREG_MOVED");
    struct slice entry;
    const char *problem = list && where->moved.count == 0 ? moved_add_list(&where->moved, list, &entry) : NULL;
    if (problem)
        return why_fail(why, AREG_EINVAL, "AREG_MOVED: \"%.*s\": %s", (int)entry.bytes, (const char *)entry.at,
                        problem);
    return AREG_OK;
}

static enum areg_error add_pool_of_environment(struct where *where, char why[WHY_BYTES])
{
    const char *name = getenv("AREG_POOL");
    if (where->has_pool || !name || !name[0])
        return AREG_OK;
    if (!name_is_valid(name, POOL_NAME_BYTES_MAX))
        return why_fail(why, AREG_EINVAL, "AREG_POOL: a name must have " POOL_NAME_RULE);
    snprintf(where->pool, sizeof where->pool, "%s", name);
    return AREG_OK;
}

static enum areg_error open_handle(struct areg_client **client, const char *where, const struct areg_options *options,
                                   const struct areg_keys *keys)
{
    char why[WHY_BYTES] = "";
    struct keyring *keyring = NULL;
    struct encryption *encryption = NULL;
    struct where *parsed = malloc(sizeof *parsed);
    enum areg_error error = parsed ? where_parse(where, parsed, why) : AREG_ENOMEM;
    if (!error)
        error = add_moved_of_environment(parsed, why);
    if (!error)
        error = add_pool_of_environment(parsed, why);
    if (!error && options->inflight_max > INFLIGHT_MAX)
        error = why_fail(why, AREG_EINVAL, "inflight_max must be 1..%d", INFLIGHT_MAX);
    if (!error && !throttle_is("on") && !throttle_is("off"))
        error = why_fail(why, AREG_EINVAL, "the environment variable AREG_THROTTLE must be \"on\" or \"off\"");
    if (!error)
        error =
            open_keyring(&keyring, parsed, choose_path(keys->secret, parsed->secret_path, "AREG_SECURITY_SECRET"), why);
    const char *values_path = error ? NULL : choose_path(keys->values, parsed->values_path, "AREG_SECURITY_VALUES");
    if (values_path)
        error = encryption_open(&encryption, values_path, why);
    if (!error)
        error = handle_create(client, parsed, NULL, options, keyring, 0);
    if (error)
        encryption_close(encryption);
    else
        (*client)->encryption = encryption;
    keyring_unref(keyring);
    free(parsed);
    if (options->detail && options->detail_bytes > 0)
        snprintf(options->detail, options->detail_bytes, "%s", why[0] || !error ? why : areg_strerror(error));
    return error;
}

enum areg_error areg_open(struct areg_client **client, const char *where, const struct areg_options *options)
{
    return areg_open_with_keys(client, where, options, NULL);
}

enum areg_error areg_open_with_keys(struct areg_client **client, const char *where, const struct areg_options *options,
                                    const struct areg_keys *keys)
{
    static const struct areg_options defaults;
    static const struct areg_keys no_keys;
    int cancel_state;
    *client = NULL;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    const enum areg_error error = open_handle(client, where, options ? options : &defaults, keys ? keys : &no_keys);
    pthread_setcancelstate(cancel_state, NULL);
    return error;
}

enum areg_error areg_clone(struct areg_client **copy, struct areg_client *client)
{
    return areg_clone_on_hub(copy, client, client ? hub_index_of(client) : 0);
}

enum areg_error areg_clone_on_hub(struct areg_client **copy, struct areg_client *client, uint32_t hub_index)
{
    *copy = NULL;
    if (!client)
        return AREG_EINVAL;
    if (hub_is_inherited(client))
        return handle_may_block(client);
    if (hub_index >= AREG_HUB_COUNT_MAX)
        return handle_detail(client, AREG_EINVAL, "the index of a hub must be 0..63");
    const enum areg_error error = handle_clone(copy, client, hub_index);
    return error ? handle_detail(client, error, areg_strerror(error)) : AREG_OK;
}

enum areg_error handle_clone(struct areg_client **copy, struct areg_client *client, unsigned hub_index)
{
    struct encryption *encryption = NULL;
    int cancel_state;
    const struct areg_options options = {.inflight_max = client->ticket_max};
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    enum areg_error error = client->encryption ? encryption_copy(&encryption, client->encryption) : AREG_OK;
    if (!error)
        error = handle_create(copy, NULL, client, &options, client->keyring, hub_index);
    if (error)
        encryption_close(encryption);
    else
        (*copy)->encryption = encryption;
    pthread_setcancelstate(cancel_state, NULL);
    return error;
}

static bool has_calls(const struct areg_client *client)
{
    return client->call_depth > 0 || (client->calls && client->calls->attached_count > 0);
}

static enum areg_error refuse_as_busy(struct areg_client *client)
{
    return handle_detail(client, AREG_EBUSY, "operations are under way; wait for them, or use another handle");
}

enum areg_error areg_hubs_set(struct areg_client *client, uint32_t hub_count)
{
    const enum areg_error error = client ? handle_may_block(client) : AREG_EINVAL;
    if (error)
        return error;
    if (hub_count < 1 || hub_count > AREG_HUB_COUNT_MAX)
        return handle_detail(client, AREG_EINVAL, "the number of hubs must be 1..64");
    if (has_calls(client) || ticket_under_way(client) > 0)
        return refuse_as_busy(client);
    offload_stop(client);
    client->hub_count = hub_count;
    return handle_detail(client, AREG_OK, "");
}

enum areg_error areg_use_pool(struct areg_client *client, const char *name)
{
    enum areg_error error = client ? handle_may_block(client) : AREG_EINVAL;
    if (error)
        return error;
    name = name && name[0] ? name : NULL;
    if (name && !name_is_valid(name, POOL_NAME_BYTES_MAX))
        return handle_detail(client, AREG_EINVAL, "the name of a pool must have " POOL_NAME_RULE);
    hub_lock(client);
    error = has_calls(client) || offload_is_busy(client) ? AREG_EBUSY : client_use_pool(client->engine, name);
    hub_unlock(client);
    if (error)
        return refuse_as_busy(client);
    offload_stop(client); /* Its threads have the former pool. */
    snprintf(client->pool, sizeof client->pool, "%s", name ? name : "");
    client->new_pool = NULL;
    caching_clear(client);
    if (client->calls)
        admission_forget_cluster(client->calls);
    return handle_detail(client, AREG_OK, "");
}

enum areg_error handle_open_sealed(struct areg_client **client, const char *const *seeds, unsigned seed_count,
                                   struct keyring *keyring)
{
    static const struct areg_options defaults;
    *client = NULL;
    CHECK(seed_count >= 1 && seed_count <= HOST_COUNT_MAX);
    struct where *where = calloc(1, sizeof *where);
    if (!where)
        return AREG_ENOMEM;
    where->is_of_host = true;
    where->seed_count = seed_count;
    for (unsigned i = 0; i < seed_count; i++)
        snprintf(where->seeds[i], sizeof where->seeds[i], "%s", seeds[i]);
    const enum areg_error error = handle_create(client, where, NULL, &defaults, keyring, 0);
    free(where);
    return error;
}

/* ---------------------------------------------------------------- close */

enum { TRAILING_LOOK_NS = 1000000 };

static void end_operations(struct areg_client *client)
{
    calls_close(client);
    offload_stop(client);
    hub_lock(client);
    /* A trailing write has no outcome that could end a sleep. Other operations must not go on meanwhile. */
    for (const uint64_t until_ns = clock_now_ns() + UINT64_C(1000000) * LINGER_MS;
         client_is_trailing(client->engine) && ticket_under_way(client) == 0 && clock_now_ns() < until_ns;) {
        hub_unlock(client);
        hub_take_interrupt(client);
        handle_run(client, clock_now_ns() + TRAILING_LOOK_NS);
        hub_lock(client);
    }
    client_cancel_all(client->engine, clock_now_ns());
    hub_unlock(client);
    while (ticket_under_way(client) > 0)
        CHECK(handle_turn(client) > 0);
    hub_lock(client);
    client_flush(client->engine, clock_now_ns());
    hub_unlock(client);
    handle_turn(client);
}

static bool is_in_callback(const struct areg_client *client)
{
    return client->is_in_turn || client->is_closing || client->call_depth > 0 || value_is_giving_back();
}

struct closing {
    struct areg_client *client; /* NULL: it is closed */
    int cancel_state;
};

/* If a callback has thrown an exception, areg_close() can be called again. */
static void leave_closing(struct closing *closing)
{
    if (closing->client)
        closing->client->is_closing = false;
    pthread_setcancelstate(closing->cancel_state, NULL);
}

void areg_close(struct areg_client *client)
{
    if (!client || (hub_is_inherited(client) ? hub_is_torn(client) : is_in_callback(client)))
        return;
    __attribute__((cleanup(leave_closing))) struct closing closing = {.client = client};
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &closing.cancel_state);
    client->is_closing = true;
    if (!hub_is_inherited(client))
        end_operations(client);
    handle_destroy(client);
    closing.client = NULL;
}

/* ---------------------------------------------------------------- what the other files share */

const char *handle_new_pool(struct areg_client *client)
{
    if (client->new_pool || !client->pool[0])
        return client->pool[0] ? client->new_pool : "";
    hub_lock(client);
    const struct map *map = client_map(client->engine);
    const struct map_pool *pool = map ? map_pool_named(map, client->pool) : NULL;
    if (map)
        client->new_pool = pool && shard_is_genesis(pool->pool.shard_first) ? "" : client->pool;
    hub_unlock(client);
    return client->new_pool;
}

uint64_t handle_deadline_ns(const struct areg_client *client, uint32_t timeout_ms)
{
    if (timeout_ms == 0)
        timeout_ms = client->timeout_ms;
    return timeout_ms == AREG_FOREVER ? UINT64_MAX : clock_now_ns() + (uint64_t)timeout_ms * 1000000;
}

bool options_copy(void *to, size_t to_bytes, const void *options)
{
    if (!options)
        return true;
    const size_t struct_bytes = *(const size_t *)options;
    memcpy(to, options, struct_bytes ? u64_min(struct_bytes, to_bytes) : to_bytes);
    for (size_t i = to_bytes; i < struct_bytes; i++)
        if (((const uint8_t *)options)[i] != 0)
            return false;
    return true;
}

enum areg_error handle_detail(struct areg_client *client, enum areg_error error, const char *detail)
{
    snprintf(client->detail, sizeof client->detail, "%s", detail);
    return error;
}

enum areg_error handle_may_block(struct areg_client *client)
{
    if (hub_is_inherited(client))
        return handle_detail(client, AREG_EINVAL, "this handle was opened in the parent process: open a new one");
    if (client->is_in_turn || client->is_closing)
        return handle_detail(client, AREG_EINVAL, "a callback may submit and cancel, but not wait");
    return AREG_OK;
}

enum areg_error handle_interrupted(struct areg_client *client)
{
    return handle_detail(client, AREG_ECANCELED, "areg_interrupt() was called");
}

enum areg_error handle_step(struct areg_client *client)
{
    if (handle_run(client, UINT64_MAX) > 0)
        return AREG_OK;
    if (hub_is_inherited(client)) /* a callback has forked, and returned */
        return handle_may_block(client);
    return hub_take_interrupt(client) ? handle_interrupted(client) : AREG_OK;
}

/* Whether there is memory for a request and for a piece of a value. Without it, messages appear to be lost. */
static bool has_memory(void)
{
    struct buffer *request = buffer_create(REQUEST_BYTES);
    struct buffer *piece = buffer_create(PIECE_BYTES_MAX);
    const bool has_both = request && piece;
    buffer_unref(request);
    buffer_unref(piece);
    return has_both;
}

enum areg_error handle_limit(const struct areg_client *client)
{
    if (!has_memory() || hub_lacked_memory(client))
        return AREG_ENOMEM;
    return hub_is_starved(client) ? AREG_EIO : AREG_OK;
}

const char *handle_limit_sentence(enum areg_error limit)
{
    return limit == AREG_ENOMEM ? "this process has no memory left: raise its limits (ulimit -a)"
                                : "this process has no file descriptor, thread or memory left for a connection: raise "
                                  "its limits (ulimit -a)";
}

enum areg_error handle_why_no_cluster(struct areg_client *client, char detail[HANDLE_DETAIL_BYTES])
{
    hub_lock(client);
    const enum areg_error limit = handle_limit(client);
    const enum denial denial = client_seeds_verdict(client->engine);
    const char *outvoted = client_outvoted_seed(client->engine);
    const char *old = client_too_old_seed(client->engine);
    const bool is_in_vain = client_seeds_refuse(client->engine);
    hub_unlock(client);
    if (denial || limit) {
        snprintf(detail, HANDLE_DETAIL_BYTES, "%s", denial ? denial_sentence(denial) : handle_limit_sentence(limit));
        return denial ? AREG_EACCES : limit;
    }
    if (old) {
        snprintf(detail, HANDLE_DETAIL_BYTES, "%s " LEVEL_TOO_OLD_TEXT, old);
        return is_in_vain ? AREG_EVERSION : AREG_EUNAVAIL; /* Another seed may still come up. */
    }
    if (outvoted) {
        snprintf(detail, HANDLE_DETAIL_BYTES,
                 "%s has another cluster file than most hosts, and no other seed has answered: use other seeds",
                 outvoted);
        return AREG_EUNAVAIL;
    }
    size_t used_bytes = (size_t)snprintf(detail, HANDLE_DETAIL_BYTES, "no answer from");
    for (unsigned i = 0; i < client_seed_count(client->engine) && used_bytes < HANDLE_DETAIL_BYTES; i++)
        used_bytes += (size_t)snprintf(detail + used_bytes, HANDLE_DETAIL_BYTES - used_bytes, "%s %s", i > 0 ? "," : "",
                                       client_peer_address(client->engine, i));
    return AREG_EUNAVAIL;
}

enum areg_error handle_no_cluster(struct areg_client *client)
{
    return handle_why_no_cluster(client, client->detail);
}

bool areg_has_value_keys(const struct areg_client *client)
{
    return client->encryption != NULL;
}

const char *areg_detail(const struct areg_client *client)
{
    return client->detail;
}

/* ---------------------------------------------------------------- the loop */

size_t areg_run(struct areg_client *client, uint32_t wait_ms)
{
    if (!client || handle_may_block(client) != AREG_OK)
        return 0;
    if (wait_ms == AREG_NO_WAIT) {
        hub_lock(client);
        hub_look(client);
        hub_unlock(client);
    }
    const size_t done_count = handle_run(client, wait_ms == AREG_NO_WAIT ? 1 : handle_deadline_ns(client, wait_ms));
    if (done_count == 0 && wait_ms != AREG_NO_WAIT)
        hub_take_interrupt(client);
    handle_rest(client);
    return done_count;
}

void areg_interrupt(struct areg_client *client)
{
    if (client)
        hub_interrupt(client);
}

enum areg_error areg_wait(struct areg_client *client, uint64_t id)
{
    enum areg_error error = handle_may_block(client);
    if (error)
        return error;
    if (!ticket_find(client, id))
        return handle_detail(client, AREG_EINVAL, "no such operation is under way");
    for (const struct ticket *ticket; !error && (ticket = ticket_find(client, id)) && !ticket->is_kept;)
        error = handle_step(client);
    handle_rest(client);
    return error;
}

int areg_fd(struct areg_client *client)
{
    if (hub_is_inherited(client))
        return -1;
    hub_lock(client);
    const bool is_new = client->seat.watched_fd < 0;
    const int fd = hub_watch(client);
    if (is_new)
        hub_rest(client, true); /* pending work was not tracked so far, so ask for one run */
    hub_unlock(client);
    return fd;
}
