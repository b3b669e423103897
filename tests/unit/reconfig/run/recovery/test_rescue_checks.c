/* What a rescue decides before it changes anything: its shards, its force, its holds and its draft of the map. */
#include "reconfig/run/recovery/rescue_checks.h"

#include "core/cluster/map_pools.h"
#include "reconfig/plan/rescue_plan.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/recovery/holds.h"
#include "reconfig/run/recovery/rescue_map.h"
#include "tests/unit/reconfig/run/rescued.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RESTORED "\"restored_shards\":[0]"
#define LOST "\"repair\":{\"shards\":{\"1\":{\"lost\":1}},\"keys\":[]}"

static struct change change;
static struct treatment treatments[RESCUED_SHARD_COUNT];
static struct rescue_checks checks;
static struct rescue_map draft;
static bool was_forced; /* the last access to the map */
static char told[1024];

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
enum areg_error __wrap_hosts_ask(struct inquiry *inquiry, struct host_asked *hosts, unsigned count, uint64_t until_ns);
enum areg_error __wrap_hosts_ask(struct inquiry *inquiry, struct host_asked *hosts, unsigned count, uint64_t until_ns)
{
    (void)inquiry, (void)until_ns;
    for (struct host_asked *host = hosts; host < hosts + count; host++) {
        const struct host_asked *running = hosts_find(rescued.hosts, RESCUED_HOST_COUNT, &host->id);
        host->is_up = running->is_up && strcmp(running->address, host->address) == 0;
        host->hello = running->hello;
    }
    return AREG_OK;
}

const char *__wrap_client_address_of(const struct client *client, const struct host_id *id, const char *address);
const char *__wrap_client_address_of(const struct client *client, const struct host_id *id, const char *address)
{
    (void)client, (void)id;
    return address;
}

struct map_outcome __wrap_map_access(const struct admin *admin, struct map_job_options options);
struct map_outcome __wrap_map_access(const struct admin *admin, struct map_job_options options)
{
    (void)admin;
    was_forced = options.is_forced;
    return (struct map_outcome){.error = AREG_EUNAVAIL};
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* `text` has the names, and any of: force, older, delete, a code. */
static enum exit_code run(const char *text)
{
    char copy[256];
    char why[CHANGE_WHY_BYTES];
    const char *words[8];
    const char *code = NULL;
    unsigned count = 0;
    char *rest = NULL;
    memset(treatments, 0, sizeof treatments);
    checks = (struct rescue_checks){
        .admin = &rescued.admin, .view = &rescued.view, .change = &change, .treatments = treatments};
    snprintf(copy, sizeof copy, "%s", text);
    for (const char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
        if (word[0] == 's')
            words[count++] = word;
        else if (word[0] == 'r')
            code = word;
        else if (word[0] == 'f')
            checks.may_force = true;
        else
            checks.on_lost = word[0] == 'o' ? ON_LOST_OLDER : ON_LOST_DELETE;
    assert_int_equal(rescue_parse(words, count, code, &change, why), AREG_OK);
    return rescue_checks_run(&checks);
}

/* A letter for each shard: - left alone, c chosen, r renewed in any case; a capital one with force. */
static const char *treated(const char *text)
{
    static char letters[RESCUED_SHARD_COUNT + 1];
    assert_int_equal(run(text), EXIT_CODE_OK);
    for (unsigned i = 0; i < RESCUED_SHARD_COUNT; i++)
        letters[i] =
            (char)(treatments[i].is_chosen ? "crCR"[treatments[i].must_renew + 2 * treatments[i].uses_force] : '-');
    return letters;
}

static enum exit_code run_draft(const char *text)
{
    assert_int_equal(run(text), EXIT_CODE_OK);
    rescue_map_fini(&draft);
    draft = (struct rescue_map){.admin = &rescued.admin, .view = &rescued.view, .change = &change};
    return rescue_map_draft(&draft);
}

/* "rs:5,3 123+45": the planned members, with a + before each that is rebuilt. */
static const char *planned(uint32_t number)
{
    static char text[64];
    static struct plan plan;
    const struct config *last = &shard_at(number)->current;
    if (rescue_map_plan(&draft, last, &plan) == CHANGE_NOTHING)
        return "nothing";
    assert_int_equal(plan.wanted.index, last->index + 1);
    assert_true(config_id_equal(plan.wanted.parent, last->id));
    size_t at = strlen(code_print(plan.wanted.code, text));
    text[at++] = ' ';
    for (unsigned i = 0; i < plan.wanted.member_count; i++) {
        assert_int_equal(plan.wanted.members[i].incarnation, 0);
        if (voters_has(plan.renewed, i))
            text[at++] = '+';
        text[at++] = plan.wanted.members[i].id.text[1];
    }
    text[at] = 0;
    return text;
}

static const struct map_host *drafted(char digit)
{
    const struct member member = member_of(digit);
    return &draft.draft->hosts[map_host_index(draft.draft, &member.id)];
}

static int tear_down(void **state)
{
    rescue_map_fini(&draft);
    return rescued_close(state);
}

/* ---------------------------------------------------------------- shards and force */

static void only_shards_with_a_named_member_change_and_force_only_where_it_is_needed(void **)
{
    rescued_open();
    stop("45");
    assert_string_equal(treated("s4 s5"), "ccc-");
    assert_string_equal(treated("s4 s5 force"), "ccc-");
    assert_true(treatments[0].rescue.may_force && !treatments[0].rescue.must_force);
    assert_int_equal(treatments[0].rescue.host_count, 2);
    assert_string_equal(treatments[0].rescue.hosts[1].text, "s5");
    stop("2");
    assert_int_equal(run("s2 s4 s5"), EXIT_CODE_REFUSED);
    assert_string_equal(treated("s2 s4 s5 force"), "CCCc");
    select_pool("media");
    assert_string_equal(treated("s2"), "---c");
}

static void every_member_must_serve_or_be_named(void **)
{
    rescued_open();
    assert_int_equal(run("s9"), EXIT_CODE_NOT_FOUND);
    assert_int_equal(run("s7"), EXIT_CODE_NOT_FOUND);
    begin_change(0, "rs:5,3", "12347", "");
    stop("57");
    assert_int_equal(run("s5"), EXIT_CODE_UNAVAILABLE);
    assert_int_equal(run("s7"), EXIT_CODE_UNAVAILABLE);
    assert_string_equal(treated("s5 s7"), "ccc-");
    rescued.hosts[4].is_too_old = true;
    assert_int_equal(run("s5 s7"), EXIT_CODE_VERSION);
    rescued.hosts[4].is_too_old = false;
    rescued.hosts[4].denial = DENIAL_UNLISTED;
    assert_int_equal(run("s5 s7"), EXIT_CODE_DENIED);
}

static void a_pending_configuration_without_a_quorum_needs_force(void **)
{
    rescued_open();
    begin_change(0, "rs:5,3", "12378", "");
    stop("78");
    assert_int_equal(run("s7 s8"), EXIT_CODE_REFUSED);
    assert_string_equal(treated("s7 s8 force"), "C---");
}

static void a_restored_shard_is_renewed_only_with_force(void **)
{
    rescued_open();
    report("1", RESTORED);
    assert_int_equal(run("s5"), EXIT_CODE_REFUSED);
    assert_string_equal(treated("force"), "R---");
    assert_string_equal(treated("s6 force"), "R--c");
    assert_true(treatments[0].rescue.must_force && !treatments[0].has_named && treatments[3].has_named);
}

static void without_names_a_rescue_takes_the_shards_that_show_a_need_or_else_all(void **)
{
    rescued_open();
    assert_string_equal(treated("force"), "RRRR");
    assert_string_equal(treated("older"), "rrrr");
    assert_int_equal(treatments[3].rescue.on_lost, ON_LOST_OLDER);
    assert_string_equal(treated(""), "----");
    report("1", LOST);
    assert_string_equal(treated("delete"), "-r--");
    assert_string_equal(treated("s6"), "---c");
    begin_change(1, "rs:5,3", "12345", "");
    assert_string_equal(treated(""), "-c--");
    assert_string_equal(treated("s6"), "---c");
    assert_string_equal(treated("s6 older"), "-c-c");
    assert_string_equal(treated("force"), "RRRR");
}

static void a_shard_without_a_survivor_is_emptied_only_on_request_and_if_no_host_may_have_it(void **)
{
    rescued_open();
    empty("126");
    assert_string_equal(treated("s1 s2 s6 force"), "ccc-");
    assert_true(checks.hopeless_count == 1 && checks.recreated_count == 0);
    assert_string_equal(treated("s1 s2 s6 force older"), "ccc-");
    assert_int_equal(checks.recreated_count, 0);
    assert_string_equal(treated("s1 s2 s6 delete"), "ccc-");
    assert_int_equal(checks.recreated_count, 0);
    assert_string_equal(treated("s1 s2 s6 force delete"), "ccc-");
    assert_true(checks.hopeless_count == 0 && checks.recreated_count == 1 && checks.recreated[0] == MEDIA);
    select_pool("media");
    assert_int_equal(run("s1 s2 force delete"), EXIT_CODE_UNAVAILABLE);
    stop("3");
    assert_int_equal(run("s1 s2 s6 force delete"), EXIT_CODE_UNAVAILABLE);

    rescued_open_without_map();
    empty("126");
    assert_int_equal(run("s1 s2 s6 force delete"), EXIT_CODE_OK);
    assert_true(checks.hopeless_count == 1 && checks.recreated_count == 0);
}

static void the_shard_of_the_map_is_made_anew_only_with_force(void **)
{
    rescued_open();
    select_pool(MAP_POOL_NAME);
    stop("12345");
    assert_int_equal(run("s1 s2 s3 s4 s5"), EXIT_CODE_REFUSED);
    assert_string_equal(treated("s1 s2 s3 s4 s5 force"), "----");
    assert_true(checks.recreated_count == 1 && checks.recreated[0] == MAP_SHARD);
    assert_true(holds_are_needed(&checks, NULL));
}

/* ---------------------------------------------------------------- holds */

static bool needs_hold(const char *text)
{
    assert_int_equal(run(text), EXIT_CODE_OK);
    assert_false(holds_are_needed(&checks, shard_at(0)->pool));
    assert_int_equal(holds_are_needed(&checks, shard_at(MEDIA)->pool), holds_are_needed(&checks, NULL));
    return holds_are_needed(&checks, NULL);
}

static void a_pool_gets_a_hold_if_its_names_or_its_former_hold_may_go_back(void **)
{
    rescued_open();
    assert_false(needs_hold("s2"));
    assert_true(needs_hold("s2 force"));
    assert_true(needs_hold("older"));
    assert_true(needs_hold("delete"));
    select_pool("default");
    shard_at(MAP_SHARD)->is_selected = true;
    assert_false(needs_hold("delete"));
    assert_false(needs_hold("s2 force"));
    assert_true(needs_hold("force"));
}

/* ---------------------------------------------------------------- the draft */

static void the_draft_gives_the_slots_of_lost_hosts_to_their_successors(void **)
{
    rescued_open();
    stop("5");
    empty("4");
    rescued.hosts[0].hello.map_serial = 9;
    rescued.hosts[4].hello.map_serial = 20;
    assert_int_equal(run_draft("s4=s4 s5=s7@tcp://h:7"), EXIT_CODE_OK);
    assert_int_equal(draft.serial, 9);
    assert_string_equal(planned(0), "rs:5,3 123+47");
    assert_string_equal(planned(MEDIA), "nothing");
    assert_string_equal(draft.draft->reason, RESCUE_REASON);
    assert_true(drafted('5')->is_leaving && drafted('4')->incarnation == 104 && drafted('7')->incarnation == 7);
    assert_string_equal(drafted('7')->address, "tcp://h:7");
    assert_int_equal(run_draft("s4=s4 s5=s7"), EXIT_CODE_REFUSED);
    assert_int_equal(run_draft("s4=s4 s5=s7@tcp://h:8"), EXIT_CODE_UNAVAILABLE);
    assert_int_equal(run_draft("s4=s4 s5=s6"), EXIT_CODE_OK);
    assert_string_equal(planned(1), "rs:5,3 123+46");
}

static void a_smaller_code_is_for_the_selected_pool_or_else_for_those_with_too_few_hosts(void **)
{
    rescued_open();
    stop("45");
    assert_int_equal(run_draft("s4 s5"), EXIT_CODE_REFUSED);
    assert_int_equal(run_draft("s4 s5 rs:3,2"), EXIT_CODE_OK);
    assert_memory_equal(planned(0), "rs:3,2 ", 7);
    assert_string_equal(planned(MEDIA), "nothing");
    assert_int_equal(run_draft("s4=s7@tcp://h:7 s5=s8@tcp://h:8 rs:5,2"), EXIT_CODE_REFUSED);
    select_pool("default");
    assert_int_equal(run_draft("s4=s7@tcp://h:7 s5=s8@tcp://h:8 rs:5,2"), EXIT_CODE_OK);
    assert_string_equal(planned(0), "rs:5,2 12378");
    assert_string_equal(planned(MEDIA), "nothing");
}

static void a_host_that_is_leaving_gets_no_slots_back_by_its_rescue(void **)
{
    rescued_open();
    struct map *map = rescued.view.shards.map;
    map->pools[2].shards[0].members[2] = 2;
    host_set_add(&map->pools[2].on, 2);
    map->hosts[5].weight = 0;
    map->hosts[5].is_leaving = true;
    empty("6");
    assert_int_equal(run_draft("s6=s6"), EXIT_CODE_OK);
    assert_string_equal(planned(MEDIA), "repl:3 123");
    assert_true(drafted('6')->is_leaving && drafted('6')->weight == 0 && drafted('6')->incarnation == 106);
}

static void any_rescue_raises_the_map_if_a_forced_one_has_not(void **)
{
    for (int has_forced = 0; has_forced <= 1; has_forced++) {
        rescued_open();
        begin_change(0, "rs:5,3", "12345", has_forced ? RESCUE_REASON_FORCED : RESCUE_REASON);
        finalize(0);
        assert_int_equal(run_draft(""), EXIT_CODE_OK);
        assert_int_equal(rescue_map_write(&draft, &checks), EXIT_CODE_UNKNOWN_OUTCOME);
        assert_int_equal(was_forced, has_forced);
    }
}

static void note_text(const struct admin *admin, enum tone tone, enum exit_code code, const char *text)
{
    (void)admin, (void)tone, (void)code;
    snprintf(told, sizeof told, "%s", text);
}

static void a_pool_that_lacks_hosts_is_to_be_spread_or_deleted_if_it_is_not_ready(void **)
{
    static struct console console;
    console = silent_console;
    console.tell = note_text;
    rescued_open();
    rescued.admin.console = &console;
    stop("6");
    assert_int_equal(run_draft("s6"), EXIT_CODE_REFUSED);
    assert_non_null(strstr(told, "pool set media --on all"));
    rescued.view.shards.map->pools[2].state = POOL_CREATING;
    assert_int_equal(run_draft("s6"), EXIT_CODE_REFUSED);
    assert_non_null(strstr(told, "pool delete media --yes"));
    assert_null(strstr(told, "pool set"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_shards_with_a_named_member_change_and_force_only_where_it_is_needed),
        cmocka_unit_test(every_member_must_serve_or_be_named),
        cmocka_unit_test(a_pending_configuration_without_a_quorum_needs_force),
        cmocka_unit_test(a_restored_shard_is_renewed_only_with_force),
        cmocka_unit_test(without_names_a_rescue_takes_the_shards_that_show_a_need_or_else_all),
        cmocka_unit_test(a_shard_without_a_survivor_is_emptied_only_on_request_and_if_no_host_may_have_it),
        cmocka_unit_test(the_shard_of_the_map_is_made_anew_only_with_force),
        cmocka_unit_test(a_pool_gets_a_hold_if_its_names_or_its_former_hold_may_go_back),
        cmocka_unit_test(the_draft_gives_the_slots_of_lost_hosts_to_their_successors),
        cmocka_unit_test(a_smaller_code_is_for_the_selected_pool_or_else_for_those_with_too_few_hosts),
        cmocka_unit_test(a_host_that_is_leaving_gets_no_slots_back_by_its_rescue),
        cmocka_unit_test(any_rescue_raises_the_map_if_a_forced_one_has_not),
        cmocka_unit_test(a_pool_that_lacks_hosts_is_to_be_spread_or_deleted_if_it_is_not_ready),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
