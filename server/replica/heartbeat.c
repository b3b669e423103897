#include "server/replica/heartbeat.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A connection on which a beat has had no reply for this long is made anew. */
#define SILENCE_NS UINT64_C(2500000000)

/* A host whose allow-list is not fresh begins to search this long after its start. */
#define SEARCH_NS UINT64_C(1000000000)

/* ---------------------------------------------------------------- contacts */

/* The members of retired configurations, the seeds, and the hosts of genesis. */
static void add_all_hosts(struct heartbeat *heartbeat)
{
    const struct config_snapshot *configs = heartbeat->configs;
    struct config config;
    for (uint32_t i = 0; configs && i < configs->joined_count; i++) {
        if (configs->joined[i].next != LINK_FINALIZED)
            continue;
        config_entry_decode(&configs->joined[i], &config);
        for (unsigned j = 0; j < config.member_count; j++)
            contacts_add_host(&heartbeat->contacts, &config.members[j].id, config.members[j].address);
    }
    for (unsigned i = 0; i < heartbeat->seed_count; i++)
        contacts_add_host(&heartbeat->contacts, &(struct host_id){{0}}, heartbeat->seeds[i]);
    for (unsigned i = 0; i < heartbeat->cluster->host_count; i++)
        contacts_add_host(&heartbeat->contacts, &heartbeat->cluster->hosts[i].id, heartbeat->cluster->hosts[i].address);
}

/*
 * Add the members of the latest finalized configurations: of the shards that the host stores, because a transfer reads
 * from them; with a key, of all shards. False if out of memory; the contacts that were added so far stay.
 */
static bool add_final_members(struct heartbeat *heartbeat)
{
    const struct config_snapshot *configs = heartbeat->configs;
    struct shard_table *groups = &heartbeat->contacts.final;
    bool *is_stored = calloc(configs->final_count + 1, sizeof *is_stored);
    bool has_memory = is_stored != NULL;
    shard_table_fini(&heartbeat->behind);
    for (uint32_t i = 0; i < configs->joined_count && has_memory; i++) {
        const struct config_entry *joined = &configs->joined[i];
        if (joined->next == LINK_FINALIZED)
            continue;
        const struct config_entry *final = config_snapshot_final(configs, joined->shard);
        if (final)
            is_stored[final - configs->final] = true;
        if (!final || final->index + 1 < joined->index)
            has_memory = shard_table_take(&heartbeat->behind, joined->shard) != NULL;
    }
    for (uint32_t i = groups->count; i-- > 0;) {
        const struct config_entry *final = config_snapshot_final(configs, groups->entries[i].shard);
        if (!final || (has_memory && !is_stored[final - configs->final] && !heartbeat->allow))
            shard_table_remove(groups, groups->entries[i].shard);
    }
    for (uint32_t i = 0; i < configs->final_count; i++) {
        const uint32_t shard = configs->final[i].shard;
        const bool is_wanted = heartbeat->allow || (is_stored && is_stored[i]);
        struct contact_group *group = is_wanted ? shard_table_take(groups, shard) : shard_table_find(groups, shard);
        if (group)
            contacts_add_entry(&heartbeat->contacts, &configs->final[i], group);
        has_memory &= group || !is_wanted;
    }
    free(is_stored);
    return has_memory;
}

/* A new shard has no predecessor to look for. Otherwise all its members would greet all hosts at once. */
static bool lacks_predecessor(const struct heartbeat *heartbeat)
{
    const struct config_snapshot *configs = heartbeat->configs;
    for (uint32_t i = 0; i < configs->joined_count; i++)
        if (configs->joined[i].index > 0 && shard_table_find(&heartbeat->behind, configs->joined[i].shard))
            return true;
    return false;
}

/* Without memory the contacts stay as they are, and the next tick tries again. */
static void renew_contacts(struct heartbeat *heartbeat)
{
    contacts_begin(&heartbeat->contacts);
    heartbeat->contacts.settings = heartbeat->configs ? &heartbeat->configs->settings : NULL;
    heartbeat->has_old_contacts = heartbeat->fence && !fence_follow(heartbeat->fence, heartbeat->configs);
    if (heartbeat->has_old_contacts)
        return;
    heartbeat->has_old_contacts = heartbeat->configs && !add_final_members(heartbeat);
    const bool is_behind = heartbeat->behind.count > 0;
    if (is_behind || heartbeat->is_searching || (heartbeat->allow && !allow_sync_is_member(heartbeat->allow)))
        add_all_hosts(heartbeat);
    if (heartbeat->configs)
        map_sync_add_contacts(heartbeat->configs->map, &heartbeat->contacts);
    contacts_end(&heartbeat->contacts);
    if (is_behind && lacks_predecessor(heartbeat))
        heartbeat_hurry(heartbeat);
}

void heartbeat_set_configs(struct heartbeat *heartbeat, struct config_snapshot *configs)
{
    config_snapshot_ref(configs);
    config_snapshot_unref(heartbeat->configs);
    heartbeat->configs = configs;
    renew_contacts(heartbeat);
}

void heartbeat_add_seed(struct heartbeat *heartbeat, const char *address)
{
    CHECK(heartbeat->seed_count < HOST_COUNT_MAX);
    snprintf(heartbeat->seeds[heartbeat->seed_count++], sizeof heartbeat->seeds[0], "%s", address);
    heartbeat->has_old_contacts = true;
}

void heartbeat_note_connection(struct contact *contact, const struct proof *proof)
{
    contact->is_up = proof != NULL;
    contact->is_due |= contact->is_up;
    contact->proof = proof ? *proof : (struct proof){0};
    contact->has_cluster = false;
    contact->asked_ns = contact->allow.asked_ns = contact->allow.awaited_op = 0;
}

bool heartbeat_has_other_cluster(const struct heartbeat *heartbeat, const struct contact *contact)
{
    return heartbeat->fence && contact->has_cluster && !config_id_equal(contact->cluster, heartbeat->cluster->digest);
}

bool heartbeat_is_outvoted(struct heartbeat *heartbeat)
{
    int lead_count = -1;
    FOR_EACH_CONTACT (contact, &heartbeat->contacts)
        if (contact->has_cluster && !host_id_equal(&contact->heard_id, &heartbeat->contacts.self))
            lead_count += heartbeat_has_other_cluster(heartbeat, contact) ? 1 : -1;
    return lead_count > 0;
}

/* ---------------------------------------------------------------- time */

void heartbeat_hurry(struct heartbeat *heartbeat)
{
    FOR_EACH_CONTACT (contact, &heartbeat->contacts)
        contact->is_due = contact->address[0] != 0;
}

static void greet_in_turn(struct heartbeat *heartbeat, unsigned turn_count)
{
    struct contacts *contacts = &heartbeat->contacts;
    for (unsigned i = 0, count = 0; i < contacts->count && count < turn_count; i++) {
        heartbeat->next_contact = (heartbeat->next_contact + 1) % contacts->count;
        struct contact *contact = &contacts->at[heartbeat->next_contact];
        contact->is_due = contact->address[0] != 0;
        count += contact->is_due;
    }
}

/* The allow-list stays fresh only while a majority of some own configuration is heard. */
static void greet_own_group(struct heartbeat *heartbeat)
{
    struct contacts *contacts = &heartbeat->contacts;
    for (uint32_t i = 0; i < contacts->final.count; i++) {
        heartbeat->next_group = (heartbeat->next_group + 1) % contacts->final.count;
        const struct contact_group *group = contacts->final.entries[heartbeat->next_group].slot;
        if (!group->has_self)
            continue;
        for (unsigned j = 0; j < group->member_count; j++)
            if (group->contacts[j] < CONTACT_COUNT_MAX)
                contacts->at[group->contacts[j]].is_due = true;
        return;
    }
}

void heartbeat_add_round(struct heartbeat *heartbeat, uint64_t now_ns, unsigned turn_count)
{
    unsigned silent_count = 0;
    FOR_EACH_CONTACT (contact, &heartbeat->contacts) {
        contact->is_due |= contact->unheard_ns != 0 || (contact->address[0] && !contact->is_up);
        silent_count += contact->unheard_ns != 0 && contact->unheard_ns + HEARTBEAT_NS / 2 <= now_ns &&
                        now_ns < contact->unheard_ns + SILENCE_NS;
    }
    greet_in_turn(heartbeat, turn_count);
    if (heartbeat->allow)
        greet_own_group(heartbeat);
    if (heartbeat->fence && !PLANTED(PLANT_GREET_ONLY_IN_TURN))
        fence_choose_witnesses(heartbeat->fence);
    /* If many have fallen silent, this host may be cut off. It then has to notice the return of every contact. */
    if (silent_count >= ROUND_CONTACT_COUNT ||
        (heartbeat->allow && !allow_sync_is_fresh(heartbeat->allow->compared_ns, now_ns)))
        heartbeat_hurry(heartbeat);
}

uint64_t heartbeat_silence_ns(const struct contact *contact, uint64_t now_ns)
{
    const uint64_t unasked_ns = (contact->unheard_ns ? contact->unheard_ns : now_ns) - contact->heard_ns;
    return now_ns - contact->heard_ns - (unasked_ns - u64_min(unasked_ns, HEARTBEAT_NS));
}

void heartbeat_tick(struct heartbeat *heartbeat, uint64_t now_ns)
{
    struct allow_sync *allow = heartbeat->allow;
    if (heartbeat->fence)
        fence_tick(heartbeat->fence, now_ns);
    if (allow) {
        allow_sync_tick(allow, now_ns);
        const bool is_searching =
            !allow_sync_is_fresh(allow->compared_ns, now_ns) && now_ns >= heartbeat->started_ns + SEARCH_NS;
        heartbeat->has_old_contacts |= is_searching != heartbeat->is_searching;
        heartbeat->is_searching = is_searching;
    }
    if (heartbeat->has_old_contacts)
        renew_contacts(heartbeat);
    if (now_ns < heartbeat->round_ns)
        return;
    /* A host that has stood still for long was silent to all others. */
    for (unsigned i = 0; i < RETURN_BUCKET_COUNT && heartbeat->round_ns && now_ns > heartbeat->round_ns + SILENCE_NS;
         i++)
        heartbeat->returns.counts[i]++;
    heartbeat->round_ns = now_ns + HEARTBEAT_NS - (now_ns + heartbeat->phase_ns) % HEARTBEAT_NS;
    heartbeat->first_hint += BEAT_HINT_COUNT_MAX;
    if (allow)
        allow->round_ns = now_ns;
    heartbeat_add_round(heartbeat, now_ns, ROUND_CONTACT_COUNT);
}

/* A host changes its store only after the fence has judged it. */
static bool stores_list(const struct heartbeat *heartbeat)
{
    return heartbeat->allow && heartbeat->fence && fence_state(heartbeat->fence) == FENCE_NONE;
}

static uint64_t list_commit_ns(const struct heartbeat *heartbeat)
{
    return stores_list(heartbeat) ? u64_max(allow_sync_commit_ns(heartbeat->allow), heartbeat->wake_writer_ns)
                                  : UINT64_MAX;
}

uint64_t heartbeat_wake_ns(const struct heartbeat *heartbeat)
{
    for (unsigned i = 0; i < heartbeat->contacts.count; i++)
        if (heartbeat->contacts.at[i].is_due)
            return 0;
    uint64_t wake_ns = u64_min(heartbeat->round_ns, list_commit_ns(heartbeat));
    if (heartbeat->fence)
        wake_ns = u64_min(wake_ns, fence_wake_ns(heartbeat->fence));
    return heartbeat->allow ? u64_min(wake_ns, heartbeat->allow->release_ns) : wake_ns;
}

/* ---------------------------------------------------------------- beats */

static bool wants_hint(const struct heartbeat *heartbeat, uint32_t shard)
{
    const struct contact_group *final = shard_table_find(&heartbeat->contacts.final, shard);
    return shard_table_find(&heartbeat->behind, shard) || (heartbeat->is_searching && final && final->has_self);
}

static void add_hints(const struct heartbeat *heartbeat, struct beat *beat)
{
    const struct shard_table *behind = &heartbeat->behind;
    const struct shard_table *own = &heartbeat->contacts.final;
    const uint32_t count = behind->count + (heartbeat->is_searching ? own->count : 0);
    const unsigned end = beat->request_count + BEAT_HINT_COUNT_MAX;
    for (uint32_t i = 0; i < count && beat->request_count < end; i++) {
        const uint32_t at = (heartbeat->first_hint + i) % count;
        const uint32_t shard = at < behind->count ? behind->entries[at].shard : own->entries[at - behind->count].shard;
        if (at < behind->count || (wants_hint(heartbeat, shard) && !shard_table_find(behind, shard)))
            beat->requests[beat->request_count++] = (struct request){.kind = MESSAGE_HINT, .shard = shard};
    }
}

/* Returns whether the contact has a connection for it. */
static bool make_beat(struct heartbeat *heartbeat, uint64_t now_ns, struct contact *contact, struct beat *beat)
{
    struct request *hello = &beat->requests[0];
    *hello = (struct request){
        .kind = MESSAGE_HELLO, .op = ++heartbeat->last_op, .hello.wants_cluster = !contact->has_cluster};
    if (!contact->has_cluster && heartbeat->bounds.bytes > 0) {
        hello->knows_maps = true;
        hello->hello.bounds = heartbeat->bounds;
    }
    if (contact->fence.is_member)
        fence_greet(heartbeat->fence, contact, hello);
    contact->is_due = false;
    contact->unheard_ns = contact->unheard_ns ? contact->unheard_ns : now_ns;
    if (!contact->is_up)
        return false;
    beat->contact = contact;
    if (contact->asked_ns != 0 && now_ns - contact->asked_ns > SILENCE_NS) {
        contact->asked_ns = beat->request_count = 0;
        return true;
    }
    contact->asked_ns = contact->asked_ns ? contact->asked_ns : now_ns;
    beat->request_count = 1;
    if (heartbeat->allow && allow_sync_ask(heartbeat->allow, now_ns, contact, hello, &beat->requests[1]))
        beat->request_count++;
    if (heartbeat->configs &&
        map_sync_ask(heartbeat->configs->map, contact, hello, &beat->requests[beat->request_count]))
        beat->request_count++;
    add_hints(heartbeat, beat);
    return true;
}

bool heartbeat_next_beat(struct heartbeat *heartbeat, uint64_t now_ns, struct beat *beat)
{
    FOR_EACH_CONTACT (contact, &heartbeat->contacts)
        if (contact->is_due && make_beat(heartbeat, now_ns, contact, beat))
            return true;
    return false;
}

static void take_hello(struct heartbeat *heartbeat, uint64_t now_ns, struct contact *contact, const struct reply *reply)
{
    contact->heard_ns = now_ns;
    contact->heard_id = reply->hello.host;
    if (reply->payload.bytes > 0) {
        contact->has_cluster = true;
        digest_of(reply->payload, contact->cluster.bytes);
    }
    if (contact->fence.is_member)
        fence_hear(heartbeat->fence, now_ns, contact, reply);
}

/* A hint retires configurations. An unconfirmed allow-list may have missed that the cluster was closed. */
static bool may_hint(const struct heartbeat *heartbeat, const struct contact *contact)
{
    const struct allow_sync *allow = heartbeat->allow;
    return !allow || contact->proof.role != ROLE_OPEN || (allow->is_confirmed && !allow->list->closing.is_closed);
}

/* A map, too, retires configurations. */
static bool shares_map(const struct heartbeat *heartbeat, const struct contact *contact)
{
    return heartbeat->fence && fence_state(heartbeat->fence) <= FENCE_WAITING && may_hint(heartbeat, contact) &&
           !heartbeat_has_other_cluster(heartbeat, contact);
}

static bool take_hint(const struct heartbeat *heartbeat, const struct reply *reply, struct request *note)
{
    struct config final;
    if (reply->next.status != LINK_FINALIZED || config_decode(reply->next.descriptor, &final) != AREG_OK ||
        !config_id_equal(final.cluster, heartbeat->cluster->digest) || !wants_hint(heartbeat, final.shard))
        return false;
    const struct config_entry *known = config_snapshot_final(heartbeat->configs, final.shard);
    *note = (struct request){
        .kind = MESSAGE_FINALIZE, .shard = final.shard, .config = final.id, .descriptor = reply->next.descriptor};
    return !known || known->index < final.index;
}

bool heartbeat_receive(struct heartbeat *heartbeat, uint64_t now_ns, struct contact *contact, const struct reply *reply,
                       struct request *note)
{
    if (contact->heard_ns != 0 && heartbeat_silence_ns(contact, now_ns) > SILENCE_NS)
        heartbeat->returns.counts[return_bucket(&contact->id)]++;
    contact->asked_ns = contact->unheard_ns = 0;
    if (heartbeat->allow)
        allow_sync_hear(heartbeat->allow, now_ns, contact, reply);
    if (reply->status == REPLY_OK && reply->kind == MESSAGE_HELLO)
        take_hello(heartbeat, now_ns, contact, reply);
    if (shares_map(heartbeat, contact) &&
        (map_sync_hear(&heartbeat->map, heartbeat->configs->map, now_ns, contact, reply, note) ||
         map_sync_hear_settings(&heartbeat->map, heartbeat->configs->settings.serial, contact, now_ns, reply, note)))
        return true;
    return reply->status == REPLY_OK && reply->kind == MESSAGE_HINT && may_hint(heartbeat, contact) &&
           take_hint(heartbeat, reply, note);
}

/* An unconfirmed allow-list may still trust a removed admin. Members that are up have corrected it after a moment. */
void heartbeat_take_roll_call(struct heartbeat *heartbeat, uint64_t now_ns, struct store_txn *txn,
                              const struct request *request, struct reply *reply)
{
    if (heartbeat->allow && !heartbeat->allow->is_confirmed && now_ns < heartbeat->started_ns + FENCE_PATIENCE_NS)
        *reply = reply_for(request, REPLY_BUSY);
    if (reply->status == REPLY_OK)
        fence_excuse(heartbeat->fence, txn, now_ns, request);
}

/* ---------------------------------------------------------------- commits */

bool heartbeat_take_commit(struct heartbeat *heartbeat, uint64_t now_ns)
{
    const bool is_list_due = now_ns >= list_commit_ns(heartbeat);
    if (is_list_due)
        heartbeat->wake_writer_ns = now_ns + HEARTBEAT_NS;
    return (heartbeat->fence && fence_take_commit(heartbeat->fence, now_ns)) || is_list_due;
}

enum areg_error heartbeat_record(struct heartbeat *heartbeat, uint64_t now_ns, struct store_txn *txn, bool has_room)
{
    const enum areg_error error = fence_record(heartbeat->fence, txn, has_room);
    return error == AREG_OK && has_room && stores_list(heartbeat) ? allow_sync_record(heartbeat->allow, now_ns, txn)
                                                                  : error;
}

void heartbeat_end_txn(struct heartbeat *heartbeat, uint64_t now_ns, bool is_committed)
{
    fence_settle(heartbeat->fence, now_ns, is_committed);
    if (!heartbeat->allow || !heartbeat->allow->recorded)
        return;
    heartbeat->wake_writer_ns = 0;
    allow_sync_end_txn(heartbeat->allow, now_ns, is_committed);
}

/* ---------------------------------------------------------------- creation */

enum areg_error heartbeat_create(struct heartbeat **heartbeat, const struct heartbeat_options *options,
                                 struct store_txn *txn, uint64_t now_ns)
{
    struct heartbeat *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->cluster = options->cluster;
    made->bounds = slice_ref(options->bounds);
    made->started_ns = now_ns;
    made->phase_ns = options->wall_ns % HEARTBEAT_NS + HEARTBEAT_NS - now_ns % HEARTBEAT_NS;
    made->contacts.self = options->fence.self.host;
    made->contacts.final.slot_bytes = sizeof(struct contact_group);
    made->behind.slot_bytes = 1;
    if (options->list) {
        made->allow = &made->allow_room;
        allow_sync_init(made->allow, &made->contacts, options->stored, options->list);
    }
    enum areg_error error = txn ? fence_create(&made->fence, &options->fence, &made->contacts, txn, now_ns) : AREG_OK;
    if (error == AREG_OK)
        heartbeat_set_configs(made, options->configs);
    if (error == AREG_OK && made->has_old_contacts)
        error = AREG_ENOMEM;
    if (error == AREG_OK)
        *heartbeat = made;
    else
        heartbeat_destroy(made);
    return error;
}

void heartbeat_destroy(struct heartbeat *heartbeat)
{
    if (!heartbeat)
        return;
    contacts_begin(&heartbeat->contacts);
    contacts_end(&heartbeat->contacts);
    shard_table_fini(&heartbeat->contacts.final);
    shard_table_fini(&heartbeat->behind);
    allow_sync_fini(&heartbeat->allow_room);
    fence_destroy(heartbeat->fence);
    slice_unref(&heartbeat->bounds);
    config_snapshot_unref(heartbeat->configs);
    free(heartbeat);
}
