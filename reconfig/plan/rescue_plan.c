#include "reconfig/plan/rescue_plan.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------- parsing */

static enum areg_error parse_host(const char *word, struct host_change *host, char why[CHANGE_WHY_BYTES])
{
    char old[HOST_ID_BYTES_MAX + 2];
    const size_t old_bytes = strcspn(word, "=");
    const bool is_replaced = word[old_bytes] == '=';
    struct host_id id;
    struct change parsed;
    snprintf(old, sizeof old, "%.*s", (int)(old_bytes < sizeof old ? old_bytes : sizeof old), word);
    if (strchr(word, ',')) {
        snprintf(why, CHANGE_WHY_BYTES, "separate the lost hosts with spaces, as in: rescue s4=s4 s5=s5");
        return AREG_EINVAL;
    }
    if (!host_id_parse(old, &id) || (is_replaced && !word[old_bytes + 1])) {
        snprintf(why, CHANGE_WHY_BYTES, "name each lost host like s3=s6@tcp://HOST:PORT, s3=s3 or s3, not \"%s\"",
                 word);
        return AREG_EINVAL;
    }
    const char *const words[] = {is_replaced ? "replace" : "remove", old, word + old_bytes + is_replaced};
    const enum areg_error error = change_parse(words, is_replaced ? 3 : 2, &parsed, why);
    *host = parsed.hosts[0];
    return error;
}

static enum areg_error parse_code(const char *text, struct change *change, char why[CHANGE_WHY_BYTES])
{
    change->has_code = true;
    if (change->host_count == 0)
        snprintf(why, CHANGE_WHY_BYTES,
                 "--code needs the names of lost hosts; otherwise use: areg-reconfig apply recode CODE");
    else if (code_parse(text, &change->code) != AREG_OK)
        snprintf(why, CHANGE_WHY_BYTES,
                 "--code takes " CODE_FORMS " (with ec, K > M > 0), for up to %d hosts, not \"%s\"", MEMBER_COUNT_MAX,
                 text);
    else
        return AREG_OK;
    return AREG_EINVAL;
}

enum areg_error rescue_parse(const char *const *words, unsigned word_count, const char *code, struct change *change,
                             char why[CHANGE_WHY_BYTES])
{
    /* The survivors may be too few for a code that tolerates a failure, and the admin has named the code. */
    *change = (struct change){.is_forced = true};
    if (word_count > CHANGE_HOST_COUNT_MAX) {
        snprintf(why, CHANGE_WHY_BYTES, "one rescue may name up to %d hosts", CHANGE_HOST_COUNT_MAX);
        return AREG_EINVAL;
    }
    for (; change->host_count < word_count; change->host_count++)
        if (parse_host(words[change->host_count], &change->hosts[change->host_count], why) != AREG_OK)
            return AREG_EINVAL;
    if (change_repeats_host(change, why))
        return AREG_EINVAL;
    return code ? parse_code(code, change, why) : AREG_OK;
}

/* ---------------------------------------------------------------- planning */

static bool is_left_to_do(const struct host_change *host, const struct config_facts *last)
{
    const int position = config_member_index(last->config, &host->out);
    if (position < 0 || host->kind == HOST_REMOVE || !host_id_equal(&host->in, &host->out))
        return position >= 0;
    const bool moves = host->in_address[0] && strcmp(host->in_address, last->config->members[position].address) != 0;
    /* A c0 names no incarnations, so a member that is starting may yet learn that it has lost its data. */
    const bool may_be_empty =
        last->config->members[position].incarnation == 0 && last->standings[position] == STANDING_STARTING;
    return moves || may_be_empty || !voters_has(remedy_survivors(last), (unsigned)position);
}

static void renew(struct plan *plan)
{
    plan->wanted = plan->base;
    plan->wanted.index++;
    plan->wanted.parent = plan->base.id;
    for (unsigned i = 0; i < plan->wanted.member_count; i++)
        plan->wanted.members[i].incarnation = 0;
}

enum change_verdict rescue_plan(const struct change *change, const struct config_facts *last,
                                const struct cluster *cluster, struct plan *plan, char why[CHANGE_WHY_BYTES])
{
    struct change left = *change;
    const struct host_change *removal = NULL;
    unsigned member_count = last->config->member_count;
    *plan = (struct plan){.base = *last->config};
    left.host_count = 0;
    for (const struct host_change *host = change->hosts; host < change->hosts + change->host_count; host++) {
        if (!is_left_to_do(host, last))
            continue;
        left.hosts[left.host_count++] = *host;
        removal = host->kind == HOST_REMOVE ? host : removal;
        member_count -= host->kind == HOST_REMOVE;
    }
    char code[CODE_TEXT_BYTES];
    if (member_count > 0 && (change->has_code ? change->code.n != member_count : removal != NULL)) {
        snprintf(why, CHANGE_WHY_BYTES,
                 "%u of its %u members would be left: give each lost host a successor (OLD=NEW@ADDRESS), or give a "
                 "code for that many hosts, like --code %s",
                 member_count, last->config->member_count,
                 code_print(code_like(last->config->code, member_count), code));
        return CHANGE_REFUSED;
    }
    const enum change_verdict verdict = change_apply(&left, last->config, cluster, &plan->wanted, &plan->renewed, why);
    if (verdict == CHANGE_NOTHING)
        renew(plan);
    if (verdict != CHANGE_REFUSED)
        plan_settle(plan);
    return verdict;
}
