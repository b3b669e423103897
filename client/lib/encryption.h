/*
 * A handle's encryption of values. Values are encrypted before the engine gets them, and decrypted
 * after it has delivered them, on the handle's thread and without the hub's lock. The engine, the hosts and all
 * checksums see only ciphertext.
 *
 * The file of keys is read again once a second while it is in use, and before a value is refused, so keys are rotated
 * without a restart. While the file cannot be read, the last keys stay in use.
 */
#ifndef CLIENT_LIB_ENCRYPTION_H
#define CLIENT_LIB_ENCRYPTION_H

#include "client/call/machine.h"
#include "client/lib/value_keys.h"

struct encryption;

/** Errors as for value_keys_read() and cipher_load(). */
enum areg_error encryption_open(struct encryption **encryption, const char *path,
                                char why[VALUE_KEYS_WHY_BYTES]) MUST_USE;
/** With the keys that `model` has now. AREG_ENOMEM. */
enum areg_error encryption_copy(struct encryption **encryption, const struct encryption *model) MUST_USE;
/** Wipes the keys. NULL is allowed. */
void encryption_close(struct encryption *encryption);

/**
 * The form in which `value` (borrowed) is stored in register `key`, counted. `pool` is "" for the pools of the cluster
 * file. AREG_ETOOBIG, AREG_ENOMEM, AREG_EIO.
 */
enum areg_error encryption_seal(struct encryption *encryption, const char *pool, struct slice key, struct slice value,
                                struct slice *stored) MUST_USE;
/** The detail for an error of encryption_seal(), or for any other one; static. */
const char *encryption_sentence(enum areg_error error);
/** Whether plain values are accepted. Then only a GET can tell the size of a value. */
bool encryption_accepts_plain(const struct encryption *encryption);
/**
 * Turn the outcome of a GET or a STAT of the register `key` into the application's: the plaintext and its size, or else
 * AREG_EACCES, AREG_ECORRUPT or AREG_ENOMEM with a detail. The caller drops pieces that are left after an error.
 */
void encryption_reveal(struct encryption *encryption, const char *pool, struct slice key, struct client_done *done);
/** The handle's encryption, for a call that runs on the handle and knows its pool. */
struct value_cipher encryption_cipher(struct areg_client *client);

#endif
