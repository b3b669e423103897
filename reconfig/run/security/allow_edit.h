/* Turns an admin's wish into changes of the allow-list, and checks that they lock nobody out. Nothing here does I/O. */
#ifndef RECONFIG_RUN_SECURITY_ALLOW_EDIT_H
#define RECONFIG_RUN_SECURITY_ALLOW_EDIT_H

#include "core/base/exit_code.h"
#include "reconfig/health/hosts.h"

enum allow_edit_kind {
    EDIT_ADD,         /* list `key` with `name` and `grant` */
    EDIT_REMOVE_KEY,  /* remove `key` */
    EDIT_REMOVE_NAME, /* remove the only key of `name` */
    EDIT_REMOVE_ALL,  /* remove all keys of `name` */
};

struct allow_edit {
    enum allow_edit_kind kind;
    struct allow_record record;
    /* For EDIT_ADD: these parts of the grant were not given, and come from the keys of the name. */
    bool keeps_role;
    bool keeps_prefixes;
    bool keeps_pools;
    bool keeps_holds;
};

enum { EDIT_WHY_BYTES = 512 };

/**
 * The records that carry out the edit, for allow_unref(). They get a new version even if `list` agrees with them, so
 * that repeating a command completes an interrupted one. On failure, `why` says what to do.
 */
enum exit_code allow_edit_changes(const struct allow_edit *edit, const struct allow_list *list,
                                  struct allow_list **changes, char why[EDIT_WHY_BYTES]) MUST_USE;

/** Those who must keep their access. */
struct key_users {
    const struct public_key *own;   /* NULL: none */
    const struct host_asked *hosts; /* only those with memberships count */
    unsigned host_count;
};
/** False if the step from `before` to `after` locks out all admins, ourselves or a member; `why` says whom. */
bool allow_edit_is_safe(const struct allow_list *before, const struct allow_list *after, struct key_users users,
                        char why[EDIT_WHY_BYTES]);

/** Whether any key has the role admin. */
bool allow_has_admin(const struct allow_list *list);
/** Whether the list admits a host with this id: with this key, or with any if `key` is NULL. */
bool allow_has_host(const struct allow_list *list, const struct host_id *id, const struct public_key *key);

#endif
