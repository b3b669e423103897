/*
 * The part of the heartbeat (heartbeat.h) that spreads the map. A reply to a greeting shows the serial number of the
 * contact's copy. A host that is behind fetches the map from one contact at a time, so it usually receives one copy.
 *
 * A host without a copy may have no contacts. So the map also makes each host a contact of a few others, and they send
 * their copy to a contact that stays behind.
 *
 * The cluster's settings are only fetched, because a host with the map has contacts.
 */
#ifndef SERVER_REPLICA_MAP_SYNC_H
#define SERVER_REPLICA_MAP_SYNC_H

#include "server/replica/contacts.h"

/** Zero it. */
struct map_sync {
    uint64_t asked_serial; /* of the host's own copy at its last READ_MAP, */
    uint64_t again_ns;     /* and when it may ask again with that copy */
    uint64_t settings_ns;  /* when it may ask for the settings again */
};

/** A WRITE_MAP that borrows an encoded map. */
struct request map_sync_write_of(struct slice encoded);

/* In all of these, `map` is the host's copy. */

void map_sync_add_contacts(const struct map *map, struct contacts *contacts);
/** True: add `request`, whose payload is lent by the map, to the beat that begins with `hello`. */
bool map_sync_ask(const struct map *map, struct contact *contact, const struct request *hello, struct request *request);
/** Take a reply. True: give `note`, which borrows from the reply, to the host's writer. */
bool map_sync_hear(struct map_sync *sync, const struct map *map, uint64_t now_ns, struct contact *contact,
                   const struct reply *reply, struct request *note);
/** After that, the same for the settings. `serial` is that of the host's copy. */
bool map_sync_hear_settings(struct map_sync *sync, uint64_t serial, struct contact *contact, uint64_t now_ns,
                            const struct reply *reply, struct request *note);

#endif
