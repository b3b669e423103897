/*
 * Keeps the allow-list of a host with a key equal to those of the other hosts. It is a part of the heartbeat
 * (heartbeat.h), which calls the functions of the second half.
 *
 * A change of the list is done when a majority of every current configuration has stored it. So a host that has merged
 * the lists of a majority of one configuration, itself included, has every change that was done before it asked them.
 * A host that is a member of nothing stores no data, and needs only one other host.
 *
 * A change takes effect in memory at once, even if the disk is full. Replies show only what is on the disk, because
 * admins and other hosts count them as votes.
 */
#ifndef SERVER_REPLICA_ALLOW_SYNC_H
#define SERVER_REPLICA_ALLOW_SYNC_H

#include "server/replica/contacts.h"

/** An attempt to merge a list that had news. */
struct allow_update {
    const char *source;
    enum areg_error error; /* AREG_ETOOBIG: keys were left out, or all of it; AREG_ENOMEM */
    const struct allow_list *before;
    const struct allow_list *after;
};
typedef void allow_update_fn(const struct allow_update *update, void *arg);

/** The driver may read the fields, and set the first three. */
struct allow_sync {
    allow_update_fn *on_update; /* for the log; may be NULL */
    void *arg;
    bool has_keyed_seed; /* the host has joined through a seed with a key */
    struct contacts *contacts;
    struct allow_list *list;     /* in effect */
    struct allow_list *stored;   /* on the disk */
    struct allow_list *recorded; /* in the open write transaction; NULL: none */
    uint64_t store_ns;           /* no attempt to store the list before this */
    bool has_failed_to_store;    /* in the last attempt */
    uint64_t compared_ns;        /* allow_sync_compared_ns(), at the last tick */
    bool is_confirmed;           /* the list has been fresh since the start; until then, clients are not served */
    uint64_t round_ns;           /* ask the hosts that were last asked before this */
    uint64_t release_ns;         /* of the held replies, at the latest; UINT64_MAX: none is held */
    struct {
        struct allow_list *changes; /* NULL: none */
        struct public_key from;
        uint64_t arrived_ns;
    } push; /* of an admin; it waits until a majority has been heard */
};

/** The stored list; an empty one if there is none, or no `txn`. AREG_ENOMEM, and errors of the store. */
enum areg_error allow_sync_load(struct allow_list **list, struct store_txn *txn) MUST_USE;

/** Merge a list, such as that of the host's file. False: nothing was merged. */
bool allow_sync_merge(struct allow_sync *sync, const struct allow_list *other, const char *source);

/**
 * Answer ALLOW: set the status, the body and the counted payload of `reply`. Changes are merged only after a majority
 * has been heard again, and only if the key `from` may still make them, so a removed admin cannot come back through a
 * host that has missed the removal. Changes may be dropped; the admin repeats them until a reply shows them.
 */
void allow_sync_answer(struct allow_sync *sync, uint64_t now_ns, const struct public_key *from,
                       const struct request *request, struct reply *reply);

/** The latest time at which the list had all changes that were done; 0: there is none, and UINT64_MAX: at all times. */
uint64_t allow_sync_compared_ns(const struct allow_sync *sync);
/** When a contact was heard; 0: never. Hosts without a key have no list, and count only while the cluster is open. */
uint64_t allow_sync_heard_ns(const struct allow_sync *sync, const struct contact *contact);
/** Whether such a time is less than five seconds ago. */
bool allow_sync_is_fresh(uint64_t then_ns, uint64_t now_ns);
/** Either end has refused the connection to this contact. */
void allow_sync_note_refusal(struct contact *contact, enum denial denial);

/* ---------------------------------------------------------------- for the heartbeat */

/** References both lists, and borrows the contacts. */
void allow_sync_init(struct allow_sync *sync, struct contacts *contacts, struct allow_list *stored,
                     struct allow_list *list);
void allow_sync_fini(struct allow_sync *sync);
/** Whether this host is a member of the latest finalized configuration of any shard. */
bool allow_sync_is_member(const struct allow_sync *sync);
/** Whether `request` is to be sent after `hello`. A host without a key is asked by that HELLO alone. */
bool allow_sync_ask(struct allow_sync *sync, uint64_t now_ns, struct contact *contact, const struct request *hello,
                    struct request *request);
void allow_sync_hear(struct allow_sync *sync, uint64_t now_ns, struct contact *contact, const struct reply *reply);
void allow_sync_tick(struct allow_sync *sync, uint64_t now_ns);
/** When the list is to be stored; UINT64_MAX: it is stored, or being stored. */
uint64_t allow_sync_commit_ns(const struct allow_sync *sync);
/** Write the list, if it is due. Errors of the store. */
enum areg_error allow_sync_record(struct allow_sync *sync, uint64_t now_ns, struct store_txn *txn) MUST_USE;
/** Only after a transaction that has recorded the list. */
void allow_sync_end_txn(struct allow_sync *sync, uint64_t now_ns, bool is_committed);

#endif
