/*
 * What a client needs for sealed connections: its own key pair, and the keys of the hosts that it trusts.
 *
 * It begins with the keys in the seeds. Every trusted host then sends the hosts' records of the allow-list, at each
 * connection and after each change. These add keys, and remove them, also those of the seeds.
 *
 * A keyring is counted, and any thread may use it.
 */
#ifndef NET_SOCKET_KEYRING_H
#define NET_SOCKET_KEYRING_H

#include "core/cluster/allow.h"
#include "core/cluster/config.h"
#include "net/crypto/key_file.h"

struct keyring;

/** Copies its arguments; NULL if out of memory. Connections also need cipher_load(). */
struct keyring *keyring_create(const struct key_pair *own, const struct public_key *hosts, unsigned host_count);
/** Both allow NULL. */
struct keyring *keyring_ref(struct keyring *keyring);
void keyring_unref(struct keyring *keyring);
/** Whether both have the same own key, and began with the same hosts. */
bool keyring_is_like(struct keyring *a, struct keyring *b);

/** A copy of the own pair, for key_pair_wipe(). */
void keyring_own(struct keyring *keyring, struct key_pair *own);
/** Use another pair for new connections. */
void keyring_set_own(struct keyring *keyring, const struct key_pair *own);

/** Merge the hosts' records of this list. AREG_ENOMEM, AREG_ETOOBIG: nothing has changed. */
enum areg_error keyring_learn(struct keyring *keyring, const struct allow_list *list) MUST_USE;
/** A listed key is trusted only for the host that it is named after. */
bool keyring_trusts(struct keyring *keyring, const struct public_key *key, const struct host_id *host);
/** The hosts' records that it has learnt, one reference; NULL: none yet. */
struct allow_list *keyring_list(struct keyring *keyring);

/**
 * Whether hosts without a key may be reached in the open; at first they may not. Only a host allows this, and only
 * while its cluster is not closed, so that hosts can get their keys one by one.
 */
void keyring_allow_open(struct keyring *keyring, bool is_allowed);
bool keyring_allows_open(struct keyring *keyring);

/** 0 at first. It rises whenever the answers of keyring_trusts() or keyring_allows_open() may have changed. Cheap. */
uint64_t keyring_generation(const struct keyring *keyring);

#endif
