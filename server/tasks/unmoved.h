/* The registers that a transfer could not move (transfer.c). */
#ifndef SERVER_TASKS_UNMOVED_H
#define SERVER_TASKS_UNMOVED_H

#include "client/engine/client.h"
#include "core/register/key.h"
#include "core/register/key_page.h"

/* A transfer records its progress after each page of so many keys. */
enum { TRANSFER_PAGE_KEY_COUNT = 256 };

/** The registers that could not be moved at this attempt of a page. */
struct stuck {
    uint32_t count;
    enum areg_error error; /* these describe the first of them */
    char key[KEY_TEXT_BYTES];
    char detail[256];
};

/** Keys of lost registers, as a page. */
struct lost {
    struct buffer *room; /* NULL until the first one */
    struct bytes_writer writer;
    struct stuck first;
};

void stuck_add(struct stuck *stuck, struct slice key, const struct client_done *done);
/** False: out of memory. */
bool lost_add(struct lost *lost, struct slice key, const struct client_done *done);
/** Whether the job must go no further, so that the lost registers of one more page still fit. */
bool lost_has_enough(const struct lost *lost);

#endif
