#include "reconfig/cli/print/hinted.h"

#include <stdlib.h>
#include <string.h>

FILE *hinted_open(struct hinted *hinted, const struct call *call, FILE *to)
{
    *hinted = (struct hinted){.call = call, .to = to};
    hinted->stream = open_memstream(&hinted->text, &hinted->bytes);
    return hinted->stream ? hinted->stream : to;
}

static bool needs_rights(const char *text)
{
    static const char program[] = "areg-reconfig ";
    for (const char *at = strstr(text, program); at; at = strstr(at + 1, program))
        if (strncmp(at + strlen(program), "status", strlen("status")) != 0)
            return true;
    return strstr(text, "areg collect") || strstr(text, "areg del");
}

bool hinted_close(struct hinted *hinted)
{
    if (!hinted->stream)
        return true;
    const bool is_whole = fclose(hinted->stream) == 0;
    call_print(hinted->call, hinted->to, "%s", is_whole ? hinted->text : "(out of memory)\n");
    const bool has_command = is_whole && needs_rights(hinted->text);
    free(hinted->text);
    return has_command;
}
