/*
 * Lines of input for areg-lab env. An accepted line has only actions that exist, and says the same when it is printed
 * and read again. A refused one gets a message that fits into JSON.
 */
#include "core/base/check.h"
#include "core/text/utf8.h"
#include "lab/simulator/tenants.h"
#include "tests/fuzz/fuzz.h"

#include <inttypes.h>
#include <string.h>

static struct tenants tenants = {.code_count = 3, .count = 2, .at = {{.name = "web"}, {.name = "b"}}};

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char why[WHY_TEXT_BYTES] = "";
    char line[128];
    struct tenants_order order;
    struct tenants_order again;
    if (tenants_parse_line(&tenants, (const char *)at, bytes, &order, why) != AREG_OK) {
        CHECK(why[0] && utf8_is_valid(why, strlen(why)));
        return 0;
    }
    for (unsigned i = 0; i < tenants.count; i++)
        CHECK(order.actions[i].code < tenants.code_count && order.actions[i].deadline < DEADLINE_COUNT);
    if (order.is_reset)
        snprintf(line, sizeof line, "{\"reset\":%" PRIu64 "}", order.seed);
    else
        snprintf(line, sizeof line, "{\"actions\":{\"web\":[%u,%u],\"b\":[%u,%u]}}", order.actions[0].code,
                 (unsigned)order.actions[0].deadline, order.actions[1].code, (unsigned)order.actions[1].deadline);
    CHECK(tenants_parse_line(&tenants, line, strlen(line), &again, why) == AREG_OK);
    CHECK(again.is_reset == order.is_reset && again.seed == order.seed);
    CHECK(memcmp(again.actions, order.actions, sizeof order.actions) == 0);
    return 0;
}
