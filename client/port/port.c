#include "client/port/port.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

/* ---------------------------------------------------------------- time and waiting */

uint64_t port_now_ns(const struct port *port)
{
    return port->driver->now_ns(port);
}

uint64_t port_wall_ns(const struct port *port)
{
    return port->driver->wall_ns(port);
}

bool port_is_interrupted(const struct port *port)
{
    return port->driver->is_interrupted(port);
}

bool port_wait(struct port *port, uint64_t until_ns)
{
    port->driver->wait(port, until_ns);
    return !port_is_interrupted(port);
}

void port_pause(struct port *port, uint64_t pause_ns)
{
    const uint64_t until_ns = port_now_ns(port) + pause_ns;
    while (port_now_ns(port) < until_ns && !port_is_interrupted(port))
        port_wait(port, until_ns);
}

/* ---------------------------------------------------------------- operations */

enum areg_error port_submit(struct port *port, const struct client_op *request, struct port_op *op)
{
    CHECK(op->id == 0);
    const enum areg_error error = port->driver->submit(port, request, op);
    port->running_count += error == AREG_OK;
    return error;
}

void port_end(struct port *port, struct port_op *op, struct client_done *done)
{
    CHECK(op->id != 0 && port->running_count > 0);
    port->running_count--;
    op->id = 0;
    op->outcome(done, op->arg);
}

bool port_cancel(struct port *port, const struct port_op *op)
{
    if (op->id == 0)
        return false;
    struct client *engine = port_lock(port);
    const enum areg_error error = client_cancel(engine, port_now_ns(port), op->engine_id);
    port_unlock(port);
    return error == AREG_OK;
}

void port_abandon(struct port *port, struct port_op *op)
{
    if (op->id == 0)
        return;
    port->driver->abandon(port, op);
    port->running_count--;
    op->id = 0;
}

enum areg_error port_run_map_job(struct port *port, const struct map_job_options *options, struct map_job **job)
{
    return port->driver->run_map_job(port, options, job);
}

/* ---------------------------------------------------------------- the engine */

struct client *port_lock(struct port *port)
{
    port->driver->lock(port);
    return port->engine;
}

void port_unlock(struct port *port)
{
    port->driver->unlock(port);
}

const struct cluster *port_await_cluster(struct port *port, uint64_t until_ns)
{
    const struct client *engine = port_lock(port);
    port->driver->listen(port, 0);
    while (!client_cluster(engine) && !client_seeds_refuse(engine) && !port_is_interrupted(port) &&
           port_now_ns(port) < until_ns)
        port->driver->listen(port, until_ns);
    const struct cluster *cluster = client_cluster(engine);
    port_unlock(port);
    return cluster;
}

struct map *port_await_map(struct port *port, uint64_t until_ns)
{
    port_await_cluster(port, until_ns);
    const struct client *engine = port_lock(port);
    while (!port_is_interrupted(port)) {
        const uint64_t end_ns = u64_min(until_ns, client_map_expected_ns(engine));
        if (port_now_ns(port) >= end_ns)
            break;
        port->driver->listen(port, end_ns);
    }
    port_unlock(port);
    return port_map(port);
}

struct map *port_map(struct port *port)
{
    struct map *map = map_ref(client_map(port_lock(port)));
    port_unlock(port);
    return map;
}

void port_adopt_config(struct port *port, struct slice descriptor)
{
    struct client *engine = port_lock(port);
    client_adopt_config(engine, port_now_ns(port), descriptor);
    port->driver->listen(port, 0);
    port_unlock(port);
}

void port_adopt_map(struct port *port, struct map *map)
{
    struct client *engine = port_lock(port);
    client_adopt_map(engine, port_now_ns(port), map);
    port->driver->listen(port, 0);
    port_unlock(port);
}
