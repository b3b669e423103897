/* Queries hosts for their identity, status, transfer progress and allow-list, by direct requests. */
#ifndef RECONFIG_HEALTH_HOSTS_H
#define RECONFIG_HEALTH_HOSTS_H

#include "client/port/direct.h"
#include "core/cluster/figures.h"
#include "core/cluster/map.h"
#include "reconfig/health/facts.h"
#include "reconfig/health/host_status.h"
#include "reconfig/health/inquiry.h"
#include "reconfig/health/member_state.h"

/** A query whether a host serves one configuration. */
struct host_probe {
    uint32_t shard;
    struct config_id config;
    struct config_id cluster;
    bool has_answered;
    enum reply_status status; /* REPLY_BUSY: the host waits for other members of this configuration */
    struct link next;         /* of the reply; its descriptor is released by hosts_fini() */
};

/**
 * A query to one host, and its replies. The host gets a HELLO and `request`, which may be of any kind. If
 * `request` is zeroed, it is left out.
 */
struct host_asked {
    struct host_id id;         /* used by the caller only */
    unsigned membership_count; /* used by the caller only: current and pending configurations with this host */
    uint64_t address_ns;       /* used by the caller only: the time of the configuration that has `address` */
    unsigned map_count;        /* of these, those of the map's own shard, which take no room */
    uint64_t apart[MAP_SHARD_COUNT_MAX / 64 + 1]; /* the same: a bit for the position of each shard without this host */
    char address[ADDRESS_BYTES_MAX + 1];
    struct request request;
    enum direct_wait wait;
    bool may_be_starting;             /* used by the caller only */
    bool asks_list;                   /* also read its allow-list, if our role allows that */
    const struct allow_list *changes; /* with `asks_list`: send these until its list covers them; may be NULL */
    unsigned probe_count;
    struct host_probe *probes; /* allocated by host_probe_add(); NULL: no probes */

    const char *new_address; /* by view_ask(), lent by the engine: it runs there, and a configuration has another one */
    struct host_asked *predecessor; /* by view_ask(), owned: a host with this id that still runs at a former address */
    enum denial denial;             /* why the last attempt to connect was refused, by the host or by us */
    struct proof proof;
    bool is_too_old;          /* a host runs there, whose release we do not talk to; so it is not up */
    bool is_up;               /* the host answered HELLO, and all else that is needed to judge it */
    struct hello_reply hello; /* on a sealed connection, with the id of `proof` */
    uint32_t round_trip_us;
    uint64_t heard_ns; /* when it answered HELLO */
    bool is_hurried;   /* the timeout is used up, so a host that is starting is not asked again */
    bool has_answered; /* the host answered `request` */
    bool has_refused;  /* a probe, at some time */
    enum reply_status reply_status;
    struct transfer_progress transfer; /* TRANSFER, REPLY_OK */
    char *text;                        /* STATUS: a JSON object, to be freed with hosts_fini(); or NULL */
    struct host_status status;         /* decoded from `text` */
    struct allow_list *list;           /* to be released with hosts_fini(); or NULL */
    struct host_facts facts;           /* by hosts_take_facts() */
};

/** A query for the host's status. */
struct host_asked host_query(const struct host_id *id, const char *address, enum direct_wait wait);
/** Query all hosts in parallel, until `until_ns` at most. AREG_ECANCELED, and the errors of direct_run(). */
enum areg_error hosts_ask(struct inquiry *inquiry, struct host_asked *hosts, unsigned host_count,
                          uint64_t until_ns) MUST_USE;
/** Find out which of the hosts that the client has contacted are silent until `until_ns`. */
void hosts_find_silent(struct inquiry *inquiry, uint64_t until_ns);
void hosts_fini(struct host_asked *hosts, unsigned host_count);
/** The same, and free the array. */
void hosts_free(struct host_asked *hosts, unsigned host_count);
/** Take `text`, which may be NULL, as the host's status, and decode it. The former text is not freed. */
void host_set_status(struct host_asked *host, char *text);
/** Also ask the host whether it serves `config`. False: out of memory. */
bool host_probe_add(struct host_asked *host, const struct config *config) MUST_USE;

/** The host with this id, or NULL. */
const struct host_asked *hosts_find(const struct host_asked *hosts, unsigned host_count, const struct host_id *id);
/** The merge of the hosts' allow-lists; `*list` is NULL if none has sent one. AREG_ENOMEM, AREG_ETOOBIG. */
enum areg_error hosts_merge_lists(const struct host_asked *hosts, unsigned host_count,
                                  struct allow_list **list) MUST_USE;
/** The strongest role that a host has granted to our key; ROLE_OPEN if no sealed connection was made. */
enum role hosts_role(const struct host_asked *hosts, unsigned host_count);
/** Whether the host at this address has answered, and is `host->id`. */
bool host_is_there(const struct host_asked *host);
/** Whether the handshake has shown that the host at this address is `host->id`. */
bool host_is_proved(const struct host_asked *host);
/** The key that the host reports as its present one; false if it reports none. */
bool host_key(const struct host_asked *host, struct public_key *key) MUST_USE;
/** Whether the host's directory was accepted after a restore, and has this configuration's shard from before that. */
bool host_is_restored(const struct host_asked *host, const struct config *config);
/** Whether the host was restored, and has data of this shard in a configuration before `current`. */
bool host_keeps_data(const struct host_asked *host, const struct config *current);
/** Whether the host still has its data, but only in files that were deleted or replaced. */
bool host_has_lost_files(const struct host_asked *host);
/** Whether the host reports another cluster file than the one with this digest. */
bool host_is_foreign(const struct host_asked *host, struct config_id cluster);

/** The one of `host` and its predecessor that stands for this member. NULL if `host` is. */
const struct host_asked *host_as_member(const struct host_asked *host, const struct member *member);
/** The state of a member, according to the replies in `host`; NULL means that it was not queried. */
enum member_state member_state(const struct config *config, unsigned member_index, const struct host_asked *host);
/** The same for the host at this position of the map. With the incarnation that the map wants, it counts as up. */
enum member_state map_host_state(const struct map *map, unsigned position, const struct host_asked *host);

enum slow_cause { SLOW_NONE, SLOW_DISK, SLOW_NETWORK };
/** "disk". */
const char *slow_cause_name(enum slow_cause cause);

struct slowness {
    enum slow_cause cause;
    uint64_t own_us;   /* the host's usual commit, or its usual round trip to other hosts */
    uint64_t peers_us; /* most of its peers need at most this */
};
/**
 * Whether a host that serves has recently been several times slower than most of its peers: the `hosts` that share a
 * shard with it, serve, and report the same figure. This is only a warning: no tolerance and no rebuild depends on it.
 */
struct slowness host_slowness(const struct host_asked *hosts, unsigned host_count, const struct host_asked *host);

#endif
