#include "reconfig/cli/print/terminal.h"

#include "core/cli/table.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

/* The alternate screen, without a cursor, and without wrapping in case a character is wider than we think. */
#define SCREEN_ENTER "\033[?1049h\033[?25l\033[?7l"
#define SCREEN_LEAVE "\033[?7h\033[?25h\033[?1049l"

/* A shell's "fg" sends no signal to a job that is running, so we look by ourselves. */
enum { LOOK_MS = 1000 };
enum { COLUMNS_USUAL = 80, ROWS_USUAL = 24 };

/* A terminal that is not our controlling one has no foreground. */
static bool is_in_foreground(void)
{
    const pid_t group = tcgetpgrp(STDOUT_FILENO);
    return group <= 0 || group == getpgrp();
}

bool terminal_is_usable(void)
{
    const char *kind = getenv("TERM"); /* NOLINT(concurrency-mt-unsafe): no other thread changes the environment */
    return isatty(STDOUT_FILENO) && kind && kind[0] && strcmp(kind, "dumb") != 0 && is_in_foreground();
}

/* Nothing can be done about a terminal that is gone; its SIGHUP ends us. */
static void send_text(const char *text, size_t bytes)
{
    while (bytes > 0) {
        const ssize_t count = write(STDOUT_FILENO, text, bytes);
        if (count < 0 && errno == EAGAIN)
            poll(&(struct pollfd){.fd = STDOUT_FILENO, .events = POLLOUT}, 1, LOOK_MS);
        else if (count < 0 && errno != EINTR)
            return;
        text += count > 0 ? count : 0;
        bytes -= count > 0 ? (size_t)count : 0;
    }
}

/* ---------------------------------------------------------------- taking and leaving */

/* In the background, a change of modes would stop us. Ctrl-S is turned off, because it would block our end. */
static void take(struct terminal *terminal)
{
    if (!is_in_foreground()) {
        terminal->is_ours = terminal->has_screen = false;
        return;
    }
    if (!terminal->is_ours && terminal->has_keys)
        terminal->has_keys = tcgetattr(STDIN_FILENO, &terminal->modes_before) == 0;
    struct termios modes = terminal->modes_before;
    modes.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    modes.c_iflag &= ~(tcflag_t)IXON;
    modes.c_cc[VMIN] = 0;
    modes.c_cc[VTIME] = 0;
    if (terminal->has_keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &modes);
    terminal->is_ours = true;
}

static void leave(struct terminal *terminal)
{
    if (terminal->has_screen)
        send_text(SCREEN_LEAVE, strlen(SCREEN_LEAVE));
    /* If we are part of a script, Ctrl-Z has stopped its shell already, so we may no longer be in the foreground. */
    sigset_t set;
    sigset_t before;
    sigemptyset(&set);
    sigaddset(&set, SIGTTOU);
    pthread_sigmask(SIG_BLOCK, &set, &before);
    if (terminal->is_ours && terminal->has_keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &terminal->modes_before);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    terminal->is_ours = terminal->has_screen = false;
}

static void raise_unblocked(int signal)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
    raise(signal);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
}

bool terminal_open(struct terminal *terminal)
{
    static const int signals[] = {SIGINT,  SIGTERM, SIGHUP,  SIGQUIT, SIGUSR1,
                                  SIGUSR2, SIGALRM, SIGTSTP, SIGCONT, SIGWINCH};
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) {
        struct sigaction action;
        if (sigaction(signals[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&set, signals[i]);
    }
    *terminal = (struct terminal){.signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK), .has_keys = true};
    if (terminal->signal_fd < 0)
        return false;
    pthread_sigmask(SIG_BLOCK, &set, &terminal->mask_before);
    take(terminal);
    return true;
}

void terminal_close(struct terminal *terminal)
{
    leave(terminal);
    close(terminal->signal_fd);
    if (terminal->ending_signal)
        raise_unblocked(terminal->ending_signal);
    pthread_sigmask(SIG_SETMASK, &terminal->mask_before, NULL);
}

/* ---------------------------------------------------------------- input */

bool terminal_wait(const struct terminal *terminal, int stop_fd)
{
    struct pollfd fds[] = {{.fd = stop_fd, .events = POLLIN},
                           {.fd = terminal->signal_fd, .events = POLLIN},
                           {.fd = terminal->is_ours && terminal->has_keys ? STDIN_FILENO : -1, .events = POLLIN}};
    return poll(fds, sizeof fds / sizeof fds[0], LOOK_MS) <= 0 || fds[0].revents == 0;
}

static void read_signals(struct terminal *terminal, struct terminal_input *input)
{
    struct signalfd_siginfo info;
    while (read(terminal->signal_fd, &info, sizeof info) == (ssize_t)sizeof info) {
        const int signal = (int)info.ssi_signo;
        if (signal == SIGTSTP) {
            leave(terminal);
            raise_unblocked(SIGTSTP);
        } else if (signal == SIGCONT) {
            take(terminal); /* After SIGSTOP, the shell has set its own modes. */
        } else if (signal != SIGWINCH) {
            input->quits = true;
            terminal->ending_signal = signal == SIGINT ? terminal->ending_signal : signal;
        }
    }
}

static void read_keys(struct terminal_input *input)
{
    static const struct {
        const char *text;
        struct terminal_input input;
    } keys[] = {
        {"q", {.quits = true}},    {"Q", {.quits = true}},     {"j", {.lines = 1}},      {"k", {.lines = -1}},
        {"\033[B", {.lines = 1}},  {"\033[A", {.lines = -1}},  {"\033OB", {.lines = 1}}, {"\033OA", {.lines = -1}},
        {"\033[6~", {.pages = 1}}, {"\033[5~", {.pages = -1}}, {" ", {.pages = 1}},      {"\033OQ", {0}}, /* F2 */
    };
    struct pollfd fd = {.fd = STDIN_FILENO, .events = POLLIN};
    char text[256] = "";
    if (poll(&fd, 1, 0) <= 0)
        return;
    if (read(STDIN_FILENO, text, sizeof text - 1) <= 0)
        input->quits |= (fd.revents & (POLLHUP | POLLERR)) != 0;
    for (const char *at = text; *at; at++)
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
            if (strncmp(at, keys[i].text, strlen(keys[i].text)) == 0) {
                input->quits |= keys[i].input.quits;
                input->lines += keys[i].input.lines;
                input->pages += keys[i].input.pages;
                at += strlen(keys[i].text) - 1;
                break;
            }
}

struct terminal_input terminal_read(struct terminal *terminal)
{
    struct terminal_input input = {0};
    read_signals(terminal, &input);
    if (!terminal->is_ours && !input.quits)
        take(terminal);
    if (terminal->is_ours && terminal->has_keys)
        read_keys(&input);
    return input;
}

/* ---------------------------------------------------------------- output */

struct terminal_size terminal_size(void)
{
    struct winsize size = {0};
    ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    return (struct terminal_size){size.ws_col ? size.ws_col : COLUMNS_USUAL, size.ws_row ? size.ws_row : ROWS_USUAL};
}

/* Each line overwrites the old one, and all go out in one write, so nothing flickers. */
void terminal_paint(struct terminal *terminal, const char *lines)
{
    char *text = NULL;
    size_t bytes = 0;
    FILE *to = terminal->is_ours ? open_memstream(&text, &bytes) : NULL;
    if (!to)
        return;
    const struct terminal_size size = terminal_size();
    fputs(terminal->has_screen ? "" : SCREEN_ENTER, to);
    for (unsigned row = 1; row <= size.rows; row++) {
        const size_t line_bytes = strcspn(lines, "\n");
        /* After the last column, erasing would take the last character with it. */
        const bool is_full = (unsigned)table_text_width(lines, line_bytes) >= size.columns;
        fprintf(to, "\033[%u;1H%.*s%s", row, (int)line_bytes, lines, is_full ? "" : "\033[K");
        lines += line_bytes + (lines[line_bytes] == '\n');
    }
    if (fclose(to) == 0) {
        terminal->has_screen = true;
        send_text(text, bytes);
    }
    free(text);
}
