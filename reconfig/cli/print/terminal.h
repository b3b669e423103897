/*
 * A terminal that a command fills with its own screen. The shell gets it back as it was: at the end, after a signal,
 * and while the command is suspended.
 *
 * These functions are not thread-safe, except terminal_wait().
 */
#ifndef RECONFIG_CLI_PRINT_TERMINAL_H
#define RECONFIG_CLI_PRINT_TERMINAL_H

#include "core/base/error.h"

#include <signal.h>
#include <termios.h>

struct terminal {
    int signal_fd;
    bool has_keys;     /* stdin is a terminal, too */
    bool is_ours;      /* we are in the foreground, and have changed the modes */
    bool has_screen;   /* the alternate screen is shown */
    int ending_signal; /* terminal_close() raises it again; 0: none */
    struct termios modes_before;
    sigset_t mask_before;
};

struct terminal_size {
    unsigned columns;
    unsigned rows;
};

/** What the user has asked for since the last call. */
struct terminal_input {
    bool quits;
    int lines; /* to scroll down; negative: up */
    int pages;
};

/** Whether stdout is a terminal that can move its cursor, and this program runs in its foreground. */
bool terminal_is_usable(void);

/** Take over keys and signals; other threads must block these. The screen stays until it is painted. False: errno. */
bool terminal_open(struct terminal *terminal) MUST_USE;
/** Restore the terminal. If a signal other than Ctrl-C has asked for the end, it now ends the program. */
void terminal_close(struct terminal *terminal);

/** Wait for a key, a signal or `stop_fd`, for a second at most. False: `stop_fd` is readable. */
bool terminal_wait(const struct terminal *terminal, int stop_fd);
/** Handle keys and signals; after Ctrl-Z, it returns when the program continues. Paint the screen afterwards. */
struct terminal_input terminal_read(struct terminal *terminal);

struct terminal_size terminal_size(void);
/** Replace the screen's content with lines that fit it. They may have colours, and no other control sequences. */
void terminal_paint(struct terminal *terminal, const char *lines);

#endif
