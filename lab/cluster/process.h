/*
 * Starts, signals and watches processes that may outlive this program.
 *
 * The kernel reuses pids, so a process is identified by its pid and its start time. A signal is sent only if both
 * match, and processes are never looked up by name.
 */
#ifndef LAB_CLUSTER_PROCESS_H
#define LAB_CLUSTER_PROCESS_H

#include "core/base/error.h"

#include <sys/types.h>

struct process {
    pid_t pid;              /* 0: none */
    uint64_t started_ticks; /* since boot */
};

enum { BOOT_ID_BYTES = 37 };
/** The kernel's boot id; "" if unknown. Pids and start times are valid only within one boot. */
void process_boot_id(char boot_id[BOOT_ID_BYTES]);

enum process_state {
    PROCESS_GONE, /* or a zombie */
    PROCESS_RUNNING,
    PROCESS_PAUSED, /* by SIGSTOP */
};
enum process_state process_state(struct process process);
/** Whether the process is running or paused. */
bool process_is_there(struct process process);
/** The user and system CPU time of the process and its children; 0 if it is gone. */
uint64_t process_cpu_ns(struct process process);
/** Like process_cpu_ns(), for whichever process has this pid now. */
uint64_t process_family_cpu_ns(pid_t pid);

/** Send a signal; AREG_ENOTFOUND if it is gone, AREG_EIO if it is another user's. */
enum areg_error process_signal(struct process process, int signal_number) MUST_USE;
/** Wait for the process to exit; false if it still exists after `wait_ms`. */
bool process_await_end(struct process process, uint32_t wait_ms);
/** Send SIGTERM, and resume the process if it is paused. Does not wait. */
enum areg_error process_ask_to_end(struct process process) MUST_USE;

/** The descriptor on which a spawned process reports that it is ready. */
enum { PROCESS_READY_FD = 3 };

/** Whether a spawned process outlives its parent. */
enum process_bond {
    PROCESS_STAYS,
    PROCESS_ENDS_WITH_US, /* killed when the thread that spawned it ends, for whatever reason */
};

/**
 * Start a process in a session of its own: stdin is empty, stdout and stderr are appended to `log_path`. It
 * inherits the environment without the caller's own keys, files and addresses (core/cli/environment.h).
 *
 * @argv      argv[0] is the path of the program.
 * @ready_fd  Becomes the reading end of a pipe whose writing end is PROCESS_READY_FD in the new process; the caller
 *            closes it. It reads as at its end when the process has closed it, or ended.
 * Returns    AREG_EIO, with errno set.
 */
enum areg_error process_spawn(char *const argv[], const char *log_path, enum process_bond bond, struct process *process,
                              int *ready_fd) MUST_USE;
/**
 * Start a process that ends with us, and whose stdin and stdout are the other end of the socket `fd`. Its stderr is
 * appended to `log_path`, or joins stdout if that is NULL. Otherwise like process_spawn().
 */
enum areg_error process_spawn_talking(const char *const argv[], const char *log_path, struct process *process,
                                      int *fd) MUST_USE;

#endif
