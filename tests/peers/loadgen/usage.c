#include "usage.h"

#include <dirent.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

enum { TEXT_BYTES = 8192, KTHREADD_PID = 2, SECTOR_BYTES = 512 };
/* Columns of /proc/PID/stat after the name, of /proc/stat, of a block device's stat, and of /proc/net/dev. */
enum { PROCESS_PARENT = 1, PROCESS_USER = 11, PROCESS_SYSTEM = 12 };
enum { CPU_IDLE = 3, CPU_IOWAIT = 4, CPU_STEAL = 7 };
enum { DISK_WRITES = 4, DISK_SECTORS = 6, DISK_FLUSHES = 15 };
enum { NET_SENT_BYTES = 8 };

static double clock_s(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec + now.tv_nsec * 1e-9;
}

double usage_now_s(void)
{
    return clock_s(CLOCK_MONOTONIC);
}

static bool read_text(const char *path, char text[TEXT_BYTES])
{
    text[0] = '\0';
    FILE *file = fopen(path, "r");
    if (!file)
        return false;
    text[fread(text, 1, TEXT_BYTES - 1, file)] = '\0';
    fclose(file);
    return true;
}

static bool read_process(int pid, const char *name, char text[TEXT_BYTES])
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    return read_text(path, text);
}

/* The number in a column after `label`; 0 if there is none. */
static double column(const char *text, const char *label, unsigned index)
{
    const char *at = strstr(text, label);
    if (!at)
        return 0;
    for (at += strlen(label); index > 0; index--) {
        at += strspn(at, " ");
        at += strcspn(at, " ");
    }
    return atof(at);
}

static double seconds(double tick_count)
{
    return tick_count / sysconf(_SC_CLK_TCK);
}

static void add_server(struct usage *usage, int pid)
{
    char text[TEXT_BYTES];
    if (!read_process(pid, "stat", text))
        errx(2, "server process %d is gone", pid);
    usage->server_user_s += seconds(column(text, ") ", PROCESS_USER));
    usage->server_system_s += seconds(column(text, ") ", PROCESS_SYSTEM));
    read_process(pid, "io", text);
    usage->server_written_bytes += column(text, "\nwrite_bytes:", 0);
    read_process(pid, "status", text);
    usage->rss_kib += column(text, "VmRSS:", 0);
    usage->rss_peak_kib += column(text, "VmHWM:", 0);
}

static void add_kernel_threads(struct usage *usage)
{
    char text[TEXT_BYTES];
    DIR *folder = opendir("/proc");
    if (!folder)
        err(2, "/proc");
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        const int pid = atoi(entry->d_name);
        if (pid > 0 && read_process(pid, "stat", text) && column(text, ") ", PROCESS_PARENT) == KTHREADD_PID)
            usage->kernel_s += seconds(column(text, ") ", PROCESS_USER) + column(text, ") ", PROCESS_SYSTEM));
    }
    closedir(folder);
}

static void add_disk(struct usage *usage, const char *data_dir)
{
    char path[64], text[TEXT_BYTES];
    struct stat status;
    if (stat(data_dir, &status) != 0)
        return;
    snprintf(path, sizeof path, "/sys/dev/block/%u:%u/stat", major(status.st_dev), minor(status.st_dev));
    read_text(path, text);
    usage->disk_write_count = column(text, "", DISK_WRITES);
    usage->disk_bytes = column(text, "", DISK_SECTORS) * SECTOR_BYTES;
    usage->disk_flush_count = column(text, "", DISK_FLUSHES);
}

struct usage usage_read(const char *server_pids, const pid_t *client_pids, const char *data_dir)
{
    struct usage usage = {.at_s = usage_now_s(), .client_s = clock_s(CLOCK_PROCESS_CPUTIME_ID)};
    for (clockid_t clock; *client_pids; client_pids++) {
        if (clock_getcpuclockid(*client_pids, &clock) != 0)
            errx(2, "client process %d is gone", *client_pids);
        usage.client_s += clock_s(clock);
    }
    for (const char *at = server_pids; *at; at += *at == ',') {
        add_server(&usage, atoi(at));
        at += strcspn(at, ",");
    }
    add_kernel_threads(&usage);
    add_disk(&usage, data_dir);
    char text[TEXT_BYTES];
    read_text("/proc/net/dev", text);
    usage.loopback_bytes = column(text, " lo:", NET_SENT_BYTES);
    read_text("/proc/stat", text);
    usage.stolen_s = seconds(column(text, "cpu ", CPU_STEAL));
    for (unsigned i = 0; i < CPU_STEAL; i++)
        if (i != CPU_IDLE && i != CPU_IOWAIT)
            usage.foreign_s += seconds(column(text, "cpu ", i));
    usage.foreign_s -= usage.client_s + usage.server_user_s + usage.server_system_s + usage.kernel_s;
    return usage;
}

static void print_member(const char *name, double number)
{
    printf("\"%s\":%.6g,", name, number);
}

void usage_print(const struct usage *before, const struct usage *after, double operation_count)
{
#define PER_OPERATION(field) ((after->field - before->field) / operation_count)
    const double server_s = PER_OPERATION(server_user_s) + PER_OPERATION(server_system_s);
    print_member("cpu_ms_op", 1e3 * (server_s + PER_OPERATION(client_s)));
    print_member("srv_ms_op", 1e3 * server_s);
    print_member("srv_user_ms_op", 1e3 * PER_OPERATION(server_user_s));
    print_member("srv_sys_ms_op", 1e3 * PER_OPERATION(server_system_s));
    print_member("cli_ms_op", 1e3 * PER_OPERATION(client_s));
    print_member("kthr_ms_op", 1e3 * PER_OPERATION(kernel_s));
    print_member("disk_wr_b_op", PER_OPERATION(disk_bytes));
    print_member("disk_ios_op", PER_OPERATION(disk_write_count));
    print_member("disk_flush_op", PER_OPERATION(disk_flush_count));
    print_member("srv_wr_b_op", PER_OPERATION(server_written_bytes));
    print_member("lo_b_op", PER_OPERATION(loopback_bytes));
#undef PER_OPERATION
    print_member("foreign_cores", (after->foreign_s - before->foreign_s) / (after->at_s - before->at_s));
    print_member("steal_s", after->stolen_s - before->stolen_s);
    print_member("rss_mb", after->rss_kib / 1024);
    print_member("rss_peak_mb", after->rss_peak_kib / 1024);
}
