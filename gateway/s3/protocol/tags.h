/*
 * The tags of an object or a bucket.
 */
#ifndef GATEWAY_S3_PROTOCOL_TAGS_H
#define GATEWAY_S3_PROTOCOL_TAGS_H

#include "gateway/s3/protocol/xml.h"

enum { OBJECT_TAG_COUNT_MAX = 10, BUCKET_TAG_COUNT_MAX = 50, TAGS_BYTES_MAX = 6 << 10 };

/** Zeroed: none. */
struct tags {
    unsigned count;
    char text[TAGS_BYTES_MAX + 1]; /* each key and each value with a tab after it, in the order of the keys */
};

struct s3_tag {
    struct slice key;
    struct slice value;
};

/** Take the next tag from such a text. False: there is none. */
bool tags_next(struct slice *text, struct s3_tag *tag);
unsigned tags_count(struct slice text);
/** Whether the text has all tags of the other one. */
bool tags_include(struct slice text, struct slice wanted);

/* These add to `tags`. S3_BAD_TAG: a key is empty, too long or repeated; or the text has no room. */
enum s3_error tags_add(struct tags *tags, const char *key, const char *value);
/** The header x-amz-tagging of an object. */
enum s3_error tags_parse_header(struct tags *tags, const char *header);
enum s3_error tags_parse_xml(struct tags *tags, struct slice document, unsigned count_max);

/** Print the element TagSet. */
void tags_print(FILE *to, struct slice text);

/** The element Tag, while it is read. Zeroed at first. */
struct tag_element {
    bool has_key;
    bool has_value;
    char key[XML_TEXT_BYTES_MAX + 1];
    char value[XML_TEXT_BYTES_MAX + 1];
};

/** Take "Tag/Key" or "Tag/Value"; at "Tag", add the tag. S3_BAD_XML for any other path. */
enum s3_error tag_element_take(struct tag_element *element, const char *path, const char *text, struct tags *tags);

#endif
