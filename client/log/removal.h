/*
 * The removal of a whole log, for `areg log del`. It must also work if the head is lost, so it finds the log's other
 * registers by listings.
 *
 *     read the head --> delete the large records --> delete the sealed parts --> delete the head
 *
 * The head goes last. Otherwise a new log of this name could begin, and a repeated removal would delete its registers.
 *
 * This is a procedure, but it has no port: `areg` reaches the cluster only through the functions of areg.h.
 */
#ifndef CLIENT_LOG_REMOVAL_H
#define CLIENT_LOG_REMOVAL_H

#include "core/base/buffer.h"
#include "core/base/error.h"

/** The calls of the library that a removal needs. They block, and keep their errors for the caller. */
struct log_remover {
    /** As areg_log_tail(). */
    enum areg_error (*read_tail)(struct log_remover *remover, struct slice name);
    /** List the keys with this prefix, and delete each. False: the listing or any delete has failed. */
    bool (*delete_prefix)(struct log_remover *remover, struct slice prefix);
    bool (*delete_key)(struct log_remover *remover, struct slice key);
};

enum log_removal {
    LOG_REMOVED,
    LOG_UNTOUCHED,      /* the head cannot be read now, or the key is no log */
    LOG_PARTLY_REMOVED, /* perhaps; a repetition completes the removal */
};

/** The log's clients must be stopped. A log that does not exist counts as removed. */
enum log_removal log_remove(struct log_remover *remover, struct slice name) MUST_USE;
/** The same without reading the head, which may hold anything. `name` must be valid for a log. */
enum log_removal log_remove_unread(struct log_remover *remover, struct slice name) MUST_USE;

#endif
