#include "net/crypto/key_file.h"
#include "tests/unit/net/crypto/files.h"

#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/xattr.h>

/* Alice's keys in RFC 7748. */
#define SECRET "77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a"
#define PUBLIC "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a"
#define KEYS "public = \"" PUBLIC "\"; secret = \"" SECRET "\";"
#define GOOD "name = \"web\"; " KEYS

static struct key_pair pair;
static char why[KEY_FILE_WHY_BYTES];

static void check_refused(const char *path, enum areg_error expected, const char *words)
{
    assert_int_equal(key_file_read(path, &pair, why), expected);
    assert_contains(why, words);
    assert_null(strstr(why, "77076d0a"));
    assert_memory_equal(&pair, &(struct key_pair){0}, sizeof pair);
}

static void a_written_key_is_private_and_is_never_overwritten(void **)
{
    struct key_pair first, second;
    umask(0);
    assert_int_equal(key_pair_generate(&first, "web"), AREG_OK);
    assert_int_equal(key_pair_generate(&second, "web"), AREG_OK);
    assert_false(public_key_equal(&first.public, &second.public));
    assert_int_equal(key_file_write("new", &first, why), AREG_OK);
    assert_int_equal(mode_of("new"), 0600);
    assert_int_equal(key_file_write("new", &second, why), AREG_EBUSY);
    assert_int_equal(key_file_read("new", &pair, why), AREG_OK);
    assert_memory_equal(&pair, &first, sizeof pair);
    assert_int_equal(key_file_write("missing/new", &first, why), AREG_EIO);
}

static void files_from_any_editor_are_read(void **)
{
    const char *const texts[] = {GOOD, "\xef\xbb\xbf# a \"comment\"\r\nname=\"web\"\r\n" KEYS " // the end",
                                 KEYS "\n\tname\n=\n\"web\" ;\n\n"};
    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        write_file("key", "%s", texts[i]);
        assert_int_equal(key_file_read("key", &pair, why), AREG_OK);
        assert_string_equal(pair.name, "web");
    }
}

static void any_access_for_others_is_refused(void **)
{
    write_file("key", GOOD);
    if (geteuid() == 0)
        assert_int_equal(chown("key", 1, 1), 0); /* root's files may be shared with a group */
    for (unsigned bit = 0; bit < 6; bit++) {
        assert_int_equal(chmod("key", 0600 | 1u << bit), 0);
        check_refused("key", AREG_EACCES, "chmod 600");
    }
    assert_int_equal(chmod("key", 0460), 0);
    check_refused("key", AREG_EACCES, "chmod 600");
    assert_int_equal(chmod("key", 0440), 0);
    assert_int_equal(symlink("key", "link"), 0);
    assert_int_equal(key_file_read("link", &pair, why), AREG_OK);
    assert_int_equal(unlink("key"), 0);
}

static bool grant_reading(const char *path, uid_t user)
{
    const struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[5];
    } acl = {{POSIX_ACL_XATTR_VERSION},
             {{ACL_USER_OBJ, ACL_READ, 0},
              {ACL_USER, ACL_READ, user},
              {ACL_GROUP_OBJ, 0, 0},
              {ACL_MASK, ACL_READ, 0},
              {ACL_OTHER, 0, 0}}};
    return setxattr(path, "system.posix_acl_access", &acl, sizeof acl, 0) == 0;
}

static void an_access_control_list_may_admit_only_this_user(void **)
{
    write_file("credential", GOOD);
    if (!grant_reading("credential", geteuid()))
        skip(); /* the file system has no such lists */
    assert_int_equal(mode_of("credential"), 0440);
    assert_int_equal(key_file_read("credential", &pair, why), AREG_OK);
    assert_true(grant_reading("credential", geteuid() + 1));
    check_refused("credential", AREG_EACCES, "chmod 600");
}

static void a_bad_file_is_explained_without_its_content(void **)
{
    const char *const cases[][2] = {
        {"", "secret is missing"},
        {KEYS, "name is missing"},
        {SECRET, "line 1: expected a setting"},
        {GOOD "\n\n" GOOD, "line 3: expected the settings name, public and secret, once each"},
        {"name = \"a b\"; " KEYS, "name must be"},
        {"secret = \"" SECRET "0\";", "secret must be 64"},
        {"public = \"" SECRET "\"; secret = \"" SECRET "\"; name = \"web\";", "does not belong"},
        {"@include \"/tmp\"\n" GOOD, "expected a setting"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        write_file("key", "%s", cases[i][0]);
        check_refused("key", AREG_EINVAL, cases[i][1]);
    }
    for (int bytes = 0; bytes < (int)strlen(GOOD) - 1; bytes++) {
        write_file("key", "%.*s", bytes, GOOD);
        check_refused("key", AREG_EINVAL, "key: not a valid key file");
    }
    write_file("key", GOOD "%c", 0);
    check_refused("key", AREG_EINVAL, "not a key file");
    write_file("key", GOOD "%100000s", "");
    check_refused("key", AREG_EINVAL, "not a key file");
}

static void a_path_that_is_no_file_is_explained(void **)
{
    check_refused("no\033\nfile", AREG_EACCES, "no??file: cannot read the key file: No such file");
    check_refused(".", AREG_EINVAL, "regular file");
    assert_int_equal(mkfifo("fifo", 0600), 0);
    check_refused("fifo", AREG_EINVAL, "regular file");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_written_key_is_private_and_is_never_overwritten),
        cmocka_unit_test(files_from_any_editor_are_read),
        cmocka_unit_test(any_access_for_others_is_refused),
        cmocka_unit_test(an_access_control_list_may_admit_only_this_user),
        cmocka_unit_test(a_bad_file_is_explained_without_its_content),
        cmocka_unit_test(a_path_that_is_no_file_is_explained),
    };
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
