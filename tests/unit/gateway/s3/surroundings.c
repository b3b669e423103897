#include "surroundings.h"

#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/register/key.h"
#include "core/text/append.h"
#include "net/daemon/log.h"

#include <stdarg.h>
#include <stdlib.h>
#include <time.h>

struct surroundings around;

/* ---------------------------------------------------------------- the clocks and the log */

int __wrap_clock_gettime(clockid_t clock, struct timespec *time);
int __wrap_clock_gettime(clockid_t clock, struct timespec *time)
{
    const uint64_t time_ns = clock == CLOCK_REALTIME ? around.wall_ns : around.now_ns;
    *time = (struct timespec){(time_t)(time_ns / SECOND), (long)(time_ns % SECOND)};
    return 0;
}

__attribute__((format(printf, 3, 4))) void __wrap_log_write(const struct log *log, enum log_level level,
                                                            const char *format, ...);
void __wrap_log_write(const struct log *log, enum log_level level, const char *format, ...)
{
    (void)log;
    char line[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    text_append(around.log, sizeof around.log, "%s: %s\n", log_level_name(level), line);
}

void surroundings_reset(void)
{
    CHECK(around.held_count == 0);
    for (struct item *item = SLIST_FIRST(&around.items), *next; item; item = next) {
        next = SLIST_NEXT(item, link);
        free(item);
    }
    around = (struct surroundings){.wall_ns = TODAY_S * SECOND, .now_ns = 1000 * SECOND};
}

void surroundings_plan(unsigned nth, enum areg_error (*event)(void))
{
    around.event_call = around.call_count + nth;
    around.event = event;
}

static enum areg_error count_any_call(void)
{
    return ++around.call_count == around.event_call ? around.event() : AREG_OK;
}

static enum areg_error count_call(const struct areg_client *client)
{
    CHECK(client);
    return count_any_call();
}

static void *hold(size_t bytes)
{
    void *held = calloc(1, bytes);
    CHECK(held);
    around.held_count++;
    return held;
}

static void let_go(void *held)
{
    around.held_count -= held != NULL;
    free(held);
}

/* ---------------------------------------------------------------- the items */

static void copy_item(struct item *to, const struct item *from)
{
    *to = *from;
    to->info.name = to->name;
    to->info.metadata = to->metadata;
}

static void name_item(struct item *item, const void *name, size_t name_bytes)
{
    static uint64_t last_id;
    *item = (struct item){.info = {.name = item->name, .name_bytes = name_bytes, .metadata = item->metadata}};
    CHECK(text_copy(item->name, sizeof item->name, slice_borrow(name, name_bytes)));
    item->info.time_ms = around.wall_ns / MS;
    last_id++;
    memcpy(item->info.id.bytes, &last_id, sizeof last_id);
}

static struct item *find(const void *name, size_t name_bytes)
{
    struct item *item = SLIST_FIRST(&around.items);
    while (item && !slice_equal(slice_of_text(item->name), slice_borrow(name, name_bytes)))
        item = SLIST_NEXT(item, link);
    return item;
}

static struct item *store(const struct item *from)
{
    struct item *item = malloc(sizeof *item);
    CHECK(item);
    copy_item(item, from);
    pool_delete(item->name);
    struct item **place = &SLIST_FIRST(&around.items);
    while (*place && strcmp((*place)->name, item->name) < 0)
        place = &SLIST_NEXT(*place, link);
    SLIST_NEXT(item, link) = *place;
    return *place = item;
}

struct item *pool_find(const char *name)
{
    return find(name, strlen(name));
}

struct item *pool_put(const char *name, struct s3_label label)
{
    struct item item;
    name_item(&item, name, strlen(name));
    item.info.label_bytes = label.bucket_id ? (uint32_t)label_encode(&label, item.info.label) : 0;
    return store(&item);
}

void pool_delete(const char *name)
{
    struct item *found = pool_find(name);
    if (found)
        SLIST_REMOVE(&around.items, found, item, link);
    free(found);
}

unsigned pool_count(const char *prefix)
{
    unsigned count = 0;
    for (const struct item *item = SLIST_FIRST(&around.items); item; item = SLIST_NEXT(item, link))
        count += text_begins(item->name, prefix);
    return count;
}

void item_set_tags(struct item *item, const char *tags)
{
    item->info.metadata_bytes = tags[0] ? (size_t)sprintf(item->metadata, "tags: %s\n", tags) : 0;
}

static const char *record_name(const char *bucket)
{
    static char name[128];
    snprintf(name, sizeof name, BUCKETS_PREFIX "%s", bucket);
    return name;
}

void pool_put_bucket(const char *name, uint64_t id)
{
    struct areg_object_info *info = &pool_put(record_name(name), (struct s3_label){0})->info;
    info->label_bytes = (uint32_t)bucket_encode(&(struct bucket){.id = id, .owner = "owner"}, info->label);
}

void pool_set(const char *name, enum setting setting, const char *document)
{
    struct item *record = pool_find(record_name(name));
    struct bucket bucket = {.settings = slice_copy(slice_borrow(record->data, record->info.bytes))};
    CHECK(bucket_decode(&record->info, &bucket) && bucket_set(&bucket, setting, slice_of_text(document)));
    CHECK(bucket.settings.bytes <= sizeof record->data);
    record->info.metadata_bytes = bucket_encode_metadata(&bucket, record->metadata);
    record->info.bytes = bucket.settings.bytes;
    memcpy(record->data, bucket.settings.at, bucket.settings.bytes);
    bucket_fini(&bucket);
}

/* ---------------------------------------------------------------- options */

/** A copy of the conditions in struct areg_object_options. */
struct condition {
    uint32_t flags;
    bool has_id;
    bool has_time;
    struct item expected;
};

static void take_texts(struct item *item, const struct areg_object_options *options)
{
    if (options->metadata) {
        item->info.metadata_bytes = options->metadata_bytes;
        CHECK(
            text_copy(item->metadata, sizeof item->metadata, slice_borrow(options->metadata, options->metadata_bytes)));
    }
    if (options->label) {
        item->info.label_bytes = (uint32_t)options->label_bytes;
        memcpy(item->info.label, options->label, options->label_bytes);
    }
}

static struct condition condition_of(const struct areg_object_options *options)
{
    struct condition condition = {0};
    if (!options)
        return condition;
    const struct areg_object_info *unchanged = options->struct_bytes == sizeof *options ? options->unchanged : NULL;
    const struct areg_id *id = unchanged ? &unchanged->id : options->base;
    condition = (struct condition){options->flags, .has_id = id != NULL, .has_time = unchanged != NULL};
    condition.expected.info.id = id ? *id : (struct areg_id){0};
    condition.expected.info.time_ms = unchanged ? unchanged->time_ms : 0;
    take_texts(&condition.expected, options);
    return condition;
}

static enum areg_error judge(const struct item *item, const struct condition *condition)
{
    const struct item *expected = &condition->expected;
    if (!item || item->is_upload)
        return AREG_ENOTFOUND;
    if (item->is_damaged)
        return AREG_ECORRUPT;
    const bool has_metadata = slice_equal(slice_borrow(item->metadata, item->info.metadata_bytes),
                                          slice_borrow(expected->metadata, expected->info.metadata_bytes));
    const bool is_stale =
        (condition->has_id && memcmp(&item->info.id, &expected->info.id, sizeof item->info.id) != 0) ||
        (condition->has_time && item->info.time_ms != expected->info.time_ms) ||
        (condition->flags & AREG_OBJECT_IF_METADATA && !has_metadata) || condition->flags & AREG_OBJECT_IF_ABSENT;
    return is_stale ? AREG_ESTALE : AREG_OK;
}

/* ---------------------------------------------------------------- handles and objects */

struct areg_object {
    struct areg_client *client;
    struct item item;
    struct condition condition;
};

enum areg_error areg_clone(struct areg_client **copy, struct areg_client *client)
{
    (void)client;
    const enum areg_error error = count_any_call();
    *copy = error ? NULL : hold(1);
    return error;
}

enum areg_error areg_clone_on_hub(struct areg_client **copy, struct areg_client *client, uint32_t hub_index)
{
    (void)hub_index;
    return areg_clone(copy, client);
}

void areg_close(struct areg_client *client)
{
    let_go(client);
}

const char *areg_detail(const struct areg_client *client)
{
    (void)client;
    return "the cause";
}

enum areg_error areg_object_open(struct areg_client *client, const void *name, size_t name_bytes,
                                 const struct areg_object_options *options, struct areg_object **object)
{
    const struct condition condition = condition_of(options);
    enum areg_error error = count_call(client);
    *object = NULL;
    if (error || (error = judge(find(name, name_bytes), &condition)))
        return error;
    *object = hold(sizeof **object);
    (*object)->client = client;
    copy_item(&(*object)->item, find(name, name_bytes));
    return AREG_OK;
}

enum areg_error areg_object_read(struct areg_object *object, uint64_t offset, void *to, size_t room_bytes,
                                 size_t *read_bytes)
{
    CHECK(offset == 0 && room_bytes == object->item.info.bytes);
    memcpy(to, object->item.data, *read_bytes = room_bytes);
    return count_call(object->client);
}

enum areg_error areg_object_create(struct areg_client *client, const void *name, size_t name_bytes,
                                   const struct areg_object_options *options, struct areg_object **object)
{
    *object = hold(sizeof **object);
    **object = (struct areg_object){client, .condition = condition_of(options)};
    name_item(&(*object)->item, name, name_bytes);
    take_texts(&(*object)->item, options);
    return AREG_OK;
}

enum areg_error areg_object_write(struct areg_object *object, const void *data, size_t data_bytes)
{
    CHECK(object->item.info.bytes == 0 && data_bytes <= sizeof object->item.data);
    if ((object->item.info.bytes = data_bytes) > 0)
        memcpy(object->item.data, data, data_bytes);
    return AREG_OK;
}

enum areg_error areg_object_commit(struct areg_object *object, const struct areg_object_options *options)
{
    CHECK(!options);
    around.change_count++;
    enum areg_error error = count_call(object->client);
    error = error ? error : judge(pool_find(object->item.name), &object->condition);
    if (error == AREG_ENOTFOUND)
        error = object->condition.has_id ? AREG_ESTALE : AREG_OK;
    if (!error)
        store(&object->item);
    return error;
}

const struct areg_object_info *areg_object_info(const struct areg_object *object)
{
    return &object->item.info;
}

void areg_object_close(struct areg_object *object)
{
    let_go(object);
}

enum areg_error areg_object_update(struct areg_client *client, const void *name, size_t name_bytes,
                                   const struct areg_object_options *options)
{
    const struct condition condition = condition_of(options);
    around.change_count++;
    enum areg_error error = count_call(client);
    if (!error && !(error = judge(find(name, name_bytes), &condition)))
        take_texts(find(name, name_bytes), options);
    return error;
}

static enum areg_error delete_if(struct item *item, const struct condition *condition)
{
    const enum areg_error error = judge(item, condition);
    if (!error)
        pool_delete(item->name);
    return error;
}

enum areg_error areg_object_delete(struct areg_client *client, const void *name, size_t name_bytes,
                                   const struct areg_object_options *options)
{
    const struct condition condition = condition_of(options);
    around.change_count++;
    const enum areg_error error = count_call(client);
    return error ? error : delete_if(find(name, name_bytes), &condition);
}

/* ---------------------------------------------------------------- listings and uploads */

/* It shows the items as they were at its beginning. */
static enum areg_error list(struct areg_client *client, const struct areg_object_query *query, bool of_uploads,
                            areg_object_fn *each, void *arg)
{
    const enum areg_error error = count_call(client);
    if (error)
        return error;
    struct item *found = hold((pool_count("") + 1) * sizeof *found);
    const int order_min = query->flags & AREG_OBJECT_AFTER ? 1 : 0;
    size_t count = 0;
    for (const struct item *item = SLIST_FIRST(&around.items); item; item = SLIST_NEXT(item, link)) {
        const struct slice name = slice_of_text(item->name);
        if (item->is_upload == of_uploads && key_has_prefix(name, slice_borrow(query->prefix, query->prefix_bytes)) &&
            slice_compare(name, slice_borrow(query->start, query->start_bytes)) >= order_min)
            copy_item(&found[count++], item);
    }
    for (size_t i = 0; i < count && each(&found[i].info, arg);)
        i++;
    let_go(found);
    return AREG_OK;
}

enum areg_error areg_object_list(struct areg_client *client, const struct areg_object_query *query,
                                 areg_object_fn *each, void *arg)
{
    return list(client, query, false, each, arg);
}

enum areg_error areg_upload_list(struct areg_client *client, const struct areg_object_query *query,
                                 areg_object_fn *each, void *arg)
{
    return list(client, query, true, each, arg);
}

enum areg_error areg_upload_begin(struct areg_client *client, struct areg_upload *upload,
                                  const struct areg_object_options *options)
{
    struct item item;
    around.change_count++;
    name_item(&item, upload->name, upload->name_bytes);
    take_texts(&item, options);
    item.is_upload = true;
    const enum areg_error error = count_call(client);
    if (!error)
        upload->id = store(&item)->info.id;
    return error;
}

static enum areg_error find_upload(struct areg_client *client, const struct areg_upload *upload, struct item **item)
{
    const enum areg_error error = count_call(client);
    *item = find(upload->name, upload->name_bytes);
    const bool exists = *item && (*item)->is_upload && memcmp(&(*item)->info.id, &upload->id, sizeof upload->id) == 0;
    return error ? error : exists ? AREG_OK : AREG_ENOTFOUND;
}

enum areg_error areg_upload_parts(struct areg_client *client, const struct areg_upload *upload,
                                  const struct areg_object_options *options, areg_object_fn *each, void *arg)
{
    (void)options;
    struct item *item;
    const enum areg_error error = find_upload(client, upload, &item);
    if (!error)
        each(&item->info, arg);
    return error;
}

enum areg_error areg_upload_abort(struct areg_client *client, const struct areg_upload *upload,
                                  const struct areg_object_options *options)
{
    (void)options;
    struct item *item;
    around.change_count++;
    const enum areg_error error = find_upload(client, upload, &item);
    if (!error)
        pool_delete(item->name);
    return error;
}

/* ---------------------------------------------------------------- calls, which take effect at their first wait */

struct pending {
    struct areg_call call;
    enum areg_call_kind kind;
    struct condition condition;
    struct item item;
};

enum areg_error areg_call_begin(struct areg_client *client, const struct areg_call_request *request,
                                struct areg_call **call)
{
    around.change_count += request->kind != AREG_CALL_OBJECT_READ;
    const enum areg_error error = count_call(client);
    *call = NULL;
    if (error || (request->kind != AREG_CALL_OBJECT_READ && request->kind != AREG_CALL_OBJECT_DELETE))
        return error ? error : AREG_EFULL;
    struct pending *pending = hold(sizeof *pending);
    *pending = (struct pending){{.detail = "the cause"}, request->kind, .condition = condition_of(request->object)};
    name_item(&pending->item, request->key, request->key_bytes);
    *call = &pending->call;
    return AREG_OK;
}

enum areg_error areg_call_wait(struct areg_client *client, struct areg_call *call, uint32_t wait_ms)
{
    (void)wait_ms;
    struct pending *pending = (struct pending *)call;
    if (call->state == AREG_CALL_ENDED)
        return AREG_OK;
    call->state = AREG_CALL_ENDED;
    around.wait_count++;
    if ((call->error = count_call(client)))
        return AREG_OK;
    struct item *item = pool_find(pending->item.name);
    if (pending->kind == AREG_CALL_OBJECT_DELETE) {
        call->error = delete_if(item, &pending->condition);
    } else if (!(call->error = judge(item, &pending->condition))) {
        copy_item(&pending->item, item);
        call->object = &pending->item.info;
    }
    return AREG_OK;
}

enum areg_error areg_call_cancel(struct areg_client *client, struct areg_call *call)
{
    (void)client;
    if (call)
        call->state = AREG_CALL_ENDED;
    return AREG_OK;
}

void areg_call_free(struct areg_call *call)
{
    let_go(call);
}
