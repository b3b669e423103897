#include "lab/simulator/sim_report.h"

#include "core/cluster.h"
#include "core/text/json.h"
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
    print_sessions(&report->sessions, to);
    print_objects(&report->objects, to);
    print_roles(&report->roles, to);
    print_maps(&report->maps, to);
    print_disasters(&report->disasters, to);
    if (report->rebuilt_count > 0)
        fprintf(to, "repairs   fragments rebuilt %" PRIu64 "\n", report->rebuilt_count);
    if (copies->fenced + copies->unnoticed > 0)
        fprintf(to, "copies    fenced %" PRIu64 ", unnoticed %" PRIu64 "\n", copies->fenced, copies->unnoticed);
}

void sim_report_text(const struct sim_report *report, double seconds, FILE *to)
{
    const uint64_t read_count = report->reads.ok + report->reads.not_found;
    const uint64_t write_count = report->writes.ok;
    sim_report_setting(&report->drawn, to);
    print_counts(report, seconds, report->drawn.faults, to);
    if (!report->drawn.objects) /* Their bytes would count as those of the few registers. */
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

static void print_outcomes_json(const char *name, const struct sim_outcomes *outcomes, FILE *to)
{
    fprintf(to,
            ",\"%s\":{\"ok\":%" PRIu64 ",\"not_found\":%" PRIu64 ",\"stale\":%" PRIu64 ",\"failed\":%" PRIu64
            ",\"unknown\":%" PRIu64 "}",
            name, outcomes->ok, outcomes->not_found, outcomes->stale, outcomes->failed, outcomes->unknown);
}

static void print_reconfigurations_json(const struct sim_reconfigurations *counts, FILE *to)
{
    fprintf(to,
            ",\"reconfigurations\":{\"begun\":%" PRIu64 ",\"ok\":%" PRIu64 ",\"stale\":%" PRIu64 ",\"failed\":%" PRIu64
            ",\"unknown\":%" PRIu64 ",\"decided\":%" PRIu64 ",\"finalized\":%" PRIu64 ",\"taken_over\":%" PRIu64
            ",\"registers_moved\":%" PRIu64 ",\"bytes_moved\":%" PRIu64 "}",
            counts->begun, counts->ok, counts->stale, counts->failed, counts->unknown, counts->decided,
            counts->finalized, counts->taken_over, counts->registers_moved, counts->bytes_moved);
}

static void print_decided_json(const struct sim_decided *counts, FILE *to)
{
    fprintf(to, ",\"decided\":{\"pools\":%" PRIu64 ",\"switches\":%" PRIu64 ",\"operations\":%" PRIu64, counts->runs,
            counts->switches, counts->op_count);
    print_outcomes_json("cas", &counts->conditional, to);
    print_outcomes_json("calls", &counts->calls, to);
    fprintf(to, ",\"leases\":%" PRIu64, counts->leases);
    print_outcomes_json("ttl", &counts->timed, to);
    fprintf(to, ",\"ttl_runs\":%" PRIu64 ",\"compacted_runs\":%" PRIu64 ",\"long_queue_runs\":%" PRIu64,
            counts->timed_runs, counts->compacted_runs, counts->long_queue_runs);
    print_outcomes_json("txns", &counts->txns, to);
    fprintf(to,
            ",\"txn_runs\":%" PRIu64 ",\"txn_tries\":%" PRIu64 ",\"txn_repeats\":%" PRIu64 ",\"txn_cleanups\":%" PRIu64,
            counts->txn_runs, counts->txn_tries, counts->txn_repeats, counts->txn_cleanups);
    print_outcomes_json("appends", &counts->appends, to);
    fprintf(to, ",\"records_appended\":%" PRIu64 ",\"records_read\":%" PRIu64 ",\"trims\":%" PRIu64 "}",
            counts->records_appended, counts->records_read, counts->trims);
}

static void print_watches_json(const struct sim_watch_counts *counts, FILE *to)
{
    fprintf(to,
            ",\"watchers\":{\"runs\":%" PRIu64 ",\"changes\":%" PRIu64 ",\"outages\":%" PRIu64 ",\"compared\":%" PRIu64
            "}",
            counts->runs, counts->changes, counts->outages, counts->compared);
}

static void print_sessions_json(const struct sim_session_counts *counts, FILE *to)
{
    fprintf(to,
            ",\"sessions\":{\"runs\":%" PRIu64 ",\"checked\":%" PRIu64 ",\"hits\":%" PRIu64 ",\"tokens\":%" PRIu64 "}",
            counts->runs, counts->checked, counts->hits, counts->tokens);
}

static void print_objects_json(const struct sim_object_counts *counts, FILE *to)
{
    fprintf(to,
            ",\"objects\":{\"runs\":%" PRIu64 ",\"commits\":%" PRIu64 ",\"read_bytes\":%" PRIu64 ",\"listed\":%" PRIu64
            ",\"collected\":%" PRIu64 "}",
            counts->runs, counts->commits, counts->read_bytes, counts->listed, counts->deleted_keys);
}

static void print_roles_json(const struct sim_role_counts *counts, FILE *to)
{
    fprintf(to,
            ",\"roles\":{\"runs\":%" PRIu64 ",\"forged\":%" PRIu64 ",\"denied\":%" PRIu64 ",\"misled\":%" PRIu64
            ",\"refused\":%" PRIu64 ",\"settled\":%" PRIu64 "}",
            counts->runs, counts->forged, counts->denied, counts->misled, counts->refused,
            counts->settled[SETTLED_SAME] + counts->settled[SETTLED_OTHER] + counts->settled[SETTLED_ABSENT]);
}

static void print_maps_json(const struct sim_map_counts *counts, FILE *to)
{
    fprintf(to,
            ",\"maps\":{\"runs\":%" PRIu64 ",\"maps\":%" PRIu64 ",\"hosts_removed\":%" PRIu64
            ",\"hosts_moved\":%" PRIu64 ",\"pools_created\":%" PRIu64 ",\"pools_deleted\":%" PRIu64 "}",
            counts->runs, counts->maps, counts->hosts_removed, counts->hosts_moved, counts->pools_created,
            counts->pools_deleted);
}

static void print_disasters_json(const struct sim_disasters *counts, FILE *to)
{
    fprintf(to,
            ",\"disasters\":{\"runs\":%" PRIu64 ",\"lost_hosts\":%" PRIu64 ",\"restore\":%" PRIu64
            ",\"damage\":%" PRIu64 ",\"guarantees_kept\":%" PRIu64 ",\"started_over\":%" PRIu64,
            counts->runs, counts->with_lost_hosts, counts->with_restore, counts->with_damage, counts->without_lapse,
            counts->started_over);
    fprintf(to,
            ",\"rescues\":%" PRIu64 ",\"forced\":%" PRIu64 ",\"on_lost\":%" PRIu64 ",\"values_kept\":%" PRIu64
            ",\"registers_replaced\":%" PRIu64 ",\"hosts_fenced\":%" PRIu64 "}",
            counts->rescues, counts->forced, counts->with_on_lost, counts->values_kept, counts->registers_replaced,
            counts->hosts_fenced);
}

static void print_counts_json(const struct sim_report *report, FILE *to)
{
    print_outcomes_json("reads", &report->reads, to);
    print_outcomes_json("writes", &report->writes, to);
    fprintf(to, ",\"faults\":{");
    for (unsigned i = 0; i < FAULT_COUNT; i++)
        fprintf(to, "%s\"%s\":%" PRIu64, i ? "," : "", fault_name((enum fault)i), report->fault_counts[i]);
    fprintf(to, "}");
    print_reconfigurations_json(&report->reconfigurations, to);
    print_decided_json(&report->decided, to);
    print_watches_json(&report->watches, to);
    print_sessions_json(&report->sessions, to);
    print_objects_json(&report->objects, to);
    print_roles_json(&report->roles, to);
    print_disasters_json(&report->disasters, to);
    print_maps_json(&report->maps, to);
    fprintf(to, ",\"copies\":{\"fenced\":%" PRIu64 ",\"unnoticed\":%" PRIu64 "}", report->copies.fenced,
            report->copies.unnoticed);
}

void sim_report_json(const struct sim_report *report, double seconds, FILE *to)
{
    const struct sim_options *drawn = &report->drawn;
    char code[CODE_TEXT_BYTES];
    code_print(drawn->code, code);
    fprintf(to,
            "{\"v\":1,\"seed\":%" PRIu64 ",\"code\":\"%s\",\"hosts\":%u,\"delta\":%u,\"clients\":%u,\"depth\":%u,"
            "\"keys\":%u,\"value_bytes_max\":%u,\"reconfigurers\":%u,\"spares\":%u,\"events\":%" PRIu64
            ",\"seconds\":%.3f,\"virtual_ns\":%" PRIu64 ",\"packets\":%" PRIu64 ",\"commits\":%" PRIu64,
            drawn->seed, code, drawn->host_count, drawn->delta, drawn->client_count, drawn->depth, drawn->key_count,
            drawn->value_bytes_max, drawn->reconfigurer_count, drawn->spare_count, report->event_count, seconds,
            report->virtual_ns, report->packet_count, report->commit_count);
    print_counts_json(report, to);
    fprintf(to,
            ",\"read_rounds\":%" PRIu64 ",\"write_rounds\":%" PRIu64 ",\"write_backs\":%" PRIu64
            ",\"trims_forced\":%" PRIu64 ",\"read_bytes\":%" PRIu64 ",\"write_bytes\":%" PRIu64
            ",\"bytes_sent\":%" PRIu64 ",\"bytes_answered\":%" PRIu64 ",\"trace\":\"%016" PRIx64 "\",\"broken\":",
            report->read_rounds, report->write_rounds, report->write_back_count, report->trims_forced,
            report->read_bytes, report->write_bytes, report->payload_bytes_sent, report->payload_bytes_answered,
            report->trace_digest);
    if (report->broken[0]) {
        json_print_string(to, report->broken, strlen(report->broken));
        json_print_next(to, "why", report->why);
        fprintf(to, ",\"broken_ns\":%" PRIu64, report->broken_ns);
    } else {
        fprintf(to, "null");
    }
    fprintf(to, "}\n");
}

void campaign_report_json(const struct campaign_result *result, FILE *to)
{
    fprintf(to,
            "{\"v\":1,\"seeds\":%" PRIu64 ",\"events\":%" PRIu64 ",\"operations\":%" PRIu64
            ",\"seconds\":%.3f,\"virtual_ns\":%" PRIu64,
            result->seed_count, result->sum.event_count, result->sum.op_count, (double)result->wall_ns / 1e9,
            result->sum.virtual_ns);
    print_counts_json(&result->sum, to);
    fprintf(to, ",\"broken_count\":%" PRIu64 ",\"broken\":[", result->broken_count);
    for (unsigned i = 0; i < result->broken_kept; i++) {
        fprintf(to, "%s{\"seed\":%" PRIu64, i ? "," : "", result->broken[i].seed);
        json_print_next(to, "name", result->broken[i].name);
        json_print_next(to, "why", result->broken[i].why);
        fprintf(to, "}");
    }
    fprintf(to, "]}\n");
}
