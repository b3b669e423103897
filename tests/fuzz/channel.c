/*
 * The stream from a machine of a testbed. Any bytes end with a lost channel, and give no message before the greeting or
 * above the limit. Sent as a message, the same bytes arrive unchanged.
 */
#include "lab/remote/channel.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

enum { MESSAGE_BYTES = 512, WAIT_MS = 30000, UNTOUCHED = 0xa5 };

/* One end of a channel. It reads `in_fd`, and writes to a file in memory. */
struct end {
    struct channel_options options;
    struct channel *channel;
};

static struct end open_end(int in_fd)
{
    struct end end = {.options = {.in_fd = in_fd,
                                  .out_fd = memfd_create("out", MFD_CLOEXEC),
                                  .lost_fd = eventfd(0, EFD_CLOEXEC),
                                  .timeout_ms = WAIT_MS,
                                  .message_bytes_max = MESSAGE_BYTES,
                                  .build = "b"}};
    CHECK(in_fd >= 0 && end.options.out_fd >= 0 && end.options.lost_fd >= 0);
    end.channel = channel_create(&end.options);
    CHECK(end.channel != NULL);
    return end;
}

/* Returns the file with what this end has sent, at its beginning. */
static int close_end(const struct end *end)
{
    channel_destroy(end->channel);
    close(end->options.in_fd);
    close(end->options.lost_fd);
    CHECK(lseek(end->options.out_fd, 0, SEEK_SET) == 0);
    return end->options.out_fd;
}

static bool receive(const struct end *end, uint8_t message[MESSAGE_BYTES + 1])
{
    memset(message, UNTOUCHED, MESSAGE_BYTES + 1);
    const bool has_message = channel_receive(end->channel, message, -1, WAIT_MS);
    CHECK(message[MESSAGE_BYTES] == UNTOUCHED);
    return has_message;
}

static void read_as_stream(const uint8_t *at, size_t bytes)
{
    uint8_t message[MESSAGE_BYTES + 1];
    const int fd = memfd_create("in", MFD_CLOEXEC);
    CHECK(pwrite(fd, at, bytes, 0) == (ssize_t)bytes);
    const struct end end = open_end(fd);
    while (receive(&end, message))
        CHECK(channel_is_greeted(end.channel));
    const enum channel_state state = channel_state(end.channel);
    CHECK(channel_is_greeted(end.channel) ? state == CHANNEL_ENDED || state == CHANNEL_GARBLED
                                          : state == CHANNEL_UNANSWERED || state == CHANNEL_OTHER_BUILD);
    CHECK(strlen(channel_other_build(end.channel)) < CHANNEL_BUILD_BYTES);
    close(close_end(&end));
}

static void send_as_message(const uint8_t *at, size_t bytes)
{
    uint8_t message[MESSAGE_BYTES + 1];
    const struct end sender = open_end(eventfd(0, EFD_CLOEXEC)); /* its input stays silent */
    channel_send(sender.channel, at, bytes);
    const struct end receiver = open_end(close_end(&sender));
    CHECK(receive(&receiver, message) && memcmp(message, at, bytes) == 0 && message[bytes] == UNTOUCHED);
    CHECK(!receive(&receiver, message) && channel_state(receiver.channel) == CHANNEL_ENDED);
    close(close_end(&receiver));
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    read_as_stream(at, bytes);
    if (bytes >= 8)
        send_as_message(at, u64_min(bytes, MESSAGE_BYTES) / 8 * 8);
    return 0;
}
