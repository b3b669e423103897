/*
 * Parcels on their way from one link to another, in order, in memory.
 */
#ifndef TESTS_UNIT_NET_LINK_PIPE_H
#define TESTS_UNIT_NET_LINK_PIPE_H

#include "net/link/link.h"

struct pipe {
    unsigned count;
    unsigned room;
    struct packet *parcels;
};

/** Takes the parcel over. */
void pipe_put(struct pipe *pipe, const struct packet *parcel);
/** The oldest one. False: there is none. */
bool pipe_take(struct pipe *pipe, struct packet *parcel);
void pipe_clear(struct pipe *pipe);
void pipe_fini(struct pipe *pipe);
/** The same parcel once more, with references of its own. */
void pipe_copy(struct packet *to, const struct packet *from);
/** All that the link has to send at present; returns how many parcels that is. */
unsigned pipe_fill(struct pipe *pipe, struct peer_link *link, uint64_t now_ns);

/** A payload of these bytes whose content depends on `mark`: counted, the caller's. */
struct slice make_payload(size_t bytes, uint64_t mark);
bool is_payload(struct slice payload, size_t bytes, uint64_t mark);

/** Requests and replies with such a payload, which is the caller's; `op` is the mark. */
struct request make_put(uint64_t op, size_t payload_bytes);
struct reply make_data(uint64_t op, size_t payload_bytes);

#endif
