/*
 * Turns the application's requests into operations of the engine, and their outcomes into calls of its callbacks.
 */
#include "client/lib/handle.h"

#include "client/lib/caching.h"
#include "client/lib/calls.h"
#include "client/lib/encryption.h"
#include "client/lib/offload.h"
#include "client/lib/value.h"
#include "codec/codec.h"
#include "core/base/check.h"
#include "core/os/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- tickets */

/* A public id is a generation and the ticket's number, so that no id is used twice. */
enum { TICKET_NUMBER_BITS = 12 };
static_assert(INFLIGHT_MAX <= 1 << TICKET_NUMBER_BITS, "a ticket's number must fit its bits");

struct ticket *ticket_find(struct areg_client *client, uint64_t id)
{
    const uint64_t number = id & ((1u << TICKET_NUMBER_BITS) - 1);
    if (id == 0 || number >= client->ticket_max || client->tickets[number].id != id)
        return NULL;
    return &client->tickets[number];
}

/* Fill in the first free ticket, and return its id. */
static uint64_t take_ticket(struct areg_client *client, const struct ticket *how)
{
    const uint32_t number = client->first_free;
    struct ticket *ticket = &client->tickets[number];
    CHECK(ticket->id == 0);
    client->first_free = ticket->next;
    client->ticket_count++;
    const uint32_t generation = ticket->generation + 1;
    *ticket = *how;
    ticket->generation = generation ? generation : 1;
    ticket->id = (uint64_t)ticket->generation << TICKET_NUMBER_BITS | number;
    return ticket->id;
}

enum areg_error ticket_begin(struct areg_client *client, const struct client_op *op, const struct ticket *how,
                             uint64_t *id)
{
    if (client->first_free == TICKET_NONE)
        return AREG_EBUSY;
    struct client_op with_context = *op;
    with_context.context = &client->tickets[client->first_free];
    if (how->use && how->use->is_checking)
        with_context.kind = CLIENT_STAT;
    struct ticket begun = *how;
    hub_lock(client);
    const uint64_t now_ns = clock_now_ns();
    hub_note_deadline(client, now_ns, op->deadline_ns);
    const enum areg_error error = client_submit(client->engine, now_ns, &with_context, &begun.engine_id);
    hub_unlock(client);
    if (!error)
        *id = take_ticket(client, &begun);
    return error;
}

/* False: the handle's own engine must run the operation. */
static bool begin_offloaded(struct areg_client *client, struct client_op op, struct ticket how, uint64_t *id)
{
    if (client->first_free == TICKET_NONE || how.use || !how.is_as_stored)
        return false;
    op.context = &client->tickets[client->first_free];
    how.offloaded = offload_begin(client, &op);
    if (how.offloaded)
        *id = take_ticket(client, &how);
    return how.offloaded != NULL;
}

static void release_ticket(struct areg_client *client, struct ticket *ticket)
{
    CHECK(client->ticket_count > 0);
    client->ticket_count--;
    ticket->id = 0;
    ticket->next = client->first_free;
    client->first_free = (uint32_t)(ticket - client->tickets);
}

/* ---------------------------------------------------------------- outcomes */

void outcome_drop(struct client_done *done)
{
    for (unsigned i = 0; i < done->piece_count; i++)
        slice_unref(&done->pieces[i]);
    done->piece_count = 0;
    slice_unref(&done->page);
    slice_unref(&done->more_after);
    slice_unref(&done->current);
    slice_unref(&done->pending);
}

/* The outcome for the application. Without memory for the value, a read fails with AREG_ENOMEM, and may be repeated. */
static struct areg_result result_of(const struct ticket *ticket, struct client_done *done)
{
    struct areg_result result = {
        .id = ticket->id,
        .error = done->error,
        .tag = {done->tag.z, done->tag.w},
        .value_bytes = done->value_bytes,
        .rounds = done->rounds,
        .configuration = done->configuration,
        .detail = done->detail,
        .arg = ticket->arg,
    };
    if (done->kind == CLIENT_GET && done->error == AREG_OK && !ticket->is_stat) {
        result.value = value_of_pieces(done->pieces, done->piece_count);
        done->piece_count = 0;
        if (!result.value)
            return (struct areg_result){.id = ticket->id, .error = AREG_ENOMEM, .detail = "", .arg = ticket->arg};
        CHECK(areg_value_bytes(result.value) == result.value_bytes);
    }
    return result;
}

/* The ticket stays in use until the outcome is taken, so there is room for it. */
static void keep_outcome(struct areg_client *client, struct ticket *ticket, struct client_done *done)
{
    const uint32_t number = (uint32_t)(ticket - client->tickets);
    struct kept_outcome *kept = &client->kept[number];
    kept->result = result_of(ticket, done);
    snprintf(kept->detail, sizeof kept->detail, "%s", kept->result.detail);
    kept->result.detail = kept->detail;
    ticket->is_kept = true;
    if (client->kept_count++ == 0)
        client->first_kept = number;
    else
        client->tickets[client->last_kept].next = number;
    client->last_kept = number;
}

/* The cached value is outdated, so the ticket goes on with its GET. False: it cannot, and `done` says why. */
static bool read_anew(struct areg_client *client, struct ticket *ticket, struct client_done *done)
{
    struct client_op op = ticket->use->op;
    op.context = ticket;
    enum areg_error error = AREG_ECANCELED;
    if (!ticket->use->is_canceled && !client->is_closing) {
        hub_lock(client);
        error = client_submit(client->engine, clock_now_ns(), &op, &ticket->engine_id);
        hub_unlock(client);
    }
    done->error = error;
    done->value_bytes = 0;
    snprintf(done->detail, sizeof done->detail, "%s", areg_strerror(error));
    return !error;
}

/* Decrypt the value, and tell the cache. */
static void take_value(struct areg_client *client, const struct ticket *ticket, struct client_done *done)
{
    const bool is_wanted = (ticket->done || ticket->outcome) && !ticket->is_as_stored;
    const bool is_sealed = client->encryption && (done->kind == CLIENT_GET || done->kind == CLIENT_STAT);
    if (is_sealed && is_wanted)
        encryption_reveal(client->encryption, handle_new_pool(client), ticket->key, done);
    if (ticket->use && (is_wanted || !is_sealed))
        caching_end(client, ticket->use, done);
}

static void tell_outcome(struct areg_client *client, struct ticket *ticket, struct client_done *done)
{
    CHECK(ticket->id != 0 && ticket->engine_id == done->id);
    done->rounds += ticket->use ? ticket->use->rounds : 0;
    if (!ticket->use || !ticket->use->is_checking)
        take_value(client, ticket, done);
    else if (!caching_check(client, ticket->use, done) && read_anew(client, ticket, done))
        return;
    struct cache_use *use = ticket->use;
    ticket->use = NULL;
    caching_free(use);
    slice_unref(&ticket->key);
    if (!ticket->outcome && ticket->done == AREG_KEEP) {
        keep_outcome(client, ticket, done);
        return;
    }
    const struct ticket ended = *ticket;
    release_ticket(client, ticket);
    if (ended.outcome) {
        ended.outcome(client, done, ended.arg);
    } else if (ended.done) {
        const struct areg_result result = result_of(&ended, done);
        ended.done(&result, ended.arg);
    }
}

void ticket_end(struct areg_client *client, struct client_done *done)
{
    struct ticket *ticket = done->context;
    if (client->direct)
        client->direct(client, done, client->direct_arg);
    else if (ticket->is_shared)
        ticket->outcome(client, done, ticket->arg);
    else
        tell_outcome(client, ticket, done);
    outcome_drop(done);
}

/* ---------------------------------------------------------------- outcomes, one by one */

static bool take_kept(struct areg_client *client, struct areg_result *result)
{
    if (client->kept_count == 0)
        return false;
    struct ticket *ticket = &client->tickets[client->first_kept];
    *result = client->kept[client->first_kept].result;
    client->first_kept = ticket->next;
    client->kept_count--;
    release_ticket(client, ticket);
    return true;
}

void ticket_drop_kept(struct areg_client *client)
{
    struct areg_result result;
    while (take_kept(client, &result))
        areg_value_free(result.value);
}

bool areg_next(struct areg_client *client, uint32_t wait_ms, struct areg_result *result)
{
    if (handle_may_block(client) != AREG_OK)
        return false;
    const uint64_t until_ns = wait_ms == AREG_NO_WAIT ? 1 : handle_deadline_ns(client, wait_ms);
    while (client->kept_count == 0 && handle_run(client, until_ns) > 0)
        continue;
    const bool has_result = take_kept(client, result);
    client->is_behind |= has_result && calls_are_running(client); /* one of them may wait for this ticket */
    if (!has_result && wait_ms != AREG_NO_WAIT)
        hub_take_interrupt(client);
    handle_rest(client);
    return has_result;
}

/* ---------------------------------------------------------------- submit */

/* The engine encodes smaller values: that is cheaper than taking the lock once more. */
enum { CUT_BYTES_MIN = 64 << 10 };

static enum areg_error validate(struct areg_client *client, const struct areg_request *request)
{
    const size_t value_bytes = request->value ? areg_value_bytes(request->value) : request->data_bytes;
    if (request->op < AREG_GET || request->op > AREG_STAT)
        return handle_detail(client, AREG_EINVAL, "no such operation");
    if (!request->key || request->key_bytes < 1 || request->key_bytes > AREG_KEY_BYTES_MAX)
        return handle_detail(client, AREG_EINVAL, "a key must have 1..1024 bytes");
    if (request->op != AREG_PUT)
        return AREG_OK;
    if (value_bytes > AREG_VALUE_BYTES_MAX)
        return handle_detail(client, AREG_ETOOBIG, "a value can have at most 16 MiB");
    if (!request->value && !request->data && value_bytes > 0)
        return handle_detail(client, AREG_EINVAL, "the value is missing");
    return AREG_OK;
}

/*
 * A value is bound to the name of its pool, except in the pools of the cluster file. If that file has not arrived yet,
 * encrypt the value both ways, and let the engine choose.
 */
static enum areg_error encrypt_value(struct areg_client *client, struct client_op *op, struct slice *stored)
{
    const char *pool = handle_new_pool(client);
    enum areg_error error =
        pool ? AREG_OK : encryption_seal(client->encryption, "", op->key, op->access.value, &op->access.genesis_value);
    if (!error)
        error = encryption_seal(client->encryption, pool ? pool : client->pool, op->key, op->access.value, stored);
    if (error)
        slice_unref(&op->access.genesis_value);
    return error;
}

/* The bytes to store for the value of a PUT, counted. Encryption takes the place of the copy. */
static enum areg_error stored_value(struct areg_client *client, struct client_op *op, const struct ticket *how,
                                    struct slice *stored)
{
    if (client->encryption && !how->is_as_stored)
        return encrypt_value(client, op, stored);
    *stored = op->access.value.owner ? slice_ref(op->access.value) : slice_copy(op->access.value);
    return stored->owner || op->access.value.bytes == 0 ? AREG_OK : AREG_ENOMEM;
}

/* Encode the value without the lock, so that other threads need not wait. If out of memory, the engine does it. */
static void cut_value(struct areg_client *client, const struct client_op *op, struct client_cut *cut)
{
    hub_lock(client);
    const struct code code = client_code(client->engine, op->key);
    hub_unlock(client);
    if (code.n != client->code.n || code.k != client->code.k || !client->codec) {
        codec_destroy(client->codec);
        client->codec = code.n ? codec_create(code.n, code.k) : NULL;
        client->code = code;
    }
    client_cut_init(cut, client->codec, code, op->access.value);
}

static enum areg_error begin_put(struct areg_client *client, struct client_op op, const struct ticket *how,
                                 uint64_t *id)
{
    struct slice stored;
    enum areg_error error = stored_value(client, &op, how, &stored);
    if (error)
        return error;
    op.access.value = stored;
    struct client_cut cut = {0};
    if (op.access.value.bytes >= CUT_BYTES_MIN) {
        cut_value(client, &op, &cut);
        op.access.cut = &cut;
    }
    error = ticket_begin(client, &op, how, id);
    client_cut_fini(&cut);
    slice_unref(&op.access.genesis_value);
    slice_unref(&stored); /* the engine holds its own reference */
    return error;
}

static enum areg_error begin_decrypting_get(struct areg_client *client, const struct client_op *op, struct ticket how,
                                            uint64_t *id)
{
    how.key = slice_copy(op->key);
    const enum areg_error error = how.key.owner ? ticket_begin(client, op, &how, id) : AREG_ENOMEM;
    if (error)
        slice_unref(&how.key);
    return error;
}

enum areg_error ticket_try_register(struct areg_client *client, struct client_op op, struct ticket how, uint64_t *id,
                                    const char **detail)
{
    if (how.is_stat && client->encryption && encryption_accepts_plain(client->encryption))
        op.kind = CLIENT_GET;
    how.use = caching_begin(client, &op, &how);
    enum areg_error error;
    if (op.offload_bytes > 0 && begin_offloaded(client, op, how, id))
        error = AREG_OK;
    else if (op.kind == CLIENT_PUT)
        error = begin_put(client, op, &how, id);
    else if (op.kind == CLIENT_GET && client->encryption && !how.is_as_stored)
        error = begin_decrypting_get(client, &op, how, id);
    else
        error = ticket_begin(client, &op, &how, id);
    if (error)
        caching_free(how.use);
    *detail = client->encryption ? encryption_sentence(error) : areg_strerror(error);
    return error;
}

enum areg_error ticket_begin_register(struct areg_client *client, struct client_op op, struct ticket how, uint64_t *id)
{
    const char *detail;
    const enum areg_error error = ticket_try_register(client, op, how, id, &detail);
    return error ? handle_detail(client, error, detail) : AREG_OK;
}

static enum areg_error submit_one(struct areg_client *client, const struct areg_request *request, uint64_t *id)
{
    static const enum client_op_kind kinds[] = {
        [AREG_GET] = CLIENT_GET, [AREG_PUT] = CLIENT_PUT, [AREG_DEL] = CLIENT_DEL, [AREG_STAT] = CLIENT_STAT};
    struct client_op op = {
        .kind = kinds[request->op],
        .key = slice_borrow(request->key, request->key_bytes),
        .deadline_ns = handle_deadline_ns(client, request->timeout_ms),
        .access.due_ns = client->due_ns,
    };
    if (client->reads_batches && request->op == AREG_GET)
        op.stall_ns = (uint64_t)(request->timeout_ms ? request->timeout_ms : client->timeout_ms) * 1000000;
    if (request->base && (request->op == AREG_PUT || request->op == AREG_DEL)) {
        op.access.is_conditional = true;
        op.access.expected_tag = (struct tag){request->base->z, request->base->writer};
    }
    if (request->done == AREG_KEEP && !client->kept)
        client->kept = calloc(client->ticket_max, sizeof *client->kept);
    enum areg_error error = request->done == AREG_KEEP && !client->kept ? AREG_ENOMEM : AREG_OK;
    if (!error && request->op == AREG_PUT && request->value)
        error = value_to_write(request->value, &op.access.value);
    else if (request->op == AREG_PUT)
        op.access.value = slice_borrow(request->data, request->data_bytes);
    if (error)
        return handle_detail(client, error, areg_strerror(error));
    const struct ticket how = {.done = request->done, .arg = request->arg, .is_stat = request->op == AREG_STAT};
    return ticket_begin_register(client, op, how, id);
}

static enum areg_error cancel(struct areg_client *client, const struct ticket *ticket)
{
    if (ticket->use)
        ticket->use->is_canceled = true;
    if (ticket->offloaded) {
        offload_cancel(ticket->offloaded);
        return AREG_OK;
    }
    hub_lock(client);
    const enum areg_error error = client_cancel(client->engine, clock_now_ns(), ticket->engine_id);
    hub_rest(client, true);
    hub_unlock(client);
    return error;
}

void ticket_cancel(struct areg_client *client, uint64_t id)
{
    const struct ticket *ticket = ticket_find(client, id);
    if (ticket && !ticket->is_kept)
        (void)cancel(client, ticket); /* fails if it has just ended */
}

void ticket_ignore_holds(struct areg_client *client, uint64_t id)
{
    const struct ticket *ticket = ticket_find(client, id);
    if (!ticket || ticket->is_kept || ticket->offloaded)
        return;
    hub_lock(client);
    client_ignore_holds(client->engine, ticket->engine_id);
    hub_unlock(client);
}

void ticket_abandon(struct areg_client *client, uint64_t id)
{
    struct ticket *ticket = ticket_find(client, id);
    if (!ticket || ticket->is_kept)
        return;
    ticket->outcome = NULL;
    ticket->done = NULL;
    (void)cancel(client, ticket); /* fails if it has just ended */
}

/*
 * Cancel the operations that this call has begun. None has sent a request yet, so they have no effect. Their callbacks
 * do not run.
 */
static void withdraw(struct areg_client *client, uint32_t begun)
{
    for (; begun != TICKET_NONE; begun = client->tickets[begun].next)
        ticket_abandon(client, client->tickets[begun].id);
}

/* Submit all requests, or none. */
static enum areg_error submit_all(struct areg_client *client, const struct areg_request *requests, size_t count,
                                  unsigned room, uint64_t *ids)
{
    if (count > client->ticket_max)
        return handle_detail(client, AREG_EINVAL, "more than inflight_max operations at once");
    if (count > client->ticket_max - client->ticket_count || count > room)
        return handle_detail(client, AREG_EBUSY, "the handle has reached inflight_max; wait for an operation to end");
    for (size_t i = 0; i < count; i++) {
        const enum areg_error error = validate(client, &requests[i]);
        if (error)
            return error;
    }
    uint32_t begun = TICKET_NONE; /* list of the tickets begun, newest first */
    for (size_t i = 0; i < count; i++) {
        uint64_t id = 0;
        const enum areg_error error = submit_one(client, &requests[i], &id);
        if (error) {
            withdraw(client, begun);
            return error;
        }
        struct ticket *ticket = ticket_find(client, id);
        ticket->next = begun;
        begun = (uint32_t)(ticket - client->tickets);
    }
    for (size_t i = count; ids && i > 0; begun = client->tickets[begun].next)
        ids[--i] = client->tickets[begun].id;
    return AREG_OK;
}

enum areg_error areg_submit(struct areg_client *client, const struct areg_request *requests, size_t count,
                            uint64_t *ids)
{
    handle_detail(client, AREG_OK, "");
    if (hub_is_inherited(client))
        return handle_may_block(client);
    if (client->is_closing)
        return handle_detail(client, AREG_EINVAL, "the handle is being closed");
    unsigned room = 1; /* The engine itself refuses a single one. */
    if (count > 1) {
        hub_lock(client);
        room = client_room(client->engine);
        client->seat.is_held_back = true;
        hub_unlock(client);
    }
    const enum areg_error error = submit_all(client, requests, count, room, ids);
    if (count == 1 && client->seat.watched_fd < 0)
        return error;
    hub_lock(client);
    client->seat.is_held_back = false;
    if (!error)
        hub_rest(client, true);
    hub_unlock(client);
    return error;
}

void areg_due_set(struct areg_client *client, uint32_t due_ms)
{
    client->due_ns = due_ms == 0 || due_ms == AREG_FOREVER ? 0 : handle_deadline_ns(client, due_ms);
}

uint32_t areg_timeout_ms(const struct areg_client *client)
{
    return client->timeout_ms;
}

void areg_bulk_set(struct areg_client *client, bool is_bulk)
{
    client->reads_batches = is_bulk;
}

enum areg_error areg_cancel(struct areg_client *client, uint64_t id)
{
    const struct ticket *ticket = ticket_find(client, id);
    if (hub_is_inherited(client))
        return handle_may_block(client);
    if (!ticket || ticket->is_kept || cancel(client, ticket) != AREG_OK)
        return handle_detail(client, AREG_EINVAL, "no such operation is under way");
    return AREG_OK;
}
