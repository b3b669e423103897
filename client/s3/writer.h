/*
 * Writes the data of an object, or of a part if the request names an upload.
 */
#ifndef CLIENT_S3_WRITER_H
#define CLIENT_S3_WRITER_H

#include "client/s3/request.h"

/** `bytes` may be LENGTH_UNKNOWN. */
enum s3_error writer_open(struct request *request, uint64_t bytes);
enum s3_error writer_add(struct request *request, struct slice data);
/** Check the digests, and only then commit. */
enum s3_error writer_commit(struct request *request, char etag[ETAG_TEXT_BYTES]);
/** Abort it, unless it is committed. */
void writer_close(struct request *request);

#endif
