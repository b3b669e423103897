/* The identity of the clock behind clock_now_ns(). Times of two processes can be compared if their ids are equal. */
#ifndef CORE_OS_CLOCK_ID_H
#define CORE_OS_CLOCK_ID_H

#include <stdint.h>

/** A hash of the kernel's boot id and of the time namespace's offset. Never 0. */
uint64_t clock_id(void);
/** False if /proc does not show these two. The id is then random, and no other process has it. */
bool clock_id_is_shared(void);

#endif
