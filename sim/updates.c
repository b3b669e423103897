/*
 * Calls that add to one counter, and calls that create, delete and list names; and their checks.
 */
#include "sim/inside.h"

#include <inttypes.h>
#include <string.h>

/* ---------------------------------------------------------------- the counter */

struct counter {
    int64_t low;  /* acknowledged increments */
    int64_t high; /* also those that are running, or have an unknown outcome */
    int64_t seen; /* the largest sum in a result */
    int64_t floors[SIM_CLIENT_MAX];
    int64_t updated_sums[SIM_CLIENT_MAX];
};

static void *create_counter(struct sim *sim)
{
    (void)sim;
    return calls_allocate(sizeof(struct counter));
}

/* An update adds 1, too. */
static bool draw_increment(struct sim *sim, const struct sim_call *call, bool reads_only,
                           struct areg_call_request *request, struct machine_options *options)
{
    (void)options;
    struct counter *counter = call->state;
    request->key = "counter";
    request->delta = !reads_only && random_below(&sim->random, 4);
    request->kind = request->delta && random_below(&sim->random, 2) ? AREG_CALL_UPDATE : AREG_CALL_INCREMENT;
    counter->high += request->delta;
    counter->floors[call->client_index] =
        (counter->low > counter->seen ? counter->low : counter->seen) + request->delta;
    return true;
}

static void answer_update(struct sim_call *call, int64_t *sum)
{
    const struct areg_call *result = &call->machine.result;
    char text[COUNTER_TEXT_BYTES];
    *sum = 0;
    CHECK(!result->data || stored_counter_decode(slice_borrow(result->data, result->data_bytes), sum));
    call->answer = slice_copy(slice_borrow(text, stored_counter_print(++*sum, text)));
}

static void check_counter(struct sim *sim, struct sim_call *call)
{
    struct counter *counter = call->state;
    const struct areg_call *result = &call->machine.result;
    const struct areg_call_request *request = &call->machine.request;
    const int64_t floor = counter->floors[call->client_index];
    const int64_t sum = request->kind == AREG_CALL_UPDATE ? counter->updated_sums[call->client_index] : result->sum;
    if (result->state == AREG_CALL_PAUSED) {
        answer_update(call, &counter->updated_sums[call->client_index]);
    } else if (result->error) {
        counter->high -= result->error == AREG_EMAYBE ? 0 : request->delta;
    } else {
        if (sum < floor || sum > counter->high)
            broken(sim, "counter", "the sum is %" PRId64 ", but must be from %" PRId64 " to %" PRId64, sum, floor,
                   counter->high);
        counter->low += request->delta;
        counter->seen = sum > counter->seen ? sum : counter->seen;
    }
}

const struct call_subject subject_counter = {create_counter, draw_increment, check_counter, NULL};

/* ---------------------------------------------------------------- names */

enum { NAME_COUNT = 40 };
#define NAME_PREFIX "name/"

/** A name's *era* grows with each delete that begins. It is *calm* if no delete can still take effect. */
struct name {
    char key[16];
    uint32_t era;
    unsigned deleting_count; /* running, or with an unknown outcome */
    uint32_t created_era;    /* of the last create that was calm from its beginning to its success; 0: none */
    uint64_t created_ns;
};

struct names_in_use {
    unsigned count;
    struct name names[NAME_COUNT];
    struct {
        struct name *name;
        uint32_t calm_era; /* 0: it was not calm when the call began */
        unsigned next;     /* of a listing: the first name that it has not passed */
    } calls[SIM_CLIENT_MAX];
};

static void *create_names(struct sim *sim)
{
    (void)sim;
    struct names_in_use *names = calls_allocate(sizeof *names);
    for (unsigned i = 0; i < NAME_COUNT; i++) {
        snprintf(names->names[i].key, sizeof names->names[i].key, NAME_PREFIX "%02u", i);
        names->names[i].era = 1;
    }
    names->count = 1;
    return names;
}

/* Clients prefer the newest name, so that their creates meet. */
static bool draw_name(struct sim *sim, const struct sim_call *call, bool reads_only, struct areg_call_request *request,
                      struct machine_options *options)
{
    (void)options;
    struct names_in_use *names = call->state;
    const uint64_t dice = random_below(&sim->random, 4);
    names->count += names->count < NAME_COUNT && random_below(&sim->random, 4) == 0;
    struct name *name = &names->names[names->count - draw_scale(sim, 1, names->count)];
    request->kind = reads_only || dice == 0 ? AREG_CALL_LIST : dice == 1 ? AREG_CALL_DEL : AREG_CALL_CREATE;
    request->key = request->kind == AREG_CALL_LIST ? NAME_PREFIX : name->key;
    name->era += request->kind == AREG_CALL_DEL;
    name->deleting_count += request->kind == AREG_CALL_DEL;
    names->calls[call->client_index].name = name;
    names->calls[call->client_index].calm_era = name->deleting_count ? 0 : name->era;
    names->calls[call->client_index].next = 0;
    return true;
}

/* The listing goes on to this key, or to its end if `key` is NULL. */
static void pass_names(struct sim *sim, const struct sim_call *call, const struct areg_key *key)
{
    struct names_in_use *names = call->state;
    for (unsigned *next = &names->calls[call->client_index].next; *next < NAME_COUNT;) {
        const struct name *name = &names->names[(*next)++];
        if (key && slice_equal(slice_borrow(key->key, key->key_bytes), slice_borrow(name->key, strlen(name->key))))
            return;
        if (name->created_era == name->era && name->created_ns < call->begin_ns)
            broken(sim, "listing", "%s is missing from a listing, although it was at rest", name->key);
    }
    if (key)
        broken(sim, "listing", "a listing has a key twice, out of order, or without its prefix");
}

static void check_name(struct sim *sim, struct sim_call *call)
{
    struct names_in_use *names = call->state;
    struct name *name = names->calls[call->client_index].name;
    const struct areg_call *result = &call->machine.result;
    const enum areg_call_kind kind = call->machine.request.kind;
    if (kind == AREG_CALL_LIST) {
        for (size_t i = 0; i < result->count; i++)
            pass_names(sim, call, &result->keys[i]);
        if (result->state == AREG_CALL_ENDED && !result->error)
            pass_names(sim, call, NULL);
    } else if (kind == AREG_CALL_DEL) {
        name->deleting_count -= result->error != AREG_EMAYBE;
    } else if (!result->error && names->calls[call->client_index].calm_era == name->era) {
        if (name->created_era == name->era)
            broken(sim, "create", "%s was created twice without a delete", name->key);
        name->created_era = name->era;
        name->created_ns = sim->now_ns;
    }
}

const struct call_subject subject_names = {create_names, draw_name, check_name, NULL};
