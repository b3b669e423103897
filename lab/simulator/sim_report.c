#include "lab/simulator/sim_report.h"

#include "core/cluster/cluster.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <string.h>

static double ratio(uint64_t a, uint64_t b)
{
    return b ? (double)a / (double)b : 0;
}

/* ---------------------------------------------------------------- text */

static void sim_report_setting(const struct sim_options *drawn, FILE *to)
{
    char code[CODE_TEXT_BYTES];
    char bytes[UNITS_TEXT_BYTES];
    code_print(drawn->code, code);
    fprintf(to, "settings  %s on %u hosts, delta %u; %u clients with depth %u, %u keys, values up to %s", code,
            drawn->host_count, drawn->delta, drawn->client_count, drawn->depth, drawn->key_count,
            units_print_bytes(drawn->value_bytes_max, bytes));
    if (drawn->shard_count > 1)
        fprintf(to, "; %u shards", drawn->shard_count);
    if (drawn->pool_count > 1)
        fprintf(to, "; %u pools", drawn->pool_count);
    if (drawn->reconfigurer_count)
        fprintf(to, "; %u reconfigurers, %u spare hosts", drawn->reconfigurer_count, drawn->spare_count);
    if (drawn->pool != SIM_POOL_PLAIN)
        fprintf(to, "; %s%s", drawn->pool == SIM_POOL_DECIDED ? "" : "switches to ",
                pool_kind_name(drawn->is_transactional ? POOL_TRANSACTIONAL : POOL_DECIDED));
    if (drawn->roles == SIM_ROLES_ON)
        fprintf(to, "; roles");
    if (drawn->repairs == SIM_REPAIRS_ON)
        fprintf(to, "; repairs");
    if (drawn->map == SIM_MAP_ON)
        fprintf(to, "; a map with %u admins", drawn->editor_count);
    fputc('\n', to);
}

static void print_faults(const uint64_t counts[FAULT_COUNT], uint32_t enabled, FILE *to)
{
    fprintf(to, "faults   ");
    for (unsigned i = 0; i < FAULT_COUNT; i++)
        if (enabled >> i & 1)
            fprintf(to, " %s %" PRIu64, fault_name((enum fault)i), counts[i]);
    fprintf(to, "%s\n", enabled ? "" : " none");
}

static void print_outcomes(const char *name, const struct sim_outcomes *outcomes, FILE *to)
{
    fprintf(to, "%-9s ok %" PRIu64, name, outcomes->ok);
    if (outcomes->not_found)
        fprintf(to, ", not found %" PRIu64, outcomes->not_found);
    if (outcomes->stale)
        fprintf(to, ", stale base %" PRIu64, outcomes->stale);
    fprintf(to, ", failed %" PRIu64 ", unknown %" PRIu64 "\n", outcomes->failed, outcomes->unknown);
}

static void print_reconfigurations(const struct sim_reconfigurations *counts, FILE *to)
{
    char bytes[UNITS_TEXT_BYTES];
    if (counts->begun == 0 && counts->decided == 0)
        return;
    fprintf(to,
            "changes   started %" PRIu64 ": ok %" PRIu64 ", stale plan %" PRIu64 ", failed %" PRIu64
            ", unknown %" PRIu64 "; configurations decided %" PRIu64 ", finalized %" PRIu64 " (%" PRIu64
            " by a process other than the proposer); %" PRIu64 " registers moved, %s\n",
            counts->begun, counts->ok, counts->stale, counts->failed, counts->unknown, counts->decided,
            counts->finalized, counts->taken_over, counts->registers_moved,
            units_print_bytes(counts->bytes_moved, bytes));
}

static void print_decided(const struct sim_decided *counts, FILE *to)
{
    if (counts->runs == 0)
        return;
    fprintf(to, "decided   pools %" PRIu64 " (%" PRIu64 " by a switch), operations %" PRIu64 "\n", counts->runs,
            counts->switches, counts->op_count);
    if (counts->timed_runs + counts->compacted_runs + counts->long_queue_runs > 0)
        fprintf(to, "runs      with TTLs %" PRIu64 ", with compactions %" PRIu64 ", with a long queue %" PRIu64 "\n",
                counts->timed_runs, counts->compacted_runs, counts->long_queue_runs);
    print_outcomes("cas", &counts->conditional, to);
    if (counts->calls.ok > 0)
        print_outcomes("calls", &counts->calls, to);
    if (counts->followers > 0)
        fprintf(to, "          added to a combined write %" PRIu64 "\n", counts->followers);
    if (counts->timed.ok > 0)
        print_outcomes("ttl", &counts->timed, to);
    if (counts->txn_runs > 0) {
        print_outcomes("txns", &counts->txns, to);
        fprintf(to,
                "          runs %" PRIu64 ", tries %" PRIu64 ", repeated requests %" PRIu64 ", writes by hosts %" PRIu64
                "\n",
                counts->txn_runs, counts->txn_tries, counts->txn_repeats, counts->txn_cleanups);
    }
    if (counts->leases > 0)
        fprintf(to, "leases    obtained or renewed %" PRIu64 "\n", counts->leases);
    if (counts->records_appended == 0)
        return;
    print_outcomes("appends", &counts->appends, to);
    fprintf(to, "records   appended %" PRIu64 ", read %" PRIu64 "; trims %" PRIu64 "\n", counts->records_appended,
            counts->records_read, counts->trims);
}

static void print_watches(const struct sim_watch_counts *counts, FILE *to)
{
    if (counts->runs > 0)
        fprintf(to,
                "watchers  runs %" PRIu64 "; changes delivered %" PRIu64 ", outages reported %" PRIu64
                "; keys compared at rest %" PRIu64 "\n",
                counts->runs, counts->changes, counts->outages, counts->compared);
}

static void print_audits(const struct sim_audit_counts *counts, FILE *to)
{
    if (counts->statuses > 0)
        fprintf(to,
                "tolerance statuses %" PRIu64 ", values checked %" PRIu64 "; hosts destroyed %" PRIu64
                ", values read afterwards %" PRIu64 "\n",
                counts->statuses, counts->values, counts->hosts_destroyed, counts->values_read);
}

static void print_sessions(const struct sim_session_counts *counts, FILE *to)
{
    if (counts->runs > 0)
        fprintf(to,
                "sessions  runs %" PRIu64 "; hits after a stat %" PRIu64 ", without a message %" PRIu64
                "; tokens passed %" PRIu64 "\n",
                counts->runs, counts->checked, counts->hits, counts->tokens);
}

static void print_objects(const struct sim_object_counts *counts, FILE *to)
{
    if (counts->runs > 0)
        fprintf(to,
                "objects   runs %" PRIu64 "; calls ok %" PRIu64 ", unknown %" PRIu64 "; commits %" PRIu64
                ", bytes read %" PRIu64 ", entries listed %" PRIu64 ", keys collected %" PRIu64 "\n",
                counts->runs, counts->calls.ok, counts->calls.unknown, counts->commits, counts->read_bytes,
                counts->listed, counts->deleted_keys);
}

static void print_backups(const struct sim_backup_counts *counts, FILE *to)
{
    if (counts->runs > 0)
        fprintf(to,
                "backups   runs %" PRIu64 "; exports ok %" PRIu64 ", failed %" PRIu64 "; imports ok %" PRIu64
                ", with a skipped log %" PRIu64 ", failed %" PRIu64 "\n",
                counts->runs, counts->exports.ok, counts->exports.failed, counts->imports.ok, counts->imports.stale,
                counts->imports.failed);
}

static void print_roles(const struct sim_role_counts *counts, FILE *to)
{
    if (counts->runs == 0)
        return;
    fprintf(to,
            "roles     runs %" PRIu64 "; requests forged %" PRIu64 ", denied %" PRIu64 "; connections misled %" PRIu64
            ", refused %" PRIu64 "\n",
            counts->runs, counts->forged, counts->denied, counts->misled, counts->refused);
    fprintf(to, "settled   as found %" PRIu64 ", otherwise %" PRIu64 ", without result %" PRIu64 "\n",
            counts->settled[SETTLED_SAME], counts->settled[SETTLED_OTHER] + counts->settled[SETTLED_ABSENT],
            counts->settled[SETTLED_NOTHING]);
}

static void print_maps(const struct sim_map_counts *counts, FILE *to)
{
    if (counts->runs == 0)
        return;
    fprintf(to,
            "maps      runs %" PRIu64 "; maps %" PRIu64 ", hosts removed %" PRIu64 ", moved %" PRIu64
            ", pools created %" PRIu64 ", deleted %" PRIu64 "; operations in them %" PRIu64 " (%" PRIu64 " refused)\n",
            counts->runs, counts->maps, counts->hosts_removed, counts->hosts_moved, counts->pools_created,
            counts->pools_deleted, counts->pool_op_count, counts->refused_op_count);
    print_outcomes("commands", &counts->commands, to);
}

static void print_machines(const struct sim_report *report, FILE *to)
{
    const struct sim_machine_counts *counts = &report->machines;
    if (counts->runs == 0)
        return;
    fprintf(to, "hardware ");
    for (enum hardware_fault fault = 0; fault < HARDWARE_FAULT_COUNT; fault++)
        fprintf(to, " %s %" PRIu64, hardware_fault_name(fault), counts->faults[fault]);
    fprintf(to, "; empty starts %" PRIu64 "; losses of machines checked %" PRIu64 "\n", counts->empty_starts,
            report->audits.machine_losses);
    fprintf(to,
            "rebuilds  rounds %" PRIu64 "; hosts removed %" PRIu64 ", rebuilt in place %" PRIu64
            ", added again %" PRIu64 "; changes without a member %" PRIu64 "; runs healed %" PRIu64
            ", left to the admin %" PRIu64 "\n",
            counts->judgements, counts->removed, counts->in_place, counts->returned, counts->without_member,
            counts->healed, counts->held_up);
}

static void print_disasters(const struct sim_disasters *counts, FILE *to)
{
    if (counts->runs == 0)
        return;
    fprintf(to,
            "disasters runs %" PRIu64 " (lost hosts %" PRIu64 ", restore %" PRIu64 ", damage %" PRIu64
            "); all guarantees kept %" PRIu64 ", started over %" PRIu64 "\n",
            counts->runs, counts->with_lost_hosts, counts->with_restore, counts->with_damage, counts->without_lapse,
            counts->started_over);
    fprintf(to,
            "rescues   commands %" PRIu64 " (--force %" PRIu64 ", --on-lost %" PRIu64 "); values at rest kept %" PRIu64
            ", lost registers replaced %" PRIu64 ", hosts fenced %" PRIu64 "\n",
            counts->rescues, counts->forced, counts->with_on_lost, counts->values_kept, counts->registers_replaced,
            counts->hosts_fenced);
}

/* The lines that one run and a campaign have in common. */
static void print_counts(const struct sim_report *report, double seconds, uint32_t faults, FILE *to)
{
    char virtual[UNITS_TEXT_BYTES];
    const struct sim_copies *copies = &report->copies;
    fprintf(to, "events    %" PRIu64 " in %.2f s (%.0f per second), %s of virtual time\n", report->event_count, seconds,
            (double)report->event_count / seconds, units_print_duration(report->virtual_ns, virtual));
    print_faults(report->fault_counts, faults, to);
    print_outcomes("reads", &report->reads, to);
    print_outcomes("writes", &report->writes, to);
    print_reconfigurations(&report->reconfigurations, to);
    print_decided(&report->decided, to);
    print_watches(&report->watches, to);
    print_audits(&report->audits, to);
    print_sessions(&report->sessions, to);
    print_objects(&report->objects, to);
    print_backups(&report->backups, to);
    print_roles(&report->roles, to);
    print_maps(&report->maps, to);
    print_machines(report, to);
    print_disasters(&report->disasters, to);
    if (report->rebuilt_count > 0)
        fprintf(to, "repairs   fragments rebuilt %" PRIu64 "\n", report->rebuilt_count);
    if (report->late_read_count > 0)
        fprintf(to, "readers   late replies %" PRIu64 "\n", report->late_read_count);
    if (report->kept_read_count > 0)
        fprintf(to, "intents   reads kept by hosts %" PRIu64 "\n", report->kept_read_count);
    if (report->direct_taken_count + report->direct_declined_count > 0)
        fprintf(to, "direct    puts taken by members %" PRIu64 ", declined %" PRIu64 "\n", report->direct_taken_count,
                report->direct_declined_count);
    if (report->handoff_count > 0)
        fprintf(to, "handoffs  stored %" PRIu64 "\n", report->handoff_count);
    if (copies->fenced + copies->unnoticed > 0)
        fprintf(to, "copies    fenced %" PRIu64 ", unnoticed %" PRIu64 "\n", copies->fenced, copies->unnoticed);
}

void sim_report_text(const struct sim_report *report, double seconds, FILE *to)
{
    const uint64_t read_count = report->reads.ok + report->reads.not_found;
    const uint64_t write_count = report->writes.ok;
    sim_report_setting(&report->drawn, to);
    print_counts(report, seconds, report->drawn.faults, to);
    /* The bytes of these loads would count as those of the few reads and writes. */
    if (!report->drawn.objects && !report->drawn.has_backups && report->decided.txn_runs == 0 &&
        report->decided.calls.ok == 0)
        fprintf(
            to,
            "costs     per write: %.2f rounds, %.2f values sent; per read: %.2f rounds, %.2f values received; %" PRIu64
            " write-backs, %" PRIu64 " entries trimmed by force\n",
            ratio(report->write_rounds, write_count), ratio(report->payload_bytes_sent, report->write_bytes),
            ratio(report->read_rounds, read_count), ratio(report->payload_bytes_answered, report->read_bytes),
            report->write_back_count, report->trims_forced);
    fprintf(to, "trace     %016" PRIx64 "\n", report->trace_digest);
    if (report->broken[0])
        fprintf(to, "BROKEN    after %.6f ms: %s: %s\n", (double)report->broken_ns / 1e6, report->broken, report->why);
    else if (report->disasters.started_over > 0)
        fprintf(to, "verdict   no check failed; started over: only a new cluster could help\n");
    else if (report->disasters.runs > report->disasters.without_lapse)
        fprintf(to, "verdict   no check failed; some checks were suspended during the recovery\n");
    else
        fprintf(to, "verdict   every invariant held; linearizable by versions and by values%s\n",
                report->decided.txn_runs ? "; strictly serializable" : "");
}

void campaign_report_text(const struct campaign_result *result, FILE *to)
{
    const double seconds = (double)result->wall_ns / 1e9;
    fprintf(to, "seeds     %" PRIu64 " run, %" PRIu64 " broken\n", result->seed_count, result->broken_count);
    print_counts(&result->sum, seconds, FAULTS_ALL, to);
    for (unsigned i = 0; i < result->broken_kept; i++)
        fprintf(to, "BROKEN    seed %" PRIu64 ": %s: %s\n", result->broken[i].seed, result->broken[i].name,
                result->broken[i].why);
}

/* ---------------------------------------------------------------- JSON */

static void print_outcomes_json(struct json_writer *json, const char *name, const struct sim_outcomes *outcomes)
{
    json_begin_object(json, name);
    json_uint(json, "ok", outcomes->ok);
    json_uint(json, "not_found", outcomes->not_found);
    json_uint(json, "stale", outcomes->stale);
    json_uint(json, "failed", outcomes->failed);
    json_uint(json, "unknown", outcomes->unknown);
    json_end_object(json);
}

static void print_reconfigurations_json(struct json_writer *json, const struct sim_reconfigurations *counts)
{
    json_begin_object(json, "reconfigurations");
    json_uint(json, "begun", counts->begun);
    json_uint(json, "ok", counts->ok);
    json_uint(json, "stale", counts->stale);
    json_uint(json, "failed", counts->failed);
    json_uint(json, "unknown", counts->unknown);
    json_uint(json, "decided", counts->decided);
    json_uint(json, "finalized", counts->finalized);
    json_uint(json, "taken_over", counts->taken_over);
    json_uint(json, "registers_moved", counts->registers_moved);
    json_uint(json, "bytes_moved", counts->bytes_moved);
    json_end_object(json);
}

static void print_decided_json(struct json_writer *json, const struct sim_decided *counts)
{
    json_begin_object(json, "decided");
    json_uint(json, "pools", counts->runs);
    json_uint(json, "switches", counts->switches);
    json_uint(json, "operations", counts->op_count);
    print_outcomes_json(json, "cas", &counts->conditional);
    print_outcomes_json(json, "calls", &counts->calls);
    json_uint(json, "followers", counts->followers);
    json_uint(json, "leases", counts->leases);
    print_outcomes_json(json, "ttl", &counts->timed);
    json_uint(json, "ttl_runs", counts->timed_runs);
    json_uint(json, "compacted_runs", counts->compacted_runs);
    json_uint(json, "long_queue_runs", counts->long_queue_runs);
    print_outcomes_json(json, "txns", &counts->txns);
    json_uint(json, "txn_runs", counts->txn_runs);
    json_uint(json, "txn_tries", counts->txn_tries);
    json_uint(json, "txn_repeats", counts->txn_repeats);
    json_uint(json, "txn_cleanups", counts->txn_cleanups);
    print_outcomes_json(json, "appends", &counts->appends);
    json_uint(json, "records_appended", counts->records_appended);
    json_uint(json, "records_read", counts->records_read);
    json_uint(json, "trims", counts->trims);
    json_end_object(json);
}

static void print_watches_json(struct json_writer *json, const struct sim_watch_counts *counts)
{
    json_begin_object(json, "watchers");
    json_uint(json, "runs", counts->runs);
    json_uint(json, "changes", counts->changes);
    json_uint(json, "outages", counts->outages);
    json_uint(json, "compared", counts->compared);
    json_end_object(json);
}

static void print_audits_json(struct json_writer *json, const struct sim_audit_counts *counts)
{
    json_begin_object(json, "tolerance");
    json_uint(json, "statuses", counts->statuses);
    json_uint(json, "values_checked", counts->values);
    json_uint(json, "machine_losses_checked", counts->machine_losses);
    json_uint(json, "hosts_destroyed", counts->hosts_destroyed);
    json_uint(json, "values_read", counts->values_read);
    json_end_object(json);
}

static void print_sessions_json(struct json_writer *json, const struct sim_session_counts *counts)
{
    json_begin_object(json, "sessions");
    json_uint(json, "runs", counts->runs);
    json_uint(json, "checked", counts->checked);
    json_uint(json, "hits", counts->hits);
    json_uint(json, "tokens", counts->tokens);
    json_end_object(json);
}

static void print_objects_json(struct json_writer *json, const struct sim_object_counts *counts)
{
    json_begin_object(json, "objects");
    json_uint(json, "runs", counts->runs);
    json_uint(json, "commits", counts->commits);
    json_uint(json, "read_bytes", counts->read_bytes);
    json_uint(json, "listed", counts->listed);
    json_uint(json, "collected", counts->deleted_keys);
    json_end_object(json);
}

static void print_roles_json(struct json_writer *json, const struct sim_role_counts *counts)
{
    json_begin_object(json, "roles");
    json_uint(json, "runs", counts->runs);
    json_uint(json, "forged", counts->forged);
    json_uint(json, "denied", counts->denied);
    json_uint(json, "misled", counts->misled);
    json_uint(json, "refused", counts->refused);
    json_uint(json, "settled",
              counts->settled[SETTLED_SAME] + counts->settled[SETTLED_OTHER] + counts->settled[SETTLED_ABSENT]);
    json_end_object(json);
}

static void print_maps_json(struct json_writer *json, const struct sim_map_counts *counts)
{
    json_begin_object(json, "maps");
    json_uint(json, "runs", counts->runs);
    json_uint(json, "maps", counts->maps);
    json_uint(json, "hosts_removed", counts->hosts_removed);
    json_uint(json, "hosts_moved", counts->hosts_moved);
    json_uint(json, "pools_created", counts->pools_created);
    json_uint(json, "pools_deleted", counts->pools_deleted);
    json_end_object(json);
}

static void print_machines_json(struct json_writer *json, const struct sim_machine_counts *counts)
{
    json_begin_object(json, "machines");
    json_uint(json, "runs", counts->runs);
    json_begin_object(json, "faults");
    for (enum hardware_fault fault = 0; fault < HARDWARE_FAULT_COUNT; fault++)
        json_uint(json, hardware_fault_name(fault), counts->faults[fault]);
    json_end_object(json);
    json_uint(json, "empty_starts", counts->empty_starts);
    json_uint(json, "rounds", counts->judgements);
    json_uint(json, "hosts_removed", counts->removed);
    json_uint(json, "rebuilt_in_place", counts->in_place);
    json_uint(json, "added_again", counts->returned);
    json_uint(json, "changes_without_member", counts->without_member);
    json_uint(json, "healed", counts->healed);
    json_uint(json, "left_to_admin", counts->held_up);
    json_end_object(json);
}

static void print_disasters_json(struct json_writer *json, const struct sim_disasters *counts)
{
    json_begin_object(json, "disasters");
    json_uint(json, "runs", counts->runs);
    json_uint(json, "lost_hosts", counts->with_lost_hosts);
    json_uint(json, "restore", counts->with_restore);
    json_uint(json, "damage", counts->with_damage);
    json_uint(json, "guarantees_kept", counts->without_lapse);
    json_uint(json, "started_over", counts->started_over);
    json_uint(json, "rescues", counts->rescues);
    json_uint(json, "forced", counts->forced);
    json_uint(json, "on_lost", counts->with_on_lost);
    json_uint(json, "values_kept", counts->values_kept);
    json_uint(json, "registers_replaced", counts->registers_replaced);
    json_uint(json, "hosts_fenced", counts->hosts_fenced);
    json_end_object(json);
}

static void print_counts_json(struct json_writer *json, const struct sim_report *report)
{
    print_outcomes_json(json, "reads", &report->reads);
    print_outcomes_json(json, "writes", &report->writes);
    json_begin_object(json, "faults");
    for (unsigned i = 0; i < FAULT_COUNT; i++)
        json_uint(json, fault_name((enum fault)i), report->fault_counts[i]);
    json_end_object(json);
    print_reconfigurations_json(json, &report->reconfigurations);
    print_decided_json(json, &report->decided);
    print_watches_json(json, &report->watches);
    print_audits_json(json, &report->audits);
    print_sessions_json(json, &report->sessions);
    print_objects_json(json, &report->objects);
    print_roles_json(json, &report->roles);
    print_disasters_json(json, &report->disasters);
    print_maps_json(json, &report->maps);
    print_machines_json(json, &report->machines);
    json_begin_object(json, "copies");
    json_uint(json, "fenced", report->copies.fenced);
    json_uint(json, "unnoticed", report->copies.unnoticed);
    json_end_object(json);
}

static void print_drawn_json(struct json_writer *json, const struct sim_options *drawn)
{
    char code[CODE_TEXT_BYTES];
    json_uint(json, "seed", drawn->seed);
    json_string(json, "code", code_print(drawn->code, code));
    json_uint(json, "hosts", drawn->host_count);
    json_uint(json, "delta", drawn->delta);
    json_uint(json, "clients", drawn->client_count);
    json_uint(json, "depth", drawn->depth);
    json_uint(json, "keys", drawn->key_count);
    json_uint(json, "value_bytes_max", drawn->value_bytes_max);
    json_uint(json, "reconfigurers", drawn->reconfigurer_count);
    json_uint(json, "spares", drawn->spare_count);
}

void sim_report_json(const struct sim_report *report, double seconds, FILE *to)
{
    struct json_writer json = json_begin_document(to);
    print_drawn_json(&json, &report->drawn);
    json_uint(&json, "events", report->event_count);
    json_fixed(&json, "seconds", seconds, 3);
    json_uint(&json, "virtual_ns", report->virtual_ns);
    json_uint(&json, "packets", report->packet_count);
    json_uint(&json, "commits", report->commit_count);
    print_counts_json(&json, report);
    json_uint(&json, "read_rounds", report->read_rounds);
    json_uint(&json, "write_rounds", report->write_rounds);
    json_uint(&json, "write_backs", report->write_back_count);
    json_uint(&json, "trims_forced", report->trims_forced);
    json_uint(&json, "read_bytes", report->read_bytes);
    json_uint(&json, "write_bytes", report->write_bytes);
    json_uint(&json, "bytes_sent", report->payload_bytes_sent);
    json_uint(&json, "bytes_answered", report->payload_bytes_answered);
    json_hex(&json, "trace", report->trace_digest);
    json_string(&json, "broken", report->broken[0] ? report->broken : NULL);
    if (report->broken[0]) {
        json_string(&json, "why", report->why);
        json_uint(&json, "broken_ns", report->broken_ns);
    }
    json_end_document(&json);
}

void campaign_report_json(const struct campaign_result *result, FILE *to)
{
    struct json_writer json = json_begin_document(to);
    json_uint(&json, "seeds", result->seed_count);
    json_uint(&json, "events", result->sum.event_count);
    json_uint(&json, "operations", result->sum.op_count);
    json_fixed(&json, "seconds", (double)result->wall_ns / 1e9, 3);
    json_uint(&json, "virtual_ns", result->sum.virtual_ns);
    print_counts_json(&json, &result->sum);
    json_uint(&json, "broken_count", result->broken_count);
    json_begin_array(&json, "broken");
    for (unsigned i = 0; i < result->broken_kept; i++) {
        json_begin_object(&json, NULL);
        json_uint(&json, "seed", result->broken[i].seed);
        json_string(&json, "name", result->broken[i].name);
        json_string(&json, "why", result->broken[i].why);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}
