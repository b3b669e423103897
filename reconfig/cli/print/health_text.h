/* Puts the judgement of health into words: what is wrong with a shard or a host, and what to do about it. */
#ifndef RECONFIG_CLI_PRINT_HEALTH_TEXT_H
#define RECONFIG_CLI_PRINT_HEALTH_TEXT_H

#include "reconfig/health/findings.h"

#include <stdio.h>

/** "at risk: 5 of 5 members up, tolerates the loss of 1 more for reads, and of 0 for writes; full: s1". */
void findings_print_shard(FILE *to, const struct shard *shard, const struct shard_health *health);
/** The state of a pending change, and the next step. */
const char *findings_change_sentence(enum change_state change);
/** Why a shard with this health cannot spare the stopped hosts: "would become unavailable: ...". */
void findings_print_refusal(FILE *to, const struct shard *shard, const struct shard_health *health,
                            enum shortage shortage);

/** A line for each problem of a host that the table of hosts cannot explain. */
void findings_print_warnings(FILE *to, const struct cluster *cluster, const struct cluster_view *view);

#endif
