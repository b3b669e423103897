/* The pages of keys that an operation collects from members, and their merge. Functions fail with AREG_ENOMEM only. */
#ifndef CLIENT_ENGINE_LISTING_H
#define CLIENT_ENGINE_LISTING_H

#include "client/engine/engine.h"

/** Fill in the fields that only a CLIENT_LIST has. */
enum areg_error listing_submit(struct operation *operation, const struct client_op *op) MUST_USE;
/** Add the pages of the operation's ask to those that it has collected. */
enum areg_error listing_keep(struct operation *operation) MUST_USE;
void listing_drop_pages(struct operation *operation);
/** Merge pages of several members into `outcome`, deleted registers too if `shows_deleted`. */
enum areg_error listing_merge(const struct listing_page *pages, unsigned page_count, bool shows_deleted,
                              uint32_t key_count_max, struct client_done *outcome) MUST_USE;
/**
 * Merge the operation's pages into its outcome, and mark the keys that need a read. With `*must_ask_all` there is no
 * outcome, and the listing has to begin again.
 */
enum areg_error listing_merge_for_application(struct operation *operation, bool *must_ask_all) MUST_USE;
/** Merge for a worker, into the operation's outcome: the keys of its parts, and the values that it wants. */
enum areg_error listing_merge_parts(struct operation *operation, unsigned page_count) MUST_USE;

#endif
