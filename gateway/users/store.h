/*
 * Keeps a gateway's copy of the users in the cluster up to date, by one thread that looks five times a second.
 *
 * A *permission* needs a copy that was the newest less than a second ago, so a revoked key ends in that time, also at a
 * gateway that is cut off. A *refusal* needs a copy that was read after the request began, so a new key works at once.
 */
#ifndef GATEWAY_USERS_STORE_H
#define GATEWAY_USERS_STORE_H

#include "client/cli/program.h"
#include "gateway/handles.h"
#include "gateway/users/table.h"
#include "net/daemon/log.h"

#define USERS_POOL_DEFAULT "users"
#define USERS_UNKNOWN_TEXT "the gateway cannot read the users from the cluster; try again"
#define USERS_OPEN_TEXT                                                                                                \
    "the users need a pool of their own, not one of the cluster file: areg-reconfig pool create users "                \
    "--transactional --shards 1"

/** Where the users are. */
struct user_place {
    const char *pool;
    const char *key_path; /* NULL: the gateway has only a file of users */
};

#define USER_PLACE_FLAGS(place)                                                                                        \
    {"users-key", 0, FLAG_TEXT, &(place)->key_path, "FILE", "the key that seals the users in the cluster", 0, 0},      \
        {"users-pool", 0, FLAG_TEXT, &(place)->pool, "NAME", "the pool of these users (default: users)", 0, 0}

/** A zeroed view has no table yet. */
struct user_view {
    struct user_table *table; /* counted */
    uint64_t read_ns;         /* the table was the newest at some time since then */
    bool has_failed;          /* the last read */
};

struct user_store {
    const struct call *call;
    struct user_place place;
    const struct log *log;
    struct handles handles; /* with the sealing key */
    /* Only for its thread. */
    struct areg_client *client;
    struct areg_tag tag; /* of the table */
    pthread_t thread;
    bool is_running;
    /* Under the lock. */
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct user_view view;
    bool is_hurried;
    bool is_stopping;
};

enum user_verdict { VERDICT_YES, VERDICT_NO, VERDICT_WAIT, VERDICT_UNKNOWN };

/** Like call_open(), for the pool of the users, and with their key. */
bool user_place_open(const struct call *call, struct user_place place, struct areg_client **client,
                     enum exit_code *code);
/** Whether a request without a pool reaches the table that has this tag. False also without an answer. */
bool user_place_is_open(struct areg_client *client, struct areg_tag tag);
/** Read the table. `*table` stays NULL after an error, and also if `known` is not NULL and is still its tag. */
enum areg_error user_table_read(struct areg_client *client, struct areg_tag *known, struct user_table **table,
                                char why[WHY_TEXT_BYTES]) MUST_USE;

/** Set the first three fields and `client` before. It reads once; an outage is no error. */
enum areg_error user_store_start(struct user_store *store, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Also if it has not started. */
void user_store_stop(struct user_store *store);

/** Bring a thread's own view up to date. */
void user_store_view(struct user_store *store, struct user_view *view);
/** Ask for a read now. */
void user_store_hurry(struct user_store *store);
/** The same, and wait for it. False: the deadline has passed. */
bool user_store_await(struct user_store *store, const struct user_view *view, uint64_t deadline_ns);
/** What becomes of a request that began at `begin_ns`, if the view's table allows it or not. */
enum user_verdict user_view_judge(const struct user_view *view, bool is_allowed, uint64_t begin_ns);

#endif
