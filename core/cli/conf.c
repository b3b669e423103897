#include "core/cli/conf.h"

#include "core/cli/file.h"
#include "core/cli/syntax.h"
#include "core/os/shown_path.h"
#include "core/text/suggest.h"

#include <errno.h>
#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The largest genesis file (256 hosts, 64 pools of 32 members) is a tenth of this size. */
enum { CONF_BYTES_MAX = 1 << 20, INCLUDE_COUNT_MAX = 32 };

/* ---------------------------------------------------------------- errors */

static const char *path_of(const config_setting_t *setting)
{
    return config_setting_get_hook(config_root_setting(setting->config));
}

enum areg_error conf_blame(const config_setting_t *setting, char why[CONF_WHY_BYTES], const char *format, ...)
{
    int used = snprintf(why, CONF_WHY_BYTES, "%s:%u: ", path_of(setting), config_setting_source_line(setting));
    if (used > CONF_WHY_BYTES - 1)
        used = CONF_WHY_BYTES - 1;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why + used, (size_t)(CONF_WHY_BYTES - used), format, arguments);
    va_end(arguments);
    return AREG_EINVAL;
}

/* ---------------------------------------------------------------- opening */

struct reading {
    unsigned include_count;
    enum areg_error error;
    char *why;
};

/* libconfig ends the process if it cannot read a file, so it only parses from memory. */
static bool rewrite_file(struct syntax *syntax, const char *path)
{
    struct reading *reading = syntax->arg;
    size_t bytes;
    char *text = file_read(path, CONF_BYTES_MAX, &bytes);
    if (!text) {
        reading->error = errno == ENOMEM ? AREG_ENOMEM : errno == EMFILE || errno == ENFILE ? AREG_EIO : AREG_ENOTFOUND;
        snprintf(reading->why, CONF_WHY_BYTES, "%s: %s", shown_path(path), strerror(errno));
    } else if (!syntax_rewrite(syntax, text, bytes) && syntax->problem) {
        reading->error = why_fail(reading->why, AREG_EINVAL, "%s:%u: %s", path, syntax->line, syntax->problem);
    }
    free(text);
    return !reading->error;
}

static bool include_file(struct syntax *syntax, const char *path)
{
    struct reading *reading = syntax->arg;
    if (++reading->include_count <= INCLUDE_COUNT_MAX)
        return rewrite_file(syntax, path);
    reading->error = why_fail(reading->why, AREG_EINVAL,
                              "%s: more than %d files are included; does one include itself?", path, INCLUDE_COUNT_MAX);
    return false;
}

/* Add the value of "group.name" to that group. */
static enum areg_error copy_to_group(config_setting_t *root, const config_setting_t *dotted, char why[CONF_WHY_BYTES])
{
    char group_name[64];
    const char *name = strchr(config_setting_name(dotted), SYNTAX_DOT) + 1;
    snprintf(group_name, sizeof group_name, "%.*s", (int)(name - 1 - dotted->name), dotted->name);
    config_setting_t *group = config_setting_get_member(root, group_name);
    if (!group && (group = config_setting_add(root, group_name, CONFIG_TYPE_GROUP)))
        group->line = dotted->line;
    const bool is_possible =
        group && config_setting_is_group(group) && !strchr(name, SYNTAX_DOT) && config_setting_is_scalar(dotted);
    if (is_possible && config_setting_get_member(group, name))
        return conf_blame(dotted, why, "%s.%s is set twice", group_name, name);
    config_setting_t *copy = is_possible ? config_setting_add(group, name, config_setting_type(dotted)) : NULL;
    if (!copy)
        return conf_blame(dotted, why, "a dotted name is one value of a group, like storage.quota = \"10 GiB\";");
    copy->line = dotted->line;
    if (config_setting_type(dotted) == CONFIG_TYPE_STRING)
        config_setting_set_string(copy, config_setting_get_string(dotted));
    else
        copy->value = dotted->value;
    return AREG_OK;
}

static enum areg_error parse(config_t *conf, const char *path, const char *text, char why[CONF_WHY_BYTES])
{
    const locale_t locale = uselocale((locale_t)0); /* libconfig resets the thread's locale */
    const bool is_parsed = config_read_string(conf, text);
    uselocale(locale);
    if (!is_parsed) {
        const char *problem = config_error_text(conf);
        return why_fail(why, AREG_EINVAL, "%s:%d: %s%s", path, config_error_line(conf), problem,
                        strstr(problem, "mismatched") ? ": put every element in quotes, like [ \"0\", \"5 ms\" ]" : "");
    }
    config_setting_t *root = config_root_setting(conf);
    config_setting_set_hook(root, (void *)(uintptr_t)path);
    for (unsigned i = 0; i < (unsigned)config_setting_length(root);) {
        const config_setting_t *setting = config_setting_get_elem(root, i);
        if (!strchr(config_setting_name(setting), SYNTAX_DOT))
            i++;
        else if (copy_to_group(root, setting, why) == AREG_OK)
            config_setting_remove_elem(root, i);
        else
            return AREG_EINVAL;
    }
    return AREG_OK;
}

static enum areg_error open_file(config_t *conf, const char *path, struct syntax syntax, char why[CONF_WHY_BYTES])
{
    char *text = NULL;
    size_t text_bytes;
    struct reading reading = {.why = why};
    syntax.arg = &reading;
    syntax.to = open_memstream(&text, &text_bytes);
    const bool is_whole = syntax.to && rewrite_file(&syntax, path) && !ferror(syntax.to);
    if ((!syntax.to || fclose(syntax.to) != 0 || !is_whole || !text) && !reading.error)
        reading.error = why_fail(why, AREG_ENOMEM, "%s: out of memory", path);
    if (!reading.error) {
        config_init(conf);
        reading.error = parse(conf, path, text, why);
        if (reading.error)
            config_destroy(conf);
    }
    free(text);
    return reading.error;
}

enum areg_error conf_open(config_t *conf, const char *path, char why[CONF_WHY_BYTES])
{
    return open_file(conf, path, (struct syntax){0}, why) ? AREG_EINVAL : AREG_OK;
}

enum areg_error conf_open_with_includes(config_t *conf, const char *path, char why[CONF_WHY_BYTES])
{
    return open_file(conf, path, (struct syntax){.include = include_file}, why);
}

/* ---------------------------------------------------------------- validating */

enum areg_error conf_check_names(const config_setting_t *group, const char *const *names, char why[CONF_WHY_BYTES])
{
    if (config_setting_type(group) != CONFIG_TYPE_GROUP)
        return conf_blame(group, why, "expected a group { ... } here");
    for (int i = 0; i < config_setting_length(group); i++) {
        const config_setting_t *setting = config_setting_get_elem(group, (unsigned)i);
        const char *name = config_setting_name(setting);
        if (text_find(name, names) < 0)
            return conf_blame(setting, why, "unknown setting \"%s\"%s", name, text_hint(name, names).text);
    }
    return AREG_OK;
}

enum areg_error conf_get_text(const config_setting_t *group, struct conf_text wanted, char *text,
                              char why[CONF_WHY_BYTES])
{
    const config_setting_t *setting = config_setting_get_member(group, wanted.name);
    if (!setting && !wanted.fallback)
        return conf_blame(group, why, "\"%s\" is missing", wanted.name);
    if (setting && config_setting_type(setting) != CONFIG_TYPE_STRING)
        return conf_blame(setting, why, "\"%s\" must be a text in double quotes", wanted.name);
    const char *value = setting ? config_setting_get_string(setting) : wanted.fallback;
    if (strlen(value) > wanted.text_bytes_max)
        return conf_blame(setting ? setting : group, why, "\"%s\" can have at most %zu bytes, not %zu", wanted.name,
                          wanted.text_bytes_max, strlen(value));
    memcpy(text, value, strlen(value) + 1);
    return AREG_OK;
}

enum areg_error conf_get_number(const config_setting_t *group, struct conf_number wanted, unsigned *number,
                                char why[CONF_WHY_BYTES])
{
    const config_setting_t *setting = config_setting_get_member(group, wanted.name);
    *number = wanted.fallback;
    if (!setting)
        return AREG_OK;
    if (config_setting_type(setting) != CONFIG_TYPE_INT)
        return conf_blame(setting, why, "\"%s\" must be a whole number", wanted.name);
    const int value = config_setting_get_int(setting);
    if (value < 0 || (unsigned)value < wanted.min || (unsigned)value > wanted.max)
        return conf_blame(setting, why, "\"%s\" must be %u to %u, not %d", wanted.name, wanted.min, wanted.max, value);
    *number = (unsigned)value;
    return AREG_OK;
}

enum areg_error conf_get_switch(const config_setting_t *group, const char *name, bool *is_on, char why[CONF_WHY_BYTES])
{
    const config_setting_t *setting = config_setting_get_member(group, name);
    if (setting && config_setting_type(setting) != CONFIG_TYPE_BOOL)
        return conf_blame(setting, why, "\"%s\" must be true or false, without quotes", name);
    if (setting)
        *is_on = config_setting_get_bool(setting);
    return AREG_OK;
}

enum areg_error conf_get_path(const config_setting_t *setting, char path[PATH_MAX], char why[CONF_WHY_BYTES])
{
    const char *name = config_setting_name(setting);
    const char *text = config_setting_get_string(setting);
    if (!text)
        return conf_blame(setting, why, "\"%s\" must be a path in double quotes", name);
    const char *file = path_of(setting);
    const char *slash = strrchr(file, '/');
    const int folder_bytes = slash && text[0] && text[0] != '/' ? (int)(slash + 1 - file) : 0;
    int bytes = snprintf(path, PATH_MAX, "%.*s%s", folder_bytes, file, text);
    if (text[0] == '~' || text[0] == '$') {
        /* Release 0.1.0 took these literally, so a host's data may be there. */
        if (access(path, F_OK) == 0)
            return conf_blame(setting, why, "\"%s\" is ambiguous, because %s exists: write \"./%s\" or the full path",
                              name, path, text);
        const char *home = secure_getenv("HOME");
        if (text[0] == '$' || (text[1] && text[1] != '/') || !home || home[0] != '/')
            return conf_blame(setting, why, "\"%s\": only ~/ is expanded, and only if HOME is set: write the full path",
                              name);
        bytes = snprintf(path, PATH_MAX, "%s%s", home, text + 1);
    }
    return bytes < PATH_MAX ? AREG_OK : conf_blame(setting, why, "\"%s\" is too long for a path", name);
}

void conf_print_text(FILE *to, const char *text)
{
    fputc('"', to);
    for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
        if (*at < ' ' || *at > '~')
            fprintf(to, "\\x%02x", *at);
        else
            fprintf(to, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
    }
    fputc('"', to);
}
