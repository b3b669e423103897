/*
 * Resolves a host name to its numeric addresses ("numbers") on a separate thread, so that a slow name server blocks no
 * operation.
 */
#ifndef NET_SOCKET_LOOKUP_H
#define NET_SOCKET_LOOKUP_H

#include "core/base/error.h"
#include "core/limits.h"

enum { LOOKUP_NUMBER_MAX = 8 };

/** Addresses of one host, "tcp://127.0.0.1:7600" or "tcp://[::1]:7600", the preferred one first. */
struct numbers {
    unsigned count;  /* 0: the name is not known */
    bool is_starved; /* the lookup failed for lack of a descriptor or memory */
    char at[LOOKUP_NUMBER_MAX][ADDRESS_BYTES_MAX + 1];
};

/** Whether the host in "tcp://HOST:PORT" is a numeric address. If so, `*numbers` holds just that address. */
bool numbers_of_number(const char *address, struct numbers *numbers);

/** One running lookup. */
struct lookup;

/** NULL without memory, threads or descriptors. */
struct lookup *lookup_start(const char *address);
/** Becomes readable when the answer is there. */
int lookup_fd(const struct lookup *lookup);
/** False: there is no answer yet. */
bool lookup_take(struct lookup *lookup, struct numbers *numbers);
/** Returns at once; a thread that still waits for its answer ends by itself. NULL is allowed. */
void lookup_drop(struct lookup *lookup);
/** In a forked child, which lacks the thread: close the descriptor. Afterwards, call only lookup_drop(). NULL is
 * allowed. */
void lookup_forget(struct lookup *lookup);

#endif
