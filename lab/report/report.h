/*
 * Calls the Python program python/areg_lab, which makes plots, HTML reports and comparisons from the CSV files of runs.
 * Plots need matplotlib.
 */
#ifndef LAB_REPORT_REPORT_H
#define LAB_REPORT_REPORT_H

struct report_order {
    const char *const *run_dirs;
    unsigned run_count;
    bool has_plots;        /* write plots/NN-KIND.svg and .pdf of each run */
    const char *html_path; /* write one page about all runs here; NULL: no page */
};

/**
 * Draw the plots listed in each run's experiment.cfg, or default plots if it lists none.
 *
 * A plot that cannot be drawn is reported, and replaced by a message in the page; the other plots are still drawn. If a
 * run cannot be read, the page is left unchanged.
 *
 * Prints its own errors and returns the exit code: EXIT_CODE_UNAVAILABLE if Python or matplotlib is missing.
 */
int report_write(const struct report_order *order);

/**
 * Run the Python program with the arguments `words`, which end with NULL, and return its exit code. `input_fd` becomes
 * its stdin; -1: /dev/null.
 */
int report_run_program(const char *const *words, int input_fd);

#endif
