/*
 * areg-lab exp agent: runs a site for the areg-lab at the other end of its standard input and output. When that end is
 * gone or silent, or at a signal, it ends the site's processes and removes their data.
 */
#ifndef LAB_REMOTE_AGENT_H
#define LAB_REMOTE_AGENT_H

#include <stdint.h>

/** Returns the exit code. */
int agent_run(uint32_t timeout_ms, int signal_fd);

#endif
