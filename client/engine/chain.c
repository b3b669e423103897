/*
 * Writes of one handle to one key run one after the other, in the order of submission: each is in the chain of its key
 * until it has ended, and only the first one of a chain is under way. Writes that see intents have chains of
 * their own, because the others may be waiting for them.
 */
#include "client/engine/engine.h"

#include "core/base/check.h"
#include "core/register/key.h"

static bool share_chain(const struct operation *a, const struct operation *b)
{
    return a->sees_intents == b->sees_intents && slice_equal(a->key, b->key);
}

void chain_join(struct client *client, struct operation *operation)
{
    struct operation **head = &client->chains[key_hash(operation->key) % CHAIN_BUCKET_COUNT];
    struct operation *same = *head;
    while (same && !share_chain(same, operation))
        same = same->write.chain_next;
    operation->write.behind = NULL;
    operation->is_queued = same != NULL;
    if (same) {
        same->write.chain_last->write.behind = operation;
        same->write.chain_last = operation;
        return;
    }
    operation->write.chain_last = operation;
    operation->write.chain_next = *head;
    *head = operation;
}

struct operation *chain_leave(struct client *client, struct operation *operation)
{
    struct operation **link = &client->chains[key_hash(operation->key) % CHAIN_BUCKET_COUNT];
    while (*link && !share_chain(*link, operation))
        link = &(*link)->write.chain_next;
    struct operation *head = *link;
    CHECK(head != NULL);
    if (head != operation) {
        struct operation *before = head;
        while (before->write.behind != operation)
            before = before->write.behind;
        before->write.behind = operation->write.behind;
        if (head->write.chain_last == operation)
            head->write.chain_last = before;
        operation->write.behind = NULL;
        return NULL;
    }
    struct operation *next = head->write.behind;
    head->write.behind = NULL;
    *link = head->write.chain_next;
    if (!next)
        return NULL;
    next->write.chain_next = *link;
    next->write.chain_last = head->write.chain_last;
    *link = next;
    next->is_queued = false;
    return next;
}
