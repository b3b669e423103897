/*
 * Notes every failed allocation in libareg.so: the linker routes the library's own calls here (--wrap).
 *
 * The lower layers treat a message for which there is no memory as lost, and send it again later. If the deadline comes
 * first, this note lets the call report AREG_ENOMEM instead of blaming the hosts.
 */
#include "client/lib/hub.h"

#include <stddef.h>

void *__real_malloc(size_t bytes);
void *__real_calloc(size_t count, size_t bytes);
void *__real_realloc(void *memory, size_t bytes);
void *__real_aligned_alloc(size_t alignment, size_t bytes);
void *__wrap_malloc(size_t bytes);
void *__wrap_calloc(size_t count, size_t bytes);
void *__wrap_realloc(void *memory, size_t bytes);
void *__wrap_aligned_alloc(size_t alignment, size_t bytes);

static void *noted(void *memory, size_t bytes)
{
    if (!memory && bytes > 0)
        hub_note_failed_allocation();
    return memory;
}

void *__wrap_malloc(size_t bytes)
{
    return noted(__real_malloc(bytes), bytes);
}

void *__wrap_calloc(size_t count, size_t bytes)
{
    return noted(__real_calloc(count, bytes), bytes);
}

void *__wrap_realloc(void *memory, size_t bytes)
{
    return noted(__real_realloc(memory, bytes), bytes);
}

void *__wrap_aligned_alloc(size_t alignment, size_t bytes)
{
    return noted(__real_aligned_alloc(alignment, bytes), bytes);
}
