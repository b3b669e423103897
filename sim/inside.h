/*
 * The simulator's internals, private to sim/ and its tests.
 *
 *   run.c           the phases of a run, and the final checks
 *   world.c         creation, virtual time, the event loop (events.c has its heap)
 *   network.c       packets in flight and network faults
 *   connection.c    the links at both ends of each connection
 *   host.c          a host: its disk, its writer, its process
 *   reads.c         its answers to reads, some of which come late
 *   reports.c       its answers to the direct requests of procedures
 *   batches.c       the choice of a host's batch, and Q1 and Q2
 *   addresses.c     the addresses of hosts, and their moves
 *   process.c       a process with a client engine: a client, a reconfigurer or an agent
 *   port.c          a process that runs a procedure, such as a rescue
 *   agent.c         the client engine that runs a host's worker
 *   heartbeats.c    a host's heartbeat, and old copies of its disk (numbers.c has the checks of the fence)
 *   workload.c      client operations and their outcomes
 *   nemesis.c       injection and repair of faults (rot.c damages fragments)
 *   fragments.c     the fragments that a disk really has
 *   invariants.c    invariants of registers and operations
 *   configs.c       the tables of shards and configurations
 *   sequence.c      the configurations found on the disks, and their invariants
 *   trace.c         the digest and the log of events
 *
 * In subjects/:
 *
 *   handoffs.c      the invariants of codes with handoffs
 *   repairs.c       a host's scrub and repair, and the check that they restore every fragment
 *   allow_lists.c   changes of the allow-list, and their invariants
 *   access.c        roles, forged requests, misled and refused connections
 *   reconfigurer.c  changes of configuration and their outcomes
 *   maps.c          the map and its invariants; maps.h lists the other files of runs with a map
 *   decisions.c     invariants of decided registers
 *   calls.c         the driver of calls; leases.c, updates.c and logs.c choose and check them
 *   expiry.c        keys with a TTL
 *   transactions.c  transactions, and single operations on their keys
 *   objects.c       calls on objects; object_ledger.c knows what has taken effect
 *   watching.c      clients that watch, and W1 to W3
 *   backups.c       exports and imports
 *
 * In disaster/:
 *
 *   disaster.c      faults beyond the fault model
 *   admin.c         the admin who recovers from them
 *   commands.c      the real commands that this admin runs, and the check of their results
 *   losses.c        what such faults may cost; fates.c knows which keys a rescue gives up
 *   tolerance.c     runs that check the tolerance which `status` reports; audit.c compares it with the disks
 *   untracked.c     the registers of calls and backups, as a disaster finds them on the disks
 *
 * study/study.c is a measured run, and machines/machines.h lists the files of runs with machines.
 *
 * A `life` is a counter that grows when a process restarts, so that events for the old process can be ignored.
 *
 * All randomness comes from the seed, including the order of simultaneous events. Nothing may depend on memory
 * addresses or the real clock.
 */
#ifndef SIM_INSIDE_H
#define SIM_INSIDE_H

#include "client/engine/client.h"
#include "core/base/array.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/random.h"
#include "core/base/time_units.h"
#include "core/base/timer_heap.h"
#include "core/cluster/moved.h"
#include "core/cluster/shard_table.h"
#include "net/link/link.h"
#include "net/wire/packet.h"
#include "server/replica/config_snapshot.h"
#include "server/replica/replica.h"
#include "server/replica/write_queue.h"
#include "server/store/store_memory.h"
#include "server/tasks/tasks.h"
#include "sim/addresses.h"
#include "sim/disaster/disaster.h"
#include "sim/disaster/losses.h"
#include "sim/heartbeats.h"
#include "sim/invariants.h"
#include "sim/machines/machines.h"
#include "sim/nemesis.h"
#include "sim/port.h"
#include "sim/sequence.h"
#include "sim/shadow.h"
#include "sim/sim.h"
#include "sim/subjects/access.h"
#include "sim/subjects/allow_lists.h"
#include "sim/subjects/calls.h"
#include "sim/subjects/decisions.h"
#include "sim/subjects/expiry.h"
#include "sim/subjects/maps.h"
#include "sim/subjects/objects.h"
#include "sim/subjects/repairs.h"
#include "sim/subjects/transactions.h"
#include "sim/subjects/watching.h"
#include "sim/trace.h"

/* "12.00c3", for messages. */
#define TAG_FORMAT "%llu.%llx"
#define TAG_ARGUMENTS(tag) (unsigned long long)(tag).z, (unsigned long long)(tag).w

struct sim;

/* ---------------------------------------------------------------- events */

enum event_kind {
    EVENT_PACKET,       /* `packet` arrives */
    EVENT_HOST_WAKE,    /* a: host */
    EVENT_CLIENT_WAKE,  /* a: client, b: its life, c: the number of its timer, or 0 */
    EVENT_COMMIT,       /* a: host, b: its life; the commit finishes */
    EVENT_READ,         /* a: host, b: the number of a late read, whose next step is due */
    EVENT_SUBMIT,       /* a: client, b: its life; the client may start an operation */
    EVENT_CANCEL,       /* a: client, b: its life, c: the operation to cancel if it is still running */
    EVENT_CONNECTION,   /* a: client, b: host, c: 1 up, 0 down; the transport detects the change */
    EVENT_FAULT,        /* a: class of the fault to inject */
    EVENT_REPAIR,       /* a: class of the fault to end, b: target, c: depends on the class */
    EVENT_FENCE_WAKE,   /* a: host, b: the number of its timer */
    EVENT_ADMIN,        /* an admin sends a change of the allow-list */
    EVENT_SWITCH_OFF,   /* a: a host that has left the map */
    EVENT_STUDY,        /* a: enum study_step, b: its argument */
    EVENT_CLIENT_CRASH, /* a: client, b: its life */
    EVENT_HARDWARE,     /* a, b: for hardware_act() */
};

struct event {
    uint64_t due_ns;
    uint64_t tie; /* orders simultaneous events: random, or a counter for rescheduled events */
    enum event_kind kind;
    uint32_t a;
    uint32_t b;
    uint32_t c;
    struct transit *packet;
};

void events_push(struct timer_heap *events, struct event event);
/** The heap must not be empty. */
struct event events_first(const struct timer_heap *events);
bool events_pop(struct timer_heap *events, struct event *event);
void events_fini(struct timer_heap *events);

/* ---------------------------------------------------------------- clocks */

/** A process's own clock: local = offset + now * rate / 2^20. */
struct sim_clock {
    int64_t offset_ns;
    uint64_t rate;
};

enum { CLOCK_RATE_ONE = 1 << 20 };

uint64_t clock_local(const struct sim_clock *clock, uint64_t now_ns);
/** The earliest global time at which the clock shows at least `local_ns`. */
uint64_t clock_global(const struct sim_clock *clock, uint64_t local_ns);

/* ---------------------------------------------------------------- network */

/** Where a packet is. */
enum transit_stage {
    TRANSIT_ON_ITS_WAY, /* its first bit is about to arrive */
    TRANSIT_ARRIVED,
    TRANSIT_READ, /* the host has processed it */
};

struct transit {
    uint32_t client_index;
    uint32_t client_life;
    uint32_t host_index;
    uint32_t connection;  /* sequence number of the connection between this process and this host */
    uint64_t incarnation; /* of the host, when the packet was sent */
    bool to_host;
    bool is_of_fence;       /* `client_life` and `connection` are the lives of two heartbeats */
    uint32_t contact_index; /* of the fence: among the asking heartbeat's contacts */
    bool exposes;           /* see numbers_expose() */
    enum message_kind kind; /* kind of the first message; 0 if the packet has no messages */
    enum transit_stage stage;
    uint64_t sent_ns;
    unsigned message_count;
    unsigned payload_count;
    struct slice header;
    struct slice payloads[];
};

/** The `connection` of direct requests and their replies, which pass no link. */
enum { CONNECTION_DIRECT = (1 << 24) - 1 };

/** The sender of a request, and the connection that it used. */
struct sim_caller {
    uint32_t client_index;
    uint32_t client_life;
    uint32_t host_index;
    uint32_t connection;
};

/** A host's end of one connection. */
struct sim_end {
    struct peer_link *link; /* NULL: unused */
    struct sim_caller caller;
};

/* The current connection and the previous one, which may still have packets in flight. */
enum { SIM_END_MAX = 2 };

/** The network path between a process and a host. Arrays of two are indexed by `to_host`. */
struct sim_link {
    uint64_t last_due_ns[2];  /* later packets must not arrive before this time */
    uint64_t arrived_ns[2];   /* in a study: when the last packet arrived */
    uint64_t read_ns[2];      /* in a study: when the last packet was processed */
    uint64_t read_sent_ns[2]; /* in a study: when that packet was sent */
    uint32_t slowness;        /* factor for delays, in 16ths */
    uint16_t cut[2];          /* number of partitions that cut this direction */
    bool is_connected;        /* as last reported to the process */
    uint32_t connection;      /* sequence number of the current connection */
    struct peer_link *asks;   /* the process's end; NULL: it has never been connected */
    struct sim_end answers[SIM_END_MAX];
};

enum delay_kind { DELAY_CONSTANT, DELAY_UNIFORM, DELAY_LOGNORMAL };

/** The network conditions of this run. */
struct weather {
    enum delay_kind delay;
    uint64_t delay_min_ns;
    uint64_t delay_max_ns;
    unsigned loss_permyriad;
    unsigned dup_permyriad;
    unsigned corrupt_permyriad;
    bool reorders;
};

/** The resource limits of a study. Zero means unlimited, or no time. */
struct capacity {
    uint64_t host_bytes_per_s; /* each way */
    uint64_t client_bytes_per_s;
    uint64_t disk_bytes_per_s;
    uint64_t processing_ns; /* a host's time for one message */
};

/** A network interface: the times until which it is busy. */
struct nic {
    uint64_t sends_until_ns;
    uint64_t receives_until_ns;
};

/** The time to transfer `bytes`. A rate of 0 means unlimited. */
static inline uint64_t transfer_ns(uint64_t bytes, uint64_t bytes_per_s)
{
    return bytes_per_s ? (bytes * SECOND + bytes_per_s - 1) / bytes_per_s : 0;
}

/** Send a packet; takes its references. `like` gives the sender and the receiver. */
void network_send(struct sim *sim, struct packet *packet, const struct transit *like);
/** Send the writer's messages as one packet, if there are any. */
void network_flush(struct sim *sim, struct packet_writer *writer, const struct transit *like);
void network_deliver(struct sim *sim, struct transit *transit);
void network_heal(struct sim *sim);
void transit_free(struct transit *transit);
struct transit *transit_copy(const struct transit *from);
/** Decides whether to hold a packet instead of delivering it. */
typedef bool hold_fn(const struct transit *transit, void *arg);
/** Hold a packet until a scenario or a test delivers it. */
void network_hold(struct sim *sim, struct transit *transit);
struct sim_link *link_of(struct sim *sim, uint32_t client_index, uint32_t host_index);

/* ---------------------------------------------------------------- connections */

/** Choose whether a new client uses links, or acts as the first release, without them. */
bool connection_draw_links(struct sim *sim);
/** Connect or reconnect a process to a host. */
void connection_up(struct sim *sim, uint32_t client_index, uint32_t host_index);
/** Destroy a process's ends of all its connections. */
void connection_drop(struct sim *sim, uint32_t client_index);
void connection_drop_host(struct sim *sim, uint32_t host_index);
/** Queue a request for connection_send_requests(). */
void connection_ask(struct sim *sim, uint32_t client_index, uint32_t host_index, const struct request *request);
void connection_send_requests(struct sim *sim, uint32_t client_index);
/** The same two for the direct requests of a port. No event may come between them. */
void connection_ask_directly(struct sim *sim, uint32_t client_index, uint32_t host_index,
                             const struct request *request);
void connection_send_directly(struct sim *sim, uint32_t client_index);
/** Queue a reply for connection_send_replies(). */
void connection_answer(struct sim *sim, const struct sim_caller *to, const struct reply *reply);
void connection_send_replies(struct sim *sim, const struct sim_caller *to);
/** Whether the link has queued LINK_CLOG_BYTES. The next two are as link_work_begin() and link_work_end(). */
bool connection_is_clogged(struct sim *sim, const struct sim_caller *caller);
unsigned connection_begin_work(struct sim *sim, const struct sim_caller *caller, unsigned count);
void connection_end_work(struct sim *sim, const struct sim_caller *caller, unsigned turn, unsigned count);
/** Grant any free receive memory of a host to the links that wait for it. */
void connection_grant(struct sim *sim, uint32_t host_index);
/** Pass a received packet through its link. Returns false if the link consumed it and left no messages. */
bool connection_hear_reply(struct sim *sim, uint32_t client_index, uint32_t host_index, struct packet *packet);
bool connection_hear_request(struct sim *sim, const struct sim_caller *from, struct packet *packet);

/* ---------------------------------------------------------------- processes */

/* Clients come first, then reconfigurers, then the agents of hosts: those of their tasks, and any monitors. */
enum process_role { ROLE_CLIENT, ROLE_RECONFIGURER, ROLE_AGENT };
enum { PROCESS_NONE = UINT32_MAX };
enum { PROCESS_MAX = SIM_CLIENT_MAX + SIM_RECONFIGURER_MAX + 2 * SIM_HOST_MAX };
enum { PROCESS_NAME_BYTES = 48 };

/* ---------------------------------------------------------------- hosts */

struct host_job_item {
    struct request request;
    /* The remaining fields describe the reply. */
    enum reply_status status;
    bool is_granted;        /* PREPARE, ACCEPT, ADOPT */
    struct tag promised;    /* CLAIM */
    struct voters handoffs; /* PUT_DATA */
    bool needs_flush;
    uint32_t told;    /* the configuration in the reply's `next`, or CONFIG_NONE */
    bool was_dropped; /* the host had dropped the request's pool before this commit */
};

/** Mutating requests of one packet, or a note of the host's own worker, waiting for the writer. */
struct host_job {
    struct queued_write queued; /* its bytes are those of the payloads */
    struct host_job *next;      /* in a batch */
    struct sim_caller caller;   /* client_index is PROCESS_NONE for a note of the worker */
    unsigned turn;              /* from connection_begin_work() */
    bool is_answered;
    struct slice header;  /* the requests' keys point into it */
    struct slice replies; /* the encoded replies, sent after the commit */
    unsigned item_count;
    struct host_job_item items[];
};

struct sim_host {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    uint32_t move_count; /* to a new address */
    struct store *store;
    struct replica *replica; /* NULL: the process is down */
    struct config_snapshot *snapshot;
    struct watchers *watchers;
    struct room *room; /* receive memory, shared by its links */
    uint32_t life;
    uint64_t started_ns;  /* by its clock */
    bool was_refused;     /* in this life, the other members have shown that they know another disk of it */
    uint64_t incarnation; /* identifies the disk; written at the first start */
    bool is_lost;         /* the disk is lost and not yet replaced */
    bool has_left;        /* it has left the map, and was not added again */
    bool has_ever_left;
    bool is_off; /* an admin has switched it off after it left */
    struct sim_clock clock;
    uint64_t paused_until_ns;
    uint64_t wake_ns; /* time of the scheduled wake-up; UINT64_MAX: none */
    struct late_read *late_reads;
    uint32_t late_read_count;
    struct write_queue jobs;
    uint64_t batch_begin_ns; /* by its clock */
    /* The batch that the disk is working on. */
    struct store_txn *txn;
    struct host_job *batch;
    bool has_lazy_commit; /* its last commit was lazy, so a crash may take sweeps back */
    uint64_t disk_min_ns;
    uint64_t disk_max_ns;
    struct nic nic;
    uint64_t busy_until_ns; /* when its processor becomes free */
    uint32_t *configs;      /* the numbers of those on its disk, ascending */
    uint32_t config_count;
    size_t config_room;
    struct sequence **sequences; /* the shards of which it may store anything */
    uint32_t sequence_count;
    size_t sequence_room;
    uint32_t slot_max;  /* the largest slot seen on its disk */
    uint32_t finalizer; /* the process that sent the last FINALIZE, or PROCESS_NONE */
    uint32_t finalizer_life;
    uint64_t touched[SIM_KEY_MAX / 64]; /* bitmap of registers that requests may have changed since the last check */
    struct tasks *tasks;                /* NULL: the host is down, or the run has no agents */
    struct scrub_pace scrub_pace;
    uint64_t date_s; /* by which its wall clock is ahead */
    struct sim_heartbeat heartbeat;
    struct sim_hardware hardware;
};

/** The incarnation of a host's first disk. */
static inline uint64_t host_first_incarnation(uint32_t host_index)
{
    return 1 + host_index;
}

/** Initialize a host without starting it. */
void host_init(struct sim *sim, uint32_t host_index);
void host_fini(struct sim *sim, uint32_t host_index);
bool host_is_up(const struct sim *sim, uint32_t host_index);
/** Whether the host runs, and its disk is not lost. */
bool host_is_well(const struct sim *sim, uint32_t host_index);
const char *host_name(const struct sim *sim, uint32_t host_index);
uint32_t host_of_id(const struct sim *sim, const struct host_id *id);
/** The time by the host's own clock. */
uint64_t host_now(const struct sim *sim, uint32_t host_index);
uint64_t host_wall_s(const struct sim *sim, uint32_t host_index);
/** Begin a transaction on the host's disk. */
struct store_txn *host_begin(const struct sim_host *host, enum store_mode mode);
struct store_stats host_stats(const struct sim_host *host);
void host_start(struct sim *sim, uint32_t host_index);
/** Restart a host that lost its disk, with an empty one. */
void host_renew(struct sim *sim, uint32_t host_index);
/** Like kill -9. A commit in progress may or may not reach the disk. */
void host_crash(struct sim *sim, uint32_t host_index);
/** The same, but with transactional pools the host may first store its promises, as at a clean stop. */
void host_stop(struct sim *sim, uint32_t host_index);
void host_receive(struct sim *sim, const struct sim_caller *from, struct packet *packet);
void host_wake(struct sim *sim, uint32_t host_index);
void host_commit(struct sim *sim, uint32_t host_index);
/** Queue a note from the host's worker for the next commit. Copies the note's slices. */
void host_note(struct sim *sim, uint32_t host_index, const struct request *note);
/** The same, for a caller that calls host_wake() later. */
void host_queue_note(struct sim *sim, uint32_t host_index, const struct request *note);
/** Answer a STATUS or a SCRUB as aregd does. Returns false for other requests. */
bool reports_intercept(struct sim *sim, const struct sim_caller *from, const struct request *request);
void reports_ask_task(struct sim *sim, uint32_t host_index, enum task_id task);
/** Remove the jobs of the next commit from the host's queue. */
struct host_job *batches_take(struct sim *sim, uint32_t host_index);
/** UINT32_MAX for a register of a log, and for a key with a flipped bit. */
uint32_t host_key_index(const struct sim *sim, struct slice key);
/** Read a register's committed state in one configuration. False: it is missing, or its record is corrupt. */
bool host_register(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                   struct stored_register *found);
/** The same for any key. */
bool host_record(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key,
                 struct stored_register *found);
/** Verify the fragment of one tag. AREG_ENOTFOUND: the host does not list the tag; AREG_ECORRUPT: it is damaged. */
enum areg_error host_fragment(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                              struct tag tag);
/** Forget what the checks have seen on the host's disk. */
void host_forget(struct sim *sim, uint32_t host_index);

/* ---------------------------------------------------------------- clients */

struct sim_client {
    struct client *engine; /* NULL: an agent whose host is down */
    struct sim_access access;
    struct sim_binding binding;
    struct sim_port *port;       /* NULL: it runs no procedure */
    struct sim_watcher *watcher; /* NULL: it does not watch */
    uint64_t map_serial;         /* of its engine's map at the last check */
    bool is_old;                 /* a reconfigurer: it proposes like a release before the map */
    uint32_t life;
    bool has_links;        /* false: the process speaks only version 1 of the protocol */
    uint32_t doomed_life;  /* a reconfigurer: in this life it sends nothing more, and soon dies */
    uint32_t doomed_shard; /* for which it was proposing */
    struct sim_clock clock;
    uint64_t paused_until_ns;
    uint64_t wake_ns;
    uint32_t timer_count;
    struct throttle throttle;
    unsigned idle_count; /* operations that it did not begin because of `op_count_max` */
    unsigned peers_told;
    uint64_t peer_births;
    uint32_t peer_hosts[2 * SIM_HOST_MAX]; /* PROCESS_NONE: forgotten, or no host has its address */
    uint32_t outstanding_count;
    uint64_t think_ns;               /* mean pause between operations */
    struct nic nic;                  /* an agent uses its host's interface instead */
    struct tag written[SIM_KEY_MAX]; /* for each key, the tag of the last write that ended in this life */
};

enum process_role process_role(const struct sim *sim, uint32_t client_index);
/** Whether its payloads count as costs of reads and writes. Maps and rebalancing would dwarf those of clients. */
bool process_counts_costs(const struct sim *sim, uint32_t client_index);
/** "c3", "r1", "s2" for the agent of s2. */
const char *process_name(const struct sim *sim, uint32_t client_index, char name[PROCESS_NAME_BYTES]);
/** Create the process's client engine with these seed addresses. */
void process_open(struct sim *sim, uint32_t client_index, const char *const *seeds, unsigned seed_count);
/** Start a client or a reconfigurer. */
void process_start(struct sim *sim, uint32_t client_index);
/** Crash the process and start a new one with the same index. */
void process_crash(struct sim *sim, uint32_t client_index);
/** The same for all clients and reconfigurers from this index on. */
void process_crash_all(struct sim *sim, uint32_t first_index);
void process_receive(struct sim *sim, uint32_t client_index, uint32_t host_index, uint64_t incarnation,
                     struct packet *packet);
void process_wake(struct sim *sim, uint32_t client_index);
void process_connection(struct sim *sim, uint32_t client_index, uint32_t host_index, bool is_up);
/** Close the connection without telling the engine, and no longer take any of its peers for this host. */
void process_drop_peer(struct sim *sim, uint32_t client_index, uint32_t host_index);
/** Handle all effects of the engine: requests, results and timers. */
void process_drain(struct sim *sim, uint32_t client_index);
/** Release the slices that are left in an outcome. */
void process_drop_outcome(struct client_done *done);
uint64_t process_now(const struct sim *sim, uint32_t client_index);
/** An agent is paused whenever its host is. */
uint64_t process_paused_until(const struct sim *sim, uint32_t client_index);

/* ---------------------------------------------------------------- agents */

/** The process index of a host's agent, or PROCESS_NONE if this run has no agents. */
uint32_t agent_of_host(const struct sim *sim, uint32_t host_index);
uint32_t agent_host(const struct sim *sim, uint32_t client_index);
/** Whether the process is one of the host's agents. */
bool agent_is_on(const struct sim *sim, uint32_t client_index, uint32_t host_index);
/** An agent starts and stops with its host. */
void agent_start(struct sim *sim, uint32_t host_index);
void agent_stop(struct sim *sim, uint32_t host_index);
/** Reload the tasks from the host's store. */
void agent_load(struct sim *sim, uint32_t host_index);
void agent_done(struct sim *sim, uint32_t client_index, struct client_done *done);
/** Run the tasks until they have to wait. */
void agent_step(struct sim *sim, uint32_t client_index);
uint64_t agent_wake_ns(const struct sim *sim, uint32_t client_index);

/* ---------------------------------------------------------------- reconfigurers */

/** The record of one RECONFIGURE operation. */
struct sim_change {
    uint32_t client_index;
    uint32_t client_life;
    enum reconfigure_goal goal;
    uint32_t expected; /* CHANGE: number of the configuration that the plan is based on */
    bool is_limited;   /* it has a deadline, or was canceled */
    bool is_rescue;
    uint64_t map_serial;
    bool has_ended;
    bool is_lost;         /* its process died */
    uint32_t begun_count; /* changes that had begun when it ended or was lost */
    struct config wanted;
    struct host_set wanted_hosts;
    struct voters optional;
    uint32_t floor; /* largest finalized index that any reconfiguration had returned when this one began */
    enum areg_error error;
    uint32_t current; /* result: the last finalized configuration, or CONFIG_NONE */
    uint32_t pending; /* result: its pending successor, or CONFIG_NONE */
    bool is_forced;   /* result: a rescue has used force */
    uint64_t engine_id;
    uint64_t start_ns;
    uint64_t end_ns;
};

/** A desired configuration, with its hosts in member order. */
struct wish {
    enum pool_kind kind;
    struct code code;
    unsigned delta;
    unsigned count;
    uint32_t hosts[SIM_HOST_MAX];
    struct voters optional; /* positions in `hosts`: as in struct client_change */
};

/** The kind that the pools of a run have in the end, unless they stay plain. */
static inline enum pool_kind sim_decided_kind(const struct sim_options *options)
{
    return options->is_transactional ? POOL_TRANSACTIONAL : POOL_DECIDED;
}

struct change_request {
    enum reconfigure_goal goal;
    const struct wish *wish;     /* CHANGE */
    const char *reason;          /* CHANGE; NULL: generated */
    uint32_t expected;           /* number of the configuration that a plan is based on; it gives the shard */
    uint64_t timeout_ns;         /* UINT64_MAX: none */
    const struct rescue *rescue; /* NULL: none */
    uint64_t map_serial;         /* of the map that the plan is based on */
};

enum { CHANGE_UNRECORDED = UINT32_MAX };

struct changes {
    struct sim_change **items;
    uint32_t count;
    size_t room;
    uint32_t open_count;
};

/** The author recorded in configurations: "r1.3" is the first reconfigurer in its third life. */
const char *reconfigurer_author(const struct sim *sim, uint32_t client_index, uint32_t life,
                                char author[HOST_ID_BYTES_MAX + 1]);
/** The wish for a configuration like this one. */
struct wish reconfigurer_wish_of(const struct sim *sim, uint32_t number);
/** Adapt the code to the number of members. */
void reconfigurer_fit_code(struct wish *wish);
/** Start a reconfiguration without a rate limit. Returns the index of the change. */
uint32_t reconfigurer_submit(struct sim *sim, uint32_t client_index, const struct change_request *request);
/** A procedure has submitted this operation. Returns the index of its change; CHANGE_UNRECORDED: it is no
 * reconfiguration. */
uint32_t reconfigurer_record(struct sim *sim, uint32_t client_index, const struct client_op *op, uint64_t engine_id);
/** Start a random reconfiguration: a change, a look or a finish. */
void reconfigurer_strike(struct sim *sim);
/** Whether the process sends this request. Now and then a reconfigurer dies after the first ACCEPT of a proposal. */
bool reconfigurer_sends(struct sim *sim, uint32_t client_index, struct request *request);
/** It dies now, if it is still in this life, and its admin runs a finish. */
void reconfigurer_resume(struct sim *sim, uint32_t client_index, uint32_t life);
/** Restart a reconfigurer and let it finish any pending change. Returns the index of the change. */
uint32_t reconfigurer_finish(struct sim *sim, const struct sequence *sequence);
/** Start a random change that uses only running hosts. Returns the index of the change. */
uint32_t reconfigurer_change(struct sim *sim);
void reconfigurer_cancel(struct sim *sim, struct sim_change *change);
/** Record and check the outcome of a change. */
void reconfigurer_end(struct sim *sim, uint32_t change_index, const struct client_done *done);
void reconfigurer_died(struct sim *sim, uint32_t client_index);
/** After the faults have ended, cancel the changes that need a host that stays down. */
void reconfigurer_heal(struct sim *sim);
void reconfigurer_fini(struct sim *sim);

/* ---------------------------------------------------------------- operations */

struct sim_op {
    uint32_t client_index;
    uint32_t client_life;
    enum client_op_kind kind;
    uint32_t key_index;
    bool has_base;
    bool has_after; /* LIST: starts after a given key */
    bool has_ended;
    bool is_lost;    /* its client died */
    bool is_limited; /* it has a deadline, or was canceled */
    bool is_canceled;
    bool is_step;         /* a write of a call or a task, which only decisions.c follows; it counts as lost */
    bool is_refused;      /* a connection of its client was refused while it ran */
    bool is_decided;      /* it ended in a decided configuration */
    uint64_t deadline_ns; /* by its client's clock */
    struct write_facts sent;
    struct tag base;
    struct tag tag;
    struct tag floor;    /* the largest tag of its key that had completed when it began */
    uint32_t base_index; /* index of the last finalized configuration when it began */
    uint64_t value_digest;
    uint32_t value_bytes;
    enum areg_error error;
    uint64_t engine_id;
    uint64_t start_ns;
    uint64_t end_ns;
    uint32_t rounds;
};

/** The registers of each pool that is created during a run. */
enum { POOL_KEY_COUNT = 4 };

struct sim_key {
    char text[16]; /* unique, also among pools */
    uint32_t text_bytes;
    struct sequence *sequence;
    uint32_t place;       /* among the registers of its shard */
    struct tag completed; /* the largest tag of an operation that has completed */
    uint64_t value_count;
    uint64_t sized_count[8]; /* values generated for each size below 8 bytes, where distinct values can run out */
    uint64_t written_ns;     /* when the first put had completed; UINT64_MAX: none has */
    bool was_deleted;        /* a delete was started, whatever its outcome */
    bool has_intents;        /* only transactions.c uses it, and checks the visible tags that operations show */
    struct version_chain chain;
};

static inline bool op_is_write(enum client_op_kind kind)
{
    return kind == CLIENT_PUT || kind == CLIENT_DEL;
}

struct op_request {
    enum client_op_kind kind;
    uint32_t key_index;
    size_t value_bytes;
    struct slice value;  /* PUT: borrowed; if empty, a value of `value_bytes` is generated */
    uint64_t timeout_ns; /* UINT64_MAX: none */
    uint64_t due_ns;     /* from now on; 0: it has no deadline */
    bool has_base;
    struct tag base;
    bool has_after;         /* LIST: start after the key */
    uint32_t key_count_max; /* LIST: 0: as many as a page holds */
};

/** Called when an operation ends. Borrows `done`. */
typedef void done_fn(uint32_t op_index, const struct client_done *done, void *arg);

/** The callbacks through which a study observes the run. */
struct listener {
    void (*on_event)(uint32_t what, uint32_t whom, void *arg);
    void (*on_request)(uint32_t client_index, const struct request *request, void *arg); /* when sent */
    void (*on_reply)(uint32_t client_index, const struct reply *reply, void *arg);       /* when received */
    void (*on_commit)(uint32_t host_index, void *arg);
    void *arg;
};

/** Returns the index of the operation. */
uint32_t workload_submit(struct sim *sim, uint32_t client_index, const struct op_request *request);
/** Start a random operation, if the client may start another one. */
void workload_next(struct sim *sim, uint32_t client_index);
void workload_done(struct sim *sim, uint32_t client_index, const struct client_done *done);
/** Schedule the client's next operation. */
void workload_think(struct sim *sim, uint32_t client_index);
/** Let the clients begin this many more operations. */
void workload_allow(struct sim *sim, uint32_t op_count);
void workload_count(struct sim_outcomes *outcomes, enum areg_error error);
uint64_t workload_draw_timeout(struct sim *sim);
void workload_cancel(struct sim *sim, uint32_t client_index, uint32_t op_index);
/** Mark the running operations of a crashed client as lost. */
void workload_client_died(struct sim *sim, uint32_t client_index);
struct history_op workload_history_op(const struct sim_op *op, bool *is_wanted);

/* ---------------------------------------------------------------- the world */

struct sim {
    struct sim_options options;
    struct sim_report *report;
    struct random_source random;
    uint64_t now_ns;
    struct timer_heap events;
    uint64_t moved_count;        /* number of rescheduled events */
    uint32_t moment_event_count; /* events handled since time last advanced */
    struct weather weather;
    struct capacity capacity;
    unsigned old_permyriad; /* chance in 10,000 that a new client acts as the first release (connection.c) */
    size_t piece_bytes;     /* larger payloads travel in pieces */
    uint64_t room_bytes;    /* each host's memory for payloads that arrive in pieces */
    struct nemesis nemesis;
    struct sim_machines machines;
    struct disaster disaster;
    struct losses losses;
    struct audit *audit; /* NULL: none is running */
    struct cluster cluster;
    struct moved moved; /* the setting of all processes */
    struct shard_table sequences;
    struct sequence *sequence;   /* of shard 0, the only one of a study or a disaster */
    struct sim_config **configs; /* by number */
    uint32_t config_count;
    size_t config_room;
    uint32_t configs_by_id[CONFIG_BUCKET_COUNT]; /* a number plus 1, or 0 */
    uint32_t configs_by_bytes[CONFIG_BUCKET_COUNT];
    uint32_t host_count;          /* hosts of genesis plus spare hosts */
    struct scrub_pace scrub_pace; /* of hosts that start; zero: drawn for each */
    unsigned queue_max;
    bool is_submitting;    /* clients begin new operations, */
    uint64_t op_count_max; /* up to this total */
    struct sim_host hosts[SIM_HOST_MAX];
    uint32_t process_count;
    struct sim_client clients[PROCESS_MAX];
    struct changes changes;
    struct sim_maps maps;
    struct sim_editor editors[SIM_RECONFIGURER_MAX];
    struct sim_link *links; /* by process, then host */
    struct sim_key keys[SIM_KEY_MAX];
    uint32_t key_count; /* options.key_count in the genesis pools, then those of transactions and later pools */
    struct sim_op *ops;
    uint32_t op_count;
    size_t op_room;
    uint32_t open_op_count;
    struct names names;
    struct sim_calls *calls;                     /* NULL: this run has none */
    struct sim_expiry *expiry;                   /* the same */
    struct sim_txns *txns;                       /* owned by `calls`; may be NULL */
    struct sim_logs *logs;                       /* owned by `calls`; may be NULL */
    struct object_ledger *objects;               /* the same */
    struct packet_writer *writers[SIM_HOST_MAX]; /* scratch, one for each host */
    struct packet_writer *reply_writer;
    struct packet_writer *fence_writer;
    struct sim_allow_lists allow_lists;
    uint64_t digest;
    bool is_broken;
    /* Set when a scenario or a test controls delivery. Each message then gets its own packet. */
    hold_fn *holds;
    void *holds_arg;
    struct transit **held;
    size_t held_count;
    size_t held_room;
    struct sim_lister *lister; /* NULL: listings.c runs no listing */
    done_fn *on_done;          /* may be NULL */
    void *on_done_arg;
    const struct listener *listener;
};

static inline bool sim_has_map(const struct sim *sim)
{
    return sim->options.map == SIM_MAP_ON;
}

static inline struct slice sim_key_name(const struct sim *sim, uint32_t key_index)
{
    return slice_borrow(sim->keys[key_index].text, sim->keys[key_index].text_bytes);
}

/** Create the world. Options that are not set are chosen from the seed. */
struct sim *sim_create(const struct sim_options *options, struct sim_report *report);
void sim_destroy(struct sim *sim);
/** Handle the next event. Returns false if no event is due by `until_ns`. */
bool sim_step(struct sim *sim, uint64_t until_ns);
/** Handle the events of this much time, unless a check fails. */
void sim_pass(struct sim *sim, uint64_t time_ns);
/** Without faults: run until all operations and changes have ended, and check that they do so in time. */
void sim_await_ends(struct sim *sim, const char *what);
/** Without faults: run one operation to its end. The result is lent until the next operation begins. */
const struct sim_op *sim_do(struct sim *sim, uint32_t client_index, enum client_op_kind kind, uint32_t key_index);
/** Run both checkers on the history so far. */
void sim_check_history(struct sim *sim);
/** Write the history to `options.history`. */
void sim_print_history(const struct sim *sim);
void sim_push(struct sim *sim, uint64_t due_ns, struct event event);
/** Move all events that are due after `latest_ns` to that time, keeping their order. */
void sim_hasten(struct sim *sim, uint64_t latest_ns);

/** Uniform in [low, high]. */
uint64_t draw_between(struct sim *sim, uint64_t low, uint64_t high);
/** Exponential, but never more than twenty times the mean. */
uint64_t draw_exponential(struct sim *sim, uint64_t mean);
/** Log-uniform in [low, high]. */
uint64_t draw_scale(struct sim *sim, uint64_t low, uint64_t high);
bool draw_chance(struct sim *sim, unsigned permyriad);
/** A random one of the sample codes. */
struct code draw_code(struct sim *sim);

#endif
