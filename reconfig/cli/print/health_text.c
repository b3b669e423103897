#include "reconfig/cli/print/health_text.h"

#include "core/base/time_units.h"
#include "core/text/escape.h"
#include "core/text/units.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/health/balance.h"
#include "reconfig/run/status/tombstones.h"

#include <inttypes.h>
#include <string.h>

enum { FENCE_WHY_BYTES_MAX = 2048, VERSION_BYTES = 32 };

/* ---------------------------------------------------------------- shards */

/* "; full: s1 s2", for members of the current configuration and of the pending one; nothing if there are none. */
static void print_named(FILE *to, const char *name, const struct shard *shard, struct voters current,
                        struct voters pending)
{
    for (unsigned i = 0; pending.bits && i < shard->current.member_count; i++) {
        const int position = config_member_index(&shard->pending, &shard->current.members[i].id);
        if (voters_has(current, i) && position >= 0)
            voters_remove(&pending, (unsigned)position);
    }
    if (!current.bits && !pending.bits)
        return;
    fprintf(to, "; %s: ", name);
    print_members(to, &shard->current, current, " ");
    fputs(current.bits && pending.bits ? " " : "", to);
    print_members(to, &shard->pending, pending, " ");
}

static void print_full(FILE *to, const struct shard *shard, const struct shard_health *health)
{
    print_named(to, "full", shard, health->current.full, health->pending.full);
}

static void print_lacking(FILE *to, const struct shard *shard, const struct shard_health *health)
{
    print_named(to, "lacking fragments", shard, health->current.lacking, health->pending.lacking);
}

static void print_moved(FILE *to, const struct shard *shard, const struct shard_health *health)
{
    print_named(to, "still listed at an old address", shard, health->current.moved, health->pending.moved);
}

static void print_problems(FILE *to, const struct shard *shard, const struct shard_health *health)
{
    print_full(to, shard, health);
    print_lacking(to, shard, health);
    print_moved(to, shard, health);
    print_named(to, "not yet told of the end of the last change", shard, health->unaware, (struct voters){0});
    print_named(to, "files lost", shard, health->current.fileless, health->pending.fileless);
    print_named(to, "restored, and not yet rescued", shard, health->current.restored, health->pending.restored);
    if (health->current.cut_off.bits || health->pending.cut_off.bits)
        fputs("; some members cannot reach each other", to);
}

void findings_print_shard(FILE *to, const struct shard *shard, const struct shard_health *health)
{
    fprintf(to, "%s: %u of %u members up", health_word(health->health, health->is_only_full),
            voters_count(health->current.up), shard->current.member_count);
    if (health->read_spare_count >= 0)
        fprintf(to, ", tolerates the loss of %d more", health->read_spare_count);
    if (health->write_spare_count >= 0 && health->write_spare_count < health->read_spare_count)
        fprintf(to, " for reads, and of %d for writes", health->write_spare_count);
    else if (health->write_spare_count < health->read_spare_count)
        fputs(" for reads, but cannot write values of every size", to);
    if (health->has_lost_values)
        fputs("; some values are lost", to);
    print_problems(to, shard, health);
    if (shard->error)
        fprintf(to, " (%s%s%s)", areg_strerror(shard->error), shard->detail[0] ? ": " : "", shard->detail);
}

const char *findings_change_sentence(enum change_state change)
{
    switch (change) {
    case CHANGE_IDLE:
        return "no host is moving registers; unless an apply is running, run: areg-reconfig resume";
    case CHANGE_PAUSED:
        return "paused; to continue: areg-reconfig resume";
    case CHANGE_BLOCKED:
        return "blocked: too few hosts serve, have room, or reach each other";
    case CHANGE_STUCK:
        return "stuck: some registers are lost, or find no room";
    case CHANGE_NONE:
    case CHANGE_UNKNOWN:
    case CHANGE_MOVING:
        break;
    }
    return "to see its progress: areg-reconfig progress";
}

static void print_missing_quorum(FILE *to, const struct shard *shard, const struct shard_health *health)
{
    const struct code code = shard->current.code;
    fprintf(to, "would become unavailable: %u of %u members would be up, and it needs ",
            voters_count(health->current.up), shard->current.member_count);
    if (code_counts(code))
        fprintf(to, "%u", code_quorum(code));
    else
        fputs("others", to);
    fputs(shard->has_pending ? ", and a quorum of its pending configuration" : "", to);
}

void findings_print_refusal(FILE *to, const struct shard *shard, const struct shard_health *health,
                            enum shortage shortage)
{
    switch (shortage) {
    case SHORTAGE_NONE:
        break;
    case SHORTAGE_FILES:
        fputs("would lose the data of a host whose files were deleted or replaced, which may be the only copy; "
              "first move its slots: see areg-reconfig status",
              to);
        break;
    case SHORTAGE_MEMBERS:
        print_missing_quorum(to, shard, health);
        break;
    case SHORTAGE_ROOM:
        fputs("would have too few members with room to write values of every size", to);
        print_full(to, shard, health);
        break;
    case SHORTAGE_LINKS:
        fputs("would have no quorum of members that reach each other; to see which: areg-reconfig status", to);
        break;
    case SHORTAGE_RECORDS:
        fputs("may have no quorum for some registers", to);
        print_named(to, "corrupt records", shard, health->current.silent, health->pending.silent);
        fputs("; for the remedy: areg-reconfig status", to);
        break;
    case SHORTAGE_FRAGMENTS:
        fputs("may have too few fragments to read some values", to);
        print_lacking(to, shard, health);
        fputs("; first run: areg-reconfig repair", to);
        break;
    case SHORTAGE_ADDRESSES:
        fputs("would have no quorum that clients can find", to);
        print_moved(to, shard, health);
        fputs("; first finish the move: see areg-reconfig status", to);
        break;
    case SHORTAGE_FINALIZATION:
        fputs("would have no member that knows of the end of the last change; try again in a minute", to);
        break;
    case SHORTAGE_MIXED:
        fputs("would have too few members without a problem", to);
        print_problems(to, shard, health);
        fputs("; for the remedies: areg-reconfig status", to);
        break;
    }
}

/* ---------------------------------------------------------------- hosts */

static void warn_of_cuts(FILE *to, const struct cluster_view *view, const struct host_asked *host)
{
    unsigned count = 0;
    for (const struct host_asked *peer = view->hosts; peer < view->hosts + view->host_count; peer++)
        if (findings_is_cut(view, host, peer)) {
            if (count == 0)
                fprintf(to, "warning: %s cannot reach", host->id.text);
            fprintf(to, "%s %s at %s", count++ ? "," : "", peer->id.text, peer->address);
        }
    if (count > 0)
        fputs("; changes and readers' keys depend on that: check firewalls, routes and names\n", to);
}

static void warn_of_fullness(FILE *to, const struct host_asked *host, uint64_t needed_bytes)
{
    static const char *const REMEDIES[] = {
        [SPACE_LIMIT_UNKNOWN] = "give it more space",
        [SPACE_LIMIT_DISK] = "free space on its disk (storage.reserve stays free)",
        [SPACE_LIMIT_QUOTA] = "raise its storage.quota",
        [SPACE_LIMIT_FILE_SIZE] = "raise its limit on file sizes (ulimit -f)",
    };
    /* An emptied store still uses some space, so deletions may never free enough on a small host. */
    const bool is_small = host->status.used_bytes.is_known &&
                          host->status.used_bytes.value + host->status.free_bytes.value < 2 * needed_bytes;
    char needed_text[UNITS_TEXT_BYTES];
    char free_text[UNITS_TEXT_BYTES];
    fprintf(to, "warning: %s is full: %s is free, and it needs at least %s; %s%s\n", host->id.text,
            units_print_bytes(host->status.free_bytes.value, free_text), units_print_bytes(needed_bytes, needed_text),
            host_has_tombstone_pile(host) ? "drop its tombstones (see below), or "
            : is_small                    ? ""
                                          : "delete values, or ",
            REMEDIES[host->status.space_limit]);
}

static void warn_of_lack(FILE *to, const struct host_asked *host, struct lack lack, bool is_full)
{
    const char *id = host->id.text;
    char text[LACK_TEXT_BYTES];
    char age[UNITS_TEXT_BYTES];
    if (lack.damaged_count + lack.missing_count > 0) {
        const struct lack rebuilt = {.damaged_count = lack.damaged_count, .missing_count = lack.missing_count};
        fprintf(to, "warning: %s lacks fragments: %s", id, lack_print(rebuilt, text));
        if (lack.missing_count > 0)
            fprintf(to, " for %s", units_print_age(lack.missing_s, age));
        fprintf(to, "; it rebuilds them %s%s\n", is_full ? "when it has room" : "from the other members",
                lack.damaged_count > 0 ? ". Check its disk" : "");
    }
    if (lack.hollow_count > 0)
        fprintf(to,
                "warning: %s had no room for the handoffs of %" PRIu64
                " register%s, so fewer hosts may fail; give it more space, or let the members that are full or down "
                "catch up\n",
                id, lack.hollow_count, lack.hollow_count == 1 ? "" : "s");
    if (lack.bad_record_count > 0)
        fprintf(to, "warning: %s has corrupt records, and does not answer for %" PRIu64 " register%s; check its disk\n",
                id, lack.bad_record_count, lack.bad_record_count == 1 ? "" : "s");
}

static void warn_of_slowness(FILE *to, const struct host_asked *host, struct slowness slowness)
{
    char own[UNITS_TEXT_BYTES];
    char peers[UNITS_TEXT_BYTES];
    if (!slowness.cause)
        return;
    const bool is_disk = slowness.cause == SLOW_DISK;
    fprintf(to, "warning: %s is slow: its %s take %s, and those of most of its peers at most %s\n  %s\n", host->id.text,
            is_disk ? "commits" : "round trips", units_print_duration(slowness.own_us * US, own),
            units_print_duration(slowness.peers_us * US, peers),
            is_disk ? "it still serves; check its disk and what else uses it, and replace the host if it stays slow"
                    : "it still serves; check its network link, and the load of its machine");
}

static void warn_of_fence(FILE *to, const struct host_asked *host)
{
    const char *id = host->id.text;
    char why[FENCE_WHY_BYTES_MAX];
    if (!status_copy_text(&host->status.fence_why, why, sizeof why))
        snprintf(why, sizeof why, "%s",
                 host->status.is_fenced ? "see its log" : "in some shards, too few members have answered it");
    fprintf(to, "warning: %s is %s: ", id, host->status.is_fenced ? "fenced" : "starting");
    escape_print_message(to, why);
    fputc('\n', to);
    if (host->status.is_old_copy)
        fputs("  if the whole cluster was restored on purpose: stop it, run aregd --accept-data DIR, and start it\n",
              to);
}

/* Whether more hosts have our cluster file than have this other one. */
static bool is_outnumbered(const struct cluster *cluster, const struct cluster_view *view, struct config_id other)
{
    int lead = 0;
    for (unsigned i = 0; i < view->host_count; i++) {
        const struct config_id digest = view->hosts[i].status.genesis;
        if (view->hosts[i].status.has_genesis)
            lead += config_id_equal(digest, cluster->digest) - config_id_equal(digest, other);
    }
    return lead > 0;
}

/* Our cluster file is that of the first seed that has answered, which may be the wrong one. */
static void warn_of_other_cluster(FILE *to, const struct cluster *cluster, const struct cluster_view *view,
                                  const struct host_asked *host)
{
    const struct config_id digest = host->status.genesis;
    char text[CONFIG_ID_TEXT_BYTES];
    char own_text[CONFIG_ID_TEXT_BYTES];
    if (!host->status.has_genesis)
        return;
    fprintf(to, "warning: %s was started from another cluster file (genesis): its digest is %s, not %s\n",
            host->id.text, config_id_print(digest, text), config_id_print(cluster->digest, own_text));
    if (!is_outnumbered(cluster, view, digest))
        fprintf(to, "  the seed that answered may be the host with the wrong file: ask again with %s as the seed\n",
                host->address);
    else if (host->status.register_count.is_known && host->status.register_count.value == 0)
        fprintf(to, "  stop %s, move its data directory aside, and start it with the cluster file of the others\n",
                host->id.text);
    else
        fprintf(to, "  it holds registers of that cluster, so keep its data: to see that cluster, use %s as the seed\n",
                host->address);
}

static void print_handoffs(FILE *to, const struct cluster_view *view)
{
    char text[UNITS_TEXT_BYTES];
    uint64_t bytes = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        bytes += host->status.handoff_bytes.value;
    if (bytes > 0)
        fprintf(to, "note: hosts store %s extra for members that missed writes, until these have caught up\n",
                units_print_bytes(bytes, text));
}

/* False for a host of another cluster, and for one without a status. */
static bool copy_version(const struct cluster_view *view, const struct host_asked *host, char version[VERSION_BYTES])
{
    const struct host_findings findings = findings_of_host(view, host);
    return findings.state != MEMBER_STRANGER && findings.state != MEMBER_FOREIGN &&
           status_copy_text(&host->status.version, version, VERSION_BYTES);
}

/* During an upgrade, these are the hosts that still need a restart. */
static void print_older_releases(FILE *to, const struct cluster_view *view)
{
    char newest[VERSION_BYTES] = "";
    char version[VERSION_BYTES];
    unsigned count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (copy_version(view, host, version) && strverscmp(version, newest) > 0)
            memcpy(newest, version, sizeof newest);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!copy_version(view, host, version) || strcmp(version, newest) == 0)
            continue;
        if (count++ == 0) {
            fputs("note: not yet upgraded to release ", to);
            escape_print_message(to, newest);
            fputc(':', to);
        }
        fprintf(to, " %s", host->id.text);
    }
    if (count > 0)
        fputc('\n', to);
}

void findings_print_warnings(FILE *to, const struct cluster *cluster, const struct cluster_view *view)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const struct host_findings findings = findings_of_host(view, host);
        if (!findings.is_member || findings.state == MEMBER_STRANGER)
            continue;
        if (host_has_lost_files(host))
            fprintf(
                to,
                "warning: files of %s were deleted or replaced. It still serves, but its next start loses their "
                "data\n  if they were only moved, move them back; otherwise keep it running until it has no slots\n",
                host->id.text);
        if (findings.state == MEMBER_FOREIGN) {
            warn_of_other_cluster(to, cluster, view, host);
            continue;
        }
        if (findings.state == MEMBER_FENCED || findings.state == MEMBER_WAITING) {
            warn_of_fence(to, host);
            continue;
        }
        if (findings.is_full)
            warn_of_fullness(to, host, findings.needed_bytes);
        else if (host_is_nearly_full(host))
            fprintf(to, "warning: %s is %.0f %% full; %s, give it more space, or add a host\n", host->id.text,
                    100 * host_fullness(host),
                    host_has_tombstone_pile(host) ? "drop its tombstones (see below)" : "delete values");
        warn_of_lack(to, host, findings_lack(view, host), findings.is_full);
        warn_of_cuts(to, view, host);
        warn_of_slowness(to, host, host_slowness(view->hosts, view->host_count, host));
    }
    print_handoffs(to, view);
    print_older_releases(to, view);
}
