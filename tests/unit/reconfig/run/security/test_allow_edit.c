/* Which records an edit of the allow-list changes, and which edits lock out an admin or a member. */
#include "reconfig/run/security/allow_edit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { OPS = 1, WEB_OLD, WEB_NEW, GONE, S1_OLD, S1_NEW, S2, RETIRED, UNLISTED };

static const struct allow_record records[] = {
    {.key = {{OPS}}, .name = "ops", .grant.role = ROLE_ADMIN},
    {.key = {{WEB_OLD}}, .name = "web", .grant.role = ROLE_WRITE},
    {.key = {{WEB_NEW}}, .name = "web", .grant.role = ROLE_WRITE, .version = 6},
    {.key = {{GONE}}, .name = "gone", .grant.role = ROLE_ADMIN, .is_removed = true},
    {.key = {{S1_OLD}}, .name = "s1", .grant.role = ROLE_HOST},
    {.key = {{S1_NEW}}, .name = "s1", .grant.role = ROLE_HOST},
    {.key = {{S2}}, .name = "s2", .grant.role = ROLE_HOST},
    {.key = {{RETIRED}}, .name = "s3", .grant.role = ROLE_HOST, .is_removed = true},
};

static int set_up(void **state)
{
    struct allow_list *list = NULL;
    const enum areg_error error =
        allow_create(&list, records, sizeof records / sizeof records[0], (struct allow_closing){true, 2});
    *state = list;
    return error != AREG_OK;
}

static int tear_down(void **state)
{
    allow_unref(*state);
    return 0;
}

static struct allow_edit edit_of(enum allow_edit_kind kind, const char *name, uint8_t key, enum role role)
{
    struct allow_edit edit = {.kind = kind, .record = {.key = {{key}}, .grant.role = role}};
    snprintf(edit.record.name, sizeof edit.record.name, "%s", name);
    return edit;
}

static void assert_changes(const struct allow_list *list, struct allow_edit edit, unsigned count, uint8_t first_key)
{
    struct allow_list *changes;
    char why[EDIT_WHY_BYTES];
    assert_int_equal(allow_edit_changes(&edit, list, &changes, why), EXIT_CODE_OK);
    assert_int_equal(changes->record_count, count);
    assert_int_equal(changes->records[0].key.bytes[0], first_key);
    assert_int_equal(changes->closing.version, 0);
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(changes->records[i].version, 7);
        assert_int_equal(changes->records[i].is_removed, edit.kind != EDIT_ADD);
    }
    allow_unref(changes);
}

static void assert_fails(const struct allow_list *list, struct allow_edit edit, enum exit_code code, const char *text)
{
    struct allow_list *changes;
    char why[EDIT_WHY_BYTES];
    assert_int_equal(allow_edit_changes(&edit, list, &changes, why), code);
    assert_non_null(strstr(why, text));
}

static void every_edit_takes_the_next_version_even_if_it_is_repeated(void **state)
{
    assert_changes(*state, edit_of(EDIT_ADD, "new", UNLISTED, ROLE_READ), 1, UNLISTED);
    assert_changes(*state, edit_of(EDIT_ADD, "ops", OPS, ROLE_ADMIN), 1, OPS);
    assert_changes(*state, edit_of(EDIT_ADD, "gone", GONE, ROLE_READ), 1, GONE);
    assert_changes(*state, edit_of(EDIT_REMOVE_KEY, "", WEB_NEW, 0), 1, WEB_NEW);
    assert_changes(*state, edit_of(EDIT_REMOVE_NAME, "s2", 0, 0), 1, S2);
    assert_changes(*state, edit_of(EDIT_REMOVE_NAME, "gone", 0, 0), 1, GONE);
    assert_changes(*state, edit_of(EDIT_REMOVE_ALL, "web", 0, 0), 2, WEB_OLD);
}

static void a_removal_must_name_a_listed_key_without_doubt(void **state)
{
    assert_fails(*state, edit_of(EDIT_REMOVE_NAME, "web", 0, 0), EXIT_CODE_USAGE, "web has 2 keys");
    assert_fails(*state, edit_of(EDIT_REMOVE_ALL, "opss", 0, 0), EXIT_CODE_NOT_FOUND, "did you mean ops?");
    assert_fails(*state, edit_of(EDIT_REMOVE_KEY, "", UNLISTED, 0), EXIT_CODE_NOT_FOUND, "not on the allow-list");
}

static void no_key_changes_to_or_from_the_role_host(void **state)
{
    assert_fails(*state, edit_of(EDIT_ADD, "web", WEB_OLD, ROLE_HOST), EXIT_CODE_REFUSED, "belongs to web");
    assert_fails(*state, edit_of(EDIT_ADD, "s2", S2, ROLE_ADMIN), EXIT_CODE_REFUSED, "belongs to s2");
    assert_fails(*state, edit_of(EDIT_ADD, "x", RETIRED, ROLE_READ), EXIT_CODE_REFUSED, "belonged to s3");
}

/* `text` is NULL if the edit is safe. */
static void assert_safety(const struct allow_list *list, struct allow_edit edit, struct key_users users,
                          const char *text)
{
    struct allow_list *changes;
    struct allow_list *after;
    char why[EDIT_WHY_BYTES];
    assert_int_equal(allow_edit_changes(&edit, list, &changes, why), EXIT_CODE_OK);
    assert_int_equal(allow_merge(&after, list, changes), AREG_OK);
    assert_int_equal(allow_edit_is_safe(list, after, users, why), text == NULL);
    assert_true(!text || strstr(why, text));
    allow_unref(after);
    allow_unref(changes);
}

static void the_last_admin_and_the_key_in_use_are_protected(void **state)
{
    const struct key_users users = {.own = &(struct public_key){{S2}}};
    assert_safety(*state, edit_of(EDIT_REMOVE_NAME, "ops", 0, 0), users, "no admin");
    assert_safety(*state, edit_of(EDIT_ADD, "ops", OPS, ROLE_WRITE), users, "no admin");
    assert_safety(*state, edit_of(EDIT_ADD, "renamed", OPS, ROLE_ADMIN), users, NULL);
    assert_safety(*state, edit_of(EDIT_REMOVE_NAME, "s2", 0, 0), users, "you are using");
    assert_safety(*state, edit_of(EDIT_REMOVE_ALL, "web", 0, 0), users, NULL);
}

static void a_member_keeps_every_key_that_it_may_be_using(void **state)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    char status[128];
    snprintf(status, sizeof status, "{\"security\":{\"key\":\"%s\"}}",
             public_key_print(&(struct public_key){{S1_NEW}}, key));
    struct host_asked hosts[] = {{.id = {"s1"}, .membership_count = 1, .proof = {{"s1"}, ROLE_ADMIN}},
                                 {.id = {"s2"}, .membership_count = 1}};
    host_set_status(&hosts[0], status);
    const struct key_users users = {.hosts = hosts, .host_count = 2};
    assert_safety(*state, edit_of(EDIT_REMOVE_KEY, "", S1_OLD, 0), users, NULL);
    assert_safety(*state, edit_of(EDIT_REMOVE_KEY, "", S1_NEW, 0), users, "s1 still uses");
    assert_safety(*state, edit_of(EDIT_ADD, "s9", S1_NEW, ROLE_HOST), users, "s1 still uses");
    assert_safety(*state, edit_of(EDIT_REMOVE_NAME, "s2", 0, 0), users, "no key left");
    hosts[0].proof.host = hosts[1].id;
    assert_safety(*state, edit_of(EDIT_REMOVE_KEY, "", S1_OLD, 0), users, "may still use");
    hosts[1].membership_count = 0;
    assert_safety(*state, edit_of(EDIT_REMOVE_NAME, "s2", 0, 0), users, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_edit_takes_the_next_version_even_if_it_is_repeated),
        cmocka_unit_test(a_removal_must_name_a_listed_key_without_doubt),
        cmocka_unit_test(no_key_changes_to_or_from_the_role_host),
        cmocka_unit_test(the_last_admin_and_the_key_in_use_are_protected),
        cmocka_unit_test(a_member_keeps_every_key_that_it_may_be_using),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
