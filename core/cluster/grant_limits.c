#include "core/cluster/grant_limits.h"

#include "core/cluster/config.h"

#include <stdio.h>
#include <string.h>

static const char pool_mark[] = "\377pool:";
static const char key_mark[] = "\377key:";
static const char no_holds_mark[] = "\377no-holds";

/* NULL: the text does not begin with the mark. */
static const char *behind(const char *text, const char *mark)
{
    return strncmp(text, mark, strlen(mark)) == 0 ? text + strlen(mark) : NULL;
}

struct grant_limits grant_limits(const struct grant *grant)
{
    struct grant_limits limits = {0};
    for (unsigned i = 0; i < grant->prefix_count; i++) {
        const char *pool = behind(grant->prefixes[i], pool_mark);
        const char *marked = limits.pool_count > 0 ? behind(grant->prefixes[i], key_mark) : NULL;
        const char *prefix = marked ? marked : grant->prefixes[i];
        if (pool && name_is_valid(pool, POOL_NAME_BYTES_MAX))
            limits.pools[limits.pool_count++] = pool;
        else if (strcmp(prefix, no_holds_mark) == 0)
            limits.has_no_holds = true;
        else
            limits.prefixes[limits.prefix_count++] = prefix;
    }
    return limits;
}

static bool add(struct grant *grant, const char *mark, const char *text)
{
    return snprintf(grant->prefixes[grant->prefix_count++], sizeof grant->prefixes[0], "%s%s", mark, text) <=
           GRANT_PREFIX_BYTES_MAX;
}

const char *grant_set(struct grant *grant, const struct grant_limits *limits)
{
    static_assert(GRANT_PREFIX_COUNT_MAX == 8 && GRANT_PREFIX_BYTES_MAX - (sizeof key_mark - 1) == 123, "see below");
    grant->prefix_count = 0;
    if (limits->pool_count + limits->prefix_count > GRANT_PREFIX_COUNT_MAX)
        return "a key can have at most 8 pools and prefixes together";
    if (limits->has_no_holds && limits->pool_count + limits->prefix_count == GRANT_PREFIX_COUNT_MAX)
        return "a key without holds can have at most 7 pools and prefixes together";
    for (unsigned i = 0; i < limits->pool_count; i++)
        if (!name_is_valid(limits->pools[i], POOL_NAME_BYTES_MAX) || !add(grant, pool_mark, limits->pools[i]))
            return "the name of a pool must have 1 to 32 letters, digits, '-', '_' and '.'";
    for (unsigned i = 0; i < limits->prefix_count; i++)
        if (!add(grant, limits->pool_count > 0 ? key_mark : "", limits->prefixes[i]))
            return "with pools, a prefix can have at most 123 bytes";
    if (limits->has_no_holds) /* as 0.3.0 stores a prefix, so that its commands leave the grant as it is */
        add(grant, limits->pool_count > 0 ? key_mark : "", no_holds_mark);
    if (grant_limits(grant).pool_count != limits->pool_count)
        return "a prefix cannot begin with the byte 255 and \"pool:\", which is how pools are stored";
    return NULL;
}
