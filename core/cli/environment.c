#include "core/cli/environment.h"

#include "core/text/suggest.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PREFIX "AREG_"

enum { NAME_BYTES = 64 };

/* The test cluster.variables compares the first two lists with the settings of a host and the flags of a gateway. */
static const char *const OF_ONE_PROCESS[] = {ENVIRONMENT_OF_ONE_HOST,
                                             "AREG_SECURITY_VALUES",
                                             "AREG_S3_USERS",
                                             "AREG_S3_LISTEN",
                                             "AREG_S3_TLS_CERT",
                                             "AREG_S3_TLS_KEY",
                                             "AREG_S3_METRICS",
                                             "AREG_S3_READY_FD",
                                             "AREG_GATEWAY_API",
                                             "AREG_GATEWAY_S3",
                                             "AREG_GATEWAY_USERS",
                                             "AREG_GATEWAY_USERS_KEY",
                                             "AREG_GATEWAY_USERS_POOL",
                                             "AREG_GATEWAY_TLS_CERT",
                                             "AREG_GATEWAY_TLS_KEY",
                                             "AREG_GATEWAY_METRICS",
                                             "AREG_GATEWAY_READY_FD",
                                             "AREG_URL",
                                             "AREG_TOKEN",
                                             "AREG_DEV_USER",
                                             "AREG_DEV_TOKEN",
                                             "AREG_DEV_ACCESS_KEY",
                                             "AREG_DEV_SECRET_KEY",
                                             "AREG_DEV_BUCKETS",
                                             NULL};
static const char *const SHAREABLE[] = {"AREG_SEEDS",
                                        "AREG_POOL",
                                        "AREG_OBJECT_POOL",
                                        "AREG_MOVED",
                                        "AREG_THROTTLE",
                                        "AREG_CIPHER",
                                        "AREG_LIBRARY",
                                        "AREG_LAB_DIR",
                                        "AREG_LEASE_TAG",
                                        "AREG_LEASE_TOKEN",
                                        "AREG_FIRST_MAP_FOUNDER",
                                        "AREG_FIRST_MAP_AUTO_REBUILD",
                                        "AREG_STORAGE_SYNC",
                                        "AREG_STORAGE_QUOTA",
                                        "AREG_STORAGE_RESERVE",
                                        "AREG_STORAGE_READERS",
                                        "AREG_LIMITS_INFLIGHT",
                                        "AREG_LIMITS_MEMORY",
                                        "AREG_LIMITS_BACKGROUND",
                                        "AREG_LOG_LEVEL",
                                        "AREG_LOG_FORMAT",
                                        "AREG_SCRUB_EVERY",
                                        "AREG_SCRUB_RATE",
                                        "AREG_S3_PLAIN_HTTP",
                                        "AREG_S3_DOMAIN",
                                        "AREG_S3_MEMORY",
                                        "AREG_S3_HUBS",
                                        "AREG_S3_IDLE_TIMEOUT",
                                        "AREG_S3_LIFECYCLE_DAY",
                                        "AREG_S3_LOG_FORMAT",
                                        "AREG_GATEWAY_PLAIN_HTTP",
                                        "AREG_GATEWAY_DOMAIN",
                                        "AREG_GATEWAY_MEMORY",
                                        "AREG_GATEWAY_HUBS",
                                        "AREG_GATEWAY_IDLE_TIMEOUT",
                                        "AREG_GATEWAY_LIFECYCLE_DAY",
                                        "AREG_GATEWAY_LOG_FORMAT",
                                        NULL};
static const char *const OF_ENTRY_POINT[] = {
    "AREG_GENESIS_TEXT",           "AREG_SECURITY_SECRET_TEXT",  "AREG_SECURITY_ALLOW_TEXT",  "AREG_SEEDS_TEXT",
    "AREG_S3_USERS_TEXT",          "AREG_S3_TLS_CERT_TEXT",      "AREG_S3_TLS_KEY_TEXT",      "AREG_GATEWAY_USERS_TEXT",
    "AREG_GATEWAY_USERS_KEY_TEXT", "AREG_GATEWAY_TLS_CERT_TEXT", "AREG_GATEWAY_TLS_KEY_TEXT", NULL};

/* Patterns of whole entries. */
static const char *const OF_OTHERS[] = {
    /* Kubernetes sets these for services with names like areg and areg-s3. */
    "*_SERVICE_HOST=*", "*_SERVICE_PORT*=*", "*_PORT=*://*", "*_PORT_[0-9]*=*",
    /* The build and the tests. With anything but a number, AREG_SEED is a mistyped AREG_SEEDS. */
    "AREG_TEST_*", "AREG_SEED=+([0-9])", "AREG_BIN_DIR=*", "AREG_WORK_DIR=*", "AREG_JOBS=*", "AREG_EMULATOR=*",
    "AREG_PLANT=*", "AREG_SLOW_MODES=*", "AREG_PACKAGES=*", "AREG_IMAGE_STORE=*", "AREG_WHEEL_LIBRARY=*", NULL};

static bool is_of_others(const char *entry)
{
    if (strncmp(entry, PREFIX, strlen(PREFIX)) != 0)
        return true;
    for (const char *const *pattern = OF_OTHERS; *pattern; pattern++)
        if (fnmatch(*pattern, entry, FNM_EXTMATCH) == 0)
            return true;
    return false;
}

/* Returns the rest, which usually begins with "=". A line like "NAME: VALUE" can put a secret before that sign. */
static const char *take_name(const char *entry, char name[NAME_BYTES])
{
    const size_t bytes = strspn(entry, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-");
    snprintf(name, NAME_BYTES, "%.*s", (int)bytes, entry);
    return entry + bytes;
}

/* A name often lacks its group, as the flag --quota does. The common prefix would make all short names seem similar. */
static struct hint hint_for(const char *name)
{
    const char *const *const lists[] = {OF_ONE_PROCESS, SHAREABLE, OF_ENTRY_POINT};
    const char *words[(sizeof OF_ONE_PROCESS + sizeof SHAREABLE + sizeof OF_ENTRY_POINT) / sizeof(char *)] = {0};
    const char *word = name + strlen(PREFIX);
    const char *meant = strcmp(word, "CONFIG") == 0 ? "SEEDS" : NULL;
    for (size_t i = 0, count = 0; i < sizeof lists / sizeof lists[0]; i++)
        for (const char *const *known = lists[i]; *known; known++)
            words[count++] = *known + strlen(PREFIX);
    for (const char *const *known = words; *known && !meant; known++) {
        const char *gap = strchr(*known, '_');
        if (gap &&
            (strcmp(gap + 1, word) == 0 || (strncmp(*known, word, strlen(word)) == 0 && *known + strlen(word) == gap)))
            meant = *known;
    }
    meant = meant ? meant : text_suggest(word, words);
    struct hint hint = {""};
    if (meant)
        snprintf(hint.text, sizeof hint.text, " (did you mean \"" PREFIX "%s\"?)", meant);
    return hint;
}

static bool find_warning(const char *entry, char warning[WHY_TEXT_BYTES])
{
    char name[NAME_BYTES];
    const char *rest = take_name(entry, name);
    const bool is_empty = strcmp(rest, "=") == 0;
    if (rest[0] != '=')
        snprintf(warning, WHY_TEXT_BYTES, "the variable %s is ignored, because no \"=\" follows its name", name);
    else if (text_find(name, OF_ENTRY_POINT) >= 0)
        snprintf(warning, WHY_TEXT_BYTES, "the variable %s is ignored, because %s", name,
                 is_empty ? "it is empty" : "only areg-entrypoint reads it; put that before the command");
    else if (is_empty && strcmp(name, "AREG_SECURITY_VALUES") == 0)
        snprintf(warning, WHY_TEXT_BYTES,
                 "the variable %s is empty, so it encrypts no values; name a file, or unset it", name);
    else if (text_find(name, OF_ONE_PROCESS) < 0 && text_find(name, SHAREABLE) < 0)
        snprintf(warning, WHY_TEXT_BYTES, "the unknown variable %s is ignored%s", name, hint_for(name).text);
    else
        return false;
    return true;
}

bool environment_next_warning(size_t *position, char warning[WHY_TEXT_BYTES])
{
    while (environ[*position]) {
        const char *entry = environ[(*position)++];
        if (!is_of_others(entry) && find_warning(entry, warning))
            return true;
    }
    return false;
}

bool environment_is_shareable(const char *entry)
{
    char name[NAME_BYTES];
    take_name(entry, name);
    return is_of_others(entry) || text_find(name, SHAREABLE) >= 0;
}
