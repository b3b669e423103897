/*
 * The headroom on a file system that cannot reserve space, such as ZFS. There each write needs free space, even an
 * overwrite. So the file "ballast" holds some space with random bytes, and gives it up when the disk is full.
 *
 * Any thread may call these functions. A failure only leaves less headroom, and is ignored.
 */
#ifndef SERVER_STORE_STORE_LMDB_BALLAST_H
#define SERVER_STORE_STORE_LMDB_BALLAST_H

#include "server/store/backend.h"

#define BALLAST_NAME "ballast"
enum { BALLAST_BYTES = 2 * HEADROOM_BYTES };

/** Empty the file if the disk is nearly full. */
void ballast_release(int directory);
/** The same; or fill the file, if the disk has room for twice as much. */
void ballast_adjust(int directory);

#endif
