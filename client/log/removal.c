#include "client/log/removal.h"

#include "client/log/keys.h"
#include "core/base/check.h"

#include <areg.h>
#include <stdio.h>

/* Other keys may begin with the name and a zero byte, too. */
static bool delete_registers(struct log_remover *remover, struct slice name, const char *word)
{
    char prefix[AREG_KEY_BYTES_MAX];
    CHECK(name.bytes <= AREG_LOG_NAME_BYTES_MAX); /* read_tail() refuses a longer name. */
    const int bytes = snprintf(prefix, sizeof prefix, "%.*s%c%s", (int)name.bytes, (const char *)name.at, 0, word);
    return remover->delete_prefix(remover, slice_borrow(prefix, (size_t)bytes));
}

enum log_removal log_remove(struct log_remover *remover, struct slice name)
{
    const enum areg_error error = remover->read_tail(remover, name);
    return error && error != AREG_ECORRUPT ? LOG_UNTOUCHED : log_remove_unread(remover, name);
}

enum log_removal log_remove_unread(struct log_remover *remover, struct slice name)
{
    if (!delete_registers(remover, name, LOG_KEY_RECORD) || !delete_registers(remover, name, LOG_KEY_PART))
        return LOG_PARTLY_REMOVED;
    return remover->delete_key(remover, name) ? LOG_REMOVED : LOG_PARTLY_REMOVED;
}
