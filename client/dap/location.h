/* The encoding of a location in LDR: the set of replicas that have a value. */
#ifndef CLIENT_DAP_LOCATION_H
#define CLIENT_DAP_LOCATION_H

#include "core/base/buffer.h"
#include "core/base/error.h"
#include "core/cluster/code.h"
#include "core/cluster/quorum.h"

/** What a directory keeps as the "fragment" of a value: a bit for each replica that has it, little-endian. */
enum { LOCATION_BYTES = 4 };

/** A counted slice. AREG_ENOMEM only. */
enum areg_error location_encode(struct voters replicas, struct slice *location) MUST_USE;
/** False unless the location names a majority of the code's replicas, and only replicas. */
bool location_decode(struct slice location, struct code code, struct voters *replicas) MUST_USE;

#endif
