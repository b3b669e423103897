/*
 * The requests that wait for one lock, lease or queue. Each change of the key wakes all its calls, and only one wins.
 * So only the first requests of a line have a call, and the others wait for their turn in the gateway.
 */
#ifndef GATEWAY_API_LINES_H
#define GATEWAY_API_LINES_H

#include "gateway/api/routes.h"

#include <sys/queue.h>

/** A zeroed place is in no line. */
struct line_place {
    struct line *line;
    TAILQ_ENTRY(exchange) in_line;
    bool has_turn;
};

/** Whether it may begin its call. If it cannot join for lack of memory, it may. */
bool line_join(struct exchange *exchange);
/** Returns the exchange that has got its turn by that, or NULL. */
struct exchange *line_leave(struct exchange *exchange);

#endif
