#include "client/port/settings_register.h"

#include "client/port/direct.h"
#include "core/cluster/removed_hosts.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SETTINGS_KEY "settings"

/* Each retry follows another admin's success, or a fault. */
enum { TRY_COUNT_MAX = 16, KEY_BYTES = 32 };

/* ---------------------------------------------------------------- single operations */

struct exchange {
    struct port *port;
    struct port_op op;
    enum areg_error error;
    struct tag tag;
    struct slice value; /* counted */
};

static void exchange_fini(struct exchange *exchange)
{
    port_abandon(exchange->port, &exchange->op);
    slice_unref(&exchange->value);
}

static void keep_outcome(struct client_done *done, void *arg)
{
    struct exchange *exchange = arg;
    exchange->tag = done->tag;
    exchange->error = done->error;
    if (!done->error && done->kind == CLIENT_GET && done->value_bytes > 0)
        exchange->error = client_join(done->pieces, done->piece_count, done->value_bytes, &exchange->value);
}

static enum areg_error run(const struct settings_register *place, struct client_op op, struct exchange *exchange)
{
    struct port *port = exchange->port = place->port;
    exchange->op = (struct port_op){.outcome = keep_outcome, .arg = exchange};
    op.is_in_shard = true;
    op.shard = MAP_SHARD;
    op.deadline_ns = port_now_ns(port) + place->timeout_ns;
    enum areg_error error;
    while ((error = port_submit(port, &op, &exchange->op)) == AREG_EBUSY && port_now_ns(port) < op.deadline_ns &&
           port_wait(port, op.deadline_ns))
        continue;
    while (exchange->op.id && port_wait(port, UINT64_MAX))
        continue;
    return error ? error : exchange->op.id ? AREG_ECANCELED : exchange->error;
}

/** What a register has. */
struct held {
    struct tag tag;
    uint64_t serial;
    bool is_lost;
};

static enum areg_error get(const struct settings_register *from, const char *key, struct cluster_settings *settings,
                           struct held *held)
{
    __attribute__((cleanup(exchange_fini))) struct exchange exchange = {0};
    *settings = (struct cluster_settings){0};
    enum areg_error error =
        run(from, (struct client_op){.kind = CLIENT_GET, .key = slice_borrow(key, strlen(key))}, &exchange);
    if (!error && (error = cluster_settings_decode(exchange.value, settings)) == AREG_EINVAL)
        error = AREG_ECORRUPT;
    *held = (struct held){exchange.tag, settings->serial, error == AREG_ECORRUPT};
    return error == AREG_ENOTFOUND || held->is_lost ? AREG_OK : error;
}

/* `base` is NULL for a write without a condition. */
static enum areg_error put(const struct settings_register *to, const char *key, const struct cluster_settings *settings,
                           const struct tag *base)
{
    __attribute__((cleanup(exchange_fini))) struct exchange exchange = {.value = cluster_settings_encode(settings)};
    const struct client_op op = {
        .kind = CLIENT_PUT,
        .key = slice_borrow(key, strlen(key)),
        .access = {.value = exchange.value, .is_conditional = base != NULL, .expected_tag = base ? *base : TAG_ZERO}};
    return exchange.value.owner ? run(to, op, &exchange) : AREG_ENOMEM;
}

static const char *earlier_key(uint64_t serial, char key[KEY_BYTES])
{
    snprintf(key, KEY_BYTES, SETTINGS_KEY "/%" PRIu64, serial % SETTINGS_EARLIER_COUNT);
    return key;
}

/* ---------------------------------------------------------------- copies */

static enum areg_error ask_hosts(const struct settings_register *place, const struct request *request,
                                 enum direct_wait wait, struct direct *direct)
{
    for (unsigned i = 0; i < place->map->host_count; i++) {
        direct_add_host(direct, place->map->hosts[i].address, host_set_has(&place->silent, i) ? DIRECT_NEVER : wait);
        direct_add(direct, i, request, NULL);
    }
    const enum areg_error error = direct_run(direct, port_now_ns(place->port) + place->timeout_ns);
    return port_is_interrupted(place->port) ? AREG_ECANCELED : error;
}

/* A host that does not know the request answers, too: it has no copy. */
static enum areg_error take_newer_copy(const struct settings_register *from, enum direct_wait wait,
                                       struct cluster_settings *settings)
{
    __attribute__((cleanup(direct_fini))) struct direct direct = {.port = from->port};
    const enum areg_error error = ask_hosts(from, &(struct request){.kind = MESSAGE_READ_SETTINGS}, wait, &direct);
    bool has_answer = false;
    for (unsigned i = 0; !error && i < direct.request_count; i++) {
        const struct direct_request *asked = &direct.requests[i];
        const bool is_shown = !asked->error && asked->reply.status == REPLY_OK;
        struct cluster_settings copy = {0};
        has_answer |= is_shown || (asked->has_reply && asked->reply.status == REPLY_UNSUPPORTED);
        if (is_shown && cluster_settings_decode(asked->reply.payload, &copy) == AREG_ENOMEM)
            return AREG_ENOMEM;
        const bool is_newer = copy.serial > settings->serial && config_id_equal(copy.cluster, from->map->cluster);
        cluster_settings_fini(is_newer ? settings : &copy);
        if (is_newer)
            *settings = copy;
    }
    return error || has_answer ? error : AREG_EUNAVAIL;
}

/* Hosts that miss it fetch it from the others. */
static enum areg_error spread(const struct settings_register *to, const struct cluster_settings *settings)
{
    __attribute__((cleanup(direct_fini))) struct direct direct = {.port = to->port};
    __attribute__((cleanup(slice_unref))) struct slice encoded = cluster_settings_encode(settings);
    struct request request = {.kind = MESSAGE_WRITE_SETTINGS, .payload = encoded};
    if (!encoded.owner)
        return AREG_ENOMEM;
    digest_of(encoded, request.write_map.digest);
    return ask_hosts(to, &request, DIRECT_USUAL, &direct);
}

/* ---------------------------------------------------------------- reading */

static enum areg_error read_newest(const struct settings_register *from, enum direct_wait wait,
                                   struct cluster_settings *settings, struct held *held)
{
    enum areg_error error = get(from, SETTINGS_KEY, settings, held);
    if (error)
        return error;
    error = take_newer_copy(from, held->is_lost ? DIRECT_USUAL : wait, settings);
    return error == AREG_EUNAVAIL && !held->is_lost ? AREG_OK : error;
}

enum areg_error settings_register_read(const struct settings_register *from, struct cluster_settings *settings)
{
    struct held held;
    *settings = (struct cluster_settings){0};
    return from->map->serial > 0 ? read_newest(from, DIRECT_OPTIONAL, settings, &held) : AREG_OK;
}

enum areg_error settings_register_read_copies(const struct settings_register *from, struct cluster_settings *settings)
{
    *settings = (struct cluster_settings){0};
    return from->map->serial > 0 ? take_newer_copy(from, DIRECT_QUICK, settings) : AREG_OK;
}

enum areg_error settings_register_read_earlier(const struct settings_register *from, uint64_t serial,
                                               struct cluster_settings *settings)
{
    char key[KEY_BYTES];
    struct held held;
    *settings = (struct cluster_settings){0};
    const enum areg_error error = serial > 0 ? get(from, earlier_key(serial, key), settings, &held) : AREG_OK;
    return error || settings->serial == serial ? error : AREG_ENOTFOUND;
}

/* ---------------------------------------------------------------- editing */

/* A map from before the last edit may lack a pool or host that has come since. */
static enum areg_error drop_orphans(const struct cluster_settings *base, const struct map *map,
                                    struct cluster_settings *next)
{
    struct settings_field field;
    enum areg_error error = AREG_OK;
    if (map->serial < base->map_serial)
        return AREG_OK;
    next->map_serial = map->serial;
    for (size_t offset = 0; !error && cluster_settings_next(base, &offset, &field);) {
        const bool is_obsolete = settings_field_is_obsolete(base, &field, map);
        field.value[0] = 0;
        error = is_obsolete ? cluster_settings_put(next, &field) : AREG_OK;
    }
    return error;
}

static enum areg_error try_edit(const struct settings_register *to, const struct settings_edit *edit)
{
    __attribute__((cleanup(cluster_settings_fini))) struct cluster_settings base = {0};
    struct held held;
    char key[KEY_BYTES];
    enum areg_error error = read_newest(to, DIRECT_USUAL, &base, &held);
    __attribute__((cleanup(cluster_settings_fini))) struct cluster_settings next = cluster_settings_ref(&base);
    if (!error)
        error = drop_orphans(&base, to->map, &next);
    if (!error && edit->change)
        error = edit->change(&next, edit->arg);
    if (error)
        return error;
    if (slice_equal(next.fields, base.fields) && held.serial == base.serial && !held.is_lost && !edit->leaps)
        return base.serial > 0 ? spread(to, &base) : AREG_OK;
    next.cluster = to->map->cluster;
    next.base_serial = base.serial;
    next.serial = base.serial + 1 + (edit->leaps ? FORCED_SERIAL_LEAP : 0);
    next.time_ns = edit->time_ns ? edit->time_ns : port_wall_ns(to->port);
    memcpy(next.author, edit->author, sizeof next.author);
    snprintf(next.reason, sizeof next.reason, "%s", edit->reason ? edit->reason : "");
    if (base.serial > 0)
        error = put(to, earlier_key(base.serial, key), &base, NULL);
    if (!error)
        error = put(to, SETTINGS_KEY, &next, held.is_lost ? NULL : &held.tag);
    return error ? error : spread(to, &next);
}

enum areg_error settings_register_edit(const struct settings_register *to, const struct settings_edit *edit)
{
    enum areg_error error = AREG_ESTALE;
    for (unsigned i = 0; i < TRY_COUNT_MAX && (error == AREG_ESTALE || error == AREG_EMAYBE); i++)
        error = try_edit(to, edit);
    return error;
}
