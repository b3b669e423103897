#include "reconfig/cli/print/top_status_print.h"

#include "core/cluster/domains.h"
#include "reconfig/cli/print/census_text.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/cli/print/pool_text.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/print/rebuild_text.h"
#include "reconfig/cli/print/status_print.h"
#include "reconfig/cli/print/top_print.h"
#include "reconfig/health/balance.h"

#include <math.h>
#include <stdlib.h>

/* ---------------------------------------------------------------- hosts */

/* How many shards of each pool have this member. */
static void print_memberships(struct json_writer *json, const struct shards *shards, const struct host_asked *host)
{
    json_begin_object(json, "pools");
    for (const struct shard *first = shards->at; first < shards->at + shards->count;
         first += first->pool->shard_count) {
        unsigned count = 0;
        for (const struct shard *shard = first; shard < first + first->pool->shard_count; shard++)
            count += shard->has_current && config_member_index(&shard->current, &host->id) >= 0;
        if (count > 0 && first->shard != MAP_SHARD)
            json_uint(json, first->pool->name, count);
    }
    json_end_object(json);
}

/* A frame has only members, so a spare host has its space and no rates. */
static struct top_host figures_of(const struct top_frame *frame, const struct host_asked *host)
{
    for (unsigned i = 0; i < frame->summary.member_count; i++)
        if (host_id_equal(&frame->summary.members[i].id, &host->id))
            return frame->hosts[i];
    const struct host_reading reading = host_reading_of(host);
    return (struct top_host){reading, host_rates_between(NULL, &reading)};
}

static void print_host(struct json_writer *json, const struct top_status *shown, const struct host_asked *host)
{
    const struct cluster_view *view = &shown->status->view;
    const struct host_verdict verdict = status_judge_host(shown->admin, &shown->status->next, host);
    const struct map_host *mapped = view_find_in_map(view, host);
    const struct host_slots slots = host_slots_of(view, host);
    const struct top_host figures = figures_of(shown->frame, host);
    char machine[ADDRESS_BYTES_MAX + 1];
    json_begin_object(json, NULL);
    json_string(json, "id", host->id.text);
    json_string(json, "address", host->address);
    json_string(json, "state", member_state_row(findings_of_host(view, host).state)->name);
    json_string(json, "text", verdict.text);
    json_bool(json, "notable", verdict.is_notable);
    json_string(json, "rack", mapped ? mapped->rack : "");
    json_string(json, "machine", map_machine_of(view->shards.map, &host->id, host->address, machine));
    json_uint(json, "slots", slots.count);
    json_uint(json, "wanted_slots", slots.wanted_count);
    print_memberships(json, &view->shards, host);
    top_print_figures_json(json, &figures);
    json_end_object(json);
}

/* ---------------------------------------------------------------- changes */

/* The members of `config` that `other` does not have. */
static void print_difference(struct json_writer *json, const char *name, const struct config *config,
                             const struct config *other)
{
    json_begin_array(json, name);
    for (unsigned i = 0; i < config->member_count; i++)
        if (config_member_index(other, &config->members[i].id) < 0)
            json_string(json, NULL, config->members[i].id.text);
    json_end_array(json);
}

static void print_change(struct json_writer *json, const struct pool *pool, const struct top_change *change)
{
    char code[CODE_TEXT_BYTES];
    json_begin_object(json, NULL);
    json_string(json, "pool", pool->name);
    json_string(json, "state", change_state_name(change->state));
    json_string(json, "text", findings_change_sentence(change->state));
    json_string(json, "from", code_print(change->from.code, code));
    json_string(json, "to", code_print(change->to.code, code));
    print_difference(json, "added", &change->to, &change->from);
    print_difference(json, "removed", &change->from, &change->to);
    json_uint(json, "shards", change->shard_count);
    json_uint(json, "done_shards", change->done_count);
    json_fixed(json, "progress", change->has_progress ? change->share : (double)NAN, 3);
    json_end_object(json);
}

/* ---------------------------------------------------------------- the words of status */

/* One text, of which each part becomes a string. */
struct parts {
    struct json_writer *json;
    FILE *to;
    char *text;
    size_t bytes;
    size_t taken_bytes;
};

static void end_part(struct parts *parts, const char *name)
{
    if (fflush(parts->to) != 0)
        return;
    json_substring(parts->json, name, parts->text + parts->taken_bytes, parts->bytes - parts->taken_bytes);
    parts->taken_bytes = parts->bytes;
}

static void print_pool_parts(struct parts *parts, const struct cluster_status *status)
{
    const struct shards *shards = &status->view.shards;
    const struct shard *own = shards_find(shards, MAP_SHARD);
    json_begin_object(parts->json, "pools");
    for (const struct shard *first = shards->at; first < shards->at + shards->count; first += first->pool->shard_count)
        if (first->is_selected && first != own) {
            pool_print(parts->to, &status->next, first, false);
            end_part(parts, first->pool->name);
        }
    json_end_object(parts->json);
    if (own && own->is_selected)
        pool_print(parts->to, &status->next, own, false);
    end_part(parts, "map");
}

static bool print_words(struct json_writer *json, const struct top_status *shown)
{
    const struct cluster_status *status = shown->status;
    struct parts parts = {.json = json};
    FILE *to = parts.to = open_memstream(&parts.text, &parts.bytes);
    if (!to)
        return false;
    json_begin_object(json, "text");
    status_print_health(to, status, shown->restore);
    end_part(&parts, "health");
    print_pool_parts(&parts, status);
    status_print_moves(to, shown->admin, status);
    end_part(&parts, "rebalancing");
    status_print_warnings(to, shown->admin, status, shown->restore);
    if (view_has_limited_key(&status->view))
        fputs("note: this report cannot show an unfinished import; areg-reconfig status with an admin's key does\n",
              to);
    end_part(&parts, "warnings");
    census_print(to, &status->view, &status->census, false);
    census_print_scrubs(to, &status->view);
    end_part(&parts, "data");
    status_print_security(to, status);
    end_part(&parts, "security");
    next_step_print(to, &status->next);
    end_part(&parts, "next");
    json_end_object(json);
    const bool is_whole = !ferror(to);
    fclose(to);
    free(parts.text);
    return is_whole;
}

/* ---------------------------------------------------------------- the line */

/* Its commands get no seeds and no key, since they will run elsewhere. */
bool top_status_print(FILE *to, const struct top_status *shown)
{
    const struct cluster_status *status = shown->status;
    const struct cluster_view *view = &status->view;
    const struct top_frame *frame = shown->frame;
    char time[TIME_TEXT_BYTES];
    struct json_writer json = json_begin_document(to);
    json_string(&json, "time", print_time(frame->time_ns, time));
    json_string(&json, "cluster", frame->cluster->name);
    json_string(&json, "health", health_json_name(status->health));
    json_begin_array(&json, "hosts");
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (status_shows_host(shown->admin, view, host))
            print_host(&json, shown, host);
    json_end_array(&json);
    pools_print_json(&json, view);
    json_begin_array(&json, "changes");
    for (unsigned i = 0; i < frame->summary.pool_count; i++)
        if (frame->pools[i].change.state != CHANGE_NONE)
            print_change(&json, &frame->summary.pools[i].pool, &frame->pools[i].change);
    json_end_array(&json);
    if (!shown->admin->pool_name)
        rebuild_print_json(&json, "auto_rebuild", view, &status->awaited);
    census_print_json(&json, view, &status->census);
    next_step_write_json(&json, "next", NULL, &status->next);
    if (!print_words(&json, shown))
        return false;
    json_end_document(&json);
    return true;
}
