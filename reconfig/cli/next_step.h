/* The one step that an admin should take next in the selected shards, as words and commands. */
#ifndef RECONFIG_CLI_NEXT_STEP_H
#define RECONFIG_CLI_NEXT_STEP_H

#include "client/cli/program.h"
#include "client/health/view.h"
#include "reconfig/plan/remedy.h"

#include <stdio.h>

struct next_step {
    const struct cluster_view *view;
    bool moves_hosts; /* the step is "host move", in place of `remedy` */
    struct remedy remedy;
    struct remedy if_gone;   /* after REMEDY_START_HOSTS: the step if those hosts cannot be started */
    struct remedy rescue;    /* names the hosts that any shard has lost */
    bool has_unrescuable;    /* some shard has no survivor */
    bool is_pending;         /* some change is pending */
    const char *pool;        /* the commands are limited to this pool; NULL: to none */
    const struct call *call; /* the caller may set it: JSON commands then get its seeds and settings */
};

/** Whether the hosts have given our key a role below admin. */
bool view_has_limited_key(const struct cluster_view *view);

enum { STUCK_TEXT_BYTES = 512 };
/** What the first host that knows of a key that stays locked says about it. */
bool find_stuck_intent(const struct cluster_view *view, char text[STUCK_TEXT_BYTES]);

/** What the members of a shard with a current configuration report. Members that do not answer get `if_down`. */
struct shard_facts shard_facts_of(const struct cluster_view *view, const struct shard *shard, enum standing if_down);

/** Call it after hosts_take_facts(). `view` and `pool` are borrowed. */
void next_step_take(const struct cluster_view *view, const char *pool, struct next_step *next);
/** Whether the step is "apply replace ID ID", and nothing more. */
bool next_step_rebuilds(const struct next_step *next, const struct host_id *id);

/** The line "next: ..." and its details; nothing if there is nothing to do. */
void next_step_print(FILE *to, const struct next_step *next);
/** The same on stdout, with the seeds and settings of `call`. Returns as hinted_close() does. */
bool next_step_show(const struct call *call, const struct next_step *next);
/** `"next":{...}`, or `"next":null`. */
void next_step_print_json(FILE *to, const struct next_step *next);

#endif
