#include "net/link/throttle.h"

#include "core/base/minmax.h"

/* How long the throttle stays on after a small operation. Renewing makes the driver look at all operations, so it is
 * not done after each one. */
#define LINGER_NS UINT64_C(25000000)
#define RENEW_NS UINT64_C(5000000)

/* How long the throttle remembers what a program has done. */
#define RECENT_NS UINT64_C(1000000000)

/* A slow operation widens the gap as much as 200 fast ones narrow it, so the gap settles where one in 200 is slow. */
#define WIDEN_NS UINT64_C(160000)
#define NARROW_NS (WIDEN_NS / 200)

/* The estimate rises 32 times as fast as it falls, so it settles where one sample in 33 is above it. */
static void learn(struct throttle *throttle, enum throttle_kind kind, uint64_t latency_ns)
{
    enum { FIRST_COUNT = 8 };
    uint64_t *usual_ns = &throttle->usual_ns[kind];
    /* It starts from the fastest of the first samples, because the very first includes the time to connect. */
    if (throttle->first_count[kind] < FIRST_COUNT)
        *usual_ns = throttle->first_count[kind]++ == 0 ? latency_ns : u64_min(*usual_ns, latency_ns);
    else if (latency_ns > *usual_ns)
        *usual_ns += *usual_ns / 8 + 1;
    else
        *usual_ns -= *usual_ns / 256;
}

static bool is_renewal_due(const struct throttle *throttle, uint64_t now_ns)
{
    return throttle->gap_ns > 0 && now_ns >= throttle->renewed_ns + RENEW_NS;
}

bool throttle_note_small(struct throttle *throttle, enum throttle_kind kind, uint64_t begin_ns, uint64_t now_ns)
{
    const uint64_t latency_ns = now_ns - begin_ns;
    throttle->small_ns = now_ns;
    throttle->has_met_piece |= throttle->piece_ns >= begin_ns;
    if (throttle->piece_ns == 0 || throttle->piece_ns + LINGER_NS < begin_ns) {
        learn(throttle, kind, latency_ns);
        /* The first pieces of the next large value must find the throttle on. */
        return is_renewal_due(throttle, now_ns);
    }
    /* If operations are slow even with the widest gap, pieces are not the cause: the usual latency has changed. */
    const bool is_widest = throttle->gap_ns == THROTTLE_GAP_NS_MAX && throttle_is_on(throttle, begin_ns);
    const bool is_slow = latency_ns > 2 * throttle->usual_ns[kind];
    if (is_widest || (!is_slow && throttle->piece_ns < begin_ns))
        learn(throttle, kind, latency_ns);
    if (is_slow)
        throttle->gap_ns = u64_min(throttle->gap_ns + WIDEN_NS, THROTTLE_GAP_NS_MAX);
    else
        throttle->gap_ns -= u64_min(throttle->gap_ns, NARROW_NS);
    return is_renewal_due(throttle, now_ns);
}

uint64_t throttle_hurry_ns(uint64_t begin_ns, uint64_t deadline_ns)
{
    return deadline_ns > begin_ns ? begin_ns + (deadline_ns - begin_ns) / 4 : begin_ns;
}

void throttle_renew(struct throttle *throttle, uint64_t now_ns, uint64_t hurry_ns)
{
    throttle->renewed_ns = now_ns;
    if (throttle->has_met_piece && hurry_ns != UINT64_MAX)
        throttle->overlap_ns = now_ns;
    throttle->has_met_piece = false;
    /* A program that runs its small and large operations one after the other would only slow itself down. */
    if (throttle->overlap_ns > 0 && now_ns < throttle->overlap_ns + RECENT_NS)
        throttle->until_ns = now_ns + LINGER_NS;
    throttle_end_by(throttle, hurry_ns);
}

void throttle_end_by(struct throttle *throttle, uint64_t end_ns)
{
    throttle->until_ns = u64_min(throttle->until_ns, end_ns);
}

void throttle_note_piece(struct throttle *throttle, uint64_t now_ns)
{
    if (throttle)
        throttle->piece_ns = now_ns;
}

bool throttle_is_on(const struct throttle *throttle, uint64_t now_ns)
{
    return throttle && now_ns < throttle->until_ns;
}

bool throttle_allows_bulk(const struct throttle *throttle, uint64_t now_ns)
{
    return throttle && (throttle->small_ns == 0 || now_ns >= throttle->small_ns + RECENT_NS);
}

uint64_t throttle_reserve(struct throttle *throttle, uint64_t now_ns)
{
    const uint64_t slot_ns = u64_min(throttle->free_ns > now_ns ? throttle->free_ns : now_ns, throttle->until_ns);
    throttle->free_ns = slot_ns + throttle->gap_ns;
    return slot_ns;
}
