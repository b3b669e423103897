/* The largest serial number of a map that a host has seen. It refuses proposers with smaller ones. */
#ifndef SERVER_DAP_SERIAL_H
#define SERVER_DAP_SERIAL_H

#include "server/store/store.h"

/** 0: the host has seen no map. */
enum areg_error serial_get(struct store_txn *txn, uint64_t *serial) MUST_USE;
/** Store `serial`, if it is larger than the stored one. */
enum areg_error serial_raise(struct store_txn *txn, uint64_t serial) MUST_USE;

#endif
