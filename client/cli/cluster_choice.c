#include "client/cli/cluster_choice.h"

#include <stdio.h>
#include <stdlib.h>

const char *cluster_choice_environment(void)
{
    const char *seeds = getenv("AREG_SEEDS");
    return seeds && seeds[0] ? seeds : NULL;
}

/* The seeds may come from elsewhere, so the library gets this setting of the file through the environment. */
static enum areg_error export_moved(const struct moved *moved)
{
    char *list = moved_print(moved);
    const bool is_set = list && setenv("AREG_MOVED", list, 1) == 0;
    free(list);
    return is_set ? AREG_OK : AREG_ENOMEM;
}

/* Fill in what the flags have left open. The file is read only once, because it may be a pipe. */
static enum areg_error add_file(struct cluster_choice *choice, const char *path, char why[WHERE_WHY_BYTES])
{
    struct where *file = choice->file = malloc(sizeof *file);
    enum areg_error error = file ? where_parse_partial(path, file, why) : AREG_ENOMEM;
    if (!error && file->moved.count > 0)
        error = export_moved(&file->moved);
    if (error)
        return error;
    choice->timeout_ms = file->timeout_ms;
    if (!choice->keys.secret && file->secret_path[0])
        choice->keys.secret = file->secret_path;
    if (!choice->pool && file->has_pool)
        choice->pool = file->pool;
    if (file->values_path[0])
        choice->keys.values = file->values_path;
    if (choice->where || file->seed_count == 0)
        return AREG_OK;
    choice->where = choice->file_seeds = where_print_seeds(file);
    return choice->where ? AREG_OK : AREG_ENOMEM;
}

enum areg_error cluster_choice_init(struct cluster_choice *choice, struct cluster_flags flags,
                                    char why[WHERE_WHY_BYTES])
{
    *choice = (struct cluster_choice){.where = flags.seeds, .keys.secret = flags.secret, .pool = flags.pool};
    const enum areg_error error = flags.config ? add_file(choice, flags.config, why) : AREG_OK;
    if (error == AREG_ENOMEM)
        snprintf(why, WHERE_WHY_BYTES, "%s", error_sentence(error));
    if (error) {
        cluster_choice_fini(choice);
        return error;
    }
    choice->is_from_flags = choice->where != NULL;
    if (!choice->where)
        choice->where = cluster_choice_environment();
    return AREG_OK;
}

void cluster_choice_fini(struct cluster_choice *choice)
{
    free(choice->file);
    free(choice->file_seeds);
    *choice = (struct cluster_choice){0};
}
