/*
 * A body of JSON, as each route of the API reads it. Also, any bytes survive the way from a reply into a request.
 */
#include "core/base/check.h"
#include "gateway/api/bodies.h"
#include "gateway/s3/protocol/draft.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static void read_plan(struct slice body, enum areg_call_kind kind)
{
    struct fields fields = {0};
    json_t *document = fields_parse(&fields, body, JSON_ITEM_COUNT_MAX);
    struct plan *plan = document ? plan_read(&fields, document, kind) : NULL;
    CHECK(!plan == (fields.why[0] != 0) && (!plan || plan->read_count <= STEP_READ_COUNT_MAX));
    /* The rights depend on this order, and a read must have no write. */
    for (size_t i = 0; plan && i < plan->count; i++) {
        const struct step *step = &plan->steps[i];
        CHECK((step->kind <= STEP_READ) == (i < plan->read_count));
        CHECK(kind == AREG_CALL_TXN_COMMIT || i < plan->read_count);
        CHECK(step->key.bytes > 0 && step->key.bytes <= AREG_KEY_BYTES_MAX && step->key.at[step->key.bytes] == 0);
    }
    free(plan);
    json_decref(document);
}

static void read_batch(struct slice body)
{
    static struct batch batch;
    struct fields fields = {0};
    json_t *document = fields_parse(&fields, body, JSON_ITEM_COUNT_MAX);
    if (document)
        batch_read(&fields, document, &batch);
    for (size_t i = 0; !fields.error && i < batch.count; i++)
        CHECK(batch.records[i].data && batch.records[i].tag_count <= AREG_LOG_TAGS_MAX);
    json_decref(document);
}

static void make_round_trip(struct slice value)
{
    struct draft text = {0};
    struct fields fields = {0};
    CHECK(draft_open(&text));
    struct json_writer json = json_begin_document(text.file);
    json_any_bytes(&json, "value", value);
    json_end_document(&json);
    CHECK(draft_flush(&text) && text.bytes <= 2 * value.bytes + 128);
    json_t *document = fields_parse(&fields, slice_borrow(text.at, text.bytes), JSON_ITEM_COUNT_MAX);
    CHECK(slice_equal(fields_need_bytes(&fields, document, "value"), value) && !fields.error);
    json_decref(document);
    draft_close(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    const struct slice body = slice_borrow(at, bytes);
    read_plan(body, AREG_CALL_TXN_GET);
    read_plan(body, AREG_CALL_TXN_COMMIT);
    read_batch(body);
    make_round_trip(body);
    return 0;
}
