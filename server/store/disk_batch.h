/*
 * Many reads of a file with O_DIRECT in one system call (io_submit). For small fragments that takes a fifth of the CPU
 * time of single reads, which each put the thread to sleep.
 */
#ifndef SERVER_STORE_DISK_BATCH_H
#define SERVER_STORE_DISK_BATCH_H

#include <stddef.h>
#include <stdint.h>

enum { DISK_BATCH_COUNT_MAX = 128 };

/** All zero before the first use. For one thread at a time. */
struct disk_batch {
    unsigned long context; /* of the kernel; 0: none yet */
};
void disk_batch_fini(struct disk_batch *batch);

struct disk_part {
    uint64_t offset;
    uint8_t *to;
    size_t bytes;
    bool is_read; /* the result */
};

/** Read up to DISK_BATCH_COUNT_MAX parts. Any of them may fail, also because the system does not allow such reads. */
void disk_batch_read(struct disk_batch *batch, int descriptor, struct disk_part *parts, unsigned count);

#endif
