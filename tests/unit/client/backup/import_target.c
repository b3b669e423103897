#include "import_target.h"

#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/cluster/floor.h"
#include "core/register/envelope.h"
#include "core/register/key.h"
#include "core/text/append.h"
#include "import_text.h"
#include "tests/unit/fixture/host.h"

#include <stdio.h>
#include <stdlib.h>

enum { RUNNING_COUNT_MAX = 1024, OP_COUNT_MAX = 100000, PAGE_BYTES = 64 << 10, TIMEOUT_MS = 10000 };

struct running {
    struct port_op *op;
    struct client_op request; /* its value is counted */
    struct slice kept;        /* counted: the bytes of its other slices */
    uint64_t value_bytes;
};

struct call_slot {
    struct port_op op;
    struct call *call;
};

struct call {
    struct machine machine; /* first */
    struct call *next;
    struct call_slot slots[RUNNER_SLOT_COUNT];
};

struct target target;

static struct {
    struct port port;
    struct backup_driver driver;
    uint64_t now_ns;
    uint64_t handle_count;
    struct tag_source own_tags;
    struct tag_source other_tags;
    struct tag other_tag;             /* of the other client's last write */
    volatile bool counts_allocations; /* A compiler assumes that malloc() reads no variable of the program. */
    unsigned hit_counts[FAULT_COUNT_MAX];
    unsigned running_count;
    struct running *running[RUNNING_COUNT_MAX];
    uint64_t running_bytes;
    struct call *calls;
} own;

/* ---------------------------------------------------------------- what the linker puts in place of the real thing */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
void *__real_malloc(size_t bytes);
void *__real_calloc(size_t count, size_t bytes);
void *__real_realloc(void *at, size_t bytes);
void *__real_aligned_alloc(size_t alignment, size_t bytes);
void *__wrap_malloc(size_t bytes);
void *__wrap_calloc(size_t count, size_t bytes);
void *__wrap_realloc(void *at, size_t bytes);
void *__wrap_aligned_alloc(size_t alignment, size_t bytes);
const struct pool *__wrap_client_pool(const struct client *client);
struct known_floor __wrap_client_known_floor(const struct client *client, const struct pool *pool);

static bool has_memory(void)
{
    return !own.counts_allocations || ++target.allocation_count != target.failing_allocation;
}

void *__wrap_malloc(size_t bytes)
{
    return has_memory() ? __real_malloc(bytes) : NULL;
}

void *__wrap_calloc(size_t count, size_t bytes)
{
    return has_memory() ? __real_calloc(count, bytes) : NULL;
}

void *__wrap_realloc(void *at, size_t bytes)
{
    return has_memory() ? __real_realloc(at, bytes) : NULL;
}

void *__wrap_aligned_alloc(size_t alignment, size_t bytes)
{
    return has_memory() ? __real_aligned_alloc(alignment, bytes) : NULL;
}

const struct pool *__wrap_client_pool(const struct client *client)
{
    (void)client;
    return &map_pool_named(target.map, target.own_pool)->pool;
}

struct known_floor __wrap_client_known_floor(const struct client *client, const struct pool *pool)
{
    (void)client;
    return (struct known_floor){pool->kind >= POOL_TRANSACTIONAL, target.floor_z};
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* The allocations of the cluster never fail. Returns the former setting. */
static bool count_allocations(bool counts)
{
    const bool has_counted = own.counts_allocations;
    own.counts_allocations = counts;
    return has_counted;
}

/* ---------------------------------------------------------------- pools and registers */

void target_close(void)
{
    while (target.count > 0)
        target_drop(target.registers[target.count - 1]);
    backup_fini(&target.backup);
    map_unref(target.map);
    memset(&target, 0, sizeof target);
}

void target_add_file_pool(const char *name, const char *prefix, enum pool_kind kind)
{
    struct pool pool = {.kind = kind, .shard_count = 2};
    snprintf(pool.name, sizeof pool.name, "%s", name);
    snprintf(pool.prefix, sizeof pool.prefix, "%s", prefix);
    test_cluster_add_pool(&target.cluster, pool, "repl:3", NULL);
    struct map *genesis = map_of_genesis(&target.cluster);
    map_unref(target.map);
    target.map = map_copy(genesis);
    map_unref(genesis);
}

void target_open(enum pool_kind kind)
{
    target_close();
    target.own_pool = "";
    target.op_ns = 1000;
    own.now_ns = UINT64_C(1) << 50;
    own.other_tag = TAG_ZERO;
    tag_source_init(&own.other_tags, 1);
    test_cluster_init(&target.cluster, 1, 3);
    target_add_file_pool("default", "", kind);
}

void target_add_pool(const char *name, enum pool_kind kind)
{
    struct map_pool added = {.pool = target.cluster.pools[0], .state = POOL_READY};
    snprintf(added.pool.name, sizeof added.pool.name, "%s", name);
    added.pool.kind = kind;
    added.pool.shard_first = target.map->next_pool_number++ * POOL_SHARD_SPAN;
    CHECK(map_add_pool(target.map, &added) != NULL);
}

static int64_t shard_in(const char *pool, struct slice key)
{
    return client_shard_of_key(&target.cluster, pool[0] ? &map_pool_named(target.map, pool)->pool : NULL, key);
}

uint32_t target_shard(const char *pool, struct slice key)
{
    return (uint32_t)shard_in(pool, key);
}

/* Of the first register that is not before this one. */
static size_t position_of(uint32_t shard, struct slice key)
{
    size_t low = 0;
    for (size_t high = target.count; low < high;) {
        const size_t middle = (low + high) / 2;
        const struct stored *stored = target.registers[middle];
        const int order = u64_compare(shard_pool_number(stored->shard), shard_pool_number(shard));
        if ((order ? order : key_compare(key_copy_slice(&stored->key), key)) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct stored *target_find(uint32_t shard, struct slice key)
{
    const size_t position = position_of(shard, key);
    struct stored *found = position < target.count ? target.registers[position] : NULL;
    return found && found->shard == shard && slice_equal(key_copy_slice(&found->key), key) ? found : NULL;
}

static struct stored *find_or_add(uint32_t shard, struct slice key)
{
    struct stored *stored = target_find(shard, key);
    if (stored)
        return stored;
    const size_t position = position_of(shard, key);
    stored = calloc(1, sizeof *stored);
    CHECK(stored && target.count < STORED_COUNT_MAX);
    *stored = (struct stored){.shard = shard, .tag.z = target.floor_z};
    key_copy_set(&stored->key, key);
    for (size_t i = target.count++; i > position; i--)
        target.registers[i] = target.registers[i - 1];
    return target.registers[position] = stored;
}

struct stored *target_write(uint32_t shard, struct slice key, enum stored_state state, struct slice value)
{
    struct stored *stored = find_or_add(shard, key);
    slice_unref(&stored->value);
    stored->state = state;
    stored->value = value;
    own.other_tag = stored->tag = tag_source_next(&own.other_tags, tag_max(stored->tag, own.other_tag));
    return stored;
}

void target_drop(struct stored *stored)
{
    for (size_t i = position_of(stored->shard, key_copy_slice(&stored->key)); i + 1 < target.count; i++)
        target.registers[i] = target.registers[i + 1];
    target.count--;
    slice_unref(&stored->value);
    free(stored);
}

/* ---------------------------------------------------------------- operations */

static enum areg_error read_register(const struct stored *stored, struct client_done *done)
{
    if (!stored || stored->state == STORED_TOMBSTONE)
        return AREG_ENOTFOUND;
    if (stored->state == STORED_LOST || (stored->state == STORED_WITHOUT_FRAGMENTS && done->kind == CLIENT_GET))
        return AREG_ECORRUPT;
    done->value_bytes = (uint32_t)stored->value.bytes;
    done->ttl_left_ms = stored->ttl_ms;
    done->summary_bytes = stored->summary_bytes;
    memcpy(done->summary, stored->summary, stored->summary_bytes);
    /* In two pieces, as from an erasure code. */
    const struct slice value = stored->value;
    const size_t first_bytes = value.bytes / 2;
    if (done->kind == CLIENT_GET && first_bytes > 0)
        done->pieces[done->piece_count++] = slice_ref((struct slice){value.at, first_bytes, value.owner});
    if (done->kind == CLIENT_GET && value.bytes > 0)
        done->pieces[done->piece_count++] =
            slice_ref((struct slice){value.at + first_bytes, value.bytes - first_bytes, value.owner});
    return AREG_OK;
}

static enum areg_error write_register(struct stored *stored, const struct client_op *op, struct client_done *done)
{
    const struct client_access *access = &op->access;
    const bool takes_any_floor = tag_is_zero(access->expected_tag) && !access->is_zero_exact;
    if (access->is_conditional && stored && stored->state == STORED_LOST)
        return AREG_ECORRUPT;
    if (access->is_conditional && !tag_equal(access->expected_tag, done->tag) && (stored || !takes_any_floor))
        return AREG_ESTALE;
    stored = find_or_add(op->shard, op->key);
    slice_unref(&stored->value);
    stored->state = op->kind == CLIENT_PUT ? STORED_VALUE : STORED_TOMBSTONE;
    stored->value = slice_ref(access->value);
    stored->ttl_ms = access->ttl_ms;
    stored->summary_bytes = (uint8_t)access->summary.bytes;
    if (access->summary.bytes > 0)
        memcpy(stored->summary, access->summary.at, access->summary.bytes);
    done->tag = done->version = stored->tag = tag_source_next(&own.own_tags, tag_max(stored->tag, access->tag_floor));
    return AREG_OK;
}

static enum areg_error list(const struct client_op *op, struct client_done *done)
{
    struct buffer *page = buffer_create(PAGE_BYTES);
    struct bytes_writer writer = bytes_writer_on(buffer_at(page), PAGE_BYTES);
    for (size_t i = 0; i < target.count; i++) {
        const struct stored *stored = target.registers[i];
        const struct listed_key listed = {.key = key_copy_slice(&stored->key),
                                          .tag = stored->tag,
                                          .is_tombstone = stored->state == STORED_TOMBSTONE,
                                          .has_size = !target.lists_no_sizes,
                                          .value_bytes = (uint32_t)stored->value.bytes};
        if (stored->shard == op->shard && key_has_prefix(listed.key, op->key) &&
            key_compare(listed.key, op->list.after) > 0 && (op->list.lists_deleted || !listed.is_tombstone))
            CHECK(key_page_put(&writer, &listed));
    }
    done->page = slice_of(page, 0, writer.used_bytes);
    return AREG_OK;
}

static enum areg_error refuse(struct client_done *done, const char *detail)
{
    snprintf(done->detail, sizeof done->detail, "%s", detail);
    return AREG_EINVAL;
}

static enum areg_error execute(struct client_op op, struct client_done *done)
{
    if (op.kind == CLIENT_FIND_POOL)
        return map_pool_named(target.map, target.own_pool) ? AREG_OK : refuse(done, "there is no such pool");
    if (op.kind == CLIENT_LIST)
        return list(&op, done);
    const int64_t shard = op.is_in_shard ? op.shard : shard_in(target.own_pool, op.key);
    if (shard < 0)
        return refuse(done, "no pool matches this key");
    op.shard = (uint32_t)shard;
    const enum pool_kind kind = map_pool_of_shard(target.map, op.shard)->pool.kind;
    if (kind < op.access.least_pool)
        return refuse(done, "switch it");
    struct stored *stored = target_find(op.shard, op.key);
    done->is_decided = kind >= POOL_DECIDED;
    done->tag = done->version = stored ? stored->tag : (struct tag){target.floor_z, 0};
    return op.kind <= CLIENT_STAT ? read_register(stored, done) : write_register(stored, &op, done);
}

static const struct fault *find_fault(const struct client_op *op)
{
    for (unsigned i = 0; i < FAULT_COUNT_MAX; i++) {
        const struct fault *fault = &target.faults[i];
        if (!(fault->kinds >> op->kind & 1) || !key_matches(op->key, fault->key))
            continue;
        const unsigned number = own.hit_counts[i]++;
        if (number >= fault->passed_count && (fault->count == 0 || number - fault->passed_count < fault->count))
            return fault;
    }
    return NULL;
}

static void answer(const struct client_op *op, struct client_done *done)
{
    const struct fault *found = find_fault(op);
    const struct fault fault = found ? *found : (struct fault){0};
    if (fault.meanwhile)
        store_text(fault.meanwhile);
    own.now_ns += fault.error == AREG_EUNAVAIL && fault.count == 0 ? TIMEOUT_MS * MS : 0;
    if (fault.drops)
        target_drop(stored_at(fault.key));
    target.floor_z += fault.compacts ? FLOOR_STEP_Z : 0;
    *done = (struct client_done){.kind = op->kind, .error = fault.error};
    if (fault.error == AREG_EACCES)
        done->denial = fault.is_for_role ? DENIAL_ROLE : DENIAL_PREFIX;
    if (!fault.error || fault.error == AREG_EMAYBE)
        done->error = execute(*op, done);
    done->error = fault.error ? fault.error : done->error;
}

/* ---------------------------------------------------------------- the port */

static enum areg_error submit(struct port *port, const struct client_op *request, struct port_op *op)
{
    (void)port;
    const bool has_counted = count_allocations(false);
    struct running *running = calloc(1, sizeof *running);
    CHECK(running && own.running_count < RUNNING_COUNT_MAX && target.op_count < OP_COUNT_MAX);
    *running = (struct running){.op = op, .request = *request, .value_bytes = request->access.value.bytes};
    struct client_op *copy = &running->request;
    running->kept = slices_keep((struct slice *[]){&copy->key, &copy->list.after, &copy->access.summary}, 3);
    copy->access.value = slice_ref(copy->access.value);
    const struct stored *read = copy->kind == CLIENT_GET ? target_find(target_shard("", copy->key), copy->key) : NULL;
    running->value_bytes += read ? read->value.bytes : 0;
    own.running[own.running_count++] = running;
    own.running_bytes += running->value_bytes;
    op->id = op->engine_id = ++target.op_count;
    if (copy->kind <= CLIENT_LIST)
        target.op_counts[copy->kind]++;
    target.running_count_max = (unsigned)u64_max(target.running_count_max, own.running_count);
    target.running_bytes_max = u64_max(target.running_bytes_max, own.running_bytes);
    count_allocations(has_counted);
    return AREG_OK;
}

static void drop_running(unsigned position)
{
    struct running *running = own.running[position];
    for (own.running_count--; position < own.running_count; position++)
        own.running[position] = own.running[position + 1];
    own.running_bytes -= running->value_bytes;
    slice_unref(&running->request.access.value);
    slice_unref(&running->kept);
    free(running);
}

static void abandon(struct port *port, const struct port_op *op)
{
    (void)port;
    unsigned position = 0;
    while (own.running[position]->op != op)
        position++;
    drop_running(position);
}

static struct machine_time machine_now(void)
{
    return (struct machine_time){own.now_ns, TARGET_WALL_MS};
}

static void advance_calls(void)
{
    for (struct call *call = own.calls; call; call = call->next)
        runner_run(&call->machine.runner, NULL, machine_now());
}

/* Each wait ends one operation. */
static void wait_for_one(struct port *port, uint64_t until_ns)
{
    CHECK(target.tick_count < UINT64_C(100) * OP_COUNT_MAX);
    own.now_ns = own.running_count > 0 ? own.now_ns + target.op_ns : until_ns;
    if (own.running_count > 0) {
        const unsigned position = target.answers_newest_first ? own.running_count - 1 : 0;
        struct port_op *op = own.running[position]->op;
        struct client_done done;
        const bool has_counted = count_allocations(false);
        answer(&own.running[position]->request, &done);
        count_allocations(has_counted);
        drop_running(position);
        port_end(port, op, &done);
        slice_unref(&done.page);
        while (done.piece_count > 0)
            slice_unref(&done.pieces[--done.piece_count]);
    }
    advance_calls();
}

static uint64_t now_ns(const struct port *port)
{
    (void)port;
    return own.now_ns;
}

static uint64_t wall_ns(const struct port *port)
{
    (void)port;
    return TARGET_WALL_MS * MS;
}

static bool is_interrupted(const struct port *port)
{
    (void)port;
    return false;
}

static void skip_lock(struct port *port)
{
    (void)port;
}

static const struct port_driver port_driver = {.now_ns = now_ns,
                                               .wall_ns = wall_ns,
                                               .is_interrupted = is_interrupted,
                                               .wait = wait_for_one,
                                               .submit = submit,
                                               .abandon = abandon,
                                               .lock = skip_lock,
                                               .unlock = skip_lock};

/* ---------------------------------------------------------------- calls */

static void take_outcome(struct client_done *done, void *arg)
{
    struct call_slot *slot = arg;
    runner_take_slot(&slot->call->machine.runner, machine_now(), (unsigned)(slot - slot->call->slots), done);
}

static bool submit_for_call(struct runner *runner, struct client *engine, struct submission *submission)
{
    (void)engine;
    struct call *call = runner->driver.arg;
    struct call_slot *slot = &call->slots[submission->slot];
    *slot = (struct call_slot){.op = {.outcome = take_outcome, .arg = slot}, .call = call};
    submission->error = port_submit(&own.port, &submission->op, &slot->op);
    return true;
}

static void free_call(struct backup *backup, struct machine *machine)
{
    struct call *call = (struct call *)machine;
    struct call **place = &own.calls;
    while (*place != call)
        place = &(*place)->next;
    *place = call->next;
    for (unsigned i = 0; i < RUNNER_SLOT_COUNT; i++)
        port_abandon(backup->port, &call->slots[i].op);
    machine_fini(machine);
    free(call);
}

static enum areg_error begin_call(struct backup *backup, const struct areg_call_request *request,
                                  const struct list_options *shards, struct machine **machine, const char **detail)
{
    struct machine_options options = {
        .timeout_ms = TIMEOUT_MS, .random_seed = own.handle_count << 32 | target.op_count, .listing = *shards};
    if (shards->shard_count == 0)
        options.listing.shard_count = target.cluster.shard_count;
    struct call *call = calloc(1, sizeof *call);
    *machine = NULL;
    *detail = error_sentence(AREG_ENOMEM);
    if (!call)
        return AREG_ENOMEM;
    call->next = own.calls;
    own.calls = call;
    const enum areg_error error = machine_init(&call->machine, request, &options, machine_now());
    if (error) {
        free_call(backup, &call->machine);
        return error;
    }
    call->machine.runner.driver = (struct runner_driver){.arg = call, .submit = submit_for_call};
    *machine = &call->machine;
    advance_calls();
    return AREG_OK;
}

static enum areg_error resume_call(struct backup *backup, struct machine *machine)
{
    (void)backup;
    machine_continue(machine, machine_now(), AREG_LEAVE, (struct slice){0});
    advance_calls();
    return AREG_OK;
}

/* Its running operations end as usual. */
static enum areg_error cancel_call(struct backup *backup, struct machine *machine)
{
    (void)backup;
    (void)!machine_cancel(machine, machine_now());
    advance_calls();
    return AREG_OK;
}

/* ---------------------------------------------------------------- encryption */

struct slice sealed_with(char salt, struct slice plain)
{
    struct envelope_header header = {.key_id = {salt == 'x'}, .salt = {(uint8_t)salt}};
    memcpy(header.marker, ENVELOPE_MARKER, sizeof header.marker);
    if (salt == 'd')
        envelope_mark_no_log(header.salt);
    const struct slice pieces[] = {slice_borrow(&header, sizeof header), plain};
    struct slice sealed;
    const bool has_counted = count_allocations(false);
    CHECK(client_join(pieces, 2, sizeof header + plain.bytes, &sealed) == AREG_OK);
    count_allocations(has_counted);
    slice_unref(&plain);
    return sealed;
}

static void reveal(struct backup *backup, const char *pool, struct slice key, struct client_done *done)
{
    (void)backup, (void)pool, (void)key;
    struct envelope envelope;
    struct slice whole;
    CHECK(envelope_parse(done->pieces, done->piece_count, &envelope));
    if (envelope.header.key_id[0]) {
        done->error = AREG_EACCES;
        return;
    }
    const bool has_counted = count_allocations(false);
    CHECK(client_join(done->pieces, done->piece_count, done->value_bytes, &whole) == AREG_OK);
    count_allocations(has_counted);
    while (done->piece_count > 0)
        slice_unref(&done->pieces[--done->piece_count]);
    done->value_bytes -= ENVELOPE_HEADER_BYTES;
    done->pieces[done->piece_count++] =
        (struct slice){whole.at + ENVELOPE_HEADER_BYTES, done->value_bytes, whole.owner};
}

static bool seal(struct backup *backup, const char *pool, struct slice key, struct slice *value)
{
    (void)backup, (void)pool, (void)key;
    *value = sealed_with('e', *value);
    return true;
}

/* ---------------------------------------------------------------- imports */

static void tick(struct backup *backup)
{
    if (++target.tick_count == target.interrupting_tick)
        backup_fail(backup, AREG_ECANCELED, "interrupted");
}

static void note_problem(const struct areg_problem *problem, void *arg)
{
    static const char *const kinds[] = {"",     "unreadable", "damaged", "skipped", "plain",
                                        "kept", "pool",       "doubt",   "shard",   "instant"};
    (void)arg;
    snprintf(target.problem_pool, sizeof target.problem_pool, "%s", problem->pool);
    text_append(target.problems, sizeof target.problems, "%s%s%.*s: %s\n", kinds[problem->kind],
                problem->key ? " " : "", (int)problem->key_bytes, problem->key ? (const char *)problem->key : "",
                problem->detail);
}

struct backup *target_begin(void)
{
    own.port = (struct port){.driver = &port_driver};
    own.driver = (struct backup_driver){.tick = tick,
                                        .reveal = target.has_value_keys ? reveal : NULL,
                                        .seal = target.has_value_keys ? seal : NULL,
                                        .begin_call = begin_call,
                                        .resume_call = resume_call,
                                        .cancel_call = cancel_call,
                                        .free_call = free_call};
    tag_source_init(&own.own_tags, ++own.handle_count + 1);
    memset(own.hit_counts, 0, sizeof own.hit_counts);
    memset(target.op_counts, 0, sizeof target.op_counts);
    target.problems[0] = 0;
    target.tick_count = target.allocation_count = target.running_bytes_max = 0;
    target.op_count = target.running_count_max = 0;
    backup_fini(&target.backup);
    target.backup = (struct backup){.driver = &own.driver,
                                    .port = &own.port,
                                    .own_pool = target.own_pool,
                                    .timeout_ms = TIMEOUT_MS,
                                    .problem = note_problem,
                                    .cluster = &target.cluster,
                                    .map = map_ref(target.map)};
    return &target.backup;
}

static size_t take(struct source *source, uint8_t *to, size_t room_bytes)
{
    struct test_source *input = (struct test_source *)source;
    const size_t bytes = u64_min(u64_min(room_bytes, input->step_bytes), input->unread.bytes);
    CHECK(room_bytes > 0);
    if (bytes > 0) {
        memcpy(to, input->unread.at, bytes);
        input->unread = slice_borrow(input->unread.at + bytes, input->unread.bytes - bytes);
    }
    return bytes;
}

struct test_source test_source_of(struct slice bytes)
{
    return (struct test_source){{.name = "FILE", .size_bytes = bytes.bytes, .take = take}, bytes, SIZE_MAX};
}

static enum areg_error run(struct slice bytes, struct import_request request)
{
    struct test_source source = test_source_of(bytes);
    request.source = &source.source;
    count_allocations(true);
    backup_import(&target.backup, &request);
    count_allocations(false);
    CHECK(own.running_count == 0 && !own.calls);
    return target.backup.error;
}

enum areg_error target_import(struct slice bytes, struct import_request request)
{
    target_begin();
    return run(bytes, request);
}

enum areg_error target_check(struct slice bytes, struct import_request request)
{
    target_begin()->port = NULL;
    return run(bytes, request);
}
