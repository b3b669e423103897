#include "reconfig/cli/print/status_print.h"

#include "core/cli/table.h"
#include "core/cluster/domains.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "core/text/utf8.h"
#include "reconfig/cli/print/census_text.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/hinted.h"
#include "reconfig/cli/print/keyless_text.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/cli/print/pool_text.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/print/rebuild_text.h"
#include "reconfig/cli/print/tombstone_text.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/machines.h"

#include <inttypes.h>
#include <string.h>

/* Of more hosts, the table has only those with a problem. */
enum { SHOWN_HOST_COUNT_MAX = 32 };

/* ---------------------------------------------------------------- security */

void status_print_security(FILE *to, const struct cluster_status *status)
{
    const struct cluster_view *view = &status->view;
    fprintf(to, "security: %s\n", exposure_sentence(status->exposure));
    for (unsigned i = 0; i < status->adrift_count; i++)
        fprintf(to,
                "  warning: the allow-list of %s differs from the others or is not confirmed; check that the host "
                "reaches them\n",
                status->adrift[i].text);
    for (unsigned i = 0; view->list && i < view->list->record_count; i++)
        if (cluster_status_is_spare_host(status, i))
            fprintf(
                to,
                "  warning: %s is no member, but its key has full access; if it is retired: areg-reconfig allow del "
                "%s; if it is new: areg-reconfig host add %s@ADDRESS\n",
                view->list->records[i].name, view->list->records[i].name, view->list->records[i].name);
}

static void print_security_json(struct json_writer *json, const struct cluster_status *status)
{
    const struct cluster_view *view = &status->view;
    json_begin_object(json, "security");
    exposure_print_json(json, status->exposure);
    json_begin_array(json, "lists_differ");
    for (unsigned i = 0; i < status->adrift_count; i++)
        json_string(json, NULL, status->adrift[i].text);
    json_end_array(json);
    json_begin_array(json, "listed_non_members");
    for (unsigned i = 0; view->list && i < view->list->record_count; i++)
        if (cluster_status_is_spare_host(status, i))
            json_string(json, NULL, view->list->records[i].name);
    json_end_array(json);
    json_end_object(json);
}

/* ---------------------------------------------------------------- text */

struct host_row {
    char id[HOST_ID_BYTES_MAX + 1];
    char address[ADDRESS_BYTES_MAX + 1];
    char used[UNITS_TEXT_BYTES];
    char free[UNITS_TEXT_BYTES];
    char rack[HOST_ID_BYTES_MAX + 1];
    char slots[UNITS_TEXT_BYTES];
    struct host_verdict verdict;
};

/* Whether the step is "apply replace ID ID" in all pools, and nothing more. */
static bool rebuilds(const struct admin *admin, const struct next_step *next, const struct host_id *id)
{
    const struct remedy *remedy = &next->first.remedy;
    return !admin->pool_name && remedy->step == REMEDY_REPLACE_HOSTS && remedy->host_count == 1 &&
           host_id_equal(&remedy->hosts[0].id, id);
}

static const char *state_text_of(enum member_state state, const struct host_asked *host, bool is_rebuilt_next,
                                 char text[STATE_TEXT_BYTES])
{
    if (state != MEMBER_SILENT || !is_rebuilt_next)
        return findings_state_text(state, host, text);
    const bool is_gone = host->status.has_lost_data;
    if (!is_gone && host->status.is_unready)
        return findings_state_text(state, host, text);
    snprintf(text, STATE_TEXT_BYTES, "not serving: its data is gone (run: areg-reconfig apply replace %s %s)%s",
             host->id.text, host->id.text, is_gone ? "" : ", or it is still starting");
    return text;
}

struct host_verdict status_judge_host(const struct admin *admin, const struct next_step *next,
                                      const struct host_asked *host)
{
    const struct cluster_view *view = next->view;
    const struct host_findings findings = findings_of_host(view, host);
    const bool is_red =
        (findings.state != MEMBER_UP || findings.is_full) && !admin->call->flags.json && stream_is_lively(stdout);
    const struct map_host *mapped = view_find_in_map(view, host);
    const bool is_leaving = shards_founded_map(&view->shards) && (!mapped || mapped->is_leaving);
    const bool is_catching_up = findings_lack(view, host).is_catching_up;
    const bool is_slow = host_slowness(view->hosts, view->host_count, host).cause != SLOW_NONE;
    char state_text[STATE_TEXT_BYTES];
    struct host_verdict verdict = {.is_notable = findings.state != MEMBER_UP || findings.is_full || is_catching_up ||
                                                 is_slow || is_leaving || host_is_nearly_full(host) ||
                                                 host_has_lost_files(host)};
    snprintf(verdict.text, sizeof verdict.text, "%s%s%s%s%s%s%s%s%s", is_red ? "\033[31m" : "",
             state_text_of(findings.state, host, rebuilds(admin, next, &host->id), state_text),
             host_has_lost_files(host) ? ", files lost" : "", findings.is_full ? ", full" : "",
             is_catching_up ? ", catching up" : "", is_red ? "\033[0m" : "", is_slow ? ", slow" : "",
             is_leaving ? ", leaving" : "", host->status.skips_sync ? ", sync none" : "");
    return verdict;
}

static void fill_row(const struct admin *admin, const struct next_step *next, const struct host_asked *host,
                     struct host_row *row)
{
    const struct map_host *mapped = view_find_in_map(next->view, host);
    const struct host_slots slots = host_slots_of(next->view, host);
    *row = (struct host_row){.verdict = status_judge_host(admin, next, host)};
    snprintf(row->rack, sizeof row->rack, "%s", mapped && mapped->rack[0] ? mapped->rack : "-");
    snprintf(row->slots, sizeof row->slots, slots.count == slots.wanted_count ? "%u" : "%u -> %u", slots.count,
             slots.wanted_count);
    snprintf(row->id, sizeof row->id, "%s", host->id.text);
    snprintf(row->address, sizeof row->address, "%s", host->address);
    if (host->status.used_bytes.is_known)
        units_print_bytes(host->status.used_bytes.value, row->used);
    if (host->status.free_bytes.is_known)
        units_print_bytes(host->status.free_bytes.value, row->free);
}

bool status_shows_host(const struct admin *admin, const struct cluster_view *view, const struct host_asked *host)
{
    return findings_of_host(view, host).is_member || (!admin->pool_name && view_find_in_map(view, host));
}

static void print_hosts(FILE *to, const struct admin *admin, const struct cluster_view *view,
                        const struct next_step *next)
{
    const struct column state = {"state", -5, offsetof(struct host_row, verdict.text)};
    struct column columns[] = {{"host", -4, offsetof(struct host_row, id)},
                               {"address", -7, offsetof(struct host_row, address)},
                               {"used", -10, offsetof(struct host_row, used)},
                               {"free", -10, offsetof(struct host_row, free)},
                               {"rack", -4, offsetof(struct host_row, rack)},
                               {"slots", -5, offsetof(struct host_row, slots)},
                               state,
                               {0}};
    if (!shards_founded_map(&view->shards)) {
        columns[4] = state;
        columns[5] = (struct column){0};
    }
    const bool shows_all = admin->call->flags.verbose || view->host_count <= SHOWN_HOST_COUNT_MAX;
    unsigned hidden_count = 0;
    struct host_row row;
    for (unsigned i = 0; i < view->host_count; i++) {
        fill_row(admin, next, &view->hosts[i], &row);
        table_fit(columns, &row);
    }
    table_print(columns, NULL, to);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!status_shows_host(admin, view, host))
            continue;
        fill_row(admin, next, host, &row);
        if (shows_all || row.verdict.is_notable)
            table_print(columns, &row, to);
        else
            hidden_count++;
    }
    if (hidden_count > 0)
        fprintf(to, "(%u host%s up without a problem; to see all, add --verbose)\n", hidden_count,
                hidden_count == 1 ? " is" : "s are");
}

static void print_stuck_intent(FILE *to, const struct cluster_view *view)
{
    char text[STUCK_TEXT_BYTES];
    if (!find_stuck_intent(view, text))
        return;
    fputs("warning: ", to);
    escape_print_message(to, text);
    fputc('\n', to);
}

static void print_late_expiry(FILE *to, const struct host_asked *latest)
{
    if (latest)
        fprintf(to,
                "warning: expiry is %" PRIu64 " s behind on %s, so expired keys may still be readable. It catches up "
                "by itself, unless a shard has no quorum or the key is lost\n",
                latest->status.expiry_late_s.value, latest->id.text);
}

void status_print_moves(FILE *to, const struct admin *admin, const struct cluster_status *status)
{
    const struct cluster_view *view = &status->view;
    rebalancing_print(to, view);
    if (!admin->pool_name) {
        rebuild_print(to, view, &status->awaited);
        first_map_print(to, view->shards.map, &status->first_map);
    }
}

void status_print_warnings(FILE *to, const struct admin *admin, const struct cluster_status *status,
                           const struct restore_state *restore)
{
    const struct cluster_view *view = &status->view;
    findings_print_warnings(to, admin->inquiry->cluster, view);
    tombstones_print(to, view, admin->inquiry->map, admin->call->flags.verbose);
    capacity_print_warning(to, view);
    print_stuck_intent(to, view);
    if (restore && restore->is_open)
        open_restore_print(to, restore);
    print_late_expiry(to, status->late_host);
}

void status_print_health(FILE *to, const struct cluster_status *status, const struct restore_state *restore)
{
    fputs(health_word(status->health, findings_is_only_full(&status->view)), to);
    fputs(restore && restore->is_open ? ", half restored" : "", to);
}

void status_print(const struct admin *admin, const struct cluster_status *status, const struct restore_state *restore)
{
    const struct cluster_view *view = &status->view;
    const struct call *call = admin->call;
    struct hinted hinted;
    FILE *to = hinted_open(&hinted, call, stdout);
    print_hosts(to, admin, view, &status->next);
    fputc('\n', to);
    pools_print(to, &status->next, call->flags.verbose);
    status_print_moves(to, admin, status);
    fputc('\n', to);
    status_print_warnings(to, admin, status, restore);
    bool has_command = hinted_close(&hinted);
    census_print(stdout, view, &status->census, call->flags.verbose);
    census_print_scrubs(stdout, view);
    status_print_security(hinted_open(&hinted, call, stdout), status);
    has_command |= hinted_close(&hinted);
    has_command |= next_step_show(call, &status->next);
    if (has_command && view_has_limited_key(view))
        printf("note: your key has the role %s; the commands above need an admin's key (--secret FILE)\n",
               role_name(hosts_role(view->hosts, view->host_count)));
    printf("%s %s: ", admin->inquiry->pool ? "pool" : "cluster",
           admin->inquiry->pool ? admin->inquiry->pool->name : admin->inquiry->cluster->name);
    status_print_health(stdout, status, restore);
    putchar('\n');
}

/* ---------------------------------------------------------------- JSON */

static void print_slowness_json(struct json_writer *json, struct slowness slowness)
{
    if (!slowness.cause) {
        json_null(json, "slow");
        return;
    }
    json_begin_object(json, "slow");
    json_string(json, "cause", slow_cause_name(slowness.cause));
    json_uint(json, "own_us", slowness.own_us);
    json_uint(json, "peers_us", slowness.peers_us);
    json_end_object(json);
}

static void print_facts_json(struct json_writer *json, const struct cluster_view *view, const struct host_asked *host,
                             const struct host_findings *findings)
{
    if (host->status.free_bytes.is_known)
        json_uint(json, "free_bytes", host->status.free_bytes.value);
    else
        json_null(json, "free_bytes");
    json_bool(json, "full", findings->is_full);
    json_bool(json, "other_cluster", findings->state == MEMBER_FOREIGN);
    json_uint(json, "damaged", host->status.damaged_count.value);
    json_begin_array(json, "cannot_reach");
    for (unsigned i = 0; i < view->host_count; i++)
        if (findings_is_cut(view, host, &view->hosts[i]))
            json_string(json, NULL, view->hosts[i].id.text);
    json_end_array(json);
    json_bool(json, "fenced", findings->state == MEMBER_FENCED);
    json_bool(json, "waiting", findings->state == MEMBER_WAITING);
    json_bool(json, "files_lost", host_has_lost_files(host));
    print_slowness_json(json, host_slowness(view->hosts, view->host_count, host));
    if (host->status.repair.shards.text)
        lack_print_json(json, "lacks", findings_lack(view, host));
    else
        json_null(json, "lacks");
}

static void print_host_json(struct json_writer *json, const struct cluster_view *view, const struct host_asked *host)
{
    const struct host_findings findings = findings_of_host(view, host);
    const struct map_host *mapped = view_find_in_map(view, host);
    const struct host_slots slots = host_slots_of(view, host);
    char machine[ADDRESS_BYTES_MAX + 1];
    json_begin_object(json, NULL);
    json_string(json, "id", host->id.text);
    json_string(json, "address", host->address);
    json_string(json, "state", member_state_row(findings.state)->name);
    json_uint(json, "round_trip_us", host->round_trip_us);
    print_facts_json(json, view, host, &findings);
    json_bool(json, "nearly_full", host_is_nearly_full(host));
    json_string(json, "rack", mapped ? mapped->rack : "");
    json_string(json, "machine", map_machine_of(view->shards.map, &host->id, host->address, machine));
    json_uint(json, "slots", slots.count);
    json_uint(json, "wanted_slots", slots.wanted_count);
    /* A host's status is copied unparsed into our document, so check that it looks like a JSON object. */
    const size_t bytes = host->text ? strlen(host->text) : 0;
    const bool is_object =
        bytes >= 2 && host->text[0] == '{' && host->text[bytes - 1] == '}' && utf8_is_valid(host->text, bytes);
    json_raw(json, "status", is_object ? host->text : NULL);
    json_end_object(json);
}

static void print_shard_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                             const struct shard *shard)
{
    const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
    json_begin_object(json, name);
    json_uint(json, "shard", shard->shard);
    json_string(json, "pool", shard->pool->name);
    json_string(json, "health", health_json_name(health.health));
    json_uint(json, "up", voters_count(health.current.up));
    json_int(json, "tolerance_now", health.spare_count);
    print_config_json(json, "config", shard->has_current ? &shard->current : NULL);
    print_config_json(json, "pending", shard->has_pending ? &shard->pending : NULL);
    json_bool(json, "can_read", health.read_spare_count >= 0);
    json_bool(json, "can_write", health.write_spare_count >= 0);
    json_int(json, "read_tolerance", health.read_spare_count);
    json_int(json, "write_tolerance", health.write_spare_count);
    json_int(json, "machine_tolerance", machine_health_of_shard(view->shards.map, shard, &health).spare_count);
    json_string(json, "change", change_state_name(health.change));
    json_bool(json, "has_lost_values", health.has_lost_values);
    print_members_json(json, "lacking", &shard->current, health.current.lacking);
    json_end_object(json);
}

static void print_map_json(struct json_writer *json, const struct cluster_view *view)
{
    const struct shard *shard = shards_find(&view->shards, MAP_SHARD);
    if (!shard) {
        json_null(json, "map");
        return;
    }
    json_begin_object(json, "map");
    json_uint(json, "serial", view->shards.map->serial);
    json_bool(json, "weaker_than_pools", shards_find_stronger_than_map(&view->shards) != NULL);
    print_shard_json(json, "shard", view, shard);
    json_end_object(json);
}

void status_print_json(const struct admin *admin, const struct cluster_status *status,
                       const struct restore_state *restore)
{
    const struct cluster_view *view = &status->view;
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "cluster", admin->inquiry->cluster->name);
    json_string(&json, "health", health_json_name(status->health));
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < view->host_count; i++)
        if (status_shows_host(admin, view, &view->hosts[i]))
            print_host_json(&json, view, &view->hosts[i]);
    json_end_array(&json);
    json_begin_array(&json, "shards");
    for (unsigned i = 0; i < view->shards.count; i++)
        if (view->shards.at[i].is_selected && view->shards.at[i].shard != MAP_SHARD)
            print_shard_json(&json, NULL, view, &view->shards.at[i]);
    json_end_array(&json);
    print_map_json(&json, view);
    pools_print_json(&json, view);
    if (!admin->pool_name) {
        rebuild_print_json(&json, "auto_rebuild", view, &status->awaited);
        first_map_print_json(&json, "first_map_waits_for", view->shards.map, &status->first_map);
    }
    census_print_json(&json, view, &status->census);
    print_security_json(&json, status);
    open_restore_print_json(&json, restore);
    next_step_write_json(&json, "next", admin->call, &status->next);
    char digest[CONFIG_ID_TEXT_BYTES];
    json_string(&json, "genesis", config_id_print(admin->inquiry->cluster->digest, digest));
    json_end_document(&json);
}
