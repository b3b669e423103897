/* The setting storage.mount: a disk that is not mounted must not look like a new, empty one. */
#ifndef SERVER_DAEMON_MOUNT_H
#define SERVER_DAEMON_MOUNT_H

#include "core/text/why.h"

/**
 * Check that a file system is mounted on `point`, and that `data` is there, or would be created there. Otherwise
 * AREG_EIO, or AREG_EINVAL if the two settings contradict each other.
 */
enum areg_error mount_check(const char *point, const char *data, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Whether the data directory is missing at its path, as after its disk was unmounted or changed. */
bool mount_lacks_data(const char *data);

#endif
