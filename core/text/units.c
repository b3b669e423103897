#include "core/text/units.h"

#include "core/base/time_units.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct unit {
    const char *name;
    uint64_t factor;
};

static const struct unit byte_units[] = {
    {"B", 1},
    {"KiB", UINT64_C(1) << 10},
    {"MiB", UINT64_C(1) << 20},
    {"GiB", UINT64_C(1) << 30},
    {"TiB", UINT64_C(1) << 40},
    {"kB", 1000},
    {"MB", 1000000},
    {"GB", 1000000000},
    {"TB", UINT64_C(1000000000000)},
    {"byte", 1},
    {"bytes", 1},
    {"Ki", UINT64_C(1) << 10},
    {"Mi", UINT64_C(1) << 20},
    {"Gi", UINT64_C(1) << 30},
    {"Ti", UINT64_C(1) << 40},
    {0},
};

/* In bytes. A small b alone is not here: "Mb/s" is written for bits and for bytes. */
static const struct unit bit_units[] = {
    {"kbit", 125}, {"Mbit", 125000}, {"Gbit", 125000000}, {"Tbit", UINT64_C(125000000000)}, {0}};

static const struct unit duration_units[] = {
    {"ns", 1},
    {"us", 1000},
    {"ms", 1000000},
    {"s", SECOND},
    {"m", 60 * SECOND},
    {"h", 3600 * SECOND},
    {"d", 86400 * SECOND},
    {"\xc2\xb5s", 1000}, /* the micro sign */
    {"\xce\xbcs", 1000}, /* the Greek mu */
    {"msec", 1000000},
    {"sec", SECOND},
    {"second", SECOND},
    {"seconds", SECOND},
    {"min", 60 * SECOND},
    {"minute", 60 * SECOND},
    {"minutes", 60 * SECOND},
    {"hour", 3600 * SECOND},
    {"hours", 3600 * SECOND},
    {"day", 86400 * SECOND},
    {"days", 86400 * SECOND},
    {0},
};

/* Parse the leading digits. Returns the rest of the text; NULL if there are no digits, or on overflow. */
static const char *parse_digits(const char *text, uint64_t *number)
{
    if (!isdigit((unsigned char)*text))
        return NULL;
    uint64_t parsed = 0;
    for (; isdigit((unsigned char)*text); text++) {
        const uint64_t digit = (uint64_t)(*text - '0');
        if (parsed > (UINT64_MAX - digit) / 10)
            return NULL;
        parsed = parsed * 10 + digit;
    }
    *number = parsed;
    return text;
}

enum areg_error units_parse_count(const char *text, uint64_t *count)
{
    uint64_t number;
    const char *rest = parse_digits(text, &number);
    if (!rest || *rest)
        return AREG_EINVAL;
    *count = number;
    return AREG_OK;
}

/* Spaces, also the no-break and thin ones of typeset text, and the end of a line from a file with CRLF. */
static size_t space_bytes(const char *at)
{
    static const char *const spaces[] = {" ", "\t", "\r", "\n", "\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x89", NULL};
    for (const char *const *space = spaces; *space; space++)
        if (strncmp(at, *space, strlen(*space)) == 0)
            return strlen(*space);
    return 0;
}

static const char *skip_spaces(const char *at)
{
    while (space_bytes(at) > 0)
        at += space_bytes(at);
    return at;
}

/* A number and its unit, as they are written. */
struct term {
    uint64_t whole;
    const char *decimals;
    size_t decimal_count;
    const char *name; /* it ends before a space, a digit or a slash */
    size_t name_bytes;
    const char *rest; /* after the spaces that follow */
};

static bool parse_term(const char *text, struct term *term)
{
    const char *at = parse_digits(skip_spaces(text), &term->whole);
    if (!at)
        return false;
    const bool has_comma = at[0] == ',';
    term->decimals = at + ((has_comma || at[0] == '.') && isdigit((unsigned char)at[1]));
    term->decimal_count = strspn(term->decimals, "0123456789");
    term->name = at = skip_spaces(term->decimals + term->decimal_count);
    while (*at && *at != '/' && !isdigit((unsigned char)*at) && !space_bytes(at))
        at++;
    term->name_bytes = (size_t)(at - term->name);
    term->rest = skip_spaces(at);
    /* "1,500" is 1.5 in some countries, and 1500 in others. */
    return !has_comma || term->decimal_count != 3 || term->whole == 0;
}

static const struct unit *find_unit(const struct term *term, const struct unit *units,
                                    int (*compare)(const char *, const char *, size_t))
{
    for (; units->name; units++)
        if (strlen(units->name) == term->name_bytes && compare(units->name, term->name, term->name_bytes) == 0)
            return units;
    return NULL;
}

/* Rounded down. A number above 0 must not become 0, which often means "no limit". `unit` may be NULL. */
static enum areg_error scale(const struct term *term, const struct unit *unit, uint64_t *number)
{
    if (!unit)
        return AREG_EINVAL;
    uint64_t part = 0;
    for (size_t i = term->decimal_count; i-- > 0;)
        part = (part + (uint64_t)(term->decimals[i] - '0') * unit->factor) / 10;
    const bool has_fraction = strspn(term->decimals, "0") < term->decimal_count;
    if (has_fraction && (unit->factor == 1 || (term->whole == 0 && part == 0)))
        return AREG_EINVAL;
    if (term->whole > (UINT64_MAX - part) / unit->factor)
        return AREG_EINVAL;
    *number = term->whole * unit->factor + part;
    return AREG_OK;
}

static const struct unit *find_byte_unit(const struct term *term)
{
    if (term->name_bytes == 0)
        return term->decimal_count == 0 ? &byte_units[0] : NULL;
    return find_unit(term, byte_units, strncasecmp);
}

enum areg_error units_parse_bytes(const char *text, uint64_t *bytes)
{
    struct term term;
    return parse_term(text, &term) && !*term.rest ? scale(&term, find_byte_unit(&term), bytes) : AREG_EINVAL;
}

/* Whether the text is empty, or "/s". */
static bool is_per_second(const char *text)
{
    if (*text != '/')
        return !*text;
    text = skip_spaces(text + 1);
    return *text == 's' && !*skip_spaces(text + (strncmp(text, "sec", 3) == 0 ? 3 : 1));
}

enum areg_error units_parse_rate(const char *text, uint64_t *bytes_per_s)
{
    struct term term;
    if (!parse_term(text, &term) || !is_per_second(term.rest))
        return AREG_EINVAL;
    if (!*term.rest && term.name_bytes == strlen("Mbps") && strncmp(term.name + 1, "bps", 3) == 0) {
        const char name[] = {term.name[0], 'b', 'i', 't'};
        const struct term bits = {.name = name, .name_bytes = sizeof name};
        return scale(&term, find_unit(&bits, bit_units, strncasecmp), bytes_per_s);
    }
    const struct unit *unit = find_unit(&term, bit_units, strncasecmp);
    if (!unit && (term.name_bytes == 0 || term.name[term.name_bytes - 1] != 'b'))
        unit = find_byte_unit(&term);
    return scale(&term, unit, bytes_per_s);
}

enum areg_error units_parse_duration(const char *text, uint64_t *duration_ns)
{
    struct term term = {.rest = text};
    uint64_t sum_ns = 0;
    uint64_t last_factor = UINT64_MAX;
    do { /* "1h 30m" */
        if (!parse_term(term.rest, &term))
            return AREG_EINVAL;
        if (last_factor == UINT64_MAX && term.whole == 0 && term.decimal_count == 0 && !*term.name)
            break;
        const struct unit *unit = find_unit(&term, duration_units, strncmp);
        uint64_t term_ns;
        if (!unit || unit->factor >= last_factor || scale(&term, unit, &term_ns) || term_ns > UINT64_MAX - sum_ns)
            return AREG_EINVAL;
        sum_ns += term_ns;
        last_factor = unit->factor;
    } while (*term.rest);
    *duration_ns = sum_ns;
    return AREG_OK;
}

/* Print the number with three significant digits, in the largest unit in which it is at least 1. */
static const char *print_with_unit(uint64_t number, const struct unit *units, size_t unit_count,
                                   char text[UNITS_TEXT_BYTES])
{
    size_t best = 0;
    for (size_t i = 0; i < unit_count; i++)
        if (number >= units[i].factor && units[i].factor > units[best].factor)
            best = i;
    const double scaled = (double)number / (double)units[best].factor;
    const bool is_whole = number % units[best].factor == 0;
    const int decimals = is_whole || scaled >= 99.95 ? 0 : scaled >= 9.995 ? 1 : 2;
    snprintf(text, UNITS_TEXT_BYTES, "%.*f %s", decimals, scaled, units[best].name);
    return text;
}

const char *units_print_bytes(uint64_t bytes, char text[UNITS_TEXT_BYTES])
{
    enum { BINARY_UNIT_COUNT = 5 };
    return print_with_unit(bytes, byte_units, BINARY_UNIT_COUNT, text);
}

const char *units_print_duration(uint64_t duration_ns, char text[UNITS_TEXT_BYTES])
{
    enum { UNIT_COUNT_TO_SECONDS = 4 };
    return print_with_unit(duration_ns, duration_units, UNIT_COUNT_TO_SECONDS, text);
}

const char *units_print_age(uint64_t age_s, char text[UNITS_TEXT_BYTES])
{
    static const struct {
        const char *name;
        uint64_t seconds;
    } units[] = {{"d", 86400}, {"h", 3600}, {"min", 60}, {"s", 1}};
    size_t i = 0;
    while (units[i].seconds > 1 && age_s < 2 * units[i].seconds)
        i++;
    snprintf(text, UNITS_TEXT_BYTES, "%" PRIu64 " %s", age_s / units[i].seconds, units[i].name);
    return text;
}
