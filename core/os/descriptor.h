/*
 * Keeps the library's descriptors above 2. An application that has closed its stderr and still writes to it must not
 * write into one of ours.
 */
#ifndef CORE_OS_DESCRIPTOR_H
#define CORE_OS_DESCRIPTOR_H

/**
 * Returns `fd`, or, if it is 0, 1 or 2, closes it and returns a higher duplicate. -1 with errno, also if `fd` is -1.
 */
int descriptor_above_stderr(int fd);

#endif
