/*
 * The head of a request of the API, as lines: the method, the URI, If-Match, If-None-Match and Last-Event-ID. An empty
 * line is an absent header. What is accepted keeps the limits that the routes rely on.
 */
#include "core/base/check.h"
#include "gateway/api/target.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

static char *next_line(char **text)
{
    char *line = strsep(text, "\n");
    return line && line[0] ? line : NULL;
}

static void check_target(const struct target *target)
{
    const struct areg_call_request request = target_request(target);
    const enum need need = target->route->need;
    CHECK((need != NEED_READ && need != NEED_WRITE) || target->key.at);
    CHECK(target->key.bytes <= AREG_KEY_BYTES_MAX && target->after_key.bytes <= AREG_KEY_BYTES_MAX);
    CHECK(!target->after_key.at || target->after_key.at[target->after_key.bytes] == 0);
    CHECK(target->limit > 0 && target->limit <= PAGE_COUNT_MAX && target->tag_count <= AREG_LOG_TAGS_MAX);
    CHECK(request.wait_ms == target->wait_ms && request.lease_ms == target->lease_ms);
    CHECK(request.delay_ms == target->delay_ms && request.attempt_max == target->attempt_max);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char *copy = strndup(bytes > 0 ? (const char *)at : "", bytes);
    char *rest = copy;
    struct target_text text = {0};
    struct fields fields = {0};
    struct target target;
    text.method = next_line(&rest);
    text.uri = next_line(&rest);
    text.if_match = next_line(&rest);
    text.if_none_match = next_line(&rest);
    text.last_event_id = next_line(&rest);
    if (text.method && text.uri) {
        target_parse(&fields, &text, &target);
        CHECK(!fields.error == !fields.why[0]);
        if (!fields.error) {
            check_target(&target);
            CHECK(target.route->methods == GET || !text.if_match || target.has_base);
        }
    }
    free(copy);
    return 0;
}
