#include "server/daemon/cores.h"

#include "core/os/cgroup.h"
#include "core/os/clock.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

/* Threads that run or could run, on the whole machine; 0 if that is not known. */
static int runnable_count(void)
{
    const int fd = open("/proc/loadavg", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    char text[128];
    const ssize_t bytes = read(fd, text, sizeof text - 1);
    close(fd);
    text[bytes > 0 ? bytes : 0] = 0;
    int count;
    return sscanf(text, "%*f %*f %*f %d/", &count) == 1 ? count : 0;
}

unsigned cores_count(void)
{
    static atomic_uint count;
    if (atomic_load(&count) == 0)
        atomic_store(&count, cgroup_core_count());
    return atomic_load(&count);
}

bool cores_are_short(void)
{
    /* Cached, because the check takes ten microseconds. */
    static atomic_uint_least64_t asked_ns;
    static atomic_bool are_short;
    const uint64_t now_ns = clock_now_ns();
    if (now_ns >= atomic_load(&asked_ns) + 1000000) {
        atomic_store(&asked_ns, now_ns);
        atomic_store(&are_short, runnable_count() > 2 * (int)cores_count());
    }
    return atomic_load(&are_short);
}
