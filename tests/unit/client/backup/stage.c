/* The stage's cluster: its port, its hosts, and the driver of backups. */
#include "stage.h"

#include "client/port/direct.h"
#include "client/port/settings_register.h"
#include "core/base/array.h"
#include "core/cluster/floor.h"
#include "core/register/key.h"

#include <stdio.h>
#include <stdlib.h>

enum { RUNNING_COUNT_MAX = 1024, PAGE_COUNT_MAX = 64, LINK_COUNT_MAX = 16, OUTAGE_COUNT_MAX = 8 };

struct stage stage;

struct running_op {
    struct port_op *op;
    struct client_op request;
    struct stage_key *key; /* of a GET or STAT */
};

struct running_listing {
    struct machine machine; /* first */
    struct key_copy prefix;
    struct key_copy after;
    struct list_options options;
    struct listed_key keys[PAGE_COUNT_MAX];
    struct running_listing *next;
};

struct flight {
    uint64_t due_ns;
    unsigned host;
    struct request request;
    size_t position; /* of its cursor; SIZE_MAX: it has none */
};

static struct inside {
    struct backup_driver driver;
    struct running_op ops[RUNNING_COUNT_MAX];
    unsigned op_count;
    struct running_listing *listings;
    struct flight flights[PAGE_COUNT_MAX];
    unsigned flight_count;
    struct slice descriptors[LINK_COUNT_MAX];
    unsigned descriptor_count;
    struct {
        uint32_t shard;
        enum areg_error error;
    } outages[OUTAGE_COUNT_MAX];
    unsigned outage_count;
    uint64_t turn_count;
    int line_count;
    bool is_locked;
} inside;

/* ---------------------------------------------------------------- shards */

static const struct pool *pool_of_shard(uint32_t shard)
{
    const struct map_pool *pool = map_pool_of_shard(stage.map, shard);
    assert_non_null(pool);
    return &pool->pool;
}

static enum pool_kind kind_of_shard(uint32_t shard)
{
    return shard < 2 ? stage.configs[shard].kind : pool_of_shard(shard)->kind;
}

static unsigned position_of(const struct pool *pool)
{
    return shard_is_genesis(pool->shard_first) ? pool->shard_first : 2 + (shard_pool_number(pool->shard_first) > 1);
}

void stage_fail_shard(uint32_t shard, enum areg_error error)
{
    unsigned i = 0;
    while (i < inside.outage_count && inside.outages[i].shard != shard)
        i++;
    assert_true(i < OUTAGE_COUNT_MAX);
    inside.outage_count += i == inside.outage_count;
    inside.outages[i].shard = shard;
    inside.outages[i].error = error;
}

static enum areg_error error_of_shard(uint32_t shard)
{
    for (unsigned i = 0; i < inside.outage_count; i++)
        if (inside.outages[i].shard == shard)
            return inside.outages[i].error;
    return AREG_OK;
}

struct config stage_config(uint32_t shard, uint32_t index, const char *hosts)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    struct config config = {.shard = shard, .index = index, .kind = pool_of_shard(shard)->kind};
    config.code = code_plain((unsigned)strlen(hosts), 1);
    for (; *hosts; hosts++) {
        struct member *member = &config.members[config.member_count++];
        member->id = stage.cluster.hosts[*hosts - '0'].id;
        memcpy(member->address, stage.cluster.hosts[*hosts - '0'].address, sizeof member->address);
    }
    config_encode(&config, encoded, sizeof encoded);
    return config;
}

/* ---------------------------------------------------------------- in place of the engine */

WRAP(const struct cluster *, client_cluster, const struct client *)
{
    return &stage.cluster;
}

WRAP(const struct cluster *, port_await_cluster, struct port *, uint64_t)
{
    return stage.lacks_cluster ? NULL : &stage.cluster;
}

WRAP(struct map *, client_map, const struct client *)
{
    return stage.copy;
}

WRAP(void, client_adopt_map, struct client *, uint64_t, struct map *map)
{
    map_unref(stage.copy);
    stage.copy = map_ref(map);
}

WRAP(uint64_t, client_map_expected_ns, const struct client *)
{
    return stage.map_expected_ns;
}

WRAP(enum areg_error, map_decode, struct slice encoded, struct map **map)
{
    assert_true(slice_equal(encoded, slice_borrow("the map", 7)));
    *map = stage.map_error ? NULL : map_ref(stage.map);
    return stage.map_error;
}

WRAP(const struct pool *, client_pool, const struct client *)
{
    const struct map_pool *pool = map_pool_named(stage.map, stage.backup.own_pool);
    return pool ? &pool->pool : NULL;
}

WRAP(const struct config *, sequence_known_config, const struct client *, uint32_t shard)
{
    static struct config config;
    if (shard < 2)
        return stage.configs[shard].member_count > 0 ? &stage.configs[shard] : NULL;
    config = stage_config(shard, 0, "012");
    return &config;
}

WRAP(struct known_floor, client_known_floor, const struct client *, const struct pool *pool)
{
    return (struct known_floor){.z = stage.listing_count > 0 ? stage.floor_z[position_of(pool)] : 0};
}

WRAP(uint64_t, client_known_rescue_ns, const struct client *, const struct pool *pool)
{
    return stage.rescue_ns[position_of(pool)];
}

static enum areg_error read_settings(struct cluster_settings *settings)
{
    const char *values[] = {[FIELD_RESTORE_OPEN] = stage.open_restore, [FIELD_RESTORE_DONE] = stage.done_restore};
    enum areg_error error = stage.settings_error;
    for (unsigned i = 0; i < 2 && !error; i++) {
        struct settings_field field = cluster_settings_get(settings, i, NULL);
        snprintf(field.value, sizeof field.value, "%s", values[i] ? values[i] : "");
        error = values[i] ? cluster_settings_put(settings, &field) : AREG_OK;
        settings->serial += values[i] != NULL;
    }
    return error;
}

WRAP(enum areg_error, settings_register_read, const struct settings_register *, struct cluster_settings *settings)
{
    return read_settings(settings);
}

WRAP(enum areg_error, settings_register_read_copies, const struct settings_register *,
     struct cluster_settings *settings)
{
    return read_settings(settings);
}

/* ---------------------------------------------------------------- operations */

static uint32_t told_bytes_of(const struct stage_key *key)
{
    return key->told_bytes ? key->told_bytes : (uint32_t)key->value.bytes;
}

static void note_running(void)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < inside.op_count; i++)
        if (inside.ops[i].key && inside.ops[i].request.kind == CLIENT_GET)
            bytes += told_bytes_of(inside.ops[i].key);
    stage.running_bytes_max = u64_max(stage.running_bytes_max, bytes);
    stage.running_count_max = (unsigned)u64_max(stage.running_count_max, inside.op_count);
}

static enum areg_error submit(struct port *port, const struct client_op *request, struct port_op *op)
{
    (void)port;
    assert_false(stage.backup.error || inside.is_locked);
    assert_true(request->deadline_ns > stage.now_ns && inside.op_count < RUNNING_COUNT_MAX);
    if (inside.op_count >= stage.op_count_max)
        return AREG_EBUSY;
    if (stage_step_fails(AREG_ENOMEM))
        return AREG_ENOMEM;
    struct running_op *running = &inside.ops[inside.op_count++];
    *running = (struct running_op){.op = op, .request = *request};
    if (request->kind <= CLIENT_STAT && !request->is_in_shard)
        running->request.shard = (uint32_t)cluster_shard_of_key(&stage.cluster, request->key);
    if (request->kind <= CLIENT_STAT && running->request.shard != MAP_SHARD)
        running->key = stage_take_key(running->request.shard, request->key);
    stage.probe_count += request->kind == CLIENT_LIST;
    stage.last_op = *request;
    op->id = op->engine_id = 1;
    note_running();
    return AREG_OK;
}

static struct running_op take_op(unsigned position)
{
    const struct running_op taken = inside.ops[position];
    memmove(&inside.ops[position], &inside.ops[position + 1], (--inside.op_count - position) * sizeof taken);
    return taken;
}

static void abandon(struct port *port, const struct port_op *op)
{
    (void)port;
    unsigned position = 0;
    while (inside.ops[position].op != op)
        assert_true(++position < inside.op_count);
    take_op(position);
}

/* Values come in two pieces, as from a code. */
static void give_value(struct client_done *done, struct slice value)
{
    const size_t first_bytes = u64_min(value.bytes, 2);
    done->value_bytes = (uint32_t)value.bytes;
    done->pieces[done->piece_count++] = slice_copy(slice_borrow(value.at, first_bytes));
    if (value.bytes > first_bytes)
        done->pieces[done->piece_count++] = slice_copy(slice_borrow(value.at + 2, value.bytes - 2));
}

static void read_key(struct stage_key *key, struct client_done *done)
{
    done->is_decided = kind_of_shard(key->shard) >= POOL_DECIDED;
    done->configuration = key->shard < 2 ? stage.configs[key->shard].index : 0;
    done->error = key->error;
    if (key->error) {
        snprintf(done->detail, sizeof done->detail, "s1 is damaged");
        key->error = key->error_count > 0 && --key->error_count == 0 ? AREG_OK : key->error;
        return;
    }
    done->tag =
        tag_is_zero(key->tag) ? (struct tag){stage.floor_z[position_of(pool_of_shard(key->shard))], 0} : key->tag;
    done->version = done->tag;
    done->ttl_left_ms = key->ttl_ms;
    if (key->is_deleted || tag_is_zero(key->tag))
        done->error = AREG_ENOTFOUND;
    else if (done->kind == CLIENT_GET)
        give_value(done, key->value);
    else
        done->value_bytes = told_bytes_of(key);
}

static void end_op(struct running_op running)
{
    struct client_done done = {.kind = running.request.kind, .error = error_of_shard(running.request.shard)};
    done.denial = done.error == AREG_EACCES ? DENIAL_PREFIX : DENIAL_NONE;
    if (done.kind == CLIENT_FIND_POOL)
        done.error = __wrap_client_pool(NULL) ? AREG_OK : AREG_EINVAL;
    else if (stage_step_fails(AREG_EVERSION))
        done.error = AREG_EVERSION;
    else if (!done.error && running.key)
        read_key(running.key, &done);
    else if (!done.error && done.kind == CLIENT_GET && map_is_founded(stage.map))
        give_value(&done, slice_borrow("the map", 7));
    else if (!done.error && done.kind == CLIENT_GET)
        done.error = AREG_ENOTFOUND;
    if (done.error == AREG_EUNAVAIL)
        stage.now_ns = u64_max(stage.now_ns, running.request.deadline_ns);
    port_end(&stage.port, running.op, &done);
    while (done.piece_count > 0)
        slice_unref(&done.pieces[--done.piece_count]);
    stage.now_ns += stage.op_ns;
    if (running.key)
        stage_note_read(running.key, done.kind);
}

/* ---------------------------------------------------------------- listings */

static bool lists_shard(const struct running_listing *listing, uint32_t shard)
{
    const struct list_options *options = &listing->options;
    if (shard_table_find(options->left_out, shard))
        return false;
    if (options->shard_count > 0)
        return shard - options->shard_first < options->shard_count;
    return shard < 2 &&
           cluster_pool_may_hold(&stage.cluster, &stage.cluster.pools[shard], key_copy_slice(&listing->prefix));
}

static struct listed_key listed_of(const struct stage_key *key)
{
    struct listed_key listed = {.key = key_copy_slice(&key->key),
                                .tag = key->tag,
                                .is_tombstone = key->is_deleted,
                                .stored_tag = kind_of_shard(key->shard) >= POOL_DECIDED ? key->tag : TAG_ZERO,
                                .has_size = !stage.hides_sizes,
                                .value_bytes = stage.hides_sizes ? 0 : told_bytes_of(key),
                                .has_summary = key->summary_bytes > 0,
                                .summary = slice_borrow(key->summary, key->summary_bytes)};
    if (stage.on_list)
        stage.on_list(&listed);
    return listed;
}

static void end_page(struct running_listing *listing)
{
    struct areg_call *result = &listing->machine.result;
    const struct slice prefix = key_copy_slice(&listing->prefix);
    result->error = stage_step_fails(AREG_EVERSION) ? AREG_EVERSION : stage.on_page ? stage.on_page(prefix) : AREG_OK;
    for (unsigned i = 0; i < inside.outage_count && !result->error; i++)
        if (lists_shard(listing, inside.outages[i].shard))
            result->error = inside.outages[i].error;
    stage.now_ns += result->error == AREG_EUNAVAIL ? STAGE_TIMEOUT_NS : stage.op_ns;
    result->detail = result->error ? "s1 is silent" : "";
    result->state = AREG_CALL_ENDED;
    const struct stage_key *key;
    while (!result->error &&
           (key = stage_next_key(shard_pool_number(listing->options.shard_first), key_copy_slice(&listing->after)))) {
        if (result->count == stage.page_count) {
            result->state = AREG_CALL_PAUSED;
            break;
        }
        key_copy_set(&listing->after, key_copy_slice(&key->key));
        if (tag_is_zero(key->tag) || !lists_shard(listing, key->shard) ||
            !key_has_prefix(key_copy_slice(&key->key), prefix))
            continue;
        listing->keys[result->count] = listed_of(key);
        result->count += listing->keys[result->count].key.bytes > 0;
    }
}

WRAP(const struct listed_key *, machine_listed_keys, const struct machine *machine)
{
    return ((const struct running_listing *)machine)->keys;
}

static enum areg_error begin_call(struct backup *backup, const struct areg_call_request *request,
                                  const struct list_options *shards, struct machine **call, const char **detail)
{
    assert_true(request->kind == AREG_CALL_LIST && shards->lists_deleted && !backup->error);
    assert_true(shards->shard_count == 0 || map_pool_of_shard(stage.map, shards->shard_first));
    *detail = "out of memory";
    struct running_listing *listing = calloc(1, sizeof *listing);
    if (!listing)
        return AREG_ENOMEM;
    *call = &listing->machine;
    key_copy_set(&listing->prefix, slice_borrow(request->key, request->key_bytes));
    key_copy_set(&listing->after, slice_borrow(request->data, request->data_bytes));
    listing->options = *shards;
    listing->machine.result.state = AREG_CALL_RUNNING;
    listing->next = inside.listings;
    inside.listings = listing;
    stage.listing_count++;
    return AREG_OK;
}

static enum areg_error resume_call(struct backup *backup, struct machine *call)
{
    assert_true(call->result.state == AREG_CALL_PAUSED && !backup->error);
    if (stage_step_fails(AREG_ENOMEM))
        return AREG_ENOMEM;
    call->result = (struct areg_call){.state = AREG_CALL_RUNNING};
    return AREG_OK;
}

static void free_call(struct backup *backup, struct machine *call)
{
    (void)backup;
    struct running_listing **place = &inside.listings;
    while (&(*place)->machine != call)
        place = &(*place)->next;
    *place = (*place)->next;
    free(call);
}

/* ---------------------------------------------------------------- hosts */

void stage_tell(const char *hosts, struct watch_hint hint)
{
    for (; *hosts; hosts++) {
        struct stage_host *host = &stage.hosts[*hosts - '0'];
        assert_true(array_grow((void **)&host->hints, host->hint_count, &host->hint_room, sizeof hint));
        host->hints[host->hint_count++] = hint;
    }
}

void stage_tell_listed(const char *hosts, const struct config *config)
{
    stage_tell(hosts, (struct watch_hint){.kind = WATCH_HINT_LISTED,
                                          .shard = config->shard,
                                          .config = config->id,
                                          .config_index = config->index});
}

void stage_tell_link(const char *hosts, struct config config, enum link_status status)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    assert_true(inside.descriptor_count < LINK_COUNT_MAX);
    const struct slice descriptor = slice_copy(slice_borrow(encoded, config_encode(&config, encoded, sizeof encoded)));
    inside.descriptors[inside.descriptor_count++] = descriptor;
    stage_tell(hosts,
               (struct watch_hint){.kind = WATCH_HINT_LINK, .shard = config.shard, .next = {status, descriptor}});
}

static void note_pause(unsigned host, struct key_hold hold)
{
    if (hold.time_ms > 0 && hold.id != stage.pause_id) {
        stage.pause_count++;
        stage.pause_id = hold.id;
        stage.pause_end_ns = stage.now_ns + hold.time_ms * MS;
    }
    if (hold.time_ms > 0)
        stage.pausing_hosts |= 1u << host;
    else if (hold.id == stage.pause_id)
        stage.pausing_hosts &= ~(1u << host);
}

/* A cursor is a position in the host's hints. */
static void answer_watch(struct flight *flight, struct reply *reply)
{
    struct stage_host *host = &stage.hosts[flight->host];
    uint8_t page[4 * CONFIG_ENCODED_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(page, sizeof page);
    reply->watch.is_restarted = flight->position == SIZE_MAX || host->restart_count > 0;
    host->restart_count -= flight->position != SIZE_MAX && host->restart_count > 0;
    size_t *position = &flight->position;
    *position = reply->watch.is_restarted ? 0 : u64_min(*position, host->hint_count);
    for (unsigned count = 0; count < stage.page_count && *position < host->hint_count; ++*position) {
        const struct watch_hint *hint = &host->hints[*position];
        if (hint->kind && hint->shard - flight->request.shard < flight->request.watch.shard_count)
            count += watch_page_put(&writer, hint);
    }
    reply->watch.has_more = *position < host->hint_count;
    reply->watch.shows_versions = flight->request.watch.shows_versions;
    reply->watch.cursor = slice_borrow(position, sizeof *position);
    reply->payload = slice_copy(slice_borrow(page, writer.used_bytes));
    host->watch_count++;
    if (stage.on_watch)
        stage.on_watch(flight->host, reply);
}

static void answer(struct flight flight)
{
    static struct reply reply;
    const struct request *request = &flight.request;
    const bool was_own = stage_own_memory(true);
    reply = (struct reply){.kind = request->kind, .phase = request->phase, .status = stage.hosts[flight.host].status};
    if (reply.status == REPLY_VERSION)
        reply.hello.is_too_old = stage.hosts[flight.host].is_too_old;
    else if (request->kind == MESSAGE_HELLO)
        reply.hello.incarnation = UINT64_MAX - flight.host;
    else if (request->kind != MESSAGE_WATCH)
        reply.status = REPLY_DENIED;
    else if (reply.status == REPLY_OK)
        answer_watch(&flight, &reply);
    stage_own_memory(was_own);
    if (stage.port.asking)
        direct_hear(stage.port.asking, flight.host, &reply);
    slice_unref(&reply.payload);
}

static void send_request(struct port *port, uint16_t line, struct request *request)
{
    (void)port;
    struct flight flight = {stage.now_ns + stage.hosts[line].delay_ns, line, *request, SIZE_MAX};
    if (stage.hosts[line].is_silent)
        return;
    if (request->kind == MESSAGE_WATCH) {
        if (request->watch.cursor.bytes > 0)
            memcpy(&flight.position, request->watch.cursor.at, sizeof flight.position);
        note_pause(line, request->hold);
        stage.last_watch = *request;
    }
    assert_true(inside.flight_count < PAGE_COUNT_MAX);
    inside.flights[inside.flight_count++] = flight;
}

static uint16_t open_line(struct port *port, const char *address)
{
    (void)port;
    uint16_t line = 0;
    while (strcmp(stage.cluster.hosts[line].address, address) != 0)
        assert_true(++line < STAGE_HOST_COUNT);
    inside.line_count++;
    return line;
}

static void close_line(struct port *port, uint16_t line)
{
    (void)port, (void)line;
    inside.line_count--;
}

static struct line_state state_of_line(const struct port *port, uint16_t line)
{
    (void)port;
    return (struct line_state){.connection = 1, .proof = stage.hosts[line].proof};
}

/* ---------------------------------------------------------------- the port */

static void count_turn(void)
{
    assert_true(++inside.turn_count < 200000); /* The product must not spin. */
}

static void listen_until(struct port *port, uint64_t until_ns)
{
    (void)port;
    count_turn();
    assert_true(inside.is_locked);
    unsigned first = 0;
    for (unsigned i = 1; i < inside.flight_count; i++)
        first = inside.flights[i].due_ns < inside.flights[first].due_ns ? i : first;
    const struct flight flight = inside.flights[first];
    const bool arrives = inside.flight_count > 0 && flight.due_ns <= until_ns;
    stage.now_ns = u64_max(stage.now_ns, arrives ? flight.due_ns : until_ns);
    if (!arrives)
        return;
    memmove(&inside.flights[first], &inside.flights[first + 1], (--inside.flight_count - first) * sizeof flight);
    answer(flight);
}

static void wait_until(struct port *port, uint64_t until_ns)
{
    (void)port;
    count_turn();
    assert_false(inside.is_locked || stage.backup.error);
    const bool was_own = stage_own_memory(true);
    struct running_listing *listing = inside.listings;
    while (listing && listing->machine.result.state != AREG_CALL_RUNNING)
        listing = listing->next;
    if (listing)
        end_page(listing);
    else if (inside.op_count > 0)
        end_op(take_op(stage.ends_newest_first ? inside.op_count - 1 : 0));
    else
        stage.now_ns = u64_max(stage.now_ns, until_ns);
    stage_own_memory(was_own);
}

static uint64_t now_ns(const struct port *)
{
    return stage.now_ns;
}

static uint64_t wall_ns(const struct port *)
{
    return STAGE_WALL_MS * MS + stage.now_ns % (3600 * SECOND);
}

static bool is_interrupted(const struct port *)
{
    return false;
}

static void lock(struct port *)
{
    assert_false(inside.is_locked);
    inside.is_locked = true;
}

static void unlock(struct port *)
{
    assert_true(inside.is_locked);
    inside.is_locked = false;
}

static const struct port_driver port_driver = {
    .now_ns = now_ns,
    .wall_ns = wall_ns,
    .is_interrupted = is_interrupted,
    .wait = wait_until,
    .submit = submit,
    .abandon = abandon,
    .lock = lock,
    .unlock = unlock,
    .listen = listen_until,
    .open_line = open_line,
    .close_line = close_line,
    .line_state = state_of_line,
    .send = send_request,
};

/* ---------------------------------------------------------------- the driver of backups */

static void tick(struct backup *backup)
{
    count_turn();
    assert_false(backup->error);
    if (stage_step_fails(AREG_ECANCELED))
        backup_fail(backup, AREG_ECANCELED, "interrupted");
}

static void fail_without_cluster(struct backup *backup)
{
    backup_fail(backup, AREG_EUNAVAIL, "no seed has answered");
}

static bool is_busy(struct backup *)
{
    return inside.op_count > 0;
}

static uint64_t draw_id(struct backup *)
{
    static uint64_t count;
    return ++count << 40 | 1;
}

static void reveal(struct backup *, const char *pool, struct slice key, struct client_done *done)
{
    const bool was_own = stage_own_memory(true);
    struct slice sealed;
    struct slice plain;
    assert_int_equal(client_join(done->pieces, done->piece_count, done->value_bytes, &sealed), AREG_OK);
    while (done->piece_count > 0)
        slice_unref(&done->pieces[--done->piece_count]);
    done->error = stage_reveal(pool, key, sealed, &plain) ? AREG_OK : AREG_ECORRUPT;
    if (!done->error)
        give_value(done, plain);
    slice_unref(&sealed);
    stage_own_memory(was_own);
}

static bool seal(struct backup *backup, const char *pool, struct slice key, struct slice *value)
{
    struct slice plain = *value;
    *value = stage_seal(pool, key, plain);
    slice_unref(&plain);
    return value->owner || backup_fail_memory(backup);
}

void stage_use_value_keys(bool uses_them)
{
    inside.driver.reveal = uses_them ? reveal : NULL;
    inside.driver.seal = uses_them ? seal : NULL;
}

/* ---------------------------------------------------------------- beginning and end */

void stage_renew_backup(void)
{
    assert_false(inside.op_count || inside.listings || inside.line_count || inside.is_locked || stage.backup.snapshot);
    backup_fini(&stage.backup);
    stage.backup = (struct backup){.driver = &inside.driver,
                                   .port = &stage.port,
                                   .own_pool = "",
                                   .timeout_ms = STAGE_TIMEOUT_MS,
                                   .problem = stage_note_problem,
                                   .arg = &stage_outside};
    stage_outside.problems[0] = stage_outside.details[0] = 0;
    inside.turn_count = inside.flight_count = 0;
}

struct map_pool *stage_add_pool(const char *name, enum pool_kind kind, uint16_t shard_count)
{
    struct map_pool pool = {
        .pool = {.name = MAP_POOL_NAME, .code = code_plain(3, 1), .shard_count = 1, .shard_first = MAP_SHARD},
        .state = POOL_READY};
    if (stage.map->serial++ == 0)
        map_add_pool(stage.map, &pool)->shards = calloc(1, sizeof *pool.shards);
    snprintf(pool.pool.name, sizeof pool.pool.name, "%s", name);
    pool.pool.kind = kind;
    pool.pool.shard_count = shard_count;
    pool.pool.shard_first = stage.map->next_pool_number++ * POOL_SHARD_SPAN;
    struct map_pool *added = map_add_pool(stage.map, &pool);
    for (uint32_t i = 0; i < shard_count && kind == POOL_TRANSACTIONAL; i++) {
        const struct config config = stage_config(pool.pool.shard_first + i, 0, "012");
        stage_tell_listed("012", &config);
    }
    return added;
}

static void make_cluster(enum pool_kind kind)
{
    struct cluster *cluster = &stage.cluster;
    char why[CLUSTER_WHY_BYTES];
    *cluster = (struct cluster){.name = "stage",
                                .host_count = STAGE_HOST_COUNT,
                                .pool_count = 2,
                                .pools = {{.name = "first"}, {.name = "second", .prefix = "z"}}};
    for (unsigned i = 0; i < STAGE_HOST_COUNT; i++) {
        snprintf(cluster->hosts[i].id.text, sizeof cluster->hosts[i].id.text, "s%u", i);
        snprintf(cluster->hosts[i].address, sizeof cluster->hosts[i].address, "tcp://127.0.0.1:%u", i + 1);
        stage.hosts[i].delay_ns = 100 * US;
    }
    for (struct pool *pool = cluster->pools; pool < cluster->pools + 2; pool++) {
        pool->code = code_plain(3, 1);
        pool->kind = kind;
        pool->shard_count = 1;
        memcpy(pool->member_hosts, "\0\1\2", 3);
    }
    assert_int_equal(cluster_settle(cluster, why), AREG_OK);
}

void stage_open(enum pool_kind kind)
{
    assert_int_equal(stage_close(NULL), 0);
    stage = (struct stage){.port.driver = &port_driver,
                           .now_ns = 3600 * SECOND,
                           .op_ns = 10 * US,
                           .op_count_max = RUNNING_COUNT_MAX,
                           .page_count = 3,
                           .writing = "012",
                           .spool_bytes_max = UINT64_MAX};
    inside = (struct inside){.driver = {.tick = tick,
                                        .fail_without_cluster = fail_without_cluster,
                                        .is_busy = is_busy,
                                        .draw_id = draw_id,
                                        .begin_call = begin_call,
                                        .resume_call = resume_call,
                                        .free_call = free_call}};
    make_cluster(kind);
    stage.copy = map_of_genesis(&stage.cluster);
    stage.map = map_copy(stage.copy);
    for (uint32_t shard = 0; shard < 2; shard++) {
        stage.configs[shard] = stage_config(shard, 0, "012");
        stage_tell_listed("012", &stage.configs[shard]);
    }
    stage_renew_backup();
}

int stage_close(void **)
{
    while (stage_drop_export())
        continue;
    stage_drop_keys();
    backup_fini(&stage.backup);
    map_unref(stage.map);
    map_unref(stage.copy);
    for (unsigned i = 0; i < STAGE_HOST_COUNT; i++)
        free(stage.hosts[i].hints);
    while (inside.descriptor_count > 0)
        slice_unref(&inside.descriptors[--inside.descriptor_count]);
    memset(&stage, 0, sizeof stage);
    return stage_has_leaked();
}
