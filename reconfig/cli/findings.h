/* Puts the judgement of health into words: what is wrong with a shard or a host, and what to do about it. */
#ifndef RECONFIG_CLI_FINDINGS_H
#define RECONFIG_CLI_FINDINGS_H

#include "reconfig/cli/health.h"
#include "reconfig/cli/view.h"

#include <stdio.h>

/** "at risk: 5 of 5 members up, tolerates the loss of 1 more for reads, and of 0 for writes; full: s1". */
void findings_print_shard(FILE *to, const struct shard *shard, const struct shard_health *health);
/** The state of a pending change, and the next step. */
const char *findings_change_sentence(enum change_state change);
/** Why a shard with this health cannot spare the stopped hosts: "would become unavailable: ...". */
void findings_print_refusal(FILE *to, const struct shard *shard, const struct shard_health *health);

/** What the selected shards have found out about one host. */
struct host_findings {
    bool is_member;          /* of a selected shard */
    enum member_state state; /* the worst in any configuration */
    bool is_full;
};
struct host_findings findings_of_host(const struct cluster_view *view, const struct host_asked *host);
/** Whether `from` does not reach `to`, though they serve a selected shard together. */
bool findings_is_cut(const struct cluster_view *view, const struct host_asked *from, const struct host_asked *to);
/** A line for each problem of a host that the table of hosts cannot explain. */
void findings_print_warnings(FILE *to, const struct cluster *cluster, const struct cluster_view *view);

#endif
