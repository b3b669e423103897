/*
 * Reads the `plots` of an experiment file:
 *
 *     plots = ( { kind = "lines"; title = "..."; x = "value_bytes"; y = "p50_us"; series = "op,code";
 *                 bound = "bound_latency_us"; op = "read"; log_x = true; log_y = true; }, ... );
 *
 * `x`, `y` and `bound` name columns. `series` lists the columns that distinguish lines; other varying settings become
 * panels of the figure. `op` selects one kind of operation, and `x_label` names the axis. Only `kind` is required, and
 * `x` for lines and bars.
 */
#ifndef LAB_REPORT_FIGURE_SPEC_H
#define LAB_REPORT_FIGURE_SPEC_H

#include "core/cli/conf.h"

/**
 * Convert the `plots` of an open file to a JSON list, with defaults filled in. The caller frees it.
 *
 * Returns AREG_EINVAL (`why` is "FILE:LINE: sentence"), AREG_ENOMEM.
 */
enum areg_error figure_specs_read(const config_setting_t *root, char **json, char why[CONF_WHY_BYTES]) MUST_USE;

#endif
