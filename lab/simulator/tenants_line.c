/* Reads the lines that an agent sends to areg-lab env. */
#include "lab/simulator/tenants.h"

#include "core/text/json_reader.h"
#include "core/text/suggest.h"
#include "core/text/utf8.h"

#include <string.h>

#define EXPECTED "expected {\"reset\":SEED} or {\"actions\":{\"TENANT\":[CODE,DEADLINE],...}}"

enum areg_error tenants_find(const struct tenants *tenants, const char *name, unsigned *index, char why[WHY_TEXT_BYTES])
{
    const char *names[TENANT_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; i < tenants->count; i++)
        names[i] = tenants->at[i].name;
    const int found = text_find(name, names);
    *index = found < 0 ? 0 : (unsigned)found;
    return found < 0 ? why_fail(why, AREG_EINVAL, "there is no tenant \"%.64s\", only %s", name, text_list(names).text)
                     : AREG_OK;
}

static bool read_action(const struct json_field *field, unsigned code_count, struct tenant_action *action)
{
    struct json_reader reader = json_reader_on(field->text, field->text_bytes);
    struct json_field element;
    uint64_t code;
    uint64_t deadline;
    if (field->kind != JSON_NESTED || !json_next_element(&reader, &element) || !json_get_count(&element, &code) ||
        !json_next_element(&reader, &element) || !json_get_count(&element, &deadline) ||
        json_next_element(&reader, &element) || reader.failed || code >= code_count || deadline >= DEADLINE_COUNT)
        return false;
    *action = (struct tenant_action){.code = (unsigned)code, .deadline = (enum tenant_deadline)deadline};
    return true;
}

static enum areg_error read_actions(const struct tenants *tenants, const struct json_field *object,
                                    struct tenant_action *actions, char why[WHY_TEXT_BYTES])
{
    struct json_reader reader = json_reader_on(object->text, object->text_bytes);
    struct json_field field;
    while (json_next(&reader, &field)) {
        char name[2 * TENANT_NAME_BYTES_MAX];
        unsigned index;
        snprintf(name, sizeof name, "%.*s", (int)field.name_bytes, field.name);
        if (!utf8_is_valid(name, strlen(name)))
            return why_fail(why, AREG_EINVAL, EXPECTED);
        if (tenants_find(tenants, name, &index, why) != AREG_OK)
            return AREG_EINVAL;
        if (!read_action(&field, tenants->code_count, &actions[index]))
            return why_fail(why, AREG_EINVAL, "the action of %s must be [CODE,DEADLINE], from [0,0] to [%u,%d]", name,
                            tenants->code_count - 1, DEADLINE_COUNT - 1);
    }
    return reader.failed ? why_fail(why, AREG_EINVAL, EXPECTED) : AREG_OK;
}

enum areg_error tenants_parse_line(const struct tenants *tenants, const char *line, size_t line_bytes,
                                   struct tenants_order *order, char why[WHY_TEXT_BYTES])
{
    struct json_reader reader = json_reader_on(line, line_bytes);
    struct json_field field;
    struct json_field second;
    if (line_bytes > TENANTS_LINE_BYTES_MAX)
        return why_fail(why, AREG_EINVAL, "a line may have at most %d bytes", TENANTS_LINE_BYTES_MAX);
    if (!json_next(&reader, &field) || json_next(&reader, &second) || reader.failed)
        return why_fail(why, AREG_EINVAL, EXPECTED);
    *order = (struct tenants_order){.is_reset = json_name_is(&field, "reset")};
    for (unsigned i = 0; i < tenants->count; i++)
        order->actions[i] = tenants->at[i].action;
    if (order->is_reset)
        return json_get_count(&field, &order->seed)
                   ? AREG_OK
                   : why_fail(why, AREG_EINVAL, "a seed is a whole number from 0 to 2^64-1");
    if (json_name_is(&field, "actions") && field.kind == JSON_NESTED)
        return read_actions(tenants, &field, order->actions, why);
    return why_fail(why, AREG_EINVAL, EXPECTED);
}
