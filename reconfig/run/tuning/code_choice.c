#include "reconfig/run/tuning/code_choice.h"

#include "core/text/append.h"
#include "core/text/units.h"
#include "reconfig/run/checks.h"

/* ---------------------------------------------------------------- the cluster */

static bool needs_rates(const struct advise_flags *flags)
{
    return flags->reads_per_s == NOT_GIVEN || flags->writes_per_s == NOT_GIVEN;
}

/* Take the configuration of the pool's first readable shard as that of all its shards. */
static enum exit_code find_current(struct code_choice *it, const struct shards *shards)
{
    const struct admin *admin = it->admin;
    if (!admin->inquiry->pool && admin->inquiry->cluster->pool_count > 1) {
        char names[256] = "";
        for (unsigned i = 0; i < admin->inquiry->cluster->pool_count; i++)
            text_append(names, sizeof names, " %s", admin->inquiry->cluster->pools[i].name);
        return admin_fail_usage(admin, "name a pool; the cluster has%s", names);
    }
    for (unsigned i = 0; i < shards->count; i++) {
        if (shards->at[i].is_selected && shards->at[i].has_current) {
            it->current = shards->at[i].current;
            return EXIT_CODE_OK;
        }
    }
    return admin_fail_with(admin, EXIT_CODE_UNAVAILABLE, "no shard has a quorum, so the current code is unknown");
}

static enum exit_code consult_shards(struct code_choice *it, const struct shards *shards)
{
    char window[UNITS_TEXT_BYTES];
    const bool watches = needs_rates(&it->flags);
    enum exit_code code = find_current(it, shards);
    if (code)
        return code;
    if (watches)
        admin_say(it->admin, "measuring the load for %s; --reads-per-s and --writes-per-s make this unnecessary",
                  units_print_duration(it->flags.window_ns, window));
    code = measure(it->admin, shards, it->current.code, watches ? it->flags.window_ns : 0, &it->measured);
    if (code)
        return code;
    if (watches && !it->measured.has_rates)
        return admin_fail_with(it->admin, EXIT_CODE_UNAVAILABLE,
                               "no host reported its load: give --reads-per-s and --writes-per-s");
    if (watches && it->admin->inquiry->cluster->pool_count > 1)
        admin_say(it->admin, "the measured load is that of all pools together");
    if (it->admin->inquiry->cluster->pool_count > 1)
        admin_say(it->admin, "the size of values is a mean over all pools; to set it, give --value");
    it->moved_bytes = (double)it->measured.register_count * (double)it->measured.value_bytes;
    return EXIT_CODE_OK;
}

static enum exit_code consult_cluster(struct code_choice *it)
{
    struct shards shards;
    enum exit_code code = admin_look(it->admin, &shards);
    if (!code)
        code = shards_check_access(it->admin, &shards);
    if (!code)
        code = consult_shards(it, &shards);
    shards_fini(&shards);
    return code;
}

/* ---------------------------------------------------------------- workload and requirements */

static void settle_workload(struct code_choice *it)
{
    const struct advise_flags *flags = &it->flags;
    struct workload *workload = &it->workload;
    *workload = advice_workload(&flags->shared, &it->measured);
    it->machines = advice_machines(&flags->shared, &it->measured);
    if (flags->reads_per_s != NOT_GIVEN)
        workload->reads_per_s = (double)flags->reads_per_s;
    if (flags->writes_per_s != NOT_GIVEN)
        workload->writes_per_s = (double)flags->writes_per_s;
    if (flags->value_bytes != NOT_GIVEN)
        workload->value_bytes = flags->value_bytes;
    if (flags->key_count != NOT_GIVEN)
        workload->register_count = flags->key_count;
    workload->is_decided = it->has_cluster && it->current.kind >= POOL_DECIDED;
    it->wish.p99_ns = flags->shared.p99_ns;
    it->wish.allows_ec = true;
    it->wish.tolerance = (unsigned)flags->tolerance;
    it->wish.host_count_max = flags->host_count != NOT_GIVEN ? (unsigned)flags->host_count : it->current.member_count;
}

enum exit_code code_choice_run(struct code_choice *it)
{
    const enum exit_code code = it->has_cluster ? consult_cluster(it) : EXIT_CODE_OK;
    if (code)
        return code;
    settle_workload(it);
    advise(&it->workload, &it->machines, &it->wish, it->has_cluster ? &it->current : NULL, &it->advices);
    return EXIT_CODE_OK;
}
