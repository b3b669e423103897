#include "reconfig/cli/print/grant_text.h"

#include "core/cli/allow_file.h"

void grant_print_limits(FILE *to, const struct grant_limits *limits)
{
    allow_print_texts(to, limits->prefixes, limits->prefix_count);
    if (limits->pool_count > 0)
        fputs(limits->prefix_count > 0 ? " in pool " : "all registers in pool ", to);
    allow_print_texts(to, limits->pools, limits->pool_count);
}

void grant_print(FILE *to, const struct allow_record *record)
{
    fprintf(to, "%s, role %s", record->name, role_name(record->grant.role));
    const struct grant_limits limits = grant_limits(&record->grant);
    if (record->grant.role <= ROLE_WRITE)
        fputs(limits.prefix_count > 0 ? ", prefix " : limits.pool_count > 0 ? ", " : ", all registers", to);
    grant_print_limits(to, &limits);
    if (limits.has_no_holds)
        fputs(", no holds", to);
}
