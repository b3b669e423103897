/*
 * The named settings of a trial, as given in the file, by a sweep or with --set. One table holds each setting's name,
 * range and field. Values always arrive as text, such as "64KiB", and are validated in one place.
 */
#ifndef LAB_EXPERIMENT_SETTINGS_H
#define LAB_EXPERIMENT_SETTINGS_H

#include "lab/experiment/trial.h"

enum {
    SETTING_NAME_BYTES = 32,  /* "workload.readers" */
    SETTING_VALUE_BYTES = 32, /* "zipf:0.99" */
    SETTING_COUNT_MAX = 64,
};

/** Fill in the default of every setting. */
void settings_defaults(struct trial *trial);

/**
 * Set the setting `name`, such as "workload.value", from `text`. Returns AREG_ENOTFOUND for an unknown name, with a
 * suggestion in `why`, or AREG_EINVAL for an invalid value. After an error the trial is unchanged.
 */
enum areg_error setting_apply(struct trial *trial, const char *name, const char *text,
                              char why[WHY_TEXT_BYTES]) MUST_USE;
/** The setting of the workload that "groups.NAME.keys" replaces: "workload.keys". Any other name is returned as it is.
 */
const char *setting_outside_group(const char *name, char text[SETTING_NAME_BYTES]);
/** Replace the workload by that of group `index` < trial_load_count(). */
void settings_enter_group(struct trial *trial, unsigned index);
/** Whether there is a setting of this name. */
bool setting_exists(const char *name);
/** List the settings that begin with `prefix`, such as "cluster.", without it. Ends with a NULL; returns `names`. */
const char *const *settings_in(const char *prefix, const char *names[SETTING_COUNT_MAX]);

/**
 * Fill in the defaults that depend on other settings, and check that the settings are consistent with each other.
 * Returns AREG_EINVAL with a message.
 */
enum areg_error settings_settle(struct trial *trial, char why[WHY_TEXT_BYTES]) MUST_USE;

#endif
