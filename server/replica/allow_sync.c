#include "server/replica/allow_sync.h"

#include "core/base/minmax.h"
#include "core/plant.h"
#include "server/replica/amendment.h"

#include <string.h>

static const char LIST_NAME[] = "allow";
static const char UNMERGEABLE[] = "its list cannot be merged";

#define FRESH_NS UINT64_C(5000000000)
/* How long a host whose list is not fresh waits for the other replies, after the first. */
#define HOLD_NS UINT64_C(500000000)
/* The retry delay after a failed commit. */
#define AGAIN_NS UINT64_C(1000000000)

void allow_sync_init(struct allow_sync *sync, struct contacts *contacts, struct allow_list *stored,
                     struct allow_list *list)
{
    *sync = (struct allow_sync){
        .contacts = contacts, .list = allow_ref(list), .stored = allow_ref(stored), .release_ns = UINT64_MAX};
}

void allow_sync_fini(struct allow_sync *sync)
{
    allow_unref(sync->list);
    allow_unref(sync->stored);
    allow_unref(sync->recorded);
    allow_unref(sync->push.changes);
}

bool allow_sync_merge(struct allow_sync *sync, const struct allow_list *other, const char *source)
{
    struct allow_list *before = sync->list;
    struct allow_list *merged = NULL;
    bool is_partial;
    if (allow_covers(before, other))
        return true;
    const enum areg_error error = amendment_merge(&merged, before, other, &is_partial);
    sync->list = error == AREG_OK ? merged : allow_ref(before);
    const struct allow_update update = {source, !error && is_partial ? AREG_ETOOBIG : error, before, sync->list};
    if (sync->on_update)
        sync->on_update(&update, sync->arg);
    allow_unref(before);
    return error == AREG_OK;
}

/* ---------------------------------------------------------------- how recent the list is */

bool allow_sync_is_fresh(uint64_t then_ns, uint64_t now_ns)
{
    return then_ns != 0 && (then_ns >= now_ns || now_ns - then_ns < FRESH_NS);
}

static const struct contact_group *final_at(const struct allow_sync *sync, uint32_t position)
{
    return sync->contacts->final.entries[position].slot;
}

bool allow_sync_is_member(const struct allow_sync *sync)
{
    for (uint32_t i = 0; i < sync->contacts->final.count; i++)
        if (final_at(sync, i)->has_self)
            return true;
    return false;
}

uint64_t allow_sync_heard_ns(const struct allow_sync *sync, const struct contact *contact)
{
    return contact->allow.is_open && sync->list->closing.is_closed ? 0 : contact->allow.heard_ns;
}

/* The latest time since which a majority of the group has been heard; in a rescue, or all survivors. */
static uint64_t majority_ns(const struct allow_sync *sync, const struct contact_group *group)
{
    uint64_t latest_first[MEMBER_COUNT_MAX] = {0};
    uint64_t survivors_ns = group->gone.bits ? UINT64_MAX : 0;
    for (unsigned i = 0; i < group->member_count; i++) {
        const unsigned index = group->contacts[i];
        uint64_t heard_ns = index == CONTACT_SELF ? UINT64_MAX : 0;
        if (index < CONTACT_COUNT_MAX)
            heard_ns = allow_sync_heard_ns(sync, &sync->contacts->at[index]);
        if (!voters_has(group->gone, i))
            survivors_ns = u64_min(survivors_ns, heard_ns);
        unsigned at = i;
        for (; at > 0 && latest_first[at - 1] < heard_ns; at--)
            latest_first[at] = latest_first[at - 1];
        latest_first[at] = heard_ns;
    }
    const unsigned middle = group->member_count / 2 - (PLANTED(PLANT_ALLOW_MINORITY) && group->member_count > 3);
    return u64_max(survivors_ns, latest_first[middle]);
}

/*
 * One reply is enough for a host that is no member, so that reply must show whether the cluster is closed. A host
 * without a key may have left the cluster before the closing.
 */
static bool can_tell_alone(const struct allow_sync *sync, const struct contact *contact)
{
    return contact->allow.is_open ? !sync->has_keyed_seed : !contact->allow.is_blank;
}

uint64_t allow_sync_compared_ns(const struct allow_sync *sync)
{
    uint64_t latest_ns = 0;
    if (!allow_sync_is_member(sync))
        FOR_EACH_CONTACT (contact, sync->contacts)
            if (can_tell_alone(sync, contact))
                latest_ns = u64_max(latest_ns, allow_sync_heard_ns(sync, contact));
    for (uint32_t i = 0; i < sync->contacts->final.count; i++)
        if (final_at(sync, i)->has_self)
            latest_ns = u64_max(latest_ns, majority_ns(sync, final_at(sync, i)));
    return latest_ns;
}

/* ---------------------------------------------------------------- other hosts */

bool allow_sync_ask(struct allow_sync *sync, uint64_t now_ns, struct contact *contact, const struct request *hello,
                    struct request *request)
{
    struct allow_contact *state = &contact->allow;
    if (state->asked_ns != 0 && (state->awaited_op != 0 || state->asked_ns >= sync->round_ns))
        return false;
    state->asked_ns = now_ns;
    state->awaited_op = hello->op;
    *request = (struct request){.kind = MESSAGE_ALLOW, .op = hello->op};
    memcpy(request->allow.known, state->has_known ? state->known : sync->list->digest, DIGEST_BYTES);
    return contact->proof.role != ROLE_OPEN;
}

void allow_sync_note_refusal(struct contact *contact, enum denial denial)
{
    static const char *const OBSTACLES[] = {
        [DENIAL_UNLISTED] = "its allow-list lacks the key of this host",
        [DENIAL_REMOVED] = "the key of this host was removed from its allow-list",
        [DENIAL_HOST_UNTRUSTED] = "its key is not in the allow-list of this host, or was removed",
        [DENIAL_HOST_OPEN] = "it has no key",
    };
    const char *obstacle = denial < sizeof OBSTACLES / sizeof OBSTACLES[0] ? OBSTACLES[denial] : NULL;
    contact->allow.obstacle = obstacle ? obstacle : "its allow-list does not give the key of this host the role host";
}

static void drop_held(struct allow_contact *state)
{
    allow_unref(state->held.list);
    memset(&state->held, 0, sizeof state->held);
}

void allow_sync_hear(struct allow_sync *sync, uint64_t now_ns, struct contact *contact, const struct reply *reply)
{
    struct allow_contact *state = &contact->allow;
    const bool is_open = contact->proof.role == ROLE_OPEN;
    const bool is_awaited = reply->op == state->awaited_op && reply->kind == (is_open ? MESSAGE_HELLO : MESSAGE_ALLOW);
    const bool is_lost = reply->op > state->awaited_op; /* replies come in order */
    if (state->awaited_op == 0 || !(is_awaited || is_lost))
        return;
    state->awaited_op = 0;
    contact->is_due |= sync->push.changes && state->asked_ns < sync->push.arrived_ns;
    if (reply->status == REPLY_DENIED)
        allow_sync_note_refusal(contact, DENIAL_ROLE);
    if (is_lost || reply->status != REPLY_OK)
        return;
    struct allow_list *list = NULL; /* without a payload, it has the list that the request named as known */
    if (!is_open && reply->payload.bytes > 0 && allow_decode(&list, reply->payload) != AREG_OK) {
        state->obstacle = UNMERGEABLE;
        return;
    }
    drop_held(state);
    state->held.asked_ns = state->asked_ns;
    state->held.proof = is_open ? (struct proof){.host = reply->hello.host} : contact->proof;
    state->held.list = list;
    sync->release_ns = u64_min(sync->release_ns, now_ns + HOLD_NS);
}

static void merge_held(struct allow_sync *sync, struct contact *contact)
{
    struct allow_contact *state = &contact->allow;
    const struct host_id *sender = &state->held.proof.host;
    if (state->held.is_disowned) {
        state->obstacle = "another host lists its key as removed";
        return;
    }
    if (state->held.list && !allow_sync_merge(sync, state->held.list, sender->text)) {
        state->obstacle = UNMERGEABLE;
        return;
    }
    if (state->held.list) {
        memcpy(state->known, state->held.list->digest, DIGEST_BYTES);
        state->has_known = true;
    }
    if (state->held.list || !state->has_known) /* Without a payload, it has the list that the request has named. */
        state->is_blank = (state->held.list ? state->held.list : sync->list)->record_count == 0;
    if (contact->id.text[0] && !host_id_equal(sender, &contact->id)) {
        state->obstacle = "another host replies at this address";
    } else if (!host_id_equal(sender, &sync->contacts->self)) {
        state->obstacle = NULL;
        state->is_open = state->held.proof.role == ROLE_OPEN;
        state->heard_ns = state->held.asked_ns;
    }
}

static bool is_disowned(struct allow_sync *sync, const struct public_key *key)
{
    FOR_EACH_CONTACT (other, sync->contacts) {
        const struct allow_record *record = other->allow.held.list ? allow_find(other->allow.held.list, key) : NULL;
        if (record && record->is_removed)
            return true;
    }
    return false;
}

/*
 * A list that is not fresh may still trust a removed host, whose forged list would spread from here. So such a host
 * first waits a moment for all replies, and leaves out the senders that one of them has removed.
 */
static void release_held(struct allow_sync *sync, uint64_t now_ns)
{
    const bool may_wait = !allow_sync_is_fresh(sync->compared_ns, now_ns) && now_ns < sync->release_ns;
    FOR_EACH_CONTACT (contact, sync->contacts)
        if (may_wait && contact->address[0] && !contact->allow.held.asked_ns)
            return;
    FOR_EACH_CONTACT (contact, sync->contacts)
        if (contact->allow.held.asked_ns)
            contact->allow.held.is_disowned = is_disowned(sync, &contact->allow.held.proof.key);
    FOR_EACH_CONTACT (contact, sync->contacts) {
        if (contact->allow.held.asked_ns)
            merge_held(sync, contact);
        drop_held(&contact->allow);
    }
    sync->release_ns = UINT64_MAX;
}

/* ---------------------------------------------------------------- admins */

void allow_sync_answer(struct allow_sync *sync, uint64_t now_ns, const struct public_key *from,
                       const struct request *request, struct reply *reply)
{
    struct allow_list *changes = NULL;
    const enum areg_error error = request->payload.bytes ? allow_decode(&changes, request->payload) : AREG_OK;
    reply->status = error == AREG_OK ? REPLY_OK : error == AREG_ENOMEM ? REPLY_BUSY : REPLY_INVALID;
    reply->payload = (struct slice){0};
    if (error != AREG_OK)
        return;
    const struct allow_list *shown = PLANTED(PLANT_ALLOW_UNSTORED) ? sync->list : sync->stored;
    reply->allow.is_fresh = allow_sync_is_fresh(sync->compared_ns, now_ns);
    if (memcmp(request->allow.known, shown->digest, DIGEST_BYTES) != 0)
        reply->payload = slice_ref(shown->encoded);
    if (changes && reply->allow.is_fresh && !sync->push.changes && !allow_covers(sync->list, changes)) {
        sync->push.changes = allow_ref(changes);
        sync->push.from = *from;
        sync->push.arrived_ns = sync->round_ns = now_ns;
        FOR_EACH_CONTACT (contact, sync->contacts)
            contact->is_due |= contact->is_up;
        sync->release_ns = u64_min(sync->release_ns, now_ns); /* A sole member needs only a tick. */
    }
    allow_unref(changes);
}

/* Merge or drop the waiting changes, if it is time. */
static void take_push(struct allow_sync *sync, uint64_t now_ns)
{
    const bool is_checked = sync->compared_ns >= sync->push.arrived_ns || PLANTED(PLANT_ALLOW_UNCHECKED);
    if (!is_checked && allow_sync_is_fresh(sync->push.arrived_ns, now_ns))
        return;
    const struct allow_record *author = allow_find(sync->list, &sync->push.from);
    if (is_checked && author && !author->is_removed && author->grant.role >= ROLE_ADMIN)
        allow_sync_merge(sync, sync->push.changes, author->name);
    allow_unref(sync->push.changes);
    sync->push.changes = NULL;
}

void allow_sync_tick(struct allow_sync *sync, uint64_t now_ns)
{
    if (sync->release_ns != UINT64_MAX)
        release_held(sync, now_ns);
    sync->compared_ns = allow_sync_compared_ns(sync);
    sync->is_confirmed |= allow_sync_is_fresh(sync->compared_ns, now_ns);
    if (sync->push.changes)
        take_push(sync, now_ns);
}

/* ---------------------------------------------------------------- the disk */

enum areg_error allow_sync_load(struct allow_list **list, struct store_txn *txn)
{
    struct slice encoded;
    enum areg_error error = txn ? store_meta_get(txn, LIST_NAME, &encoded) : AREG_ENOTFOUND;
    if (error == AREG_OK)
        error = allow_decode(list, encoded);
    else if (error == AREG_ENOTFOUND)
        error = allow_create(list, NULL, 0, (struct allow_closing){0});
    return error == AREG_EINVAL ? AREG_ECORRUPT : error;
}

uint64_t allow_sync_commit_ns(const struct allow_sync *sync)
{
    const bool is_stored = memcmp(sync->stored->digest, sync->list->digest, DIGEST_BYTES) == 0;
    return is_stored || sync->recorded ? UINT64_MAX : sync->store_ns;
}

enum areg_error allow_sync_record(struct allow_sync *sync, uint64_t now_ns, struct store_txn *txn)
{
    if (now_ns < allow_sync_commit_ns(sync))
        return AREG_OK;
    sync->recorded = allow_ref(sync->list);
    return store_meta_put(txn, LIST_NAME, sync->list->encoded);
}

void allow_sync_end_txn(struct allow_sync *sync, uint64_t now_ns, bool is_committed)
{
    allow_unref(is_committed ? sync->stored : sync->recorded);
    if (is_committed)
        sync->stored = sync->recorded;
    else
        sync->store_ns = now_ns + AGAIN_NS;
    sync->has_failed_to_store = !is_committed;
    sync->recorded = NULL;
}
