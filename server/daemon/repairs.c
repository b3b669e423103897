#include "server/daemon/repairs.h"

#include "client/lib/handle.h"
#include "core/os/clock.h"

#include <stdlib.h>

struct repairs {
    struct repairs_options with;
    struct mender *mender;
    struct scrub_thread *scrub;
    atomic_uint asked_count; /* requests for a survey */
    unsigned taken_count;    /* of these, those that the mender has got */
    pthread_mutex_t lock;    /* for the rest */
    unsigned served_count;
    struct repair_figures figures;
};

static void ask_for_survey(void *arg)
{
    struct repairs *repairs = arg;
    atomic_fetch_add(&repairs->asked_count, 1);
    repairs->with.wake(repairs->with.arg);
}

enum areg_error repairs_create(struct repairs **repairs, const struct repairs_options *options)
{
    struct repairs *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    struct host *host = options->host;
    const struct registration self = {.host = host->id, .incarnation = host->incarnation};
    const struct scrub_options scrub = {.host = host, .jobs = options->jobs, .ended = ask_for_survey, .arg = made};
    made->with = *options;
    made->figures = (struct repair_figures){.shard_count = 1, .shards[0].is_catching_up = true};
    pthread_mutex_init(&made->lock, NULL);
    made->mender = mender_create(&self, replica_suspects(host->replica));
    if (!made->mender || scrub_start(&made->scrub, &scrub) != AREG_OK) {
        repairs_destroy(made);
        return AREG_ENOMEM;
    }
    *repairs = made;
    return AREG_OK;
}

void repairs_destroy(struct repairs *repairs)
{
    if (!repairs)
        return;
    scrub_stop(repairs->scrub);
    mender_destroy(repairs->mender);
    pthread_mutex_destroy(&repairs->lock);
    free(repairs);
}

struct mender *repairs_mender(struct repairs *repairs)
{
    return repairs->mender;
}

/* ---------------------------------------------------------------- figures */

static void add_shard(struct repair_figures *figures, const struct shard_lacks *found)
{
    unsigned at = 0;
    while (at < figures->named_count && figures->shards[at].shard != found->shard)
        at++;
    struct reported_lacks *sum = &figures->shards[at];
    figures->shard_count += at == figures->shard_count;
    figures->named_count += at == figures->named_count && at < REPORTED_SHARD_COUNT_MAX;
    sum->shard = found->shard;
    sum->is_catching_up |= found->is_catching_up;
    if (found->missing_since_ns != 0 && (sum->missing_since_ns == 0 || found->missing_since_ns < sum->missing_since_ns))
        sum->missing_since_ns = found->missing_since_ns;
    for (unsigned i = 0; i < LACK_COUNT; i++)
        sum->counts[i] += found->lacks.counts[i];
    if (found->lacks.examples.lack > figures->examples.lack) {
        figures->example_shard = found->shard;
        figures->examples = found->lacks.examples;
    }
}

static void publish_figures(struct repairs *repairs)
{
    struct repair_figures figures = {.counters = *mender_counters(repairs->mender)};
    struct shard_lacks found;
    for (int has_lost = 1; has_lost >= 0; has_lost--) /* These come first, in case not all fit. */
        for (unsigned cursor = 0; mender_next_lacks(repairs->mender, &cursor, &found);)
            if ((found.lacks.counts[LACK_LOST] > 0) == has_lost)
                add_shard(&figures, &found);
    pthread_mutex_lock(&repairs->lock);
    repairs->figures = figures;
    if (!mender_is_asked(repairs->mender))
        repairs->served_count = repairs->taken_count;
    pthread_mutex_unlock(&repairs->lock);
}

/* In the order in which a request passes from the scrub to the mender, so that it is never missed between them. */
void repairs_figures(struct repairs *repairs, struct repair_figures *figures)
{
    const struct scrub_state scrub = scrub_state(repairs->scrub);
    pthread_mutex_lock(&repairs->lock);
    *figures = repairs->figures;
    figures->is_asked = repairs->served_count != atomic_load(&repairs->asked_count);
    pthread_mutex_unlock(&repairs->lock);
    figures->scrub = scrub;
}

/* ---------------------------------------------------------------- working */

void repairs_turn(struct repairs *repairs)
{
    struct host *host = repairs->with.host;
    struct mender *mender = repairs->mender;
    struct store_txn *txn;
    struct request note;
    struct mender_news news;
    const unsigned asked_count = atomic_load(&repairs->asked_count);
    if (asked_count != repairs->taken_count)
        mender_ask(mender);
    repairs->taken_count = asked_count;
    const bool is_due = mender_is_due(mender, clock_now_ns()) && store_begin(host->store, STORE_READ, &txn) == AREG_OK;
    if (is_due) {
        mender_inspect(mender, txn, clock_now_ns());
        store_abort(txn);
    }
    hub_lock(repairs->with.client);
    mender_step(mender, repairs->with.client->engine, clock_now_ns());
    hub_unlock(repairs->with.client);
    if (!is_due)
        return;
    /* If the writer has no room for a note, its repair fails, and the next survey repeats it. */
    while (mender_next_note(mender, clock_now_ns(), &note))
        work_queue_offer_note(repairs->with.jobs, &note);
    while (mender_next_news(mender, clock_now_ns(), &news))
        troubles_note_repairs(&host->troubles, clock_now_ns(), &host->id, &news);
    publish_figures(repairs);
}

void repairs_ask(struct repairs *repairs, bool reads_fragments)
{
    if (reads_fragments)
        scrub_ask(repairs->scrub);
    else
        ask_for_survey(repairs);
}

void repairs_set_pace(struct repairs *repairs, struct scrub_pace pace)
{
    scrub_set_pace(repairs->scrub, pace);
}
