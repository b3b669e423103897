#include "lab/remote/channel.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BEAT_MS = 250, LOGIN_MS = 20000, WORD_BYTES = 8, NOISE_BYTES_MAX = 1 << 20 };

static const char greeting[] = "areg-lab agent ";

/* A message is a series of runs, which ends with an empty one. An empty message is a heartbeat. */
struct run {
    uint32_t zero_count; /* words that are left out */
    uint32_t word_count; /* words that follow */
};

struct channel {
    struct channel_options options;
    pthread_t thread;
    pthread_mutex_t send_lock;
    _Atomic enum channel_state state;
    _Atomic bool is_greeted;
    char other_build[CHANNEL_BUILD_BYTES];
    int stop_fd;
    /* The thread hands over one message at a time. */
    pthread_mutex_t message_lock;
    int full_fd;
    int empty_fd;
    uint64_t *message;
    size_t message_bytes;
    uint64_t beat_ms; /* when the next heartbeat is due */
};

static void lose(struct channel *channel, enum channel_state state)
{
    enum channel_state open = CHANNEL_OPEN;
    atomic_compare_exchange_strong(&channel->state, &open, state);
    eventfd_write(channel->options.lost_fd, 1);
}

/* ---------------------------------------------------------------- sending */

/* After a write error, the reading side finds the end of the stream, and may still find the reason before it. */
static void write_all(struct channel *channel, const char *data, size_t bytes)
{
    const int fd = channel->options.out_fd;
    while (bytes > 0 && atomic_load(&channel->state) == CHANNEL_OPEN) {
        ssize_t written = send(fd, data, bytes, MSG_NOSIGNAL);
        if (written < 0 && errno == ENOTSOCK)
            written = write(fd, data, bytes);
        if (written < 0 && errno != EAGAIN)
            return;
        struct pollfd fds[] = {{.fd = fd, .events = POLLOUT}, {.fd = channel->options.lost_fd, .events = POLLIN}};
        if (written < 0 && poll(fds, 2, (int)channel->options.timeout_ms) == 0)
            lose(channel, CHANNEL_SILENT);
        if (fds[1].revents)
            return;
        data += written > 0 ? written : 0;
        bytes -= written > 0 ? (size_t)written : 0;
    }
}

static bool is_zero(const char *word)
{
    return memcmp(word, &(uint64_t){0}, WORD_BYTES) == 0;
}

void channel_send(struct channel *channel, const void *message, size_t message_bytes)
{
    CHECK(message_bytes > 0 && message_bytes % WORD_BYTES == 0);
    const char *at = message;
    const char *end = at + message_bytes;
    /* Each run but the first leaves out a word, which pays for its head. */
    char *packed = malloc(message_bytes + 2 * sizeof(struct run));
    size_t packed_bytes = 0;
    if (!packed) {
        lose(channel, CHANNEL_ENDED);
        return;
    }
    struct run run;
    do {
        run = (struct run){0};
        for (; at < end && is_zero(at); at += WORD_BYTES)
            run.zero_count++;
        const char *words = at;
        for (; at < end && !is_zero(at); at += WORD_BYTES)
            run.word_count++;
        memcpy(packed + packed_bytes, &run, sizeof run);
        memcpy(packed + packed_bytes + sizeof run, words, (size_t)(at - words));
        packed_bytes += sizeof run + (size_t)(at - words);
    } while (run.zero_count > 0 || run.word_count > 0);
    pthread_mutex_lock(&channel->send_lock);
    write_all(channel, packed, packed_bytes);
    pthread_mutex_unlock(&channel->send_lock);
    free(packed);
}

/* It is not needed while other bytes are being sent, or wait to be sent. */
static void send_heartbeat(struct channel *channel)
{
    struct pollfd out = {.fd = channel->options.out_fd, .events = POLLOUT};
    channel->beat_ms = clock_now_ms() + BEAT_MS;
    if (pthread_mutex_trylock(&channel->send_lock) != 0)
        return;
    if (poll(&out, 1, 0) == 1)
        write_all(channel, (const char *)&(struct run){0}, sizeof(struct run));
    pthread_mutex_unlock(&channel->send_lock);
}

/* ---------------------------------------------------------------- receiving */

/* Wait until `fd` is readable, and send heartbeats meanwhile. */
static enum channel_state await(struct channel *channel, int fd, uint64_t wait_ms)
{
    for (uint64_t waited_ms = 0; waited_ms < wait_ms; waited_ms += BEAT_MS) {
        struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = channel->stop_fd, .events = POLLIN}};
        if (clock_now_ms() >= channel->beat_ms)
            send_heartbeat(channel);
        if (poll(fds, 2, BEAT_MS) > 0)
            return fds[1].revents ? CHANNEL_ENDED : CHANNEL_OPEN;
    }
    return CHANNEL_SILENT;
}

static enum channel_state read_all(struct channel *channel, void *to, size_t bytes, uint64_t wait_ms)
{
    for (char *at = to; bytes > 0;) {
        const enum channel_state state = await(channel, channel->options.in_fd, wait_ms);
        if (state != CHANNEL_OPEN)
            return state;
        /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): it takes a failed trylock for a held lock */
        const ssize_t got = read(channel->options.in_fd, at, bytes);
        if (got == 0 || (got < 0 && errno != EAGAIN))
            return CHANNEL_ENDED;
        at += got > 0 ? got : 0;
        bytes -= got > 0 ? (size_t)got : 0;
    }
    return CHANNEL_OPEN;
}

static enum channel_state read_greeting(struct channel *channel)
{
    char line[sizeof greeting + CHANNEL_BUILD_BYTES - 1];
    size_t line_bytes = 0;
    const uint64_t deadline_ms = clock_now_ms() + LOGIN_MS + channel->options.timeout_ms;
    for (unsigned i = 0; i < NOISE_BYTES_MAX; i++) {
        const uint64_t left_ms = deadline_ms - u64_min(deadline_ms, clock_now_ms());
        if (read_all(channel, &line[line_bytes], 1, left_ms) != CHANNEL_OPEN)
            break;
        if (line[line_bytes] != '\n') {
            line_bytes += line_bytes < sizeof line - 1;
            continue;
        }
        line[line_bytes] = 0;
        line_bytes = 0;
        if (strncmp(line, greeting, strlen(greeting)) != 0)
            continue;
        snprintf(channel->other_build, sizeof channel->other_build, "%s", line + strlen(greeting));
        return strcmp(channel->other_build, channel->options.build) == 0 ? CHANNEL_OPEN : CHANNEL_OTHER_BUILD;
    }
    return CHANNEL_UNANSWERED;
}

/* Read the next message, and wait until it has been taken. */
static enum channel_state read_message(struct channel *channel)
{
    const uint32_t wait_ms = channel->options.timeout_ms;
    size_t count = 0;
    struct run run;
    do {
        enum channel_state state = read_all(channel, &run, sizeof run, wait_ms);
        if (state != CHANNEL_OPEN)
            return state;
        if ((uint64_t)count + run.zero_count + run.word_count > channel->options.message_bytes_max / WORD_BYTES)
            return CHANNEL_GARBLED;
        memset(channel->message + count, 0, (size_t)run.zero_count * WORD_BYTES);
        state =
            read_all(channel, channel->message + count + run.zero_count, (size_t)run.word_count * WORD_BYTES, wait_ms);
        if (state != CHANNEL_OPEN)
            return state;
        count += (size_t)run.zero_count + run.word_count;
    } while (run.zero_count > 0 || run.word_count > 0);
    if (count == 0)
        return CHANNEL_OPEN;
    eventfd_t taken;
    pthread_mutex_lock(&channel->message_lock);
    channel->message_bytes = count * WORD_BYTES;
    pthread_mutex_unlock(&channel->message_lock);
    eventfd_write(channel->full_fd, 1);
    const enum channel_state state = await(channel, channel->empty_fd, UINT64_MAX);
    eventfd_read(channel->empty_fd, &taken);
    pthread_mutex_lock(&channel->message_lock);
    channel->message_bytes = 0;
    pthread_mutex_unlock(&channel->message_lock);
    return state;
}

static void *run_thread(void *arg)
{
    struct channel *channel = arg;
    enum channel_state state = read_greeting(channel);
    atomic_store(&channel->is_greeted, state == CHANNEL_OPEN);
    while (state == CHANNEL_OPEN)
        state = read_message(channel);
    struct pollfd stop = {.fd = channel->stop_fd, .events = POLLIN};
    if (poll(&stop, 1, 0) == 0)
        lose(channel, state);
    return NULL;
}

bool channel_receive(struct channel *channel, void *message, int interrupt_fd, int wait_ms)
{
    struct pollfd fds[] = {{.fd = channel->full_fd, .events = POLLIN},
                           {.fd = channel->options.lost_fd, .events = POLLIN},
                           {.fd = interrupt_fd, .events = POLLIN}};
    eventfd_t count;
    if (poll(fds, 3, wait_ms) <= 0)
        lose(channel, CHANNEL_SILENT);
    if (fds[1].revents || fds[2].revents || eventfd_read(channel->full_fd, &count) != 0)
        return false;
    pthread_mutex_lock(&channel->message_lock);
    memcpy(message, channel->message, channel->message_bytes);
    pthread_mutex_unlock(&channel->message_lock);
    eventfd_write(channel->empty_fd, 1);
    return true;
}

/* ---------------------------------------------------------------- creation and destruction */

static void release(struct channel *channel)
{
    const int fds[] = {channel->stop_fd, channel->full_fd, channel->empty_fd};
    for (unsigned i = 0; i < sizeof fds / sizeof fds[0]; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    free(channel->message);
    free(channel);
}

struct channel *channel_create(const struct channel_options *options)
{
    char line[sizeof greeting + CHANNEL_BUILD_BYTES + 2];
    struct channel *channel = malloc(sizeof *channel);
    if (!channel)
        return NULL;
    *channel = (struct channel){
        .options = *options,
        .send_lock = PTHREAD_MUTEX_INITIALIZER,
        .message_lock = PTHREAD_MUTEX_INITIALIZER,
        .stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
        .full_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
        .empty_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
        .message = malloc(options->message_bytes_max),
    };
    fcntl(options->in_fd, F_SETFL, O_NONBLOCK);
    fcntl(options->out_fd, F_SETFL, O_NONBLOCK);
    write_all(channel, line, (size_t)snprintf(line, sizeof line, "\n%s%s\n", greeting, options->build));
    if (channel->message && channel->stop_fd >= 0 && channel->full_fd >= 0 && channel->empty_fd >= 0 &&
        pthread_create(&channel->thread, NULL, run_thread, channel) == 0)
        return channel;
    release(channel);
    return NULL;
}

enum channel_state channel_state(const struct channel *channel)
{
    return atomic_load(&channel->state);
}

bool channel_is_greeted(const struct channel *channel)
{
    return atomic_load(&channel->is_greeted);
}

const char *channel_other_build(const struct channel *channel)
{
    return channel->other_build;
}

void channel_destroy(struct channel *channel)
{
    if (!channel)
        return;
    eventfd_write(channel->stop_fd, 1);
    pthread_join(channel->thread, NULL);
    release(channel);
}
