#include "lab/experiment/manifest.h"

#include "codec/checksum.h"
#include "core/cli/file.h"
#include "core/text/json_reader.h"
#include "core/text/json_writer.h"
#include "core/text/saved.h"

#include <areg.h>

#include <errno.h>
#include <gnu/libc-version.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { MANIFEST_BYTES_MAX = 2 << 20, MANIFEST_PATH_BYTES = PATH_MAX + 32 };

void manifest_print_sets(const struct experiment_options *options, char *to, size_t room_bytes)
{
    size_t used_bytes = 0;
    to[0] = 0;
    for (unsigned i = 0; i < options->set_count && used_bytes < room_bytes; i++)
        used_bytes += (size_t)snprintf(to + used_bytes, room_bytes - used_bytes, "%s%s=%s", i ? " " : "",
                                       options->sets[i].setting, options->sets[i].value);
}

/* ---------------------------------------------------------------- writing */

/* Each member of the manifest begins a line. Returns `json`. */
static struct json_writer *on_new_line(struct json_writer *json)
{
    json_break_line(json);
    return json;
}

static void print_versions(struct json_writer *json)
{
    char libc[64];
    snprintf(libc, sizeof libc, "glibc %s", gnu_get_libc_version());
    json_begin_object(json, "versions");
    json_string(json, "areg", areg_version());
    json_string(json, "compiler", "gcc " __VERSION__);
    json_string(json, "libc", libc);
    json_end_object(json);
}

/* The value in the first line that begins with `name`; "" if there is no such line. */
static void find_line(const char *path, const char *name, char *to, size_t room_bytes)
{
    char line[512];
    FILE *file = fopen(path, "re");
    to[0] = 0;
    while (file && !to[0] && fgets(line, sizeof line, file)) {
        if (strncmp(line, name, strlen(name)) != 0)
            continue;
        const char *text = line + strlen(name) + strspn(line + strlen(name), " \t:=\"");
        snprintf(to, room_bytes, "%.*s", (int)strcspn(text, "\"\n"), text);
    }
    if (file)
        fclose(file);
}

static void print_machine(struct json_writer *json)
{
    char os[128];
    char cpu[128];
    char long_os[256];
    struct utsname kernel = {0};
    uname(&kernel);
    find_line("/etc/os-release", "PRETTY_NAME", os, sizeof os);
    find_line("/proc/cpuinfo", "model name", cpu, sizeof cpu);
    snprintf(long_os, sizeof long_os, "%s, %.60s %.60s", os[0] ? os : "unknown", kernel.sysname, kernel.release);
    json_begin_object(json, "machine");
    json_string(json, "os", long_os);
    json_string(json, "cpu", cpu);
    json_int(json, "cores", sysconf(_SC_NPROCESSORS_ONLN));
    json_uint(json, "memory_bytes", (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE));
    json_end_object(json);
}

/* The kind of network, for the manifest: "relay" if any point needs one. */
static const char *name_network(const struct experiment *experiment)
{
    if (experiment->backend != EXPERIMENT_LOCAL)
        return "simulated";
    for (unsigned point = 0; point < experiment->point_count; point++) {
        struct trial trial;
        experiment_trial(experiment, point, &trial);
        if (trial.delay_max_ns > 0 || trial.bandwidth_bytes_per_s > 0)
            return "relay";
    }
    return "none";
}

static void print_manifest(const struct run_dir *dir, bool is_complete, double seconds, FILE *to)
{
    const struct run_request *request = dir->request;
    const struct experiment *experiment = request->experiment;
    char sets[sizeof((struct manifest *)0)->sets];
    manifest_print_sets(request->options, sets, sizeof sets);
    struct json_writer json = json_begin_document(to);
    json_string(on_new_line(&json), "name", experiment->name);
    json_string(on_new_line(&json), "title", experiment->title);
    json_string(on_new_line(&json), "question", experiment->question);
    json_string(on_new_line(&json), "revision", manifest_revision);
    json_uint(on_new_line(&json), "seed", request->seed);
    json_begin_array(on_new_line(&json), "command");
    for (const char *const *word = request->command; *word; word++)
        json_string(&json, NULL, *word);
    json_end_array(&json);
    json_string(on_new_line(&json), "set", sets);
    json_string(on_new_line(&json), "backend", experiment_backend_name(experiment->backend));
    json_string(on_new_line(&json), "network", name_network(experiment));
    json_bool(on_new_line(&json), "quick", !request->options->is_full);
    json_uint(on_new_line(&json), "points", experiment->point_count);
    json_uint(on_new_line(&json), "repeats", experiment->repeats);
    print_versions(on_new_line(&json));
    print_machine(on_new_line(&json));
    testbed_print_json(on_new_line(&json), "testbed", experiment->defaults.testbed);
    json_string(on_new_line(&json), "begun", dir->begun);
    json_fixed(on_new_line(&json), "seconds", seconds, 1);
    json_bool(on_new_line(&json), "complete", is_complete);
    json_end_document(&json);
}

enum areg_error manifest_write(const struct run_dir *dir, bool is_complete, double seconds, char why[WHY_TEXT_BYTES])
{
    char path[MANIFEST_PATH_BYTES];
    snprintf(path, sizeof path, "%s/manifest.json", dir->path);
    FILE *file = file_replace_begin(path);
    if (file)
        print_manifest(dir, is_complete, seconds, file);
    return file_replace_end(file, path, why);
}

/* ---------------------------------------------------------------- reading */

static bool take_field(const struct json_field *field, struct manifest *manifest)
{
    if (json_name_is(field, "seed"))
        return json_get_count(field, &manifest->seed);
    if (json_name_is(field, "repeats"))
        return json_get_count(field, &manifest->repeats);
    if (json_name_is(field, "set"))
        return json_get_string(field, manifest->sets, sizeof manifest->sets);
    if (json_name_is(field, "begun"))
        return json_get_string(field, manifest->begun, sizeof manifest->begun);
    if (json_name_is(field, "revision"))
        return json_get_string(field, manifest->revision, sizeof manifest->revision);
    if (json_name_is(field, "backend"))
        return json_get_string(field, manifest->backend, sizeof manifest->backend);
    if (json_name_is(field, "testbed") && field->kind == JSON_NESTED)
        manifest->testbed_hash = checksum_value(slice_borrow(field->text, field->text_bytes));
    if (json_name_is(field, "quick"))
        manifest->is_full = field->kind == JSON_FALSE;
    if (json_name_is(field, "complete"))
        manifest->is_complete = field->kind == JSON_TRUE;
    if (json_name_is(field, "seconds"))
        manifest->seconds = strtod(field->text, NULL); /* stops at the delimiter after the number */
    return true;
}

bool manifest_has_same_place(const struct manifest *manifest, const struct experiment *experiment)
{
    char *text = NULL;
    size_t text_bytes = 0;
    uint64_t hash = 0;
    FILE *to = experiment->defaults.testbed ? open_memstream(&text, &text_bytes) : NULL;
    if (to) {
        struct json_writer json = json_writer_on(to);
        testbed_print_json(&json, NULL, experiment->defaults.testbed);
        hash = file_close(to) ? checksum_value(slice_borrow(text, text_bytes)) : 0;
    }
    free(text);
    return hash == manifest->testbed_hash &&
           strcmp(manifest->backend, experiment_backend_name(experiment->backend)) == 0;
}

enum areg_error manifest_read(const char *dir_path, struct manifest *manifest, char why[WHY_TEXT_BYTES])
{
    char path[MANIFEST_PATH_BYTES];
    *manifest = (struct manifest){0};
    snprintf(path, sizeof path, "%s/manifest.json", dir_path);
    size_t text_bytes;
    char *text = file_read(path, MANIFEST_BYTES_MAX, &text_bytes);
    if (!text)
        return why_fail(why, errno == ENOENT ? AREG_ENOTFOUND : AREG_EIO, "%.400s: %s", path, strerror(errno));
    saved_normalize(text, &text_bytes);
    struct json_reader reader = json_reader_on(text, text_bytes);
    struct json_field field;
    bool is_good = true;
    while (is_good && json_next(&reader, &field))
        is_good = take_field(&field, manifest);
    is_good = is_good && !reader.failed;
    free(text);
    if (!is_good)
        snprintf(why, WHY_TEXT_BYTES, "%.400s is not the manifest of a run", path);
    return is_good ? AREG_OK : AREG_EINVAL;
}
