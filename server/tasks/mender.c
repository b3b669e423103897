#include "server/tasks/mender.h"

#include "core/minmax.h"
#include "server/dap/config.h"
#include "server/tasks/survey.h"

#include <stdlib.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)
/* Without a cause, a configuration is surveyed this often, or less often if the host has too many keys for the rate. */
#define ROUTINE_NS (30 * SECOND_NS)
enum { ROUTINE_KEYS_PER_S = 500 };
/* Even with a cause, a rest follows each survey, so that the host's surveys stay below these rates on average. */
enum { REST_KEYS_PER_S = 10000, REST_FAILURES_PER_S = 500, REST_BYTES_PER_S = 4 << 20 };
/* A survey that leaves something lacking is repeated after this time. */
#define AGAIN_NS (3 * SECOND_NS)
/* A write that the host seems to have missed may still be on its way. */
#define MISSED_NS (5 * SECOND_NS)
/* A host that has not answered greetings for this long may have been cut off, or this one may have been. */
#define SILENCE_NS (3 * SECOND_NS)
/* The first timeout of a listing. It doubles with each failure. */
#define LISTING_NS (4 * SECOND_NS)
enum { LISTING_DOUBLINGS_MAX = 2 };
/* The interval at which repairs look whether their notes are committed, and the delay after the engine had no room. */
#define POLL_NS UINT64_C(2000000)
#define BUSY_NS UINT64_C(50000000)
/* Look-ups in one mender_inspect(), since the driver has other work, too. */
enum { LOOKUP_COUNT_MAX = 256 };

/** A configuration in the mender's care. */
struct ward {
    struct post post;
    bool is_stored; /* if not, it is dropped when its last operation has ended */
    bool is_final;  /* only then is it surveyed: a pending one is still being filled */
    bool is_catching_up;
    bool is_asked;       /* the next survey serves mender_ask() */
    bool is_serving_ask; /* the running one does */
    struct survey survey;
    uint64_t due_ns;    /* of the next survey */
    uint64_t rested_ns; /* no cause but mender_ask() makes it earlier than this */
    uint64_t rest_ns;   /* what the running or the last survey costs, with its failed repairs */
    uint64_t key_count; /* of the last survey */
    unsigned listing_failure_count;
    uint64_t repair_counts[LACK_COUNT]; /* under way */
    struct lacks left;                  /* by the last survey, and by repairs since */
    struct lacks failed;                /* so far in the running survey */
    struct lacks stray; /* by repairs of suspects meanwhile; the survey may or may not come to the same registers */
    uint64_t missing_since_ns;
    bool has_fetched_missing; /* since the last note_missing() */
    uint64_t rebuilt_count;   /* since the last news */
    uint64_t news_ns;         /* the next news wait until then, in case more follows */
    uint64_t told_counts[LACK_COUNT];
};

struct task {
    struct repair repair;
    struct ward *ward;
    bool is_of_survey;
    enum lack first_lack; /* where the ward counts it */
};

struct mender {
    struct registration self;
    struct suspects *suspects;
    bool has_loaded;
    unsigned ward_count;
    struct ward **wards; /* ascending by slot */
    unsigned turn;       /* the ward that is served first */
    unsigned survey_count;
    unsigned task_count;
    struct task tasks[REPAIR_COUNT_MAX];
    uint64_t wake_ns;
    bool has_work;                        /* for mender_step() */
    uint64_t told_ns[2 * HOST_COUNT_MAX]; /* of the engine's peers, at the last step */
    struct mender_counters counters;
};

static uint64_t total_of(const uint64_t counts[LACK_COUNT])
{
    uint64_t total = 0;
    for (unsigned i = 0; i < LACK_COUNT; i++)
        total += counts[i];
    return total;
}

struct mender *mender_create(const struct registration *self, struct suspects *suspects)
{
    struct mender *mender = calloc(1, sizeof *mender);
    if (!mender)
        return NULL;
    mender->self = *self;
    mender->suspects = suspects;
    mender->wake_ns = UINT64_MAX;
    return mender;
}

static void ward_destroy(struct ward *ward)
{
    survey_fini(&ward->survey);
    slice_unref(&ward->post.descriptor);
    free(ward);
}

void mender_destroy(struct mender *mender)
{
    if (!mender)
        return;
    for (unsigned i = 0; i < REPAIR_COUNT_MAX; i++)
        repair_fini(&mender->tasks[i].repair);
    for (unsigned i = 0; i < mender->ward_count; i++)
        ward_destroy(mender->wards[i]);
    free(mender->wards);
    free(mender);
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

static enum areg_error add_ward(struct mender *mender, uint32_t slot, const struct config *config,
                                struct slice descriptor)
{
    const unsigned own = (unsigned)config_member_index(config, &mender->self.host);
    const unsigned at = position_of(mender, slot);
    struct ward **wards = realloc(mender->wards, (mender->ward_count + 1) * sizeof(struct ward *));
    if (!wards)
        return AREG_ENOMEM;
    mender->wards = wards;
    struct ward *ward = calloc(1, sizeof *ward);
    if (!ward)
        return AREG_ENOMEM;
    ward->post = (struct post){.slot = slot,
                               .shard = config->shard,
                               .id = config->id,
                               .code = config->code,
                               .is_decided = config->is_decided,
                               .is_holder = voters_has(code_holders(config->code), own),
                               .descriptor = slice_copy(descriptor),
                               .self = &mender->self};
    if (!ward->post.descriptor.owner) {
        free(ward);
        return AREG_ENOMEM;
    }
    /* A later configuration that the host joins while it runs is filled by the transfer. */
    ward->is_catching_up = !mender->has_loaded || config->index == 0;
    memmove(wards + at + 1, wards + at, (mender->ward_count++ - at) * sizeof(struct ward *));
    wards[at] = ward;
    return AREG_OK;
}

/* Add a ward if the host serves the configuration (docs/internals/protocol.md, "Who may answer"). */
static enum areg_error add_if_served(struct mender *mender, struct store_txn *txn, uint32_t slot,
                                     struct slice descriptor)
{
    struct config config;
    uint64_t incarnations[MEMBER_COUNT_MAX];
    const int own =
        config_decode(descriptor, &config) == AREG_OK ? config_member_index(&config, &mender->self.host) : -1;
    if (own < 0)
        return AREG_OK;
    if (config.member_count > 1 && config.members[own].incarnation == 0) {
        const enum areg_error error = store_incarnations_get(txn, slot, incarnations);
        if (error != AREG_OK || incarnations[own] == 0)
            return error;
    }
    return add_ward(mender, slot, &config, descriptor);
}

static enum areg_error load_ward(struct mender *mender, struct store_txn *txn, uint32_t slot, struct slice descriptor)
{
    struct link link;
    enum areg_error error = store_link_get(txn, slot, &link);
    const bool is_retired = error == AREG_OK && link.status == LINK_FINALIZED;
    if (error == AREG_OK && !is_retired && !find_ward(mender, slot))
        error = add_if_served(mender, txn, slot, descriptor);
    struct ward *ward = find_ward(mender, slot);
    if (error != AREG_OK || !ward)
        return error;
    ward->is_stored = !is_retired;
    error = config_final_get(txn, ward->post.shard, &link);
    ward->is_final = error == AREG_OK && link.status == LINK_FINALIZED && slice_equal(link.descriptor, descriptor);
    return error;
}

/* The store deletes a configuration only at the host's start, so every ward's slot is visited. */
enum areg_error mender_load(struct mender *mender, struct store_txn *txn)
{
    enum areg_error error = AREG_OK;
    struct slice descriptor;
    for (uint32_t slot = 1; !error && (error = store_config_next(txn, &slot, &descriptor)) == AREG_OK; slot++)
        error = load_ward(mender, txn, slot, descriptor);
    mender->wake_ns = 0;
    mender->has_loaded |= error == AREG_ENOTFOUND;
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* ---------------------------------------------------------------- when to survey */

static void survey_soon(struct mender *mender, struct ward *ward, uint64_t at_ns)
{
    ward->due_ns = u64_min(ward->due_ns, u64_max(at_ns, ward->rested_ns));
    mender->wake_ns = 0;
}

static void survey_all_soon(struct mender *mender, uint64_t at_ns)
{
    for (unsigned i = 0; i < mender->ward_count; i++)
        survey_soon(mender, mender->wards[i], at_ns);
}

void mender_ask(struct mender *mender)
{
    for (unsigned i = 0; i < mender->ward_count; i++) {
        mender->wards[i]->is_asked = mender->wards[i]->is_final;
        mender->wards[i]->due_ns = 0;
    }
    mender->wake_ns = 0;
}

bool mender_is_asked(const struct mender *mender)
{
    for (unsigned i = 0; i < mender->ward_count; i++)
        if (mender->wards[i]->is_final && (mender->wards[i]->is_asked || mender->wards[i]->is_serving_ask))
            return true;
    return false;
}

/* After a partition or a pause, nobody tells a host what it has missed. And a member's return may end a loss. */
static void watch_returns(struct mender *mender, const struct client *client, uint64_t now_ns)
{
    for (unsigned i = 0; i < client_peer_count(client); i++) {
        const uint64_t told_ns = client_peer_name(client, i).told_ns;
        if (mender->told_ns[i] != 0 && told_ns > mender->told_ns[i] + SILENCE_NS)
            survey_all_soon(mender, now_ns);
        mender->told_ns[i] = told_ns;
    }
}

static void begin_survey(struct mender *mender, struct ward *ward)
{
    survey_begin(&ward->survey);
    mender->survey_count++;
    ward->failed = ward->stray = (struct lacks){0};
    ward->due_ns = UINT64_MAX;
    ward->rest_ns = 0;
    ward->is_serving_ask = ward->is_asked;
    ward->is_asked = false;
}

static uint64_t routine_pause_ns(const struct mender *mender)
{
    uint64_t key_count = 0;
    for (unsigned i = 0; i < mender->ward_count; i++)
        key_count += mender->wards[i]->key_count;
    return u64_max(ROUTINE_NS, key_count * (SECOND_NS / ROUTINE_KEYS_PER_S));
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
    ward->rest_ns += ward->key_count * (SECOND_NS / REST_KEYS_PER_S);
    uint64_t pause_ns = routine_pause_ns(mender);
    if (is_whole) {
        ward->left = ward->failed.examples.lack >= ward->stray.examples.lack ? ward->failed : ward->stray;
        ward->is_catching_up = false;
    }
    if (!is_whole || total_of(ward->left.counts) > 0)
        pause_ns = AGAIN_NS;
    ward->listing_failure_count = is_whole ? 0 : ward->listing_failure_count + 1;
    ward->rested_ns = now_ns + shared_rest_ns(mender, ward, now_ns);
    ward->due_ns = ward->is_asked ? now_ns : u64_max(u64_min(ward->due_ns, now_ns + pause_ns), ward->rested_ns);
    ward->is_asked |= ward->is_serving_ask && !is_whole;
    ward->is_serving_ask = false;
    survey_fini(&ward->survey);
    mender->survey_count--;
}

/* ---------------------------------------------------------------- repairs */

static void add_lack(struct lacks *lacks, enum lack lack, struct slice key)
{
    struct examples *examples = &lacks->examples;
    lacks->counts[lack]++;
    if (lack > examples->lack)
        *examples = (struct examples){.lack = lack};
    struct bytes_writer writer =
        bytes_writer_on(examples->keys + examples->used_bytes, sizeof examples->keys - examples->used_bytes);
    bytes_put_text(&writer, key.at, key.bytes);
    if (lack < examples->lack || examples->count == EXAMPLE_COUNT_MAX || writer.failed)
        return;
    examples->used_bytes += writer.used_bytes;
    examples->count++;
}

static void note_failure(struct ward *ward, bool is_of_survey, enum lack lack, struct slice key)
{
    if (is_of_survey) {
        add_lack(&ward->failed, lack, key);
        return;
    }
    add_lack(&ward->stray, lack, key);
    add_lack(&ward->left, lack, key);
}

/* There must be a free task. */
static void begin_repair(struct mender *mender, struct ward *ward, struct slice key, enum lack lack, bool is_of_survey)
{
    for (struct task *task = mender->tasks; task < mender->tasks + REPAIR_COUNT_MAX; task++) {
        if (task->repair.state == REPAIR_FREE || task->ward != ward || !slice_equal(task->repair.key, key))
            continue;
        task->is_of_survey |= is_of_survey; /* It is being repaired already. */
        return;
    }
    const struct slice copy = lack == LACK_BAD_RECORD ? (struct slice){0} : slice_copy(key);
    if (!copy.owner) {
        note_failure(ward, is_of_survey, lack, key);
        return;
    }
    struct task *task = mender->tasks;
    while (task->repair.state != REPAIR_FREE)
        task++;
    repair_init(&task->repair, &ward->post, copy, lack);
    task->ward = ward;
    task->is_of_survey = is_of_survey;
    task->first_lack = lack;
    ward->repair_counts[lack]++;
    mender->task_count++;
}

static void end_repair(struct mender *mender, struct task *task, uint64_t now_ns)
{
    const struct repair *repair = &task->repair;
    struct ward *ward = task->ward;
    if (repair->has_stored) {
        ward->has_fetched_missing |= task->first_lack == LACK_MISSING;
        ward->rebuilt_count++;
        ward->news_ns = now_ns + SECOND_NS;
        mender->counters.fragment_count++;
        mender->counters.fragment_bytes += repair->stored_bytes;
    } else {
        ward->rest_ns += SECOND_NS / REST_FAILURES_PER_S + repair_busy_bytes(repair) * SECOND_NS / REST_BYTES_PER_S;
    }
    if (repair->lack != LACK_NOTHING) {
        note_failure(ward, task->is_of_survey, repair->lack, repair->key);
        survey_soon(mender, ward, now_ns + AGAIN_NS);
    }
    ward->repair_counts[task->first_lack]--;
    mender->task_count--;
    repair_fini(&task->repair);
}

static void take_suspects(struct mender *mender, uint64_t now_ns)
{
    struct suspect suspect;
    while (mender->task_count < REPAIR_COUNT_MAX && suspects_take(mender->suspects, &suspect)) {
        struct ward *ward = find_ward(mender, suspect.slot);
        if (suspect.slot == 0)
            survey_all_soon(mender, now_ns);
        else if (ward && suspect.key.bytes == 0)
            survey_soon(mender, ward, now_ns + MISSED_NS);
        else if (ward && ward->is_stored)
            begin_repair(mender, ward, suspect.key, LACK_DAMAGED, false);
        slice_unref(&suspect.key);
    }
}

/* ---------------------------------------------------------------- working */

bool mender_is_due(const struct mender *mender, uint64_t now_ns)
{
    return mender_wake_ns(mender) <= now_ns;
}

uint64_t mender_wake_ns(const struct mender *mender)
{
    const bool may_take = mender->has_loaded && mender->task_count < REPAIR_COUNT_MAX;
    return may_take && suspects_are_waiting(mender->suspects) ? 0 : mender->wake_ns;
}

/*
 * What the host lacks now. While a survey counts, the result of the last one stands, unless there is more already.
 * While it repairs, values that were lost count as lost until it has come to them.
 */
static void count_lacks(const struct ward *ward, struct lacks *lacks)
{
    const struct survey *survey = &ward->survey;
    *lacks = survey->state == SURVEY_OFF ? ward->left : ward->failed;
    for (unsigned i = 0; i < LACK_COUNT; i++)
        lacks->counts[i] += survey->ahead_counts[i] + ward->repair_counts[i];
    if (survey->state == SURVEY_OFF)
        return;
    if (survey->is_counting && total_of(lacks->counts) <= total_of(ward->left.counts)) {
        *lacks = ward->left;
        return;
    }
    for (unsigned i = LACK_DAMAGED; i >= LACK_MISSING && lacks->counts[LACK_LOST] < ward->left.counts[LACK_LOST]; i--) {
        const uint64_t count = u64_min(ward->left.counts[LACK_LOST] - lacks->counts[LACK_LOST],
                                       survey->ahead_counts[i] + ward->repair_counts[i]);
        lacks->counts[i] -= count;
        lacks->counts[LACK_LOST] += count;
    }
    if (lacks->examples.lack < ward->left.examples.lack)
        lacks->examples = ward->left.examples;
}

/* Only a repair starts the clock: a survey also counts abandoned writes, and writes that are on their way. */
static void note_missing(struct ward *ward, uint64_t now_ns)
{
    const uint64_t sure_count = ward->left.counts[LACK_MISSING] + ward->failed.counts[LACK_MISSING];
    if (sure_count + ward->survey.ahead_counts[LACK_MISSING] + ward->repair_counts[LACK_MISSING] == 0)
        ward->missing_since_ns = 0;
    else if (ward->missing_since_ns == 0 && (sure_count > 0 || ward->has_fetched_missing))
        ward->missing_since_ns = now_ns;
    ward->has_fetched_missing = false;
}

static bool may_read(const struct mender *mender, const struct survey *survey)
{
    return survey->state == SURVEY_READING && (survey->is_counting || mender->task_count < REPAIR_COUNT_MAX);
}

static void inspect_ward(struct mender *mender, struct ward *ward, struct store_txn *txn, uint64_t now_ns,
                         unsigned *lookup_count)
{
    struct survey *survey = &ward->survey;
    if (!ward->is_final && survey->state != SURVEY_OFF && survey->state != SURVEY_LISTING)
        survey->state = SURVEY_FAILED;
    for (; may_read(mender, survey) && *lookup_count < LOOKUP_COUNT_MAX; ++*lookup_count) {
        struct slice key;
        const uint64_t key_count = survey->key_count;
        const enum lack lack = survey_read(survey, &ward->post, txn, &key);
        mender->counters.compared_count += survey->key_count - key_count;
        if (lack != LACK_NOTHING)
            begin_repair(mender, ward, key, lack, true);
    }
    if ((survey->state == SURVEY_ENDED || survey->state == SURVEY_FAILED) && total_of(ward->repair_counts) == 0)
        end_survey(mender, ward, now_ns);
    note_missing(ward, now_ns);
    if (may_read(mender, survey))
        mender->wake_ns = 0;
    else if (ward->news_ns > now_ns)
        mender->wake_ns = u64_min(mender->wake_ns, ward->news_ns);
}

static void plan_surveys(struct mender *mender, uint64_t now_ns)
{
    for (unsigned i = 0; i < mender->ward_count && mender->survey_count < SURVEY_COUNT_MAX; i++) {
        struct ward *ward = mender->wards[(mender->turn + i) % mender->ward_count];
        if (!ward->is_final || ward->survey.state != SURVEY_OFF)
            continue;
        if (ward->due_ns <= now_ns)
            begin_survey(mender, ward);
        else
            mender->wake_ns = u64_min(mender->wake_ns, ward->due_ns);
    }
}

static void drop_retired(struct mender *mender)
{
    unsigned kept_count = 0;
    for (unsigned i = 0; i < mender->ward_count; i++) {
        struct ward *ward = mender->wards[i];
        if (ward->is_stored || ward->survey.state != SURVEY_OFF || total_of(ward->repair_counts) > 0)
            mender->wards[kept_count++] = ward;
        else
            ward_destroy(ward);
    }
    mender->ward_count = kept_count;
}

void mender_inspect(struct mender *mender, struct store_txn *txn, uint64_t now_ns)
{
    unsigned lookup_count = 0;
    mender->wake_ns = UINT64_MAX;
    mender->has_work = true;
    for (struct task *task = mender->tasks; task < mender->tasks + REPAIR_COUNT_MAX; task++) {
        struct repair *repair = &task->repair;
        repair_inspect(repair, txn, now_ns);
        if (repair->state == REPAIR_ENDED)
            end_repair(mender, task, now_ns);
        else if (repair->state != REPAIR_FREE && repair->step == REPAIR_STORE)
            mender->wake_ns = u64_min(mender->wake_ns, now_ns + POLL_NS);
    }
    if (mender->has_loaded)
        take_suspects(mender, now_ns);
    mender->turn++;
    for (unsigned i = 0; i < mender->ward_count; i++)
        inspect_ward(mender, mender->wards[(mender->turn + i) % mender->ward_count], txn, now_ns, &lookup_count);
    drop_retired(mender);
    plan_surveys(mender, now_ns);
}

/* Returns false if the engine has had no room. */
static bool submit_repairs(struct mender *mender, struct client *client, uint64_t now_ns)
{
    uint64_t busy_bytes = 0;
    for (unsigned i = 0; i < REPAIR_COUNT_MAX; i++)
        busy_bytes += repair_busy_bytes(&mender->tasks[i].repair);
    for (unsigned i = 0; i < REPAIR_COUNT_MAX; i++) {
        struct repair *repair = &mender->tasks[(mender->turn + i) % REPAIR_COUNT_MAX].repair;
        const bool has_to_wait = repair->step == REPAIR_FETCH && busy_bytes >= REPAIR_BYTES_MAX;
        if (repair->state != REPAIR_DUE || repair->step == REPAIR_STORE || has_to_wait)
            continue;
        if (!repair_submit(repair, client, now_ns))
            return false;
        busy_bytes += repair_busy_bytes(repair);
    }
    return true;
}

void mender_step(struct mender *mender, struct client *client, uint64_t now_ns)
{
    watch_returns(mender, client, now_ns);
    if (!mender->has_work)
        return;
    bool has_room = submit_repairs(mender, client, now_ns);
    for (unsigned i = 0; i < mender->ward_count && has_room; i++) {
        struct ward *ward = mender->wards[i];
        const uint64_t patience_ns = LISTING_NS << u64_min(ward->listing_failure_count, LISTING_DOUBLINGS_MAX);
        if (ward->survey.state == SURVEY_DUE)
            has_room = survey_submit(&ward->survey, &ward->post, client, now_ns, patience_ns);
    }
    mender->has_work = !has_room;
    if (!has_room)
        mender->wake_ns = u64_min(mender->wake_ns, now_ns + BUSY_NS);
}

bool mender_done(struct mender *mender, struct client_done *done)
{
    for (unsigned i = 0; i < REPAIR_COUNT_MAX && mender->task_count > 0; i++) {
        struct repair *repair = &mender->tasks[i].repair;
        if (repair->state != REPAIR_RUNNING || repair->step == REPAIR_STORE || repair->id != done->id)
            continue;
        repair_done(repair, done);
        mender->wake_ns = 0;
        return true;
    }
    for (unsigned i = 0; i < mender->ward_count && done->kind == CLIENT_LIST; i++) {
        struct survey *survey = &mender->wards[i]->survey;
        if (survey->state != SURVEY_LISTING || survey->id != done->id)
            continue;
        survey_done(survey, done);
        mender->wake_ns = 0;
        return true;
    }
    return false;
}

bool mender_next_note(struct mender *mender, uint64_t now_ns, struct request *note)
{
    for (unsigned i = 0; i < REPAIR_COUNT_MAX && mender->task_count > 0; i++)
        if (repair_take_note(&mender->tasks[i].repair, now_ns, note))
            return true;
    return false;
}

/* ---------------------------------------------------------------- figures */

bool examples_next(const struct examples *examples, size_t *cursor, struct slice *key)
{
    struct bytes_reader reader = bytes_reader_on(examples->keys + *cursor, examples->used_bytes - *cursor);
    *key = bytes_get_text(&reader);
    *cursor = examples->used_bytes - reader.left_bytes;
    return !reader.failed;
}

bool mender_next_lacks(const struct mender *mender, unsigned *cursor, struct shard_lacks *lacks)
{
    while (*cursor < mender->ward_count) {
        const struct ward *ward = mender->wards[(*cursor)++];
        if (!ward->is_catching_up && ward->survey.state == SURVEY_OFF && ward->left.examples.lack == LACK_NOTHING &&
            total_of(ward->repair_counts) == 0)
            continue;
        lacks->shard = ward->post.shard;
        lacks->is_catching_up = ward->is_final && ward->is_catching_up;
        lacks->missing_since_ns = ward->missing_since_ns;
        count_lacks(ward, &lacks->lacks);
        if (ward->is_stored && (lacks->is_catching_up || total_of(lacks->lacks.counts) > 0))
            return true;
    }
    return false;
}

const struct mender_counters *mender_counters(const struct mender *mender)
{
    return &mender->counters;
}

bool mender_next_news(struct mender *mender, uint64_t now_ns, struct mender_news *news)
{
    for (unsigned i = 0; i < mender->ward_count; i++) {
        struct ward *ward = mender->wards[i];
        if (ward->survey.state != SURVEY_OFF || total_of(ward->repair_counts) > 0 || ward->news_ns > now_ns ||
            !ward->is_stored)
            continue;
        const bool has_changed = memcmp(ward->told_counts, ward->left.counts, sizeof ward->told_counts) != 0;
        if (!has_changed && ward->rebuilt_count == 0)
            continue;
        *news = (struct mender_news){.shard = ward->post.shard,
                                     .rebuilt_count = ward->rebuilt_count,
                                     .has_changed = has_changed,
                                     .lacks = ward->left};
        ward->rebuilt_count = 0;
        memcpy(ward->told_counts, ward->left.counts, sizeof ward->told_counts);
        return true;
    }
    return false;
}
