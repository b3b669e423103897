/* What a key may do, in words. */
#ifndef RECONFIG_CLI_PRINT_GRANT_TEXT_H
#define RECONFIG_CLI_PRINT_GRANT_TEXT_H

#include "core/cluster/allow.h"
#include "core/cluster/grant_limits.h"

#include <stdio.h>

/** Its prefixes and pools: "app/", "tmp/" in pool "videos". */
void grant_print_limits(FILE *to, const struct grant_limits *limits);
/** Its name, role and limits. */
void grant_print(FILE *to, const struct allow_record *record);

#endif
