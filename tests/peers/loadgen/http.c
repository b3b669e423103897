#include "http.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

enum { LINE_BYTES = 1024, HTTP_OK = 200 };

static bool read_line(struct tcp_reader *reader, char line[LINE_BYTES])
{
    for (size_t i = 0; i < LINE_BYTES && tcp_read(reader, &line[i], 1); i++) {
        if (i > 0 && line[i] == '\n') {
            line[i - 1] = '\0';
            return true;
        }
    }
    return false;
}

bool http_read_reply(struct tcp_reader *reader, const struct iovec *body)
{
    static const char length_name[] = "Content-Length:";
    char line[LINE_BYTES];
    if (!read_line(reader, line))
        return false;
    const long status = strtol(line + strcspn(line, " "), NULL, 10);
    size_t body_bytes = 0;
    while (line[0]) {
        if (!read_line(reader, line))
            return false;
        if (strncasecmp(line, length_name, strlen(length_name)) == 0)
            body_bytes = strtoul(line + strlen(length_name), NULL, 10);
    }
    if (status == HTTP_OK && body && body_bytes == body->iov_len)
        return tcp_read(reader, body->iov_base, body_bytes);
    const bool has_text = body_bytes < sizeof line && tcp_read(reader, line, body_bytes);
    if (status == HTTP_OK && !body && has_text)
        return true;
    warnx("status %ld with %zu bytes: %.*s", status, body_bytes, has_text && status != HTTP_OK ? (int)body_bytes : 0,
          line);
    shutdown(reader->fd, SHUT_RDWR);
    return false;
}
