/*
 * The memory of an upload or a download of a large object (docs/internals/s3.md, "Slow clients").
 *
 * While the client is fast and there is memory, the transfer is *resident*: its pieces stay in memory. Otherwise its
 * present piece waits in a spool, and it takes memory only for a *turn*, in which that piece moves to or from the
 * cluster.
 */
#ifndef GATEWAY_TRANSFER_H
#define GATEWAY_TRANSFER_H

#include "gateway/s3/request.h"

/** The memory for reading or writing so many bytes as a resident. */
uint64_t transfer_bytes(uint64_t bytes);

/** Whether the transfer is to be resident for now. After false, the request's spool is open. */
bool transfer_stays(struct request *request);
/** Wait for the memory of a resident or of a turn, unless it has some. */
enum s3_error transfer_reserve(struct request *request, bool stays);
/** Free the pieces of the open object, and their memory. */
enum s3_error transfer_release(struct request *request, struct areg_call *call);
/** The error for a failed function of the spool. */
enum s3_error transfer_fail(struct request *request);
/** After bytes from the client or for it: now and then, move the pieces that are under way. */
void transfer_note_moved(struct request *request, size_t bytes);
void transfer_close(struct request *request);

#endif
