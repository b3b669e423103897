#include "core/register/bucket_record.h"

#include <ctype.h>
#include <string.h>

bool bucket_name_is_valid(struct slice name)
{
    char text[BUCKET_NAME_BYTES_MAX + 1] = "";
    if (name.bytes < 3 || name.bytes > BUCKET_NAME_BYTES_MAX)
        return false;
    memcpy(text, name.at, name.bytes);
    unsigned dot_count = 0;
    for (size_t i = 0; i < name.bytes; i++)
        dot_count += text[i] == '.';
    const bool is_address = dot_count == 3 && strspn(text, "0123456789.") == name.bytes;
    const bool is_dns = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-") == name.bytes && isalnum(name.at[0]) &&
                        isalnum(name.at[name.bytes - 1]) && !strstr(text, "..") && !strstr(text, ".-") &&
                        !strstr(text, "-.");
    return is_dns && !is_address;
}
