#include "reconfig/cli/keys/own_seeds.h"

#include "client/cli/cluster_choice.h"
#include "core/cli/file.h"
#include "reconfig/cli/program.h"

#include <stdlib.h>
#include <string.h>

enum { FILE_BYTES_MAX = 1 << 20, SEED_TEXT_BYTES = ADDRESS_BYTES_MAX + 1 + PUBLIC_KEY_TEXT_BYTES };

/* The seeds or the path of their file, in the order of cluster_choice_init(). `where` gets the seeds; NULL: none. */
static const char *find_seeds(const struct call *call, struct where *where)
{
    const char *const sources[] = {call->flags.seeds, call->flags.config, cluster_choice_environment()};
    char why[WHERE_WHY_BYTES];
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++)
        if (sources[i] && where_parse(sources[i], where, why) == AREG_OK)
            return sources[i];
    return NULL;
}

enum exit_code own_seeds_check(const struct admin *admin, const struct cluster_view *view,
                               const struct keyed_hosts *hosts)
{
    struct where *where = malloc(sizeof *where);
    if (!where)
        return admin_fail(admin, AREG_ENOMEM);
    /* A pipe cannot be read again. */
    const enum exit_code code = find_seeds(admin->call, where)
                                    ? new_keys_check_seeds(admin, view, hosts, where->host_keys, where->host_key_count)
                                    : EXIT_CODE_OK;
    free(where);
    return code;
}

/* Takes `text`, and returns its successor. NULL: out of memory. */
static char *replace_text(char *text, const char *old, const char *new)
{
    const char *at = strcasestr(text, old);
    char *changed = NULL;
    if (!at)
        return text;
    if (asprintf(&changed, "%.*s%s%s", (int)(at - text), text, new, at + strlen(old)) < 0)
        changed = NULL;
    free(text);
    return changed;
}

/* The rest of the file stays as it is, with its comments. */
static char *replace_seeds(char *text, const struct where *where, const struct allow_list *list,
                           const struct keyed_hosts *hosts)
{
    for (unsigned i = 0; text && i < where->host_key_count; i++) {
        const struct allow_record *record = allow_find(list, &where->host_keys[i]);
        const struct keyed_host *host = record ? new_keys_find(hosts, record->name) : NULL;
        char key[PUBLIC_KEY_TEXT_BYTES];
        char old[SEED_TEXT_BYTES];
        char new[SEED_TEXT_BYTES];
        if (!host)
            continue;
        snprintf(old, sizeof old, "%s/%s", where->seeds[where->host_key_seeds[i]], public_key_print(&record->key, key));
        snprintf(new, sizeof new, "%s/%s", host->member.address, public_key_print(&host->key, key));
        text = replace_text(text, old, new);
    }
    return text;
}

static void write_seeds(const struct admin *admin, const char *path, const char *text)
{
    char why[WHY_TEXT_BYTES];
    FILE *file = file_replace_begin(path);
    if (file)
        fputs(text, file);
    if (file_replace_end(file, path, why) == AREG_OK)
        admin_say(admin, "updated the seeds in %s", path);
    else
        admin_warn(admin, "warning: %s; for the present seeds, run: areg-reconfig seeds --export", why);
}

void own_seeds_update(const struct admin *admin, const struct cluster_view *view, const struct keyed_hosts *hosts)
{
    struct where *where = view->list ? malloc(sizeof *where) : NULL;
    const char *source = where ? find_seeds(admin->call, where) : NULL;
    size_t bytes;
    char *before = source && !strstr(source, "://") ? file_read(source, FILE_BYTES_MAX, &bytes) : NULL;
    char *after = before ? replace_seeds(strdup(before), where, view->list, hosts) : NULL;
    if (after && strcmp(before, after) != 0)
        write_seeds(admin, source, after);
    free(after);
    free(before);
    free(where);
}

void own_seeds_tell_of_others(const struct admin *admin)
{
    if (admin->inquiry->port->is_secure)
        admin_say(admin, "clients and gateways need the present address and key of one host in their seeds, and hosts "
                         "with a new disk in their allow file or join setting. To update these, see: "
                         "areg-reconfig seeds, and allow list --export");
    else
        admin_say(admin, "clients and gateways need the present address of one host in their seeds, and hosts with a "
                         "new disk in their join setting. To update these, see: areg-reconfig seeds");
}
