/*
 * A directed graph of transactions, and the search for a short cycle in it.
 *
 * Besides transactions, it has *helper* nodes, such as instants. They pass a dependency on, and keep the number of
 * edges linear. A reported cycle does not show them. Every cycle must contain a transaction.
 */
#ifndef SIM_HISTORY_DEPENDENCY_GRAPH_H
#define SIM_HISTORY_DEPENDENCY_GRAPH_H

#include "sim/history/serial_order.h"

struct dependency_edge {
    uint32_t from;
    uint32_t to;
    struct dependency reason;
};

/** Begin with both counts at the number of transactions, and all else zero. A new helper is `node_count++`. */
struct dependency_graph {
    uint32_t txn_count;
    uint32_t node_count;
    struct dependency_edge *edges;
    size_t edge_count;
    size_t edge_room;
    bool has_lost_edge; /* for lack of memory */
};

void dependency_graph_fini(struct dependency_graph *graph);
/** A lack of memory is reported by the search. */
void dependency_graph_add(struct dependency_graph *graph, struct dependency_edge edge);
/** Set `cycle_length`, which is 0 if there is no cycle, and `cycle`. Takes linear time. May return AREG_ENOMEM. */
enum areg_error dependency_graph_find_cycle(const struct dependency_graph *graph,
                                            struct serial_finding *finding) MUST_USE;

#endif
