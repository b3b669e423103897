/* The users in the cluster: how edits change them, what their rights cover, and how long a copy of them counts. */
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "gateway/users/edit.h"
#include "gateway/users/store.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct draft stored;
static struct user_table *table;

static int forget(void **)
{
    draft_close(&stored);
    user_table_unref(table);
    table = NULL;
    return 0;
}

static struct user_edit edit_of(enum user_edit_kind kind, const char *name)
{
    struct user_edit edit = {kind, .account = {.name = name, .read = "", .append = "", .write = ""}};
    assert_true(new_key_complete(&edit.key));
    return edit;
}

/* After a success, `table` is the result. */
static enum areg_error apply(const struct user_edit *edit)
{
    struct fields fields = {0};
    struct draft next = {0};
    user_edit_apply(&fields, edit, slice_borrow(stored.at, stored.bytes), &next);
    if (!fields.error) {
        forget(NULL);
        assert_true(draft_open(&stored) && fwrite(next.at, next.bytes, 1, stored.file) == 1 && draft_flush(&stored));
        table = user_table_decode(&fields, slice_borrow(stored.at, stored.bytes));
        assert_non_null(table);
    }
    draft_close(&next);
    return fields.error;
}

static struct user_edit applied(enum user_edit_kind kind, const char *name, enum areg_error expected)
{
    const struct user_edit edit = edit_of(kind, name);
    assert_int_equal(apply(&edit), expected);
    return edit;
}

/* "": nobody. */
static const char *owner_of(const struct user_edit *edit)
{
    const struct token_digest token = token_digest_of(slice_of_text(edit->key.token));
    const struct user_key *key = user_table_find_token(table, &token);
    assert_ptr_equal(key, user_table_find_access_key(table, edit->key.access_key));
    return key ? key->account->name : "";
}

static void an_edit_changes_only_its_own_user_wherever_that_stands(void **state)
{
    static const char *const names[] = {"mia", "al", "zoe", "al2"};
    enum { COUNT = sizeof names / sizeof *names };
    for (unsigned gone = 0; gone < COUNT; gone++, forget(state)) {
        struct user_edit adds[COUNT];
        for (unsigned i = 0; i < COUNT; i++)
            adds[i] = applied(USER_ADD, names[i], AREG_OK);
        applied(USER_ADD, names[gone], AREG_ESTALE);
        applied(USER_SET, names[(gone + 1) % COUNT], AREG_OK);
        applied(USER_DELETE, names[gone], AREG_OK);
        applied(USER_ROTATE, names[gone], AREG_ENOTFOUND);
        for (unsigned i = 0; i < COUNT; i++)
            assert_string_equal(owner_of(&adds[i]), i == gone ? "" : names[i]);
    }
}

static void a_user_has_two_keys_and_only_the_revoked_one_ends(void **)
{
    const struct user_edit first = applied(USER_ADD, "al", AREG_OK);
    const struct user_edit second = applied(USER_ROTATE, "al", AREG_OK);
    applied(USER_ROTATE, "al", AREG_ESTALE);
    struct user_edit revoke = edit_of(USER_REVOKE, "al");
    revoke.access_key = first.key.access_key;
    assert_int_equal(apply(&revoke), AREG_OK);
    assert_int_equal(apply(&revoke), AREG_ENOTFOUND);
    assert_string_equal(owner_of(&first), "");
    assert_string_equal(owner_of(&second), "al");
    assert_null(memmem(stored.at, stored.bytes, second.key.token, strlen(second.key.token)));
}

static void nobody_gets_the_token_or_the_access_key_of_another(void **)
{
    const struct user_edit first = applied(USER_ADD, "al", AREG_OK);
    struct user_edit edit = edit_of(USER_ADD, "bob");
    memcpy(edit.key.token, first.key.token, sizeof edit.key.token);
    assert_int_equal(apply(&edit), AREG_EINVAL);
    edit = edit_of(USER_ADD, "bob");
    memcpy(edit.key.access_key, first.key.access_key, sizeof edit.key.access_key);
    assert_int_equal(apply(&edit), AREG_EINVAL);
}

static void an_edit_fails_if_its_author_has_lost_the_right_meanwhile(void **)
{
    struct user_edit root = edit_of(USER_ADD, "root");
    root.account.is_admin = true;
    assert_int_equal(apply(&root), AREG_OK);
    const struct token_digest author = token_digest_of(slice_of_text(root.key.token));
    struct user_edit demotion = edit_of(USER_SET, "root");
    demotion.author = &author;
    assert_int_equal(apply(&demotion), AREG_OK);
    demotion.account.is_admin = true;
    assert_int_equal(apply(&demotion), AREG_EACCES);
}

static void a_right_covers_only_its_own_pool_and_what_begins_with_its_prefix(void **)
{
    const struct account account = {.right_count = 2,
                                    .rights = {{true, "", slice_of_text("shop/")}, {false, "p", slice_of_text("")}}};
    static const struct {
        const char *pool;
        const char *prefix;
        bool may_read;
        bool may_write;
    } cases[] = {{"", "shop/", true, true},    {"", "shop/a", true, true}, {"", "shop", false, false},
                 {"", "shop2/", false, false}, {"", "", false, false},     {"q", "shop/", false, false},
                 {"p2", "any", false, false},  {"p", "shop/", true, false}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct slice prefix = slice_of_text(cases[i].prefix);
        assert_int_equal(account_allows(&account, (struct key_right){false, cases[i].pool, prefix}), cases[i].may_read);
        assert_int_equal(account_allows(&account, (struct key_right){true, cases[i].pool, prefix}), cases[i].may_write);
    }
}

static void a_table_of_a_later_release_is_neither_read_nor_overwritten(void **)
{
    assert_true(draft_open(&stored) && fputs("{\"v\":2,\"users\":[]}", stored.file) >= 0 && draft_flush(&stored));
    applied(USER_ADD, "al", AREG_EINVAL);
}

static void a_permission_needs_a_recent_copy_and_a_refusal_one_after_the_request(void **)
{
    const uint64_t now_ns = clock_now_ns();
    const struct user_view recent = {.read_ns = now_ns + 60 * SECOND};
    const struct user_view old = {.read_ns = now_ns - SECOND};
    const struct user_view cut_off = {.read_ns = now_ns - SECOND, .has_failed = true};
    assert_int_equal(user_view_judge(&recent, true, recent.read_ns + 1), VERDICT_YES);
    assert_int_equal(user_view_judge(&recent, false, recent.read_ns + 1), VERDICT_WAIT);
    assert_int_equal(user_view_judge(&recent, false, recent.read_ns), VERDICT_NO);
    assert_int_equal(user_view_judge(&old, true, 0), VERDICT_WAIT);
    assert_int_equal(user_view_judge(&cut_off, true, 0), VERDICT_UNKNOWN);
    assert_int_equal(user_view_judge(&cut_off, false, now_ns), VERDICT_UNKNOWN);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, forget)
    const struct CMUnitTest tests[] = {
        TEST(an_edit_changes_only_its_own_user_wherever_that_stands),
        TEST(a_user_has_two_keys_and_only_the_revoked_one_ends),
        TEST(nobody_gets_the_token_or_the_access_key_of_another),
        TEST(an_edit_fails_if_its_author_has_lost_the_right_meanwhile),
        TEST(a_right_covers_only_its_own_pool_and_what_begins_with_its_prefix),
        TEST(a_table_of_a_later_release_is_neither_read_nor_overwritten),
        TEST(a_permission_needs_a_recent_copy_and_a_refusal_one_after_the_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
