/*
 * The mender is the task that rebuilds a host's damaged and missing fragments from the other members
 * (docs/internals/repair.md). It decides when to survey each configuration (survey.h), runs the repairs (repair.h), and
 * counts what remains (ward.h). If it is asked, it surveys all configurations at once.
 */
#include "core/base/time_units.h"
#include "server/replica/suspects.h"
#include "server/tasks/places.h"
#include "server/tasks/ward.h"

#include "core/base/backoff.h"
#include "core/base/check.h"

#include <stdlib.h>
#include <string.h>

/* Without a cause, a configuration is surveyed this often, or less often if the host has too many keys for the rate. */
#define ROUTINE_NS (30 * SECOND)
enum { ROUTINE_KEYS_PER_S = 500 };
/* Even with a cause, a rest follows each survey, so that the host's surveys stay below these rates on average. */
enum { REST_KEYS_PER_S = 10000, REST_FAILURES_PER_S = 500, REST_BYTES_PER_S = 4 << 20 };
/* A survey that leaves something lacking is repeated after this time. */
#define AGAIN_NS (3 * SECOND)
/* A write that the host seems to have missed may still be on its way. */
#define MISSED_NS (5 * SECOND)
/* The timeout of a listing doubles with each failure. */
static const struct backoff listing_backoff = {.first_ns = 4 * SECOND, .max_ns = 16 * SECOND};
/* The other members of a configuration that was never decided may be gone for good. After so many failed listings, a
 * pending one is tried only as often as in routine. */
enum { PENDING_FAILURE_COUNT = 2 };
/* How often the mender looks whether a register that it names as lost or corrupt has been written. */
#define WATCH_NS SECOND
/* The interval at which repairs look whether their notes are committed, and the delay after the engine had no room. */
#define POLL_NS UINT64_C(2000000)
#define BUSY_NS UINT64_C(50000000)
/* Look-ups in one inspect(), since the driver has other work, too. */
enum { LOOKUP_COUNT_MAX = 256 };
/* The limits are what one pool gets (places.h). */
enum {
    SHARED_SURVEY_COUNT = SURVEY_COUNT_MAX * 3 / 2,
    SHARED_JOB_COUNT = REPAIR_COUNT_MAX * 3 / 2,
    JOB_COUNT_MAX = SHARED_JOB_COUNT + PLACES_OWN_COUNT,
};

struct job {
    struct repair repair;
    struct ward *ward;
    bool is_of_survey;
    enum lack_kind first_lack; /* where the ward counts it */
};

struct mender {
    struct task task;
    unsigned ward_count;
    struct ward **wards; /* ascending by slot */
    unsigned active_count;
    struct ward **active; /* those with something to do or to report; the others cost no time */
    uint64_t plan_ns;     /* no survey is due before */
    unsigned turn;        /* the ward that is served first */
    struct map *map;      /* counted */
    struct place_list surveys;
    struct survey_pace pace;
    bool lacks_place; /* a survey that is due */
    struct place_list repairs;
    struct job jobs[JOB_COUNT_MAX];
    bool has_work; /* for step() */
    struct returns returns;
    struct returns surveyed_returns; /* the surveys for these are planned */
    struct mender_counters counters;
};

static bool is_idle(const struct ward *ward)
{
    return ward->survey.state == SURVEY_OFF && lacks_total(ward->repair_counts) == 0;
}

static void activate(struct mender *mender, struct ward *ward)
{
    if (!ward->is_active)
        mender->active[mender->active_count++] = ward;
    ward->is_active = true;
}

static void set_due(struct mender *mender, struct ward *ward, uint64_t due_ns)
{
    ward->due_ns = due_ns;
    mender->plan_ns = u64_min(mender->plan_ns, due_ns);
}

static void ward_destroy(struct ward *ward)
{
    survey_fini(&ward->survey);
    slice_unref(&ward->post.descriptor);
    free(ward);
}

static void fini(struct task *task)
{
    struct mender *mender = (struct mender *)task;
    for (unsigned i = 0; i < JOB_COUNT_MAX; i++)
        repair_fini(&mender->jobs[i].repair);
    for (unsigned i = 0; i < mender->ward_count; i++)
        ward_destroy(mender->wards[i]);
    map_unref(mender->map);
    free(mender->wards);
    free(mender->active);
}

/* ---------------------------------------------------------------- loading */

/* The position of a slot's ward, or where it belongs. */
static unsigned position_of(const struct mender *mender, uint32_t slot)
{
    unsigned low = 0;
    for (unsigned high = mender->ward_count; low < high;) {
        const unsigned middle = (low + high) / 2;
        if (mender->wards[middle]->post.slot < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct ward *find_ward(const struct mender *mender, uint32_t slot)
{
    const unsigned at = position_of(mender, slot);
    return at < mender->ward_count && mender->wards[at]->post.slot == slot ? mender->wards[at] : NULL;
}

static enum areg_error add_ward(struct mender *mender, unsigned at, const struct config_entry *entry)
{
    struct config config;
    struct ward **wards = realloc(mender->wards, (mender->ward_count + 1) * sizeof(struct ward *));
    if (!wards)
        return AREG_ENOMEM;
    mender->wards = wards;
    struct ward **active = realloc(mender->active, (mender->ward_count + 1) * sizeof(struct ward *));
    if (!active)
        return AREG_ENOMEM;
    mender->active = active;
    struct ward *ward = calloc(1, sizeof *ward);
    if (!ward)
        return AREG_ENOMEM;
    config_entry_decode(entry, &config);
    ward->post = (struct post){.slot = entry->slot,
                               .shard = config.shard,
                               .id = config.id,
                               .code = config.code,
                               .is_decided = config.kind >= POOL_DECIDED,
                               .is_holder = voters_has(code_holders(config.code), entry->member_index),
                               .descriptor = slice_ref(entry->descriptor),
                               .task = &mender->task};
    ward->config_index = config.index;
    ward->is_unchecked = !mender->task.is_loaded;
    /* A later configuration that the host joins while it runs is filled by the transfer. */
    ward->is_catching_up = !mender->task.is_loaded || config.index == 0;
    memmove(wards + at + 1, wards + at, (mender->ward_count++ - at) * sizeof(struct ward *));
    wards[at] = ward;
    return AREG_OK;
}

static void set_state(struct mender *mender, struct ward *ward, bool is_stored, bool is_final)
{
    if (ward->is_stored == is_stored && ward->post.is_final == is_final)
        return;
    set_due(mender, ward, is_final && !ward->post.is_final ? 0 : ward->due_ns);
    activate(mender, ward);
    ward->is_stored = is_stored;
    ward->post.is_final = is_final;
}

/* Both the wards and the snapshot ascend by slot. */
static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct mender *mender = (struct mender *)task;
    unsigned at = 0;
    task->wake_ns = 0;
    mender->returns = input->returns;
    map_unref(mender->map);
    mender->map = map_ref(input->configs->map);
    for (uint32_t i = 0; i < input->configs->joined_count; i++) {
        const struct config_entry *entry = &input->configs->joined[i];
        if (entry->next == LINK_FINALIZED || entry->must_register)
            continue;
        while (at < mender->ward_count && mender->wards[at]->post.slot < entry->slot)
            set_state(mender, mender->wards[at++], false, false);
        const bool has_ward = at < mender->ward_count && mender->wards[at]->post.slot == entry->slot;
        if (!has_ward && add_ward(mender, at, entry) != AREG_OK)
            return AREG_ENOMEM;
        set_state(mender, mender->wards[at++], true, entry->is_final);
    }
    while (at < mender->ward_count)
        set_state(mender, mender->wards[at++], false, false);
    return AREG_OK;
}

/* ---------------------------------------------------------------- when to survey */

/* A pending configuration is surveyed only for flaws: after a start, and while it has some. */
static bool needs_surveys(const struct ward *ward)
{
    return ward->post.is_final || (ward->is_stored && (ward->is_unchecked || lacks_total(ward->left.counts) > 0));
}

static void survey_soon(struct mender *mender, struct ward *ward, uint64_t at_ns)
{
    ward->handoff_pause_ns = 0;
    set_due(mender, ward, u64_min(ward->due_ns, u64_max(at_ns, ward->rested_ns)));
    mender->task.wake_ns = 0;
}

static void survey_after_returns(struct mender *mender, uint64_t now_ns)
{
    for (unsigned i = 0; i < mender->ward_count; i++) {
        struct config config;
        CHECK(config_decode(mender->wards[i]->post.descriptor, &config) == AREG_OK);
        for (unsigned j = 0; j < config.member_count; j++) {
            const unsigned bucket = return_bucket(&config.members[j].id);
            if (mender->returns.counts[bucket] != mender->surveyed_returns.counts[bucket])
                survey_soon(mender, mender->wards[i], now_ns);
        }
    }
    mender->surveyed_returns = mender->returns;
}

static void check_soon(struct mender *mender, struct ward *ward, uint64_t now_ns)
{
    ward->is_unchecked = true;
    activate(mender, ward);
    survey_soon(mender, ward, now_ns);
}

static void survey_after_overflow(struct mender *mender, const struct suspect *overflow, uint64_t now_ns)
{
    for (unsigned i = 0; i < mender->ward_count; i++) {
        if (overflow->dropped_slots & suspect_slot_bit(mender->wards[i]->post.slot))
            check_soon(mender, mender->wards[i], now_ns);
        else
            survey_soon(mender, mender->wards[i], now_ns);
    }
}

static void take_ask(struct mender *mender)
{
    mender->task.is_asked = false;
    for (unsigned i = 0; i < mender->ward_count; i++) {
        mender->wards[i]->is_asked = mender->wards[i]->post.is_final;
        set_due(mender, mender->wards[i], 0);
        activate(mender, mender->wards[i]);
    }
}

static void begin_survey(struct mender *mender, struct ward *ward)
{
    activate(mender, ward);
    survey_begin(&ward->survey, &mender->pace);
    ward->survey.is_filling = !ward->post.is_final;
    place_list_take(&mender->surveys, ward->post.shard);
    ward->failed = ward->stray = (struct lacks){0};
    ward->due_ns = UINT64_MAX;
    ward->rest_ns = 0;
    ward->is_serving_ask = ward->is_asked;
    ward->is_checking = ward->is_unchecked;
    ward->is_asked = ward->is_unchecked = false;
}

static uint64_t routine_pause_ns(const struct mender *mender)
{
    uint64_t key_count = 0;
    for (unsigned i = 0; i < mender->ward_count; i++)
        key_count += mender->wards[i]->key_count;
    return u64_max(ROUTINE_NS, key_count * (SECOND / ROUTINE_KEYS_PER_S));
}

/* Configurations share the rates, so a rest includes those of the others that rest now. */
static uint64_t shared_rest_ns(const struct mender *mender, const struct ward *ward, uint64_t now_ns)
{
    uint64_t rest_ns = 0;
    for (unsigned i = 0; i < mender->ward_count; i++)
        if (mender->wards[i] == ward || mender->wards[i]->rested_ns > now_ns)
            rest_ns += mender->wards[i]->rest_ns;
    return rest_ns;
}

static void end_survey(struct mender *mender, struct ward *ward, uint64_t now_ns)
{
    const bool is_whole = ward->survey.state == SURVEY_ENDED;
    ward->key_count = ward->survey.key_count;
    ward->rest_ns += ward->key_count * (SECOND / REST_KEYS_PER_S);
    uint64_t pause_ns = routine_pause_ns(mender);
    ward_note_survey(ward);
    ward->handoff_pause_ns = u64_min(u64_max(2 * ward->handoff_pause_ns, AGAIN_NS), pause_ns);
    ward->awaits_members = ward->survey.awaits_members;
    if (ward->awaits_members)
        pause_ns = ward->handoff_pause_ns;
    if (!is_whole || lacks_total(ward->left.counts) > 0 || ward->survey.awaits_repairs)
        pause_ns = AGAIN_NS;
    ward->listing_failure_count = is_whole ? 0 : ward->listing_failure_count + 1;
    if (!ward->post.is_final && ward->listing_failure_count > PENDING_FAILURE_COUNT)
        pause_ns = ROUTINE_NS;
    ward->rested_ns = now_ns + shared_rest_ns(mender, ward, now_ns);
    set_due(mender, ward, ward->is_asked ? now_ns : u64_max(u64_min(ward->due_ns, now_ns + pause_ns), ward->rested_ns));
    ward->is_asked |= ward->is_serving_ask && !is_whole;
    ward->is_serving_ask = false;
    survey_fini(&ward->survey);
    place_list_give(&mender->surveys, ward->post.shard);
    mender->plan_ns = mender->lacks_place ? 0 : mender->plan_ns;
}

/* ---------------------------------------------------------------- repairs */

/* A number that changes when the register is written, also in a pending successor. */
static uint64_t tag_sum_of(const struct mender *mender, const struct ward *ward, struct slice key,
                           struct store_txn *txn)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < mender->ward_count; i++) {
        const struct post *post = &mender->wards[i]->post;
        struct stored_register held;
        if (post->shard == ward->post.shard && store_register_get(txn, post->slot, key, &held) == AREG_OK &&
            held.entry_count > 0)
            sum += held.entries[held.entry_count - 1].entry.tag.z;
    }
    return sum;
}

static bool may_repair(const struct mender *mender, const struct ward *ward)
{
    return place_list_allows(&mender->repairs, places_for(mender->map, ward->post.shard), SHARED_JOB_COUNT);
}

/* may_repair() must hold. */
static void begin_repair(struct mender *mender, struct ward *ward, struct slice key, enum lack_kind lack,
                         bool is_of_survey)
{
    activate(mender, ward);
    for (struct job *job = mender->jobs; job < mender->jobs + JOB_COUNT_MAX; job++) {
        if (job->repair.state == REPAIR_FREE || job->ward != ward || !slice_equal(job->repair.key, key))
            continue;
        job->is_of_survey |= is_of_survey; /* It is being repaired already. */
        if (lack >= LACK_HOLLOW && lack > job->first_lack) {
            ward->repair_counts[job->first_lack]--;
            ward->repair_counts[lack]++;
            job->first_lack = lack;
        }
        if (lack >= LACK_HOLLOW && lack > job->repair.lack)
            job->repair.lack = lack;
        return;
    }
    const struct slice copy = slice_copy(key);
    if (!copy.owner) {
        ward_note_failure(ward, is_of_survey, lack, key, 0);
        return;
    }
    struct job *job = mender->jobs;
    while (job->repair.state != REPAIR_FREE)
        job++;
    repair_init(&job->repair, &ward->post, copy, lack);
    job->ward = ward;
    job->is_of_survey = is_of_survey;
    job->first_lack = lack;
    ward->repair_counts[lack]++;
    place_list_take(&mender->repairs, ward->post.shard);
}

static void end_repair(struct mender *mender, struct job *job, struct store_txn *txn, uint64_t now_ns)
{
    const struct repair *repair = &job->repair;
    struct ward *ward = job->ward;
    if (repair->stored_count > 0) {
        ward->has_fetched_missing |= job->first_lack == LACK_MISSING;
        ward->rebuilt_count += repair->stored_count;
        ward->news_ns = now_ns + SECOND;
        mender->counters.fragment_count += repair->stored_count;
        mender->counters.fragment_bytes += repair->stored_bytes;
    } else if (!repair->has_handed_back) {
        ward->rest_ns += SECOND / REST_FAILURES_PER_S + repair_busy_bytes(repair) * SECOND / REST_BYTES_PER_S;
    }
    if (repair->lack != LACK_NOTHING) {
        ward_note_hollow(ward, repair->hollow);
        ward_note_failure(ward, job->is_of_survey, repair->lack, repair->key,
                          tag_sum_of(mender, ward, repair->key, txn));
        survey_soon(mender, ward, now_ns + AGAIN_NS);
    }
    ward->repair_counts[job->first_lack]--;
    place_list_give(&mender->repairs, ward->post.shard);
    repair_fini(&job->repair);
}

/* ---------------------------------------------------------------- working */

static bool has_input(const struct task *task)
{
    return suspects_are_waiting(replica_suspects(task->host->replica));
}

/*
 * A corrupt record has no room for a mark, so every request reports it again, also those of repairs. Once the ward
 * counts such registers, its surveys repeat, and find the others.
 */
static void take_suspect(struct mender *mender, struct ward *ward, struct slice key, struct store_txn *txn)
{
    struct stored_register held;
    struct lacks lacks;
    if (store_register_get(txn, ward->post.slot, key, &held) != AREG_ECORRUPT) {
        begin_repair(mender, ward, key, LACK_DAMAGED, false);
        return;
    }
    ward_count_lacks(ward, &lacks);
    if (lacks.counts[LACK_BAD_RECORD] + lacks.counts[LACK_LOST] == 0)
        begin_repair(mender, ward, key, LACK_BAD_RECORD, false);
}

/* The host has just had no room, so the repair is left to a survey. */
static void take_hollow(struct mender *mender, struct ward *ward, const struct suspect *suspect, uint64_t now_ns)
{
    activate(mender, ward);
    ward_note_hollow(ward, suspect->hollow);
    ward_note_failure(ward, false, LACK_HOLLOW, suspect->key, 0);
    survey_soon(mender, ward, now_ns + AGAIN_NS);
}

/* During an outage, every write brings handoffs. Their surveys are planned already, with growing pauses. */
static void take_missed(struct mender *mender, struct ward *ward, const struct suspect *suspect, uint64_t now_ns)
{
    if (!suspect->is_early_handoff || !ward->awaits_members)
        survey_soon(mender, ward, now_ns + MISSED_NS);
}

static void take_suspects(struct mender *mender, struct store_txn *txn, uint64_t now_ns)
{
    struct suspect suspect;
    while (suspects_take(replica_suspects(mender->task.host->replica), &suspect)) {
        struct ward *ward = find_ward(mender, suspect.slot);
        if (suspect.slot == 0)
            survey_after_overflow(mender, &suspect, now_ns);
        else if (ward && suspect.key.bytes == 0)
            take_missed(mender, ward, &suspect, now_ns);
        else if (ward && suspect.hollow.bits)
            take_hollow(mender, ward, &suspect, now_ns);
        else if (ward && !may_repair(mender, ward)) /* The survey finds its mark. */
            check_soon(mender, ward, now_ns);
        else if (ward && ward->is_stored)
            take_suspect(mender, ward, suspect.key, txn);
        slice_unref(&suspect.key);
    }
}

/* An admin who has replaced the registers that the host names must not wait for the rest after a long survey. */
static void watch_examples(struct mender *mender, struct ward *ward, struct store_txn *txn, uint64_t now_ns)
{
    const struct examples *examples = &ward->left.examples;
    if (ward->survey.state != SURVEY_OFF || examples->lack < LACK_BAD_RECORD)
        return;
    if (now_ns >= ward->watch_ns) {
        struct slice key;
        uint64_t sum = 0;
        for (size_t cursor = 0; examples_next(examples, &cursor, &key);)
            sum += tag_sum_of(mender, ward, key, txn);
        if (sum != examples->tag_sum)
            set_due(mender, ward, now_ns);
        ward->watch_ns = now_ns + WATCH_NS;
    }
    task_wake_at(&mender->task, ward->watch_ns);
}

static bool may_read(const struct mender *mender, const struct ward *ward)
{
    return ward->survey.state == SURVEY_READING && (ward->survey.is_counting || may_repair(mender, ward));
}

static void inspect_ward(struct mender *mender, struct ward *ward, struct store_txn *txn, uint64_t now_ns,
                         unsigned *lookup_count)
{
    struct survey *survey = &ward->survey;
    const bool is_outdated = survey->is_filling ? !ward->is_stored : !ward->post.is_final;
    if (is_outdated && survey->state != SURVEY_OFF && survey->state != SURVEY_LISTING)
        survey->state = SURVEY_FAILED;
    for (; may_read(mender, ward) && *lookup_count < LOOKUP_COUNT_MAX; ++*lookup_count) {
        struct slice key;
        const uint64_t key_count = survey->key_count;
        const enum lack_kind lack = survey_read(survey, &ward->post, txn, &key);
        mender->counters.compared_count += survey->key_count - key_count;
        if (lack != LACK_NOTHING)
            begin_repair(mender, ward, key, lack, true);
    }
    if ((survey->state == SURVEY_ENDED || survey->state == SURVEY_FAILED) && lacks_total(ward->repair_counts) == 0)
        end_survey(mender, ward, now_ns);
    watch_examples(mender, ward, txn, now_ns);
    ward_note_missing(ward, now_ns);
    if (may_read(mender, ward))
        mender->task.wake_ns = 0;
    else if (ward->news_ns > now_ns)
        task_wake_at(&mender->task, ward->news_ns);
}

static void plan_surveys(struct mender *mender, uint64_t now_ns)
{
    struct places refused = {0};
    uint64_t next_ns = mender->plan_ns > now_ns ? mender->plan_ns : UINT64_MAX;
    mender->lacks_place &= mender->plan_ns > now_ns;
    for (unsigned i = 0; i < mender->ward_count && mender->plan_ns <= now_ns; i++) {
        struct ward *ward = mender->wards[(mender->turn + i) % mender->ward_count];
        if (ward->survey.state != SURVEY_OFF || !needs_surveys(ward))
            continue;
        if (ward->due_ns > now_ns) {
            next_ns = u64_min(next_ns, ward->due_ns);
        } else if (!places_are_for_pool_of(&refused, ward->post.shard)) {
            const struct places wanted = places_for(mender->map, ward->post.shard);
            if (place_list_allows(&mender->surveys, wanted, SHARED_SURVEY_COUNT)) {
                begin_survey(mender, ward);
            } else {
                refused = wanted;
                mender->lacks_place = true;
            }
        }
    }
    mender->plan_ns = next_ns;
    task_wake_at(&mender->task, next_ns);
}

static bool is_quiet(const struct ward *ward)
{
    return is_idle(ward) && !ward->is_catching_up && !ward->is_unchecked && !ward->is_asked &&
           ward->left.examples.lack == LACK_NOTHING && ward->rebuilt_count == 0 && lacks_total(ward->told_counts) == 0;
}

/* Take the quiet wards out of `active`, and destroy the retired ones. */
static void drop_quiet(struct mender *mender)
{
    unsigned kept_count = 0;
    for (unsigned i = 0; i < mender->active_count; i++) {
        struct ward *ward = mender->active[i];
        ward->is_active = ward->is_stored ? !is_quiet(ward) : !is_idle(ward);
        if (ward->is_active) {
            mender->active[kept_count++] = ward;
        } else if (!ward->is_stored) {
            const unsigned at = position_of(mender, ward->post.slot);
            memmove(mender->wards + at, mender->wards + at + 1, (--mender->ward_count - at) * sizeof(struct ward *));
            ward_destroy(ward);
        }
    }
    mender->active_count = kept_count;
}

static void tell_news(struct mender *mender, struct ward *ward, uint64_t now_ns)
{
    ward->told_counts[LACK_DOUBT] = ward->left.counts[LACK_DOUBT]; /* That is no news. */
    const bool has_changed = memcmp(ward->told_counts, ward->left.counts, sizeof ward->told_counts) != 0;
    if (!is_idle(ward) || !ward->is_stored || ward->news_ns > now_ns || (!has_changed && ward->rebuilt_count == 0))
        return;
    const struct mender_news news = {ward->post.shard, ward->rebuilt_count, has_changed, ward->left};
    task_emit(&mender->task, &(struct task_effect){.kind = TASK_EFFECT_REPAIRED, .repaired = news});
    ward->rebuilt_count = 0;
    memcpy(ward->told_counts, ward->left.counts, sizeof ward->told_counts);
}

static void inspect(struct task *task, const struct task_turn *turn, struct store_txn *txn)
{
    struct mender *mender = (struct mender *)task;
    const uint64_t now_ns = turn->now_ns;
    unsigned lookup_count = 0;
    mender->has_work = true;
    if (task->is_asked)
        take_ask(mender);
    if (!returns_equal(&mender->returns, &mender->surveyed_returns))
        survey_after_returns(mender, now_ns);
    for (struct job *job = mender->jobs; job < mender->jobs + JOB_COUNT_MAX; job++) {
        struct repair *repair = &job->repair;
        repair_inspect(repair, txn, now_ns);
        if (repair->state == REPAIR_ENDED)
            end_repair(mender, job, txn, now_ns);
        else if (repair->state != REPAIR_FREE && repair->step == REPAIR_STORE)
            task_wake_at(&mender->task, now_ns + POLL_NS);
    }
    take_suspects(mender, txn, now_ns);
    mender->turn++;
    for (unsigned i = 0; i < mender->active_count; i++)
        inspect_ward(mender, mender->active[(mender->turn + i) % mender->active_count], txn, now_ns, &lookup_count);
    plan_surveys(mender, now_ns);
    for (unsigned i = 0; i < mender->active_count; i++)
        tell_news(mender, mender->active[i], now_ns);
    drop_quiet(mender);
}

/* The fetches of one pool must not keep out those of another. */
static bool is_pool_fetching(const struct mender *mender, uint32_t shard)
{
    const struct places places = places_for(mender->map, shard);
    for (const struct job *job = mender->jobs; job < mender->jobs + JOB_COUNT_MAX; job++)
        if (repair_busy_bytes(&job->repair) > 0 && places_are_for_pool_of(&places, job->ward->post.shard))
            return true;
    return false;
}

/* Returns false if the engine has had no room. */
static bool submit_repairs(struct mender *mender, struct client *client, uint64_t now_ns)
{
    uint64_t busy_bytes = 0;
    for (unsigned i = 0; i < JOB_COUNT_MAX; i++)
        busy_bytes += repair_busy_bytes(&mender->jobs[i].repair);
    for (unsigned i = 0; i < JOB_COUNT_MAX; i++) {
        struct repair *repair = &mender->jobs[(mender->turn + i) % JOB_COUNT_MAX].repair;
        if (repair->state == REPAIR_DUE && repair->due_ns > now_ns) {
            task_wake_at(&mender->task, repair->due_ns);
            continue;
        }
        if (repair->state != REPAIR_DUE || (repair->step == REPAIR_FETCH && busy_bytes >= REPAIR_BYTES_MAX &&
                                            is_pool_fetching(mender, repair->post->shard)))
            continue;
        if (!repair_submit(repair, client, now_ns))
            return false;
        busy_bytes += repair_busy_bytes(repair);
    }
    return true;
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct mender *mender = (struct mender *)task;
    if (!mender->has_work)
        return;
    bool has_room = submit_repairs(mender, client, now_ns);
    for (unsigned i = 0; i < mender->active_count && has_room; i++) {
        struct ward *ward = mender->active[(mender->pace.turn + i) % mender->active_count];
        const uint64_t patience_ns = backoff_ns(listing_backoff, ward->listing_failure_count);
        if (ward->survey.state == SURVEY_DUE && survey_due_ns(&ward->survey) > now_ns)
            task_wake_at(&mender->task, survey_due_ns(&ward->survey));
        else if (ward->survey.state == SURVEY_DUE)
            has_room = survey_submit(&ward->survey, &ward->post, client, now_ns, patience_ns);
    }
    mender->has_work = !has_room;
    if (!has_room)
        task_wake_at(&mender->task, now_ns + BUSY_NS);
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct mender *mender = (struct mender *)task;
    for (unsigned i = 0; i < JOB_COUNT_MAX; i++) {
        struct repair *repair = &mender->jobs[i].repair;
        if (repair->state == REPAIR_RUNNING && repair->id == done->id)
            repair_done(repair, done);
    }
    for (unsigned i = 0; i < mender->active_count && done->kind == CLIENT_LIST; i++) {
        struct survey *survey = &mender->active[i]->survey;
        if (survey->state == SURVEY_LISTING && survey->id == done->id)
            survey_done(survey, &mender->active[i]->post, now_ns, done);
    }
}

/* ---------------------------------------------------------------- figures */

static void fill_status(const struct task *task, struct task_status *status)
{
    const struct mender *mender = (const struct mender *)task;
    struct lacks lacks;
    *status = (struct task_status){.scrub = status->scrub,
                                   .rebalancer = status->rebalancer,
                                   .expiry = status->expiry,
                                   .garbage = status->garbage,
                                   .usage = status->usage,
                                   .is_asked = task->is_asked,
                                   .counters = mender->counters};
    if (mender->turn == 0) { /* It has not looked at any shard yet. */
        status->shards[status->shard_count++] = (struct reported_lacks){.is_catching_up = true, .is_unchecked = true};
        return;
    }
    for (int has_lost = 1; has_lost >= 0; has_lost--) { /* These come first, in case not all fit. */
        for (unsigned i = 0; i < mender->active_count; i++) {
            const struct ward *ward = mender->active[i];
            status->is_asked |= ward->post.is_final && (ward->is_asked || ward->is_serving_ask);
            if (!ward->is_stored || is_quiet(ward))
                continue;
            ward_count_lacks(ward, &lacks);
            lacks.counts[LACK_DOUBT] = 0;
            if ((lacks.counts[LACK_LOST] > 0) == has_lost)
                ward_report(status, ward, &lacks);
        }
    }
}

static void check(const struct task *task)
{
    const struct mender *mender = (const struct mender *)task;
    uint64_t repair_count = 0;
    unsigned survey_count = 0;
    for (unsigned i = 0; i < mender->active_count; i++) {
        const struct ward *ward = mender->active[i];
        CHECK(ward->is_active && (!ward->is_serving_ask || ward->survey.state != SURVEY_OFF));
        repair_count += lacks_total(ward->repair_counts);
        survey_count += ward->survey.state != SURVEY_OFF;
    }
    /* Only an active ward gives its places back. */
    CHECK(repair_count == mender->repairs.count && survey_count == mender->surveys.count);
}

const struct task_type repair_task = {
    .name = "repair",
    .state_bytes = sizeof(struct mender),
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .has_input = has_input,
    .read = inspect,
    .step = step,
    .done = take_outcome,
    .status = fill_status,
    .check = check,
};
