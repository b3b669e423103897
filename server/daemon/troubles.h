/*
 * The log lines about problems that an admin has to solve: no room, damaged fragments, and peers that do not belong
 * here. Each problem is logged once, however often it is met. Any thread may call these functions.
 */
#ifndef SERVER_DAEMON_TROUBLES_H
#define SERVER_DAEMON_TROUBLES_H

#include "net/daemon/log_limit.h"
#include "server/store/store.h"
#include "server/tasks/task_status.h"

#include <stdatomic.h>

struct troubles {
    const struct log *log;               /* borrowed */
    atomic_uint_least64_t refused_bytes; /* the fragment that was logged as too large; 0: there is room again */
    atomic_bool has_lost_files;          /* as last logged */
    struct log_limit shortages;          /* of room, of descriptors, and of an address to listen on */
    struct log_limit damaged;
    struct log_limit lacks;
    struct log_limit repairs;
    struct log_limit other_clusters;
    struct log_limit other_incarnations;
};

void troubles_init(struct troubles *troubles, const struct log *log);

/** Log that a fragment was refused, and why: once until there is room again, and once a minute at most. */
void troubles_note_no_room(struct troubles *troubles, uint64_t now_ns, struct store *store, uint64_t fragment_bytes);
/** Log it if the fragment that was logged as refused fits now. Costs nothing if there is none. */
void troubles_watch_room(struct troubles *troubles, struct store *store);
/** Log it if the store's files in the directory `path` have gone, or are back. It does not touch the disk. */
void troubles_watch_files(struct troubles *troubles, const struct store *store, const char *path);

void troubles_note_damage(struct troubles *troubles, uint64_t now_ns, const struct request *request);
/** The same for a MESSAGE_MARK of damage, which may also be that of a whole record. */
void troubles_note_mark(struct troubles *troubles, uint64_t now_ns, const struct request *note);
/** Log what the host `self` has rebuilt, and what it could not. */
void troubles_note_repairs(struct troubles *troubles, uint64_t now_ns, const struct host_id *self,
                           const struct mender_news *news);

/** A peer whose cluster file has another digest than this host's. */
struct other_cluster {
    struct host_id host;
    const char *address;
    struct config_id digest;
    struct config_id own_digest;
};
void troubles_note_other_cluster(struct troubles *troubles, uint64_t now_ns, const struct other_cluster *peer);
/** A REGISTER was refused, because another incarnation of its sender is recorded. */
void troubles_note_other_incarnation(struct troubles *troubles, uint64_t now_ns, const struct registration *peer);

#endif
