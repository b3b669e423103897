/*
 * Calls on objects with tiny pieces and short due times, and the checks of their results.
 */
#include "core/register/key.h"
#include "core/register/lineage.h"
#include "sim/inside.h"
#include "sim/subjects/cipher.h"

#include <inttypes.h>

/* Hosts claim a name for 60 s, and their clocks may run at half speed. */
#define COLLECTED_NS (400 * SECOND)

enum { UPLOAD_COUNT = 2, PIECE_BYTES = 128, UPLOAD_DAYS = 7, TIMEOUT_MS = 2000 };

/* A limited key has the prefix "a", and so the first ones. */
static const char *const names[] = {"a/1", "a/2", "a", "a/3/x", "a/3/y", "a0", "b/1", "b/2", "c"};
enum { NAME_COUNT = sizeof names / sizeof names[0], LIMITED_NAME_COUNT = 6 };

struct upload {
    const char *name; /* NULL: there is none */
    struct areg_id id;
    uint64_t begin_ns;
};

/** What a client's call needs. */
struct work {
    const char *name;
    uint64_t begin_at;
    struct areg_object_options options;
    struct areg_id base;
    struct areg_object_info unchanged;
    struct upload upload;
    struct areg_part parts[OBJECT_PART_COUNT];
    bool had_parts; /* its upload had a finished one when it began */
    uint32_t if_metadata;
    uint32_t stream;
    uint64_t bytes;  /* to write */
    uint32_t commit; /* that it reads */
    uint64_t offset;
    bool is_released; /* instead of its last read */
    bool is_blurred;  /* it has yet to find out the outcome of its last write */
    struct object_cursor cursor;
};

struct objects {
    struct object_ledger ledger;
    enum sim_objects mix;
    unsigned name_count;
    unsigned strike_permyriad;
    bool may_force;
    bool is_encrypted;
    bool has_gaps;                       /* each version misses one member */
    struct upload uploads[UPLOAD_COUNT]; /* the newest first */
    struct {
        enum areg_call_kind kind;
        const char *name;
        uint32_t flags;
    } final;
    struct work works[SIM_CLIENT_MAX];
};

static bool one_in(struct sim *sim, uint64_t count)
{
    return random_below(&sim->random, count) == 0;
}

static struct work *work_of(const struct sim_call *call)
{
    return &((struct objects *)call->state)->works[call->client_index];
}

static uint8_t byte_of(uint32_t stream, uint64_t offset)
{
    return (uint8_t)random_next(&(struct random_source){(uint64_t)stream << 32 | offset});
}

/* ---------------------------------------------------------------- choosing calls */

static uint32_t add_change(struct object_ledger *ledger, struct object_change change)
{
    CHECK(array_grow((void **)&ledger->changes, ledger->change_count, &ledger->change_room, sizeof change));
    ledger->changes[ledger->change_count] = change;
    return ledger->change_count++;
}

static void *create(struct sim *sim)
{
    struct objects *objects = calls_allocate(sizeof *objects);
    struct object_settings *settings = &objects->ledger.settings;
    settings->piece_bytes = (uint32_t)draw_scale(sim, 4, PIECE_BYTES);
    settings->inline_bytes_max = (uint32_t)draw_between(sim, 1, settings->piece_bytes);
    settings->open_ms = (uint32_t)draw_scale(sim, 30, 1000);
    settings->replaced_ms = (uint32_t)draw_scale(sim, 10, 4000);
    settings->claim_ms = (uint32_t)draw_scale(sim, 10, 2000);
    objects->mix = sim->options.objects;
    if (objects->mix == SIM_OBJECTS_ANY && sim->options.seed % 8 == 0)
        objects->mix = SIM_OBJECTS_UPDATES;
    else if (objects->mix == SIM_OBJECTS_ANY)
        objects->mix = (enum sim_objects)draw_between(sim, SIM_OBJECTS_STREAMS, SIM_OBJECTS_ALL);
    const bool has_many_names = objects->mix == SIM_OBJECTS_LISTINGS || objects->mix == SIM_OBJECTS_ALL;
    objects->name_count = (unsigned)(has_many_names ? draw_between(sim, 2, NAME_COUNT) : draw_between(sim, 1, 2));
    objects->strike_permyriad = (unsigned)draw_scale(sim, 300, 3000);
    objects->may_force = one_in(sim, 2);
    objects->is_encrypted = one_in(sim, 3);
    objects->has_gaps = objects->mix == SIM_OBJECTS_LISTINGS || one_in(sim, 4);
    add_change(&objects->ledger, (struct object_change){0});
    calls_expect_value(sim, 16 << 10);
    sim->objects = &objects->ledger;
    sim->report->objects.runs = 1;
    return objects;
}

static enum sim_objects mix_of(const struct sim_call *call)
{
    return ((const struct objects *)call->state)->mix;
}

static bool needs_upload(enum areg_call_kind kind)
{
    return call_has(kind, CALL_IN_PARTS) && kind != AREG_CALL_UPLOAD_BEGIN;
}

static enum areg_call_kind draw_kind(struct sim *sim, const struct objects *objects, bool reads_only)
{
    static const enum areg_call_kind kinds[] = {
        AREG_CALL_OBJECT_WRITE,    AREG_CALL_OBJECT_READ,  AREG_CALL_OBJECT_DELETE, AREG_CALL_OBJECT_LIST,
        AREG_CALL_OBJECT_COLLECT,  AREG_CALL_UPLOAD_BEGIN, AREG_CALL_UPLOAD_PART,   AREG_CALL_UPLOAD_PARTS,
        AREG_CALL_UPLOAD_COMPLETE, AREG_CALL_UPLOAD_ABORT, AREG_CALL_UPLOAD_LIST};
    static const uint8_t weights[][11] = {[SIM_OBJECTS_STREAMS] = {10, 4, 2, 1, 7},
                                          [SIM_OBJECTS_PARTS] = {1, 3, 1, 0, 5, 2, 14, 1, 4, 1, 1},
                                          [SIM_OBJECTS_LISTINGS] = {6, 1, 6, 9, 1},
                                          [SIM_OBJECTS_ALL] = {6, 4, 2, 4, 3, 2, 6, 1, 2, 1, 1},
                                          [SIM_OBJECTS_UPDATES] = {6, 5, 4, 1, 2}};
    if (objects->mix == SIM_OBJECTS_UPDATES && !reads_only && one_in(sim, 3))
        return AREG_CALL_OBJECT_UPDATE;
    for (;;) {
        const uint64_t index = random_below(&sim->random, sizeof weights[0]);
        const enum areg_call_kind kind = kinds[index];
        const bool reads = kind == AREG_CALL_OBJECT_READ || kind == AREG_CALL_OBJECT_LIST ||
                           kind == AREG_CALL_UPLOAD_PARTS || kind == AREG_CALL_UPLOAD_LIST;
        const bool has_subject = objects->uploads[0].name || !(needs_upload(kind) || kind == AREG_CALL_UPLOAD_LIST);
        if (random_below(&sim->random, 16) < weights[objects->mix][index] && (reads || !reads_only) && has_subject)
            return kind;
    }
}

/* Turn the base of the call into the whole present state of its object. */
static void expect_unchanged(struct work *work, const struct object_register *name)
{
    work->unchanged = (struct areg_object_info){.id = work->base,
                                                .time_ms = name->time_ms,
                                                .metadata = &work->if_metadata,
                                                .metadata_bytes = sizeof work->if_metadata,
                                                .label_bytes = sizeof name->current};
    memcpy(work->unchanged.label, &name->current, sizeof name->current);
    work->options.base = NULL;
    work->options.unchanged = &work->unchanged;
}

/* Begin a change with a random condition, and make the options for it. */
static void draw_change(struct sim *sim, const struct sim_call *call, enum areg_call_kind kind)
{
    struct object_ledger *ledger = sim->objects;
    struct work *work = work_of(call);
    const uint32_t current = ledger_name(ledger, work->name)->current;
    struct object_change change = {.kind = kind, .name = work->name, .id = work->upload.id};
    change.has_base = !call->is_final && current && one_in(sim, 4);
    const bool needs_object = kind == AREG_CALL_OBJECT_DELETE || kind == AREG_CALL_OBJECT_UPDATE;
    change.is_if_absent = !call->is_final && !change.has_base && !needs_object && one_in(sim, 6);
    const bool has_updates = mix_of(call) == SIM_OBJECTS_UPDATES && !call->is_final;
    const bool is_if_unchanged = has_updates && change.has_base && !one_in(sim, 3);
    if (is_if_unchanged || (has_updates && kind == AREG_CALL_OBJECT_DELETE))
        change.if_metadata = work->if_metadata = ledger_metadata_of(ledger, current);
    if (kind == AREG_CALL_OBJECT_WRITE) {
        change.streams[change.stream_count++] = work->stream;
        change.bytes = work->bytes;
    }
    change.base = work->base = ledger->changes[current].id;
    uint32_t *index = &ledger->running[call->client_index];
    *index = add_change(ledger, change);
    work->options = (struct areg_object_options){.flags = change.is_if_absent ? AREG_OBJECT_IF_ABSENT : 0,
                                                 .base = change.has_base ? &work->base : NULL,
                                                 .label = index,
                                                 .label_bytes = sizeof *index,
                                                 .metadata = index,
                                                 .metadata_bytes = sizeof *index};
    if (is_if_unchanged)
        expect_unchanged(work, ledger_name(ledger, work->name));
    if (kind == AREG_CALL_OBJECT_UPDATE) {
        work->options.flags = one_in(sim, 2) ? AREG_OBJECT_TOUCH : 0;
        work->options.label = NULL;
        work->options.label_bytes = 0;
    } else if (change.if_metadata && !is_if_unchanged) {
        work->options.flags = AREG_OBJECT_IF_METADATA;
        work->options.metadata = &work->if_metadata;
    }
}

static uint64_t draw_bytes_in_pieces(struct sim *sim, uint64_t piece_bytes)
{
    const uint64_t piece_count = draw_between(sim, 1, one_in(sim, 20) ? 24 : 3);
    return piece_count * piece_bytes - (one_in(sim, 3) ? 0 : random_below(&sim->random, piece_bytes));
}

static void draw_stream(struct sim *sim, const struct objects *objects, struct work *work)
{
    struct object_ledger *ledger = sim->objects;
    const uint64_t piece_bytes = ledger->settings.piece_bytes;
    CHECK(array_grow((void **)&ledger->streams, ledger->stream_count, &ledger->stream_room, sizeof *ledger->streams));
    work->stream = ledger->stream_count++;
    ledger->streams[work->stream] = (struct object_stream){0};
    if (one_in(sim, 4) || (objects->mix == SIM_OBJECTS_LISTINGS && !one_in(sim, 4)))
        work->bytes = draw_between(sim, 0, ledger->settings.inline_bytes_max);
    else
        work->bytes = draw_bytes_in_pieces(sim, piece_bytes);
    if (one_in(sim, 4))
        work->options = (struct areg_object_options){.flags = AREG_OBJECT_HAS_SIZE, .size_bytes = work->bytes};
}

/* Ask for some of the finished attempts, or for the latest ones. */
static void draw_parts(struct sim *sim, struct work *work, struct areg_call_request *request)
{
    const struct object_ledger *ledger = sim->objects;
    const bool takes_all = one_in(sim, 3);
    request->parts = work->parts;
    for (uint32_t number = 1; number <= OBJECT_PART_COUNT; number++) {
        unsigned count = 0;
        for (uint32_t i = 0; i < ledger->stream_count; i++) {
            const struct object_stream *stream = &ledger->streams[i];
            if (stream->is_finished && stream->part.number == number && object_id_equal(stream->id, work->upload.id) &&
                one_in(sim, ++count))
                work->parts[request->part_count] = stream->part;
        }
        work->had_parts |= count > 0;
        if (one_in(sim, 4))
            work->parts[request->part_count].attempt = 0;
        request->part_count += count > 0 && !takes_all && !one_in(sim, 5);
    }
}

/* A complete of an upload that has ended may ask for no label and no metadata, so that only its parts decide. */
static void draw_repeat(struct sim *sim, struct work *work)
{
    if (!ledger_find(sim->objects, work->upload.id) || one_in(sim, 4))
        return;
    work->options.label = work->options.metadata = NULL;
    work->options.label_bytes = work->options.metadata_bytes = 0;
}

static void draw_query(struct sim *sim, struct areg_object_query *query, bool is_limited)
{
    static const char *const prefixes[] = {"a", "a/", "a/3", "b/", "", "", ""};
    static const char *const starts[] = {"a", "a/", "a/1", "a/2", "a/3/", "a/3/x", "a0", "b", "b/"};
    static const char *const delimiters[] = {"", "/", "/", "/", "/3"};
    query->prefix = prefixes[random_below(&sim->random, is_limited ? 3 : sizeof prefixes / sizeof *prefixes)];
    query->start = one_in(sim, 3) ? starts[random_below(&sim->random, sizeof starts / sizeof *starts)] : "";
    query->delimiter = delimiters[random_below(&sim->random, sizeof delimiters / sizeof *delimiters)];
    query->prefix_bytes = strlen(query->prefix);
    query->start_bytes = strlen(query->start);
    query->delimiter_bytes = strlen(query->delimiter);
    query->flags = one_in(sim, 2) ? AREG_OBJECT_AFTER : 0;
    query->limit = one_in(sim, 3) ? draw_between(sim, 1, 4) : 0;
}

/* One name, the whole pool, or a sweep as a host runs it. */
static void draw_collection(struct sim *sim, const struct sim_call *call, bool is_limited,
                            struct areg_call_request *request, struct machine_options *options)
{
    const struct objects *objects = call->state;
    struct work *work = work_of(call);
    const struct pool *pool = &sim->maps.pools[0].pool;
    if (objects->may_force) {
        work->options.flags = one_in(sim, 2) ? AREG_OBJECT_NOW : 0;
        work->options.flags |= one_in(sim, 5) ? AREG_OBJECT_ABORT_UPLOADS : 0;
    }
    sim->objects->was_forced |= work->options.flags != 0;
    if (is_limited || one_in(sim, 2))
        return;
    request->key = "";
    options->object.only_sweeps = one_in(sim, 2);
    if (options->object.only_sweeps)
        options->listing = (struct list_options){.shard_first = pool->shard_first, .shard_count = pool->shard_count};
}

static bool draw(struct sim *sim, const struct sim_call *call, bool reads_only, struct areg_call_request *request,
                 struct machine_options *options)
{
    struct objects *objects = call->state;
    struct work *work = work_of(call);
    const bool is_limited = access_is_limited(sim, call->client_index);
    const uint64_t name_count = u64_min(objects->name_count, is_limited ? LIMITED_NAME_COUNT : NAME_COUNT);
    const struct upload *upload = &objects->uploads[objects->uploads[1].name && one_in(sim, 4)];
    enum areg_call_kind kind = call->is_final ? objects->final.kind : draw_kind(sim, objects, reads_only);
    *work = (struct work){.name = call->is_final ? objects->final.name : names[random_below(&sim->random, name_count)],
                          .begin_at = sim->objects->clock,
                          .options.flags = objects->final.flags};
    if (needs_upload(kind)) {
        if (is_limited && upload->name[0] != 'a') {
            kind = AREG_CALL_UPLOAD_LIST;
        } else {
            work->upload = *upload;
            work->name = upload->name;
        }
    }
    *request = (struct areg_call_request){
        .kind = kind, .key = work->name, .object = &work->options, .upload = &work->upload.id};
    options->object = sim->objects->settings;
    options->timeout_ms = call->is_final ? AREG_FOREVER : TIMEOUT_MS;
    options->cipher = sim_cipher(objects->is_encrypted ? objects : NULL);
    sim->objects->running[call->client_index] = 0;
    if (kind == AREG_CALL_OBJECT_WRITE || kind == AREG_CALL_UPLOAD_PART) {
        request->position = draw_scale(sim, 1, OBJECT_PART_COUNT);
        draw_stream(sim, objects, work);
        if (kind == AREG_CALL_OBJECT_WRITE && one_in(sim, 4))
            draw_change(sim, call, kind);
    } else if (kind == AREG_CALL_OBJECT_LIST || kind == AREG_CALL_UPLOAD_LIST) {
        work->cursor.kind = kind == AREG_CALL_OBJECT_LIST ? OBJECT_KEY_NAME : OBJECT_KEY_UPLOAD;
        work->cursor.begin_at = work->begin_at;
        draw_query(sim, &work->cursor.query, is_limited);
        request->query = &work->cursor.query;
        request->key = "";
    } else if (kind == AREG_CALL_OBJECT_COLLECT && !call->is_final) {
        draw_collection(sim, call, is_limited, request, options);
    } else if (kind == AREG_CALL_OBJECT_COLLECT) {
        options->object.only_sweeps = objects->final.flags == 0;
    } else if (kind == AREG_CALL_OBJECT_DELETE || kind == AREG_CALL_OBJECT_UPDATE ||
               kind == AREG_CALL_UPLOAD_COMPLETE || kind == AREG_CALL_UPLOAD_ABORT) {
        draw_change(sim, call, kind);
    }
    if (kind == AREG_CALL_UPLOAD_COMPLETE) {
        draw_parts(sim, work, request);
        draw_repeat(sim, work);
    }
    return true;
}

/* ---------------------------------------------------------------- operations */

static const struct object_stream *find_attempt(const struct object_ledger *ledger, struct areg_part part)
{
    for (uint32_t i = ledger->stream_count; i-- > 0;)
        if (ledger->streams[i].part.attempt == part.attempt && ledger->streams[i].part.bytes == part.bytes)
            return &ledger->streams[i];
    return NULL;
}

/* Whether another attempt at this part has begun after this one, and has finished before `until_ns`. */
static bool is_outdated(const struct object_ledger *ledger, const struct object_stream *stream, uint64_t until_ns)
{
    for (const struct object_stream *other = stream; other < ledger->streams + ledger->stream_count; other++)
        if (stream->is_finished && other->is_finished && object_id_equal(other->id, stream->id) &&
            other->part.number == stream->part.number && other->begin_ns > stream->finished_ns &&
            other->finished_ns < until_ns)
            return true;
    return false;
}

/* Only the manifest tells which attempts a complete has chosen, and whether an object has pieces. */
static void take_manifest(struct sim *sim, const struct sim_call *call, struct slice table)
{
    const struct areg_call_request *request = &call->machine.request;
    struct object_ledger *ledger = sim->objects;
    struct object_change *change = &ledger->changes[ledger->running[call->client_index]];
    change->has_pieces = table.bytes > 0;
    if (change->kind != AREG_CALL_UPLOAD_COMPLETE)
        return;
    change->bytes = change->stream_count = 0;
    for (size_t i = 0; i < table_row_count(table) && !sim->is_broken; i++) {
        const struct areg_part row = table_row(table, i);
        const struct object_stream *stream = find_attempt(ledger, row);
        const struct areg_part *wanted = request->part_count > 0 ? &request->parts[i] : &row;
        if (!stream || (request->part_count > 0 && request->part_count != table_row_count(table)) ||
            wanted->number != row.number || (wanted->attempt && wanted->attempt != row.attempt)) {
            broken(sim, "O2", "a complete of %s commits other parts than it was asked to", change->name);
            return;
        }
        if ((request->part_count == 0 || !wanted->attempt) && is_outdated(ledger, stream, call->begin_ns))
            broken(sim, "O2", "a complete of %s commits an attempt that a later one has replaced", change->name);
        change->streams[change->stream_count++] = (uint32_t)(stream - ledger->streams);
        change->bytes += row.bytes;
    }
}

static void watch_put(struct sim *sim, const struct sim_call *call, const struct client_op *put)
{
    struct object_place place;
    struct object_name name;
    CHECK(object_key_parse(put->key, &place));
    if (place.level >= OBJECT_PART) {
        struct object_stream *stream = &sim->objects->streams[work_of(call)->stream];
        stream->id = place.id;
        stream->part.number = place.part;
        stream->part.attempt = place.attempt;
    } else if (place.level == OBJECT_NAME && sim->objects->running[call->client_index]) {
        CHECK(name_decode(put->access.value, &name) == AREG_OK);
        if (name_is_current(&name, call->machine.result.object->id))
            take_manifest(sim, call, name.manifest.table);
        name_fini(&name);
    }
}

uint64_t objects_strike(struct sim *sim, struct sim_call *call)
{
    const struct client_op *op = &call->machine.step.op;
    const unsigned permyriad = ((const struct objects *)call->state)->strike_permyriad;
    const uint64_t round_ns = 2 * sim->weather.delay_max_ns + MS;
    struct work *work = work_of(call);
    const bool is_blurred = work->is_blurred;
    work->is_blurred = false;
    if (op->kind == CLIENT_PUT)
        watch_put(sim, call, op);
    if (call->is_final || sim->nemesis.is_over || op->kind == CLIENT_FIND_POOL)
        return 0;
    if (op_is_write(op->kind))
        calls_strike(sim, call, permyriad / 8);
    if (!fault_is_on(sim, FAULT_DELAY) || call->late.until_ns || !draw_chance(sim, is_blurred ? 7000 : permyriad))
        return 0;
    const uint64_t timeout_ns = call->machine.request.timeout_ms * MS;
    return timeout_ns < 400 * round_ns && one_in(sim, 4) ? timeout_ns : draw_scale(sim, round_ns, 100 * round_ns);
}

bool objects_loses(const struct sim *sim, uint32_t host_index, const struct request *request)
{
    const struct entry *entry = &request->put_data.entry;
    if (!sim->objects || !((const struct objects *)sim->objects)->has_gaps || !message_is_put(request->kind) ||
        sim->nemesis.is_over || !fault_is_on(sim, FAULT_LOSS))
        return false;
    const struct sim_config *config = sim->configs[sequence_find(sim, request->config)];
    const struct tag version = lineage_version(entry->lineage, entry->tag);
    struct random_source random = {version.z ^ version.w};
    return config->config.kind == POOL_OBJECTS && code_tolerance(config->config.code) > 0 &&
           config->hosts[random_below(&random, config->config.member_count)] == host_index;
}

void objects_blur(struct sim *sim, const struct sim_call *call, struct client_done *done)
{
    const bool is_known = done->error == AREG_OK || done->error == AREG_ESTALE;
    if (!op_is_write(done->kind) || !is_known || sim->nemesis.is_over || !fault_is_on(sim, FAULT_LOSS) ||
        !draw_chance(sim, ((const struct objects *)call->state)->strike_permyriad / 2))
        return;
    done->error = AREG_EMAYBE;
    work_of(call)->is_blurred = true;
}

/* ---------------------------------------------------------------- streams */

static bool releases(struct sim *sim, struct sim_call *call)
{
    return mix_of(call) == SIM_OBJECTS_UPDATES && one_in(sim, 4) && machine_release(&call->machine) == AREG_OK;
}

static void write_more(struct sim *sim, struct sim_call *call)
{
    struct object_ledger *ledger = sim->objects;
    struct work *work = work_of(call);
    uint64_t *written_bytes = &ledger->streams[work->stream].part.bytes;
    const uint64_t left_bytes = u64_min(work->bytes - *written_bytes, call->machine.result.room_bytes);
    if (!call->machine.result.error && releases(sim, call))
        return;
    if (*written_bytes < work->bytes) {
        uint8_t data[PIECE_BYTES];
        const size_t bytes = one_in(sim, 2) ? left_bytes : draw_between(sim, 0, left_bytes);
        for (size_t i = 0; i < bytes; i++)
            data[i] = byte_of(work->stream, (*written_bytes)++);
        CHECK(machine_write(&call->machine, slice_borrow(data, bytes)) == AREG_OK);
        return;
    }
    if (call->machine.request.kind == AREG_CALL_OBJECT_WRITE &&
        (!ledger->running[call->client_index] || call->machine.result.error))
        draw_change(sim, call, AREG_CALL_OBJECT_WRITE);
    else if (call->machine.request.kind == AREG_CALL_OBJECT_WRITE)
        work->options = (struct areg_object_options){0}; /* It has them from its start. */
    CHECK(machine_commit(&call->machine, &work->options) == AREG_OK);
}

/* Whether the call has shown the next bytes of its commit. */
static bool is_of_commit(const struct object_ledger *ledger, const struct work *work, const struct areg_call *result)
{
    const struct object_change *commit = &ledger->changes[work->commit];
    const uint32_t *stream = commit->streams;
    if (result->data_bytes == 0 || work->offset + result->data_bytes > commit->bytes)
        return result->data_bytes == 0 && work->offset >= commit->bytes;
    for (uint64_t i = 0, begin = 0; i < result->data_bytes; i++) {
        while (work->offset + i - begin >= ledger->streams[*stream].part.bytes)
            begin += ledger->streams[*stream++].part.bytes;
        if (((const uint8_t *)result->data)[i] != byte_of(*stream, work->offset + i - begin))
            return false;
    }
    return true;
}

static void read_more(struct sim *sim, struct sim_call *call)
{
    const struct areg_call *result = &call->machine.result;
    struct work *work = work_of(call);
    if (!work->commit) {
        work->commit = ledger_check_info(sim, "O2", result->object, work->begin_at);
        if (!ledger_had_metadata(sim->objects, work->commit, result->object, work->begin_at))
            broken(sim, "O2", "%s is opened with the metadata of another commit, or with an outdated one", work->name);
    } else if (work->is_released) {
        CHECK(!result->error && result->data_bytes == 0);
    } else if (!result->error) {
        if (!is_of_commit(sim->objects, work, result))
            broken(sim, "O2", "%s: the bytes at %" PRIu64 " are not those of its commit", work->name, work->offset);
        sim->report->objects.read_bytes += result->data_bytes;
        work->offset += result->data_bytes;
        call->closes = result->data_bytes == 0 && (call->is_final || !one_in(sim, 3));
    } else {
        const bool is_replaced = sim->objects->changes[work->commit].replaced_at;
        if (result->error == AREG_ESTALE ? !is_replaced : result->error != AREG_EUNAVAIL || call->is_final)
            broken(sim, "O2", "a read of %s fails with %s: %s", work->name, error_name(result->error), result->detail);
        call->closes = one_in(sim, 2);
    }
    if ((work->is_released = releases(sim, call)))
        return;
    const uint64_t bytes = sim->objects->changes[work->commit].bytes;
    if (!call->is_final && one_in(sim, 4))
        work->offset = draw_between(sim, 0, bytes + 1);
    CHECK(machine_read(&call->machine, work->offset, draw_scale(sim, 1, bytes + 1)) == AREG_OK);
}

/* ---------------------------------------------------------------- results */

/* Whether anything may have ended the call's upload. */
static bool may_have_ended(const struct sim *sim, const struct sim_call *call)
{
    const struct object_ledger *ledger = sim->objects;
    const struct upload *upload = &work_of(call)->upload;
    if (!upload->name)
        return ledger_may_be_due(sim, call->begin_ns, ledger->settings.open_ms);
    for (uint32_t i = 1; i < ledger->change_count; i++)
        if (i != ledger->running[call->client_index] && object_id_equal(ledger->changes[i].id, upload->id))
            return true;
    return ledger_may_be_due(sim, upload->begin_ns, UPLOAD_DAYS * ledger->settings.open_ms);
}

static bool has_cause(struct sim *sim, const struct sim_call *call, const struct object_change *change)
{
    const enum areg_call_kind kind = call->machine.request.kind;
    const struct work *work = work_of(call);
    const struct object_register *name = ledger_name(sim->objects, work->name);
    const bool has_turned = name->turned_at > work->begin_at;
    switch (call->machine.result.error) {
    case AREG_OK:
        return true;
    case AREG_ENOTFOUND:
        return work->upload.name ? may_have_ended(sim, call) : !name->is_visible || has_turned;
    case AREG_ESTALE:
        if (change->if_metadata &&
            (!name->current || ledger_metadata_of(sim->objects, name->current) != change->if_metadata))
            return true;
        if (change->has_base)
            return sim->objects->changes[ledger_find(sim->objects, change->base)].replaced_at;
        return change->is_if_absent && (name->is_visible || has_turned);
    case AREG_ECANCELED:
        return call->is_canceled || (kind == AREG_CALL_OBJECT_WRITE && may_have_ended(sim, call));
    case AREG_EINVAL:
        return kind == AREG_CALL_UPLOAD_COMPLETE && !work->had_parts;
    case AREG_EFULL:
        return sim->report->fault_counts[FAULT_FULL] > 0 && !call->is_final;
    case AREG_EUNAVAIL:
    case AREG_EMAYBE:
        return !call->is_final;
    default:
        return false;
    }
}

/* Whether a commit is the one that a complete has asked for. Of a replaced object, its name keeps only the size. */
static bool is_as_asked(const struct sim *sim, const struct sim_call *call, const struct object_change *commit)
{
    const struct object_ledger *ledger = sim->objects;
    const struct areg_call_request *request = &call->machine.request;
    const struct object_change *own = &ledger->changes[ledger->running[call->client_index]];
    if (commit->kind != AREG_CALL_UPLOAD_COMPLETE || commit->bytes != call->machine.result.object->bytes)
        return false;
    if (commit == own || (commit->replaced_at && own->stream_count > 0 && commit->bytes == own->bytes))
        return true;
    if (work_of(call)->options.label || (request->part_count > 0 && request->part_count != commit->stream_count))
        return false;
    for (size_t i = 0; i < request->part_count; i++) {
        const struct areg_part *wanted = &work_of(call)->parts[i];
        const struct areg_part *part = &ledger->streams[commit->streams[i]].part;
        if (wanted->number != part->number || (wanted->attempt && wanted->attempt != part->attempt))
            return false;
    }
    return true;
}

/* Check an error against its cause, and the outcome of a change against its effect. */
static void check_outcome(struct sim *sim, const struct sim_call *call)
{
    struct object_ledger *ledger = sim->objects;
    const struct areg_call *result = &call->machine.result;
    const uint32_t index = ledger->running[call->client_index];
    struct object_change *change = &ledger->changes[index];
    const char *what = trace_call_name(call->machine.request.kind);
    if (!has_cause(sim, call, change))
        broken(sim, "outcome", "%s: a call (%s) fails with %s, without a cause: %s", work_of(call)->name, what,
               error_name(result->error), result->detail);
    if (index == 0 || result->error == AREG_EMAYBE)
        return;
    const enum areg_call_kind ended_by = ledger->changes[ledger_find(ledger, change->id)].kind;
    bool is_true = (change->effect_at != 0) == !result->error;
    if (!result->error && change->kind == AREG_CALL_UPLOAD_COMPLETE) /* It may repeat another one. */
        is_true = is_as_asked(sim, call, &ledger->changes[ledger_find(ledger, change->id)]);
    if (!result->error && change->kind == AREG_CALL_UPLOAD_ABORT) {
        is_true = ended_by != AREG_CALL_UPLOAD_COMPLETE;
        change->effect_at = ++ledger->clock;
    }
    if (!is_true)
        broken(sim, "outcome", "%s: a call (%s) ends with %s, which is not what has happened", change->name, what,
               error_name(result->error));
    change->has_failed = result->error != AREG_OK;
    sim->report->objects.commits += !result->error && change->stream_count > 0;
}

static void take_success(struct sim *sim, const struct sim_call *call)
{
    struct objects *objects = call->state;
    const struct areg_object_info *info = call->machine.result.object;
    const enum areg_call_kind kind = call->machine.request.kind;
    struct work *work = work_of(call);
    if (kind == AREG_CALL_UPLOAD_BEGIN) {
        objects->uploads[1] = objects->uploads[0];
        objects->uploads[0] = (struct upload){work->name, info->id, call->begin_ns};
    } else if (kind == AREG_CALL_UPLOAD_PART) {
        struct object_stream *stream = &sim->objects->streams[work->stream];
        stream->is_finished = true;
        stream->begin_ns = call->begin_ns;
        stream->finished_ns = sim->now_ns;
    } else if (work->cursor.kind) {
        ledger_check_entry(sim, &work->cursor, NULL);
    }
    for (size_t i = 0; kind == AREG_CALL_UPLOAD_PARTS && i < info->part_count; i++)
        if (!find_attempt(sim->objects, info->parts[i]))
            broken(sim, "O2", "an upload of %s shows a part that nobody has written", work->name);
}

static void check(struct sim *sim, struct sim_call *call)
{
    const struct areg_call *result = &call->machine.result;
    const enum areg_call_kind kind = call->machine.request.kind;
    struct work *work = work_of(call);
    for (size_t i = 0; work->cursor.kind && !call->is_lost && i < result->count; i++)
        ledger_check_entry(sim, &work->cursor, &result->object[i]);
    if (result->state == AREG_CALL_ENDED) {
        check_outcome(sim, call);
        if (!result->error)
            take_success(sim, call);
        workload_count(&sim->report->objects.calls, result->error);
    } else if (kind == AREG_CALL_OBJECT_READ) {
        read_more(sim, call);
    } else if (call_is_stream(kind)) {
        if (result->error)
            check_outcome(sim, call);
        write_more(sim, call);
    }
    if (call_is_stream(kind) && !call->is_final && one_in(sim, 12))
        call->idle_until_ns = process_now(sim, call->client_index) + u64_min(calls_draw_ms(sim), 2000) * MS / 4;
}

const struct call_subject subject_objects = {create, draw, check, NULL};

/* ---------------------------------------------------------------- before and after the faults */

void objects_begin(struct sim *sim)
{
    if (!sim->objects)
        return;
    const struct weather weather = sim->weather;
    struct sim_edit edit = {.kind = EDIT_CREATE_POOL, .pool = sim->cluster.pools[0]};
    snprintf(edit.pool.name, sizeof edit.pool.name, OBJECT_POOL_NAME);
    edit.pool.kind = POOL_OBJECTS;
    edit.pool.shard_count = (uint16_t)(sim->options.shard_count > 1 ? sim->options.shard_count : draw_scale(sim, 1, 4));
    sim->weather.loss_permyriad = sim->weather.corrupt_permyriad = 0;
    sim->nemesis.is_resting = true;
    if (editors_run(sim, &edit) != AREG_OK)
        broken(sim, "liveness", "the object pool cannot be created: %.300s", sim->editors[0].detail);
    sim->nemesis.is_resting = false;
    sim->weather = weather;
    process_crash_all(sim, 0);
}

static void run_final(struct sim *sim, enum areg_call_kind kind, const char *name, uint32_t flags)
{
    struct objects *objects = (struct objects *)sim->objects;
    if (sim->is_broken)
        return;
    objects->final.kind = kind;
    objects->final.name = name;
    objects->final.flags = flags;
    calls_begin_final(sim, 0, &subject_objects);
    sim_await_ends(sim, "final calls on objects");
}

/* A read may complete an abandoned write, so each name is read before its items are awaited. */
static void await_collectors(struct sim *sim, const char *name)
{
    const uint64_t until_ns = sim->now_ns + COLLECTED_NS;
    run_final(sim, AREG_CALL_OBJECT_READ, name, 0);
    while (!sim->is_broken && ledger_name(sim->objects, name)->has_items) {
        if (sim->now_ns >= until_ns)
            broken(sim, "O3", "%s still has uploads or garbage after %" PRIu64 " s without faults", name,
                   COLLECTED_NS / SECOND);
        sim_pass(sim, 100 * MS);
    }
}

/* By a client, or after the hosts' next scrubs. */
static void await_sweep(struct sim *sim)
{
    const bool is_by_client = one_in(sim, 2);
    const uint64_t until_ns = sim->now_ns + COLLECTED_NS;
    char text[KEY_TEXT_BYTES];
    if (is_by_client)
        run_final(sim, AREG_CALL_OBJECT_COLLECT, "", 0);
    for (struct slice key; !sim->is_broken && (key = ledger_find_garbage(sim)).bytes > 0; sim_pass(sim, SECOND))
        if (is_by_client || sim->now_ns >= until_ns)
            broken(sim, "O3", "%s is garbage, but has outlasted the sweep of %s", key_print(key, text),
                   is_by_client ? "a client" : "the hosts");
}

static void use_pool(struct sim *sim, const char *name)
{
    pools_use(sim, 0, name);
    sim_await_ends(sim, "finding a pool");
}

void objects_replace(struct sim *sim)
{
    if (!sim->objects || sim->is_broken)
        return;
    use_pool(sim, OBJECT_POOL_NAME);
    run_final(sim, AREG_CALL_OBJECT_WRITE, names[0], 0);
    use_pool(sim, NULL);
}

/* Hosts collect nothing until then, if the recovery has given up guarantees. */
static void end_hold(struct sim *sim, unsigned name_count)
{
    for (unsigned i = 0; i < name_count; i++)
        run_final(sim, AREG_CALL_OBJECT_READ, names[i], 0);
    sim->objects->was_forced = true;
    run_final(sim, AREG_CALL_OBJECT_COLLECT, "", AREG_OBJECT_NOW);
}

void objects_await(struct sim *sim)
{
    if (!sim->objects || sim->is_broken)
        return;
    const unsigned name_count = ((const struct objects *)sim->objects)->name_count;
    use_pool(sim, OBJECT_POOL_NAME);
    if (sim->losses.lapse != LAPSE_NONE)
        end_hold(sim, name_count);
    run_final(sim, AREG_CALL_OBJECT_WRITE, names[0], 0);
    if (one_in(sim, 2)) {
        sim->objects->was_forced = true;
        run_final(sim, AREG_CALL_OBJECT_COLLECT, "", AREG_OBJECT_NOW | AREG_OBJECT_ABORT_UPLOADS);
    }
    for (unsigned i = 0; i < name_count; i++)
        await_collectors(sim, names[i]);
    ledger_check_replaced(sim);
    await_sweep(sim);
    for (unsigned i = 0; i < name_count; i++)
        run_final(sim, AREG_CALL_OBJECT_READ, names[i], 0);
    run_final(sim, AREG_CALL_OBJECT_LIST, "", 0);
    for (uint32_t i = 0; i < sim->options.client_count && !sim->is_broken; i++)
        pools_use(sim, i, NULL);
}
