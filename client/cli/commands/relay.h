/*
 * The relay gives a command the signals of its owner, each once. The command stays in the owner's process group, so
 * that it can use the terminal, also in a pipeline. Hence it has some signals already: those for the whole group.
 *
 * A signal does not show to whom it was sent. So a third process in that group, the witness, reports what it gets. The
 * relay holds each signal for a moment, since systemd and timeout signal one process after the other. Then it asks the
 * witness, and drops the signal if that has got it from the same sender.
 */
#ifndef CLIENT_CLI_COMMANDS_RELAY_H
#define CLIENT_CLI_COMMANDS_RELAY_H

#include <signal.h>
#include <stdint.h>
#include <sys/signalfd.h>

enum { RELAY_COUNT_MAX = 256 };

struct relay_list {
    unsigned count;
    struct relayed {
        struct signalfd_siginfo info;
        uint64_t heard_ns;
    } items[RELAY_COUNT_MAX];
};

struct relay {
    pid_t command;
    pid_t group;
    pid_t witness;
    int fd;                    /* readable when the witness reports; -1: it is gone, and all signals are passed on */
    uint64_t asked_ns;         /* of the question that it has not answered yet; 0: none */
    uint64_t answered_ns;      /* it has reported all signals up to this time */
    bool is_job_stopping;      /* a signal has asked the job to stop, and none to continue since */
    struct relay_list held;    /* the owner's signals */
    struct relay_list sighted; /* the witness's */
};

static inline bool signal_stops_job(int number)
{
    return number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
}

/** What the witness does, in a process that blocks all signals, until the other end of `fd` is closed. */
void relay_witness(int fd);
/** Take a signal of the owner. There must be room in `held`. */
void relay_hold(struct relay *relay, const struct signalfd_siginfo *info);
/** The owner has handed over all signals that it had got at this time. */
void relay_forget(struct relay *relay, uint64_t handed_ns);
/** Read the witness's reports, and pass on what is due. Returns when to call it again. */
uint64_t relay_run(struct relay *relay);

#endif
