/*
 * What the gateway stores in labels and metadata (docs/internals/s3.md, "Formats").
 */
#ifndef CLIENT_S3_STORED_H
#define CLIENT_S3_STORED_H

#include "client/s3/users.h"

/** The headers that an object keeps, besides those of its user's metadata. */
#define STORED_HEADERS "cache-control content-disposition content-encoding content-language content-type expires"

enum { REGION_BYTES_MAX = 63, ETAG_TEXT_BYTES = sizeof "\"0123456789abcdef0123456789abcdef-10000\"" };

struct bucket {
    char name[BUCKET_NAME_BYTES_MAX + 1];
    uint64_t id; /* never 0 */
    bool is_deleting;
    uint32_t created_s;
    char owner[USER_NAME_BYTES_MAX + 1];
    char region[REGION_BYTES_MAX + 1];
    struct areg_id record_id;
};

/** Of an object, or of an upload. */
struct s3_label {
    uint64_t bucket_id; /* 0: it was not written through a gateway */
    uint8_t md5[MD5_BYTES];
    uint16_t part_count; /* 0: it was written whole */
    enum algorithm algorithm;
    bool is_composite; /* its checksum is that of its parts' checksums */
};

/** Lines of "name: value". */
struct metadata {
    size_t bytes;
    char text[AREG_METADATA_BYTES_MAX + 1];
};

/* Encoding returns the size. */
size_t bucket_encode(const struct bucket *bucket, uint8_t label[AREG_LABEL_BYTES_MAX]);
struct slice bucket_name_of(const struct areg_object_info *record);
/** False: the object is no record of a bucket. */
bool bucket_decode(const struct areg_object_info *record, struct bucket *bucket);
size_t label_encode(const struct s3_label *label, uint8_t encoded[AREG_LABEL_BYTES_MAX]);
struct s3_label label_of(const struct areg_object_info *info);
/** With its quotes. */
const char *label_etag(const struct s3_label *label, char etag[ETAG_TEXT_BYTES]);
const char *label_checksum_type(const struct s3_label *label);

size_t part_encode(const struct checksum *md5, const struct checksum *checksum, uint8_t label[AREG_LABEL_BYTES_MAX]);
struct s3_label part_label(const struct areg_part *part);
/** Without an algorithm, if the part has no checksum of this one's size. */
struct checksum part_checksum(const struct areg_part *part, enum algorithm algorithm);

/** Take the headers to store. They leave room for the checksum. */
enum s3_error metadata_from_head(struct metadata *metadata, const struct head *head);
/** Take the stored headers of an object or upload, without its checksums. */
void metadata_from_object(struct metadata *metadata, const struct areg_object_info *info);
/** Cut the next header out of the text, from `*offset` on. False: there is none. */
bool metadata_next(struct metadata *metadata, size_t *offset, struct field *header);
/** Add the object's checksum, and those of its parts if they fit. */
void metadata_add_checksums(struct metadata *metadata, const struct checksum *whole, const struct areg_part *parts,
                            size_t part_count);
/** The checksum of an object (position 0), or that of a part (from 1 on). NULL: it has none. */
const char *stored_checksum(const struct areg_object_info *info, size_t position, char text[CHECKSUM_TEXT_BYTES]);

#endif
