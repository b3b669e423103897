/*
 * Writes the data of an object, or of a part if the request names an upload.
 */
#ifndef GATEWAY_S3_WRITER_H
#define GATEWAY_S3_WRITER_H

#include "gateway/s3/request.h"

/** `bytes` may be LENGTH_UNKNOWN. */
enum s3_error writer_open(struct request *request, uint64_t bytes);
enum s3_error writer_add(struct request *request, struct slice data);
/** End the data and its digests, also if there is no writer. */
enum s3_error writer_end(struct request *request);
/** After that: the label of an object with this data. */
struct s3_label writer_label(const struct request *request);
/** Check the digests, and only then commit. */
enum s3_error writer_commit(struct request *request, char etag[ETAG_TEXT_BYTES]);
/** Abort it, unless it is committed. */
void writer_close(struct request *request);

#endif
