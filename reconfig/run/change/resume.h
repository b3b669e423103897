/* `resume`: complete all pending changes. With a map hosts do that, and the command ends a pause and waits. */
#ifndef RECONFIG_RUN_CHANGE_RESUME_H
#define RECONFIG_RUN_CHANGE_RESUME_H

#include "reconfig/run/change/workers.h"

/** `pace` ends a pause, and may set a rate. */
enum exit_code resume_run(struct admin *admin, struct pace pace) MUST_USE;
/** Its last step without a map: complete the pending changes of the selected shards. */
enum exit_code resume_pending(struct admin *admin, struct shards *shards);

#endif
