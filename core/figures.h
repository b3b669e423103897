/*
 * JSON paths of the figures in a host's status that other programs read. Other releases use them, too, so never rename
 * one. docs/reference/status.md describes all figures.
 */
#ifndef CORE_FIGURES_H
#define CORE_FIGURES_H

#define FIGURE_GENESIS "genesis"
#define FIGURE_UPTIME_S "uptime_s"
#define FIGURE_SYNC "sync"
#define FIGURE_CAN_DECIDE "can_decide"   /* older releases do not report it */
#define FIGURE_HISTORY_MAX "history_max" /* older releases do not report it, and do not know the messages */
#define FIGURE_MEMBERSHIPS "replica.memberships"
#define FIGURE_HAS_LOST_DATA "has_lost_data"
#define FIGURE_REGISTER_COUNT "store.register_count"
#define FIGURE_FRAGMENT_BYTES "store.fragment_bytes"
#define FIGURE_USED_BYTES "store.used_bytes"
#define FIGURE_FILE_BYTES "store.file_bytes"
#define FIGURE_QUOTA_BYTES "store.quota_bytes"
#define FIGURE_DISK_FREE_BYTES "store.disk_free_bytes"
#define FIGURE_IS_FULL "store.is_full"
#define FIGURE_PUTS "replica.puts"
#define FIGURE_PUT_BYTES "replica.put_bytes"
#define FIGURE_DAMAGED "replica.damaged"
#define FIGURE_COMMIT_P50_US "writer.commit_p50_us"
#define FIGURE_COMMIT_P99_US "writer.commit_p99_us"
#define FIGURE_GETS "service.gets"
#define FIGURE_HEARD_MS "heard_ms" /* an object: "s2@tcp://10.0.0.2:7600": milliseconds */

/* How often a host greets its peers, which renews FIGURE_HEARD_MS. Older releases do so only after a STATUS. */
enum { GREETING_INTERVAL_MS = 2000 };

/* Older releases report none of these. */
#define FIGURE_FREE_BYTES "store.free_bytes"
#define FIGURE_LIMITED_BY "store.limited_by" /* "disk", "quota" or "file_size" */
#define FIGURE_TRANSFERS "transfers"         /* an object: "SHARD/cINDEX": "moving", "paused" or "stuck" */

/* Older releases report none of these, and do not know MESSAGE_SCRUB. */
#define FIGURE_SCRUB_IS_RUNNING "scrub.is_running"
#define FIGURE_SCRUB_CHECKS_INDEX "scrub.checks_index"
#define FIGURE_SCRUB_REGISTERS "scrub.registers" /* read by the running scrub, or else by the last one */
#define FIGURE_SCRUB_BYTES "scrub.bytes"
#define FIGURE_SCRUB_DAMAGED "scrub.damaged"
#define FIGURE_SCRUB_AGE_S "scrub.age_s"     /* since the last whole scrub ended; null: there was none yet */
#define FIGURE_SCRUB_EVERY_S "scrub.every_s" /* 0: only on request */
#define FIGURE_SCRUB_BYTES_PER_S "scrub.bytes_per_s"
#define FIGURE_REPAIR_IS_RUNNING "repair.is_running" /* the survey that a SCRUB or the end of a scrub asks for */
#define FIGURE_REPAIR_COMPARED "repair.compared"     /* registers since the start; shows that a survey proceeds */
#define FIGURE_REPAIR_FRAGMENTS "repair.fragments"   /* rebuilt since the start */
#define FIGURE_REPAIR_BYTES "repair.bytes"
/*
 * An object, with a member for each shard in which the host lacks something. "*" sums up the shards that did not fit:
 *   "0":{"is_catching_up":false,"missing":0,"missing_s":0,"damaged":2,"lost":1,"bad_records":0}
 */
#define FIGURE_REPAIR_SHARDS "repair.shards"
/* Some of the registers in the worst state, only for admins: [{"shard":0,"key":"k","state":"lost"}] */
#define FIGURE_REPAIR_KEYS "repair.keys"

/* Older releases report neither. Only a host in the state "none" votes (docs/operate/recover.md). */
#define FIGURE_FENCE                                                                                                   \
    "fence.state"                    /* "none", "waiting" (it starts, and is not judged yet), "went_back" or "damaged" \
                                      */
#define FIGURE_FENCE_WHY "fence.why" /* a sentence with the cause; empty in the state "none" */

/* Older releases report none of these. A host without a key reports only the state. */
#define FIGURE_SECURITY_STATE "security.state" /* "off" (no key), "open" or "closed" */
#define FIGURE_SECURITY_KEY "security.key"
#define FIGURE_SECURITY_CIPHER "security.cipher"
#define FIGURE_SECURITY_IS_CONFIRMED "security.is_confirmed"
#define FIGURE_SECURITY_LIST "security.list"
#define FIGURE_SEALED_CONNECTIONS "security.sealed_connections"
#define FIGURE_OPEN_CONNECTIONS "security.open_connections"
#define FIGURE_HANDSHAKES "security.handshakes"
#define FIGURE_REFUSED_UNLISTED "security.refused_unlisted"
#define FIGURE_REFUSED_REMOVED "security.refused_removed"
#define FIGURE_REFUSED_OPEN "security.refused_open"
#define FIGURE_REFUSED_HANDSHAKES "security.refused_handshakes"
#define FIGURE_FORGED_PACKETS "security.forged_packets"
#define FIGURE_DENIED_REQUESTS "security.denied_requests"
#define FIGURE_OPEN_CALLERS "security.open_callers" /* [{"address":"10.0.0.5","connections":2,"idle_s":0}] */

#endif
