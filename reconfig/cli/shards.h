/* Reads the current and pending configurations of all shards, and queries their hosts. */
#ifndef RECONFIG_CLI_SHARDS_H
#define RECONFIG_CLI_SHARDS_H

#include "reconfig/cli/hosts.h"
#include "reconfig/cli/program.h"
#include "reconfig/plan/plan.h"

/** The last known state of one shard. */
struct shard {
    uint32_t shard;
    const struct pool *pool;
    bool is_selected;      /* by --pool */
    enum areg_error error; /* of the last attempt to read its configuration */
    char detail[256];
    bool has_current; /* after an error, `current` may be outdated */
    bool has_pending;
    struct config current;
    struct config pending;
};

struct shards {
    unsigned count;          /* all shards of the cluster */
    unsigned selected_count; /* shards selected by --pool */
    unsigned unknown_count;  /* selected shards whose configuration could not be read */
    struct shard *at;
};

/** Update the shard from a completed operation. Takes the descriptors out of `done`. */
void shard_take(struct shard *shard, struct client_done *done);

/**
 * Read the configurations of all shards. A shard without a quorum only has its `error` set. On a local failure, such as
 * lack of memory, prints the error and returns false.
 */
bool shards_look(struct admin *admin, struct shards *shards, enum exit_code *code) MUST_USE;
void shards_fini(struct shards *shards);

/** If the hosts have denied access to a selected shard, print the reason and return false. */
bool shards_are_permitted(const struct admin *admin, const struct shards *shards, enum exit_code *code) MUST_USE;
/** Check that our key, if we use one, is an admin's. If not, print the reason and return false. */
bool shards_check_admin(const struct admin *admin, const struct shards *shards, enum exit_code *code) MUST_USE;

/**
 * Prepare status queries for all members of current and pending configurations, listed in that order. The caller calls
 * hosts_fini() and then frees `*hosts`. False: out of memory; the list is empty.
 */
bool shards_list_hosts(const struct shards *shards, struct host_asked **hosts, unsigned *host_count) MUST_USE;
/** The same, and query them until `until_ns` at most. On failure, prints the error and returns false. */
bool shards_ask_hosts(struct admin *admin, const struct shards *shards, uint64_t until_ns, struct host_asked **hosts,
                      unsigned *host_count, enum exit_code *code) MUST_USE;

/** Set each host's `membership_count`: its current and pending configurations in all shards. */
void shards_count_memberships(const struct shards *shards, struct host_asked *hosts, unsigned host_count);
/**
 * Estimate one shard's part of a figure that hosts report only in total, such as the number of registers. Each holder's
 * figure is divided by its memberships, and the smallest result is taken. Negative: unknown.
 */
double shard_share(const struct shard *shard, const struct host_asked *hosts, unsigned host_count, const char *path);

/** Whether a host is a member of any current or pending configuration. */
bool shards_have_host(const struct shards *shards, const struct host_id *id);
/** Whether two configurations of different shards have the same index, members, code, delta and `is_decided`. */
bool configs_are_alike(const struct config *a, const struct config *b);

#endif
