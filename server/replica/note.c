#include "server/replica/note.h"

#include <string.h>

enum areg_error note_copy(struct request *copy, struct slice *room, const struct request *note)
{
    *copy = *note;
    *room = (struct slice){0};
    struct slice *const lent[] = {&copy->key, note->kind == MESSAGE_MEND          ? &copy->mend.entry.lineage
                                              : note->kind == MESSAGE_TRANSFERRED ? &copy->transferred.after
                                                                                  : &copy->descriptor};
    const size_t room_bytes = lent[0]->bytes + lent[1]->bytes;
    if (room_bytes == 0)
        return AREG_OK;
    struct buffer *buffer = buffer_create(room_bytes);
    if (!buffer)
        return AREG_ENOMEM;
    *room = slice_of(buffer, 0, room_bytes);
    uint8_t *at = buffer_at(buffer);
    for (unsigned i = 0; i < 2; i++) {
        if (lent[i]->bytes > 0)
            *lent[i] = slice_borrow(memcpy(at, lent[i]->at, lent[i]->bytes), lent[i]->bytes);
        at += lent[i]->bytes;
    }
    return AREG_OK;
}
