#include "client/lib/where.h"

#include "core/cli/syntax.h"
#include "core/config.h"
#include "core/text/suggest.h"
#include "core/text/units.h"

#include <ctype.h>
#include <errno.h>
#include <libconfig.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A client settings file has a few settings, one of which may list 256 addresses. */
enum { SETTINGS_BYTES_MAX = 64 << 10 };

/* Append one seed. The error text has no file and line. */
static enum areg_error add_seed(struct where *where, const char *text, size_t text_bytes, char why[WHERE_WHY_BYTES])
{
    const int shown_bytes = text_bytes < ADDRESS_BYTES_MAX ? (int)text_bytes : ADDRESS_BYTES_MAX;
    struct seed seed;
    if (where->seed_count == HOST_COUNT_MAX || where->host_key_count == HOST_COUNT_MAX) {
        snprintf(why, WHERE_WHY_BYTES, "more than %d seeds", HOST_COUNT_MAX);
        return AREG_EINVAL;
    }
    if (!seed_parse(text, text_bytes, &seed)) {
        const size_t scheme_bytes = strlen("tcp://");
        const bool has_key = text_bytes > scheme_bytes && memchr(text + scheme_bytes, '/', text_bytes - scheme_bytes);
        snprintf(why, WHERE_WHY_BYTES, "a seed must have the form tcp://HOST:PORT%s, not \"%.*s\"",
                 has_key ? "/KEY, with a key of 64 hexadecimal digits" : "", shown_bytes, text);
        return AREG_EINVAL;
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

/* Write an error about one setting, with its file and line. */
static enum areg_error bad_setting(const char *path, const config_setting_t *setting, const char *problem,
                                   char why[WHERE_WHY_BYTES])
{
    const char *name = config_setting_name(setting);
    snprintf(why, WHERE_WHY_BYTES, "%.100s:%u: %s%s%.140s", path, config_setting_source_line(setting), name ? name : "",
             name ? ": " : "", problem);
    return AREG_EINVAL;
}

static enum areg_error read_seeds(const char *path, const config_setting_t *setting, struct where *where,
                                  char why[WHERE_WHY_BYTES])
{
    if (!config_setting_is_array(setting))
        return bad_setting(path, setting, "must be an array of addresses, [ \"tcp://HOST:PORT\" ]", why);
    for (int i = 0; i < config_setting_length(setting); i++) {
        const char *text = config_setting_get_string_elem(setting, i);
        if (!text)
            return bad_setting(path, setting, "must be an array of addresses, [ \"tcp://HOST:PORT\" ]", why);
        char problem[WHERE_WHY_BYTES];
        if (add_seed(where, text, strlen(text), problem) != AREG_OK)
            return bad_setting(path, setting, problem, why);
    }
    return AREG_OK;
}

static enum areg_error read_timeout(const char *path, const config_setting_t *setting, struct where *where,
                                    char why[WHERE_WHY_BYTES])
{
    const uint64_t ms_ns = 1000000;
    const char *text = config_setting_get_string(setting);
    uint64_t duration_ns;
    if (!text || units_parse_duration(text, &duration_ns) != AREG_OK)
        return bad_setting(path, setting, "must be a duration in quotes, like \"5 s\"", why);
    if (duration_ns < ms_ns || duration_ns / ms_ns >= AREG_FOREVER)
        return bad_setting(path, setting, "must be between 1 ms and 49 days", why);
    where->timeout_ms = (uint32_t)(duration_ns / ms_ns);
    return AREG_OK;
}

static enum areg_error unknown_setting(const char *path, const config_setting_t *setting, const char *const *names,
                                       char why[WHERE_WHY_BYTES])
{
    const char *near = text_suggest(config_setting_name(setting), names);
    char problem[64];
    snprintf(problem, sizeof problem, near ? "unknown setting (did you mean %s?)" : "unknown setting", near);
    return bad_setting(path, setting, problem, why);
}

/* A relative path begins in the folder of the settings file. */
static enum areg_error read_path(const char *path, const config_setting_t *setting, char to[PATH_MAX],
                                 char why[WHERE_WHY_BYTES])
{
    const char *text = config_setting_get_string(setting);
    const char *slash = strrchr(path, '/');
    const int folder_bytes = text && text[0] != '/' && slash ? (int)(slash + 1 - path) : 0;
    if (!text || !text[0] || snprintf(to, PATH_MAX, "%.*s%s", folder_bytes, path, text) >= PATH_MAX)
        return bad_setting(path, setting, "must be the path of a file, in quotes", why);
    return AREG_OK;
}

static enum areg_error read_security(const char *path, const config_setting_t *group, struct where *where,
                                     char why[WHERE_WHY_BYTES])
{
    static const char *const names[] = {"secret", "values", NULL};
    if (!config_setting_is_group(group))
        return bad_setting(path, group, "must be a group, { secret = \"FILE\"; }", why);
    enum areg_error error = AREG_OK;
    for (int i = 0; !error && i < config_setting_length(group); i++) {
        const config_setting_t *setting = config_setting_get_elem(group, (unsigned)i);
        if (strcmp(config_setting_name(setting), "secret") == 0)
            error = read_path(path, setting, where->secret_path, why);
        else if (strcmp(config_setting_name(setting), "values") == 0)
            error = read_path(path, setting, where->values_path, why);
        else
            error = unknown_setting(path, setting, names, why);
    }
    return error;
}

static enum areg_error read_settings(const char *path, const config_t *config, struct where *where,
                                     char why[WHERE_WHY_BYTES])
{
    static const char *const names[] = {"seeds", "timeout", "security", NULL};
    const config_setting_t *root = config_root_setting(config);
    for (int i = 0; i < config_setting_length(root); i++) {
        const config_setting_t *setting = config_setting_get_elem(root, (unsigned)i);
        const char *name = config_setting_name(setting);
        enum areg_error error;
        if (strcmp(name, "seeds") == 0) {
            error = read_seeds(path, setting, where, why);
        } else if (strcmp(name, "timeout") == 0) {
            error = read_timeout(path, setting, where, why);
        } else if (strcmp(name, "security") == 0) {
            error = read_security(path, setting, where, why);
        } else {
            error = unknown_setting(path, setting, names, why);
        }
        if (error)
            return error;
    }
    return AREG_OK;
}

/* Classify errno after a failed open or read: a problem with the file, or a limit of this process. */
static enum areg_error error_of_errno(void)
{
    return errno == EMFILE || errno == ENFILE ? AREG_EIO : errno == ENOMEM ? AREG_ENOMEM : AREG_EINVAL;
}

/* Read a whole file as text. libconfig's scanner exits the process on a read error, so it only parses from memory. */
static enum areg_error read_file(const char *path, char *text, char why[WHERE_WHY_BYTES])
{
    FILE *file = fopen(path, "re");
    const size_t bytes = file ? fread(text, 1, SETTINGS_BYTES_MAX + 1, file) : 0;
    enum areg_error error = AREG_EINVAL;
    if (!file || ferror(file)) {
        error = error_of_errno();
        snprintf(why, WHERE_WHY_BYTES, "%s: %s (expected a settings file, or seeds of the form tcp://HOST:PORT)", path,
                 strerror(errno));
    } else if (bytes > SETTINGS_BYTES_MAX) {
        snprintf(why, WHERE_WHY_BYTES, "%s: this is not a settings file", path);
    } else {
        text[bytes] = 0;
        unsigned line;
        const char *problem = syntax_mend(text, bytes, &line);
        if (problem)
            snprintf(why, WHERE_WHY_BYTES, "%s:%u: %s", path, line, problem);
        else
            error = AREG_OK;
    }
    if (file)
        fclose(file);
    return error;
}

static enum areg_error try_includes(const char *text, unsigned depth, char why[WHERE_WHY_BYTES]);

static enum areg_error try_include(const char *name, size_t name_bytes, unsigned depth, char why[WHERE_WHY_BYTES])
{
    char *path = strndup(name, name_bytes);
    char *text = malloc(SETTINGS_BYTES_MAX + 1);
    enum areg_error error = path && text ? read_file(path, text, why) : AREG_ENOMEM;
    if (!error)
        error = try_includes(text, depth + 1, why);
    free(path);
    free(text);
    return error;
}

/* libconfig reads included files by itself, and ends the process if that fails. So we read them first. */
static enum areg_error try_includes(const char *text, unsigned depth, char why[WHERE_WHY_BYTES])
{
    enum { DEPTH_MAX = 10 }; /* libconfig's own limit on nested includes */
    static const char include[] = "@include";
    enum areg_error error = AREG_OK;
    for (const char *line = text; line && !error && depth < DEPTH_MAX; line = strchr(line, '\n')) {
        line += strspn(line, " \t\r\n");
        if (strncmp(line, include, strlen(include)) != 0)
            continue;
        line += strlen(include);
        line += strspn(line, " \t");
        if (*line == '"')
            error = try_include(line + 1, strcspn(line + 1, "\"\n"), depth, why);
    }
    return error;
}

static enum areg_error parse_text(const char *path, const char *text, struct where *where, char why[WHERE_WHY_BYTES])
{
    enum areg_error error = try_includes(text, 0, why);
    if (error)
        return error;
    config_t config;
    const locale_t locale = uselocale((locale_t)0); /* libconfig resets the thread's locale */
    config_init(&config);
    errno = 0;
    if (config_read_string(&config, text) == CONFIG_TRUE) {
        error = read_settings(path, &config, where, why);
    } else {
        error = error_of_errno(); /* nested includes may have exhausted the descriptors */
        const char *included = config_error_file(&config);
        snprintf(why, WHERE_WHY_BYTES, "%s:%d: %s%s", included ? included : path, config_error_line(&config),
                 config_error_text(&config),
                 included ? " (an included file must not have a byte-order mark or a trailing comma)" : "");
    }
    config_destroy(&config);
    uselocale(locale);
    return error;
}

static enum areg_error parse_file(const char *path, struct where *where, char why[WHERE_WHY_BYTES])
{
    char *text = malloc(SETTINGS_BYTES_MAX + 1);
    if (!text)
        return AREG_ENOMEM;
    enum areg_error error = read_file(path, text, why);
    if (!error)
        error = parse_text(path, text, where, why);
    free(text);
    return error;
}

enum areg_error where_parse_partial(const char *text, struct where *where, char why[WHERE_WHY_BYTES])
{
    where->seed_count = where->host_key_count = 0;
    where->secret_path[0] = where->values_path[0] = 0;
    where->timeout_ms = 0;
    why[0] = 0;
    if (!text || !*text) {
        snprintf(why, WHERE_WHY_BYTES, "no seeds and no settings file were given");
        return AREG_EINVAL;
    }
    return strstr(text, "://") ? parse_seeds(text, where, why) : parse_file(text, where, why);
}

enum areg_error where_parse(const char *text, struct where *where, char why[WHERE_WHY_BYTES])
{
    const enum areg_error error = where_parse_partial(text, where, why);
    if (error || where->seed_count > 0)
        return error;
    snprintf(why, WHERE_WHY_BYTES, "%s: seeds = [ \"tcp://HOST:PORT\" ] is missing", text);
    return AREG_EINVAL;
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
