/*
 * Both ends of a connection with pipes between them.
 */
#ifndef TESTS_FIXTURE_H
#define TESTS_FIXTURE_H

#include "core/base/time_units.h"
#include "tests/unit/net/link/pipe.h"

enum { ROOM_BYTES = 32 << 20, LARGE_BYTES = 3 * PIECE_BYTES_MAX + 1000, OPS_MAX = 64 };

/* The messages that one end has received. */
struct inbox {
    unsigned count;
    uint64_t ops[OPS_MAX];
    enum reply_status statuses[OPS_MAX];
    const uint8_t *payload; /* the last one; nothing is kept of it */
    bool is_intact;
};

struct fixture {
    struct room *room;
    struct peer_link *client;
    struct peer_link *host;
    struct pipe to_client;
    struct pipe to_host;
    struct inbox at_client;
    struct inbox at_host;
    struct slice kept; /* by the host, so its room is in use */
    uint64_t now_ns;
};

void receive(struct fixture *fixture, struct peer_link *link, struct packet *parcel);

/** One parcel each way. False: there is none. */
bool step(struct fixture *fixture);
void pump(struct fixture *fixture);
void put(struct fixture *fixture, uint64_t op, size_t payload_bytes);
void answer(struct fixture *fixture, uint64_t op, size_t payload_bytes);

/** Exchange parcels until the version is agreed, and the client knows which sizes need no grant. */
void get_acquainted(struct fixture *fixture);
int set_up(void **state);
int tear_down(void **state);

#define WITH_FIXTURE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

#endif
