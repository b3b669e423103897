/*
 * Changes of the users in the cluster. The command and the API run them inside an update of the table's register.
 */
#ifndef GATEWAY_USERS_EDIT_H
#define GATEWAY_USERS_EDIT_H

#include "gateway/s3/protocol/draft.h"
#include "gateway/users/table.h"

enum { TOKEN_BYTES_MIN = 16, TOKEN_BYTES_MAX = 128 };

/** A key with its secrets, which are shown once. */
struct new_key {
    char token[TOKEN_BYTES_MAX + 1];
    char access_key[ACCESS_KEY_BYTES_MAX + 1];
    char secret_key[SECRET_KEY_BYTES_MAX + 1];
};

enum user_edit_kind { USER_ADD, USER_SET, USER_ROTATE, USER_REVOKE, USER_DELETE };

struct user_edit {
    enum user_edit_kind kind;
    struct account account;            /* its name; to add or set, also its rights */
    struct new_key key;                /* to add or rotate */
    const char *access_key;            /* to revoke */
    const struct token_digest *author; /* who must still be an admin; NULL: the holder of the sealing key */
};

/** Fill the empty parts at random. False: the system gives no random numbers. */
bool new_key_complete(struct new_key *key);
/** Write "name" and the three parts. */
void new_key_print(struct json_writer *json, const char *name, const struct new_key *key);

/**
 * Compute the register's next value into the zeroed or open `next`. Besides the mistakes of `fields`: AREG_ENOTFOUND
 * (no such user or key), AREG_ESTALE (the user exists, or has two keys), AREG_EACCES (the author is no admin any more).
 */
void user_edit_apply(struct fields *fields, const struct user_edit *edit, struct slice stored, struct draft *next);

#endif
