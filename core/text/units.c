#include "core/text/units.h"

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
};

static const struct unit duration_units[] = {
    {"ns", 1},
    {"us", 1000},
    {"ms", 1000000},
    {"s", UINT64_C(1000000000)},
    {"m", UINT64_C(60000000000)},
    {"h", UINT64_C(3600000000000)},
    {"d", UINT64_C(86400000000000)},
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

/* The number `whole`.`decimals` in a unit, rounded down. A number above 0 must not become 0, which often means "no
 * limit". */
static enum areg_error scale(uint64_t whole, const char *decimals, size_t decimal_count, const struct unit *unit,
                             uint64_t *number)
{
    uint64_t part = 0;
    for (size_t i = decimal_count; i-- > 0;)
        part = (part + (uint64_t)(decimals[i] - '0') * unit->factor) / 10;
    const bool has_fraction = strspn(decimals, "0") < decimal_count;
    if (has_fraction && (unit->factor == 1 || (whole == 0 && part == 0)))
        return AREG_EINVAL;
    if (whole > (UINT64_MAX - part) / unit->factor)
        return AREG_EINVAL;
    *number = whole * unit->factor + part;
    return AREG_OK;
}

static enum areg_error parse_with_unit(const char *text, const struct unit *units, size_t unit_count, uint64_t *number)
{
    uint64_t whole;
    const char *decimals = parse_digits(text, &whole);
    if (!decimals)
        return AREG_EINVAL;
    if (decimals[0] == '.' && isdigit((unsigned char)decimals[1]))
        decimals++;
    const size_t decimal_count = strspn(decimals, "0123456789");
    const char *name = decimals + decimal_count;
    name += strspn(name, " ");
    for (size_t i = 0; i < unit_count; i++)
        if (strcmp(name, units[i].name) == 0)
            return scale(whole, decimals, decimal_count, &units[i], number);
    return AREG_EINVAL;
}

enum areg_error units_parse_bytes(const char *text, uint64_t *bytes)
{
    if (units_parse_count(text, bytes) == AREG_OK)
        return AREG_OK;
    return parse_with_unit(text, byte_units, sizeof byte_units / sizeof byte_units[0], bytes);
}

enum areg_error units_parse_rate(const char *text, uint64_t *bytes_per_s)
{
    char bytes[UNITS_TEXT_BYTES];
    const size_t text_bytes = strlen(text);
    const bool has_unit = text_bytes > 2 && strcmp(text + text_bytes - 2, "/s") == 0;
    const size_t number_bytes = text_bytes - (has_unit ? 2 : 0);
    if (number_bytes >= sizeof bytes)
        return AREG_EINVAL;
    snprintf(bytes, sizeof bytes, "%.*s", (int)number_bytes, text);
    return units_parse_bytes(bytes, bytes_per_s);
}

enum areg_error units_parse_duration(const char *text, uint64_t *duration_ns)
{
    uint64_t zero;
    if (units_parse_count(text, &zero) == AREG_OK && zero == 0) {
        *duration_ns = 0;
        return AREG_OK;
    }
    return parse_with_unit(text, duration_units, sizeof duration_units / sizeof duration_units[0], duration_ns);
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
