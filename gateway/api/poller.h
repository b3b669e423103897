/*
 * Waits for the descriptors of one loop, with epoll.
 */
#ifndef GATEWAY_API_POLLER_H
#define GATEWAY_API_POLLER_H

#include <sys/epoll.h>

enum poll_kind { POLL_INPUT = EPOLLIN, POLL_HANG_UP = EPOLLRDHUP };

struct poller {
    int fd;
};

/** It must not move while it is added. A handler may free its own source, but no other one. */
struct poll_source {
    int fd;
    void (*handle)(void *arg);
    void *arg;
    bool is_added;
};

/* False: a resource is lacking. */
bool poller_open(struct poller *poller);
bool poller_add(struct poller *poller, struct poll_source *source, enum poll_kind kind);

/** It need not have been added. */
void poller_remove(struct poller *poller, struct poll_source *source);
/** Run the handlers of the sources that are ready, or become so in this time. */
void poller_wait(struct poller *poller, int wait_ms);

#endif
