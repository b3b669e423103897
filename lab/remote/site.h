/*
 * A site is one machine's part of a trial: hosts with their relay, or clients, or both. It is driven by requests, which
 * come from the same process or, through an agent, from another machine. So requests and replies contain no pointers
 * that a site follows, and no times except durations.
 */
#ifndef LAB_REMOTE_SITE_H
#define LAB_REMOTE_SITE_H

#include "lab/cluster/local_cluster.h"
#include "lab/experiment/trial.h"
#include "lab/remote/channel.h"

enum { SITE_DATA_BYTES = 256 << 10, SITE_START_MS = 20000 };

/** What clients do, in the order of their indices. */
enum duty { DUTY_READ, DUTY_WRITE, DUTY_MIXED, DUTY_COUNT };

/** In the order of their use. */
enum site_step {
    SITE_OPEN,    /* for the agent: make the site's directory in the directory `data` */
    SITE_PLACE,   /* pick the addresses of the hosts `part` of `trial`, and start their relay */
    SITE_FILE,    /* store `data` as the file `name`, which only its owner can read */
    SITE_HOSTS,   /* do `action` to `hosts`. AREG_EBUSY: a port has been taken */
    SITE_LOAD,    /* create the load `trial` of `group`; `data` is as for areg_open() */
    SITE_FILL,    /* wait a moment for the loads to write their keys; `is_over` when they have */
    SITE_BEGIN,   /* begin the measurement */
    SITE_WINDOW,  /* wait for the end of the next window; `is_over` if all loads have ended in it */
    SITE_SUM,     /* report counters and CPU time since the beginning, and close the loads */
    SITE_HISTORY, /* the next piece of the history of `group`; `is_over` at its end */
};

struct site_request {
    enum site_step step;
    enum study_event_kind action;
    uint64_t hosts; /* a bit for each host of the trial */
    struct local_part part;
    struct trial trial;
    unsigned group;
    bool fills;
    bool has_history;
    bool is_guest; /* in a running cluster */
    uint64_t first_client;
    uint64_t window_ns;
    char name[NAME_MAX + 1]; /* of the file, or of the load's pool */
    char prefix[LOAD_PREFIX_BYTES_MAX + 1];
    size_t data_bytes;
    char data[SITE_DATA_BYTES];
};

struct site_sums {
    struct load_counters counters[TRIAL_GROUP_MAX][DUTY_COUNT];
    uint64_t clients_cpu_ns;
    uint64_t hosts_cpu_ns;
};

struct site_reply {
    enum areg_error error;
    bool is_over;
    size_t used_bytes; /* of the union */
    char why[WHY_TEXT_BYTES];
    uint64_t ended_ns[TRIAL_GROUP_MAX]; /* how long the loads ran that have ended */
    union {
        char addresses[TRIAL_HOST_MAX][ADDRESS_BYTES_MAX + 1]; /* by the hosts' positions in the trial */
        struct load_window windows[TRIAL_GROUP_MAX];
        struct site_sums sums;
        char data[SITE_DATA_BYTES];
    };
};

struct site;

/** `dir` is borrowed. Waits end with AREG_ECANCELED when `interrupt_fd` is readable. NULL: out of memory. */
struct site *site_create(const char *dir, int interrupt_fd);
/**
 * The history of a load goes to `trial.history_path`, or to the site's directory if that is NULL. One thread may serve
 * SITE_WINDOW while another serves SITE_HOSTS. Hosts end with the thread that has started them.
 */
void site_serve(struct site *site, const struct site_request *request, struct site_reply *reply);
/** End the loads and the hosts. The directory stays. NULL is allowed. */
void site_destroy(struct site *site);

/** Ends the waits of a trial: `fd` is readable when the descriptor of signals is, or once `lost_fd` is written. */
struct site_stop {
    int fd;
    int lost_fd; /* an eventfd */
};
/** `signal_fd` may be -1. Call site_stop_close() in any case. False: out of descriptors. */
bool site_stop_open(struct site_stop *stop, int signal_fd) MUST_USE;
void site_stop_close(struct site_stop *stop);

/** What both ends of a channel to a site have in common: the build, and the size of messages. */
struct channel_options site_channel_options(void);
/** The part of a message that has to be sent. */
size_t site_request_bytes(const struct site_request *request);
size_t site_reply_bytes(const struct site_reply *reply);

#endif
