/*
 * What the gateway stores in labels and metadata (docs/internals/s3.md, "Formats").
 */
#ifndef GATEWAY_S3_STORED_H
#define GATEWAY_S3_STORED_H

#include "gateway/s3/protocol/tags.h"
#include "gateway/users/file.h"

/** The headers that an object keeps, besides those of its user's metadata. */
#define STORED_HEADERS "cache-control content-disposition content-encoding content-language content-type expires"

enum { REGION_BYTES_MAX = 63, ETAG_TEXT_BYTES = sizeof "\"0123456789abcdef0123456789abcdef-10000\"" };

/** The numbers are stored. */
enum setting { SETTING_ACL = 0, SETTING_POLICY = 1, SETTING_CORS = 2, SETTING_LIFECYCLE = 3, SETTING_TAGS = 4 };

enum { SETTING_BYTES_MAX = 20 << 10, SETTINGS_BYTES_MAX = 256 << 10 };

/** Zeroed, or released with bucket_fini(). */
struct bucket {
    char name[BUCKET_NAME_BYTES_MAX + 1];
    uint64_t id; /* never 0 */
    bool is_deleting;
    uint32_t created_s;
    char owner[USER_NAME_BYTES_MAX + 1];
    char region[REGION_BYTES_MAX + 1];
    struct areg_id record_id;
    uint8_t setting_mask;  /* a bit for each setting that it should have */
    struct slice settings; /* counted: the data of the record */
};

/** Of an object, or of an upload. */
struct s3_label {
    uint64_t bucket_id; /* 0: it was not written through a gateway */
    uint8_t md5[MD5_BYTES];
    uint16_t part_count; /* 0: it was written whole */
    enum algorithm algorithm;
    bool is_composite;  /* its checksum is that of its parts' checksums */
    uint64_t initiator; /* of an upload: the hash of the user's name; or 0 */
    bool is_public;     /* its ACL is public-read */
};

/** Lines of "name: value". The tags are one of them. */
struct metadata {
    size_t bytes;
    char text[AREG_METADATA_BYTES_MAX + 1];
};

/* Encoding returns the size. */
size_t bucket_encode(const struct bucket *bucket, uint8_t label[AREG_LABEL_BYTES_MAX]);
size_t bucket_encode_metadata(const struct bucket *bucket, char metadata[REGION_BYTES_MAX + 1]);
struct slice bucket_name_of(const struct areg_object_info *record);
/** All but its settings. False: the object is no record of a bucket. */
bool bucket_decode(const struct areg_object_info *record, struct bucket *bucket);
void bucket_fini(struct bucket *bucket);

/** The document as its owner has sent it, lent by the bucket. Empty: there is none, or it is lost. */
struct slice bucket_setting(const struct bucket *bucket, enum setting setting);
/** Whether a gateway of 0.2.0 has written the record again, which drops the settings. */
bool bucket_has_lost(const struct bucket *bucket, enum setting setting);
/** An empty document deletes it. False: out of memory. */
bool bucket_set(struct bucket *bucket, enum setting setting, struct slice document);

size_t label_encode(const struct s3_label *label, uint8_t encoded[AREG_LABEL_BYTES_MAX]);
struct s3_label label_of(const struct areg_object_info *info);
/** With its quotes. */
const char *label_etag(const struct s3_label *label, char etag[ETAG_TEXT_BYTES]);
const char *label_checksum_type(const struct s3_label *label);

size_t part_encode(const struct checksum *md5, const struct checksum *checksum, uint8_t label[AREG_LABEL_BYTES_MAX]);
struct s3_label part_label(const struct areg_part *part);
/** Without an algorithm, if the part has no checksum of this one's size. */
struct checksum part_checksum(const struct areg_part *part, enum algorithm algorithm);

/** For the label of a note: an empty attempt at a part, which shows that the part is copied from the upload's own key.
 */
struct slice note_label(const struct areg_id *source);
bool part_is_note(const struct areg_part *part);

/** Take the headers to store. They leave room for the checksum. */
enum s3_error metadata_from_head(struct metadata *metadata, const struct head *head);
/** Take the stored headers of an object or upload, without its checksums. */
void metadata_from_object(struct metadata *metadata, const struct areg_object_info *info);
/** Whether the object has each of these headers, and these tags if there are any. */
bool metadata_is_in(const struct metadata *metadata, const struct areg_object_info *info);
/** The text of an object's tags (struct tags), lent by `info`. */
struct slice stored_tags(const struct areg_object_info *info);
/** The same for metadata without checksums. */
struct slice metadata_tags(const struct metadata *metadata);
/** Replace them. `text` must not be in the metadata. */
enum s3_error metadata_set_tags(struct metadata *metadata, struct slice text);
/** Add the checksums that this object has; those of its parts if they fit. */
void metadata_copy_checksums(struct metadata *metadata, const struct areg_object_info *info);
/** Cut the next header out of the text, from `*offset` on. False: there is none. */
bool metadata_next(struct metadata *metadata, size_t *offset, struct field *header);
/** Add the object's checksum, and those of its parts if they fit. */
void metadata_add_checksums(struct metadata *metadata, const struct checksum *whole, const struct areg_part *parts,
                            size_t part_count);
/** The checksum of an object (position 0), or that of a part (from 1 on). NULL: it has none. */
const char *stored_checksum(const struct areg_object_info *info, size_t position, char text[CHECKSUM_TEXT_BYTES]);

#endif
