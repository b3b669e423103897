/*
 * Collects one page of a bucket's objects or uploads, in the order of their bytes.
 *
 * The library lists long names with a long common beginning in another order, but S3 clients compare sorted listings to
 * decide what they delete. So each page reads all of such a group, and keeps the first entries.
 */
#ifndef GATEWAY_S3_LISTING_H
#define GATEWAY_S3_LISTING_H

#include "gateway/s3/request.h"

struct listed {
    bool is_prefix;
    char upload_id[2 * sizeof(struct areg_id) + 1]; /* or empty */
    struct s3_label label;
    uint64_t bytes;
    uint64_t time_ms;
    char key[];
};

/** Set the fields up to `count_max`, and zero the others. No text is NULL. */
struct listing {
    bool has_uploads;
    const char *prefix;
    const char *delimiter;
    const char *marker; /* the page begins after this key, or after this upload of it */
    const char *upload_id_marker;
    uint64_t count_max; /* up to PAGE_COUNT_MAX */

    const struct bucket *bucket;
    enum s3_error error;
    bool is_truncated;
    size_t count;
    struct listed *entries[PAGE_COUNT_MAX + 1];
};

/** Call listing_fini() in any case. */
enum s3_error listing_collect(struct listing *listing, struct request *request);
void listing_fini(struct listing *listing);

#endif
