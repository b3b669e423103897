/* Chooses which of a host's numeric addresses the next connection tries. */
#ifndef NET_SOCKET_ROUTE_H
#define NET_SOCKET_ROUTE_H

#include "net/socket/lookup.h"

/** Zero it first. */
struct route {
    struct numbers numbers;             /* from the last lookup that found any */
    unsigned index;                     /* the address to try next */
    char tried[ADDRESS_BYTES_MAX + 1];  /* the address of the last attempt */
    char worked[ADDRESS_BYTES_MAX + 1]; /* the last address that connected */
};

/** Begin an attempt; there must be an address. The result is lent until the next attempt. */
const char *route_try(struct route *route);
void route_note_success(struct route *route);
/** The attempt has failed, or its connection is lost. `attempt_count`: since the last stable connection. */
void route_note_failure(struct route *route, unsigned attempt_count);
/** Whether the last attempt went to the address that worked last, and the name no longer leads there. */
bool route_has_moved(const struct route *route);

#endif
