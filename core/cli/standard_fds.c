#include "core/cli/standard_fds.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void standard_fds_reserve(void)
{
    /* open() returns the lowest free descriptor. Stdin is opened for writing only, the others for reading only, so that
     * using them fails. If /dev/null cannot be opened, they stay closed. */
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) < 0)
            return;
}

int standard_fds_finish(const char *program_name, enum exit_code code)
{
    const bool has_failed = ferror(stdout); /* an earlier write failed, and its errno is lost */
    if (fflush(stdout) == 0 && !has_failed)
        return (int)code;
    fprintf(stderr, "%s: stdout: %s\n", program_name, has_failed ? "not all of it could be written" : strerror(errno));
    return (int)(code ? code : EXIT_CODE_ERROR);
}
