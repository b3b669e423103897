/*
 * The series `process_*`, which every program that Prometheus scrapes has under the same names.
 */
#ifndef NET_DAEMON_PROCESS_SERIES_H
#define NET_DAEMON_PROCESS_SERIES_H

#include <dirent.h>
#include <stdio.h>

/** The files of /proc stay open, because their figures matter most when no descriptor is left. */
struct process_series {
    double start_s;   /* since 1970 */
    int memory_fd;    /* -1: there is no /proc, and its series are left out */
    DIR *descriptors; /* NULL: the same */
};

void process_series_open(struct process_series *series);
void process_series_close(struct process_series *series);
void process_series_print(FILE *to, struct process_series *series);

#endif
