#include "reconfig/cli/keys/replacement_file.h"

#include "core/cli/file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define FILE_NAME "replacement.conf"

static bool read_host(const char *text, struct keyed_host *host)
{
    const char *at = text ? strchr(text, '@') : NULL;
    char id[HOST_ID_BYTES_MAX + 2];
    struct seed seed;
    if (!at || !seed_parse(at + 1, strlen(at + 1), &seed))
        return false;
    snprintf(id, sizeof id, "%.*s", (int)(at - text), text);
    *host = (struct keyed_host){.key = seed.key};
    memcpy(host->member.address, seed.address, sizeof seed.address);
    return host_id_parse(id, &host->member.id);
}

static enum areg_error read_settings(const config_setting_t *root, struct replacement *to, char why[CONF_WHY_BYTES])
{
    if (conf_get_text(root, (struct conf_text){"cluster", NULL, sizeof to->cluster - 1}, to->cluster, why) ||
        conf_get_text(root, (struct conf_text){"disks", "", sizeof to->disks - 1}, to->disks, why) ||
        conf_get_text(root, (struct conf_text){"data", "", sizeof to->data - 1}, to->data, why) ||
        conf_get_text(root, (struct conf_text){"metrics", "", sizeof to->metrics - 1}, to->metrics, why) ||
        conf_get_switch(root, "complete", &to->is_complete, why))
        return AREG_EINVAL;
    const config_setting_t *hosts = config_setting_get_member(root, "hosts");
    const int count = hosts ? config_setting_length(hosts) : 0;
    bool is_valid = count > 0 && count <= CHANGE_HOST_COUNT_MAX;
    for (int i = 0; is_valid && i < count; i++)
        is_valid = read_host(config_setting_get_string_elem(hosts, i), &to->hosts.at[i]);
    to->hosts.count = is_valid ? (unsigned)count : 0;
    return is_valid ? AREG_OK : conf_blame(root, why, "hosts must be an array of ID@ADDRESS/KEY");
}

enum areg_error replacement_file_read(const char *dir, struct replacement *replacement, char why[CONF_WHY_BYTES])
{
    char path[PATH_MAX + sizeof FILE_NAME];
    config_t conf;
    snprintf(path, sizeof path, "%s/" FILE_NAME, dir);
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return AREG_ENOTFOUND;
    enum areg_error error = conf_open(&conf, path, why);
    if (error)
        return error;
    error = read_settings(config_root_setting(&conf), replacement, why);
    config_destroy(&conf);
    return error;
}

static void print_settings(FILE *to, const struct replacement *replacement)
{
    const struct keyed_hosts *hosts = &replacement->hosts;
    char key[PUBLIC_KEY_TEXT_BYTES];
    fprintf(to, "# With this file, areg-reconfig replace goes on after an interruption.\ncluster = \"%s\";\ndisks = ",
            replacement->cluster);
    conf_print_text(to, replacement->disks);
    fputs(";\ndata = ", to);
    conf_print_text(to, replacement->data);
    fputs(";\nmetrics = ", to);
    conf_print_text(to, replacement->metrics);
    fprintf(to, ";\ncomplete = %s;\nhosts = [\n", replacement->is_complete ? "true" : "false");
    for (unsigned i = 0; i < hosts->count; i++)
        fprintf(to, "    \"%s@%s/%s\"%s\n", hosts->at[i].member.id.text, hosts->at[i].member.address,
                public_key_print(&hosts->at[i].key, key), i + 1 < hosts->count ? "," : "");
    fputs("];\n", to);
}

enum areg_error replacement_file_write(const char *dir, const struct replacement *replacement, char why[WHY_TEXT_BYTES])
{
    char path[PATH_MAX + sizeof FILE_NAME];
    snprintf(path, sizeof path, "%s/" FILE_NAME, dir);
    FILE *file = file_replace_begin(path);
    if (file)
        print_settings(file, replacement);
    return file_replace_end(file, path, why);
}
