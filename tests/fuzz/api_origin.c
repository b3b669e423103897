/*
 * A header Host, and the URL of --s3-url. What is accepted goes into a URL and into a content security policy, so it
 * must have no character with a meaning there, and must read the same again.
 */
#include "core/base/check.h"
#include "gateway/api/s3_address.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

static void check_origin(const struct origin *origin)
{
    const struct origin_text url = origin_print(origin);
    const char *host = strchr(url.text, '/') + strlen("//");
    struct origin again;
    CHECK(host[0] && !host[strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789-._:[]")]);
    CHECK(origin_parse(url.text, &again) && strcmp(origin_print(&again).text, url.text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char *text = strndup(bytes > 0 ? (const char *)at : "", bytes);
    struct origin origin;
    if (origin_parse(text, &origin))
        check_origin(&origin);
    if (origin_parse_host(text, bytes % 2, &origin))
        check_origin(&origin);
    free(text);
    return 0;
}
