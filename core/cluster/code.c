#include "core/cluster/code.h"

#include "core/base/check.h"
#include "core/cluster/codes/rules.h"

#include <stdio.h>
#include <string.h>

#define ROW(kind, number, rules, form) [kind] = &rules,
static const struct code_rules *const table[] = {CODE_KINDS(ROW)};
enum { KIND_COUNT = sizeof table / sizeof table[0] };

static const struct code_rules *find_rules(struct code code)
{
    return (unsigned)code.dap < KIND_COUNT ? table[code.dap] : NULL;
}

static const struct code_rules *rules_of(struct code code)
{
    const struct code_rules *rules = find_rules(code);
    CHECK(rules != NULL);
    return rules;
}

/* ---------------------------------------------------------------- text and encoding */

bool code_is_possible(struct code code)
{
    const struct code_rules *rules = find_rules(code);
    return rules && code.n >= 1 && code.n <= MEMBER_COUNT_MAX && code.k >= 1 && code.k <= code.n &&
           (rules->has_shape || code.shape == 0) && rules->is_possible(code);
}

bool code_equal(struct code a, struct code b)
{
    return a.dap == b.dap && a.n == b.n && a.k == b.k && a.shape == b.shape;
}

/* Parse a number of members: one or two digits without a leading zero. Returns the rest of the text, or NULL on an
 * error. strtoul() would accept several spellings of one number. */
static const char *read_number(const char *text, unsigned *number)
{
    unsigned digit_count = 0;
    *number = 0;
    while (text[digit_count] >= '0' && text[digit_count] <= '9' && digit_count < 3)
        *number = 10 * *number + (unsigned)(text[digit_count++] - '0');
    const bool is_number = digit_count >= 1 && digit_count <= 2 && text[0] != '0';
    return is_number && *number <= MEMBER_COUNT_MAX ? text + digit_count : NULL;
}

enum areg_error code_parse(const char *text, struct code *code)
{
    for (unsigned i = 0; i < KIND_COUNT; i++) {
        const struct code_rules *rules = table[i];
        const size_t name_bytes = rules ? strlen(rules->name) : 0;
        unsigned first;
        unsigned second = 0;
        if (!rules || strncmp(text, rules->name, name_bytes) != 0 || text[name_bytes] != ':')
            continue;
        const char *rest = read_number(text + name_bytes + 1, &first);
        if (rest && rules->separator)
            rest = *rest == rules->separator ? read_number(rest + 1, &second) : NULL;
        if (!rest || *rest)
            return AREG_EINVAL;
        const struct code made = rules->make(first, second);
        if (!code_is_possible(made))
            return AREG_EINVAL;
        *code = made;
        return AREG_OK;
    }
    return AREG_EINVAL;
}

const char *code_print(struct code code, char text[CODE_TEXT_BYTES])
{
    const struct code_rules *rules = rules_of(code);
    unsigned numbers[2] = {0};
    rules->numbers(code, numbers);
    if (rules->separator)
        snprintf(text, CODE_TEXT_BYTES, "%s:%u%c%u", rules->name, numbers[0], rules->separator, numbers[1]);
    else
        snprintf(text, CODE_TEXT_BYTES, "%s:%u", rules->name, numbers[0]);
    return text;
}

void code_put(struct bytes_writer *writer, struct code code)
{
    bytes_put_u8(writer, (uint8_t)code.dap);
    bytes_put_u8(writer, code.n);
    bytes_put_u8(writer, code.k);
    if (rules_of(code)->has_shape)
        bytes_put_u8(writer, code.shape);
}

struct code code_get(struct bytes_reader *reader)
{
    struct code code = {0};
    code.dap = (enum dap_kind)bytes_get_u8(reader);
    code.n = bytes_get_u8(reader);
    code.k = bytes_get_u8(reader);
    const struct code_rules *rules = find_rules(code);
    if (rules && rules->has_shape)
        code.shape = bytes_get_u8(reader);
    return code;
}

/* ---------------------------------------------------------------- roles of members */

enum dap_kind code_speaks(struct code code)
{
    const struct code_rules *rules = find_rules(code);
    return rules ? rules->speaks : 0;
}

struct voters code_holders(struct code code)
{
    const struct code_rules *rules = rules_of(code);
    return rules->holders ? rules->holders(code) : voters_all(code.n);
}

struct voters code_deciders(struct code code)
{
    const struct code_rules *rules = rules_of(code);
    return rules->deciders ? rules->deciders(code) : voters_all(code.n);
}

bool code_same_fragment(struct code a, unsigned a_index, struct code b, unsigned b_index)
{
    return a.k == b.k && (a.k == 1 || a_index == b_index) && voters_has(code_holders(a), a_index) &&
           voters_has(code_holders(b), b_index);
}

/* ---------------------------------------------------------------- quorums */

bool code_is_quorum(struct code code, enum quorum quorum, struct voters members)
{
    return rules_of(code)->is_quorum(code, quorum, members);
}

struct voters code_least_quorum(struct code code, enum quorum quorum, struct voters members)
{
    for (unsigned i = code.n; i-- > 0;) {
        struct voters fewer = members;
        voters_remove(&fewer, i);
        if (code_is_quorum(code, quorum, fewer))
            members = fewer;
    }
    return members;
}

bool code_hands_off(struct code code)
{
    return rules_of(code)->hands_off;
}

unsigned code_quorum(struct code code)
{
    return voters_count(code_least_quorum(code, QUORUM_WRITE, voters_all(code.n)));
}

bool code_counts(struct code code)
{
    const struct voters reading = code_least_quorum(code, QUORUM_READ, voters_all(code.n));
    const unsigned quorum = code_quorum(code);
    return voters_count(code_holders(code)) == code.n && voters_count(reading) == quorum &&
           quorum + code_tolerance(code) == code.n;
}

bool code_can_decide(struct code code)
{
    return code_counts(code);
}

int code_spare_count(struct code code, struct voters members)
{
    const int spare_count = rules_of(code)->spare_count(code, members);
    return spare_count < 0 ? -1 : spare_count;
}

unsigned code_tolerance(struct code code)
{
    return (unsigned)code_spare_count(code, voters_all(code.n));
}

/* ---------------------------------------------------------------- costs, similar codes and samples */

struct code_costs code_costs(struct code code, unsigned delta)
{
    return rules_of(code)->costs(code, delta);
}

struct code code_like(struct code code, unsigned n)
{
    CHECK(n >= 1 && n <= MEMBER_COUNT_MAX);
    return rules_of(code)->like(code, n);
}

struct code code_handing_off(unsigned n, unsigned k)
{
    CHECK(k <= n && n <= MEMBER_COUNT_MAX);
    return code_ec.make(k, n - k);
}

struct code code_plain(unsigned n, unsigned k)
{
    CHECK(k >= 1 && k <= n && n <= MEMBER_COUNT_MAX);
    struct code code = {.n = (uint8_t)n, .k = (uint8_t)k};
    for (unsigned i = 0; i < KIND_COUNT; i++)
        if (table[i] && table[i]->is_plain_for && table[i]->is_plain_for(k)) {
            CHECK(code.dap == 0);
            code.dap = (enum dap_kind)i;
        }
    CHECK(code_is_possible(code));
    return code;
}

const char *code_sample(unsigned index)
{
    for (unsigned i = 0; i < KIND_COUNT; i++)
        for (const char *const *sample = table[i] ? table[i]->samples : NULL; sample && *sample; sample++)
            if (index-- == 0)
                return *sample;
    return NULL;
}
