/* Resources used so far by the load generator, the servers and the whole machine, from /proc and /sys. */
#ifndef TESTS_PEERS_USAGE_H
#define TESTS_PEERS_USAGE_H

#include <sys/types.h>

struct usage {
    double at_s;
    double client_s, server_user_s, server_system_s; /* CPU time */
    double kernel_s;  /* of kernel threads, which write back and journal for the servers */
    double foreign_s; /* of all other processes */
    double stolen_s;  /* by the hypervisor */
    double disk_bytes, disk_write_count, disk_flush_count;
    double server_written_bytes, loopback_bytes;
    double rss_kib, rss_peak_kib; /* of all servers */
};

double usage_now_s(void);
/**
 * `server_pids` is separated by commas; `client_pids`, the clients beside this process, ends with 0. Disk figures are
 * those of the device with `data_dir`, or 0 if there is none.
 */
struct usage usage_read(const char *server_pids, const pid_t *client_pids, const char *data_dir);
/** Print the difference as JSON members, each followed by a comma. */
void usage_print(const struct usage *before, const struct usage *after, double operation_count);

#endif
