/*
 * The functions of areg.h for export and import: they check the options, open the files, and run the procedure.
 */
#include "client/backup/procedures.h"
#include "client/backup/restore_state.h"
#include "client/lib/backup/export.h"
#include "client/lib/backup/files.h"
#include "client/lib/backup/spool.h"

#include <sys/stat.h>

/** The size of a struct of options in this release, and in 0.2.0. */
struct options_size {
    size_t bytes;
    size_t first_bytes;
};

/* The application's options may be NULL, or of an earlier or later release. */
static void take_options(struct backup *backup, void *to, struct options_size size, const void *options)
{
    const bool has_size = options && *(const size_t *)options > 0;
    if (!options_copy(to, has_size ? size.bytes : size.first_bytes, options))
        backup_fail(backup, AREG_EINVAL, "an option needs a later release of the library");
}

/* ---------------------------------------------------------------- export */

static bool begin_export(struct handle_backup *own, const struct areg_export_options *options,
                         struct areg_export_options *chosen, struct export_request *request)
{
    const struct options_size size = {sizeof *chosen, offsetof(struct areg_export_options, flags)};
    take_options(&own->backup, chosen, size, options);
    if (chosen->flags & ~(uint64_t)(AREG_EXPORT_CONSISTENT | AREG_EXPORT_PARTIAL))
        backup_fail(&own->backup, AREG_EINVAL, "a flag needs a later release of the library");
    if (!handle_backup_begin(own, chosen->timeout_ms, chosen->progress, chosen->problem, chosen->arg))
        return false;
    if (chosen->prefix_bytes > AREG_KEY_BYTES_MAX || (!chosen->prefix && chosen->prefix_bytes > 0))
        return backup_fail(&own->backup, AREG_EINVAL, "a prefix must have 0..1024 bytes");
    request->prefix = slice_borrow(chosen->prefix, chosen->prefix_bytes);
    request->pool = chosen->pool;
    request->is_partial = chosen->flags & AREG_EXPORT_PARTIAL;
    return true;
}

static bool is_same_file(const char *first_path, const char *second_path)
{
    struct stat first;
    struct stat second;
    return stat(first_path, &first) == 0 && stat(second_path, &second) == 0 && first.st_dev == second.st_dev &&
           first.st_ino == second.st_ino;
}

static void export_to_file(struct handle_backup *own, const char *path, const struct areg_export_options *options,
                           struct export_request request)
{
    __attribute__((cleanup(file_source_close))) struct file_source earlier = {0};
    __attribute__((cleanup(file_sink_close))) struct file_sink output;
    file_sink_init(&output, own, path, options->fd);
    __attribute__((cleanup(file_source_close))) struct file_source earlier_again = {0};
    __attribute__((cleanup(file_spool_close))) struct file_spool spool;
    file_spool_init(&spool, &output);
    request.sink = &output.sink;
    request.spool = options->flags & AREG_EXPORT_CONSISTENT ? &spool.spool : NULL;
    if (options->since && path && is_same_file(options->since, path))
        backup_fail(&own->backup, AREG_EINVAL, "a restore needs %s, too; write the new export to another file",
                    options->since);
    else if (options->since)
        request.earlier = file_source_open(&earlier, own, options->since, -1);
    if (request.earlier && request.spool && !earlier.is_regular)
        backup_fail(&own->backup, AREG_EINVAL,
                    "a consistent export reads the earlier one twice, so %s must not be a pipe", options->since);
    else if (request.earlier && request.spool)
        request.earlier_again = file_source_open(&earlier_again, own, options->since, -1);
    if (!own->backup.error)
        backup_export(&own->backup, &request);
}

enum areg_error areg_export(struct areg_client *client, const char *path, const struct areg_export_options *options,
                            struct areg_backup_report *report)
{
    __attribute__((cleanup(handle_backup_fini))) struct handle_backup own = {.client = client};
    struct areg_export_options chosen = {0};
    struct export_request request = {0};
    if (begin_export(&own, options, &chosen, &request))
        export_to_file(&own, path, &chosen, request);
    return handle_backup_end(&own, report);
}

enum areg_error export_check(struct areg_client *client, const struct areg_export_options *options,
                             struct areg_backup_report *report)
{
    __attribute__((cleanup(handle_backup_fini))) struct handle_backup own = {.client = client};
    struct areg_export_options chosen = {0};
    struct export_request request = {0};
    if (begin_export(&own, options, &chosen, &request))
        backup_export(&own.backup, &request);
    return handle_backup_end(&own, report);
}

/* ---------------------------------------------------------------- import */

enum areg_error areg_import(struct areg_client *client, const char *path, const struct areg_import_options *options,
                            struct areg_backup_report *report)
{
    __attribute__((cleanup(handle_backup_fini))) struct handle_backup own = {.client = client};
    __attribute__((cleanup(file_source_close))) struct file_source input = {0};
    struct areg_import_options chosen = {0};
    const struct options_size size = {sizeof chosen, offsetof(struct areg_import_options, prefix)};
    take_options(&own.backup, &chosen, size, options);
    if (chosen.flags &
        ~(uint64_t)(AREG_IMPORT_KEEP_EXISTING | AREG_IMPORT_FORCE | AREG_IMPORT_SKIP_POOLS | AREG_IMPORT_MORE_FILES))
        backup_fail(&own.backup, AREG_EINVAL, "a flag needs a later release of the library");
    const struct import_request request = {
        .source = &input.source,
        .flags = chosen.flags,
        .selection = {.prefix = slice_borrow(chosen.prefix, chosen.prefix_bytes),
                      .keys = chosen.keys,
                      .key_count = chosen.key_count,
                      .bucket = chosen.bucket,
                      .is_renamed = chosen.to != NULL,
                      .to = slice_borrow(chosen.to, chosen.to ? chosen.to_bytes : 0)},
        .each = chosen.each};
    if (handle_backup_begin(&own, chosen.timeout_ms, chosen.progress, chosen.problem, chosen.arg) &&
        file_source_open(&input, &own, path, chosen.fd))
        backup_import(&own.backup, &request);
    return handle_backup_end(&own, report);
}

enum areg_error export_read_setup(const char *path, struct slice *setup, struct areg_backup_report *report)
{
    __attribute__((cleanup(handle_backup_fini))) struct handle_backup own = {0};
    __attribute__((cleanup(file_source_close))) struct file_source input = {0};
    *setup = (struct slice){0};
    if (handle_backup_begin(&own, 0, NULL, NULL, NULL) && file_source_open(&input, &own, path, -1))
        backup_import(&own.backup, &(struct import_request){.source = &input.source, .setup = setup});
    return handle_backup_end(&own, report);
}

enum areg_error import_find_open(struct areg_client *client, const struct pool *pool, uint32_t timeout_ms,
                                 struct restore_state *state)
{
    __attribute__((cleanup(handle_backup_fini))) struct handle_backup own = {.client = client};
    if (handle_backup_begin(&own, timeout_ms, NULL, NULL, NULL)) {
        own.backup.pool = *pool;
        restore_state_add_import(&own.backup, state);
    }
    return handle_backup_end(&own, NULL);
}

enum areg_error import_abandon(struct areg_client *client, struct areg_backup_report *report)
{
    __attribute__((cleanup(handle_backup_fini))) struct handle_backup own = {.client = client};
    if (handle_backup_begin(&own, 0, NULL, NULL, NULL))
        restore_state_abandon_imports(&own.backup);
    return handle_backup_end(&own, report);
}

enum areg_error areg_import_check(const char *path, const struct areg_import_options *options,
                                  struct areg_backup_report *report)
{
    return areg_import(NULL, path, options, report);
}
