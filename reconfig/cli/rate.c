#include "reconfig/cli/rate.h"

#include "core/text/units.h"

#include <string.h>

enum areg_error rate_parse(const char *text, uint64_t *bytes_per_s)
{
    *bytes_per_s = 0;
    return strcmp(text, "none") == 0 ? AREG_OK : units_parse_rate(text, bytes_per_s);
}
