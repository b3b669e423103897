/*
 * The allow-list: which keys the cluster admits, and whether it is closed to connections without a key.
 *
 * Every host keeps a copy, and copies are merged in any order with the same result: of two records for one key, the one
 * with the larger version counts. A change takes a version above all that its author has seen, so no clock is involved.
 * A removed key keeps its record, or a host with an old copy would bring the key back. Records from a host's file have
 * version 0, so every change in the cluster overrides them.
 *
 * A list is immutable and counted. Any thread may read it, and take or drop a reference.
 */
#ifndef CORE_CLUSTER_ALLOW_H
#define CORE_CLUSTER_ALLOW_H

#include "core/base/digest.h"
#include "core/cluster/access.h"
#include "core/cluster/config.h"

#include <stdatomic.h>

/** What the handshake of a connection has shown. Zeroed for an open one. */
struct proof {
    struct host_id host;   /* check it: an attacker can lead any address to any host */
    enum role role;        /* of our own key */
    struct public_key key; /* of the host */
};

struct allow_record {
    struct public_key key;
    char name[HOST_ID_BYTES_MAX + 1]; /* name_is_valid(); several keys may share a name */
    struct grant grant;               /* never ROLE_OPEN */
    bool is_removed;
    uint64_t version;
};

struct allow_closing {
    bool is_closed;
    uint64_t version;
};

struct allow_list {
    atomic_uint reference_count;
    struct allow_closing closing;
    struct slice encoded; /* canonical; counted */
    uint8_t digest[DIGEST_BYTES];
    unsigned record_count;
    struct allow_record records[]; /* ascending by key */
};

/**
 * Make a list of copies of `records`, which may have any order, and repeat a key.
 * AREG_EINVAL: a record is invalid. AREG_ETOOBIG: above ALLOW_RECORD_COUNT_MAX or ALLOW_ENCODED_BYTES_MAX. AREG_ENOMEM.
 */
enum areg_error allow_create(struct allow_list **list, const struct allow_record *records, unsigned record_count,
                             struct allow_closing closing) MUST_USE;
/** AREG_EINVAL unless the bytes are the canonical encoding of a list. AREG_ENOMEM. */
enum areg_error allow_decode(struct allow_list **list, struct slice encoded) MUST_USE;
/** AREG_ETOOBIG, AREG_ENOMEM. */
enum areg_error allow_merge(struct allow_list **list, const struct allow_list *a, const struct allow_list *b) MUST_USE;
/** Only the records of hosts, also removed ones: all that clients get to see. AREG_ENOMEM. */
enum areg_error allow_select_hosts(struct allow_list **list, const struct allow_list *all) MUST_USE;
/** Both allow NULL. */
struct allow_list *allow_ref(struct allow_list *list);
void allow_unref(struct allow_list *list);

/** The record of a key, also of a removed one; NULL: there is none. */
const struct allow_record *allow_find(const struct allow_list *list, const struct public_key *key);
/** Whether merging `part` into `list` would change nothing. */
bool allow_covers(const struct allow_list *list, const struct allow_list *part);
/** The version for a change of this list. */
uint64_t allow_next_version(const struct allow_list *list);

#endif
