/*
 * `rotate`: gives a name a new key, with the role and limits of its present one. The steps are those of new_keys.h.
 *
 * The allow-list itself shows a rotation that is under way: the name has several keys, and the newest is the new one.
 */
#ifndef RECONFIG_RUN_SECURITY_ROTATE_H
#define RECONFIG_RUN_SECURITY_ROTATE_H

#include "reconfig/run/security/allow_place.h"
#include "reconfig/run/security/new_keys.h"

/** The command sets `place.admin` and the flags, zeroes the rest, and calls allow_place_fini() in any case. */
struct rotation {
    struct allow_place place;
    bool is_forced;   /* also while members are down */
    bool is_finished; /* the clients have the new key */

    const struct allow_record *newest; /* of the name's listed keys; lent by `place`, like `host` */
    unsigned key_count;
    bool is_under_way;
    const struct host_asked *host; /* NULL: the name is that of a client or an admin */
};

/** Read the allow-list, and check that the key of this name can be rotated. */
enum exit_code rotation_open(struct rotation *rotation, const char *name) MUST_USE;
/** Before a new key is made for a host: check that all members will learn of it, and that no other change is open. */
enum exit_code rotation_check_begin(const struct rotation *rotation) MUST_USE;
/** The name with its new key, for the steps of new_keys.h. */
void rotation_name_key(const struct rotation *rotation, const struct public_key *key, struct keyed_hosts *hosts);
/** List the new key, or store it again. */
enum exit_code rotation_list(struct rotation *rotation, const struct public_key *key) MUST_USE;

#endif
