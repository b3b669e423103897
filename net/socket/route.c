#include "net/socket/route.h"

#include "core/base/check.h"

#include <string.h>

/* The index of the address that worked last; the count of addresses if there is none. */
static unsigned find_worked(const struct route *route)
{
    unsigned index = 0;
    while (index < route->numbers.count && strcmp(route->numbers.at[index], route->worked) != 0)
        index++;
    return index;
}

const char *route_try(struct route *route)
{
    CHECK(route->numbers.count > 0);
    memcpy(route->tried, route->numbers.at[route->index % route->numbers.count], sizeof route->tried);
    return route->tried;
}

void route_note_success(struct route *route)
{
    memcpy(route->worked, route->tried, sizeof route->worked);
}

/* Most attempts go to the address that worked last, since a restarted host usually comes back there. */
void route_note_failure(struct route *route, unsigned attempt_count)
{
    const unsigned worked = find_worked(route);
    route->index = worked < route->numbers.count && attempt_count % 4 != 3 ? worked : route->index + 1;
}

bool route_has_moved(const struct route *route)
{
    return route->worked[0] && strcmp(route->tried, route->worked) == 0 && find_worked(route) == route->numbers.count;
}
