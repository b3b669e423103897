/* The encodings of an intent and of a saved transaction. Both are canonical, and may come from anyone. */
#include "client/txn/inside.h"

#include "core/base/check.h"
#include "core/register/attributes.h"
#include "core/register/key.h"

static const char intent_magic[] = "aregint\1";
static const char saved_magic[] = "aregtxn\1";

enum {
    MAGIC_BYTES = 8,
    TAG_BYTES = 16,
    VALUE_HEAD_BYTES = 1 + 8 + 4,
    INTENT_HEAD_BYTES = MAGIC_BYTES + 1 + 8 + TAG_BYTES + 2 + 4 + 2 * VALUE_HEAD_BYTES,
    SAVED_HEAD_BYTES = MAGIC_BYTES + 1,
    SAVED_KEY_BYTES_MAX = 2 + 4 + 2 * TAG_BYTES + VALUE_HEAD_BYTES, /* besides its name and new value */
};

/* Without memory, the writer has failed. */
static struct buffer *begin(const char *magic, size_t room_bytes, struct bytes_writer *writer)
{
    struct buffer *buffer = buffer_create(room_bytes);
    *writer = buffer ? bytes_writer_on(buffer_at(buffer), room_bytes) : (struct bytes_writer){.failed = true};
    bytes_put_raw(writer, magic, MAGIC_BYTES);
    return buffer;
}

static struct slice end(struct buffer *buffer, const struct bytes_writer *writer)
{
    CHECK(!buffer || !writer->failed);
    return buffer ? slice_of(buffer, 0, writer->used_bytes) : (struct slice){0};
}

static struct bytes_reader read_after(const char *magic, struct slice encoded)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    const struct slice found = bytes_get_slice(&reader, MAGIC_BYTES);
    reader.failed |= !slice_equal(found, slice_borrow(magic, MAGIC_BYTES));
    return reader;
}

static bool get_flag(struct bytes_reader *reader)
{
    const uint8_t flag = bytes_get_u8(reader);
    reader->failed |= flag > 1;
    return flag;
}

static void put_tag(struct bytes_writer *writer, struct tag tag)
{
    bytes_put_u64(writer, tag.z);
    bytes_put_u64(writer, tag.w);
}

static struct tag get_tag(struct bytes_reader *reader)
{
    const uint64_t z = bytes_get_u64(reader);
    return (struct tag){z, bytes_get_u64(reader)};
}

static void put_value(struct bytes_writer *writer, const struct txn_value *value)
{
    bytes_put_u8(writer, value->exists);
    bytes_put_u64(writer, value->ttl_ms);
    bytes_put_u32(writer, (uint32_t)value->bytes.bytes);
    bytes_put_raw(writer, value->bytes.at, value->bytes.bytes);
}

static struct txn_value get_value(struct bytes_reader *reader, struct buffer *owner)
{
    struct txn_value value = {.exists = get_flag(reader)};
    value.ttl_ms = bytes_get_u64(reader);
    value.bytes = bytes_get_slice(reader, bytes_get_u32(reader));
    value.bytes.owner = owner;
    reader->failed |= value.ttl_ms > TTL_MS_MAX || (!value.exists && (value.ttl_ms || value.bytes.bytes));
    return value;
}

/* ---------------------------------------------------------------- intents */

struct slice stored_intent_encode(const struct stored_intent *intent)
{
    const size_t room_bytes = INTENT_HEAD_BYTES + intent->primary.bytes + intent->others.bytes +
                              intent->old.bytes.bytes + intent->next.bytes.bytes;
    struct bytes_writer writer;
    struct buffer *buffer = begin(intent_magic, room_bytes, &writer);
    bytes_put_u8(&writer, (uint8_t)intent->state);
    bytes_put_u64(&writer, intent->id);
    put_tag(&writer, intent->lock_version);
    bytes_put_text(&writer, intent->primary.at, intent->primary.bytes);
    bytes_put_u32(&writer, (uint32_t)intent->others.bytes);
    bytes_put_raw(&writer, intent->others.at, intent->others.bytes);
    put_value(&writer, &intent->old);
    put_value(&writer, &intent->next);
    return end(buffer, &writer);
}

/* They ascend, so that none comes twice. */
static bool are_others_valid(const struct stored_intent *intent)
{
    struct bytes_reader reader = bytes_reader_on(intent->others.at, intent->others.bytes);
    struct slice before = {0};
    for (unsigned count = 1; reader.left_bytes > 0; count++) {
        const struct slice key = bytes_get_text(&reader);
        if (count == TXN_KEY_COUNT_MAX || !key_is_valid(key) || slice_compare(before, key) >= 0 ||
            slice_equal(key, intent->primary))
            return false;
        before = key;
    }
    return true;
}

bool stored_intent_decode(struct slice key, struct slice value, struct stored_intent *intent)
{
    struct bytes_reader reader = read_after(intent_magic, value);
    const uint8_t state = bytes_get_u8(&reader);
    *intent = (struct stored_intent){.state = state <= INTENT_DOUBTED ? (enum intent_state)state : INTENT_PENDING};
    intent->id = bytes_get_u64(&reader);
    intent->lock_version = get_tag(&reader);
    intent->primary = bytes_get_text(&reader);
    intent->others = bytes_get_slice(&reader, bytes_get_u32(&reader));
    intent->old = get_value(&reader, value.owner);
    intent->next = get_value(&reader, value.owner);
    if (!bytes_reader_is_done(&reader) || state > INTENT_DOUBTED || !key_is_valid(intent->primary) ||
        intent->old.bytes.bytes + intent->next.bytes.bytes > TXN_VALUE_BYTES_MAX)
        return false;
    const struct tag lock = intent->lock_version;
    if (state == INTENT_PENDING ? !tag_is_zero(lock) : lock.w == 0 || lock.z >= TAG_Z_MAX)
        return false;
    if (slice_equal(key, intent->primary))
        return state != INTENT_DOUBTED && are_others_valid(intent);
    return state != INTENT_COMMITTED && intent->others.bytes == 0;
}

/* ---------------------------------------------------------------- saved transactions */

struct slice txn_save(const struct txn *txn)
{
    size_t room_bytes = SAVED_HEAD_BYTES;
    for (unsigned i = 0; i < txn->key_count; i++)
        room_bytes += SAVED_KEY_BYTES_MAX + txn->keys[i].name.bytes + txn->keys[i].next.bytes.bytes;
    struct bytes_writer writer;
    struct buffer *buffer = begin(saved_magic, room_bytes, &writer);
    bytes_put_u8(&writer, (uint8_t)txn->key_count);
    for (const struct txn_key *key = txn->keys; key < txn->keys + txn->key_count; key++) {
        bytes_put_text(&writer, key->name.at, key->name.bytes);
        bytes_put_u8(&writer, key->is_read);
        if (key->is_read) {
            bytes_put_u8(&writer, key->old.exists);
            put_tag(&writer, key->tag);
        }
        bytes_put_u8(&writer, key->is_expected);
        if (key->is_expected)
            put_tag(&writer, key->expected_tag);
        bytes_put_u8(&writer, key->is_written);
        if (key->is_written)
            put_value(&writer, &key->next);
    }
    return end(buffer, &writer);
}

static enum areg_error load_key(struct txn *txn, struct bytes_reader *reader)
{
    const char *detail = NULL;
    struct txn_key *key = NULL;
    const struct slice name = bytes_get_text(reader);
    const enum areg_error error = txn_find(txn, name) ? AREG_EINVAL : txn_use(txn, name, &key, &detail);
    if (error)
        return error;
    key->is_read = get_flag(reader);
    if (key->is_read) {
        key->old.exists = get_flag(reader);
        key->tag = get_tag(reader);
    }
    key->is_expected = get_flag(reader);
    if (key->is_expected)
        key->expected_tag = get_tag(reader);
    return get_flag(reader) ? txn_write(txn, name, get_value(reader, NULL), &detail) : AREG_OK;
}

enum areg_error txn_load(struct txn *txn, struct slice saved)
{
    CHECK(txn->key_count == 0);
    struct bytes_reader reader = read_after(saved_magic, saved);
    const unsigned key_count = bytes_get_u8(&reader);
    enum areg_error error = AREG_OK;
    while (!error && txn->key_count < key_count)
        error = load_key(txn, &reader);
    if (error || !bytes_reader_is_done(&reader)) {
        txn_reset(txn);
        return error == AREG_ENOMEM ? error : AREG_EINVAL;
    }
    return AREG_OK;
}
