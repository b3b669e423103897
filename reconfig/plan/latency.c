#include "reconfig/plan/latency.h"

#include "core/base/check.h"
#include "core/base/hedge.h"

/* Bounds the sampled queue length. Queues that are not overloaded stay far shorter. */
enum { AHEAD_COUNT_MAX = 1000 };
/* Arrivals within an interval are sampled in this many slots. */
enum { SLOT_COUNT = 8 };
/* A put is followed by its confirmation and, later, by dropping what it has superseded. */
enum { COMMITS_OF_PUT = 3 };
/* Seconds from a write until its hosts record it as complete [REPLICA_GRACE_NS in server/replica/replica.h]. */
#define FRESH_S 0.5

struct machines machines_usual(void)
{
    return (struct machines){
        .delay_min_ns = 50 * 1000,
        .delay_max_ns = 100 * 1000,
        .bandwidth_bytes_per_s = 1250 * 1000 * 1000, /* 10 Gbit/s */
        .commit_min_ns = 220 * 1000,                 /* two flushes */
        .commit_median_ns = 290 * 1000,
        .commit_max_ns = 360 * 1000,
        .disk_bytes_per_s = 1000 * 1000 * 1000,
        .processing_ns = 5 * 1000,
    };
}

/* ---------------------------------------------------------------- sampling */

static double max(double a, double b)
{
    return a > b ? a : b;
}

static double draw_unit(struct latency_model *model)
{
    return (double)(random_next(&model->random) >> 11) / (double)(UINT64_C(1) << 53);
}

static double draw_between(struct latency_model *model, uint64_t min, uint64_t max)
{
    return (double)min + draw_unit(model) * (double)(max - min);
}

/* A connection delivers in order, so a message is also delayed by slower ones sent shortly before it. */
static double draw_delay(struct latency_model *model)
{
    const double spread_ns = (double)(model->machines->delay_max_ns - model->machines->delay_min_ns);
    double late_ns = draw_unit(model) * spread_ns;
    for (unsigned i = 0; i < SLOT_COUNT && model->overtakes > 0.002; i++) {
        if (draw_unit(model) >= model->overtakes)
            continue;
        const double other_ns = (draw_unit(model) - (i + draw_unit(model)) / SLOT_COUNT) * spread_ns;
        late_ns = max(late_ns, other_ns);
    }
    return (double)model->machines->delay_min_ns + late_ns;
}

/* The waiting time of a request that arrives at a random moment. */
static double draw_wait(struct latency_model *model, const struct server *server)
{
    double wait_ns = 0;
    if (server->utilisation >= 1)
        return (server->utilisation - 1) * model->since_ns;
    for (unsigned i = 0; i < AHEAD_COUNT_MAX && draw_unit(model) < server->utilisation; i++)
        wait_ns += draw_unit(model) * server->service_ns;
    return wait_ns;
}

/* The waiting time at a queue in which the operation waited `since_ns` ago. The old backlog drains, and new requests
 * arrive. */
static double draw_wait_again(struct latency_model *model, const struct server *server, double waited_ns,
                              double since_ns)
{
    const double slot_ns = since_ns / SLOT_COUNT;
    const double comes = server->service_ns > 0 ? server->utilisation / server->service_ns * slot_ns : 0;
    double wait_ns = waited_ns;
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        wait_ns = max(wait_ns - slot_ns, 0);
        wait_ns += draw_unit(model) < comes ? server->service_ns : 0;
    }
    return wait_ns;
}

static double draw_flush(struct latency_model *model)
{
    const struct machines *machines = model->machines;
    const bool is_short = draw_unit(model) < 0.5;
    return is_short ? draw_between(model, machines->commit_min_ns, machines->commit_median_ns)
                    : draw_between(model, machines->commit_median_ns, machines->commit_max_ns);
}

/* How long ago the hosts began their previous commit; negative if it is over. All hosts receive the same writes at
 * about the same time, so a put that finds one host busy finds all busy. */
static double draw_commit_before(struct latency_model *model, const struct loaded_host *host)
{
    const double longest_ns = (double)model->machines->commit_max_ns * host->slowness * host->commit_growth;
    const double chance = host->disk_utilisation * longest_ns / max(host->commit_mean_ns, 1);
    if (draw_unit(model) >= chance)
        return -1;
    return draw_unit(model) * longest_ns / max(chance, 1);
}

/* `since_ns` is the result of draw_commit_before(). */
static double draw_commit(struct latency_model *model, const struct loaded_host *host, double stored_bytes,
                          double since_ns)
{
    const double own_ns = (draw_flush(model) + stored_bytes * model->disk_ns_per_byte) * host->slowness;
    if (host->disk_bytes_utilisation >= 1)
        return own_ns + (host->disk_bytes_utilisation - 1) * model->since_ns;
    if (since_ns < 0)
        return own_ns;
    const double before_ns = max(draw_flush(model) * host->slowness * host->commit_growth - since_ns, 0);
    /* Puts that arrived meanwhile are written in the same commit. */
    return before_ns + own_ns + before_ns * host->disk_bytes_utilisation;
}

/* ---------------------------------------------------------------- one round */

/** One request to each of some members, and their replies. */
struct round {
    const struct loaded_host *const *members;
    unsigned member_count;
    double request_bytes;  /* to each member */
    unsigned holder_count; /* this many members, from the first, reply with a fragment */
    bool commits;
    double stored_bytes; /* by each member's commit */
};

/** Times relative to the start of the round. */
struct times {
    bool is_second;  /* the operation's second round: its waits depend on those of the first */
    double begun_ns; /* start of the second round, relative to the first */
    double sent_wait_ns;
    double heard_wait_ns;
    double host_wait_ns[MEMBER_COUNT_MAX];
    double reply_wait_ns[MEMBER_COUNT_MAX];
    double handled_ns[MEMBER_COUNT_MAX]; /* on the host: looked up, or committed */
    double heard_ns[MEMBER_COUNT_MAX];   /* by the client */
};

static double wait(struct latency_model *model, const struct server *server, const struct times *times,
                   double *waited_ns)
{
    if (times->is_second)
        *waited_ns = draw_wait_again(model, server, *waited_ns, times->begun_ns);
    else
        *waited_ns = draw_wait(model, server);
    return *waited_ns;
}

static void draw_round(struct latency_model *model, const struct round *round, struct times *times)
{
    const double request_ns = round->request_bytes * model->network_ns_per_byte;
    double commit_before_ns = round->commits ? draw_commit_before(model, round->members[0]) : -1;
    double sent_ns = wait(model, &model->client_out, times, &times->sent_wait_ns);
    unsigned order[MEMBER_COUNT_MAX];
    double arrives_ns[MEMBER_COUNT_MAX];
    for (unsigned i = 0; i < round->member_count; i++, sent_ns += request_ns) {
        const struct loaded_host *host = round->members[i];
        double at_ns = sent_ns + draw_delay(model);
        at_ns += wait(model, &host->in, times, &times->host_wait_ns[i]) + request_ns * host->slowness;
        at_ns += draw_wait(model, &host->processor) + (double)model->machines->processing_ns * host->slowness;
        if (round->commits && model->is_scattered)
            commit_before_ns = draw_commit_before(model, host);
        at_ns += round->commits ? draw_commit(model, host, round->stored_bytes, commit_before_ns) : 0;
        times->handled_ns[i] = at_ns;
        at_ns += wait(model, &host->out, times, &times->reply_wait_ns[i]);
        arrives_ns[i] = at_ns + draw_delay(model);
        unsigned place = i;
        for (; place > 0 && arrives_ns[order[place - 1]] > arrives_ns[i]; place--)
            order[place] = order[place - 1];
        order[place] = i;
    }
    model->message_count += round->member_count;
    double free_ns = round->member_count > 0
                         ? arrives_ns[order[0]] + wait(model, &model->client_in, times, &times->heard_wait_ns)
                         : 0;
    for (unsigned i = 0; i < round->member_count; i++) {
        const unsigned member = order[i];
        const double bytes = LATENCY_HEADER_BYTES + (member < round->holder_count ? model->fragment_bytes : 0);
        const double reply_ns = bytes * model->network_ns_per_byte;
        free_ns = max(free_ns, arrives_ns[member]) + reply_ns;
        times->heard_ns[member] = max(free_ns, arrives_ns[member] + reply_ns * round->members[member]->slowness);
    }
}

double latency_when_quorum(struct code code, enum quorum quorum, struct voters before,
                           const double heard_ns[MEMBER_COUNT_MAX])
{
    unsigned order[MEMBER_COUNT_MAX]; /* the other members, by the time of their answers */
    unsigned count = 0;
    for (unsigned i = 0; i < code.n; i++) {
        if (voters_has(before, i))
            continue;
        unsigned place = count++;
        for (; place > 0 && heard_ns[order[place - 1]] > heard_ns[i]; place--)
            order[place] = order[place - 1];
        order[place] = i;
    }
    struct voters heard = before;
    unsigned heard_count = 0;
    while (!code_is_quorum(code, quorum, heard)) {
        CHECK(heard_count < count);
        voters_add(&heard, order[heard_count++]);
    }
    return heard_count > 0 ? heard_ns[order[heard_count - 1]] : 0;
}

/* While nothing fails, a put-data with handoffs waits for all members. */
static bool is_complete(struct code code, struct voters holders)
{
    return code_hands_off(code) ? voters_count(holders) == code.n : code_is_quorum(code, QUORUM_WRITE, holders);
}

/* The time at which the members that have answered, plus `before`, complete a put-data. */
static double when_complete(struct code code, struct voters before, const double heard_ns[MEMBER_COUNT_MAX])
{
    if (!code_hands_off(code))
        return latency_when_quorum(code, QUORUM_WRITE, before, heard_ns);
    double last_ns = 0;
    for (unsigned i = 0; i < code.n; i++)
        last_ns = voters_has(before, i) ? last_ns : max(last_ns, heard_ns[i]);
    return last_ns;
}

/* The time of the `count`-th answer among the first `member_count` members. */
static double when_heard(const struct times *times, unsigned member_count, unsigned count)
{
    double sorted[MEMBER_COUNT_MAX];
    CHECK(count >= 1 && count <= member_count);
    for (unsigned i = 0; i < member_count; i++) {
        unsigned place = i;
        for (; place > 0 && sorted[place - 1] > times->heard_ns[i]; place--)
            sorted[place] = sorted[place - 1];
        sorted[place] = times->heard_ns[i];
    }
    return sorted[count - 1];
}

/* ---------------------------------------------------------------- operations */

static struct round put_round(const struct latency_model *model, unsigned member_count)
{
    return (struct round){.members = model->members,
                          .member_count = member_count,
                          .request_bytes = LATENCY_HEADER_BYTES + model->fragment_bytes,
                          .commits = true,
                          .stored_bytes = model->fragment_bytes};
}

/* A round with the first `member_count` members, of which the first `holder_count` are asked for fragments. */
static struct round get_round(const struct latency_model *model, unsigned member_count, unsigned holder_count)
{
    return (struct round){.members = model->members,
                          .member_count = member_count,
                          .request_bytes = LATENCY_HEADER_BYTES,
                          .holder_count = holder_count};
}

static double draw_claim(struct latency_model *model, struct times *times)
{
    struct round claim = get_round(model, model->code.n, 0);
    claim.commits = true;
    draw_round(model, &claim, times);
    times->begun_ns = latency_when_quorum(model->code, QUORUM_WRITE, (struct voters){0}, times->heard_ns);
    return times->begun_ns;
}

double latency_draw_write(struct latency_model *model)
{
    const struct round tags = get_round(model, model->code.n, 0);
    const struct round put = put_round(model, model->code.n);
    struct times times = {0};
    draw_round(model, &tags, &times);
    const double tag_ns = latency_when_quorum(model->code, QUORUM_WRITE, (struct voters){0}, times.heard_ns);
    times.is_second = true;
    times.begun_ns = tag_ns;
    const double claim_ns = model->workload->is_decided ? draw_claim(model, &times) : 0;
    draw_round(model, &put, &times);
    const double put_ns = when_complete(model->code, (struct voters){0}, times.heard_ns);
    return draw_wait(model, &model->turn) + tag_ns + claim_ns + put_ns;
}

/* A round with the members outside `known`. It ends when those that answered, plus `known`, complete a tag. */
static double draw_others(struct latency_model *model, const struct round *round, struct voters known)
{
    struct times times = {0};
    double heard_ns[MEMBER_COUNT_MAX] = {0};
    CHECK(round->member_count + voters_count(known) == model->code.n);
    draw_round(model, round, &times);
    for (unsigned i = 0, asked_count = 0; i < model->code.n; i++)
        if (!voters_has(known, i))
            heard_ns[i] = times.heard_ns[asked_count++];
    return when_complete(model->code, known, heard_ns);
}

/* A read quorum that is smaller than a write quorum cannot prove that a fresh value is complete, so the other members
 * are asked, too [pursue() in client/dap/treas.c]. */
static double draw_proof(struct latency_model *model)
{
    const struct voters asked = model->readers;
    if (is_complete(model->code, asked) || draw_unit(model) >= model->fresh_share)
        return 0;
    if (code_hands_off(model->code) && draw_unit(model) < model->fresh_share)
        return 0; /* After such a read, the next one asks all members at once. */
    const struct round others = get_round(model, model->code.n - voters_count(asked), 0);
    return draw_others(model, &others, asked);
}

/* The extra time of a read that finds a concurrent write's value only at `holders`. */
static double draw_rest_of_read(struct latency_model *model, struct voters holders)
{
    const unsigned k = model->code.k;
    const unsigned count = voters_count(holders);
    const bool has_completed = is_complete(model->code, holders);
    const unsigned near_count = voters_count(voters_common(holders, voters_all(k)));
    const bool takes_new = near_count == k || (count >= k && (near_count > 0 || has_completed));
    const bool fetches = near_count < k && (near_count > 0 || takes_new);
    struct times times = {0};
    double rest_ns = 0;
    if (fetches) {
        const unsigned missing = takes_new ? k - near_count : near_count;
        const struct round fetch = get_round(model, missing, missing);
        draw_round(model, &fetch, &times);
        rest_ns += when_heard(&times, missing, missing);
    }
    if (takes_new && !has_completed) {
        const struct round put = put_round(model, model->code.n - count);
        rest_ns += draw_others(model, &put, holders);
    }
    return rest_ns;
}

/* The extra time of a read that overlaps a put, so that only some members have committed the put when they answer. The
 * probability is the length of that window times the register's write rate. */
static double draw_meeting(struct latency_model *model, const struct times *asked)
{
    const struct workload *workload = model->workload;
    const struct round put = put_round(model, model->code.n);
    struct times times = {0};
    if (workload->register_count == 0 || workload->writes_per_s <= 0)
        return 0;
    draw_round(model, &put, &times);
    double first_ns = times.handled_ns[0] - asked->handled_ns[0];
    double last_ns = first_ns;
    for (unsigned i = 1; i < model->code.n; i++) {
        const double at_ns = times.handled_ns[i] - asked->handled_ns[i];
        first_ns = at_ns < first_ns ? at_ns : first_ns;
        last_ns = max(last_ns, at_ns);
    }
    const double meets = (last_ns - first_ns) * workload->writes_per_s / 1e9 / (double)workload->register_count;
    if (draw_unit(model) >= meets)
        return 0;
    const double begin_ns = first_ns + draw_unit(model) * (last_ns - first_ns);
    struct voters holders = {0};
    for (unsigned i = 0; i < model->code.n; i++)
        if (times.handled_ns[i] - asked->handled_ns[i] <= begin_ns)
            voters_add(&holders, i);
    return draw_rest_of_read(model, holders);
}

/* Once a quorum has answered, request one extra fragment for each late one [fetch() in client/dap/treas.c]. */
static unsigned draw_hedges(struct latency_model *model, double quorum_ns, struct times *times)
{
    const unsigned k = model->code.k;
    const double round_trip_ns =
        (double)(model->machines->delay_min_ns + model->machines->delay_max_ns + model->machines->processing_ns);
    /* The k fragments arrive one after the other, so on average a fragment waits for half of them. */
    const double fragment_ns = round_trip_ns + (k + 1) / 2.0 * model->fragment_bytes * model->network_ns_per_byte;
    const double late_ns = (double)hedge_late_ns((uint64_t)round_trip_ns) + HEDGE_FACTOR * fragment_ns;
    const double begin_ns = max(quorum_ns, late_ns);
    struct round fetch = get_round(model, 0, k);
    const struct loaded_host *asked[MEMBER_COUNT_MAX];
    unsigned late_count = 0;
    for (unsigned i = 0; i < k; i++)
        late_count += times->heard_ns[i] > begin_ns;
    for (unsigned i = k; i < model->code.n && fetch.member_count < late_count; i++)
        if (times->heard_ns[i] <= begin_ns)
            asked[fetch.member_count++] = model->members[i];
    if (fetch.member_count == 0)
        return 0;
    struct times fetched = {0};
    fetch.members = asked;
    draw_round(model, &fetch, &fetched);
    for (unsigned i = 0; i < fetch.member_count; i++)
        times->heard_ns[k + i] = begin_ns + fetched.heard_ns[i];
    model->hedge_count += fetch.member_count;
    return fetch.member_count;
}

double latency_draw_read(struct latency_model *model)
{
    const struct round round = get_round(model, model->code.n, model->code.k);
    struct times times = {0};
    draw_round(model, &round, &times);
    double end_ns = latency_when_quorum(model->code, QUORUM_READ, (struct voters){0}, times.heard_ns);
    const unsigned hedge_count = model->hedges ? draw_hedges(model, end_ns, &times) : 0;
    end_ns = max(end_ns, when_heard(&times, model->code.k + hedge_count, model->code.k));
    end_ns += draw_proof(model);
    return end_ns + draw_meeting(model, &times);
}

/* ---------------------------------------------------------------- utilisation */

static struct server server_of(double requests_per_s, double service_ns)
{
    return (struct server){.utilisation = requests_per_s * service_ns / 1e9, .service_ns = service_ns};
}

static double ns_per_byte(uint64_t bytes_per_s)
{
    return bytes_per_s > 0 ? 1e9 / (double)bytes_per_s : 0;
}

/* An approximation of e^x for x >= 0. */
static double grow(double x)
{
    double power = 1 + x / 1024;
    for (unsigned i = 0; i < 10; i++)
        power *= power;
    return power;
}

/* The disk commits all waiting requests in one batch. With commit time c and arrival rate l, it is idle for 1/l on
 * average, and then busy for e^(lc) commits of length c. */
static void settle_disk(const struct latency_model *model, double writes_per_s, struct loaded_host *host)
{
    const struct machines *machines = model->machines;
    const double commits_per_s = writes_per_s * (COMMITS_OF_PUT + model->workload->is_decided);
    const double fixed_ns =
        (double)(machines->commit_min_ns + 2 * machines->commit_median_ns + machines->commit_max_ns) / 4;
    host->disk_bytes_utilisation =
        writes_per_s * model->fragment_bytes * model->disk_ns_per_byte / 1e9 * host->slowness;
    if (host->disk_bytes_utilisation >= 1)
        return;
    host->commit_growth = 1 / (1 - host->disk_bytes_utilisation);
    host->commit_mean_ns = fixed_ns * host->slowness * host->commit_growth;
    const double load = commits_per_s * host->commit_mean_ns / 1e9;
    host->disk_utilisation = load < 20 ? load * grow(load) / (1 + load * grow(load)) : 1;
}

double latency_fresh_share(double writes_per_s, uint64_t register_count)
{
    return register_count > 0 ? 1 - 1 / grow(writes_per_s / (double)register_count * FRESH_S) : 0;
}

bool latency_knows(struct code code)
{
    return voters_count(code_holders(code)) == code.n;
}

struct loaded_host latency_host(const struct latency_model *model, const struct host_load *load, double slowness)
{
    const double clients = model->workload->client_count;
    const double header_ns = LATENCY_HEADER_BYTES * model->network_ns_per_byte * slowness;
    const double fragment_ns = header_ns + model->fragment_bytes * model->network_ns_per_byte * slowness;
    /* A client's own messages have already queued at the client; at the host they wait only for other clients'. */
    const double others = clients > 0 ? (clients - 1) / clients : 1;
    struct loaded_host host = {
        .slowness = slowness,
        .in = server_of(load->writes_per_s * others, fragment_ns),
        .out = load->fragments_per_s > 0 ? server_of(load->fragments_per_s, fragment_ns)
                                         : server_of(load->reads_per_s, header_ns),
        .processor =
            server_of(load->reads_per_s + 3 * load->writes_per_s, (double)model->machines->processing_ns * slowness),
    };
    settle_disk(model, load->writes_per_s, &host);
    return host;
}

struct latency_model latency_model_of(const struct workload *workload, const struct machines *machines,
                                      struct code code)
{
    CHECK(code_is_possible(code) && latency_knows(code));
    CHECK(machines->delay_min_ns <= machines->delay_max_ns);
    CHECK(machines->commit_min_ns <= machines->commit_median_ns &&
          machines->commit_median_ns <= machines->commit_max_ns);
    struct latency_model model = {
        .machines = machines,
        .workload = workload,
        .code = code,
        .readers = code_least_quorum(code, QUORUM_READ, voters_all(code.n)),
        .fresh_share = latency_fresh_share(workload->writes_per_s, workload->register_count),
        .fragment_bytes = (double)workload->value_bytes / code.k,
        .network_ns_per_byte = ns_per_byte(machines->bandwidth_bytes_per_s),
        .disk_ns_per_byte = ns_per_byte(machines->disk_bytes_per_s),
    };
    if (workload->client_count == 0)
        return model;
    const double client_ns = (LATENCY_HEADER_BYTES + model.fragment_bytes) * model.network_ns_per_byte;
    const double reads_per_s = workload->reads_per_s / workload->client_count;
    const double writes_per_s = workload->writes_per_s / workload->client_count;
    const double spread_ns = (double)(machines->delay_max_ns - machines->delay_min_ns);
    /* With k = 1 all fragments come from one host, where they have already queued. */
    model.client_out = server_of(writes_per_s, code.n * client_ns);
    model.client_in = server_of(reads_per_s, (code.k > 1 ? code.k : 0) * client_ns);
    model.overtakes = (reads_per_s + 3 * writes_per_s) * spread_ns / 1e9 / SLOT_COUNT;
    return model;
}
