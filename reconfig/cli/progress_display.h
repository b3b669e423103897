/* Shows the progress of transfers on stderr: as a bar on a terminal, and otherwise as one line a second. */
#ifndef RECONFIG_CLI_PROGRESS_DISPLAY_H
#define RECONFIG_CLI_PROGRESS_DISPLAY_H

#include "client/cli/program.h"
#include "reconfig/cli/time_left.h"
#include "reconfig/run/change/runs.h"
#include "reconfig/run/recovery/scrubbing.h"

/** Its fields are private. */
struct progress_display {
    const struct call *call;
    double register_count;
    bool has_bar;          /* show a progress bar instead of lines */
    bool is_bar_shown;     /* the bar is on the screen now */
    uint64_t bytes_per_s;  /* the rate limit */
    uint64_t begun_ns;     /* of the command, or of that limit */
    struct work_done base; /* speed is measured from here */
    uint64_t told_ns;      /* when progress was last printed */
};

/** `register_count` is the estimated number of registers to move; 0: unknown. */
void progress_display_init(struct progress_display *display, const struct call *call, double register_count);
/** Show the progress, if that is due. */
void progress_display_show(struct progress_display *display, const struct runs *runs);
/** Show the progress of a scrub or a repair, but only on a terminal. */
void progress_display_show_scrubbing(struct progress_display *display, const struct scrubbing *scrubbing);
/** Take the bar off the screen, before other output. */
void progress_display_hide(struct progress_display *display);

#endif
