/*
 * A host that finds its store's index damaged while it runs cannot trust its memory, which maps that index. It executes
 * itself again, with the same process id, and comes up fenced.
 */
#ifndef SERVER_DAEMON_RELAUNCH_H
#define SERVER_DAEMON_RELAUNCH_H

/** Call it once, before there are other threads. `argv` must stay valid, and `kept_fd` is inherited (-1: none). */
void relaunch_prepare(char **argv, int kept_fd);
/** The damage that has made this process execute itself again; NULL: it has not. */
const char *relaunch_cause(void);
/** The host was told to stop: from now on, relaunch_damaged() only says why, and exits. */
void relaunch_forbid(void);
/** Async-signal-safe, and for any thread. If the program cannot be executed, the process says why, and exits. */
[[noreturn]] void relaunch_damaged(const char *why);

#endif
