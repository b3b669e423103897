/*
 * A packet out of the bytes of a fuzzer: a count of frames (modulo 8), two bytes for the size of each, and the header
 * without its seal, which no fuzzer would ever guess: it is put there. The frames are full of zeroes; their checksums
 * are no secret, but those that match stand in the corpus.
 */
#ifndef TESTS_FUZZ_PACKET_H
#define TESTS_FUZZ_PACKET_H

#include "net/wire/packet.h"

/** Every slice has a reference, as it has in a packet that arrived: packet_fini(). */
void fuzz_packet(const uint8_t *at, size_t bytes, struct packet *packet);

/**
 * Write again what can be read of a packet, and that once more. Fails unless both are the same, byte for byte.
 *
 * @copy  Reads the next message, checks it, and writes it again. Errors: those of packet_next_request() and
 *        packet_next_reply().
 */
void fuzz_rewrite(const uint8_t *at, size_t bytes,
                  enum areg_error (*copy)(struct packet_reader *from, struct packet_writer *to));

#endif
