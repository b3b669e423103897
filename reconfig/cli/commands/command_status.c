/* areg-reconfig status and ok-to-stop: show the health of the cluster, and how many more hosts may fail. */
#include "client/health/balance.h"
#include "client/health/findings.h"
#include "client/health/health.h"
#include "client/health/settle.h"
#include "core/cli/table.h"
#include "core/minmax.h"
#include "core/os/clock.h"
#include "core/text/escape.h"
#include "core/text/json.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/exposure.h"
#include "reconfig/cli/print/census_text.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/hinted.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/cli/print/pool_text.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/tombstones.h"
#include "reconfig/run/checks.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Hosts compare their allow-lists once a second, so a difference that lasts this long does not heal by itself. */
#define DRIFT_NS UINT64_C(3000000000)
#define DRIFT_LOOK_NS UINT64_C(200000000)

/* Of more hosts, the table has only those with a problem. */
enum { SHOWN_HOST_COUNT_MAX = 32 };

/* NULL also until the map is founded. */
static const struct map_host *find_in_map(const struct cluster_view *view, const struct host_asked *host)
{
    const struct map *map = shards_founded_map(&view->shards);
    const int position = map ? map_host_index(map, &host->id) : -1;
    return position < 0 ? NULL : &map->hosts[position];
}

/* ---------------------------------------------------------------- security */

/* The hosts whose allow-lists stay different or unconfirmed. */
struct drift {
    unsigned count;
    struct host_id ids[HOST_COUNT_MAX];
};

static void note_drift(const struct host_asked *hosts, unsigned host_count, struct drift *drift)
{
    bool is_adrift[DEALER_COUNT_MAX];
    hosts_find_adrift(hosts, host_count, is_adrift);
    drift->count = 0;
    for (unsigned i = 0; i < host_count && drift->count < HOST_COUNT_MAX; i++)
        if (is_adrift[i])
            drift->ids[drift->count++] = hosts[i].id;
}

static void find_drift(const struct admin *admin, const struct cluster_view *view, struct drift *drift)
{
    const uint64_t until_ns = inquiry_polling_end_ns(admin->inquiry, DRIFT_NS);
    note_drift(view->hosts, view->host_count, drift);
    while (drift->count > 0 && clock_now_ns() < until_ns) {
        unsigned host_count;
        inquiry_pause(admin->inquiry, u64_min(DRIFT_LOOK_NS, admin->inquiry->timeout_ns / 8));
        struct host_asked *hosts = view_ask_again(admin->inquiry, view, inquiry_answer_ns(admin->inquiry), &host_count);
        if (hosts)
            note_drift(hosts, host_count, drift);
        hosts_free(hosts, host_count);
    }
}

/* Whether this is the first host key with its name, and no member has that name. */
static bool is_spare_host(const struct cluster_view *view, unsigned index)
{
    const struct allow_record *records = view->list->records;
    struct host_id id;
    if (records[index].is_removed || records[index].grant.role != ROLE_HOST || view->shards.unknown_count > 0)
        return false;
    for (unsigned i = 0; i < index; i++)
        if (!records[i].is_removed && records[i].grant.role == ROLE_HOST &&
            strcmp(records[i].name, records[index].name) == 0)
            return false;
    if (!host_id_parse(records[index].name, &id))
        return false;
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, &id);
    return !host || (host->membership_count == 0 && !find_in_map(view, host));
}

static void print_security(FILE *to, const struct cluster_view *view, const struct drift *drift)
{
    fprintf(to, "security: %s\n", exposure_sentence(exposure_of(view->hosts, view->host_count)));
    for (unsigned i = 0; i < drift->count; i++)
        fprintf(to,
                "  warning: the allow-list of %s differs from the others or is not confirmed; check that the host "
                "reaches them\n",
                drift->ids[i].text);
    for (unsigned i = 0; view->list && i < view->list->record_count; i++)
        if (is_spare_host(view, i))
            fprintf(
                to,
                "  warning: %s is no member, but its key has full access; if it is retired: areg-reconfig allow del "
                "%s; if it is new: areg-reconfig host add %s@ADDRESS\n",
                view->list->records[i].name, view->list->records[i].name, view->list->records[i].name);
}

static void print_security_json(struct json_writer *json, const struct cluster_view *view, const struct drift *drift)
{
    json_begin_object(json, "security");
    exposure_print_json(json, exposure_of(view->hosts, view->host_count));
    json_begin_array(json, "lists_differ");
    for (unsigned i = 0; i < drift->count; i++)
        json_string(json, NULL, drift->ids[i].text);
    json_end_array(json);
    json_begin_array(json, "listed_non_members");
    for (unsigned i = 0; view->list && i < view->list->record_count; i++)
        if (is_spare_host(view, i))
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
    char state[STATE_TEXT_BYTES + 64];
    bool is_notable;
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

static void fill_row(const struct admin *admin, const struct next_step *next, const struct host_asked *host,
                     struct host_row *row)
{
    const struct cluster_view *view = next->view;
    const struct host_findings findings = findings_of_host(view, host);
    const bool is_red = (findings.state != MEMBER_UP || findings.is_full) && stream_is_lively(stdout);
    const struct map_host *mapped = find_in_map(view, host);
    const struct host_slots slots = host_slots_of(view, host);
    const bool is_leaving = shards_founded_map(&view->shards) && (!mapped || mapped->is_leaving);
    const bool is_catching_up = findings_lack(view, host).is_catching_up;
    char state_text[STATE_TEXT_BYTES];
    *row = (struct host_row){.is_notable = findings.state != MEMBER_UP || findings.is_full || is_catching_up ||
                                           is_leaving || host_is_nearly_full(host)};
    snprintf(row->rack, sizeof row->rack, "%s", mapped && mapped->rack[0] ? mapped->rack : "-");
    snprintf(row->slots, sizeof row->slots, slots.count == slots.wanted_count ? "%u" : "%u -> %u", slots.count,
             slots.wanted_count);
    snprintf(row->id, sizeof row->id, "%s", host->id.text);
    snprintf(row->address, sizeof row->address, "%s", host->address);
    if (host->status.used_bytes.is_known)
        units_print_bytes(host->status.used_bytes.value, row->used);
    if (host->status.free_bytes.is_known)
        units_print_bytes(host->status.free_bytes.value, row->free);
    snprintf(row->state, sizeof row->state, "%s%s%s%s%s%s%s", is_red ? "\033[31m" : "",
             state_text_of(findings.state, host, rebuilds(admin, next, &host->id), state_text),
             findings.is_full ? ", full" : "", is_catching_up ? ", catching up" : "", is_red ? "\033[0m" : "",
             is_leaving ? ", leaving" : "", host->status.skips_sync ? ", sync none" : "");
}

/* The members of the selected shards, and the other hosts of the map unless a pool is selected. */
static bool is_shown(const struct admin *admin, const struct cluster_view *view, const struct host_asked *host)
{
    return findings_of_host(view, host).is_member || (!admin->pool_name && find_in_map(view, host));
}

static void print_hosts(FILE *to, const struct admin *admin, const struct cluster_view *view,
                        const struct next_step *next)
{
    const struct column state = {"state", -5, offsetof(struct host_row, state)};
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
        if (!is_shown(admin, view, host))
            continue;
        fill_row(admin, next, host, &row);
        if (shows_all || row.is_notable)
            table_print(columns, &row, to);
        else
            hidden_count++;
    }
    if (hidden_count > 0)
        fprintf(to, "(%u host%s up without a problem; to see all, add --verbose)\n", hidden_count,
                hidden_count == 1 ? " is" : "s are");
}

static void print_older_hosts(const struct cluster_view *view)
{
    unsigned count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_is_there(host) && !host->hello.knows_maps)
            printf("%s %s", count++ ? "" : "hosts with a release before 0.2.0:", host->id.text);
    fputs(count > 0 ? "\n" : "", stdout);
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

static void print_late_expiry(const struct cluster_view *view)
{
    enum { LATE_S_MIN = 5 };
    const struct host_asked *latest = NULL;
    uint64_t latest_s = LATE_S_MIN;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const uint64_t late_s = host->status.expiry_late_s.value;
        if (late_s >= latest_s) {
            latest = host;
            latest_s = late_s;
        }
    }
    if (latest)
        printf("warning: expiry is %" PRIu64 " s behind on %s, so expired keys may still be readable. It catches up by "
               "itself, unless a shard has no quorum or the key is lost\n",
               latest_s, latest->id.text);
}

static void print_text_status(const struct admin *admin, const struct cluster_view *view, const struct drift *drift)
{
    const struct call *call = admin->call;
    struct next_step step;
    struct hinted hinted;
    next_step_take(view, admin->pool_name, &step);
    FILE *to = hinted_open(&hinted, call, stdout);
    print_hosts(to, admin, view, &step);
    fputc('\n', to);
    pools_print(to, &step, call->flags.verbose);
    rebalancing_print(to, view);
    fputc('\n', to);
    findings_print_warnings(to, admin->inquiry->cluster, view);
    tombstones_print(to, view, admin->inquiry->map, call->flags.verbose);
    capacity_print_warning(to, view);
    print_stuck_intent(to, view);
    bool has_command = hinted_close(&hinted);
    print_older_hosts(view);
    print_late_expiry(view);
    struct census census;
    census_take(view, &census);
    census_print(stdout, view, &census, call->flags.verbose);
    census_print_scrubs(stdout, view);
    print_security(hinted_open(&hinted, call, stdout), view, drift);
    has_command |= hinted_close(&hinted);
    has_command |= next_step_show(call, &step);
    if (has_command && view_has_limited_key(view))
        printf("note: your key has the role %s; the commands above need an admin's key (--secret FILE)\n",
               role_name(hosts_role(view->hosts, view->host_count)));
    printf("%s %s: %s\n", admin->inquiry->pool ? "pool" : "cluster",
           admin->inquiry->pool ? admin->inquiry->pool->name : admin->inquiry->cluster->name,
           health_word(findings_worst_health(view), findings_is_only_full(view)));
}

/* ---------------------------------------------------------------- JSON */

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
    if (host->status.can_scrub)
        lack_print_json(json, "lacks", findings_lack(view, host));
    else
        json_null(json, "lacks");
}

static void print_host_json(struct json_writer *json, const struct cluster_view *view, const struct host_asked *host)
{
    const struct host_findings findings = findings_of_host(view, host);
    const struct map_host *mapped = find_in_map(view, host);
    const struct host_slots slots = host_slots_of(view, host);
    json_begin_object(json, NULL);
    json_string(json, "id", host->id.text);
    json_string(json, "address", host->address);
    json_string(json, "state", member_state_row(findings.state)->name);
    json_uint(json, "round_trip_us", host->round_trip_us);
    print_facts_json(json, view, host, &findings);
    json_bool(json, "nearly_full", host_is_nearly_full(host));
    json_string(json, "rack", mapped ? mapped->rack : "");
    json_uint(json, "slots", slots.count);
    json_uint(json, "wanted_slots", slots.wanted_count);
    /* A host's status is copied unparsed into our document, so check that it looks like a JSON object. */
    const size_t bytes = host->text ? strlen(host->text) : 0;
    const bool is_object =
        bytes >= 2 && host->text[0] == '{' && host->text[bytes - 1] == '}' && json_is_utf8(host->text, bytes);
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
    print_shard_json(json, "shard", view, shard);
    json_end_object(json);
}

static void print_json_status(const struct admin *admin, const struct cluster_view *view, const struct drift *drift)
{
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "cluster", admin->inquiry->cluster->name);
    json_string(&json, "health", health_json_name(findings_worst_health(view)));
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < view->host_count; i++)
        if (is_shown(admin, view, &view->hosts[i]))
            print_host_json(&json, view, &view->hosts[i]);
    json_end_array(&json);
    json_begin_array(&json, "shards");
    for (unsigned i = 0; i < view->shards.count; i++)
        if (view->shards.at[i].is_selected && view->shards.at[i].shard != MAP_SHARD)
            print_shard_json(&json, NULL, view, &view->shards.at[i]);
    json_end_array(&json);
    print_map_json(&json, view);
    pools_print_json(&json, view);
    struct census census;
    census_take(view, &census);
    census_print_json(&json, view, &census);
    print_security_json(&json, view, drift);
    struct next_step step;
    next_step_take(view, admin->pool_name, &step);
    next_step_write_json(&json, "next", admin->call, &step);
    char digest[CONFIG_ID_TEXT_BYTES];
    json_string(&json, "genesis", config_id_print(admin->inquiry->cluster->digest, digest));
    json_end_document(&json);
}

static enum exit_code show_status(const struct admin *admin, struct cluster_view *view)
{
    struct drift drift;
    settle_view(admin->inquiry, view);
    const enum exit_code code = admin_fail(admin, view_ask_lost(admin->inquiry, view));
    if (code)
        return code;
    find_drift(admin, view, &drift);
    admin->call->hint->values[HINT_POOL] = admin->pool_name;
    if (view_has_limited_key(view))
        admin->call->hint->values[HINT_SECRET] = NULL; /* The suggested commands would be denied. */
    if (admin->call->flags.json)
        print_json_status(admin, view, &drift);
    else
        print_text_status(admin, view, &drift);
    return health_exit_code(findings_worst_health(view));
}

static enum exit_code run_status(struct call *call)
{
    struct admin *admin = call->own;
    enum exit_code code;
    if (!call_parse(call, NULL, &code))
        return code;
    if (admin->call->word_count > 0)
        admin->pool_name = admin->call->words[0];
    struct cluster_view view;
    code = admin_take_view(admin, VIEW_MEMBERS_LIST, &view);
    if (!code)
        code = shards_check_access(admin, &view.shards);
    if (!code)
        code = show_status(admin, &view);
    view_drop(&view);
    return code;
}

const struct command command_status = {
    .name = "status",
    .synopsis = "status [FLAG...] [POOL]",
    .summary = "show hosts, pools, and how many more hosts may fail",
    .text =
        "Show the hosts, the rebalancing, and for each pool how many more hosts may fail. Shards that are not healthy\n"
        "are shown with their configurations and members; with --verbose, all are. Hosts from 80 % on get a warning,\n"
        "and so does a cluster that has no room to repair the loss of its largest host.\n\n"
        "The tolerance is lowered by full and fenced hosts, hosts that cannot reach each\n"
        "other, and fragments that hosts have found to be damaged or missing. Also show lost values (with --verbose\n"
        "also others that lack fragments), the last scrub, and whether the cluster is open to everybody. If\n"
        "something needs an admin, the line \"next\" names the step that keeps the most data.\n\n"
        "Exit code: 0 healthy, 10 degraded (tolerates fewer failures than the code, or lacks fragments), 11 at risk\n"
        "(the next failure may stop reads or writes, or lose a value), 12 unavailable (something cannot be read or\n"
        "written now, lost values included) or full. For all others see areg-reconfig --help.",
    .examples = "  areg-reconfig status\n"
                "  areg-reconfig status meta\n"
                "  areg-reconfig status --json | jq '.shards[] | select(.pending) | .shard'\n",
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_status,
};

/* ---------------------------------------------------------------- ok-to-stop */

static const char *admin_remark(const struct cluster_view *view)
{
    return view_has_limited_key(view) ? " (that needs an admin's key)" : "";
}

static enum exit_code refuse_stop(const struct admin *admin, const struct cluster_view *view, const struct shard *shard,
                                  const struct shard_health *health, enum shortage shortage)
{
    char why[2 * MEMBER_COUNT_MAX * (HOST_ID_BYTES_MAX + 1) + 256] = "";
    if (!shard->has_current)
        return call_fail(admin->call, EXIT_CODE_UNAVAILABLE, "%s: %s", shard_name(shard).text, shard->detail);
    FILE *text = fmemopen(why, sizeof why, "w");
    if (text) {
        findings_print_refusal(text, shard, health, shortage);
        fclose(text);
    }
    return call_fail(admin->call, EXIT_CODE_REFUSED, "no: %s %s%s", shard_name(shard).text, why,
                     shortage == SHORTAGE_FRAGMENTS ? admin_remark(view) : "");
}

/* The judgement assumes that all lacking members lack the same value, and knows nothing of older hosts' fragments. */
static void warn_of_doubts(const struct admin *admin, const struct cluster_view *view, const struct host_id *ids)
{
    unsigned lacking_count = 0;
    bool is_one_stopped = false;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const bool is_lacking = lack_is_open(findings_lack(view, host));
        lacking_count += is_lacking;
        for (unsigned i = 0; i < admin->call->word_count; i++)
            is_one_stopped |= is_lacking && host_id_equal(&host->id, &ids[i]);
        if (host->status.damaged_count.value > 0 && !host->status.can_scrub)
            call_warn(admin->call, "%s has met damaged fragments: their values may need the hosts that you stop",
                      host->id.text);
    }
    if (is_one_stopped && lacking_count > admin->call->word_count)
        call_warn(admin->call,
                  "other hosts lack fragments, too: their values may need the hosts that you stop; if "
                  "you can, first run: areg-reconfig repair%s",
                  admin_remark(view));
}

static void print_consent_json(enum health health)
{
    struct json_writer json = json_begin_document(stdout);
    json_bool(&json, "ok", true);
    json_string(&json, "health", health_json_name(health));
    json_end_document(&json);
}

static enum exit_code check_stop(const struct admin *admin, struct cluster_view *view, const struct host_id *ids)
{
    const unsigned id_count = admin->call->word_count;
    settle_view(admin->inquiry, view);
    enum health worst = findings_worst_health(view); /* A host that stops no longer reports its lost values. */
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        if (!shard->is_selected)
            continue;
        const struct shard_health health = shard_health(shard, view->hosts, view->host_count, ids, id_count);
        const enum shortage shortage = shard_shortage(shard, view->hosts, view->host_count, ids, id_count);
        if (shortage)
            return refuse_stop(admin, view, shard, &health, shortage);
        worst = health.health > worst ? health.health : worst;
    }
    warn_of_doubts(admin, view, ids);
    if (admin->call->flags.json)
        print_consent_json(worst);
    else if (worst == HEALTH_STOPPED)
        call_print(admin->call, stdout,
                   "yes: something is %s already (see areg-reconfig status), and no shard loses what it needs\n",
                   health_word(worst, findings_is_only_full(view)));
    else
        printf("yes: all shards stay available; meanwhile the cluster is %s\n", health_name(worst));
    return EXIT_CODE_OK;
}

static enum exit_code run_ok_to_stop(struct call *call)
{
    struct admin *admin = call->own;
    enum exit_code code;
    struct host_id ids[ADMIN_WORD_COUNT_MAX];
    struct cluster_view view = {0};
    if (!call_parse(call, NULL, &code))
        return code;
    code = admin_parse_hosts(admin, ids);
    if (!code)
        code = admin_take_view(admin, VIEW_MEMBERS, &view);
    if (!code)
        code = shards_check_access(admin, &view.shards);
    if (!code)
        code = view_check_members(admin, &view, ids);
    if (!code)
        code = check_stop(admin, &view, ids);
    view_drop(&view);
    return code;
}

const struct command command_ok_to_stop = {
    .name = "ok-to-stop",
    .synopsis = "ok-to-stop [FLAG...] HOST...",
    .summary = "check whether hosts may be stopped for a while",
    .text = "Check whether every shard can still read and write while these hosts are stopped, besides those that are\n"
            "down, fenced, full or cut off from others, and whether every value keeps enough fragments. Values that\n"
            "are lost already do not count. A host that is full or lacks fragments may stop while a quorum remains.\n\n"
            "Exit code: 0 yes, 9 no (the shard that would become unavailable is named), 3 a host is not a member.",
    .examples = "  areg-reconfig ok-to-stop s2 && ssh s2 systemctl restart aregd\n",
    .word_count_min = 1,
    .word_count_max = ADMIN_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_ok_to_stop,
};
