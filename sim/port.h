/*
 * The simulator's port (client/port/port.h): a procedure runs as a process of the simulated world, and that world runs
 * while the procedure waits. A procedure in a fiber yields instead, so several such procedures can wait at once.
 *
 * The process may crash during any wait. Its engine then loses the network, all its operations are canceled, and the
 * port is interrupted. Whatever the procedure still does has no effect on the world.
 *
 * Direct requests take the network's paths and faults, but no link (net/link/), and their lines use no keys.
 */
#ifndef SIM_PORT_H
#define SIM_PORT_H

#include "client/port/port.h"

struct fiber;
struct packet;
struct sim;

/** An operation of the port that has not ended. */
struct sim_port_op {
    uint64_t engine_id;
    struct port_op *op;    /* NULL: it is abandoned */
    uint32_t change_index; /* the record of a reconfiguration; CHANGE_UNRECORDED: it has none */
};

struct sim_port {
    struct port port;
    struct sim *sim;
    uint32_t client_index;
    /* The owner may set these two. The function is called after each event of a wait, and may inject faults. */
    void (*on_step)(void *arg);
    void *arg;

    struct fiber *fiber; /* NULL: none. Its owner resumes it whenever `has_news` is set. */
    uint64_t wake_ns;    /* of a fiber: the end of its wait, by the process's clock */
    bool is_dead;
    uint64_t dead_ns; /* the clock of a dead process, which each wait moves to its end */
    bool has_news;    /* for the engine or for a line, since the wait began */
    struct map_job *job;
    struct sim_port_op *ops;
    uint32_t op_count;
    size_t op_room;
};

/** Restart a reconfigurer's process for a procedure. `port` must stay in place until sim_port_close(). */
void sim_port_open(struct sim_port *port, struct sim *sim, uint32_t client_index);
/** The same for a process that has just started, whose procedure runs in this fiber. */
void sim_port_attach(struct sim_port *port, struct sim *sim, uint32_t client_index, struct fiber *fiber);
/** The procedure has returned, and its process ends. */
void sim_port_close(struct sim_port *port);

/** For process.c: the process crashes. The port takes over its engine. */
void sim_port_die(struct sim_port *port);
/** For network.c: replies to direct requests have arrived. */
void sim_port_receive(struct sim_port *port, uint32_t host_index, struct packet *packet);

#endif
