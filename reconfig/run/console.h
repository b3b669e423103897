/*
 * The console: the side of a procedure that faces the admin, as the port is the side that faces the cluster.
 *
 * A command can run for hours, so it hands over its messages and results as they arise. The console of areg-reconfig
 * prints them as text or JSON. The simulator starts from `silent_console`, and replaces the functions that it needs.
 * A console borrows its arguments, and makes no decision about data.
 */
#ifndef RECONFIG_RUN_CONSOLE_H
#define RECONFIG_RUN_CONSOLE_H

#include "core/base/exit_code.h"
#include "core/cluster/cluster_settings.h"
#include "reconfig/health/lost.h"

struct admin;
struct cached_plan;
struct change_estimate;
struct preview;
struct proposal;
struct runs;
struct scrubbing;
struct workers;

enum { CONSOLE_TEXT_BYTES = 16 << 10, CONSOLE_WHY_BYTES = 512 };

enum tone {
    TONE_RESULT,  /* a line of the result as text; a JSON document has the same fact elsewhere */
    TONE_NOTE,    /* not with --quiet */
    TONE_WARNING, /* also with --quiet */
    TONE_FAILURE, /* the command ends with this */
    TONE_USAGE,   /* the same, because of its words */
};

/** How far a change of one pool has come, in a cluster with a map. */
struct pool_result {
    const struct map *map;
    const struct map_pool *pool;
    unsigned shard_count; /* that had to change */
    unsigned finalized_count;
    bool is_rescue;
};

/** The end of a change. */
struct report {
    const struct runs *runs;                 /* NULL: there was nothing to do */
    const struct proposal *proposal;         /* may be NULL */
    const struct change_estimate *estimate;  /* of an edit of the map; may be NULL */
    const char *outcome;                     /* if hosts carry it out: "finalized" or "pending"; otherwise NULL */
    const struct settings_changes *settings; /* of an edit of the settings; otherwise NULL */
    struct lost_keys lost;                   /* the registers that hold it up */
    unsigned discarded_count;
    struct host_id discarded[DEALER_COUNT_MAX]; /* the hosts that can be decommissioned */
};

/** Called for each cached configuration; return false to stop. */
typedef bool cached_config_fn(const struct config *config, void *arg);

struct console {
    /* Give the inquiry its port and its times, unless it has them. */
    enum exit_code (*connect)(struct admin *admin);
    /* No seed has answered: fail with the reason. */
    enum exit_code (*fail_unreached)(const struct admin *admin);
    /* The author of a change: "root@build7", cut to fit a descriptor. */
    void (*name_author)(char author[HOST_ID_BYTES_MAX + 1]);

    /* `code` is that of TONE_FAILURE. */
    void (*tell)(const struct admin *admin, enum tone tone, enum exit_code code, const char *text);
    /* The failure of a cached plan that was made for configuration `planned_index` of the shard of `present`. */
    void (*tell_outdated)(const struct admin *admin, const char *plan_id, uint32_t planned_index,
                          const struct config *present);
    /* Commands that later messages suggest are for this pool. */
    void (*suggest_pool)(const struct admin *admin, const char *name);

    /* The result of `plan`. */
    void (*show_preview)(const struct admin *admin, const struct preview *preview);
    /* A change is about to begin: without a map, and with one. */
    void (*show_proposal)(const struct admin *admin, const struct shards *shards, const struct proposal *proposal);
    void (*show_estimate)(const struct admin *admin, const struct change_estimate *estimate);
    /* A configuration is "pending", "decided" or "finalized". */
    void (*show_event)(const struct admin *admin, const struct shard *shard, const char *event,
                       const struct config *config);
    /* The answers of one shard's workers to `progress`. */
    void (*show_transfer)(const struct admin *admin, const struct shard *shard, const struct workers *workers);
    void (*show_deleting)(const struct admin *admin, const struct lost_keys *lost, const struct map *map);
    void (*show_pool)(const struct admin *admin, const struct pool_result *result);
    void (*show_report)(const struct admin *admin, const struct report *report);

    /* A transfer of about so many registers begins; 0: unknown. Until close_progress(), Ctrl-C ends no program. */
    void (*open_progress)(const struct admin *admin, double register_count);
    /* One of these two is called periodically. False: the admin wants to stop. */
    bool (*show_progress)(const struct admin *admin, const struct runs *runs);
    bool (*show_scrubbing)(const struct admin *admin, const struct scrubbing *scrubbing);
    void (*close_progress)(const struct admin *admin);
    /* From now on, a signal that ends the program leaves work behind, as this static text explains. NULL: no more. */
    void (*explain_signals)(const char *text);
    /* Between these two calls, the steps are too urgent for a signal to end the program. */
    void (*hold_signals)(void);
    void (*release_signals)(void);

    /* The plans and configurations that this machine has seen. Correctness does not depend on them. */
    enum areg_error (*cache_plan)(const struct admin *admin, const struct cached_plan *plan,
                                  char why[CONSOLE_WHY_BYTES]);
    void (*cache_configs)(const struct admin *admin, const struct shards *shards);
    void (*each_cached_config)(const struct admin *admin, cached_config_fn *each, void *arg);
};

/** It shows nothing, caches nothing, and never stops a command. The inquiry must have its port and its times. */
extern const struct console silent_console;

#endif
