#include "reconfig/placement/placement.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/random.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

/* Stop trying exchanges after this many failures, because each attempt scans all slots. */
enum { EXCHANGE_FAILURE_MAX = 16 };

/* A host and its slot counts during placement. */
struct bin {
    uint64_t hash; /* of its id: bins are sorted by it, so that the order of the list does not matter */
    unsigned host; /* its index in the list */
    unsigned rack;
    unsigned machine;
    bool is_down;
    uint64_t weight;
    uint64_t target; /* slots that it should have */
    uint64_t held;   /* slots that it has */
    uint64_t busy;   /* held slots in busy positions */
    uint64_t wanted; /* slots that it lacked in the beginning */
    uint64_t given;  /* how many of `wanted` it has received */
};

/* A recipient in apportion(): a rack, a machine within a rack, or a host within a machine. */
struct share {
    uint64_t hash;
    uint64_t weight;
    uint64_t slots_max;
    uint64_t held;
    uint64_t target;
    uint64_t rest; /* the remainder of the division that gave `target` */
    bool is_full;  /* its share by weight is capped at `slots_max` */
};

/* The hosts of one machine in one rack. */
struct machine_bins {
    unsigned rack;
    unsigned count;
    struct share share;
};

struct placing {
    struct placement_rules rules;
    unsigned bin_count;
    struct bin *bins;
    unsigned rack_count;
    unsigned machine_count;
    struct machine_bins *machines;
    unsigned rack_members_max;    /* members of one shard in one rack */
    unsigned machine_members_max; /* and on one machine */
    uint16_t *members;            /* the bin index of each slot */
    uint16_t *before;             /* `members` at the start */
    uint64_t wanted;              /* of all bins */
    uint64_t given;
};

static uint16_t *slot_of(const struct placing *placing, uint32_t shard, unsigned position)
{
    return &placing->members[(size_t)shard * placing->rules.member_count + position];
}

/* ---------------------------------------------------------------- shares */

/* The order for handing out the slots left by rounding down: first to recipients that already hold more than their
 * target, then by largest remainder. */
static bool comes_before(const struct share *a, const struct share *b)
{
    const bool a_keeps = a->held > a->target;
    const bool b_keeps = b->held > b->target;
    if (a_keeps != b_keeps)
        return a_keeps;
    return a->rest != b->rest ? a->rest > b->rest : a->hash < b->hash;
}

/* Divide `total` slots by weight, with no share above its maximum. The maxima must add up to at least `total`. */
static void apportion(struct share *shares, unsigned share_count, uint64_t total)
{
    uint64_t weight = 0;
    for (unsigned i = 0; i < share_count; i++) {
        shares[i].is_full = false;
        weight += shares[i].weight;
    }
    /* Capping one share raises the others, which may then reach their caps, too. */
    for (bool is_settled = false; !is_settled;) {
        is_settled = true;
        for (unsigned i = 0; i < share_count; i++) {
            struct share *share = &shares[i];
            if (share->is_full || total * share->weight < share->slots_max * weight)
                continue;
            share->is_full = true;
            share->target = share->slots_max;
            share->rest = 0;
            total -= share->slots_max;
            weight -= share->weight;
            is_settled = false;
            break;
        }
    }
    uint64_t left = total;
    for (unsigned i = 0; i < share_count; i++) {
        struct share *share = &shares[i];
        if (share->is_full)
            continue;
        share->target = total * share->weight / weight;
        share->rest = total * share->weight % weight;
        left -= share->target;
    }
    for (; left > 0; left--) {
        struct share *first = NULL;
        for (unsigned i = 0; i < share_count; i++)
            if (shares[i].rest > 0 && (!first || comes_before(&shares[i], first)))
                first = &shares[i];
        CHECK(first != NULL);
        first->target++;
        first->rest = 0;
    }
}

/* Whether the limits allow a full shard. `in_racks` is room for a count for each rack. */
static bool has_enough_hosts(const struct placing *placing, unsigned *in_racks)
{
    unsigned found = 0;
    memset(in_racks, 0, placing->rack_count * sizeof *in_racks);
    for (unsigned i = 0; i < placing->machine_count; i++)
        in_racks[placing->machines[i].rack] += u64_min(placing->machines[i].count, placing->machine_members_max);
    for (unsigned i = 0; i < placing->rack_count; i++)
        found += u64_min(in_racks[i], placing->rack_members_max);
    return found >= placing->rules.member_count;
}

/* Find the lowest limit of members in one rack that still allows a full shard, and then that for one machine. */
static void set_limits(struct placing *placing, unsigned *in_racks)
{
    placing->machine_members_max = placing->rules.member_count;
    for (placing->rack_members_max = 1; !has_enough_hosts(placing, in_racks); placing->rack_members_max++)
        CHECK(placing->rack_members_max < placing->rules.member_count);
    for (placing->machine_members_max = 1; !has_enough_hosts(placing, in_racks);)
        placing->machine_members_max++;
}

static uint64_t slots_max_of(const struct placing *placing, const struct bin *bin)
{
    return bin->is_down ? bin->held : placing->rules.shard_count;
}

/* Set `slots_max` of racks and machines. Returns whether the racks together can take all slots. */
static bool limit_shares(struct placing *placing, struct share *racks)
{
    const uint64_t shard_count = placing->rules.shard_count;
    uint64_t total = 0;
    for (unsigned i = 0; i < placing->rack_count; i++)
        racks[i].slots_max = 0;
    for (unsigned i = 0; i < placing->machine_count; i++)
        placing->machines[i].share.slots_max = 0;
    for (const struct bin *bin = placing->bins; bin < placing->bins + placing->bin_count; bin++)
        placing->machines[bin->machine].share.slots_max += slots_max_of(placing, bin);
    for (unsigned i = 0; i < placing->machine_count; i++) {
        struct share *machine = &placing->machines[i].share;
        machine->slots_max = u64_min(machine->slots_max, shard_count * placing->machine_members_max);
        racks[placing->machines[i].rack].slots_max += machine->slots_max;
    }
    for (unsigned i = 0; i < placing->rack_count; i++) {
        racks[i].slots_max = u64_min(racks[i].slots_max, shard_count * placing->rack_members_max);
        total += racks[i].slots_max;
    }
    return total >= shard_count * placing->rules.member_count;
}

static void add_to_share(struct share *share, const struct bin *bin)
{
    share->weight += bin->weight;
    share->held += bin->held;
    share->hash ^= bin->hash;
}

static void divide_among_machines(struct placing *placing, unsigned rack, uint64_t total, struct share *inside)
{
    unsigned count = 0;
    for (unsigned i = 0; i < placing->machine_count; i++)
        if (placing->machines[i].rack == rack)
            inside[count++] = placing->machines[i].share;
    apportion(inside, count, total);
    count = 0;
    for (unsigned i = 0; i < placing->machine_count; i++)
        if (placing->machines[i].rack == rack)
            placing->machines[i].share.target = inside[count++].target;
}

static void divide_among_hosts(struct placing *placing, unsigned machine, struct share *inside)
{
    unsigned count = 0;
    for (const struct bin *bin = placing->bins; bin < placing->bins + placing->bin_count; bin++)
        if (bin->machine == machine)
            inside[count++] = (struct share){
                .hash = bin->hash, .weight = bin->weight, .slots_max = slots_max_of(placing, bin), .held = bin->held};
    apportion(inside, count, placing->machines[machine].share.target);
    count = 0;
    for (unsigned i = 0; i < placing->bin_count; i++)
        if (placing->bins[i].machine == machine)
            placing->bins[i].target = inside[count++].target;
}

/* The target of each bin: slots are divided among racks, then among a rack's machines, then among a machine's hosts. */
static void set_targets(struct placing *placing, struct share *shares)
{
    for (const struct bin *bin = placing->bins; bin < placing->bins + placing->bin_count; bin++) {
        add_to_share(&shares[bin->rack], bin);
        add_to_share(&placing->machines[bin->machine].share, bin);
    }
    if (!limit_shares(placing, shares)) {
        for (unsigned i = 0; i < placing->bin_count; i++)
            placing->bins[i].is_down = false;
        (void)limit_shares(placing, shares);
    }
    apportion(shares, placing->rack_count, (uint64_t)placing->rules.shard_count * placing->rules.member_count);
    struct share *inside = shares + placing->rack_count;
    for (unsigned rack = 0; rack < placing->rack_count; rack++)
        divide_among_machines(placing, rack, shares[rack].target, inside);
    for (unsigned machine = 0; machine < placing->machine_count; machine++)
        divide_among_hosts(placing, machine, inside);
    for (unsigned i = 0; i < placing->bin_count; i++) {
        struct bin *bin = &placing->bins[i];
        bin->wanted = bin->target > bin->held ? bin->target - bin->held : 0;
        placing->wanted += bin->wanted;
    }
}

/* ---------------------------------------------------------------- one slot */

static bool is_busy(const struct placing *placing, unsigned position)
{
    return position < placing->rules.busy_count;
}

static void take_out(struct placing *placing, uint32_t shard, unsigned position)
{
    uint16_t *slot = slot_of(placing, shard, position);
    CHECK(*slot < placing->bin_count);
    struct bin *bin = &placing->bins[*slot];
    bin->held--;
    bin->busy -= is_busy(placing, position);
    *slot = PLACEMENT_NOBODY;
}

static void put_in(struct placing *placing, uint32_t shard, unsigned position, unsigned bin_index)
{
    uint16_t *slot = slot_of(placing, shard, position);
    CHECK(*slot == PLACEMENT_NOBODY);
    struct bin *bin = &placing->bins[bin_index];
    bin->held++;
    bin->busy += is_busy(placing, position);
    *slot = (uint16_t)bin_index;
}

/* Whether a host can be added to a shard: it is not a member yet, and its rack and machine are below their limits. */
static bool is_fit(const struct placing *placing, uint32_t shard, unsigned bin_index)
{
    const uint16_t *members = slot_of(placing, shard, 0);
    const struct bin *bin = &placing->bins[bin_index];
    unsigned in_rack = 0;
    unsigned on_machine = 0;
    for (unsigned i = 0; i < placing->rules.member_count; i++) {
        if (members[i] == PLACEMENT_NOBODY)
            continue;
        if (members[i] == bin_index)
            return false;
        in_rack += placing->bins[members[i]].rack == bin->rack;
        on_machine += placing->bins[members[i]].machine == bin->machine;
    }
    return in_rack < placing->rack_members_max && on_machine < placing->machine_members_max;
}

/* Like is_fit(), but a former member may return only to its old position, where its fragment is still valid. */
static bool may_join(const struct placing *placing, uint32_t shard, unsigned position, unsigned bin_index)
{
    const uint16_t *before = &placing->before[(size_t)shard * placing->rules.member_count];
    for (unsigned i = 0; i < placing->rules.member_count; i++)
        if (before[i] == bin_index && i != position)
            return false;
    return (!placing->bins[bin_index].is_down || before[position] == bin_index) && is_fit(placing, shard, bin_index);
}

static uint64_t draw(const struct bin *bin, uint32_t shard)
{
    struct random_source source = {.state = bin->hash ^ (shard + UINT64_C(1)) * UINT64_C(0xD6E8FEB86659FD93)};
    return random_next(&source);
}

/* Whether the bin is short of positions of this kind (busy or not busy). */
static bool prefers(const struct placing *placing, const struct bin *bin, unsigned position)
{
    const bool wants_busy = bin->busy * placing->rules.member_count <= bin->held * placing->rules.busy_count;
    return wants_busy == is_busy(placing, position);
}

/* How many slots a bin lags behind. All bins fill at the same relative speed, which mixes large and small hosts. */
static int64_t lag_of(const struct placing *placing, const struct bin *bin)
{
    CHECK(placing->wanted > 0);
    return (int64_t)(bin->wanted * (placing->given + 1) / placing->wanted) - (int64_t)bin->given;
}

/* Fill a vacant slot with a host that has room for it; false if there is none. */
static bool fill(struct placing *placing, uint32_t shard, unsigned position)
{
    struct {
        int64_t lag;
        bool prefers;
        uint64_t draw;
    } best = {0};
    int best_index = -1;
    for (unsigned i = 0; i < placing->bin_count; i++) {
        const struct bin *bin = &placing->bins[i];
        if (bin->held >= bin->target)
            continue;
        const int64_t lag = lag_of(placing, bin);
        if ((best_index >= 0 && lag < best.lag) || !may_join(placing, shard, position, i))
            continue;
        const bool is_preferred = prefers(placing, bin, position);
        const uint64_t drawn = draw(bin, shard);
        const bool is_better =
            best_index < 0 || lag > best.lag || (is_preferred != best.prefers ? is_preferred : drawn > best.draw);
        if (!is_better)
            continue;
        best.lag = lag;
        best.prefers = is_preferred;
        best.draw = drawn;
        best_index = (int)i;
    }
    if (best_index < 0)
        return false;
    placing->bins[best_index].given++;
    placing->given++;
    put_in(placing, shard, position, (unsigned)best_index);
    return true;
}

/* Fill a vacant slot with a member of another shard, whose slot goes to a host that is below its target but cannot take
 * the vacant slot itself. */
static bool fill_by_exchange(struct placing *placing, uint32_t shard, unsigned position)
{
    for (unsigned i = 0; i < placing->bin_count; i++) {
        if (placing->bins[i].held >= placing->bins[i].target)
            continue;
        for (uint32_t other = 0; other < placing->rules.shard_count; other++) {
            for (unsigned at = 0; at < placing->rules.member_count; at++) {
                const unsigned leaving = *slot_of(placing, other, at);
                if (other == shard || leaving == PLACEMENT_NOBODY || leaving == i ||
                    !may_join(placing, shard, position, leaving))
                    continue;
                take_out(placing, other, at);
                if (!may_join(placing, other, at, i)) {
                    put_in(placing, other, at, leaving);
                    continue;
                }
                put_in(placing, other, at, i);
                put_in(placing, shard, position, leaving);
                return true;
            }
        }
    }
    return false;
}

/* Fill a vacant slot with the host that exceeds its target least. */
static void fill_beyond_target(struct placing *placing, uint32_t shard, unsigned position)
{
    int best = -1;
    int64_t best_excess = 0;
    for (unsigned i = 0; i < placing->bin_count; i++) {
        int64_t excess = (int64_t)placing->bins[i].held - (int64_t)placing->bins[i].target;
        if (!may_join(placing, shard, position, i))
            excess += placing->rules.shard_count; /* A last resort. */
        if ((best >= 0 && excess >= best_excess) || !is_fit(placing, shard, i))
            continue;
        best = (int)i;
        best_excess = excess;
    }
    CHECK(best >= 0); /* set_limits() allows enough members. */
    put_in(placing, shard, position, (unsigned)best);
}

/* ---------------------------------------------------------------- all slots */

/* Fill the vacant slots, first with hosts that have room. */
static void fill_vacant(struct placing *placing)
{
    const unsigned n = placing->rules.member_count;
    for (uint32_t shard = 0; shard < placing->rules.shard_count; shard++)
        for (unsigned i = 0; i < n; i++)
            if (*slot_of(placing, shard, i) == PLACEMENT_NOBODY)
                (void)fill(placing, shard, i);
    unsigned failures = 0;
    for (uint32_t shard = 0; shard < placing->rules.shard_count; shard++) {
        for (unsigned i = 0; i < n; i++) {
            if (*slot_of(placing, shard, i) != PLACEMENT_NOBODY || fill(placing, shard, i))
                continue;
            if (failures < EXCHANGE_FAILURE_MAX && fill_by_exchange(placing, shard, i))
                continue;
            failures++;
            fill_beyond_target(placing, shard, i);
        }
    }
}

/* A slot that a host above its target could give up. */
struct offer {
    bool is_liked;
    uint64_t draw;
    uint32_t shard;
    unsigned position;
};

static int compare_offers(const void *one, const void *two)
{
    const struct offer *a = one;
    const struct offer *b = two;
    if (a->is_liked != b->is_liked)
        return a->is_liked ? 1 : -1;
    return a->draw < b->draw ? -1 : a->draw > b->draw;
}

static unsigned list_offers(const struct placing *placing, unsigned bin_index, struct offer *offers)
{
    const struct bin *bin = &placing->bins[bin_index];
    unsigned count = 0;
    for (uint32_t shard = 0; shard < placing->rules.shard_count; shard++)
        for (unsigned i = 0; i < placing->rules.member_count; i++)
            if (*slot_of(placing, shard, i) == bin_index)
                offers[count++] = (struct offer){prefers(placing, bin, i), draw(bin, shard), shard, i};
    qsort(offers, count, sizeof *offers, compare_offers);
    return count;
}

/* Move slots from hosts above their targets to hosts below theirs. */
static void move_surplus(struct placing *placing, struct offer *offers)
{
    unsigned failures = 0;
    for (unsigned i = 0; i < placing->bin_count; i++) {
        const struct bin *bin = &placing->bins[i];
        if (bin->held <= bin->target)
            continue;
        const unsigned offer_count = list_offers(placing, i, offers);
        for (int exchanges = 0; exchanges <= 1; exchanges++) {
            for (unsigned j = 0; j < offer_count && bin->held > bin->target; j++) {
                const struct offer *offer = &offers[j];
                if (*slot_of(placing, offer->shard, offer->position) != i)
                    continue;
                if (exchanges && failures >= EXCHANGE_FAILURE_MAX)
                    break;
                take_out(placing, offer->shard, offer->position);
                const bool has_moved = exchanges ? fill_by_exchange(placing, offer->shard, offer->position)
                                                 : fill(placing, offer->shard, offer->position);
                if (has_moved)
                    continue;
                put_in(placing, offer->shard, offer->position, i);
                failures += (unsigned)exchanges;
            }
        }
    }
}

/* ---------------------------------------------------------------- setup and entry point */

static int compare_bins(const void *one, const void *two)
{
    const struct bin *a = one;
    const struct bin *b = two;
    return a->hash < b->hash ? -1 : a->hash > b->hash;
}

static uint64_t hash_of(const struct host_id *id, uint32_t salt)
{
    const uint64_t hash = key_hash(slice_borrow(id->text, strlen(id->text)));
    return salt ? random_next(&(struct random_source){.state = hash + salt}) : hash;
}

static bool share_machine(const struct placement_host *a, const struct placement_host *b)
{
    return a->machine != 0 && a->machine == b->machine && strcmp(a->rack, b->rack) == 0;
}

static bool share_rack(const struct placement_host *a, const struct placement_host *b)
{
    return a->rack[0] ? strcmp(a->rack, b->rack) == 0 : share_machine(a, b);
}

/* The first bin before `bin` that shares a rack or machine with it; NULL: there is none. */
static const struct bin *find_mate(const struct placing *placing, const struct placement_host *hosts,
                                   const struct bin *bin,
                                   bool (*share)(const struct placement_host *, const struct placement_host *))
{
    for (const struct bin *other = placing->bins; other < bin; other++)
        if (share(&hosts[bin->host], &hosts[other->host]))
            return other;
    return NULL;
}

/* The bins, one for each host that has a weight, sorted; racks and machines get numbers in that order. */
static void make_bins(struct placing *placing, const struct placement_host *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++)
        if (hosts[i].weight > 0)
            placing->bins[placing->bin_count++] = (struct bin){.hash = hash_of(&hosts[i].id, placing->rules.salt),
                                                               .host = i,
                                                               .is_down = hosts[i].is_down,
                                                               .weight = hosts[i].weight};
    qsort(placing->bins, placing->bin_count, sizeof *placing->bins, compare_bins);
    for (unsigned i = 0; i < placing->bin_count; i++) {
        struct bin *bin = &placing->bins[i];
        const struct bin *in_rack = find_mate(placing, hosts, bin, share_rack);
        const struct bin *on_machine = find_mate(placing, hosts, bin, share_machine);
        bin->rack = in_rack ? in_rack->rack : placing->rack_count++;
        bin->machine = on_machine ? on_machine->machine : placing->machine_count++;
        placing->machines[bin->machine].rack = bin->rack;
        placing->machines[bin->machine].count++;
    }
}

/* Convert the previous placement to bin indices, dropping removed hosts and duplicate members. */
static void keep(struct placing *placing, unsigned host_count, const uint16_t *bin_of_host)
{
    const size_t slot_count = (size_t)placing->rules.shard_count * placing->rules.member_count;
    for (size_t i = 0; i < slot_count; i++) {
        const unsigned host = placing->members[i];
        const unsigned bin = host < host_count ? bin_of_host[host] : PLACEMENT_NOBODY;
        placing->members[i] = (uint16_t)bin;
        bool is_twice = false;
        for (size_t j = i - i % placing->rules.member_count; j < i; j++)
            is_twice = is_twice || placing->members[j] == bin;
        if (is_twice)
            placing->members[i] = PLACEMENT_NOBODY;
        placing->before[i] = placing->members[i];
        if (placing->members[i] != PLACEMENT_NOBODY) {
            placing->bins[bin].held++;
            placing->bins[bin].busy += is_busy(placing, (unsigned)(i % placing->rules.member_count));
        }
    }
}

/* The fullest member of a shard whose rack or machine exceeds its limit; the last of equals. -1: there is none. */
static int most_crowded(struct placing *placing, uint32_t shard)
{
    int found = -1;
    const struct bin *fullest = NULL;
    for (unsigned i = 0; i < placing->rules.member_count; i++) {
        const unsigned index = *slot_of(placing, shard, i);
        if (index == PLACEMENT_NOBODY)
            continue;
        take_out(placing, shard, i);
        const bool is_crowded = !is_fit(placing, shard, index);
        put_in(placing, shard, i, index);
        const struct bin *bin = &placing->bins[index];
        if (is_crowded && (!fullest || bin->held * fullest->weight >= fullest->held * bin->weight)) {
            fullest = bin;
            found = (int)i;
        }
    }
    return found;
}

/* Crowded hosts must leave shards evenly, because none of them may come back at another position. */
static void thin_crowds(struct placing *placing)
{
    for (uint32_t shard = 0; shard < placing->rules.shard_count; shard++)
        for (int position; (position = most_crowded(placing, shard)) >= 0;)
            take_out(placing, shard, (unsigned)position);
}

static bool is_possible(const struct placement_host *hosts, unsigned host_count, const struct placement_rules *rules)
{
    if (host_count > PLACEMENT_HOST_COUNT_MAX || rules->shard_count > PLACEMENT_SHARD_COUNT_MAX ||
        rules->member_count < 1 || rules->member_count > MEMBER_COUNT_MAX || rules->busy_count > rules->member_count)
        return false;
    unsigned usable_count = 0;
    for (unsigned i = 0; i < host_count; i++) {
        if (hosts[i].weight > PLACEMENT_WEIGHT_MAX)
            return false;
        usable_count += hosts[i].weight > 0;
        for (unsigned j = 0; j < i; j++)
            if (host_id_equal(&hosts[i].id, &hosts[j].id))
                return false;
    }
    return usable_count >= rules->member_count;
}

enum areg_error placement_settle(const struct placement_host *hosts, unsigned host_count,
                                 const struct placement_rules *rules, uint16_t *members)
{
    if (!is_possible(hosts, host_count, rules))
        return AREG_EINVAL;
    struct placing placing = {.rules = *rules, .members = members};
    placing.bins = calloc(host_count, sizeof *placing.bins);
    const size_t slot_count = (size_t)rules->shard_count * rules->member_count;
    placing.before = calloc(slot_count + 1, sizeof *placing.before);
    uint16_t *bin_of_host = calloc(host_count, sizeof *bin_of_host);
    placing.machines = calloc(host_count, sizeof *placing.machines);
    unsigned *in_racks = calloc(host_count, sizeof *in_racks);
    struct share *shares = calloc((size_t)host_count * 2, sizeof *shares); /* all racks, then those inside one */
    struct offer *offers = calloc((size_t)rules->shard_count + 1, sizeof *offers);
    const bool has_memory =
        placing.bins && placing.machines && in_racks && placing.before && bin_of_host && shares && offers;
    if (has_memory) {
        make_bins(&placing, hosts, host_count);
        for (unsigned i = 0; i < host_count; i++)
            bin_of_host[i] = PLACEMENT_NOBODY;
        for (unsigned i = 0; i < placing.bin_count; i++)
            bin_of_host[placing.bins[i].host] = (uint16_t)i;
        keep(&placing, host_count, bin_of_host);
        set_limits(&placing, in_racks);
        thin_crowds(&placing);
        set_targets(&placing, shares);
        fill_vacant(&placing);
        move_surplus(&placing, offers);
        for (size_t i = 0; i < slot_count; i++)
            members[i] = (uint16_t)placing.bins[members[i]].host;
    }
    free(placing.bins);
    free(bin_of_host);
    free(placing.machines);
    free(in_racks);
    free(placing.before);
    free(shares);
    free(offers);
    return has_memory ? AREG_OK : AREG_ENOMEM;
}
