/*
 * One thread of the API, with its connections and its hub. Other threads use only `inbox_fd` and `connection_count`.
 */
#ifndef GATEWAY_API_LOOP_H
#define GATEWAY_API_LOOP_H

#include "gateway/api/pools.h"
#include "gateway/gateway.h"

enum { LINGER_COUNT_MAX = 16 };

TAILQ_HEAD(exchange_list, exchange);

struct loop {
    struct gateway *gateway;
    pthread_t thread;
    bool is_running;
    bool is_closing;
    struct poller poller;
    struct poll_source listener; /* only of the first loop; else its fd is -1 */
    int inbox_fd;                /* a pipe for new sockets; closing it ends the loop */
    struct poll_source inbox;
    atomic_uint connection_count;
    struct MHD_Daemon *http;
    struct poll_source http_events;
    bool is_http_due;
    struct pools pools;
    struct user_view view;
    struct exchange_list exchanges;
    struct exchange_list blocked;
    uint64_t retry_ns;    /* when the blocked ones try again */
    void *lines;          /* a tree of tsearch() */
    bool has_large_reply; /* the sockets should get it before the next call is taken */
    uint64_t room_made_ns[SHARE_COUNT];
    struct lingering {
        struct poll_source socket;
        struct loop *loop;
        uint64_t until_ns;
    } lingers[LINGER_COUNT_MAX];
};

/** Discard the rest of a refused body after the library has closed `fd`, so that no reset destroys the reply. */
void loop_linger(struct loop *loop, int fd);

#endif
