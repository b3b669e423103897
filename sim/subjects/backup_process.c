/*
 * What libareg and the file system are for a real export or import: calls that run beside it, and files.
 */
#include "sim/inside.h"
#include "sim/subjects/backups.h"

#include <stdlib.h>
#include <string.h>

enum { PAGE_KEY_COUNT_MAX = 12, TIMEOUT_MS = 10000, SLOW_BYTES_MAX = 400 };

/* Small enough that a few calls make several of them. */
static const struct log_sizes log_sizes = {.part_bytes = 256, .inline_bytes_max = 80};
static const struct object_settings object_settings = {.piece_bytes = 16, .inline_bytes_max = 6, .replaced_ms = 50};

/* ---------------------------------------------------------------- calls */

struct call_slot {
    struct port_op op;
    struct process_call *call;
};

struct process_call {
    struct machine machine; /* first */
    struct backup_process *process;
    struct process_call *next;
    struct call_slot slots[RUNNER_SLOT_COUNT];
};

static struct machine_time time_of(const struct backup_process *process)
{
    return (struct machine_time){port_now_ns(&process->port.port), port_wall_ns(&process->port.port) / MS};
}

static void advance(struct process_call *call)
{
    if (!call->process->port.is_dead)
        runner_run(&call->machine.runner, call->process->port.port.engine, time_of(call->process));
}

static void take_outcome(struct client_done *done, void *arg)
{
    struct call_slot *slot = arg;
    struct process_call *call = slot->call;
    runner_take_slot(&call->machine.runner, time_of(call->process), (unsigned)(slot - call->slots), done);
    advance(call);
}

static bool submit(struct runner *runner, struct client *engine, struct submission *submission)
{
    (void)engine;
    struct process_call *call = runner->driver.arg;
    struct sim_port *port = &call->process->port;
    struct call_slot *slot = &call->slots[submission->slot];
    struct client_op op = submission->op;
    *slot = (struct call_slot){.op = {.outcome = take_outcome, .arg = slot}, .call = call};
    op.access.value =
        op.access.value.owner || op.access.value.bytes == 0 ? slice_ref(op.access.value) : slice_copy(op.access.value);
    if (op.kind == CLIENT_LIST)
        op.list.key_count_max = (uint32_t)draw_scale(port->sim, 1, PAGE_KEY_COUNT_MAX);
    submission->error = port_submit(&port->port, &op, &slot->op);
    submission->id = slot->op.engine_id;
    slice_unref(&op.access.value);
    return true;
}

static void cancel(struct process_call *call)
{
    const struct machine_time time = time_of(call->process);
    if (machine_cancel(&call->machine, time))
        runner_cancel(&call->machine.runner, call->process->port.port.engine, time.now_ns);
    advance(call);
}

void backup_process_advance(struct backup_process *process)
{
    for (struct process_call *call = process->calls; call; call = call->next)
        advance(call);
}

struct machine *backup_process_begin(struct backup_process *process, const struct areg_call_request *request,
                                     const struct list_options *shards)
{
    struct process_call *call = calls_allocate(sizeof *call);
    const struct machine_options options = {.timeout_ms = TIMEOUT_MS,
                                            .random_seed = random_next(&process->port.sim->random),
                                            .listing = *shards,
                                            .log = log_sizes,
                                            .object = object_settings};
    CHECK(machine_init(&call->machine, request, &options, time_of(process)) == AREG_OK);
    call->machine.runner.driver = (struct runner_driver){.arg = call, .submit = submit};
    call->process = process;
    call->next = process->calls;
    process->calls = call;
    advance(call);
    return &call->machine;
}

void backup_process_resume(struct backup_process *process, struct machine *call)
{
    machine_continue(call, time_of(process), AREG_LEAVE, (struct slice){0});
    advance((struct process_call *)call);
}

void backup_process_free(struct backup_process *process, struct machine *call)
{
    struct process_call *own = (struct process_call *)call;
    struct process_call **place = &process->calls;
    while (*place != own)
        place = &(*place)->next;
    *place = own->next;
    for (unsigned i = 0; i < RUNNER_SLOT_COUNT; i++)
        port_abandon(&process->port.port, &own->slots[i].op);
    machine_fini(call);
    free(own);
}

/* ---------------------------------------------------------------- the process */

static uint64_t wall_ns(const struct port *port)
{
    const struct backup_process *process = (const struct backup_process *)port;
    return process->wall_offset_ns + process->port.sim->now_ns;
}

static enum areg_error submit_to_port(struct port *port, const struct client_op *request, struct port_op *op)
{
    struct backup_process *process = (struct backup_process *)port;
    struct shard_outage *outage = &process->outage;
    struct client_op own = *request;
    const bool is_by_key = own.kind <= CLIENT_DEL && !own.is_in_shard;
    const uint32_t shard = is_by_key ? (uint32_t)cluster_shard_of_key(&process->port.sim->cluster, own.key) : own.shard;
    if (outage->ops_left > 0) {
        outage->ops_left--;
    } else if (outage->shard_mask >> shard % 63 & 1) {
        own.deadline_ns = port_now_ns(port) + 1;
        own.stall_ns = 0;
    }
    return process->base_driver->submit(port, &own, op);
}

void backup_process_open(struct backup_process *process, struct sim *sim, uint32_t client_index,
                         uint64_t wall_offset_ns)
{
    sim_port_open(&process->port, sim, client_index);
    process->base_driver = process->port.port.driver;
    process->port_driver = *process->base_driver;
    process->port_driver.submit = submit_to_port;
    process->port_driver.wall_ns = wall_ns;
    process->port.port.driver = &process->port_driver;
    process->wall_offset_ns = wall_offset_ns;
    process->outage = (struct shard_outage){0};
    process->calls = NULL;
}

void backup_process_close(struct backup_process *process)
{
    CHECK(!process->calls);
    sim_port_close(&process->port);
}

/* ---------------------------------------------------------------- files */

static size_t take(struct source *source, uint8_t *to, size_t room_bytes)
{
    struct memory_source *file = (struct memory_source *)source;
    size_t bytes = u64_min(room_bytes, file->unread.bytes);
    struct sim_port *port = file->slow_port;
    if (port) {
        bytes = u64_min(bytes, draw_between(port->sim, 1, SLOW_BYTES_MAX));
        port_pause(&port->port, draw_scale(port->sim, 20 * MS, 400 * MS));
        if (!port->is_dead && random_below(&port->sim->random, file->source.size_bytes) < bytes)
            process_crash(port->sim, port->client_index);
    }
    if (bytes == 0)
        return 0;
    memcpy(to, file->unread.at, bytes);
    file->unread = slice_borrow(file->unread.at + bytes, file->unread.bytes - bytes);
    return bytes;
}

struct memory_source memory_source_of(struct slice bytes)
{
    return (struct memory_source){.source = {.name = "the file", .size_bytes = bytes.bytes, .take = take},
                                  .unread = bytes};
}

static bool begin_sink(struct sink *sink)
{
    (void)sink;
    return true;
}

static bool append(struct sink *sink, struct slice bytes)
{
    struct memory_file *file = &((struct memory_sink *)sink)->file;
    if (bytes.bytes == 0)
        return true;
    /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): a failure ends the process */
    file->at = realloc(file->at, file->bytes + bytes.bytes);
    CHECK(file->at != NULL);
    memcpy(file->at + file->bytes, bytes.at, bytes.bytes);
    file->bytes += bytes.bytes;
    return true;
}

static bool commit(struct sink *sink, const char *why_kept)
{
    (void)sink;
    (void)why_kept;
    return true;
}

struct memory_sink memory_sink_create(void)
{
    return (struct memory_sink){.sink = {.begin = begin_sink, .append = append, .commit = commit}};
}

static bool truncate_spool(struct spool *spool, uint64_t bytes)
{
    struct memory_file *file = &((struct memory_spool *)spool)->output.file;
    CHECK(bytes <= file->bytes);
    file->bytes = bytes;
    return true;
}

static bool move_in_spool(struct spool *spool, struct spool_part part, uint64_t to_offset)
{
    const struct memory_file *file = &((struct memory_spool *)spool)->output.file;
    CHECK(to_offset < part.offset && part.offset + part.bytes <= file->bytes);
    memmove(file->at + to_offset, file->at + part.offset, part.bytes);
    return true;
}

static bool append_to_spool(struct spool *spool, struct slice bytes)
{
    struct memory_spool *own = (struct memory_spool *)spool;
    if (own->limited && own->output.file.bytes + bytes.bytes > own->bytes_max)
        return backup_fail(own->limited, AREG_EIO, "the temporary file is full");
    return append(&own->output.sink, bytes);
}

static bool read_spool(struct spool *spool, uint64_t offset, uint8_t *to, size_t bytes)
{
    const struct memory_file *file = &((struct memory_spool *)spool)->output.file;
    CHECK(offset + bytes <= file->bytes);
    if (bytes > 0)
        memcpy(to, file->at + offset, bytes);
    return true;
}

struct memory_spool memory_spool_create(void)
{
    return (struct memory_spool){
        .spool = {.truncate = truncate_spool, .append = append_to_spool, .read = read_spool, .move = move_in_spool}};
}

/* ---------------------------------------------------------------- the driver of backups */

static struct backup_process *process_of(struct backup *backup)
{
    return ((struct sim_backup *)backup)->process;
}

static void tick(struct backup *backup)
{
    struct sim_backup *own = (struct sim_backup *)backup;
    if (!own->process)
        return;
    const struct sim_port *port = &own->process->port;
    if (--own->ticks_left == 0 && !port->is_dead)
        process_crash(port->sim, port->client_index);
    if (port->is_dead)
        backup_fail(backup, AREG_ECANCELED, "interrupted");
    backup_process_advance(own->process);
}

static void fail_without_cluster(struct backup *backup)
{
    backup_fail(backup, AREG_EUNAVAIL, "no seed has answered");
}

static bool is_busy(struct backup *backup)
{
    return process_of(backup)->port.op_count > 0;
}

static uint64_t draw_id(struct backup *backup)
{
    return random_next(&process_of(backup)->port.sim->random) | 1;
}

static enum areg_error begin_call(struct backup *backup, const struct areg_call_request *request,
                                  const struct list_options *shards, struct machine **call, const char **detail)
{
    *call = backup_process_begin(process_of(backup), request, shards);
    *detail = "";
    return AREG_OK;
}

static enum areg_error resume_call(struct backup *backup, struct machine *call)
{
    backup_process_resume(process_of(backup), call);
    return AREG_OK;
}

static enum areg_error cancel_call(struct backup *backup, struct machine *call)
{
    (void)backup;
    cancel((struct process_call *)call);
    return AREG_OK;
}

static void free_call(struct backup *backup, struct machine *call)
{
    backup_process_free(process_of(backup), call);
}

static const struct backup_driver driver = {
    .tick = tick,
    .fail_without_cluster = fail_without_cluster,
    .is_busy = is_busy,
    .draw_id = draw_id,
    .begin_call = begin_call,
    .resume_call = resume_call,
    .cancel_call = cancel_call,
    .free_call = free_call,
};

struct sim_backup sim_backup_of(struct backup_process *process)
{
    return (struct sim_backup){.backup = {.driver = &driver,
                                          .port = process ? &process->port.port : NULL,
                                          .own_pool = "",
                                          .timeout_ms = TIMEOUT_MS},
                               .process = process,
                               .ticks_left = UINT64_MAX};
}
