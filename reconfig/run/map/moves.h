/* Hosts at new addresses: the words of "host move", the setting `moved`, and the checks of such addresses. */
#ifndef RECONFIG_RUN_MAP_MOVES_H
#define RECONFIG_RUN_MAP_MOVES_H

#include "reconfig/run/admin.h"
#include "reconfig/run/change/proposal.h"

/** Like admin_look(), but with the new addresses that the change names, if each of them leads to its host. */
enum exit_code moves_look(struct admin *admin, const struct change *change, struct shards *shards) MUST_USE;
/** Give the members the addresses at which this program looks for them. Returns whether any address has changed. */
bool moves_apply(const struct admin *admin, struct config *config);
/** Add the problems of the addresses in the plans. `list` is the hosts' allow-list, or NULL. */
void moves_check(const struct admin *admin, const struct shards *shards, const struct proposal *proposal,
                 const struct allow_list *list, struct problems *problems);
/** Complete the hosts' compactions in the selected shards. With new addresses, which resume would lack, any change. */
enum exit_code moves_finish_pending(struct admin *admin, const struct change *change, struct shards *shards) MUST_USE;
/** After a change with new addresses has ended with `code`, tell the admin's next steps. */
void moves_advise(const struct admin *admin, const struct change *change, enum exit_code code);

#endif
