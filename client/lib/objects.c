/*
 * The functions of areg.h for objects and uploads. An open object is a paused call.
 */
#include "client/lib/calls.h"

#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>

struct areg_object {
    struct blocking_call stream;
};

static_assert(sizeof(void *) != 8 || sizeof(struct areg_object_info) == 136,
              "a listing lends programs an array of these, so the struct cannot grow");

bool object_options_copy(struct areg_object_options *to, const struct areg_object_options *options)
{
    const size_t first_bytes = offsetof(struct areg_object_options, unchanged);
    return options_copy(to, options && options->struct_bytes > 0 ? sizeof *to : first_bytes, options);
}

/* ---------------------------------------------------------------- resuming a call */

static enum areg_error check_paused(struct areg_client *client, const struct areg_call *call)
{
    if (!client || !call)
        return AREG_EINVAL;
    if (call->state != AREG_CALL_PAUSED)
        return handle_detail(client, AREG_EINVAL, "the call has not paused");
    if (((const struct handle_call *)call)->client != client || hub_is_inherited(client))
        return handle_detail(client, AREG_EINVAL, "this is no open object of this handle and process");
    return AREG_OK;
}

static enum areg_error resume(struct areg_client *client, struct areg_call *call, enum areg_error error)
{
    return error ? handle_detail(client, error, call->detail)
                 : calls_resume(client, call, AREG_LEAVE, (struct slice){0});
}

enum areg_error areg_call_write(struct areg_client *client, struct areg_call *call, const void *data, size_t data_bytes)
{
    const enum areg_error error = check_paused(client, call);
    return error ? error
                 : resume(client, call, machine_write(&handle_call_of(call)->machine, slice_borrow(data, data_bytes)));
}

enum areg_error areg_call_commit(struct areg_client *client, struct areg_call *call,
                                 const struct areg_object_options *options)
{
    struct areg_object_options known = {0};
    enum areg_error error = check_paused(client, call);
    if (!error && !object_options_copy(&known, options))
        error = handle_detail(client, AREG_EINVAL, "an option needs a later release of the library");
    return error ? error : resume(client, call, machine_commit(&handle_call_of(call)->machine, &known));
}

enum areg_error areg_call_read(struct areg_client *client, struct areg_call *call, uint64_t offset,
                               uint64_t wanted_bytes)
{
    const enum areg_error error = check_paused(client, call);
    return error ? error : resume(client, call, machine_read(&handle_call_of(call)->machine, offset, wanted_bytes));
}

enum areg_error areg_call_release(struct areg_client *client, struct areg_call *call)
{
    const enum areg_error error = check_paused(client, call);
    return error ? error : resume(client, call, machine_release(&handle_call_of(call)->machine));
}

/* ---------------------------------------------------------------- open objects */

static struct areg_call_request request_of(enum areg_call_kind kind, const void *name, size_t name_bytes,
                                           const struct areg_object_options *options)
{
    return (struct areg_call_request){.kind = kind, .key = name, .key_bytes = name_bytes, .object = options};
}

static struct areg_call_request request_for(enum areg_call_kind kind, const struct areg_upload *upload,
                                            const struct areg_object_options *options)
{
    struct areg_call_request request =
        request_of(kind, upload ? upload->name : NULL, upload ? upload->name_bytes : 0, options);
    request.upload = upload ? &upload->id : NULL;
    return request;
}

static enum areg_error open_object(struct areg_client *client, struct areg_call_request request,
                                   struct areg_object **object)
{
    BLOCKING blocking = {0};
    *object = NULL;
    const enum areg_error error = blocking_run(&blocking, client, request, NULL);
    if (error)
        return error;
    *object = malloc(sizeof **object);
    if (!*object)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    (*object)->stream = blocking;
    blocking.call = NULL;
    return AREG_OK;
}

/* An object that has failed repeats its error. */
static enum areg_error check_open(const struct areg_object *object)
{
    if (!object)
        return AREG_EINVAL;
    struct areg_client *client = object->stream.client;
    const struct areg_call *call = object->stream.call;
    if (call->state != AREG_CALL_ENDED)
        return handle_may_block(client);
    return call->error ? handle_detail(client, call->error, call->detail)
                       : handle_detail(client, AREG_EINVAL, "the object has been committed");
}

static void leave_call(struct areg_client **client)
{
    (*client)->call_depth--;
}

/* `error` is that of resuming the call. */
static enum areg_error await(const struct areg_object *object, enum areg_error error)
{
    if (error)
        return error;
    __attribute__((cleanup(leave_call))) struct areg_client *client = object->stream.client;
    client->call_depth++;
    return blocking_await(&object->stream);
}

enum areg_error areg_object_create(struct areg_client *client, const void *name, size_t name_bytes,
                                   const struct areg_object_options *options, struct areg_object **object)
{
    return open_object(client, request_of(AREG_CALL_OBJECT_WRITE, name, name_bytes, options), object);
}

enum areg_error areg_object_write(struct areg_object *object, const void *data, size_t data_bytes)
{
    enum areg_error error = check_open(object);
    for (const char *at = data; !error && data_bytes > 0;) {
        struct areg_call *call = object->stream.call;
        const size_t bytes = u64_min(data_bytes, u64_max(call->room_bytes, 1));
        error = await(object, areg_call_write(object->stream.client, call, at, bytes));
        at += error ? 0 : bytes;
        data_bytes -= bytes;
    }
    return error;
}

enum areg_error areg_object_commit(struct areg_object *object, const struct areg_object_options *options)
{
    const enum areg_error error = check_open(object);
    return error ? error : await(object, areg_call_commit(object->stream.client, object->stream.call, options));
}

enum areg_error areg_object_open(struct areg_client *client, const void *name, size_t name_bytes,
                                 const struct areg_object_options *options, struct areg_object **object)
{
    return open_object(client, request_of(AREG_CALL_OBJECT_READ, name, name_bytes, options), object);
}

enum areg_error areg_object_read(struct areg_object *object, uint64_t offset, void *to, size_t room_bytes,
                                 size_t *read_bytes)
{
    enum areg_error error = check_open(object);
    for (*read_bytes = 0; !error && *read_bytes < room_bytes;) {
        struct areg_call *call = object->stream.call;
        const size_t left_bytes = room_bytes - *read_bytes;
        error = await(object, areg_call_read(object->stream.client, call, offset + *read_bytes, left_bytes));
        if (error || call->data_bytes == 0)
            break;
        const size_t bytes = u64_min(left_bytes, call->data_bytes);
        memcpy((char *)to + *read_bytes, call->data, bytes);
        *read_bytes += bytes;
    }
    return error;
}

const struct areg_object_info *areg_object_info(const struct areg_object *object)
{
    return object->stream.call->object;
}

void areg_object_close(struct areg_object *object)
{
    if (!object)
        return;
    struct areg_call *call = object->stream.call;
    struct areg_client *client = handle_call_of(call)->client;
    char detail[sizeof client->detail];
    if (client) {
        memcpy(detail, client->detail, sizeof detail);
        if (handle_call_of(call)->machine.request.kind == AREG_CALL_OBJECT_WRITE && !handle_may_block(client))
            await(object, areg_call_cancel(client, call));
        memcpy(client->detail, detail, sizeof detail);
    }
    calls_drop(call);
    free(object);
}

/* ---------------------------------------------------------------- other calls */

static enum areg_error run(struct areg_client *client, struct areg_call_request request)
{
    BLOCKING blocking = {0};
    return blocking_run(&blocking, client, request, NULL);
}

static enum areg_error list(struct areg_client *client, struct areg_call_request request, areg_object_fn *each,
                            void *arg)
{
    BLOCKING blocking = {0};
    if (client && !each)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    enum areg_error error = blocking_run(&blocking, client, request, NULL);
    for (; !error; error = blocking_resume(&blocking, AREG_LEAVE, (struct slice){0})) {
        const struct areg_call *call = blocking.call;
        const size_t count = request.kind == AREG_CALL_UPLOAD_PARTS ? 1 : call->count;
        size_t index = 0;
        while (index < count && each(&call->object[index], arg))
            index++;
        if (index < count || call->state == AREG_CALL_ENDED)
            return handle_detail(client, AREG_OK, "");
    }
    return error;
}

enum areg_error areg_object_update(struct areg_client *client, const void *name, size_t name_bytes,
                                   const struct areg_object_options *options)
{
    return run(client, request_of(AREG_CALL_OBJECT_UPDATE, name, name_bytes, options));
}

enum areg_error areg_object_delete(struct areg_client *client, const void *name, size_t name_bytes,
                                   const struct areg_object_options *options)
{
    return run(client, request_of(AREG_CALL_OBJECT_DELETE, name, name_bytes, options));
}

enum areg_error areg_object_list(struct areg_client *client, const struct areg_object_query *query,
                                 areg_object_fn *each, void *arg)
{
    return list(client, (struct areg_call_request){.kind = AREG_CALL_OBJECT_LIST, .query = query}, each, arg);
}

enum areg_error areg_object_collect(struct areg_client *client, const void *name, size_t name_bytes,
                                    const struct areg_object_options *options, uint64_t *freed_bytes)
{
    BLOCKING blocking = {0};
    const enum areg_error error =
        blocking_run(&blocking, client, request_of(AREG_CALL_OBJECT_COLLECT, name, name_bytes, options), NULL);
    if (freed_bytes)
        *freed_bytes = blocking.call ? blocking.call->freed_bytes : 0;
    return error;
}

enum areg_error areg_upload_begin(struct areg_client *client, struct areg_upload *upload,
                                  const struct areg_object_options *options)
{
    BLOCKING blocking = {0};
    const enum areg_error error =
        blocking_run(&blocking, client, request_for(AREG_CALL_UPLOAD_BEGIN, upload, options), NULL);
    if (!error)
        upload->id = blocking.call->object->id;
    return error;
}

enum areg_error areg_upload_part(struct areg_client *client, const struct areg_upload *upload, uint32_t number,
                                 const struct areg_object_options *options, struct areg_object **object)
{
    struct areg_call_request request = request_for(AREG_CALL_UPLOAD_PART, upload, options);
    request.position = number;
    return open_object(client, request, object);
}

enum areg_error areg_upload_parts(struct areg_client *client, const struct areg_upload *upload,
                                  const struct areg_object_options *options, areg_object_fn *each, void *arg)
{
    return list(client, request_for(AREG_CALL_UPLOAD_PARTS, upload, options), each, arg);
}

enum areg_error areg_upload_complete(struct areg_client *client, const struct areg_upload *upload,
                                     const struct areg_part *parts, size_t part_count,
                                     const struct areg_object_options *options)
{
    struct areg_call_request request = request_for(AREG_CALL_UPLOAD_COMPLETE, upload, options);
    request.parts = parts;
    request.part_count = part_count;
    return run(client, request);
}

enum areg_error areg_upload_abort(struct areg_client *client, const struct areg_upload *upload,
                                  const struct areg_object_options *options)
{
    return run(client, request_for(AREG_CALL_UPLOAD_ABORT, upload, options));
}

enum areg_error areg_upload_list(struct areg_client *client, const struct areg_object_query *query,
                                 areg_object_fn *each, void *arg)
{
    return list(client, (struct areg_call_request){.kind = AREG_CALL_UPLOAD_LIST, .query = query}, each, arg);
}
