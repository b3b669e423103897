/* Times are kept in nanoseconds. These convert: `5 * SECOND`, `elapsed_ns / MS`. */
#ifndef CORE_BASE_TIME_UNITS_H
#define CORE_BASE_TIME_UNITS_H

#include <stdint.h>

#define US UINT64_C(1000)
#define MS UINT64_C(1000000)
#define SECOND UINT64_C(1000000000)

#endif
