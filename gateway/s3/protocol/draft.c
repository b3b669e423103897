#include "gateway/s3/protocol/draft.h"

#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>

/* open_memstream() would drop text without an error when memory is short, and a listing would lose keys. */
static ssize_t append(void *arg, const char *data, size_t bytes)
{
    struct draft *draft = arg;
    if (bytes > draft->room_bytes - draft->bytes) {
        const size_t room_bytes = draft->bytes + draft->bytes / 4 + bytes + sizeof draft->buffer;
        char *moved = realloc(draft->at, room_bytes);
        if (!moved)
            return 0;
        draft->at = moved;
        draft->room_bytes = room_bytes;
    }
    memcpy(draft->at + draft->bytes, data, bytes);
    draft->bytes += bytes;
    return (ssize_t)bytes;
}

bool draft_open(struct draft *draft)
{
    draft_close(draft);
    draft->file = fopencookie(draft, "w", (cookie_io_functions_t){.write = append});
    if (!draft->file)
        return false;
    setvbuf(draft->file, draft->buffer, _IOFBF, sizeof draft->buffer);
    __fsetlocking(draft->file, FSETLOCKING_BYCALLER);
    return true;
}

bool draft_flush(struct draft *draft)
{
    return draft->file && fflush(draft->file) == 0 && !ferror(draft->file);
}

void draft_close(struct draft *draft)
{
    if (draft->file)
        fclose(draft->file);
    free(draft->at);
    *draft = (struct draft){0};
}
