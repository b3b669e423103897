#include "net/daemon/notify.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#define SOCKET_NAME "NOTIFY_SOCKET"

enum { MESSAGE_BYTES = 512 };

static void warn(struct notifier *notifier, const char *cause)
{
    if (!notifier->has_warned)
        log_write(notifier->log, LOG_WARN, "cannot notify systemd through " SOCKET_NAME ": %s", cause);
    notifier->has_warned = true;
}

void notify_open(struct notifier *notifier, const struct log *log)
{
    *notifier = (struct notifier){.fd = -1, .address.sun_family = AF_UNIX, .log = log};
    const char *name = getenv(SOCKET_NAME); // NOLINT(concurrency-mt-unsafe): no thread changes the environment
    if (!name || !name[0])
        return;
    const size_t name_bytes = strlen(name);
    if ((name[0] != '/' && name[0] != '@') || name_bytes >= sizeof notifier->address.sun_path) {
        warn(notifier, "it must be an absolute path or @NAME, of at most 107 bytes");
        return;
    }
    memcpy(notifier->address.sun_path, name, name_bytes);
    if (name[0] == '@')
        notifier->address.sun_path[0] = 0;
    notifier->address_bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + name_bytes);
    const struct timeval timeout = {.tv_sec = 1};
    notifier->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (notifier->fd < 0 || setsockopt(notifier->fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0)
        warn(notifier, strerrordesc_np(errno));
}

void notify_close(struct notifier *notifier)
{
    if (notifier->fd >= 0)
        close(notifier->fd);
    notifier->fd = -1;
}

/* The socket is not connected, because systemd may make its own anew. */
void notify_send(struct notifier *notifier, const char *format, ...)
{
    if (notifier->fd < 0)
        return;
    char message[MESSAGE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    if (sendto(notifier->fd, message, strlen(message), MSG_NOSIGNAL, (const struct sockaddr *)&notifier->address,
               notifier->address_bytes) < 0)
        warn(notifier, strerrordesc_np(errno));
}
