/* Asks hosts again for a short while, so that a state that passes by itself is not reported as a fault. */
#ifndef RECONFIG_HEALTH_SETTLE_H
#define RECONFIG_HEALTH_SETTLE_H

#include "reconfig/health/view.h"

/** Call hosts_take_facts(). While hosts are cut off, catching up or finalizing a change, renew their status. */
void settle_view(struct inquiry *inquiry, struct cluster_view *view);

#endif
