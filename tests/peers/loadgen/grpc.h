/* Just enough gRPC over HTTP/2 for one blocking call at a time. A full client library would add its CPU time to etcd's.
 */
#ifndef TESTS_PEERS_GRPC_H
#define TESTS_PEERS_GRPC_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/uio.h>

enum { GRPC_PREFIX_BYTES = 5 };

struct grpc_call {
    const char *path;        /* up to 64 bytes */
    struct iovec request[2]; /* the first part begins with space for the prefix; both are used up by the call */
    uint8_t *reply;          /* with its prefix */
    size_t reply_bytes_max, reply_bytes;
};

void *grpc_open(unsigned port_index);
void grpc_close(void *connection);
/** False if the connection failed, or the server returned an error. */
bool grpc_call(void *connection, struct grpc_call *call);

#endif
