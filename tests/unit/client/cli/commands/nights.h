/*
 * How test_backup.c runs `areg backup`. The library's export is replaced by one whose outcome the test chooses, and
 * whose file contains only its report.
 */
#ifndef TESTS_UNIT_CLIENT_CLI_COMMANDS_NIGHTS_H
#define TESTS_UNIT_CLIENT_CLI_COMMANDS_NIGHTS_H

#include "client/cli/backup_display.h"
#include "client/cli/backup_folder.h"
#include "client/cli/commands/cli.h"
#include "core/text/append.h"
#include "tests/unit/helpers.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <mntent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { TEXT_BYTES = 8192 };
#define FIRST_NIGHT_MS UINT64_C(5000000000000) /* 2128-06-11 08:53:20 UTC */

static FILE *usual_stderr;

/** The report that the next export gets from the cluster. Tests put their faults here. */
static struct areg_backup_report cluster;
static struct trouble {
    enum areg_error error;       /* of each export */
    enum areg_error since_error; /* of an incremental one */
    const char *canceled_check;  /* a part of the file's name */
    bool writes_damage;
    bool has_half_imported_pool;
    bool has_no_seeds;
    bool hides_names;
    bool fails_flush;
    bool has_no_locks;
    bool has_signal;
    const char *uncopied; /* a part of the paths for which memory is lacking */
    bool lacks_memory_for_chains;
} trouble;

/** What the last night has done. */
static struct seen {
    char exports[16]; /* F: full, P: full and allowed to be partial, I: incremental. In small letters: consistent */
    char said[TEXT_BYTES];
    unsigned check_count;
    unsigned close_count;
    bool was_ended_early;
    bool passes_signal;
    bool has_open_line; /* of progress, on a terminal */
} seen;

static char home[32];
static uint64_t night_count;
static uint64_t last_id;
static unsigned first_open_count;

/* ---------------------------------------------------------------- files */

static void write_bytes(const char *path, const void *at, size_t bytes)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    /* NOLINTNEXTLINE(clang-analyzer-unix.Stream): the assertion does not return */
    assert_int_equal(fwrite(at, 1, bytes, file), bytes);
    fclose(file);
}

static void write_text(const char *path, const char *text)
{
    write_bytes(path, text, strlen(text));
}

static size_t read_bytes(const char *path, void *to, size_t room_bytes)
{
    FILE *file = fopen(path, "re");
    const size_t bytes = file ? fread(to, 1, room_bytes, file) : 0;
    if (file)
        fclose(file);
    return bytes;
}

static const char *text_of(const char *path)
{
    static char text[TEXT_BYTES];
    text[read_bytes(path, text, sizeof text - 1)] = 0;
    return text;
}

/* An export is shown as its number and the first letter of its kind. */
static const char *show_name(const char *name)
{
    static char text[NAME_MAX + 1];
    const char *kind = strstr(name, "Z-");
    if (!kind)
        return name;
    snprintf(text, sizeof text, "%llu%c", strtoull(name, NULL, 10), kind[2]);
    return text;
}

int __real_scandir(const char *path, struct dirent ***entries, int (*filter)(const struct dirent *),
                   int (*compare)(const struct dirent **, const struct dirent **));

static const char *folder_text(void)
{
    static char text[TEXT_BYTES];
    struct dirent **entries = NULL;
    const int count = __real_scandir("folder", &entries, NULL, alphasort);
    text[0] = 0;
    for (int i = 0; i < count; i++) {
        if (entries[i]->d_name[0] != '.')
            text_append(text, sizeof text, "%s%s", text[0] ? " " : "", show_name(entries[i]->d_name));
        free(entries[i]);
    }
    free((void *)entries);
    return text;
}

static const char *path_of(unsigned number)
{
    static char path[PATH_MAX];
    char why[WHY_TEXT_BYTES];
    struct backup_files files;
    assert_int_equal(backup_files_of_folder(&files, "folder", why), AREG_OK);
    path[0] = 0;
    for (size_t i = 0; i < files.count; i++)
        if (strtoull(files.paths[i] + strlen("folder/"), NULL, 10) == number)
            snprintf(path, sizeof path, "%s", files.paths[i]);
    backup_files_fini(&files);
    return path;
}

/* Its header stays readable. */
static void cut(unsigned number)
{
    assert_int_equal(truncate(path_of(number), sizeof cluster - 1), 0);
}

/* ---------------------------------------------------------------- in place of the library and the system */

#define WRAP(result, name, ...)                                                                                        \
    result __wrap_##name(__VA_ARGS__);                                                                                 \
    result __wrap_##name(__VA_ARGS__)

WRAP(enum areg_error, areg_import_check, const char *path, const struct areg_import_options *options,
     struct areg_backup_report *report)
{
    seen.check_count++;
    if (trouble.canceled_check && strstr(path, trouble.canceled_check))
        return AREG_ECANCELED;
    if (read_bytes(path, report, sizeof *report) < sizeof *report) {
        snprintf(report->detail, sizeof report->detail, "the file is cut");
        return AREG_ECORRUPT;
    }
    /* The one key has the tag that the test has put into `kept_count`. */
    const struct areg_export_entry entry = {.key = "k", .key_bytes = 1, .state = "value", .tag = {report->kept_count}};
    if (options)
        options->each(&entry, options->arg);
    return !options || options->progress(report, options->arg) ? AREG_OK : AREG_ECANCELED;
}

static enum areg_error outcome_of(const struct areg_export_options *options, struct areg_backup_report *report)
{
    const bool may_be_partial = options->flags & AREG_EXPORT_PARTIAL;
    if (trouble.has_half_imported_pool) {
        report->missing_shard_count = may_be_partial;
        report->flags |= may_be_partial ? 0 : AREG_EXPORT_HALF_RESTORED;
    }
    if (report->missing_shard_count > 0)
        options->problem(&(struct areg_problem){.kind = AREG_PROBLEM_SHARD, .pool = "main", .detail = "no quorum"},
                         options->arg);
    if (trouble.error || (options->since && trouble.since_error))
        return trouble.error ? trouble.error : trouble.since_error;
    seen.was_ended_early = !options->progress(report, options->arg);
    if (seen.was_ended_early)
        return AREG_ECANCELED;
    if (!may_be_partial && report->missing_shard_count + report->missing_instant_count > 0)
        return AREG_EUNAVAIL;
    return report->missing_shard_count + report->missing_instant_count + report->unreadable_count > 0 ? AREG_ECORRUPT
                                                                                                      : AREG_OK;
}

WRAP(enum areg_error, areg_export, struct areg_client *client, const char *path,
     const struct areg_export_options *options, struct areg_backup_report *report)
{
    static struct areg_backup_report earlier;
    const char *letters = options->flags & AREG_EXPORT_CONSISTENT ? "fpi" : "FPI";
    assert_non_null(client);
    assert_int_equal(report->struct_bytes, sizeof *report);
    assert_int_not_equal(access(path, F_OK), 0); /* The library would keep it under another name. */
    text_append(seen.exports, sizeof seen.exports, "%c",
                letters[options->since ? 2 : (options->flags & AREG_EXPORT_PARTIAL) != 0]);
    *report = cluster;
    report->struct_bytes = sizeof *report;
    report->id = ++last_id;
    report->since_id = options->since && read_bytes(options->since, &earlier, sizeof earlier) ? earlier.id : 0;
    report->begin_ms = FIRST_NIGHT_MS + 1000 * night_count;
    const enum areg_error error = outcome_of(options, report);
    if (error)
        snprintf(report->detail, sizeof report->detail, "the export has %s", error_name(error));
    if (seen.was_ended_early)
        write_text("folder/next.areg.partial", "");
    else if (!error || error == AREG_ECORRUPT)
        write_bytes(path, report, sizeof *report - trouble.writes_damage);
    return error;
}

WRAP(bool, call_open, const struct call *call, struct areg_client **client, enum exit_code *code)
{
    (void)call;
    *client = trouble.has_no_seeds ? NULL : (struct areg_client *)&cluster;
    *code = trouble.has_no_seeds ? EXIT_CODE_USAGE : *code;
    return *client != NULL;
}

WRAP(void, areg_close, struct areg_client *client)
{
    seen.close_count += client != NULL;
}

WRAP(void, backup_display_pass_signal, enum areg_error error)
{
    seen.passes_signal = error == AREG_ECANCELED;
}

WRAP(bool, backup_display_progress, const struct areg_backup_report *report, void *arg)
{
    (void)report, (void)arg;
    seen.has_open_line = true;
    return !trouble.has_signal;
}

WRAP(void, backup_display_end, struct backup_display *display, const struct areg_backup_report *report,
     enum areg_error error)
{
    (void)display, (void)report, (void)error;
    seen.has_open_line = false;
}

char *__real_strdup(const char *text);
WRAP(char *, strdup, const char *text)
{
    return trouble.uncopied && strstr(text, trouble.uncopied) ? NULL : __real_strdup(text);
}

void *__real_calloc(size_t count, size_t bytes);
WRAP(void *, calloc, size_t count, size_t bytes)
{
    return trouble.lacks_memory_for_chains && bytes == sizeof(struct chain_file) ? NULL : __real_calloc(count, bytes);
}

int __real_flock(int fd, int operation);
WRAP(int, flock, int fd, int operation)
{
    errno = ENOLCK;
    return trouble.has_no_locks ? -1 : __real_flock(fd, operation);
}

WRAP(int, fsync, int fd)
{
    (void)fd;
    errno = EIO;
    return trouble.fails_flush ? -1 : 0;
}

WRAP(int, scandir, const char *path, struct dirent ***entries, int (*filter)(const struct dirent *),
     int (*compare)(const struct dirent **, const struct dirent **))
{
    errno = trouble.hides_names ? EACCES : EINTR; /* A call that succeeds may leave any value there. */
    return trouble.hides_names ? -1 : __real_scandir(path, entries, filter, compare);
}

/* The tables of mounts are the files "fstab" and "mounts" of the test. */
FILE *__real_setmntent(const char *path, const char *mode);
WRAP(FILE *, setmntent, const char *path, const char *mode)
{
    FILE *table = __real_setmntent(strrchr(path, '/') + 1, mode);
    errno = EACCES; /* It must not count for a later call that succeeds. */
    return table;
}

/* ---------------------------------------------------------------- nights */

static int run_command(const char *words)
{
    static const struct command *const commands[] = {&command_backup, NULL};
    static const char *const none[] = {NULL};
    static const struct program program = {.name = "areg", .commands = commands, .unsupported_commands = none};
    char line[2 * PATH_MAX];
    char *argv[16] = {0};
    char *rest = line;
    int argc = 0;
    snprintf(line, sizeof line, "areg backup %s", words);
    while (rest)
        argv[argc++] = strsep(&rest, " ");
    seen = (struct seen){0};
    night_count++;
    stderr = fmemopen(seen.said, sizeof seen.said, "w");
    const int code = program_main(&(struct call){.program = &program}, argc, argv);
    fclose(stderr);
    stderr = usual_stderr;
    assert_false(seen.has_open_line);
    return code;
}

/* One run with these flags has this exit code, makes these exports, and leaves this folder. */
#define NIGHT(flags, code, made, folder)                                                                               \
    do {                                                                                                               \
        assert_int_equal(run_command("folder" flags), code);                                                           \
        assert_string_equal(seen.exports, made);                                                                       \
        assert_string_equal(folder_text(), folder);                                                                    \
    } while (0)

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static int remove_tree(const char *path)
{
    return nftw(path, remove_one, 8, FTW_DEPTH | FTW_PHYS); /* NOLINT(concurrency-mt-unsafe): one thread */
}

static void heal(void)
{
    trouble = (struct trouble){0};
    cluster = (struct areg_backup_report){.cluster_id = 1,
                                          .incarnations = {1},
                                          .value_count = 100,
                                          .pool_count = 1,
                                          .pools = {{.name = "main", .key_count = 100}}};
}

static unsigned open_count(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < 64; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

static int set_up(void **)
{
    usual_stderr = stderr;
    heal();
    night_count = 0;
    first_open_count = open_count();
    strcpy(home, "/tmp/areg-backup.XXXXXX");
    return mkdtemp(home) ? chdir(home) : -1;
}

static int tear_down(void **)
{
    if (stderr != usual_stderr) { /* An assertion has failed during a command, whose output has the message. */
        fclose(stderr);
        stderr = usual_stderr;
        fputs(seen.said, stderr);
    }
    setfsuid(geteuid());
    chmod("folder", 0700);
    return chdir("/") || remove_tree(home) || open_count() != first_open_count;
}

#define AT_HOME(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

#endif
