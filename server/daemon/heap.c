#include "server/daemon/heap.h"

#include "core/base/buffer.h"

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* since Linux 6.1 */
#endif

enum {
    STREAM_BYTES_MIN = 16 << 20, /* of puts in a second */
    RESTORE_COUNT = 3,           /* after a trim: the heap takes some seconds to fill again */
    KEPT_BYTES_MAX = 256 << 20,
    MMAP_THRESHOLD_BYTES_MAX = 32 << 20, /* malloc refuses a larger one */
    HUGE_PAGE_BYTES = 2 << 20,
};

/* Keep a block allocated near the end of the pad. Otherwise a trim would unmap the pad, and lose MADV_HUGEPAGE. */
static void pin_end(size_t pad_bytes)
{
    static void *volatile pin;
    void *volatile filler = malloc(pad_bytes - HUGE_PAGE_BYTES / 2);
    pin = malloc(HUGE_PAGE_BYTES / 4);
    (void)pin;
    free(filler);
}

/* Grow the heap by its pad, and ask for huge pages there: a direct write of a fragment then gives the disk one run of
 * memory instead of hundreds. The start of the heap keeps small pages, so an idle host stays small; so does later
 * growth. */
static void ask_for_huge_pages(void)
{
    const uintptr_t old_end = (uintptr_t)sbrk(0);
    const uintptr_t begin = (old_end / HUGE_PAGE_BYTES + 2) * HUGE_PAGE_BYTES;
    void *volatile growth = malloc(HUGE_PAGE_BYTES);
    free(growth);
    const uintptr_t end = (uintptr_t)sbrk(0);
    const uintptr_t huge_end = end - HUGE_PAGE_BYTES; /* before the pin */
    if (begin >= huge_end)
        return;
    pin_end(end - old_end);
    madvise((void *)begin, huge_end - begin, MADV_HUGEPAGE); /* if it fails, small pages work, too */
}

/* MADV_COLLAPSE ignores this setting, so it must be read. */
static bool allows_huge_pages(void)
{
    char text[64];
    FILE *file = fopen("/sys/kernel/mm/transparent_hugepage/enabled", "re");
    const bool is_allowed = file && fgets(text, sizeof text, file) && !strstr(text, "[never]");
    if (file)
        fclose(file);
    return is_allowed;
}

static bool is_limited(int resource)
{
    struct rlimit limit;
    return getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

void heap_tune(struct heap *heap, uint64_t memory_bytes)
{
    /* Freed memory is kept for the next fragments: the kernel would clear every page that it hands out again. */
    const int kept_bytes = memory_bytes / 8 < KEPT_BYTES_MAX ? (int)(memory_bytes / 8) : KEPT_BYTES_MAX;
    mallopt(M_MMAP_THRESHOLD, kept_bytes < MMAP_THRESHOLD_BYTES_MAX ? kept_bytes : MMAP_THRESHOLD_BYTES_MAX);
    /* malloc fails if the heap cannot grow by the whole pad. */
    mallopt(M_TOP_PAD, is_limited(RLIMIT_AS) || is_limited(RLIMIT_DATA) ? 1 << 20 : kept_bytes);
    mallopt(M_TRIM_THRESHOLD, kept_bytes + HUGE_PAGE_BYTES);
    /* All threads share one heap, so each can reuse the memory that another one has freed. */
    mallopt(M_ARENA_MAX, 1);
    const uintptr_t begin = allows_huge_pages() ? (uintptr_t)sbrk(0) - mallinfo2().arena : 0;
    ask_for_huge_pages();
    *heap = (struct heap){.kept_bytes = (size_t)kept_bytes, .idle_meter = idle_meter_begin(), .begin = begin};
}

/*
 * A trim breaks huge pages into small ones, and the kernel takes minutes to join them again. Until then, a disk that
 * takes few runs of memory in one request needs many requests for each fragment. A range without pages stays empty.
 */
static void restore_huge_pages(const struct heap *heap)
{
    const uintptr_t begin = (heap->begin + HUGE_PAGE_BYTES - 1) / HUGE_PAGE_BYTES * HUGE_PAGE_BYTES;
    const uintptr_t end = (uintptr_t)sbrk(0) / HUGE_PAGE_BYTES * HUGE_PAGE_BYTES;
    for (uintptr_t at = begin; heap->begin != 0 && at < end; at += HUGE_PAGE_BYTES)
        if (madvise((void *)at, HUGE_PAGE_BYTES, MADV_COLLAPSE) != 0 && errno == ENOMEM)
            return; /* Small pages work, too. */
}

/*
 * free() shrinks the heap only at its end, so one small block there would keep all memory of the largest load. A trim
 * also returns the gaps. But it blocks malloc(), and a load would need the pages again, so only an idle host trims.
 */
void heap_tend(struct heap *heap, uint64_t put_bytes)
{
    if (heap->restore_count > 0 && put_bytes - heap->put_bytes >= STREAM_BYTES_MIN) {
        heap->restore_count--;
        restore_huge_pages(heap);
    }
    heap->put_bytes = put_bytes;
    if (idle_meter_was_idle(&heap->idle_meter)) {
        buffer_keep_freed(0);
        malloc_trim(0);
        heap->restore_count = RESTORE_COUNT;
    }
    buffer_keep_freed(heap->kept_bytes); /* This also replaces the default that the host's own clients have set. */
}
