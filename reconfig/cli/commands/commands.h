/* The commands of areg-reconfig. Each finds its struct admin in `call->own`. */
#ifndef RECONFIG_CLI_COMMANDS_COMMANDS_H
#define RECONFIG_CLI_COMMANDS_COMMANDS_H

#include "reconfig/cli/edit_flags.h"

extern const struct command command_advise;
extern const struct command command_allow;
extern const struct command command_apply;
extern const struct command command_auto_rebuild;
extern const struct command command_autopilot;
extern const struct command command_history;
extern const struct command command_host;
extern const struct command command_init;
extern const struct command command_init_host;
extern const struct command command_keygen;
extern const struct command command_ok_to_stop;
extern const struct command command_pause;
extern const struct command command_plan;
extern const struct command command_pool;
extern const struct command command_progress;
extern const struct command command_repair;
extern const struct command command_replace;
extern const struct command command_rescue;
extern const struct command command_restore;
extern const struct command command_resume;
extern const struct command command_rotate;
extern const struct command command_scrub;
extern const struct command command_secure;
extern const struct command command_seeds;
extern const struct command command_status;
extern const struct command command_throttle;
extern const struct command command_top;
extern const struct command command_undo;

/** The commands host and pool after their flags are parsed, for plan, too. `words` begin after the command's name. */
enum exit_code host_words_run(struct admin *admin, const char *const *words, unsigned count, struct edit_flags *flags);
enum exit_code pool_words_run(struct admin *admin, const char *const *words, unsigned count, struct edit_flags *flags);
/** The same for apply, undo and host move. */
enum exit_code apply_run(struct admin *admin, struct edit_flags *flags);
/** plan rescue, which parses the flags of rescue itself. */
enum exit_code rescue_plan_run(struct call *call);

#endif
