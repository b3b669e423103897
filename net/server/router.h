/* The former names of net/server/tcp_server.h, until their last user is gone. */
#ifndef NET_SERVER_ROUTER_H
#define NET_SERVER_ROUTER_H

#include "net/server/tcp_server_ops.h"

#define router tcp_server
#define router_create(server, address, why) tcp_server_open(server, address, NULL, why)
#define router_create_gate tcp_server_open
#define router_destroy tcp_server_close
#define router_address tcp_server_address
#define router_receive tcp_server_receive
#define router_send tcp_server_send
#define router_wait tcp_server_wait
#define router_wake tcp_server_wake
#define router_counters tcp_server_counters
#define router_gate(server) ((server)->ops == &GATE_OPS ? gate_of(server) : NULL)
#define gate_caller(gate, grant) tcp_server_caller((struct tcp_server *)(gate), grant)
#define gate_sealed_bytes(gate) tcp_server_sealed_bytes((struct tcp_server *)(gate))
#define gate_queued_bytes(gate, peer) tcp_server_queued_bytes((struct tcp_server *)(gate), peer, NULL)
#define ledger_queued_bytes(ledger) ZMQ_SERVER_OPS.queued_bytes(NULL, NULL, ledger)

#endif
