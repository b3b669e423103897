/*
 * A deterministic stand-in for the encryption of values. It adds as many bytes as the real one, and binds a value to
 * its key.
 */
#ifndef SIM_SUBJECTS_CIPHER_H
#define SIM_SUBJECTS_CIPHER_H

#include "client/call/machine.h"

/** Any `arg` but NULL turns it on. */
struct value_cipher sim_cipher(void *arg);

#endif
