/*
 * Reads one state of an object, for a reply or for a copy.
 */
#ifndef GATEWAY_S3_SOURCE_H
#define GATEWAY_S3_SOURCE_H

#include "gateway/s3/protocol/policy.h"
#include "gateway/s3/request.h"

/** Read the object and its bucket, and check the permission for `action`, if any. The range is the whole object. */
enum s3_error source_open(struct request *request, const char *bucket_name, const char *key, enum action action);
/** Take the next bytes of the range; none only at the end. They are lent until the next call. */
enum s3_error source_take(struct request *request, size_t bytes_max, struct slice *data);
void source_close(struct request *request);

/** The stored part that has this byte; or the whole object. */
struct range source_part_at(const struct source *source, uint64_t offset);
/** For a stream: have the next bytes at hand. */
enum s3_error source_prepare(struct request *request);
/** The `produce` of its reply. */
enum s3_error source_produce(struct request *request, char *to, size_t *bytes);

#endif
