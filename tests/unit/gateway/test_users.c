/* The file of users: what it refuses, whom each of its lines belongs to, and what its patterns allow. */
#include "gateway/users/file.h"

#include "net/crypto/secret_file.h"
#include "tests/fault/memory.h"
#include "tests/unit/net/crypto/files.h"

#include <errno.h>

#define PATH "users.conf"
#define ACCESS_KEY(name) "access_key = \"" name "\";"
#define SECRET_KEY "secret_key = \"0123456789abcdef\";"
#define USER(name) "user = \"" name "\";"
#define WHOLE(name) USER(name) ACCESS_KEY(name) SECRET_KEY
#define WRITES "write = \"*\";"

static struct users users;
static char why[WHY_TEXT_BYTES];

static int forget(void **)
{
    users_fini(&users);
    users = (struct users){0};
    return 0;
}

static enum areg_error read_text(const char *text)
{
    forget(NULL);
    write_file(PATH, "%s", text);
    errno = ENOENT; /* of an earlier call */
    return users_read(&users, PATH, why);
}

static void a_user_has_the_highest_right_whose_pattern_matches_the_whole_name(void **)
{
    const struct user user = {"al", .read = "r, r?,both*", .append = "a,both*", .write = "w*w,both-w"};
    static const struct {
        const char *bucket;
        enum access access;
    } cases[] = {{"r", ACCESS_READ},   {"r1", ACCESS_READ},       {"r12", ACCESS_NONE},     {"ar", ACCESS_NONE},
                 {"a", ACCESS_APPEND}, {"both-a", ACCESS_APPEND}, {"both-w", ACCESS_WRITE}, {"w.w", ACCESS_WRITE},
                 {"w", ACCESS_NONE},   {"al", ACCESS_NONE}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(user_access(&user, cases[i].bucket, "alice"), cases[i].access);
        assert_int_equal(user_access(&user, cases[i].bucket, "al"), ACCESS_OWNER);
    }
    assert_int_equal(user_access(&(struct user){0}, "ownerless", ""), ACCESS_NONE);
}

static void only_listed_users_are_found_and_anonymous_by_no_key(void **)
{
    assert_int_equal(read_text(USER("anonymous") WRITES WHOLE("al") WHOLE("alice") WHOLE("bob")), AREG_OK);
    users.count--;
    assert_ptr_equal(users_find(&users, "alice"), &users.at[2]);
    assert_ptr_equal(users_find_key(&users, "alice"), &users.at[2]);
    static const char *const others[] = {"", "a", "Al", "alice2", "bob"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_null(users_find(&users, others[i]));
        assert_null(users_find_key(&users, others[i]));
    }
    assert_null(users_find_key(&users, "anonymous"));
}

static void a_file_with_a_doubtful_setting_is_refused(void **)
{
    static const struct {
        const char *text;
        const char *reason;
    } cases[] = {
        {WRITES WHOLE("al"), "the first setting must be"},
        {WHOLE("al") USER("al"), "two users have this name"},
        {WHOLE("al") USER("bob") ACCESS_KEY("al"), "two users have this access key"},
        {USER(""), "a user's name has"},
        {USER("a b"), "a user's name has"},
        {USER("al") SECRET_KEY, "the user al needs an access_key"},
        {WHOLE("al") USER("bob") ACCESS_KEY("bob") "secret_key = \"0123456789abcde\";", "the user bob needs"},
        {USER("al") ACCESS_KEY("a/l"), "an access key has"},
        {USER("al") "secret_key = \"0123456789 abcdef\";", "a secret key has"},
        {WHOLE("al") WRITES WRITES, "this setting twice"},
        {WHOLE("al") SECRET_KEY, "this setting twice"},
        {WHOLE("al") "read = \"[!a]\";", "patterns are names"},
        {WHOLE("al") "append = \"Logs\";", "patterns are names"},
        {WHOLE("al") "delete = \"yes\";", "the settings are"},
        {WHOLE("al") "create_buckets = \"true\";", "create_buckets is"},
        {USER("anonymous") ACCESS_KEY("a"), "can only have patterns"},
        {USER("anonymous") "create_buckets = \"yes\";", "can only have patterns"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(read_text(cases[i].text), AREG_EINVAL);
        assert_contains(why, cases[i].reason);
    }
    assert_int_equal(users_read(&users, "absent.conf", why), AREG_EINVAL);
    assert_contains(why, "there is no file of users");
    assert_int_equal(users_read(&users, PATH "/below-a-file", why), AREG_EACCES);
}

static void a_setting_that_is_too_long_is_refused_and_never_cut(void **)
{
    static const struct {
        const char *name;
        int bytes_max;
    } settings[] = {{"user", 32},   {"access_key", 128}, {"secret_key", 128},
                    {"read", 1024}, {"append", 1024},    {"write", 1024}};
    char value[PATTERNS_BYTES_MAX + 2];
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        snprintf(value, sizeof value, "%0*d", settings[i].bytes_max + 1, 0);
        assert_non_null(users_set(&users, settings[i].name, value));
        assert_null(users_set(&users, settings[i].name, value + 1));
    }
    assert_int_equal(user_access(&users.at[users.count - 1], value + 1, ""), ACCESS_WRITE);
}

static void the_rights_of_a_removed_user_never_pass_silently_to_the_one_before(void **)
{
#define IGNORED "follows a user that is commented out, and is ignored"
#define BELONGS "belongs to the user al of line 1"
    static const struct {
        const char *text;
        bool writes;         /* its last user */
        const char *warning; /* "": none */
    } cases[] = {
        {WHOLE("al") WRITES, true, ""},
        {USER("al") "\n" ACCESS_KEY("al") "\n" SECRET_KEY "\n" WRITES, true, ""},
        {USER("al") "\n" ACCESS_KEY("al") SECRET_KEY "\n# a user of user files\n" WRITES, true, ""},
        {USER("al") ACCESS_KEY("al") "\n" SECRET_KEY, false, ""},
        {WHOLE("bob") "\n" USER("al") "\n" ACCESS_KEY("al") SECRET_KEY WRITES, true, ""},
        {WHOLE("al") "\n" WRITES "\nread = \"a\";", true, "line 2 " BELONGS},
        {WHOLE("al") "\n#" USER("bob") "\n" WRITES, false, "line 3 " IGNORED},
        {WHOLE("al") "\n# user bob: user\t=\n" ACCESS_KEY("bob") "\n" WRITES, false, IGNORED},
        {USER("anonymous") "\n#" USER("bob") "\n" WRITES, false, IGNORED},
        {"#" USER("bob") "\n" WRITES WHOLE("al"), false, IGNORED},
        {WHOLE("bob") "\n#" USER("eve") "\nread = \"a\";\n" WHOLE("al") WRITES, true, IGNORED},
        {WHOLE("bob") "\n#" WHOLE("eve") "\n" WHOLE("al") WRITES, true, ""},
        /* Before the user has both keys, such a comment is a former name. */
        {USER("al") "\n#" USER("former") "\n" ACCESS_KEY("al") SECRET_KEY WRITES, true, ""},
        {USER("al") "\n" ACCESS_KEY("al") "\n#" USER("former") "\n" SECRET_KEY WRITES, true, ""},
        {USER("al") "\n" SECRET_KEY "\n#" USER("former") "\n" ACCESS_KEY("al") WRITES, true, ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if (read_text(cases[i].text) != AREG_OK)
            fail_msg("%s: %s", cases[i].text, why);
        assert_int_equal(user_access(&users.at[users.count - 1], "b", "") == ACCESS_WRITE, cases[i].writes);
        assert_contains(users.warning, cases[i].warning);
        if (!cases[i].warning[0])
            assert_string_equal(users.warning, "");
    }
}

static void users_are_written_one_on_a_line_and_only_for_the_owner_of_the_file(void **)
{
    char text[512] = "";
    assert_int_equal(
        read_text(WHOLE("al") "\n" WRITES "create_buckets = \"yes\"; read = \"a\"; append = \"b\";\n" WHOLE(
            "bob") "create_buckets = \"no\";" USER("anonymous")),
        AREG_OK);
    assert_int_equal(users_write(&users, "new.conf", why), AREG_OK);
    FILE *file = fopen("new.conf", "r");
    /* NOLINTNEXTLINE(clang-analyzer-unix.Stream): a crash fails the test, too */
    assert_true(fread(text, 1, sizeof text - 1, file) > 0);
    fclose(file);
    assert_string_equal(text,
                        "# The users of areg-s3. You may edit this file, but \"areg-s3 user\" drops your comments.\n"
                        "user = \"al\"; access_key = \"al\"; secret_key = \"0123456789abcdef\"; "
                        "create_buckets = \"yes\"; read = \"a\"; append = \"b\"; write = \"*\";\n"
                        "user = \"bob\"; access_key = \"bob\"; secret_key = \"0123456789abcdef\";\n"
                        "user = \"anonymous\";\n");
    assert_int_equal(mode_of("new.conf"), 0600);
}

static void without_memory_no_user_is_added_and_the_file_stays(void **)
{
    memory_fail(1, false);
    assert_string_equal(users_set(&users, "user", "al"), "out of memory");
    assert_int_equal(users.count, 0);
    assert_int_equal(read_text(WHOLE("al")), AREG_OK);
    memory_fail(1, false);
    assert_int_equal(users_write(&users, PATH, why), AREG_ENOMEM);
    assert_true(memory_calm());
    forget(NULL);
    assert_int_equal(users_read(&users, PATH, why), AREG_OK);
    assert_non_null(users_find(&users, "al"));
}

static void a_file_that_would_be_too_large_to_read_does_not_replace_the_present_one(void **)
{
    char text[PATTERNS_BYTES_MAX + 1];
    struct stat status;
    assert_int_equal(read_text(""), AREG_OK);
    for (int i = 0; i < 58; i++) {
        snprintf(text, sizeof text, "%016d", i);
        assert_null(users_set(&users, "user", text));
        assert_null(users_set(&users, "access_key", text));
        assert_null(users_set(&users, "secret_key", text));
        snprintf(text, sizeof text, "%01010d", i);
        assert_null(users_set(&users, "read", text));
    }
    assert_null(users_set(&users, "write", "a"));
    assert_int_equal(users_write(&users, PATH, why), AREG_OK);
    assert_int_equal(stat(PATH, &status), 0);
    char *patterns = users.at[users.count - 1].write;
    const size_t bytes_max = SECRET_FILE_BYTES_MAX - (size_t)status.st_size;
    assert_in_range(bytes_max, 1, PATTERNS_BYTES_MAX - 2);
    memset(patterns, 'a', bytes_max);
    assert_int_equal(users_write(&users, PATH, why), AREG_OK);
    memset(patterns, 'b', bytes_max + 2);
    assert_int_equal(users_write(&users, PATH, why), AREG_ETOOBIG);
    forget(NULL);
    assert_int_equal(users_read(&users, PATH, why), AREG_OK);
    assert_int_equal(strspn(users.at[57].write, "a"), bytes_max);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, forget)
    const struct CMUnitTest tests[] = {
        TEST(a_user_has_the_highest_right_whose_pattern_matches_the_whole_name),
        TEST(only_listed_users_are_found_and_anonymous_by_no_key),
        TEST(a_file_with_a_doubtful_setting_is_refused),
        TEST(a_setting_that_is_too_long_is_refused_and_never_cut),
        TEST(the_rights_of_a_removed_user_never_pass_silently_to_the_one_before),
        TEST(users_are_written_one_on_a_line_and_only_for_the_owner_of_the_file),
        TEST(without_memory_no_user_is_added_and_the_file_stays),
        TEST(a_file_that_would_be_too_large_to_read_does_not_replace_the_present_one),
    };
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
