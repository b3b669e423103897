/*
 * The application of a run with backups. In each pool it has some registers or objects; in a pool that is not plain
 * also a log, a queue and a lock. It notes what its calls have shown, and knows nothing of how the data is stored.
 */
#include "sim/inside.h"
#include "sim/subjects/backups.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* No key expires during a run. */
#define TTL_MS (UINT64_C(30) * 86400 * 1000)
#define WALL_BEGIN_NS (UINT64_C(1700000000) * SECOND)
/* The application is killed if its calls last longer. */
#define WORK_NS (20 * SECOND)
enum { LEASE_MS = 30, FINAL_TIMEOUT_MS = 120 * 1000, RECORD_BYTES_MAX = 96 };
/* The second object of a name is already too large for its manifest, and has pieces. */
enum { OBJECT_GROWTH_BYTES = 6 };

static const char *const key_names[SITE_KEY_COUNT] = {"b/a", "b/k", "b/log0", "b/m/1", "b/z"};
/* The inner registers of the second log do not follow its head in a listing (core/register/key.h). */
#define TEN "0123456789"
#define FIFTY TEN TEN TEN TEN TEN
static const char *const log_names[] = {"b/log", "b/log" FIFTY FIFTY FIFTY FIFTY FIFTY FIFTY FIFTY FIFTY FIFTY FIFTY};

/* ---------------------------------------------------------------- values */

static struct slice make_value(uint32_t seed, uint32_t bytes, uint8_t to[SITE_VALUE_BYTES_MAX])
{
    struct random_source random = {.state = (uint64_t)seed << 32 | bytes};
    for (uint32_t i = 0; i < bytes; i++)
        to[i] = (uint8_t)random_next(&random);
    return slice_borrow(to, bytes);
}

static uint32_t record_bytes_of(uint32_t number)
{
    return 8 + number * 37 % (RECORD_BYTES_MAX - 8);
}

static bool has_ttl(const struct site_pool *pool, size_t value_bytes)
{
    return pool->pool.kind == POOL_TRANSACTIONAL && value_bytes % 3 == 0;
}

/* And a queue and a lock. */
static bool has_log(const struct site_pool *pool)
{
    return pool->pool.kind != POOL_PLAIN && pool->pool.kind != POOL_OBJECTS;
}

bool site_is_intact(const struct site_pool *pool, unsigned key_index, struct slice value, uint64_t ttl_ms)
{
    uint8_t wanted[SITE_VALUE_BYTES_MAX];
    return value.bytes <= sizeof wanted && slice_equal(value, make_value(key_index, (uint32_t)value.bytes, wanted)) &&
           (ttl_ms > 0) == has_ttl(pool, value.bytes) && ttl_ms <= TTL_MS;
}

struct slice site_key_name(unsigned key_index)
{
    return slice_borrow(key_names[key_index], strlen(key_names[key_index]));
}

int site_key_index(struct slice name)
{
    for (int i = 0; i < SITE_KEY_COUNT; i++)
        if (slice_equal(name, site_key_name((unsigned)i)))
            return i;
    return -1;
}

void site_add_write(struct site_key *key, struct site_write write)
{
    CHECK(array_grow((void **)&key->writes, key->write_count, &key->write_room, sizeof write));
    key->writes[key->write_count++] = write;
}

bool site_may_have(const struct site_key *key, uint32_t value, uint64_t begin_ns)
{
    uint64_t replaced_ns = 0; /* A write that had ended before this time was replaced by `begin_ns`. */
    for (const struct site_write *write = key->writes; write < key->writes + key->write_count; write++)
        if (write->end_ns < begin_ns)
            replaced_ns = u64_max(replaced_ns, write->begin_ns);
    for (const struct site_write *write = key->writes; write < key->writes + key->write_count; write++)
        if (write->value == value && write->end_ns >= replaced_ns)
            return true;
    return false;
}

/* ---------------------------------------------------------------- the application's calls */

static struct machine *begin_call(struct site *site, const struct site_pool *pool, struct areg_call_request request)
{
    const struct list_options shards = {.shard_first = pool->pool.shard_first, .shard_count = pool->pool.shard_count};
    request.key_bytes = strlen(request.key);
    return backup_process_begin(&site->application, &request, &shards);
}

static struct areg_call_request draw_write(struct site *site, struct site_worker *worker)
{
    struct sim *sim = site->sim;
    worker->key_index = (unsigned)draw_scale(sim, 1, SITE_KEY_COUNT) - 1; /* The last keys are mostly at rest. */
    struct site_key *key = &worker->pool->keys[worker->key_index];
    const uint32_t growth = worker->pool->pool.kind == POOL_OBJECTS ? OBJECT_GROWTH_BYTES : 1;
    const bool is_put = random_below(&sim->random, 4) > 0 && key->last_value + growth <= SITE_VALUE_BYTES_MAX;
    key->last_value += is_put ? growth : 0;
    const struct slice value = make_value(worker->key_index, is_put ? key->last_value : 0, worker->data);
    worker->write_index = key->write_count;
    worker->written_bytes = 0;
    site_add_write(key, (struct site_write){(uint32_t)value.bytes, sim->now_ns, UINT64_MAX});
    const char *name = key_names[worker->key_index];
    if (worker->pool->pool.kind == POOL_OBJECTS)
        return (struct areg_call_request){.kind = is_put ? AREG_CALL_OBJECT_WRITE : AREG_CALL_OBJECT_DELETE,
                                          .key = name};
    return (struct areg_call_request){.kind = is_put ? AREG_CALL_PUT : AREG_CALL_DEL,
                                      .key = name,
                                      .data = value.at,
                                      .data_bytes = value.bytes,
                                      .ttl_ms = is_put && has_ttl(worker->pool, value.bytes) ? TTL_MS : 0};
}

static struct areg_call_request draw_append(const struct site *site, struct site_worker *worker)
{
    const uint32_t number = worker->record_number = worker->pool->record_count++;
    const struct slice data = make_value(number, record_bytes_of(number), worker->data);
    worker->record = (struct areg_record){.data = data.at, .data_bytes = data.bytes};
    return (struct areg_call_request){
        .kind = AREG_CALL_LOG_APPEND, .key = site->log_name, .records = &worker->record, .record_count = 1};
}

static struct areg_call_request draw_request(struct site *site, struct site_worker *worker)
{
    struct site_pool *pool = worker->pool;
    const uint64_t dice = random_below(&site->sim->random, site->load == SITE_LOAD_DISTURBANCE ? 8 : 20);
    const struct areg_call_request acquire = {
        .kind = AREG_CALL_LOCK_ACQUIRE, .key = SITE_LOCK, .lease_ms = LEASE_MS, .wait_ms = 10 * LEASE_MS};
    if (!has_log(pool))
        return draw_write(site, worker);
    if (site->load == SITE_LOAD_LOCKS)
        return acquire;
    if (dice < 6)
        return draw_write(site, worker);
    if (dice < 7 || site->load == SITE_LOAD_DISTURBANCE) {
        const uint64_t known = pool->positions[random_below(&site->sim->random, pool->record_count + 1)];
        const uint64_t position = u64_min(known, pool->marks.log_last);
        pool->marks.log_trimmed = u64_max(pool->marks.log_trimmed, position);
        return (struct areg_call_request){.kind = AREG_CALL_LOG_TRIM, .key = site->log_name, .position = position};
    }
    if (dice < 14 && pool->record_count + 1 < SITE_RECORD_COUNT_MAX)
        return draw_append(site, worker);
    if (dice < 15)
        return acquire;
    if (dice < 17)
        return (struct areg_call_request){.kind = AREG_CALL_QUEUE_TAKE, .key = SITE_QUEUE, .lease_ms = 30 * LEASE_MS};
    return (struct areg_call_request){.kind = AREG_CALL_QUEUE_PUSH_LONG,
                                      .key = SITE_QUEUE,
                                      .data = worker->data,
                                      .data_bytes = RECORD_BYTES_MAX / 2,
                                      .partition_count = site_partition_count(site)};
}

uint32_t site_partition_count(const struct site *site)
{
    return site->sim->options.seed % 3 == 0 ? 2 : 0;
}

static void write_more(struct site *site, struct site_worker *worker)
{
    struct machine *call = worker->call;
    const uint32_t value_bytes = worker->pool->keys[worker->key_index].writes[worker->write_index].value;
    const size_t bytes = u64_min(value_bytes - worker->written_bytes, call->result.room_bytes);
    if (worker->written_bytes < value_bytes)
        CHECK(machine_write(call, slice_borrow(worker->data + worker->written_bytes, bytes)) == AREG_OK);
    else
        CHECK(machine_commit(call, &(struct areg_object_options){0}) == AREG_OK);
    worker->written_bytes += (uint32_t)bytes;
    backup_process_resume(&site->application, call);
}

static void note_success(const struct site *site, const struct site_worker *worker)
{
    const struct areg_call *result = &worker->call->result;
    struct site_pool *pool = worker->pool;
    switch (worker->call->request.kind) {
    case AREG_CALL_PUT:
    case AREG_CALL_DEL:
    case AREG_CALL_OBJECT_WRITE:
    case AREG_CALL_OBJECT_DELETE:
        pool->keys[worker->key_index].writes[worker->write_index].end_ns = site->sim->now_ns;
        break;
    case AREG_CALL_LOG_APPEND:
        pool->positions[worker->record_number] = result->position;
        pool->marks.log_last = u64_max(pool->marks.log_last, result->position);
        break;
    case AREG_CALL_LOCK_ACQUIRE:
        pool->marks.token = u64_max(pool->marks.token, result->token);
        break;
    case AREG_CALL_QUEUE_PUSH:
        pool->marks.pushed_count++;
        break;
    default:
        break;
    }
}

static void drop_call(struct site *site, struct site_worker *worker)
{
    if (worker->call)
        backup_process_free(&site->application, worker->call);
    worker->call = NULL;
    worker->next_ns = site->sim->now_ns + draw_exponential(site->sim, site->think_ns);
}

static void end_call(struct site *site, struct site_worker *worker)
{
    const struct areg_call *result = &worker->call->result;
    const struct areg_call_request finish = {.kind = AREG_CALL_QUEUE_FINISH, .key = SITE_QUEUE, .token = result->token};
    const bool has_job = !result->error && worker->call->request.kind == AREG_CALL_QUEUE_TAKE;
    if (!result->error)
        note_success(site, worker);
    drop_call(site, worker);
    if (has_job) {
        worker->pool->marks.finished_count++;
        worker->call = begin_call(site, worker->pool, finish);
    }
}

/* Returns whether the worker has done anything. */
static bool step_worker(struct site *site, struct site_worker *worker)
{
    if (!worker->call && site->calls_left > 0 && site->sim->now_ns >= worker->next_ns) {
        site->calls_left--;
        site->sim->report->op_count++;
        worker->pool = &site->pools[random_below(&site->sim->random, site->pool_count)];
        worker->call = begin_call(site, worker->pool, draw_request(site, worker));
    } else if (!worker->call || worker->call->result.state == AREG_CALL_RUNNING) {
        return false;
    } else if (worker->call->result.state == AREG_CALL_PAUSED && !worker->call->result.error) {
        write_more(site, worker);
    } else {
        end_call(site, worker);
    }
    return true;
}

/* ---------------------------------------------------------------- its process */

/* It is the last reconfigurer. */
void site_start(struct site *site)
{
    struct sim *sim = site->sim;
    const uint32_t client_index = sim->options.client_count + sim->options.reconfigurer_count - 1;
    if (!site->is_running)
        backup_process_open(&site->application, sim, client_index, site->wall_offset_ns);
    site->is_running = true;
}

void site_stop(struct site *site)
{
    if (!site->is_running)
        return;
    site->is_running = false;
    for (unsigned i = 0; i < SITE_WORKER_COUNT; i++)
        drop_call(site, &site->workers[i]);
    backup_process_close(&site->application);
}

static void restart_application(struct site *site)
{
    site_stop(site);
    site_start(site);
}

void site_step(void *arg)
{
    struct site *site = arg;
    struct sim_port *port = &site->application.port;
    if (port->is_dead)
        restart_application(site);
    if (process_paused_until(site->sim, port->client_index) > site->sim->now_ns)
        return;
    const uint32_t op_count = port->op_count;
    bool has_work = port->has_news;
    backup_process_advance(&site->application);
    for (unsigned i = 0; i < SITE_WORKER_COUNT; i++)
        while (step_worker(site, &site->workers[i]))
            has_work = true;
    if (has_work || port->op_count != op_count)
        port_wait(&port->port, 0);
    port->has_news = false;
}

static bool is_working(const struct site *site)
{
    for (unsigned i = 0; i < SITE_WORKER_COUNT; i++)
        if (site->workers[i].call)
            return true;
    return site->calls_left > 0;
}

static void work_for(struct site *site, uint32_t call_count, uint64_t time_ns)
{
    struct sim *sim = site->sim;
    const uint64_t until_ns = sim->now_ns + time_ns;
    site->calls_left = call_count;
    while (!sim->is_broken && is_working(site) && sim->now_ns < until_ns) {
        const uint64_t look_ns = sim->now_ns + 5 * MS;
        if (!sim_step(sim, look_ns))
            sim->now_ns = look_ns;
        site_step(site);
    }
    site->calls_left = 0;
}

void site_work(struct site *site, uint32_t call_count)
{
    work_for(site, call_count, WORK_NS);
    if (is_working(site))
        restart_application(site);
}

void site_abandon_work(struct site *site)
{
    const uint64_t time_ns = draw_between(site->sim, 0, site->think_ns + 12 * site->sim->weather.delay_max_ns);
    work_for(site, 2 * SITE_WORKER_COUNT, time_ns);
    site_stop(site);
}

/* ---------------------------------------------------------------- a site */

static void create_pool(struct site *site, const char *name, enum pool_kind kind)
{
    struct sim *sim = site->sim;
    struct sim_edit edit = {.kind = EDIT_CREATE_POOL, .pool = sim->cluster.pools[0]};
    snprintf(edit.pool.name, sizeof edit.pool.name, "%s", name);
    edit.pool.kind = kind;
    edit.pool.shard_count = (uint16_t)draw_between(sim, 1, 2);
    if (editors_run(sim, &edit) != AREG_OK)
        broken(sim, "liveness", "the pool %s cannot be created: %.300s", name, sim->editors[0].detail);
    if (!sim->is_broken)
        site->pools[site->pool_count++].pool = map_pool_named(sim->maps.latest, name)->pool;
}

void site_rest(struct site *site)
{
    struct sim *sim = site->sim;
    site->loss_permyriad = sim->weather.loss_permyriad;
    site->corrupt_permyriad = sim->weather.corrupt_permyriad;
    sim->weather.loss_permyriad = sim->weather.corrupt_permyriad = 0;
    sim->nemesis.is_resting = true;
}

void site_end_rest(struct site *site)
{
    struct sim *sim = site->sim;
    sim->nemesis.is_resting = false;
    if (sim->nemesis.is_over)
        return;
    sim->weather.loss_permyriad = site->loss_permyriad;
    sim->weather.corrupt_permyriad = site->corrupt_permyriad;
}

static void create_pools(struct site *site)
{
    site_rest(site);
    create_pool(site, "named", POOL_TRANSACTIONAL);
    create_pool(site, OBJECT_POOL_NAME, POOL_OBJECTS);
    site_end_rest(site);
}

void site_init(struct site *site, struct sim *sim, const struct site *origin)
{
    *site = (struct site){.sim = sim,
                          .wall_offset_ns = origin ? origin->wall_offset_ns + origin->sim->now_ns : WALL_BEGIN_NS,
                          .log_name = origin ? origin->log_name : log_names[random_below(&sim->random, 4) == 0],
                          .pool_count = 1,
                          .pools[0].pool.kind = sim->cluster.pools[0].kind,
                          .think_ns = draw_scale(sim, 100 * US, 20 * MS)};
    if (sim_has_map(sim))
        create_pools(site);
    for (unsigned i = 0; i < site->pool_count; i++) {
        struct site_pool *pool = &site->pools[i];
        for (unsigned j = 0; j < SITE_KEY_COUNT; j++) {
            site_add_write(&pool->keys[j], (struct site_write){0});
            pool->keys[j].last_value = origin ? origin->pools[i].keys[j].last_value : 0;
        }
        if (origin) {
            pool->record_count = origin->pools[i].record_count;
            memcpy(pool->positions, origin->pools[i].positions, sizeof pool->positions);
        }
    }
    site_start(site);
}

void site_fini(struct site *site)
{
    site_stop(site);
    for (unsigned i = 0; i < site->pool_count; i++)
        for (unsigned j = 0; j < SITE_KEY_COUNT; j++)
            free(site->pools[i].keys[j].writes);
}

void site_heal(struct site *site)
{
    struct sim *sim = site->sim;
    if (sim->nemesis.is_over || sim->is_broken)
        return;
    nemesis_heal(sim);
    if (sim_has_map(sim))
        editors_settle(sim);
    sim_await_ends(sim, "started during the faults");
    restart_application(site);
}

/* ---------------------------------------------------------------- reading everything */

/* Returns whether the call has paused without an error. */
static bool await(struct site *site, const struct machine *call)
{
    struct port *port = &site->application.port.port;
    while (call->result.state == AREG_CALL_RUNNING && port_wait(port, port_now_ns(port) + 20 * MS))
        backup_process_advance(&site->application);
    return call->result.state == AREG_CALL_PAUSED && !call->result.error;
}

static struct machine *begin_final(struct site *site, const struct site_pool *pool, struct areg_call_request request)
{
    request.timeout_ms = FINAL_TIMEOUT_MS;
    return begin_call(site, pool, request);
}

/* After a disaster, a call may stop at a hole. */
static void end_final(struct site *site, struct machine *call, bool may_fail)
{
    const enum areg_error error = call->result.error;
    if (error && error != AREG_ENOTFOUND && !(may_fail && (error == AREG_ECORRUPT || error == AREG_ESTALE)))
        broken(site->sim, "B2", "a call (%s) fails without faults, with %s: %s", trace_call_name(call->request.kind),
               error_name(error), call->result.detail);
    backup_process_free(&site->application, call);
}

static struct slice read_object(struct site *site, struct machine *call, uint8_t to[SITE_VALUE_BYTES_MAX])
{
    const uint64_t size_bytes = call->result.object->bytes;
    size_t bytes = 0;
    CHECK(size_bytes <= SITE_VALUE_BYTES_MAX);
    while (bytes < size_bytes) {
        CHECK(machine_read(call, bytes, size_bytes - bytes) == AREG_OK);
        backup_process_resume(&site->application, call);
        if (!await(site, call))
            break;
        memcpy(to + bytes, call->result.data, call->result.data_bytes);
        bytes += call->result.data_bytes;
    }
    return slice_borrow(to, bytes);
}

/* Returns the key's value, also that of an object which lacks a piece. `*is_broken` allows this, and then reports it.
 */
static uint32_t read_key(struct site *site, const struct site_pool *pool, unsigned key_index, bool *is_broken)
{
    uint8_t room[SITE_VALUE_BYTES_MAX];
    const enum areg_call_kind kind = pool->pool.kind == POOL_OBJECTS ? AREG_CALL_OBJECT_READ : AREG_CALL_GET;
    struct machine *call =
        begin_final(site, pool, (struct areg_call_request){.kind = kind, .key = key_names[key_index]});
    const struct areg_call *result = &call->result;
    const bool is_object = await(site, call);
    const uint32_t value_bytes = (uint32_t)(is_object ? result->object->bytes : result->data_bytes);
    const struct slice value = is_object ? read_object(site, call, room) : slice_borrow(result->data, value_bytes);
    if (!result->error && !site_is_intact(pool, key_index, value, result->ttl_ms))
        broken(site->sim, "B2", "%s has wrong bytes or a wrong TTL", key_names[key_index]);
    *is_broken &= is_object && result->error;
    end_final(site, call, *is_broken);
    return value_bytes;
}

static void check_key(struct site *site, const struct site_pool *pool, unsigned key_index)
{
    bool is_broken = pool->keys[key_index].is_broken;
    const uint32_t value = read_key(site, pool, key_index, &is_broken);
    if (!site_may_have(&pool->keys[key_index], value, site->sim->now_ns))
        broken(site->sim, "B2", "%s in pool \"%s\" has value %u (0: none) after an import", key_names[key_index],
               pool->pool.name, value);
}

static void mark_read(const struct site_pool *pool, const struct areg_record *record, bool is_read[])
{
    uint8_t wanted[SITE_VALUE_BYTES_MAX];
    for (uint32_t i = 0; i < pool->record_count; i++)
        if (pool->positions[i] == record->position)
            is_read[i] =
                slice_equal(slice_borrow(record->data, record->data_bytes), make_value(i, record_bytes_of(i), wanted));
}

static uint64_t read_tail(struct site *site, const struct site_pool *pool)
{
    struct machine *call =
        begin_final(site, pool, (struct areg_call_request){.kind = AREG_CALL_LOG_TAIL, .key = site->log_name});
    await(site, call);
    const uint64_t position = call->result.error ? 0 : call->result.position;
    end_final(site, call, false);
    return position;
}

/* A head that has gone back may need parts that a later one has trimmed. Returns the last position that was read. */
static uint64_t read_log(struct site *site, const struct site_pool *pool, bool is_read[])
{
    const struct areg_call_request request = {
        .kind = AREG_CALL_LOG_NEXT, .key = site->log_name, .position = site->is_harmed ? pool->marks.log_trimmed : 0};
    struct machine *call = begin_final(site, pool, request);
    uint64_t last = 0;
    for (bool has_more = true; has_more;) {
        has_more = await(site, call);
        for (size_t i = 0; i < call->result.count && call->result.state != AREG_CALL_RUNNING; i++) {
            mark_read(pool, &call->result.records[i], is_read);
            last = call->result.records[i].position;
        }
        if (has_more)
            backup_process_resume(&site->application, call);
    }
    end_final(site, call, pool->may_log_fail);
    return last;
}

static void check_log(struct site *site, const struct site_pool *pool)
{
    bool is_read[SITE_RECORD_COUNT_MAX] = {false};
    read_log(site, pool, is_read);
    for (uint32_t i = 0; i < pool->record_count; i++) {
        const uint64_t position = pool->positions[i];
        if (position > 0 && position >= pool->marks.log_trimmed && position <= pool->marks.log_last && !is_read[i])
            broken(site->sim, "B3", "the log in pool \"%s\" lacks its record at %" PRIu64 " after an import",
                   pool->pool.name, position);
    }
    if (pool->log_tail > 0 && read_tail(site, pool) < pool->log_tail)
        broken(site->sim, "B3", "an import has set the log in pool \"%s\" back from %" PRIu64, pool->pool.name,
               pool->log_tail);
}

static void check_queue(struct site *site, const struct site_pool *pool)
{
    uint64_t count = 0;
    struct machine *call =
        begin_final(site, pool, (struct areg_call_request){.kind = AREG_CALL_QUEUE_LIST, .key = SITE_QUEUE});
    for (; await(site, call); backup_process_resume(&site->application, call))
        count += call->result.count;
    count += call->result.count;
    const bool has_failed = call->result.error && call->result.error != AREG_ENOTFOUND;
    end_final(site, call, pool->may_queue_fail);
    if (!has_failed && count + pool->marks.finished_count < pool->marks.pushed_count)
        broken(site->sim, "B2", "the queue in pool \"%s\" has %" PRIu64 " jobs after an import, not %" PRIu64,
               pool->pool.name, count, pool->marks.pushed_count - pool->marks.finished_count);
}

static void check_lock(struct site *site, const struct site_pool *pool)
{
    const struct areg_call_request request = {
        .kind = AREG_CALL_LOCK_ACQUIRE, .key = SITE_LOCK, .lease_ms = 300 * LEASE_MS, .wait_ms = FINAL_TIMEOUT_MS};
    struct machine *call = begin_final(site, pool, request);
    await(site, call);
    if (!call->result.error && call->result.token <= pool->marks.token)
        broken(site->sim, "B4", "the lock gives out token %" PRIu64 " after an import, and had given out %" PRIu64,
               call->result.token, pool->marks.token);
    end_final(site, call, false);
}

void site_check_keys(struct site *site)
{
    for (const struct site_pool *pool = site->pools; pool < site->pools + site->pool_count; pool++)
        for (unsigned i = 0; i < SITE_KEY_COUNT && !site->sim->is_broken; i++)
            check_key(site, pool, i);
}

void site_check(struct site *site)
{
    site_check_keys(site);
    for (const struct site_pool *pool = site->pools; pool < site->pools + site->pool_count; pool++) {
        if (!has_log(pool) || site->sim->is_broken)
            continue;
        check_log(site, pool);
        check_queue(site, pool);
        check_lock(site, pool);
    }
}

/* ---------------------------------------------------------------- after a disaster */

static void take_stock_of_key(struct site *site, struct site_pool *pool, unsigned key_index)
{
    struct site_key *key = &pool->keys[key_index];
    key->is_broken = site->is_harmed;
    key->found = read_key(site, pool, key_index, &key->is_broken);
    if (!site_may_have(key, key->found, site->is_harmed ? 0 : site->sim->now_ns))
        broken(site->sim, "B5", "%s in pool \"%s\" has value %u (0: none) after the recovery", key_names[key_index],
               pool->pool.name, key->found);
}

void site_take_stock(struct site *site)
{
    for (struct site_pool *pool = site->pools; pool < site->pools + site->pool_count; pool++) {
        for (unsigned i = 0; i < SITE_KEY_COUNT && !site->sim->is_broken; i++)
            take_stock_of_key(site, pool, i);
        if (!has_log(pool) || site->sim->is_broken)
            continue;
        bool is_read[SITE_RECORD_COUNT_MAX] = {false};
        pool->may_log_fail = site->is_harmed;
        pool->log_tail = read_tail(site, pool);
        pool->log_read_last = read_log(site, pool, is_read);
    }
}

void site_accept_stock(struct site *site)
{
    const uint64_t now_ns = site->sim->now_ns;
    for (struct site_pool *pool = site->pools; pool < site->pools + site->pool_count; pool++)
        for (struct site_key *key = pool->keys; key < pool->keys + SITE_KEY_COUNT; key++)
            site_add_write(key, (struct site_write){key->found, now_ns, now_ns});
}
