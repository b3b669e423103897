/*
 * Values as the user of the library holds them: counted, in up to AREG_PIECES_MAX pieces, readable on any thread.
 *
 * A value never changes once it has been read from a host or submitted to be written.
 */
#ifndef CLIENT_LIB_VALUE_H
#define CLIENT_LIB_VALUE_H

#include "core/base/buffer.h"

#include <areg.h>

/**
 * Make a value from the pieces of a read, leaving out empty ones. Returns NULL if out of memory. Takes the pieces'
 * references either way.
 */
struct areg_value *value_of_pieces(struct slice *pieces, unsigned piece_count);

/** An empty value with room for value_set_piece(), which cannot fail then. NULL if out of memory. */
struct areg_value *value_create_empty(void);
/** `piece` is counted, and is referenced. */
void value_set_piece(struct areg_value *value, struct slice piece);
/** Free a value and set it to NULL; also for cleanup attributes. */
void value_drop(struct areg_value **value);

/**
 * All bytes as one slice, lent by the value. If it has several pieces, they are joined first. From now on the value
 * counts as submitted: areg_value_data_mutable() refuses it. Returns AREG_OK or AREG_ENOMEM.
 */
enum areg_error value_to_write(struct areg_value *value, struct slice *bytes);

/**
 * No code of the application may run while this thread holds the hub's lock. So between these two calls, which may be
 * nested, memory that was lent to areg_value_wrap() is not given back; the last value_release() does it.
 */
void value_hold(void);
void value_release(void);
/** Whether this thread is between value_hold() and value_release(). */
bool value_is_held(void);
/** Whether this thread has memory waiting to be given back. */
bool value_has_held(void);
/** Give that memory back now. The lock must not be held. */
void value_give_back(void);
/** Whether this thread is inside the application's free function for such memory. */
bool value_is_giving_back(void);

#endif
