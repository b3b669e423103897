/* Reads and edits the cluster's settings for a command, and lists and takes back their edits. */
#ifndef RECONFIG_RUN_SETTINGS_ACCESS_H
#define RECONFIG_RUN_SETTINGS_ACCESS_H

#include "client/port/settings_register.h"
#include "reconfig/run/admin.h"

/** After admin_open(). Call cluster_settings_fini() in any case. */
enum exit_code admin_read_settings(const struct admin *admin, struct cluster_settings *settings) MUST_USE;
/** The cluster must have a map. The edit gets its author here. */
enum exit_code admin_edit_settings(const struct admin *admin, struct settings_edit edit) MUST_USE;
/** The same in two steps: the edit, and the message about its error, if there is one. */
enum areg_error admin_try_settings(const struct admin *admin, struct settings_edit edit);
enum exit_code admin_fail_settings(const struct admin *admin, enum areg_error error) MUST_USE;
/** Whether a host of the view has a copy. */
bool view_shows_settings(const struct cluster_view *view);

struct settings_set {
    struct settings_field field; /* from settings_field_of() */
    const char *owner;           /* the name of its pool or host; NULL for a field of the cluster */
    const char *value;           /* "": clear it */
    const char *reason;          /* may be NULL */
    bool is_plan;                /* only show it */
};

/** Set one field, and report that. A cluster without a map gets one first. */
enum exit_code settings_set_run(struct admin *admin, const struct settings_set *set) MUST_USE;

struct settings_history {
    unsigned count;
    struct cluster_settings at[SETTINGS_EARLIER_COUNT]; /* the present ones first; the last may be the empty ones */
};

/** Call settings_history_fini() in any case. After an error, the older settings are missing. */
enum areg_error settings_history_read(const struct admin *admin, struct settings_history *history) MUST_USE;
void settings_history_fini(struct settings_history *history);

struct settings_undo {
    uint64_t map_serial;   /* of the map's last change; an edit from before it is left alone */
    uint64_t map_time_ns;  /* of that change */
    const char *pool_name; /* only the fields of this pool; NULL: all */
    const char *reason;
    bool is_plan;  /* only show it */
    bool is_found; /* the result: there was such an edit */
    /* Otherwise, the settings before and after the edit that the map's last change began with; zeroed: none. */
    struct cluster_settings before;
    struct cluster_settings after;
};

/** Take back the last edit that has changed more than the cluster's state, and report that. Release `before` and
 * `after`. */
enum exit_code settings_undo_run(const struct admin *admin, struct settings_undo *undo) MUST_USE;

#endif
