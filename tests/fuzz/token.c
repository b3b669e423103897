/*
 * Tokens of sessions. What is accepted can be printed, and that text is accepted as the same session.
 */
#include "client/call/session.h"

#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char *token = calloc(1, bytes + 1);
    CHECK(token != NULL);
    if (bytes > 0)
        memcpy(token, at, bytes);
    struct cache cache = {0};
    struct session session;
    session_init(&session, 1);
    if (session_load(&session, &cache, token, 1)) {
        char first[AREG_SESSION_TEXT_BYTES];
        char second[AREG_SESSION_TEXT_BYTES];
        session_print(&session, first);
        session_init(&session, 1);
        CHECK(session_load(&session, &cache, first, 1));
        session_print(&session, second);
        CHECK(strcmp(first, second) == 0 && strlen(first) <= strlen(token));
    }
    free(token);
    return 0;
}
