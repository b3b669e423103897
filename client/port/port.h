/*
 * The port: all that a procedure may use of the world.
 *
 * A procedure is logic over several operations for which one person waits: a look at the cluster's health, a rescue, an
 * export. It is straight, blocking code. It has no clock and no socket, so the same code runs in two worlds:
 *
 *     procedure --> struct port --+-- a handle of libareg: a wait sleeps on the sockets (client/lib/port.c)
 *                                 +-- a process of the simulator: a wait runs the simulated world
 *
 * Outcomes and replies arrive only during a wait. Once the port is interrupted, every wait returns at once. The
 * procedure must then leave its loops, abandon its operations, and return. The simulator kills a command in this way.
 *
 * Requests to single hosts are in direct.h.
 */
#ifndef CLIENT_PORT_PORT_H
#define CLIENT_PORT_PORT_H

#include "client/engine/client.h"
#include "client/map/job.h"
#include "core/cluster/allow.h"

struct direct;
struct port_driver;

/** The driver sets the first three fields, and zeroes the others. */
struct port {
    const struct port_driver *driver;
    struct client *engine; /* other threads may work for it: see port_lock() */
    bool is_secure;        /* its connections use keys */

    unsigned running_count; /* operations of port_submit() that have not ended */
    struct direct *asking;  /* the direct requests that run now, or NULL. The driver calls direct_hear() for them */
    uint32_t asking_phase;  /* of the next direct request */
};

/** Receives an outcome during port_wait(). Whatever it leaves in `done` is released afterwards. */
typedef void port_outcome_fn(struct client_done *done, void *arg);

/** One operation. The caller sets the first two fields, and keeps the struct in place until the operation has ended. */
struct port_op {
    port_outcome_fn *outcome;
    void *arg;
    uint64_t id;        /* the driver's name for it; 0: it is not running */
    uint64_t engine_id; /* for client_reconfigure_progress() and the like */
};

/* ---------------------------------------------------------------- time and waiting */

/** Monotonic, and never 0. */
uint64_t port_now_ns(const struct port *port);
/** Since 1970. Only for what is shown or recorded. */
uint64_t port_wall_ns(const struct port *port);
/**
 * Wait until an operation has ended, or until `until_ns`. With UINT64_MAX it also returns if no operation is running.
 * False: the port is interrupted.
 */
bool port_wait(struct port *port, uint64_t until_ns);
/** Let all this time pass, unless the port is interrupted. */
void port_pause(struct port *port, uint64_t pause_ns);
bool port_is_interrupted(const struct port *port);

/* ---------------------------------------------------------------- operations */

/** Begin an operation. Values are read and written as they are stored. Errors are those of client_submit(). */
enum areg_error port_submit(struct port *port, const struct client_op *request, struct port_op *op) MUST_USE;
/** Cancel an operation; its outcome comes as usual. False: it has ended already. */
bool port_cancel(struct port *port, const struct port_op *op);
/** Cancel an operation if it is running, and discard its outcome. */
void port_abandon(struct port *port, struct port_op *op);
/**
 * Run a job on the map to its end. The driver sets its `context`, and its own timeout for a `patience_ns` of 0. Returns
 * the job's error, AREG_ENOMEM, or after an interrupt AREG_ECANCELED. `*job` is NULL after those two; otherwise read
 * map_job_result(), and call map_job_destroy(job, NULL, 0).
 */
enum areg_error port_run_map_job(struct port *port, const struct map_job_options *options,
                                 struct map_job **job) MUST_USE;

/* ---------------------------------------------------------------- the engine */

/** Use `engine` between these two calls, and do not wait there. A program with a single handle needs no lock. */
struct client *port_lock(struct port *port);
void port_unlock(struct port *port);
/** Wait until a host has sent the cluster file; NULL if none has by `until_ns`, or if all seeds have refused. */
const struct cluster *port_await_cluster(struct port *port, uint64_t until_ns);
/** Wait for the cluster file, and for a copy of the map if a seed has announced one. Returns port_map(). */
struct map *port_await_map(struct port *port, uint64_t until_ns);
/** The newest map that the engine has seen, one reference; NULL: no host has answered yet. */
struct map *port_map(struct port *port);
/** See client_adopt_map(). */
void port_adopt_map(struct port *port, struct map *map);
/** See client_adopt_config(). */
void port_adopt_config(struct port *port, struct slice descriptor);

/* ---------------------------------------------------------------- for drivers */

/** A line is a connection to one address, which is made again whenever it breaks. */
enum { LINE_NONE = UINT16_MAX };

struct line_state {
    uint32_t connection; /* counts the line's connections; 0: it is down */
    struct proof proof;  /* of that connection */
    enum denial denial;  /* why an attempt to connect was refused since the last connection */
    bool is_absent;      /* nothing listens at the address */
};

struct port_driver {
    /* As the functions above. */
    uint64_t (*now_ns)(const struct port *port);
    uint64_t (*wall_ns)(const struct port *port);
    bool (*is_interrupted)(const struct port *port);
    void (*wait)(struct port *port, uint64_t until_ns);
    enum areg_error (*run_map_job)(struct port *port, const struct map_job_options *options, struct map_job **job);
    /* Sets both ids of `op`, and later calls port_end(). */
    enum areg_error (*submit)(struct port *port, const struct client_op *request, struct port_op *op);
    /* Cancels a running operation, and never touches `op` again. */
    void (*abandon)(struct port *port, const struct port_op *op);
    void (*lock)(struct port *port);
    void (*unlock)(struct port *port);

    /* The others are called with the lock. */

    /*
     * Wait until anything happens to the engine or to a line, or until `until_ns`. With 0, only send what is queued. It
     * may return early, and need not deliver outcomes.
     */
    void (*listen)(struct port *port, uint64_t until_ns);
    /* Connect now, also after a refusal. LINE_NONE: that is impossible at present. */
    uint16_t (*open_line)(struct port *port, const char *address);
    void (*close_line)(struct port *port, uint16_t line);
    struct line_state (*line_state)(const struct port *port, uint16_t line);
    /* Send a request whose `op` the driver sets to client_ping_op(). It may get lost. */
    void (*send)(struct port *port, uint16_t line, struct request *request);
};

/** Deliver the outcome of an operation. */
void port_end(struct port *port, struct port_op *op, struct client_done *done);

#endif
