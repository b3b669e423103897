/*
 * The keeper thread of a host with a key. It keeps the allow-list in the store, merges into it the file, the lists of
 * other hosts and the changes of admins, and publishes it to the gate and to the host's keyring.
 *
 * A change takes effect in memory at once, even if the disk is full. Replies show only what is on the disk, because
 * admins and other hosts count them as votes (roll.h).
 */
#ifndef SERVER_DAEMON_KEEPER_H
#define SERVER_DAEMON_KEEPER_H

#include "net/server/gate.h"
#include "server/daemon/credentials.h"
#include "server/daemon/host.h"
#include "server/daemon/work.h"

struct keeper;

/** Start the thread; the arguments must outlive it. AREG_ENOMEM, AREG_EIO. */
enum areg_error keeper_start(struct keeper **keeper, struct host *host, struct gate *gate,
                             struct work_queue *jobs) MUST_USE;
/** End the thread, and free; NULL is allowed. */
void keeper_stop(struct keeper *keeper);

/* Any thread may call the following functions. */

/** Use this key pair from now on, and merge the file. */
void keeper_reload(struct keeper *keeper, const struct credentials *credentials);

/** Whether a majority has confirmed the list since the start. The gate is given that list before this turns true. */
bool keeper_is_confirmed(const struct keeper *keeper);

/**
 * Answer ALLOW: set the status, the body and the counted payload of `reply`. Changes are merged only after a majority
 * has been heard again, and only if the key `from` may still make them, so a removed admin cannot come back through a
 * host that has missed the removal. Changes may be dropped; the admin repeats them until a reply shows them.
 */
void keeper_answer(struct keeper *keeper, const struct public_key *from, const struct request *request,
                   struct reply *reply);

struct keeper_figures {
    struct public_key key;
    bool is_closed;
    bool is_confirmed;
    uint8_t digest[DIGEST_BYTES]; /* of the list in effect */
};
void keeper_figures(struct keeper *keeper, struct keeper_figures *figures);

#endif
