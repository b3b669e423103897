#include "reconfig/cli/keys/allow_target.h"

#include "core/cli/allow_file.h"
#include "core/cli/file.h"
#include "core/text/printable.h"
#include "net/crypto/secret_file.h"

#include <errno.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static enum exit_code fail_file(const struct allow_target *target, const char *what, int cause)
{
    char why[CONF_WHY_BYTES];
    char text[128];
    snprintf(why, sizeof why, "%s: %s: %s", target->path, what, strerror_r(cause, text, sizeof text));
    return call_fail(target->place.admin->call, EXIT_CODE_ERROR, "%s", make_printable(why));
}

/* The file itself cannot carry the lock, because it is replaced. Where locks do not work, go on without one. */
enum exit_code allow_target_open(struct allow_target *target)
{
    char why[CONF_WHY_BYTES] = "out of memory";
    target->place.is_file = target->path != NULL;
    if (!target->path)
        return EXIT_CODE_OK;
    target->directory_fd = secret_file_open_directory(target->path);
    if (target->directory_fd >= 0)
        (void)flock(target->directory_fd, LOCK_EX);
    const bool is_new = target->may_create && access(target->path, F_OK) != 0 && errno == ENOENT;
    const enum areg_error error = is_new ? allow_create(&target->place.view.list, NULL, 0, (struct allow_closing){0})
                                         : allow_file_read(target->path, &target->place.view.list, why);
    return error ? call_fail_error(target->place.admin->call, error, "%s", make_printable(why)) : EXIT_CODE_OK;
}

enum exit_code allow_target_save(const struct allow_target *target)
{
    if (!target->path)
        return EXIT_CODE_OK;
    FILE *file = file_replace_begin(target->path);
    if (!file)
        return fail_file(target, "cannot write in its directory", errno);
    if (!allow_file_print(file, target->place.merged)) {
        file_replace_cancel(file, target->path);
        return fail_file(target, "cannot be replaced, and is unchanged", ENOMEM);
    }
    char why[WHY_TEXT_BYTES];
    if (file_replace_end(file, target->path, why) != AREG_OK)
        return call_fail(target->place.admin->call, EXIT_CODE_ERROR, "%s", make_printable(why));
    return EXIT_CODE_OK;
}

void allow_target_close(struct allow_target *target)
{
    if (target->path && target->directory_fd >= 0)
        close(target->directory_fd);
    allow_place_fini(&target->place);
}

void allow_target_print_json(struct json_writer *json, const struct allow_target *target)
{
    const struct allow_place *place = &target->place;
    if (target->path) {
        json_text(json, "file", target->path);
        return;
    }
    json_begin_array(json, "stored");
    for (unsigned i = 0; i < place->view.host_count; i++)
        if (place->has_stored[i])
            json_string(json, NULL, place->view.hosts[i].id.text);
    json_end_array(json);
    json_begin_array(json, "lacking");
    for (unsigned i = 0; i < place->view.host_count; i++)
        if (allow_place_lacks(place, i))
            json_string(json, NULL, place->view.hosts[i].id.text);
    json_end_array(json);
}
