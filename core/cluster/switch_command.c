#include "core/cluster/switch_command.h"

#include <stdio.h>

const char *switch_command_print(const char *pool_name, struct code code, char text[SWITCH_COMMAND_BYTES])
{
    char new_code[CODE_TEXT_BYTES] = "";
    if (!code_can_decide(code))
        code_print(code_plain(code.n, 1), new_code);
    snprintf(text, SWITCH_COMMAND_BYTES, "areg-reconfig pool set %s --transactional%s%s", pool_name,
             new_code[0] ? " --code " : "", new_code);
    return text;
}
