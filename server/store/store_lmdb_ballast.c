#include "server/store/store_lmdb_ballast.h"

#include "server/store/fragment_file.h"

#include <fcntl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FREE_BYTES_MIN = HEADROOM_BYTES / 2, FREE_BYTES_TO_FILL = 2 * BALLAST_BYTES, PART_BYTES = 16 << 10 };

void ballast_release(int directory)
{
    uint64_t free_bytes;
    struct stat status;
    if (disk_free_bytes(directory, &free_bytes) != 0 || free_bytes >= FREE_BYTES_MIN)
        return;
    const int file = openat(directory, BALLAST_NAME, O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return;
    if (fstat(file, &status) == 0 && status.st_size > 0)
        (void)!ftruncate(file, 0);
    close(file);
}

/* Zeroes would be compressed. Appending leaves no hole if another thread empties the file meanwhile. */
static void ballast_fill(int directory)
{
    uint8_t part[PART_BYTES];
    struct stat status;
    const int file = openat(directory, BALLAST_NAME, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (file < 0)
        return;
    while (fstat(file, &status) == 0 && status.st_size < BALLAST_BYTES &&
           getrandom(part, sizeof part, 0) == sizeof part && write(file, part, sizeof part) > 0)
        continue;
    close(file);
}

void ballast_adjust(int directory)
{
    uint64_t free_bytes;
    if (disk_free_bytes(directory, &free_bytes) == 0 && free_bytes >= FREE_BYTES_TO_FILL)
        ballast_fill(directory);
    else
        ballast_release(directory);
}
