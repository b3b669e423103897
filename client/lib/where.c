#include "client/lib/where.h"

#include "core/cluster/address.h"
#include "core/text/units.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A seed of the form ID@ADDRESS[/KEY] is also an entry of `moved`. Removes the id from the text. */
static enum areg_error take_id(struct where *where, const char **text, size_t *text_bytes, char why[WHERE_WHY_BYTES])
{
    const char *at = memchr(*text, '@', *text_bytes);
    struct seed seed;
    if (!at)
        return AREG_OK;
    const size_t id_bytes = (size_t)(at + 1 - *text);
    if (!seed_parse(at + 1, *text_bytes - id_bytes, &seed))
        return AREG_OK; /* The caller explains the form of a seed. */
    const size_t entry_bytes = id_bytes + strlen(seed.address);
    const char *problem = moved_add(&where->moved, *text, entry_bytes);
    if (problem)
        return why_fail(why, AREG_EINVAL, "the seed \"%.*s\": %s", (int)entry_bytes, *text, problem);
    *text += id_bytes;
    *text_bytes -= id_bytes;
    return AREG_OK;
}

/* Append one seed. The error text has no file and line. */
static enum areg_error add_seed(struct where *where, const char *text, size_t text_bytes, char why[WHERE_WHY_BYTES])
{
    if (take_id(where, &text, &text_bytes, why) != AREG_OK)
        return AREG_EINVAL;
    const int shown_bytes = text_bytes < ADDRESS_BYTES_MAX ? (int)text_bytes : ADDRESS_BYTES_MAX;
    struct seed seed;
    if (where->seed_count == HOST_COUNT_MAX || where->host_key_count == HOST_COUNT_MAX)
        return why_fail(why, AREG_EINVAL, "more than %d seeds", HOST_COUNT_MAX);
    if (!seed_parse(text, text_bytes, &seed) || address_problem(seed.address)) {
        const size_t scheme_bytes = strlen("tcp://");
        const bool has_key = text_bytes > scheme_bytes && memchr(text + scheme_bytes, '/', text_bytes - scheme_bytes);
        const char *problem = seed.address[0] && (seed.has_key || !has_key) ? address_problem(seed.address) : NULL;
        return why_fail(why, AREG_EINVAL, "a seed must have the form tcp://HOST:PORT%s, not \"%.*s\"%s%s",
                        has_key ? "/KEY, with a key of 64 hexadecimal digits" : "", shown_bytes, text,
                        problem ? ": " : "", problem ? problem : "");
    }
    unsigned index = 0;
    while (index < where->seed_count && strcmp(where->seeds[index], seed.address) != 0)
        index++;
    if (index == where->seed_count) /* else it is a duplicate */
        memcpy(where->seeds[where->seed_count++], seed.address, sizeof seed.address);
    if (seed.has_key) {
        where->host_key_seeds[where->host_key_count] = index;
        where->host_keys[where->host_key_count++] = seed.key;
    }
    return AREG_OK;
}

static enum areg_error parse_seeds(const char *text, struct where *where, char why[WHERE_WHY_BYTES])
{
    for (const char *end = text; *end; text = end + (*end == ',')) {
        while (isspace((unsigned char)*text))
            text++;
        end = text + strcspn(text, ",");
        size_t bytes = (size_t)(end - text);
        while (bytes > 0 && isspace((unsigned char)text[bytes - 1]))
            bytes--;
        const enum areg_error error = add_seed(where, text, bytes, why);
        if (error)
            return error;
    }
    return AREG_OK;
}

static enum areg_error read_seeds(const config_setting_t *setting, struct where *where, char why[WHERE_WHY_BYTES])
{
    const int count = config_setting_length(setting);
    if (!config_setting_is_array(setting) || (count > 0 && !config_setting_get_string_elem(setting, 0)))
        return conf_blame(setting, why, "seeds: must be an array of addresses, [ \"tcp://HOST:PORT\" ]");
    for (int i = 0; i < count; i++) {
        const char *text = config_setting_get_string_elem(setting, i);
        char problem[WHERE_WHY_BYTES];
        if (add_seed(where, text, strlen(text), problem) != AREG_OK)
            return conf_blame(setting, why, "seeds: %s", problem);
    }
    return AREG_OK;
}

static enum areg_error read_moved(const config_setting_t *setting, struct where *where, char why[WHERE_WHY_BYTES])
{
    const int count = config_setting_length(setting);
    if (!config_setting_is_array(setting) || (count > 0 && !config_setting_get_string_elem(setting, 0)))
        return conf_blame(setting, why, "moved: must be an array of hosts, [ \"" MOVED_FORM "\" ]");
    for (int i = 0; i < count; i++) {
        const char *text = config_setting_get_string_elem(setting, i);
        const char *problem = moved_add(&where->moved, text, strlen(text));
        if (problem)
            return conf_blame(setting, why, "moved: \"%.200s\": %s", text, problem);
    }
    return AREG_OK;
}

static enum areg_error read_timeout(const config_setting_t *setting, struct where *where, char why[WHERE_WHY_BYTES])
{
    const uint64_t ms_ns = 1000000;
    const char *text = config_setting_get_string(setting);
    uint64_t duration_ns;
    if (!text || units_parse_duration(text, &duration_ns) != AREG_OK)
        return conf_blame(setting, why, "timeout: must be a duration with a unit, like \"5 s\"");
    if (duration_ns < ms_ns || duration_ns / ms_ns >= AREG_FOREVER)
        return conf_blame(setting, why, "timeout: must be between 1 ms and 49 days");
    where->timeout_ms = (uint32_t)(duration_ns / ms_ns);
    return AREG_OK;
}

static enum areg_error read_pool(const config_setting_t *setting, struct where *where, char why[WHERE_WHY_BYTES])
{
    const char *name = config_setting_get_string(setting);
    if (!name)
        return conf_blame(setting, why, "pool: write the name in double quotes");
    if (name[0] && !name_is_valid(name, POOL_NAME_BYTES_MAX))
        return conf_blame(setting, why, "pool: a name must have " POOL_NAME_RULE);
    snprintf(where->pool, sizeof where->pool, "%s", name);
    where->has_pool = true;
    return AREG_OK;
}

static enum areg_error read_path(const config_setting_t *group, const char *name, char path[PATH_MAX],
                                 char why[WHERE_WHY_BYTES])
{
    const config_setting_t *setting = config_setting_get_member(group, name);
    if (setting && conf_get_path(setting, path, why) != AREG_OK)
        return AREG_EINVAL;
    return !setting || path[0] ? AREG_OK : conf_blame(setting, why, "%s: must be the path of a file", name);
}

static enum areg_error read_settings(const config_setting_t *root, struct where *where, char why[WHERE_WHY_BYTES])
{
    static const char *const names[] = {"seeds", "timeout", "security", "moved", "pool", NULL};
    static const char *const security_names[] = {"secret", "values", NULL};
    const config_setting_t *seeds = config_setting_get_member(root, "seeds");
    const config_setting_t *timeout = config_setting_get_member(root, "timeout");
    const config_setting_t *security = config_setting_get_member(root, "security");
    const config_setting_t *moved = config_setting_get_member(root, "moved");
    const config_setting_t *pool = config_setting_get_member(root, "pool");
    if (conf_check_names(root, names, why) || (seeds && read_seeds(seeds, where, why)) ||
        (timeout && read_timeout(timeout, where, why)) || (moved && read_moved(moved, where, why)) ||
        (pool && read_pool(pool, where, why)))
        return AREG_EINVAL;
    if (security &&
        (conf_check_names(security, security_names, why) || read_path(security, "secret", where->secret_path, why) ||
         read_path(security, "values", where->values_path, why)))
        return AREG_EINVAL;
    return AREG_OK;
}

static enum areg_error parse_file(const char *path, struct where *where, char why[WHERE_WHY_BYTES])
{
    config_t conf;
    enum areg_error error = conf_open_with_includes(&conf, path, why);
    if (error == AREG_ENOTFOUND) {
        const size_t used = strlen(why);
        snprintf(why + used, WHERE_WHY_BYTES - used,
                 " (expected a settings file, or seeds of the form tcp://HOST:PORT)");
        return AREG_EINVAL;
    }
    if (error)
        return error;
    error = read_settings(config_root_setting(&conf), where, why);
    config_destroy(&conf);
    return error;
}

enum areg_error where_parse_partial(const char *text, struct where *where, char why[WHERE_WHY_BYTES])
{
    where->seed_count = where->host_key_count = where->moved.count = 0;
    where->secret_path[0] = where->values_path[0] = where->pool[0] = 0;
    where->timeout_ms = 0;
    where->has_pool = where->is_of_host = false;
    why[0] = 0;
    if (!text || !*text)
        return why_fail(why, AREG_EINVAL, "no seeds and no settings file were given");
    /* The content of a settings file has addresses, too. It may have a secret, which the error for a file hides. */
    const bool is_content = strchr(text, '=') && strchr(text, '"');
    return strstr(text, "://") && !is_content ? parse_seeds(text, where, why) : parse_file(text, where, why);
}

enum areg_error where_parse(const char *text, struct where *where, char why[WHERE_WHY_BYTES])
{
    const enum areg_error error = where_parse_partial(text, where, why);
    if (error || where->seed_count > 0)
        return error;
    return why_fail(why, AREG_EINVAL, "%s: seeds = [ \"tcp://HOST:PORT\" ] is missing", text);
}

char *where_print_seeds(const struct where *where)
{
    const size_t seed_bytes_max = ADDRESS_BYTES_MAX + sizeof ",/" + PUBLIC_KEY_TEXT_BYTES;
    char *text = calloc(where->seed_count + where->host_key_count + 1, seed_bytes_max);
    char *end = text;
    for (unsigned i = 0; text && i < where->seed_count; i++) {
        const char *const begin = end;
        char key[PUBLIC_KEY_TEXT_BYTES];
        for (unsigned j = 0; j < where->host_key_count; j++)
            if (where->host_key_seeds[j] == i)
                end += snprintf(end, seed_bytes_max, "%s%s/%s", end > text ? "," : "", where->seeds[i],
                                public_key_print(&where->host_keys[j], key));
        if (end == begin)
            end += snprintf(end, seed_bytes_max, "%s%s", end > text ? "," : "", where->seeds[i]);
    }
    return text;
}
