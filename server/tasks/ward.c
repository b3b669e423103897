#include "server/tasks/ward.h"

#include "core/base/minmax.h"
#include "core/plant.h"

uint64_t lacks_total(const uint64_t counts[LACK_COUNT])
{
    uint64_t total = 0;
    for (unsigned i = 0; i < LACK_COUNT; i++)
        total += counts[i];
    return total;
}

void ward_note_failure(struct ward *ward, bool is_of_survey, enum lack_kind lack, struct slice key, uint64_t tag_sum)
{
    if (is_of_survey) {
        lacks_add(&ward->failed, lack, key, tag_sum);
        return;
    }
    lacks_add(&ward->stray, lack, key, tag_sum);
    lacks_add(&ward->left, lack, key, tag_sum);
}

/* Only a repair starts the clock: a survey also counts abandoned writes, and writes that are on their way. */
void ward_note_missing(struct ward *ward, uint64_t now_ns)
{
    const uint64_t sure_count = ward->left.counts[LACK_MISSING] + ward->failed.counts[LACK_MISSING];
    if (sure_count + ward->survey.ahead_counts[LACK_MISSING] + ward->repair_counts[LACK_MISSING] == 0)
        ward->missing_since_ns = 0;
    else if (ward->missing_since_ns == 0 && (sure_count > 0 || ward->has_fetched_missing))
        ward->missing_since_ns = now_ns;
    ward->has_fetched_missing = false;
}

void ward_note_hollow(struct ward *ward, struct voters positions)
{
    ward->hollow = voters_union(ward->hollow, positions);
    ward->survey.hollow = voters_union(ward->survey.hollow, positions);
}

/* Both may count the same registers. */
static void keep_flaws(struct lacks *lacks, const struct lacks *other)
{
    for (unsigned i = LACK_HOLLOW; i <= LACK_BAD_RECORD; i++) {
        if (other->counts[i] > 0 && lacks->examples.lack < other->examples.lack)
            lacks->examples = other->examples;
        lacks->counts[i] = u64_max(lacks->counts[i], other->counts[i]);
    }
}

void ward_note_survey(struct ward *ward)
{
    if (ward->survey.state == SURVEY_ENDED) {
        ward->left = ward->failed.examples.lack >= ward->stray.examples.lack ? ward->failed : ward->stray;
        ward->hollow = (struct voters){0};
        ward->is_catching_up &= ward->survey.is_filling;
    } else {
        ward->is_unchecked |= ward->is_checking;
    }
    ward->is_checking = false;
    ward->hollow = voters_union(ward->hollow, ward->survey.hollow);
    keep_flaws(&ward->left, &ward->failed);
    keep_flaws(&ward->left, &ward->stray);
}

/* ---------------------------------------------------------------- figures */

/*
 * While a survey counts, the result of the last one stands, unless there is more already.
 * While it repairs, values that were lost count as lost until it has come to them.
 */
static void estimate_lacks(const struct ward *ward, struct lacks *lacks)
{
    const struct survey *survey = &ward->survey;
    *lacks = survey->state == SURVEY_OFF ? ward->left : ward->failed;
    for (unsigned i = 0; i < LACK_COUNT; i++)
        lacks->counts[i] += survey->ahead_counts[i] + ward->repair_counts[i];
    if (survey->state == SURVEY_OFF)
        return;
    if (survey->is_counting && lacks_total(lacks->counts) <= lacks_total(ward->left.counts)) {
        *lacks = ward->left;
        return;
    }
    for (unsigned i = LACK_BAD_RECORD; i >= LACK_DOUBT && lacks->counts[LACK_LOST] < ward->left.counts[LACK_LOST];
         i--) {
        const uint64_t count = u64_min(ward->left.counts[LACK_LOST] - lacks->counts[LACK_LOST],
                                       survey->ahead_counts[i] + ward->repair_counts[i]);
        lacks->counts[i] -= count;
        lacks->counts[LACK_LOST] += count;
    }
    if (lacks->examples.lack < ward->left.examples.lack)
        lacks->examples = ward->left.examples;
}

void ward_count_lacks(const struct ward *ward, struct lacks *lacks)
{
    estimate_lacks(ward, lacks);
    if (ward->survey.state == SURVEY_OFF)
        return;
    /* The estimate goes by totals, in which many missing values would hide one flaw. */
    keep_flaws(lacks, ward->survey.is_counting ? &ward->left : &ward->stray);
    for (unsigned i = LACK_HOLLOW; i <= LACK_BAD_RECORD; i++) {
        const uint64_t count = ward->survey.ahead_counts[i] + ward->repair_counts[i];
        lacks->counts[i] = u64_max(lacks->counts[i], count - u64_min(count, ward->left.counts[LACK_LOST]));
    }
}

/* A shard with a pending change has two wards. */
void ward_report(struct task_status *status, const struct ward *ward, const struct lacks *lacks)
{
    const bool is_catching_up = ward->post.is_final && ward->is_catching_up;
    const bool is_unchecked = ward->is_unchecked || (ward->is_checking && ward->survey.is_counting);
    if (!is_catching_up && !is_unchecked && lacks_total(lacks->counts) == 0)
        return;
    unsigned at = 0;
    while (at < status->named_count && status->shards[at].shard != ward->post.shard)
        at++;
    struct reported_lacks *sum = &status->shards[at];
    status->shard_count += at == status->shard_count;
    status->named_count += at == status->named_count && at < REPORTED_SHARD_COUNT_MAX;
    sum->shard = ward->post.shard;
    sum->is_catching_up |= is_catching_up;
    if (is_unchecked && (!sum->is_unchecked || ward->config_index < sum->unchecked_index))
        sum->unchecked_index = ward->config_index;
    sum->is_unchecked |= is_unchecked;
    if (lacks->counts[LACK_HOLLOW] > 0 && !PLANTED(PLANT_HOLLOW_NOT_REPORTED))
        sum->hollow = voters_union(sum->hollow, voters_union(ward->hollow, ward->survey.hollow));
    if (ward->missing_since_ns != 0 && (sum->missing_since_ns == 0 || ward->missing_since_ns < sum->missing_since_ns))
        sum->missing_since_ns = ward->missing_since_ns;
    for (unsigned i = 0; i < LACK_COUNT; i++)
        sum->counts[i] += lacks->counts[i];
    if (lacks->examples.lack > status->examples.lack) {
        status->example_shard = ward->post.shard;
        status->examples = lacks->examples;
    }
}
