/*
 * The addresses of hosts, and hosts that move. A move changes the port, and nothing answers at the old one. In a run
 * with machines, the port tells the hosts of a machine apart, and none moves.
 */
#ifndef SIM_ADDRESSES_H
#define SIM_ADDRESSES_H

#include <stdint.h>

struct sim;

/** Give the host the address that follows from its index and its number of moves. */
void addresses_assign(struct sim *sim, uint32_t host_index);
/** PROCESS_NONE: no host has this address now. */
uint32_t addresses_find_host(const struct sim *sim, const char *address);
/** Restart a running host at a new address. */
void addresses_move(struct sim *sim, uint32_t host_index);
/** List all moved hosts in the setting `moved`, and restart all processes with it. */
void addresses_write_setting(struct sim *sim);
/** Whether a configuration that is in use has no quorum at the addresses that it names. */
bool addresses_need_setting(const struct sim *sim);

#endif
