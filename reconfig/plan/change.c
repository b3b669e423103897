#include "reconfig/plan/change.h"

#include "core/base/check.h"
#include "core/cluster/address.h"
#include "core/text/suggest.h"
#include "core/text/units.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------- parsing */

/* The parser's state: the remaining words, and a buffer for the error message. */
struct reading {
    const char *const *words;
    unsigned left_count;
    struct change *change;
    char *why;
};

static enum areg_error bad(const struct reading *reading, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static enum areg_error bad(const struct reading *reading, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reading->why, CHANGE_WHY_BYTES, format, arguments);
    va_end(arguments);
    return AREG_EINVAL;
}

/* Take the argument of the word `after`. If it is missing, sets the error message and returns NULL. */
static const char *next_word(struct reading *reading, const char *after, const char *expected)
{
    if (reading->left_count == 0) {
        (void)bad(reading, "%s needs %s", after, expected);
        return NULL;
    }
    reading->left_count--;
    return *reading->words++;
}

static enum areg_error read_id(struct reading *reading, const char *verb, struct host_id *id)
{
    const char *word = next_word(reading, verb, "the id of a member, like s2");
    if (!word)
        return AREG_EINVAL;
    if (host_id_parse(word, id))
        return AREG_OK;
    const char *at = strchr(word, '@');
    if (at)
        return bad(reading, "%s takes the id of a member, without an address: %s %.*s", verb, verb, (int)(at - word),
                   word);
    return bad(reading, "%s takes the id of a member, not \"%s\"", verb, word);
}

static enum areg_error read_host(struct reading *reading, const char *verb, struct host_change *host)
{
    const char *word = next_word(reading, verb, "a new host, like s6@tcp://HOST:PORT");
    if (!word)
        return AREG_EINVAL;
    char id[HOST_ID_BYTES_MAX + 2];
    const char *at = strchr(word, '@');
    snprintf(id, sizeof id, "%.*s", at ? (int)(at - word) : (int)strlen(word), word);
    if (!host_id_parse(id, &host->in) && !at && address_is_valid(word))
        return bad(reading, "%s is an address without a host id; give both: %s s6@%s", word, verb, word);
    if (!host_id_parse(id, &host->in))
        return bad(reading, "%s takes a host like s6@tcp://HOST:PORT, not \"%s\"", verb, word);
    if (at && !address_is_valid(at + 1))
        return bad(reading, "the address of %s must have the form tcp://HOST:PORT, not \"%s\"", id, at + 1);
    if (at && address_scope(at + 1) == ADDRESS_UNSPECIFIED)
        return bad(reading,
                   "nobody can connect to %s: give the address or name by which other machines reach %s, like "
                   "%s@tcp://10.0.0.6%s (only aregd --listen takes such an address)",
                   at + 1, id, id, strrchr(at, ':'));
    snprintf(host->in_address, sizeof host->in_address, "%s", at ? at + 1 : "");
    return AREG_OK;
}

static enum areg_error read_host_change(struct reading *reading, const char *verb, enum host_change_kind kind)
{
    if (reading->change->host_count == CHANGE_HOST_COUNT_MAX)
        return bad(reading, "one change may name up to %d hosts", CHANGE_HOST_COUNT_MAX);
    struct host_change host = {.kind = kind};
    enum areg_error error = kind == HOST_ADD ? AREG_OK : read_id(reading, verb, &host.out);
    if (!error && kind != HOST_REMOVE)
        error = read_host(reading, kind == HOST_ADD ? verb : "replace OLD NEW", &host);
    if (!error)
        reading->change->hosts[reading->change->host_count++] = host;
    return error;
}

static enum areg_error read_recode(struct reading *reading)
{
    const char *word = next_word(reading, "recode", "a code: " CODE_FORMS);
    if (!word)
        return AREG_EINVAL;
    if (reading->change->has_code)
        return bad(reading, "recode %s: recode can be given only once", word);
    if (code_parse(word, &reading->change->code) != AREG_OK)
        return bad(reading, "recode takes " CODE_FORMS " (with ec, K > M > 0), for up to %d hosts, not \"%s\"",
                   MEMBER_COUNT_MAX, word);
    reading->change->has_code = true;
    return AREG_OK;
}

static enum areg_error read_delta(struct reading *reading)
{
    const char *word = next_word(reading, "delta", "a number");
    uint64_t delta;
    if (!word)
        return AREG_EINVAL;
    if (reading->change->has_delta)
        return bad(reading, "delta %s: delta can be given only once", word);
    if (units_parse_count(word, &delta) != AREG_OK || delta > DELTA_MAX)
        return bad(reading, "delta takes a number up to %d, not \"%s\"", DELTA_MAX, word);
    reading->change->has_delta = true;
    reading->change->delta = (uint16_t)delta;
    return AREG_OK;
}

static enum areg_error read_moves(struct reading *reading)
{
    struct change *change = reading->change;
    const char *word = next_word(reading, "host", "a command: host move s2@tcp://HOST:PORT");
    if (!word)
        return AREG_EINVAL;
    if (strcmp(word, "move") != 0)
        return bad(reading, "\"host %s\" is no part of a change; run it alone: areg-reconfig host %s", word, word);
    if (change->move_count > 0)
        return bad(reading, "host move can be given only once; it takes several hosts");
    change->moves = reading->words;
    while (reading->left_count > 0 && strpbrk(*reading->words, "@:")) {
        next_word(reading, "", "");
        change->move_count++;
    }
    return change->move_count > 0 ? AREG_OK
                                  : bad(reading, "host move needs a host and its new address, like s2@tcp://HOST:PORT");
}

enum verb {
    VERB_ADD,
    VERB_REMOVE,
    VERB_REPLACE,
    VERB_RECODE,
    VERB_DELTA,
    VERB_DECIDED,
    VERB_HOST,
    VERB_TRANSACTIONAL,
    VERB_COMPACT
};
static const char *const verbs[] = {"add",     "remove", "replace",       "recode",  "delta",
                                    "decided", "host",   "transactional", "compact", NULL};

/* Explain that `word` is not a known verb, and suggest a correction. */
static enum areg_error refuse_verb(const struct reading *reading, const char *word)
{
    struct code code;
    const char *near = text_suggest(word, verbs);
    if (code_parse(word, &code) == AREG_OK)
        return bad(reading, "%s: did you mean recode %s?", word, word);
    if (strchr(word, '@'))
        return bad(reading, "%s: did you mean add %s? Each new host needs its own \"add\"", word, word);
    if (near)
        return bad(reading, "unknown change \"%s\" (did you mean %s?)", word, near);
    return bad(reading, "unknown change \"%s\"; available changes: add, remove, replace, recode, delta, transactional",
               word);
}

static enum areg_error read_verb(struct reading *reading, const char *word)
{
    switch (text_find(word, verbs)) {
    case VERB_ADD:
        return read_host_change(reading, word, HOST_ADD);
    case VERB_REMOVE:
        return read_host_change(reading, word, HOST_REMOVE);
    case VERB_REPLACE:
        return read_host_change(reading, word, HOST_REPLACE);
    case VERB_RECODE:
        return read_recode(reading);
    case VERB_DELTA:
        return read_delta(reading);
    case VERB_DECIDED:
        reading->change->kind = pool_kind_max(reading->change->kind, POOL_DECIDED);
        return AREG_OK;
    case VERB_TRANSACTIONAL:
        reading->change->kind = POOL_TRANSACTIONAL;
        return AREG_OK;
    case VERB_COMPACT:
        reading->change->compacts = true;
        return AREG_OK;
    case VERB_HOST:
        return read_moves(reading);
    default:
        return refuse_verb(reading, word);
    }
}

enum areg_error change_parse(const char *const *words, unsigned word_count, struct change *change,
                             char why[CHANGE_WHY_BYTES])
{
    *change = (struct change){.words = words, .word_count = word_count};
    why[0] = 0;
    struct reading reading = {.words = words, .left_count = word_count, .change = change, .why = why};
    if (word_count == 0)
        return bad(&reading, "no change given; available changes: add, remove, replace, recode, delta, transactional");
    enum areg_error error = AREG_OK;
    while (reading.left_count > 0 && !error)
        error = read_verb(&reading, next_word(&reading, "", ""));
    return error;
}

/* ---------------------------------------------------------------- changes without effect */

/* The address of the joining host; NULL if it is unknown. */
static const char *address_of(const struct host_change *host, const struct config *base, const struct cluster *cluster)
{
    const int member = config_member_index(base, &host->in);
    const int known = cluster ? cluster_host_index(cluster, &host->in) : -1;
    if (host->in_address[0])
        return host->in_address;
    if (member >= 0)
        return base->members[member].address;
    return known >= 0 ? cluster->hosts[known].address : NULL;
}

/* "s1, s2, s3", cut off with "..." where there is no more room. */
static void list_members(const struct config *base, char *to, size_t room_bytes)
{
    size_t used_bytes = 0;
    for (unsigned i = 0; i < base->member_count; i++) {
        const char *id = base->members[i].id.text;
        if (used_bytes + strlen(id) + sizeof ", ..." > room_bytes) {
            snprintf(to + used_bytes, room_bytes - used_bytes, ", ...");
            return;
        }
        used_bytes += (size_t)snprintf(to + used_bytes, room_bytes - used_bytes, "%s%s", i > 0 ? ", " : "", id);
    }
}

static void explain_no_member(const struct config *base, const struct host_id *id, char why[CHANGE_WHY_BYTES])
{
    const char *ids[MEMBER_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; i < base->member_count; i++)
        ids[i] = base->members[i].id.text;
    char members[256];
    list_members(base, members, sizeof members);
    const char *near = text_suggest(id->text, ids);
    snprintf(why, CHANGE_WHY_BYTES,
             near ? "%s is not a member (did you mean %s?)" : "%s is not a member; the members are: %s", id->text,
             near ? near : members);
}

/* Whether `base` already matches this part of the change; `why` is the message for that case. */
static bool host_change_holds(const struct host_change *host, const struct config *base, char why[CHANGE_WHY_BYTES])
{
    const int in = config_member_index(base, &host->in);
    if (host->kind == HOST_ADD) {
        snprintf(why, CHANGE_WHY_BYTES, "%s is already a member", host->in.text);
        return in >= 0 && (!host->in_address[0] || strcmp(base->members[in].address, host->in_address) == 0);
    }
    explain_no_member(base, &host->out, why);
    return config_member_index(base, &host->out) < 0;
}

static bool change_holds(const struct change *change, const struct config *base, char why[CHANGE_WHY_BYTES])
{
    char code[CODE_TEXT_BYTES];
    char hosts_why[CHANGE_WHY_BYTES] = "";
    bool holds = (!change->has_code || code_equal(change->code, base->code)) &&
                 (!change->has_delta || change->delta == base->delta) && change->kind <= base->kind &&
                 !change->compacts;
    for (unsigned i = change->host_count; i-- > 0 && holds;)
        holds = host_change_holds(&change->hosts[i], base, hosts_why);
    if (change->host_count > 0)
        snprintf(why, CHANGE_WHY_BYTES, "%s", hosts_why);
    else if (change->kind >= POOL_DECIDED && !change->has_code && !change->has_delta)
        snprintf(why, CHANGE_WHY_BYTES, "the pool is already %s", pool_kind_name(pool_kind_of_registers(base->kind)));
    else
        snprintf(why, CHANGE_WHY_BYTES, "the code is already %s, and delta %u", code_print(base->code, code),
                 base->delta);
    return holds;
}

/* ---------------------------------------------------------------- members */

/* The new members by position. Until the change is validated, there may be more than MEMBER_COUNT_MAX. */
struct places {
    unsigned member_count;
    unsigned place_count; /* all used positions are below this */
    struct place {
        bool is_used;
        bool is_renewed;
        struct member member;
    } at[MEMBER_COUNT_MAX + CHANGE_HOST_COUNT_MAX];
};

static enum change_verdict refuse(char why[CHANGE_WHY_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static enum change_verdict refuse(char why[CHANGE_WHY_BYTES], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, CHANGE_WHY_BYTES, format, arguments);
    va_end(arguments);
    return CHANGE_REFUSED;
}

static bool names_host(const struct host_change *host, const struct host_id *id)
{
    return (host->kind != HOST_ADD && host_id_equal(&host->out, id)) ||
           (host->kind != HOST_REMOVE && host_id_equal(&host->in, id));
}

bool change_takes_out(const struct change *change, const struct host_id *id)
{
    for (unsigned i = 0; i < change->host_count; i++)
        if (host_id_equal(&change->hosts[i].out, id))
            return true;
    return false;
}

bool change_repeats_host(const struct change *change, char why[CHANGE_WHY_BYTES])
{
    for (unsigned i = 0; i < change->host_count; i++)
        for (unsigned j = 0; j < i; j++) {
            const struct host_change *host = &change->hosts[i];
            const bool repeats_out = host->kind != HOST_ADD && names_host(&change->hosts[j], &host->out);
            const bool repeats_in = host->kind != HOST_REMOVE && names_host(&change->hosts[j], &host->in);
            if (!repeats_out && !repeats_in)
                continue;
            const char *id = repeats_out ? host->out.text : host->in.text;
            snprintf(why, CHANGE_WHY_BYTES,
                     "%s is named twice; to rebuild its data or to move it, use: replace %s %s@ADDRESS", id, id, id);
            return true;
        }
    return false;
}

/* Validate the change of one host against `base`. */
static enum change_verdict validate_host(const struct host_change *host, const struct config *base,
                                         const struct cluster *cluster, char why[CHANGE_WHY_BYTES])
{
    const bool goes = host->kind != HOST_ADD;
    const bool comes = host->kind != HOST_REMOVE;
    const bool is_same = goes && comes && host_id_equal(&host->in, &host->out);
    if (goes && config_member_index(base, &host->out) < 0) {
        explain_no_member(base, &host->out, why);
        return CHANGE_REFUSED;
    }
    if (!comes)
        return CHANGE_POSSIBLE;
    const int member = is_same ? -1 : config_member_index(base, &host->in);
    if (member >= 0)
        return refuse(why, "%s is already a member, at %s", host->in.text, base->members[member].address);
    if (!address_of(host, base, cluster))
        return refuse(why, "the address of %s is missing: give %s@tcp://HOST:PORT", host->in.text, host->in.text);
    return CHANGE_POSSIBLE;
}

static void put_member(struct place *place, const struct host_change *host, const struct config *base,
                       const struct cluster *cluster)
{
    place->is_used = true;
    place->is_renewed = host->kind == HOST_REPLACE && host_id_equal(&host->in, &host->out);
    place->member = (struct member){.id = host->in};
    snprintf(place->member.address, sizeof place->member.address, "%s", address_of(host, base, cluster));
}

/* The first place that is free; there always is one. */
static struct place *free_place(struct places *places)
{
    unsigned i = 0;
    while (i < places->place_count && places->at[i].is_used)
        i++;
    CHECK(i < MEMBER_COUNT_MAX + CHANGE_HOST_COUNT_MAX);
    if (i == places->place_count)
        places->place_count++;
    return &places->at[i];
}

/* A replacement takes the position of the host that it replaces. An added host takes the first free position. */
static void place_members(const struct change *change, const struct config *base, const struct cluster *cluster,
                          struct places *places)
{
    memset(places, 0, sizeof *places);
    places->member_count = places->place_count = base->member_count;
    for (unsigned i = 0; i < base->member_count; i++) {
        places->at[i] = (struct place){.is_used = true, .member = base->members[i]};
        places->at[i].member.incarnation = 0;
    }
    for (unsigned i = 0; i < change->host_count; i++) {
        const struct host_change *host = &change->hosts[i];
        if (host->kind == HOST_ADD)
            continue;
        struct place *place = &places->at[config_member_index(base, &host->out)];
        place->is_used = false;
        if (host->kind == HOST_REPLACE)
            put_member(place, host, base, cluster);
        else
            places->member_count--;
    }
    for (unsigned i = 0; i < change->host_count; i++)
        if (change->hosts[i].kind == HOST_ADD) {
            put_member(free_place(places), &change->hosts[i], base, cluster);
            places->member_count++;
        }
}

/* If the configuration shrinks, move the members beyond its last position into the gaps. */
static void close_ranks(struct places *places)
{
    for (unsigned i = places->member_count; i < places->place_count; i++)
        if (places->at[i].is_used) {
            struct place *place = free_place(places);
            *place = places->at[i];
            places->at[i].is_used = false;
        }
    places->place_count = places->member_count;
}

static enum change_verdict validate_addresses(const struct places *places, char why[CHANGE_WHY_BYTES])
{
    for (unsigned i = 0; i < places->member_count; i++)
        for (unsigned j = 0; j < i; j++)
            if (strcmp(places->at[i].member.address, places->at[j].member.address) == 0)
                return refuse(why, "%s and %s cannot both be at %s", places->at[j].member.id.text,
                              places->at[i].member.id.text, places->at[i].member.address);
    return CHANGE_POSSIBLE;
}

/* ---------------------------------------------------------------- code */

static const char *plural(unsigned count)
{
    return count == 1 ? "" : "s";
}

/* The number of members does not fit the code. */
static enum change_verdict refuse_count(struct code code, unsigned member_count, char why[CHANGE_WHY_BYTES])
{
    char wanted[CODE_TEXT_BYTES];
    char near[CODE_TEXT_BYTES];
    const bool is_short = member_count < code.n;
    const unsigned difference = is_short ? code.n - member_count : member_count - code.n;
    return refuse(why, "%s needs %u host%s, but there would be %u: %s %u%s, or recode %s", code_print(code, wanted),
                  code.n, plural(code.n), member_count, is_short ? "add" : "remove", difference,
                  is_short ? " more" : "", code_print(code_like(code, member_count), near));
}

/* The smallest similar code with more members and the same k that tolerates a failure; n = 0 if there is none. */
static struct code larger_code(struct code code)
{
    for (unsigned n = code.n + 1u; n <= MEMBER_COUNT_MAX; n++) {
        const struct code larger = code_like(code, n);
        if (larger.k == code.k && code_tolerance(larger) > 0)
            return larger;
    }
    return (struct code){0};
}

/* Refuse a code that tolerates no failure, and suggest the nearest codes that do. */
static enum change_verdict refuse_intolerant(struct code code, char why[CHANGE_WHY_BYTES])
{
    char refused[CODE_TEXT_BYTES];
    char text[CODE_TEXT_BYTES];
    char same_hosts[64] = "";
    char more_hosts[64] = "";
    const struct code same = code_like(code, code.n);
    const struct code larger = larger_code(code);
    if (code_tolerance(same) > 0)
        snprintf(same_hosts, sizeof same_hosts, "recode %s, or ", code_print(same, text));
    if (larger.n > 0)
        snprintf(more_hosts, sizeof more_hosts, "add %u more for %s, or ", larger.n - code.n, code_print(larger, text));
    return refuse(why, "%s tolerates no failure: %s%s--force", code_print(code, refused), same_hosts, more_hosts);
}

/* The smallest n for which the code is possible with its other parameters unchanged. */
static unsigned least_members(struct code code)
{
    for (code.n = 1; !code_is_possible(code);)
        code.n++;
    return code.n;
}

static enum change_verdict choose_code(const struct change *change, const struct config *base, unsigned member_count,
                                       struct code *code, char why[CHANGE_WHY_BYTES])
{
    char before[CODE_TEXT_BYTES];
    char near[CODE_TEXT_BYTES];
    if (member_count < 1)
        return refuse(why, "the shard would have no members");
    if (member_count > MEMBER_COUNT_MAX)
        return refuse(why, "there would be %u members; a configuration has up to %d", member_count, MEMBER_COUNT_MAX);
    if (change->has_code && change->code.n != member_count)
        return refuse_count(change->code, member_count, why);
    const struct code like = code_like(base->code, member_count);
    *code = change->has_code ? change->code : base->code;
    code->n = (uint8_t)member_count;
    if (!code_is_possible(*code) && member_count >= least_members(base->code))
        return refuse(why, "%s cannot have %u members; also give: recode %s", code_print(base->code, before),
                      member_count, code_print(like, near));
    if (!code_is_possible(*code))
        return refuse(why, "%s would be left with %u host%s: remove at most %u, or recode %s",
                      code_print(base->code, before), member_count, plural(member_count),
                      base->code.n - least_members(base->code), code_print(like, near));
    if (code_equal(*code, base->code) || code_tolerance(*code) > 0 || change->is_forced)
        return CHANGE_POSSIBLE;
    return refuse_intolerant(*code, why);
}

static enum change_verdict refuse_undecidable(const struct config *wanted, char why[CHANGE_WHY_BYTES])
{
    char refused[CODE_TEXT_BYTES];
    char near[CODE_TEXT_BYTES];
    return refuse(why, "a %s pool needs a repl, rs or ec code, not %s: use recode %s in this change",
                  pool_kind_name(pool_kind_of_registers(wanted->kind)), code_print(wanted->code, refused),
                  code_print(code_plain(wanted->code.n, 1), near));
}

/* ---------------------------------------------------------------- applying a change */

enum change_verdict change_apply(const struct change *change, const struct config *base, const struct cluster *cluster,
                                 struct config *wanted, struct voters *renewed, char why[CHANGE_WHY_BYTES])
{
    why[0] = 0;
    if (change->move_count == 0 && change_holds(change, base, why))
        return CHANGE_NOTHING;
    enum change_verdict verdict = change_repeats_host(change, why) ? CHANGE_REFUSED : CHANGE_POSSIBLE;
    for (unsigned i = 0; i < change->host_count && verdict == CHANGE_POSSIBLE; i++)
        verdict = validate_host(&change->hosts[i], base, cluster, why);
    if (verdict != CHANGE_POSSIBLE)
        return verdict;
    struct places places;
    place_members(change, base, cluster, &places);
    memset(wanted, 0, sizeof *wanted);
    verdict = choose_code(change, base, places.member_count, &wanted->code, why);
    if (verdict != CHANGE_POSSIBLE)
        return verdict;
    wanted->kind = pool_kind_max(base->kind, change->kind);
    if (wanted->kind >= POOL_DECIDED && !code_can_decide(wanted->code))
        return refuse_undecidable(wanted, why);
    close_ranks(&places);
    verdict = validate_addresses(&places, why);
    if (verdict != CHANGE_POSSIBLE)
        return verdict;
    wanted->shard = base->shard;
    wanted->index = base->index + 1;
    wanted->parent = base->id;
    wanted->delta = change->has_delta ? change->delta : base->delta;
    wanted->member_count = (uint8_t)places.member_count;
    *renewed = (struct voters){0};
    for (unsigned i = 0; i < places.member_count; i++) {
        wanted->members[i] = places.at[i].member;
        if (places.at[i].is_renewed)
            voters_add(renewed, i);
    }
    why[0] = 0;
    return CHANGE_POSSIBLE;
}
