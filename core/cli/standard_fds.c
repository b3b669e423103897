#include "core/cli/standard_fds.h"

#include <fcntl.h>
#include <unistd.h>

void standard_fds_reserve(void)
{
    /* open() returns the lowest free descriptor. Stdin is opened for writing only, the others for reading only, so that
     * using them fails. If /dev/null cannot be opened, they stay closed. */
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) < 0)
            return;
}
