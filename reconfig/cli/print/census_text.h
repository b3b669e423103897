/* Prints which values lack fragments or are lost, and when hosts were last scrubbed. */
#ifndef RECONFIG_CLI_PRINT_CENSUS_TEXT_H
#define RECONFIG_CLI_PRINT_CENSUS_TEXT_H

#include "core/text/json_writer.h"
#include "reconfig/health/census.h"

/** The line "data: ..." and its details. `is_verbose`: also name the registers that are not lost. */
void census_print(FILE *to, const struct cluster_view *view, const struct census *census, bool is_verbose);
/** The line "scrub: ..."; nothing if no member checks its data. */
void census_print_scrubs(FILE *to, const struct cluster_view *view);
/** The member "data". */
void census_print_json(struct json_writer *json, const struct cluster_view *view, const struct census *census);
/** What one host lacks: `{"damaged":0,...}`. */
void lack_print_json(struct json_writer *json, const char *name, struct lack lack);

#endif
