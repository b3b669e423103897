/*
 * The cache may hold the last reference to the application's memory, whose free function may call the library. So all
 * that can drop an entry runs between value_hold() and value_release().
 */
#include "client/lib/caching.h"

#include "client/call/session.h"
#include "client/lib/value.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

/* A value also ages while the machine is suspended. */
static uint64_t cache_now_ns(void)
{
    return clock_read_ns(CLOCK_BOOTTIME);
}

enum areg_error areg_cache_set(struct areg_client *client, size_t cache_bytes)
{
    const enum areg_error error = client ? handle_may_block(client) : AREG_EINVAL;
    if (error)
        return error;
    value_hold();
    cache_resize(&client->cache, cache_bytes);
    value_release();
    return handle_detail(client, AREG_OK, "");
}

void caching_clear(struct areg_client *client)
{
    value_hold();
    cache_clear(&client->cache);
    value_release();
}

/* ---------------------------------------------------------------- operations */

/* Whether the operation deals with the value and the tag that a get shows. */
static bool is_plain(const struct client_op *op, const struct ticket *how)
{
    return !how->is_as_stored && !op->access.is_stored && !op->access.sees_intents && !op->access.is_on_version &&
           !op->is_in_shard && !op->access.is_renewal && tag_is_zero(op->access.tag_floor);
}

struct cache_use *caching_begin(struct areg_client *client, struct client_op *op, const struct ticket *how)
{
    const bool is_read = op->kind == CLIENT_GET || op->kind == CLIENT_STAT;
    const bool is_write = op->kind == CLIENT_PUT || op->kind == CLIENT_DEL;
    if (client->cache.bytes_max == 0 || !(is_write || (is_read && is_plain(op, how))) || !key_is_valid(op->key))
        return NULL;
    struct cache_use *use = calloc(1, sizeof *use + op->key.bytes);
    if (!use)
        return NULL;
    use->name = cache_name_of(client->pool, op->key);
    use->began_ns = cache_now_ns();
    if (op->kind == CLIENT_GET) {
        const struct cached *entry = cache_find(&client->cache, use->name);
        use->is_taken = true;
        use->is_checking = entry && entry->value_bytes >= CACHE_CHECKED_BYTES_MIN && !how->is_stat;
        use->op = *op;
        use->op.key = slice_borrow(memcpy(use->key, op->key.at, op->key.bytes), op->key.bytes);
    } else if (op->kind == CLIENT_PUT && is_plain(op, how) && op->access.value.bytes < client->cache.bytes_max) {
        use->value = op->access.value.owner ? slice_ref(op->access.value) : slice_copy(op->access.value);
        use->is_taken = use->value.owner || op->access.value.bytes == 0;
        op->access.value = use->is_taken ? use->value : op->access.value;
    }
    return use;
}

static struct cache_sighting sighting_of(const struct cache_use *use, const struct client_done *done)
{
    return (struct cache_sighting){use->name, done->tag, use->began_ns, cache_now_ns()};
}

static unsigned share_pieces(const struct cached *entry, struct slice *pieces)
{
    for (unsigned i = 0; i < entry->piece_count; i++)
        pieces[i] = slice_ref(entry->pieces[i]);
    return entry->piece_count;
}

bool caching_check(struct areg_client *client, struct cache_use *use, struct client_done *done)
{
    use->is_checking = false;
    done->kind = CLIENT_GET;
    if (done->error) {
        caching_end(client, use, done);
        return true;
    }
    const struct cache_sighting sighting = sighting_of(use, done);
    value_hold();
    const struct cached *entry = cache_confirm(&client->cache, &sighting);
    const bool is_hit = entry != NULL;
    if (is_hit) {
        outcome_drop(done);
        done->piece_count = share_pieces(entry, done->pieces);
        done->value_bytes = (uint32_t)entry->value_bytes;
        client->cache_hits++;
    }
    value_release();
    use->began_ns = sighting.ended_ns;
    use->rounds = done->rounds;
    return is_hit;
}

void caching_end(struct areg_client *client, const struct cache_use *use, const struct client_done *done)
{
    const struct cache_sighting sighting = sighting_of(use, done);
    struct cache_outcome outcome = {done->kind, done->error, NULL, done->kind == CLIENT_PUT ? 1 : done->piece_count};
    if (use->is_taken)
        outcome.pieces = done->kind == CLIENT_PUT ? &use->value : done->pieces;
    value_hold();
    cache_end(&client->cache, &sighting, &outcome);
    value_release();
}

void caching_free(struct cache_use *use)
{
    if (use)
        slice_unref(&use->value);
    free(use);
}

/* ---------------------------------------------------------------- sessions */

struct areg_session {
    struct areg_client *client;
    struct session rules;
};

/* A token that has passed through a file or a shell may have white space around it, or be empty. */
static bool load_token(struct areg_session *session, const char *token)
{
    static const char SPACES[] = " \t\r\n";
    char text[AREG_SESSION_TEXT_BYTES];
    token += strspn(token, SPACES);
    const size_t bytes = strcspn(token, SPACES);
    if (bytes >= sizeof text || token[bytes + strspn(token + bytes, SPACES)])
        return false;
    memcpy(text, token, bytes);
    text[bytes] = 0;
    return bytes == 0 || session_load(&session->rules, &session->client->cache, text, cache_now_ns());
}

enum areg_error areg_session_begin(struct areg_client *client, const char *token, uint32_t max_age_ms,
                                   struct areg_session **session)
{
    *session = NULL;
    if (!client)
        return AREG_EINVAL;
    if (hub_is_inherited(client))
        return handle_may_block(client);
    struct areg_session *begun = malloc(sizeof *begun);
    if (!begun)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    begun->client = client;
    session_init(&begun->rules, (uint64_t)max_age_ms * MS);
    if (token && !load_token(begun, token)) {
        free(begun);
        return handle_detail(client, AREG_EINVAL,
                             "the session's token is damaged, or of a later release; pass it on unchanged, or begin "
                             "without one");
    }
    *session = begun;
    return handle_detail(client, AREG_OK, "");
}

bool areg_session_cached(struct areg_session *session, const void *key, size_t key_bytes, struct areg_value **value,
                         struct areg_tag *tag)
{
    struct areg_client *client = session->client;
    const struct slice name = slice_borrow(key, key_bytes);
    *value = NULL;
    if (client->cache.count == 0 || !key || !key_is_valid(name) || hub_is_inherited(client))
        return false;
    const struct cached *entry =
        session_hit(&session->rules, &client->cache, cache_name_of(client->pool, name), cache_now_ns());
    if (!entry)
        return false;
    struct slice pieces[AREG_PIECES_MAX];
    *value = value_of_pieces(pieces, share_pieces(entry, pieces));
    if (tag)
        *tag = (struct areg_tag){entry->tag.z, entry->tag.w};
    client->session_hits += *value != NULL;
    return *value != NULL;
}

void areg_session_note(struct areg_session *session, const void *key, size_t key_bytes, const struct areg_tag *tag)
{
    struct areg_client *client = session->client;
    const struct slice name = slice_borrow(key, key_bytes);
    if (!key || !tag || !key_is_valid(name)) {
        areg_session_include(session);
        return;
    }
    const struct session_key met = {cache_name_of(client->pool, name), {tag->z, tag->writer}};
    session_note(&session->rules, &client->cache, met, cache_now_ns());
}

void areg_session_include(struct areg_session *session)
{
    session_include(&session->rules, cache_now_ns());
}

/* A refused conditional write is a read, too: it has told the caller a tag. */
static enum areg_error conclude(struct areg_session *session, struct slice key, enum areg_error error,
                                struct areg_tag found, struct areg_tag *tag)
{
    if (!error)
        areg_session_note(session, key.at, key.bytes, &found);
    else if (error == AREG_ENOTFOUND || error == AREG_ESTALE)
        areg_session_include(session);
    if (tag)
        *tag = found;
    return error;
}

enum areg_error areg_session_get(struct areg_session *session, const void *key, size_t key_bytes,
                                 const struct areg_op_options *options, struct areg_value **value, struct areg_tag *tag)
{
    if (!handle_may_block(session->client) && areg_session_cached(session, key, key_bytes, value, tag))
        return handle_detail(session->client, AREG_OK, "");
    struct areg_tag found;
    const enum areg_error error = areg_get(session->client, key, key_bytes, options, value, &found);
    return conclude(session, slice_borrow(key, key_bytes), error, found, tag);
}

enum areg_error areg_session_put(struct areg_session *session, const void *key, size_t key_bytes, const void *data,
                                 size_t data_bytes, const struct areg_op_options *options, struct areg_tag *tag)
{
    struct areg_tag found;
    const enum areg_error error = areg_put(session->client, key, key_bytes, data, data_bytes, options, &found);
    return conclude(session, slice_borrow(key, key_bytes), error, found, tag);
}

enum areg_error areg_session_del(struct areg_session *session, const void *key, size_t key_bytes,
                                 const struct areg_op_options *options, struct areg_tag *tag)
{
    const enum areg_error error = areg_del(session->client, key, key_bytes, options, tag);
    if (!error || error == AREG_ESTALE)
        areg_session_include(session);
    return error;
}

const char *areg_session_token(const struct areg_session *session, char text[AREG_SESSION_TEXT_BYTES])
{
    session_print(&session->rules, text);
    return text;
}

void areg_session_free(struct areg_session *session)
{
    free(session);
}
