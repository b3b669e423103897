/*
 * Transactions and workers in random schedules, with crashes, cancellations, failures and late writes. After each run,
 * a search looks for a serial order of all that the clients have seen.
 */
#include "client/txn/op.h"
#include "core/ablation.h"
#include "core/plant.h"
#include "tests/unit/client/txn/registers.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum plant plant_active;
unsigned ablations_active;

/* The keys are w, x, y and z. At first, x and y have the value '0'. A client writes its number, from '1'. */
enum { KEY_COUNT = 4, ACTOR_COUNT_MAX = 7, LATE_COUNT_MAX = 32, UNSEEN = 0, ABSENT = '-' };
static const char key_names[] = "wxyz";

/*
 * "xy:xZ" reads x, then y, puts x and deletes z. "+xy:" reads both at once. A client that reads w treats it as its
 * request. "!x" is a host with the timers of x.
 */
struct cast {
    const char *actors[ACTOR_COUNT_MAX];
};

struct actor {
    const char *script; /* what is left of it */
    struct txn *txn;    /* NULL: a host */
    struct txn_op *op;
    bool is_committing;
    bool has_ended;
    unsigned run_count; /* of a host's worker */
    unsigned weight;
    struct client_op steps[KEY_COUNT]; /* by slot; a key of no bytes: free */

    unsigned begin_time;
    unsigned end_time;
    enum areg_error outcome;
    char reads[KEY_COUNT];
    char writes[KEY_COUNT];
};

static struct world {
    struct actor actors[ACTOR_COUNT_MAX];
    unsigned actor_count;
    struct client_op late[LATE_COUNT_MAX]; /* with counted values */
    unsigned late_count;
    unsigned time;
    unsigned fault_odds;
    struct tag tags[KEY_COUNT][ACTOR_COUNT_MAX + 1]; /* of each value */
    char last[KEY_COUNT];
    const char *violation;
} world;
static struct registers registers;
static struct random_source source;

static bool one_in(unsigned odds)
{
    return random_below(&source, odds) == 0;
}

static int number_of(int letter)
{
    return letter >= 'w' ? letter - 'w' : letter - 'W';
}

static struct slice name_of(int letter)
{
    return slice_borrow(&key_names[number_of(letter)], 1);
}

static void note_tag(unsigned key, char value, struct tag tag)
{
    struct tag *known = &world.tags[key][value - '0'];
    if (!tag_is_zero(*known) && !tag_equal(*known, tag))
        world.violation = "X2: a value has two tags";
    *known = tag;
}

static char note_value(unsigned key, bool exists, struct slice value, struct tag tag)
{
    if (exists && value.bytes != 1)
        world.violation = "X5: a client has got an intent";
    if (!exists || value.bytes != 1)
        return ABSENT;
    note_tag(key, (char)value.at[0], tag);
    return (char)value.at[0];
}

/* ---------------------------------------------------------------- running */

/* A write of unknown outcome can take effect only on the version that it has found. */
static void delay(const struct client_op *step)
{
    const struct cell *cell = &registers.cells[step->key.at[0]];
    if (!is_write(step) || registers_must_wait(&registers, step) || world.late_count == LATE_COUNT_MAX ||
        (step->access.is_conditional &&
         !tag_equal(step->access.expected_tag, step->access.is_on_version ? cell->version : cell->tag)))
        return;
    struct client_op *late = &world.late[world.late_count++];
    *late = *step;
    late->key = name_of(step->key.at[0]);
    late->access.value = slice_copy(step->access.value);
    late->access.is_conditional = late->access.is_on_version = true;
    late->access.expected_tag = cell->version;
}

static void land_late(void)
{
    struct client_op *late = &world.late[random_below(&source, world.late_count)];
    if (!one_in(3))
        registers_perform(&registers, late);
    slice_unref(&late->access.value);
    *late = world.late[--world.late_count];
}

static void end_op(struct actor *actor, enum areg_error error)
{
    txn_op_destroy(actor->op);
    actor->op = NULL;
    memset(actor->steps, 0, sizeof actor->steps);
    if (!actor->txn) {
        actor->has_ended = ++actor->run_count == 2;
        return;
    }
    for (unsigned key = 0; key < KEY_COUNT && !error; key++) {
        const struct txn_key *used = txn_find(actor->txn, name_of(key_names[key]));
        if (used && used->has_old)
            actor->reads[key] = note_value(key, used->old.exists, used->old.bytes, used->tag);
        if (used && used->next.exists && actor->is_committing)
            note_tag(key, actor->writes[key], used->next_tag);
    }
    actor->has_ended = error || actor->is_committing || (actor->reads[0] != UNSEEN && actor->reads[0] != ABSENT);
    actor->outcome = actor->is_committing ? error : AREG_ESTALE;
    actor->end_time = world.time;
}

static struct txn_op *begin_commit(struct actor *actor)
{
    const char number = (char)('1' + (actor - world.actors));
    const char *detail = NULL;
    for (const char *letter = actor->script + 1; *letter; letter++) {
        const struct txn_value value = {.exists = *letter >= 'w', .bytes = slice_borrow(&number, 1)};
        actor->writes[number_of(*letter)] = (char)(value.exists ? number : ABSENT);
        CHECK((*letter == 'w' ? txn_write_request : txn_write)(actor->txn, name_of(*letter), value, &detail) == 0);
    }
    actor->is_committing = true;
    actor->txn->locks_smallest_first = one_in(4);
    return txn_op_commit(actor->txn, random_next(&source));
}

static struct txn_op *begin_op(struct actor *actor)
{
    if (!actor->txn)
        return txn_op_clean(name_of(actor->script[1]), registers.cells[(uint8_t)actor->script[1]].version);
    actor->begin_time = actor->begin_time ? actor->begin_time : world.time;
    if (*actor->script == ':')
        return begin_commit(actor);
    struct slice keys[KEY_COUNT];
    unsigned count = 0;
    const bool is_many = *actor->script == '+';
    for (actor->script += is_many; count == 0 || (is_many && *actor->script != ':'); actor->script++)
        keys[count++] = name_of(*actor->script);
    return txn_op_read(actor->txn, keys, count);
}

static void take_steps(struct actor *actor)
{
    struct client_op step;
    for (unsigned slot = 0; hand_out(actor->op, &step, &slot);)
        actor->steps[slot] = step;
    if (txn_op_result(actor->op))
        end_op(actor, txn_op_result(actor->op)->error);
}

static void crash(struct actor *actor)
{
    for (unsigned slot = 0; slot < KEY_COUNT; slot++)
        if (actor->steps[slot].key.bytes)
            delay(&actor->steps[slot]);
    const struct txn_op *op = actor->op;
    end_op(actor, op->is_settled ? op->result.error : op->is_deciding ? AREG_EMAYBE : AREG_ECANCELED);
}

/* -1: all its steps wait. */
static int choose_slot(const struct actor *actor)
{
    const unsigned first = (unsigned)random_below(&source, KEY_COUNT);
    const unsigned stride = one_in(2) ? 1 : KEY_COUNT - 1;
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        const unsigned slot = (first + i * stride) % KEY_COUNT;
        if (actor->steps[slot].key.bytes && !registers_must_wait(&registers, &actor->steps[slot]))
            return (int)slot;
    }
    return -1;
}

static bool can_act(const struct actor *actor)
{
    if (actor->op)
        return choose_slot(actor) >= 0;
    return !actor->has_ended && (actor->txn || registers.cells[(uint8_t)actor->script[1]].intent.timer_ms);
}

static void act(struct actor *actor)
{
    if (!actor->op) {
        actor->op = begin_op(actor);
    } else if (one_in(4 * world.fault_odds)) {
        crash(actor);
        return;
    } else if (one_in(8 * world.fault_odds)) {
        txn_op_stop(actor->op, AREG_ECANCELED);
    } else {
        const unsigned slot = (unsigned)choose_slot(actor);
        struct client_op *step = &actor->steps[slot];
        struct client_done done = {.error = is_write(step) && !one_in(4) ? AREG_EMAYBE : AREG_EUNAVAIL};
        if (!one_in(world.fault_odds))
            done = registers_perform(&registers, step);
        else if (done.error == AREG_EMAYBE)
            delay(step);
        step->key.bytes = 0;
        pass_outcome(actor->op, slot, &done);
    }
    take_steps(actor);
}

/* Each actor keeps its speed for a while, so that one can overtake another by many steps. */
static struct actor *choose_actor(void)
{
    struct actor *chosen = NULL;
    unsigned sum = 0;
    for (struct actor *actor = world.actors; actor < world.actors + world.actor_count; actor++) {
        if (actor->weight == 0)
            actor->weight = 1U << 2 * random_below(&source, 5);
        if (can_act(actor) && random_below(&source, sum += actor->weight) < actor->weight)
            chosen = actor;
    }
    if (chosen && one_in(4))
        chosen->weight = 0;
    return chosen;
}

/* Returns whether a key had an intent. */
static bool clean_all(void)
{
    bool has_found = false;
    const unsigned first = (unsigned)random_below(&source, KEY_COUNT);
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        const struct slice name = name_of(key_names[(first + i) % KEY_COUNT]);
        const struct cell *cell = &registers.cells[name.at[0]];
        if (!cell->intent.timer_ms)
            continue;
        has_found = true;
        if (registers_run(&registers, txn_op_clean(name, cell->version)).error || cell->intent.timer_ms)
            world.violation = "X4: an undisturbed worker has left its intent";
    }
    return has_found;
}

/* ---------------------------------------------------------------- judging */

static bool may_come_next(const struct actor *actor, unsigned left, const char state[KEY_COUNT])
{
    for (unsigned i = 0; i < world.actor_count; i++) {
        const struct actor *other = &world.actors[i];
        if (left >> i & 1 && other->outcome != AREG_EMAYBE && other->end_time < actor->begin_time)
            return false;
    }
    for (unsigned key = 0; key < KEY_COUNT; key++)
        if (actor->reads[key] != UNSEEN && actor->reads[key] != state[key])
            return false;
    return true;
}

/* `left` has a bit for each client that is not in the order yet. */
static bool has_order(unsigned left, const char state[KEY_COUNT]) /* NOLINT(misc-no-recursion) */
{
    if (left == 0)
        return memcmp(state, world.last, KEY_COUNT) == 0;
    for (unsigned i = 0; i < world.actor_count; i++) {
        const struct actor *actor = &world.actors[i];
        if (!(left >> i & 1) || !may_come_next(actor, left, state))
            continue;
        char next[KEY_COUNT];
        for (unsigned key = 0; key < KEY_COUNT; key++)
            next[key] = (char)(actor->writes[key] == UNSEEN ? state[key] : actor->writes[key]);
        if ((actor->outcome != AREG_OK && has_order(left & ~(1U << i), state)) ||
            ((actor->outcome == AREG_OK || actor->outcome == AREG_EMAYBE) && has_order(left & ~(1U << i), next)))
            return true;
    }
    return false;
}

/* Returns the violation, or NULL. */
static const char *run(const struct cast *cast, unsigned *commit_count)
{
    world = (struct world){.fault_odds = 4U << 2 * random_below(&source, 3)};
    registers_put(&registers, "x", text("0"));
    registers_put(&registers, "y", text("0"));
    note_tag(1, '0', registers.cells['x'].tag);
    note_tag(2, '0', registers.cells['y'].tag);
    unsigned clients = 0;
    for (unsigned i = 0; i < ACTOR_COUNT_MAX && cast->actors[i]; i++, world.actor_count++) {
        world.actors[i].script = cast->actors[i];
        world.actors[i].txn = cast->actors[i][0] == '!' ? NULL : txn_create();
        clients |= (unsigned)(world.actors[i].txn != NULL) << i;
    }
    for (world.time = 1; !world.violation; world.time++) {
        struct actor *actor = choose_actor();
        if (world.late_count > 0 && one_in(actor ? 8 : 2))
            land_late();
        else if (actor)
            act(actor);
        else if (!clean_all() && world.late_count == 0)
            break;
    }
    for (unsigned key = 0; key < KEY_COUNT && !world.violation; key++) {
        const struct cell *cell = &registers.cells['w' + key];
        world.last[key] = note_value(key, cell->exists, cell->value, cell->tag);
    }
    if (!world.violation && !has_order(clients, "-00-"))
        world.violation = "X1: there is no serial order";
    for (struct actor *actor = world.actors; actor < world.actors + world.actor_count; actor++) {
        *commit_count += actor->is_committing && actor->outcome == AREG_OK;
        txn_op_destroy(actor->op);
        txn_destroy(actor->txn);
    }
    while (world.late_count > 0)
        slice_unref(&world.late[--world.late_count].access.value);
    registers_clear(&registers, 'w', 'z');
    return world.violation;
}

/* ---------------------------------------------------------------- tests */

static const struct cast lone = {{":xy", "!x", "!y"}};
static const struct cast chain = {{":xy", ":yz", "!x", "!y"}};
static const struct cast skew = {{"xy:x", "+xy:y", "!x"}};
static const struct cast snapshot = {{":xy", "xy:", "+yx:", "!y"}};
static const struct cast request = {{"w:wx", "w:wx", "!w"}};
static const struct cast deletion = {{"zx:", ":xz", ":xZ"}};
static const struct cast rollback = {{":xy", ":wy", "!y", "!y"}};
static const struct cast crowd = {{"z:xy", ":z", "x:", "y:yZ", ":x", "!x", "!y"}};
static const struct cast wide = {{"w:wxyz", "w+xz:wxY", "!w", "!x", "!y", "!z"}};

static void all_schedules_have_a_serial_order(void **)
{
    const struct cast *casts[] = {&lone, &chain, &skew, &snapshot, &request, &deletion, &rollback, &crowd, &wide};
    const char *rounds = getenv("AREG_TEST_ROUNDS"); /* NOLINT(concurrency-mt-unsafe) */
    const unsigned run_count = rounds ? (unsigned)strtoul(rounds, NULL, 10) : 40000;
    unsigned commit_count = 0;
    plant_active = PLANT_NONE;
    for (unsigned i = 0; i < run_count; i++) {
        const struct cast *cast = casts[i % (sizeof casts / sizeof casts[0])];
        const char *violation = run(cast, &commit_count);
        if (violation)
            fail_msg("run %u: %s", i, violation);
    }
    assert_true(commit_count > run_count / 2);
}

static void the_schedules_find_each_planted_bug(void **)
{
    const struct {
        enum plant plant;
        const struct cast *cast;
    } bugs[] = {
        {PLANT_TXN_NO_RECHECK, &snapshot},    {PLANT_TXN_ABSENT_IS_ABSENT, &deletion},
        {PLANT_TXN_NO_DOUBT, &lone},          {PLANT_TXN_DOUBT_READS_ONCE, &lone},
        {PLANT_TXN_LOCKS_UNCHECKED, &lone},   {PLANT_TXN_OWN_ID, &request},
        {PLANT_TXN_VALIDATE_FIRST, &skew},    {PLANT_TXN_VALIDATE_THROUGH_INTENT, &skew},
        {PLANT_TXN_MAYBE_ROLLS_BACK, &lone},  {PLANT_TXN_MAYBE_IS_APPLIED, &lone},
        {PLANT_TXN_STALE_IS_APPLIED, &lone},  {PLANT_TXN_RECORD_DROPPED_EARLY, &lone},
        {PLANT_TXN_MAYBE_IS_ABORTED, &lone},  {PLANT_TXN_ABORT_HERE_ONLY, &lone},
        {PLANT_TXN_ROLLBACK_REREADS, &chain}, {PLANT_TXN_APPLIES_ANY_INTENT, &chain},
        {PLANT_TXN_ERROR_MEANS_GONE, &lone},
    };
    for (size_t i = 0; i < sizeof bugs / sizeof bugs[0]; i++) {
        plant_active = bugs[i].plant;
        unsigned commit_count = 0;
        unsigned run_count = 1;
        for (; !run(bugs[i].cast, &commit_count); run_count++)
            if (run_count == 2000000)
                fail_msg("planted bug %zu was not found", i);
        printf("planted bug %zu, run %u: %s\n", i, run_count, world.violation);
    }
}

int main(void)
{
    source = test_random();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_schedules_have_a_serial_order),
        cmocka_unit_test(the_schedules_find_each_planted_bug),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
