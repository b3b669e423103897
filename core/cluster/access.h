/*
 * Public keys, what a key may do, and why a host refuses (docs/operate/secure.md).
 */
#ifndef CORE_CLUSTER_ACCESS_H
#define CORE_CLUSTER_ACCESS_H

#include "core/base/error.h"
#include "core/limits.h"

/** An X25519 public key. It is printed as 64 hexadecimal digits. */
struct public_key {
    uint8_t bytes[32];
};
enum { PUBLIC_KEY_TEXT_BYTES = 65 };

bool public_key_equal(const struct public_key *a, const struct public_key *b);
const char *public_key_print(const struct public_key *key, char text[PUBLIC_KEY_TEXT_BYTES]);
/** Exactly 64 hexadecimal digits, in either case. */
bool public_key_parse(const char *text, struct public_key *key) MUST_USE;

/** "tcp://HOST:PORT", or "tcp://HOST:PORT/KEY" with the public key of the host. */
struct seed {
    char address[ADDRESS_BYTES_MAX + 1];
    bool has_key;
    struct public_key key;
};
bool seed_parse(const char *text, size_t text_bytes, struct seed *seed) MUST_USE;

/** The numbers are those on the wire and on disk. */
enum role {
    ROLE_OPEN = 0, /* a connection without a key: may do everything, except with the allow-list */
    ROLE_READ = 1,
    ROLE_WRITE = 2,
    ROLE_ADMIN = 3,
    ROLE_HOST = 4,
};

/** "open", "read", "write", "admin" or "host". */
const char *role_name(enum role role);
/** The name of a role that a key can have, in either case. */
bool role_parse(const char *text, enum role *role) MUST_USE;

/** Whether the role is a reader's or a writer's, which must not change configurations. */
static inline bool role_is_limited(enum role role)
{
    return role == ROLE_READ || role == ROLE_WRITE;
}

/** What a key may do. Zeroed: the grant of an open connection. */
struct grant {
    enum role role;
    unsigned prefix_count; /* 0: all registers. Only readers and writers have prefixes */
    char prefixes[GRANT_PREFIX_COUNT_MAX][GRANT_PREFIX_BYTES_MAX + 1];
};

bool grant_equal(const struct grant *a, const struct grant *b);

/** Why a request or a connection was refused. The numbers are those on the wire. */
enum denial {
    DENIAL_NONE = 0,
    /* A host refuses a request. */
    DENIAL_ROLE = 1,
    DENIAL_PREFIX = 2,
    /* A host refuses a connection. */
    DENIAL_UNLISTED = 3,
    DENIAL_REMOVED = 4,
    DENIAL_NO_KEY = 5,
    /* A client refuses a host. */
    DENIAL_HOST_UNTRUSTED = 6,
    DENIAL_HOST_OPEN = 7,
};
enum { DENIAL_MAX = DENIAL_HOST_OPEN };

/** The cause and the remedy, worded for the client's user; static. */
const char *denial_sentence(enum denial denial);

#endif
