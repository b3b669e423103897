#include "server/tasks/survey.h"

#include "core/base/minmax.h"
#include "server/dap/handoff.h"

#include <string.h>

#define REST_NS_MAX UINT64_C(50000000)
/* A page of about a hundred keys. Shorter ones hold up no client, and a host may have thousands of them. */
enum { LONG_PAGE_BYTES_MIN = 4096 };

void survey_begin(struct survey *survey, struct survey_pace *pace)
{
    *survey = (struct survey){.state = SURVEY_DUE, .pace = pace, .is_counting = true};
}

static void drop_pages(struct survey *survey)
{
    while (survey->page_count > 0)
        slice_unref(&survey->pages[--survey->page_count]);
    slice_unref(&survey->page_end);
}

void survey_fini(struct survey *survey)
{
    drop_pages(survey);
    slice_unref(&survey->after);
    slice_unref(&survey->first_after);
    *survey = (struct survey){0};
}

uint64_t survey_due_ns(const struct survey *survey)
{
    return survey->is_counting ? survey->pace->next_ns : 0;
}

bool survey_submit(struct survey *survey, const struct post *post, struct client *client, uint64_t now_ns,
                   uint64_t patience_ns)
{
    const struct client_op op = {
        .kind = CLIENT_LIST,
        .shard = post->shard,
        .deadline_ns = now_ns + patience_ns,
        .context = post->task,
        .move.source = post->descriptor,
        .list = {.after = survey->after, .key_count_max = KEY_PAGE_COUNT_MAX, .hears_all = code_hands_off(post->code)}};
    if (client_submit(client, now_ns, &op, &survey->id) != AREG_OK)
        return false;
    survey->state = SURVEY_LISTING;
    /* The others do not wait for the end of this listing: its shard may have no quorum. */
    if (survey->is_counting)
        survey->pace->next_ns = now_ns + survey->pace->rest_ns;
    return true;
}

static void add_page(struct survey *survey, struct slice page, struct voters senders)
{
    survey->senders[survey->page_count] = senders;
    survey->readers[survey->page_count] = bytes_reader_on(page.at, page.bytes);
    survey->pages[survey->page_count++] = slice_ref(page);
}

static void plan_rest(struct survey_pace *pace, const struct post *post, uint64_t now_ns,
                      const struct client_done *done)
{
    if (!done->has_more && done->page.bytes < LONG_PAGE_BYTES_MIN) {
        pace->rest_ns /= 2; /* Other shards may have more pages. */
        return;
    }
    pace->rest_ns = u64_min(post->code.n * (now_ns - done->begin_ns), REST_NS_MAX);
    pace->next_ns = u64_max(pace->next_ns, now_ns + pace->rest_ns);
    pace->turn++;
}

void survey_done(struct survey *survey, const struct post *post, uint64_t now_ns, const struct client_done *done)
{
    survey->state = done->error == AREG_OK ? SURVEY_READING : SURVEY_FAILED;
    if (done->error != AREG_OK)
        return;
    if (survey->is_counting)
        plan_rest(survey->pace, post, now_ns, done);
    survey->has_more = done->has_more;
    survey->page_end = slice_ref(done->more_after);
    survey->heard = done->members;
    add_page(survey, done->page, (struct voters){0});
    /* The merged page shows only the newest tag, which may be that of an abandoned write. Most pages are equal. */
    struct voters left = done->members;
    for (unsigned i = 0; i < done->piece_count; i++) {
        const unsigned sender = voters_take_first(&left);
        if (slice_equal(done->pieces[i], done->page))
            voters_add(&survey->senders[0], sender);
        else
            add_page(survey, done->pieces[i], voters_only(sender));
    }
}

static void turn_page(struct survey *survey)
{
    const bool begins_repairs = !survey->has_more && survey->is_counting && survey->has_found;
    slice_unref(&survey->after);
    survey->after = slice_ref(begins_repairs ? survey->first_after : survey->page_end);
    survey->is_counting &= !begins_repairs;
    survey->state = survey->has_more || begins_repairs ? SURVEY_DUE : SURVEY_ENDED;
    if (survey->state == SURVEY_ENDED)
        memset(survey->ahead_counts, 0, sizeof survey->ahead_counts);
    drop_pages(survey);
}

/** A register's newest tags on the pages that list it, the merged one first. Zero stands for a corrupt record. */
struct newest_tags {
    unsigned count;
    struct tag tags[1 + MEMBER_COUNT_MAX];
    struct voters senders[1 + MEMBER_COUNT_MAX];
};

/* Takes the key off the members' pages. */
static void take_tags(struct survey *survey, const struct listed_key *merged, struct newest_tags *newest)
{
    newest->tags[0] = listed_stored_tag(merged);
    newest->senders[0] = survey->senders[0];
    newest->count = 1;
    for (unsigned i = 1; i < survey->page_count; i++) {
        struct bytes_reader next = survey->readers[i];
        struct listed_key listed;
        if (key_page_get(&next, &listed) != AREG_OK || !slice_equal(listed.key, merged->key))
            continue;
        survey->readers[i] = next;
        newest->senders[newest->count] = survey->senders[i];
        newest->tags[newest->count++] = listed_stored_tag(&listed);
    }
}

/* Whether k members show the same tag. */
static bool is_agreed(const struct post *post, const struct newest_tags *newest)
{
    for (unsigned i = 0; i < newest->count; i++) {
        unsigned count = 0;
        for (unsigned j = i; j < newest->count; j++)
            count += tag_equal(newest->tags[i], newest->tags[j]) ? voters_count(newest->senders[j]) : 0;
        if (count >= post->code.k && !tag_is_zero(newest->tags[i]))
            return true;
    }
    return false;
}

/* The members whose newest tag is this one or a larger one. They may list it. */
static struct voters members_from(const struct newest_tags *newest, struct tag tag)
{
    struct voters members = {0};
    for (unsigned i = 0; i < newest->count; i++)
        if (tag_compare(newest->tags[i], tag) >= 0)
            members = voters_union(members, newest->senders[i]);
    return members;
}

/* The hollow handoffs that a value may depend on. A write that fewer than k members have is not complete. */
static struct voters find_hollow(const struct survey *survey, const struct post *post, const struct newest_tags *newest,
                                 const struct stored_register *held)
{
    struct voters all = {0};
    for (const struct stored_entry *stored = held->entries; stored < held->entries + held->entry_count; stored++) {
        struct voters hollow = handoff_hollow_of(held, stored);
        if (!hollow.bits || tag_compare(stored->entry.tag, held->confirmed) < 0)
            continue;
        for (unsigned i = 0; i < newest->count; i++)
            if (tag_equal(newest->tags[i], stored->entry.tag))
                hollow = voters_minus(hollow, newest->senders[i]);
        const struct voters behind = voters_minus(survey->heard, members_from(newest, stored->entry.tag));
        if (voters_count(behind) + post->code.k <= post->code.n)
            all = voters_union(all, hollow);
    }
    return all;
}

/*
 * Whether a repair may find that a handoff is no longer needed, or that an entry which is not confirmed is complete.
 * A queued confirmation needs no repair. Otherwise each member would ask all others about every recent write or move.
 */
static bool may_hand_back(struct survey *survey, const struct post *post, struct slice key,
                          const struct newest_tags *newest, const struct stored_register *held)
{
    bool may = false;
    for (unsigned i = 0; i < held->entry_count && !survey->is_filling; i++) {
        const struct stored_entry *stored = &held->entries[i];
        const int order = tag_compare(stored->entry.tag, held->confirmed);
        const struct voters ahead = members_from(newest, stored->entry.tag);
        may |= order >= 0 && voters_common(stored->handoffs, ahead).bits;
        may |= order > 0 && voters_count(ahead) == post->code.n &&
               !replica_may_confirm_soon(post->task->host->replica, post->slot, key);
        survey->awaits_repairs |=
            order == 0 && voters_common(stored->handoffs, voters_minus(survey->heard, ahead)).bits;
        survey->awaits_members |=
            order >= 0 && voters_minus(stored->handoffs, voters_common(survey->heard, ahead)).bits;
    }
    return may;
}

/* What the tags on the pages say of this register. */
static enum lack_kind compare_tags(struct survey *survey, const struct post *post, const struct listed_key *merged,
                                   const struct stored_register *held)
{
    struct newest_tags newest;
    take_tags(survey, merged, &newest);
    const struct voters hollow = find_hollow(survey, post, &newest, held);
    survey->hollow = voters_union(survey->hollow, hollow);
    if (hollow.bits) {
        survey->awaits_members = true;
        return LACK_HOLLOW;
    }
    for (unsigned i = 0; i < newest.count && !survey->is_filling; i++)
        if (!post_covers(post, held, newest.tags[i]))
            return LACK_MISSING;
    if (code_hands_off(post->code) && may_hand_back(survey, post, merged->key, &newest, held))
        return LACK_DOUBT;
    return is_agreed(post, &newest) ? LACK_NOTHING : LACK_DOUBT;
}

enum lack_kind survey_read(struct survey *survey, const struct post *post, struct store_txn *txn, struct slice *key)
{
    struct listed_key merged;
    struct stored_register held;
    if (key_page_get(&survey->readers[0], &merged) != AREG_OK) {
        turn_page(survey);
        return LACK_NOTHING;
    }
    *key = merged.key;
    survey->key_count++;
    const enum areg_error error = store_register_get(txn, post->slot, merged.key, &held);
    if (error != AREG_OK && error != AREG_ENOTFOUND && error != AREG_ECORRUPT) {
        survey->state = SURVEY_FAILED;
        return LACK_NOTHING;
    }
    const enum lack_kind by_tags = compare_tags(survey, post, &merged, &held);
    const enum lack_kind lack = error == AREG_ECORRUPT   ? LACK_BAD_RECORD
                                : register_marked(&held) ? LACK_DAMAGED
                                                         : by_tags;
    if (lack == LACK_NOTHING)
        return lack;
    if (!survey->is_counting) {
        survey->ahead_counts[lack] -= survey->ahead_counts[lack] > 0;
        return lack;
    }
    if (!survey->has_found)
        survey->first_after = slice_ref(survey->after);
    survey->has_found = true;
    survey->ahead_counts[lack]++;
    return LACK_NOTHING;
}
