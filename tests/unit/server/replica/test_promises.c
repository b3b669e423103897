/*
 * A member keeps its promises, whichever thread answers and whatever fails. Random requests meet a model, which has
 * one promise for each register, and knows nothing of the table in memory.
 */
#include "core/base/bytes.h"
#include "core/base/minmax.h"
#include "server/replica/engine.h"
#include "tests/unit/fixture/requests.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { SHARD_COUNT = 2, KEY_COUNT = 3, REGISTER_COUNT = SHARD_COUNT * KEY_COUNT, STEP_Z = 10000 };
static const char *const keys[KEY_COUNT] = {"k", "a longer key", "l"};

static struct test_host host;
static struct random_source draws;

static struct model {
    struct tag promised[REGISTER_COUNT];
    struct tag newest[REGISTER_COUNT];
    uint64_t ceiling_z[SHARD_COUNT];
    uint64_t bound_z[SHARD_COUNT];
} model;

/* ---------------------------------------------------------------- a store that fails */

static unsigned calls_until_failure; /* 0: none fails */

static enum areg_error or_failure(enum areg_error error)
{
    return calls_until_failure > 0 && --calls_until_failure == 0 ? AREG_EIO : error;
}

#define FAILING(name, parameters, arguments)                                                                           \
    enum areg_error __real_##name parameters;                                                                          \
    enum areg_error __wrap_##name parameters;                                                                          \
    enum areg_error __wrap_##name parameters                                                                           \
    {                                                                                                                  \
        return or_failure(__real_##name arguments);                                                                    \
    }
// clang-format off
FAILING(store_register_get, (struct store_txn *txn, uint32_t slot, struct slice key, struct stored_register *found),
        (txn, slot, key, found))
FAILING(store_register_put, (struct store_txn *txn, uint32_t slot, struct slice key, const struct stored_register *to),
        (txn, slot, key, to))
FAILING(store_ceiling_get, (struct store_txn *txn, uint32_t slot, uint64_t *z), (txn, slot, z))
FAILING(store_ceiling_put, (struct store_txn *txn, uint32_t slot, uint64_t z), (txn, slot, z))
FAILING(store_link_get, (struct store_txn *txn, uint32_t slot, struct link *link), (txn, slot, link))
// clang-format on

static bool lacks_memory;

void *__real_realloc(void *block, size_t bytes);
void *__wrap_realloc(void *block, size_t bytes);
void *__wrap_realloc(void *block, size_t bytes)
{
    return lacks_memory ? NULL : __real_realloc(block, bytes);
}

static unsigned draw(unsigned count)
{
    return (unsigned)random_below(&draws, count);
}

/* Sometimes one of the next calls fails. Returns whether one may. */
static bool begin_risk(unsigned call_count)
{
    calls_until_failure = draw(5) == 0 ? 1 + draw(call_count) : 0;
    return calls_until_failure > 0;
}

static bool end_risk(bool may_fail)
{
    const bool has_failed = may_fail && calls_until_failure == 0;
    calls_until_failure = 0;
    return has_failed;
}

/* ---------------------------------------------------------------- the model */

static struct tag promised_of(unsigned index)
{
    return tag_max(model.promised[index], (struct tag){model.bound_z[index / KEY_COUNT], 0});
}

/* A claim or a put near the register's promise, or near the ceiling. Its lineage is lent until the next call. */
static struct request draw_request(unsigned index)
{
    static struct lineage lineage;
    const uint32_t shard = index / KEY_COUNT;
    const uint64_t near_z = u64_max(promised_of(index).z, draw(30) == 0 ? model.ceiling_z[shard] : 0);
    const struct tag tag = {u64_max(near_z, 3) - 2 + draw(5), 1 + draw(2)};
    struct request request = put_to(shard, keys[index % KEY_COUNT], tag, 0);
    lineage_init_child(&lineage, (struct slice){0}, tag);
    request.put_data.entry.lineage = lineage_slice(&lineage);
    request.put_data.dead_min = (struct tag){0, 1}; /* The list stays short. */
    if (draw(3) == 0)
        return request;
    request.kind = MESSAGE_CLAIM;
    request.claim = (struct claim){.ballot = tag, .newest_max = draw(8) ? TAG_ABOVE_ALL : TAG_ZERO};
    return request;
}

/* Apply a request, and compare the reply. `ceiling_z` is the committed one. */
static void follow(unsigned index, const struct request *request, uint64_t ceiling_z)
{
    if (request->kind == MESSAGE_PUT_DATA) {
        const struct tag tag = request->put_data.entry.tag;
        const bool is_stored = tag_compare(tag, promised_of(index)) >= 0;
        assert_int_equal(reply.status, is_stored ? REPLY_OK : REPLY_OVERTAKEN);
        if (is_stored)
            model.promised[index] = model.newest[index] = tag;
        return;
    }
    const struct tag ballot = request->claim.ballot;
    uint64_t *raised_z = &model.ceiling_z[index / KEY_COUNT];
    if (tag_compare(ballot, promised_of(index)) > 0 &&
        tag_compare(model.newest[index], request->claim.newest_max) <= 0) {
        model.promised[index] = ballot;
        assert_true(ballot.z < ceiling_z || !reply.needs_no_flush);
        if (ballot.z >= *raised_z)
            *raised_z = ballot.z - ballot.z % BALLOT_STEP_Z + STEP_Z;
    }
    const struct data_reply *data = &reply.data;
    assert_true(reply.status == REPLY_OK && reply.op == request->op && tag_equal(data->promised, promised_of(index)));
    assert_true(
        tag_equal(data->entry_count ? data->entries[data->entry_count - 1].tag : TAG_ZERO, model.newest[index]));
}

/* ---------------------------------------------------------------- steps */

static bool claim_at_once(unsigned index, const struct request *claim)
{
    struct store_txn *txn = test_host_begin(&host, STORE_READ);
    reply.op = 0;
    const bool may_fail = begin_risk(2);
    lacks_memory = draw(5) == 0;
    const bool is_answered = replica_claim(host.replica, txn, claim, &reply);
    lacks_memory = false;
    assert_false(end_risk(may_fail) && is_answered);
    if (is_answered) {
        const uint64_t ceiling_z = model.ceiling_z[index / KEY_COUNT];
        follow(index, claim, ceiling_z);
        assert_int_equal(model.ceiling_z[index / KEY_COUNT], ceiling_z);
    }
    store_abort(txn);
    assert_true(memberships_have_no_reader(&host.replica->memberships));
    return is_answered;
}

/* It is aborted after an error, and sometimes without one. */
static void write_batch(void)
{
    const struct model before = model;
    struct store_txn *txn = test_host_begin(&host, STORE_WRITE);
    bool commits = draw(6) > 0;
    bool is_lazy = true;
    for (unsigned left_count = 1 + draw(3); left_count > 0; left_count--) {
        const unsigned index = draw(REGISTER_COUNT);
        const struct request request = draw_request(index);
        bool has_reply;
        replica_note_queued(host.replica, &request);
        const bool may_fail = begin_risk(7);
        const enum areg_error error = replica_write(host.replica, txn, host.now_ns, &request, &reply, &has_reply);
        assert_int_equal(error, end_risk(may_fail) ? AREG_EIO : AREG_OK);
        commits &= error == AREG_OK;
        if (error != AREG_OK)
            break;
        follow(index, &request, before.ceiling_z[index / KEY_COUNT]);
        is_lazy &= reply.needs_no_flush;
    }
    if (commits) {
        assert_int_equal(is_lazy ? store_commit_lazily(txn) : store_commit(txn), AREG_OK);
    } else {
        store_abort(txn);
        model = before;
    }
    replica_settle(host.replica, commits);
    replica_check(host.replica);
}

static void greet_from(const char *id)
{
    uint8_t room[16];
    struct bytes_writer writer = bytes_writer_on(room, sizeof room);
    bytes_put_text(&writer, id, strlen(id));
    replica_adopt_bounds(host.replica, ROLE_HOST, slice_borrow(room, writer.used_bytes));
}

/* A start that cannot read its ceilings must fail. */
static void try_start(void)
{
    struct replica *replica = NULL;
    struct store_txn *txn = test_host_begin(&host, STORE_WRITE);
    calls_until_failure = 1 + draw(12);
    const enum areg_error error = replica_create(&replica, &host.options, txn);
    assert_int_equal(error, end_risk(true) ? AREG_EIO : AREG_OK);
    replica_destroy(replica);
    store_abort(txn);
}

static void restart(void)
{
    bool is_clean = draw(2);
    if (is_clean) {
        const bool may_fail = begin_risk(5);
        const enum areg_error error = replica_store_promises(host.replica, host.store);
        is_clean = !end_risk(may_fail);
        assert_int_equal(error, is_clean ? AREG_OK : AREG_EIO);
    }
    for (unsigned shard = 0; shard < SHARD_COUNT; shard++)
        model.ceiling_z[shard] = model.bound_z[shard] = is_clean ? model.bound_z[shard] : model.ceiling_z[shard];
    test_host_restart(&host);
    try_start();
    greet_from("s2");
    greet_from("s3");
}

static void run(uint32_t promise_count, uint64_t first_z)
{
    unsigned at_once_count = 0;
    model = (struct model){0};
    open_host(&host, TWO_POOLS_FIRST_TRANSACTIONAL, 1);
    host.options.promise_count = promise_count;
    restart();
    for (unsigned index = 0; index < REGISTER_COUNT && first_z; index++) {
        struct request claim = request_to(MESSAGE_CLAIM, index / KEY_COUNT, keys[index % KEY_COUNT]);
        claim.claim.ballot = tag_of(first_z);
        write_one(&host, claim);
        follow(index, &claim, model.ceiling_z[index / KEY_COUNT]);
    }
    for (unsigned step = 0; step < 2000; step++) {
        const unsigned index = draw(REGISTER_COUNT);
        const struct request request = draw_request(index);
        if (draw(40) == 0)
            restart();
        else if (request.kind == MESSAGE_CLAIM && claim_at_once(index, &request))
            at_once_count++;
        else
            write_batch();
        assert_true(tag_equal(list(&host, index / KEY_COUNT, keys[index % KEY_COUNT])->promised, promised_of(index)));
    }
    assert_true(at_once_count > 0);
    test_host_close(&host);
}

static void a_member_answers_as_if_it_had_flushed_every_promise(void **)
{
    draws = test_random();
    run(1, 0);
    run(2, UINT64_C(1) << 34);
    run(64, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_answers_as_if_it_had_flushed_every_promise),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
