/*
 * The settings of a cluster, its pools and its hosts: named fields in one register of the map's shard
 * (docs/internals/map.md, "Settings"). Fields stay encoded, so an editor carries along those of a later release.
 */
#ifndef CORE_CLUSTER_CLUSTER_SETTINGS_H
#define CORE_CLUSTER_CLUSTER_SETTINGS_H

#include "core/cluster/map.h"

/* A new field is one row. Its name is stored, and never gets another meaning. */
#define SETTINGS_FIELDS(ROW)                                                                                           \
    /* The id of the last export file of a restore that has begun, and of one that is complete. */                     \
    ROW(FIELD_RESTORE_OPEN, SCOPE_STATE, "restore.open")                                                               \
    ROW(FIELD_RESTORE_DONE, SCOPE_STATE, "restore.done")                                                               \
    /* Its owner is a host: see removed_hosts.h. */                                                                    \
    ROW(FIELD_REMOVED_HOST, SCOPE_STATE, "removed")                                                                    \
    /* See domains.h. */                                                                                               \
    ROW(FIELD_MACHINE, SCOPE_HOST, "machine")                                                                          \
    /* Seconds: see rebuild_machine_after_s(). */                                                                      \
    ROW(FIELD_REBUILD_MACHINE_S, SCOPE_CLUSTER, "auto_rebuild.machine_after_s")

#define SETTINGS_FIELD_ID(id, scope, name) id,
enum settings_field_id { SETTINGS_FIELDS(SETTINGS_FIELD_ID) };

/** The numbers are those of the encoding. A scope of a later release is treated as SCOPE_CLUSTER. */
enum settings_scope {
    SCOPE_STATE = 0, /* a fact about this very cluster: no restore copies it, and no undo takes it back */
    SCOPE_CLUSTER = 1,
    SCOPE_POOL = 2,
    SCOPE_HOST = 3,
};

enum {
    SETTINGS_NAME_BYTES_MAX = 64,
    SETTINGS_VALUE_BYTES_MAX = 1024,
    SETTINGS_ENCODED_BYTES_MAX = CLUSTER_ENCODED_BYTES_MAX
};

/** A pool or a host; zeroed for the cluster. */
struct settings_owner {
    char name[SETTINGS_NAME_BYTES_MAX + 1];
    uint32_t pool_number; /* so a new pool does not inherit the fields of a deleted one with its name */
};

struct settings_field {
    uint8_t scope;
    struct settings_owner owner;
    char name[SETTINGS_NAME_BYTES_MAX + 1];
    char value[SETTINGS_VALUE_BYTES_MAX + 1]; /* "": it is not set */
};

/** Zeroed: nothing was ever set. */
struct cluster_settings {
    struct config_id cluster; /* the digest of the cluster file */
    uint64_t serial;          /* rises with every edit */
    uint64_t base_serial;     /* of the settings that were edited */
    uint64_t map_serial;      /* of the editor's map */
    uint64_t time_ns;         /* of the edit, since 1970 */
    char author[HOST_ID_BYTES_MAX + 1];
    char reason[REASON_BYTES_MAX + 1];
    struct slice fields; /* counted; sorted, so equal fields have equal bytes */
};

/** Copies the bytes. AREG_EINVAL, AREG_ENOMEM; AREG_EVERSION: a later format. After an error, `settings` is zeroed. */
enum areg_error cluster_settings_decode(struct slice encoded, struct cluster_settings *settings) MUST_USE;
/** Counted. Empty: out of memory. */
struct slice cluster_settings_encode(const struct cluster_settings *settings);
/** A copy that can be edited, and needs its own cluster_settings_fini(). */
struct cluster_settings cluster_settings_ref(const struct cluster_settings *settings);
void cluster_settings_fini(struct cluster_settings *settings);

/** The field without an owner or a value. */
struct settings_field settings_field_of(enum settings_field_id id);
bool settings_field_is(const struct settings_field *field, enum settings_field_id id);
struct settings_owner settings_owner_of_pool(const struct pool *pool);
struct settings_owner settings_owner_of_host(const struct host_id *id);
/** The field with its present value. `owner` is NULL unless the field is of a pool or host. */
struct settings_field cluster_settings_get(const struct cluster_settings *settings, enum settings_field_id id,
                                           const struct settings_owner *owner);
/** Store a field, or remove it if its value is empty. AREG_ETOOBIG, AREG_ENOMEM. */
enum areg_error cluster_settings_put(struct cluster_settings *settings, const struct settings_field *field) MUST_USE;
/** Walk over all fields, also unknown ones. Begin with an `*offset` of 0. False: there is no further one. */
bool cluster_settings_next(const struct cluster_settings *settings, size_t *offset, struct settings_field *field);

/** A walk over the fields that differ. The caller sets the first two members, and zeroes the rest. */
struct settings_changes {
    const struct cluster_settings *from;
    const struct cluster_settings *to;
    size_t from_offset;
    size_t to_offset;
};
/** `field` gets its value in `to`. */
bool settings_changes_next(struct settings_changes *changes, struct settings_field *field);

/** Whether the field belongs to a pool or host that the map lacks. */
bool settings_field_is_orphan(const struct settings_field *field, const struct map *map);
/** "sets NAME of pool POOL to VALUE", or "clears NAME". It is not escaped. Returns `to`. */
enum { SETTINGS_CHANGE_TEXT_BYTES = sizeof(struct settings_field) + 32 };
const char *settings_change_print(const struct settings_field *field, char to[SETTINGS_CHANGE_TEXT_BYTES]);

#endif
