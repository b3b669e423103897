/* The listening socket of a host, with or without a key. */
#ifndef NET_SERVER_LISTENER_H
#define NET_SERVER_LISTENER_H

#include "core/base/error.h"
#include "core/limits.h"

/** Size of the error text for an address that cannot be bound or connected to. */
enum { NET_WHY_BYTES = 256 };

/**
 * Listen on "tcp://HOST:PORT", without blocking. HOST is an IP address, a name, "*" for 0.0.0.0, or an interface: "lo"
 * means its first IPv4 address, and "[lo]" its first IPv6 address. "[::]" takes IPv4 connections, too. PORT may be "*"
 * for a free one. `bound` gets the numeric address.
 * Returns AREG_EINVAL (no such address here), AREG_EBUSY (in use), AREG_EIO; `why` is a sentence.
 */
enum areg_error listener_open(int *fd, const char *address, char bound[ADDRESS_BYTES_MAX + 1],
                              char why[NET_WHY_BYTES]) MUST_USE;

/**
 * A socket beside that of listener_open(). Its "[::]" leaves IPv4 to the first one. The machine need not have the
 * address yet, because IPv6 addresses often come late in a boot.
 */
enum areg_error listener_open_further(int *fd, const char *address, char why[NET_WHY_BYTES]) MUST_USE;

/** Whether `address` has a name other than localhost, and has led to a loopback address. `why` then says so. */
bool listener_is_hidden(const char *address, const char *bound, char why[NET_WHY_BYTES]);

/** Whether listener_open() would ask the resolver, and so might block: HOST is neither a number nor an interface. */
bool listener_needs_lookup(const char *address);

/**
 * If the process has no descriptor for a waiting connection, shut down the listener's connection with the highest
 * descriptor. That is usually the newest one, so the waiting connections take turns at one descriptor, and the older
 * connections stay. The owner of the connection finds it lost, and closes it. False: there is no such connection.
 */
bool listener_make_room(int fd);

/** Record that a connection had to wait, or was dropped, for lack of descriptors or memory. Any thread. */
void listener_note_shortage(int cause);
/** The errno of a shortage in this process since the last call; 0: there was none. */
int listener_take_shortage(void);

#endif
