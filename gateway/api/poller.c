#include "gateway/api/poller.h"

#include <stddef.h>

enum { EVENT_COUNT_MAX = 128 };

bool poller_open(struct poller *poller)
{
    poller->fd = epoll_create1(EPOLL_CLOEXEC);
    return poller->fd >= 0;
}

bool poller_add(struct poller *poller, struct poll_source *source, enum poll_kind kind)
{
    struct epoll_event event = {.events = kind, .data.ptr = source};
    source->is_added = source->is_added || epoll_ctl(poller->fd, EPOLL_CTL_ADD, source->fd, &event) == 0;
    return source->is_added;
}

void poller_remove(struct poller *poller, struct poll_source *source)
{
    if (source->is_added)
        epoll_ctl(poller->fd, EPOLL_CTL_DEL, source->fd, NULL);
    source->is_added = false;
}

void poller_wait(struct poller *poller, int wait_ms)
{
    struct epoll_event events[EVENT_COUNT_MAX];
    const int count = epoll_wait(poller->fd, events, EVENT_COUNT_MAX, wait_ms);
    for (int i = 0; i < count; i++) {
        const struct poll_source *source = events[i].data.ptr;
        source->handle(source->arg);
    }
}
