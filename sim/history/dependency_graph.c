#include "sim/history/dependency_graph.h"

#include "core/base/array.h"
#include "core/base/check.h"

#include <string.h>

#define NONE UINT32_MAX

enum mark { UNVISITED, ON_PATH, FINISHED };

struct search {
    const struct dependency_graph *graph;
    uint32_t *first_edges; /* of each node; or NONE */
    uint32_t *next_edges;  /* of each edge: the next one from the same node; or NONE */
    uint32_t *node_edges;  /* of each node. Depth first: the edge to try next. Breadth first: the one that led here. */
    uint32_t *nodes;       /* a stack or a queue; twice the number of nodes */
    uint8_t *marks;
};

void dependency_graph_fini(struct dependency_graph *graph)
{
    free(graph->edges);
}

void dependency_graph_add(struct dependency_graph *graph, struct dependency_edge edge)
{
    if (graph->edge_count < NONE &&
        array_grow((void **)&graph->edges, graph->edge_count, &graph->edge_room, sizeof *graph->edges))
        graph->edges[graph->edge_count++] = edge;
    else
        graph->has_lost_edge = true;
}

/* Search depth first from `root`. Returns a transaction on a cycle, or NONE. */
static uint32_t find_txn_on_cycle(const struct search *search, uint32_t root)
{
    size_t depth = 0;
    search->nodes[depth++] = root;
    search->marks[root] = ON_PATH;
    while (depth > 0) {
        const uint32_t node = search->nodes[depth - 1];
        const uint32_t edge = search->node_edges[node];
        if (edge == NONE) {
            search->marks[node] = FINISHED;
            depth--;
            continue;
        }
        search->node_edges[node] = search->next_edges[edge];
        const uint32_t next = search->graph->edges[edge].to;
        if (search->marks[next] == ON_PATH)
            break;
        if (search->marks[next] == UNVISITED) {
            search->marks[next] = ON_PATH;
            search->nodes[depth++] = next;
        }
    }
    while (depth > 0 && search->nodes[depth - 1] >= search->graph->txn_count)
        depth--;
    return depth > 0 ? search->nodes[depth - 1] : NONE;
}

/* Search breadth first until `root` is reached again. Helpers cost nothing, so they go to the front of the queue. */
static void trace_shortest_cycle(const struct search *search, uint32_t root)
{
    const struct dependency_graph *graph = search->graph;
    memset(search->node_edges, 0xff, graph->node_count * sizeof *search->node_edges);
    size_t front = graph->node_count;
    size_t back = front;
    search->nodes[back++] = root;
    while (search->node_edges[root] == NONE) {
        CHECK(front < back);
        const uint32_t node = search->nodes[front++];
        for (uint32_t edge = search->first_edges[node]; edge != NONE; edge = search->next_edges[edge]) {
            const uint32_t next = graph->edges[edge].to;
            if (search->node_edges[next] != NONE)
                continue;
            search->node_edges[next] = edge;
            if (next != root)
                search->nodes[next < graph->txn_count ? back++ : --front] = next;
        }
    }
}

/* Write the shortest cycle through `root` to `finding`, and the first transactions on it to `txns`. */
static void describe_cycle(const struct search *search, uint32_t root, struct serial_finding *finding,
                           uint32_t txns[SERIAL_CYCLE_MAX])
{
    const struct dependency_graph *graph = search->graph;
    trace_shortest_cycle(search, root);
    size_t depth = 0;
    uint32_t node = root;
    do {
        search->nodes[depth++] = search->node_edges[node];
        node = graph->edges[search->node_edges[node]].from;
    } while (node != root);
    finding->cycle_length = 0;
    while (depth > 0) {
        const struct dependency_edge *edge = &graph->edges[search->nodes[--depth]];
        const uint32_t position = finding->cycle_length;
        if (position < SERIAL_CYCLE_MAX && edge->from < graph->txn_count) {
            finding->cycle[position] = edge->reason;
            txns[position] = edge->from;
        }
        if (position < SERIAL_CYCLE_MAX)
            finding->cycle[position].after_index = edge->reason.after_index;
        finding->cycle_length += edge->to < graph->txn_count;
    }
}

/* `root` may be a bystander, so the other transactions on its cycle are tried, too. */
static void choose_cycle(const struct search *search, uint32_t root, struct serial_finding *finding)
{
    uint32_t txns[SERIAL_CYCLE_MAX] = {0};
    describe_cycle(search, root, finding, txns);
    const uint32_t length = finding->cycle_length;
    for (uint32_t i = 1; i < length && i < SERIAL_CYCLE_MAX && finding->cycle_length > 2; i++) {
        struct serial_finding other = *finding;
        uint32_t other_txns[SERIAL_CYCLE_MAX];
        describe_cycle(search, txns[i], &other, other_txns);
        if (other.cycle_length < finding->cycle_length)
            *finding = other;
    }
}

static void run_search(const struct search *search, struct serial_finding *finding)
{
    const struct dependency_graph *graph = search->graph;
    memset(search->first_edges, 0xff, graph->node_count * sizeof *search->first_edges);
    for (uint32_t i = 0; i < graph->edge_count; i++) {
        search->next_edges[i] = search->first_edges[graph->edges[i].from];
        search->first_edges[graph->edges[i].from] = i;
    }
    memcpy(search->node_edges, search->first_edges, graph->node_count * sizeof *search->node_edges);
    uint32_t txn = NONE;
    for (uint32_t root = 0; root < graph->txn_count && txn == NONE; root++)
        if (search->marks[root] == UNVISITED)
            txn = find_txn_on_cycle(search, root);
    if (txn != NONE)
        choose_cycle(search, txn, finding);
}

enum areg_error dependency_graph_find_cycle(const struct dependency_graph *graph, struct serial_finding *finding)
{
    finding->cycle_length = 0;
    if (graph->has_lost_edge)
        return AREG_ENOMEM;
    if (graph->edge_count == 0)
        return AREG_OK;
    const struct search search = {
        .graph = graph,
        .first_edges = calloc(graph->node_count, sizeof *search.first_edges),
        .next_edges = calloc(graph->edge_count, sizeof *search.next_edges),
        .node_edges = calloc(graph->node_count, sizeof *search.node_edges),
        .nodes = calloc(graph->node_count, 2 * sizeof *search.nodes),
        .marks = calloc(graph->node_count, sizeof *search.marks),
    };
    const bool has_memory =
        search.first_edges && search.next_edges && search.node_edges && search.nodes && search.marks;
    if (has_memory)
        run_search(&search, finding);
    free(search.first_edges);
    free(search.next_edges);
    free(search.node_edges);
    free(search.nodes);
    free(search.marks);
    return has_memory ? AREG_OK : AREG_ENOMEM;
}
