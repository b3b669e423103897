/*
 * The askers of "ldr:3,3" and its six members.
 */
#ifndef TESTS_LDR_ASKS_H
#define TESTS_LDR_ASKS_H

#include "tests/unit/fixture/asks.h"

/* Of "ldr:3,3": members 0 to 2 are directories, 3 to 5 are replicas. */
enum { A, B, C, X, Y, Z };

enum { READER, WRITER, OTHER };
enum { VALUE_BYTES = 24 };

#define ALL voters_all(6)

struct voters these(unsigned first, unsigned second, unsigned third);
struct voters but(unsigned member);

/** Values of 24 bytes. */
struct tag nth_tag(unsigned number);
void put(struct tag tag, struct voters members);

/** Its value is on these replicas, and these directories know it; then its writer is gone for good. */
void leave(struct tag tag, struct voters replicas, struct voters directories);
unsigned sent_to(struct voters members, enum message_kind kind);
struct voters listed_by(struct tag tag);
void assert_read(struct tag tag);
struct traffic spend(void);

#endif
