#include "client/lib/encryption.h"
#include "client/call/coordination/stored.h"

#include "client/lib/envelope.h"
#include "client/lib/handle.h"
#include "client/log/part.h"
#include "core/os/clock.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static_assert(AREG_ENCRYPTION_BYTES == ENVELOPE_HEADER_BYTES, "areg.h states the overhead");
static_assert((int)CIPHER_WHY_BYTES <= (int)VALUE_KEYS_WHY_BYTES, "error texts are passed through");

#define RELOAD_NS UINT64_C(1000000000)

struct encryption {
    struct cipher *cipher;
    char *path; /* absolute, because the application may change its directory */
    uint64_t reload_ns;
    char reload_problem[VALUE_KEYS_WHY_BYTES]; /* "": the last reload succeeded */
    struct value_keys keys;
};

/* Symbolic links stay unresolved: replacing a link is one way to replace the file. */
static char *absolute_path(const char *path)
{
    char directory[PATH_MAX];
    char *joined;
    if (path[0] == '/' || !getcwd(directory, sizeof directory))
        return strdup(path);
    return asprintf(&joined, "%s/%s", directory, path) < 0 ? NULL : joined;
}

enum areg_error encryption_open(struct encryption **encryption, const char *path, char why[VALUE_KEYS_WHY_BYTES])
{
    why[0] = 0;
    struct encryption *made = calloc(1, sizeof *made);
    enum areg_error error = made ? value_keys_read(path, &made->keys, why) : AREG_ENOMEM;
    if (!error)
        error = cipher_load(why);
    if (!error) {
        made->reload_ns = clock_now_ns() + RELOAD_NS;
        made->path = absolute_path(path);
        made->cipher = cipher_create((const uint8_t[CIPHER_KEY_BYTES]){0});
        error = made->path && made->cipher ? AREG_OK : AREG_ENOMEM;
    }
    if (error)
        encryption_close(made);
    *encryption = error ? NULL : made;
    return error;
}

enum areg_error encryption_copy(struct encryption **encryption, const struct encryption *model)
{
    struct encryption *made = malloc(sizeof *made);
    *encryption = NULL;
    if (!made)
        return AREG_ENOMEM;
    *made = *model;
    made->path = strdup(model->path);
    made->cipher = cipher_create((const uint8_t[CIPHER_KEY_BYTES]){0});
    if (made->path && made->cipher)
        *encryption = made;
    else
        encryption_close(made);
    return *encryption ? AREG_OK : AREG_ENOMEM;
}

void encryption_close(struct encryption *encryption)
{
    if (!encryption)
        return;
    value_keys_wipe(&encryption->keys);
    cipher_destroy(encryption->cipher);
    free(encryption->path);
    free(encryption);
}

static void reload(struct encryption *encryption)
{
    struct value_keys keys;
    int cancel_state;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    encryption->reload_problem[0] = 0;
    if (value_keys_read(encryption->path, &keys, encryption->reload_problem) == AREG_OK)
        encryption->keys = keys;
    value_keys_wipe(&keys);
    encryption->reload_ns = clock_now_ns() + RELOAD_NS;
    pthread_setcancelstate(cancel_state, NULL);
}

static void reload_if_due(struct encryption *encryption)
{
    if (clock_now_ns() >= encryption->reload_ns)
        reload(encryption);
}

bool encryption_accepts_plain(const struct encryption *encryption)
{
    return encryption->keys.plain != PLAIN_REFUSE;
}

/* ---------------------------------------------------------------- writing */

/* getrandom() is a cancellation point, which areg_submit() must not be. */
static bool generate_salt(uint8_t salt[ENVELOPE_SALT_BYTES])
{
    int cancel_state;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    const bool is_done = secret_generate(salt, ENVELOPE_SALT_BYTES);
    pthread_setcancelstate(cancel_state, NULL);
    return is_done;
}

enum areg_error encryption_seal(struct encryption *encryption, const char *pool, struct slice key, struct slice value,
                                struct slice *stored)
{
    *stored = (struct slice){0};
    if (value.bytes > AREG_VALUE_BYTES_MAX - ENVELOPE_HEADER_BYTES)
        return AREG_ETOOBIG;
    reload_if_due(encryption);
    /* A value that looks encrypted could not be read back if it were stored as it is. */
    struct envelope lookalike;
    if (encryption->keys.plain == PLAIN_WRITE && !envelope_parse(&value, 1, &lookalike)) {
        *stored = value.owner ? slice_ref(value) : slice_copy(value);
        return stored->owner || value.bytes == 0 ? AREG_OK : AREG_ENOMEM;
    }
    uint8_t salt[ENVELOPE_SALT_BYTES];
    if (!generate_salt(salt))
        return AREG_EIO;
    if (!log_part_has_magic(value) && !stored_queue_is_long(value))
        envelope_mark_no_log(salt);
    struct buffer *buffer = buffer_create(ENVELOPE_HEADER_BYTES + value.bytes);
    if (!buffer)
        return AREG_ENOMEM;
    const struct value_key *sealing = &encryption->keys.keys[encryption->keys.sealing_index];
    const struct envelope_context context = {encryption->cipher, sealing, key, slice_borrow(pool, strlen(pool))};
    envelope_seal(&context, salt, value, buffer_at(buffer));
    *stored = slice_of(buffer, 0, ENVELOPE_HEADER_BYTES + value.bytes);
    return AREG_OK;
}

const char *encryption_sentence(enum areg_error error)
{
    return error == AREG_ETOOBIG ? "an encrypted value can have at most 16 MiB minus 48 bytes" : areg_strerror(error);
}

/* ---------------------------------------------------------------- reading */

static void refuse(const struct encryption *encryption, struct client_done *done, const char *cause, const char *remedy)
{
    done->error = AREG_EACCES;
    if (encryption->reload_problem[0])
        snprintf(done->detail, sizeof done->detail, "%s, and %.170s", cause, encryption->reload_problem);
    else
        snprintf(done->detail, sizeof done->detail, "%s; %s", cause, remedy);
}

static void reveal_plain(struct encryption *encryption, struct client_done *done)
{
    if (!encryption_accepts_plain(encryption))
        reload(encryption);
    if (!encryption_accepts_plain(encryption))
        refuse(encryption, done, "the value is not encrypted",
               "to accept such values, add plain = \"read\"; to the file of value keys");
}

static const struct value_key *find_key(struct encryption *encryption, const uint8_t *id, struct client_done *done)
{
    if (!value_keys_find(&encryption->keys, id))
        reload(encryption);
    const struct value_key *key = value_keys_find(&encryption->keys, id);
    if (!key) {
        char cause[64];
        snprintf(cause, sizeof cause, "the value is encrypted with the unknown key %02x%02x%02x%02x", id[0], id[1],
                 id[2], id[3]);
        refuse(encryption, done, cause, "give this client the writer's file of value keys");
    }
    return key;
}

/* Not in place: the engine may still send the pieces to slow hosts. */
static void reveal_value(struct encryption *encryption, const char *pool, struct slice key, struct client_done *done)
{
    struct envelope envelope;
    if (!envelope_parse(done->pieces, done->piece_count, &envelope)) {
        reveal_plain(encryption, done);
        return;
    }
    const struct envelope_context context = {encryption->cipher, find_key(encryption, envelope.header.key_id, done),
                                             key, slice_borrow(pool, strlen(pool))};
    if (!context.key)
        return;
    const uint32_t plain_bytes = done->value_bytes - ENVELOPE_HEADER_BYTES;
    struct buffer *plain = buffer_create(plain_bytes);
    if (!plain || !envelope_open(&context, &envelope, buffer_at(plain))) {
        done->error = plain ? AREG_ECORRUPT : AREG_ENOMEM;
        snprintf(done->detail, sizeof done->detail, "%s",
                 plain ? "the encrypted value was changed, or copied from another register; write it again" : "");
        buffer_unref(plain);
        return;
    }
    outcome_drop(done);
    done->pieces[done->piece_count++] = slice_of(plain, 0, plain_bytes);
    done->value_bytes = plain_bytes;
}

void encryption_reveal(struct encryption *encryption, const char *pool, struct slice key, struct client_done *done)
{
    if (done->error)
        return;
    reload_if_due(encryption);
    if (done->kind == CLIENT_GET)
        reveal_value(encryption, pool, key, done);
    else
        done->value_bytes -= done->value_bytes < ENVELOPE_HEADER_BYTES ? done->value_bytes : ENVELOPE_HEADER_BYTES;
    if (done->error)
        done->value_bytes = 0;
}

/* ---------------------------------------------------------------- for transactions */

static enum areg_error seal_for_call(void *arg, struct slice key, struct slice plain, struct slice *stored,
                                     char detail[HANDLE_DETAIL_BYTES])
{
    struct areg_client *client = arg;
    const enum areg_error error = encryption_seal(client->encryption, handle_new_pool(client), key, plain, stored);
    snprintf(detail, HANDLE_DETAIL_BYTES, "%s", error ? encryption_sentence(error) : "");
    return error;
}

static enum areg_error reveal_for_call(void *arg, struct slice key, struct slice stored, struct slice *plain,
                                       char detail[HANDLE_DETAIL_BYTES])
{
    struct areg_client *client = arg;
    struct client_done done = {
        .kind = CLIENT_GET, .value_bytes = (uint32_t)stored.bytes, .piece_count = 1, .pieces = {slice_ref(stored)}};
    encryption_reveal(client->encryption, handle_new_pool(client), key, &done);
    *plain = done.error ? (struct slice){0} : slice_ref(done.pieces[0]);
    outcome_drop(&done);
    snprintf(detail, HANDLE_DETAIL_BYTES, "%s", done.detail);
    return done.error;
}

static void open_for_call(void *arg, struct slice key, struct client_done *done)
{
    struct areg_client *client = arg;
    encryption_reveal(client->encryption, handle_new_pool(client), key, done);
}

static bool has_old_key(void *arg, const struct slice *pieces, unsigned piece_count)
{
    struct encryption *encryption = ((struct areg_client *)arg)->encryption;
    const struct value_keys *ring = &encryption->keys;
    struct envelope envelope;
    reload_if_due(encryption);
    if (!envelope_parse(pieces, piece_count, &envelope))
        return ring->plain != PLAIN_WRITE;
    const struct value_key *key = value_keys_find(ring, envelope.header.key_id);
    return ring->plain == PLAIN_WRITE || !key || key < &ring->keys[ring->sealing_index];
}

struct value_cipher encryption_cipher(struct areg_client *client)
{
    return (struct value_cipher){seal_for_call, reveal_for_call, open_for_call, client->encryption ? client : NULL,
                                 has_old_key};
}
