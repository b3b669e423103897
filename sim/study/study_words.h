/*
 * Parses the changes of a study. The syntax is that of areg-reconfig, except that hosts need no addresses.
 */
#ifndef SIM_STUDY_STUDY_WORDS_H
#define SIM_STUDY_STUDY_WORDS_H

#include "reconfig/plan/change.h"

/** Parse a change such as "replace s2 s6 delta 4". Returns AREG_EINVAL with a message in `why`. */
enum areg_error study_words_read(const char *text, struct change *change, char why[CHANGE_WHY_BYTES]) MUST_USE;
/** The index of the host with this name ("s1" is 0), or UINT32_MAX. */
uint32_t study_words_host(unsigned host_count, const struct host_id *id);

#endif
