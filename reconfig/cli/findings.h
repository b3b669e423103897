/* Puts the judgement of health into words: what is wrong with a shard or a host, and what to do about it. */
#ifndef RECONFIG_CLI_FINDINGS_H
#define RECONFIG_CLI_FINDINGS_H

#include "reconfig/cli/health.h"
#include "reconfig/cli/lack.h"
#include "reconfig/cli/view.h"

#include <stdio.h>

/** "at risk: 5 of 5 members up, tolerates the loss of 1 more for reads, and of 0 for writes; full: s1". */
void findings_print_shard(FILE *to, const struct shard *shard, const struct shard_health *health);
/** The state of a pending change, and the next step. */
const char *findings_change_sentence(enum change_state change);
/** Why a shard with this health cannot spare the stopped hosts: "would become unavailable: ...". */
void findings_print_refusal(FILE *to, const struct shard *shard, const struct shard_health *health,
                            enum shortage shortage);
/** The worst health of the selected shards. */
enum health findings_worst_health(const struct cluster_view *view);

/** What the selected shards have found out about one host. */
struct host_findings {
    bool is_member;          /* of a selected shard */
    enum member_state state; /* the worst in any configuration */
    uint64_t needed_bytes;   /* with less free space, the host is full */
    bool is_full;
};
struct host_findings findings_of_host(const struct cluster_view *view, const struct host_asked *host);
enum { STATE_TEXT_BYTES = 192 };
/** "up", "down", "not serving: ...". The result may be `text`. */
const char *findings_state_text(enum member_state state, const struct host_asked *host, char text[STATE_TEXT_BYTES]);
/** Whether the host's report on a shard counts: the shard is selected, and the host serves it. Takes SHARD_OTHERS. */
bool findings_counts(const struct cluster_view *view, const struct host_asked *host, uint32_t shard);
/** What the host lacks in the shards for which its report counts. */
struct lack findings_lack(const struct cluster_view *view, const struct host_asked *host);
/** Whether `from` does not reach `to`, though they serve a selected shard together. */
bool findings_is_cut(const struct cluster_view *view, const struct host_asked *from, const struct host_asked *to);
/** A line for each problem of a host that the table of hosts cannot explain. */
void findings_print_warnings(FILE *to, const struct cluster *cluster, const struct cluster_view *view);

#endif
