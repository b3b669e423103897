/*
 * `areg backup` and its folder, night after night. The library's export is replaced by one whose outcome the test
 * chooses, and whose file contains only its report.
 */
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
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { TEXT_BYTES = 8192 };
#define FIRST_NIGHT_MS UINT64_C(5000000000000) /* 2128-06-11 08:53:20 UTC */

static FILE *usual_stderr;

/** The cluster, and what is wrong with it tonight. */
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
} trouble;

/** What the last night has done. */
static struct seen {
    char exports[16]; /* F: full, P: full and allowed to be partial, I: incremental. In small letters: consistent */
    char said[TEXT_BYTES];
    unsigned check_count;
    unsigned close_count;
    bool was_ended_early;
    bool passes_signal;
} seen;

static char home[32];
static uint64_t night_count;
static uint64_t last_id;

/* ---------------------------------------------------------------- files */

static void write_bytes(const char *path, const void *at, size_t bytes)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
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
    return AREG_OK;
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

WRAP(int, fsync, int fd)
{
    (void)fd;
    errno = EIO;
    return trouble.fails_flush ? -1 : 0;
}

WRAP(int, scandir, const char *path, struct dirent ***entries, int (*filter)(const struct dirent *),
     int (*compare)(const struct dirent **, const struct dirent **))
{
    errno = EACCES;
    return trouble.hides_names ? -1 : __real_scandir(path, entries, filter, compare);
}

/* The tables of mounts are the files "fstab" and "mounts" of the test. */
FILE *__real_setmntent(const char *path, const char *mode);
WRAP(FILE *, setmntent, const char *path, const char *mode)
{
    return __real_setmntent(strrchr(path, '/') + 1, mode);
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

static int set_up(void **state)
{
    (void)state;
    usual_stderr = stderr;
    heal();
    night_count = 0;
    strcpy(home, "/tmp/areg-backup.XXXXXX");
    return mkdtemp(home) ? chdir(home) : -1;
}

static int tear_down(void **state)
{
    (void)state;
    if (stderr != usual_stderr) { /* An assertion has failed during a command, whose output has the message. */
        fclose(stderr);
        stderr = usual_stderr;
        fputs(seen.said, stderr);
    }
    return chdir("/") || remove_tree(home);
}

/* ---------------------------------------------------------------- chains */

static void chains_have_their_length_and_the_oldest_one_is_deleted_from_its_end(void **state)
{
    (void)state;
    NIGHT(" --keep 2 --chain 2", 0, "P", "1f");
    assert_string_equal(path_of(1), "folder/000001-21280611T085321Z-full.areg");
    assert_contains(seen.said, "folder/000001-21280611T085321Z-full.areg: 100 values");
    NIGHT(" --keep 2 --chain 2 --consistent", 0, "i", "1f 2i");
    NIGHT(" --keep 2 --chain 2", 0, "F", "1f 2i 3f");
    assert_null(strstr(seen.said, "warning"));
    NIGHT(" --keep 2 --chain 2", 0, "I", "1f 2i 3f 4i");
    NIGHT(" --keep 2 --chain 2", 0, "F", "3f 4i 5f");
    assert_contains(seen.said, "incremental.areg\nareg: backup: deleted folder/000001-");
    assert_int_equal(seen.close_count, 1);
    assert_false(seen.passes_signal);
    write_text("folder/4294967296-0T0Z-full.areg", ""); /* Numbers order the files, however long they are. */
    NIGHT(" --keep 1", 0, "P", "4294967297f");
}

static void an_export_that_lacks_anything_deletes_no_chain_and_exits_with_12(void **state)
{
    (void)state;
    uint64_t *const gaps[] = {&cluster.unreadable_count, &cluster.missing_shard_count, &cluster.missing_instant_count};
    for (unsigned i = 0; i < 3; i++) {
        NIGHT(" --chain 1", 0, "P", "1f");
        NIGHT(" --chain 1", 0, "F", "1f 2f");
        *gaps[i] = 1;
        NIGHT(" --keep 1", EXIT_CODE_STOPPED, "I", "1f 2f 3i");
        NIGHT(" --keep 1 --chain 1", EXIT_CODE_STOPPED, "FI", "1f 2f 3i 4i");
        assert_contains(seen.said, "warning: no new chain begins, because the full export has failed: the export has");
        NIGHT(" --keep 1 --chain 2", EXIT_CODE_STOPPED, "I", "1f 2f 3i 4i 5i");
        cut(5);
        NIGHT(" --keep 1", EXIT_CODE_STOPPED, "P", "1f 2f 3i 4i 5i 6p");
        heal();
        NIGHT(" --keep 2", 0, "F", "2f 3i 4i 5i 6p 7f");
        assert_int_equal(remove_tree("folder"), 0);
    }
}

static void a_damaged_or_missing_file_ends_its_chain(void **state)
{
    (void)state;
    NIGHT("", 0, "P", "1f");
    NIGHT("", 0, "I", "1f 2i");
    cut(1);
    NIGHT(" --keep 2", 0, "P", "1f 2i 3f");
    assert_contains(seen.said, "warning: the file is cut");
    assert_contains(seen.said, "full.areg is damaged or unreadable, so a new chain begins");
    NIGHT("", 0, "I", "1f 2i 3f 4i");
    NIGHT("", 0, "I", "1f 2i 3f 4i 5i");
    assert_int_equal(unlink(path_of(4)), 0);
    NIGHT("", 0, "P", "1f 2i 3f 5i 6f");
    assert_contains(seen.said, "incremental.areg does not follow the file before it, so a new chain begins");
}

static void a_chain_without_sizes_or_with_other_pools_is_followed_by_a_full_export(void **state)
{
    (void)state;
    cluster.cluster_id = 0; /* as in the files of release 0.3.0 */
    NIGHT("", 0, "P", "1f");
    NIGHT("", 0, "I", "1f 2i");
    heal();
    NIGHT("", 0, "F", "1f 2i 3f");
    trouble.since_error = AREG_EINVAL;
    NIGHT("", 0, "IP", "1f 2i 3f 4f");
    assert_contains(seen.said, "warning: the export cannot be incremental: the export has");
    cluster.pools[0].key_count = 0;
    NIGHT("", EXIT_CODE_REFUSED, "IP", "1f 2i 3f 4f refused.export");
    assert_null(strstr(seen.said, "cannot be incremental"));
}

static void a_failure_leaves_the_chains_as_they_are(void **state)
{
    (void)state;
    static const struct {
        struct trouble trouble;
        int code;
        const char *exports;
        const char *said;
    } cases[] = {
        {{.error = AREG_EUNAVAIL}, EXIT_CODE_UNAVAILABLE, "FI", "no export was added. To continue"},
        {{.error = AREG_ECANCELED}, EXIT_CODE_ERROR, "F", "no export was added. To continue"},
        {{.writes_damage = true}, EXIT_CODE_ERROR, "F", "the file is cut; no export was added"},
        {{.canceled_check = "next"}, EXIT_CODE_ERROR, "F", "no export was added"},
        {{.canceled_check = "000002"}, EXIT_CODE_ERROR, "", "interrupted"},
        {{.has_no_seeds = true}, EXIT_CODE_USAGE, "", ""},
    };
    NIGHT(" --chain 1", 0, "P", "1f");
    NIGHT(" --chain 1", 0, "F", "1f 2f");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trouble = cases[i].trouble;
        NIGHT(" --keep 1 --chain 1", cases[i].code, cases[i].exports, "1f 2f");
        assert_contains(seen.said, cases[i].said);
        assert_int_equal(seen.passes_signal, trouble.error == AREG_ECANCELED || trouble.canceled_check);
        assert_true(!seen.passes_signal || !strstr(seen.said, "warning"));
    }
    trouble = (struct trouble){.fails_flush = true};
    NIGHT(" --keep 1 --chain 1", EXIT_CODE_ERROR, "F", "1f 2f 3f");
    assert_contains(seen.said, "cannot create folder/000003");
}

static void an_export_of_no_shard_with_data_is_not_added(void **state)
{
    (void)state;
    cluster.value_count = 0;
    NIGHT("", 0, "P", "1f");
    cluster.missing_shard_count = 1;
    NIGHT("", EXIT_CODE_UNAVAILABLE, "I", "1f");
    cluster.unchanged_count = 1;
    NIGHT("", EXIT_CODE_STOPPED, "I", "1f 2i");
}

static void a_file_that_cannot_be_deleted_is_an_error_and_a_missing_index_a_warning(void **state)
{
    (void)state;
    NIGHT("", 0, "P", "1f");
    assert_int_equal(mkdir("folder/000002-0T0Z-incremental.areg", 0700), 0);
    assert_int_equal(unlink("folder/.index") | mkdir("folder/.index", 0700), 0);
    NIGHT(" --keep 1", EXIT_CODE_ERROR, "P", "1f 2i 3f");
    assert_contains(seen.said, "the export is complete, but cannot delete folder/000002");
    assert_contains(seen.said, "folder/.index");
}

/* ---------------------------------------------------------------- the guard */

static void another_cluster_needs_force_and_begins_a_chain(void **state)
{
    (void)state;
    NIGHT("", 0, "P", "1f");
    cluster.cluster_id = 2;
    NIGHT("", EXIT_CODE_REFUSED, "I", "1f");
    assert_true(seen.was_ended_early && !seen.passes_signal);
    assert_contains(seen.said, "because it is of another cluster");
    NIGHT(" --chain 1", EXIT_CODE_REFUSED, "F", "1f");
    NIGHT(" --force", 0, "IP", "1f 2f");
    assert_contains(seen.said, "warning: --force has added the export, although it is of another cluster");
    cluster.incarnations[0] = 2;
    cluster.restored_id = 99999;
    NIGHT("", EXIT_CODE_REFUSED, "I", "1f 2f");
    trouble.since_error = AREG_EINVAL;
    NIGHT(" --force", 0, "IP", "1f 2f 3f");
    assert_null(strstr(seen.said, "cannot be incremental"));
}

static void a_cluster_is_recognized_by_a_tag_or_by_its_restore(void **state)
{
    (void)state;
    cluster.kept_count = 7;
    NIGHT("", 0, "P", "1f");
    cluster.incarnations[0] = 2;
    NIGHT("", 0, "I", "1f 2i");
    cluster.kept_count = 8;
    cluster.incarnations[0] = 3;
    cluster.restored_id = last_id;
    NIGHT("", 0, "IP", "1f 2i 3f");
    assert_null(strstr(seen.said, "warning"));
}

static void the_newest_intact_file_names_the_cluster_or_else_the_newest_damaged_one(void **state)
{
    (void)state;
    NIGHT("", 0, "P", "1f");
    cluster.cluster_id = 2;
    cluster.unreadable_count = 1;
    NIGHT(" --force", EXIT_CODE_STOPPED, "IP", "1f 2p");
    assert_int_equal(unlink("folder/.index"), 0);
    heal();
    NIGHT("", EXIT_CODE_REFUSED, "F", "1f 2p");
    cut(2);
    cluster.cluster_id = 2;
    NIGHT("", EXIT_CODE_REFUSED, "P", "1f 2p");
    cut(1);
    heal();
    NIGHT("", EXIT_CODE_REFUSED, "P", "1f 2p");
    write_text(path_of(2), "");
    cluster.pools[0].key_count = 1;
    NIGHT("", EXIT_CODE_REFUSED, "P", "1f 2p refused.export");
}

static void a_half_restored_cluster_is_refused_but_a_half_imported_pool_is_left_out(void **state)
{
    (void)state;
    NIGHT("", 0, "P", "1f");
    cluster.flags = AREG_EXPORT_HALF_RESTORED;
    NIGHT(" --force", EXIT_CODE_REFUSED, "I", "1f");
    assert_contains(seen.said, "restore --abandon");
    heal();
    trouble.has_half_imported_pool = true;
    NIGHT(" --chain 1", EXIT_CODE_STOPPED, "FI", "1f 2i next.areg.partial");
    assert_null(strstr(seen.said, "no new chain begins"));
}

static void a_loss_is_kept_aside_until_a_complete_export_is_added(void **state)
{
    (void)state;
    NIGHT("", 0, "P", "1f");
    cluster.pools[0].key_count = 60;
    NIGHT(" --chain 1 --keep 1", 0, "F", "2f");
    cluster.pools[0].key_count = 40;
    NIGHT(" --chain 1 --keep 1", EXIT_CODE_REFUSED, "F", "2f refused.export");
    assert_contains(seen.said, "folder/refused.export keeps this export");
    assert_contains(seen.said, "has shrunk from 100 to 40 keys");
    cluster.missing_shard_count = 1;
    NIGHT("", EXIT_CODE_REFUSED, "I", "2f refused.export");
    NIGHT(" --may-shrink other --may-shrink main", EXIT_CODE_STOPPED, "I", "2f 3i refused.export");
    cluster.missing_shard_count = 0;
    NIGHT(" --force", 0, "I", "2f 3i 4i");
    NIGHT("", 0, "I", "2f 3i 4i 5i");
}

static void the_size_of_a_partial_export_counts_only_in_a_complete_chain(void **state)
{
    (void)state;
    NIGHT("", 0, "P", "1f");
    cluster.missing_shard_count = cluster.pools[0].key_count = 1;
    trouble.since_error = AREG_EINVAL;
    NIGHT("", EXIT_CODE_STOPPED, "IP", "1f 2p");
    trouble.since_error = AREG_OK;
    NIGHT("", EXIT_CODE_STOPPED, "FI", "1f 2p 3i");
}

static void without_an_index_the_peaks_are_those_back_to_a_complete_file_with_sizes(void **state)
{
    (void)state;
    static const uint64_t key_counts[] = {100, 90, 80, 70};
    for (unsigned i = 0; i < 4; i++) {
        cluster.pools[0].key_count = key_counts[i];
        cluster.cluster_id = i != 2;
        cluster.unreadable_count = i == 3;
        assert_int_equal(run_command("folder"), i == 3 ? EXIT_CODE_STOPPED : 0);
    }
    heal();
    cluster.pools[0].key_count = 1;
    cut(1);
    NIGHT("", EXIT_CODE_REFUSED, "P", "1f 2i 3i 4i refused.export");
    assert_int_equal(seen.check_count, 3); /* With an index, older files are read only as far as the chain needs. */
    assert_int_equal(unlink("folder/.index"), 0);
    NIGHT("", EXIT_CODE_REFUSED, "P", "1f 2i 3i 4i refused.export");
    assert_contains(seen.said, "from 90 to 1 keys");
    cut(2);
    NIGHT("", EXIT_CODE_REFUSED, "P", "1f 2i 3i 4i refused.export");
    assert_contains(seen.said, "from 80 to 1 keys");
}

/* ---------------------------------------------------------------- the folder */

static void the_metrics_show_the_last_complete_export_and_what_the_last_one_lacks(void **state)
{
    (void)state;
    trouble.error = AREG_EIO;
    NIGHT(" --metrics m", EXIT_CODE_ERROR, "P", "");
    assert_contains(text_of("m"), "\nareg_backup_last_success_timestamp_seconds 0\n");
    heal();
    NIGHT(" --metrics m", 0, "P", "1f");
    cluster.missing_shard_count = 1;
    NIGHT(" --metrics m --chain 1", EXIT_CODE_STOPPED, "FI", "1f 2i");
    assert_contains(seen.said, "folder: no quorum");
    heal();
    trouble.error = AREG_EIO;
    NIGHT(" --metrics m", EXIT_CODE_ERROR, "I", "1f 2i");
    assert_contains(text_of("m"), "\nareg_backup_last_success_timestamp_seconds 5000000002\n");
    assert_contains(text_of("m"), "\nareg_backup_missing{pool=\"main\",what=\"shards\"} 1\n");
    heal();
    NIGHT(" --metrics absent/m", 0, "I", "1f 2i 3i");
    assert_contains(seen.said, "no alert watches this backup");
    NIGHT(" --metrics m", 0, "I", "1f 2i 3i 4i");
    assert_null(strstr(seen.said, "warning"));
}

static void the_metrics_show_that_a_folder_is_not_the_one_of_the_last_backup(void **state)
{
    (void)state;
    NIGHT(" --metrics m", 0, "P", "1f");
    assert_int_equal(unlink(path_of(1)), 0);
    cluster.pools[0].key_count = 1;
    NIGHT(" --metrics m", 0, "P", "1f"); /* The index shows that the admin has emptied it. */
    assert_int_equal(unlink("folder/.index"), 0);
    NIGHT(" --metrics m", 0, "I", "1f 2i");
    assert_int_equal(remove_tree("folder"), 0);
    NIGHT(" --metrics m", EXIT_CODE_REFUSED, "", "");
    assert_int_equal(mkdir("folder", 0700), 0);
    NIGHT(" --metrics m", EXIT_CODE_REFUSED, "", "");
    NIGHT(" --metrics m --force", 0, "P", "1f");
    char deeper[64];
    snprintf(deeper, sizeof deeper, "%.25s 99\n", text_of("m")); /* The disk was mounted below any folder here. */
    write_text("m", deeper);
    NIGHT(" --metrics m", EXIT_CODE_REFUSED, "", "1f");
}

static void write_table(const char *path, const char *format)
{
    char text[TEXT_BYTES] = "";
    for (; *format; format++)
        text_append(text, sizeof text, "%.*s", *format == '~' ? (int)sizeof home : 1, *format == '~' ? home : format);
    write_text(path, text);
}

static void a_folder_is_refused_if_its_disk_of_fstab_is_not_mounted(void **state)
{
    (void)state;
    static const struct {
        const char *fstab;
        const char *mounts;
        const char *folder;
        bool lacks_mount;
    } cases[] = {
        {"d / x rw\n", "", "disk/new", false},
        {"d ~/dis x rw\nd ~/dusk x rw\nd ~/disk/new/below x rw\n", "", "disk/new", false},
        {"d ~/disk x rw\n", "", "absent/new", false},
        {"d ~/disk// x bind\n", "d / x rw\n", "disk/new", true},
        {"d ~/disk x bind\nd ~ x bind\n", "d ~ x rw\n", "disk", true},
        {"d ~/disk x bind\n", "d ~/disk x rw\n", "disk/new", false},
        {"d ~/disk x rbind\n", "d ~/disk x rw\n", "disk/new", false},
        {"d /proc x rw\n", "d /proc x rw\n", "/proc/self", false},
        {"d ~/disk x rw\n", "d ~/disk x rw\n", "disk/new", true},
    };
    char point[PATH_MAX];
    assert_int_equal(mkdir("disk", 0700), 0);
    assert_non_null(realpath(".", point));
    if (strcmp(point, home) != 0)
        skip(); /* /tmp is a link. */
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        write_table("fstab", cases[i].fstab);
        write_table("mounts", cases[i].mounts);
        assert_int_equal(backup_folder_lacks_mount(cases[i].folder, point), cases[i].lacks_mount);
    }
    assert_int_equal(run_command("disk/new"), EXIT_CODE_REFUSED);
    assert_contains(seen.said, "/disk is not mounted");
    assert_int_equal(run_command("disk/new --force"), 0);
}

static void an_unusable_folder_is_refused_before_any_export(void **state)
{
    (void)state;
    char path[PATH_MAX] = "";
    memset(path, 'x', sizeof path - 100);
    assert_int_equal(run_command(path), EXIT_CODE_USAGE);
    NIGHT(" --keep 0", EXIT_CODE_USAGE, "", "");
    assert_int_equal(run_command("absent/folder"), EXIT_CODE_ERROR);
    assert_contains(seen.said, "cannot create absent/folder");
    write_text("folder", "");
    NIGHT("", EXIT_CODE_ERROR, "", "");
    assert_contains(seen.said, "cannot open folder");
}

static void the_index_stands_in_for_a_folder_that_cannot_be_listed(void **state)
{
    (void)state;
    trouble.hides_names = true;
    NIGHT(" --chain 1 --keep 1", 0, "P", "1f");
    NIGHT(" --chain 1 --keep 1", 0, "F", "2f");
    NIGHT("", 0, "I", "2f 3i");
    assert_null(strstr(seen.said, "warning"));
    write_text("folder/notes", "");
    write_text("folder/.index", "notes\n");
    assert_string_equal(path_of(0), "");
    assert_int_equal(unlink("folder/.index") | symlink(".index", "folder/.index"), 0);
    NIGHT("", EXIT_CODE_ERROR, "", "2f 3i notes");
}

static void the_index_keeps_the_peaks_and_ignores_what_is_cut_or_malformed(void **state)
{
    (void)state;
    static struct pool_peaks written;
    static struct pool_peaks peaks;
    char why[WHY_TEXT_BYTES];
    assert_false(backup_index_read(".", &peaks));
    for (written.count = 0; written.count < POOL_COUNT_MAX; written.count++) {
        struct areg_export_pool *pool = &written.pools[written.count];
        *pool = (struct areg_export_pool){.key_count = UINT64_MAX - written.count, .value_bytes = written.count << 40};
        memset(pool->name, 'p', written.count % (POOL_NAME_BYTES_MAX + 1));
    }
    assert_int_equal(backup_index_write("absent", &(struct backup_files){0}, &written, why), AREG_EIO);
    assert_int_equal(backup_index_write(".", &(struct backup_files){0}, &written, why), AREG_OK);
    FILE *index = fopen(".index", "ae");
    fputs("pool 1 1 too-many\n", index);
    fclose(index);
    assert_true(backup_index_read(".", &peaks));
    assert_memory_equal(&peaks, &written, sizeof peaks);
    write_text(".index", "loop 1 2 a\npool 1 2\npool 1 2 name-of-thirty-three-characters-x\npool 3 4 b\npool 5 6 c");
    peaks.count = 0;
    assert_true(backup_index_read(".", &peaks));
    assert_int_equal(peaks.count, 1);
    assert_string_equal(peaks.pools[0].name, "b");
}

/* ---------------------------------------------------------------- the files of a restore */

/* F, P and I are as in the names. An incremental export is partial if it is an i, and damaged if it is an x. */
static void make_folder(const char *kinds)
{
    assert_int_equal(mkdir("folder", 0700), 0);
    for (unsigned i = 0; kinds[i]; i++) {
        char path[PATH_MAX];
        const char *kind = kinds[i] == 'F' ? "full" : kinds[i] == 'P' ? "partial" : "incremental";
        snprintf(path, sizeof path, "folder/%02u-0T0Z-%s.areg", i + 1, kind);
        cluster.missing_shard_count = kinds[i] == 'P' || kinds[i] == 'i';
        write_bytes(path, &cluster, sizeof cluster - (kinds[i] == 'x'));
    }
}

static void a_restore_takes_the_newest_chain_with_a_complete_file(void **state)
{
    (void)state;
    static const struct {
        const char *kinds;
        const char *taken;
        const char *newer; /* the first and the last file that are left out */
    } cases[] = {
        {"F", "1f", ""},        {"FIFii", "3f4i5i", ""}, {"FIPix", "1f2i", "3p5i"},
        {"FPIi", "2p3i4i", ""}, {"FPiI", "2p3i4i", ""},  {"FFPP", "2f", "3p4p"},
        {"PiPi", "3p4i", ""},   {"IIP", "1i2i", "3p3p"}, {"FFFFFFFFFI", "9f10i", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char why[WHY_TEXT_BYTES];
        char taken[64] = "";
        char newer[64] = "";
        struct backup_files files;
        make_folder(cases[i].kinds);
        assert_int_equal(backup_files_of_words(&files, (const char *[]){"folder"}, 1, why), AREG_OK);
        for (size_t j = 0; j < files.count; j++)
            text_append(taken, sizeof taken, "%s", show_name(files.paths[j] + strlen("folder/")));
        for (unsigned j = 0; j < 2 && (files.warning[0] || files.left_out[0]); j++)
            text_append(newer, sizeof newer, "%s", show_name((j ? files.left_out : files.warning) + strlen("folder/")));
        assert_string_equal(taken, cases[i].taken);
        assert_string_equal(newer, cases[i].newer);
        assert_int_equal(run_command("folder"), EXIT_CODE_CONFLICT);
        backup_files_fini(&files);
        assert_int_equal(remove_tree("folder"), 0);
    }
}

static void other_words_than_one_folder_are_the_files_themselves(void **state)
{
    (void)state;
    static const char *const words[] = {"folder", "file", "absent"};
    char why[WHY_TEXT_BYTES];
    struct backup_files files;
    make_folder("");
    write_text("file", "");
    write_text("folder/notes.areg", "");
    assert_int_equal(backup_files_of_words(&files, words, 1, why), AREG_ENOTFOUND);
    backup_files_fini(&files);
    for (unsigned first = 0; first < 3; first++) {
        const unsigned count = first == 0 ? 3 : 1;
        assert_int_equal(backup_files_of_words(&files, words + first, count, why), AREG_OK);
        assert_int_equal(files.count, count);
        assert_string_equal(files.paths[count - 1], words[first + count - 1]);
        backup_files_fini(&files);
    }
    assert_int_equal(backup_files_of_folder(&files, "absent", why), AREG_EIO);
    backup_files_fini(&files);
}

#define AT_HOME(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AT_HOME(chains_have_their_length_and_the_oldest_one_is_deleted_from_its_end),
        AT_HOME(an_export_that_lacks_anything_deletes_no_chain_and_exits_with_12),
        AT_HOME(a_damaged_or_missing_file_ends_its_chain),
        AT_HOME(a_chain_without_sizes_or_with_other_pools_is_followed_by_a_full_export),
        AT_HOME(a_failure_leaves_the_chains_as_they_are),
        AT_HOME(an_export_of_no_shard_with_data_is_not_added),
        AT_HOME(a_file_that_cannot_be_deleted_is_an_error_and_a_missing_index_a_warning),
        AT_HOME(another_cluster_needs_force_and_begins_a_chain),
        AT_HOME(a_cluster_is_recognized_by_a_tag_or_by_its_restore),
        AT_HOME(the_newest_intact_file_names_the_cluster_or_else_the_newest_damaged_one),
        AT_HOME(a_half_restored_cluster_is_refused_but_a_half_imported_pool_is_left_out),
        AT_HOME(a_loss_is_kept_aside_until_a_complete_export_is_added),
        AT_HOME(the_size_of_a_partial_export_counts_only_in_a_complete_chain),
        AT_HOME(without_an_index_the_peaks_are_those_back_to_a_complete_file_with_sizes),
        AT_HOME(the_metrics_show_the_last_complete_export_and_what_the_last_one_lacks),
        AT_HOME(the_metrics_show_that_a_folder_is_not_the_one_of_the_last_backup),
        AT_HOME(a_folder_is_refused_if_its_disk_of_fstab_is_not_mounted),
        AT_HOME(an_unusable_folder_is_refused_before_any_export),
        AT_HOME(the_index_stands_in_for_a_folder_that_cannot_be_listed),
        AT_HOME(the_index_keeps_the_peaks_and_ignores_what_is_cut_or_malformed),
        AT_HOME(a_restore_takes_the_newest_chain_with_a_complete_file),
        AT_HOME(other_words_than_one_folder_are_the_files_themselves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
