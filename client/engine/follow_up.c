#include "client/engine/follow_up.h"

#include "client/engine/found.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdlib.h>

enum {
    /* Keys with the same hash share a slot. The loser claims as usual. */
    OWN_PUT_COUNT = 512,
    /* A socket may take only a part of a larger value at once. */
    TRAILING_BYTES_MAX = 16 << 10,
};

/** A complete put under the handle's own ballot. */
struct own_put {
    struct slice key; /* counted */
    uint32_t shard;
    uint32_t config_index;
    struct tag tag;
    bool is_intent;
    unsigned spare_count; /* reserved values of `w` above its own; at least 1 */
    struct lineage lineage;
};

static void forget(struct own_put **slot)
{
    if (*slot)
        slice_unref(&(*slot)->key);
    free(*slot);
    *slot = NULL;
}

static struct own_put **slot_of(const struct client *client, const struct operation *operation)
{
    return &client->own_puts[key_hash(operation->key) % OWN_PUT_COUNT];
}

static bool puts_intent(const struct operation *operation)
{
    return operation->kind == CLIENT_PUT && operation->write.attributes.intent.timer_ms > 0;
}

static unsigned follow_up_count(const struct operation *operation)
{
    return puts_intent(operation) ? FOLLOW_UP_COUNT : operation->kind == CLIENT_PUT && operation->write.has_follow_up;
}

void follow_up_choose_w(struct client *client, struct operation *operation)
{
    struct decision *decision = &operation->decision;
    struct tag_source *source = operation->sees_intents ? &client->passing_tags : &client->tags;
    decision->spare_count = follow_up_count(operation);
    if (source->write_count + decision->spare_count >= UINT32_C(1) << TAG_WRITE_COUNT_BITS)
        tag_source_init(source, random_next(&client->random));
    decision->ballot = tag_source_next(source, TAG_ZERO);
    source->write_count += decision->spare_count;
}

void follow_up_remember(struct client *client, const struct operation *operation)
{
    const struct decision *decision = &operation->decision;
    /* Corrupt records take a put only from an operation that has read the register. */
    if (follow_up_count(operation) == 0 || decision->spare_count == 0 || operation->carried.view != decision->view ||
        !tag_equal(found_tag(operation), decision->ballot) || operation->corrupt.bits)
        return;
    if (!client->own_puts)
        client->own_puts = calloc(OWN_PUT_COUNT, sizeof(struct own_put *));
    struct own_put *put = client->own_puts ? malloc(sizeof *put) : NULL;
    if (!put)
        return;
    *put = (struct own_put){.key = slice_ref(operation->key),
                            .shard = operation->shard,
                            .config_index = decision->view->config.index,
                            .tag = decision->ballot,
                            .is_intent = puts_intent(operation),
                            .spare_count = decision->spare_count};
    lineage_set(&put->lineage, found_lineage(operation));
    struct own_put **slot = slot_of(client, operation);
    forget(slot);
    *slot = put;
}

static bool can_follow(const struct operation *operation, const struct own_put *put)
{
    /* A claim holds in one configuration. It is also the step in which hosts show that they have room. */
    return put->shard == operation->shard && operation->write.growth != GROWTH_UNKNOWN &&
           tag_compare(operation->write.tag_floor, put->tag) <= 0 &&
           (put->config_index == operation->decision.view->config.index || PLANTED(PLANT_FOLLOW_IN_SUCCESSOR)) &&
           tag_equal(lineage_version(lineage_slice(&put->lineage), put->tag), operation->write.expected_tag);
}

bool follow_up_resume(struct client *client, struct operation *operation)
{
    struct decision *decision = &operation->decision;
    if (!client->own_puts || !operation_is_write(operation) || !operation->write.is_conditional)
        return false;
    struct own_put **slot = slot_of(client, operation);
    const struct own_put *put = *slot;
    if (!put || !slice_equal(put->key, operation->key) || put->is_intent != operation->write.is_on_version)
        return false;
    const bool follows = can_follow(operation, put) && (decision->ballot.w == 0 || PLANTED(PLANT_FOLLOW_IN_SUCCESSOR));
    if (follows) {
        struct coded_value value = {.entry.tag = put->tag, .lineage = put->lineage};
        carried_take(&operation->carried, decision->view, &value);
        decision->ballot = (struct tag){put->tag.z, put->tag.w + 1};
        decision->spare_count = put->spare_count - 1;
    }
    if (!PLANTED(PLANT_FOLLOW_IN_SUCCESSOR))
        forget(slot); /* Each `w` is for one write (I6). */
    return follows;
}

void follow_up_trail(struct client *client, struct operation *operation)
{
    if (client->trailing || operation->state != OP_DECIDING || operation->decision.step != DECISION_PUT ||
        operation->write.value.bytes > TRAILING_BYTES_MAX)
        return;
    client->trailing = operation;
    client->has_told_trailing = false;
    operation->outcome.error = AREG_EMAYBE;
    operation->outcome.tag = operation->outcome.version = TAG_ZERO;
    operation_tell(client, operation);
}

bool client_is_trailing(const struct client *client)
{
    return client->trailing && client->trailing->state != OP_ENDED;
}

void follow_up_fini(struct client *client)
{
    for (unsigned i = 0; client->own_puts && i < OWN_PUT_COUNT; i++)
        forget(&client->own_puts[i]);
    free(client->own_puts);
}
