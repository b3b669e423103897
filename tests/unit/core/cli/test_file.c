/* Whole files, on a disk that has room and on one that has none. */
#include "core/cli/file.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static void a_failed_write_is_remembered_until_the_file_is_closed(void **)
{
    FILE *file = fopen("/dev/full", "we");
    fputs("lost", file); /* NOLINT(clang-analyzer-unix.Stream): a crash fails the test, too */
    fflush(file);
    assert_false(file_close(file));
    assert_true(file_close(fopen("/dev/full", "we")));
}

static void a_file_is_replaced_completely_or_not_at_all(void **)
{
    char folder[] = "/tmp/areg-file.XXXXXX";
    char path[64];
    char why[WHY_TEXT_BYTES];
    size_t bytes;
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/file", folder);
    FILE *file = file_replace_begin(path);
    fprintf(file, "%100000s", "old");
    assert_int_equal(file_replace_end(file, path, why), AREG_OK);
    file = file_replace_begin(path);
    const int full_fd = open("/dev/full", O_WRONLY | O_CLOEXEC);
    dup2(full_fd, fileno(file));
    close(full_fd);
    fputs("new", file);
    assert_int_equal(file_replace_end(file, path, why), AREG_EIO);
    assert_non_null(strstr(why, "/file: No space left"));
    char *text = file_read(path, 100000, &bytes);
    assert_int_equal(bytes, 100000);
    assert_string_equal(text + bytes - 3, "old");
    free(text);
    assert_null(file_read(path, 99999, &bytes));
    assert_int_equal(errno, EFBIG);
    unlink(path);
    assert_int_equal(rmdir(folder), 0); /* no draft is left */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_write_is_remembered_until_the_file_is_closed),
        cmocka_unit_test(a_file_is_replaced_completely_or_not_at_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
