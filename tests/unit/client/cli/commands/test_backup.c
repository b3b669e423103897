/*
 * `areg backup` and its folder, night after night.
 */
#include "nights.h"

/* ---------------------------------------------------------------- chains */

static void chains_have_their_length_and_the_oldest_one_is_deleted_from_its_end(void **)
{
    NIGHT(" --keep 2 --chain 2", 0, "P", "1f");
    assert_string_equal(path_of(1), "folder/000001-21280611T085321Z-full.areg");
    assert_contains(seen.said, "folder/000001-21280611T085321Z-full.areg: 100 values");
    assert_string_equal(text_of("folder/.index"), "pool 100 0 main\n000001-21280611T085321Z-full.areg\n");
    NIGHT(" --keep 2 --chain 2 --consistent", 0, "i", "1f 2i");
    NIGHT(" --keep 2 --chain 2", 0, "F", "1f 2i 3f");
    assert_true(!strstr(seen.said, "warning") && !strstr(seen.said, "not replaced"));
    NIGHT(" --keep 2 --chain 2", 0, "I", "1f 2i 3f 4i");
    NIGHT(" --keep 2 --chain 2", 0, "F", "3f 4i 5f");
    assert_contains(seen.said, "incremental.areg\nareg: backup: deleted folder/000001-");
    assert_int_equal(seen.close_count, 1);
    assert_false(seen.passes_signal);
    write_text("folder/4294967296-0T0Z-full.areg", ""); /* Numbers order the files, however long they are. */
    NIGHT(" --keep 1", 0, "P", "4294967297f");
}

static void an_export_that_lacks_anything_deletes_no_chain_and_exits_with_12(void **)
{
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

static void a_damaged_or_missing_file_ends_its_chain(void **)
{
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

static void a_chain_without_sizes_or_with_other_pools_is_followed_by_a_full_export(void **)
{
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

static void a_failure_leaves_the_chains_as_they_are(void **)
{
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
        {{.uncopied = "000003"}, EXIT_CODE_ERROR, "F", "out of memory"},
        {{.lacks_memory_for_chains = true}, EXIT_CODE_ERROR, "", "out of memory"},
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

static void a_signal_ends_the_export_early(void **)
{
    trouble.has_signal = true;
    NIGHT("", EXIT_CODE_ERROR, "P", "next.areg.partial");
    assert_true(seen.was_ended_early && seen.passes_signal);
}

static void an_export_of_no_shard_with_data_is_not_added(void **)
{
    cluster.value_count = 0;
    NIGHT("", 0, "P", "1f");
    cluster.missing_shard_count = 1;
    NIGHT("", EXIT_CODE_UNAVAILABLE, "I", "1f");
    cluster.unchanged_count = 1;
    NIGHT("", EXIT_CODE_STOPPED, "I", "1f 2i");
}

static void a_file_that_cannot_be_deleted_is_an_error_and_a_missing_index_a_warning(void **)
{
    NIGHT("", 0, "P", "1f");
    assert_int_equal(mkdir("folder/000002-0T0Z-incremental.areg", 0700), 0);
    assert_int_equal(unlink("folder/.index") | mkdir("folder/.index", 0700), 0);
    NIGHT(" --keep 1", EXIT_CODE_ERROR, "P", "1f 2i 3f");
    assert_contains(seen.said, "the export is complete, but cannot delete folder/000002");
    assert_contains(seen.said, "folder/.index");
}

/* ---------------------------------------------------------------- the guard */

static void another_cluster_needs_force_and_begins_a_chain(void **)
{
    NIGHT("", 0, "P", "1f");
    cluster.cluster_id = 2;
    NIGHT("", EXIT_CODE_REFUSED, "I", "1f");
    assert_true(seen.was_ended_early && !seen.passes_signal);
    assert_contains(seen.said, "because it is of another cluster");
    NIGHT(" --chain 1", EXIT_CODE_REFUSED, "F", "1f");
    trouble.since_error = AREG_EUNAVAIL; /* The export fails before it shows any progress. */
    NIGHT("", EXIT_CODE_REFUSED, "I", "1f");
    NIGHT(" --force", EXIT_CODE_UNAVAILABLE, "I", "1f");
    trouble.since_error = AREG_OK;
    NIGHT(" --force", 0, "IP", "1f 2f");
    assert_contains(seen.said, "warning: --force has added the export, although it is of another cluster");
    cluster.incarnations[0] = 2;
    cluster.restored_id = 99999;
    NIGHT("", EXIT_CODE_REFUSED, "I", "1f 2f");
    trouble.since_error = AREG_EINVAL;
    NIGHT(" --force", 0, "IP", "1f 2f 3f");
    assert_null(strstr(seen.said, "cannot be incremental"));
}

static void a_cluster_is_recognized_by_a_tag_or_by_its_restore(void **)
{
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

static void the_newest_intact_file_names_the_cluster_or_else_the_newest_damaged_one(void **)
{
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

static void an_unreadable_last_file_lets_no_other_cluster_in(void **)
{
    NIGHT("", 0, "P", "1f");
    NIGHT("", 0, "I", "1f 2i");
    write_text(path_of(2), "");
    cluster.cluster_id = 2;
    NIGHT("", EXIT_CODE_REFUSED, "P", "1f 2i");
}

static void a_half_restored_cluster_is_refused_but_a_half_imported_pool_is_left_out(void **)
{
    NIGHT("", 0, "P", "1f");
    cluster.flags = AREG_EXPORT_HALF_RESTORED;
    NIGHT(" --force", EXIT_CODE_REFUSED, "I", "1f");
    assert_contains(seen.said, "restore --abandon");
    heal();
    trouble.has_half_imported_pool = true;
    NIGHT(" --chain 1", EXIT_CODE_STOPPED, "FI", "1f 2i next.areg.partial");
    assert_null(strstr(seen.said, "no new chain begins"));
}

static void a_loss_is_kept_aside_until_a_complete_export_is_added(void **)
{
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

static void an_accepted_loss_stays_accepted_without_the_index(void **)
{
    NIGHT("", 0, "P", "1f");
    cluster.pools[0].key_count = 10;
    NIGHT(" --force", 0, "I", "1f 2i");
    assert_int_equal(unlink("folder/.index"), 0);
    NIGHT("", 0, "I", "1f 2i 3i");
}

static void the_size_of_a_partial_export_counts_only_in_a_complete_chain(void **)
{
    NIGHT("", 0, "P", "1f");
    cluster.missing_shard_count = cluster.pools[0].key_count = 1;
    trouble.since_error = AREG_EINVAL;
    NIGHT("", EXIT_CODE_STOPPED, "IP", "1f 2p");
    trouble.since_error = AREG_OK;
    NIGHT("", EXIT_CODE_STOPPED, "FI", "1f 2p 3i");
}

static void without_an_index_the_peaks_are_those_back_to_a_complete_file_with_sizes(void **)
{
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

static void the_metrics_show_the_last_complete_export_and_what_the_last_one_lacks(void **)
{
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

static void the_metrics_show_that_a_folder_is_not_the_one_of_the_last_backup(void **)
{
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

static void a_folder_is_refused_if_its_disk_of_fstab_is_not_mounted(void **)
{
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
        {"d ~ x bind\n", "d / x rw\n", "disk/new", true},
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

static void an_unusable_folder_is_refused_before_any_export(void **)
{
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

static void the_index_stands_in_for_a_folder_that_cannot_be_listed(void **)
{
    trouble.hides_names = true;
    NIGHT(" --chain 1 --keep 1", 0, "P", "1f");
    NIGHT(" --chain 1 --keep 1", 0, "F", "2f");
    NIGHT("", 0, "I", "2f 3i");
    assert_null(strstr(seen.said, "warning"));
    assert_int_equal(unlink(path_of(3)), 0);
    assert_string_equal(path_of(3), "");
    NIGHT("", 0, "I", "2f 3i");
    write_text("folder/notes", "");
    write_text("folder/.index", "notes\n");
    assert_string_equal(path_of(0), "");
    assert_int_equal(unlink("folder/.index") | symlink(".index", "folder/.index"), 0);
    NIGHT("", EXIT_CODE_ERROR, "", "2f 3i notes");
}

static void a_folder_without_the_right_to_read_is_locked_by_a_file(void **)
{
    assert_int_equal(mkdir("folder", 0700) | chmod("folder", 0333) | chmod(".", 0711), 0);
    setfsuid(65534); /* This takes root's rights to files away, and does nothing for other users. */
    DIR *folder = opendir("folder");
    if (folder) {
        closedir(folder);
        skip();
    }
    assert_int_equal(run_command("folder"), 0);
    const int fd = open("folder/.lock", O_RDONLY | O_CLOEXEC);
    assert_int_equal(flock(fd, LOCK_SH), 0);
    assert_int_equal(run_command("folder"), EXIT_CODE_CONFLICT);
    close(fd);
}

static void a_backup_needs_no_locks_but_a_usable_name(void **)
{
    trouble.has_no_locks = trouble.hides_names = true;
    NIGHT("", 0, "P", "1f");
    const char *next = "folder/000002-21280611T085322Z-incremental.areg";
    assert_int_equal(symlink(strchr(next, '/') + 1, next), 0);
    NIGHT("", EXIT_CODE_ERROR, "I", "1f 2i");
    assert_contains(seen.said, "cannot create folder/000002");
}

static void the_index_keeps_the_peaks_and_ignores_what_is_cut_or_malformed(void **)
{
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

static void a_restore_takes_the_newest_chain_with_a_complete_file(void **)
{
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

static void without_memory_a_restore_gets_an_error_and_no_shorter_chain(void **)
{
    char why[WHY_TEXT_BYTES];
    struct backup_files files;
    NIGHT("", 0, "P", "1f");
    NIGHT("", 0, "I", "1f 2i");
    NIGHT("", 0, "I", "1f 2i 3i");
    trouble = (struct trouble){.hides_names = true, .uncopied = "000002"};
    for (unsigned count = 1; count <= 3; count += 2) {
        memset(&files, 0xff, sizeof files);
        assert_int_equal(backup_files_of_words(&files, (const char *[]){"folder", "000002", "last"}, count, why),
                         AREG_ENOMEM);
        backup_files_fini(&files);
        assert_int_equal(files.count, 0);
    }
}

static void other_words_than_one_folder_are_the_files_themselves(void **)
{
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        AT_HOME(chains_have_their_length_and_the_oldest_one_is_deleted_from_its_end),
        AT_HOME(an_export_that_lacks_anything_deletes_no_chain_and_exits_with_12),
        AT_HOME(a_damaged_or_missing_file_ends_its_chain),
        AT_HOME(a_chain_without_sizes_or_with_other_pools_is_followed_by_a_full_export),
        AT_HOME(a_failure_leaves_the_chains_as_they_are),
        AT_HOME(a_signal_ends_the_export_early),
        AT_HOME(an_export_of_no_shard_with_data_is_not_added),
        AT_HOME(a_file_that_cannot_be_deleted_is_an_error_and_a_missing_index_a_warning),
        AT_HOME(another_cluster_needs_force_and_begins_a_chain),
        AT_HOME(a_cluster_is_recognized_by_a_tag_or_by_its_restore),
        AT_HOME(the_newest_intact_file_names_the_cluster_or_else_the_newest_damaged_one),
        AT_HOME(an_unreadable_last_file_lets_no_other_cluster_in),
        AT_HOME(a_half_restored_cluster_is_refused_but_a_half_imported_pool_is_left_out),
        AT_HOME(a_loss_is_kept_aside_until_a_complete_export_is_added),
        AT_HOME(an_accepted_loss_stays_accepted_without_the_index),
        AT_HOME(the_size_of_a_partial_export_counts_only_in_a_complete_chain),
        AT_HOME(without_an_index_the_peaks_are_those_back_to_a_complete_file_with_sizes),
        AT_HOME(the_metrics_show_the_last_complete_export_and_what_the_last_one_lacks),
        AT_HOME(the_metrics_show_that_a_folder_is_not_the_one_of_the_last_backup),
        AT_HOME(a_folder_is_refused_if_its_disk_of_fstab_is_not_mounted),
        AT_HOME(an_unusable_folder_is_refused_before_any_export),
        AT_HOME(the_index_stands_in_for_a_folder_that_cannot_be_listed),
        AT_HOME(a_folder_without_the_right_to_read_is_locked_by_a_file),
        AT_HOME(a_backup_needs_no_locks_but_a_usable_name),
        AT_HOME(the_index_keeps_the_peaks_and_ignores_what_is_cut_or_malformed),
        AT_HOME(a_restore_takes_the_newest_chain_with_a_complete_file),
        AT_HOME(without_memory_a_restore_gets_an_error_and_no_shorter_chain),
        AT_HOME(other_words_than_one_folder_are_the_files_themselves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
