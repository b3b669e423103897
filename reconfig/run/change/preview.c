#include "reconfig/run/change/preview.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool cache(const struct admin *admin, const struct change *change, const struct proposal *proposal)
{
    /* Only the configurations of its shards can show that a cached plan is outdated. */
    if (proposal->plan_count == 0) {
        admin_say(admin, "the plan is not saved, because it changes no shard: use apply with the same words");
        return false;
    }
    struct cached_plan plan = {
        .cluster = admin->inquiry->cluster->digest,
        .is_forced = proposal->is_forced,
        .word_count = change->word_count,
        .base_count = proposal->plan_count,
        .bases = calloc(proposal->plan_count + 1, sizeof *plan.bases),
    };
    memcpy(plan.id, proposal->id, sizeof plan.id);
    if (admin->inquiry->pool)
        snprintf(plan.pool, sizeof plan.pool, "%s", admin->inquiry->pool->name);
    for (unsigned i = 0; i < change->word_count; i++)
        plan.words[i] = change->words[i];
    for (unsigned i = 0; i < proposal->plan_count && plan.bases; i++) {
        const struct config *base = &proposal->plans[i].base;
        plan.bases[i] = (struct cached_base){.shard = base->shard, .index = base->index, .id = base->id};
    }
    char why[CONSOLE_WHY_BYTES] = "out of memory";
    const bool is_cached = plan.bases && admin->console->cache_plan(admin, &plan, why) == AREG_OK;
    if (!is_cached)
        admin_say(admin, "the plan could not be saved (%s): use apply with the same words", why);
    free(plan.bases);
    return is_cached;
}

/* A plan with problems is cached unless it is unsafe: hosts may come back, and an admin may apply a reader's plan. */
enum exit_code preview_tell(const struct admin *admin, struct preview *preview)
{
    struct problems *problems = preview->problems;
    preview->is_cached =
        preview->change && problems->code != EXIT_CODE_REFUSED && cache(admin, preview->change, preview->proposal);
    if (preview->denial)
        problems_add(problems, EXIT_CODE_DENIED, "%s", preview->denial);
    admin->console->show_preview(admin, preview);
    return preview->denial ? EXIT_CODE_DENIED : problems->code;
}

enum exit_code cached_plan_check(const struct admin *admin, const struct cached_plan *plan, const struct shards *shards)
{
    if (!config_id_equal(plan->cluster, admin->inquiry->cluster->digest))
        return admin_fail_with(admin, EXIT_CODE_CONFLICT, "%s was made for another cluster", plan->id);
    for (const struct cached_base *base = plan->bases; base < plan->bases + plan->base_count; base++) {
        const struct shard *shard = shards_find(shards, base->shard);
        if (!shard || !shard->has_current || config_id_equal(shard->current.id, base->id))
            continue;
        admin->console->tell_outdated(admin, plan->id, base->index, &shard->current);
        return EXIT_CODE_CONFLICT;
    }
    return EXIT_CODE_OK;
}
