#include "reconfig/health/host_status.h"

#include "core/base/digest.h"
#include "core/cluster/figures.h"
#include "core/text/printable.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------- the table */

/** The status, and the figures that only serve to derive others. */
struct decoding {
    struct host_status status;
    struct json_field genesis;
    struct json_field fence;
    struct json_field limited_by;
    struct json_field security;
    struct json_field key;
};

enum row_kind {
    ROW_NUMBER, /* struct status_number */
    ROW_EQUALS, /* bool: the figure is `word` */
    ROW_TEXT,   /* struct json_field */
    ROW_LIST,   /* struct json_field, of an array or an object */
};

struct row {
    const char *path;
    enum row_kind kind;
    size_t offset;
    const char *word;
};

#define AT(member) offsetof(struct decoding, member)

static const struct row ROWS[] = {
    {FIGURE_VERSION, ROW_TEXT, AT(status.version), NULL},
    {FIGURE_GENESIS, ROW_TEXT, AT(genesis), NULL},
    {FIGURE_UPTIME_S, ROW_NUMBER, AT(status.uptime_s), NULL},
    {FIGURE_MOUNT, ROW_TEXT, AT(status.mount), NULL},
    {FIGURE_FOUNDER, ROW_EQUALS, AT(status.founds_map), "hosts"},
    {FIGURE_FIRST_REBUILD_AFTER_S, ROW_NUMBER, AT(status.first_rebuild_after_s), NULL},
    {FIGURE_METRICS_ADDRESS, ROW_TEXT, AT(status.metrics_address), NULL},
    {FIGURE_SYNC, ROW_EQUALS, AT(status.skips_sync), "none"},
    {FIGURE_IS_READY, ROW_EQUALS, AT(status.is_unready), "false"},
    {FIGURE_HAS_LOST_DATA, ROW_EQUALS, AT(status.has_lost_data), "true"},
    {FIGURE_HAS_LOST_FILES, ROW_EQUALS, AT(status.has_lost_files), "true"},

    {FIGURE_FENCE, ROW_TEXT, AT(fence), NULL},
    {FIGURE_FENCE_CAN_MEND, ROW_EQUALS, AT(status.can_mend), "true"},
    {FIGURE_FENCE_HAS_INDEX, ROW_EQUALS, AT(status.has_index), "true"},
    {FIGURE_FENCE_WHY, ROW_TEXT, AT(status.fence_why), NULL},

    {FIGURE_REGISTER_COUNT, ROW_NUMBER, AT(status.register_count), NULL},
    {FIGURE_TOMBSTONE_COUNT, ROW_NUMBER, AT(status.tombstone_count), NULL},
    {FIGURE_ENTRY_COUNT, ROW_NUMBER, AT(status.entry_count), NULL},
    {FIGURE_FRAGMENT_BYTES, ROW_NUMBER, AT(status.fragment_bytes), NULL},
    {FIGURE_HANDOFF_BYTES, ROW_NUMBER, AT(status.handoff_bytes), NULL},
    {FIGURE_INDEX_BYTES, ROW_NUMBER, AT(status.index_bytes), NULL},
    {FIGURE_USED_BYTES, ROW_NUMBER, AT(status.used_bytes), NULL},
    {FIGURE_QUOTA_BYTES, ROW_NUMBER, AT(status.quota_bytes), NULL},
    {FIGURE_DISK_FREE_BYTES, ROW_NUMBER, AT(status.disk_free_bytes), NULL},
    {FIGURE_FREE_BYTES, ROW_NUMBER, AT(status.free_bytes), NULL},
    {FIGURE_LIMITED_BY, ROW_TEXT, AT(limited_by), NULL},

    {FIGURE_GETS, ROW_NUMBER, AT(status.get_count), NULL},
    {FIGURE_PUTS, ROW_NUMBER, AT(status.put_count), NULL},
    {FIGURE_PUT_BYTES, ROW_NUMBER, AT(status.put_bytes), NULL},
    {FIGURE_REFUSED, ROW_NUMBER, AT(status.refused_count), NULL},
    {FIGURE_DAMAGED, ROW_NUMBER, AT(status.damaged_count), NULL},
    {FIGURE_BYTES_IN, ROW_NUMBER, AT(status.received_bytes), NULL},
    {FIGURE_BYTES_OUT, ROW_NUMBER, AT(status.sent_bytes), NULL},
    {FIGURE_COMMIT_P50_US, ROW_NUMBER, AT(status.commit_p50_us), NULL},
    {FIGURE_COMMIT_P99_US, ROW_NUMBER, AT(status.commit_p99_us), NULL},
    {FIGURE_BATCH_AGE_US, ROW_NUMBER, AT(status.batch_age_us), NULL},
    {FIGURE_RECENT_COMMIT_US, ROW_NUMBER, AT(status.recent_commit_us), NULL},
    {FIGURE_RECENT_ROUND_TRIP_US, ROW_NUMBER, AT(status.recent_round_trip_us), NULL},
    {FIGURE_READ_US, ROW_LIST, AT(status.read_latencies), NULL},
    {FIGURE_WRITE_US, ROW_LIST, AT(status.write_latencies), NULL},
    {FIGURE_COMMIT_US, ROW_LIST, AT(status.commit_latencies), NULL},

    {FIGURE_SCRUB_IS_RUNNING, ROW_EQUALS, AT(status.scrub.is_running), "true"},
    {FIGURE_SCRUB_CHECKS_INDEX, ROW_EQUALS, AT(status.scrub.checks_index), "true"},
    {FIGURE_SCRUB_EVERY_S, ROW_EQUALS, AT(status.scrub.is_off), "0"},
    {FIGURE_SCRUB_REGISTERS, ROW_NUMBER, AT(status.scrub.register_count), NULL},
    {FIGURE_SCRUB_BYTES, ROW_NUMBER, AT(status.scrub.bytes), NULL},
    {FIGURE_SCRUB_DAMAGED, ROW_NUMBER, AT(status.scrub.damaged_count), NULL},
    {FIGURE_SCRUB_AGE_S, ROW_NUMBER, AT(status.scrub.age_s), NULL},

    {FIGURE_REPAIR_IS_RUNNING, ROW_EQUALS, AT(status.repair.is_running), "true"},
    {FIGURE_REPAIR_COMPARED, ROW_NUMBER, AT(status.repair.compared_count), NULL},
    {FIGURE_REPAIR_FRAGMENTS, ROW_NUMBER, AT(status.repair.fragment_count), NULL},
    {FIGURE_REPAIR_SHARDS, ROW_LIST, AT(status.repair.shards), NULL},
    {FIGURE_REPAIR_KEYS, ROW_LIST, AT(status.repair.keys), NULL},

    {FIGURE_SECURITY_STATE, ROW_TEXT, AT(security), NULL},
    {FIGURE_SECURITY_KEY, ROW_TEXT, AT(key), NULL},
    {FIGURE_SECURITY_IS_CONFIRMED, ROW_EQUALS, AT(status.security.is_unconfirmed), "false"},
    {FIGURE_SECURITY_LIST, ROW_TEXT, AT(status.security.list_digest), NULL},
    {FIGURE_SEALED_CONNECTIONS, ROW_NUMBER, AT(status.security.sealed_count), NULL},
    {FIGURE_OPEN_CONNECTIONS, ROW_NUMBER, AT(status.security.open_count), NULL},
    {FIGURE_OPEN_CALLERS, ROW_LIST, AT(status.security.open_callers), NULL},

    {FIGURE_EXPIRY_LATE_S, ROW_NUMBER, AT(status.expiry_late_s), NULL},
    {FIGURE_EXPIRY_STUCK, ROW_TEXT, AT(status.stuck_intent), NULL},
    {FIGURE_HELD_UP, ROW_TEXT, AT(status.held_up), NULL},

    {FIGURE_TRANSFERS, ROW_LIST, AT(status.transfers), NULL},
    {FIGURE_PENDING, ROW_LIST, AT(status.pending), NULL},
    {FIGURE_HEARD_MS, ROW_LIST, AT(status.heard), NULL},
    {FIGURE_RESTORED_SHARDS, ROW_LIST, AT(status.restored_shards), NULL},
    {FIGURE_RESTORED_SERIAL, ROW_NUMBER, AT(status.restored_serial), NULL},
    {FIGURE_KEPT_SHARDS, ROW_LIST, AT(status.kept_shards), NULL},
    {FIGURE_POOL_TOMBSTONES, ROW_LIST, AT(status.pool_tombstones), NULL},
    {FIGURE_POOL_USAGE, ROW_LIST, AT(status.pool_usage), NULL},
    {FIGURE_POOL_GARBAGE, ROW_LIST, AT(status.pool_garbage), NULL},
};
enum { ROW_COUNT = sizeof ROWS / sizeof ROWS[0] };

static bool equals(const struct json_field *field, const char *word)
{
    return field->text_bytes == strlen(word) && memcmp(field->text, word, field->text_bytes) == 0;
}

static void fill_row(struct decoding *decoding, const struct row *row, const struct json_field *field)
{
    void *member = (char *)decoding + row->offset;
    struct status_number number = {0};
    switch (row->kind) {
    case ROW_NUMBER:
        number.is_known = json_get_count(field, &number.value);
        *(struct status_number *)member = number;
        break;
    case ROW_EQUALS:
        *(bool *)member = equals(field, row->word);
        break;
    case ROW_TEXT:
    case ROW_LIST:
        if (field->kind == (row->kind == ROW_TEXT ? JSON_STRING : JSON_NESTED))
            *(struct json_field *)member = *field;
        break;
    }
}

/* The rest of a path such as "store.used_bytes" inside the object `group`; NULL: the path leads elsewhere. */
static const char *path_inside(const char *path, const struct json_field *group)
{
    const size_t bytes = strcspn(path, ".");
    return path[bytes] && bytes == group->name_bytes && memcmp(path, group->name, bytes) == 0 ? path + bytes + 1 : NULL;
}

static struct json_reader reader_on(const struct json_field *list)
{
    return json_reader_on(list->text ? list->text : "", list->text_bytes);
}

static bool find_member(const struct json_field *object, const char *name, struct json_field *member)
{
    struct json_reader reader = reader_on(object);
    while (json_next(&reader, member))
        if (json_name_is(member, name))
            return true;
    return false;
}

static void fill_rows(struct decoding *decoding, const struct json_field *field)
{
    for (const struct row *row = ROWS; row < ROWS + ROW_COUNT; row++) {
        const char *name = field->kind == JSON_NESTED ? path_inside(row->path, field) : NULL;
        struct json_field member;
        if (name && find_member(field, name, &member))
            fill_row(decoding, row, &member);
        else if (json_name_is(field, row->path))
            fill_row(decoding, row, field);
    }
}

/* ---------------------------------------------------------------- what follows from the figures */

static enum space_limit space_limit_of(const struct json_field *word)
{
    if (equals(word, "disk"))
        return SPACE_LIMIT_DISK;
    if (equals(word, "quota"))
        return SPACE_LIMIT_QUOTA;
    return equals(word, "file_size") ? SPACE_LIMIT_FILE_SIZE : SPACE_LIMIT_UNKNOWN;
}

static enum host_security security_of(const struct json_field *word)
{
    if (!word->text)
        return SECURITY_UNKNOWN;
    if (equals(word, "off"))
        return SECURITY_OFF;
    return equals(word, "closed") ? SECURITY_CLOSED : SECURITY_OPEN;
}

static void derive(struct decoding *decoding)
{
    struct host_status *status = &decoding->status;
    char digest[2 * sizeof status->genesis.bytes + 1];
    char key[PUBLIC_KEY_TEXT_BYTES];

    /* Later releases may have more causes for a fence. */
    status->is_waiting = equals(&decoding->fence, "waiting");
    status->is_fenced = decoding->fence.text && !status->is_waiting && !equals(&decoding->fence, "none");
    status->is_old_copy = equals(&decoding->fence, "went_back");

    status->has_genesis = status_copy_text(&decoding->genesis, digest, sizeof digest) &&
                          hex_parse(digest, status->genesis.bytes, sizeof status->genesis.bytes);
    status->space_limit = space_limit_of(&decoding->limited_by);
    status->security.state = security_of(&decoding->security);
    status->security.has_key =
        status_copy_text(&decoding->key, key, sizeof key) && public_key_parse(key, &status->security.key);
}

struct host_status host_status_decode(const char *json)
{
    struct decoding decoding = {0};
    if (!json)
        return decoding.status;
    struct json_reader reader = json_reader_on(json, strlen(json));
    for (struct json_field field; json_next(&reader, &field);)
        fill_rows(&decoding, &field);
    derive(&decoding);
    return decoding.status;
}

/* ---------------------------------------------------------------- texts and lists */

bool status_copy_text(const struct json_field *text, char *to, size_t room_bytes)
{
    to[0] = 0;
    return text->text_bytes > 0 && json_get_string(text, to, room_bytes);
}

bool status_lists_shard(const struct json_field *shards, uint32_t shard)
{
    struct json_reader reader = reader_on(shards);
    uint64_t listed;
    for (struct json_field element; json_next_element(&reader, &element);)
        if (!json_get_count(&element, &listed) || listed == shard) /* "*" ends a long list, and stands for the rest */
            return true;
    return false;
}

static uint64_t count_or_zero(const struct json_field *field)
{
    uint64_t count;
    return json_get_count(field, &count) ? count : 0;
}

void status_copy_latencies(const struct json_field *latencies, uint64_t counts[LATENCY_BUCKET_COUNT])
{
    struct json_reader reader = reader_on(latencies);
    struct json_field element;
    memset(counts, 0, LATENCY_BUCKET_COUNT * sizeof counts[0]);
    for (unsigned i = 0; i < LATENCY_BUCKET_COUNT && json_next_element(&reader, &element); i++)
        counts[i] = count_or_zero(&element);
}

enum reported_transfer status_transfer_into(const struct host_status *status, const struct config *config)
{
    char name[32];
    struct json_field state;
    snprintf(name, sizeof name, "%" PRIu32 "/c%" PRIu32, config->shard, config->index);
    if (!find_member(&status->transfers, name, &state))
        return REPORTED_IDLE;
    if (equals(&state, "moving"))
        return REPORTED_MOVING;
    if (equals(&state, "paused"))
        return REPORTED_PAUSED;
    return equals(&state, "stuck") ? REPORTED_STUCK : REPORTED_IDLE;
}

bool status_is_pending(const struct host_status *status, const struct config *config)
{
    char name[32];
    struct json_reader reader = reader_on(&status->pending);
    snprintf(name, sizeof name, "%" PRIu32 "/c%" PRIu32, config->shard, config->index);
    for (struct json_field element; json_next_element(&reader, &element);)
        if (equals(&element, name))
            return true;
    return false;
}

struct json_reader status_heard_reader(const struct host_status *status)
{
    return reader_on(&status->heard);
}

/* The name of the field is "ID@ADDRESS". */
static bool read_peer(const struct json_field *field, struct heard_peer *peer)
{
    const char *at = memchr(field->name, '@', field->name_bytes);
    if (!at)
        return false;
    const size_t id_bytes = (size_t)(at - field->name);
    const size_t address_bytes = field->name_bytes - id_bytes - 1;
    if (id_bytes > HOST_ID_BYTES_MAX || address_bytes > ADDRESS_BYTES_MAX)
        return false;
    *peer = (struct heard_peer){0};
    memcpy(peer->id.text, field->name, id_bytes);
    memcpy(peer->address, at + 1, address_bytes);
    return json_get_count(field, &peer->age_ms);
}

bool status_next_heard(struct json_reader *reader, struct heard_peer *peer)
{
    for (struct json_field field; json_next(reader, &field);)
        if (read_peer(&field, peer))
            return true;
    return false;
}

static bool read_caller(const struct json_field *object, struct keyless_caller *caller)
{
    struct json_reader reader = reader_on(object);
    struct json_field field;
    uint64_t number;
    *caller = (struct keyless_caller){0};
    while (json_next(&reader, &field)) {
        if (json_name_is(&field, "address") && json_get_string(&field, caller->address, sizeof caller->address))
            make_printable(caller->address);
        else if (json_name_is(&field, "connections") && json_get_count(&field, &number) && number <= UINT32_MAX)
            caller->connection_count = (unsigned)number;
        else if (json_name_is(&field, "idle_s") && json_get_count(&field, &number) && number <= UINT32_MAX)
            caller->idle_ms = number * 1000;
    }
    return !reader.failed && caller->address[0];
}

unsigned status_copy_callers(const struct host_status *status, struct keyless_caller callers[OPEN_CALLER_COUNT_MAX])
{
    struct json_reader reader = reader_on(&status->security.open_callers);
    unsigned count = 0;
    for (struct json_field element; count < OPEN_CALLER_COUNT_MAX && json_next_element(&reader, &element);)
        count += element.kind == JSON_NESTED && read_caller(&element, &callers[count]);
    return count;
}

static bool find_pool(const struct json_field *pools, uint32_t shard_first, struct json_field *entry)
{
    char name[16];
    snprintf(name, sizeof name, "%" PRIu32, shard_first);
    return find_member(pools, name, entry);
}

uint64_t status_tombstones_in(const struct host_status *status, uint32_t shard_first)
{
    struct json_field entry;
    return find_pool(&status->pool_tombstones, shard_first, &entry) ? count_or_zero(&entry) : 0;
}

double status_tombstones_in_pools(const struct host_status *status)
{
    struct json_reader reader = reader_on(&status->pool_tombstones);
    double sum = 0;
    for (struct json_field entry; json_next(&reader, &entry);)
        sum += (double)count_or_zero(&entry);
    return sum;
}

struct reported_usage status_usage_in(const struct host_status *status, uint32_t shard_first)
{
    enum { NUMBER_COUNT = 4 };
    uint64_t numbers[NUMBER_COUNT] = {0};
    struct json_field entry;
    if (!find_pool(&status->pool_usage, shard_first, &entry) || entry.kind != JSON_NESTED)
        return (struct reported_usage){0};
    struct json_reader reader = reader_on(&entry);
    struct json_field element;
    for (unsigned i = 0; i < NUMBER_COUNT && json_next_element(&reader, &element); i++)
        numbers[i] = count_or_zero(&element);
    return (struct reported_usage){numbers[0], numbers[1], numbers[2], numbers[3]};
}

struct reported_garbage status_garbage_in(const struct host_status *status, uint32_t shard_first)
{
    struct json_field entry;
    struct json_field field;
    if (!find_pool(&status->pool_garbage, shard_first, &entry) || entry.kind != JSON_NESTED)
        return (struct reported_garbage){0};
    struct reported_garbage garbage = {.is_known = true};
    garbage.is_held = find_member(&entry, "is_held", &field) && field.kind == JSON_TRUE;
    garbage.bytes = find_member(&entry, "bytes", &field) ? count_or_zero(&field) : 0;
    garbage.upload_count = find_member(&entry, "uploads", &field) ? count_or_zero(&field) : 0;
    return garbage;
}
