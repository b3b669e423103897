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
    int64_t floors[SIM_CLIENT_CALL_MAX * SIM_CLIENT_MAX];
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
    request->delta = call->is_extra || (!reads_only && random_below(&sim->random, 4));
    const bool is_update = request->delta && !call->is_extra && random_below(&sim->random, 2);
    request->kind = is_update ? AREG_CALL_UPDATE : AREG_CALL_INCREMENT;
    counter->high += request->delta;
    counter->floors[call->index] = (counter->low > counter->seen ? counter->low : counter->seen) + request->delta;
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
    const int64_t floor = counter->floors[call->index];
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
    char key[AREG_KEY_BYTES_MAX + 1];
    uint32_t era;
    unsigned deleting_count; /* running, or with an unknown outcome */
    uint32_t created_era;    /* of the last create that was calm from its beginning to its success; 0: none */
    uint64_t created_ns;
};

struct names_in_use {
    bool are_long; /* Then a listing is a series of short scans. */
    unsigned count;
    struct name names[NAME_COUNT];
    struct {
        struct name *name;
        uint32_t calm_era;  /* 0: it was not calm when the call began */
        unsigned next;      /* of a listing: the first name that it has not passed */
        size_t start_bytes; /* of its next scan; 0: that is its first one */
        char start[AREG_KEY_BYTES_MAX + 1];
        uint32_t shown_count; /* by the present scan */
    } calls[SIM_CLIENT_MAX];
};

/* Hosts sort these by their digests (core/register/key.h). Each half of the names shares its first bytes. */
static void print_long_name(char *key, unsigned number)
{
    static const int lengths[] = {KEY_SORT_PREFIX_BYTES + 2, KEY_SORT_RAW_BYTES_MAX, KEY_SORT_BYTES_MAX, 600,
                                  AREG_KEY_BYTES_MAX};
    memset(key, 'x', (size_t)lengths[number % 5]);
    memcpy(key, NAME_PREFIX, sizeof NAME_PREFIX - 1);
    key[KEY_SORT_PREFIX_BYTES - 1] = number < NAME_COUNT / 2 ? 'a' : 'b';
    key[KEY_SORT_PREFIX_BYTES] = (char)('0' + number);
}

static void *create_names(struct sim *sim)
{
    struct names_in_use *names = calls_allocate(sizeof *names);
    names->are_long = sim->options.seed % 3 == 0;
    for (unsigned i = 0; i < NAME_COUNT; i++) {
        if (names->are_long)
            print_long_name(names->names[i].key, i);
        else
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
    names->calls[call->client_index].shown_count = 0;
    if (names->calls[call->client_index].start_bytes == 0)
        names->calls[call->client_index].next = 0;
    if (request->kind == AREG_CALL_LIST && names->are_long) {
        request->kind = dice % 2 ? AREG_CALL_SCAN : AREG_CALL_SCAN_KEYS;
        request->data = names->calls[call->client_index].start;
        request->data_bytes = names->calls[call->client_index].start_bytes;
    }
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
            broken(sim, "listing", "name %u is missing from a listing, although it was at rest", *next - 1);
    }
    if (key)
        broken(sim, "listing", "a listing has a key twice, out of order, or without its prefix");
}

/* The client's next scan starts at the last key and a zero byte, until one has fewer keys than its limit. */
static void check_scan(struct sim *sim, const struct sim_call *call)
{
    struct names_in_use *names = call->state;
    const struct areg_call *result = &call->machine.result;
    const uint32_t index = call->client_index;
    for (size_t i = 0; i < result->count; i++) {
        const struct areg_entry *entry = &result->entries[i];
        pass_names(sim, call, &(struct areg_key){.key = entry->key, .key_bytes = entry->key_bytes});
        memcpy(names->calls[index].start, entry->key, entry->key_bytes);
        names->calls[index].start[entry->key_bytes] = 0;
        names->calls[index].start_bytes = entry->key_bytes + 1;
        names->calls[index].shown_count++;
    }
    if (result->state == AREG_CALL_ENDED && !result->error &&
        names->calls[index].shown_count < call->machine.request.count_max) {
        pass_names(sim, call, NULL);
        names->calls[index].start_bytes = 0;
    }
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
    } else if (call_is_listing(kind)) {
        check_scan(sim, call);
    } else if (kind == AREG_CALL_DEL) {
        name->deleting_count -= result->error != AREG_EMAYBE;
    } else if (!result->error && names->calls[call->client_index].calm_era == name->era) {
        if (name->created_era == name->era)
            broken(sim, "create", "name %td was created twice without a delete", name - names->names);
        name->created_era = name->era;
        name->created_ns = sim->now_ns;
    }
}

const struct call_subject subject_names = {create_names, draw_name, check_name, NULL};
