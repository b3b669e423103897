/*
 * The floor is not a store. It moves the bytes of an [n,k] quorum register over plain TCP, without recovery, checksums
 * or support for concurrent writes of one key. A message is this header, followed by the fragment.
 */
#ifndef TESTS_PEERS_FLOOR_H
#define TESTS_PEERS_FLOOR_H

#include "backend.h"

enum floor_kind { FLOOR_GET_TAG = 1, FLOOR_PUT_DATA, FLOOR_GET_DATA };

struct floor_header {
    uint64_t round; /* a reply repeats that of its request */
    uint64_t tag;
    enum floor_kind kind;
    uint32_t fragment_bytes;
    char key[KEY_BYTES_MAX];
};

#endif
