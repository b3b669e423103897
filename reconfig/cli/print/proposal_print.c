#include "reconfig/cli/print/proposal_print.h"

#include "core/text/escape.h"
#include "core/text/units.h"
#include "reconfig/cli/print/print.h"

#include <stdlib.h>

/* ---------------------------------------------------------------- problems */

void problems_print(const struct admin *admin, const struct problems *problems, const char *plan_id, bool can_apply)
{
    for (unsigned i = 0; i < problems->count; i++)
        call_print(admin->call, stdout, "problem: %s\n", problems->texts[i]);
    if (can_apply)
        call_print(admin->call, stdout, "plan %s; carry it out with: areg-reconfig apply%s%s %s\n", plan_id,
                   admin->plans ? " --plans " : "", admin->plans ? escape_shell_word(admin->plans).text : "", plan_id);
    else if (plan_id)
        printf("plan %s\n", plan_id);
}

void problems_print_json(struct json_writer *json, const char *name, const struct call *call,
                         const struct problems *problems)
{
    json_begin_array(json, name);
    for (unsigned i = 0; i < problems->count; i++) {
        char *completed = call_complete(call, problems->texts[i]);
        json_string(json, NULL, completed ? completed : areg_strerror(AREG_ENOMEM));
        free(completed);
    }
    json_end_array(json);
}

/* ---------------------------------------------------------------- plans */

static void print_row(const char *name, const struct config *config, struct voters which, const char *remark, FILE *to)
{
    if (!which.bits)
        return;
    fprintf(to, "  %-10s ", name);
    print_members(to, config, which, " ");
    fprintf(to, "%s\n", remark);
}

static void print_storage(double before, double after, FILE *to)
{
    char text[32] = "";
    if (after != before)
        snprintf(text, sizeof text, ", instead of %.2f", before);
    fprintf(to, "  %-10s %.2f bytes of fragments for each byte of a value%s\n", "storage", after, text);
}

/* The mean is that of all pools, because hosts do not count them apart. */
static void print_disks(const struct plan *plan, FILE *to)
{
    char size[UNITS_TEXT_BYTES];
    const double before = plan_disk_factor(plan, &plan->base);
    const double after = plan_disk_factor(plan, &plan->wanted);
    fprintf(to, "  %-10s about %.2f with keys, records and blocks", "on disk", after);
    if (after != before)
        fprintf(to, ", instead of %.2f", before);
    fprintf(to, " (the hosts' mean value: %s)\n", units_print_bytes(plan->value_bytes, size));
}

static void print_tolerance(unsigned before, unsigned after, FILE *to)
{
    char text[32] = "";
    if (after != before)
        snprintf(text, sizeof text, ", instead of %u", before);
    fprintf(to, "  %-10s the loss of %u host%s%s\n", "tolerates", after, after == 1 ? "" : "s", text);
}

static void print_switch(const struct plan *plan, FILE *to)
{
    fprintf(to, "  %-10s to a %s\n", "switches",
            plan->wanted.kind >= POOL_TRANSACTIONAL
                ? "transactional pool: it has compare-and-set and expiry, and deletes free their space"
                : "decided pool: of several conditional writes on one base, exactly one succeeds");
    if (plan->wanted.kind == POOL_DECIDED)
        fprintf(to, "  %-10s flush the disks twice, instead of once; values and their tags stay as they are\n",
                "writes");
    fprintf(to, "  %-10s of releases before %s get AREG_EUNAVAIL in this pool, and go on in all others\n", "clients",
            plan->wanted.kind >= POOL_TRANSACTIONAL ? "0.2.0" : "0.1.0");
    fprintf(to, "  %-10s the switch cannot be undone, and the members cannot return to release %s\n", "warning",
            plan->wanted.kind >= POOL_TRANSACTIONAL ? "0.1.0" : "0.0.1");
}

static void print_plan(const struct shards *shards, const struct proposal *proposal, const struct plan *plan, FILE *to)
{
    const struct voters resent = voters_minus(plan->receiving, plan->coming);
    const struct voters directories =
        voters_minus(voters_all(plan->wanted.member_count), code_holders(plan->wanted.code));
    const struct voters discarded = proposal_discarded(shards, proposal, plan);
    const struct voters elsewhere = voters_minus(plan->leaving, discarded);
    for (unsigned i = 0; i < plan->wanted.member_count; i++)
        if (voters_has(plan->coming, i))
            fprintf(to, "  %-10s %s at %s%s\n", voters_has(plan->renewed, i) ? "rebuilds" : "adds",
                    plan->wanted.members[i].id.text, plan->wanted.members[i].address,
                    voters_has(plan->renewed, i) ? ": its data is sent anew" : "");
    for (unsigned i = 0; i < plan->wanted.member_count; i++)
        if (plan_moves(plan, i) && !voters_has(plan->coming, i))
            fprintf(to, "  %-10s %s to %s\n", "moves", plan->wanted.members[i].id.text,
                    plan->wanted.members[i].address);
    print_row("keeps", &plan->wanted, plan->keeping, ": they reuse their fragments, without the network", to);
    print_row("re-encodes", &plan->wanted, resent, ": they receive new fragments", to);
    print_row("directory", &plan->wanted, directories, ": they store tags, but no values", to);
    print_row("removes", &plan->base, discarded, ": can be decommissioned afterwards", to);
    print_row("removes", &plan->base, elsewhere, ": still needed by other shards", to);
    if (plan->receiving.bits)
        fprintf(to, "  %-10s about %.2f bytes over the network for each byte of a value\n", "transfer",
                plan_network_factor(plan));
    print_storage(plan_stored_factor(plan->base.code), plan_stored_factor(plan->wanted.code), to);
    if (code_hands_off(plan->wanted.code))
        fprintf(to, "  %-10s %.2f more for each member that is down, for the values written meanwhile\n", "outage",
                plan_outage_factor(plan->wanted.code));
    if (plan->value_bytes > 0)
        print_disks(plan, to);
    print_tolerance(code_tolerance(plan->base.code), code_tolerance(plan->wanted.code), to);
    if (plan->base.delta != plan->wanted.delta)
        fprintf(to, "  %-10s %u -> %u\n", "delta", plan->base.delta, plan->wanted.delta);
    if (plan_is_switch(plan))
        print_switch(plan, to);
    if (code_hands_off(plan->wanted.code) && !code_hands_off(plan->base.code))
        fprintf(to, "  %-10s and gateways before release 0.3.0 cannot use this pool afterwards\n", "clients");
    if (plan->wanted.kind >= POOL_TRANSACTIONAL)
        fprintf(to, "  %-10s the tombstones of deleted keys\n", "drops");
}

/* Whether two plans would be printed alike, apart from their shards' numbers. */
static bool reads_the_same(const struct plan *a, const struct plan *b)
{
    return configs_are_alike(&a->base, &b->base) && configs_are_alike(&a->wanted, &b->wanted) &&
           a->renewed.bits == b->renewed.bits;
}

void proposal_print(const struct shards *shards, const struct proposal *proposal, FILE *to)
{
    unsigned next;
    for (unsigned i = 0; i < proposal->plan_count; i = next) {
        const struct plan *plan = &proposal->plans[i];
        for (next = i + 1; next < proposal->plan_count; next++) {
            const struct plan *other = &proposal->plans[next];
            if (other->base.shard != plan->base.shard + (next - i) || !reads_the_same(plan, other) ||
                shards_find(shards, other->base.shard)->pool != shards_find(shards, plan->base.shard)->pool)
                break;
        }
        print_shard_range(to, shards_find(shards, plan->base.shard)->pool->name, plan->base.shard,
                          proposal->plans[next - 1].base.shard);
        fputs(": ", to);
        print_config(to, &plan->base);
        fputs(" -> ", to);
        print_config(to, &plan->wanted);
        fputc('\n', to);
        print_plan(shards, proposal, plan, to);
    }
}

/* A figure before and after the change. */
static void print_pair_json(struct json_writer *json, const char *name, const double pair[2], int decimal_count)
{
    json_begin_array(json, name);
    json_fixed(json, NULL, pair[0], decimal_count);
    json_fixed(json, NULL, pair[1], decimal_count);
    json_end_array(json);
}

static void print_plan_json(struct json_writer *json, const struct plan *plan)
{
    const struct config *from = &plan->base;
    const struct config *to = &plan->wanted;
    json_begin_object(json, NULL);
    json_uint(json, "shard", from->shard);
    print_config_json(json, "from", from);
    print_config_json(json, "to", to);
    print_members_json(json, "comes", to, plan->coming);
    print_members_json(json, "keeps", to, plan->keeping);
    print_members_json(json, "receives", to, plan->receiving);
    print_members_json(json, "leaves", from, plan->leaving);
    if (plan->value_bytes > 0)
        print_pair_json(json, "disk_factor", (double[]){plan_disk_factor(plan, from), plan_disk_factor(plan, to)}, 4);
    else
        json_null(json, "disk_factor");
    json_fixed(json, "network_factor", plan_network_factor(plan), 4);
    print_pair_json(json, "stored_factor", (double[]){plan_stored_factor(from->code), plan_stored_factor(to->code)}, 4);
    print_pair_json(json, "outage_factor", (double[]){plan_outage_factor(from->code), plan_outage_factor(to->code)}, 4);
    print_pair_json(json, "tolerance", (double[]){code_tolerance(from->code), code_tolerance(to->code)}, 0);
    json_end_object(json);
}

void proposal_print_json(struct json_writer *json, const struct proposal *proposal)
{
    json_string(json, "plan", proposal->id);
    json_begin_array(json, "shards");
    for (unsigned i = 0; i < proposal->plan_count; i++)
        print_plan_json(json, &proposal->plans[i]);
    json_end_array(json);
}
