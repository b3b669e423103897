#include "server/daemon/heap.h"

#include <malloc.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

enum {
    KEPT_BYTES_MAX = 256 << 20,
    MMAP_THRESHOLD_BYTES_MAX = 32 << 20, /* malloc refuses a larger one */
    HUGE_PAGE_BYTES = 2 << 20,
};

/* Grow the heap by its pad, and ask for huge pages there: a direct write of a fragment then gives the disk one run of
 * memory instead of hundreds. The start of the heap keeps small pages, so an idle host stays small; so does later
 * growth. */
static void ask_for_huge_pages(void)
{
    const uintptr_t begin = ((uintptr_t)sbrk(0) / HUGE_PAGE_BYTES + 2) * HUGE_PAGE_BYTES;
    void *volatile growth = malloc(HUGE_PAGE_BYTES);
    free(growth);
    const uintptr_t end = (uintptr_t)sbrk(0);
    if (begin < end)
        madvise((void *)begin, end - begin, MADV_HUGEPAGE); /* if it fails, small pages work, too */
}

static bool is_limited(int resource)
{
    struct rlimit limit;
    return getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

void heap_tune(uint64_t memory_bytes)
{
    /* Freed memory is kept for the next fragments: the kernel would clear every page that it hands out again. */
    const int kept_bytes = memory_bytes / 8 < KEPT_BYTES_MAX ? (int)(memory_bytes / 8) : KEPT_BYTES_MAX;
    mallopt(M_MMAP_THRESHOLD, kept_bytes < MMAP_THRESHOLD_BYTES_MAX ? kept_bytes : MMAP_THRESHOLD_BYTES_MAX);
    /* malloc fails if the heap cannot grow by the whole pad. */
    mallopt(M_TOP_PAD, is_limited(RLIMIT_AS) || is_limited(RLIMIT_DATA) ? 1 << 20 : kept_bytes);
    mallopt(M_TRIM_THRESHOLD, kept_bytes + HUGE_PAGE_BYTES);
    /* All threads share one heap, so each can reuse the memory that another one has freed. */
    mallopt(M_ARENA_MAX, 1);
    ask_for_huge_pages();
}
