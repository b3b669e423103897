/* Prints a frame of areg-reconfig top: as lines that fit a screen, as plain text, or as JSON. */
#ifndef RECONFIG_CLI_PRINT_TOP_PRINT_H
#define RECONFIG_CLI_PRINT_TOP_PRINT_H

#include "core/text/json_writer.h"
#include "reconfig/cli/print/terminal.h"
#include "reconfig/run/status/top_frame.h"

#include <stdio.h>

struct top_window {
    struct terminal_size size; /* zeroed: plain text, of which nothing is cut off */
    bool has_colours;
    const char *status_command; /* for the footer, with the seeds and settings; may be NULL */
    unsigned first_host;        /* to scroll; top_print() brings it into range */
    unsigned host_count;        /* set by top_print(): how many are shown */
};

void top_print(FILE *to, const struct top_frame *frame, struct top_window *window);
/** One line. */
void top_print_json(FILE *to, const struct top_frame *frame);
/** Its space, rates and latencies, as members of an object. */
void top_print_figures_json(struct json_writer *json, const struct top_host *host);

#endif
