#include "sim/port.h"

#include "client/port/direct.h"
#include "sim/fiber.h"
#include "sim/inside.h"

#include <stdlib.h>

/* For a job on the map that names no patience. */
#define PATIENCE_NS (10 * SECOND)

/* A line has the number of its host. This one leads to an address that no host has. */
enum { LINE_NOWHERE = SIM_HOST_MAX };

static struct sim_port *port_of(struct port *port)
{
    return (struct sim_port *)port;
}

static const struct sim_port *const_port_of(const struct port *port)
{
    return (const struct sim_port *)port;
}

/* ---------------------------------------------------------------- time */

static uint64_t now_ns(const struct port *base)
{
    const struct sim_port *port = const_port_of(base);
    return port->is_dead ? port->dead_ns : process_now(port->sim, port->client_index);
}

static uint64_t wall_ns(const struct port *port)
{
    return const_port_of(port)->sim->now_ns;
}

static bool is_interrupted(const struct port *port)
{
    return const_port_of(port)->is_dead;
}

/* Run the world until something has happened to the process, or until its clock shows `until_ns`. */
static void await_news(struct sim_port *port, uint64_t until_ns)
{
    struct sim *sim = port->sim;
    const struct sim_client *client = &sim->clients[port->client_index];
    port->has_news = false;
    if (port->fiber) {
        fiber_yield(port->fiber);
        return;
    }
    while (!port->is_dead && !port->has_news) {
        const uint64_t due_ns = until_ns == UINT64_MAX ? UINT64_MAX : clock_global(&client->clock, until_ns);
        const uint64_t end_ns = u64_max(u64_max(due_ns, client->paused_until_ns), sim->now_ns);
        if (sim->is_broken) {
            process_crash(sim, port->client_index);
        } else if (sim_step(sim, end_ns)) {
            if (port->on_step)
                port->on_step(port->arg);
        } else if (end_ns == UINT64_MAX) {
            broken(sim, "liveness", "a procedure waits without a deadline, and nothing can happen any more");
        } else {
            sim->now_ns = end_ns;
            return;
        }
    }
}

static void listen_until(struct port *base, uint64_t until_ns)
{
    struct sim_port *port = port_of(base);
    if (port->is_dead) {
        port->dead_ns = until_ns == UINT64_MAX ? port->dead_ns : u64_max(port->dead_ns, until_ns);
        return;
    }
    connection_send_directly(port->sim, port->client_index);
    port->wake_ns = until_ns > 0 ? until_ns : UINT64_MAX;
    process_drain(port->sim, port->client_index);
    if (until_ns > 0)
        await_news(port, until_ns);
}

/* ---------------------------------------------------------------- operations */

static enum areg_error submit(struct port *base, const struct client_op *request, struct port_op *op)
{
    struct sim_port *port = port_of(base);
    uint64_t id;
    const enum areg_error error =
        port->is_dead ? AREG_ECANCELED : client_submit(base->engine, now_ns(base), request, &id);
    if (error != AREG_OK)
        return error;
    op->id = op->engine_id = id;
    CHECK(array_grow((void **)&port->ops, port->op_count, &port->op_room, sizeof *port->ops));
    const uint32_t change_index =
        port->fiber ? CHANGE_UNRECORDED : reconfigurer_record(port->sim, port->client_index, request, id);
    port->ops[port->op_count++] = (struct sim_port_op){id, op, change_index};
    return AREG_OK;
}

/* NULL: the operation belongs to a job on the map. */
static struct sim_port_op *find_op(const struct sim_port *port, uint64_t engine_id)
{
    for (uint32_t i = 0; i < port->op_count; i++)
        if (port->ops[i].engine_id == engine_id)
            return &port->ops[i];
    return NULL;
}

static void abandon(struct port *base, const struct port_op *op)
{
    (void)port_cancel(base, op);
    find_op(port_of(base), op->engine_id)->op = NULL;
}

static void end_op(struct sim_port *port, struct sim_port_op *running, struct client_done *done)
{
    const struct sim_port_op ended = *running;
    *running = port->ops[--port->op_count];
    if (ended.change_index != CHANGE_UNRECORDED && !port->is_dead)
        reconfigurer_end(port->sim, ended.change_index, done);
    if (ended.op)
        port_end(&port->port, ended.op, done);
}

/* Returns whether any operation has ended. */
static bool deliver_outcomes(struct sim_port *port)
{
    struct client_done done;
    bool has_ended = false;
    while (client_next_done(port->port.engine, &done)) {
        struct sim_port_op *running = find_op(port, done.id);
        if (running)
            end_op(port, running, &done);
        else if (port->job)
            runner_take(map_job_runner(port->job), (struct machine_time){.now_ns = now_ns(&port->port)}, &done);
        process_drop_outcome(&done);
        has_ended = true;
    }
    return has_ended;
}

static void wait_until(struct port *base, uint64_t until_ns)
{
    struct sim_port *port = port_of(base);
    listen_until(base, 0);
    while (!deliver_outcomes(port) && now_ns(base) < until_ns) {
        if (until_ns == UINT64_MAX && (port->is_dead || (base->running_count == 0 && !port->job)))
            return;
        listen_until(base, until_ns);
    }
    listen_until(base, 0); /* The outcomes may have begun other operations. */
}

static enum areg_error run_map_job(struct port *base, const struct map_job_options *options, struct map_job **job)
{
    struct sim_port *port = port_of(base);
    struct map_job_options own = *options;
    own.patience_ns = own.patience_ns ? own.patience_ns : PATIENCE_NS;
    if (monitor_is(port->sim, port->client_index) && own.goal == MAP_WRITE && !port->is_dead)
        rebuilds_watch_edit(port->sim, own.base, own.edited);
    port->job = map_job_create(&own);
    CHECK(port->job != NULL);
    while (!port->is_dead) {
        runner_run(map_job_runner(port->job), base->engine, (struct machine_time){.now_ns = now_ns(base)});
        if (map_job_result(port->job))
            break;
        wait_until(base, runner_wake_ns(map_job_runner(port->job)));
    }
    if (port->is_dead)
        map_job_destroy(port->job, NULL, 0);
    *job = port->is_dead ? NULL : port->job;
    port->job = NULL;
    return *job ? map_job_result(*job)->error : AREG_ECANCELED;
}

/* One thread runs the whole world. */
static void need_no_lock(struct port *port)
{
    (void)port;
}

/* ---------------------------------------------------------------- lines */

static uint16_t open_line(struct port *port, const char *address)
{
    const uint32_t host_index = addresses_find_host(port_of(port)->sim, address);
    return host_index == PROCESS_NONE ? LINE_NOWHERE : (uint16_t)host_index;
}

static void close_line(struct port *port, uint16_t line)
{
    (void)port;
    (void)line;
}

/* A connection has the number of the host's life. */
static struct line_state state_of_line(const struct port *base, uint16_t line)
{
    const struct sim_port *port = const_port_of(base);
    if (port->is_dead || line == LINE_NOWHERE)
        return (struct line_state){.is_absent = true};
    const struct sim_link *link = link_of(port->sim, port->client_index, line);
    if (link->cut[0] > 0 || link->cut[1] > 0)
        return (struct line_state){0};
    const bool is_up = host_is_up(port->sim, line);
    return (struct line_state){.connection = is_up ? port->sim->hosts[line].life : 0, .is_absent = !is_up};
}

static void send_request(struct port *base, uint16_t line, struct request *request)
{
    const struct sim_port *port = port_of(base);
    request->op = client_ping_op(0);
    if (!port->is_dead && reconfigurer_sends(port->sim, port->client_index, request))
        connection_ask_directly(port->sim, port->client_index, line, request);
}

void sim_port_receive(struct sim_port *port, uint32_t host_index, struct packet *packet)
{
    static struct reply reply;
    struct packet_reader reader;
    uint32_t version;
    if (packet_open(&reader, packet, &version) != AREG_OK)
        return;
    while (port->port.asking && packet_next_reply(&reader, &reply) == AREG_OK)
        direct_hear(port->port.asking, host_index, &reply);
    port->has_news = true;
}

/* ---------------------------------------------------------------- the process */

static const struct port_driver driver = {
    .now_ns = now_ns,
    .wall_ns = wall_ns,
    .is_interrupted = is_interrupted,
    .wait = wait_until,
    .run_map_job = run_map_job,
    .submit = submit,
    .abandon = abandon,
    .lock = need_no_lock,
    .unlock = need_no_lock,
    .listen = listen_until,
    .open_line = open_line,
    .close_line = close_line,
    .line_state = state_of_line,
    .send = send_request,
};

void sim_port_attach(struct sim_port *port, struct sim *sim, uint32_t client_index, struct fiber *fiber)
{
    struct sim_client *client = &sim->clients[client_index];
    *port = (struct sim_port){.port = {.driver = &driver, .engine = client->engine},
                              .sim = sim,
                              .client_index = client_index,
                              .fiber = fiber,
                              .wake_ns = UINT64_MAX,
                              .has_news = true};
    client->port = port;
    client->is_old = false;
}

void sim_port_open(struct sim_port *port, struct sim *sim, uint32_t client_index)
{
    CHECK(process_role(sim, client_index) == ROLE_RECONFIGURER && !sim->clients[client_index].port);
    process_crash(sim, client_index);
    sim_port_attach(port, sim, client_index, NULL);
}

void sim_port_die(struct sim_port *port)
{
    port->dead_ns = now_ns(&port->port);
    port->is_dead = true;
    port->sim->clients[port->client_index].port = NULL;
    client_cancel_all(port->port.engine, port->dead_ns);
}

void sim_port_close(struct sim_port *port)
{
    if (!port->is_dead)
        process_crash(port->sim, port->client_index);
    client_destroy(port->port.engine);
    free(port->ops);
}
