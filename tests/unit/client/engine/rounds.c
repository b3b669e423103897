#include "rounds.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

struct rounds rounds;
struct slice own_value, old_value, rival_value;
const struct client_op get = {.kind = CLIENT_GET}, stat = {.kind = CLIENT_STAT}, del = {.kind = CLIENT_DEL};

static bool is_open;
static uint64_t running_id;
static uint64_t last_request_ns;

int rounds_close(void **)
{
    if (is_open)
        world_close();
    is_open = false;
    slice_unref(&own_value);
    slice_unref(&old_value);
    slice_unref(&rival_value);
    return 0;
}

void rounds_open(enum pool_kind kind, const char *code, const char *hosts)
{
    rounds_close(NULL);
    world_open_pool((struct pool){.kind = kind, .delta = 8}, code, hosts);
    world.now_ns += 3600 * SECOND; /* Times need more than 32 bits. */
    world.on_resume = world_order_replies;
    own_value = value_of(1, 100);
    old_value = value_of(2, 200);
    rival_value = value_of(3, 300);
    is_open = true;
}

/* ---------------------------------------------------------------- recording */

static const struct entry *entry_of(const struct request *request)
{
    if (request->kind == MESSAGE_ADOPT)
        return &request->adopt.entry;
    return message_is_put(request->kind) ? &request->put_data.entry : NULL;
}

static void begin_round(const struct request *request)
{
    const unsigned index = rounds.count++;
    CHECK(index < ROUND_COUNT_MAX);
    rounds.of[index] = (struct round){.first = *request, .pause_ns = world.now_ns - last_request_ns};
    if (entry_of(request))
        lineage_set(&rounds.of[index].lineage, entry_of(request)->lineage);
    if (rounds.before[index])
        rounds.before[index]();
    world.now_ns += rounds.takes_ns[index];
}

static bool record(unsigned host_index, const struct request *request)
{
    const bool is_get = request->kind == MESSAGE_GET_DATA || request->kind == MESSAGE_CLAIM;
    const bool is_round = is_get || entry_of(request) || request->kind == MESSAGE_SETTLE;
    if (request->op != running_id || request->phase == 0 || !is_round)
        return true;
    if (rounds.count > 0 && request->phase < last_round()->first.phase) {
        rounds.of[rounds.count - 1].reads_early = true;
        return !rounds.arrives || rounds.arrives(host_index, request);
    }
    if (rounds.count == 0 || request->phase != last_round()->first.phase)
        begin_round(request);
    struct round *round = &rounds.of[rounds.count - 1];
    voters_add(&round->hosts, host_index);
    round->fetches |= request->kind == MESSAGE_GET_DATA && request->get_data.want != WANT_TAGS;
    round->sends_fragment |= request->kind == MESSAGE_PUT_DATA;
    last_request_ns = world.now_ns;
    return !rounds.arrives || rounds.arrives(host_index, request);
}

enum areg_error rounds_run(struct client_op op)
{
    rounds.count = 0;
    world.on_request = record;
    last_request_ns = world.now_ns;
    running_id = world_submit(op, "k");
    CHECK(world_run(running_id, world.now_ns + 1000 * SECOND));
    world.on_request = NULL;
    memset(rounds.before, 0, sizeof rounds.before);
    memset(rounds.takes_ns, 0, sizeof rounds.takes_ns);
    rounds.arrives = NULL;
    return world.done.error;
}

static const char *word_for(const struct round *round)
{
    if (round->first.kind == MESSAGE_GET_DATA)
        return round->fetches ? "fetch" : "look";
    if (round->first.kind == MESSAGE_CLAIM)
        return round->fetches ? "claim+fetch" : "claim";
    if (round->first.kind == MESSAGE_SETTLE)
        return "settle";
    if (round->first.kind == MESSAGE_DIRECT_PUT)
        return round->sends_fragment ? "direct+put" : "direct";
    return round->sends_fragment ? "put" : "adopt";
}

const char *rounds_story(void)
{
    static char story[32 * ROUND_COUNT_MAX];
    size_t bytes = 0;
    story[0] = 0;
    for (const struct round *round = rounds.of; round < rounds.of + rounds.count; round++) {
        const bool is_old = !config_id_equal(round->first.config, world.configs[world.config_count - 1].id);
        bytes += (size_t)snprintf(story + bytes, sizeof story - bytes, "%s%s%s%s%s", bytes ? ", " : "",
                                  round->pause_ns ? "pause, " : "", is_old ? "old " : "", word_for(round),
                                  round->reads_early ? " & old" : "");
    }
    return story;
}

const struct round *last_round(void)
{
    CHECK(rounds.count > 0);
    return &rounds.of[rounds.count - 1];
}

struct tag ballot_of(unsigned round_index)
{
    const struct request *request = &rounds.of[round_index].first;
    CHECK(round_index < rounds.count && request->kind != MESSAGE_GET_DATA);
    return request->kind == MESSAGE_CLAIM ? request->claim.ballot : entry_of(request)->tag;
}

struct voters flush_confirmations(void)
{
    const unsigned from = world.log_count;
    client_flush(world.client, world.now_ns);
    world_settle();
    return world_sent(from, MESSAGE_CONFIRM, -1);
}

/* ---------------------------------------------------------------- operations and rivals */

struct client_op put(void)
{
    return (struct client_op){.kind = CLIENT_PUT, .access.value = own_value};
}

struct client_op put_on(struct tag base)
{
    return (struct client_op){.kind = CLIENT_PUT,
                              .access = {.value = own_value, .is_conditional = true, .expected_tag = base}};
}

struct tag rival_tag(uint64_t z)
{
    return (struct tag){world.configs[world.config_count - 1].floor_z + z, RIVAL_W};
}

void hold_with(const char *hosts, struct tag tag, struct slice value, struct attributes attributes)
{
    struct lineage lineage;
    lineage_init_child(&lineage, (struct slice){0}, tag);
    lineage_add_attributes(&lineage, &attributes);
    world_hold_lineage(world.config_count - 1, hosts, "k", tag, value, &lineage);
}

/* Its last digit is 0, so it asks for no wait. */
static struct tag next_ballot(void)
{
    uint64_t z = rival_tag(0).z;
    for (unsigned host_index = 0; host_index < 3; host_index++) {
        const struct stored_register *held = world_record(world.config_count - 1, host_index, "k");
        z = u64_max(
            z, u64_max(held->promised.z, held->entry_count ? held->entries[held->entry_count - 1].entry.tag.z : 0));
    }
    return (struct tag){z - z % 10 + 100000, RIVAL_W};
}

void rival_claims(void)
{
    world_promise(world.config_count - 1, "012", "k", next_ballot());
}

void rival_writes(void)
{
    struct tag tag = next_ballot();
    tag.z += 9; /* A put that has arrived makes nobody wait, whatever its ballot asks for. */
    world_hold(world.config_count - 1, "012", "k", tag, rival_value);
}
