/*
 * The state that the procedures of one command share: the way to the cluster, the selected pool, and the console.
 *
 * In this folder, a function that takes a struct admin and returns an exit code has told the admin its error.
 */
#ifndef RECONFIG_RUN_ADMIN_H
#define RECONFIG_RUN_ADMIN_H

#include "core/base/exit_code.h"
#include "reconfig/health/view.h"
#include "reconfig/run/console.h"

struct call;

/** One run of one command. */
struct admin {
    struct inquiry *inquiry; /* admin_open() fills it in */
    const struct console *console;
    const char *pool_name;     /* of --pool; NULL: all */
    const char *checks_for;    /* "apply", while `plan` makes a check of that command: a failure is only its warning */
    bool explains_signal;      /* the command itself says what to do after an interrupted change */
    bool must_be_repeated;     /* `resume` cannot complete the command, so no message advises it */
    bool takes_one_report;     /* the console shows a single document, so a preparatory change gets no report */
    bool looks_again;          /* the command repeats its look, so it does not wait for a state to pass */
    struct public_key own_key; /* the console sets it when it connects with a key */

    /* Only for the console of areg-reconfig. */
    struct call *call;
    struct areg_client *client;
    const char *plans; /* of --plans */
};

/**
 * Connect if necessary, fetch the cluster's description, and look up --pool. Further calls do nothing. If the port is
 * interrupted, it fails without a message.
 */
enum exit_code admin_open(struct admin *admin) MUST_USE;
/** admin_open() and shards_look(). Call shards_fini() in any case. */
enum exit_code admin_look(struct admin *admin, struct shards *shards) MUST_USE;
/** admin_open() and view_take(). Call view_drop() in any case. */
enum exit_code admin_take_view(struct admin *admin, enum view_kind kind, struct cluster_view *view) MUST_USE;

/** These three tell the admin a line, with TONE_RESULT, TONE_NOTE and TONE_WARNING. */
void admin_show(const struct admin *admin, const char *format, ...) __attribute__((format(printf, 2, 3)));
void admin_say(const struct admin *admin, const char *format, ...) __attribute__((format(printf, 2, 3)));
void admin_warn(const struct admin *admin, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** Tell why the command fails. Returns `code`. */
enum exit_code admin_fail_with(const struct admin *admin, enum exit_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** Tell what is wrong with the command's words. Returns EXIT_CODE_USAGE. */
enum exit_code admin_fail_usage(const struct admin *admin, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/** Fail with an error that needs no explanation, such as a lack of memory. AREG_OK is none. */
enum exit_code admin_fail(const struct admin *admin, enum areg_error error);

#endif
