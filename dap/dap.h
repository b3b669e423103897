/*
 * The table of data-access primitives (DAPs), each with an asking and an answering half. Most new codes reuse a DAP
 * with their own quorums [core/code.h]. A new DAP adds its two files and a line in dap.c. No code outside this folder
 * depends on which DAP is in use.
 */
#ifndef DAP_DAP_H
#define DAP_DAP_H

#include "dap/answer.h"
#include "dap/ask.h"

struct dap {
    enum dap_kind kind;
    const struct dap_ask *ask;
    const struct dap_answer *answer;
};

/** NULL for a code that this build does not know. */
const struct dap *dap_of(struct code code);

#endif
