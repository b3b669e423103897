/*
 * The floor's client.
 *
 *   -x ports=A,B,... -x k=K
 *   -x rounds=1   a write skips get-tag (default: 2 rounds)
 *   -x rrounds=2  a read always writes back (default: 1 round)
 */
#include "floor.h"
#include "tcp.h"

#include <isa-l/erasure_code.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum { N_MAX = 16, MATRIX_BYTES = N_MAX * N_MAX, TABLE_BYTES = 32 * MATRIX_BYTES, TIMEOUT_MS = 10000 };

static int n, k, write_round_count, read_round_count;
static uint8_t generator[MATRIX_BYTES], parity_tables[TABLE_BYTES];

struct client {
    int fds[N_MAX];
    struct floor_header request; /* its tag is the largest seen so far */
    size_t fragment_bytes;
    uint8_t *parity;
    uint8_t *fragments[N_MAX]; /* the first k are in the value */
    bool has_replied[N_MAX];
};

static void *open_client(unsigned thread_index)
{
    (void)thread_index;
    n = tcp_port_count();
    k = atoi(backend_option("k", NULL));
    if (k < 1 || k > n || n > N_MAX)
        errx(2, "the code needs 1 <= k <= n <= %d", N_MAX);
    write_round_count = atoi(backend_option("rounds", "2"));
    read_round_count = atoi(backend_option("rrounds", "1"));
    gf_gen_cauchy1_matrix(generator, n, k);
    ec_init_tables(k, n - k, generator + k * k, parity_tables);
    struct client *client = allocated(calloc(1, sizeof *client));
    for (int i = 0; i < n; i++)
        client->fds[i] = tcp_connect(i);
    return client;
}

static void close_client(void *arg)
{
    struct client *client = arg;
    for (int i = 0; i < n; i++)
        close(client->fds[i]);
    free(client->parity);
    free(client);
}

static void prepare(struct client *client, const struct operation *operation)
{
    const size_t bytes = client->fragment_bytes = (operation->value_bytes + k - 1) / k;
    if (!client->parity) /* all values of a run have the same size */
        client->parity = allocated(malloc(n * bytes));
    for (int i = 0; i < n; i++)
        client->fragments[i] = i < k ? operation->value + i * bytes : client->parity + (i - k) * bytes;
    strcpy(client->request.key, operation->key);
}

static bool read_reply(struct client *client, int index)
{
    struct floor_header reply;
    if (!tcp_receive(client->fds[index], &reply, sizeof reply) ||
        reply.fragment_bytes != (reply.kind == FLOOR_GET_DATA ? client->fragment_bytes : 0))
        return false;
    client->has_replied[index] = reply.round == client->request.round;
    client->request.tag = MAX(client->request.tag, reply.tag);
    uint8_t *unused = client->parity + (n - k) * client->fragment_bytes;
    return tcp_receive(client->fds[index], client->has_replied[index] ? client->fragments[index] : unused,
                       reply.fragment_bytes);
}

/* Late replies are read, and dropped, in a later round. */
static bool await_quorum(struct client *client)
{
    memset(client->has_replied, 0, sizeof client->has_replied);
    for (int missing_count = (n + k + 1) / 2; missing_count > 0;) {
        struct pollfd waits[N_MAX];
        for (int i = 0; i < n; i++)
            waits[i] = (struct pollfd){.fd = client->has_replied[i] ? -1 : client->fds[i], .events = POLLIN};
        if (poll(waits, n, TIMEOUT_MS) <= 0)
            return false;
        for (int i = 0; i < n && missing_count > 0; i++) {
            if (waits[i].revents && !read_reply(client, i))
                return false;
            missing_count -= waits[i].revents && client->has_replied[i];
        }
    }
    return true;
}

static bool run_round(struct client *client, enum floor_kind kind)
{
    struct floor_header *request = &client->request;
    request->round++;
    request->kind = kind;
    request->fragment_bytes = kind == FLOOR_PUT_DATA ? client->fragment_bytes : 0;
    for (int i = 0; i < n; i++) {
        struct iovec parts[] = {{request, sizeof *request},
                                {client->fragments[k == 1 ? 0 : i], request->fragment_bytes}};
        if (!tcp_send_parts(client->fds[i], parts, 2))
            return false;
    }
    return await_quorum(client);
}

static bool put_data(struct client *client)
{
    if (k > 1 && n > k)
        ec_encode_data(client->fragment_bytes, k, n - k, parity_tables, client->fragments, client->fragments + k);
    return run_round(client, FLOOR_PUT_DATA);
}

/* Rebuild those of the first k fragments that did not arrive. */
static bool decode(struct client *client)
{
    uint8_t rows[MATRIX_BYTES], inverse[MATRIX_BYTES], tables[TABLE_BYTES];
    uint8_t *sources[N_MAX] = {0}, *targets[N_MAX];
    int source_count = 0, target_count = 0;
    for (int i = 0; source_count < k; i++) {
        if (!client->has_replied[i])
            continue;
        memcpy(rows + source_count * k, generator + i * k, k);
        sources[source_count++] = client->fragments[i];
    }
    if (sources[k - 1] == client->fragments[k - 1])
        return true;
    if (k == 1) {
        memcpy(client->fragments[0], sources[0], client->fragment_bytes);
        return true;
    }
    if (gf_invert_matrix(rows, inverse, k) != 0)
        return false;
    for (int i = 0; i < k; i++) {
        if (client->has_replied[i])
            continue;
        memcpy(rows + target_count * k, inverse + i * k, k);
        targets[target_count++] = client->fragments[i];
    }
    ec_init_tables(k, target_count, rows, tables);
    ec_encode_data(client->fragment_bytes, k, target_count, tables, sources, targets);
    return true;
}

static bool put(void *arg, const struct operation *operation)
{
    struct client *client = arg;
    prepare(client, operation);
    if (write_round_count > 1 && !run_round(client, FLOOR_GET_TAG))
        return false;
    client->request.tag++;
    return put_data(client);
}

static bool get(void *client, const struct operation *operation)
{
    prepare(client, operation);
    return run_round(client, FLOOR_GET_DATA) && decode(client) && (read_round_count == 1 || put_data(client));
}

const struct backend backend = {.open = open_client, .close = close_client, .put = put, .get = get};
