/*
 * The health of the cluster, for the console. It comes from a child process, areg-reconfig top --status, because
 * judging it needs the inside of the library. That process runs only while somebody asks, and all readers share it.
 * No function here waits for the cluster, and any thread may call them.
 */
#ifndef GATEWAY_MONITOR_H
#define GATEWAY_MONITOR_H

#include "client/cli/program.h"
#include "core/text/why.h"
#include "net/daemon/log.h"

#include <pthread.h>
#include <sys/types.h>

enum { MONITOR_SEEDS_BYTES = 16 << 10 };

/** A line of the child. */
struct monitor_line {
    char *at;
    size_t bytes;
    size_t room_bytes;
};

/** Set `flags` and `log` in a zeroed one. */
struct monitor {
    const struct common_flags *flags; /* name the cluster */
    const struct log *log;
    pthread_mutex_t lock;
    char seeds[MONITOR_SEEDS_BYTES]; /* "": the gateway has reached no host yet */
    pid_t pid;                       /* 0: no child runs */
    int fd;
    uint64_t heard_ns; /* the child's start, or its last line */
    uint64_t asked_ns;
    struct monitor_line input;
    struct monitor_line report; /* an object of JSON */
    uint64_t report_ns;
    uint64_t failure_ns;
    char failure[WHY_TEXT_BYTES];
    _Atomic uint64_t warning_ns;
};

enum monitor_answer { MONITOR_REPORT, MONITOR_FAILURE, MONITOR_WAIT };

/**
 * Whether a report or a failure has come after `since_ns`.
 *
 * @bytes  The size of the report.
 * @why    The failure.
 */
enum monitor_answer monitor_ask(struct monitor *monitor, uint64_t since_ns, size_t *bytes, char why[WHY_TEXT_BYTES]);
/** After MONITOR_REPORT: print the members of the newest report, without its braces. */
void monitor_print(struct monitor *monitor, FILE *to);
/** Let the next child begin with the hosts that this handle knows, since the seeds may be down or gone. */
void monitor_take_seeds(struct monitor *monitor, struct areg_client *client);
/** Call it several times a second. It ends a child that hangs, or that nobody needs. */
void monitor_tend(struct monitor *monitor);
void monitor_fini(struct monitor *monitor);

#endif
