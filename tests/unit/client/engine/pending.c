#include "pending.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

const struct tag old_tag = {5, 1};
const struct tag new_tag = {6, 1};
const struct client_op get = {.kind = CLIENT_GET};
const struct client_op stat_op = {.kind = CLIENT_STAT};

enum areg_error put(const char *key, struct slice value)
{
    const struct client_op op = {.kind = CLIENT_PUT, .access.value = value};
    return world_do(op, key);
}

const char *listed_keys(void)
{
    static char keys[101];
    struct bytes_reader reader = bytes_reader_on(world.done.page.at, world.done.page.bytes);
    struct listed_key listed;
    unsigned count = 0;
    while (key_page_get(&reader, &listed) == AREG_OK)
        keys[count++] = (char)listed.key.at[0];
    keys[count] = 0;
    return keys;
}

unsigned open_pending(const char *code, const char *code_after, const char *who)
{
    world_open(code, "012");
    const unsigned after = world_describe(0, code_after, "345");
    world_install(after, who);
    return after;
}
