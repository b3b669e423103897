/*
 * The certificate of the process, which can be replaced while it serves.
 */
#ifndef GATEWAY_TLS_H
#define GATEWAY_TLS_H

#include "core/text/why.h"

#include <gnutls/abstract.h>

struct tls_files {
    const char *certificate; /* with its chain; NULL: no TLS */
    const char *key;
};

/** New connections use these files. After an error, the former ones stay in use. */
enum areg_error tls_load(struct tls_files files, char why[WHY_TEXT_BYTES]) MUST_USE;
/** The callback for handshakes. */
gnutls_certificate_retrieve_function2 tls_retrieve;

#endif
