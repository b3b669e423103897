/* Arrays that grow at their end. */
#ifndef CORE_BASE_ARRAY_H
#define CORE_BASE_ARRAY_H

#include <stdlib.h>

/** Make room for one more element after `count`. Returns false if out of memory; the array is then unchanged. */
static inline bool array_grow(void **elements, size_t count, size_t *room, size_t element_bytes)
{
    if (count < *room)
        return true;
    const size_t new_room = *room ? *room * 2 : 8;
    void *moved = realloc(*elements, new_room * element_bytes);
    if (!moved)
        return false;
    *elements = moved;
    *room = new_room;
    return true;
}

#endif
