#include "core/cli/syntax.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

const char *syntax_skip_opaque(const char *at)
{
    if (*at == '#' || strncmp(at, "//", 2) == 0)
        return at + strcspn(at, "\n");
    if (strncmp(at, "/*", 2) == 0) {
        const char *end = strstr(at + 2, "*/");
        return end ? end + 2 : at + strlen(at);
    }
    if (*at != '"')
        return at;
    for (at++; *at && *at != '"'; at++)
        if (*at == '\\' && at[1])
            at++;
    return *at ? at + 1 : at;
}

/* The length of the unusual space or the line comment at `at`; 0 if there is none. libconfig 1.5 refuses a comment that
 * no newline follows. */
static size_t blank_bytes(const char *at)
{
    static const char *const spaces[] = {"\xef\xbb\xbf", "\xc2\xa0"};
    for (size_t i = 0; i < sizeof spaces / sizeof spaces[0]; i++)
        if (strncmp(at, spaces[i], strlen(spaces[i])) == 0)
            return strlen(spaces[i]);
    return *at == '#' || strncmp(at, "//", 2) == 0 ? strcspn(at, "\n") : 0;
}

const char *syntax_mend(char *text, size_t text_bytes, unsigned *line)
{
    *line = 1;
    if (memchr(text, 0, text_bytes))
        return "this is not a settings file, or it is in UTF-16: save it as UTF-8";
    if (!strchr(text, '\n'))
        for (char *at = strchr(text, '\r'); at; at = strchr(at, '\r'))
            *at = '\n';
    char *last = NULL; /* the beginning of the last token */
    for (char *at = text; *at;) {
        memset(at, ' ', blank_bytes(at));
        if ((unsigned char)*at >= 0x80)
            return "only ASCII is allowed outside of texts and comments; put texts in straight double quotes";
        if (iscntrl((unsigned char)*at) && !isspace((unsigned char)*at))
            return "this line has a control character, perhaps a terminal's colour code: remove it";
        if ((*at == ']' || *at == ')') && last && *last == ',')
            *last = ' ';
        const char *rest = syntax_skip_opaque(at);
        const bool is_comment = rest != at && *at != '"';
        if (!is_comment && !isspace((unsigned char)*at))
            last = at;
        do
            *line += *at++ == '\n';
        while (at < rest);
    }
    return NULL;
}
