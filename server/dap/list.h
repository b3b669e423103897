/* Shared code of the answering halves of the DAPs whose members keep a list of entries for each register. */
#ifndef SERVER_DAP_LIST_H
#define SERVER_DAP_LIST_H

#include "server/dap/answer.h"

/** The largest tag that the register has or had. */
struct tag list_newest(const struct stored_register *held);
/** The entry with this tag; NULL: there is none. */
struct stored_entry *list_find(struct stored_register *held, struct tag tag);
/**
 * `confirmed`, or zero if the host must ignore it. A restore may have undone the confirmed write on all members, and
 * the entries below it are then the only ones. So a host that may be old believes only tags that it stores.
 */
struct tag list_believe(const struct seat *seat, const struct stored_register *held, struct tag confirmed);
enum areg_error list_get_tag(const struct seat *seat, struct slice key, struct tag *newest);
enum areg_error list_get_data(const struct seat *seat, struct slice key, const struct get_data *asked,
                              struct data_reply *reply, struct slice *payload);
/** Whether an entry is one that a client may put. */
bool list_entry_fits(const struct entry *entry);
bool list_fragment_fits(const struct seat *seat, const struct entry *entry, struct slice fragment);
/**
 * Like store_room_for(). In a pending, decided configuration, a new version may also replace the value that this host
 * stores for the predecessor.
 */
enum store_room list_room_for_version(const struct seat *seat, struct slice key, const struct stored_register *held,
                                      struct tag version, uint64_t fragment_bytes);
/** Where this host has some bytes in the predecessor. */
struct former_copy {
    bool is_there;
    uint64_t shared_place; /* 0: they cannot be shared */
};
/** Look for an intact copy of a fragment among the register's handoffs there, or among its own fragments. */
struct former_copy list_find_former(const struct seat *seat, struct slice key, struct slice fragment, uint32_t checksum,
                                    bool is_handoff);
/** store_share_of() any fragment of the register. An entry's mark stands for its handoffs, too. */
uint64_t list_share_of(struct stored_register *held, const struct stored_entry *fragment);
/**
 * The new entry for a put-data. It shares a large fragment that this host stores for the predecessor, so a value that a
 * client or a worker sends during a change takes no second place.
 */
struct stored_entry list_entry_for(const struct seat *seat, struct slice key, const struct entry *entry,
                                   struct slice fragment);
/** The room for that entry. A delete is always accepted, because it eventually frees space. */
enum store_room list_room_for(const struct seat *seat, struct slice key, const struct stored_register *held,
                              const struct stored_entry *added);
/**
 * Whether the configuration is transactional, and the host so full of tombstones that it compacts at once. Of these,
 * `kept_count` are in other kinds of pool.
 */
bool list_expects_compaction(const struct seat *seat, uint64_t kept_count);
/** Whether a write with a fragment of this size must not begin. */
bool list_is_full(const struct seat *seat, struct slice key, uint64_t fragment_bytes);
/** Insert an entry, and trim the list as TREAS does. */
enum areg_error list_put_data(const struct seat *seat, struct slice key, const struct entry *entry,
                              struct slice fragment, struct answer_effect *effect);
enum areg_error list_sweep(const struct seat *seat, struct slice key, struct tag tag, struct answer_effect *effect);

#endif
