#include "server/replica/fence.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "server/replica/numbers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The name of the verdict in the store. The value is empty after fence_accept(). */
static const char VERDICT_NAME[] = "fenced";

/* After a commit that was asked for has failed, or has left something out. */
#define STORE_AGAIN_NS UINT64_C(1000000000)

/* Commits of several hours; see fence_accept(). */
#define ACCEPT_LEAP_COUNT (UINT64_C(1) << 24)

/* A forced rescue raises a gone member's count by more than a host ever reaches. */
#define GONE_LEAP_COUNT (UINT64_C(1) << 56)

/** The last vote that the host has granted in a configuration. */
struct vote {
    enum message_kind kind;
    struct ballot ballot;
    uint64_t count; /* of its commit; 0: there is none */
};

/** A configuration that this host is a member of, and that is not retired. */
struct group {
    struct contact_group members;
    uint32_t slot;
    bool is_open;       /* the host has been judged for it */
    bool is_late;       /* the host has joined it late */
    bool is_forced;     /* by a rescue: the survivors stand for a deciding quorum */
    bool has_successor; /* on the disk, at the last fence_follow() */
    bool must_register; /* likewise */
    struct vote vote;
};

/** The proof that the directory has gone back. */
struct verdict {
    struct host_id witness; /* empty: there is no proof */
    uint64_t count;         /* of a commit that the witness knows, and the directory lacks */
    bool is_by_rescue;      /* that count is not of a commit, but says that the host is gone */
};

struct fence {
    struct fence_options with;
    enum fence_state state;
    struct verdict verdict;
    uint64_t patience_end_ns; /* UINT64_MAX: that has passed */
    uint64_t late_end_ns;     /* the same for the groups that the host has joined late */
    struct past past;
    struct commit_number told; /* the latest number of this host that has left it */
    uint64_t vote_count;       /* of the commit with the last vote */

    struct contacts *contacts;
    unsigned group_count;
    unsigned closed_count; /* of groups */
    struct group *groups;
    uint32_t followed_slot; /* the largest that fence_follow() has seen */
    uint32_t late_slot;     /* of the last configuration that the host has joined late */

    bool has_news;     /* numbers or the verdict wait for a transaction */
    uint64_t store_ns; /* when to make one for them; UINT64_MAX: there is no need */
    struct {
        bool is_numbered;
        bool has_vote;
        bool has_hearsay;
        bool has_verdict;
        uint32_t late_slot;
    } txn; /* the open write transaction */

    struct hearsay hearsay;
    uint8_t room[REPORT_BYTES_MAX];
};

/* ---------------------------------------------------------------- judging */

static bool has_all_answers(const struct fence *fence)
{
    FOR_EACH_CONTACT (contact, fence->contacts)
        if (contact->fence.is_member && !contact->fence.has_answered)
            return false;
    return true;
}

static bool has_all_survivors(const struct group *group, struct voters members)
{
    return group->members.gone.bits &&
           voters_count(voters_union(members, group->members.gone)) == group->members.code.n;
}

static bool has_quorum(const struct fence *fence, const struct group *group)
{
    struct voters answered = {0};
    for (unsigned i = 0; i < group->members.code.n; i++) {
        const unsigned index = group->members.contacts[i];
        if (index == CONTACT_SELF || (index != CONTACT_NONE && fence->contacts->at[index].fence.has_answered))
            voters_add(&answered, i);
    }
    return code_is_quorum(group->members.code, QUORUM_READ, answered) || has_all_survivors(group, answered);
}

/* Each configuration is opened by itself, so that a shard without a quorum does not keep the host from its others. */
static void judge(struct fence *fence)
{
    if (fence->state == FENCE_WENT_BACK || fence_admits_all(fence))
        return;
    const bool has_all = has_all_answers(fence);
    fence->closed_count = 0;
    for (struct group *group = fence->groups; group < fence->groups + fence->group_count; group++) {
        const bool has_waited = (group->is_late ? fence->late_end_ns : fence->patience_end_ns) == UINT64_MAX;
        group->is_open |= has_all || (has_waited && has_quorum(fence, group));
        fence->closed_count += !group->is_open;
    }
    if (has_all || fence->closed_count < fence->group_count)
        fence->state = FENCE_NONE;
}

static void store_by(struct fence *fence, uint64_t due_ns)
{
    fence->has_news = true;
    fence->store_ns = u64_min(fence->store_ns, due_ns);
}

/*
 * Nobody can know more of this run than the host has told. That finds a machine that was set back with its memory, also
 * if it has made more commits since than it has lost.
 */
static void check_own(struct fence *fence, const struct host_id *witness, struct commit_number number)
{
    const bool is_untold = number.run == fence->with.run && number.count > fence->told.count;
    if (fence->state == FENCE_WENT_BACK || (past_has(&fence->past, number) && !is_untold))
        return;
    fence->state = FENCE_WENT_BACK;
    fence->verdict =
        (struct verdict){.witness = *witness, .count = number.count, .is_by_rescue = number.run == GONE_RUN};
    store_by(fence, 0);
}

enum fence_state fence_state(const struct fence *fence)
{
    return fence->state;
}

/* Other threads find a membership from its commit on, before fence_follow() has made its group. */
static bool lacks_late_group(const struct fence *fence)
{
    return fence->txn.late_slot > fence->followed_slot || fence->late_slot > fence->followed_slot;
}

bool fence_admits_all(const struct fence *fence)
{
    return fence->state == FENCE_NONE && fence->closed_count == 0 && !lacks_late_group(fence);
}

static struct group *find_group(const struct fence *fence, struct config_id id)
{
    for (unsigned i = 0; i < fence->group_count; i++)
        if (config_id_equal(fence->groups[i].members.id, id))
            return &fence->groups[i];
    return NULL;
}

bool fence_admits(const struct fence *fence, const struct request *request)
{
    const enum admission admission = message_row(request->kind).admission;
    if (fence_admits_all(fence) || admission == ADMIT_ALWAYS)
        return true;
    if (fence->state == FENCE_WENT_BACK)
        return request->kind == MESSAGE_WATCH && PLANTED(PLANT_WATCH_TRUSTS_FENCED);
    if (admission == ADMIT_STARTING || PLANTED(PLANT_SERVES_UNJUDGED))
        return true;
    /*
     * The members that it waits for may have left for good. These requests are no votes, and let it get out of that.
     * A stored successor is decided, however old the directory is. And a host that lacks the data of a configuration
     * says so, or an admin would take it for a survivor.
     */
    const struct group *group = find_group(fence, request->config);
    const bool lacks_data = request->kind == MESSAGE_READ_CONFIG && (!group || group->must_register);
    if (admission == ADMIT_NO_VOTE || lacks_data || (admission == ADMIT_IF_SUCCESSOR && group && group->has_successor))
        return fence->state == FENCE_NONE || fence->patience_end_ns == UINT64_MAX;
    if (fence->state == FENCE_WAITING)
        return false;
    return (group ? group->is_open : !lacks_late_group(fence)) || message_is_note(request->kind);
}

/* To older clients, a fenced host looks like one with an empty disk. They soon repeat a request after BUSY. */
struct reply fence_refusal(enum fence_state state, const struct request *request)
{
    const bool is_fenced = state == FENCE_WENT_BACK || state == FENCE_DAMAGED;
    struct reply reply = reply_for(request, is_fenced ? REPLY_UNKNOWN_CONFIG : REPLY_BUSY);
    reply.fence = is_fenced ? state : FENCE_WAITING;
    return reply;
}

bool fence_lacks_quorum(const struct fence *fence)
{
    bool lacks_quorum = fence->state == FENCE_WAITING;
    for (unsigned i = 0; i < fence->group_count && lacks_quorum; i++)
        lacks_quorum = !has_quorum(fence, &fence->groups[i]);
    return lacks_quorum;
}

void fence_print_why(const struct fence *fence, char why[FENCE_WHY_BYTES])
{
    why[0] = 0;
    if (fence->state == FENCE_WENT_BACK && fence->verdict.is_by_rescue)
        snprintf(why, FENCE_WHY_BYTES,
                 "its data is out of date: %s knows of a forced rescue that went on without this host",
                 fence->verdict.witness.text);
    else if (fence->state == FENCE_WENT_BACK)
        snprintf(why, FENCE_WHY_BYTES,
                 "its data directory went back in time: %s knows its commit %" PRIu64 ", which the directory lacks",
                 fence->verdict.witness.text, fence->verdict.count);
    if (fence->state != FENCE_WAITING)
        return;
    int used_bytes = snprintf(why, FENCE_WHY_BYTES, "other members must confirm that its data directory is current");
    const char *separator = "; no answer from ";
    FOR_EACH_CONTACT (contact, fence->contacts) {
        if (!contact->fence.is_member || contact->fence.has_answered || used_bytes >= FENCE_WHY_BYTES)
            continue;
        used_bytes +=
            snprintf(why + used_bytes, (size_t)(FENCE_WHY_BYTES - used_bytes), "%s%s", separator, contact->id.text);
        separator = ", ";
    }
}

/* ---------------------------------------------------------------- contacts */

static bool is_member_named(const struct contact *contact, const struct host_id *id)
{
    return contact->fence.is_member && host_id_equal(&contact->id, id);
}

static bool is_contact(const struct fence *fence, const struct host_id *id)
{
    FOR_EACH_CONTACT (contact, fence->contacts)
        if (is_member_named(contact, id))
            return true;
    return false;
}

/* Both the groups and the snapshot ascend by slot. Returns the number of groups. */
static unsigned follow_groups(struct fence *fence, const struct config_snapshot *configs, struct group *groups)
{
    unsigned count = 0;
    unsigned known = 0;
    fence->closed_count = 0;
    for (uint32_t i = 0; i < configs->joined_count; i++) {
        const struct config_entry *entry = &configs->joined[i];
        const bool is_late = entry->slot <= fence->late_slot;
        fence->followed_slot = entry->slot > fence->followed_slot ? entry->slot : fence->followed_slot;
        if (entry->next == LINK_FINALIZED)
            continue;
        while (known < fence->group_count && fence->groups[known].slot < entry->slot)
            known++;
        struct group *group = &groups[count++];
        *group = known < fence->group_count && fence->groups[known].slot == entry->slot
                     ? fence->groups[known]
                     : (struct group){
                           .slot = entry->slot, .is_open = fence->state == FENCE_NONE && !is_late, .is_late = is_late};
        fence->closed_count += !group->is_open;
        group->has_successor = entry->next == LINK_PENDING;
        group->must_register = entry->must_register;
        contacts_add_entry(fence->contacts, entry, &group->members);
    }
    return count;
}

/* No other part has added contacts since contacts_begin(), so the wanted ones are the members. */
bool fence_follow(struct fence *fence, const struct config_snapshot *configs)
{
    struct group *groups = malloc((configs->joined_count + 1) * sizeof *groups);
    if (!groups)
        return false;
    fence->group_count = follow_groups(fence, configs, groups);
    free(fence->groups);
    fence->groups = groups;
    FOR_EACH_CONTACT (contact, fence->contacts) {
        if (contact->fence.is_member == contact->is_wanted)
            continue;
        contact->fence = (struct fence_contact){.is_member = contact->is_wanted};
        contact->is_due |= contact->is_wanted;
    }
    for (unsigned i = 0; i < fence->hearsay.count; i++)
        fence->hearsay.items[i].is_of_contact = is_contact(fence, &fence->hearsay.items[i].of.host);
    judge(fence);
    return true;
}

static bool lacks_number(const struct fence *fence, const struct contact *contact)
{
    return !contact->fence.has_answered || contact->fence.stored_count < fence->past.last.count;
}

static bool can_witness(const struct contact *contact)
{
    return contact->is_up && contact->fence.stores_numbers && !contact->fence.is_silent;
}

/* The witnesses are enough if the code does not tolerate their loss together with that of this host. */
static bool has_enough(const struct contact_group *group, struct voters others, struct voters witnesses)
{
    return witnesses.bits && !code_is_quorum(group->code, QUORUM_READ, voters_minus(others, witnesses));
}

/* Members on this host's machine come last, because a restored snapshot of the machine sets them back, too. */
static void choose_in_group(struct fence *fence, const struct contact_group *group)
{
    struct voters others = voters_all(group->code.n);
    struct voters told = {0};
    struct voters untold = {0};
    for (unsigned i = 0; i < group->code.n; i++) {
        if (group->contacts[i] == CONTACT_SELF)
            voters_remove(&others, i);
        if (group->contacts[i] >= CONTACT_COUNT_MAX || !can_witness(&fence->contacts->at[group->contacts[i]]))
            continue;
        const struct contact *contact = &fence->contacts->at[group->contacts[i]];
        voters_add(contact->is_due || !lacks_number(fence, contact) ? &told : &untold, i);
    }
    const struct voters circles[] = {voters_minus(others, group->neighbours), group->neighbours};
    struct voters witnesses = {0};
    for (unsigned circle = 0; circle < 2; circle++) {
        witnesses = voters_union(witnesses, voters_common(told, circles[circle]));
        struct voters left = voters_common(untold, circles[circle]);
        while (left.bits && !has_enough(group, others, witnesses)) {
            const unsigned member = voters_take_first(&left);
            fence->contacts->at[group->contacts[member]].is_due = true;
            voters_add(&witnesses, member);
        }
    }
}

void fence_choose_witnesses(struct fence *fence)
{
    FOR_EACH_CONTACT (contact, fence->contacts)
        contact->is_due |= contact->fence.is_member && !can_witness(contact) && lacks_number(fence, contact);
    for (unsigned i = 0; i < fence->group_count; i++)
        choose_in_group(fence, &fence->groups[i].members);
}

bool fence_awaits(const struct contact *contact)
{
    return contact->fence.is_member &&
           (contact->is_due || contact->fence.awaited_op != 0 || contact->fence.is_doubtful);
}

/* ---------------------------------------------------------------- telling */

static struct slice make_report(struct fence *fence, const struct host_id *receiver, bool is_urgent)
{
    const struct report_head head = {
        .cluster = fence->with.cluster, .sender = fence->with.self, .is_urgent = is_urgent};
    return report_encode(&head, fence->told, &fence->hearsay, receiver, fence->room);
}

/* Call it only when another host has just had its say about what was told so far: see check_own(). */
static void tell_last(struct fence *fence)
{
    if (!PLANTED(PLANT_NUMBERS_AT_START))
        fence->told = fence->past.last;
}

bool fence_has_untold(const struct fence *fence)
{
    return fence->told.count < fence->past.last.count;
}

void fence_greet(struct fence *fence, struct contact *contact, struct request *hello)
{
    if (!contact->fence.is_silent)
        tell_last(fence);
    contact->fence.is_silent = true;
    if (contact->fence.first_op == 0)
        contact->fence.first_op = hello->op;
    contact->fence.awaited_op = hello->op;
    contact->fence.owed_count = contact->fence.told_count;
    contact->fence.told_count = fence->told.count;
    for (struct heard *heard = fence->hearsay.items; heard < fence->hearsay.items + fence->hearsay.count; heard++)
        if (heard->shown_op == 0 && host_id_equal(&heard->of.host, &contact->id))
            heard->shown_op = contact->fence.awaited_op;
    hello->hello.numbers = make_report(fence, &contact->id, contact->fence.stored_count < fence->vote_count);
}

void fence_tick(struct fence *fence, uint64_t now_ns)
{
    if (now_ns >= fence->patience_end_ns) {
        fence->patience_end_ns = UINT64_MAX;
        judge(fence);
    }
    if (now_ns >= fence->late_end_ns) {
        fence->late_end_ns = UINT64_MAX;
        judge(fence);
    }
}

/* A host stores nothing that it hears before it is judged. */
static uint64_t commit_ns(const struct fence *fence)
{
    return fence->state == FENCE_WAITING ? UINT64_MAX : fence->store_ns;
}

uint64_t fence_wake_ns(const struct fence *fence)
{
    return u64_min(u64_min(fence->patience_end_ns, fence->late_end_ns), commit_ns(fence));
}

/* ---------------------------------------------------------------- hearing */

static void take_item(struct fence *fence, uint64_t now_ns, const struct report_item *item)
{
    struct heard *heard = hearsay_find(&fence->hearsay, &item->of);
    if (!heard && is_contact(fence, &item->of.host))
        heard = hearsay_add(&fence->hearsay, &item->of);
    if (heard && heard_raise(heard, item->number) && fence->state != FENCE_WENT_BACK)
        store_by(fence, now_ns + FENCE_STORE_NS);
}

/*
 * A request may come from a copy of its sender that runs elsewhere, such as a backup that is tried out. Its numbers
 * would fence the original. So a new run counts only when a reply from the member's own address has shown it.
 */
static bool is_unproved(struct fence *fence, const struct report_item *item, bool is_urgent)
{
    const struct heard *heard = hearsay_find(&fence->hearsay, &item->of);
    if (heard && (heard->latest.run == item->number.run || heard->latest.count >= item->number.count))
        return false;
    /* The reply of a fenced host releases no replaced number, so two such hosts would ask each other without end. */
    if (heard && heard->replaced.count != 0 && fence->state == FENCE_WENT_BACK)
        return true;
    FOR_EACH_CONTACT (contact, fence->contacts) {
        if (item->number.count == 0 || !is_member_named(contact, &item->of.host))
            continue;
        /* Further greetings wait for a reply. Two new runs that get none would otherwise ask each other without end. */
        contact->is_due |= contact->fence.claim_count == 0;
        contact->fence.claim_count += contact->fence.claim_count < 2;
        contact->fence.has_urgent_run |= is_urgent;
    }
    return true;
}

/* Returns what the sender has of this host. */
static struct report_item take_items(struct fence *fence, uint64_t now_ns, struct report *report, bool is_request)
{
    const struct registration *self = &fence->with.self;
    struct report_item item;
    struct report_item own = {0};
    while (report_next(report, &item)) {
        if (!host_id_equal(&item.of.host, &self->host)) {
            const bool is_claim = is_request && host_id_equal(&item.of.host, &report->head.sender.host);
            if (!is_claim || PLANTED(PLANT_ADDRESS_SELF_ANNOUNCED) ||
                !is_unproved(fence, &item, report->head.is_urgent))
                take_item(fence, now_ns, &item);
        } else if (item.of.incarnation == self->incarnation) {
            check_own(fence, &report->head.sender.host, item.number);
            own.stored_count = u64_max(own.stored_count, item.stored_count);
            own.number.count = u64_max(own.number.count, item.number.count);
        }
    }
    return own;
}

/* Any message of a host is its answer, since it was made after this host had started. */
static void note_answer(struct fence *fence, const struct host_id *from, uint64_t stored_count, bool is_urgent)
{
    FOR_EACH_CONTACT (contact, fence->contacts) {
        if (!is_member_named(contact, from))
            continue;
        contact->fence.has_answered = true;
        contact->fence.is_doubtful = false;
        contact->fence.stored_count = stored_count;
        contact->fence.is_urgent |= is_urgent;
    }
    judge(fence);
}

/*
 * `asked` is the contact whose reply it is; NULL: it is a request. The sender has checked the greeting `passed_op`, and
 * is not fenced; 0: none. False: the report is malformed, or from another cluster.
 */
static bool take_report(struct fence *fence, uint64_t now_ns, struct slice encoded, struct contact *asked,
                        uint64_t passed_op, struct report_head *head)
{
    struct report report;
    if (!report_open(&report, encoded) || !config_id_equal(report.head.cluster, fence->with.cluster))
        return false;
    *head = report.head;
    if (asked) {
        head->is_urgent = asked->fence.has_urgent_run;
        asked->fence.has_urgent_run = false;
    }
    struct heard *shown = hearsay_find(&fence->hearsay, &head->sender);
    if (shown && shown->shown_op != 0 && shown->shown_op <= passed_op)
        shown->replaced = (struct commit_number){0}; /* first, to make room for a new run in this report */
    const struct report_item own = take_items(fence, now_ns, &report, !asked);
    const struct heard *heard = hearsay_find(&fence->hearsay, &head->sender);
    const bool is_urgent = head->is_urgent && heard && heard->stored_count < heard->latest.count;
    if (is_urgent && fence->state != FENCE_WENT_BACK)
        store_by(fence, now_ns);
    note_answer(fence, &head->sender.host, own.stored_count, is_urgent);
    if (asked) /* It believes a new run only when it has asked for it: see is_unproved(). */
        asked->fence.is_doubtful = own.number.count < asked->fence.told_count;
    return true;
}

void fence_hear(struct fence *fence, uint64_t now_ns, struct contact *contact, const struct reply *reply)
{
    struct report_head head;
    /* The reply to a greeting without numbers has none, and would pass for that of a release without a fence. */
    if (contact->fence.first_op == 0 || reply->op < contact->fence.first_op)
        return;
    if (reply->hello.numbers.bytes == 0)
        note_answer(fence, &reply->hello.host, reply->fence == FENCE_NONE ? UINT64_MAX : 0, false);
    else
        take_report(fence, now_ns, reply->hello.numbers, contact, reply->fence == FENCE_WENT_BACK ? 0 : reply->op,
                    &head);
    contact->is_due |= contact->fence.claim_count > 1;
    contact->fence.claim_count = 0;
    contact->fence.is_silent = false;
    contact->fence.stores_numbers = reply->hello.numbers.bytes > 0 && reply->fence == FENCE_NONE &&
                                    !contact->fence.is_doubtful &&
                                    contact->fence.stored_count >= contact->fence.owed_count;
    if (contact->fence.awaited_op == reply->op)
        contact->fence.awaited_op = 0;
    if (contact->fence.told_count < fence->vote_count && !PLANTED(PLANT_NUMBERS_AT_START))
        contact->is_due = true;
}

void fence_answer(struct fence *fence, uint64_t now_ns, enum role role, const struct request *request,
                  struct reply *reply)
{
    struct report_head head = {0};
    if (request->hello.numbers.bytes > 0 && (role == ROLE_HOST || role == ROLE_OPEN)) {
        if (take_report(fence, now_ns, request->hello.numbers, NULL, 0, &head))
            tell_last(fence);
        reply->hello.numbers = make_report(fence, &head.sender.host, false);
    }
    reply->fence = fence->state;
    /* A rescue has gone on without this host, so its map may belong to another history. */
    if (fence->state == FENCE_WENT_BACK)
        reply->hello.map_serial = reply->hello.copy_serial = reply->hello.settings_serial = 0;
}

/* ---------------------------------------------------------------- a rescue */

/* The incarnation under which a host is a member; 0: this host has not recorded it. */
static struct registration member_directory(struct store_txn *txn, uint32_t slot, unsigned member_index)
{
    struct slice descriptor;
    struct config config;
    uint64_t incarnations[MEMBER_COUNT_MAX];
    if (store_config_next(txn, &slot, &descriptor) != AREG_OK || config_decode(descriptor, &config) != AREG_OK ||
        store_incarnations_get(txn, slot, incarnations) != AREG_OK)
        return (struct registration){0};
    const struct member *member = &config.members[member_index];
    return (struct registration){member->id, member->incarnation ? member->incarnation : incarnations[member_index]};
}

static void fence_gone(struct fence *fence, uint64_t now_ns, const struct registration *gone)
{
    struct heard *heard = hearsay_find(&fence->hearsay, gone);
    for (unsigned i = 0; i < fence->hearsay.count && gone->incarnation == 0 && !heard; i++)
        if (host_id_equal(&fence->hearsay.items[i].of.host, &gone->host))
            heard = &fence->hearsay.items[i]; /* Its registration with genesis did not need this host. */
    if (!heard && gone->incarnation != 0)
        heard = hearsay_add(&fence->hearsay, gone);
    if (!heard || heard->latest.run == GONE_RUN)
        return;
    heard_raise(heard,
                (struct commit_number){GONE_RUN, u64_min(heard->latest.count + GONE_LEAP_COUNT, COMMIT_COUNT_MAX)});
    store_by(fence, now_ns);
}

void fence_excuse(struct fence *fence, struct store_txn *txn, uint64_t now_ns, const struct request *request)
{
    struct group *group = find_group(fence, request->config);
    if (!group || request->roll_call.gone == 0)
        return;
    const struct voters gone =
        voters_common((struct voters){request->roll_call.gone}, voters_all(group->members.code.n));
    struct contact_group *final = shard_table_find(&fence->contacts->final, request->shard);
    group->members.gone = gone;
    group->is_forced = request->roll_call.is_forced;
    if (final && config_id_equal(final->id, request->config))
        final->gone = gone;
    for (unsigned i = 0; i < group->members.code.n; i++) {
        if (!voters_has((struct voters){request->roll_call.fenced}, i) || group->members.contacts[i] == CONTACT_SELF)
            continue;
        const struct registration directory = member_directory(txn, group->slot, i);
        fence_gone(fence, now_ns, &directory);
    }
    judge(fence);
}

/* ---------------------------------------------------------------- commits */

bool fence_take_commit(struct fence *fence, uint64_t now_ns)
{
    if (now_ns < commit_ns(fence))
        return false;
    fence->store_ns = now_ns + STORE_AGAIN_NS;
    return true;
}

/* Whether a deciding quorum, with this host, has the number of the last vote on its disks. */
static bool is_vote_known(const struct fence *fence, const struct group *group)
{
    struct voters knowing = {0};
    for (unsigned i = 0; i < group->members.code.n; i++) {
        const unsigned index = group->members.contacts[i];
        if (index == CONTACT_SELF ||
            (index != CONTACT_NONE && fence->contacts->at[index].fence.stored_count >= group->vote.count))
            voters_add(&knowing, i);
    }
    return code_is_quorum(group->members.code, QUORUM_DECIDE, knowing) ||
           (group->is_forced && has_all_survivors(group, knowing));
}

/* Returns whether the reply may be sent. The same kind and ballot make the same vote, which changes nothing. */
static bool note_vote(struct fence *fence, const struct request *request)
{
    struct group *group = find_group(fence, request->config);
    const struct ballot ballot = request->kind == MESSAGE_PREPARE ? request->prepare.ballot : request->accept.ballot;
    if (!group)
        return false; /* The host has joined it a moment ago. */
    const struct vote *last = &group->vote;
    fence->txn.has_vote = true;
    if (last->count == 0 || last->kind != request->kind || last->ballot.round != ballot.round ||
        last->ballot.proposer != ballot.proposer)
        group->vote = (struct vote){.kind = request->kind, .ballot = ballot, .count = fence->past.last.count + 1};
    return is_vote_known(fence, group) || PLANTED(PLANT_VOTES_UNTOLD);
}

/*
 * To forget a confirmation, a sweep, what a scrub has found or the numbers of others breaks no promise, so such commits
 * get no number. Hosts that counted the last would keep each other writing for ever. A promise below the ceiling needs
 * none either: a copy that lacks the ceiling lacks the commit that has raised it.
 */
void fence_note_write(struct fence *fence, const struct request *request, struct reply *reply)
{
    const enum message_kind kind = request->kind;
    fence->txn.is_numbered |= !reply->needs_no_flush && kind != MESSAGE_CONFIRM && kind != MESSAGE_MARK &&
                              kind != MESSAGE_HAND_BACK && kind != MESSAGE_SCRUBBED && kind != MESSAGE_TIMER_ENDED;
    if (reply->late_slot != 0 && !PLANTED(PLANT_JOINS_LATE_UNJUDGED))
        fence->txn.late_slot = reply->late_slot;
    if ((kind == MESSAGE_PREPARE || kind == MESSAGE_ACCEPT) && reply->status == REPLY_OK &&
        reply->consensus.is_granted && !note_vote(fence, request))
        *reply = reply_for(request, REPLY_BUSY);
}

static enum areg_error put_verdict(struct store_txn *txn, const struct verdict *verdict)
{
    uint8_t room[REPORT_ITEM_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(room, sizeof room);
    bytes_put_text(&writer, verdict->witness.text, strlen(verdict->witness.text));
    bytes_put_u64(&writer, verdict->count);
    bytes_put_u8(&writer, verdict->is_by_rescue);
    return store_meta_put(txn, VERDICT_NAME, slice_borrow(room, writer.used_bytes));
}

enum areg_error fence_record(struct fence *fence, struct store_txn *txn, bool has_room)
{
    fence->txn.has_verdict = fence->has_news && fence->state == FENCE_WENT_BACK;
    fence->txn.has_hearsay = fence->has_news && fence->state == FENCE_NONE && has_room;
    enum areg_error error = fence->txn.is_numbered ? past_put_next(&fence->past, txn, fence->with.run) : AREG_OK;
    if (fence->txn.is_numbered && PLANTED(PLANT_NUMBER_BEFORE_COMMIT))
        past_advance(&fence->past, fence->with.run);
    if (!fence->txn.has_verdict && !fence->txn.has_hearsay)
        return error;
    fence->has_news = false;
    fence->store_ns = UINT64_MAX;
    if (error != AREG_OK)
        return error;
    return fence->txn.has_verdict ? put_verdict(txn, &fence->verdict) : hearsay_put(&fence->hearsay, txn, fence->room);
}

static void settle_votes(struct fence *fence, bool is_committed)
{
    for (struct group *group = fence->groups; group < fence->groups + fence->group_count; group++) {
        if (group->vote.count <= fence->past.last.count)
            continue;
        if (!is_committed) {
            group->vote.count = 0;
            continue;
        }
        fence->vote_count = group->vote.count;
        for (unsigned i = 0; i < group->members.code.n; i++)
            if (group->members.contacts[i] < CONTACT_COUNT_MAX)
                fence->contacts->at[group->members.contacts[i]].is_due = true;
    }
}

void fence_settle(struct fence *fence, uint64_t now_ns, bool is_committed)
{
    if (fence->txn.has_vote)
        settle_votes(fence, is_committed);
    if (is_committed && fence->txn.late_slot != 0) {
        fence->late_slot = fence->txn.late_slot;
        fence->late_end_ns = now_ns + FENCE_PATIENCE_NS;
    }
    if (is_committed && fence->txn.is_numbered && !PLANTED(PLANT_NUMBER_BEFORE_COMMIT))
        past_advance(&fence->past, fence->with.run);
    if (is_committed && fence->txn.has_hearsay) {
        hearsay_note_stored(&fence->hearsay);
        FOR_EACH_CONTACT (contact, fence->contacts) {
            contact->is_due |= contact->fence.is_urgent;
            contact->fence.is_urgent &= fence->has_news;
        }
    }
    if (!is_committed && (fence->txn.has_hearsay || fence->txn.has_verdict))
        store_by(fence, now_ns + STORE_AGAIN_NS);
    memset(&fence->txn, 0, sizeof fence->txn);
}

/* ---------------------------------------------------------------- creation */

static enum areg_error load_verdict(struct store_txn *txn, struct verdict *verdict)
{
    struct slice record;
    *verdict = (struct verdict){0};
    const enum areg_error error = store_meta_get(txn, VERDICT_NAME, &record);
    if (error != AREG_OK || record.bytes == 0)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    struct bytes_reader reader = bytes_reader_on(record.at, record.bytes);
    bytes_get_string(&reader, verdict->witness.text, HOST_ID_BYTES_MAX);
    verdict->count = bytes_get_u64(&reader);
    verdict->is_by_rescue = reader.left_bytes > 0 && bytes_get_u8(&reader);
    return reader.failed || !name_is_valid(verdict->witness.text, HOST_ID_BYTES_MAX) ? AREG_ECORRUPT : AREG_OK;
}

enum areg_error fence_create(struct fence **fence, const struct fence_options *options, struct contacts *contacts,
                             struct store_txn *txn, uint64_t now_ns)
{
    CHECK(options->run != 0);
    struct fence *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->with = *options;
    made->patience_end_ns = now_ns + FENCE_PATIENCE_NS;
    made->late_end_ns = UINT64_MAX;
    made->contacts = contacts;
    made->store_ns = UINT64_MAX;
    enum areg_error error = past_load(&made->past, txn);
    if (error == AREG_OK)
        error = hearsay_load(&made->hearsay, txn);
    if (error == AREG_OK)
        error = load_verdict(txn, &made->verdict);
    made->told = made->past.last;
    made->state = made->verdict.witness.text[0] ? FENCE_WENT_BACK : options->is_new ? FENCE_NONE : FENCE_WAITING;
    if (error == AREG_OK)
        *fence = made;
    else
        fence_destroy(made);
    return error;
}

void fence_destroy(struct fence *fence)
{
    if (!fence)
        return;
    free(fence->groups);
    free(fence);
}

/*
 * The count leaps over all that hosts may know, also those that are down. No host commits once a microsecond, so the
 * time is above the counts of a copy that was accepted earlier. The leap is for a clock that was set back.
 */
enum areg_error fence_accept(struct store_txn *txn, uint64_t wall_us, bool *was_fenced)
{
    struct past past;
    struct verdict verdict;
    enum areg_error error = past_load(&past, txn);
    if (error == AREG_OK)
        error = load_verdict(txn, &verdict);
    if (error != AREG_OK)
        return error;
    *was_fenced = verdict.witness.text[0] != 0;
    error = past_put_all(txn, u64_max(wall_us, u64_max(past.last.count, verdict.count) + ACCEPT_LEAP_COUNT));
    return error ? error : store_meta_put(txn, VERDICT_NAME, (struct slice){0});
}
