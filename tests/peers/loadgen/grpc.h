/*
 * Just enough gRPC over HTTP/2. A connection makes either one blocking call at a time, or many small calls at once. A
 * full client library would add its CPU time to etcd's.
 */
#ifndef TESTS_PEERS_GRPC_H
#define TESTS_PEERS_GRPC_H

#include <stdint.h>
#include <sys/uio.h>

enum { GRPC_PREFIX_BYTES = 5, GRPC_SMALL_BYTES_MAX = 16384 };

struct grpc_call {
    const char *path;        /* up to 64 bytes */
    struct iovec request[2]; /* the first part begins with space for the prefix; both are used up by the call */
    uint8_t *reply;          /* with its prefix */
    size_t reply_bytes_max, reply_bytes;
    /* Private: */
    uint32_t stream;
    struct grpc_call *next;
};

void *grpc_open(unsigned port_index);
void grpc_close(void *connection);
/** False if the connection failed, or the server returned an error. */
bool grpc_call(void *connection, struct grpc_call *call);
/** Queue a call whose request has at most GRPC_SMALL_BYTES_MAX. It is borrowed until grpc_await() returns it. */
void grpc_begin(void *connection, struct grpc_call *call);
/** Wait until a call has ended; after an error, its reply is empty. Exits if the connection fails. */
struct grpc_call *grpc_await(void *connection);

#endif
