/*
 * JSON paths of the figures in a host's status that other programs read. Other releases use them, too, so never rename
 * one. docs/figures.md describes all figures.
 */
#ifndef SERVER_FIGURES_H
#define SERVER_FIGURES_H

#define FIGURE_SYNC "sync"
#define FIGURE_CAN_DECIDE "can_decide" /* older releases do not report it */
#define FIGURE_HAS_LOST_DATA "has_lost_data"
#define FIGURE_REGISTER_COUNT "store.register_count"
#define FIGURE_FRAGMENT_BYTES "store.fragment_bytes"
#define FIGURE_USED_BYTES "store.used_bytes"
#define FIGURE_QUOTA_BYTES "store.quota_bytes"
#define FIGURE_DISK_FREE_BYTES "store.disk_free_bytes"
#define FIGURE_IS_FULL "store.is_full"
#define FIGURE_PUTS "replica.puts"
#define FIGURE_PUT_BYTES "replica.put_bytes"
#define FIGURE_COMMIT_P50_US "writer.commit_p50_us"
#define FIGURE_COMMIT_P99_US "writer.commit_p99_us"
#define FIGURE_GETS "service.gets"
#define FIGURE_HEARD_MS "heard_ms" /* an object: "s2@tcp://10.0.0.2:7600": milliseconds */

#endif
