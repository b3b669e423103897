/*
 * What the library gives to an export or an import: files, the temporary file, options, and its handle. Each system
 * call fails in turn. The procedures themselves are stand-ins.
 */
#include "client/lib/backup/export.h"
#include "client/lib/backup/spool.h"
#include "stand_ins.h"
#include "tests/unit/client/lib/local_hosts.h"
#include "tests/unit/helpers.h"
#include "tests/unit/net/crypto/files.h"
#include "tests/unit/seed.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>

enum { BUFFER_BYTES = 256 << 10 };

static struct handle_backup owner;

/* ---------------------------------------------------------------- helpers */

static int is_shown(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

/* Each file of the directory as "NAME=CONTENT ". They are removed if `removes`. */
static const char *visit_files(bool removes)
{
    static char text[TEXT_BYTES];
    struct dirent **entries;
    const int count = scandir(".", &entries, is_shown, alphasort);
    text[0] = 0;
    for (int i = 0; i < count; i++) {
        char content[64] = "";
        const int fd = open(entries[i]->d_name, O_RDONLY | O_NONBLOCK);
        (void)!__real_read(fd, content, sizeof content - 1);
        close(fd);
        text_append(text, sizeof text, "%s=%s ", entries[i]->d_name, content);
        assert_true(!removes || remove(entries[i]->d_name) == 0);
        free(entries[i]);
    }
    free((void *)entries);
    return text;
}

static void assert_files(const char *files)
{
    assert_string_equal(visit_files(false), files);
}

static unsigned open_count(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < 64; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

static void note_problem(const struct areg_problem *problem, void *arg)
{
    assert_ptr_equal(arg, &world);
    snprintf(world.problem, sizeof world.problem, "%s", problem->detail);
}

static void renew_owner(void)
{
    owner = (struct handle_backup){0};
    assert_true(handle_backup_begin(&owner, 0, NULL, note_problem, &world));
    owner.backup.report.id = 0xabc;
}

static void assert_failure(enum areg_error error, const char *text)
{
    assert_int_equal(owner.backup.error, error);
    if (!strstr(owner.backup.report.detail, text))
        fail_msg("\"%s\" lacks \"%s\"", owner.backup.report.detail, text);
    renew_owner();
}

static unsigned first_open_count;

static int set_up(void **)
{
    visit_files(true);
    memset(&world, 0, sizeof world);
    world.is_watched = is_test_thread = true;
    first_open_count = open_count();
    renew_owner();
    return 0;
}

static int tear_down(void **)
{
    world.is_watched = false;
    return open_count() == first_open_count ? 0 : -1;
}
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

static const char *read_all(struct source *source)
{
    static char text[64];
    text[source ? source->take(source, (uint8_t *)text, sizeof text - 1) : 0] = 0;
    return text;
}

/* ---------------------------------------------------------------- sources */

static bool interrupt(const struct areg_backup_report *report, void *arg)
{
    (void)report, (void)arg;
    return false;
}

static void interrupt_at_once(void)
{
    owner.progress = interrupt;
    owner.progress_ns = 1;
}

static void a_source_repeats_an_interrupted_read_and_reports_other_errors(void **)
{
    write_file("in", "abc");
    static const int errors[] = {EINTR, EAGAIN, EIO};
    for (size_t i = 0; i < 2 * COUNT_OF(errors); i++) {
        struct file_source file = {.is_optional = i % 2};
        struct source *source = file_source_open(&file, &owner, "in", -1);
        assert_int_equal(source->size_bytes, 3);
        fail_once("read", errors[i / 2]);
        assert_string_equal(read_all(source), errors[i / 2] == EIO ? "" : "abc");
        if (errors[i / 2] == EIO && !file.is_optional)
            assert_failure(AREG_EIO, "cannot read in: Input/output error");
        errno = EINTR;
        assert_true(errors[i / 2] == EIO || read_all(source)[0] == 0);
        assert_int_equal(owner.backup.error, AREG_OK);
        file_source_close(&file);
        const int reused_fd = open("in", O_RDONLY);
        file_source_close(&file);
        assert_int_equal(close(reused_fd), 0);
    }
    struct file_source file = {0};
    struct source *source = file_source_open(&file, &owner, "in", -1);
    fail_once("read", EINTR);
    interrupt_at_once();
    assert_string_equal(read_all(source), "");
    assert_failure(AREG_ECANCELED, "interrupted");
    file_source_close(&file);

    assert_null(file_source_open(&file, &owner, "absent", -1));
    assert_failure(AREG_EIO, "cannot open absent: No such file");
    assert_null(file_source_open(&file, &owner, NULL, -1));
    assert_failure(AREG_EIO, "cannot open the input: Bad file descriptor");
}

static void a_source_tells_a_size_beyond_4_gib(void **)
{
    struct file_source file = {0};
    write_file("in", "abc");
    assert_int_equal(truncate("in", 5 * GIB), 0);
    assert_int_equal(file_source_open(&file, &owner, "in", -1)->size_bytes, 5 * GIB);
    file_source_close(&file);
}

static void a_pipe_stays_open_and_its_waits_can_be_interrupted(void **)
{
    static uint8_t bytes[3 * PIPE_BUF];
    int fds[2];
    struct file_source input = {0};
    struct file_sink output;
    assert_int_equal(pipe(fds), 0);
    struct source *source = file_source_open(&input, &owner, NULL, fds[0]);
    file_sink_init(&output, &owner, NULL, fds[1]);
    assert_true(output.sink.begin(&output.sink));
    world.calls[0] = 0;
    assert_true(output.sink.append(&output.sink, slice_borrow(bytes, sizeof bytes)));
    assert_true(output.sink.commit(&output.sink, "is of no concern"));
    assert_string_equal(world.calls, "write write write ");
    assert_int_equal(source->size_bytes, 0);
    assert_int_equal(source->take(source, bytes, sizeof bytes), sizeof bytes);

    world.moves_no_data = true;
    for (unsigned i = 0; i < 1000; i++)
        assert_true(output.sink.append(&output.sink, slice_borrow(bytes, sizeof bytes)));
    assert_int_equal(world.hint_count, 0);
    interrupt_at_once();
    assert_false(output.sink.append(&output.sink, text_slice("x")));
    assert_int_equal(source->take(source, bytes, sizeof bytes), 0);
    assert_failure(AREG_ECANCELED, "interrupted");
    file_source_close(&input);
    file_sink_close(&output);
    assert_true(close(fds[0]) == 0 && close(fds[1]) == 0);
}

/* ---------------------------------------------------------------- sinks */

static bool export_text(const char *path, const char *text, const char *why_kept)
{
    __attribute__((cleanup(file_sink_close))) struct file_sink file;
    struct sink *sink = &file.sink;
    file_sink_init(&file, &owner, path, -1);
    world.calls[0] = 0;
    const bool is_done = sink->begin(sink) && sink->append(sink, text_slice(text)) && sink->commit(sink, why_kept);
    assert_int_equal(is_done, !owner.backup.error);
    return is_done;
}

static void a_failure_never_costs_the_former_file_and_a_full_disk_gets_its_room_back(void **)
{
    static const struct {
        const char *failing;
        unsigned passed_count;
        int error;
        const char *said, *files;
    } rows[] = {
        {"fstat", 0, EIO, "cannot create out.partial", "out=old out.partial= out.partial.old=o "},
        {"flock", 0, EWOULDBLOCK, "another export is writing out.partial", "out=old out.partial= out.partial.old=o "},
        {"flock", 0, ENOLCK, NULL, "out=new "},
        {"write", 0, EIO, "cannot write out", "out=old out.partial.old=o "},
        {"write", 1, EIO, "cannot write out", "out=old out.partial=ne out.partial.old=o "},
        {"write", 1, ENOSPC, "No space left", "out=old "},
        {"write", 1, EDQUOT, "cannot write out", "out=old "},
        {"write", 1, EFBIG, "cannot write out", "out=old "},
        {"write", 1, EINTR, NULL, "out=new "},
        {"write", 1, EAGAIN, NULL, "out=new "},
        {"replacement_inherit", 0, EPERM, "cannot replace out", "out=old out.partial=new out.partial.old=o "},
        {"fsync", 0, EIO, "cannot write out", "out=old out.partial=new out.partial.old=o "},
        {"fsync", 0, ENOSPC, "cannot write out", "out=old "},
        {"rename", 0, EIO, "cannot replace out", "out=old out.partial=new out.partial.old=o "},
        {"fsync", 1, ENOSPC, "cannot write out", "out=new "},
    };
    world.step_bytes = 2;
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        visit_files(true);
        write_file("out", "old");
        write_file("out.partial.old", "o");
        fail_once(rows[i].failing, rows[i].error);
        world.passed_count = rows[i].passed_count;
        assert_int_equal(export_text("out", "new", NULL), !rows[i].said);
        if (rows[i].said)
            assert_failure(rows[i].error == EWOULDBLOCK ? AREG_EBUSY : AREG_EIO, rows[i].said);
        assert_files(rows[i].files);
    }
    assert_non_null(strstr(world.calls, "fsync rename fsync "));
}

static void a_former_file_is_kept_on_request_unless_it_is_empty(void **)
{
    assert_true(export_text("out", "", "is rare"));
    assert_true(export_text("out", "1", "is rare"));
    assert_files("out=1 ");
    assert_string_equal(world.problem, "");
    for (unsigned failure_count = 0; failure_count <= 2; failure_count++) {
        visit_files(true);
        write_file("out", "1");
        fail_once("link rename", EPERM);
        world.failure_count = failure_count;
        assert_int_equal(export_text("out", "2", "is rare"), failure_count < 2);
        assert_files(failure_count < 2 ? "out=2 out.before-0000000000000abc=1 " : "out=1 out.partial=2 ");
        assert_true(failure_count > 0 || strstr(world.calls, "link rename fsync")); /* The name is never absent. */
        assert_non_null(strstr(world.problem, "the former export is rare, and is kept as "));
    }
    assert_failure(AREG_EIO, "cannot keep the former out");
}

static void the_longer_of_two_interrupted_exports_is_the_salvage(void **)
{
    static const char *const rows[][3] = {{NULL, NULL, ""}, {"", NULL, ""},    {"a", NULL, "a"},
                                          {NULL, "b", "b"}, {"aa", "b", "aa"}, {"a", "b", "b"}};
    struct file_sink file;
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        visit_files(true);
        write_file("out", "old");
        for (unsigned j = 0; j < 2; j++)
            if (rows[i][j])
                write_file(j ? "out.partial.old" : "out.partial", "%s", rows[i][j]);
        file_sink_init(&file, &owner, "out", -1);
        assert_true(file.sink.begin(&file.sink));
        assert_int_equal(file.sink.salvage != NULL, i > 0);
        assert_string_equal(read_all(file.sink.salvage), rows[i][2]);
        assert_string_equal(read_all(file.sink.former), "old");

        /* A running export is left alone. */
        assert_false(export_text("out", "new", NULL));
        assert_failure(AREG_EBUSY, "another export");
        assert_int_equal(access("out.partial", F_OK), 0);
        file_sink_close(&file);
        write_file("out.partial", "another");
        file_sink_close(&file);
        assert_int_equal(access("out.partial", F_OK), 0);
    }
    fail_once("rename", EIO);
    assert_false(export_text("out", "new", NULL));
    assert_failure(AREG_EIO, "cannot replace out.partial");

    visit_files(true);
    write_file("secret", "x");
    assert_int_equal(symlink("secret", "out.partial.old"), 0);
    file_sink_init(&file, &owner, "out", -1);
    assert_true(file.sink.begin(&file.sink) && !file.sink.salvage && !file.sink.former && !owner.backup.error);
    file_sink_close(&file);
}

static void the_interrupted_export_of_another_user_is_no_salvage(void **)
{
    struct file_sink file;
    write_file("out.partial.old", "forged");
    world.has_other_owner = true;
    file_sink_init(&file, &owner, "out", -1);
    assert_true(file.sink.begin(&file.sink));
    assert_null(file.sink.salvage);
    file_sink_close(&file);
}

static void an_export_that_has_its_name_leaves_the_files_of_the_next_one_alone(void **)
{
    struct file_sink file;
    file_sink_init(&file, &owner, "out", -1);
    assert_true(file.sink.begin(&file.sink) && file.sink.append(&file.sink, text_slice("new")));
    fail_once("fsync", ENOSPC);
    world.passed_count = 1;
    assert_false(file.sink.commit(&file.sink, NULL));
    write_file("out.partial", "next");
    write_file("out.partial.old", "salvage");
    file_sink_close(&file);
    assert_files("out=new out.partial=next out.partial.old=salvage ");
}

static void finish_other_export(void)
{
    assert_int_equal(__real_rename("out.partial", "out"), 0);
}

static void begin_third_export(void)
{
    finish_other_export();
    write_file("out.partial", "third");
}

static void a_partial_file_that_another_export_has_just_finished_is_left_alone(void **)
{
    for (unsigned has_third = 0; has_third < 2; has_third++) {
        write_file("out.partial", "other");
        fail_once("flock", 0);
        world.meanwhile = has_third ? begin_third_export : finish_other_export;
        assert_false(export_text("out", "new", NULL));
        assert_failure(AREG_EBUSY, "another export");
        assert_files(has_third ? "out=other out.partial=third " : "out=other ");
    }
}

/* ".///.../out", of this length. */
static const char *long_path(size_t bytes)
{
    static char path[PATH_MAX];
    memset(path, '/', bytes);
    path[0] = '.';
    snprintf(path + bytes - 3, 4, "out");
    return path;
}

static void a_sink_that_cannot_be_opened_says_why(void **)
{
    assert_int_equal(symlink("loop", "loop"), 0);
    static const char *const rows[][2] = {{"loop", "cannot open loop"},
                                          {".", "cannot open .: Is a directory"},
                                          {"absent/out", "absent/out.partial: No such file"},
                                          {NULL, "cannot open the output: Bad file descriptor"}};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        assert_false(export_text(rows[i][0], "new", NULL));
        assert_failure(AREG_EIO, rows[i][1]);
    }
    assert_int_equal(mkfifo("pipe", 0600), 0);
    const int reader = open("pipe", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    assert_true(export_text("pipe", "new", NULL));
    char text[8] = "";
    assert_int_equal(read(reader, text, sizeof text), strlen("new"));
    close(reader);
    visit_files(true);
    assert_false(export_text(long_path(PATH_MAX - strlen(".partial.old")), "1", NULL));
    assert_int_equal(errno, ENAMETOOLONG);
    assert_failure(AREG_EIO, "cannot create");
    assert_true(export_text(long_path(PATH_MAX - strlen(".partial.old") - 1), "1", NULL));
    assert_false(export_text(long_path(PATH_MAX - strlen(".partial.old") - 1), "2", "is rare"));
    assert_files("out=1 out.partial=2 ");
}

static void a_redirected_file_is_flushed_and_the_disk_writes_behind(void **)
{
    static uint8_t bytes[4 << 20];
    struct file_sink file;
    const int fd = open("out", O_WRONLY | O_CREAT, 0600);
    file_sink_init(&file, &owner, NULL, fd);
    assert_true(file.sink.begin(&file.sink));
    world.moves_no_data = true;
    for (unsigned i = 1; i <= 1280; i++) {
        assert_true(file.sink.append(&file.sink, slice_borrow(bytes, sizeof bytes)));
        assert_int_equal(world.hint_count, i / 2);
    }
    assert_int_equal(world.last_offset, 5 * GIB - 2 * sizeof bytes);
    world.calls[0] = 0;
    assert_true(file.sink.commit(&file.sink, "is of no concern"));
    assert_string_equal(world.calls, "fsync ");
    file_sink_close(&file);
    assert_int_equal(close(fd), 0);
}

/* ---------------------------------------------------------------- the temporary file */

static struct file_sink beside;
static struct file_spool spool_file;
static struct spool *const spool = &spool_file.spool;

static bool open_spool(const char *partial_path)
{
    beside = (struct file_sink){.owner = &owner, .is_partial = partial_path};
    snprintf(beside.partial_path, sizeof beside.partial_path, "%s", partial_path ? partial_path : "");
    file_spool_init(&spool_file, &beside);
    return spool->truncate(spool, 0);
}

static void a_spool_is_like_an_array(void **)
{
    static const size_t sizes[] = {0, 1, 1000, BUFFER_BYTES - 1, BUFFER_BYTES, BUFFER_BYTES + 1};
    static uint8_t noise[2 * BUFFER_BYTES];
    static uint8_t model[8 * BUFFER_BYTES];
    static uint8_t found[sizeof model];
    struct random_source random = test_random();
    size_t bytes = 0;
    random_fill(&random, noise, sizeof noise);
    assert_true(open_spool("out.partial"));
    assert_files("");
    world.step_bytes = 100000;
    for (unsigned round = 0; round < 300; round++) {
        const size_t size = sizes[random_below(&random, COUNT_OF(sizes))];
        const size_t offset = random_below(&random, bytes + 1);
        const uint64_t kind = bytes + size > sizeof model ? 0 : random_below(&random, 8);
        if (round % 3 == 0)
            fail_once(round % 2 ? "pread" : "pwrite", EINTR);
        if (kind == 0) {
            bytes = random_below(&random, 2) ? offset : bytes - u64_min(bytes, 500);
            assert_true(spool->truncate(spool, bytes));
        } else if (kind == 1) {
            const size_t to_offset = random_below(&random, offset + 1);
            assert_true(spool->move(spool, (struct spool_part){offset, bytes - offset}, to_offset));
            memmove(model + to_offset, model + offset, bytes - offset);
        } else if (kind == 2) {
            assert_true(spool->read(spool, offset, found, bytes - offset));
            assert_int_equal(memcmp(found, model + offset, bytes - offset), 0);
        } else {
            assert_true(spool->append(spool, slice_borrow(size ? noise + round : NULL, size)));
            memcpy(model + bytes, noise + round, size);
            bytes += size;
        }
    }
    assert_true(spool->read(spool, 0, found, bytes));
    assert_int_equal(memcmp(found, model, bytes), 0);
    assert_false(spool->read(spool, 0, found, bytes + 1));
    assert_failure(AREG_EIO, "cannot read a temporary file in .: Input/output error");
    file_spool_close(&spool_file);
}

static void a_spool_goes_beyond_4_gib(void **)
{
    static uint8_t bytes[4 << 20];
    assert_true(open_spool("out.partial"));
    world.moves_no_data = true;
    for (unsigned i = 0; i < 1536; i++)
        assert_true(spool->append(spool, slice_borrow(bytes, sizeof bytes)));
    assert_int_equal(world.last_offset, 6 * GIB - sizeof bytes);
    world.is_watched = false;
    assert_true(spool->move(spool, (struct spool_part){GIB, 5 * GIB}, 1));
    assert_int_equal(world.last_offset, 5 * GIB + 1 - BUFFER_BYTES);
    file_spool_close(&spool_file);
}

static void every_failure_of_a_spool_is_reported(void **)
{
    static uint8_t bytes[BUFFER_BYTES + 1];
    bool has_failed = true;
    for (unsigned passed_count = 0; has_failed; passed_count++) {
        fail_once(NULL, EIO);
        world.passed_count = passed_count;
        const bool is_done =
            open_spool("out.partial") && spool->append(spool, text_slice("ab")) &&
            spool->append(spool, slice_borrow(bytes, sizeof bytes)) && spool->append(spool, text_slice("c")) &&
            spool->read(spool, 0, bytes, 1) && spool->move(spool, (struct spool_part){1, 1}, 0) &&
            spool->append(spool, text_slice("d")) && spool->check_room(spool, 1) && spool->truncate(spool, 1);
        has_failed = world.failure_count == 0;
        assert_int_equal(is_done, !has_failed);
        if (has_failed)
            assert_failure(AREG_EIO, "a temporary file in .: Input/output error");
        else
            assert_int_equal(lseek(spool_file.fd, 0, SEEK_END), 1);
        file_spool_close(&spool_file);
    }
}

static void a_spool_lies_beside_the_export_and_leaves_room_for_it(void **)
{
    assert_false(open_spool("absent/out.partial"));
    assert_failure(AREG_EIO, "cannot create a temporary file in absent/: No such file or directory");
    file_spool_close(&spool_file);
    /* NOLINTBEGIN(concurrency-mt-unsafe): no other thread runs */
    assert_int_equal(setenv("TMPDIR", "absent", 1), 0);
    assert_false(open_spool(NULL));
    assert_failure(AREG_EIO, "in absent: No such file or directory; to choose another directory, set TMPDIR");
    file_spool_close(&spool_file);
    for (unsigned is_empty = 0; is_empty < 2; is_empty++) {
        assert_int_equal(is_empty ? setenv("TMPDIR", "", 1) : unsetenv("TMPDIR"), 0);
        open_spool(NULL);
        assert_string_equal(spool_file.directory, "/var/tmp");
        file_spool_close(&spool_file);
    }
    /* NOLINTEND(concurrency-mt-unsafe) */
    renew_owner();

    world.disk = (struct statvfs){.f_frsize = 2, .f_blocks = 1, .f_bfree = 6 * GIB, .f_bavail = 5 * GIB};
    assert_true(open_spool("out.partial") && spool->check_room(spool, UINT64_MAX));
    world.has_disk = true;
    assert_true(spool->append(spool, text_slice("abc")) && spool->check_room(spool, 1));
    assert_int_equal(lseek(spool_file.fd, 0, SEEK_END), 3); /* The buffer needs room, too. */
    for (world.user = 0; world.user < 2; world.user++) {
        const uint64_t room_bytes = world.user ? 10 * GIB : 12 * GIB;
        assert_true(spool->check_room(spool, room_bytes));
        assert_false(spool->check_room(spool, room_bytes + 1));
        assert_failure(AREG_EIO, "cannot fit the export beside a temporary file in .: No space left");
    }
    beside.is_partial = false;
    assert_true(spool->check_room(spool, UINT64_MAX));
    beside.is_partial = true;
    world.disk.f_blocks = 0; /* The file system does not tell. */
    assert_true(spool->check_room(spool, UINT64_MAX));
    file_spool_close(&spool_file);
}

/* ---------------------------------------------------------------- options and reports */

static void options_are_checked_before_anything_runs(void **)
{
    enum { SIZE = sizeof(struct areg_export_options), CONSISTENT = AREG_EXPORT_CONSISTENT };
    static const char prefix[AREG_KEY_BYTES_MAX + 1];
    static const struct {
        struct areg_export_options options;
        const char *said;
    } rows[] = {
        {{SIZE, .flags = UINT64_C(1) << 40}, "a flag needs a later release"},
        {{SIZE, .prefix = prefix, .prefix_bytes = sizeof prefix}, "a prefix must have"},
        {{SIZE, .prefix_bytes = 1}, "a prefix must have"},
        {{SIZE, .since = "./out"}, "a restore needs ./out, too"},
        {{SIZE, .since = "absent", .flags = CONSISTENT}, "cannot open absent"},
        {{SIZE, .since = "/dev/null", .flags = CONSISTENT}, "must not be a pipe"},
    };
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    write_file("out", "old");
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        assert_int_not_equal(areg_export(NULL, "out", &rows[i].options, &report), AREG_OK);
        assert_non_null(strstr(report.detail, rows[i].said));
    }
    struct {
        struct areg_import_options options;
        uint64_t later;
    } import = {.options.struct_bytes = sizeof import, .later = 1};
    assert_int_equal(areg_import_check("out", &import.options, NULL), AREG_EINVAL);
    import.later = 0;
    import.options.flags = UINT64_C(1) << 40;
    assert_int_equal(areg_import_check("out", &import.options, NULL), AREG_EINVAL);
    assert_int_equal(areg_import_check("absent", NULL, NULL), AREG_EIO);
    assert_int_equal(export_check(NULL, &rows[0].options, NULL), AREG_EINVAL);
    struct slice setup = text_slice("former");
    assert_int_equal(export_read_setup("absent", &setup, NULL), AREG_EIO);
    assert_int_equal(setup.bytes + world.run_count, 0);
}

static void options_reach_the_procedure_as_far_as_their_struct_goes(void **)
{
    static const char prefix[AREG_KEY_BYTES_MAX];
    struct areg_export_options options = {
        .prefix = prefix, .prefix_bytes = sizeof prefix, .pool = "p", .since = "/dev/null", .flags = UINT64_MAX};
    write_file("in", "1");
    write_file("out", "2");
    assert_int_equal(areg_export(NULL, "out", &options, NULL), AREG_OK);
    assert_true(world.export.prefix.bytes == sizeof prefix && world.export.pool == options.pool && world.export.sink);
    assert_true(world.export.earlier && !world.export.earlier_again && !world.export.spool && !world.export.is_partial);
    options = (struct areg_export_options){sizeof options, .flags = AREG_EXPORT_CONSISTENT | AREG_EXPORT_PARTIAL};
    assert_int_equal(areg_export(NULL, "out", &options, NULL), AREG_OK);
    assert_true(!world.export.earlier && !world.export.earlier_again && world.export.spool && world.export.is_partial);
    options.since = "in";
    static const char *const paths[] = {"out", "new", NULL};
    for (size_t i = 0; i < COUNT_OF(paths); i++) {
        assert_int_equal(areg_export(NULL, paths[i], &options, NULL), AREG_OK);
        assert_true(world.export.earlier && world.export.earlier_again);
    }
    assert_int_equal(export_check(NULL, NULL, NULL), AREG_OK);
    assert_null(world.export.sink);

    struct areg_import_options import = {.flags = AREG_IMPORT_MORE_FILES, .to = "", .to_bytes = 0};
    for (unsigned has_size = 0; has_size < 2; has_size++) {
        import.struct_bytes = has_size ? sizeof import : 0;
        assert_int_equal(areg_import_check("in", &import, NULL), AREG_OK);
        assert_int_equal(world.import.flags, AREG_IMPORT_MORE_FILES);
        assert_int_equal(world.import.selection.is_renamed, has_size);
    }
}

static void write_export(struct backup *backup)
{
    (void)backup;
    struct sink *sink = world.export.sink;
    assert_true(sink->begin(sink) && sink->append(sink, text_slice("new")) && sink->commit(sink, NULL));
}

static void the_procedure_writes_to_the_path_of_the_call(void **)
{
    world.procedure = write_export;
    assert_int_equal(areg_export(NULL, "out", NULL, NULL), AREG_OK);
    assert_files("out=new ");
}

static void fill_report(struct backup *backup)
{
    assert_int_equal(backup->report.struct_bytes, sizeof backup->report);
    backup->report.id = backup->report.flags = backup->report.pause_ms = 7;
}

static void a_report_is_filled_as_far_as_its_struct_goes(void **)
{
    static const size_t sizes[] = {0, offsetof(struct areg_backup_report, pause_ms),
                                   sizeof(struct areg_backup_report) + 8};
    world.procedure = fill_report;
    for (size_t i = 0; i < COUNT_OF(sizes); i++) {
        struct areg_backup_report report = {sizes[i], .flags = 1, .pause_ms = 1};
        assert_int_equal(export_check(NULL, NULL, &report), AREG_OK);
        assert_true(report.struct_bytes == sizes[i] && report.id == 7);
        assert_true(report.flags == (i > 0 ? 7 : 1) && report.pause_ms == (i > 1 ? 7 : 1));
    }
}

/* ---------------------------------------------------------------- the handle */

static bool count_progress(const struct areg_backup_report *report, void *arg)
{
    (void)report;
    ++*(unsigned *)arg;
    return true;
}

static void progress_is_shown_only_when_it_is_wanted_and_due(void **)
{
    owner.progress_ns = 1;
    assert_true(backup_tick(&owner.backup));
    owner.progress = interrupt;
    owner.progress_ns = UINT64_MAX;
    assert_true(backup_tick(&owner.backup));
}

static void note_done(const struct areg_result *result, void *arg)
{
    assert_int_equal(result->error, AREG_OK);
    assert_int_equal(__real_write(*(const int *)arg, "x", 1), 1);
}

/* It waits for a pipe that only the end of the application's put makes readable. */
static void use_handle(struct backup *backup)
{
    struct handle_backup *own = (struct handle_backup *)backup;
    int fds[2];
    uint64_t ids = 0;
    assert_int_equal(pipe(fds), 0);
    assert_true(own->client->call_depth == 1 && backup->timeout_ms == 54321);
    assert_true(!backup->driver->is_busy(backup) && !handle_backup_drive(own, 0) && !backup->driver->reveal);
    const struct areg_request put = {.op = AREG_PUT, .key = "k", .key_bytes = 1, .done = note_done, .arg = &fds[1]};
    assert_int_equal(areg_submit(own->client, &put, 1, NULL), AREG_OK);
    assert_true(backup->driver->is_busy(backup));
    assert_true(handle_backup_await_fd(own, fds[0], POLLIN));
    assert_int_equal(poll(&(struct pollfd){.fd = fds[0], .events = POLLIN}, 1, 0), 1);
    assert_true(close(fds[0]) == 0 && close(fds[1]) == 0);
    for (unsigned i = 0; i < 4; i++)
        ids |= backup->driver->draw_id(backup);
    assert_true(ids > UINT32_MAX);

    own->progress_ns = 1;
    assert_true(backup_tick(backup) && own->progress_ns > 1 && *(unsigned *)backup->arg > 0);
    areg_interrupt(own->client);
    assert_false(backup_tick(backup));
}

static void export_in_callback(const struct areg_result *result, void *arg)
{
    (void)result;
    const unsigned run_count = world.run_count;
    assert_int_equal(export_check(arg, NULL, NULL), AREG_EINVAL);
    assert_int_equal(import_abandon(arg, NULL), AREG_EINVAL);
    assert_int_equal(import_find_open(arg, NULL, 0, NULL), AREG_EINVAL);
    assert_int_equal(world.run_count, run_count);
    world.procedure = NULL;
}

static void the_handle_goes_on_while_a_file_is_awaited_and_gets_the_failure(void **)
{
    struct areg_client *client;
    unsigned progress_count = 0;
    const struct areg_export_options options = {
        .timeout_ms = 54321, .progress = count_progress, .arg = &progress_count};
    world.is_watched = false;
    struct local_hosts *hosts = local_hosts_start("repl:1", 1);
    assert_int_equal(areg_open(&client, local_hosts_seeds(hosts), NULL), AREG_OK);
    world.procedure = use_handle;
    assert_int_equal(export_check(client, &options, NULL), AREG_ECANCELED);
    assert_string_equal(areg_detail(client), "interrupted");
    assert_int_equal(client->call_depth, 0);
    const struct areg_request get = {
        .op = AREG_GET, .key = "x", .key_bytes = 1, .done = export_in_callback, .arg = client};
    assert_int_equal(areg_submit(client, &get, 1, NULL), AREG_OK);
    while (world.procedure)
        assert_int_equal(handle_step(client), AREG_OK);
    areg_close(client);
    local_hosts_stop(hosts);
    first_open_count = open_count();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_source_repeats_an_interrupted_read_and_reports_other_errors),
        TEST(a_source_tells_a_size_beyond_4_gib),
        TEST(a_pipe_stays_open_and_its_waits_can_be_interrupted),
        TEST(a_failure_never_costs_the_former_file_and_a_full_disk_gets_its_room_back),
        TEST(a_former_file_is_kept_on_request_unless_it_is_empty),
        TEST(the_longer_of_two_interrupted_exports_is_the_salvage),
        TEST(the_interrupted_export_of_another_user_is_no_salvage),
        TEST(an_export_that_has_its_name_leaves_the_files_of_the_next_one_alone),
        TEST(a_partial_file_that_another_export_has_just_finished_is_left_alone),
        TEST(a_sink_that_cannot_be_opened_says_why),
        TEST(a_redirected_file_is_flushed_and_the_disk_writes_behind),
        TEST(a_spool_is_like_an_array),
        TEST(a_spool_goes_beyond_4_gib),
        TEST(every_failure_of_a_spool_is_reported),
        TEST(a_spool_lies_beside_the_export_and_leaves_room_for_it),
        TEST(options_are_checked_before_anything_runs),
        TEST(options_reach_the_procedure_as_far_as_their_struct_goes),
        TEST(the_procedure_writes_to_the_path_of_the_call),
        TEST(a_report_is_filled_as_far_as_its_struct_goes),
        TEST(progress_is_shown_only_when_it_is_wanted_and_due),
        TEST(the_handle_goes_on_while_a_file_is_awaited_and_gets_the_failure),
    };
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
