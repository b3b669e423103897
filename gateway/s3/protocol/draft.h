/*
 * A text that one thread prints into memory. A lack of memory shows only at the flush.
 */
#ifndef GATEWAY_S3_PROTOCOL_DRAFT_H
#define GATEWAY_S3_PROTOCOL_DRAFT_H

#include <stdio.h>

/** It must not move while it is open. */
struct draft {
    FILE *file;
    char *at; /* after a flush */
    size_t bytes;
    size_t room_bytes;
    char buffer[512];
};

/** A zeroed or open draft becomes empty. */
bool draft_open(struct draft *draft);
bool draft_flush(struct draft *draft);
void draft_close(struct draft *draft);

#endif
