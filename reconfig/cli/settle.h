/* Asks hosts again for a short while, so that a state that passes by itself is not reported as a fault. */
#ifndef RECONFIG_CLI_SETTLE_H
#define RECONFIG_CLI_SETTLE_H

#include "reconfig/cli/view.h"

/** Call hosts_take_facts(). While hosts are cut off from each other, or are catching up, renew their status. */
void settle_view(const struct admin *admin, struct cluster_view *view);

#endif
