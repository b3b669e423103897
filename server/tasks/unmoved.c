#include "server/tasks/unmoved.h"

#include <string.h>

enum { LOST_COUNT_ENOUGH = KEY_PAGE_COUNT_MAX - TRANSFER_PAGE_KEY_COUNT, LOST_BYTES_ENOUGH = KEY_PAGE_BYTES_MAX / 2 };

void stuck_add(struct stuck *stuck, struct slice key, const struct client_done *done)
{
    if (stuck->count++ > 0)
        return;
    stuck->error = done->error;
    key_print(key, stuck->key);
    memcpy(stuck->detail, done->detail, sizeof stuck->detail);
}

bool lost_add(struct lost *lost, struct slice key, const struct client_done *done)
{
    enum { ROOM_BYTES = LOST_BYTES_ENOUGH + KEY_PAGE_BYTES_MAX };
    if (!lost->room) {
        lost->room = buffer_create(ROOM_BYTES);
        if (!lost->room)
            return false;
        lost->writer = bytes_writer_on(buffer_at(lost->room), ROOM_BYTES);
    }
    if (!key_page_put(&lost->writer, &(struct listed_key){.key = key}))
        return false;
    stuck_add(&lost->first, key, done);
    return true;
}

bool lost_has_enough(const struct lost *lost)
{
    return lost->first.count >= LOST_COUNT_ENOUGH || lost->writer.used_bytes >= LOST_BYTES_ENOUGH;
}
