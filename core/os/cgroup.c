#include "core/os/cgroup.h"

#include "core/base/minmax.h"

#include <ctype.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NO_LIMIT UINT64_MAX

enum { LINE_BYTES = 1024 };

/* The directory of a group. */
struct group {
    char path[PATH_MAX];
    size_t mount_bytes; /* the part of `path` that is the top group */
};

/* ---------------------------------------------------------------- finding groups */

/* Version 2 has the empty list, and "" matches it. */
static bool lists_controller(const char *list, const char *controller)
{
    for (;; list++) {
        const size_t bytes = strcspn(list, ",");
        if (bytes == strlen(controller) && strncmp(list, controller, bytes) == 0)
            return true;
        list += bytes;
        if (!*list)
            return false;
    }
}

static void start_at(struct group *group, const char *mount)
{
    group->mount_bytes = (size_t)snprintf(group->path, sizeof group->path, "/sys/fs/cgroup/%.200s", mount);
}

/* A container may have only its own part of the tree mounted. Then the first parts of the group's name are missing. */
static void descend(struct group *group, const char *name)
{
    char *end = group->path + group->mount_bytes;
    const size_t room_bytes = sizeof group->path - group->mount_bytes;
    if (strncmp(name, "/..", 3) == 0) /* It is outside of our namespace. */
        return;
    for (const char *part = name; part && part[0]; part = strchr(part + 1, '/')) {
        snprintf(end, room_bytes, "%s", part);
        if (access(group->path, F_OK) == 0)
            return;
    }
    snprintf(end, room_bytes, "%s", name);
}

/* Our group for a controller of version 1, or for "": that of version 2. The top group if there is no other. */
static void group_find(struct group *group, const char *controller)
{
    start_at(group, controller);
    FILE *file = fopen("/proc/self/cgroup", "re");
    if (!file)
        return;
    char line[PATH_MAX];
    while (fgets(line, sizeof line, file)) { /* NUMBER:CONTROLLERS:NAME */
        char *rest = line;
        line[strcspn(line, "\n")] = 0;
        strsep(&rest, ":");
        const char *list = strsep(&rest, ":");
        if (!rest || !lists_controller(list, controller))
            continue;
        if (access(group->path, F_OK) != 0) /* Without the usual link, "cpu" is in "cpu,cpuacct". */
            start_at(group, list);
        descend(group, rest);
        break;
    }
    fclose(file);
}

/* Go to the parent. False at the top. */
static bool group_ascend(struct group *group)
{
    char *slash = strrchr(group->path + group->mount_bytes, '/');
    if (slash)
        *slash = 0;
    return slash != NULL;
}

/* ---------------------------------------------------------------- reading limits */

/* The first line of a file; "" if there is none. Returns `line`. */
static char *read_line(const struct group *group, const char *name, char line[LINE_BYTES])
{
    char path[PATH_MAX + NAME_MAX];
    snprintf(path, sizeof path, "%s/%s", group->path, name);
    FILE *file = fopen(path, "re");
    if (!file || !fgets(line, LINE_BYTES, file))
        line[0] = 0;
    if (file)
        fclose(file);
    return line;
}

/* "max" and "-1" mean no limit, and so does the number near 2^63 that version 1 shows. */
static uint64_t parse_limit(const char *text)
{
    const uint64_t number = isdigit((unsigned char)text[0]) ? strtoull(text, NULL, 10) : 0;
    return number > 0 && number < UINT64_C(1) << 62 ? number : NO_LIMIT;
}

static uint64_t read_limit(const struct group *group, const char *name)
{
    char line[LINE_BYTES];
    return parse_limit(read_line(group, name, line));
}

static uint64_t cores_of_quota(uint64_t quota_us, uint64_t period_us)
{
    return quota_us == NO_LIMIT || period_us == NO_LIMIT ? NO_LIMIT : (quota_us + period_us - 1) / period_us;
}

static uint64_t quota_v1(const struct group *group)
{
    return cores_of_quota(read_limit(group, "cpu.cfs_quota_us"), read_limit(group, "cpu.cfs_period_us"));
}

static uint64_t quota_v2(const struct group *group)
{
    char line[LINE_BYTES];
    const char *space = strchr(read_line(group, "cpu.max", line), ' ');
    return space ? cores_of_quota(parse_limit(line), parse_limit(space + 1)) : NO_LIMIT;
}

static uint64_t memory_v1(const struct group *group)
{
    return read_limit(group, "memory.limit_in_bytes");
}

/* Above memory.high the kernel slows a process down until it is of no use. */
static uint64_t memory_v2(const struct group *group)
{
    return u64_min(read_limit(group, "memory.max"), read_limit(group, "memory.high"));
}

/* The lowest limit of our group and its ancestors. */
static uint64_t lowest(const char *controller, uint64_t (*limit_of)(const struct group *group))
{
    struct group group;
    group_find(&group, controller);
    uint64_t limit = limit_of(&group);
    while (group_ascend(&group))
        limit = u64_min(limit, limit_of(&group));
    return limit;
}

/* The size of the nearest set of cores, like "0-3,8". The kernel has applied the ancestors' sets to it. */
static uint64_t cpuset_size(const char *controller, const char *name)
{
    struct group group;
    char line[LINE_BYTES];
    group_find(&group, controller);
    while (!read_line(&group, name, line)[0] && group_ascend(&group))
        continue;
    uint64_t count = 0;
    for (char *at = line; isdigit((unsigned char)*at); at += *at == ',') {
        const uint64_t first = strtoull(at, &at, 10);
        const uint64_t last = *at == '-' ? strtoull(at + 1, &at, 10) : first;
        if (last < first)
            return NO_LIMIT;
        count += last - first + 1;
    }
    return count > 0 ? count : NO_LIMIT;
}

uint64_t cgroup_memory_bytes(void)
{
    return u64_min(lowest("", memory_v2), lowest("memory", memory_v1));
}

unsigned cgroup_core_count(void)
{
    cpu_set_t cores;
    const long count =
        sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : sysconf(_SC_NPROCESSORS_ONLN);
    const uint64_t in_set =
        u64_min(cpuset_size("", "cpuset.cpus.effective"), cpuset_size("cpuset", "cpuset.effective_cpus"));
    const uint64_t by_quota = u64_min(lowest("", quota_v2), lowest("cpu", quota_v1));
    return (unsigned)u64_min(count > 0 ? (uint64_t)count : 1, u64_min(in_set, by_quota));
}
