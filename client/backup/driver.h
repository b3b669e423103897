/*
 * What an export or an import needs besides its port: a file, and a client that runs calls. libareg provides both in
 * client/lib/backup/, the simulator in sim/subjects/.
 *
 * Any of these functions may fail the backup, with backup_fail().
 */
#ifndef CLIENT_BACKUP_DRIVER_H
#define CLIENT_BACKUP_DRIVER_H

#include "client/call/machine.h"

struct backup;

/** A file that is read once, from its beginning. */
struct source {
    const char *name;
    uint64_t size_bytes; /* 0: unknown */
    /** Wait for some bytes, and return their number. 0: the file has ended, or the backup has failed. */
    size_t (*take)(struct source *source, uint8_t *to, size_t room_bytes);
};

/** The file that an export writes. It replaces the former one only at its commit. */
struct sink {
    /** Called first. It sets the last two fields. */
    bool (*begin)(struct sink *sink);
    bool (*append)(struct sink *sink, struct slice bytes);
    /** Make the file durable, and give it its name. If `why_kept` is not NULL, the former file must be kept. */
    bool (*commit)(struct sink *sink, const char *why_kept);
    struct source *salvage; /* what an interrupted export has left; or NULL */
    struct source *former;  /* the file that will be replaced; or NULL */
};

struct spool_part {
    uint64_t offset;
    uint64_t bytes;
};

/** A temporary file for the values of a consistent export. */
struct spool {
    /** Keep only its first bytes. Called with 0 before the first use. */
    bool (*truncate)(struct spool *spool, uint64_t bytes);
    bool (*append)(struct spool *spool, struct slice bytes);
    bool (*read)(struct spool *spool, uint64_t offset, uint8_t *to, size_t bytes);
    /** Move a part towards the beginning. The two places may overlap. */
    bool (*move)(struct spool *spool, struct spool_part part, uint64_t to_offset);
    /** Fail if it shares its disk with the export, and leaves that fewer bytes than these. NULL: it never does. */
    bool (*check_room)(struct spool *spool, uint64_t bytes);
};

struct backup_driver {
    /** Called often, and around each wait: show the progress, and fail the backup if it was interrupted. */
    void (*tick)(struct backup *backup);
    /** Fail the backup with the reason why no host has sent the cluster file. */
    void (*fail_without_cluster)(struct backup *backup);
    /** Whether any operation of the client runs, also one of its application. Its end makes room for another. */
    bool (*is_busy)(struct backup *backup);
    /** A random number, not 0. */
    uint64_t (*draw_id)(struct backup *backup);
    /** Decrypt the value of a GET, or set `done->error`. `pool` is as backup_new_pool(). NULL: it has no value keys. */
    void (*reveal)(struct backup *backup, const char *pool, struct slice key, struct client_done *done);
    /** Replace a counted value by its encrypted form. NULL likewise. */
    bool (*seal)(struct backup *backup, const char *pool, struct slice key, struct slice *value);

    /** A call goes on while the port waits, until it pauses or ends. After an error, `*detail` is lent. */
    enum areg_error (*begin_call)(struct backup *backup, const struct areg_call_request *request,
                                  const struct list_options *shards, struct machine **call, const char **detail);
    enum areg_error (*resume_call)(struct backup *backup, struct machine *call);
    enum areg_error (*cancel_call)(struct backup *backup, struct machine *call);
    /** In any state. */
    void (*free_call)(struct backup *backup, struct machine *call);
};

#endif
