/*
 * Tells systemd the state of a service, by the protocol of sd_notify(3). Without NOTIFY_SOCKET it does nothing. The
 * variable stays in the environment, for a host that executes itself again.
 */
#ifndef NET_DAEMON_NOTIFY_H
#define NET_DAEMON_NOTIFY_H

#include "net/daemon/log.h"

#include <sys/socket.h>
#include <sys/un.h>

struct notifier {
    int fd; /* -1: nobody listens */
    struct sockaddr_un address;
    socklen_t address_bytes;
    const struct log *log; /* borrowed */
    bool has_warned;
};

/** Errors are only logged: the host can serve without systemd. */
void notify_open(struct notifier *notifier, const struct log *log);
void notify_close(struct notifier *notifier);
/** Send assignments like "READY=1", one on each line. It waits at most a second. */
void notify_send(struct notifier *notifier, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
