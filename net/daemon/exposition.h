/*
 * Prints metrics in the text format of Prometheus, version 0.0.4. All samples of a family must follow its header.
 */
#ifndef NET_DAEMON_EXPOSITION_H
#define NET_DAEMON_EXPOSITION_H

#include "core/base/latency.h"

#include <stdio.h>

#define EXPOSITION_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"

enum { EXPOSITION_NAME_BYTES = 96 };

enum family_type { FAMILY_COUNTER, FAMILY_GAUGE, FAMILY_HISTOGRAM };

/** `value` may be any text. If it is not UTF-8, its bytes above 127 are printed as U+FFFD. */
struct label {
    const char *name;
    const char *value;
};

/** A list of labels, as an argument: LABELS({"pool", name}, {"state", "paused"}). */
#define LABELS(...) ((const struct label[]){__VA_ARGS__, {0}})

void exposition_family(FILE *to, const char *name, enum family_type type, const char *help);
/** `labels` is NULL, or ends with a label that has no name. */
void exposition_sample(FILE *to, const char *name, const struct label *labels, double value);
/** All samples of a histogram, in seconds. `label` may be zeroed. */
void exposition_latency(FILE *to, const char *name, struct label label, const struct latency *latency);

#endif
