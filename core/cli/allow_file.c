#include "core/cli/allow_file.h"

#include "core/cluster/config.h"
#include "core/cluster/grant_limits.h"
#include "core/text/suggest.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- reading */

/* A wrong text is never repeated in an error: it may be a secret in the wrong place. */
enum { FIELD_BYTES_MAX = 255 };

static enum areg_error read_identity(const config_setting_t *peer, struct allow_record *record,
                                     char why[CONF_WHY_BYTES])
{
    char key[FIELD_BYTES_MAX + 1];
    if (conf_get_text(peer, (struct conf_text){"name", NULL, HOST_ID_BYTES_MAX}, record->name, why) ||
        conf_get_text(peer, (struct conf_text){"key", NULL, FIELD_BYTES_MAX}, key, why))
        return AREG_EINVAL;
    if (!name_is_valid(record->name, HOST_ID_BYTES_MAX))
        return conf_blame(
            config_setting_get_member(peer, "name"), why,
            "\"name\" must consist of letters, digits, '-', '_' and '.', and begin with a letter or digit");
    if (!public_key_parse(key, &record->key))
        return conf_blame(config_setting_get_member(peer, "key"), why,
                          "the key of %s must be 64 hexadecimal digits, as printed by areg-reconfig keygen",
                          record->name);
    return AREG_OK;
}

static enum areg_error read_role(const config_setting_t *peer, struct allow_record *record, char why[CONF_WHY_BYTES])
{
    static const char *const roles[] = {"read", "write", "admin", "host", NULL};
    char role[FIELD_BYTES_MAX + 1];
    if (conf_get_text(peer, (struct conf_text){"role", NULL, FIELD_BYTES_MAX}, role, why))
        return AREG_EINVAL;
    if (role_parse(role, &record->grant.role))
        return AREG_OK;
    return conf_blame(config_setting_get_member(peer, "role"), why,
                      "the role of %s must be \"read\", \"write\", \"admin\" or \"host\"%s", record->name,
                      text_hint(role, roles).text);
}

/* Read "prefix" or "pool", if the peer has it. The texts are lent by the setting. */
static enum areg_error read_texts(const config_setting_t *peer, const char *name, const char **texts, unsigned *count,
                                  char why[CONF_WHY_BYTES])
{
    const config_setting_t *setting = config_setting_get_member(peer, name);
    if (!setting)
        return AREG_OK;
    const bool is_several = config_setting_is_array(setting) || config_setting_is_list(setting);
    *count = is_several ? (unsigned)config_setting_length(setting) : 1;
    if (*count == 0 || *count > GRANT_PREFIX_COUNT_MAX)
        return conf_blame(setting, why, "\"%s\" must have 1 to %d entries; leave it out to allow all registers", name,
                          GRANT_PREFIX_COUNT_MAX);
    for (unsigned i = 0; i < *count; i++) {
        texts[i] = config_setting_get_string(is_several ? config_setting_get_elem(setting, i) : setting);
        if (!texts[i])
            return conf_blame(setting, why, "\"%s\" must be a text in double quotes, or an array of such texts", name);
        if (!texts[i][0] || strlen(texts[i]) > GRANT_PREFIX_BYTES_MAX)
            return conf_blame(setting, why, "a %s must have 1 to %d bytes; leave it out to allow all registers", name,
                              strcmp(name, "pool") == 0 ? POOL_NAME_BYTES_MAX : GRANT_PREFIX_BYTES_MAX);
    }
    return AREG_OK;
}

static enum areg_error read_limits(const config_setting_t *peer, struct grant *grant, char why[CONF_WHY_BYTES])
{
    const config_setting_t *pool = config_setting_get_member(peer, "pool");
    const config_setting_t *setting = pool ? pool : config_setting_get_member(peer, "prefix");
    struct grant_limits limits = {0};
    if (setting && !role_is_limited(grant->role))
        return conf_blame(setting, why, "only the roles \"read\" and \"write\" can have a \"%s\"",
                          config_setting_name(setting));
    bool has_holds = true;
    if (conf_get_switch(peer, "holds", &has_holds, why))
        return AREG_EINVAL;
    limits.has_no_holds = !has_holds;
    if (limits.has_no_holds && !role_is_limited(grant->role))
        return conf_blame(config_setting_get_member(peer, "holds"), why,
                          "only the roles \"read\" and \"write\" can be denied holds");
    if (read_texts(peer, "prefix", limits.prefixes, &limits.prefix_count, why) ||
        read_texts(peer, "pool", limits.pools, &limits.pool_count, why))
        return AREG_EINVAL;
    const char *problem = grant_set(grant, &limits);
    return problem ? conf_blame(setting, why, "%s", problem) : AREG_OK;
}

/* Fill in `records[index]`; the earlier ones are complete. */
static enum areg_error read_peer(const config_setting_t *peers, unsigned index, struct allow_record *records,
                                 char why[CONF_WHY_BYTES])
{
    static const char *const names[] = {"name", "key", "role", "prefix", "pool", "holds", NULL};
    const config_setting_t *peer = config_setting_get_elem(peers, index);
    struct allow_record *record = &records[index];
    if (conf_check_names(peer, names, why) || read_identity(peer, record, why) || read_role(peer, record, why))
        return AREG_EINVAL;
    for (unsigned i = 0; i < index; i++)
        if (public_key_equal(&records[i].key, &record->key))
            return conf_blame(peer, why, "%s has the same key as %s in line %u; list each key once", record->name,
                              records[i].name, config_setting_source_line(config_setting_get_elem(peers, i)));
    return read_limits(peer, &record->grant, why);
}

static enum areg_error read_peers(const config_setting_t *peers, struct allow_closing closing, struct allow_list **list,
                                  char why[CONF_WHY_BYTES])
{
    const unsigned count = (unsigned)config_setting_length(peers);
    if (count > ALLOW_RECORD_COUNT_MAX)
        return conf_blame(peers, why, "\"peers\" can have at most %d entries, not %u", ALLOW_RECORD_COUNT_MAX, count);
    struct allow_record *records = calloc(count + 1, sizeof *records);
    enum areg_error error = records ? AREG_OK : AREG_ENOMEM;
    for (unsigned i = 0; i < count && !error; i++)
        error = read_peer(peers, i, records, why);
    if (!error)
        error = allow_create(list, records, count, closing);
    free(records);
    if (error == AREG_ETOOBIG)
        return conf_blame(peers, why, "the list takes more than %d KiB; use fewer keys, or shorter names and prefixes",
                          ALLOW_ENCODED_BYTES_MAX >> 10);
    return error;
}

static enum areg_error read_root(const config_setting_t *root, struct allow_list **list, char why[CONF_WHY_BYTES])
{
    static const char *const names[] = {"closed", "peers", NULL};
    struct allow_closing closing = {0};
    const config_setting_t *peers = config_setting_get_member(root, "peers");
    if (config_setting_get_member(root, "secret"))
        return conf_blame(config_setting_get_member(root, "secret"), why, "this is a key file, not an allow-list");
    if (conf_check_names(root, names, why) || conf_get_switch(root, "closed", &closing.is_closed, why))
        return AREG_EINVAL;
    if (!peers || !config_setting_is_list(peers))
        return conf_blame(peers ? peers : root, why,
                          "expected peers = ( { name = \"...\"; key = \"...\"; role = \"...\"; }, ... );");
    return read_peers(peers, closing, list, why);
}

enum areg_error allow_file_read(const char *path, struct allow_list **list, char why[CONF_WHY_BYTES])
{
    config_t conf;
    enum areg_error error = conf_open(&conf, path, why);
    if (error)
        return error;
    error = read_root(config_root_setting(&conf), list, why);
    config_destroy(&conf);
    if (error == AREG_ENOMEM)
        snprintf(why, CONF_WHY_BYTES, "%s: out of memory", path);
    return error;
}

/* ---------------------------------------------------------------- printing */

static int compare_names(const void *a, const void *b)
{
    const struct allow_record *first = *(const struct allow_record *const *)a;
    const struct allow_record *second = *(const struct allow_record *const *)b;
    const int order = strcmp(first->name, second->name);
    return order ? order : memcmp(&first->key, &second->key, sizeof first->key);
}

const struct allow_record **allow_sort_by_name(const struct allow_list *list)
{
    const struct allow_record **sorted = calloc(list->record_count + 1, sizeof(const struct allow_record *));
    if (!sorted)
        return NULL;
    for (unsigned i = 0; i < list->record_count; i++)
        sorted[i] = &list->records[i];
    qsort(sorted, list->record_count, sizeof(const struct allow_record *), compare_names);
    return sorted;
}

void allow_print_texts(FILE *to, const char *const *texts, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        fputs(i ? ", " : "", to);
        conf_print_text(to, texts[i]);
    }
}

static void print_setting(FILE *to, const char *name, const char *const *texts, unsigned count)
{
    if (count == 0)
        return;
    fprintf(to, " %s = %s", name, count > 1 ? "[" : "");
    allow_print_texts(to, texts, count);
    fputs(count > 1 ? "];" : ";", to);
}

static void print_peer(FILE *to, const struct allow_record *record)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    const struct grant *grant = &record->grant;
    fprintf(to, "    { name = \"%s\"; key = \"%s\"; role = \"%s\";", record->name, public_key_print(&record->key, key),
            role_name(grant->role));
    const struct grant_limits limits = grant_limits(grant);
    print_setting(to, "pool", limits.pools, limits.pool_count);
    print_setting(to, "prefix", limits.prefixes, limits.prefix_count);
    fputs(limits.has_no_holds ? " holds = false; }" : " }", to);
}

bool allow_file_print(FILE *to, const struct allow_list *list)
{
    const struct allow_record **sorted = allow_sort_by_name(list);
    if (!sorted)
        return false;
    fprintf(to, "closed = %s;\npeers = (", list->closing.is_closed ? "true" : "false");
    const char *separator = "\n";
    for (unsigned i = 0; sorted[i]; i++) {
        if (sorted[i]->is_removed)
            continue;
        fputs(separator, to);
        print_peer(to, sorted[i]);
        separator = ",\n";
    }
    fputs("\n);\n", to);
    free(sorted);
    return true;
}
