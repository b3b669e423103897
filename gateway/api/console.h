/*
 * The files of the console, which the build copies from gateway/console/ into the program.
 */
#ifndef GATEWAY_API_CONSOLE_H
#define GATEWAY_API_CONSOLE_H

#include "gateway/api/s3_address.h"

#include <stddef.h>

struct console_file {
    const char *name; /* NULL: the end of the table */
    const char *type;
    const unsigned char *at;
    size_t bytes;
};

extern const struct console_file CONSOLE_FILES[];

struct console_policy {
    char text[384 + sizeof(struct origin_text)];
};

/** The content security policy, for a request with this header Host. */
struct console_policy console_policy_of(const struct s3_address *address, const char *host);

#endif
