/*
 * Helpers for programs that use only the installed library. A test in tests/cluster/ builds and runs each
 * of them on a cluster ($AREG_SEEDS); it ends with 0 if every claim holds.
 */
#ifndef TESTS_PROGRAMS_PROGRAM_H
#define TESTS_PROGRAMS_PROGRAM_H

#include <areg.h>
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

static inline void program_failed(const char *claim, const char *file, int line)
{
    struct rlimit files;
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max; /* the program may have left itself no descriptor */
    setrlimit(RLIMIT_NOFILE, &files);
    FILE *out = fopen("failed", "a"); /* stderr may be closed; and a child may have failed first */
    if (out) {
        fprintf(out, "%s:%d: %s\n", file, line, claim);
        fclose(out);
    }
    abort();
}

#define MUST(claim) ((claim) ? (void)0 : program_failed(#claim, __FILE__, __LINE__))

static inline struct areg_client *open_cluster(void)
{
    struct areg_client *client;
    MUST(areg_open(&client, getenv("AREG_SEEDS"), NULL) == AREG_OK);
    return client;
}

/** A client settings file for the same cluster. */
static inline const char *write_settings(void)
{
    static const char path[] = "program.conf";
    FILE *file = fopen(path, "w");
    fputs("seeds = [ \"", file);
    for (const char *at = getenv("AREG_SEEDS"); *at; at++)
        *at == ',' ? fputs("\", \"", file) : fputc(*at, file);
    fputs("\" ];\n", file);
    fclose(file);
    return path;
}

/** A handle that waits for a host that is not there. */
static inline struct areg_client *open_nothing(void)
{
    const struct areg_keys no_keys = {"", ""};
    struct areg_client *client;
    MUST(areg_open_with_keys(&client, "tcp://127.0.0.1:1", NULL, &no_keys) == AREG_OK);
    return client;
}

static inline enum areg_error put_text(struct areg_client *client, const char *key, const char *text)
{
    return areg_put(client, key, strlen(key), text, strlen(text), NULL, NULL);
}

static inline bool has_text(struct areg_client *client, const char *key, const char *text)
{
    struct areg_value *value;
    if (areg_get(client, key, strlen(key), NULL, &value, NULL) != AREG_OK)
        return false;
    const bool is_same =
        areg_value_bytes(value) == strlen(text) && memcmp(areg_value_data(value), text, strlen(text)) == 0;
    areg_value_free(value);
    return is_same;
}

static inline bool works(struct areg_client *client)
{
    const bool is_good = put_text(client, "program", "works") == AREG_OK && has_text(client, "program", "works");
    if (!is_good)
        fprintf(stderr, "%s\n", areg_detail(client));
    return is_good;
}

static inline double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/** Entries of a folder of /proc/self: descriptors ("fd") or threads ("task"). */
static inline unsigned count_own(const char *what)
{
    char path[64];
    unsigned count = 0;
    snprintf(path, sizeof path, "/proc/self/%s", what);
    DIR *folder = opendir(path);
    MUST(folder != NULL);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        count += entry->d_name[0] != '.';
    closedir(folder);
    return count;
}

#endif
