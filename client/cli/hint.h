/*
 * Completes the commands that messages suggest, so that they reach the same cluster and pool as the command that
 * failed. The library, the engines and the hosts do not know the command line, and write "run: areg log del LOG". This
 * becomes "run: areg log del --seeds tcp://h1:7600 --pool events LOG".
 */
#ifndef CLIENT_CLI_HINT_H
#define CLIENT_CLI_HINT_H

#include <stdio.h>

enum hint_flag { HINT_SEEDS, HINT_CONFIG, HINT_SECRET, HINT_POOL, HINT_USERS, HINT_FLAG_COUNT };

/** "seeds" for HINT_SEEDS, and so on. */
extern const char *const HINT_FLAG_NAMES[HINT_FLAG_COUNT];

struct hint_flags {
    const char *values[HINT_FLAG_COUNT]; /* NULL: the flag was not given */
    const char *const *words;            /* what the user wrote: a key like "areg get" is not a suggestion */
    unsigned word_count;
};

/** Copy `text` to `to`. Each command in it gets the flags that it takes and does not have yet, quoted for a shell. */
void hint_complete(const struct hint_flags *hint, const char *text, FILE *to);

#endif
