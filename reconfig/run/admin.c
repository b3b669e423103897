#include "reconfig/run/admin.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/text/suggest.h"

#include <stdarg.h>
#include <stdio.h>

/* ---------------------------------------------------------------- messages */

static void tell(const struct admin *admin, enum tone tone, enum exit_code code, const char *format, va_list arguments)
{
    char text[CONSOLE_TEXT_BYTES];
    vsnprintf(text, sizeof text, format, arguments);
    admin->console->tell(admin, tone, code, text);
}

void admin_show(const struct admin *admin, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    tell(admin, TONE_RESULT, EXIT_CODE_OK, format, arguments);
    va_end(arguments);
}

void admin_say(const struct admin *admin, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    tell(admin, TONE_NOTE, EXIT_CODE_OK, format, arguments);
    va_end(arguments);
}

void admin_warn(const struct admin *admin, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    tell(admin, TONE_WARNING, EXIT_CODE_OK, format, arguments);
    va_end(arguments);
}

enum exit_code admin_fail_with(const struct admin *admin, enum exit_code code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    tell(admin, TONE_FAILURE, code, format, arguments);
    va_end(arguments);
    return code;
}

enum exit_code admin_fail_usage(const struct admin *admin, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    tell(admin, TONE_USAGE, EXIT_CODE_USAGE, format, arguments);
    va_end(arguments);
    return EXIT_CODE_USAGE;
}

enum exit_code admin_fail(const struct admin *admin, enum areg_error error)
{
    return error ? admin_fail_with(admin, exit_code_of(error), "%s", error_sentence(error)) : EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- opening and looking */

/*
 * The copy of a seed may be old or missing. Read the register, and go on with the newest map that has appeared.
 * `why` gets the detail of an error.
 */
static enum areg_error confirm_map(struct inquiry *inquiry, uint64_t patience_ns, char why[CLUSTER_WHY_BYTES])
{
    const struct map_job_options options = {.goal = MAP_READ, .patience_ns = patience_ns};
    struct map_job *job;
    const enum areg_error error = port_run_map_job(inquiry->port, &options, &job);
    const char *detail = job ? map_job_result(job)->detail : "";
    snprintf(why, CLUSTER_WHY_BYTES, "%s", detail[0] ? detail : error_sentence(error));
    map_job_destroy(job, NULL, 0);
    inquiry_update_map(inquiry);
    return error;
}

static bool select_pool(struct admin *admin)
{
    const struct map_pool *pool = map_pool_named(admin->inquiry->map, admin->pool_name);
    admin->inquiry->pool = pool && pool->state == POOL_READY ? &pool->pool : NULL;
    return admin->inquiry->pool != NULL;
}

static enum exit_code find_pool(struct admin *admin)
{
    char why[CLUSTER_WHY_BYTES];
    if (!admin->pool_name || select_pool(admin))
        return EXIT_CODE_OK;
    const enum areg_error error = confirm_map(admin->inquiry, admin->inquiry->timeout_ns, why);
    if (inquiry_is_interrupted(admin->inquiry))
        return EXIT_CODE_ERROR;
    if (select_pool(admin))
        return EXIT_CODE_OK;
    if (error)
        return admin_fail_with(admin, exit_code_of(error),
                               "cannot look up the pool %s: %s; for the next step, run without --pool: "
                               "areg-reconfig status",
                               admin->pool_name, why);
    const struct map *map = admin->inquiry->map;
    const char *names[POOL_COUNT_MAX + 2] = {0};
    for (unsigned i = 0, count = 0; i < map->pool_count; i++)
        if (map->pools[i].state == POOL_READY)
            names[count++] = map->pools[i].pool.name;
    const char *near = text_suggest(admin->pool_name, names);
    return admin_fail_with(admin, EXIT_CODE_NOT_FOUND,
                           near ? "there is no pool %s (did you mean %s?)" : "there is no pool %s", admin->pool_name,
                           near);
}

enum exit_code admin_open(struct admin *admin)
{
    if (admin->inquiry->cluster)
        return EXIT_CODE_OK;
    const enum exit_code code = admin->console->connect(admin);
    if (code)
        return code;
    if (inquiry_open(admin->inquiry))
        return find_pool(admin);
    return inquiry_is_interrupted(admin->inquiry) ? EXIT_CODE_ERROR : admin->console->fail_unreached(admin);
}

enum map_quorum {
    MAP_QUORUM_NONE,    /* the caller reports the shards without a quorum */
    MAP_QUORUM_PENDING, /* it also takes the members of a pending change, which an admin may be about to unblock */
    MAP_QUORUM_FOUND,
};
#define PENDING_PATIENCE_NS UINT64_C(1000000000)

/* What a look has shown of the quorum that confirm_map() needs. */
static enum map_quorum find_map_quorum(const struct shards *shards)
{
    enum map_quorum quorum = MAP_QUORUM_NONE;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        if (shard->error || shard->shard != (map_is_founded(shards->map) ? MAP_SHARD : shard->pool->shard_first))
            continue;
        if (!shard->has_pending)
            return MAP_QUORUM_FOUND;
        quorum = MAP_QUORUM_PENDING;
    }
    return quorum;
}

enum exit_code admin_look(struct admin *admin, struct shards *shards)
{
    struct inquiry *inquiry = admin->inquiry;
    char why[CLUSTER_WHY_BYTES];
    *shards = (struct shards){0};
    enum exit_code code = admin_open(admin);
    if (!code)
        code = admin_fail(admin, shards_look(inquiry, inquiry_replies_ns(inquiry), shards));
    const enum map_quorum quorum = code ? MAP_QUORUM_NONE : find_map_quorum(shards);
    if (quorum == MAP_QUORUM_NONE)
        return code;
    const uint64_t patience_ns = quorum == MAP_QUORUM_FOUND ? inquiry->timeout_ns : PENDING_PATIENCE_NS;
    const enum areg_error error = confirm_map(inquiry, u64_min(patience_ns, inquiry->timeout_ns), why);
    if (error == AREG_ECANCELED)
        return admin_fail(admin, error);
    if (error && inquiry->map->serial == 0 && quorum == MAP_QUORUM_FOUND)
        return admin_fail_with(admin, exit_code_of(error),
                               "cannot read the map: %s; for the next step, run: areg-reconfig status", why);
    if (inquiry->map == shards->map)
        return EXIT_CODE_OK;
    shards_fini(shards);
    return admin_fail(admin, shards_look(inquiry, inquiry_replies_ns(inquiry), shards));
}

enum exit_code admin_take_view(struct admin *admin, enum view_kind kind, struct cluster_view *view)
{
    *view = (struct cluster_view){0};
    const enum exit_code code = admin_open(admin);
    if (code)
        return code;
    const enum areg_error error = view_take(admin->inquiry, kind, view);
    if (error == AREG_ETOOBIG)
        return admin_fail_with(admin, exit_code_of(error), "the hosts' allow-lists are too large to be merged");
    return admin_fail(admin, error);
}
