#include "server/store/disk_batch.h"

#include "core/base/check.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

/* This waits for reads that are still running. */
void disk_batch_fini(struct disk_batch *batch)
{
    if (batch->context != 0)
        syscall(SYS_io_destroy, batch->context);
    batch->context = 0;
}

void disk_batch_read(struct disk_batch *batch, int descriptor, struct disk_part *parts, unsigned count)
{
    struct iocb reads[DISK_BATCH_COUNT_MAX];
    struct iocb *queue[DISK_BATCH_COUNT_MAX];
    struct io_event events[DISK_BATCH_COUNT_MAX];
    CHECK(count <= DISK_BATCH_COUNT_MAX);
    for (unsigned i = 0; i < count; i++) {
        parts[i].is_read = false;
        reads[i] = (struct iocb){.aio_data = i,
                                 .aio_lio_opcode = IOCB_CMD_PREAD,
                                 .aio_fildes = (uint32_t)descriptor,
                                 .aio_buf = (uintptr_t)parts[i].to,
                                 .aio_nbytes = parts[i].bytes,
                                 .aio_offset = (int64_t)parts[i].offset};
        queue[i] = &reads[i];
    }
    if (count == 0 || (batch->context == 0 && syscall(SYS_io_setup, DISK_BATCH_COUNT_MAX, &batch->context) != 0))
        return;
    for (long running_count = syscall(SYS_io_submit, batch->context, (long)count, queue); running_count > 0;) {
        const long done_count = syscall(SYS_io_getevents, batch->context, running_count, running_count, events, NULL);
        if (done_count < 0 && errno != EINTR) {
            disk_batch_fini(batch);
            return;
        }
        for (long i = 0; i < done_count; i++, running_count--)
            parts[events[i].data].is_read = events[i].res == (int64_t)parts[events[i].data].bytes;
    }
}
