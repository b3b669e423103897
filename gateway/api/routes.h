/*
 * The routes of the API (docs/use/api.md). A test holds docs/reference/openapi.json against this table.
 */
#ifndef GATEWAY_API_ROUTES_H
#define GATEWAY_API_ROUTES_H

#include <areg.h>

enum method { GET = 1, POST = 2, PUT = 4, DELETE = 8 };

/** What a route requires of its user. READ and WRITE concern its key or prefix. */
enum need {
    NEED_NOTHING,
    NEED_USER,
    NEED_READ,
    NEED_WRITE,
    NEED_ADMIN,
    NEED_KNOWN_ADMIN, /* by the last users that the gateway could read, so also in an outage */
};

enum body_kind { BODY_NONE, BODY_JOB, BODY_VALUE, BODY_JSON };

struct exchange;
typedef void exchange_step_fn(struct exchange *exchange);

struct route {
    const char *name; /* in metrics and logs; NULL: the end of the table */
    unsigned methods;
    const char *path; /* "/KEY" or "/NAME" may follow, in place of that parameter */
    enum need need;
    const char *required; /* parameters, separated by spaces */
    const char *optional;
    enum body_kind body;
    enum areg_call_kind kind;
    exchange_step_fn *begin; /* runs again after a wait for memory, or for a turn in a line */
};

extern const struct route ROUTES[];

/* single.c */
exchange_step_fn begin_call, begin_contest, begin_append, begin_batch, begin_health;
/* console.c, presign.c */
exchange_step_fn begin_file, begin_cluster, begin_presign;
/* pages.c */
exchange_step_fn begin_keys, begin_jobs, begin_records;
/* streams.c */
exchange_step_fn begin_watch, begin_follow;
/* transaction.c */
exchange_step_fn begin_transaction;
/* users.c */
exchange_step_fn begin_user_add, begin_user_set, begin_user_rotate, begin_user_revoke, begin_user_delete;
exchange_step_fn begin_users, begin_me;

#endif
