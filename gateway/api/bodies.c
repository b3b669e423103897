#include "gateway/api/bodies.h"

#include "gateway/api/target.h"

#include <stdlib.h>

/* ---------------------------------------------------------------- transactions */

static struct slice check_key(struct fields *fields, const char *name, struct slice key)
{
    if (key.at && key.bytes == 0)
        fields_fail(fields, AREG_EINVAL, "\"%s\" cannot be empty", name);
    if (key.bytes > AREG_KEY_BYTES_MAX)
        fields_fail(fields, AREG_ETOOBIG, "\"%s\" can have at most 1,024 bytes", name);
    return key;
}

static struct slice read_key(struct fields *fields, json_t *object, const char *name)
{
    return check_key(fields, name, fields_need_bytes(fields, object, name));
}

/* The library would take 0 for its default, and a key would never expire. */
static uint64_t read_ttl_ms(struct fields *fields, const json_t *object, const char *name)
{
    const uint64_t ttl_ms = fields_time_ms(fields, object, name);
    if (ttl_ms == 0 && json_is_string(json_object_get(object, name)))
        fields_fail(fields, AREG_EINVAL, "\"%s\" must be above 0; leave it out for the default", name);
    return ttl_ms;
}

static void read_check(struct fields *fields, json_t *object, struct step *step)
{
    fields_allow(fields, object, step->kind == STEP_RECHECK ? "a read" : "a condition", "key key_base64 tag");
    step->key = read_key(fields, object, "key");
    const char *tag = fields_text(fields, object, "tag");
    step->has_tag = tag != NULL;
    if (!json_object_get(object, "tag") || (tag && areg_tag_parse(tag, &step->tag) != AREG_OK))
        fields_fail(fields, AREG_EINVAL, "\"tag\" is a tag from an earlier reply, or null for a key without a value");
}

static void read_wanted(struct fields *fields, json_t *object, struct step *step)
{
    fields_allow(fields, object, "an entry of \"keys\"", "key key_base64");
    step->key = read_key(fields, object, "key");
}

static void read_write(struct fields *fields, json_t *object, struct step *step)
{
    fields_allow(fields, object, "a write", "key key_base64 value value_base64 ttl delete");
    step->key = read_key(fields, object, "key");
    step->value = fields_bytes(fields, object, "value");
    step->ttl_ms = read_ttl_ms(fields, object, "ttl");
    step->kind = fields_switch(fields, object, "delete") ? STEP_DELETE : STEP_PUT;
    if (step->kind == STEP_DELETE ? step->value.at || step->ttl_ms : !step->value.at)
        fields_fail(fields, AREG_EINVAL, "a write has either a \"value\", or \"delete\":true without a \"ttl\"");
}

static void read_job(struct fields *fields, json_t *object, struct step *step)
{
    fields_allow(fields, object, "a job",
                 "queue queue_base64 value value_base64 delay long partitions order_key order_key_base64");
    step->key = read_key(fields, object, "queue");
    step->value = fields_need_bytes(fields, object, "value");
    const struct slice order_key = fields_bytes(fields, object, "order_key");
    const uint64_t delay_ms = fields_time_ms(fields, object, "delay");
    const uint64_t partition_count = fields_number(fields, json_object_get(object, "partitions"), "partitions");
    if (delay_ms > LEASE_MS_MAX)
        fields_fail(fields, AREG_ETOOBIG, "\"delay\" can be at most 49 days");
    if (partition_count > AREG_PARTITION_COUNT_MAX)
        fields_fail(fields, AREG_ETOOBIG, "\"partitions\" can be at most 64");
    step->push = (struct areg_push_options){.struct_bytes = sizeof step->push,
                                            .delay_ms = (uint32_t)delay_ms,
                                            .flags = fields_switch(fields, object, "long") ? AREG_PUSH_LONG : 0,
                                            .partition_count = (uint32_t)partition_count,
                                            .order_key = order_key.at,
                                            .order_key_bytes = order_key.bytes};
}

static const struct list {
    const char *name;
    enum step_kind kind;
    size_t count_max;
    void (*read)(struct fields *fields, json_t *object, struct step *step);
} LISTS[] = {
    {"reads", STEP_RECHECK, AREG_TXN_KEYS_MAX, read_check},
    {"conditions", STEP_CONDITION, AREG_TXN_KEYS_MAX, read_check},
    {"keys", STEP_READ, AREG_TXN_KEYS_MAX, read_wanted},
    {"writes", STEP_PUT, AREG_TXN_KEYS_MAX, read_write},
    {"jobs", STEP_PUSH, AREG_TXN_JOBS_MAX, read_job},
    {0},
};

static void fill_plan(struct fields *fields, json_t *document, struct plan *plan)
{
    for (const struct list *list = LISTS; list->name; list++) {
        const json_t *array = json_object_get(document, list->name);
        for (size_t i = 0; i < json_array_size(array); i++) {
            struct step *step = &plan->steps[plan->count++];
            step->kind = list->kind;
            list->read(fields, json_array_get(array, i), step);
            plan->read_count += list->kind <= STEP_READ;
        }
    }
    plan->request = check_key(fields, "request", fields_bytes(fields, document, "request"));
    plan->reply = fields_bytes(fields, document, "reply");
    plan->keep_ms = read_ttl_ms(fields, document, "keep");
    if (!plan->request.at && (plan->reply.at || plan->keep_ms))
        fields_fail(fields, AREG_EINVAL, "\"reply\" and \"keep\" need a \"request\"");
}

struct plan *plan_read(struct fields *fields, json_t *document, enum areg_call_kind kind)
{
    size_t count = 0;
    fields_allow(fields, document, "the body",
                 kind == AREG_CALL_TXN_GET
                     ? "keys reads request request_base64"
                     : "reads conditions writes jobs request request_base64 reply reply_base64 keep");
    for (const struct list *list = LISTS; list->name; list++)
        count += json_array_size(fields_array(fields, document, list->name, list->count_max));
    struct plan *plan = fields->error ? NULL : calloc(1, sizeof *plan + count * sizeof *plan->steps);
    if (plan)
        fill_plan(fields, document, plan);
    else
        fields_fail(fields, AREG_ENOMEM, "out of memory");
    if (!fields->error)
        return plan;
    free(plan);
    return NULL;
}

/* ---------------------------------------------------------------- records */

void batch_read(struct fields *fields, json_t *document, struct batch *batch)
{
    fields_allow(fields, document, "the body", "records");
    const json_t *records = fields_array(fields, document, "records", AREG_LOG_BATCH_MAX);
    for (batch->count = 0; batch->count < json_array_size(records); batch->count++) {
        json_t *object = json_array_get(records, batch->count);
        fields_allow(fields, object, "a record", "value value_base64 tags");
        const struct slice value = fields_need_bytes(fields, object, "value");
        const json_t *tags = fields_array(fields, object, "tags", AREG_LOG_TAGS_MAX);
        for (size_t i = 0; i < json_array_size(tags); i++)
            batch->tags[batch->count][i] = fields_number(fields, json_array_get(tags, i), "tags");
        batch->records[batch->count] = (struct areg_record){.tags = batch->tags[batch->count],
                                                            .tag_count = json_array_size(tags),
                                                            .data = value.at,
                                                            .data_bytes = value.bytes};
    }
    if (batch->count == 0)
        fields_fail(fields, AREG_EINVAL, "\"records\" needs at least one record");
}
