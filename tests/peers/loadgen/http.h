/* Replies of HTTP/1.1 on a kept connection. */
#ifndef TESTS_PEERS_HTTP_H
#define TESTS_PEERS_HTTP_H

#include "tcp.h"

/**
 * True if the reply is 200, and its body fills `body` exactly. Without `body`, a short one is skipped. After any other
 * reply, the connection is unusable.
 */
bool http_read_reply(struct tcp_reader *reader, const struct iovec *body);

#endif
