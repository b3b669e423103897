#include "reconfig/cli/plan_cache.h"

#include "core/base/digest.h"
#include "core/cli/file.h"
#include "core/text/append.h"
#include "core/text/units.h"
#include "reconfig/cli/print/print.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---------------------------------------------------------------- paths */

/* False if no cache directory is known, or the path is too long. */
static bool kept_path(const struct admin *admin, const char *name, char path[PATH_MAX])
{
    const char *cache = getenv("XDG_CACHE_HOME");
    const char *home = getenv("HOME");
    int bytes = PATH_MAX;
    if (admin->plans)
        bytes = snprintf(path, PATH_MAX, "%s/%s", admin->plans, name);
    else if (cache && cache[0] == '/')
        bytes = snprintf(path, PATH_MAX, "%s/areg/%s", cache, name);
    else if (home && home[0] == '/')
        bytes = snprintf(path, PATH_MAX, "%s/.cache/areg/%s", home, name);
    return bytes < PATH_MAX;
}

/* Create the missing parent directories of `path`. */
static void make_folders(const char *path)
{
    char folder[PATH_MAX];
    for (const char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
        (void)mkdir(folder, 0700); /* a failure is reported when the file is opened */
    }
}

static bool configs_path(const struct admin *admin, char path[PATH_MAX])
{
    char name[CONFIG_ID_TEXT_BYTES + sizeof ".configs"];
    config_id_print(admin->inquiry->cluster->digest, name);
    text_append(name, sizeof name, ".configs");
    return kept_path(admin, name, path);
}

static bool plan_path(const struct admin *admin, const char *id, char path[PATH_MAX], char why[CONSOLE_WHY_BYTES])
{
    snprintf(why, CONSOLE_WHY_BYTES, "no home directory; give --plans DIR");
    return kept_path(admin, id, path);
}

/* ---------------------------------------------------------------- plans as text */

enum areg_error cached_plan_print(const struct cached_plan *plan, char *to, size_t room_bytes)
{
    char id[CONFIG_ID_TEXT_BYTES];
    snprintf(to, room_bytes, "areg-plan 1\ncluster %s\n", config_id_print(plan->cluster, id));
    if (plan->pool[0])
        text_append(to, room_bytes, "pool %s\n", plan->pool);
    if (plan->is_forced)
        text_append(to, room_bytes, "force\n");
    for (unsigned i = 0; i < plan->word_count; i++)
        text_append(to, room_bytes, "word %s\n", plan->words[i]);
    for (unsigned i = 0; i < plan->base_count; i++)
        text_append(to, room_bytes, "base %" PRIu32 " %" PRIu32 " %s\n", plan->bases[i].shard, plan->bases[i].index,
                    config_id_print(plan->bases[i].id, id));
    text_append(to, room_bytes, "end\n");
    return strlen(to) + 1 < room_bytes ? AREG_OK : AREG_ETOOBIG;
}

static bool parse_base(char *text, struct cached_base *base)
{
    char *rest = text;
    const char *shard_text = strtok_r(text, " ", &rest);
    const char *index_text = strtok_r(NULL, " ", &rest);
    const char *id_text = strtok_r(NULL, " ", &rest);
    uint64_t shard;
    uint64_t index;
    if (!id_text || units_parse_count(shard_text, &shard) != AREG_OK || shard > UINT32_MAX ||
        units_parse_count(index_text, &index) != AREG_OK || index > UINT32_MAX)
        return false;
    base->shard = (uint32_t)shard;
    base->index = (uint32_t)index;
    return hex_parse(id_text, base->id.bytes, sizeof base->id.bytes);
}

/* `line` has no newline. */
static bool parse_line(char *line, struct cached_plan *plan)
{
    char *space = strchr(line, ' ');
    char *rest = space ? space + 1 : line + strlen(line);
    if (space)
        *space = 0;
    if (strcmp(line, "cluster") == 0)
        return hex_parse(rest, plan->cluster.bytes, sizeof plan->cluster.bytes);
    if (strcmp(line, "force") == 0) {
        plan->is_forced = true;
    } else if (strcmp(line, "pool") == 0) {
        snprintf(plan->pool, sizeof plan->pool, "%s", rest);
        return name_is_valid(rest, POOL_NAME_BYTES_MAX);
    } else if (strcmp(line, "word") == 0) {
        if (plan->word_count == CHANGE_WORD_COUNT_MAX)
            return false;
        plan->words[plan->word_count++] = rest;
    } else if (strcmp(line, "base") == 0) {
        return plan->base_count <= MAP_SHARD_COUNT_MAX && parse_base(rest, &plan->bases[plan->base_count++]);
    } else {
        return false;
    }
    return true;
}

enum areg_error cached_plan_parse(char *text, struct cached_plan *plan)
{
    *plan = (struct cached_plan){.bases = calloc(MAP_SHARD_COUNT_MAX + 1, sizeof *plan->bases)};
    if (!plan->bases)
        return AREG_ENOMEM;
    char *rest = text;
    const char *first = strtok_r(text, "\n", &rest);
    bool is_plan = first && strcmp(first, "areg-plan 1") == 0;
    bool has_end = false;
    for (char *line = NULL; is_plan && !has_end && (line = strtok_r(NULL, "\n", &rest));) {
        has_end = strcmp(line, "end") == 0;
        is_plan = has_end || parse_line(line, plan);
    }
    if (is_plan && has_end && plan->word_count > 0 && plan->base_count > 0)
        return AREG_OK;
    cached_plan_fini(plan);
    return AREG_EINVAL;
}

void cached_plan_fini(struct cached_plan *plan)
{
    free(plan->bases);
    free(plan->text);
    *plan = (struct cached_plan){0};
}

/* ---------------------------------------------------------------- plans in files */

static enum areg_error write_file(const char *path, const char *text, char why[CONSOLE_WHY_BYTES])
{
    make_folders(path);
    FILE *file = file_replace_begin(path);
    if (file)
        fputs(text, file);
    return file_replace_end(file, path, why);
}

enum areg_error cached_plan_write(const struct admin *admin, const struct cached_plan *plan,
                                  char why[CONSOLE_WHY_BYTES])
{
    char path[PATH_MAX];
    if (!plan_path(admin, plan->id, path, why))
        return AREG_EIO;
    char *text = malloc(CACHED_PLAN_BYTES_MAX);
    enum areg_error error = text ? cached_plan_print(plan, text, CACHED_PLAN_BYTES_MAX) : AREG_ENOMEM;
    if (error)
        snprintf(why, CONSOLE_WHY_BYTES, "%s", areg_strerror(error));
    else
        error = write_file(path, text, why);
    free(text);
    return error;
}

enum areg_error cached_plan_read(const struct admin *admin, const char *id, struct cached_plan *plan,
                                 char why[CONSOLE_WHY_BYTES])
{
    char path[PATH_MAX];
    *plan = (struct cached_plan){0};
    if (!plan_path(admin, id, path, why))
        return AREG_EIO;
    size_t bytes;
    char *text = file_read(path, CACHED_PLAN_BYTES_MAX, &bytes);
    if (!text)
        return why_fail(why, errno == ENOENT ? AREG_ENOTFOUND : AREG_EIO, "%.400s: %s", path, strerror(errno));
    const enum areg_error error = strlen(text) == bytes ? cached_plan_parse(text, plan) : AREG_EINVAL;
    if (error) {
        free(text);
        return why_fail(why, error, "%.400s: %s", path, error == AREG_EINVAL ? "not a plan" : "out of memory");
    }
    snprintf(plan->id, sizeof plan->id, "%s", id);
    plan->text = text;
    return AREG_OK;
}

/* ---------------------------------------------------------------- configurations */

void plan_cache_each_config(const struct admin *admin, cached_config_fn *each, void *arg)
{
    char path[PATH_MAX];
    FILE *file = configs_path(admin, path) ? fopen(path, "re") : NULL;
    if (!file)
        return;
    enum { LINE_BYTES_MAX = 2 * CONFIG_ENCODED_BYTES_MAX + 2 };
    char line[LINE_BYTES_MAX];
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    bool goes_on = true;
    while (goes_on && fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = 0;
        const size_t bytes = strlen(line) / 2;
        struct config config;
        if (bytes <= sizeof encoded && hex_parse(line, encoded, bytes) &&
            config_decode(slice_borrow(encoded, bytes), &config) == AREG_OK)
            goes_on = each(&config, arg);
    }
    fclose(file);
}

/* Which configurations of `shards` are in the cache already. */
struct seen {
    const struct shards *shards;
    bool current[MAP_SHARD_COUNT_MAX + 1]; /* by position */
    bool pending[MAP_SHARD_COUNT_MAX + 1];
};

static bool see_config(const struct config *config, void *arg)
{
    struct seen *seen = arg;
    const struct shard *shard = shards_find(seen->shards, config->shard);
    if (!shard)
        return true;
    if (shard->has_current && config_id_equal(shard->current.id, config->id))
        seen->current[shard - seen->shards->at] = true;
    if (shard->has_pending && config_id_equal(shard->pending.id, config->id))
        seen->pending[shard - seen->shards->at] = true;
    return true;
}

/* Append the line with a single write(), because two programs may append at the same time. */
static void append_config(const char *path, struct config config)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    char line[2 * CONFIG_ENCODED_BYTES_MAX + 2];
    const size_t bytes = config_encode(&config, encoded, sizeof encoded);
    hex_print(encoded, bytes, line);
    line[2 * bytes] = '\n';
    make_folders(path);
    const int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    (void)!write(fd, line, 2 * bytes + 1); /* readers skip a truncated line */
    close(fd);
}

void plan_cache_add_configs(const struct admin *admin, const struct shards *shards)
{
    struct seen seen = {.shards = shards};
    char path[PATH_MAX];
    if (!configs_path(admin, path))
        return;
    plan_cache_each_config(admin, see_config, &seen);
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        if (shard->has_current && shard->current.index > 0 && !seen.current[i])
            append_config(path, shard->current);
        if (shard->has_pending && !seen.pending[i])
            append_config(path, shard->pending);
    }
}
