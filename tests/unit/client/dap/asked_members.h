/*
 * A question to the members of a configuration, which answer as the case says.
 */
#ifndef TESTS_ASKED_MEMBERS_H
#define TESTS_ASKED_MEMBERS_H

#include "client/dap/config.h"

#define MS UINT64_C(1000000)
#define HEDGE_NS (10 * MS)

extern struct config config;
extern struct slice successor;
extern struct codec *codec;
extern struct config_question question;
extern struct ask ask;
extern struct reply reply;
extern uint64_t now_ns;
extern struct request sent[MEMBER_COUNT_MAX]; /* the last one to each member */

void open_members(const char *code);
void close_members(void);
void begin(enum ask_kind kind);
struct voters take(void);

/** A reply of the ask's kind, to be filled in and given. */
struct reply *blank(void);
void give(unsigned member_index);
void answer(unsigned member_index);
void refuse(unsigned member_index, enum reply_status status);
void pass(uint64_t ns);

#endif
