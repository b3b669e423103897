#include "core/cli/command_line.h"

#include "core/base/check.h"
#include "core/text/suggest.h"
#include "core/text/units.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    NAME_BYTES_MAX = 48, /* longer names are cut in messages */
    FLAG_COUNT_MAX = 64,
};

static enum areg_error refuse_unknown(const struct flag *flags, const char *name, char why[COMMAND_LINE_WHY_BYTES])
{
    const char *names[FLAG_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; flags[i].name; i++) {
        CHECK(i < FLAG_COUNT_MAX);
        names[i] = flags[i].name;
    }
    const char *near = text_suggest(name, names);
    if (near)
        return why_fail(why, AREG_EINVAL, "unknown flag --%s (did you mean --%s?)", name, near);
    return why_fail(why, AREG_EINVAL, "unknown flag --%s", name);
}

static enum areg_error parse_milliseconds(const char *text, uint64_t *duration_ms)
{
    const uint64_t ms_ns = 1000000;
    uint64_t duration_ns;
    if (units_parse_duration(text, &duration_ns) != AREG_OK)
        return units_parse_count(text, duration_ms);
    *duration_ms = duration_ns / ms_ns + (duration_ns % ms_ns > 0);
    return AREG_OK;
}

static enum areg_error parse_number(const struct flag *flag, const char *text, uint64_t *number)
{
    switch (flag->kind) {
    case FLAG_COUNT:
        return units_parse_count(text, number);
    case FLAG_BYTES:
        return units_parse_bytes(text, number);
    case FLAG_DURATION:
        return units_parse_duration(text, number);
    case FLAG_TIME:
        return units_parse_duration(text, number) == AREG_OK ? parse_milliseconds(text, number) : AREG_EINVAL;
    case FLAG_MILLISECONDS:
        return parse_milliseconds(text, number);
    case FLAG_SWITCH:
    case FLAG_TEXT:
    case FLAG_TEXTS:
        break;
    }
    return AREG_EINVAL;
}

static enum areg_error append_text(const struct flag *flag, const char *text, char why[COMMAND_LINE_WHY_BYTES])
{
    struct flag_texts *texts = flag->to;
    const unsigned count_max = flag->max ? (unsigned)flag->max : FLAG_TEXT_COUNT_MAX;
    CHECK(count_max <= FLAG_TEXT_ROOM);
    if (texts->count == count_max)
        return why_fail(why, AREG_EINVAL, "--%s can be given at most %u times", flag->name, count_max);
    texts->at[texts->count++] = text;
    return AREG_OK;
}

static enum areg_error store_value(const struct flag *flag, const char *text, char why[COMMAND_LINE_WHY_BYTES])
{
    static const char *const expectation[] = {
        [FLAG_COUNT] = "a whole number",
        [FLAG_BYTES] = "a size like 64KiB or 1.5GiB",
        [FLAG_DURATION] = "a duration like 30s or 500ms",
        [FLAG_MILLISECONDS] = "a duration like 5s, or a whole number of milliseconds",
        [FLAG_TIME] = "a time with one of the units ms, s, m, h and d, like 30s",
    };
    if (flag->kind == FLAG_TEXT) {
        *(const char **)flag->to = text;
        return AREG_OK;
    }
    if (flag->kind == FLAG_TEXTS)
        return append_text(flag, text, why);
    uint64_t number;
    if (parse_number(flag, text, &number) != AREG_OK)
        return why_fail(why, AREG_EINVAL, "--%s takes %s, not \"%s\"", flag->name, expectation[flag->kind], text);
    if (number < flag->min || (flag->max && number > flag->max)) {
        char min[UNITS_TEXT_BYTES];
        char max[UNITS_TEXT_BYTES];
        if (flag->kind == FLAG_COUNT || flag->kind == FLAG_MILLISECONDS || flag->kind == FLAG_TIME) {
            const char *unit = flag->kind == FLAG_COUNT ? "" : " ms";
            snprintf(min, sizeof min, "%" PRIu64 "%s", flag->min, unit);
            snprintf(max, sizeof max, "%" PRIu64 "%s", flag->max, unit);
        } else {
            (flag->kind == FLAG_BYTES ? units_print_bytes : units_print_duration)(flag->min, min);
            (flag->kind == FLAG_BYTES ? units_print_bytes : units_print_duration)(flag->max, max);
        }
        return why_fail(why, AREG_EINVAL, "--%s must be at least %s%s%s, not %s", flag->name, min,
                        flag->max ? " and at most " : "", flag->max ? max : "", text);
    }
    *(uint64_t *)flag->to = number;
    return AREG_OK;
}

static const struct flag *find_by_name(const struct flag *flags, const char *name, size_t name_bytes)
{
    for (; flags->name; flags++)
        if (strlen(flags->name) == name_bytes && strncmp(flags->name, name, name_bytes) == 0)
            return flags;
    return NULL;
}

static const struct flag *find_by_letter(const struct flag *flags, char letter)
{
    for (; flags->name; flags++)
        if (flags->letter && flags->letter == letter)
            return flags;
    return NULL;
}

/* Parse one argument that begins with '-'. `next` is the following argument, or NULL; `used_next` is set if it was the
 * flag's value. */
static enum areg_error parse_flag(const struct flag *flags, const char *argument, const char *next, bool *used_next,
                                  char why[COMMAND_LINE_WHY_BYTES])
{
    *used_next = false;
    const bool is_long = argument[1] == '-';
    const char *name = argument + (is_long ? 2 : 1);
    const char *equals = is_long ? strchr(name, '=') : NULL;
    const size_t name_bytes = equals ? (size_t)(equals - name) : strlen(name);
    const struct flag *flag = NULL;
    if (is_long)
        flag = find_by_name(flags, name, name_bytes);
    else if (name_bytes == 1)
        flag = find_by_letter(flags, name[0]);
    if (!flag) {
        char text[NAME_BYTES_MAX + 1];
        snprintf(text, sizeof text, "%.*s", (int)(name_bytes < NAME_BYTES_MAX ? name_bytes : NAME_BYTES_MAX), name);
        return is_long ? refuse_unknown(flags, text, why) : why_fail(why, AREG_EINVAL, "unknown flag -%s", text);
    }
    if (flag->kind == FLAG_SWITCH) {
        if (equals)
            return why_fail(why, AREG_EINVAL, "--%s takes no value", flag->name);
        *(bool *)flag->to = true;
        return AREG_OK;
    }
    if (!equals && !next)
        return why_fail(why, AREG_EINVAL, "--%s needs a value: --%s %s", flag->name, flag->name, flag->value_name);
    *used_next = !equals;
    return store_value(flag, equals ? equals + 1 : next, why);
}

enum areg_error command_line_parse(const struct flag *flags, int argc, char **argv, struct command_line *line,
                                   char why[COMMAND_LINE_WHY_BYTES])
{
    *line = (struct command_line){.words = (const char *const *)argv};
    why[0] = 0;
    for (int i = 0; i < argc; i++) {
        char *argument = argv[i];
        if (strcmp(argument, "--") == 0) {
            line->rest = argv + i + 1;
            return AREG_OK;
        }
        if (argument[0] != '-' || argument[1] == 0) {
            argv[line->word_count++] = argument;
            continue;
        }
        bool used_next;
        const enum areg_error error = parse_flag(flags, argument, i + 1 < argc ? argv[i + 1] : NULL, &used_next, why);
        if (error)
            return error;
        i += used_next;
    }
    return AREG_OK;
}

enum areg_error command_line_read_environment(const struct flag *flags, const char *prefix,
                                              char why[COMMAND_LINE_WHY_BYTES])
{
    for (const struct flag *flag = flags; flag->name; flag++) {
        char name[NAME_BYTES_MAX + 1];
        char problem[COMMAND_LINE_WHY_BYTES];
        snprintf(name, sizeof name, "%s%s", prefix, flag->name);
        for (char *at = name; *at; at++)
            *at = *at == '-' ? '_' : (char)toupper((unsigned char)*at);
        const char *text = getenv(name);
        if (!text || !text[0])
            continue;
        if (flag->kind != FLAG_SWITCH) {
            if (store_value(flag, text, problem) != AREG_OK)
                return why_fail(why, AREG_EINVAL, "%s: %s", name, problem);
        } else if (strcmp(text, "true") == 0 || strcmp(text, "false") == 0) {
            *(bool *)flag->to = strcmp(text, "true") == 0;
        } else {
            return why_fail(why, AREG_EINVAL, "%s must be true or false, not \"%s\"", name, text);
        }
    }
    return AREG_OK;
}

/* "-q, --quiet" or "    --timeout TIME"; returns its width. */
static int print_flag_name(const struct flag *flag, char *to, size_t room_bytes)
{
    char letter[8] = "    ";
    if (flag->letter)
        snprintf(letter, sizeof letter, "-%c, ", flag->letter);
    return snprintf(to, room_bytes, "%s--%s%s%s", letter, flag->name, flag->value_name ? " " : "",
                    flag->value_name ? flag->value_name : "");
}

void command_line_print_flags(const struct flag *flags, FILE *to)
{
    char text[128];
    int width = 0;
    for (const struct flag *flag = flags; flag->name; flag++) {
        const int bytes = print_flag_name(flag, text, sizeof text);
        if (bytes > width)
            width = bytes;
    }
    for (const struct flag *flag = flags; flag->name; flag++) {
        print_flag_name(flag, text, sizeof text);
        fprintf(to, "  %-*s  %s\n", width, text, flag->help);
    }
}
