/*
 * A temporary directory as the working directory of a group of tests, and files in it.
 */
#ifndef TESTS_UNIT_NET_CRYPTO_FILES_H
#define TESTS_UNIT_NET_CRYPTO_FILES_H

#include "tests/unit/helpers.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char directory[] = "/tmp/areg-test-XXXXXX";

static inline int enter_directory(void **)
{
    return mkdtemp(directory) ? chdir(directory) : -1;
}

static inline int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static inline int remove_directory(void **)
{
    return nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/** Write a file that only its owner can read. */
__attribute__((format(printf, 2, 3))) static inline void write_file(const char *path, const char *format, ...)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    va_list arguments;
    va_start(arguments, format);
    vfprintf(file, format, arguments);
    va_end(arguments);
    assert_int_equal(fchmod(fileno(file), 0600), 0);
    assert_int_equal(fclose(file), 0);
}

static inline unsigned mode_of(const char *path)
{
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return status.st_mode & 0777;
}

#endif
