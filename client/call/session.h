/*
 * Sessions: reads from the cache without a message. Pure, with the cache's clock.
 *
 * K1  A session sees its own writes, and the causes of every value that it has read.
 * K2  A value that it reads was the newest at most `max_age` ago.
 *
 * The barrier is the largest `seen` of all that the session has read or written, and a hit needs `valid` after it. Let
 * a write of x be a cause of y. It was complete before the write of y began, so before `seen` of y. An operation on x
 * that began later has found it: that is K1. An operation returns a tag that was the newest at some time after it
 * began, so a `valid` within `max_age` gives K2.
 *
 * Times mean nothing in another process, so the token lists keys and tags. If the next cache has that tag or a larger
 * one, the listed write began before that entry's `seen`. Otherwise only the present is known to be late enough.
 */
#ifndef CLIENT_CALL_SESSION_H
#define CLIENT_CALL_SESSION_H

#include "client/call/cache.h"

enum { SESSION_KEY_COUNT_MAX = 64 };

struct session_key {
    struct cache_name name;
    struct tag tag;
};

struct session {
    uint64_t max_age_ns;
    uint64_t barrier_ns;
    bool has_more; /* it depends on more than keys can say; it then lists none */
    unsigned key_count;
    struct session_key keys[SESSION_KEY_COUNT_MAX];
};

void session_init(struct session *session, uint64_t max_age_ns);
/** Continue the session of a token, after session_init(). False: it is malformed, and the session is unusable. */
bool session_load(struct session *session, struct cache *cache, const char *token, uint64_t now_ns) MUST_USE;
void session_print(const struct session *session, char text[AREG_SESSION_TEXT_BYTES]);

/** Read from the cache, as by cache_find(). NULL: the driver runs an atomic get, and then calls session_note(). */
const struct cached *session_hit(struct session *session, struct cache *cache, struct cache_name name, uint64_t now_ns);
/** A get or a put has ended with this value, and the cache has been told. */
void session_note(struct session *session, struct cache *cache, struct session_key key, uint64_t now_ns);
/** Depend on all that has ended by now: after a delete, an absent key, or a transaction. */
void session_include(struct session *session, uint64_t now_ns);

#endif
