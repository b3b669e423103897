/*
 * Reads one state of an object, for a reply or for a copy.
 */
#ifndef CLIENT_S3_SOURCE_H
#define CLIENT_S3_SOURCE_H

#include "client/s3/request.h"

/** Read the object and its bucket, and check the user's permission. The range is the whole object. */
enum s3_error source_open(struct request *request, const char *bucket_name, const char *key);
/** Fetch the next bytes of the range, if that is needed. */
enum s3_error source_fetch(struct request *request);
/** Take some of them; none only at the end. They are lent until the next call. */
enum s3_error source_take(struct request *request, size_t bytes_max, struct slice *data);
void source_close(struct request *request);

#endif
