/* Reads and edits the register of the cluster's settings, and the hosts' copies (docs/internals/map.md, "Settings"). */
#ifndef CLIENT_PORT_SETTINGS_REGISTER_H
#define CLIENT_PORT_SETTINGS_REGISTER_H

#include "client/port/port.h"
#include "core/cluster/cluster_settings.h"

/** The number of earlier settings that are kept. Their keys depend on it. */
enum { SETTINGS_EARLIER_COUNT = 128 };

/** The way to the register. All is borrowed. */
struct settings_register {
    struct port *port;
    const struct map *map;  /* names the hosts. With map 0, nothing is set, and nothing can be edited */
    uint64_t timeout_ns;    /* for each step */
    struct host_set silent; /* these hosts are asked, but not awaited */
};

/* Any key may read. Call cluster_settings_fini() in any case. Errors are those of a get, and AREG_EVERSION. */

/** The register, or a host's copy if the register has gone back or is lost. */
enum areg_error settings_register_read(const struct settings_register *from,
                                       struct cluster_settings *settings) MUST_USE;
/** The newest copy, which needs no quorum, and may lack the last edit. AREG_EUNAVAIL: no host has answered. */
enum areg_error settings_register_read_copies(const struct settings_register *from,
                                              struct cluster_settings *settings) MUST_USE;
/** The settings that had this serial number. AREG_ENOTFOUND: they are not kept. */
enum areg_error settings_register_read_earlier(const struct settings_register *from, uint64_t serial,
                                               struct cluster_settings *settings) MUST_USE;

struct settings_edit {
    /* Puts fields; NULL: none. It runs again after a conflict or an unknown outcome, so it must be idempotent. */
    enum areg_error (*change)(struct cluster_settings *settings, const void *arg);
    const void *arg;
    bool leaps; /* in a forced rescue: pass the serial numbers of hosts that are off */
    char author[HOST_ID_BYTES_MAX + 1];
    const char *reason; /* may be NULL */
    uint64_t time_ns;   /* that of the map's edit which belongs to it; 0: now */
};

/**
 * Edit the settings, and hand them to the hosts that are up. An edit without effect still repairs the register and the
 * copies. After an error it may have taken effect: repeat it.
 */
enum areg_error settings_register_edit(const struct settings_register *to, const struct settings_edit *edit) MUST_USE;

#endif
