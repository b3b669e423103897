/*
 * The send window: the size of pieces, and the limit of bytes in flight to a peer. The limit should just keep the
 * connection busy, since small messages wait behind these bytes. It grows while the delay stays near its minimum, and
 * shrinks when pieces queue up. Positions count the bytes of all pieces of a connection.
 */
#ifndef NET_LINK_WINDOW_H
#define NET_LINK_WINDOW_H

#include <stddef.h>
#include <stdint.h>

/* Between two ends that have agreed on bulk mode, pieces may be so many times as large: most fragments are then whole.
 */
enum { WHOLE_PIECE_FACTOR = 8 };

struct window {
    uint64_t given; /* position up to which pieces were sent */
    uint64_t taken; /* position up to which the peer has acknowledged */
    uint64_t asked; /* position of the last piece that asked for an acknowledgement */
    uint64_t bytes; /* the limit of given - taken */
    size_t piece_bytes_max;
    size_t piece_bytes; /* of the next ones */
    bool is_shared;     /* many small messages pass between the pieces */
    bool is_bulk;       /* see window_set_bulk() */
    bool is_agreed;     /* the peer is in bulk mode, too */
    uint64_t given_ns;  /* when the last acknowledgement was asked for */
    /* The delay is measured for one piece at a time. */
    uint64_t sample_ns; /* when it was sent; 0: none */
    uint64_t sample_end;
    uint64_t sample_taken;  /* `taken` at that time */
    bool was_full;          /* the window has been full since then, so it is the bottleneck */
    unsigned long_count;    /* consecutive samples that queued for too long, */
    uint64_t long_least_ns; /* and the shortest time of these */
    uint64_t delay_min_ns;  /* the smallest seen, creeping up; 0: none yet */
};

void window_init(struct window *window, size_t piece_bytes_max);
/** The size of pieces on a slow connection, and on every new one. A receiver confirms whenever it has got this much:
 * the smallest window has room for two such pieces, and would otherwise stay full. */
size_t window_piece_bytes_min(size_t piece_bytes_max);
/** Whether one more piece may be sent. */
bool window_is_open(struct window *window);
/** Whether so much may be sent at once. */
bool window_has_room(struct window *window, size_t bytes);
/** Count bytes that are sent now, and that the peer acknowledges at once. */
void window_give(struct window *window, size_t bytes, uint64_t now_ns);
/** Count a piece that needs no acknowledgement. False: it does need one, and nothing was counted. */
bool window_give_more(struct window *window, size_t bytes);
/**
 * Bulk mode is for a process without small operations. Pieces then queue for longer and travel in bursts, with two
 * acknowledgements for each window, so threads at both ends wake less often. If the peer has agreed, they also grow
 * beyond `piece_bytes_max` while the connection is fast and in use.
 */
void window_set_bulk(struct window *window, bool is_bulk, bool is_agreed, uint64_t now_ns);
/** Handle the peer's acknowledgement. Stale and impossible positions are ignored. */
void window_take(struct window *window, uint64_t position, uint64_t now_ns);

#endif
