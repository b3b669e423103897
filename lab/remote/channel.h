/*
 * Messages between areg-lab and an agent, over the standard input and output of ssh. Both ends are alike.
 *
 * Each end first sends a line that names its build; text before that line, as from a login script, is skipped. Equal
 * builds have equal structs, so messages are plain memory, without its runs of zeroes. A thread receives them, and
 * sends heartbeats. So the end of the stream, or silence, is noticed whatever the other threads are doing.
 */
#ifndef LAB_REMOTE_CHANNEL_H
#define LAB_REMOTE_CHANNEL_H

#include "core/text/why.h"

struct channel;

enum { CHANNEL_BUILD_BYTES = 160 };

struct channel_options {
    int in_fd; /* both are borrowed, and made non-blocking */
    int out_fd;
    int lost_fd;         /* an eventfd, which is written when the channel is lost */
    uint32_t timeout_ms; /* of silence */
    size_t message_bytes_max;
    char build[CHANNEL_BUILD_BYTES];
};

enum channel_state {
    CHANNEL_OPEN,
    CHANNEL_UNANSWERED, /* it ended or timed out before the other end named its build */
    CHANNEL_OTHER_BUILD,
    CHANNEL_ENDED,
    CHANNEL_SILENT,
    CHANNEL_GARBLED,
};

/** NULL: out of memory or descriptors. */
struct channel *channel_create(const struct channel_options *options);
/** Send whole words of 8 bytes, from one thread at a time. A failure loses the channel. */
void channel_send(struct channel *channel, const void *message, size_t message_bytes);
/**
 * Wait for a message, and copy it to `message`, which has room for the largest. False: `lost_fd` or `interrupt_fd` is
 * readable, or `wait_ms` (-1: no limit) have passed, which loses the channel.
 */
bool channel_receive(struct channel *channel, void *message, int interrupt_fd, int wait_ms) MUST_USE;
enum channel_state channel_state(const struct channel *channel);
/** Whether the other end has named the same build. */
bool channel_is_greeted(const struct channel *channel);
/** For CHANNEL_OTHER_BUILD. */
const char *channel_other_build(const struct channel *channel);
/** NULL is allowed. */
void channel_destroy(struct channel *channel);

#endif
