/* A handle as the port of procedures (client/port/port.h). */
#include "client/lib/handle.h"
#include "client/lib/map_jobs.h"
#include "core/os/clock.h"

#include <stddef.h>

static struct areg_client *handle_of_port(struct port *port)
{
    return (struct areg_client *)((char *)port - offsetof(struct areg_client, port));
}

static const struct areg_client *const_handle_of(const struct port *port)
{
    return (const struct areg_client *)((const char *)port - offsetof(struct areg_client, port));
}

static uint64_t now_ns(const struct port *port)
{
    (void)port;
    return clock_now_ns();
}

static uint64_t wall_ns(const struct port *port)
{
    (void)port;
    return clock_wall_ns();
}

/* In a forked child, nothing that the parent's handle waits for can happen. */
static bool is_interrupted(const struct port *port)
{
    const struct areg_client *client = const_handle_of(port);
    return hub_is_interrupted(client) || hub_is_inherited(client);
}

static void run_until(struct port *port, uint64_t until_ns)
{
    handle_run(handle_of_port(port), until_ns);
}

static enum areg_error run_map_job(struct port *port, const struct map_job_options *options, struct map_job **job)
{
    return map_run(handle_of_port(port), options, job);
}

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    port_end(&client->port, arg, done);
}

static enum areg_error submit(struct port *port, const struct client_op *request, struct port_op *op)
{
    struct areg_client *client = handle_of_port(port);
    const struct ticket how = {.outcome = take_outcome, .arg = op, .is_as_stored = true};
    const enum areg_error error = ticket_begin_register(client, *request, how, &op->id);
    if (!error)
        op->engine_id = ticket_find(client, op->id)->engine_id;
    return error;
}

static void abandon(struct port *port, const struct port_op *op)
{
    struct areg_client *client = handle_of_port(port);
    if (!hub_is_inherited(client))
        ticket_abandon(client, op->id);
}

static void lock(struct port *port)
{
    hub_lock(handle_of_port(port));
}

static void unlock(struct port *port)
{
    hub_unlock(handle_of_port(port));
}

static void listen_until(struct port *port, uint64_t until_ns)
{
    struct areg_client *client = handle_of_port(port);
    client->seat.is_curious = true;
    if (until_ns > 0) {
        hub_sleep(client, until_ns);
    } else {
        hub_post(client);
        hub_work(client);
    }
    client->seat.is_curious = false;
}

static uint16_t open_line(struct port *port, const char *address)
{
    struct areg_client *client = handle_of_port(port);
    const uint16_t line = hub_take_line(client, address);
    if (line != LINE_NONE)
        hub_retry_line(client, line);
    return line;
}

static void close_line(struct port *port, uint16_t line)
{
    struct areg_client *client = handle_of_port(port);
    if (!hub_is_inherited(client))
        hub_give_line(client, line);
}

static struct line_state state_of_line(const struct port *port, uint16_t line)
{
    return hub_line_state(const_handle_of(port), line);
}

static void send_request(struct port *port, uint16_t line, struct request *request)
{
    struct areg_client *client = handle_of_port(port);
    request->op = client_ping_op(client->seat.number);
    hub_ask(client, line, request);
}

const struct port_driver handle_port_driver = {
    .now_ns = now_ns,
    .wall_ns = wall_ns,
    .is_interrupted = is_interrupted,
    .wait = run_until,
    .run_map_job = run_map_job,
    .submit = submit,
    .abandon = abandon,
    .lock = lock,
    .unlock = unlock,
    .listen = listen_until,
    .open_line = open_line,
    .close_line = close_line,
    .line_state = state_of_line,
    .send = send_request,
};
