/*
 * Reads the XML of requests with expat, and prints that of replies.
 */
#ifndef GATEWAY_S3_PROTOCOL_XML_H
#define GATEWAY_S3_PROTOCOL_XML_H

#include "gateway/s3/protocol/encoding.h"
#include "gateway/s3/protocol/error.h"

#define XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
#define XML_ROOT(name) "<" name " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"

enum { XML_TEXT_BYTES_MAX = 2048 };

/** Runs at the end of each element below the root, with a path like "Object/Key". An error ends the reading. */
typedef enum s3_error xml_element_fn(const char *path, const char *text, void *arg);

enum s3_error xml_read(struct slice document, const char *root, xml_element_fn *each, void *arg);
/** The rest of a path that begins with this element and a slash; else NULL. */
const char *xml_below(const char *path, const char *element);

/** False: it has a character that XML 1.0 forbids, even as a reference. */
bool xml_can_hold(const char *text);
/** Control characters become character references, as in S3. In a text that is not UTF-8, bytes above 127 are U+FFFD.
 */
void xml_print_slice(FILE *to, const char *name, struct slice text);
/** It prints nothing for NULL. */
void xml_print(FILE *to, const char *name, const char *text);
void xml_print_number(FILE *to, const char *name, uint64_t number);
void xml_print_time(FILE *to, const char *name, uint64_t time_ms);
void xml_print_user(FILE *to, const char *name, const char *user);

#endif
