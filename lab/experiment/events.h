/* The `events` of an experiment file: host failures and reconfigurations during a trial. */
#ifndef LAB_EXPERIMENT_EVENTS_H
#define LAB_EXPERIMENT_EVENTS_H

#include "core/cli/conf.h"
#include "lab/experiment/trial.h"

/** An event that the simulator does not have: `words` are flags of areg-reconfig autopilot. */
#define EVENT_AUTOPILOT ((enum study_event_kind)(STUDY_RECONFIGURE + 1))
unsigned events_count_autopilots(const struct trial *trial);

/** Read the list `events` of a file, if there is one, into `trial`. AREG_EINVAL: "FILE:LINE: sentence". */
enum areg_error events_load(const config_setting_t *root, struct trial *trial, char why[CONF_WHY_BYTES]) MUST_USE;

/** The number of a host: s1 is 1; 0 if `id` is not of that form, or past TRIAL_HOST_MAX. */
unsigned event_host_number(const char *id);
/** The highest number of a host that any reconfiguration adds; 0 if none adds a host. */
unsigned events_host_max(const struct trial *trial);

/** If the event is a reconfiguration, update `code` and `delta` as if it had succeeded. */
void event_change_code(const struct trial_event *event, struct code *code, unsigned *delta);

/** "kill", "reconfigure". */
const char *event_kind_name(enum study_event_kind kind);
/** "kill s2", "reconfigure recode rs:5,3". */
const char *event_print(const struct trial_event *event, char text[TRIAL_NOTE_BYTES]);

#endif
