#include "sim/subjects/decisions.h"

#include "codec/checksum.h"
#include "core/cluster/floor.h"
#include "server/replica/engine.h"
#include "sim/inside.h"
#include "sim/subjects/floors.h"

#include <stdlib.h>

bool decisions_apply(const struct sim *sim, uint32_t number)
{
    return number != CONFIG_NONE && sim->configs[number]->config.kind >= POOL_DECIDED;
}

struct tag decisions_chosen(const struct sim *sim, uint32_t number, uint32_t key_index)
{
    return sim->configs[number]->chosen_versions[sim->keys[key_index].place];
}

/* Lent until the next watch_name(). NULL if no client has sent the tag. */
static struct tag_facts *facts_of(const struct sim *sim, uint32_t key_index, struct tag tag)
{
    struct named *named = names_find(&sim->names, key_index, tag);
    return named && !tag_is_zero(named->facts.version) ? &named->facts : NULL;
}

static void accuse(struct sim *sim, const char *name, uint32_t key_index, struct tag version, const char *what)
{
    broken_for(sim, key_index, name, "%s: version " TAG_FORMAT " %s", sim->keys[key_index].text, TAG_ARGUMENTS(version),
               what);
}

static bool is_same_handle(const struct sim_op *a, const struct sim_op *b)
{
    return a->client_index == b->client_index && a->client_life == b->client_life;
}

/* ---------------------------------------------------------------- writes to the keys of transactions */

static struct sim_op *add_step(struct sim *sim, uint32_t client_index, uint32_t key_index, uint64_t engine_id)
{
    CHECK(array_grow((void **)&sim->ops, sim->op_count, &sim->op_room, sizeof *sim->ops));
    sim->ops[sim->op_count] = (struct sim_op){.client_index = client_index,
                                              .client_life = sim->clients[client_index].life,
                                              .key_index = key_index,
                                              .engine_id = engine_id,
                                              .is_step = true,
                                              .is_lost = true};
    return &sim->ops[sim->op_count++];
}

/* A base that is a visible tag names no version, so the lineage tells what such a write was built on. */
void decisions_submitted(struct sim *sim, uint32_t client_index, uint32_t key_index, const struct client_op *write,
                         uint64_t engine_id)
{
    struct sim_op *op = add_step(sim, client_index, key_index, engine_id);
    op->kind = write->kind;
    op->value_digest = checksum_value(write->access.value);
    op->has_base = write->access.is_on_version;
    op->base = write->access.expected_tag;
}

void decisions_step_done(struct sim *sim, uint32_t client_index, const struct client_done *done)
{
    for (uint32_t i = sim->op_count; i-- > 0;) {
        struct sim_op *op = &sim->ops[i];
        if (op->client_index != client_index || op->client_life != sim->clients[client_index].life ||
            op->engine_id != done->id)
            continue;
        op->has_ended = true;
        op->error = done->error;
        op->tag = done->version;
        decisions_ended(sim, op);
        return;
    }
}

/* The simulator does not see what tasks submit. */
static void add_cleanup(struct sim *sim, uint32_t client_index, uint32_t key_index, uint64_t engine_id,
                        const struct entry *entry)
{
    struct sim_op *op = add_step(sim, client_index, key_index, engine_id);
    op->kind = entry->flags & ENTRY_TOMBSTONE ? CLIENT_DEL : CLIENT_PUT;
    op->value_digest = entry->value_digest;
    sim->report->decided.txn_cleanups++;
}

/* ---------------------------------------------------------------- puts that clients send */

/* The last version of a lineage before the value's own, or else the root. */
static struct tag listed_before(struct slice lineage)
{
    if (lineage_has_attributes(lineage))
        lineage.bytes = (size_t)lineage.at[lineage.bytes - 1] * LINEAGE_TAG_BYTES;
    if (lineage.bytes <= 3 * LINEAGE_TAG_BYTES)
        return lineage_root(lineage);
    return lineage_version(slice_borrow(lineage.at, lineage.bytes - LINEAGE_TAG_BYTES), TAG_ZERO);
}

/* The entry that the request stores; NULL: none. */
static const struct entry *entry_of(const struct request *request)
{
    if (request->kind == MESSAGE_ADOPT)
        return &request->adopt.entry;
    return message_is_put(request->kind) ? &request->put_data.entry : NULL;
}

/* The first operation that sends a version is its write. */
static void add_version(struct sim *sim, uint32_t client_index, uint32_t key_index, const struct request *request,
                        struct tag_facts *facts)
{
    const struct entry *entry = entry_of(request);
    if (sim->keys[key_index].has_intents && process_role(sim, client_index) == ROLE_AGENT)
        add_cleanup(sim, client_index, key_index, request->op, entry);
    for (uint32_t i = sim->op_count; i-- > 0;) {
        struct sim_op *op = &sim->ops[i];
        if (op->client_index != client_index || op->engine_id != request->op)
            continue;
        if (!op_is_write(op->kind) || op->value_digest != entry->value_digest)
            break;
        facts->op_index = i;
        facts->is_decided = entry->lineage.bytes > 0;
        if (!facts->is_decided) {
            op->sent.plain = facts->version;
            return;
        }
        facts->prior = op->has_base && !tag_is_floor(op->base) ? op->base : listed_before(entry->lineage);
        if (op->has_base ? tag_is_floor(op->base) : tag_is_zero(facts->prior))
            facts->floor = op->has_base && !tag_is_zero(op->base) ? op->base : floors_last(sim, op);
        facts->is_over_lost = tag_equal(lineage_horizon(entry->lineage), tag_before(facts->version));
        if (facts->is_over_lost && (op->has_base || !losses_may_be_lost(sim, key_index)))
            accuse(sim, "D2", key_index, facts->version, "ignores the value before it, without a cause");
        op->sent.last = facts->version;
        if (tag_is_zero(op->sent.first))
            op->sent.first = facts->version;
        return;
    }
    facts->is_decided = entry->lineage.bytes > 0;
    if (fate_of(sim, key_index) == FATE_KEPT)
        accuse(sim, "value", key_index, facts->version, "is sent, but no write has its value");
}

void decisions_sent(struct sim *sim, uint32_t client_index, const struct request *request)
{
    if (sim->options.pool == SIM_POOL_PLAIN || !entry_of(request))
        return;
    const uint32_t key_index = host_key_index(sim, request->key);
    if (key_index == UINT32_MAX)
        return;
    const struct entry *entry = entry_of(request);
    struct entry original = *entry;
    original.tag = lineage_version(entry->lineage, entry->tag);
    const struct tag_facts fresh = {.version = original.tag, .number = sequence_find(sim, request->config)};
    struct tag_facts *facts = &watch_name(sim, key_index, &original)->facts;
    if (tag_is_zero(facts->version)) {
        *facts = fresh;
        add_version(sim, client_index, key_index, request, facts);
    }
    facts = &watch_name(sim, key_index, entry)->facts;
    if (tag_is_zero(facts->version))
        *facts = fresh;
    else if (!tag_equal(facts->version, fresh.version))
        accuse(sim, "I6", key_index, fresh.version, "is sent under the tag of another version");
}

/* ---------------------------------------------------------------- D1 and D4: promises */

struct tag decisions_promise(const struct stored_register *found)
{
    struct tag promised = tag_max(found->promised, found->trimmed);
    for (uint32_t i = 0; i < found->entry_count; i++)
        promised = tag_max(promised, found->entries[i].entry.tag);
    return promised;
}

static struct promise_state state_in(struct store_txn *txn, const struct request *request)
{
    static struct stored_register found;
    struct link link;
    uint32_t slot;
    if (store_config_find(txn, request->config, &slot) != AREG_OK)
        return (struct promise_state){0};
    CHECK(store_link_get(txn, slot, &link) == AREG_OK);
    const enum areg_error error = store_register_get(txn, slot, request->key, &found);
    if (error == AREG_ECORRUPT)
        return (struct promise_state){0};
    CHECK(error == AREG_OK || error == AREG_ENOTFOUND);
    bool lists_mended = false;
    for (uint32_t i = 0; i < found.entry_count && request->kind == MESSAGE_MEND; i++)
        lists_mended |= tag_equal(found.entries[i].entry.tag, request->mend.entry.tag);
    return (struct promise_state){.lists_mended = lists_mended,
                                  .is_watched = link.status != LINK_FINALIZED, /* I10 covers retired ones. */
                                  .is_closed = link.status != LINK_NONE,
                                  .promised = decisions_promise(&found)};
}

/* NULL: the simulator does not watch this register, or the host may have forgotten its promises with its record. */
static struct shadow *shadow_for(struct sim *sim, uint32_t host_index, const struct request *request)
{
    const uint32_t number = sequence_find(sim, request->config);
    const uint32_t key_index = host_key_index(sim, request->key);
    if (number == CONFIG_NONE || key_index == UINT32_MAX ||
        sim->keys[key_index].sequence != sim->configs[number]->sequence)
        return NULL;
    struct shadow *registers = shadow_of(sim, host_index, number)->registers;
    return registers && !registers[sim->keys[key_index].place].was_corrupt ? &registers[sim->keys[key_index].place]
                                                                           : NULL;
}

static bool is_accepted(const struct host_job_item *item)
{
    const enum message_kind kind = item->request.kind;
    return item->status == REPLY_OK && (message_is_put(kind) || (kind == MESSAGE_ADOPT && item->is_granted));
}

struct promise_state decisions_state(struct sim *sim, uint32_t host_index, const struct request *request)
{
    if (!message_has_key(request->kind) || !decisions_apply(sim, sequence_find(sim, request->config)))
        return (struct promise_state){0};
    return state_in(sim->hosts[host_index].txn, request);
}

/* broken_for() excuses only the keys in `sim->keys`. */
static bool is_given_up(const struct sim *sim, const struct request *request)
{
    return fate_of_untracked(sim, request->key) == FATE_GIVEN_UP;
}

/* A repair ignores promises and successors, so it may only add a tag that a quorum has accepted. */
static void watch_mend(struct sim *sim, const struct sim_host *host, const struct request *note,
                       struct promise_state before)
{
    const uint32_t key_index = host_key_index(sim, note->key);
    if (key_index == UINT32_MAX || before.lists_mended || !state_in(host->txn, note).lists_mended)
        return;
    const struct tag_facts *facts = facts_of(sim, key_index, note->mend.entry.tag);
    if (!facts || !facts->is_chosen)
        broken_for(sim, key_index, "D1", "a repair on host %s stored tag " TAG_FORMAT ", which is not complete",
                   host->id.text, TAG_ARGUMENTS(note->mend.entry.tag));
}

/* The writer refuses the puts below the record's promise, the bound, and a promise that is only in memory. */
static struct tag promise_of_writer(const struct sim_host *host, const struct request *request)
{
    const struct replica *replica = host->replica;
    const struct membership *membership = memberships_find(&replica->memberships, request->shard, request->config);
    struct tag promised = tag_max(state_in(host->txn, request).promised, seat_of(membership, host->txn).promised);
    for (uint32_t i = 0; i < replica->promises.bucket_count; i++) {
        const struct promise *promise = promises_at(&replica->promises, i);
        if (promise && promise->slot == membership->slot && slice_equal(promise->key, request->key))
            promised = tag_max(promised, promise->ballot);
    }
    return promised;
}

/* A smaller put seldom comes at the right moment, so do not wait for one. */
static void watch_memory(struct sim *sim, uint32_t host_index, const struct host_job_item *item)
{
    const struct request *request = &item->request;
    const struct sim_host *host = &sim->hosts[host_index];
    const bool is_judged = request->kind == MESSAGE_CLAIM ? item->status == REPLY_OK
                                                          : item->status == REPLY_OVERTAKEN || is_accepted(item);
    const struct shadow *shadow = is_judged ? shadow_for(sim, host_index, request) : NULL;
    if (shadow && tag_compare(promise_of_writer(host, request), shadow->told) < 0)
        broken_for(sim, host_key_index(sim, request->key), "D1", "host %s has forgotten its promise " TAG_FORMAT,
                   host->id.text, TAG_ARGUMENTS(shadow->told));
}

void decisions_handled(struct sim *sim, uint32_t host_index, const struct host_job_item *item,
                       struct promise_state before)
{
    if (!before.is_watched)
        return;
    const struct request *request = &item->request;
    const struct sim_host *host = &sim->hosts[host_index];
    if (request->kind == MESSAGE_MEND) {
        watch_mend(sim, host, request, before);
        return;
    }
    if (sim->configs[sequence_find(sim, request->config)]->config.kind >= POOL_TRANSACTIONAL)
        watch_memory(sim, host_index, item);
    const bool is_stored = is_accepted(item);
    if (before.is_closed && (is_stored || !tag_equal(state_in(host->txn, request).promised, before.promised)))
        broken(sim, "D4", "host %s accepted a %s in a configuration whose successor it stores", host->id.text,
               trace_message_name(request->kind));
    const struct shadow *shadow = is_stored ? shadow_for(sim, host_index, request) : NULL;
    const struct tag promised = tag_max(before.promised, shadow ? shadow->told : TAG_ZERO);
    if (is_stored && tag_compare(entry_of(request)->tag, promised) < 0 && !is_given_up(sim, request))
        broken_for(sim, host_key_index(sim, request->key), "D1",
                   "host %s accepted tag " TAG_FORMAT " after promising " TAG_FORMAT, host->id.text,
                   TAG_ARGUMENTS(entry_of(request)->tag), TAG_ARGUMENTS(promised));
}

static uint64_t ceiling_in(struct store_txn *txn, const struct request *request)
{
    uint32_t slot;
    uint64_t ceiling_z;
    const bool has_one = store_config_find(txn, request->config, &slot) == AREG_OK &&
                         store_ceiling_get(txn, slot, &ceiling_z) == AREG_OK;
    return has_one ? ceiling_z : 0;
}

void decisions_promised(struct sim *sim, uint32_t host_index, const struct request *claim, struct tag promised)
{
    const struct sim_host *host = &sim->hosts[host_index];
    if (tag_is_floor(promised)) /* No write relies on a bound. */
        return;
    struct store_txn *txn = host_begin(host, STORE_READ);
    const struct promise_state committed = state_in(txn, claim);
    const uint64_t ceiling_z = ceiling_in(txn, claim);
    store_abort(txn);
    if (committed.is_watched && tag_compare(committed.promised, promised) < 0 && promised.z >= ceiling_z &&
        !is_given_up(sim, claim))
        broken_for(sim, host_key_index(sim, claim->key), "D1",
                   "host %s replied with the promise " TAG_FORMAT ", which is not on disk", host->id.text,
                   TAG_ARGUMENTS(promised));
    struct shadow *shadow = shadow_for(sim, host_index, claim);
    if (shadow)
        shadow->told = tag_max(shadow->told, promised);
}

static void check_kept(struct sim *sim, uint32_t host_index, const struct request *get)
{
    static struct reply reply;
    const struct sim_host *host = &sim->hosts[host_index];
    const struct shadow *shadow = shadow_for(sim, host_index, get);
    if (!shadow || tag_is_zero(shadow->told))
        return;
    struct store_txn *txn = host_begin(host, STORE_READ);
    CHECK(replica_read(host->replica, txn, get, &reply) == AREG_OK);
    store_abort(txn);
    if (reply.status == REPLY_OK && tag_compare(reply.data.promised, shadow->told) < 0)
        broken_for(sim, host_key_index(sim, get->key), "D1", "host %s has started without its promise " TAG_FORMAT,
                   host->id.text, TAG_ARGUMENTS(shadow->told));
}

void decisions_started(struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    for (uint32_t i = 0; i < host->config_count; i++) {
        const struct sim_config *config = sim->configs[host->configs[i]];
        struct request get = {.kind = MESSAGE_GET_DATA, .shard = config->config.shard, .config = config->config.id};
        for (uint32_t j = 0; j < sim->key_count && config->config.kind >= POOL_TRANSACTIONAL; j++) {
            get.key = slice_borrow(sim->keys[j].text, sim->keys[j].text_bytes);
            if (sim->keys[j].sequence == config->sequence)
                check_kept(sim, host_index, &get);
        }
    }
}

void decisions_claimed_at_once(struct sim *sim, uint32_t host_index, const struct request *claim,
                               const struct reply *reply)
{
    const struct sim_host *host = &sim->hosts[host_index];
    if (reply->status != REPLY_OK)
        return;
    decisions_promised(sim, host_index, claim, reply->data.promised);
    const struct data_reply *data = &reply->data;
    const struct tag shown = data->entry_count > 0 ? data->entries[data->entry_count - 1].tag : TAG_ZERO;
    for (const struct host_job *job = host->batch; job && data->promised.w == claim->claim.ballot.w; job = job->next) {
        for (const struct host_job_item *item = job->items; item < job->items + job->item_count; item++) {
            const struct request *put = &item->request;
            if (is_accepted(item) && config_id_equal(put->config, claim->config) && slice_equal(put->key, claim->key) &&
                tag_compare(entry_of(put)->tag, shown) > 0 && !is_given_up(sim, claim))
                broken_for(sim, host_key_index(sim, claim->key), "D1",
                           "host %s granted a claim without showing tag " TAG_FORMAT ", which it has accepted",
                           host->id.text, TAG_ARGUMENTS(entry_of(put)->tag));
        }
    }
}

/* ---------------------------------------------------------------- D2: one chain of versions */

/* Check that a version was built on the one before it. A lineage omits the earlier versions of the writing handle. */
static void check_link(struct sim *sim, uint32_t key_index, uint32_t place)
{
    const struct version_chain *chain = &sim->keys[key_index].chain;
    if (place == 0 || place == chain->count)
        return;
    const struct tag_facts *earlier = facts_of(sim, key_index, chain->versions[place - 1]);
    const struct tag_facts *later = facts_of(sim, key_index, chain->versions[place]);
    const struct sim_op *op = &sim->ops[later->op_index];
    const bool is_omitted =
        earlier->is_decided && later->is_decided && !op->has_base && is_same_handle(op, &sim->ops[earlier->op_index]);
    const bool is_absent =
        sim->ops[earlier->op_index].kind == CLIENT_DEL && tag_compare(earlier->version, later->floor) < 0;
    const bool is_base = tag_equal(op->has_base ? op->base : later->prior, earlier->version);
    if (!is_base && !is_absent && !is_omitted && !later->is_over_lost)
        broken_for(sim, key_index, "D2",
                   "%s: version " TAG_FORMAT " was built on " TAG_FORMAT ", but " TAG_FORMAT " took effect, too",
                   sim->keys[key_index].text, TAG_ARGUMENTS(later->version), TAG_ARGUMENTS(later->prior),
                   TAG_ARGUMENTS(earlier->version));
}

/* The writes of one handle take effect in the order of their submission. */
static void check_turn(struct sim *sim, uint32_t key_index, uint32_t place, const struct sim_op *op)
{
    const struct version_chain *chain = &sim->keys[key_index].chain;
    while (place-- > 0) {
        const struct sim_op *earlier = &sim->ops[facts_of(sim, key_index, chain->versions[place])->op_index];
        if (!is_same_handle(earlier, op))
            continue;
        if (earlier > op)
            accuse(sim, "turn", key_index, op->sent.effective, "took effect after a later write of the same client");
        return;
    }
}

static void check_effect(struct sim *sim, const struct sim_op *op)
{
    const struct tag effective = op->sent.effective;
    if (!op->has_ended || tag_is_zero(effective))
        return;
    if (op->error != AREG_OK && op->error != AREG_EMAYBE)
        accuse(sim, "outcome", op->key_index, effective, "took effect, but its write has failed");
    else if (!tag_is_zero(op->tag) && !tag_equal(op->tag, effective))
        accuse(sim, "outcome", op->key_index, effective, "took effect, but its write reported a different version");
}

/* Returns the version's place. */
static uint32_t chain_insert(struct version_chain *chain, struct tag version)
{
    CHECK(array_grow((void **)&chain->versions, chain->count, &chain->room, sizeof *chain->versions));
    uint32_t place = chain->count++;
    for (; place > 0 && tag_compare(chain->versions[place - 1], version) > 0; place--)
        chain->versions[place] = chain->versions[place - 1];
    chain->versions[place] = version;
    return place;
}

static void take_effect(struct sim *sim, uint32_t key_index, struct tag_facts *facts)
{
    struct sim_op *op = &sim->ops[facts->op_index];
    const uint32_t place = chain_insert(&sim->keys[key_index].chain, facts->version);
    check_link(sim, key_index, place);
    check_link(sim, key_index, place + 1);
    if (!tag_is_zero(op->sent.effective))
        accuse(sim, "D2", key_index, facts->version, "belongs to a write that has already taken effect");
    facts->has_effect = true;
    op->sent.effective = facts->version;
    if (op->is_step) /* Such writes may pass each other, and their outcomes do not go through watch_end(). */
        sim->keys[key_index].completed = tag_max(sim->keys[key_index].completed, facts->version);
    else
        check_turn(sim, key_index, place, op);
    check_effect(sim, op);
}

/* The oldest version without effect that `facts` was built on, or `facts` itself. */
static struct tag_facts *oldest_open(struct sim *sim, uint32_t key_index, struct tag_facts *facts)
{
    while (!tag_is_zero(facts->prior)) {
        struct tag_facts *prior = facts_of(sim, key_index, facts->prior);
        if (!prior || tag_compare(prior->version, facts->version) >= 0)
            accuse(sim, "D2", key_index, facts->version, "was built on a version that did not exist");
        if (!prior || sim->is_broken || prior->has_effect)
            break;
        facts = prior;
    }
    return facts;
}

void decisions_stored(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                      struct accepted_tag accepted)
{
    if (key_index == UINT32_MAX || !decisions_apply(sim, number))
        return;
    struct sim_config *config = sim->configs[number];
    struct tag_facts *facts = facts_of(sim, key_index, accepted.tag);
    if (!facts || facts->number != number) {
        broken_for(sim, key_index, "D1", "host %s stores tag " TAG_FORMAT " in c%u, where no client has claimed it",
                   sim->hosts[host_index].id.text, TAG_ARGUMENTS(accepted.tag), config->config.index);
        return;
    }
    acceptances_add(&facts->acceptors, (unsigned)sequence_member(config, host_index), accepted.handoffs);
    if (facts->is_chosen || !acceptances_complete(&facts->acceptors, config->config.code))
        return;
    facts->is_chosen = true;
    if (facts->is_dead)
        accuse(sim, "I7", key_index, facts->version, "has reached a quorum under a tag that a host dropped as dead");
    config->chosen_versions[sim->keys[key_index].place] =
        tag_max(config->chosen_versions[sim->keys[key_index].place], facts->version);
    struct tag_facts *version = facts_of(sim, key_index, facts->version);
    while (!version->has_effect && !sim->is_broken && fate_of(sim, key_index) == FATE_KEPT)
        take_effect(sim, key_index, oldest_open(sim, key_index, version));
}

void decisions_begin_anew(struct sim *sim, struct sim_op *put)
{
    struct version_chain *chain = &sim->keys[put->key_index].chain;
    chain->count = 0;
    if (!put->is_decided)
        return;
    sim->configs[sim->sequence->numbers[sim->sequence->base]]->chosen_versions[put->key_index] = put->tag;
    take_effect(sim, put->key_index, facts_of(sim, put->key_index, put->tag));
}

bool decisions_drop(struct sim *sim, uint32_t number, uint32_t key_index, const struct stored_register *found,
                    struct tag tag)
{
    struct tag_facts *facts = facts_of(sim, key_index, tag);
    if (!decisions_apply(sim, number) || !facts || facts->is_chosen || found->entry_count == 0 ||
        tag_compare(tag, found->entries[found->entry_count - 1].entry.tag) > 0)
        return false;
    facts->is_dead = true;
    return true;
}

/* ---------------------------------------------------------------- outcomes */

/* Whether so many other handles have written since this write that a lineage may have dropped its version. */
static bool is_crowded_out(const struct sim *sim, const struct sim_op *op)
{
    const struct sim_op *others[LINEAGE_WRITER_COUNT_MAX];
    unsigned count = 0;
    for (uint32_t i = 0; i < sim->op_count && count < LINEAGE_WRITER_COUNT_MAX; i++) {
        const struct sim_op *other = &sim->ops[i];
        bool is_new = other->key_index == op->key_index && !is_same_handle(other, op) &&
                      tag_compare(other->sent.last, op->sent.first) > 0;
        for (unsigned j = 0; j < count && is_new; j++)
            is_new = !is_same_handle(others[j], other);
        if (is_new)
            others[count++] = other;
    }
    return count == LINEAGE_WRITER_COUNT_MAX;
}

/* Its base is the tag of an unfinished write, and the register has no complete value that could rule out its put. */
static bool has_unfinished_base(const struct sim *sim, const struct sim_op *op)
{
    const struct version_chain *chain = &sim->keys[op->key_index].chain;
    if (!op->has_base || tag_is_floor(op->base))
        return false;
    return chain->count == 0 || floors_may_drop(sim, sequence_base(sim->keys[op->key_index].sequence), op->key_index,
                                                chain->versions[chain->count - 1]);
}

static void check_unknown(struct sim *sim, const struct sim_op *op)
{
    const bool is_cut_short = op->is_canceled || op->is_refused || sim->keys[op->key_index].sequence->is_dropped ||
                              process_now(sim, op->client_index) >= op->deadline_ns;
    if (tag_is_zero(op->sent.first) && tag_is_zero(op->sent.plain))
        broken_for(sim, op->key_index, "outcome", "a write has an unknown outcome, but has never sent its value");
    else if (!is_cut_short && !losses_was_full(sim, op->start_ns) && !is_crowded_out(sim, op) &&
             !has_unfinished_base(sim, op) && !floors_have_passed(sim, op) && !losses_may_be_lost(sim, op->key_index))
        accuse(sim, "outcome", op->key_index, op->sent.last, "has an unknown outcome, without a cause");
}

/* A plain version counts if it is at most the one that the switch has taken over. */
static void check_plain(struct sim *sim, const struct sim_op *op)
{
    const struct version_chain *chain = &sim->keys[op->key_index].chain;
    const bool may_be_dropped = !tag_is_zero(floors_tombstone(sim, op->key_index, op->tag, floors_last(sim, op)));
    if (chain->count > 0 && !may_be_dropped &&
        (facts_of(sim, op->key_index, chain->versions[0])->is_decided || tag_compare(op->tag, chain->versions[0]) > 0))
        accuse(sim, "D2", op->key_index, op->tag, "was reported, but the switch has dropped it");
}

void decisions_ended(struct sim *sim, const struct sim_op *op)
{
    check_effect(sim, op);
    if (op->is_decided && op->error == AREG_EMAYBE)
        check_unknown(sim, op);
    const struct tag_facts *facts = facts_of(sim, op->key_index, op->tag);
    if (!facts || (op->error != AREG_OK && op->error != AREG_ENOTFOUND && op->error != AREG_ESTALE))
        return;
    if (!facts->is_decided)
        check_plain(sim, op);
    else if (!facts->has_effect && fate_of(sim, op->key_index) == FATE_KEPT)
        accuse(sim, "I11", op->key_index, op->tag, "was reported, but no quorum has stored it or a value built on it");
}
