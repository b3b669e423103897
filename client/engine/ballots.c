#include "client/engine/ballots.h"

#include "client/engine/follow_up.h"
#include "core/base/backoff.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"

/* A round that took longer than this, and than a reply may take, has met an outage. It does not lengthen the pauses. */
#define ROUND_NS_USUAL_MAX UINT64_C(20000000)
/* The time from one look to the next, while hosts answer at once although the key has an intent. */
#define WAIT_NS_MIN UINT64_C(1000000)
#define WAIT_NS_MAX UINT64_C(20000000)

enum {
    /* Ballots rise by a random step of up to this, so that no handle wins all ties by its `w`. */
    BALLOT_STEP_MAX = 4,
    /* Each pause makes that step four times as large, up to so many times. */
    BALLOT_GROWTH_COUNT_MAX = 5,
    /* A ballot's z modulo this tells rivals how long to wait for its put: see patience_ns_of(). */
    PATIENCE_COUNT = BALLOT_STEP_Z,
    /* The random part of a pause lasts at most so many rounds. */
    PAUSE_ROUND_COUNT_MAX = 64,
};

/* Without this wait, fast writers would overtake every put of a large value or over a slow link. */
static uint64_t patience_ns_of(uint64_t z)
{
    return z % PATIENCE_COUNT ? ROUND_NS_USUAL_MAX << z % PATIENCE_COUNT : 0;
}

static uint64_t patience_for(uint64_t put_ns)
{
    uint64_t patience = 0;
    while (put_ns > ROUND_NS_USUAL_MAX && patience + 1 < PATIENCE_COUNT && patience_ns_of(patience) < 2 * put_ns)
        patience++;
    return patience;
}

/* The longer an operation has paused, the further the others have advanced, and the larger its step must be. */
void ballots_raise(struct client *client, struct operation *operation)
{
    struct decision *decision = &operation->decision;
    const struct tag floor = PLANTED(PLANT_DROP_LOW_BALLOT) ? TAG_ZERO : config_floor(&decision->view->config);
    const struct tag largest = tag_max(tag_max(decision->promised, decision->newest), tag_max(decision->ballot, floor));
    const uint64_t growth_count = u64_min(decision->pause_count, BALLOT_GROWTH_COUNT_MAX);
    const uint64_t step = 1 + random_below(&client->random, (uint64_t)BALLOT_STEP_MAX << 2 * growth_count);
    if (decision->ballot.w == 0)
        follow_up_choose_w(client, operation);
    decision->ballot.z = (largest.z / PATIENCE_COUNT + step) * PATIENCE_COUNT + patience_for(decision->put_ns);
}

uint64_t ballots_end_of_pause(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct decision *decision = &operation->decision;
    const uint64_t left_ns = operation->deadline_ns > now_ns ? operation->deadline_ns - now_ns : 0;
    const uint64_t round_ns = u64_min(decision->round_ns, ROUND_NS_USUAL_MAX + peer_hedge_ns(client));
    const struct backoff backoff = {.first_ns = 2 * round_ns, .max_ns = PAUSE_ROUND_COUNT_MAX * round_ns};
    const uint64_t spread_ns = u64_min(backoff_ns(backoff, decision->pause_count), left_ns / 8);
    const bool is_awaited = decision_has_rival(decision) && !tag_equal(decision->promised, decision->outwaited);
    const uint64_t asked_ns = is_awaited ? patience_ns_of(decision->promised.z) : 0;
    const uint64_t patience_ns = u64_min(asked_ns, left_ns / 2);
    if (patience_ns == asked_ns && is_awaited)
        decision->outwaited = decision->promised;
    return now_ns + 1 + round_ns + patience_ns + random_below(&client->random, 1 + spread_ns);
}

/* Hosts keep each look after the first. Those of 0.3.0 do not, nor does any if the intent is in the predecessor. */
uint64_t ballots_end_of_wait(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    const struct decision *decision = &operation->decision;
    if (decision->wait_count == 1)
        return now_ns;
    const uint64_t spread_ns = u64_min(2 * WAIT_NS_MIN * decision->wait_count, WAIT_NS_MAX - WAIT_NS_MIN);
    return u64_max(now_ns, decision->step_ns + WAIT_NS_MIN + random_below(&client->random, spread_ns));
}
