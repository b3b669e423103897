#include "client/lib/backup/handle_backup.h"

#include "client/lib/calls.h"
#include "client/lib/encryption.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"

#include <poll.h>
#include <string.h>
#include <sys/random.h>

enum { PROGRESS_MS = 100 };

static struct areg_client *client_of(struct backup *backup)
{
    return ((struct handle_backup *)backup)->client;
}

/* ---------------------------------------------------------------- the driver */

static void tick(struct backup *backup)
{
    struct handle_backup *own = (struct handle_backup *)backup;
    if (own->progress && clock_now_ns() >= own->progress_ns) {
        if (!own->progress(&backup->report, backup->arg))
            backup_fail(backup, AREG_ECANCELED, "interrupted");
        own->progress_ns = clock_now_ns() + (uint64_t)PROGRESS_MS * MS;
    }
    if (backup->error || !own->client)
        return;
    const enum areg_error error = handle_may_block(own->client); /* A callback may have forked. */
    if (error)
        backup_fail(backup, error, "%s", own->client->detail);
    else if (hub_take_interrupt(own->client))
        backup_fail(backup, AREG_ECANCELED, "interrupted");
}

static void fail_without_cluster(struct backup *backup)
{
    const enum areg_error error = handle_no_cluster(client_of(backup));
    backup_fail(backup, error, "%s", client_of(backup)->detail);
}

static bool is_busy(struct backup *backup)
{
    return ticket_under_way(client_of(backup)) > 0;
}

static uint64_t draw_id(struct backup *backup)
{
    uint64_t id = 0;
    while (id == 0 && !backup->error)
        if (getrandom(&id, sizeof id, 0) != sizeof id)
            backup_fail(backup, AREG_EIO, "getrandom() failed");
    return id;
}

static void reveal(struct backup *backup, const char *pool, struct slice key, struct client_done *done)
{
    encryption_reveal(client_of(backup)->encryption, pool, key, done);
}

static bool seal(struct backup *backup, const char *pool, struct slice key, struct slice *value)
{
    struct slice plain = *value;
    *value = (struct slice){0};
    const enum areg_error error = encryption_seal(client_of(backup)->encryption, pool, key, plain, value);
    slice_unref(&plain);
    return !error || backup_fail(backup, error, "%s", encryption_sentence(error));
}

static enum areg_error begin_call(struct backup *backup, const struct areg_call_request *request,
                                  const struct list_options *shards, struct machine **call, const char **detail)
{
    struct areg_call *begun;
    const enum areg_error error = calls_begin(client_of(backup), request, shards, &begun);
    *call = error ? NULL : &handle_call_of(begun)->machine;
    *detail = client_of(backup)->detail;
    return error;
}

static enum areg_error resume_call(struct backup *backup, struct machine *call)
{
    return calls_resume(client_of(backup), &call->result, AREG_LEAVE, (struct slice){0});
}

static enum areg_error cancel_call(struct backup *backup, struct machine *call)
{
    return areg_call_cancel(client_of(backup), &call->result);
}

/* The writer of an object stays with the handle until it has closed its upload. */
static void free_call(struct backup *backup, struct machine *call)
{
    if (call->request.kind == AREG_CALL_OBJECT_WRITE || call->request.kind == AREG_CALL_OBJECT_DELETE) {
        cancel_call(backup, call);
        areg_call_free(&call->result);
    } else {
        calls_drop(&call->result);
    }
}

bool handle_backup_drive(struct handle_backup *own, uint64_t for_ns)
{
    struct areg_client *client = own->client;
    const bool is_busy = client && !own->backup.error && (ticket_under_way(client) > 0 || calls_are_running(client));
    if (is_busy)
        handle_run(client, clock_now_ns() + for_ns);
    return is_busy;
}

bool handle_backup_await_fd(struct handle_backup *own, int fd, short events)
{
    struct pollfd wanted = {.fd = fd, .events = events};
    int wait_ms = 0;
    while (backup_tick(&own->backup) && poll(&wanted, 1, wait_ms) <= 0)
        wait_ms = wait_ms == 0 || handle_backup_drive(own, MS) ? 1 : PROGRESS_MS;
    return !own->backup.error;
}

/* ---------------------------------------------------------------- beginning and end */

bool handle_backup_begin(struct handle_backup *own, uint32_t timeout_ms, areg_progress_fn *progress,
                         areg_problem_fn *problem, void *arg)
{
    struct backup *backup = &own->backup;
    struct areg_client *client = own->client;
    own->driver = (struct backup_driver){.tick = tick,
                                         .fail_without_cluster = fail_without_cluster,
                                         .is_busy = is_busy,
                                         .draw_id = draw_id,
                                         .reveal = client && client->encryption ? reveal : NULL,
                                         .seal = client && client->encryption ? seal : NULL,
                                         .begin_call = begin_call,
                                         .resume_call = resume_call,
                                         .cancel_call = cancel_call,
                                         .free_call = free_call};
    own->progress = progress;
    own->progress_ns = clock_now_ns() + (uint64_t)PROGRESS_MS * MS;
    backup->driver = &own->driver;
    backup->problem = problem;
    backup->arg = arg;
    backup->report.struct_bytes = sizeof backup->report;
    if (!client)
        return !backup->error;
    backup->port = &client->port;
    backup->own_pool = client->pool;
    backup->timeout_ms = timeout_ms ? timeout_ms : client->timeout_ms;
    client->call_depth++;
    const enum areg_error error = handle_may_block(client);
    return error ? backup_fail(backup, error, "%s", client->detail) : !backup->error;
}

void handle_backup_fini(struct handle_backup *own)
{
    if (own->client && own->progress_ns)
        own->client->call_depth--;
    backup_fini(&own->backup);
}

enum areg_error handle_backup_end(struct handle_backup *own, struct areg_backup_report *report)
{
    struct backup *backup = &own->backup;
    if (report) {
        const size_t room_bytes =
            report->struct_bytes ? report->struct_bytes : offsetof(struct areg_backup_report, flags);
        backup->report.struct_bytes = report->struct_bytes;
        memcpy(report, &backup->report, u64_min(room_bytes, sizeof *report));
    }
    if (!own->client)
        return backup->error;
    if (handle_may_block(own->client) == AREG_OK)
        handle_rest(own->client);
    return handle_detail(own->client, backup->error, backup->report.detail);
}
