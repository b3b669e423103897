/* Starts an agent on a machine of a testbed. Only the quoted path of its program meets the remote shell. */
#ifndef LAB_REMOTE_SSH_H
#define LAB_REMOTE_SSH_H

#include "lab/remote/site.h"
#include "lab/remote/testbed.h"

struct ssh {
    const struct machine *machine;
    uint32_t timeout_ms;
    int lost_fd;                /* as for the channel */
    char log[LOCAL_PATH_BYTES]; /* for the messages of ssh and of the agent */
    /* The caller sets the fields above, and zeroes the others. */
    struct process process;
    int fd;
    struct channel *channel; /* NULL: not open */
};

/** It does not wait for the machine. AREG_EINVAL (there is no ssh), AREG_EIO. */
enum areg_error ssh_open(struct ssh *ssh, char why[WHY_TEXT_BYTES]) MUST_USE;
/** If the channel is lost, AREG_EUNAVAIL or AREG_EVERSION with a message that names the machine. */
enum areg_error ssh_explain(const struct ssh *ssh, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Make the agent clean up and exit. */
void ssh_hang_up(struct ssh *ssh);
/** After ssh_hang_up(): wait for the agent, until `deadline_ms` at most. */
void ssh_await_end(struct ssh *ssh, uint64_t deadline_ms);

/** A path of a machine, without a leading "~/": commands begin in the home directory. */
const char *ssh_path(const char *path);

#endif
