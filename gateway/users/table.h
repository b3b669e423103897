/*
 * The users in the cluster, as one gateway has read them. They are one sealed register, so that nobody can remove or
 * bring back a single user, and a change needs no transaction (docs/internals/gateway.md).
 */
#ifndef GATEWAY_USERS_TABLE_H
#define GATEWAY_USERS_TABLE_H

#include "gateway/fields.h"
#include "gateway/users/file.h"

#include <stdatomic.h>

#define USER_TABLE_KEY "users"

enum {
    USER_TABLE_VERSION = 1,
    USER_TABLE_BYTES_MAX = 8 << 20,
    ACCOUNT_COUNT_MAX = 4096,
    KEY_RIGHT_COUNT_MAX = 32,
    USER_KEY_COUNT_MAX = 2,
};

struct token_digest {
    uint8_t bytes[32];
};

/** To use the keys with a prefix. */
struct key_right {
    bool may_write;
    const char *pool; /* "": requests without a pool */
    struct slice prefix;
};

struct user_key {
    const char *access_key;
    const char *secret_key;
    struct token_digest token;
    uint64_t created_s;
    const struct account *account;
};

/** A user of the cluster. Its texts are borrowed, and never NULL. */
struct account {
    const char *name;
    bool is_admin;
    bool creates_buckets;
    const char *read; /* patterns of buckets, as in struct user */
    const char *append;
    const char *write;
    unsigned right_count;
    struct key_right rights[KEY_RIGHT_COUNT_MAX];
    unsigned key_count;
    struct user_key keys[USER_KEY_COUNT_MAX];
};

/** It never changes, so threads may share it. */
struct user_table {
    atomic_uint reference_count;
    json_t *document; /* owns the texts */
    size_t count;
    struct account *accounts; /* by name */
    size_t key_count;
    const struct user_key **by_token;
    const struct user_key **by_access_key;
};

/** `stored.at` is NULL for a register without a value. NULL: see `fields`. */
struct user_table *user_table_decode(struct fields *fields, struct slice stored);
struct user_table *user_table_ref(struct user_table *table);
/** NULL is allowed. */
void user_table_unref(struct user_table *table);

/* NULL: there is none. The table may be NULL. */
const struct account *user_table_find(const struct user_table *table, const char *name);
const struct user_key *user_table_find_token(const struct user_table *table, const struct token_digest *token);
const struct user_key *user_table_find_access_key(const struct user_table *table, const char *access_key);

struct token_digest token_digest_of(struct slice token);

/** Read the rights, as an admin gives them to the API. `account` borrows from `object`. */
void account_read_rights(struct fields *fields, json_t *object, struct account *account);
/** Whether one right covers all keys that begin with `wanted.prefix`. */
bool account_allows(const struct account *account, struct key_right wanted);
/** The user of this key, for S3. */
void user_of_key(const struct user_key *key, struct user *user);

enum account_form { ACCOUNT_SHOWN, ACCOUNT_STORED };
/** Write the fields of an object. Only the stored form has secrets. */
void account_print(struct json_writer *json, const struct account *account, enum account_form form);
/** Write the array "users", without secrets. */
void user_table_print(struct json_writer *json, const struct user_table *table);

#endif
