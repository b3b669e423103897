/*
 * What the files of a watch share.
 *
 *   watch.c        its life, its configurations, and whether a quorum of each reports
 *   watch_feeds.c  the requests to the hosts, and their replies
 *   watch_keys.c   which keys are dirty, and when they are read
 */
#ifndef CLIENT_ENGINE_WATCH_INSIDE_H
#define CLIENT_ENGINE_WATCH_INSIDE_H

#include "client/engine/engine.h"
#include "client/engine/watch.h"
#include "core/register/watch_page.h"

/* W3. It is longer than a host holds a request. */
#define WATCH_SILENCE_NS UINT64_C(7000000000)

/* With so many keys to read, a watch takes no further hints. The hosts' rings keep them, or a listing replaces them. */
enum { WATCH_UNREAD_COUNT_MAX = 4096 };

/** The requests to one host about one pool. */
struct watch_feed {
    unsigned peer_index;
    uint32_t shard_first;
    uint32_t shard_count;
    uint64_t op;         /* of the requests with this cursor */
    struct slice cursor; /* counted */
    uint64_t due_ns;     /* of the next request */
    uint64_t heard_ns;   /* of the last page, or of the feed's creation */
    enum denial denial;  /* of the last reply */
    bool is_awaited;
    bool is_withheld;  /* a request is due, but too many keys are unread */
    bool is_silent;    /* WATCH_SILENCE_NS have passed since `heard_ns` */
    bool is_caught_up; /* the host has reported everything, and nothing has failed since */
    bool is_needed;
};

/** A host's listing of one configuration. */
struct watch_report {
    enum { REPORT_FREE, REPORT_LISTING, REPORT_LISTED } state;
    unsigned peer_index;
    uint32_t config_index;
    struct config_id config;
};

struct watched_shard {
    uint32_t shard;
    uint32_t shard_first; /* the watched shards of its pool */
    uint32_t shard_count;
    struct view *current; /* one reference each; NULL: none is known */
    struct view *pending; /* the latest that a host has named; it may follow a later one than `current` */
    struct watch_report *reports;
    uint32_t report_count;
    uint32_t key_count; /* known keys: those that are present, dirty or being read */
    uint32_t bucket_count;
    struct watched_key **buckets;
};

struct watch {
    struct watch_status status;
    struct slice key; /* counted */
    void *context;
    uint32_t slot;            /* in the engine's table; it travels as the `phase` */
    struct watched_key *only; /* NULL: it watches a prefix */
    uint32_t shard_count;
    struct watched_shard *shards; /* ascending */
    uint32_t feed_count;
    size_t feed_room;
    struct watch_feed *feeds;

    uint64_t wake_ns;      /* of its earliest timer */
    uint64_t run_ns;       /* of its last event */
    uint64_t check_ns;     /* when to look at the quorums */
    uint64_t lacks_ns;     /* since when a quorum is missing; 0: none is */
    uint64_t refused_ns;   /* since when too many members deny access or are too old; 0: they do not */
    struct timer_heap due; /* the dirty keys that are not being read */
    uint64_t due_count;    /* ever; it keeps them in order */
    uint32_t unread_count; /* keys with hints that no read has begun after */
    bool is_catching_up;   /* it is current as soon as `owed_count` is 0 */
    uint32_t owed_count;   /* keys with `owed_reads` */
    size_t timer_place;    /* in the heaps of struct client_watches */
    size_t sender_place;
    size_t news_place;
};

/* watch_keys.c */
/** Add the key of a watch of one key. False: out of memory. */
bool watch_keys_pin(struct watch *watch, struct tag after);
/** `report_index` is that of the listing that has the key, or -1. False: out of memory. */
bool watch_keys_hint(struct watch *watch, struct watched_shard *shard, const struct watch_hint *hint, int report_index,
                     uint64_t now_ns);
void watch_keys_begin_listing(struct watched_shard *shard, unsigned report_index);
/** Read the known keys that this listing of a finalized configuration lacks. */
void watch_keys_end_listing(struct watch *watch, struct watched_shard *shard, unsigned report_index, uint64_t now_ns);
/** Set `owed_count` to the keys that must be read before the watch is current. */
void watch_keys_owe(struct watch *watch);
enum areg_event_kind watch_keys_end_read(struct watch *watch, struct watch_read *read, uint64_t now_ns);
void watch_keys_fini(struct watch *watch);

/* watch_feeds.c */
/** NULL: there is none. */
struct watch_feed *watch_feed_of(const struct watch *watch, const struct watched_shard *shard, unsigned peer_index);
/** Keep one feed for each member of the shards' configurations. False: out of memory. */
bool watch_feeds_match(struct client *client, struct watch *watch, uint64_t now_ns);
void watch_feeds_take_reply(struct client *client, struct watch *watch, unsigned peer_index, const struct reply *reply,
                            uint64_t now_ns);
bool watch_feeds_next_send(struct client *client, struct watch *watch, uint64_t now_ns, struct client_send *send);

/* watch.c */
/** The first error stays. */
void watch_fail(struct watch *watch, enum areg_error error, const char *detail);

#endif
