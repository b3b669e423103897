#include "reconfig/run/change/pending.h"

#include "reconfig/health/findings.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/founding.h"
#include "reconfig/run/map_access.h"

#include <stdlib.h>

enum exit_code pending_look(struct admin *admin, struct cluster_view *view)
{
    *view = (struct cluster_view){0};
    enum exit_code code = admin_look(admin, &view->shards);
    if (!code)
        code = shards_check_admin(admin, &view->shards);
    if (!code && view->shards.unknown_count > 0) /* Without a quorum, only single members show a pending change. */
        code = admin_fail(admin, view_ask(admin->inquiry, VIEW_MEMBERS, view));
    return code;
}

enum exit_code pending_check_unknown(const struct admin *admin, const struct shards *shards)
{
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        if (!shard->is_selected || !shard->error)
            continue;
        admin_warn(admin, "%s: %s%s%s; for the next step, run: areg-reconfig status", shard_name(shard).text,
                   error_sentence(shard->error), shard->detail[0] ? ": " : "", shard->detail);
        return exit_code_of(shard->error);
    }
    return EXIT_CODE_OK;
}

bool pending_is_in(const struct shard *shard)
{
    return shard->is_selected && shard->has_current && shard->has_pending;
}

unsigned pending_count(const struct shards *shards)
{
    unsigned count = 0;
    for (unsigned i = 0; i < shards->count; i++)
        count += pending_is_in(&shards->at[i]);
    return count;
}

bool pending_has_rescue(const struct shards *shards)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->is_selected && shard_has_unfinished_rescue(shard, NULL))
            return true;
    return false;
}

struct follow pending_follow(struct admin *admin, struct shards *shards)
{
    return (struct follow){.admin = admin,
                           .shards = shards,
                           .map = admin->inquiry->map,
                           .pool_name = admin->pool_name,
                           .awaits_hosts = !admin->pool_name,
                           .awaits_deletions = !admin->pool_name};
}

/* ---------------------------------------------------------------- the progress */

static enum exit_code ask_transfers(const struct admin *admin, struct pending_progress *progress)
{
    const struct shards *shards = &progress->view.shards;
    progress->transfers = calloc(pending_count(shards) + 1, sizeof *progress->transfers);
    if (!progress->transfers)
        return admin_fail(admin, AREG_ENOMEM);
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct pending_transfer *transfer = &progress->transfers[progress->transfer_count];
        transfer->shard = shard;
        if (!pending_is_in(shard) || workers_ask(admin, shard, &transfer->workers) != AREG_OK)
            continue;
        admin->console->show_transfer(admin, shard, &transfer->workers);
        progress->transfer_count++;
    }
    return EXIT_CODE_OK;
}

/* A host's copy of the map will do if the register cannot be read. */
static enum exit_code find_work_left(struct admin *admin, struct pending_progress *progress)
{
    map_unref(map_access(admin, (struct map_job_options){.goal = MAP_READ}).map);
    inquiry_update_map(admin->inquiry);
    progress->follow = pending_follow(admin, &progress->view.shards);
    const enum exit_code code = follow_init(&progress->follow);
    if (!code)
        follow_find_obstacles(&progress->follow);
    return code;
}

enum exit_code pending_take_progress(struct admin *admin, struct pending_progress *progress)
{
    enum exit_code code = pending_look(admin, &progress->view);
    if (code)
        return code;
    progress->has_map = admin_has_map(admin);
    progress->code = pending_check_unknown(admin, &progress->view.shards);
    if (progress->wants_transfers || !progress->has_map)
        code = ask_transfers(admin, progress);
    return !code && progress->has_map ? find_work_left(admin, progress) : code;
}

void pending_drop_progress(struct pending_progress *progress)
{
    follow_fini(&progress->follow);
    free(progress->transfers);
    view_drop(&progress->view);
}

/* ---------------------------------------------------------------- the pace */

enum exit_code pending_set_pace(const struct admin *admin, const struct shards *shards, const struct pace *pace)
{
    enum exit_code code = EXIT_CODE_OK;
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        struct workers workers;
        char silent[512];
        if (!pending_is_in(shard))
            continue;
        const enum areg_error error = workers_set_pace(admin, shard, pace, &workers);
        if (!error)
            continue;
        workers_list_silent(&workers, silent, sizeof silent);
        admin_warn(admin, "%s: %s: %s", shard_name(shard).text,
                   error == AREG_EUNAVAIL ? "no answer, transfer settings unchanged" : error_sentence(error), silent);
        code = exit_code_of(error);
    }
    return code;
}

/* A rescue may complete a change at its own --rate. Hosts replace that only if the map's limit changes. */
static bool has_rate_of_rescue(const struct admin *admin, const struct map *map, const struct shard *shard,
                               const struct pace *pace)
{
    struct workers workers;
    return pending_is_in(shard) && pace->sets_rate && pace->bytes_per_s == map->bytes_per_s &&
           workers_ask(admin, shard, &workers) == AREG_OK && !workers_have_rate(&workers, pace->bytes_per_s);
}

enum exit_code pending_set_pace_of_rescue(const struct admin *admin, const struct shards *shards,
                                          const struct pace *pace)
{
    enum exit_code code = EXIT_CODE_OK;
    for (struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard_has_unfinished_rescue(shard, NULL) || has_rate_of_rescue(admin, shards->map, shard, pace)) {
            const enum exit_code shard_code = pending_set_pace(admin, &(struct shards){.count = 1, .at = shard}, pace);
            code = code ? code : shard_code;
        }
    return code;
}

/* Time, author and reason stay, because the configurations of the unfinished change take them from the map. */
static enum areg_error edit_pace(const struct map *base, struct map **edited, void *arg)
{
    const struct pace *pace = arg;
    const bool is_paused = pace->sets_paused ? pace->is_paused : base->is_paused;
    const uint64_t bytes_per_s = pace->sets_rate ? pace->bytes_per_s : base->bytes_per_s;
    if (is_paused == base->is_paused && bytes_per_s == base->bytes_per_s)
        return AREG_OK;
    *edited = map_copy(base);
    if (!*edited)
        return AREG_ENOMEM;
    (*edited)->is_paused = is_paused;
    (*edited)->bytes_per_s = bytes_per_s;
    return AREG_OK;
}

enum exit_code pending_set_pace_of_map(struct admin *admin, struct pace pace)
{
    const enum exit_code code = map_is_founded(admin->inquiry->map) ? EXIT_CODE_OK : founding_complete(admin);
    if (code)
        return code;
    const struct map_outcome outcome = map_access_edit(admin, edit_pace, &pace);
    map_unref(outcome.map);
    inquiry_update_map(admin->inquiry);
    return outcome.error ? admin_fail_write(admin, &outcome) : EXIT_CODE_OK;
}

static enum exit_code change_pace(struct admin *admin, const struct shards *shards, const struct pace *pace,
                                  struct pace_result *result)
{
    const bool has_map = admin_has_map(admin);
    *result = (struct pace_result){.has_map = has_map, .shard_count = pending_count(shards)};
    if (has_map && admin->pool_name)
        return admin_fail_usage(admin, "with a map, this command is for all pools: leave out --pool");
    /* Shards that wait for a running rescue have no quorum, and the map's own may be among them. */
    const struct shard *own = shards_find(shards, MAP_SHARD);
    const bool is_rescue = pending_has_rescue(shards);
    result->is_in_map = has_map && !(is_rescue && own && own->error);
    const enum exit_code code = result->is_in_map ? pending_set_pace_of_map(admin, *pace)
                                : is_rescue       ? EXIT_CODE_OK
                                                  : pending_check_unknown(admin, shards);
    if (has_map && code)
        return code;
    result->is_tried = true;
    const enum exit_code pace_code = (has_map ? pending_set_pace_of_rescue : pending_set_pace)(admin, shards, pace);
    result->is_complete = !code && !pace_code;
    return code ? code : pace_code;
}

enum exit_code pending_change_pace(struct admin *admin, const struct pace *pace, struct pace_result *result)
{
    struct cluster_view view;
    *result = (struct pace_result){0};
    enum exit_code code = pending_look(admin, &view);
    if (!code)
        code = change_pace(admin, &view.shards, pace, result);
    view_drop(&view);
    return code;
}
