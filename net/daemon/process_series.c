#include "net/daemon/process_series.h"

#include "core/os/clock.h"
#include "net/daemon/exposition.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

void process_series_open(struct process_series *series)
{
    series->start_s = (double)clock_wall_ns() / 1e9;
    series->memory_fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    series->descriptors = opendir("/proc/self/fd");
}

void process_series_close(struct process_series *series)
{
    if (series->memory_fd >= 0)
        close(series->memory_fd);
    if (series->descriptors)
        closedir(series->descriptors);
}

static void print_gauge(FILE *to, const char *name, double value, const char *help)
{
    exposition_family(to, name, FAMILY_GAUGE, help);
    exposition_sample(to, name, NULL, value);
}

static void print_memory(FILE *to, int memory_fd)
{
    char text[128] = "";
    if (pread(memory_fd, text, sizeof text - 1, 0) <= 0)
        return;
    char *rest;
    const double page_bytes = (double)sysconf(_SC_PAGESIZE);
    print_gauge(to, "process_virtual_memory_bytes", strtod(text, &rest) * page_bytes, "size of the address space");
    print_gauge(to, "process_resident_memory_bytes", strtod(rest, NULL) * page_bytes,
                "resident memory, including the mapped part of the disk cache");
}

static double count_descriptors(DIR *descriptors)
{
    struct stat folder;
    if (fstat(dirfd(descriptors), &folder) == 0 && folder.st_size > 0)
        return (double)folder.st_size; /* since Linux 6.2 */
    unsigned count = 0;
    rewinddir(descriptors);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): one thread reads this stream
    for (const struct dirent *entry; (entry = readdir(descriptors));)
        count += entry->d_name[0] != '.';
    return count;
}

void process_series_print(FILE *to, struct process_series *series)
{
    static const char CPU[] = "process_cpu_seconds_total";
    struct rlimit limit;
    exposition_family(to, CPU, FAMILY_COUNTER, "user and system CPU time");
    exposition_sample(to, CPU, NULL, (double)clock_read_ns(CLOCK_PROCESS_CPUTIME_ID) / 1e9);
    print_gauge(to, "process_start_time_seconds", series->start_s, "time of the start, since 1970");
    print_memory(to, series->memory_fd);
    if (series->descriptors)
        print_gauge(to, "process_open_fds", count_descriptors(series->descriptors), "open file descriptors");
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        print_gauge(to, "process_max_fds", (double)limit.rlim_cur, "limit on open file descriptors");
}
