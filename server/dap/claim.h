/*
 * What a member of a decided configuration does besides its DAP: it gives and keeps promises
 * (docs/internals/protocol.md, "Decided pools"). `reply->next` must be filled in already, since a member that knows a
 * successor is closed. The functions fail only with errors of the store.
 */
#ifndef SERVER_DAP_CLAIM_H
#define SERVER_DAP_CLAIM_H

#include "server/dap/answer.h"

/** The register's promise. Storing a tag also promises it. */
struct tag claim_promised(const struct seat *seat, const struct stored_register *held);
/** The ballot that a member may promise, if it would otherwise give this reply; zero: none. */
struct tag claim_choose(const struct claim *claim, const struct data_reply *shown);
/**
 * Store the promise if the rules allow it; `*ballot` is zero if they do not. Unless `reply->status` changes, the caller
 * then answers with the list.
 */
enum areg_error claim_promise(const struct seat *seat, const struct request *request, struct reply *reply,
                              struct tag *ballot) MUST_USE;
/** Set `reply->status` to REPLY_OVERTAKEN if this put must not be stored, also by the test of a direct put. */
enum areg_error claim_guard_put(const struct seat *seat, const struct request *request, struct reply *reply) MUST_USE;

#endif
