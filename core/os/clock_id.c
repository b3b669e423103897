#include "core/os/clock_id.h"

#include "core/os/clock.h"
#include "core/register/key.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINE_BYTES = 64 };

static pthread_once_t once = PTHREAD_ONCE_INIT;
static uint64_t id;
static bool is_shared;

static bool read_first_line(const char *path, char line[LINE_BYTES])
{
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    const bool has_line = fgets(line, LINE_BYTES, file) != NULL;
    fclose(file);
    return has_line;
}

/* The line of the monotonic clock, without its name and spaces, whose form depends on the kernel. */
static bool read_offset(char offset[LINE_BYTES])
{
    struct stat own;
    struct stat of_children;
    char line[LINE_BYTES];
    char seconds[24] = "0";
    char ns[24] = "0";
    bool is_known;
    if (stat("/proc/self/ns/time", &own) != 0) /* A kernel without time namespaces still shows the others. */
        is_known = stat("/proc/self/ns/mnt", &own) == 0;
    else /* The file describes the namespace of this process's children. */
        is_known = stat("/proc/self/ns/time_for_children", &of_children) == 0 && own.st_ino == of_children.st_ino &&
                   read_first_line("/proc/self/timens_offsets", line) &&
                   sscanf(line, "%*s %23s %23s", seconds, ns) == 2;
    snprintf(offset, LINE_BYTES, "%s %s", seconds, ns);
    return is_known;
}

static void find_id(void)
{
    char lines[2][LINE_BYTES] = {{0}};
    is_shared = read_first_line("/proc/sys/kernel/random/boot_id", lines[0]) && read_offset(lines[1]);
    if (!is_shared && getrandom(lines, sizeof lines, GRND_NONBLOCK) != sizeof lines)
        snprintf(lines[1], LINE_BYTES, "%d %llu", getpid(), (unsigned long long)clock_wall_ns());
    id = key_hash(slice_borrow(lines, sizeof lines)) | 1;
}

uint64_t clock_id(void)
{
    pthread_once(&once, find_id);
    return id;
}

bool clock_id_is_shared(void)
{
    pthread_once(&once, find_id);
    return is_shared;
}
